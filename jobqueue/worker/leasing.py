"""The five queue methods that a worker requires, and the optional ones that it uses if they exist.

The checks use `hasattr` and not `isinstance`, which from Python 3.12 on misses what a wrapper passes on with
`__getattr__`.
"""

from collections.abc import Callable, Iterable, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import Protocol, TypeGuard

from jobqueue.model import Attempt, Lease
from jobqueue.scheduling.active_limits import ActiveLimits


@dataclass
class PollSettings:
    """The arguments of a `Worker` that say what it polls for."""

    worker_id: Callable[[], str]  # a program can rename its worker at any time
    lease_millis: int
    types: list[str]
    threads: int
    batch: int


class LeasingQueue(Protocol):
    """The methods that a worker requires of a `JobQueue`, a `QueueClient`, or a learner's own queue.

    The protocols below it are optional: a worker uses each where a queue has it.
    """

    def poll_many(
        self, worker_id: str, lease_millis: int, limit: int, /, *, types: Iterable[str]
    ) -> list[Lease]:
        """Lease up to `limit` jobs of these types."""

    def renew(self, job_id: str, token: str, lease_millis: int, checkpoint: str | None = None, /) -> Lease:
        """Extend a lease."""

    def complete(self, job_id: str, token: str, result: str | None, /) -> None:
        """Report a success."""

    def fail(self, job_id: str, token: str, error: str, /, *, permanent: bool) -> None:
        """Report a failure."""

    def release(self, job_id: str, token: str, /) -> None:
        """Return a job to the queue without counting the attempt."""


class RenewsMany(Protocol):
    """A queue that renews all of a worker's leases in one call."""

    def renew_many(self, items: list[tuple[str, str]], lease_millis: int, /) -> Sequence[Lease | Exception]:
        """Extend the lease of each (job id, token), and return the new lease or an error for each."""


class CompletesMany(Protocol):
    """A queue that takes several successes in one call."""

    def complete_many(self, items: list[tuple[str, str, str | None]], /) -> Sequence[Exception | None]:
        """Complete each (job id, token, result), and return None or an error for each."""


class Notifies(Protocol):
    """A queue that wakes an idle worker when there is work."""

    def listening(self, is_over: Callable[[], bool], /) -> AbstractContextManager[Callable[[int], object]]:
        """Yield a sleep function for an idle worker, which returns early when there is work."""


class KeepsHistory(Protocol):
    """A queue that knows a job's earlier attempts."""

    def history(self, job_id: str, /) -> list[Attempt]:
        """Return one record for each delivery of the job, oldest first."""


class SavesCommits(Protocol):
    """A queue that is faster if a completion and the next poll share one commit."""

    def complete_and_poll(
        self, done: Lease, result: str | None, lease_millis: int, types: Iterable[str], /
    ) -> list[Lease]:
        """Complete a job, and lease the next one to the same worker."""


def check_queue(queue: object) -> None:
    """Raise `TypeError` for a queue that has `poll` but no `poll_many`, as the exercises' queues do.

    The message lists the missing methods.
    """
    if hasattr(queue, "poll") and not hasattr(queue, "poll_many"):
        missing = [name for name in vars(LeasingQueue) if not name.startswith("_") and not hasattr(queue, name)]
        raise TypeError(
            f"queue: this {type(queue).__name__} lacks {', '.join(missing)}, which a Worker calls. "
            "To run workers on the queue that you built, use lesson.board(queue, workers=2), "
            "or the lesson “Your queue, for real”."
        )


def renews_many(queue: object) -> TypeGuard[RenewsMany]:
    """Return whether a queue has a `renew_many` method."""
    return getattr(queue, "renew_many", None) is not None


def completes_many(queue: object) -> TypeGuard[CompletesMany]:
    """Return whether a queue has a `complete_many` method."""
    return getattr(queue, "complete_many", None) is not None


def notifies(queue: object) -> TypeGuard[Notifies]:
    """Return whether a queue can notify an idle worker of new jobs, through a `listening` method."""
    return hasattr(queue, "listening")


def keeps_history(queue: object) -> TypeGuard[KeepsHistory]:
    """Return whether a queue has a `history` method."""
    return hasattr(queue, "history")


def saves_commits(queue: object) -> TypeGuard[SavesCommits]:
    """Return whether a worker should use a queue's `complete_and_poll`."""
    # Ask the class: else a wrapper's own `complete` and `poll_many` would be bypassed.
    return hasattr(type(queue), "complete_and_poll") and bool(getattr(queue, "saves_commits", False))


def polls_wait(queue: object) -> bool:
    """Return whether a queue's `poll_many` takes `wait_millis`, as an HTTP client's does."""
    return getattr(queue, "polls_wait", None) is True


def max_attempts_of(queue: object) -> int | None:
    """Return the maximum number of attempts that a queue allows a job, or None if that's unknown."""
    max_attempts = getattr(queue, "max_attempts", None)
    return max_attempts if isinstance(max_attempts, int) else None


def active_limits_of(queue: object) -> ActiveLimits | None:
    """Return a queue's `ActiveLimits`, or None if they aren't in this process, as with an HTTP client."""
    active = getattr(queue, "_active_limits", None)
    return active if isinstance(active, ActiveLimits) else None


def why_writes_wait(queue: object) -> str:
    """Return the queue's explanation of why a write can block for long, and how to fix that.

    Return "" if the queue offers no explanation.
    """
    return getattr(queue, "why_writes_wait", "")
