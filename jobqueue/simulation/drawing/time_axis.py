"""Draws rows of lanes on a linear time axis. Stories, lessons and downloads all use this one renderer.

Places are percentages and letters keep their size, so a picture fills any width. Words are laid out once for
each of `WIDTHS`, and the style sheet shows the layout that fits. Looks are classes, because the board's
content security policy forbids inline styles.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field

from jobqueue.simulation.drawing.icons import SYMBOLS, symbol
from jobqueue.simulation.drawing.svg import frame, tag
from jobqueue.simulation.drawing.time_axis_style import STYLE
from jobqueue.simulation.units import brief

WIDTHS = (300, 385, 520, 740, 940, 1120)
"""The picture widths in pixels at which the labels' layout changes, as in the style sheet."""
_GUTTERS = (20, 48, 128)  # left of the axis, for the lanes' names; the style sheet has a class for each
_RIGHT, _AXIS, _BAND, _OUTAGE, _OUTSIDE = 48, 22, 24, 16, 30
_THICKEST = 44
LANE, THIN = 34, 17
"""The height of a lane; and the height below which it has no room for words."""
FAILED = "✕"
"""The sign at the end of an attempt whose worker reports a failure."""
_LEFTMOST = -9  # for a pin, which has to stay clear of the lane's name
_LINES = {"ready", "wait", "frozen", "zombie", "marked"}
_UNREAD = {"aria-hidden": "true"}
_NARROW_LETTERS, _WIDE_LETTERS = " .,:;'!|()ijlftrIJ", "mwMW…✓✕♥↻"

Words = tuple[str, ...]
"""Alternative wordings of one label, longest first. The first that fits is shown, or none."""


@dataclass(frozen=True, slots=True)
class Span:
    """A stretch of time on a lane: a line if the job or worker waits, else a bar. `title` is its tooltip."""

    look: str
    start: int
    end: int
    words: Words = ()
    title: str = ""


@dataclass(frozen=True, slots=True)
class Pin:
    """A marker on a lane for an event at one instant: an icon or a badge, with an optional label.

    Args:
        at: the instant.
        look: its colour.
        sign: a symbol such as "face-frozen", or a word for a badge; empty for only the number.
        words: the label beside it, in variants from longest to shortest. In the strip, one can have two lines.
        number: its place among the events that the answer counts; 0 if it isn't counted.
        side: -1 before the instant, 0 on it, 1 after it.
        is_minor: whether it's left out where it touches a later pin. Other pins move aside.
    """

    at: int
    look: str
    sign: str = ""
    words: Words = ()
    number: int = 0
    side: int = 0
    is_minor: bool = False


@dataclass(slots=True)
class Lane:
    """One horizontal track, for a job or a worker; or, if `is_outside`, for events the queue can't see."""

    name: Words = ()
    spans: list[Span] = field(default_factory=list)
    pins: list[Pin] = field(default_factory=list)
    is_outside: bool = False


@dataclass(frozen=True, slots=True)
class Flag:
    """A mark above the lanes: a bracket, or a flag if it starts and ends at one instant."""

    start: int
    end: int
    words: Words


@dataclass(frozen=True, slots=True)
class Line:
    """A vertical line at an instant. With a `guess`, it's hidden until the reader picks that option."""

    at: int
    words: Words = ()
    look: str = "reference"
    guess: int | None = None


