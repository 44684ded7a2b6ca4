"""A run's backlog, attempts and waits as curves over time, for the load lab's page and for its lesson.

The load lab simulates a busy queue for `SECONDS` seconds. A `LoadRun` has a sample for each second, from 0 on.
`run.rate` says how fast one of the samples' counts grows, per second.
"""

from collections.abc import Sequence

from jobqueue.display.charts import plot
from jobqueue.simulation.load.run import LoadRun
from jobqueue.simulation.load.settings import SECONDS

Curves = dict[str, Sequence[float]]
"""A number for each second, by the curve's look (a class of `charts/plot_style.py`), from back to front."""

_SMOOTHING_SECONDS = 2


def backlog(run: LoadRun) -> Curves:
    """Return the curve of how many jobs are waiting at each second of a run."""
    return {"plain": [sample.backlog for sample in run.samples]}


def attempts(run: LoadRun) -> Curves:
    """Return the curves of successful and failed attempts per second, for a stacked chart."""
    useful, total = [], []
    for second in range(SECONDS + 1):
        until = max(1, second)  # at 0 s there is no rate yet
        useful.append(run.rate("done", until, _SMOOTHING_SECONDS))
        total.append(useful[-1] + run.rate("wasted", until, _SMOOTHING_SECONDS))
    # The useful attempts are drawn over the total, so the part of it that still shows is the wasted ones.
    return {"wasted": total, "good": useful}


def waits(run: LoadRun) -> Curves:
    """Return the curves of the 99th percentile and the median of the jobs' waiting time, in seconds."""
    return {
        "slowest": [sample.slowest_wait_millis / 1000 for sample in run.samples],
        "typical": [sample.typical_wait_millis / 1000 for sample in run.samples],
    }


def draw(run: LoadRun, curves: Curves, summary: str, *, unit: str = "", full: int = 0, front: str = "") -> str:
    """Return curves as HTML, with the run's outage shaded.

    Args:
        run: the run that they belong to.
        curves: what to draw.
        summary: what they show, for screen readers.
        unit: what follows each number of the scale.
        full: the scale reaches at least this high, so that runs can be compared.
        front: SVG to draw over the curves.
    """
    highest = max(max(numbers) for numbers in curves.values())
    top = plot.round_top(max(full, highest))
    marks = [plot.curve(numbers, top, look) for look, numbers in curves.items()]
    if outage := run.settings.outage:
        shade = plot.shade(_to_fraction_of_run(outage.start), _to_fraction_of_run(outage.stop))
        marks.insert(0, shade)  # behind the curves
    return plot.plot([*marks, front], top, lambda number: f"{number:,}{unit}", summary)


def time_axis(run: LoadRun) -> str:
    """Return the HTML for the time axis below the charts, with a label for the outage, if any."""
    html = plot.axis(plot.label(f"{second} s", second / SECONDS) for second in range(0, SECONDS + 1, 30))
    if outage := run.settings.outage:
        middle = (outage.start + outage.stop) / 2
        html += plot.axis([plot.label("bank down", _to_fraction_of_run(middle))])
    return html


def _to_fraction_of_run(millis: float) -> float:
    """Convert an instant to a fraction of the run's length, from 0 to 1."""
    return millis / 1000 / SECONDS
