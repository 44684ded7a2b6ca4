"""Counts what happens in a queue, and builds events if somebody listens.

The queue calls its `Recorder` after each change and each rejection. `replay.py` turns the events back into
changes, so an event's detail must have everything that's needed to repeat its change.
"""

from collections import Counter
from collections.abc import Callable, Mapping
from hashlib import sha256
from typing import Any

from jobqueue.arguments import MAX_NAME_CHARS
from jobqueue.errors import IllegalStateError, StaleTokenError, get_wording
from jobqueue.events import Detail, EventDispatcher, EventKind
from jobqueue.model import CANCELLED, DEAD, PENDING, RUNNING, SUCCEEDED, Attempt, Job, JobStatus, Outcome
from jobqueue.tokens import token_generation

Details = Callable[[], Mapping[str, Any]]
"""Returns more details for an event. It's called only if somebody listens."""


class Recorder:
    """Counts what happens in one queue object, and builds the events for its dispatcher.

    Args:
        dispatcher: where the events go.
        find: finds a job by its id.
        attempt_of: finds the record of one delivery of a job, by its generation.
    """

    def __init__(
        self,
        dispatcher: EventDispatcher,
        find: Callable[[str], Job | None],
        attempt_of: Callable[[Job, int], Attempt],
    ) -> None:
        self.dispatcher = dispatcher
        self.counts = Counter[str]()
        self._find = find
        self._attempt_of = attempt_of

    def post(  # noqa: PLR0917 - what happened, to which job, when
        self,
        job: Job,
        before: JobStatus | None,
        kinds: tuple[EventKind, ...],
        at: int,
        details: Details | None,
        token: str | None = None,
    ) -> None:
        """Build and post the events for one change to a job.

        If a `token` is given, the events describe the attempt that the token belongs to.
        """
        # Without a token, only a change from or to RUNNING concerns an attempt: no worker causes a missed
        # deadline.
        is_about_attempt = token is not None or RUNNING in {before, job.status}
        worker_id = job.worker_id if is_about_attempt else None
        attempt = job.attempts
        if is_about_attempt and job.outcome is Outcome.RELEASED:
            attempt += 1  # the release has already given the attempt back
        generation = job.generation
        extra = {} if details is None else dict(details())

        # Only a flawed queue accepts an earlier token. Its events then name the worker that really reported.
        reported_generation = 0 if token is None else token_generation(job, token)
        if reported_generation not in {0, generation}:
            earlier = self._attempt_of(job, reported_generation)
            worker_id = earlier.worker_id
            attempt = earlier.attempt
            generation = reported_generation
            extra["token"] = token

        for kind in kinds:
            detail = {**detail_of(kind, job), **extra}
            self.dispatcher.post(at, kind, job.id, worker_id, attempt, generation, detail)

    def dropped(self, job: Job, at: int) -> None:
        """Record that a job was deleted."""
        if self.dispatcher.listening:
            self.dispatcher.post(at, EventKind.DROPPED, job.id, None, job.attempts, job.generation, {})

    def paused(self, type_: str, at: int, kind: EventKind) -> None:
        """Record that a type was paused or resumed."""
        if self.dispatcher.listening:
            self.dispatcher.post(at, kind, None, None, 0, 0, {"type": type_})

    def refused(self, refusal: Exception, at: int) -> None:
        """Post the event for a rejected call, and count the call if its token was stale.

        The event describes the attempt that the token belongs to, if there is one.
        """
        if isinstance(refusal, StaleTokenError):
            self.counts["refused_tokens"] += 1
        if not self.dispatcher.listening:
            return
        job = self._find(getattr(refusal, "job_id", ""))
        worker_id = None
        attempt = 0
        generation = 0
        detail = _refusal_detail(refusal, job)
        if job is not None and isinstance(refusal, StaleTokenError):
            generation = token_generation(job, refusal.token)
        if job is not None and generation:
            record = self._attempt_of(job, generation)
            worker_id = record.worker_id
            attempt = record.attempt
            detail["ended_at"] = record.ended_at
        job_id = None if job is None else job.id
        read_only = Detail(detail)
        read_only.wording = get_wording(refusal)
        self.dispatcher.post(at, EventKind.REFUSED, job_id, worker_id, attempt, generation, read_only)


