"""Derives a queue's last five minutes from the differences between snapshots, as a news feed and charts.

A durable queue keeps counters, not events. So a line of the feed usually gives a count. It names a job only if
a snapshot saw that job running, and few jobs have ended since.

`snapshots.py` passes each new snapshot to `Recent`. `presenters.py` calls `trend_of` for the charts, and
`waiting_of` for the scheduled jobs. A stretch is a series of samples without a gap.
"""

from bisect import bisect_right
from collections import Counter, deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from itertools import chain, pairwise
from typing import NamedTuple, TypeVar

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
MOST_WAITING = 1000
WAITING_MILLIS = 60_000
WAITING_PARTS = 12


class Tally(NamedTuple):
    """Successful and failed attempts: as counts, or per second."""

    done: float
    failed: float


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


class _Ended(NamedTuple):
    """A lease that has ended since the last snapshot: the job as it was then, and its attempt."""

    job: JobView
    attempt: Attempt


class Recent:
    """Keeps a queue's recent samples and activity feed, and drops the oldest entries.

    Args:
        history: returns a job's attempts; an empty list if there is no such job any more.
    """

    def __init__(self, history: Callable[[str], Sequence[Attempt]]) -> None:
        self._history = history
        self._running: dict[str, JobView] = {}  # the previous snapshot's running jobs, by id
        self._lost: dict[str, JobView] = {}  # jobs whose lease expired, until a later attempt is found
        self._bands: deque[str] = deque(maxlen=MOST_SAMPLED)  # the band of each lease that was seen
        # The previous snapshot's counts of dead letters, and of attempts started.
        self._dead = 0
        self._started = 0
        # Who took a job over, by the worker that lost it and the job's id.
        self.successors: dict[tuple[str, str], str] = {}
        self.samples: deque[Sample] = deque()  # oldest first
        self.lines: deque[Line] = deque(maxlen=MOST_LINES)  # newest first

    def note(self, stats: Stats, running: Sequence[JobView]) -> list[tuple[str, str]]:
        """Record the next snapshot. Return (worker id, job id) for each lease found to have expired."""
        previous = self.samples[-1] if self.samples else None
        sample = self._add_sample(stats)
        dead = stats.by_status.get(JobStatus.DEAD, 0)
        running_by_id = {job.id: job for job in running}

        ended = []
        if previous is not None:
            # Only failures are looked up, so a busy queue's many successes cost no query each.
            if sample.failed > previous.failed:
                ended = self._ended_leases(running_by_id, stats.at)
            self._report_attempts(stats.at, sample.done - previous.done, sample.failed - previous.failed, ended)
            self._report_dead(stats.at, dead - self._dead)

        expired = [job for job, attempt in ended if attempt.outcome == Outcome.EXPIRED]
        self._lost |= {job.id: job for job in expired}
        if expired or stats.attempts_started != self._started:  # otherwise there can be no new takeover
            self._report_takeovers(stats.at, running_by_id)

        self._bands.extend(band_of(job.priority) for job in running if not _has_same_lease(job, self._running))
        self._running = running_by_id
        self._dead = dead
        self._started = stats.attempts_started
        self._lost = _newest(self._lost)
        self.successors = _newest(self.successors)
        return [(job.worker_id or "", job.id) for job in expired]

    def leases_by_band(self) -> Counter[str]:
        """Return how many of the latest leases that a snapshot saw were in each band."""
        return Counter(self._bands)

    def _add_sample(self, stats: Stats) -> Sample:
        sample = Sample(
            at=stats.at,
            done=stats.attempts_succeeded,
            failed=stats.attempts_failed + stats.attempts_expired,
            pending=stats.by_status.get(JobStatus.PENDING, 0),
        )
        self.samples.append(sample)
        # The last sample from before the five minutes stays.
        while len(self.samples) > 1 and self.samples[1].at <= stats.at - SPAN_MILLIS:
            self.samples.popleft()
        return sample

    def _ended_leases(self, running: Mapping[str, JobView], at: int) -> list[_Ended]:
        """Look up the attempts whose leases ended since the last snapshot; of many, only the overdue ones."""
        gone = [job for job in self._running.values() if not _has_same_lease(job, running)]
        if len(gone) > MOST_NAMED:
            gone = [job for job in gone if (job.lease_until or 0) <= at]

        ended = []
        for job in gone:
            by_generation = {attempt.generation: attempt for attempt in self._history(job.id)}
            if job.generation in by_generation:
                ended.append(_Ended(job, by_generation[job.generation]))
        return ended

    def _report_attempts(self, at: int, done: int, failed: int, ended: Sequence[_Ended]) -> None:
        """Give the first few failures a line each, and count all other attempts in a tally."""
        failures = [lease for lease in ended if lease.attempt.outcome in {Outcome.FAILED, Outcome.EXPIRED}]
        named = failures[:MOST_NAMED]
        self._report_tally(at, done, failed - len(named))
        for job, attempt in named:
            if attempt.outcome == Outcome.EXPIRED:
                line = Line(at, "ghost", f"{job.worker_id}'s lease on {job.id} expired", job.id)
            else:
                error = attempt.error or "no error given"
                line = Line(at, "run", f"{job.id} failed on {job.worker_id}: {error[:SHOWN_ERROR]}", job.id)
            self.lines.appendleft(line)

    def _report_tally(self, at: int, done: int, failed: int) -> None:
        """Add done and failed attempts to the feed's newest line if it is a tally, else start a new tally."""
        if done <= 0 and failed <= 0:
            return
        if self.lines and self.lines[0].tally is not None:
            done_before, failed_before = self.lines[0].tally
            done += done_before
            failed += failed_before
            self.lines.popleft()
        words = [f"{count:,} {what}" for count, what in ((done, "done"), (failed, "failed")) if count > 0]
        self.lines.appendleft(Line(at, "ok" if done > 0 else "run", ", ".join(words), tally=(done, failed)))

    def _report_dead(self, at: int, count: int) -> None:
        if count > 0:
            what = "job became a dead letter" if count == 1 else "jobs became dead letters"
            self.lines.appendleft(Line(at, "dead", f"{count:,} {what}"))

    def _report_takeovers(self, at: int, running: Mapping[str, JobView]) -> None:
        """Add a feed line for each expired job that has been leased again.

        A short job can run between two snapshots, so the history of the newest is queried in any case.
        """
        newest = list(self._lost)[-MOST_NAMED:]
        to_look_up = [job for job in self._lost.values() if job.id in running or job.id in newest]
        for lost in to_look_up:
            later = [attempt for attempt in self._history(lost.id) if attempt.generation > lost.generation]
            if later:
                successor = later[0].worker_id
                del self._lost[lost.id]
                self.successors[lost.worker_id or "", lost.id] = successor
                text = f"{successor} took over {lost.id} from {lost.worker_id}"
                self.lines.appendleft(Line(at, "run", text, lost.id))


