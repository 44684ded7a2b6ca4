"""Rebuilds a queue's jobs from its events, for `EventLog.replay`. It is the inverse of `recorder.py`.

An event's detail says enough to ask the same rule of `lifecycle.py` again, so a replay makes the same changes
as the queue did. A LEASED event, for example, becomes a call of `Lifecycle.leased`.

A failed attempt has two events, and is one change. The first says how the attempt ended, and the second what
became of the job. The change is made at the second, which looks back at the first:

    FAILED or LEASE_EXPIRED, then RETRY_SCHEDULED       `Lifecycle.to_retry`
    FAILED or LEASE_EXPIRED, then DEAD_LETTERED         `Lifecycle.to_bury`
    RELEASED past the deadline, then DEAD_LETTERED      `Lifecycle.released`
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


def redo_all(events: Iterable[Event], store: Store, lifecycle: Lifecycle, counts: Counter[str]) -> int | None:
    """Replay the events into an empty store, and count them for the statistics as the queue did.

    Returns:
        The instant of the last event; None if there is none.
    """
    previous = None
    for event in events:
        _promote_due_jobs(store, event.at)
        job = None if event.job_id is None else store.get(event.job_id)
        _replay_store_effects(event, job, store, counts)
        changes = None if job is None else changes_of(event, job, previous, lifecycle)
        if job is not None and changes is not None:
            if previous is not None and previous.kind is EventKind.FAILED:
                # No rule sets the traceback: `CoreQueue._fail` adds it to the rule's changes too.
                changes["traceback"] = previous.detail.get("traceback")
            status_before = job.status
            store.put(job, changes, event.at)
            counts.update(kinds_of(status_before, job))
        previous = event

    if previous is None:
        return None
    _promote_due_jobs(store, previous.at)
    return previous.at


def _promote_due_jobs(store: Store, now: int) -> None:
    """Make delayed jobs ready, and move long-waiting jobs up a priority band, as far as that is due by `now`.

    The event log doesn't record these changes.
    """
    # `due` makes them on its way to the first expired job. Stop there: an expiry has an event of its own.
    for _expired in store.due(now):
        break


def _replay_store_effects(event: Event, job: Job | None, store: Store, counts: Counter[str]) -> None:
    """Replay an event's effects on the store and the counts, apart from changes to its job's fields."""
    detail = event.detail
    match event.kind:
        case EventKind.SUBMITTED:
            request = JobRequest(**detail)
            store.add(request.job(job_number(str(event.job_id)), event.at), event.at)
        case EventKind.LEASED:
            # The event names the job. Pick anyway, so that the scheduler's turns and credits move as they did.
            types = detail.get("types")
            tenants = detail.get("tenants")
            store.pick(frozenset(types) if types else None, frozenset(tenants) if tenants else None)
        case EventKind.PAUSED | EventKind.RESUMED:
            store.set_paused(detail["type"], paused=event.kind is EventKind.PAUSED)
        case EventKind.DROPPED if job is not None:
            store.drop(job)
        case EventKind.REDRIVEN:
            store.record(redrive_of(event))
        case EventKind.REFUSED if detail["token"] is not None:
            counts["refused_tokens"] += 1


def changes_of(event: Event, job: Job, previous: Event | None, lifecycle: Lifecycle) -> Changes | None:  # noqa: PLR0911 - one return per kind
    """Return the changes to a job's fields that an event records, or None if it records none by itself."""
    at = event.at
    detail = event.detail
    is_past_deadline = job.deadline is not None and at >= job.deadline
    match event.kind:
        case EventKind.LEASED:
            return lifecycle.leased(job, at, str(event.worker_id), detail["lease_until"] - at)
        case EventKind.RENEWED:
            return lifecycle.renewed(job, at, detail["lease_until"] - at, detail["checkpoint"])
        case EventKind.COMPLETED:
            return lifecycle.completed(job, at, detail["result"])
        case EventKind.RELEASED if not is_past_deadline:
            return lifecycle.released(job, at)
        case EventKind.RETRY_SCHEDULED if previous is not None:
            error = previous.detail["error"]
            return lifecycle.to_retry(job, at, error, _read_failure_outcome(previous), run_at=detail["run_at"])
        case EventKind.DEAD_LETTERED:
            return _build_dead_letter_changes(event, job, previous, lifecycle)
        case EventKind.REDRIVEN:
            return lifecycle.redriven(
                job, at, payload=detail["payload"], deadline=detail["deadline"], run_at=detail["run_at"]
            )
        case EventKind.CANCELLED:
            return lifecycle.cancelled(job, at)
    return None


def _build_dead_letter_changes(
    event: Event, job: Job, previous: Event | None, lifecycle: Lifecycle
) -> Changes | None:
    """Return the changes that made a job a dead letter, while it waited or when its attempt ended."""
    reason = event.detail["reason"]
    if job.status is PENDING:
        return lifecycle.missed(job) if reason == DEADLINE else lifecycle.exhausted(job, event.at)
    if previous is None:
        return None
    if previous.kind is EventKind.RELEASED:
        return lifecycle.released(job, event.at)
    return lifecycle.to_bury(
        job, event.at, previous.detail["error"], _read_failure_outcome(previous), reason=reason
    )


def _read_failure_outcome(failure: Event) -> Outcome:
    """Return how an attempt ended, from its FAILED or LEASE_EXPIRED event."""
    return Outcome.EXPIRED if failure.kind is EventKind.LEASE_EXPIRED else Outcome.FAILED


def redrive_of(event: Event) -> Redrive:
    """Rebuild a `Redrive` record (who redrove the job, when and why) from the redrive's event."""
    detail = event.detail
    return Redrive(
        job_id=str(event.job_id),
        redrive_generation=detail["era"],  # the event's name for it
        at=event.at,
        run_at=detail["run_at"],
        actor=detail["actor"],
        note=detail["note"],
        has_new_payload=detail["payload"] is not None,
        deadline=detail["deadline"],
        batch=detail["batch"],
    )
