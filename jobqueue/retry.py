"""When a failed job can be retried: backoff, jitter, and a budget for retries.

It uses neither clock nor random state: the same numbers always give the same delay.
"""

from dataclasses import dataclass
from enum import StrEnum
from hashlib import sha256

from jobqueue.arguments import check_integer


@dataclass(frozen=True, slots=True)
class RetryPolicy:
    """How many times a job is attempted, and how long it backs off after each failure.

    Args:
        max_attempts: how many attempts a job gets before it becomes a dead letter; at least 1.
        base_backoff_millis: the backoff after the first failed attempt. It doubles after each further failure.
        max_backoff_millis: the longest backoff. It can't be less than the base.
    """

    max_attempts: int = 5
    base_backoff_millis: int = 1000
    max_backoff_millis: int = 60_000

    def __post_init__(self) -> None:
        """Reject an invalid policy before any job depends on it."""
        check_integer("max_attempts", self.max_attempts, low=1)
        check_integer("base_backoff_millis", self.base_backoff_millis, low=0)
        check_integer("max_backoff_millis", self.max_backoff_millis, low=0)
        if self.base_backoff_millis > self.max_backoff_millis:
            raise ValueError(
                f"base_backoff_millis: {self.base_backoff_millis} is more than the cap, "
                f"max_backoff_millis {self.max_backoff_millis}"
            )

    def backoff_millis(self, attempt: int) -> int:
        """Return the backoff after the `attempt`-th attempt failed: min(cap, base * 2**(attempt - 1)).

        >>> policy = RetryPolicy(8, 1000, 60_000)
        >>> [policy.backoff_millis(n) for n in range(1, 9)]
        [1000, 2000, 4000, 8000, 16000, 32000, 60000, 60000]
        """
        doublings = check_integer("attempt", attempt, low=1) - 1
        # Once the cap is passed, further doublings change nothing; without this line the
        # 100,000th attempt would compute a number of 100,000 bits to throw it away.
        doublings = min(doublings, self.max_backoff_millis.bit_length())
        return min(self.max_backoff_millis, self.base_backoff_millis << doublings)


class JitterKind(StrEnum):
    """How much of a backoff is random."""

    FULL = "full"
    EQUAL = "equal"
    DECORRELATED = "decorrelated"


@dataclass(frozen=True, slots=True)
class Jitter:
    """Spreads the retries of jobs that failed together, so that they don't come back together.

    Each delay depends only on the seed, the job and the delivery, so it's the same in every store and every
    replay. The delay replaces the backoff, and never exceeds the cap.

    Source: Marc Brooker, "Exponential Backoff And Jitter", AWS Architecture Blog, 2015, for the three kinds.
    """

    kind: JitterKind
    seed: int = 0

    def __post_init__(self) -> None:
        """Reject an unknown kind, or a seed that isn't an integer."""
        JitterKind(self.kind)
        check_integer("seed", self.seed)

    @classmethod
    def full(cls, seed: int = 0) -> "Jitter":
        """Return a jitter whose delays range from 0 to the full backoff."""
        return cls(JitterKind.FULL, seed)

    @classmethod
    def equal(cls, seed: int = 0) -> "Jitter":
        """Return a jitter whose delays range from half the backoff to the full backoff."""
        return cls(JitterKind.EQUAL, seed)

    @classmethod
    def decorrelated(cls, seed: int = 0) -> "Jitter":
        """Return a jitter whose delays range from the base to three times the previous delay, up to the cap."""
        return cls(JitterKind.DECORRELATED, seed)

    def draw(self, job_id: str, generation: int, least: int, most: int) -> int:
        """Return an integer from `least` to `most`, both included, each equally likely.

        >>> Jitter.full(seed=1).draw("J1", 1, 0, 1000) == Jitter.full(seed=1).draw("J1", 1, 0, 1000)
        True
        """
        bits = int.from_bytes(sha256(f"{self.seed}:{job_id}:{generation}".encode()).digest())
        # `bits / 2**256` is a fraction from 0 to 1, which scales the range. Integers keep that exact.
        return least + (bits * (most - least + 1) >> 256)


@dataclass(frozen=True, slots=True)
class RetryRule:
    """A retry policy together with its optional jitter."""

    policy: RetryPolicy
    jitter: Jitter | None = None

    def delay_millis(self, job_id: str, attempt: int, generation: int, previous: int | None) -> int:
        """Return the backoff after a failed attempt.

        Args:
            job_id: the id of the job that failed.
            attempt: the attempt's number, which starts at 1, and again after a redrive.
            generation: how many times the job has been delivered.
            previous: the previous backoff; None at first, and after a redrive.
        """
        backoff = self.policy.backoff_millis(attempt)
        if self.jitter is None:
            return backoff
        least, most = 0, backoff
        if self.jitter.kind == JitterKind.EQUAL:
            least = backoff // 2
        elif self.jitter.kind == JitterKind.DECORRELATED:
            least = self.policy.base_backoff_millis
            before = least if previous is None else previous
            most = max(least, min(self.policy.max_backoff_millis, 3 * before))
        return self.jitter.draw(job_id, generation, least, most)


@dataclass(frozen=True, slots=True)
class RetryBudget:
    """Limits how many retries of a job type can run at the same time, so that they can't starve new jobs.

    The limit is `floor + first_attempts * percent // 100`, where `first_attempts` counts the type's running
    first attempts. While a retry has to wait, its `JobView.hold` is `budget`.

    Args:
        percent: retries allowed for each hundred running first attempts.
        floor: how many retries can always run; at least 1.
    """

    percent: int = 20
    floor: int = 1

    def __post_init__(self) -> None:
        """Reject a negative `percent`, or a `floor` below 1, under which no retry might ever run."""
        check_integer("percent", self.percent, low=0)
        check_integer("floor", self.floor, low=1)

    def allows(self, running_first: int, running_retries: int) -> bool:
        """Return whether one more retry can run.

        >>> RetryBudget(percent=20, floor=1).allows(running_first=10, running_retries=2)
        True
        >>> RetryBudget(percent=20, floor=1).allows(running_first=10, running_retries=3)
        False
        """
        return running_retries < self.floor + running_first * self.percent // 100
