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
    at, details = event.at, event.detail
    match event.kind:
        case EventKind.LEASED:
            return lifecycle.leased(job, at, str(event.worker_id), details["lease_until"] - at)
        case EventKind.RENEWED:
            return lifecycle.renewed(job, at, details["lease_until"] - at, details["checkpoint"])
        case EventKind.COMPLETED:
            return lifecycle.completed(job, at, details["result"])
        case EventKind.RELEASED if job.deadline is None or at < job.deadline:
            return lifecycle.released(job, at)
        case EventKind.RETRY_SCHEDULED if ending:
            return lifecycle.to_retry(job, at, *_ending(ending), run_at=details["run_at"])
        case EventKind.DEAD_LETTERED if job.status is PENDING:
            return lifecycle.missed(job) if details["reason"] == DEADLINE else lifecycle.exhausted(job, at)
        case EventKind.DEAD_LETTERED if ending and ending.kind is EventKind.RELEASED:
            return lifecycle.released(job, at)
        case EventKind.DEAD_LETTERED if ending:
            return lifecycle.to_bury(job, at, *_ending(ending), reason=details["reason"])
        case EventKind.REDRIVEN:
            run_at, payload, deadline = (details[name] for name in ("run_at", "payload", "deadline"))
            return lifecycle.redriven(job, at, payload=payload, deadline=deadline, run_at=run_at)
        case EventKind.CANCELLED:
            return lifecycle.cancelled(job, at)
    return None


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
    ending = None
    for event in events:
        _redo(event, ending, store, lifecycle, counts)
        ending = event
    if ending is not None:
        next(iter(store.due(ending.at)), None)  # the last instant is over
    return None if ending is None else ending.at


def _redo(event: Event, ending: Event | None, store: Store, lifecycle: Lifecycle, counts: Counter[str]) -> None:
    details = event.detail
    # Jobs become ready or gain a band on the way there; what ends is recorded by events of its own.
    next(iter(store.due(event.at)), None)
    job = None if event.job_id is None else store.get(event.job_id)
    match event.kind:
        case EventKind.SUBMITTED:
            store.add(submitted(event), event.at)
            counts[event.kind] += 1
        case EventKind.LEASED:  # picked again, so that slots, turns and credits move as they did
            types, tenants = (details.get(name) for name in ("types", "tenants"))
            store.pick(types and frozenset(types), tenants and frozenset(tenants))
        case EventKind.PAUSED | EventKind.RESUMED:
            store.set_paused(details["type"], paused=event.kind is EventKind.PAUSED)
        case EventKind.DROPPED if job is not None:
            store.drop(job)
        case EventKind.REDRIVEN:
            store.record(redrive_of(event))
        case EventKind.REFUSED:
            counts["refused_tokens"] += details["token"] is not None
    changes = None if job is None else changes_of(event, job, ending, lifecycle)
    if job is not None and changes is not None:
        if ending is not None and ending.kind is EventKind.FAILED:
            changes["traceback"] = ending.detail.get("traceback")
        before = job.status
        store.put(job, changes, event.at)
        counts.update(kinds_of(before, job))
