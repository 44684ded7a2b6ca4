"""Another right answer: heaps of delayed jobs, ready jobs and leases. None keeps an outdated entry."""

import heapq
import threading
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace

from jobqueue import TimeSource


class UnknownJobError(LookupError):
    """No job has this id."""


class IllegalStateError(RuntimeError):
    """The job is not in a state in which this can be done."""


class StaleTokenError(IllegalStateError):
    """It isn't the token of the job's current lease."""


@dataclass(frozen=True, slots=True)
class Lease:
    """What a worker gets from poll."""

    job_id: str
    token: str
    type: str
    payload: str
    attempt: int
    lease_until: int
    worker_id: str


@dataclass(frozen=True, slots=True)
class JobView:
    """What everyone can see of a job."""

    id: str
    status: str
    attempts: int
    priority: int
    next_run_at: int
    last_error: str | None


def _remove(heap: list[tuple[int, ...]], number: int) -> None:
    """Take a job's entry out of a heap, if it has one. Each entry ends with its job's number."""
    heap[:] = [entry for entry in heap if entry[-1] != number]
    heapq.heapify(heap)  # the entries behind it have moved, which breaks the heap's order


class JobQueue:
    """A queue that finds the best job, the next job to come due and the next lease to end on top of heaps."""

    def __init__(self, clock: TimeSource, max_attempts: int, base_backoff: int, max_backoff: int) -> None:
        self._clock = clock
        self._max_attempts = max_attempts
        self._base_backoff = base_backoff
        self._max_backoff = max_backoff
        self._lock = threading.Lock()
        self._views: dict[str, JobView] = {}
        self._work: dict[str, tuple[str, str]] = {}
        self._leases: dict[str, Lease] = {}
        self._delayed: list[tuple[int, ...]] = []  # run_at, number
        self._ready: list[tuple[int, ...]] = []  # -priority, run_at, number
        self._ends: list[tuple[int, ...]] = []  # lease_until, number

    def submit(self, type: str, payload: str = "", priority: int = 0, run_at_millis: int | None = None) -> str:
        """Add a new job."""
        with self._step() as now:
            job_id = f"J{len(self._views) + 1}"
            run_at = now if run_at_millis is None else run_at_millis
            self._work[job_id] = (type, payload)
            self._schedule(JobView(job_id, "PENDING", 0, priority, run_at, None))
            return job_id

    def poll(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Move the jobs that are due into the heap of ready jobs, and lease its first."""
        with self._step() as now:
            while self._delayed and self._delayed[0][0] <= now:
                run_at, number = heapq.heappop(self._delayed)
                heapq.heappush(self._ready, (-self._views[f"J{number}"].priority, run_at, number))
            if not self._ready:
                return None
            job_id = f"J{heapq.heappop(self._ready)[-1]}"
            attempt = self._views[job_id].attempts + 1
            self._views[job_id] = replace(self._views[job_id], status="RUNNING", attempts=attempt)
            token = uuid.uuid4().hex
            return self._grant(
                Lease(job_id, token, *self._work[job_id], attempt, now + lease_millis, worker_id)
            )

    def complete(self, job_id: str, token: str) -> None:
        """Mark a job SUCCEEDED, if the caller holds its current lease."""
        with self._step():
            self._take_back(job_id, token)
            self._views[job_id] = replace(self._views[job_id], status="SUCCEEDED")

    def fail(self, job_id: str, token: str, error: str) -> None:
        """Fail the attempt, if the caller holds the job's current lease."""
        with self._step() as now:
            self._take_back(job_id, token)
            self._retry_or_bury(self._views[job_id], now, error)

    def renew(self, job_id: str, token: str, lease_millis: int) -> Lease:
        """Replace the lease by one that ends no earlier."""
        with self._step() as now:
            lease = self._take_back(job_id, token)
            return self._grant(replace(lease, lease_until=max(lease.lease_until, now + lease_millis)))

    def cancel(self, job_id: str) -> None:
        """Cancel a PENDING job, in whichever heap it waits."""
        with self._step():
            self._views[job_id] = replace(self._find(job_id, "PENDING"), status="CANCELLED")
            _remove(self._delayed, _number(job_id))
            _remove(self._ready, _number(job_id))

    def retry_dead(self, job_id: str) -> None:
        """Redrive a dead job."""
        with self._step() as now:
            self._schedule(replace(self._find(job_id, "DEAD"), status="PENDING", attempts=0, next_run_at=now))

    def view(self, job_id: str) -> JobView:
        """Return a job as it is now."""
        with self._step():
            return self._find(job_id)

    def dead_letters(self) -> list[JobView]:
        """Return the views of all DEAD jobs."""
        with self._step():
            return [view for view in self._views.values() if view.status == "DEAD"]

    @contextmanager
    def _step(self) -> Iterator[int]:
        """Hold the lock for a `with` block, expire the leases that are due, and yield the time."""
        with self._lock:
            now = self._clock.now()
            while self._ends and self._ends[0][0] <= now:
                until, number = heapq.heappop(self._ends)
                del self._leases[f"J{number}"]
                self._retry_or_bury(self._views[f"J{number}"], until, "lease expired")
            yield now

    def _schedule(self, view: JobView) -> None:
        self._views[view.id] = view
        heapq.heappush(self._delayed, (view.next_run_at, _number(view.id)))

    def _grant(self, lease: Lease) -> Lease:
        self._leases[lease.job_id] = lease
        heapq.heappush(self._ends, (lease.lease_until, _number(lease.job_id)))
        return lease

    def _take_back(self, job_id: str, token: str) -> Lease:
        self._find(job_id)
        if job_id not in self._leases or self._leases[job_id].token != token:
            raise StaleTokenError(f"nobody holds {job_id} with the token {token}")
        _remove(self._ends, _number(job_id))
        return self._leases.pop(job_id)

    def _retry_or_bury(self, view: JobView, failed_at: int, error: str) -> None:
        if view.attempts == self._max_attempts:
            self._views[view.id] = replace(view, status="DEAD", last_error=error)
            return
        backoff = min(self._max_backoff, self._base_backoff << (view.attempts - 1))
        self._schedule(replace(view, status="PENDING", next_run_at=failed_at + backoff, last_error=error))

    def _find(self, job_id: str, status: str | None = None) -> JobView:
        if job_id not in self._views:
            raise UnknownJobError(job_id)
        view = self._views[job_id]
        if status is not None and view.status != status:
            raise IllegalStateError(f"{job_id} is {view.status}")
        return view


def _number(job_id: str) -> int:
    return int(job_id.removeprefix("J"))
