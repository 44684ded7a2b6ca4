"""coding_round: your answer. The rules are in coding_round.md, beside this file.

The types are given. Write JobQueue, then: jobkit check coding_round
"""

from dataclasses import dataclass
from enum import StrEnum

from jobqueue import TimeSource


class UnknownJobError(LookupError):
    """No job has this id."""


class IllegalStateError(RuntimeError):
    """The token is wrong, or the job's state doesn't allow this call."""


class JobStatus(StrEnum):
    """The state of a job."""

    PENDING = "PENDING"
    RUNNING = "RUNNING"
    SUCCEEDED = "SUCCEEDED"
    DEAD = "DEAD"
    CANCELLED = "CANCELLED"


@dataclass(frozen=True, slots=True)
class RetryPolicy:
    """How often a job is tried, and how long it backs off in between."""

    max_attempts: int
    base_backoff_millis: int
    max_backoff_millis: int

    def __post_init__(self) -> None:
        """Refuse numbers that make no sense."""
        if self.max_attempts < 1 or not 0 <= self.base_backoff_millis <= self.max_backoff_millis:
            raise ValueError(f"{self} needs at least 1 attempt, and 0 <= base backoff <= max backoff")


@dataclass(frozen=True, slots=True)
class Lease:
    """What a worker gets from poll."""

    job_id: str
    token: str
    type: str
    payload: str
    attempt: int
    lease_until: int


@dataclass(frozen=True, slots=True)
class JobView:
    """What everyone can see of a job."""

    id: str
    type: str
    priority: int
    status: JobStatus
    attempts: int
    next_run_at: int
    last_error: str | None


class JobQueue:
    """A queue with priorities, leases, retries and dead letters."""

    def __init__(self, time: TimeSource, policy: RetryPolicy) -> None:
        raise NotImplementedError("coding_round, task 1: the constructor")

    def submit(self, type: str, payload: str | None, priority: int, run_at_millis: int | None) -> str:
        """Add a job and return its id."""
        raise NotImplementedError("coding_round, task 1: submit")

    def poll(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Lease the best ready job to this worker."""
        raise NotImplementedError("coding_round, task 1: poll")

    def complete(self, job_id: str, token: str) -> None:
        """Mark the job SUCCEEDED, for its holder."""
        raise NotImplementedError("coding_round, task 1: complete")

    def fail(self, job_id: str, token: str, error: str | None) -> None:
        """End the attempt, for its holder: retry later, or dead-letter."""
        raise NotImplementedError("coding_round, task 1: fail")

    def view(self, job_id: str) -> JobView:
        """Return a snapshot of a job."""
        raise NotImplementedError("coding_round, task 1: view")

    def dead_letters(self) -> list[JobView]:
        """Return all DEAD jobs, in the order of submission."""
        raise NotImplementedError("coding_round, task 1: dead_letters")

    def retry_dead(self, job_id: str) -> None:
        """Redrive a DEAD job: ready now, with 0 attempts."""
        raise NotImplementedError("coding_round, task 1: retry_dead")

    def cancel(self, job_id: str) -> None:
        """Cancel a PENDING job."""
        raise NotImplementedError("coding_round, task 1: cancel")
