"""Shows how many attempts there are in a story's last picture, where their bars are too thin to count.

Forty thumbnails of 10 ms beside a film of 30 s would be one smudge. So a series of such attempts gets a badge
with its count, and if they are too short even for that, a pile of squares replaces their bars. `whole_run.py`
calls this last, for pictures whose lanes are workers, bands or tenants.

A `Bar` is one attempt. A *lane* is one horizontal track of the picture, with `spans` (its bars and lines) and
`pins` (markers at one instant). A *look* names a color, and a *sliver* is a bar too thin to see well. The
*answer* is the number that the story's question asks for, and the attempts that it counts are colored.
"""

from collections.abc import Collection
from itertools import groupby
from typing import NamedTuple

from jobqueue.display.timelines.rows import AFTER, Pin, PinLook
from jobqueue.display.timelines.timeline import Bar
from webui.stories.animation.story_row import StoryRow

_MAX_BARS_PER_RUN = 1000
"""Attempts become a pile if more than this many of their average length would fit into the whole run."""


class _SeriesKey(NamedTuple):
    """The properties that consecutive attempts must share to be counted as one series."""

    job_type: str
    is_coloured: bool
    is_sliver: bool


def add_piles(story: StoryRow, coloured: Collection[Bar]) -> None:
    """Label each series of attempts with its length if its bars are too thin to count in the timeline.

    `coloured` has the attempts that are highlighted because there was no room to number them. Their series are
    labeled too.
    """
    job_types = {job.job_id: job.type for job in story.timeline.jobs}

    def build_series_key(bar: Bar) -> _SeriesKey:
        return _SeriesKey(job_types[bar.job_id], is_coloured=bar in coloured, is_sliver=story.is_sliver(bar))

    for series, bars in groupby(story.timeline.bars, build_series_key):
        _show_attempt_count(story, series, list(bars))


def _show_attempt_count(story: StoryRow, series: _SeriesKey, bars: list[Bar]) -> None:
    """Show how many attempts a series has, as a pile of squares or as a badge on its bars.

    A pile replaces bars that are far too short to draw. A series that needs no count is left unchanged.
    """
    lane = story.lane_by_bar[bars[0]]
    start = bars[0].start
    end = story.end_of(bars[-1])
    look: PinLook = "mark" if series.is_coloured else "run"
    count = f"\N{MULTIPLICATION SIGN}{len(bars)}"

    average_millis = (end - start) / len(bars)
    if average_millis < story.timeline.now / _MAX_BARS_PER_RUN:
        lane.pins.append(Pin(start, look, words=(count,), side=AFTER, pile=len(bars)))
        replaced = {bar.start for bar in bars}
        lane.spans = [span for span in lane.spans if span.is_line or span.start not in replaced]
    elif series.is_coloured or (series.is_sliver and len(bars) > 1):
        lane.pins.append(Pin((start + end) // 2, look, sign=count))
