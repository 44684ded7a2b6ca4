"""Builds the events that the board draws from the calls to a learner's queue and their results.

mirror.py feeds an `EventWriter`, which records what the queue did, right or wrong.

The queue's internals are never inspected, so an expiry, a retry or a dead letter is recorded only once a later
call reveals it. For example, with a lease until 10 s:

    poll at 0 s returns J1     LEASED at 0 s
    poll at 12 s returns J1    LEASE_EXPIRED and RETRY_SCHEDULED, both dated 10 s; then LEASED at 12 s
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, NamedTuple

from jobqueue import RetryPolicy
from jobqueue.arguments import MAX_INTEGER
from jobqueue.events import Event, EventKind
from jobqueue.lifecycle import ATTEMPTS_EXHAUSTED, PERMANENT

EXPIRED = "lease expired"


@dataclass(slots=True)
class _LeaseState:
    """What is known about a job's latest lease. The job is in one of three states.

        leased     `is_open`: from a poll or a renewal, until a report or until the expiry is revealed
        undecided  `failed_at` is set: the attempt has failed, and a retry or a dead letter will follow
        settled    neither: the job is new, done, dead, or waits for a retry that is recorded

    Attributes:
        generation: how often the job was delivered.
        attempt: the attempt's number as the learner's queue reports it, which can be wrong.
        counted_attempts: our count of the attempts since the last redrive, from which the backoff is computed.
        failed_at: when the attempt failed, while the job is undecided.
        worker: the lease's holder.
        token: its token.
        until: when it expires.
        is_open: whether the job is leased. It can be True after `until`, if nothing has revealed the expiry.
    """

    generation: int = 0
    attempt: int = 0
    counted_attempts: int = 0
    failed_at: int | None = None
    worker: str = ""
    token: str = ""
    until: int = 0
    is_open: bool = False

    @property
    def is_awaiting_retry_decision(self) -> bool:
        """Whether the attempt has failed, and it isn't known yet whether the job is retried or dead."""
        return self.failed_at is not None

    def pop_failure_time(self) -> int:
        """Return the time at which the attempt failed, and clear it.

        The job then stops being undecided.
        """
        failed_at = self.failed_at or 0
        self.failed_at = None
        return failed_at


class LeaseHolder(NamedTuple):
    """The worker that holds a lease, and the time at which the lease expires."""

    worker: str
    until: int


