"""Lays out a row's words and signs for one width, so that none lies on another.

`time_axis.py` iterates over a `Labels` once for each width; `rows.py` explains lanes, spans, pins and flags.
Pixels count from the left end of the axis, so the *gutter* with the lanes' names is below 0. Each line of words
has a `Room`. Labels take their pixels from it in the order of importance, and one that finds none is left out.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from math import inf

from jobqueue.simulation.drawing import signs
from jobqueue.simulation.drawing.icons import SYMBOLS
from jobqueue.simulation.drawing.rows import (
    BAND,
    FAILED,
    RIGHT_MARGIN,
    STRIP,
    TALL_OUTSIDE,
    THIN,
    Flag,
    Lane,
    Pin,
    Row,
    Span,
    Words,
    width_of,
)
from jobqueue.simulation.drawing.svg import percent, tag

NAME_GAP = 14
"""The pixels between a lane's name and the axis."""
WIDEST_GUTTER = 128
"""The most room that the lanes' names get, left of the axis."""
_TWO_LINES = 26  # the height that a name of two lines needs
_ENLARGED, _ROOMY_PLOT = 1.5, 500  # a tall lane's pins grow by so much on an axis of so many pixels
_LEFTMOST = -9  # for a pin, which has to stay clear of the lane's name
_WORDS_APART = 14  # between the words below two pins; any closer, they read as one sentence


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
        yield from self._guesses()
        yield from self._outages()
        for lane, y in self._row.middles():
            yield from self._name(lane, y)
            if self._row.height_of(lane) < THIN:  # no room for words: show only how jobs and attempts end
                ends = (pin for pin in lane.pins if pin.side > 0 or pin.sign == FAILED)
                yield from (self._anchored(pin.at, y, signs.small_sign_of(pin)) for pin in ends)
            else:
                room = self._lane_room()
                pins = self._pins_over_words if lane.height == TALL_OUTSIDE else self._pins
                yield from pins(lane, room, y)
                self._keep_clear_of_references(room)
                for span in lane.spans:
                    yield from self._span_words(span, room, y)

    def _lane_room(self) -> Room:
        """Return an empty line as wide as a lane, without the gutter."""
        return Room(_LEFTMOST, self._plot + RIGHT_MARGIN - 2)

    def _full_room(self) -> Room:
        """Return an empty line as wide as the picture, with the gutter."""
        return Room(2 - self._gutter, self._plot + RIGHT_MARGIN - 2)

    def _keep_clear_of_references(self, room: Room) -> None:
        """Reserve the place of each line such as a deadline, which would strike through a bar's words."""
        for line in self._row.lines:
            if line.look == "reference":
                room.take(self._pixel(line.at) - 1, self._pixel(line.at) + 1)

    def _halo(self, middle: float) -> str:
        """Return the classes that outline words in the colour behind the pixel `middle`."""
        is_tinted = any(
            self._pixel(outage.start) <= middle <= self._pixel(outage.end) for outage in self._row.outages
        )
        return "tl-halo tl-tinted" if is_tinted else "tl-halo"

    def _pixel(self, at: int) -> float:
        return self._part_of(at) * self._plot

    def _anchored(self, at: int, y: float, shapes: str) -> str:
        """Wrap shapes in an `<svg>` whose origin is at the instant `at` and the height `y`."""
        return tag("svg", raw=shapes, x=percent(self._part_of(at)), y=self._row.y(y))

    def _centred(self, words: str, cls: str, middle: float, y: float) -> str:
        """Return a line of text whose middle is at a pixel."""
        return signs.text(words, cls, percent(middle / self._plot), self._row.y(y))

    # -- above the lanes ---------------------------------------------------------------------------------

    def _band(self) -> Iterator[str]:
        """Yield the words of the flags, and then those of the vertical lines."""
        room = Room(2 - self._gutter, self._plot + RIGHT_MARGIN - 8)
        y = self._row.band_top + BAND / 2 + 1
        for flag in self._row.flags:
            yield from self._flag_words(flag, room, y)
            room.take(self._pixel(flag.start), self._pixel(flag.end))

        lines = [line for line in self._row.lines if line.guess is None]
        for line in lines:
            room.take(self._pixel(line.at) - 1, self._pixel(line.at) + 1)
        for line in lines:
            x = self._pixel(line.at)
            if words := _beside(line.words, f"tl-{line.look}", room, (x - 1, x + 1), x):
                yield self._anchored(line.at, y, words)

    def _guesses(self) -> Iterator[str]:
        """Yield the words of each guess. Only one is ever shown, so each has the whole strip."""
        y = self._row.guess_top + STRIP / 2 + 2
        for line in self._row.lines:
            if line.guess is not None:
                x = self._pixel(line.at)
                words = _beside(line.words, f"tl-{line.look}", self._lane_room(), (x - 1, x + 1), x)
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
        """Yield the longest wording of each outage that fits above it."""
        room = self._full_room()
        for outage in self._row.outages:  # its words can be wider than its tint
            centre = (self._pixel(outage.start) + self._pixel(outage.end)) / 2
            for words in outage.words:
                width = width_of(words)
                near = max(centre, width / 2)  # out of the gutter, if it can
                middle = room.find(width, -self._gutter, self._plot + RIGHT_MARGIN, near)
                if middle is not None:
                    yield self._centred(words, "tl-down", middle, STRIP / 2 + 2)
                    break

    # -- on a lane ---------------------------------------------------------------------------------------

    def _name(self, lane: Lane, y: float) -> Iterator[str]:
        """Yield the longest of a lane's names that fits the gutter, if any does."""
        names = [name for name in lane.name if name]
        if names and self._gutter == WIDEST_GUTTER:  # as a last resort, the shortest name cut off
            names.append(f"{names[-1][:10]}…")
        # A thin lane's name is that of its whole group, and has the neighbours' room too.
        has_two_lines = self._row.stretches and not THIN <= self._row.height_of(lane) < _TWO_LINES

        for name in names:
            if self._fits_gutter(name):
                yield signs.text(name, "tl-quiet", -NAME_GAP, self._row.y(y), "end")
                return
            wrapped = "\n".join(name.rsplit(" ", 1))
            if has_two_lines and self._fits_gutter(wrapped):
                lines = signs.stacked(wrapped, "tl-quiet", -NAME_GAP, -7, "end")
                yield tag("svg", raw=lines, y=self._row.y(y))
                return

    def _fits_gutter(self, name: str) -> bool:
        return signs.label_width(name) <= self._gutter - NAME_GAP

    def _pins(self, lane: Lane, room: Room, y: float) -> Iterator[str]:
        """Yield a lane's pins, with their words beside them."""
        halo = "tl-halo tl-light" if lane.is_outside else "tl-halo"
        pins = [self._within_its_bar(pin, lane) for pin in lane.pins]
        for pin, left in self._placed(pins, room):
            x = self._pixel(pin.at)
            words = _beside(pin.words, f"{halo} tl-{pin.look}", room, (left, left + pin.width), x)
            yield self._anchored(pin.at, y, signs.sign_of(pin, left - x) + words)

    def _within_its_bar(self, pin: Pin, lane: Lane) -> Pin:
        """Return a pin, centred on the bar that it ends if it would stick out before that bar's start."""
        for span in lane.spans:
            is_its_bar = pin.side < 0 and not span.is_line and span.end == pin.at
            if is_its_bar and self._left_of(pin) < self._pixel(span.start):
                return replace(pin, at=(span.start + span.end) // 2, side=0)
        return pin

    def _pins_over_words(self, lane: Lane, room: Room, y: float) -> Iterator[str]:
        """Yield a tall lane's pins, with their words below them.

        The pins get their words in the order of `_placed`, so a "later" index is a pin that is still to be
        labelled.
        """
        scale = _ENLARGED if self._plot >= _ROOMY_PLOT else 1
        placed = self._placed([replace(pin, scale=scale) for pin in lane.pins], room)
        # The middle of each pin's sign, which is at the pin's right end, after its number.
        middles = [left + pin.width - pin.sign_width * scale / 2 for pin, left in placed]
        effects = [index for index, (pin, _) in enumerate(placed) if pin.sign.startswith("icon")]

        overhang = _WORDS_APART / 2 - 4  # the picture's edge needs less distance than other words
        left_edge, right_edge = -self._gutter - overhang, self._plot + RIGHT_MARGIN + overhang
        below = Room(left_edge, right_edge)
        for index, (pin, left) in enumerate(placed):
            x, middle = self._pixel(pin.at), middles[index]
            # Its words stay out from under the effects that are still to be labelled, which matter most.
            waiting = [middles[later] for later in effects if later > index]
            low = max((other + _WORDS_APART / 2 for other in waiting if other < middle), default=left_edge)
            high = min((other - _WORDS_APART / 2 for other in waiting if other > middle), default=right_edge)
            neighbours = [middles[later] for later in range(index + 1, len(placed)) if placed[later][0].words]

            label = ""
            if found := _find_below(pin.words, below, middle, (low, high), neighbours):
                words, centre = found
                label = signs.stacked(words, f"tl-{pin.look}", centre - x, 12 * scale + 10)
            yield self._anchored(pin.at, y, signs.sign_of(pin, left - x) + label)

    def _placed(self, pins: Sequence[Pin], room: Room) -> list[tuple[Pin, float]]:
        """Return the pins that fit, with their left edges. Numbered and later ones come first."""
        placed = self._spread([pin for pin in pins if not pin.is_minor])
        for pin, left in placed:
            room.take(left, left + pin.width)

        minor = [pin for pin in pins if pin.is_minor]
        for pin in sorted(minor, key=lambda pin: (not pin.number, -pin.at)):
            left = self._left_of(pin)
            if room.is_free(left, left + pin.width):
                room.take(left, left + pin.width)
                placed.append((pin, left))
        return sorted(placed, key=_numbered_and_later_first)

    def _spread(self, pins: Sequence[Pin]) -> list[tuple[Pin, float]]:
        """Return pins with their left edges, moved apart where they touch; without those that don't fit."""
        pins = sorted(pins, key=lambda pin: pin.at)
        lefts = [self._left_of(pin) for pin in pins]

        # Bare numbers give way to both sides, so that each stays near what it counts.
        if not any(pin.sign or pin.side for pin in pins):
            extremes = zip(_pushed_right(pins, lefts, -inf), _pushed_left(pins, lefts, inf), strict=True)
            lefts = [(rightmost + leftmost) / 2 for rightmost, leftmost in extremes]

        lefts = _pushed_right(pins, lefts, _LEFTMOST)
        lefts = _pushed_left(pins, lefts, self._plot + RIGHT_MARGIN - 2)
        return [(pin, left) for pin, left in zip(pins, lefts, strict=True) if left >= _LEFTMOST]

    def _left_of(self, pin: Pin) -> float:
        """Return the pixel at which a pin starts, if no other is in its way."""
        x = self._pixel(pin.at)
        if pin.side > 0:
            return x + 2
        if pin.side < 0:
            return x - pin.width - 1
        if pin.sign:  # the sign is on the instant, and its number before it
            return x - (pin.width + pin.disc_width * pin.scale) / 2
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
                icon = signs.icon(words, cls, 0)
                yield tag("svg", raw=icon, x=percent(middle / self._plot), y=self._row.y(y))
            else:
                yield self._centred(words, f"{self._halo(middle)} {cls}" if span.is_line else cls, middle, y)
            return


def _pushed_right(pins: Sequence[Pin], lefts: Sequence[float], edge: float) -> list[float]:
    """Return the pins' left edges, each moved right until it's clear of `edge` and of the pin before it."""
    pushed = []
    for pin, left in zip(pins, lefts, strict=True):
        pushed.append(max(edge, left))
        edge = pushed[-1] + pin.width + 1
    return pushed


def _pushed_left(pins: Sequence[Pin], lefts: Sequence[float], edge: float) -> list[float]:
    """Return the pins' left edges, each moved left until it's clear of `edge` and of the pin after it."""
    pushed = []
    for pin, left in zip(reversed(pins), reversed(lefts), strict=True):
        edge = min(left, edge - pin.width - 1)
        pushed.append(edge)
    return pushed[::-1]


def _numbered_and_later_first(placed: tuple[Pin, float]) -> tuple[bool, float]:
    pin, left = placed
    # False sorts first, and the minus puts the rightmost pin first.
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


def _find_below(
    wordings: Words, room: Room, sign_middle: float, bounds: tuple[float, float], neighbours: Sequence[float]
) -> tuple[str, float] | None:
    """Return the longest wording that fits below a sign and within bounds, with its middle; or None.

    It leans away from `neighbours`, the middles of the signs that are still to get their words.
    """
    low, high = bounds
    for words in wordings:
        width = signs.label_width(words) + _WORDS_APART
        near = sign_middle
        for neighbour in neighbours:
            halfway = (sign_middle + neighbour) / 2
            near = min(near, halfway - width / 2) if neighbour > sign_middle else max(near, halfway + width / 2)

        # It can slide aside, as long as some of it stays below the sign.
        middle = room.find(width, max(low, sign_middle - width), min(high, sign_middle + width), near)
        if middle is not None:
            return words, middle
    return None
