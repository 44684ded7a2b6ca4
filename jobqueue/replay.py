"""Events turned back into changes: the inverse of `recorder`.

An event says enough about a change to repeat it, with the same rules of `lifecycle`. So the log alone can
rebuild the whole queue.
"""

from collections import Counter
from collections.abc import Iterable

from jobqueue.events import Event, EventKind
from jobqueue.ids import job_number
from jobqueue.lifecycle import DEADLINE, Lifecycle
from jobqueue.model import PENDING, Job, Outcome, Redrive
from jobqueue.recorder import kinds_of
from jobqueue.store import Store
from jobqueue.submission import JobRequest
from jobqueue.transitions import Changes


def changes_of(event: Event, job: Job, ending: Event | None, lifecycle: Lifecycle) -> Changes | None:  # noqa: PLR0911 - one return per arrow
    """Return the changes to a job that an event records; None if the event alone changed nothing.

    `ending` is the event before: for a scheduled retry or a dead letter it says how the attempt ended.
    """
    at = event.at
    details = event.detail
    match event.kind:
        case EventKind.LEASED:
            return lifecycle.leased(job, at, str(event.worker_id), details["lease_until"] - at)
        case EventKind.RENEWED:
            return lifecycle.renewed(job, at, details["lease_until"] - at, details["checkpoint"])
        case EventKind.COMPLETED:
            return lifecycle.completed(job, at, details["result"])
        case EventKind.RELEASED if job.deadline is None or at < job.deadline:  # else `_changes_of_death`
            return lifecycle.released(job, at)
        case EventKind.RETRY_SCHEDULED if ending:
            error, outcome = _ending(ending)
            return lifecycle.to_retry(job, at, error, outcome, run_at=details["run_at"])
        case EventKind.DEAD_LETTERED:
            return _changes_of_death(event, job, ending, lifecycle)
        case EventKind.REDRIVEN:
            return lifecycle.redriven(
                job, at, payload=details["payload"], deadline=details["deadline"], run_at=details["run_at"]
            )
        case EventKind.CANCELLED:
            return lifecycle.cancelled(job, at)
    return None


def _changes_of_death(event: Event, job: Job, ending: Event | None, lifecycle: Lifecycle) -> Changes | None:
    """Return the changes that made a job a dead letter, while it waited or when its attempt ended."""
    reason = event.detail["reason"]
    if job.status is PENDING:
        return lifecycle.missed(job) if reason == DEADLINE else lifecycle.exhausted(job, event.at)
    if ending is None:
        return None
    if ending.kind is EventKind.RELEASED:  # at or after its deadline
        return lifecycle.released(job, event.at)
    error, outcome = _ending(ending)
    return lifecycle.to_bury(job, event.at, error, outcome, reason=reason)


def redrive_of(event: Event) -> Redrive:
    """Rebuild a `Redrive` record (who redrove the job, when and why) from the redrive's event."""
    details = event.detail
    return Redrive(
        job_id=str(event.job_id),
        redrive_generation=details["era"],
        at=event.at,
        run_at=details["run_at"],
        actor=details["actor"],
        note=details["note"],
        has_new_payload=details["payload"] is not None,
        deadline=details["deadline"],
        batch=details["batch"],
    )


def submitted(event: Event) -> Job:
    """Rebuild a newly submitted `Job` from its submit event."""
    return JobRequest(**event.detail).job(job_number(str(event.job_id)), event.at)


def _ending(event: Event) -> tuple[str, Outcome]:
    """Return the error and the outcome of a failed attempt from its event."""
    expired = event.kind is EventKind.LEASE_EXPIRED
    return event.detail["error"], Outcome.EXPIRED if expired else Outcome.FAILED


def redo_all(events: Iterable[Event], store: Store, lifecycle: Lifecycle, counts: Counter[str]) -> int | None:
    """Repeat the changes that the events record, each at its instant; return the last instant."""
    previous = None
    for event in events:
        _advance(store, event.at)
        job = None if event.job_id is None else store.get(event.job_id)
        _redo_in_store(event, job, store, counts)
        if job is not None:
            _redo_in_job(event, previous, job, store, lifecycle, counts)
        previous = event
    if previous is None:
        return None
    _advance(store, previous.at)
    return previous.at


def _advance(store: Store, now: int) -> None:
    """Let jobs become ready or move up a band until `now`. Expire nothing: expiries have their own events."""
    next(iter(store.due(now)), None)  # `due` does that work on its way to the first expiry


def _redo_in_store(event: Event, job: Job | None, store: Store, counts: Counter[str]) -> None:
    """Repeat what an event did apart from changing its job's fields."""
    details = event.detail
    match event.kind:
        case EventKind.SUBMITTED:
            store.add(submitted(event), event.at)
            counts[event.kind] += 1
        case EventKind.LEASED:  # picked again, so that slots, turns and credits move as they did
            types = details.get("types")
            tenants = details.get("tenants")
            store.pick(frozenset(types) if types else None, frozenset(tenants) if tenants else None)
        case EventKind.PAUSED | EventKind.RESUMED:
            store.set_paused(details["type"], paused=event.kind is EventKind.PAUSED)
        case EventKind.DROPPED if job is not None:
            store.drop(job)
        case EventKind.REDRIVEN:
            store.record(redrive_of(event))
        case EventKind.REFUSED if details["token"] is not None:
            counts["refused_tokens"] += 1


def _redo_in_job(  # noqa: PLR0917 - the event, and all that it changes
    event: Event, previous: Event | None, job: Job, store: Store, lifecycle: Lifecycle, counts: Counter[str]
) -> None:
    """Repeat an event's changes to its job, if it made any."""
    changes = changes_of(event, job, previous, lifecycle)
    if changes is None:
        return
    if previous is not None and previous.kind is EventKind.FAILED:
        changes["traceback"] = previous.detail.get("traceback")
    before = job.status
    store.put(job, changes, event.at)
    counts.update(kinds_of(before, job))
