"""your_own_queue: one right answer after the last task."""

import threading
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
    """What the queue remembers of a job."""

    id: str
    type: str
    payload: str
    priority: int
    run_at: int
    status: JobStatus = JobStatus.PENDING
    attempts: int = 0
    last_error: str | None = None
    lease_until: int = 0
    token: str = ""


class JobQueue:
    """A queue with leases, tokens, backoff, dead letters and priorities, safe for threads."""

    def __init__(self, time: TimeSource, policy: RetryPolicy) -> None:
        self.time = time
        self.policy = policy
        self.jobs: dict[str, Job] = {}  # by id, in the order of submission
        self.hand_outs = 0
        self.lock = threading.RLock()  # dead_letters calls view

    def submit(
        self, type: str, payload: str | None, priority: int = 0, run_at_millis: int | None = None
    ) -> str:
        """Add a job and return its id."""
        if not type.strip():
            raise ValueError("a job needs a type")
        payload = "" if payload is None else payload
        with self.lock:
            run_at = self.time.now() if run_at_millis is None else run_at_millis
            job = Job(f"J{len(self.jobs) + 1}", type, payload, priority, run_at)
            self.jobs[job.id] = job
            return job.id

    def view(self, job_id: str) -> JobView:
        """Return a snapshot of a job."""
        with self.lock:
            job = self._find(job_id)
            return JobView(job.id, job.type, job.priority, job.status, job.attempts, job.run_at, job.last_error)

    def poll(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Lease the next job to this worker."""
        if not worker_id.strip():
            raise ValueError("a worker needs an id")
        if lease_millis <= 0:
            raise ValueError(f"a lease must be longer than 0 ms, not {lease_millis}")
        with self.lock:
            now = self._expire_due()
            ready = [job for job in self.jobs.values() if job.status == JobStatus.PENDING and job.run_at <= now]
            if not ready:
                return None
            # Of equal jobs, min takes the first.
            job = min(ready, key=lambda job: (-job.priority, job.run_at))
            job.status = JobStatus.RUNNING
            job.attempts += 1
            job.lease_until = now + lease_millis
            self.hand_outs += 1
            job.token = f"T{self.hand_outs}"
            return Lease(job.id, job.token, job.type, job.payload, job.attempts, job.lease_until)

    def complete(self, job_id: str, token: str) -> None:
        """Mark the job SUCCEEDED."""
        with self.lock:
            self._expire_due()
            job = self._held(job_id, token)
            job.status = JobStatus.SUCCEEDED

    def fail(self, job_id: str, token: str, error: str | None) -> None:
        """End the attempt with an error."""
        error = "failed" if error is None else error
        with self.lock:
            now = self._expire_due()
            self._end_attempt(self._held(job_id, token), now, error)

    def dead_letters(self) -> list[JobView]:
        """Return all DEAD jobs, in the order of submission."""
        with self.lock:
            return [self.view(job.id) for job in self.jobs.values() if job.status == JobStatus.DEAD]

    def retry_dead(self, job_id: str) -> None:
        """Redrive a DEAD job: ready now, with 0 attempts."""
        with self.lock:
            job = self._in_state(job_id, JobStatus.DEAD)
            job.status = JobStatus.PENDING
            job.attempts = 0
            job.run_at = self.time.now()

    def cancel(self, job_id: str) -> None:
        """Cancel a PENDING job."""
        with self.lock:
            self._in_state(job_id, JobStatus.PENDING).status = JobStatus.CANCELLED

    def _expire_due(self) -> int:
        """Expire every lease that is due, and return the current time."""
        now = self.time.now()
        for job in self.jobs.values():
            if job.status == JobStatus.RUNNING and now >= job.lease_until:
                self._end_attempt(job, job.lease_until, "lease expired")
        return now

    def _end_attempt(self, job: Job, at: int, error: str) -> None:
        """Record that the job's attempt failed at this time."""
        job.last_error = error
        if job.attempts >= self.policy.max_attempts:
            job.status = JobStatus.DEAD
            return
        job.status = JobStatus.PENDING
        backoff = self.policy.base_backoff_millis * 2 ** (job.attempts - 1)
        job.run_at = at + min(backoff, self.policy.max_backoff_millis)

    def _held(self, job_id: str, token: str) -> Job:
        """Return the job, if the token is that of its current lease."""
        job = self._find(job_id)
        if job.status != JobStatus.RUNNING or token != job.token:
            raise IllegalStateError(f"{token} is not the token of a current lease on {job_id}")
        return job

    def _in_state(self, job_id: str, status: JobStatus) -> Job:
        job = self._find(job_id)
        if job.status != status:
            raise IllegalStateError(f"{job_id} is {job.status}, not {status}")
        return job

    def _find(self, job_id: str) -> Job:
        if job_id not in self.jobs:
            raise UnknownJobError(f"no job has the id {job_id}")
        return self.jobs[job_id]


def new_queue() -> tuple[ManualClock, JobQueue]:
    """Return a clock and a queue for the tasks' examples: 3 attempts, and a first backoff of 1 s."""
    clock = ManualClock()
    return clock, JobQueue(clock, RetryPolicy(3, 1_000, 60_000))
