"""Builds the events that the board draws from the calls to a learner's queue and their results.

The queue's internals are never inspected. An expiry, a retry or a dead letter is recorded once a view or a poll
reveals it. Its time is the one that the answer shows, or else the one that the retry policy implies.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from exercises.playback.interfaces import AT_ONCE
from jobqueue import RetryPolicy
from jobqueue.arguments import LARGEST_INTEGER
from jobqueue.events import Event, EventKind
from jobqueue.lifecycle import ATTEMPTS_EXHAUSTED, DEADLINE, PERMANENT
from jobqueue.simulation.chronicle import Entry
from jobqueue.simulation.guarantees.checker import GuaranteeChecker, Violation
from jobqueue.simulation.scenario import Promises

EXPIRED = "lease expired"


def instant(value: object, otherwise: int) -> int:
    """Return `value` if it is an int from 0 to `LARGEST_INTEGER`, else `otherwise`."""
    return value if type(value) is int and 0 <= value <= LARGEST_INTEGER else otherwise


@dataclass(slots=True)
class _Held:
    """What is known about a job's latest lease. `is_open` stays True until the lease's end is recorded.

    `attempt` is what the learner's queue reports, and `count` our own count of attempts. `failed_at` is set
    from a failure until it becomes known whether the job is retried or dead.
    """

    generation: int = 0
    attempt: int = 0
    count: int = 0
    failed_at: int | None = None
    worker: str = ""
    token: str = ""
    until: int = 0
    is_open: bool = False


class EventWriter:
    """Turns the calls to a learner's queue into board events, in the order of the calls.

    Args:
        on_event: called with each event.
        policy: the queue's retry policy.
        leases_end: whether the queue's leases expire.
    """

    def __init__(
        self, on_event: Callable[[Event], object], policy: RetryPolicy = AT_ONCE, *, leases_end: bool = True
    ) -> None:
        self._on_event = on_event
        self._policy = policy
        self._leases_end = leases_end
        self._seq = 0
        self._jobs: dict[str, _Held] = {}
        self._owners: dict[tuple[str, str], _Held] = {}

    def submitted(self, at: int, job_id: str, type_: str, payload: str, **more: int | None) -> None:
        """Record that a job was submitted. `more` overrides the event's default details."""
        self._jobs[job_id] = _Held()
        detail = {
            "type": type_,
            "payload": payload,
            "priority": 0,
            "run_at_millis": None,
            "tenant": "default",
            "cost": 1,
            "deadline_millis": None,
            **more,
        }
        self._post(at, EventKind.SUBMITTED, job_id, None, detail)

    def leased(self, at: int, job_id: str, worker: str, token: str, *, until: int, attempt: int) -> int:
        """Record that a poll leased a job. Return the lease's generation: 1 for the job's first lease."""
        job = self._jobs.setdefault(job_id, _Held())
        if job.is_open and at >= job.until and self._leases_end:
            self._expired(job_id, job, job.until)  # no view showed the expiry, but the new lease implies it
        if job.failed_at is not None:
            self._retried(job_id, job, min(self._retry_at(job), at))

        held = _Held(
            generation=job.generation + 1,
            attempt=attempt,
            count=job.count + 1,
            worker=worker,
            token=token,
            until=until,
            is_open=True,
        )
        self._jobs[job_id] = held
        self._owners.setdefault((job_id, token), held)
        self._post(at, EventKind.LEASED, job_id, held, {"token": token, "lease_until": until, "types": None})
        return held.generation

    def completed(self, at: int, job_id: str, token: str) -> None:
        """Record that the queue accepted a job's completion."""
        self._close_lease(job_id)
        detail = {"token": token, "result": None, "result_sha256": None}
        self._post(at, EventKind.COMPLETED, job_id, self._owner(job_id, token), detail)

    def failed(self, at: int, job_id: str, token: str, error: str) -> None:
        """Record that the queue accepted a job's failure."""
        self._close_lease(job_id)
        owner = self._owner(job_id, token)
        self._post(at, EventKind.FAILED, job_id, owner, {"token": token, "error": error})
        if (job := self._jobs.get(job_id)) is not None:
            self._has_failed(job_id, job, at)

    def renewed(self, at: int, job_id: str, token: str, *, until: int) -> None:
        """Record that a lease was renewed, and now expires at `until`."""
        owner = self._owner(job_id, token)
        self._post(at, EventKind.RENEWED, job_id, owner, {"token": token, "lease_until": until})
        if (job := self._jobs.get(job_id)) is not None:
            job.until = until
            job.is_open = True
            job.failed_at = None

    def redriven(self, at: int, job_id: str, run_at: int) -> None:
        """Record that a dead job was redriven, and is ready at `run_at`."""
        job = self._jobs.get(job_id)
        if job is None:
            return
        if job.failed_at is not None:  # no view showed the dead letter, but the redrive implies it
            self._dead_lettered(job_id, job, None)
        job.count = 0
        self._post(at, EventKind.REDRIVEN, job_id, None, {"run_at": run_at})

    def cancelled(self, at: int, job_id: str) -> None:
        """Record that a job was cancelled."""
        self._post(at, EventKind.CANCELLED, job_id, None, {})

    def refused(self, at: int, operation: str, job_id: str, token: str | None, message: str) -> None:
        """Record that the queue refused a report or, if `token` is None, a redrive or a cancellation."""
        job = self._jobs.get(job_id, _Held())
        detail: dict[str, Any] = {
            "operation": operation,
            "token": token,
            "message": message if token is not None else f"refused: {message}",
            "status": "RUNNING" if job.is_open else "not RUNNING",
            "reason": "wrong_state",
        }
        if job.is_open and token not in {None, job.token}:
            detail |= {"holder": job.worker, "held_token": job.token, "lease_until": job.until}
        elif job.is_open and at >= job.until and self._leases_end:
            detail |= {"reason": "lease_expired", "ended_at": job.until}
        self._post(at, EventKind.REFUSED, job_id, self._owner(job_id, token), detail)

    def seen(self, at: int, job_id: str, status: str, shown: Mapping[str, Any]) -> None:
        """Record the lease expiry, retry or dead letter that a view of a job reveals, if there is one.

        Args:
            at: the time of the view.
            job_id: the job that was viewed.
            status: its state in the view.
            shown: all fields of the view.
        """
        job = self._jobs.get(job_id)
        if job is None:
            return
        if job.is_open and status != "RUNNING":
            expired_at = min(job.until, at)
            # A dead letter shows when it failed. That time is used unless it's in the future.
            shown_at = instant(shown.get("failed_at"), expired_at)
            if status == "DEAD" and shown_at <= at:
                expired_at = shown_at
            self._expired(job_id, job, expired_at)

        if job.failed_at is not None and status == "PENDING":
            run_at = shown.get("run_at", shown.get("next_run_at"))
            self._retried(job_id, job, instant(run_at, self._retry_at(job)))
        elif job.failed_at is not None and status == "DEAD":
            self._dead_lettered(job_id, job, shown.get("dead_reason", ATTEMPTS_EXHAUSTED))

    def holder(self, job_id: str) -> tuple[str, int] | None:
        """Return the worker that holds a job's lease, and the expiry time; None if the job isn't leased."""
        job = self._jobs.get(job_id)
        return (job.worker, job.until) if job is not None and job.is_open else None

    def generation(self, job_id: str) -> int:
        """Return how often a job was handed out."""
        return self._jobs[job_id].generation if job_id in self._jobs else 0

    def waits(self, job_id: str) -> bool:
        """Return whether a job has failed, and it isn't known yet whether it is retried or dead."""
        return job_id in self._jobs and self._jobs[job_id].failed_at is not None

    def _expired(self, job_id: str, job: _Held, at: int) -> None:
        job.is_open = False
        self._post(at, EventKind.LEASE_EXPIRED, job_id, job, {"token": job.token, "error": EXPIRED})
        self._has_failed(job_id, job, at)

    def _has_failed(self, job_id: str, job: _Held, at: int) -> None:
        job.failed_at = at
        if self._policy == AT_ONCE:
            self._retried(job_id, job, at)  # without a limit on attempts, a retry is the only outcome

    def _retried(self, job_id: str, job: _Held, run_at: int) -> None:
        at = job.failed_at or 0
        job.failed_at = None
        self._post(at, EventKind.RETRY_SCHEDULED, job_id, job, {"run_at": run_at})

    def _dead_lettered(self, job_id: str, job: _Held, reason: object) -> None:
        """Record a dead letter. An unknown reason becomes "permanent", which is valid at any attempt count."""
        known = str(reason) if reason in (PERMANENT, ATTEMPTS_EXHAUSTED, DEADLINE) else PERMANENT
        at = job.failed_at or 0
        job.failed_at = None
        self._post(at, EventKind.DEAD_LETTERED, job_id, job, {"reason": known})

    def _retry_at(self, job: _Held) -> int:
        """Return the time at which the retry policy makes a failed job ready again."""
        return (job.failed_at or 0) + self._policy.backoff_millis(max(1, job.count))

    def _close_lease(self, job_id: str) -> None:
        if job_id in self._jobs:
            self._jobs[job_id].is_open = False
            self._jobs[job_id].failed_at = None

    def _owner(self, job_id: str, token: str | None) -> _Held | None:
        """Return the first lease that had this token. A flawed queue can give the same one out again."""
        return self._owners.get((job_id, token)) if token is not None else None

    def _post(self, at: int, kind: EventKind, job_id: str, held: _Held | None, detail: dict[str, Any]) -> None:
        self._seq += 1
        worker, attempt, generation = (held.worker, held.attempt, held.generation) if held else (None, 0, 0)
        self._on_event(Event(self._seq, at, kind, job_id, worker, attempt, generation, detail))


