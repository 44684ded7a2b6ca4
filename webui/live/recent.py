"""Derives a queue's last five minutes from the differences between snapshots, as a news feed and charts.

A durable queue keeps counters, not events. So a line of the feed usually gives a count. It names a job only if
a snapshot saw that job running, and few jobs have ended since.
"""

from bisect import bisect_right
from collections import Counter, deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import pairwise

from jobqueue import Attempt, JobStatus, JobView, Outcome, Stats
from jobqueue.model import band_of
from webui.live.instants import span

SPAN_MILLIS = 5 * 60_000
MOST_LINES = 30
MOST_NAMED = 5
"""If more jobs than this end within one tick, they're counted, not looked up."""
MOST_SAMPLED = 200
"""How many of the most recently seen leases are used to estimate each band's share."""
SHOWN_ERROR = 80
MOST_WAITING, WAITING_MILLIS, WAITING_PARTS = 1000, 60_000, 12


@dataclass(frozen=True, slots=True)
class Sample:
    """The queue's running totals of successful and failed attempts at one time, and its pending jobs then."""

    at: int
    done: int
    failed: int
    pending: int


@dataclass(frozen=True, slots=True)
class Line:
    """One line of the recent-activity feed. `tally` counts (done, failed) attempts without their own line."""

    at: int
    look: str
    text: str
    job_id: str = ""
    tally: tuple[int, int] | None = None


Ended = dict[str, tuple[JobView, Attempt | None]]
"""Leases that have ended since the last snapshot: the job as it was, and its attempt, by job id."""


class Recent:
    """Keeps a queue's recent samples and activity feed, and drops the oldest entries.

    Args:
        history: returns a job's attempts; an empty list if there is no such job any more.
    """

    def __init__(self, history: Callable[[str], Sequence[Attempt]]) -> None:
        self._history = history
        self._running: dict[str, JobView] = {}
        self._lost: dict[str, JobView] = {}
        self._bands: deque[str] = deque(maxlen=MOST_SAMPLED)
        self._dead = self._started = 0
        self.successors: dict[
            tuple[str, str], str
        ] = {}  # who took a job over, by the worker that lost it and its id
        self.samples: deque[Sample] = deque()
        self.lines: deque[Line] = deque(maxlen=MOST_LINES)

    def note(self, stats: Stats, running: Sequence[JobView]) -> list[tuple[str, str]]:
        """Record the next snapshot. Return (worker id, job id) for each lease found to have expired."""
        before = self.samples[-1] if self.samples else None
        failed = stats.attempts_failed + stats.attempts_expired
        dead, self._dead = self._dead, stats.by_status.get(JobStatus.DEAD, 0)
        sample = Sample(stats.at, stats.attempts_succeeded, failed, stats.by_status.get(JobStatus.PENDING, 0))
        self.samples.append(sample)
        while len(self.samples) > 1 and self.samples[1].at <= stats.at - SPAN_MILLIS:
            self.samples.popleft()
        now = {job.id: job for job in running}
        ended = self._ended(now, stats.at, is_failing=before is not None and failed > before.failed)
        self._bands.extend(
            band_of(job.priority)
            for job in running
            if job.id not in self._running or self._running[job.id].generation != job.generation
        )
        self._running = now
        if before is not None:
            self._tell_attempts(stats.at, sample.done - before.done, failed - before.failed, ended)
            self._tell_dead(stats.at, self._dead - dead)
        expired = [job for job, attempt in ended.values() if _outcome(attempt) == Outcome.EXPIRED]
        self._lost |= {job.id: job for job in expired}
        if expired or stats.attempts_started != self._started:
            self._tell_handed_on(stats.at, now)
        self._started = stats.attempts_started
        self._lost = dict([*self._lost.items()][-MOST_LINES:])
        self.successors = dict([*self.successors.items()][-MOST_LINES:])
        return [(job.worker_id or "", job.id) for job in expired]

    def leases_by_band(self) -> Counter[str]:
        """Return how many of the latest leases that a snapshot saw were in each band."""
        return Counter(self._bands)

    def _ended(self, now: dict[str, JobView], at: int, *, is_failing: bool) -> Ended:
        """Look up the attempts whose leases ended since the last snapshot, if the failure count has risen.

        A busy queue's many successes then cost no query each.
        """
        if not is_failing:
            return {}
        gone = [
            job
            for job in self._running.values()
            if job.id not in now or now[job.id].generation != job.generation
        ]
        if len(gone) > MOST_NAMED:
            gone = [job for job in gone if (job.lease_until or 0) <= at]
        found: Ended = {}
        for job in gone:
            attempts = self._history(job.id)
            found[job.id] = job, next((a for a in attempts if a.generation == job.generation), None)
        return found

    def _tell_attempts(self, at: int, done: int, failed: int, ended: Ended) -> None:
        bad = [(job, a) for job, a in ended.values() if _outcome(a) in {Outcome.FAILED, Outcome.EXPIRED}]
        named = bad[:MOST_NAMED]
        self._count(at, done, failed - len(named))
        for job, attempt in named:
            if _outcome(attempt) == Outcome.EXPIRED:
                text, look = f"{job.worker_id}'s lease on {job.id} expired", "ghost"
            else:
                error = (attempt.error if attempt else "") or "no error given"
                text, look = f"{job.id} failed on {job.worker_id}: {error[:SHOWN_ERROR]}", "run"
            self.lines.appendleft(Line(at, look, text, job.id))

    def _count(self, at: int, done: int, failed: int) -> None:
        """Add done and failed attempts to the feed's newest line if it is a tally, else start a new tally."""
        if done <= 0 and failed <= 0:
            return
        if self.lines and (before := self.lines[0].tally) is not None:
            self.lines.popleft()
            done, failed = done + before[0], failed + before[1]
        words = [f"{count:,} {what}" for count, what in ((done, "done"), (failed, "failed")) if count > 0]
        self.lines.appendleft(Line(at, "ok" if done > 0 else "run", ", ".join(words), tally=(done, failed)))

    def _tell_dead(self, at: int, count: int) -> None:
        if count > 0:
            what = "job became a dead letter" if count == 1 else "jobs became dead letters"
            self.lines.appendleft(Line(at, "dead", f"{count:,} {what}"))

    def _tell_handed_on(self, at: int, now: dict[str, JobView]) -> None:
        """Add a feed line for each expired job that has been leased again.

        A short job can run between two snapshots, so its history is queried.
        """
        newest = [*self._lost][-MOST_NAMED:]
        for lost in [job for job in self._lost.values() if job.id in now or job.id in newest]:
            later = [a.worker_id for a in self._history(lost.id) if a.generation > lost.generation]
            if later:
                del self._lost[lost.id]
                self.successors[lost.worker_id or "", lost.id] = later[0]
                text = f"{later[0]} took over {lost.id} from {lost.worker_id}"
                self.lines.appendleft(Line(at, "run", text, lost.id))


