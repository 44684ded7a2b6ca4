"""Draws a timeline as a picture with a description for screen readers, for lessons and downloads.

    TimelinePicture(world.timeline()).html()

`lanes.py` and `outside_lane.py` turn the timeline into lanes, and `time_axis.py` draws them.

A `Timeline` has a *bar* for each attempt at a job, and *marks* for single events, such as a rejected report. A
*lane* is one horizontal track of the picture. An *outside* lane shows what the queue can't see, such as the
emails that really went out. A *cap* is a colored label on a job's bars, and a *flag* is a label above the
lanes.
"""

from collections.abc import Mapping, Sequence

from jobqueue.simulation.drawing.lanes import bar_words, job_lanes, worker_lanes
from jobqueue.simulation.drawing.outside_lane import outside_lanes
from jobqueue.simulation.drawing.rows import Flag, Row
from jobqueue.simulation.drawing.svg import tag
from jobqueue.simulation.drawing.time_axis import TimeAxis
from jobqueue.simulation.drawing.time_axis_style import STYLE
from jobqueue.simulation.timeline import Cap, Timeline, Wait
from jobqueue.simulation.units import seconds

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
        waits: periods in which jobs waited; the longest gets a bracket.
        flags: further marks.
    """

    def __init__(
        self,
        timeline: Timeline,
        *,
        standalone: bool = False,
        width: int = 920,
        caps: Mapping[str, Cap] | None = None,
        waits: Sequence[Wait] = (),
        flags: Sequence[Flag] = (),
    ) -> None:
        self._timeline = timeline
        self._standalone = standalone
        self._width = width
        self._caps = caps or {}
        self._waits = waits
        self._flags = flags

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
        """Describe the timeline's attempts, zombies' reports and waiting periods for screen readers."""
        timeline = self._timeline
        parts = [bar_words(bar) for bar in timeline.bars] or ["no job has been delivered yet"]
        reports = [mark for mark in timeline.marks if mark.kind in _REPORT_VERBS]
        parts += [f"{mark.worker} {_REPORT_VERBS[mark.kind]} at {seconds(mark.at)}" for mark in reports]
        parts += [self.wait_words(wait) for wait in self._waits]

        if timeline.begin == 0 and timeline.end >= timeline.now:
            period = f"until {seconds(timeline.now)}"
        else:
            period = f"from {seconds(timeline.begin)} to {seconds(timeline.end)}"
        return f"Timeline {period}: {'; '.join(parts)}"

    def wait_words(self, wait: Wait) -> str:
        """Return a phrase that says how long a job waited, or that it's still waiting."""
        who = wait.job_id
        if cap := self._caps.get(wait.job_id):
            who += f" ({cap.word})"
        verb = "is still waiting after" if wait.end is None else "waits"
        return f"{who} {verb} {seconds(self._measure_wait_millis(wait))}"

    def _measure_wait_millis(self, wait: Wait) -> int:
        end = self._timeline.now if wait.end is None else wait.end
        return end - wait.start

    def _build_axis_and_row(self) -> tuple[TimeAxis, Row]:
        timeline = self._timeline
        outside = outside_lanes(timeline)
        if not self._caps and 0 < len(timeline.jobs) <= _MAX_JOB_LANES:
            lanes = list(job_lanes(timeline, timeline.jobs, has_tokens=True).values())
            if len(lanes) == 1 and outside:
                lanes[0].name = ("queue knows",)  # in contrast to the outside lane, "really happens"
        else:
            lanes = list(worker_lanes(timeline, self._caps).values())
        row = Row([*lanes, *outside], flags=list(self._flags))

        if self._waits:
            longest = max(
                reversed(self._waits), key=self._measure_wait_millis
            )  # the last, if several are as long
            length = self._measure_wait_millis(longest)
            # The long wording comes first, and the short one is used if that doesn't fit.
            words = (self.wait_words(longest), f"waits {seconds(length)}")
            row.flags.append(Flag(longest.start, longest.start + length, words))
        return TimeAxis([row], timeline.end, timeline.begin), row
