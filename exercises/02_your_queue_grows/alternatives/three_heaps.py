"""your_queue_grows: one right answer, with heaps, a line of tenants, and a jitter of 10%."""

import heapq
import random
import threading
import uuid
from collections import defaultdict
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


@dataclass(slots=True)
class _Job:
    number: int
    type: str
    payload: str
    priority: int
    run_at: int = 0
    status: JobStatus = JobStatus.PENDING
    attempts: int = 0
    token: str | None = None
    until: int = 0
    tenant: str = ""
    key: str | None = None
    last_error: str | None = None

    def view(self) -> JobView:
        job_id = f"J{self.number}"
        return JobView(
            job_id, self.type, self.priority, self.status, self.attempts, self.run_at, self.last_error
        )


def band_of(priority: int) -> str:
    """Return the letter of a priority's band."""
    if priority > 0:
        return "H"
    return "N" if priority == 0 else "L"


class JobQueue:
    """A queue on three heaps. Cancelled jobs and ended leases are dropped only when they reach a heap's top."""

    def __init__(
        self, time: TimeSource, policy: RetryPolicy, cycle: str = "", jitter: bool = False, store=None
    ) -> None:
        self._time = time
        self._policy = policy
        self._lock = threading.Lock()
        self._jobs: dict[str, _Job] = {}
        self._delayed: list[tuple[int, str]] = []  # run_at, id
        self._ready = defaultdict(dict)  # by band and tenant, heaps of -priority, run_at, number
        self._cycle = cycle
        self._slot = 0
        self._keys: dict[tuple[str, str | None], _Job] = {}  # by tenant and key
        self._jitter = jitter
        self._leases: list[tuple[int, str, str]] = []  # lease_until, id, token
        self._store = {} if store is None else store
        for job_id, job in sorted(self._store.items(), key=lambda item: item[1].number):
            self._jobs[job_id] = job
            self._keys[job.tenant, job.key] = job
            if job.status is JobStatus.PENDING:
                heapq.heappush(self._delayed, (job.run_at, job_id))
            elif job.status is JobStatus.RUNNING:
                heapq.heappush(self._leases, (job.until, job_id, job.token))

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
        if not type.strip():
            raise ValueError("the type is blank")
        with self._lock:
            if request_key is not None and (job := self._keys.get((tenant, request_key))):
                if (job.type, job.payload) != (type, payload or ""):
                    raise IllegalStateError(request_key)
                return f"J{job.number}"
            job = _Job(len(self._jobs) + 1, type, payload or "", priority, tenant=tenant, key=request_key)
            self._keys[tenant, request_key] = job
            self._jobs[f"J{job.number}"] = job
            self._schedule(job, self._time.now() if run_at_millis is None else run_at_millis)
            return f"J{job.number}"

    def poll(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Lease the best ready job to this worker."""
        if not worker_id.strip() or lease_millis <= 0:
            raise ValueError("a poll needs a worker id, and a lease of at least 1 ms")
        with self._lock:
            now = self._expire()
            while self._delayed and self._delayed[0][0] <= now:
                job = self._jobs[heapq.heappop(self._delayed)[1]]
                band, tenant = (band_of(job.priority), job.tenant) if self._cycle else ("", "")
                heapq.heappush(
                    self._ready[band].setdefault(tenant, []), (-job.priority, job.run_at, job.number)
                )

            job = self._next_job()
            if job is None:
                return None
            job_id = f"J{job.number}"
            job.status = JobStatus.RUNNING
            job.token = uuid.uuid4().hex
            job.attempts += 1
            job.until = now + lease_millis
            self._store[job_id] = job
            heapq.heappush(self._leases, (job.until, job_id, job.token))
            return Lease(job_id, job.token, job.type, job.payload, job.attempts, job.until)

    def complete(self, job_id: str, token: str) -> None:
        """Mark the job SUCCEEDED, if the token is that of its current lease."""
        with self._lock:
            self._expire()
            job = self._held(job_id, token)
            job.status, job.token = JobStatus.SUCCEEDED, None
            self._store[job_id] = job

    def fail(self, job_id: str, token: str, error: str | None) -> None:
        """Fail the attempt if the token is current: retry the job later, or make it a dead letter."""
        with self._lock:
            now = self._expire()
            self._failed(self._held(job_id, token), now, "failed" if error is None else error)

    def view(self, job_id: str) -> JobView:
        """Return a snapshot of a job."""
        with self._lock:
            return self._find(job_id).view()

    def renew(self, job_id: str, token: str, lease_millis: int) -> Lease:
        """Extend a current lease, but never shorten it."""
        with self._lock:
            now = self._expire()
            job = self._held(job_id, token)
            job.until = max(job.until, now + lease_millis)
            self._store[job_id] = job
            heapq.heappush(self._leases, (job.until, job_id, token))
            return Lease(job_id, token, job.type, job.payload, job.attempts, job.until)

    def dead_letters(self) -> list[JobView]:
        """Return all DEAD jobs, in the order of submission."""
        with self._lock:
            return [job.view() for job in self._jobs.values() if job.status is JobStatus.DEAD]

    def retry_dead(self, job_id: str) -> None:
        """Redrive a DEAD job: ready now, with 0 attempts."""
        with self._lock:
            job = self._find(job_id, JobStatus.DEAD)
            job.attempts = 0
            self._schedule(job, self._time.now())

    def cancel(self, job_id: str) -> None:
        """Cancel a PENDING job."""
        with self._lock:
            self._find(job_id, JobStatus.PENDING).status = JobStatus.CANCELLED
            self._store[job_id] = self._jobs[job_id]

    def _next_job(self) -> _Job | None:
        """Take the job whose turn it is. If there is none, the cycle comes round to where it was."""
        if not self._cycle:
            return self._next_of("")
        for _ in range(len(self._cycle)):
            band = self._cycle[self._slot]
            self._slot = (self._slot + 1) % len(self._cycle)
            if job := self._next_of(band):
                return job
        return None

    def _next_of(self, band: str) -> _Job | None:
        """Take the best job of the band's first tenant, which then goes to the back of the line."""
        line = self._ready[band]
        for tenant in list(line):
            heap = line.pop(tenant)
            while heap:
                *_, number = heapq.heappop(heap)
                job = self._jobs[f"J{number}"]
                if job.status is JobStatus.PENDING:  # a cancelled job must not use up a turn
                    line[tenant] = heap
                    return job
        return None

    def _expire(self) -> int:
        now = self._time.now()
        while self._leases and self._leases[0][0] <= now:
            until, job_id, token = heapq.heappop(self._leases)
            if self._jobs[job_id].token == token and self._jobs[job_id].until == until:
                self._failed(self._jobs[job_id], until, "lease expired")
        return now

    def _failed(self, job: _Job, at: int, error: str) -> None:
        job.status, job.token, job.last_error = JobStatus.DEAD, None, error
        if job.attempts < self._policy.max_attempts:
            doubled = self._policy.base_backoff_millis << (job.attempts - 1)
            wait = min(self._policy.max_backoff_millis, doubled)
            if self._jitter:
                wait = round(wait * random.uniform(0.9, 1.1))
            self._schedule(job, at + wait)
        self._store[f"J{job.number}"] = job

    def _schedule(self, job: _Job, run_at: int) -> None:
        job.status, job.run_at = JobStatus.PENDING, run_at
        self._store[f"J{job.number}"] = job
        heapq.heappush(self._delayed, (run_at, f"J{job.number}"))

    def _find(self, job_id: str, status: JobStatus | None = None) -> _Job:
        if job_id not in self._jobs:
            raise UnknownJobError(job_id)
        job = self._jobs[job_id]
        if status is not None and job.status is not status:
            raise IllegalStateError(f"{job_id} is {job.status}, not {status}")
        return job

    def _held(self, job_id: str, token: str) -> _Job:
        job = self._find(job_id, JobStatus.RUNNING)
        if token != job.token:
            raise IllegalStateError(f"{token} isn't the current token of {job_id}")
        return job


def new_queue() -> tuple[ManualClock, JobQueue]:
    """Return a clock and a queue for the tasks' examples: 3 attempts, and a first backoff of 1 s."""
    clock = ManualClock()
    return clock, JobQueue(clock, RetryPolicy(3, 1_000, 60_000))
