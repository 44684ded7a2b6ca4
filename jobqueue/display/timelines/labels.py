"""Draws all texts and markers of one row at one picture width, without overlaps.

`time_axis.py` draws the row's bars and lines, and calls `labels_of` once for each width. `rows.py` shows what
lanes, spans and pins are. The labels of a lane share one `Room`, and take their pixels from it in the order of
importance: pins first, then the texts of spans. Each label has several wordings, longest first. The first that
fits is drawn, or none. The `tl-` classes are in `time_axis_style.py`.
"""

from collections.abc import Iterator

from jobqueue.display.icons import SYMBOLS
from jobqueue.display.svg import percent, tag
from jobqueue.display.timelines import signs
from jobqueue.display.timelines.canvas import Canvas
from jobqueue.display.timelines.header_labels import header_labels
from jobqueue.display.timelines.pin_labels import pins_with_text_below, pins_with_text_beside, small_pins
from jobqueue.display.timelines.room import Room
from jobqueue.display.timelines.rows import TALL_OUTSIDE, THIN, Lane, Span, width_of

NAME_GAP = 14
"""The pixels between a lane's name and the axis."""
WIDEST_GUTTER = 128
"""The maximum width in pixels for the lanes' names, left of the axis."""

_TRUNCATED_NAME_CHARS = 10
# In pixels.
_TWO_LINES_HEIGHT = 26
_ICON_WIDTH = 20
_PADDING_ON_A_LINE = 14
_PADDING_ON_A_BAR = 3


def labels_of(canvas: Canvas) -> Iterator[str]:
    """Yield the SVG of every label in the timeline row that `canvas` holds."""
    yield from header_labels(canvas)
    for lane, y in canvas.row.middles():
        if name := _render_lane_name(canvas, lane, y):
            yield name
        yield from _render_lane_labels(canvas, lane, y)


def _render_lane_name(canvas: Canvas, lane: Lane, y: float) -> str:
    """Render the first of a lane's names that fits left of the axis, or return "" if none fits.

    The name can take one line or two.
    """
    row = canvas.row
    names = [name for name in lane.name if name]
    if names and canvas.gutter == WIDEST_GUTTER:  # as a last resort, the shortest name cut off
        names.append(f"{names[-1][:_TRUNCATED_NAME_CHARS]}…")

    # A thin lane's name is that of its whole group, so it can use its neighbors' height too.
    height = row.height_of(lane)
    can_wrap = row.stretches and (height >= _TWO_LINES_HEIGHT or height < THIN)

    available = canvas.gutter - NAME_GAP
    for name in names:
        if signs.label_width(name) <= available:
            return signs.text(name, "tl-quiet", -NAME_GAP, row.y(y), "end")
        wrapped = "\n".join(name.rsplit(" ", 1))
        if can_wrap and signs.label_width(wrapped) <= available:
            lines = signs.stacked(wrapped, "tl-quiet", -NAME_GAP, signs.UPPER_LINE_Y, "end")
            return tag("svg", raw=lines, y=row.y(y))
    return ""


def _render_lane_labels(canvas: Canvas, lane: Lane, y: float) -> Iterator[str]:
    """Yield the SVG of a lane's event markers, and then of the labels on its bars and lines."""
    if canvas.row.height_of(lane) < THIN:
        yield from small_pins(canvas, lane, y)
        return

    room = canvas.lane_room()
    if lane.height == TALL_OUTSIDE:
        yield from pins_with_text_below(canvas, lane, room, y)
    else:
        yield from pins_with_text_beside(canvas, lane, room, y)

    # A line such as a deadline would strike through a span's text.
    for line in canvas.row.lines:
        if line.look == "reference":
            room.take(canvas.x(line.at) - 1, canvas.x(line.at) + 1)

    for span in lane.spans:
        if label := _render_span_label(canvas, span, room, y):
            yield label


def _render_span_label(canvas: Canvas, span: Span, room: Room, y: float) -> str:
    """Render the first wording that fits on a span's bar or line, or return "" if none fits.

    The label's pixels are reserved in `room`. A wording can also be the name of an icon, such as "icon-mail".
    """
    left = canvas.x(span.start)
    right = canvas.x(span.end)
    padding = _PADDING_ON_A_LINE if span.is_line else _PADDING_ON_A_BAR
    cls = f"tl-{span.look}"

    for wording in span.words:
        is_icon = wording in SYMBOLS
        width = _ICON_WIDTH if is_icon else width_of(wording)
        x = room.take_nearest(width + padding, near=(left + right) / 2, left=left, right=right)
        if x is None:
            continue
        if is_icon:
            return tag("svg", raw=signs.icon(wording, cls, 0), x=percent(x / canvas.width), y=canvas.row.y(y))
        if span.is_line:
            cls = f"{_choose_text_outline_classes(canvas, x)} {cls}"
        return canvas.centred_text(wording, cls, x, y)
    return ""


def _choose_text_outline_classes(canvas: Canvas, x: float) -> str:
    """Return the CSS classes that outline a text in the background color, to hide the line behind it."""
    is_in_outage = any(canvas.x(outage.start) <= x <= canvas.x(outage.end) for outage in canvas.row.outages)
    return "tl-halo tl-tinted" if is_in_outage else "tl-halo"
