"""Another right answer: one heap of waiting jobs, and one of leases, from which a report removes its own."""

import heapq
from dataclasses import dataclass, replace
from enum import StrEnum

from jobqueue import TimeSource


class StaleTokenError(RuntimeError):
    """This isn't the token of the job's current lease."""


class Status(StrEnum):
    """The state of a job."""

    PENDING = "PENDING"
    RUNNING = "RUNNING"
    SUCCEEDED = "SUCCEEDED"


@dataclass(frozen=True, slots=True)
class Lease:
    """What a worker gets from poll: the job, and how long it can keep it."""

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
    status: Status
    attempts: int
    last_error: str | None


class TokenQueue:
    """A queue that finds the next job, and the next lease to expire, at the top of a heap."""

    def __init__(self, clock: TimeSource) -> None:
        self._clock = clock
        self._views: dict[str, JobView] = {}
        self._work: dict[str, tuple[str, str]] = {}
        self._leases: dict[str, Lease] = {}
        self._waiting: list[int] = []  # the jobs' numbers
        self._ends: list[tuple[int, str]] = []  # lease_until, id

    def submit(self, type: str, payload: str = "") -> str:
        """Add a new job."""
        job_id = f"J{len(self._views) + 1}"
        self._views[job_id] = JobView(job_id, Status.PENDING, 0, None)
        self._work[job_id] = (type, payload)
        self._waiting.append(len(self._views))  # the largest number so far, so the heap stays in order
        return job_id

    def poll(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Hand out the waiting job with the smallest number."""
        self._expire_due()
        if not self._waiting:
            return None
        job_id = f"J{heapq.heappop(self._waiting)}"
        attempt = self._views[job_id].attempts + 1
        self._views[job_id] = replace(self._views[job_id], status=Status.RUNNING, attempts=attempt)
        until = self._clock.now() + lease_millis
        heapq.heappush(self._ends, (until, job_id))
        self._leases[job_id] = Lease(
            job_id, f"{job_id}:{attempt}", *self._work[job_id], attempt, until, worker_id
        )
        return self._leases[job_id]

    def view(self, job_id: str) -> JobView:
        """Return a job as it is now."""
        self._expire_due()
        return self._views[job_id]

    def complete(self, job_id: str, token: str) -> None:
        """Mark a job SUCCEEDED, if the caller holds its current lease."""
        self._end_lease(job_id, token)
        self._views[job_id] = replace(self._views[job_id], status=Status.SUCCEEDED)

    def fail(self, job_id: str, token: str, error: str) -> None:
        """Fail the attempt, if the caller holds the job's current lease."""
        self._end_lease(job_id, token)
        self._wait_again(job_id, error)

    def _end_lease(self, job_id: str, token: str) -> None:
        self._expire_due()
        if job_id not in self._leases or self._leases[job_id].token != token:
            raise StaleTokenError(f"nobody holds {job_id} with the token {token}")
        lease = self._leases.pop(job_id)
        self._ends.remove((lease.lease_until, job_id))
        heapq.heapify(self._ends)  # remove shifts the entries behind it, which breaks the heap's order

    def _expire_due(self) -> None:
        while self._ends and self._ends[0][0] <= self._clock.now():
            _, job_id = heapq.heappop(self._ends)
            del self._leases[job_id]
            self._wait_again(job_id, "lease expired")

    def _wait_again(self, job_id: str, error: str) -> None:
        self._views[job_id] = replace(self._views[job_id], status=Status.PENDING, last_error=error)
        heapq.heappush(self._waiting, int(job_id.removeprefix("J")))
