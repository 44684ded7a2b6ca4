"""your_queue_grows: one right answer, with frozen views, turns by name, and one snapshot in the store."""

import random
import threading
from collections import deque
from dataclasses import dataclass, replace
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


class StaleTokenError(IllegalStateError):
    """The token isn't that of the job's current lease."""


def band_of(priority: int) -> str:
    """Return the letter of a priority's band."""
    if priority > 0:
        return "H"
    return "N" if priority == 0 else "L"


class JobQueue:
    """Each change replaces a job's view, so a view can be returned as it is."""

    def __init__(
        self, time: TimeSource, policy: RetryPolicy, cycle: str = "", jitter: bool = False, store=None
    ) -> None:
        self._time = time
        self._policy = policy
        self._lock = threading.RLock()
        self._views: dict[str, JobView] = {}  # in the order of submission
        self._payloads: dict[str, str] = {}
        self._leases: dict[str, Lease] = {}  # of the RUNNING jobs
        self._hand_outs = 0
        self._cycle = deque(cycle)  # the next letter is in front
        self._keys: dict[tuple[str, str | None], str] = {}  # job ids, by tenant and key
        self._jitter = jitter
        self._served: dict[str, str] = {}  # by band, the tenant of its last turn
        self._tenants: dict[str, str] = {}  # by job id
        self._store = {} if store is None else store
        if "all" in self._store:
            self._views, self._payloads, self._leases, self._hand_outs, self._tenants, self._keys = self._store[
                "all"
            ]

    def _save(self) -> None:
        self._store["all"] = (
            self._views,
            self._payloads,
            self._leases,
            self._hand_outs,
            self._tenants,
            self._keys,
        )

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
        if type == "" or type.isspace():
            raise ValueError("the type is blank")
        with self._lock:
            if request_key is not None and (job_id := self._keys.get((tenant, request_key))):
                if (self._views[job_id].type, self._payloads[job_id]) != (type, payload or ""):
                    raise IllegalStateError(request_key)
                return job_id
            job_id = f"J{len(self._views) + 1}"
            run_at = self._time.now() if run_at_millis is None else run_at_millis
            self._views[job_id] = JobView(job_id, type, priority, JobStatus.PENDING, 0, run_at, None)
            self._payloads[job_id] = payload or ""
            self._tenants[job_id] = tenant
            self._keys[tenant, request_key] = job_id
            self._save()
            return job_id

    def poll(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Lease the best ready job to this worker."""
        if worker_id == "" or worker_id.isspace() or lease_millis < 1:
            raise ValueError("a poll needs a worker id, and a lease of at least 1 ms")
        with self._lock:
            now = self._expire()
            ready = [j for j in self._views.values() if j.status is JobStatus.PENDING and j.next_run_at <= now]
            if not ready:
                return None
            if self._cycle:
                ready = self._whose_turn(ready)
            job = min(ready, key=lambda j: (-j.priority, j.next_run_at))  # of equals, min takes the first
            job = self._views[job.id] = replace(job, status=JobStatus.RUNNING, attempts=job.attempts + 1)
            self._hand_outs += 1
            token, payload = f"T{self._hand_outs}", self._payloads[job.id]
            self._leases[job.id] = Lease(job.id, token, job.type, payload, job.attempts, now + lease_millis)
            self._save()
            return self._leases[job.id]

    def complete(self, job_id: str, token: str) -> None:
        """Mark the job SUCCEEDED, if the token is that of its current lease."""
        with self._lock:
            self._expire()
            self._views[job_id] = replace(self._end_lease(job_id, token), status=JobStatus.SUCCEEDED)
            self._save()

    def fail(self, job_id: str, token: str, error: str | None) -> None:
        """Fail the attempt if the token is current: retry the job later, or make it a dead letter."""
        with self._lock:
            now = self._expire()
            self._views[job_id] = self._failed(self._end_lease(job_id, token), now, error or "failed")
            self._save()

    def view(self, job_id: str) -> JobView:
        """Return a snapshot of a job."""
        with self._lock:
            return self._as_of(self._find(job_id), self._time.now())

    def renew(self, job_id: str, token: str, lease_millis: int) -> Lease:
        """Extend a current lease, but never shorten it."""
        with self._lock:
            now = self._expire()
            lease = self._leases.get(job_id)
            self._end_lease(job_id, token)
            self._leases[job_id] = replace(lease, lease_until=max(lease.lease_until, now + lease_millis))
            self._save()
            return self._leases[job_id]

    def dead_letters(self) -> list[JobView]:
        """Return all DEAD jobs, in the order of submission."""
        with self._lock:
            now = self._time.now()
            views = [self._as_of(job, now) for job in self._views.values()]
            return [job for job in views if job.status is JobStatus.DEAD]

    def retry_dead(self, job_id: str) -> None:
        """Redrive a DEAD job: ready now, with 0 attempts."""
        with self._lock:
            self._move(
                job_id, JobStatus.DEAD, status=JobStatus.PENDING, attempts=0, next_run_at=self._time.now()
            )

    def cancel(self, job_id: str) -> None:
        """Cancel a PENDING job."""
        with self._lock:
            self._move(job_id, JobStatus.PENDING, status=JobStatus.CANCELLED)

    def _whose_turn(self, ready: list[JobView]) -> list[JobView]:
        """Move the cycle on to a band that has ready jobs, and return those whose turn it is."""
        while True:
            band = self._cycle[0]
            self._cycle.rotate(-1)
            if jobs := [job for job in ready if band_of(job.priority) == band]:
                names = sorted({self._tenants[job.id] for job in jobs})
                later = [name for name in names if band not in self._served or name > self._served[band]]
                self._served[band] = (later or names)[0]
                return [job for job in jobs if self._tenants[job.id] == self._served[band]]

    def _as_of(self, job: JobView, now: int) -> JobView:
        lease = self._leases.get(job.id)
        return (
            self._failed(job, lease.lease_until, "lease expired") if lease and lease.lease_until <= now else job
        )

    def _expire(self) -> int:
        now = self._time.now()
        for job_id in [lease.job_id for lease in self._leases.values() if lease.lease_until <= now]:
            self._views[job_id] = self._as_of(self._views[job_id], now)
            del self._leases[job_id]
        return now

    def _failed(self, job: JobView, at: int, error: str) -> JobView:
        if job.attempts == self._policy.max_attempts:
            return replace(job, status=JobStatus.DEAD, last_error=error)
        wait = min(self._policy.max_backoff_millis, self._policy.base_backoff_millis * 2 ** (job.attempts - 1))
        if self._jitter:  # each read works an expiry out again, and has to draw the same
            wait = random.Random(f"{job.id} {at}").randint(wait // 2, wait)
        return replace(job, status=JobStatus.PENDING, next_run_at=at + wait, last_error=error)

    def _find(self, job_id: str) -> JobView:
        if job_id not in self._views:
            raise UnknownJobError(job_id)
        return self._views[job_id]

    def _end_lease(self, job_id: str, token: str) -> JobView:
        job = self._find(job_id)
        if job_id not in self._leases or self._leases[job_id].token != token:
            raise StaleTokenError(f"{token} isn't the current token of {job_id}")
        del self._leases[job_id]
        return job

    def _move(self, job_id: str, needed: JobStatus, **changes: object) -> None:
        job = self._find(job_id)
        if job.status is not needed:
            raise IllegalStateError(f"{job_id} is {job.status}, not {needed}")
        self._views[job_id] = replace(job, **changes)
        self._save()


def new_queue() -> tuple[ManualClock, JobQueue]:
    """Return a clock and a queue for the tasks' examples: 3 attempts, and a first backoff of 1 s."""
    clock = ManualClock()
    return clock, JobQueue(clock, RetryPolicy(3, 1_000, 60_000))
