"""Rebuilds a job's events from its stored records, for drawing a queue that has no event log.

The records have less detail than a log. They lack renewals and rejections, and have only the job's latest
`run_at`.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from jobqueue.events import Event, EventKind
from jobqueue.ids import token_of
from jobqueue.model import CANCELLED, DEAD, Attempt, Job, Outcome, Redrive

_ENDINGS = {
    Outcome.SUCCEEDED: EventKind.COMPLETED,
    Outcome.FAILED: EventKind.FAILED,
    Outcome.EXPIRED: EventKind.LEASE_EXPIRED,
    Outcome.RELEASED: EventKind.RELEASED,
}


def stored_events(job: Job, attempts: Sequence[Attempt], redrives: Sequence[Redrive] = ()) -> Iterator[Event]:
    """Yield a job's events as rebuilt from its stored records, oldest first.

    Each event has `seq` 0. An event whose time is unknown is left out.

    A submit, a retry and a redrive have a `run_at`, which is None if it isn't known any more. An earlier
    attempt's `lease_until` is that attempt's end.

    Args:
        job: the job, as its store has it.
        attempts: its history.
        redrives: its redrives. Without them, only the last redrive is known, and only until the next retry.
    """
    events = [_build_submitted_event(job)]
    for era in range(job.redrive_count + 1):
        of_era = _build_attempt_events(job, era, [attempt for attempt in attempts if attempt.era == era])
        was_retried = any(event.kind is EventKind.RETRY_SCHEDULED for event in of_era)
        if 0 < era <= len(redrives):
            redrive = redrives[era - 1]
            events.append(_build_event(job, EventKind.REDRIVEN, redrive.at, run_at=redrive.run_at))
        elif 0 < era == job.redrive_count and not was_retried:
            events.append(_build_event(job, EventKind.REDRIVEN, job.pending_since, run_at=job.run_at))
        events += of_era

    if job.status is DEAD:
        events.append(_build_event(job, EventKind.DEAD_LETTERED, job.failed_at or 0, reason=job.dead_reason))
    elif job.status is CANCELLED:
        events.append(_build_event(job, EventKind.CANCELLED, job.finished_at or 0))
    yield from events


def _build_submitted_event(job: Job) -> Event:
    has_first_run_at = job.rest_millis is None and not job.redrive_count
    run_at = job.run_at if has_first_run_at else None
    return _build_event(
        job,
        EventKind.SUBMITTED,
        job.submitted_at,
        type=job.type,
        priority=job.priority,
        tenant=job.tenant,
        cost=job.cost,
        deadline_millis=job.deadline,
        run_at=run_at,
        run_at_millis=run_at,  # the event log's name for it; there, None means "immediately"
    )


def _build_attempt_events(job: Job, era: int, attempts: Sequence[Attempt]) -> list[Event]:
    """Return the events of the attempts between two redrives."""
    is_current = era == job.redrive_count
    events = []
    last_retry = None  # its index in `events`
    for attempt in attempts:
        token = token_of(job.id, attempt.generation)
        until = job.lease_until if attempt.generation == job.generation else attempt.ended_at
        events.append(
            _build_event(job, EventKind.LEASED, attempt.started_at, attempt, token=token, lease_until=until)
        )
        at = attempt.ended_at
        if attempt.outcome is None or at is None:
            break
        events.append(
            _build_event(job, _ENDINGS[attempt.outcome], at, attempt, token=token, error=attempt.error)
        )
        if attempt.outcome not in {Outcome.FAILED, Outcome.EXPIRED}:
            continue

        if attempt is not attempts[-1] or (is_current and job.failed_at != at):
            last_retry = len(events)
            events.append(_build_event(job, EventKind.RETRY_SCHEDULED, at, attempt, run_at=None))
        elif not is_current and job.deadline is None:  # with a deadline, it can have died later, while waiting
            events.append(_build_event(job, EventKind.DEAD_LETTERED, at, attempt, reason=None))

    if is_current and last_retry is not None:
        events[last_retry] = replace(events[last_retry], detail={"run_at": job.run_at})
    return events


def _build_event(job: Job, kind: EventKind, at: int, attempt: Attempt | None = None, **detail: Any) -> Event:
    if attempt is None:
        return Event(0, at, kind, job.id, None, 0, 0, detail)
    return Event(0, at, kind, job.id, attempt.worker_id, attempt.attempt, attempt.generation, detail)
