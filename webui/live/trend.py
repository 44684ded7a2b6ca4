"""Draws the overview's two charts of the last five minutes: attempts per second, and pending jobs.

The input is one `Sample` of the queue's counters for each snapshot. Snapshots are only taken while a page is
open, so the samples come in *stretches*, with gaps between them. Each stretch is drawn by itself.

The output is SVG path data: M moves to a point, L draws a line to one, H and V draw horizontally and
vertically, and z closes the area. y is 0 at the top. `templates/live/overview.html` has a viewBox of `WIDTH` by
`HEIGHT`.
"""

from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import chain, pairwise
from typing import NamedTuple

from webui.live.instants import format_duration

SPAN_MILLIS = 5 * 60_000
GAP_MILLIS = 10_000
"""If two samples are further apart than this, no page was open, and nobody knows what happened when."""
WIDTH = 600
HEIGHT = 100

# Rates are averaged over steps. The chart has about this many, unless they would be shorter than that.
STEPS = 60
MIN_STEP_MILLIS = 3000


@dataclass(frozen=True, slots=True)
class Sample:
    """The queue's running totals of successful and failed attempts at one time, and its pending jobs then."""

    at: int
    done: int
    failed: int
    pending: int


@dataclass(frozen=True, slots=True)
class Trend:
    """The SVG paths and labels for the charts of attempts per second and of pending jobs."""

    # SVG paths; "" if there is nothing to draw.
    done: str
    failed: str
    pending: str
    gaps: str
    # The value at the top of each chart.
    top_rate: int
    top_pending: int
    ticks: tuple[str, str, str]  # the labels of the time axis
    summary: str  # for screen readers


class _Attempts(NamedTuple):
    """The numbers of successful and failed attempts, either in total or per second."""

    done: float
    failed: float


@dataclass(frozen=True, slots=True)
class _Stretch:
    """A series of samples without a gap.

    `rates` has the attempts per second, in equal steps from the first sample to the last.
    """

    samples: list[Sample]
    rates: list[_Attempts]

    @property
    def start_time(self) -> int:
        return self.samples[0].at

    @property
    def end_time(self) -> int:
        return self.samples[-1].at


@dataclass(frozen=True, slots=True)
class _TimeAxis:
    """Maps the `length` milliseconds up to `now` onto the chart's width."""

    now: int
    length: int

    def time_to_x(self, at: int) -> float:
        return WIDTH - (self.now - at) * WIDTH / self.length


