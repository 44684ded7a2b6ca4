"""Draws the texts above a row's lanes, as SVG. They have up to three strips.

A row is one timeline, in which each lane has the bars of a job or a worker. From top to bottom, the strips are:

    the bank is down                   the outages
            | your guess: 4 s          the reader's guess
    (ready at 6 s)    | deadline       the band: flags as badges, and the names of vertical lines

A `Flag` marks an instant. If it starts and ends at different instants, it's drawn as a *bracket*. Each label
has several wordings (`words`), longest first. The first that fits is drawn, or none.

`canvas.x` converts an instant to pixels from the start of the time axis. Left of that, at negative pixels, is
the *gutter* with the lanes' names. `canvas.anchored` ties shapes to an instant, so that they follow it when a
page stretches the axis. A `Room` knows which pixels of a strip are free. `take_nearest` reserves a width and
returns its middle, or None if it doesn't fit.
"""

from collections.abc import Iterator

from jobqueue.display.timelines import signs
from jobqueue.display.timelines.canvas import EDGE_GAP, Canvas, text_beside
from jobqueue.display.timelines.room import Room
from jobqueue.display.timelines.rows import STRIP, Flag, Line, width_of

# In pixels.
_STRIP_TEXT_Y = STRIP / 2 + 2  # from a strip's top to the middle of its text
_BAND_RIGHT_GAP = 8  # from the band's end to the picture's edge
_BADGE_PADDING = 16  # a badge's width minus its text's width
_BRACKET_ENDS = 16  # how much of a bracket must stay visible around a badge that lies on it
_BADGE_GAP = 3  # from a bracket to a badge beside it
_MAX_BADGE_GAP = 4  # any further away, and a badge no longer seems to belong to its flag


def header_labels(canvas: Canvas) -> Iterator[str]:
    """Yield the SVG of each label above a timeline's lanes."""
    yield from _render_flag_and_line_labels(canvas)
    yield from _render_quiz_option_labels(canvas)
    yield from _render_outage_labels(canvas)


def _render_flag_and_line_labels(canvas: Canvas) -> Iterator[str]:
    """Yield the SVG of the labels in the strip directly above a timeline's lanes.

    The flags' badges are placed first. The vertical lines' names follow where they still fit.
    """
    row = canvas.row
    room = Room(canvas.left + EDGE_GAP, canvas.right - _BAND_RIGHT_GAP)
    for flag in row.flags:
        if badge := _render_flag_badge(canvas, flag, room):
            yield badge
        room.take(canvas.x(flag.start), canvas.x(flag.end))

    lines = [line for line in row.lines if line.guess is None]
    for line in lines:  # no name may cross a line
        room.take(canvas.x(line.at) - 1, canvas.x(line.at) + 1)
    for line in lines:
        if name := _render_line_name(canvas, line, room):
            yield canvas.anchored(line.at, row.band_middle, name)


def _render_flag_badge(canvas: Canvas, flag: Flag, room: Room) -> str:
    """Render the text badge of a flag, or return "" if none of its wordings fits.

    The badge's pixels are reserved in `room`.
    """
    left = canvas.x(flag.start)
    right = canvas.x(flag.end)
    # A badge over an earlier bracket would seem to be that bracket's.
    earlier_brackets = [other for other in canvas.row.flags if other.start < other.end < flag.start]
    left_limits = [canvas.x(bracket.end) + 2 for bracket in earlier_brackets]

    for wording in flag.words:
        width = width_of(wording) + _BADGE_PADDING
        would_hide_bracket = 0 < right - left < width + _BRACKET_ENDS
        if not would_hide_bracket:  # on it
            anchor = (flag.start + flag.end) // 2
            near = (left + right) / 2
        elif room.is_free(right, right + width + _BADGE_GAP):  # right of it
            anchor = flag.end
            near = right + width / 2 + _BADGE_GAP
        else:  # left of it
            anchor = flag.start
            near = left - width / 2 - _BADGE_GAP

        middle = room.take_nearest(
            width,
            near=near,
            left=max([left - width - _MAX_BADGE_GAP, *left_limits]),
            right=right + width + _MAX_BADGE_GAP,
        )
        if middle is not None:
            badge = signs.badge(wording, "mark", middle - canvas.x(anchor), width)
            return canvas.anchored(anchor, canvas.row.band_middle, badge)
    return ""


def _render_line_name(canvas: Canvas, line: Line, room: Room) -> str:
    """Render the text beside a vertical line, or return "" if none of its wordings fits.

    The text's pixels are reserved in `room`.
    """
    x = canvas.x(line.at)
    return text_beside(line.words, f"tl-{line.look}", room, left=x - 1, right=x + 1, origin=x)


def _render_quiz_option_labels(canvas: Canvas) -> Iterator[str]:
    """Yield the SVG label of each vertical line that marks an option of a multiple-choice question.

    A page shows only the option that the reader picked, so the labels are allowed to overlap.
    """
    y = canvas.row.guess_top + _STRIP_TEXT_Y
    for line in canvas.row.lines:
        if line.guess is not None:
            name = _render_line_name(canvas, line, canvas.lane_room())
            yield signs.for_guess(line, canvas.anchored(line.at, y, name))


def _render_outage_labels(canvas: Canvas) -> Iterator[str]:
    """Yield the SVG label above each outage.

    A label can be wider than its outage.
    """
    room = Room(canvas.left + EDGE_GAP, canvas.right - EDGE_GAP)
    for outage in canvas.row.outages:
        center = (canvas.x(outage.start) + canvas.x(outage.end)) / 2
        for wording in outage.words:
            width = width_of(wording)
            middle = room.take_nearest(width, near=max(center, width / 2))  # out of the gutter, if it can
            if middle is not None:
                yield canvas.centred_text(wording, "tl-down", middle, _STRIP_TEXT_Y)
                break