def _outcome(attempt: Attempt | None) -> Outcome | None:
    return None if attempt is None else attempt.outcome


def rates(samples: Sequence[Sample], begin: int, now: int, steps: int) -> list[tuple[float, float]]:
    """Return successes and failures per second, for equal steps from `begin` to `now`.

    >>> rates([Sample(0, 0, 0, 9), Sample(6000, 12, 0, 3)], 0, 6000, 2)
    [(2.0, 0.0), (2.0, 0.0)]
    """
    length = (now - begin) / steps
    marks = [_counts_at(samples, begin + length * step) for step in range(steps + 1)]
    return [((b[0] - a[0]) * 1000 / length, (b[1] - a[1]) * 1000 / length) for a, b in pairwise(marks)]


def _counts_at(samples: Sequence[Sample], at: float) -> tuple[float, float]:
    """Return the totals of successes and failures at a time, interpolated linearly between samples."""
    place = bisect_right(samples, at, key=lambda sample: sample.at)
    later = samples[min(place, len(samples) - 1)]
    earlier = samples[max(place - 1, 0)]
    part = (at - earlier.at) / (later.at - earlier.at) if later.at > earlier.at else 0.0
    part = min(1.0, max(0.0, part))
    return (
        earlier.done + (later.done - earlier.done) * part,
        earlier.failed + (later.failed - earlier.failed) * part,
    )


STEPS, SHORTEST_STEP_MILLIS = 60, 3000
GAP_MILLIS = 10_000
"""If two samples are further apart than this, no page was open, and nobody knows what happened when."""
WIDTH, HEIGHT = 600, 100


@dataclass(frozen=True, slots=True)
class Trend:
    """Two charts over one time axis: paths for SVG, the top of each scale, and a summary in words.

    `gaps` covers the times that weren't recorded.
    """

    done: str
    failed: str
    top_rate: int
    pending: str
    top_pending: int
    ticks: tuple[str, str, str]
    words: str
    gaps: str = ""


