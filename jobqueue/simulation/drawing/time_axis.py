"""Draws rows of lanes on a linear time axis. Stories, lessons and downloads all use this one renderer.

Places are percentages and letters keep their size, so a picture fills any width. Words are laid out once for
each of `WIDTHS`, and the style sheet shows the layout that fits. Looks are classes, because the board's
content security policy forbids inline styles.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence

from jobqueue.simulation.drawing import signs
from jobqueue.simulation.drawing.labels import NAME_GAP, WIDEST_GUTTER, Labels, Room
from jobqueue.simulation.drawing.rows import (
    BAND,
    RIGHT_MARGIN,
    Flag,
    Lane,
    Line,
    Pin,
    Row,
    Span,
    Words,
    width_of,
)
from jobqueue.simulation.drawing.svg import frame, percent, tag
from jobqueue.simulation.drawing.time_axis_style import STYLE
from jobqueue.simulation.units import brief

__all__ = ["WIDTHS", "Flag", "Lane", "Line", "Pin", "Row", "Span", "TimeAxis", "Words", "width_of"]

WIDTHS = (300, 360, 520, 740, 940, 1120)
"""The picture widths in pixels at which the labels' layout changes, as in the style sheet."""
_NARROW_BELOW = 520
_NO_GUTTER, _SHORT_GUTTER, _WORD_GUTTER = 20, 48, 96  # left of the axis; each has a class in the style sheet
_AXIS_HEIGHT = 22
_TICK_DISTANCE = 58  # the fewest pixels from one round instant to the next


