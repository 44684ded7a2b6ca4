"""Another right answer: a heap of the waiting jobs, and a sorted list of the dead ones."""

import bisect
import heapq
from dataclasses import dataclass, field, replace
from enum import StrEnum

from jobqueue import TimeSource


class StaleTokenError(RuntimeError):
    """This isn't the token of the job's current hand-out."""


class NotDeadError(RuntimeError):
    """Only a dead job can be redriven."""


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
    generation: int
    lease_until: int
    worker_id: str


@dataclass(frozen=True, slots=True)
class Attempt:
    """One hand-out of a job, as history returns it."""

    attempt: int
    generation: int
    outcome: str | None
    error: str | None


@dataclass(frozen=True, slots=True)
class JobView:
    """What everyone can see of a job."""

    id: str
    status: Status
    attempts: int
    run_at: int
    last_error: str | None
    failed_at: int | None
    dead_reason: str | None


@dataclass(slots=True)
class _Entry:
    number: int
    type: str
    payload: str
    deadline: int | None
    view: JobView
    history: list[Attempt] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)


class DeadLetterQueue:
    """A queue whose poll looks only at the top of a heap."""

    def __init__(self, clock: TimeSource, max_attempts: int, rest_millis: int) -> None:
        self._clock = clock
        self._max_attempts = max_attempts
        self._rest_millis = rest_millis
        self._entries: dict[str, _Entry] = {}
        self._waiting: list[tuple[int, int]] = []  # run_at, number
        self._dead: list[int] = []  # the jobs' numbers

    def submit(self, type: str, payload: str = "", deadline: int | None = None) -> str:
        """Add a new job."""
        number, now = len(self._entries) + 1, self._clock.now()
        view = JobView(f"J{number}", Status.PENDING, 0, now, None, None, None)
        self._entries[view.id] = _Entry(number, type, payload, deadline, view)
        heapq.heappush(self._waiting, (now, number))
        return view.id

    def poll(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Hand out the job at the top of the heap, if it's ready."""
        now = self._clock.now()
        if not self._waiting or self._waiting[0][0] > now:
            return None
        _, number = heapq.heappop(self._waiting)
        job_id = f"J{number}"
        entry = self._entries[job_id]
        attempt, generation = entry.view.attempts + 1, len(entry.history) + 1
        entry.view = replace(entry.view, status=Status.RUNNING, attempts=attempt)
        entry.history.append(Attempt(attempt, generation, None, None))
        token = f"{job_id}:{generation}"
        return Lease(
            job_id, token, entry.type, entry.payload, attempt, generation, now + lease_millis, worker_id
        )

    def complete(self, job_id: str, token: str) -> None:
        """Mark a job SUCCEEDED, if the caller holds it."""
        entry = self._end_attempt(job_id, token, "succeeded", None)
        entry.view = replace(entry.view, status=Status.SUCCEEDED)

    def view(self, job_id: str) -> JobView:
        """Return a job as it is now."""
        return self._entries[job_id].view

    def fail(self, job_id: str, token: str, error: str, *, permanent: bool = False) -> None:
        """Fail the attempt. The job goes back into the heap, or into the list of dead letters."""
        entry = self._end_attempt(job_id, token, "failed", error)
        entry.view = replace(entry.view, last_error=error)
        now = self._clock.now()
        if permanent:
            self._bury(entry, now, "permanent")
        elif entry.view.attempts == self._max_attempts:
            self._bury(entry, now, "attempts_exhausted")
        elif entry.deadline is not None and now + self._rest_millis >= entry.deadline:
            self._bury(entry, now, "deadline")
        else:
            self._schedule(entry, now + self._rest_millis)

    def dead_letters(self) -> list[str]:
        """Return the ids of all dead jobs."""
        return [f"J{number}" for number in self._dead]

    def history(self, job_id: str) -> list[Attempt]:
        """Return a job's attempts, oldest first."""
        return self._entries[job_id].history.copy()

    def retry_dead(self, job_id: str) -> None:
        """Make a dead job ready now."""
        self._restart(self._entries[job_id], self._clock.now())

    def redrive(self, job_id: str, note: str) -> None:
        """Make a dead job ready now, and note why."""
        self.retry_dead(job_id)
        self._entries[job_id].notes.append(note)

    def notes(self, job_id: str) -> list[str]:
        """Return a job's notes, oldest first."""
        return self._entries[job_id].notes.copy()

    def redrive_many(self, job_ids: list[str], note: str, spread_millis: int = 0) -> list[tuple[str, str]]:
        """Redrive the dead ones of these jobs, `spread_millis` apart."""
        outcomes: dict[str, str] = {}
        run_at = self._clock.now()
        for job_id, entry in self._entries.items():
            if job_id in job_ids and entry.view.status is Status.DEAD:
                self._restart(entry, run_at)
                entry.notes.append(note)
                run_at += spread_millis
                outcomes[job_id] = "done"
            elif job_id in job_ids:
                outcomes[job_id] = "wrong_state"
        for job_id in job_ids:
            outcomes.setdefault(job_id, "unknown")
        return list(outcomes.items())

    def _end_attempt(self, job_id: str, token: str, outcome: str, error: str | None) -> _Entry:
        entry = self._entries[job_id]
        if entry.view.status is not Status.RUNNING or token != f"{job_id}:{len(entry.history)}":
            raise StaleTokenError(f"nobody holds {job_id} with the token {token}")
        entry.history[-1] = replace(entry.history[-1], outcome=outcome, error=error)
        return entry

    def _bury(self, entry: _Entry, now: int, reason: str) -> None:
        entry.view = replace(entry.view, status=Status.DEAD, failed_at=now, dead_reason=reason)
        bisect.insort(self._dead, entry.number)

    def _restart(self, entry: _Entry, run_at: int) -> None:
        if entry.view.status is not Status.DEAD:
            raise NotDeadError(f"{entry.view.id} is {entry.view.status}")
        self._dead.remove(entry.number)
        entry.view = replace(entry.view, attempts=0, failed_at=None, dead_reason=None)
        self._schedule(entry, run_at)

    def _schedule(self, entry: _Entry, run_at: int) -> None:
        entry.view = replace(entry.view, status=Status.PENDING, run_at=run_at)
        heapq.heappush(self._waiting, (run_at, entry.number))
