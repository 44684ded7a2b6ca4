"""Positions the pins of one lane so that they don't overlap.

`pin_labels.py` then draws them.

A pin is a marker for an event, such as a failure's cross (see `rows.Pin`). It belongs at the event's instant.
Where ordinary pins would overlap, they are pushed apart. A minor pin never moves: it's left out if its place is
taken.
"""

from collections.abc import Sequence
from math import inf
from typing import NamedTuple

from jobqueue.display.timelines.canvas import EDGE_GAP, LANE_LEFT, Canvas
from jobqueue.display.timelines.room import Room
from jobqueue.display.timelines.rows import AFTER, BEFORE, CENTRED, Pin

_PIN_GAP = 1  # the pixels between two pins that were pushed apart


class PlacedPin(NamedTuple):
    """An event marker together with the x coordinate of its left edge."""

    pin: Pin
    left: float

    @property
    def right(self) -> float:
        """The x coordinate of the pin's right edge."""
        return self.left + self.pin.width


def place_pins(canvas: Canvas, pins: Sequence[Pin], room: Room) -> list[PlacedPin]:
    """Position a lane's event markers without overlaps, and return those that fit.

    Their pixels are reserved in `room`.

    The most important come first: numbered pins before the others, and within each group from right to left.
    """
    placed = _push_pins_apart(canvas, [pin for pin in pins if not pin.is_minor])
    for ordinary in placed:
        room.take(ordinary.left, ordinary.right)

    minor_pins = [pin for pin in pins if pin.is_minor]
    for pin in sorted(minor_pins, key=lambda pin: (not pin.number, -pin.at)):
        minor = at_its_instant(canvas, pin)
        if room.is_free(minor.left, minor.right):
            room.take(minor.left, minor.right)
            placed.append(minor)
    return sorted(placed, key=lambda place: (not place.pin.number, -place.left))


def at_its_instant(canvas: Canvas, pin: Pin) -> PlacedPin:
    """Position an event marker at its event's time, ignoring all other markers."""
    x = canvas.x(pin.at)
    if pin.side == AFTER:
        return PlacedPin(pin, x + 2)
    if pin.side == BEFORE:
        return PlacedPin(pin, x - pin.width - 1)
    if pin.sign:  # the sign is centered on the instant, and its number comes before it
        return PlacedPin(pin, x - (pin.width + pin.disc_width * pin.scale) / 2)
    return PlacedPin(pin, x - pin.width / 2)


def _push_pins_apart(canvas: Canvas, pins: Sequence[Pin]) -> list[PlacedPin]:
    """Position the pins so that they don't overlap.

    If the lane is too short for all of them, the earliest pins are left out.
    """
    placed = [at_its_instant(canvas, pin) for pin in sorted(pins, key=lambda pin: pin.at)]

    # Bare numbers move to both sides, so that each stays near what it counts.
    if all(not pin.sign and pin.side == CENTRED for pin in pins):
        extremes = zip(_push_pins_right(placed, edge=-inf), _push_pins_left(placed, edge=inf), strict=True)
        placed = [
            PlacedPin(rightmost.pin, (rightmost.left + leftmost.left) / 2) for rightmost, leftmost in extremes
        ]

    placed = _push_pins_right(placed, edge=LANE_LEFT)
    placed = _push_pins_left(placed, edge=canvas.right - EDGE_GAP)
    return [place for place in placed if place.left >= LANE_LEFT]


def _push_pins_right(placed: Sequence[PlacedPin], edge: float) -> list[PlacedPin]:
    """Move each event marker right until it's clear of the x coordinate `edge` and of the previous marker."""
    pushed = []
    for pin, left in placed:
        moved = PlacedPin(pin, max(edge, left))
        pushed.append(moved)
        edge = moved.right + _PIN_GAP
    return pushed


def _push_pins_left(placed: Sequence[PlacedPin], edge: float) -> list[PlacedPin]:
    """Move each event marker left until it overlaps neither the x coordinate `edge` nor the next marker."""
    pushed: list[PlacedPin] = []
    for pin, left in reversed(placed):
        moved = PlacedPin(pin, min(left, edge - pin.width - _PIN_GAP))
        pushed.insert(0, moved)
        edge = moved.left
    return pushed
