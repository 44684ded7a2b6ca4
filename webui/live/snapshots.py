"""Snapshots of a queue that all viewers share: one statistics query per tick.

A tick is how long a snapshot is reused: by default a second. Nothing runs in the background, so the queue is
only watched while somebody asks. `Service` also holds a `Workers`, and a `Streams` each for pages and claims.
"""

import threading
from collections import OrderedDict
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from jobqueue import Attempt, JobView, Stats, TimeSource, UnknownJobError
from webui.live.recent import MOST_WAITING, Line, Recent, Sample
from webui.live.served_queue import ServedQueue

TICK_MILLIS = 1000
REST = 4
"""The pause after a snapshot lasts at least this many times as long as taking the snapshot did."""
MOST_RUNNING = 200
MOST_NEXT = 20
MOST_WORKERS = 200
MOST_TYPES = 1000
FORGOTTEN_MILLIS = 15 * 60_000
"""A worker that hasn't been seen for this long is no longer shown."""
UNTAKEN_MILLIS = 5000
"""An idle worker polls at least this often, so it would have taken a job that has been ready for longer."""
SERVED_MILLIS = 60_000
"""A type counts as having a worker for this long after the last sign of one."""
MOST_STREAMS = MOST_CLAIMS = 100


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The queue's state during one tick, shared by all viewers: statistics, running and next jobs.

    Attributes:
        waiting_until: the times at which the next scheduled jobs become ready.
        lease_lengths: by job id, the time left on each lease when it was first seen, so about its full length.
        samples: the queue's counters over the last five minutes.
        lines: the recent-activity feed.
        untaken: the job types that no worker seems to take, each with the id of a waiting job.
        leases_by_band: counts of the latest leases that snapshots saw, whichever process handed them out.
        successors: the worker that took a job over, by (worker that lost it, job id).
    """

    stats: Stats
    paused: tuple[str, ...]
    running: tuple[JobView, ...]
    next_up: tuple[str, ...]
    waiting_until: tuple[int, ...]
    lease_lengths: Mapping[str, int]
    samples: tuple[Sample, ...] = field(default=(), compare=False)
    lines: tuple[Line, ...] = ()
    untaken: Mapping[str, str] = field(default_factory=dict)
    leases_by_band: Mapping[str, int] = field(default_factory=dict)
    successors: Mapping[tuple[str, str], str] = field(default_factory=dict)

    def is_like(self, other: "Snapshot | None") -> bool:
        """Return whether both snapshots give the same page. False while jobs wait or run: ages change."""
        if other is None:
            return False
        stands_still = not (self.running or self.stats.oldest_ready_millis_by_band or self.waiting_until)
        return stands_still and self._at_rest() == other._at_rest()  # noqa: SLF001 - another snapshot

    def _at_rest(self) -> "Snapshot":
        """Return a copy of this snapshot without the fields that change with time alone."""
        return replace(self, stats=replace(self.stats, at=0, dead_ages_millis=()))


class _SeenLease(NamedTuple):
    """When a lease expires, and how much of it was left when a snapshot first saw that expiry."""

    until: int
    length_millis: int


class Snapshots:
    """Caches a snapshot of the queue for all viewers, and takes a new one on demand once it is a tick old.

    If a large store makes snapshots slow, they are taken less often, so that watching doesn't slow the queue.

    Args:
        queue: the queue to watch.
        time: the clock for a snapshot's age.
        workers: the record of workers; each snapshot adds who has got, renewed or lost a lease.
    """

    def __init__(
        self,
        queue: ServedQueue,
        time: TimeSource,
        tick_millis: int = TICK_MILLIS,
        workers: "Workers | None" = None,
    ) -> None:
        self._queue = queue
        self._time = time
        self._tick_millis = tick_millis
        self._workers = Workers(time) if workers is None else workers
        self._lock = threading.Lock()
        self._newest: Snapshot | None = None
        # What one snapshot leaves for the next to compare with. The lock guards all of it.
        self._leases: dict[str, _SeenLease] = {}  # of the running jobs, by id
        self._next_jobs: dict[str, JobView] = {}  # the cache of `_views_of_next`
        self._recent = Recent(self._history)
        # When the newest snapshot was finished, and how long taking it took.
        self._taken_at = 0
        self._took_millis = 0

    def now(self) -> Snapshot:
        """Return the cached snapshot, or take a new one if it has expired."""
        with self._lock:  # a second caller waits for the snapshot that is being taken
            now = self._time.now()
            if self._newest is None or now - self._taken_at >= self._valid_millis():
                self._newest = self._take()
                self._taken_at = self._time.now()
                self._took_millis = self._taken_at - now
            return self._newest

    def _valid_millis(self) -> int:
        """Return for how many milliseconds the newest snapshot stays valid; 0 if the tick is 0."""
        return max(self._tick_millis, REST * self._took_millis) if self._tick_millis else 0

    def _take(self) -> Snapshot:
        stats = self._queue.stats()
        running = tuple(self._queue.list_jobs(status="RUNNING", limit=MOST_RUNNING))
        self._note_leases(running, stats.at)
        for worker_id, job_id in self._recent.note(stats, running):
            self._workers.lost(worker_id, job_id)

        next_up = tuple(self._queue.next_up(MOST_NEXT))
        return Snapshot(
            stats=stats,
            paused=tuple(self._queue.paused()),
            running=running,
            next_up=next_up,
            waiting_until=tuple(self._queue.waiting_until(MOST_WAITING)),
            lease_lengths={job_id: lease.length_millis for job_id, lease in self._leases.items()},
            samples=tuple(self._recent.samples),
            lines=tuple(self._recent.lines),
            untaken=self._untaken(stats, running, next_up),
            leases_by_band=self._recent.leases_by_band(),
            successors=dict(self._recent.successors),
        )

    def _note_leases(self, running: Sequence[JobView], now: int) -> None:
        """Remember the running jobs' leases. A new or renewed one shows that its worker is alive."""
        leases = {}
        for job in running:
            until = job.lease_until or now
            lease = self._leases.get(job.id)
            if lease is None or lease.until != until:
                lease = _SeenLease(until, length_millis=max(1, until - now))
                if job.worker_id is not None:
                    self._workers.saw(job.worker_id)
            leases[job.id] = lease
        self._leases = leases

    def _untaken(self, stats: Stats, running: Sequence[JobView], next_up: Sequence[str]) -> dict[str, str]:
        """Return the job types that no worker seems to take, each with the id of a job that keeps waiting."""
        self._workers.serves({job.type for job in running})
        unserved = {type_ for type_ in stats.by_type if not self._workers.is_served(type_)}
        longest_wait = max(stats.oldest_ready_millis_by_band.values(), default=0)
        if not unserved or longest_wait < UNTAKEN_MILLIS:
            return {}

        waiting: dict[str, str] = {}
        for job in self._views_of_next(next_up):
            ready_since = max(job.next_run_at, job.submitted_at)
            if job.type in unserved and stats.at - ready_since >= UNTAKEN_MILLIS:
                waiting.setdefault(job.type, job.id)
        # A short job can begin and end between two snapshots, so a recent success also shows a worker.
        return {
            type_: job_id for type_, job_id in waiting.items() if not self._succeeded_lately(type_, stats.at)
        }

    def _views_of_next(self, next_up: Sequence[str]) -> list[JobView]:
        """Return the jobs that are up next. Those that the last call returned cost no query."""
        views = {}
        for job_id in next_up:
            with suppress(UnknownJobError):
                views[job_id] = self._next_jobs.get(job_id) or self._queue.view(job_id)
        self._next_jobs = views
        return list(views.values())

    def _succeeded_lately(self, type_: str, now: int) -> bool:
        newest = self._queue.list_jobs(status="SUCCEEDED", type=type_, limit=1)
        return any(now - (job.finished_at or 0) < SERVED_MILLIS for job in newest)

    def _history(self, job_id: str) -> list[Attempt]:
        with suppress(UnknownJobError):
            return list(self._queue.history(job_id))
        return []

    def forget(self) -> None:
        """Drop the cached snapshot, so that an operator sees the effect of a change at once."""
        with self._lock:
            self._newest = None


