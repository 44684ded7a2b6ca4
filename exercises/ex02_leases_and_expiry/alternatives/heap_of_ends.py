"""Another right answer: a heap of waiting jobs, and one of lease ends, where it skips outdated entries."""

from dataclasses import dataclass, replace
from enum import StrEnum
from heapq import heappop, heappush

from jobqueue import TimeSource


class LeaseOverError(RuntimeError):
    """The caller doesn't hold the job, or no longer holds it."""


class Status(StrEnum):
    """The state of a job."""

    PENDING = "PENDING"
    RUNNING = "RUNNING"
    SUCCEEDED = "SUCCEEDED"
    DEAD = "DEAD"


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
    status: Status
    attempts: int
    run_at: int
    last_error: str | None
    failed_at: int | None


class LeaseQueue:
    """A queue with leases that stores each job as a `JobView`, and replaces that view on each change."""

    def __init__(self, clock: TimeSource, max_attempts: int, rest_millis: int) -> None:
        self._clock, self._most, self._rest = clock, max_attempts, rest_millis
        self._views: list[JobView] = []
        self._work: list[tuple[str, str]] = []
        self._waiting: list[tuple[int, int]] = []
        self._ends: list[tuple[int, int, str]] = []
        self._leases: dict[str, int] = {}

    def submit(self, type: str, payload: str = "") -> str:
        """Add a new job."""
        name = f"J{len(self._views) + 1}"
        self._views.append(JobView(name, Status.PENDING, 0, self._clock.now(), None, None))
        heappush(self._waiting, (self._clock.now(), len(self._work)))
        self._work.append((type, payload))
        return name

    def poll(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Hand out the job that has been ready for longest."""
        self.sweep()
        now = self._clock.now()
        if not self._waiting or self._waiting[0][0] > now:
            return None
        _, number = heappop(self._waiting)
        view = self._change(number, status=Status.RUNNING, attempts=self._views[number].attempts + 1)
        token = f"{view.id}:{view.attempts}"
        self._lease(number, token, now + lease_millis)
        return Lease(view.id, token, *self._work[number], view.attempts, now + lease_millis, worker_id)

    def complete(self, job_id: str, token: str) -> None:
        """Mark a job SUCCEEDED, if the caller holds its current lease."""
        number = self._demand(job_id, token)
        del self._leases[token]
        self._change(number, status=Status.SUCCEEDED)

    def view(self, job_id: str) -> JobView:
        """Return a job as it is now."""
        self.sweep()
        return self._views[int(job_id[1:]) - 1]

    def sweep(self) -> int:
        """Pop the leases that are due from the heap and expire them. Return how many expired."""
        ended = 0
        while self._ends and self._ends[0][0] <= self._clock.now():
            end, number, token = heappop(self._ends)
            if self._leases.get(token) != end:
                continue
            del self._leases[token]
            ended += 1
            if self._views[number].attempts >= self._most:
                self._change(number, status=Status.DEAD, last_error="lease expired", failed_at=end)
            else:
                run_at = end + self._rest
                self._change(number, status=Status.PENDING, last_error="lease expired", run_at=run_at)
                heappush(self._waiting, (run_at, number))
        return ended

    def renew(self, job_id: str, token: str, lease_millis: int) -> int:
        """Extend a lease, if the caller still holds it."""
        number = self._demand(job_id, token)
        end = self._clock.now() + lease_millis
        if end > self._leases[token]:
            self._lease(number, token, end)
        return self._leases[token]

    def _lease(self, number: int, token: str, end: int) -> None:
        self._leases[token] = end
        heappush(self._ends, (end, number, token))

    def _demand(self, job_id: str, token: str) -> int:
        self.sweep()
        if token not in self._leases or not token.startswith(f"{job_id}:"):
            raise LeaseOverError(token)
        return int(job_id[1:]) - 1

    def _change(self, number: int, **changes: object) -> JobView:
        self._views[number] = replace(self._views[number], **changes)
        return self._views[number]
