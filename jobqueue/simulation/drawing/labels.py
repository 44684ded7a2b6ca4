"""Lays out a row's words and signs for one width, so that none lies on another."""

from collections.abc import Callable, Iterator, Sequence

from jobqueue.simulation.drawing import signs
from jobqueue.simulation.drawing.icons import SYMBOLS
from jobqueue.simulation.drawing.rows import (
    BAND,
    FAILED,
    RIGHT_MARGIN,
    STRIP,
    THIN,
    Flag,
    Lane,
    Pin,
    Row,
    Span,
    Words,
    width_of,
)
from jobqueue.simulation.drawing.svg import tag

NAME_GAP = 14
"""The pixels between a lane's name and the axis."""
WIDEST_GUTTER = 128
"""The most room that the lanes' names get, left of the axis."""
_LEFTMOST = -9  # for a pin, which has to stay clear of the lane's name


class Room:
    """Tracks which horizontal pixel ranges of one line are still free."""

    def __init__(self, left: float, right: float) -> None:
        self._free = [(left, right)]

    def take(self, left: float, right: float) -> None:
        """Mark the pixels from `left` to `right` as used."""
        parts = []
        for low, high in self._free:
            parts += [(low, min(high, left)), (max(low, right), high)]
        self._free = [(low, high) for low, high in parts if high > low]

    def is_free(self, left: float, right: float) -> bool:
        """Return whether all pixels from `left` to `right` are free."""
        return any(low <= left and right <= high for low, high in self._free)

    def find(self, width: float, left: float, right: float, near: float) -> float | None:
        """Reserve `width` free pixels between two bounds, closest to `near`; return their middle or None."""
        middles = []
        for low, high in self._free:
            first = max(low, left) + width / 2
            last = min(high, right) - width / 2
            if first <= last:
                middles.append(min(max(near, first), last))
        if not middles:
            return None

        closest = min(middles, key=lambda middle: abs(middle - near))
        self.take(closest - width / 2, closest + width / 2)
        return closest


