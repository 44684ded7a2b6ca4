"""Lists the exercises whose queues can run on the board, with each queue's API and the stories it supports."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal

from jobqueue import RetryPolicy

RETRY_IMMEDIATELY = RetryPolicy(max_attempts=1_000_000, base_backoff_millis=0, max_backoff_millis=0)
"""The retry policy of a queue without backoff, which retries immediately and practically without limit."""

PARAMETERS = {
    "submit": ("type", "payload", "priority", "run_at_millis", "tenant", "request_key"),
    "poll": ("worker_id", "lease_millis"),
    "renew": ("job_id", "token", "lease_millis"),
    "complete": ("job_id", "token"),
    "fail": ("job_id", "token", "error"),
    "retry_dead": ("job_id",),
    "cancel": ("job_id",),
}
"""The parameters of each method that changes a learner's own queue, as ex18 and ex19 name them."""


def named_arguments(names: Sequence[str], args: Sequence[Any], options: Mapping[str, Any]) -> dict[str, Any]:
    """Map a call's positional and keyword arguments to the parameter names in `names`.

    A learner may have renamed a parameter, so unknown keywords are assigned by position.

    >>> named_arguments(PARAMETERS["fail"], ["J1"], {"error": "oops", "tok": "a1"})
    {'job_id': 'J1', 'token': 'a1', 'error': 'oops'}
    """
    known = {name: value for name, value in options.items() if name in names}
    others = [*args, *(value for name, value in options.items() if name not in names)]
    return dict(zip([name for name in names if name not in known], others, strict=False)) | known


@dataclass(frozen=True, slots=True)
class QueueInterface:
    """The API of an exercise's queue. It has to agree with that exercise's starter.py.

    Args:
        class_name: the queue's class.
        token_error: the error raised for a report with an invalid token.
        state_error: the error raised when a job's state doesn't allow an operation.
        policy_arg_count: how many of max attempts, base backoff and max backoff the constructor takes.
        submit_options: the arguments of submit after type and payload, named as in an event.
        leases_end: whether leases expire.
        redrive_method: the name of the method that redrives a dead job.
        redrive_takes_note: whether that method takes a note.
        policy_class: the class in which the constructor takes the policy's numbers, if not one by one.
        has_defaults: whether the arguments in `submit_options` can be left out.
        views_expire: whether a view has to expire the leases that are due. A report always has to.
    """

    class_name: str
    token_error: str
    state_error: str = ""
    policy_arg_count: Literal[0, 2, 3] = 0
    submit_options: tuple[str, ...] = ()
    leases_end: bool = True
    redrive_method: str = "redrive"
    redrive_takes_note: bool = True
    policy_class: str = ""
    has_defaults: bool = True
    views_expire: bool = True

    def build_supported_policy(self, policy: RetryPolicy) -> RetryPolicy:
        """Reduce a story's retry policy to the settings that this exercise's queue supports."""
        return policy_from_args(self.get_policy_args(policy))

    def get_policy_args(self, policy: RetryPolicy) -> tuple[int, ...]:
        """Return the constructor arguments, after the clock, that give the queue this retry policy."""
        args = (policy.max_attempts, policy.base_backoff_millis, policy.max_backoff_millis)
        return args[: self.policy_arg_count]


def policy_from_args(args: Sequence[int]) -> RetryPolicy:
    """Return the retry policy of a queue that was created with these arguments after its clock."""
    match args:
        case []:
            return RETRY_IMMEDIATELY
        case [max_attempts, backoff_millis]:  # a backoff that doesn't grow
            return RetryPolicy(max_attempts, backoff_millis, backoff_millis)
    return RetryPolicy(*args)


INTERFACES: Mapping[str, QueueInterface] = {
    "ex02": QueueInterface("LeaseQueue", "LeaseOverError", policy_arg_count=2),
    "ex03": QueueInterface("TokenQueue", "StaleTokenError"),
    "ex05": QueueInterface(
        "DeadLetterQueue",
        "StaleTokenError",
        policy_arg_count=2,
        submit_options=("deadline_millis",),
        state_error="NotDeadError",
        leases_end=False,
    ),
    "ex07": QueueInterface(
        "JobQueue",
        "StaleTokenError",
        policy_arg_count=3,
        submit_options=("priority", "run_at_millis"),
        state_error="IllegalStateError",
        redrive_method="retry_dead",
        redrive_takes_note=False,
    ),
    "ex17": QueueInterface(
        "JobQueue",
        "IllegalStateError",
        policy_arg_count=3,
        submit_options=("priority", "run_at_millis"),
        state_error="IllegalStateError",
        redrive_method="retry_dead",
        redrive_takes_note=False,
        policy_class="RetryPolicy",
        has_defaults=False,
        views_expire=False,
    ),
}
"""The exercises whose queues can be shown, by their short names."""

_FULL_QUEUE_STORIES = (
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
)
STORIES: Mapping[str, tuple[str, ...]] = {
    "ex02": ("late_poll", "crash_loop", "zombie", "effect_then_crash", "lost_acknowledgement"),
    "ex03": ("zombie", "late_poll", "effect_then_crash", "lost_acknowledgement"),
    "ex05": ("redrive",),
    "ex07": _FULL_QUEUE_STORIES,
    "ex17": tuple(story for story in _FULL_QUEUE_STORIES if story != "crash_loop"),  # that one renews a lease
}
"""For each exercise, the board's stories that need only the features that its queue has."""
