"""Lists the exercises whose queues can run on the board, with each queue's API and the stories it supports."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from jobqueue import RetryPolicy

RETRY_AT_ONCE = RetryPolicy(max_attempts=1_000_000, base_backoff_millis=0, max_backoff_millis=0)
"""The retry policy of a queue without backoff: retry at once, with practically no limit on attempts."""


@dataclass(frozen=True, slots=True)
class Interface:
    """The API of an exercise's queue: its class name, its constructor's arguments and its errors.

    Args:
        kind: the name of the class.
        error: the error raised for a report with an invalid token.
        numbers: how many of max attempts, base backoff and max backoff the constructor takes: 0, 2 or 3.
        submits: the arguments of submit after type and payload, named as in an event.
        state_error: the error raised when a job's state doesn't allow an operation.
        leases_end: whether leases expire.
        redrive: the name of the redrive method, and whether it takes a note.
    """

    kind: str
    error: str
    numbers: int = 0
    submits: tuple[str, ...] = ()
    state_error: str = ""
    leases_end: bool = True
    redrive: tuple[str, bool] = ("redrive", True)

    def played(self, policy: RetryPolicy) -> RetryPolicy:
        """Reduce a story's retry policy to the settings that this exercise's queue supports."""
        if self.numbers == 0:
            return RETRY_AT_ONCE
        return self.policy(self.args(policy))

    def args(self, policy: RetryPolicy) -> tuple[int, ...]:
        """Return the constructor arguments, after the clock, that give the queue this retry policy."""
        numbers = (policy.max_attempts, policy.base_backoff_millis, policy.max_backoff_millis)
        return numbers[: self.numbers]

    def policy(self, args: Sequence[int]) -> RetryPolicy:
        """Return the retry policy of a queue that was created with these arguments after its clock."""
        match args:
            case []:
                return RETRY_AT_ONCE
            case [max_attempts, backoff_millis]:  # a backoff that doesn't grow
                return RetryPolicy(max_attempts, backoff_millis, backoff_millis)
        return RetryPolicy(*args)


INTERFACES: Mapping[str, Interface] = {
    "ex02": Interface("LeaseQueue", "LeaseOverError", numbers=2),
    "ex03": Interface("TokenQueue", "StaleTokenError"),
    "ex05": Interface(
        "DeadLetterQueue",
        "StaleTokenError",
        numbers=2,
        submits=("deadline_millis",),
        state_error="NotDeadError",
        leases_end=False,
    ),
    "ex07": Interface(
        "JobQueue",
        "StaleTokenError",
        numbers=3,
        submits=("priority", "run_at_millis"),
        state_error="IllegalStateError",
        redrive=("retry_dead", False),
    ),
}
"""The exercises whose queues can be shown, by their short names."""

STORIES: Mapping[str, tuple[str, ...]] = {
    "ex02": ("late_poll", "crash_loop", "zombie", "effect_then_crash", "lost_acknowledgement"),
    "ex03": ("zombie", "late_poll", "effect_then_crash", "lost_acknowledgement"),
    "ex05": ("redrive",),
    "ex07": (
        "life_of_a_job",
        "late_poll",
        "zombie",
        "crash_loop",
        "backoff",
        "redrive",
        "effect_then_crash",
        "lost_acknowledgement",
        "uncertain_redrive",
        "starvation",
    ),
}
"""For each exercise, the board's stories that need only the features that its queue has."""
