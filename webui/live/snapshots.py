"""Snapshots of a queue that all viewers share, so that a hundred open pages cost the store no more than one.

A *tick* is how long a snapshot is reused: by default a second. Nothing runs in the background, so the queue is
only watched while somebody asks.
"""

import threading
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from jobqueue import Attempt, JobView, Stats, TimeSource, UnknownJobError
from webui.live.feed import FeedLine
from webui.live.recent import RecentActivity
from webui.live.scheduled import MAX_SCHEDULED_JOBS
from webui.live.served_queue import ServedQueue
from webui.live.sightings import Sightings
from webui.live.trend import Sample
from webui.live.untaken import UntakenFinder

TICK_MILLIS = 1000
PAUSE_FACTOR = 4
"""The pause after a snapshot lasts at least this many times as long as taking the snapshot did."""
MAX_RUNNING_JOBS = 200
MAX_NEXT_JOBS = 20


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The queue's statistics, running jobs and next jobs at one time, shared by all viewers.

    Attributes:
        paused: the paused job types.
        next_up: the ids of the ready jobs that would be delivered next.
        waiting_until: the times at which the next scheduled jobs become ready.
        lease_lengths: by job id, the time left on each lease when it was first seen, so about its full length.
        samples: the queue's counters over the last five minutes.
        lines: the latest events, newest first.
        untaken: the job types that no worker seems to take, each with the id of a waiting job.
        leases_by_band: counts of the latest leases that snapshots saw, whichever process delivered them.
        successors: the worker that took a job over, by (worker that lost it, job id).
        holds: if jobs are ready but none is next, the pauses and limits that hold them back.
    """

    stats: Stats
    paused: tuple[str, ...]
    running: tuple[JobView, ...]
    next_up: tuple[str, ...]
    waiting_until: tuple[int, ...]
    lease_lengths: Mapping[str, int]
    samples: tuple[Sample, ...] = field(default=(), compare=False)  # each snapshot adds one
    lines: tuple[FeedLine, ...] = ()
    untaken: Mapping[str, str] = field(default_factory=dict)
    leases_by_band: Mapping[str, int] = field(default_factory=dict)
    successors: Mapping[tuple[str, str], str] = field(default_factory=dict)
    holds: tuple[str, ...] = ()

    def renders_same_page(self, other: "Snapshot") -> bool:
        """Return whether both snapshots would render the same page.

        This is False while jobs are waiting or running, because their ages change.
        """
        has_open_jobs = self.running or self.stats.oldest_ready_millis_by_band or self.waiting_until
        return not has_open_jobs and _clear_time_fields(self) == _clear_time_fields(other)


def _clear_time_fields(snapshot: Snapshot) -> Snapshot:
    """Return a copy of a snapshot without the fields that change with time alone."""
    return replace(snapshot, stats=replace(snapshot.stats, at=0, dead_ages_millis=()))


class _SeenLease(NamedTuple):
    """A lease's expiry time, and the time that was left when a snapshot first saw that expiry time."""

    until: int
    length_millis: int


class Snapshots:
    """Caches a snapshot of the queue for all viewers, and takes a new one on demand after `tick_millis`.

    If a large store makes snapshots slow, they are taken less often, so that watching doesn't slow the queue.

    Args:
        queue: the queue to watch.
        time: the clock for a snapshot's age.
        workers: the record of workers; each snapshot adds who has got, renewed or lost a lease.
    """

    def __init__(self, queue: ServedQueue, time: TimeSource, tick_millis: int, workers: Sightings) -> None:
        self._queue = queue
        self._time = time
        self._tick_millis = tick_millis
        self._sightings = workers
        self._lock = threading.Lock()  # guards all fields below
        self._cached: Snapshot | None = None
        self._cached_until = 0
        # What one snapshot leaves for the next to compare with.
        self._leases: dict[str, _SeenLease] = {}  # of the running jobs, by id
        self._recent = RecentActivity(self._read_job_history)
        self._untaken = UntakenFinder(queue, workers)

    def current(self) -> Snapshot:
        """Return the cached snapshot, or take a new one if it has expired."""
        with self._lock:  # a second caller waits for the snapshot that is being taken
            started = self._time.now()
            if self._cached is None or started >= self._cached_until:
                self._cached = self._take_snapshot()
                finished = self._time.now()
                self._cached_until = finished + self._compute_cache_millis(took_millis=finished - started)
            return self._cached

    def clear_cache(self) -> None:
        """Drop the cached snapshot, so that an operator sees the effect of a change immediately."""
        with self._lock:
            self._cached = None

    def _compute_cache_millis(self, took_millis: int) -> int:
        """Return how many milliseconds to reuse a snapshot that took `took_millis` to take.

        A `tick_millis` of 0 turns the cache off.
        """
        if self._tick_millis == 0:
            return 0
        return max(self._tick_millis, PAUSE_FACTOR * took_millis)

    def _take_snapshot(self) -> Snapshot:
        stats = self._queue.stats()
        running = tuple(self._queue.list_jobs(status="RUNNING", limit=MAX_RUNNING_JOBS))
        self._record_leases(running, stats.at)
        for expired in self._recent.record_snapshot(stats, running):
            self._sightings.record_lost_lease(expired.worker_id or "", expired.id)
        self._sightings.record_served_types({job.type for job in running})

        next_up = tuple(self._queue.next_up(MAX_NEXT_JOBS))
        paused = tuple(self._queue.paused())
        is_held = stats.oldest_ready_millis_by_band and not next_up
        return Snapshot(
            stats=stats,
            paused=paused,
            running=running,
            next_up=next_up,
            waiting_until=tuple(self._queue.waiting_until(MAX_SCHEDULED_JOBS)),
            lease_lengths={job_id: lease.length_millis for job_id, lease in self._leases.items()},
            samples=tuple(self._recent.samples),
            lines=tuple(self._recent.feed.lines),
            untaken=self._untaken.find(stats, next_up),
            leases_by_band=self._recent.count_leases_by_band(),
            successors=dict(self._recent.takeovers.successors),
            holds=self._list_hold_reasons(stats, paused) if is_held else (),
        )

    def _list_hold_reasons(self, stats: Stats, paused: Sequence[str]) -> tuple[str, ...]:
        pauses = [f"type {job_type} is paused" for job_type in paused if job_type in stats.by_type]
        limits_reached = getattr(
            self._queue, "_describe_reached_limits", list
        )  # not public, so a queue can lack it
        return (*pauses, *limits_reached())

    def _record_leases(self, running: Sequence[JobView], now: int) -> None:
        """Record the running jobs' leases.

        A new or renewed lease also records its worker as alive.
        """
        leases = {}
        for job in running:
            until = job.lease_until or now
            lease = self._leases.get(job.id)
            if lease is None or lease.until != until:
                lease = _SeenLease(until, length_millis=max(1, until - now))  # a card divides by it
                if job.worker_id is not None:
                    self._sightings.record_worker(job.worker_id)
            leases[job.id] = lease
        self._leases = leases

    def _read_job_history(self, job_id: str) -> list[Attempt]:
        try:
            return list(self._queue.history(job_id))
        except UnknownJobError:  # it was deleted meanwhile
            return []
