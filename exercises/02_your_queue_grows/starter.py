"""your_queue_grows: This text only holds the place for a copy of your answer to your_own_queue.

Finish your_own_queue first. If this text is still here when you start again, paste that answer over it.
To check it:  jobkit check your_queue_grows
"""

from dataclasses import dataclass
from enum import StrEnum

from jobqueue import ManualClock, TimeSource

PART_ONE = "your queue from your_own_queue. Finish that, then start your_queue_grows again, or paste it here"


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

    def __init__(self, time: TimeSource, policy: RetryPolicy, cycle="", jitter=False, store=None) -> None:
        self.time = time  # self.time.now() is the current time
        self.policy = policy
        self.jobs: dict[str, Job] = {}  # by id, in the order of submission

    def submit(
        self,
        type: str,
        payload: str | None,
        priority: int = 0,
        run_at_millis: int | None = None,
        tenant: str = "default",
        request_key: str | None = None,
    ) -> str:
        """Add a job and return its id."""
        raise NotImplementedError(PART_ONE)

    def view(self, job_id: str) -> JobView:
        """Return a snapshot of a job."""
        raise NotImplementedError(PART_ONE)

    def poll(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Lease the next job to this worker."""
        raise NotImplementedError(PART_ONE)

    def complete(self, job_id: str, token: str) -> None:
        """Mark the job SUCCEEDED."""
        raise NotImplementedError(PART_ONE)

    def fail(self, job_id: str, token: str, error: str | None) -> None:
        """End the attempt with an error."""
        raise NotImplementedError(PART_ONE)

    def renew(self, job_id: str, token: str, lease_millis: int) -> Lease:
        """Extend a current lease."""
        raise NotImplementedError("your_queue_grows, task 1: renew")

    def dead_letters(self) -> list[JobView]:
        """Return all DEAD jobs, in the order of submission."""
        raise NotImplementedError(PART_ONE)

    def retry_dead(self, job_id: str) -> None:
        """Redrive a DEAD job: ready now, with 0 attempts."""
        raise NotImplementedError(PART_ONE)

    def cancel(self, job_id: str) -> None:
        """Cancel a PENDING job."""
        raise NotImplementedError(PART_ONE)


def new_queue() -> tuple[ManualClock, JobQueue]:
    """Return a clock and a queue for the tasks' examples: 3 attempts, and a first backoff of 1 s."""
    clock = ManualClock()
    return clock, JobQueue(clock, RetryPolicy(3, 1_000, 60_000))