class EventWriter:
    """Turns the calls to a learner's queue into board events, in the order of the calls.

    `on_event` is called with each event.
    """

    def __init__(self, on_event: Callable[[Event], object]) -> None:
        self._on_event = on_event
        self._seq = 0  # the number of the last event
        self._jobs: dict[str, _LeaseState] = {}
        self._by_token: dict[tuple[str, str], _LeaseState] = {}  # every lease so far, by job id and token

    def submitted(self, at: int, job_id: str, type_: str, run_at: int) -> None:
        """Record that a job was submitted, and is ready at `run_at`."""
        self._jobs[job_id] = _LeaseState()
        detail = {
            "type": type_,
            "payload": "",
            "priority": 0,
            "run_at_millis": run_at,
            "tenant": "default",
            "cost": 1,
            "deadline_millis": None,
        }
        self._emit_event(at, EventKind.SUBMITTED, job_id, None, detail)

    def leased(self, at: int, job_id: str, worker: str, token: str, *, until: int, attempt: int) -> None:
        """Record that a poll leased a job."""
        job = self._jobs.setdefault(job_id, _LeaseState())
        if self._is_lease_overdue(job, at):
            # No view showed the expiry, but the new lease implies it.
            self._record_expiry(job_id, job, job.until)
        if job.is_awaiting_retry_decision:
            # The new lease also implies a retry, which was due by now at the latest.
            self._record_retry(job_id, job, min(self._compute_retry_time(job), at))

        lease = _LeaseState(
            generation=job.generation + 1,
            attempt=attempt,
            counted_attempts=job.counted_attempts + 1,
            worker=worker,
            token=token,
            until=until,
            is_open=True,
        )
        self._jobs[job_id] = lease
        self._by_token.setdefault((job_id, token), lease)
        self._emit_event(
            at, EventKind.LEASED, job_id, lease, {"token": token, "lease_until": until, "types": None}
        )

    def completed(self, at: int, job_id: str, token: str) -> None:
        """Record that the queue accepted a job's completion."""
        self._close_lease(job_id)
        detail = {"token": token, "result": None, "result_sha256": None}
        self._emit_event(at, EventKind.COMPLETED, job_id, self._find_lease_by_token(job_id, token), detail)

    def failed(self, at: int, job_id: str, token: str, error: str) -> None:
        """Record that the queue accepted a job's failure."""
        self._close_lease(job_id)
        lease = self._find_lease_by_token(job_id, token)
        self._emit_event(at, EventKind.FAILED, job_id, lease, {"token": token, "error": error})
        if (job := self._jobs.get(job_id)) is not None:
            job.failed_at = at

    def renewed(self, at: int, job_id: str, token: str, *, until: int) -> None:
        """Record that a lease was renewed, and now expires at `until`.

        The job counts as leased afterwards, whatever its state was: a flawed queue can renew an expired lease.
        """
        lease = self._find_lease_by_token(job_id, token)
        self._emit_event(at, EventKind.RENEWED, job_id, lease, {"token": token, "lease_until": until})
        if (job := self._jobs.get(job_id)) is not None:
            job.until = until
            job.is_open = True
            job.failed_at = None

    def redriven(self, at: int, job_id: str, run_at: int) -> None:
        """Record that a dead job was redriven, and is ready at `run_at`."""
        job = self._jobs.get(job_id)
        if job is None:
            return
        if job.is_awaiting_retry_decision:  # no view showed the dead letter, but the redrive implies it
            self._record_dead_letter(job_id, job, PERMANENT)
        job.counted_attempts = 0
        self._emit_event(at, EventKind.REDRIVEN, job_id, None, {"run_at": run_at})

    def cancelled(self, at: int, job_id: str) -> None:
        """Record that a job was cancelled."""
        self._emit_event(at, EventKind.CANCELLED, job_id, None, {})

    def refused(self, at: int, operation: str, job_id: str, token: str | None, message: str) -> None:
        """Record that the queue rejected a call.

        `token` is None for a redrive or a cancellation.
        """
        job = self._jobs.get(job_id, _LeaseState())
        detail: dict[str, Any] = {
            "operation": operation,
            "token": token,
            # Where there's no token, the narration can quote the part after the first colon.
            "message": message if token is not None else f"rejected: {message}",
            "status": "RUNNING" if job.is_open else "not RUNNING",
            "reason": "wrong_state",
        }
        # A learner's queue gives no reason, so work one out for the narration: a newer lease, or an expiry.
        if job.is_open and token not in {None, job.token}:
            detail |= {"holder": job.worker, "held_token": job.token, "lease_until": job.until}
        elif self._is_lease_overdue(job, at):
            detail |= {"reason": "lease_expired", "ended_at": job.until}
        self._emit_event(at, EventKind.REFUSED, job_id, self._find_lease_by_token(job_id, token), detail)

    def infer_events_from_view(self, at: int, job_id: str, status: str, run_at: int) -> None:
        """Record any lease expiry, retry or dead letter that can be inferred from a view of a job.

        The view was taken at the time `at`, and shows the job's `status` and its next time to run, `run_at`.
        """
        job = self._jobs.get(job_id)
        if job is None:
            return
        if job.is_open and status != "RUNNING":
            # No report has closed the lease, so it has expired. A flawed queue can do that early.
            self._record_expiry(job_id, job, min(job.until, at))

        if job.is_awaiting_retry_decision and status == "PENDING":
            is_valid_time = 0 <= run_at <= MAX_INTEGER
            self._record_retry(job_id, job, run_at if is_valid_time else self._compute_retry_time(job))
        elif job.is_awaiting_retry_decision and status == "DEAD":
            self._record_dead_letter(job_id, job, ATTEMPTS_EXHAUSTED)

    def holder(self, job_id: str) -> LeaseHolder | None:
        """Return the worker and expiry time of a job's lease, or None if the job isn't leased."""
        job = self._jobs.get(job_id)
        return LeaseHolder(job.worker, job.until) if job is not None and job.is_open else None

    def generation(self, job_id: str) -> int:
        """Return how many times a job has been delivered."""
        return self._jobs[job_id].generation if job_id in self._jobs else 0

    def _is_lease_overdue(self, job: _LeaseState, at: int) -> bool:
        """Return whether a job's lease is past its expiry time, although no expiry has been recorded yet."""
        return job.is_open and at >= job.until

    def _record_expiry(self, job_id: str, job: _LeaseState, at: int) -> None:
        job.is_open = False
        self._emit_event(at, EventKind.LEASE_EXPIRED, job_id, job, {"token": job.token, "error": EXPIRED})
        job.failed_at = at

    def _record_retry(self, job_id: str, job: _LeaseState, run_at: int) -> None:
        """Record that a failed job is retried at `run_at`.

        The event has the time of the failure.
        """
        at = job.pop_failure_time()
        self._emit_event(at, EventKind.RETRY_SCHEDULED, job_id, job, {"run_at": run_at})

    def _record_dead_letter(self, job_id: str, job: _LeaseState, reason: str) -> None:
        """Record that a failed job has become a dead letter."""
        at = job.pop_failure_time()
        self._emit_event(at, EventKind.DEAD_LETTERED, job_id, job, {"reason": reason})

    def _compute_retry_time(self, job: _LeaseState) -> int:
        """Return the time at which the default retry policy makes a failed job ready again."""
        attempts = max(1, job.counted_attempts)  # a flawed queue can accept a failure without any lease
        return (job.failed_at or 0) + RetryPolicy().backoff_millis(attempts)

    def _close_lease(self, job_id: str) -> None:
        if job_id in self._jobs:
            self._jobs[job_id].is_open = False
            self._jobs[job_id].failed_at = None

    def _find_lease_by_token(self, job_id: str, token: str | None) -> _LeaseState | None:
        """Return the first lease that had this token. A flawed queue can give the same one out again."""
        return self._by_token.get((job_id, token)) if token is not None else None

    def _emit_event(
        self, at: int, kind: EventKind, job_id: str, lease: _LeaseState | None, detail: dict[str, Any]
    ) -> None:
        """Create the next event, and pass it to the listener.

        The event has the worker, attempt and generation of `lease`, if there is one.
        """
        self._seq += 1
        if lease is None:
            event = Event(self._seq, at, kind, job_id, None, 0, 0, detail)
        else:
            event = Event(self._seq, at, kind, job_id, lease.worker, lease.attempt, lease.generation, detail)
        self._on_event(event)
