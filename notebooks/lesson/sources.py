"""Reads the events to draw from a log, a simulated world or a queue, without changing the queue."""

# ruff: noqa: SLF001 - a queue's public calls, even `view`, first expire what is due

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import NamedTuple

from jobqueue import Event, EventKind, EventLog, JobQueue, ManualClock
from jobqueue.display.past import stored_events
from jobqueue.display.snapshot import time_to_show
from jobqueue.display.timelines.timeline import Timeline, timeline
from jobqueue.events import Detail
from jobqueue.memory import MemoryStore
from jobqueue.simulation import World
from jobqueue.store import READING

Source = JobQueue | EventLog | World

_TIMESTAMP_KEYS = {"run_at", "run_at_millis", "lease_until", "deadline", "deadline_millis", "ended_at"}
"""The keys of an event's detail that hold an instant."""


class EventHistory(NamedTuple):
    """A queue's events up to the time `now`.

    If `is_rebuilt` is true, the events were reconstructed from the jobs' records, because the queue has no log.
    """

    events: Sequence[Event]
    now: int
    is_rebuilt: bool = False

    def timeline(self, zombies: Iterable[str] = ()) -> Timeline:
        """Return the timeline of these events.

        A period between attempts is left blank if the events don't show what the job was waiting for.
        """
        workers = dict.fromkeys(event.worker_id for event in self.events if event.worker_id)
        history = timeline(self.events, workers, self.now, zombies)
        if not self.is_rebuilt:
            return history

        unknown = {(event.job_id, event.at) for event in self.events if event.detail.get("run_at", 0) is None}
        deaths = {(event.job_id, event.at) for event in self.events if event.kind is EventKind.DEAD_LETTERED}
        jobs = []
        for job in history.jobs:
            gaps = []
            for gap in job.gaps:
                start = job.job_id, gap.start
                if gap.kind == "dead":
                    if start not in deaths:
                        continue
                    deaths.remove(start)  # a later redrive follows a later death
                if gap.kind != "ready" or start not in unknown:
                    gaps.append(gap)
            jobs.append(replace(job, gaps=tuple(gaps)))
        return replace(history, jobs=tuple(jobs))


def require_event_log(source: Source) -> EventLog:
    """Return the event log of a queue or a simulation (`World`), or `source` itself if it's a log.

    Raise `TypeError` if the queue has no log.
    """
    if isinstance(source, World):
        return source.log
    if not isinstance(source, JobQueue):
        return source
    log = source._dispatcher._log
    if log is None:
        raise TypeError("this needs a queue with a log. Create the queue with open_queue(..., log=EventLog())")
    return log


def read_event_history(source: Source, now: int | None = None) -> EventHistory:
    """Return the events of a queue, a log or a simulation (`World`), together with the current time.

    `now` defaults to a queue's own time, or to the time of a log's last event. Unless a queue has a manual
    clock, times are counted from its first event.
    """
    if not isinstance(source, JobQueue):
        events = require_event_log(source).events
        latest = events[-1].at if events else 0
        return EventHistory(events, latest if now is None else now)

    store = source._store
    if source._dispatcher._log is None and isinstance(store, MemoryStore):
        with source._delivery, source._lock, store.transaction(READING):
            events = _rebuild_events(store)
    else:
        events = require_event_log(source).events
    if now is None:
        now = time_to_show(source._time, events[-1].at if events else source._now)

    start = 0
    if not isinstance(source._time, ManualClock):
        start = events[0].at if events else now
    shown = [_shift_event_times(start, event) for event in events if event.at <= now]
    return EventHistory(shown, now - start, is_rebuilt=source._dispatcher._log is None)


def _rebuild_events(store: MemoryStore) -> tuple[Event, ...]:
    events: list[Event] = []
    for job in store.peek_jobs():
        events += stored_events(job, store.attempts(job), store.redrives(job))
    return tuple(sorted(events, key=lambda event: event.at))


def _shift_event_times(start: int, event: Event) -> Event:
    """Return a copy of an event whose times are relative to `start`."""
    instants = {
        key: at - start for key, at in event.detail.items() if key in _TIMESTAMP_KEYS and at is not None
    }
    detail = Detail({**event.detail, **instants})
    detail.wording = getattr(event.detail, "wording", "")
    return replace(event, at=event.at - start, detail=detail)
