"""Works out what has happened in a queue, by comparing each snapshot with the one before it.

A durable queue keeps counters, not events. So the feed usually gets only a count, such as "12 done". It can
name a job only if a snapshot saw that job running: when its lease is gone, the job's history says how it ended.

`snapshots.py` calls `RecentActivity.record_snapshot` for each new snapshot, and copies the results into that
snapshot.
"""

from collections import Counter, deque
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple, TypeVar

from jobqueue import Attempt, JobStatus, JobView, Outcome, Stats
from jobqueue.model import band_of
from webui.live.feed import Feed
from webui.live.trend import SPAN_MILLIS, Sample

MAX_NAMED_JOBS = 5
"""How many jobs one snapshot looks up and names. Each costs a query, so any others are only counted."""
MAX_SAMPLED_LEASES = 200
"""How many of the most recently seen leases are used to estimate each band's share."""
MAX_TAKEOVERS = 30
"""How many expired leases are remembered, both before and after another worker takes the job over."""

History = Callable[[str], Sequence[Attempt]]
"""Returns a job's attempts, given its id; none if the job has been deleted."""

_Key = TypeVar("_Key")
_Value = TypeVar("_Value")


class _SnapshotState(NamedTuple):
    """The queue's statistics and running jobs in one snapshot.

    `running` is keyed by job id.
    """

    stats: Stats
    running: Mapping[str, JobView]

    @property
    def failure_count(self) -> int:
        return self.stats.attempts_failed + self.stats.attempts_expired

    @property
    def dead_letter_count(self) -> int:
        return self.stats.by_status.get(JobStatus.DEAD, 0)

    def has_same_lease(self, job: JobView) -> bool:
        """Return whether a job from another snapshot is running here too, with the same lease."""
        return job.id in self.running and self.running[job.id].generation == job.generation


class _EndedLease(NamedTuple):
    """A lease that has ended since the last snapshot.

    `job` is the job as that snapshot saw it.
    """

    job: JobView
    attempt: Attempt


class RecentActivity:
    """Tracks a queue's recent events, chart samples, job takeovers, and leases per priority band."""

    def __init__(self, history: History) -> None:
        self._history = history
        self._previous: _SnapshotState | None = None
        self._bands: deque[str] = deque(maxlen=MAX_SAMPLED_LEASES)  # the band of each lease that was seen
        self.feed = Feed()
        self.samples: deque[Sample] = deque()  # oldest first
        self.takeovers = Takeovers(history, self.feed)

    def record_snapshot(self, stats: Stats, running: Sequence[JobView]) -> list[JobView]:
        """Record the next snapshot. Return the jobs whose lease has expired, each as it was while it ran."""
        current = _SnapshotState(stats, {job.id: job for job in running})
        previous = self._previous
        self._add_sample(current)

        expired = []
        if previous is not None:
            ended = self._list_ended_leases(previous, current)
            self._add_to_feed(previous, current, ended)
            expired = [job for job, attempt in ended if attempt.outcome == Outcome.EXPIRED]
            has_new_attempts = stats.attempts_started != previous.stats.attempts_started
            if expired or has_new_attempts:  # otherwise there can be no new takeover
                self.takeovers.update(expired, current)

        newly_leased = [job for job in running if previous is None or not previous.has_same_lease(job)]
        self._bands.extend(band_of(job.priority) for job in newly_leased)
        self._previous = current
        return expired

    def count_leases_by_band(self) -> Counter[str]:
        """Count the recently observed leases in each priority band."""
        return Counter(self._bands)

    def _add_sample(self, current: _SnapshotState) -> None:
        stats = current.stats
        pending = stats.by_status.get(JobStatus.PENDING, 0)
        self.samples.append(
            Sample(stats.at, done=stats.attempts_succeeded, failed=current.failure_count, pending=pending)
        )
        # The last sample from before the charts' five minutes stays.
        while len(self.samples) > 1 and self.samples[1].at <= stats.at - SPAN_MILLIS:
            self.samples.popleft()

    def _list_ended_leases(self, previous: _SnapshotState, current: _SnapshotState) -> list[_EndedLease]:
        """Return the leases that ended between two snapshots, each with its attempt.

        To save queries, the list is empty unless an attempt failed in that time. If many leases ended, only
        those past their expiry time are included.
        """
        if (
            current.failure_count <= previous.failure_count
        ):  # so a busy queue's many successes cost no query each
            return []
        ended_jobs = [job for job in previous.running.values() if not current.has_same_lease(job)]
        if len(ended_jobs) > MAX_NAMED_JOBS:
            ended_jobs = [job for job in ended_jobs if (job.lease_until or 0) <= current.stats.at]

        ended = []
        for job in ended_jobs:
            by_generation = {attempt.generation: attempt for attempt in self._history(job.id)}
            if job.generation in by_generation:
                ended.append(_EndedLease(job, by_generation[job.generation]))
        return ended

    def _add_to_feed(
        self, previous: _SnapshotState, current: _SnapshotState, ended: Sequence[_EndedLease]
    ) -> None:
        """Add the events between two snapshots to the feed.

        The first few failures get a line each. All other attempts and the new dead letters are only counted.
        """
        at = current.stats.at
        failures = [lease for lease in ended if lease.attempt.outcome in {Outcome.FAILED, Outcome.EXPIRED}]
        named = failures[:MAX_NAMED_JOBS]
        self.feed.add_attempt_counts(
            at,
            done=current.stats.attempts_succeeded - previous.stats.attempts_succeeded,
            failed=current.failure_count - previous.failure_count - len(named),
            since=previous.stats.at,
        )
        for job, attempt in named:
            self.feed.add_failure(at if attempt.ended_at is None else attempt.ended_at, job, attempt)
        self.feed.add_dead_letters(
            at, current.dead_letter_count - previous.dead_letter_count, since=previous.stats.at
        )


class Takeovers:
    """Tracks each job whose lease has expired, and adds a line to the feed when a worker takes it over.

    Attributes:
        successors: the worker that took a job over, by (worker that lost it, job id).
    """

    def __init__(self, history: History, feed: Feed) -> None:
        self._history = history
        self._feed = feed
        self._lost: dict[str, JobView] = {}  # the jobs that nobody has taken over yet, by id, oldest first
        self.successors: dict[tuple[str, str], str] = {}

    def update(self, expired: Sequence[JobView], current: _SnapshotState) -> None:
        """Start tracking the `expired` jobs, and record which tracked jobs have been leased again."""
        self._lost |= {job.id: job for job in expired}
        # A short job can run between two snapshots, so the newest are looked up even if they aren't running.
        newest = list(self._lost)[-MAX_NAMED_JOBS:]
        to_look_up = [job for job in self._lost.values() if job.id in current.running or job.id in newest]
        for job in to_look_up:
            later = [attempt for attempt in self._history(job.id) if attempt.generation > job.generation]
            if later:
                successor = later[0].worker_id
                del self._lost[job.id]
                self.successors[job.worker_id or "", job.id] = successor
                self._feed.add_takeover(later[0].started_at, job, successor)
        self._lost = _keep_newest_entries(self._lost)
        self.successors = _keep_newest_entries(self.successors)


def _keep_newest_entries(entries: dict[_Key, _Value]) -> dict[_Key, _Value]:
    return dict(list(entries.items())[-MAX_TAKEOVERS:])
