"""A journal of what a notebook's cells do with one queue, including what the queue's events leave out.

No event says that the clock advanced, that a poll got nothing, or that a worker froze or crashed. A lesson's
pictures need all three. The journal only listens, so the queue behaves the same without it.

A *page* of the journal holds what one cell did.
"""

from collections import deque
from collections.abc import Iterable, Mapping
from functools import wraps
from typing import Any, Literal, NamedTuple

from jobqueue.clock import ManualClock
from jobqueue.events import Event, EventKind
from jobqueue.model import Lease
from jobqueue.queue import JobQueue

MAX_ENTRIES = 4
"""How many of a cell's entries are kept. That many fit beside the cells on a laptop."""

NoteKind = Literal["empty_poll", "frozen", "hung", "crashed"]
WorkerStatus = NoteKind | Literal["working", "idle", "failed", "refused", "zombie"]

_STATUS_AFTER: dict[EventKind, WorkerStatus] = {
    EventKind.LEASED: "working",
    EventKind.RENEWED: "working",
    EventKind.RELEASED: "idle",
    EventKind.COMPLETED: "idle",
    EventKind.FAILED: "failed",
    EventKind.REFUSED: "refused",
}
_NOT_LISTED = {EventKind.RETRY_SCHEDULED, EventKind.DROPPED}


class Note(NamedTuple):
    """Something that happened to a worker and that the queue has no event for, such as a crash."""

    kind: NoteKind
    worker_id: str
    at: int


class Advance(NamedTuple):
    """A journal entry for the clock moving from `start` to `end`."""

    start: int
    end: int
    kind: Literal["advance"] = "advance"


class Page(NamedTuple):
    """The journal entries of one notebook cell, and the state in which the cell left the workers.

    Args:
        entries: the last entries, oldest first.
        total: how many entries there were.
        news: the last entry that isn't an `Advance`.
        workers: each worker's status, by its name.
        forgotten: the tokens that workers have lost in a crash.
        renewal: the last renewal, even if it's too old for `entries`.
    """

    entries: tuple[Event | Note | Advance, ...] = ()
    total: int = 0
    news: Event | Note | None = None
    workers: Mapping[str, WorkerStatus] = {}
    forgotten: frozenset[str] = frozenset()
    renewal: Event | None = None


class Journal:
    """Records what happens to a queue on a manual clock.

    `past` holds the queue's events from before the journal was created.
    """

    def __init__(self, queue: JobQueue, clock: ManualClock, past: Iterable[Event]) -> None:
        self.queue = queue
        self._clock = clock
        self._now = 0
        self._entries = deque[Event | Note | Advance](maxlen=MAX_ENTRIES)
        self._total = 0
        self._news: Event | Note | None = None
        self._renewal: Event | None = None
        self._workers: dict[str, WorkerStatus] = {}
        self._holders: dict[str, str] = {}  # the worker that got each token
        self._forgotten: set[str] = set()

        for event in past:
            self._add_event(event, event.at)
        self._unsubscribe = queue.subscribe(lambda event: self._add_event(event, clock.now()))
        self._start_recording_empty_polls()

    def _start_recording_empty_polls(self) -> None:
        poll = self.queue.poll

        @wraps(poll)
        def poll_and_record_if_empty(*args: Any, **kwargs: Any) -> Lease | None:
            __tracebackhide__ = True  # IPython leaves this frame out of a traceback
            lease = poll(*args, **kwargs)
            if lease is None:
                self.note("empty_poll", args[0] if args else kwargs["worker_id"])
            return lease

        vars(self.queue)["poll"] = poll_and_record_if_empty

    def close(self) -> None:
        """Stop listening to the queue."""
        self._unsubscribe()
        vars(self.queue).pop("poll", None)

    def note(self, kind: NoteKind, worker_id: str) -> None:
        """Record that a worker has just crashed, frozen, hung or polled without getting a job.

        `kind` remains the worker's status until the worker calls the queue again.
        """
        self._workers[worker_id] = kind
        if kind == "crashed":
            self._forgotten.update(token for token, holder in self._holders.items() if holder == worker_id)
        self._add_entry(Note(kind, worker_id, self._clock.now()), self._clock.now())

    def page(self) -> Page:
        """Return the entries since the last call of `turn_page`, and the workers' current state."""
        self._record_clock_advance(self._clock.now())
        workers = dict(self._workers)
        forgotten = frozenset(self._forgotten)
        return Page(tuple(self._entries), self._total, self._news, workers, forgotten, self._renewal)

    def turn_page(self) -> Page:
        """Return the entries recorded so far as a `Page`, and start an empty page."""
        page = self.page()
        self._entries.clear()
        self._total = 0
        self._news = None
        self._renewal = None
        return page

    def _add_event(self, event: Event, noticed_at: int) -> None:
        if event.kind in _NOT_LISTED:
            return
        if event.kind is EventKind.RENEWED:
            self._renewal = event
        if name := event.worker_id:
            if event.kind is EventKind.LEASED:
                self._holders[event.detail["token"]] = name
            status = self._workers.get(name)
            if event.kind is EventKind.RENEWED and status == "hung":
                pass  # heartbeats come from a separate thread
            elif event.kind in _STATUS_AFTER:
                self._workers[name] = _STATUS_AFTER[event.kind]
            elif event.kind is EventKind.LEASE_EXPIRED and status in {"frozen", "hung"}:
                self._workers[name] = "zombie"
        self._add_entry(event, noticed_at)

    def _add_entry(self, entry: Event | Note, now: int) -> None:
        self._record_clock_advance(now)
        self._entries.append(entry)
        self._total += 1
        self._news = entry

    def _record_clock_advance(self, now: int) -> None:
        if now > self._now:
            self._entries.append(Advance(self._now, now))
            self._total += 1
            self._now = now