# The event for an attempt that ended without success, and for each other change of state.
_KIND_BY_OUTCOME = {
    Outcome.FAILED: EventKind.FAILED,
    Outcome.EXPIRED: EventKind.LEASE_EXPIRED,
    Outcome.RELEASED: EventKind.RELEASED,
}

_KIND_BY_TRANSITION = {
    (PENDING, RUNNING): EventKind.LEASED,
    (RUNNING, RUNNING): EventKind.RENEWED,
    (RUNNING, SUCCEEDED): EventKind.COMPLETED,
    (PENDING, DEAD): EventKind.DEAD_LETTERED,
    (PENDING, CANCELLED): EventKind.CANCELLED,
    (DEAD, PENDING): EventKind.REDRIVEN,
}


def kinds_of(before: JobStatus, after: Job) -> tuple[EventKind, ...]:
    """Return the event kinds of a change, given the job's old status and the job as it is now.

    A failed attempt is recorded as two events: how the attempt ended, then what became of the job.
    """
    change = before, after.status
    if change == (RUNNING, PENDING) and after.outcome is Outcome.RELEASED:
        return (EventKind.RELEASED,)
    if change in {(RUNNING, PENDING), (RUNNING, DEAD)}:
        became = EventKind.RETRY_SCHEDULED if after.status is PENDING else EventKind.DEAD_LETTERED
        assert after.outcome is not None, "an attempt that ended has an outcome"  # noqa: S101
        return _KIND_BY_OUTCOME[after.outcome], became
    return (_KIND_BY_TRANSITION[change],)


def detail_of(kind: EventKind, job: Job) -> dict[str, Any]:  # noqa: PLR0911 - one return per kind
    """Build an event's `detail` from the job.

    For a submit the result is empty, because the request supplies the detail.
    """
    match kind:
        case EventKind.LEASED:
            return {"token": job.token, "lease_until": job.lease_until}
        case EventKind.RENEWED:
            return {"token": job.token, "lease_until": job.lease_until, "checkpoint": job.checkpoint}
        case EventKind.COMPLETED:
            hashed = None if job.result is None else sha256(job.result.encode()).hexdigest()
            return {"token": job.token, "result": job.result, "result_sha256": hashed}
        case EventKind.FAILED if job.traceback is not None:
            return {"token": job.token, "error": job.last_error, "traceback": job.traceback}
        case EventKind.FAILED | EventKind.LEASE_EXPIRED:
            return {"token": job.token, "error": job.last_error}
        case EventKind.RELEASED:
            return {"token": job.token}
        case EventKind.RETRY_SCHEDULED:
            return {"run_at": job.run_at}
        case EventKind.DEAD_LETTERED:
            return {"reason": job.dead_reason}
        case EventKind.REDRIVEN:
            audit = dict.fromkeys(("actor", "note", "payload", "batch"))  # `redrive` fills these in
            return {"era": job.redrive_count, "run_at": job.run_at, "deadline": job.deadline, **audit}
        case _:
            return {}


def _refusal_detail(refusal: Exception, job: Job | None) -> dict[str, Any]:
    """Return what a rejected call tried to do, and why it was rejected."""
    detail: dict[str, Any] = {
        "operation": "submit",
        "status": None,
        "token": None,
        "reason": "wrong_state",
        "message": str(refusal),
    }
    if isinstance(refusal, IllegalStateError):
        detail |= {"operation": refusal.operation, "status": str(refusal.status)}
    else:
        detail |= {"reason": "admission", "retry_after_millis": getattr(refusal, "retry_after_millis", 0)}
    if job is not None and job.status is RUNNING:
        detail |= {"holder": job.worker_id, "held_token": job.token, "lease_until": job.lease_until}
    if isinstance(refusal, StaleTokenError):
        detail |= {"token": refusal.token[:MAX_NAME_CHARS], "reason": refusal.reason}
    return detail
