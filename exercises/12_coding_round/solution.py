"""coding_round: one right answer. It scans all jobs under one lock, which fits into 45 minutes."""

import threading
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


@dataclass(slots=True)
class _Job:
    """What the queue remembers of a job."""

    number: int
    type: str
    payload: str
    priority: int
    run_at: int
    status: JobStatus = JobStatus.PENDING
    attempts: int = 0
    generation: int = 0
    lease_until: int = 0
    last_error: str | None = None

    @property
    def id(self) -> str:
        return f"J{self.number}"

    @property
    def token(self) -> str:
        return f"{self.id}:{self.generation}"

    def lease(self) -> Lease:
        return Lease(self.id, self.token, self.type, self.payload, self.attempts, self.lease_until)

    def view(self) -> JobView:
        return JobView(
            self.id, self.type, self.priority, self.status, self.attempts, self.run_at, self.last_error
        )


class JobQueue:
    """A queue with leases, retries and dead letters."""

    def __init__(self, time: TimeSource, policy: RetryPolicy) -> None:
        self.time = time
        self.policy = policy
        self.jobs: dict[str, _Job] = {}
        self.lock = threading.Lock()

    def submit(self, type: str, payload: str | None, priority: int, run_at_millis: int | None) -> str:
        """Take a new job in and return its id."""
        if not type.strip():
            raise ValueError("a job needs a type")
        payload = "" if payload is None else payload
        with self.lock:
            run_at = self.time.now() if run_at_millis is None else run_at_millis
            job = _Job(len(self.jobs) + 1, type, payload, priority, run_at)
            self.jobs[job.id] = job
            return job.id

    def poll(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Hand the best ready job to this worker."""
        if not worker_id.strip():
            raise ValueError("a worker needs an id")
        if lease_millis <= 0:
            raise ValueError(f"a lease must be longer than 0 ms, not {lease_millis}")
        with self.lock:
            now = self._expire_due()
            ready = [job for job in self.jobs.values() if job.status == JobStatus.PENDING and job.run_at <= now]
            if not ready:
                return None
            job = min(ready, key=lambda job: (-job.priority, job.run_at, job.number))
            job.status = JobStatus.RUNNING
            job.attempts += 1
            job.generation += 1
            job.lease_until = now + lease_millis
            return job.lease()

    def complete(self, job_id: str, token: str) -> None:
        """Mark the job SUCCEEDED, if the token is that of its current lease."""
        with self.lock:
            job, _ = self._held(job_id, token)
            job.status = JobStatus.SUCCEEDED

    def fail(self, job_id: str, token: str, error: str | None) -> None:
        """Fail the attempt, if the token is that of the job's current lease."""
        error = "failed" if error is None else error
        with self.lock:
            job, now = self._held(job_id, token)
            self._end_attempt(job, now, error)

    def cancel(self, job_id: str) -> None:
        """Cancel a PENDING job."""
        with self.lock:
            self._in_state(job_id, JobStatus.PENDING).status = JobStatus.CANCELLED

    def retry_dead(self, job_id: str) -> None:
        """Retry a DEAD job: ready now, with 0 attempts."""
        with self.lock:
            job = self._in_state(job_id, JobStatus.DEAD)
            job.status = JobStatus.PENDING
            job.attempts = 0
            job.run_at = self.time.now()

    def view(self, job_id: str) -> JobView:
        """Return a job as it is now."""
        with self.lock:
            return self._find(job_id).view()

    def dead_letters(self) -> list[JobView]:
        """Show all DEAD jobs, in the order of submission."""
        with self.lock:
            self._expire_due()
            return [job.view() for job in self.jobs.values() if job.status == JobStatus.DEAD]

    # The callers of the methods below hold the lock.

    def _expire_due(self) -> int:
        """Expire every lease that is due, as of its expiry time. Return the current time."""
        now = self.time.now()
        for job in self.jobs.values():
            if job.status == JobStatus.RUNNING and now >= job.lease_until:
                self._end_attempt(job, job.lease_until, "lease expired")
        return now

    def _end_attempt(self, job: _Job, at: int, error: str) -> None:
        job.last_error = error
        if job.attempts >= self.policy.max_attempts:
            job.status = JobStatus.DEAD
            return
        job.status = JobStatus.PENDING
        backoff = self.policy.base_backoff_millis * 2 ** (job.attempts - 1)
        job.run_at = at + min(backoff, self.policy.max_backoff_millis)

    def _find(self, job_id: str) -> _Job:
        self._expire_due()
        if job_id not in self.jobs:
            raise UnknownJobError(f"no job has the id {job_id}")
        return self.jobs[job_id]

    def _held(self, job_id: str, token: str) -> tuple[_Job, int]:
        job = self._find(job_id)
        if job.status != JobStatus.RUNNING or token != job.token:
            raise IllegalStateError(f"{token} is not the token of a current lease on {job_id}")
        return job, self.time.now()

    def _in_state(self, job_id: str, status: JobStatus) -> _Job:
        job = self._find(job_id)
        if job.status != status:
            raise IllegalStateError(f"{job_id} is {job.status}, not {status}")
        return job