def trend_of(samples: Sequence[Sample], now: int) -> Trend | None:
    """Return the charts of the time that was recorded, up to five minutes; None if there is nothing to draw."""
    stretches = _stretches([sample for sample in samples if now - SPAN_MILLIS <= sample.at <= now])
    if not stretches:
        return None
    length = now - stretches[0][0].at
    step_millis = max(SHORTEST_STEP_MILLIS, length // STEPS)
    steps = [
        rates(one, one[0].at, one[-1].at, max(1, (one[-1].at - one[0].at) // step_millis)) for one in stretches
    ]
    most_done, most_failed = (max(step[kind] for some in steps for step in some) for kind in (0, 1))
    most_pending = max(sample.pending for one in stretches for sample in one)
    if not (most_done or most_failed or most_pending):
        return None
    top_rate, top_pending = round_top(max(most_done, most_failed)), round_top(most_pending)

    def x(sample: Sample) -> float:
        return WIDTH - (now - sample.at) * WIDTH / length

    done = failed = pending = ""
    for one, some in zip(stretches, steps, strict=True):
        done += _stairs([step[0] for step in some], top_rate, x(one[0]), x(one[-1]))
        failed += _stairs([step[1] for step in some], top_rate, x(one[0]), x(one[-1]))
        points = "".join(f"L{x(sample):.0f} {_y(sample.pending, top_pending)}" for sample in one)
        pending += f"M{x(one[0]):.0f} {HEIGHT}{points}V{HEIGHT}z"
    starts = [*(x(one[0]) for one in stretches[1:]), WIDTH]
    gaps = [(x(one[-1]), start) for one, start in zip(stretches, starts, strict=True) if x(one[-1]) < start]
    return Trend(
        done=done,
        failed=failed if most_failed else "",
        top_rate=top_rate,
        pending=pending,
        top_pending=top_pending,
        ticks=(f"{span(length)} ago", f"{span(length // 2)} ago", "now"),
        words=f"At most {most_done:.1f} done and {most_failed:.1f} failed per second, "
        f"and {most_pending:,} pending.{' Part of the time is not recorded.' if gaps else ''}",
        gaps="".join(f"M{left:.0f} 0H{right:.0f}V{HEIGHT}H{left:.0f}z" for left, right in gaps),
    )


def _stretches(samples: Sequence[Sample]) -> list[list[Sample]]:
    """Split samples at each gap, and return the parts that cover some time."""
    parts: list[list[Sample]] = []
    for sample in samples:
        if parts and sample.at < parts[-1][-1].at:  # the clock went back, so earlier samples have no place
            parts.clear()
        if not parts or sample.at - parts[-1][-1].at > GAP_MILLIS:
            parts.append([])
        parts[-1].append(sample)
    return [part for part in parts if part[-1].at > part[0].at]


def round_top(highest: float) -> int:
    """Return the top of a scale that holds a value; it and its half are round numbers.

    >>> round_top(0), round_top(3.8), round_top(191), round_top(601)
    (2, 4, 200, 1000)
    """
    unit = 1
    while 10 * unit < highest:
        unit *= 10
    return next(digit * unit for digit in (2, 4, 6, 10) if digit * unit >= highest)


def _y(value: float, top: int) -> str:
    return f"{HEIGHT - value * HEIGHT / top:.1f}"


def _stairs(values: Sequence[float], top: int, left: float, right: float) -> str:
    width = (right - left) / len(values)
    stairs = (f"V{_y(value, top)}H{left + end * width:.0f}" for end, value in enumerate(values, 1))
    return f"M{left:.0f} {HEIGHT}{''.join(stairs)}V{HEIGHT}z"


@dataclass(frozen=True, slots=True)
class Waiting:
    """The scheduled jobs: how many become ready in each 5 s of the next minute, and a summary sentence."""

    parts: list[int]
    words: str


def waiting_of(instants: Sequence[int], now: int) -> Waiting | None:
    """Summarize the scheduled jobs, given the times at which they become ready; None if there are none.

    >>> waiting_of([5_000, 61_000, 99_000], 1_000).words
    'The next one is due in 4.0 s. 2 wait for more than a minute.'
    >>> waiting_of([5_000] * MOST_WAITING, 1_000).words
    'The next one is due in 4.0 s. Only the next 1000 are counted.'
    """
    if not instants:
        return None
    parts = [0] * WAITING_PARTS
    for instant in instants:
        if instant - now < WAITING_MILLIS:
            parts[max(0, instant - now) * WAITING_PARTS // WAITING_MILLIS] += 1
    later = len(instants) - sum(parts)
    more = f" {later} {'waits' if later == 1 else 'wait'} for more than a minute." if later else ""
    if len(instants) >= MOST_WAITING:
        more = f" Only the next {MOST_WAITING} are counted."
    return Waiting(parts, f"The next one is due in {span(instants[0] - now)}.{more}")
