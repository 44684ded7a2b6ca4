"""your_own_queue: your answer. The tasks are in your_own_queue.md, beside this file.

Write one task at a time. To check it without the page that shows your queue:  jobkit check your_own_queue
The types are given. Your part is the class JobQueue, at the end. Times are whole milliseconds.
"""

from dataclasses import dataclass
from enum import StrEnum

from jobqueue import ManualClock, TimeSource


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


@dataclass
class Job:
    """What your queue remembers of a job. Add fields as you need them."""

    id: str
    type: str
    payload: str
    priority: int
    run_at: int
    status: JobStatus = JobStatus.PENDING
    attempts: int = 0
    last_error: str | None = None


class JobQueue:
    """Your queue. It grows with each task."""

    def __init__(self, time: TimeSource, policy: RetryPolicy) -> None:
        self.time = time  # self.time.now() is the current time
        self.policy = policy
        self.jobs: dict[str, Job] = {}  # by id, in the order of submission

    def submit(
        self, type: str, payload: str | None, priority: int = 0, run_at_millis: int | None = None
    ) -> str:
        """Add a job and return its id."""
        raise NotImplementedError("your_own_queue, task 1: submit")

    def view(self, job_id: str) -> JobView:
        """Return a snapshot of a job."""
        raise NotImplementedError("your_own_queue, task 1: view")

    def poll(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Lease the next job to this worker."""
        raise NotImplementedError("your_own_queue, task 1: poll")

    def complete(self, job_id: str, token: str) -> None:
        """Mark the job SUCCEEDED."""
        raise NotImplementedError("your_own_queue, task 1: complete")

    def fail(self, job_id: str, token: str, error: str | None) -> None:
        """End the attempt with an error."""
        raise NotImplementedError("your_own_queue, task 3: fail")

    def dead_letters(self) -> list[JobView]:
        """Return all DEAD jobs, in the order of submission."""
        raise NotImplementedError("your_own_queue, task 5: dead_letters")

    def retry_dead(self, job_id: str) -> None:
        """Redrive a DEAD job: ready now, with 0 attempts."""
        raise NotImplementedError("your_own_queue, task 5: retry_dead")

    def cancel(self, job_id: str) -> None:
        """Cancel a PENDING job."""
        raise NotImplementedError("your_own_queue, task 6: cancel")


def new_queue() -> tuple[ManualClock, JobQueue]:
    """Return a clock and a queue for the tasks' examples: 3 attempts, and a first backoff of 1 s."""
    clock = ManualClock()
    return clock, JobQueue(clock, RetryPolicy(3, 1_000, 60_000))


# Helpers for task 7


def find_job(jobs: dict[str, Job], job_id: str) -> Job:
    """Return the job with this id."""
    if job_id not in jobs:
        raise UnknownJobError(f"no job {job_id!r}")
    return jobs[job_id]


def reject_blank(name: str, value: str) -> None:
    """Raise ValueError if the value is blank."""
    if not value.strip():
        raise ValueError(f"{name} is blank")
