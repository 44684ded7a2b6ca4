"""Draws the picture on a story's answer card: the whole run on a time axis, as HTML.

A story's *knob* is a setting for which the reader can try other values, and each value is a *stop* with a
scenario of its own. `cards.py` asks for the shown scenario alone, and for all stops below each other. A stop
has one row for each queue that its story shows.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from itertools import chain

from jobqueue.display.timelines.time_axis import TimeAxis
from webui.stories.animation.whole_run import MarkedRun, runs_of


@dataclass(frozen=True, slots=True)
class DrawnRun:
    """One queue's run, rendered as a row of HTML on a time axis."""

    label: str
    total: str  # the run's result in a few words; empty if a flag in the row already says it
    html: str


@dataclass(frozen=True, slots=True)
class DrawnStop:
    """The rendered rows for one value of a story's adjustable setting."""

    axis: str  # the HTML of the axis above them; empty if they share the previous stop's
    runs: tuple[DrawnRun, ...]


@cache
def draw_single_scenario(name: str) -> DrawnStop:
    """Draw one scenario's run at full size, on a time axis of its own."""
    runs = runs_of(name)
    axis = TimeAxis([run.row for run in runs], shortens_lull=True)
    return DrawnStop(axis.axis_html(), _draw_runs_on_time_axis(axis, runs))


@cache
def draw_compared_scenarios(names: tuple[str, ...], *, is_shared: bool) -> tuple[DrawnStop, ...]:
    """Draw the runs of several scenarios for comparison.

    If `is_shared`, they all use the same time axis.
    """
    stops = [runs_of(name, len(names)) for name in names]
    shared = TimeAxis([run.row for run in chain.from_iterable(stops)])

    drawn: list[DrawnStop] = []
    for index, runs in enumerate(stops):
        axis = shared if is_shared else TimeAxis([run.row for run in runs])
        shows_axis = index == 0 or not is_shared
        drawn.append(DrawnStop(axis.axis_html() if shows_axis else "", _draw_runs_on_time_axis(axis, runs)))
    return tuple(drawn)


def _draw_runs_on_time_axis(axis: TimeAxis, runs: Sequence[MarkedRun]) -> tuple[DrawnRun, ...]:
    return tuple(
        DrawnRun(run.label, "" if run.row.flags else run.words, axis.row_html(run.row, run.description))
        for run in runs
    )