@dataclass(slots=True)
class Row:
    """The picture of one run: its lanes, the flags and vertical lines over them, and its outages."""

    lanes: list[Lane]
    flags: list[Flag] = field(default_factory=list)
    lines: list[Line] = field(default_factory=list)
    outages: list[Span] = field(default_factory=list)
    lane_height: int = LANE

    @property
    def top(self) -> int:
        """The height in pixels of the labels above the lanes."""
        has_band = bool(self.flags) or any(line.words for line in self.lines)
        return _BAND * has_band + _OUTAGE * any(span.words for span in self.outages) + 2

    @property
    def height(self) -> int:
        """The whole height, in pixels."""
        return self.top + sum(_OUTSIDE if lane.is_outside else self.lane_height for lane in self.lanes) + 2

    @property
    def end(self) -> int:
        """The instant that the axis has to reach, with room for the words of the last pin."""
        instants = [span.end for lane in self.lanes for span in lane.spans]
        for pin in (pin for lane in self.lanes for pin in lane.pins):
            is_wide = pin.side > 0 and _width(pin) - _disc(pin) > _RIGHT
            instants.append(pin.at * (112 if is_wide else 108 if pin.words else 100) // 100)
        instants += [flag.end for flag in self.flags] + [one.at for one in self.lines if one.guess is None]
        return max(instants, default=0)

    def fit(self, height: int) -> None:
        """Make the lanes thinner or thicker, so that the row is about this high."""
        lanes = max(1, sum(not lane.is_outside for lane in self.lanes))
        self.lane_height = max(7, min(_THICKEST, self.lane_height + (height - self.height) // lanes))


def width_of(text: str) -> float:
    """Estimate the width of bold 12 px text in DejaVu Sans, the widest font that a reader may have."""
    return sum(5 if one in _NARROW_LETTERS else 12.5 if one in _WIDE_LETTERS else 8.6 for one in text)


class _Room:
    """Tracks which horizontal pixel ranges of one line are still free, so that labels don't overlap."""

    def __init__(self, left: float, right: float) -> None:
        self._free = [(left, right)]

    def take(self, left: float, right: float) -> None:
        """Mark the pixels from `left` to `right` as used."""
        parts = (part for low, high in self._free for part in ((low, min(high, left)), (max(low, right), high)))
        self._free = [(low, high) for low, high in parts if high > low]

    def is_free(self, left: float, right: float) -> bool:
        """Return whether all pixels from `left` to `right` are free."""
        return any(low <= left and right <= high for low, high in self._free)

    def find(self, width: float, left: float, right: float, near: float) -> float | None:
        """Reserve `width` free pixels between two bounds, closest to `near`; return their middle or None."""
        parts = ((max(low, left) + width / 2, min(high, right) - width / 2) for low, high in self._free)
        middles = [min(max(near, low), high) for low, high in parts if low <= high]
        middle = min(middles, key=lambda one: abs(one - near), default=None)
        if middle is not None:
            self.take(middle - width / 2, middle + width / 2)
        return middle


class TimeAxis:
    """One axis, and the rows that are drawn on it.

    Args:
        rows: all of them, so that the axis reaches the end of each.
        end: an instant that it has to reach anyway.
        begin: the instant at its left end.
        ticks: the instants to label, most important first; by default round ones.
    """

    def __init__(self, rows: Sequence[Row], end: int = 0, begin: int = 0, ticks: Sequence[Line] = ()) -> None:
        self._begin, self._ticks = begin, ticks
        self._end = max(end, *(row.end for row in rows), begin) or 1000
        self._end += 1000 * (self._end == begin)
        names = [lane.name for row in rows for lane in row.lanes if lane.name]
        longest = max((width_of(name[0]) for name in names), default=0)
        has_short = any(width_of(name[-1]) <= _GUTTERS[1] - 14 for name in names)
        self._wide = _GUTTERS[(longest > 0) + (longest > _GUTTERS[1] - 14)]
        self._narrow = _GUTTERS[has_short]

    def axis_html(self) -> str:
        """Return the axis for a page that has `STYLE`."""
        return self._html("", self._tick_labels, _AXIS, {})

    def row_html(self, row: Row, description: str = "") -> str:
        """Return a row for a page that has `STYLE`; `description` is for screen readers."""
        named = {"role": "img", "aria-label": description} if description else {}
        return self._html(self._shapes(row), lambda width: self._labels(row, width), row.height, named)

    def svg(self, row: Row, description: str, width: int, *, standalone: bool) -> str:
        """Return the axis and a row as one SVG of a fixed width; a `standalone` one brings its style sheet."""
        gutter, plot = self._layout(width)
        parts = [
            tag("svg", raw="".join(content), cls="tl-plot", x=gutter, y=y, width=plot, height=height)
            for content, y, height in (
                (self._tick_labels(width), 0, _AXIS),
                ([self._shapes(row), *self._labels(row, width)], _AXIS, row.height),
            )
        ]
        whole = tag("g", raw="".join(parts), cls="tl")
        return frame([whole], width, _AXIS + row.height, description, STYLE if standalone else "")

    def _html(
        self, shapes: str, labels: Callable[[int], Iterable[str]], height: int, named: dict[str, str]
    ) -> str:
        """Return shapes with the labels of every width. A label that several widths share is written once."""
        shown_in, groups = defaultdict[str, dict[str, None]](dict), defaultdict[str, str](str)
        for number, width in enumerate(WIDTHS):
            for label in labels(width):
                shown_in[label][f"tl-{number}"] = None
        for label, classes in shown_in.items():
            groups[" ".join(classes)] += label
        inside = shapes + "".join(tag("g", raw=raw, cls=f"tl-some {cls}") for cls, raw in groups.items())
        space = "http://www.w3.org/2000/svg"
        plot = tag("svg", raw=inside, cls="tl-plot", xmlns=space, width="100%", height=height)
        padded = tag("div", raw=plot, cls=f"tl-wide-{self._wide} tl-narrow-{self._narrow}", **_UNREAD)
        return tag("div", "", raw=padded, cls="tl", **named)

    def _layout(self, width: int) -> tuple[int, int]:
        """Return the widths in pixels of the left gutter and of the plot, for a picture of this width."""
        gutter = self._narrow if width < WIDTHS[2] else self._wide
        return gutter, width - gutter - _RIGHT

    def _part(self, at: int) -> float:
        """Return where an instant is, from 0 to 1; one outside of the axis is at its edge."""
        return min(max((at - self._begin) / (self._end - self._begin), 0), 1)

    def _x(self, at: int) -> str:
        return _percent(self._part(at))

    def _tick_labels(self, width: int) -> Iterator[str]:
        gutter, plot = self._layout(width)
        steps = (first * 10**power for power in range(19) for first in (1, 2, 5))
        step = next(step for step in steps if step * plot >= 58 * (self._end - self._begin))
        round_ones = range(-(-self._begin // step) * step, self._end + 1, step)
        room = _Room(-gutter, plot + _RIGHT)
        for tick in self._ticks or [Line(at, (brief(at),), "quiet") for at in round_ones]:
            x, wide = self._part(tick.at) * plot, width_of(tick.words[0]) + 2
            middle = room.find(wide, x - wide * 0.8, x + wide * 0.8, x)
            if middle is not None:
                yield _text(tick.words[0], f"tl-{tick.look}", _percent(middle / plot), 10)
                yield _upright(self._x(tick.at), _AXIS - 4, _AXIS, "tl-tick")

    # -- shapes, which are the same at every width -------------------------------------------------------

    def _shapes(self, row: Row) -> str:
        middles = _middles(row)
        bottom = row.top + row.lane_height * sum(not lane.is_outside for lane in row.lanes) + 2
        parts = [tag("rect", cls="tl-queue", x=-200, width=4000, height=bottom)]
        parts += [self._rect(span, "tl-outage", 0, bottom) for span in row.outages]
        for flag in row.flags:  # behind the bars, so that it crosses no word
            left, right, y = self._x(flag.start), self._x(flag.end), _BAND / 2 + 1
            parts += [_upright(x, y - 6, bottom, "tl-rule tl-mark") for x in (left, right)]
            parts.append(tag("line", cls="tl-line tl-mark", x1=left, x2=right, y1=y, y2=y))
        if row.lanes and row.lanes[-1].is_outside:
            parts.append(tag("rect", cls="tl-outside", x=-200, y=bottom, width=4000, height=_OUTSIDE))
        for lane, y in zip(row.lanes, middles, strict=True):
            high = row.lane_height - max(2, row.lane_height // 5)
            for span in lane.spans:
                if span.look in _LINES:
                    ends = {"x1": self._x(span.start), "x2": self._x(span.end)}
                    parts.append(tag("line", "", raw="", cls=f"tl-line tl-{span.look}", y1=y, y2=y, **ends))
                else:
                    parts.append(self._rect(span, f"tl-bar tl-{span.look}", y - high / 2, high))
        for line in row.lines:
            upright = _upright(
                self._x(line.at), 4 if line.words else row.top, bottom, f"tl-rule tl-{line.look}"
            )
            parts.append(_for_guess(line, upright))
        return "".join(parts)

    def _rect(self, span: Span, cls: str, y: float, height: float) -> str:
        width = _percent(max(0.001, self._part(span.end) - self._part(span.start)))
        title = tag("title", span.title) if span.title else ""
        return tag("rect", raw=title, cls=cls, x=self._x(span.start), y=y, width=width, height=height, rx=4)

    # -- words and signs, laid out for one width ---------------------------------------------------------

    def _labels(self, row: Row, width: int) -> Iterator[str]:
        gutter, plot = self._layout(width)
        yield from self._band(row, _Room(2 - gutter, plot + _RIGHT - 8), plot)
        above = _Room(0, plot)
        for outage in row.outages:  # its words can be wider than its tint
            middle = (self._part(outage.start) + self._part(outage.end)) * plot / 2
            for words in outage.words:
                if (x := above.find(width_of(words), 0, plot, middle)) is not None:
                    yield _text(words, "tl-halo tl-down", _percent(x / plot), row.top - _OUTAGE / 2 - 1)
                    break
        for lane, y in zip(row.lanes, _middles(row), strict=True):
            names = (*lane.name, *(f"{name[:10]}…" for name in lane.name[-1:] if gutter == _GUTTERS[2]))
            name = next((name for name in names if width_of(name) <= gutter - 14), "")
            if name:
                yield _text(name, "tl-quiet", -14, y, "end")
            if row.lane_height < THIN and not lane.is_outside:
                ends = (pin for pin in lane.pins if pin.side > 0 or pin.sign == FAILED)
                yield from (self._anchored(pin.at, y, _small_sign(pin)) for pin in ends)
                continue
            room = _Room(_LEFTMOST, plot + _RIGHT - 2)
            yield from self._pins(lane, room, plot, y)
            yield from self._span_words(lane.spans, room, plot, y)

    def _band(self, row: Row, room: _Room, plot: int) -> Iterator[str]:
        """Yield the SVG labels above a row's lanes: first for its flags, then for its vertical lines."""
        y = _BAND / 2 + 1
        for flag in row.flags:
            left, right = self._part(flag.start) * plot, self._part(flag.end) * plot
            # Words over an earlier bracket would seem to be that bracket's.
            earlier = [self._part(one.end) * plot + 2 for one in row.flags if one.start < one.end < flag.start]
            for words in flag.words:
                wide = width_of(words) + 16
                # A short bracket would vanish under its own words, so they stand beside it.
                is_short = 0 < right - left < wide + 16
                beside = right + wide / 2 + 3 if room.is_free(right, right + wide + 3) else left - wide / 2 - 3
                near = beside if is_short else (left + right) / 2
                leftmost = max([left - wide - 4, *earlier])
                if (middle := room.find(wide, leftmost, right + wide + 4, near)) is not None:
                    at = (flag.start + flag.end) // 2
                    if is_short:
                        at = flag.end if near > right else flag.start
                    shift = middle - self._part(at) * plot
                    yield self._anchored(at, y, _badge(words, "mark", shift, wide))
                    break
            room.take(left, right)
        for line in row.lines:
            if line.guess is None:
                room.take(self._part(line.at) * plot - 1, self._part(line.at) * plot + 1)
        for line in row.lines:
            x = self._part(line.at) * plot
            if beside_it := _beside(line.words, f"tl-{line.look}", room, (x - 1, x + 1), x):
                yield _for_guess(line, self._anchored(line.at, y, beside_it))

    def _pins(self, lane: Lane, room: _Room, plot: int, y: float) -> Iterator[str]:
        pins, halo = lane.pins, "tl-halo tl-light" if lane.is_outside else "tl-halo"
        major = sorted((pin for pin in pins if not pin.is_minor), key=lambda pin: pin.at)
        lefts, edge = [], float(_LEFTMOST)
        for pin in major:  # each moves right, clear of the one before it
            lefts.append(max(edge, self._left_of(pin, plot)))
            edge = lefts[-1] + _width(pin) + 1
        edge = plot + _RIGHT - 2
        for number in reversed(range(len(major))):  # and back, where that has pushed it over the edge
            edge = lefts[number] = min(lefts[number], edge - _width(major[number]) - 1)
        placed = [(pin, left) for pin, left in zip(major, lefts, strict=True) if left >= _LEFTMOST]
        for pin, left in placed:
            room.take(left, left + _width(pin))
        for pin in sorted((pin for pin in pins if pin.is_minor), key=lambda pin: (not pin.number, -pin.at)):
            left = self._left_of(pin, plot)
            if room.is_free(left, left + _width(pin)):
                room.take(left, left + _width(pin))
                placed.append((pin, left))
        for pin, left in sorted(placed, key=lambda one: (not one[0].number, -one[1])):
            x = self._part(pin.at) * plot
            words = _beside(pin.words, f"{halo} tl-{pin.look}", room, (left, left + _width(pin)), x)
            yield self._anchored(pin.at, y, _sign(pin, left - x) + words)

    def _left_of(self, pin: Pin, plot: int) -> float:
        x, wide = self._part(pin.at) * plot, _width(pin)
        if pin.side:
            return x + 2 if pin.side > 0 else x - wide - 1
        return x - (wide + _disc(pin) * bool(pin.sign)) / 2  # the sign is on the instant, its number before it

    def _span_words(self, spans: Iterable[Span], room: _Room, plot: int, y: float) -> Iterator[str]:
        for span in spans:
            left, right = self._part(span.start) * plot, self._part(span.end) * plot
            is_line = span.look in _LINES
            for words in span.words:
                wide = (20 if words in SYMBOLS else width_of(words)) + (14 if is_line else 3)
                if (middle := room.find(wide, left, right, (left + right) / 2)) is not None:
                    x, look = _percent(middle / plot), f"tl-{span.look}"
                    if words in SYMBOLS:
                        yield tag("svg", raw=_icon(words, look, 0), x=x, y=y)
                    else:
                        yield _text(words, f"tl-halo {look}" if is_line else look, x, y)
                    break

    def _anchored(self, at: int, y: float, shapes: str) -> str:
        """Wrap shapes in an `<svg>` whose origin is at the instant `at` and the height `y`."""
        return tag("svg", raw=shapes, x=self._x(at), y=y)


def _middles(row: Row) -> list[float]:
    """Return the y coordinate of each lane's centre line."""
    middles, y = [], row.top
    for lane in row.lanes:
        high = _OUTSIDE + 4 if lane.is_outside else row.lane_height
        middles.append(y + high / 2)
        y += high
    return middles


def _beside(labels: Words, cls: str, room: _Room, around: tuple[float, float], anchor: float) -> str:
    """Return SVG text for the longest label that fits right or left of `around`; "" if none fits."""
    left, right = around
    for words in labels:
        wide = max(map(width_of, words.split("\n"))) + 5
        if room.is_free(right, right + wide):
            room.take(right, right + wide)
            return _label(words, cls, round(right + 4 - anchor), "start")
        if room.is_free(left - wide, left):
            room.take(left - wide, left)
            return _label(words, cls, round(left - 4 - anchor), "end")
    return ""


def _label(words: str, cls: str, x: int, anchor: str) -> str:
    """Return SVG text of one or two lines, centred on the height of its lane."""
    upper, _, lower = words.partition("\n")
    if not lower:
        return _text(words, cls, x, 0, anchor)
    wide = round(max(width_of(upper), width_of(lower)))
    # The lane's own line would run between the two.
    cover = tag("rect", cls="tl-outside", x=x - wide * (anchor == "end"), y=-2, width=wide, height=4)
    return cover + _text(upper, f"{cls} tl-pair", x, -7, anchor) + _text(lower, f"{cls} tl-pair", x, 6, anchor)


def _disc(pin: Pin) -> float:
    """Return the width in pixels of the disc that shows a pin's number; 0 if it has no number."""
    return max(19, width_of(str(pin.number)) + 6) if pin.number else 0


def _width(pin: Pin) -> float:
    if pin.sign in SYMBOLS:
        return _disc(pin) + 24
    if pin.is_minor or not pin.sign:
        return _disc(pin) + width_of(pin.sign)
    return _disc(pin) + (width_of(pin.sign) + 8 if len(pin.sign) > 1 else 19)


def _sign(pin: Pin, left: float) -> str:
    """Return the SVG for a pin's numbered disc and its icon or badge, starting at the pixel `left`."""
    disc, look = _disc(pin), f"tl-{pin.look}"
    number = _badge(str(pin.number), "mark", left + disc / 2, disc) if disc else ""
    middle = round(left + (disc + _width(pin)) / 2)
    if pin.sign in SYMBOLS:
        corner = 12 if pin.sign.startswith("face") else 6
        behind = tag("rect", cls=f"tl-sign {look}", x=middle - 11.5, y=-11.5, width=23, height=23, rx=corner)
        return number + behind + _icon(pin.sign, look, middle)
    if not pin.sign:
        return number
    if pin.is_minor:
        return number + _text(pin.sign, look, middle, 0)
    return number + _badge(pin.sign, pin.look, middle, _width(pin) - disc)


def _icon(name: str, look: str, middle: float) -> str:
    return symbol(name, f"tl-{name[:4]} {look}", x=middle - 12, y=-12, width=24, height=24)


def _badge(words: str, look: str, middle: float, wide: float) -> str:
    shape = tag(
        "rect", cls=f"tl-badge tl-{look}", x=round(middle - wide / 2), y=-9, width=round(wide), height=18, rx=9
    )
    return shape + _text(words, f"tl-on tl-{look}", round(middle), 0)


def _small_sign(pin: Pin) -> str:
    """Return a pin's sign for a thin lane: a cross for a failure, and otherwise a dot."""
    if pin.sign == FAILED:
        return tag("path", cls=f"tl-rule tl-{pin.look}", d="M2 -3l6 6m0 -6l-6 6")
    return tag("circle", cls=f"tl-badge tl-{pin.look}", cx=5, r=3)


def _text(words: str, cls: str, x: object, y: float, anchor: str = "middle") -> str:
    return tag("text", words, cls=cls, x=x, y=y + 4, **{"text-anchor": anchor})


def _upright(x: str, top: float, bottom: float, cls: str) -> str:
    return tag("line", cls=cls, x1=x, x2=x, y1=top, y2=bottom)


def _for_guess(line: Line, shapes: str) -> str:
    return (
        shapes if line.guess is None else tag("g", raw=shapes, hidden="", **{"data-guessed": str(line.guess)})
    )


def _percent(part: float) -> str:
    return f"{round(part * 100, 2):g}%"
