"""The positions of the boxes and the shapes of the arrows in the state diagram.

`state_diagram.py` draws it. All numbers are pixels, with y growing downwards. An arrow has one of three forms:
a loop if the status stays the same, an arc if a straight one has no room, and otherwise straight.
"""

from collections import Counter
from math import dist
from typing import NamedTuple

from jobqueue.model import JobStatus
from jobqueue.transitions import TRANSITIONS, Arrow


class Point(NamedTuple):
    """A position, or a direction with a length of about 1."""

    x: float
    y: float

    def moved(self, direction: "Point", distance: float) -> "Point":
        """Return the position that is `distance` away in the given direction.

        A negative distance moves backward.
        """
        return Point(self.x + direction.x * distance, self.y + direction.y * distance)

    def turned_left(self) -> "Point":
        """Return this direction rotated 90 degrees to the left."""
        return Point(self.y, -self.x)

    def __str__(self) -> str:
        """Format the position as "x y" for an SVG path."""
        return f"{self.x:.1f} {self.y:.1f}"


PLACES: dict[JobStatus | None, Point] = {
    None: Point(48, 160),
    JobStatus.PENDING: Point(236, 160),
    JobStatus.RUNNING: Point(544, 160),
    JobStatus.SUCCEEDED: Point(826, 160),
    JobStatus.CANCELLED: Point(236, 360),
    JobStatus.DEAD: Point(544, 360),
}
"""The middle of each box; None is the dot from which a job comes in."""

BOX_HALF_WIDTH = 74
BOX_HALF_HEIGHT = 29
DOT_RADIUS = 8

_UP = Point(0, -1)
_HEAD_LENGTH = 11
_HEAD_HALF_WIDTH = 5
_TWO_WAY_SHIFT = 13  # two opposite arrows are each shifted this far to their left
_PARALLEL_GAP = 24  # between two arrows with the same source and target
_LABEL_POSITION = 0.42  # along a straight arrow, from 0 to 1: before the middle, so opposite arrows' labels fit


class ArrowShape(NamedTuple):
    """The SVG paths of an arrow's shaft and head, and the position of its label.

    `label_at` is a point on the arrow, and `label_side` is the direction from that point to the label.
    """

    shaft: str
    head: str
    label_at: Point
    label_side: Point


def arrow_shapes() -> dict[str, ArrowShape]:
    """Return the shape of each arrow in `TRANSITIONS`, by its verb."""
    shapes = {}
    drawn = Counter[tuple[JobStatus | None, JobStatus]]()  # by source and target
    for verb, arrow in TRANSITIONS.items():
        shapes[verb] = _build_arrow_shape(arrow, parallels=drawn[arrow.source, arrow.target])
        drawn[arrow.source, arrow.target] += 1
    return shapes


def _build_arrow_shape(arrow: Arrow, parallels: int) -> ArrowShape:
    """Build a loop, an arc or a straight arrow for a state transition.

    `parallels` is the number of earlier arrows with the same source and target.
    """
    source = PLACES[arrow.source]
    target = PLACES[arrow.target]
    if arrow.source is arrow.target:
        return _build_loop_arrow(source, parallels)
    # Between two boxes side by side there is room for one arrow each way, with its label.
    if source.y == target.y and parallels:
        return _build_arc_arrow(source, target, parallels)
    return _build_straight_arrow(arrow, parallels)


def _build_straight_arrow(arrow: Arrow, parallels: int) -> ArrowShape:
    """Return a straight arrow from one box's edge to another's, shifted to its left to make room for others."""
    source = PLACES[arrow.source]
    target = PLACES[arrow.target]
    length = dist(source, target)
    forward = Point((target.x - source.x) / length, (target.y - source.y) / length)
    backward = Point(-forward.x, -forward.y)
    left = forward.turned_left()

    shift = parallels * _PARALLEL_GAP
    if any(other.source is arrow.target and other.target is arrow.source for other in TRANSITIONS.values()):
        shift += _TWO_WAY_SHIFT
    offset = Point(0, 0).moved(left, shift)

    # It keeps 4 pixels from the dot, and its tip 3 from the box.
    leaves_after = DOT_RADIUS + 4 if arrow.source is None else _measure_distance_to_edge(offset, forward)
    stops_before = _measure_distance_to_edge(offset, backward) + 3
    start = source.moved(left, shift).moved(forward, leaves_after)
    tip = target.moved(left, shift).moved(backward, stops_before)

    end = tip.moved(backward, 6)  # the shaft ends inside the head: a thick one would blunt the tip
    label_at = start.moved(forward, dist(start, tip) * _LABEL_POSITION)
    return ArrowShape(f"M{start}L{end}", _build_arrowhead_path(tip, forward), label_at, left)


def _measure_distance_to_edge(offset: Point, direction: Point) -> float:
    """Return the distance to a box's edge in a direction, starting at `offset` from the box's center."""
    distances = []
    if direction.x:
        edge_x = BOX_HALF_WIDTH if direction.x > 0 else -BOX_HALF_WIDTH
        distances.append((edge_x - offset.x) / direction.x)
    if direction.y:
        edge_y = BOX_HALF_HEIGHT if direction.y > 0 else -BOX_HALF_HEIGHT
        distances.append((edge_y - offset.y) / direction.y)
    return min(distances)


# The two curves are "M start C control control end". Their numbers only shape them, and nothing else uses them.


def _build_loop_arrow(box: Point, parallels: int) -> ArrowShape:
    """Return an arrow that leaves the top of a state's box and returns to it."""
    x = box.x + parallels * 3 * _PARALLEL_GAP
    top = box.y - BOX_HALF_HEIGHT - 2
    shaft = f"M{x - 24} {top}C{x - 34} {top - 52} {x + 34} {top - 52} {x + 24.5} {top - 7}"
    head = _build_arrowhead_path(Point(x + 23, top), direction=Point(-0.2, 0.98))
    return ArrowShape(shaft, head, label_at=Point(x, top - 40), label_side=_UP)


def _build_arc_arrow(source: Point, target: Point, parallels: int) -> ArrowShape:
    """Return an arrow that arcs over the straight arrows between two boxes at the same height."""
    sign = 1 if target.x > source.x else -1
    start_x = source.x + sign * 56
    tip_x = target.x - sign * 56
    top = source.y - BOX_HALF_HEIGHT - 2
    rise = 8 + 40 * parallels

    controls = f"{start_x + sign * 20} {top - rise} {tip_x - sign * 20} {top - rise}"
    shaft = f"M{start_x} {top}C{controls} {tip_x} {top - 6}"
    head = _build_arrowhead_path(Point(tip_x, top), direction=Point(sign * 0.43, 0.9))
    # Such a curve reaches three quarters of the height of its control points.
    label_at = Point((start_x + tip_x) / 2, top - 0.75 * rise + 4)
    return ArrowShape(shaft, head, label_at, label_side=_UP)


def _build_arrowhead_path(tip: Point, direction: Point) -> str:
    """Return the path of the triangle at an arrow's tip."""
    base = tip.moved(direction, -_HEAD_LENGTH)
    left = direction.turned_left()
    return f"M{tip}L{base.moved(left, _HEAD_HALF_WIDTH)}L{base.moved(left, -_HEAD_HALF_WIDTH)}Z"