MOST_FRAMES = 300


@dataclass(frozen=True, slots=True)
class Frame:
    """One step of a playback: its time and caption, the counts of entries and violations, and jobs' states."""

    at: int
    words: str
    entries: int
    violations: int
    statuses: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Recording:
    """The full playback of a learner's queue for the board. `ending` says why it stopped early, if it did."""

    exercise: str
    title: str
    question: str
    promises: Promises
    workers: tuple[str, ...]
    frames: tuple[Frame, ...]
    entries: tuple[Entry, ...]
    violations: tuple[Violation, ...]
    ending: str = ""
    printed: str = ""


@dataclass(slots=True)
class Recorder:
    """Collects the log entries, frames and worker names of a playback while it runs."""

    watch: GuaranteeChecker
    entries: list[Entry] = field(default_factory=list)
    frames: list[Frame] = field(default_factory=list)
    workers: dict[str, None] = field(default_factory=dict)

    def add(self, entry: Entry) -> None:
        """Append a log entry, and remember the worker that it names."""
        self.entries.append(entry)
        if isinstance(entry, Event) and entry.worker_id:
            self.workers[entry.worker_id] = None

    def frame(self, at: int, words: str, statuses: Mapping[str, str]) -> None:
        """Append a frame with the current state, unless there are `MOST_FRAMES` already."""
        if len(self.frames) < MOST_FRAMES:
            seen = len(self.watch.violations)
            self.frames.append(Frame(at, words, len(self.entries), seen, dict(statuses)))
