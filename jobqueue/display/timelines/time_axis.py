"""Draws rows of lanes on a time axis, for stories, lessons and downloads alike.

    axis = TimeAxis([row])
    html = axis.axis_html() + axis.row_html(row)

`rows.py` shows what a row is made of. Its bars and lines are drawn here, with positions in percent, so they
fill any width. Letters keep their size, so `labels.py` lays out the texts once for each of `WIDTHS`, and
`time_axis_style.py` shows the layout that fits. All styling is by class, because the board's content security
policy forbids inline styles.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence

from jobqueue.display.svg import frame, percent, tag
from jobqueue.display.timelines import signs
from jobqueue.display.timelines.canvas import Canvas
from jobqueue.display.timelines.labels import NAME_GAP, WIDEST_GUTTER, labels_of
from jobqueue.display.timelines.lull import find_lull
from jobqueue.display.timelines.room import Room
from jobqueue.display.timelines.rows import RIGHT_MARGIN, Flag, Lane, Line, Pin, Row, Span, Words, width_of
from jobqueue.display.timelines.time_axis_style import STYLE
from jobqueue.display.units import brief

__all__ = ["WIDTHS", "Lane", "Line", "Pin", "Row", "Span", "TimeAxis", "Words", "width_of"]

WIDTHS = (300, 360, 520, 740, 940, 1120)
"""The picture widths in pixels for which labels are laid out. `time_axis_style.py` has the same numbers."""
_NARROW_BELOW = 520

# The widths of the *gutter*, which has the lanes' names, left of the axis. Each has a class in the style sheet.
_NO_GUTTER = 20
_SHORT_GUTTER = 48
_WORD_GUTTER = 96

_AXIS_HEIGHT = 22
_MIN_TICK_DISTANCE = 58  # in pixels
_MIN_RECT_WIDTH = 0.001  # as a fraction of the axis, so that even an instant can be seen


class TimeAxis:
    """Renders a time axis and the timeline rows that share it.

    Args:
        rows: all rows that will be drawn, so that the axis reaches the end of each.
        end: an instant that the axis must reach, even if the rows end earlier.
        begin: the instant at its left end.
        ticks: the instants to label, most important first; by default round ones.
        shortens_lull: whether to compress a long idle period, with a note on the axis.
    """

    def __init__(
        self,
        rows: Sequence[Row],
        end: int = 0,
        begin: int = 0,
        ticks: Sequence[Line] = (),
        *,
        shortens_lull: bool = False,
    ) -> None:
        self._begin = begin
        self._end = max(end, *(row.end for row in rows), begin)
        if self._end == begin:  # nothing has happened, but an axis needs a length
            self._end += 1000
        self._ticks = ticks
        self._lull = find_lull(rows, self._begin, self._end) if shortens_lull else None

        lanes = [lane for row in rows for lane in row.lanes if lane.name]
        self._wide_gutter = _choose_margin_for_wide_layout(lanes)
        self._narrow_gutter = _choose_margin_for_narrow_layout(
            lanes, keeps_words=any(row.stretches for row in rows)
        )

    def axis_html(self) -> str:
        """Render the axis with its ticks as HTML, for a page that includes the CSS in `STYLE`."""
        return tag(
            "div",
            raw=self._render_plot_html(_render_responsive_labels(self._render_ticks), _AXIS_HEIGHT),
            cls="tl",
        )

    def row_html(self, row: Row, description: str = "") -> str:
        """Render a row of lanes as HTML, for a page that includes the CSS in `STYLE`.

        `description` is for screen readers.
        """
        labels = _render_responsive_labels(lambda width: self._render_labels(row, width))
        plot = self._render_plot_html(self._render_shapes(row) + labels, row.height)
        if not description:
            return tag("div", raw=plot, cls="tl")
        return tag("div", raw=plot, cls="tl", role="img", **{"aria-label": description})

    def svg(self, row: Row, description: str, width: int, *, standalone: bool) -> str:
        """Render the axis and one row as a single SVG of a fixed width.

        If `standalone` is true, the SVG includes its style sheet.
        """
        gutter, plot = self._get_gutter_and_plot_widths(width)
        ticks = "".join(self._render_ticks(width))
        lanes = self._render_shapes(row) + "".join(self._render_labels(row, width))
        upper = tag("svg", raw=ticks, cls="tl-plot", x=gutter, y=0, width=plot, height=_AXIS_HEIGHT)
        lower = tag("svg", raw=lanes, cls="tl-plot", x=gutter, y=_AXIS_HEIGHT, width=plot, height=row.height)
        whole = tag("g", raw=upper + lower, cls="tl")
        return frame([whole], width, _AXIS_HEIGHT + row.height, description, STYLE if standalone else "")

    def _render_plot_html(self, shapes: str, height: int) -> str:
        """Wrap shapes in an `<svg>` that fills the width to the right of the lanes' names."""
        namespace = "http://www.w3.org/2000/svg"
        plot = tag("svg", raw=shapes, cls="tl-plot", xmlns=namespace, width="100%", height=height)
        gutters = f"tl-wide-{self._wide_gutter} tl-narrow-{self._narrow_gutter}"
        return tag("div", raw=plot, cls=gutters, **{"aria-hidden": "true"})

    def _get_gutter_and_plot_widths(self, width: int) -> tuple[int, int]:
        """Return the widths in pixels of the margin for the lanes' names and of the plot area."""
        gutter = self._narrow_gutter if width < _NARROW_BELOW else self._wide_gutter
        return gutter, width - gutter - RIGHT_MARGIN

    def _compute_axis_fraction(self, at: int) -> float:
        """Return the position of the time `at` on the axis, clamped to the range from 0 to 1."""
        return min(
            max(self._compute_axis_offset_millis(at) / self._compute_axis_offset_millis(self._end), 0), 1
        )

    def _compute_axis_offset_millis(self, at: int) -> int:
        """Return the milliseconds from the start of the axis to `at`, minus any idle time that is left out."""
        return at - self._begin - (self._lull.left_out_before(at) if self._lull else 0)

    def _format_x_coordinate(self, at: int) -> str:
        return percent(self._compute_axis_fraction(at))

    # -- labels, laid out for one width ------------------------------------------------------------------

    def _render_labels(self, row: Row, width: int) -> Iterator[str]:
        gutter, plot = self._get_gutter_and_plot_widths(width)
        return labels_of(Canvas(row, self._compute_axis_fraction, gutter, plot))

    def _render_ticks(self, width: int) -> Iterator[str]:
        """Yield the SVG label and line of each tick whose label fits."""
        gutter, plot = self._get_gutter_and_plot_widths(width)
        room = Room(-gutter, plot + RIGHT_MARGIN)
        for tick in self._ticks or self._build_default_ticks(plot):
            text = tick.words[0]
            x = self._compute_axis_fraction(tick.at) * plot
            needed = width_of(text) + 2
            reach = needed * 0.8  # a label can be off center, but stays over its tick
            middle = room.take_nearest(needed, near=x, left=x - reach, right=x + reach)
            if middle is not None:
                yield signs.text(text, f"tl-{tick.look}", percent(middle / plot), 10)
                yield signs.upright(
                    self._format_x_coordinate(tick.at), _AXIS_HEIGHT - 4, _AXIS_HEIGHT, "tl-tick"
                )

    def _build_default_ticks(self, plot: int) -> list[Line]:
        """Return evenly spaced ticks at round instants, as many as an axis of `plot` pixels has room for."""
        step = _choose_tick_step_millis(self._compute_axis_offset_millis(self._end), plot)
        first = (self._begin + step - 1) // step * step  # rounded up to a multiple of `step`
        ticks = [Line(at, (brief(at),), "quiet") for at in range(first, self._end + 1, step)]
        if not (lull := self._lull):
            return ticks
        note = "… not to scale …" if plot >= _NARROW_BELOW else "…"
        outside = [tick for tick in ticks if not lull.start < tick.at < lull.end]
        return [Line((lull.start + lull.end) // 2, (note,), "quiet"), *outside]

    # -- shapes, which are the same at every width -------------------------------------------------------

    def _render_shapes(self, row: Row) -> str:
        # The backgrounds reach far past both margins; the picture's box cuts them off.
        parts = [tag("rect", cls="tl-queue", x=-200, width=4000, height=row.y(row.bottom))]
        parts += [self._render_rect(outage, "tl-outage", 0, row.y(row.bottom)) for outage in row.outages]
        parts += [
            self._render_bracket(row, flag) for flag in row.flags
        ]  # behind the bars, so it crosses no word
        if row.height > row.bottom:
            top, height = row.y(row.bottom), row.y(row.height - row.bottom)
            parts.append(tag("rect", cls="tl-outside", x=-200, y=top, width=4000, height=height))

        for lane, y in row.middles():
            parts += [self._render_span(row, lane, span, y) for span in lane.spans]
        parts += [self._render_vertical_line(row, line) for line in row.lines]
        return "".join(parts)

    def _render_vertical_line(self, row: Row, line: Line) -> str:
        """Render a vertical line from the height of its label down through the queue's lanes."""
        top = row.top
        if line.guess is not None:
            top = row.guess_top + 4
        elif line.words:
            top = row.band_top + 4
        rule = signs.upright(
            self._format_x_coordinate(line.at), row.y(top), row.y(row.bottom), f"tl-rule tl-{line.look}"
        )
        return signs.for_guess(line, rule)

    def _render_bracket(self, row: Row, flag: Flag) -> str:
        """Render the bracket that marks a flag's period, as two vertical lines joined by a horizontal one.

        If the flag marks a single instant, the vertical lines coincide.
        """
        left, right = self._format_x_coordinate(flag.start), self._format_x_coordinate(flag.end)
        middle = row.band_middle
        # Its sides end at the wait that it measures, if a lane has that marked.
        measured = Span("marked", flag.start, flag.end)
        depth = next((y for lane, y in row.middles() if measured in lane.spans), row.bottom)
        top = row.y(middle - 6)
        y = row.y(middle)
        bottom = row.y(depth)
        sides = [signs.upright(x, top, bottom, "tl-rule tl-mark") for x in (left, right)]
        return "".join(sides) + tag("line", cls="tl-line tl-mark", x1=left, x2=right, y1=y, y2=y)

    def _render_span(self, row: Row, lane: Lane, span: Span, middle: float) -> str:
        if span.is_line:
            left, right, y = (
                self._format_x_coordinate(span.start),
                self._format_x_coordinate(span.end),
                row.y(middle),
            )
            return tag("line", cls=f"tl-line tl-{span.look}", y1=y, y2=y, x1=left, x2=right)
        gap = max(2, row.height_of(lane) // 5)  # between the bars of two lanes
        height = row.height_of(lane) - gap
        return self._render_rect(span, f"tl-bar tl-{span.look}", row.y(middle - height / 2), row.y(height))

    def _render_rect(self, span: Span, cls: str, y: float | str, height: float | str) -> str:
        width = percent(
            max(
                _MIN_RECT_WIDTH, self._compute_axis_fraction(span.end) - self._compute_axis_fraction(span.start)
            )
        )
        title = tag("title", span.title) if span.title else ""
        return tag(
            "rect",
            raw=title,
            cls=cls,
            x=self._format_x_coordinate(span.start),
            y=y,
            width=width,
            height=height,
            rx=4,
        )


def _render_responsive_labels(labels_at: Callable[[int], Iterable[str]]) -> str:
    """Render a timeline's labels once for each picture width in `WIDTHS`, so that CSS can show one set.

    `labels_at` returns the labels for one width. A label that is the same at several widths is written once:
    for the first two, in `<g class="tl-some tl-0 tl-1">`.
    """
    classes_by_label = defaultdict[str, list[str]](list)
    for index, width in enumerate(WIDTHS):
        for label in dict.fromkeys(labels_at(width)):  # each only once
            classes_by_label[label].append(f"tl-{index}")

    groups = defaultdict[str, str](str)
    for label, classes in classes_by_label.items():
        groups[" ".join(classes)] += label
    return "".join(tag("g", raw=labels, cls=f"tl-some {cls}") for cls, labels in groups.items())


def _choose_tick_step_millis(duration: int, pixels: int) -> int:
    """Return the first of 1, 2, 5, 10, 20, ... ms that is at least `_MIN_TICK_DISTANCE` wide on this axis."""
    magnitude = 1
    while True:
        for step in (magnitude, 2 * magnitude, 5 * magnitude):
            if step * pixels >= _MIN_TICK_DISTANCE * duration:
                return step
        magnitude *= 10


def _fits_short_left_margin(name: str) -> bool:
    return width_of(name) <= _SHORT_GUTTER - NAME_GAP


def _choose_margin_for_wide_layout(named_lanes: Sequence[Lane]) -> int:
    """Return the width in pixels for the lanes' names in a wide picture, which shows their longest forms."""
    if not named_lanes:
        return _NO_GUTTER
    return (
        _SHORT_GUTTER if all(_fits_short_left_margin(lane.name[0]) for lane in named_lanes) else WIDEST_GUTTER
    )


def _choose_margin_for_narrow_layout(named_lanes: Sequence[Lane], *, keeps_words: bool) -> int:
    """Return the width in pixels of the left margin that holds the lanes' names in a narrow picture.

    The margin fits only a name as short as "J1". If `keeps_words` is true, it's widened for longer names.
    """
    shortest = [lane.name[-1] for lane in named_lanes if not lane.is_outside and lane.name[-1]]
    if keeps_words and not all(_fits_short_left_margin(name) for name in shortest):
        return _WORD_GUTTER
    return _SHORT_GUTTER if any(_fits_short_left_margin(name) for name in shortest) else _NO_GUTTER