class Labels:
    """The words and signs of one row, at one width.

    Args:
        row: what to label.
        part_of: tells where an instant is on the axis, from 0 to 1.
        gutter: the pixels left of the axis.
        plot: the axis' width in pixels.
    """

    def __init__(self, row: Row, part_of: Callable[[int], float], gutter: int, plot: int) -> None:
        self._row = row
        self._part_of = part_of
        self._gutter = gutter
        self._plot = plot

    def __iter__(self) -> Iterator[str]:
        """Yield each label as SVG."""
        yield from self._band()
        yield from self._outages()
        for lane, y in self._row.middles():
            yield from self._name(lane, y)
            if self._row.height_of(lane) < THIN:
                ends = (pin for pin in lane.pins if pin.side > 0 or pin.sign == FAILED)
                yield from (self._anchored(pin.at, y, signs.small_sign_of(pin)) for pin in ends)
            else:
                room = Room(_LEFTMOST, self._plot + RIGHT_MARGIN - 2)
                yield from self._pins(lane, room, y)
                for span in lane.spans:
                    yield from self._span_words(span, room, y)

    def _pixel(self, at: int) -> float:
        return self._part_of(at) * self._plot

    def _anchored(self, at: int, y: float, shapes: str) -> str:
        """Wrap shapes in an `<svg>` whose origin is at the instant `at` and the height `y`."""
        return tag("svg", raw=shapes, x=signs.percent(self._part_of(at)), y=y)

    def _centred(self, words: str, cls: str, middle: float, y: float) -> str:
        """Return a line of text whose middle is at a pixel."""
        return signs.text(words, cls, signs.percent(middle / self._plot), y)

    # -- above the lanes ---------------------------------------------------------------------------------

    def _band(self) -> Iterator[str]:
        """Yield the words of the flags, and then those of the vertical lines."""
        room = Room(2 - self._gutter, self._plot + RIGHT_MARGIN - 8)
        y = BAND / 2 + 1
        for flag in self._row.flags:
            yield from self._flag_words(flag, room, y)
            room.take(self._pixel(flag.start), self._pixel(flag.end))

        for line in self._row.lines:
            if line.guess is None:
                room.take(self._pixel(line.at) - 1, self._pixel(line.at) + 1)
        for line in self._row.lines:
            x = self._pixel(line.at)
            if words := _beside(line.words, f"tl-{line.look}", room, (x - 1, x + 1), x):
                yield signs.for_guess(line, self._anchored(line.at, y, words))

    def _flag_words(self, flag: Flag, room: Room, y: float) -> Iterator[str]:
        """Yield a badge with the longest of a flag's wordings that fits, if any does."""
        left, right = self._pixel(flag.start), self._pixel(flag.end)
        # Words over an earlier bracket would seem to be that bracket's.
        brackets = [other for other in self._row.flags if other.start < other.end]
        earlier = [self._pixel(other.end) + 2 for other in brackets if other.end < flag.start]

        for words in flag.words:
            width = width_of(words) + 16
            # A short bracket would vanish under its own words, so they stand beside it.
            is_short = 0 < right - left < width + 16
            if not is_short:
                at, near = (flag.start + flag.end) // 2, (left + right) / 2
            elif room.is_free(right, right + width + 3):
                at, near = flag.end, right + width / 2 + 3
            else:
                at, near = flag.start, left - width / 2 - 3

            middle = room.find(width, max([left - width - 4, *earlier]), right + width + 4, near)
            if middle is not None:
                yield self._anchored(at, y, signs.badge(words, "mark", middle - self._pixel(at), width))
                return

    def _outages(self) -> Iterator[str]:
        room = Room(0, self._plot)
        for outage in self._row.outages:  # its words can be wider than its tint
            near = (self._pixel(outage.start) + self._pixel(outage.end)) / 2
            for words in outage.words:
                middle = room.find(width_of(words), 0, self._plot, near)
                if middle is not None:
                    yield self._centred(words, "tl-halo tl-down", middle, self._row.top - STRIP / 2 - 1)
                    break

    # -- on a lane ---------------------------------------------------------------------------------------

    def _name(self, lane: Lane, y: float) -> Iterator[str]:
        """Yield the longest of a lane's names that fits the gutter, if any does."""
        names = list(lane.name)
        if names and self._gutter == WIDEST_GUTTER:
            names.append(f"{names[-1][:10]}…")
        name = next((name for name in names if width_of(name) <= self._gutter - NAME_GAP), "")
        if name:
            yield signs.text(name, "tl-quiet", -NAME_GAP, y, "end")

    def _pins(self, lane: Lane, room: Room, y: float) -> Iterator[str]:
        placed = self._spread([pin for pin in lane.pins if not pin.is_minor])
        for pin, left in placed:
            room.take(left, left + pin.width)

        # Where room is short, numbered pins come first, and then the later ones.
        minor = [pin for pin in lane.pins if pin.is_minor]
        for pin in sorted(minor, key=lambda pin: (not pin.number, -pin.at)):
            left = self._left_of(pin)
            if room.is_free(left, left + pin.width):
                room.take(left, left + pin.width)
                placed.append((pin, left))

        halo = "tl-halo tl-light" if lane.is_outside else "tl-halo"
        for pin, left in sorted(placed, key=_numbered_and_later_first):
            x = self._pixel(pin.at)
            words = _beside(pin.words, f"{halo} tl-{pin.look}", room, (left, left + pin.width), x)
            yield self._anchored(pin.at, y, signs.sign_of(pin, left - x) + words)

    def _spread(self, pins: Sequence[Pin]) -> list[tuple[Pin, float]]:
        """Return pins with their left edges, moved apart where they touch; without those that don't fit."""
        pins = sorted(pins, key=lambda pin: pin.at)

        # Each moves right, clear of the one before it.
        lefts = []
        edge: float = _LEFTMOST
        for pin in pins:
            lefts.append(max(edge, self._left_of(pin)))
            edge = lefts[-1] + pin.width + 1

        # And back, where that has pushed it out of the picture.
        edge = self._plot + RIGHT_MARGIN - 2
        for index in reversed(range(len(pins))):
            lefts[index] = min(lefts[index], edge - pins[index].width - 1)
            edge = lefts[index]

        return [(pin, left) for pin, left in zip(pins, lefts, strict=True) if left >= _LEFTMOST]

    def _left_of(self, pin: Pin) -> float:
        """Return the pixel at which a pin starts, if no other is in its way."""
        x = self._pixel(pin.at)
        if pin.side > 0:
            return x + 2
        if pin.side < 0:
            return x - pin.width - 1
        if pin.sign:  # the sign is on the instant, and its number before it
            return x - (pin.width + pin.disc_width) / 2
        return x - pin.width / 2

    def _span_words(self, span: Span, room: Room, y: float) -> Iterator[str]:
        """Yield the longest of a span's wordings that fits on it, if any does."""
        left, right = self._pixel(span.start), self._pixel(span.end)
        cls = f"tl-{span.look}"
        padding = 14 if span.is_line else 3

        for words in span.words:
            is_icon = words in SYMBOLS
            width = 20 if is_icon else width_of(words)
            middle = room.find(width + padding, left, right, (left + right) / 2)
            if middle is None:
                continue
            if is_icon:
                yield tag("svg", raw=signs.icon(words, cls, 0), x=signs.percent(middle / self._plot), y=y)
            else:
                yield self._centred(words, f"tl-halo {cls}" if span.is_line else cls, middle, y)
            return


def _numbered_and_later_first(placed: tuple[Pin, float]) -> tuple[bool, float]:
    pin, left = placed
    return not pin.number, -left


def _beside(wordings: Words, cls: str, room: Room, around: tuple[float, float], origin: float) -> str:
    """Return the longest wording that fits right or left of `around`, relative to `origin`; "" if none fits."""
    left, right = around
    for words in wordings:
        width = signs.label_width(words) + 5
        if room.is_free(right, right + width):
            room.take(right, right + width)
            return signs.label(words, cls, round(right + 4 - origin), "start")
        if room.is_free(left - width, left):
            room.take(left - width, left)
            return signs.label(words, cls, round(left - 4 - origin), "end")
    return ""
