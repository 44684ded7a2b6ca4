"""Draws a story's answer on a time axis: one run alone, or a row for each value (stop) of the story's knob."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache

from jobqueue.simulation.animation.whole_run import MarkedRun, runs_of
from jobqueue.simulation.drawing.time_axis import TimeAxis


@dataclass(frozen=True, slots=True)
class DrawnRun:
    """One queue's run: its label, the `total` beside it unless a flag says the answer, and the row's HTML."""

    label: str
    total: str
    html: str


@dataclass(frozen=True, slots=True)
class DrawnStop:
    """The rows for one value of the knob. `axis` is HTML; empty if they share the previous axis."""

    axis: str
    runs: tuple[DrawnRun, ...]


@cache
def drawn_alone(name: str) -> DrawnStop:
    """Draw one scenario large, on an axis of its own."""
    runs = runs_of(name)
    axis = TimeAxis([run.row for run in runs])
    return DrawnStop(axis.axis_html(), _drawn(axis, runs))


@cache
def drawn_stops(names: tuple[str, ...], *, is_shared: bool) -> tuple[DrawnStop, ...]:
    """Draw several scenarios to be compared; all on the same axis if `is_shared`."""
    stops = [runs_of(name, len(names)) for name in names]
    shared = TimeAxis([run.row for runs in stops for run in runs])

    drawn: list[DrawnStop] = []
    for runs in stops:
        axis = shared if is_shared else TimeAxis([run.row for run in runs])
        ticks = "" if is_shared and drawn else axis.axis_html()
        drawn.append(DrawnStop(ticks, _drawn(axis, runs)))
    return tuple(drawn)


def _drawn(axis: TimeAxis, runs: Sequence[MarkedRun]) -> tuple[DrawnRun, ...]:
    return tuple(
        DrawnRun(run.label, "" if run.row.flags else run.words, axis.row_html(run.row, run.description))
        for run in runs
    )