@dataclass(frozen=True, slots=True)
class Seen:
    """When a worker was last seen, and what is known about it.

    Args:
        millis: how many milliseconds ago it was seen.
        polls: whether it polls through this server, so that it is seen even when it holds no lease.
        lost_job: the job whose lease expired without a report, if the worker hasn't been seen since.
    """

    millis: int
    polls: bool = False
    lost_job: str | None = None


class Workers:
    """Tracks when each worker was last seen: by a poll or renewal through this server, or a lease in the store.

    A worker that opens the store itself is invisible while it holds no lease, so it may be idle or stopped.
    """

    def __init__(self, time: TimeSource) -> None:
        self._time = time
        self._lock = threading.Lock()
        # By worker, least recently seen first. Here `millis` is an instant; `seen` turns it into an age.
        self._seen: OrderedDict[str, Seen] = OrderedDict()
        # When a worker last asked for each type, or ran it. The key None stands for all types.
        self._served: OrderedDict[str | None, int] = OrderedDict()

    def serves(self, types: Iterable[str] | None) -> None:
        """Note that a worker asks for these types, or runs them; None for all."""
        with self._lock:
            for type_ in [None] if types is None else types:
                self._served[type_] = self._time.now()
                self._served.move_to_end(type_)
            while len(self._served) > MOST_TYPES:
                self._served.popitem(last=False)

    def is_served(self, type_: str) -> bool:
        """Return whether a worker has lately asked for this type, or run it."""
        with self._lock:
            signs = [self._served[name] for name in (type_, None) if name in self._served]
            return any(self._time.now() - at < SERVED_MILLIS for at in signs)

    def saw(self, worker_id: str, *, polls: bool = False) -> None:
        """Record that a worker was seen now. `polls` means that it polled through this server."""
        with self._lock:
            polls = polls or (worker_id in self._seen and self._seen[worker_id].polls)
            self._seen[worker_id] = Seen(self._time.now(), polls)
            self._seen.move_to_end(worker_id)
            if len(self._seen) > MOST_WORKERS:
                self._seen.popitem(last=False)

    def lost(self, worker_id: str, job_id: str) -> None:
        """Note that a lease of a worker expired without a report."""
        with self._lock:
            if worker_id in self._seen:
                self._seen[worker_id] = replace(self._seen[worker_id], lost_job=job_id)

    def seen(self) -> dict[str, Seen]:
        """Return a `Seen` for each worker seen in the last `FORGOTTEN_MILLIS`, by name, the latest first."""
        with self._lock:
            now = self._time.now()
            ages = {
                name: replace(seen, millis=now - seen.millis) for name, seen in reversed(self._seen.items())
            }
        return {name: seen for name, seen in ages.items() if seen.millis < FORGOTTEN_MILLIS}


class Streams:
    """Limits how many event streams or long polls are open at once, because each takes a thread.

    Args:
        most: the limit.
        wait: sleeps for the given seconds, and returns True if the server is shutting down.
    """

    def __init__(self, most: int, wait: Callable[[float], bool]) -> None:
        self._most = most
        self.wait = wait
        self._lock = threading.Lock()
        self.open = 0

    def enter(self) -> bool:
        """Take a slot. Return False if all slots are in use."""
        with self._lock:
            if self.open >= self._most:
                return False
            self.open += 1
            return True

    def leave(self) -> None:
        """Release the slot that `enter` took."""
        with self._lock:
            self.open -= 1
