"""The bar charts of a simulation: each band's share of deliveries, and the age of the oldest ready job.

The panel "Shares and ages" shows them (`drawers.py`), and `files.py` offers each as a file.

A *band* is a class of priorities. Under fair scheduling each has a promised share of the deliveries.
Without it, `stats.promised_share` is empty.
"""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from jobqueue import EventKind, Stats
from jobqueue.display.charts.bar_chart import BarChart, Row
from jobqueue.display.units import seconds
from jobqueue.model import BANDS
from webui.stories.boards import Board


class Chart(NamedTuple):
    """A drawn chart."""

    title: str
    svg: str


def build_charts(board: Board, *, standalone: bool = False) -> list[Chart]:
    """Return the charts that apply to a simulation at its displayed step.

    With `standalone`, each SVG brings its own style sheet, so that it works as a file.
    """
    stats = board.queue.stats()
    events = board.story.events(board.position)
    submitted = [event.detail for event in events if event.kind is EventKind.SUBMITTED]
    priorities = {job["priority"] for job in submitted}
    tenants = sorted({job["tenant"] for job in submitted})

    charts = []
    if stats.promised_share:
        charts.append(_build_share_chart(stats, standalone=standalone))
    if stats.promised_share or len(priorities) > 1:
        charts.append(_build_age_chart("band", BANDS, stats.oldest_ready_millis_by_band, standalone=standalone))
    if len(tenants) > 1:
        charts.append(
            _build_age_chart("tenant", tenants, stats.oldest_ready_millis_by_tenant, standalone=standalone)
        )
    return charts


def _build_share_chart(stats: Stats, *, standalone: bool) -> Chart:
    rows = []
    for band, target in stats.promised_share.items():
        actual = stats.actual_share.get(band, 0)
        rows.append(Row(band, value=actual, words=f"{actual:.0%}, target {target:.0%}", promised=target))
    svg = BarChart("Share of deliveries", rows, most=1, standalone=standalone).svg()
    return Chart("Share of deliveries vs. target", svg)


def _build_age_chart(
    grouping: str, names: Iterable[str], ages: Mapping[str, int], *, standalone: bool
) -> Chart:
    """Draw a bar chart of the oldest ready job's age, for each band or tenant in `names`.

    `ages` has the milliseconds for each name that has a ready job.
    """
    title = f"Oldest ready job, by {grouping}"
    rows = [Row(name, ages.get(name, 0), seconds(ages.get(name, 0))) for name in names]
    return Chart(title, BarChart(title, rows, standalone=standalone).svg())
