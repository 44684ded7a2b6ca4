"""Draws a timeline as a picture with a description for screen readers, for lessons and downloads.

    TimelinePicture(world.timeline()).html()

`lanes.py` and `outside_lane.py` turn the timeline into lanes, and `time_axis.py` draws them.

A `Timeline` has a *bar* for each attempt at a job, and *marks* for single events, such as a rejected report. A
*lane* is one horizontal track of the picture. An *outside* lane shows what the queue can't see, such as the
emails that really went out. A *cap* is a colored label on a job's bars, and a *flag* is a label above the
lanes.
"""

from collections.abc import Mapping

from jobqueue.display.svg import tag
from jobqueue.display.timelines.lanes import bar_words, job_lanes, worker_lanes
from jobqueue.display.timelines.outside_lane import outside_lanes
from jobqueue.display.timelines.rows import Row
from jobqueue.display.timelines.time_axis import TimeAxis
from jobqueue.display.timelines.time_axis_style import STYLE
from jobqueue.display.timelines.timeline import Cap, Timeline
from jobqueue.display.units import seconds

_REPORT_VERBS = {"refused": "is rejected", "believed": "is accepted"}
"""The kinds of `Mark` that the description mentions, with their verbs. "believed" is a zombie's report."""
_MAX_JOB_LANES = 6


class TimelinePicture:
    """Draws one timeline as SVG or HTML.

    Each job gets a lane. If there are `caps` or many jobs, each worker gets a lane instead.

    Args:
        timeline: what to draw.
        standalone: include a style sheet and a background, as a separate file needs.
        width: the width of `svg`; `html` fills any width.
        caps: each job's band or tenant label and its color, by job id.
    """

    def __init__(
        self,
        timeline: Timeline,
        *,
        standalone: bool = False,
        width: int = 920,
        caps: Mapping[str, Cap] | None = None,
    ) -> None:
        self._timeline = timeline
        self._standalone = standalone
        self._width = width
        self._caps = caps or {}

    def svg(self) -> str:
        """Render the timeline as a single SVG of a fixed width."""
        axis, row = self._build_axis_and_row()
        return axis.svg(row, self.summary(), self._width, standalone=self._standalone)

    def html(self) -> str:
        """Render the timeline as HTML with its own style sheet, for a notebook."""
        axis, row = self._build_axis_and_row()
        inside = tag("style", raw=STYLE) + axis.axis_html() + axis.row_html(row, self.summary())
        return tag("div", raw=inside, cls="tl-alone")

    _repr_html_ = html  # what Jupyter calls to show an object

    def summary(self) -> str:
        """Describe the timeline's attempts and zombies' reports for screen readers."""
        timeline = self._timeline
        parts = [bar_words(bar) for bar in timeline.bars] or ["no job has been delivered yet"]
        reports = [mark for mark in timeline.marks if mark.kind in _REPORT_VERBS]
        parts += [f"{mark.worker} {_REPORT_VERBS[mark.kind]} at {seconds(mark.at)}" for mark in reports]

        if timeline.begin == 0 and timeline.end >= timeline.now:
            period = f"until {seconds(timeline.now)}"
        else:
            period = f"from {seconds(timeline.begin)} to {seconds(timeline.end)}"
        return f"Timeline {period}: {'; '.join(parts)}"

    def _build_axis_and_row(self) -> tuple[TimeAxis, Row]:
        timeline = self._timeline
        outside = outside_lanes(timeline)
        if not self._caps and 0 < len(timeline.jobs) <= _MAX_JOB_LANES:
            lanes = list(job_lanes(timeline, timeline.jobs, has_tokens=True).values())
            if len(lanes) == 1 and outside:
                lanes[0].name = ("queue knows",)  # in contrast to the outside lane, "really happens"
        else:
            lanes = list(worker_lanes(timeline, self._caps).values())
        row = Row([*lanes, *outside])
        return TimeAxis([row], timeline.end, timeline.begin), row