class TimeAxis:
    """One axis, and the rows that are drawn on it.

    Args:
        rows: all of them, so that the axis reaches the end of each.
        end: an instant that it has to reach anyway.
        begin: the instant at its left end.
        ticks: the instants to label, most important first; by default round ones.
    """

    def __init__(self, rows: Sequence[Row], end: int = 0, begin: int = 0, ticks: Sequence[Line] = ()) -> None:
        self._begin = begin
        self._end = max(end, *(row.end for row in rows), begin)
        if self._end == begin:  # nothing has happened, but an axis needs a length
            self._end += 1000
        self._ticks = ticks

        lanes = [lane for row in rows for lane in row.lanes if lane.name]
        self._wide_gutter = _wide_gutter(lanes)
        self._narrow_gutter = _narrow_gutter(lanes, keeps_words=any(row.stretches for row in rows))

    def axis_html(self) -> str:
        """Return the axis for a page that has `STYLE`."""
        return self._html("", self._tick_labels, _AXIS_HEIGHT, {})

    def row_html(self, row: Row, description: str = "") -> str:
        """Return a row for a page that has `STYLE`; `description` is for screen readers."""
        named = {"role": "img", "aria-label": description} if description else {}
        return self._html(self._shapes(row), lambda width: self._labels(row, width), row.height, named)

    def svg(self, row: Row, description: str, width: int, *, standalone: bool) -> str:
        """Return the axis and a row as one SVG of a fixed width; a `standalone` one brings its style sheet."""
        gutter, plot = self._layout(width)
        ticks = "".join(self._tick_labels(width))
        lanes = self._shapes(row) + "".join(self._labels(row, width))
        upper = tag("svg", raw=ticks, cls="tl-plot", x=gutter, y=0, width=plot, height=_AXIS_HEIGHT)
        lower = tag("svg", raw=lanes, cls="tl-plot", x=gutter, y=_AXIS_HEIGHT, width=plot, height=row.height)
        whole = tag("g", raw=upper + lower, cls="tl")
        return frame([whole], width, _AXIS_HEIGHT + row.height, description, STYLE if standalone else "")

    def _html(
        self, shapes: str, labels_at: Callable[[int], Iterable[str]], height: int, named: dict[str, str]
    ) -> str:
        """Return shapes with the labels of every width. A label that several widths share is written once."""
        # For each label's SVG, the widths that show it: the class `tl-0` stands for `WIDTHS[0]`.
        classes_of = defaultdict[str, list[str]](list)
        for number, width in enumerate(WIDTHS):
            for label in dict.fromkeys(labels_at(width)):
                classes_of[label].append(f"tl-{number}")

        groups = defaultdict[str, str](str)
        for label, classes in classes_of.items():
            groups[" ".join(classes)] += label
        inside = shapes + "".join(tag("g", raw=labels, cls=f"tl-some {cls}") for cls, labels in groups.items())

        namespace = "http://www.w3.org/2000/svg"
        plot = tag("svg", raw=inside, cls="tl-plot", xmlns=namespace, width="100%", height=height)
        gutters = f"tl-wide-{self._wide_gutter} tl-narrow-{self._narrow_gutter}"
        padded = tag("div", raw=plot, cls=gutters, **{"aria-hidden": "true"})
        return tag("div", "", raw=padded, cls="tl", **named)

    def _layout(self, width: int) -> tuple[int, int]:
        """Return the widths in pixels of the left gutter and of the plot, for a picture of this width."""
        gutter = self._narrow_gutter if width < _NARROW_BELOW else self._wide_gutter
        return gutter, width - gutter - RIGHT_MARGIN

    def _part(self, at: int) -> float:
        """Return where an instant is, from 0 to 1; one outside of the axis is at its edge."""
        return min(max((at - self._begin) / (self._end - self._begin), 0), 1)

    def _x(self, at: int) -> str:
        return percent(self._part(at))

    # -- words, laid out for one width -------------------------------------------------------------------

    def _labels(self, row: Row, width: int) -> Labels:
        return Labels(row, self._part, *self._layout(width))

    def _tick_labels(self, width: int) -> Iterator[str]:
        gutter, plot = self._layout(width)
        room = Room(-gutter, plot + RIGHT_MARGIN)
        for tick in self._ticks or self._round_ticks(plot):
            words = tick.words[0]
            x = self._part(tick.at) * plot
            needed = width_of(words) + 2
            middle = room.find(needed, x - needed * 0.8, x + needed * 0.8, x)
            if middle is not None:
                yield signs.text(words, f"tl-{tick.look}", percent(middle / plot), 10)
                yield signs.upright(self._x(tick.at), _AXIS_HEIGHT - 4, _AXIS_HEIGHT, "tl-tick")

    def _round_ticks(self, plot: int) -> list[Line]:
        """Return a tick at every multiple of 1, 2, 5, 10, 20, ... ms: the smallest step that leaves room."""
        steps = (digit * 10**power for power in range(19) for digit in (1, 2, 5))
        step = next(step for step in steps if step * plot >= _TICK_DISTANCE * (self._end - self._begin))
        first = self._begin + -self._begin % step  # the first multiple of `step` from the beginning on
        return [Line(at, (brief(at),), "quiet") for at in range(first, self._end + 1, step)]

    # -- shapes, which are the same at every width -------------------------------------------------------

    def _shapes(self, row: Row) -> str:
        # The backgrounds reach far past both margins; the picture's box cuts them off.
        parts = [tag("rect", cls="tl-queue", x=-200, width=4000, height=row.y(row.bottom))]
        parts += [self._rect(outage, "tl-outage", 0, row.y(row.bottom)) for outage in row.outages]
        parts += [self._bracket(row, flag) for flag in row.flags]  # behind the bars, so it crosses no word
        if row.height > row.bottom:
            top, height = row.y(row.bottom), row.y(row.height - row.bottom)
            parts.append(tag("rect", cls="tl-outside", x=-200, y=top, width=4000, height=height))

        for lane, y in row.middles():
            parts += [self._span(row, lane, span, y) for span in lane.spans]
        parts += [self._rule(row, line) for line in row.lines]
        return "".join(parts)

    def _rule(self, row: Row, line: Line) -> str:
        """Return a vertical line, from the strip that has its words down through the queue's lanes."""
        top = row.top
        if line.guess is not None:
            top = row.guess_top + 4
        elif line.words:
            top = row.band_top + 4
        rule = signs.upright(self._x(line.at), row.y(top), row.y(row.bottom), f"tl-rule tl-{line.look}")
        return signs.for_guess(line, rule)

    def _bracket(self, row: Row, flag: Flag) -> str:
        left, right = self._x(flag.start), self._x(flag.end)
        middle = row.band_top + BAND / 2 + 1
        # Its sides end at the wait that it measures, if a lane has that marked.
        measured = Span("marked", flag.start, flag.end)
        depth = next((y for lane, y in row.middles() if measured in lane.spans), row.bottom)
        top, y, bottom = row.y(middle - 6), row.y(middle), row.y(depth)
        sides = [signs.upright(x, top, bottom, "tl-rule tl-mark") for x in (left, right)]
        return "".join(sides) + tag("line", cls="tl-line tl-mark", x1=left, x2=right, y1=y, y2=y)

    def _span(self, row: Row, lane: Lane, span: Span, middle: float) -> str:
        if span.is_line:
            left, right, y = self._x(span.start), self._x(span.end), row.y(middle)
            return tag("line", cls=f"tl-line tl-{span.look}", y1=y, y2=y, x1=left, x2=right)
        height = row.height_of(lane) - max(2, row.height_of(lane) // 5)
        return self._rect(span, f"tl-bar tl-{span.look}", row.y(middle - height / 2), row.y(height))

    def _rect(self, span: Span, cls: str, y: float | str, height: float | str) -> str:
        width = percent(max(0.001, self._part(span.end) - self._part(span.start)))
        title = tag("title", span.title) if span.title else ""
        return tag("rect", raw=title, cls=cls, x=self._x(span.start), y=y, width=width, height=height, rx=4)


def _is_short(name: str) -> bool:
    return width_of(name) <= _SHORT_GUTTER - NAME_GAP


def _wide_gutter(named: Sequence[Lane]) -> int:
    """Return the room for the lanes' names in a wide picture, which shows their longest wordings."""
    if not named:
        return _NO_GUTTER
    return _SHORT_GUTTER if all(_is_short(lane.name[0]) for lane in named) else WIDEST_GUTTER


def _narrow_gutter(named: Sequence[Lane], *, keeps_words: bool) -> int:
    """Return the room for the lanes' names in a narrow picture: for short ones, unless it `keeps_words`."""
    shortest = [lane.name[-1] for lane in named if not lane.is_outside and lane.name[-1]]
    if keeps_words and not all(_is_short(name) for name in shortest):
        return _WORD_GUTTER
    return _SHORT_GUTTER if any(_is_short(name) for name in shortest) else _NO_GUTTER