def _has_same_lease(job: JobView, running: Mapping[str, JobView]) -> bool:
    """Return whether another snapshot's running jobs have this job with the same lease."""
    return job.id in running and running[job.id].generation == job.generation


_Key = TypeVar("_Key")
_Value = TypeVar("_Value")


def _newest(entries: dict[_Key, _Value]) -> dict[_Key, _Value]:
    return dict(list(entries.items())[-MOST_LINES:])


def rates(samples: Sequence[Sample], begin: int, now: int, steps: int) -> list[Tally]:
    """Return successes and failures per second, for equal steps from `begin` to `now`.

    >>> rates([Sample(0, 0, 0, 9), Sample(6000, 12, 0, 3)], 0, 6000, 2)
    [Tally(done=2.0, failed=0.0), Tally(done=2.0, failed=0.0)]
    """
    step_millis = (now - begin) / steps
    totals = [_counts_at(samples, begin + step_millis * step) for step in range(steps + 1)]
    return [
        Tally((end.done - start.done) * 1000 / step_millis, (end.failed - start.failed) * 1000 / step_millis)
        for start, end in pairwise(totals)
    ]


def _counts_at(samples: Sequence[Sample], at: float) -> Tally:
    """Return the totals of successes and failures at a time, interpolated linearly between samples."""
    place = bisect_right(samples, at, key=lambda sample: sample.at)
    later = samples[min(place, len(samples) - 1)]
    earlier = samples[max(place - 1, 0)]
    part = (at - earlier.at) / (later.at - earlier.at) if later.at > earlier.at else 0.0
    part = min(1.0, max(0.0, part))
    return Tally(
        done=earlier.done + (later.done - earlier.done) * part,
        failed=earlier.failed + (later.failed - earlier.failed) * part,
    )


STEPS = 60
SHORTEST_STEP_MILLIS = 3000
GAP_MILLIS = 10_000
"""If two samples are further apart than this, no page was open, and nobody knows what happened when."""
WIDTH = 600
HEIGHT = 100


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

    rates_by_stretch = []
    for stretch in stretches:
        begin = stretch[0].at
        end = stretch[-1].at
        rates_by_stretch.append(rates(stretch, begin, end, steps=max(1, (end - begin) // step_millis)))

    most_done = max(rate.done for rate in chain.from_iterable(rates_by_stretch))
    most_failed = max(rate.failed for rate in chain.from_iterable(rates_by_stretch))
    most_pending = max(sample.pending for sample in chain.from_iterable(stretches))
    if not (most_done or most_failed or most_pending):
        return None
    top_rate = round_top(max(most_done, most_failed))
    top_pending = round_top(most_pending)

    def x(sample: Sample) -> float:
        return WIDTH - (now - sample.at) * WIDTH / length

    # The SVG paths. Each stretch is followed by a gap, up to the next stretch or the chart's edge.
    done = failed = pending = gaps = ""
    gap_ends = [*(x(stretch[0]) for stretch in stretches[1:]), WIDTH]
    for stretch, its_rates, gap_end in zip(stretches, rates_by_stretch, gap_ends, strict=True):
        left = x(stretch[0])
        right = x(stretch[-1])
        done += _stairs([rate.done for rate in its_rates], top_rate, left, right)
        failed += _stairs([rate.failed for rate in its_rates], top_rate, left, right)
        points = "".join(f"L{x(sample):.0f} {_y(sample.pending, top_pending)}" for sample in stretch)
        pending += f"M{left:.0f} {HEIGHT}{points}V{HEIGHT}z"
        if right < gap_end:
            gaps += f"M{right:.0f} 0H{gap_end:.0f}V{HEIGHT}H{right:.0f}z"

    words = (
        f"At most {most_done:.1f} done and {most_failed:.1f} failed per second, and {most_pending:,} pending."
    )
    if gaps:
        words += " Part of the time is not recorded."
    return Trend(
        done=done,
        failed=failed if most_failed else "",
        top_rate=top_rate,
        pending=pending,
        top_pending=top_pending,
        ticks=(f"{span(length)} ago", f"{span(length // 2)} ago", "now"),
        words=words,
        gaps=gaps,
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
    """Return the SVG path of the area below a step curve, whose values share the width from left to right."""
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

    words = f"The next one is due in {span(instants[0] - now)}."
    if len(instants) >= MOST_WAITING:
        words += f" Only the next {MOST_WAITING} are counted."
    elif later:
        verb = "waits" if later == 1 else "wait"
        words += f" {later} {verb} for more than a minute."
    return Waiting(parts, words)
