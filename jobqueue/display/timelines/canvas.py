"""The coordinates of one row at one picture width, for the modules that place its labels.

    |<- gutter ->|<----------- width ----------->|<- RIGHT_MARGIN ->|
      lane names 0         the time axis

Pixels count from the left end of the axis, so those of the gutter are negative. The SVG itself has percentages,
because a page stretches the axis beyond the width for which the labels were placed.
"""

from collections.abc import Callable
from dataclasses import dataclass

from jobqueue.display.svg import percent, tag
from jobqueue.display.timelines import signs
from jobqueue.display.timelines.room import Room
from jobqueue.display.timelines.rows import RIGHT_MARGIN, Row, Words

EDGE_GAP = 2
"""The pixels that stay empty at the picture's left and right edge."""
LANE_LEFT = -9
"""The leftmost pixel for anything on a lane, which has to stay clear of the lane's name."""

_TEXT_GAP = 4  # between a text and the thing that it labels


@dataclass(frozen=True, slots=True)
class Canvas:
    """A timeline row together with the pixel dimensions in which it's drawn.

    Args:
        row: what is drawn.
        fraction_of: returns where an instant is on the axis, from 0 to 1.
        gutter: the pixels left of the axis.
        width: the length of the axis in pixels.
    """

    row: Row
    fraction_of: Callable[[int], float]
    gutter: int
    width: int

    @property
    def left(self) -> int:
        """The x coordinate of the picture's left edge, in pixels."""
        return -self.gutter

    @property
    def right(self) -> int:
        """The x coordinate of the picture's right edge, in pixels."""
        return self.width + RIGHT_MARGIN

    def x(self, at: int) -> float:
        """Convert the time `at` to an x coordinate, in pixels from the start of the axis."""
        return self.fraction_of(at) * self.width

    def lane_room(self) -> Room:
        """Return a new `Room`, which tracks free pixels, for the full width of a lane."""
        return Room(LANE_LEFT, self.right - EDGE_GAP)

    def anchored(self, at: int, y: float, shapes: str) -> str:
        """Wrap shapes in an `<svg>` whose origin is at the instant `at` and the height `y`."""
        return tag("svg", raw=shapes, x=percent(self.fraction_of(at)), y=self.row.y(y))

    def centred_text(self, text: str, cls: str, x: float, y: float) -> str:
        """Render one line of SVG text, centered on the pixel position (`x`, `y`)."""
        return signs.text(text, cls, percent(x / self.width), self.row.y(y))


def text_beside(wordings: Words, cls: str, room: Room, *, left: float, right: float, origin: float) -> str:
    """Render the first of `wordings` that fits beside a shape as SVG, or return "" if none fits.

    The shape covers the pixels from `left` to `right`, and its right side is tried first. The text's pixels are
    reserved in `room`. Its position is relative to the pixel `origin`, as `Canvas.anchored` requires.
    """
    for wording in wordings:
        width = signs.label_width(wording) + (_TEXT_GAP + 1)  # and one pixel on its far side
        if room.is_free(right, right + width):
            room.take(right, right + width)
            return signs.label(wording, cls, round(right + _TEXT_GAP - origin), "start")
        if room.is_free(left - width, left):
            room.take(left - width, left)
            return signs.label(wording, cls, round(left - _TEXT_GAP - origin), "end")
    return ""