def build_trend_charts(samples: Sequence[Sample], now: int) -> Trend | None:
    """Build the charts of attempts and pending jobs, for up to the last five minutes.

    Return None if there is nothing to draw.
    """
    parts = _split_at_gaps([sample for sample in samples if now - SPAN_MILLIS <= sample.at <= now])
    if not parts:
        return None
    first_sample = parts[0][0]
    axis = _TimeAxis(now, length=now - first_sample.at)
    step_millis = max(MIN_STEP_MILLIS, axis.length // STEPS)
    stretches = [_Stretch(part, _compute_attempt_rates(part, step_millis)) for part in parts]

    all_rates = list(chain.from_iterable(stretch.rates for stretch in stretches))
    peak_done = max(rate.done for rate in all_rates)
    peak_failed = max(rate.failed for rate in all_rates)
    peak_pending = max(sample.pending for sample in chain.from_iterable(parts))
    if not (peak_done or peak_failed or peak_pending):
        return None
    top_rate = round_up_axis_max(max(peak_done, peak_failed))
    top_pending = round_up_axis_max(peak_pending)

    done = failed = pending = ""
    for stretch in stretches:
        left = axis.time_to_x(stretch.start_time)
        right = axis.time_to_x(stretch.end_time)
        done += _render_step_curve([rate.done for rate in stretch.rates], top_rate, left, right)
        failed += _render_step_curve([rate.failed for rate in stretch.rates], top_rate, left, right)
        pending += _render_pending_area(stretch, top_pending, axis)
    gaps = _render_gaps(stretches, axis)

    summary = (
        f"The peaks were {peak_done:.1f} done and {peak_failed:.1f} failed attempts per second, "
        f"and {peak_pending:,} pending jobs."
    )
    if gaps:
        summary += " Part of this period wasn't recorded."
    return Trend(
        done=done,
        failed=failed if peak_failed else "",
        pending=pending,
        gaps=gaps,
        top_rate=top_rate,
        top_pending=top_pending,
        ticks=(f"{format_duration(axis.length)} ago", f"{format_duration(axis.length // 2)} ago", "now"),
        summary=summary,
    )


def _split_at_gaps(samples: Sequence[Sample]) -> list[list[Sample]]:
    """Split samples wherever they are more than `GAP_MILLIS` apart, and drop parts of zero duration."""
    parts: list[list[Sample]] = []
    previous: Sample | None = None
    for sample in samples:
        if previous is None or sample.at < previous.at:  # if the clock went back, earlier samples have no place
            parts = [[sample]]
        elif sample.at - previous.at > GAP_MILLIS:
            parts.append([sample])
        else:
            parts[-1].append(sample)
        previous = sample
    return [part for part in parts if part[-1].at > part[0].at]


def _compute_attempt_rates(samples: Sequence[Sample], shortest_step_millis: int) -> list[_Attempts]:
    """Return the attempts per second, in equal steps from the first sample to the last.

    >>> _compute_attempt_rates([Sample(0, 0, 0, 9), Sample(6000, 12, 0, 3)], 3000)
    [_Attempts(done=2.0, failed=0.0), _Attempts(done=2.0, failed=0.0)]
    """
    begin = samples[0].at
    length = samples[-1].at - begin
    steps = max(1, length // shortest_step_millis)
    step_millis = length / steps
    totals = [_interpolate_totals(samples, begin + step_millis * step) for step in range(steps + 1)]
    return [
        _Attempts(
            (end.done - start.done) * 1000 / step_millis, (end.failed - start.failed) * 1000 / step_millis
        )
        for start, end in pairwise(totals)
    ]


def _interpolate_totals(samples: Sequence[Sample], at: float) -> _Attempts:
    """Return the total successful and failed attempts at the time `at`, interpolated between samples.

    `at` must not be before the first sample.
    """
    index = bisect_right(samples, at, key=lambda sample: sample.at)
    earlier = samples[index - 1]
    if index == len(samples):
        return _Attempts(earlier.done, earlier.failed)
    later = samples[index]
    fraction = (at - earlier.at) / (later.at - earlier.at)
    return _Attempts(
        done=earlier.done + (later.done - earlier.done) * fraction,
        failed=earlier.failed + (later.failed - earlier.failed) * fraction,
    )


def round_up_axis_max(highest: float) -> int:
    """Round a chart's highest value up, so that the axis maximum and its half are round numbers.

    >>> round_up_axis_max(0), round_up_axis_max(3.8), round_up_axis_max(191), round_up_axis_max(601)
    (2, 4, 200, 1000)
    """
    unit = 1
    while 10 * unit < highest:
        unit *= 10
    return next(digit * unit for digit in (2, 4, 6, 10) if digit * unit >= highest)


def _render_step_curve(values: Sequence[float], top: int, left: float, right: float) -> str:
    """Return the SVG path of the area below a step curve, whose values share the width from left to right."""
    width = (right - left) / len(values)
    stairs = (
        f"V{_format_y_coordinate(value, top)}H{left + number * width:.0f}"
        for number, value in enumerate(values, 1)
    )
    return f"M{left:.0f} {HEIGHT}{''.join(stairs)}V{HEIGHT}z"


def _render_pending_area(stretch: _Stretch, top: int, axis: _TimeAxis) -> str:
    """Return the SVG path of the area below the curve of pending jobs, for one series of samples."""
    points = "".join(
        f"L{axis.time_to_x(sample.at):.0f} {_format_y_coordinate(sample.pending, top)}"
        for sample in stretch.samples
    )
    return f"M{axis.time_to_x(stretch.start_time):.0f} {HEIGHT}{points}V{HEIGHT}z"


def _render_gaps(stretches: Sequence[_Stretch], axis: _TimeAxis) -> str:
    """Return the SVG path of the rectangles that cover the periods without samples."""
    gap_ends = [stretch.start_time for stretch in stretches[1:]] + [axis.now]
    path = ""
    for stretch, gap_end in zip(stretches, gap_ends, strict=True):
        left = axis.time_to_x(stretch.end_time)
        right = axis.time_to_x(gap_end)
        if left < right:
            path += f"M{left:.0f} 0H{right:.0f}V{HEIGHT}H{left:.0f}z"
    return path


def _format_y_coordinate(value: float, top: int) -> str:
    return f"{HEIGHT - value * HEIGHT / top:.1f}"
