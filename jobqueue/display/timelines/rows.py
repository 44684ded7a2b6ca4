"""The records that describe a picture on a time axis.

`lanes.py` builds them, and `time_axis.py` draws them.

A `Row` is the picture of one run:

                    (ready at 6 s)     | deadline      a `Flag` and a `Line`; their texts are in the *band*
    mail J1    [A's lease]····[B's lease] ✓            a `Lane`, with three `Span`s and a `Pin`
    really       ☹ A crashes                           the *outside* lane: what the queue can't see

Instants are in milliseconds, and sizes in pixels. A `look` names a class of `time_axis_style.py`, such as "run"
for `tl-run`.
"""

from dataclasses import dataclass, field
from math import ceil
from typing import Literal

from jobqueue.display.icons import SYMBOLS
from jobqueue.display.svg import percent
from jobqueue.display.timelines.timeline import Effect

LANE = 34
"""The usual height of a lane."""
THIN = 17
"""The height below which a lane has no room for text."""
BAND = 24
"""The height of the strip above the lanes that has the labels of flags and lines."""
STRIP = 16
"""The height of a strip with one line of text, such as an outage's."""
OUTSIDE = 30
"""The height of the lane for events that the queue can't see."""
TALL_OUTSIDE = 74
"""That lane's height if its labels are below its pins, where there's more room than between them."""
RIGHT_MARGIN = 48
"""The room right of the axis, for the signs at a run's end."""
FAILED = "✕"
"""The sign at the end of an attempt whose worker reports a failure."""
ICON_SIZE = 24
"""The width and height of an icon or a face."""
PILE_ROWS = 4
"""How many squares one column of a pile has; see `Pin.pile`."""
PILE_PITCH = 6
"""The distance from one square of a pile to the next."""

# A pin's `side`: where it's drawn, relative to its instant.
BEFORE = -1
CENTRED = 0
AFTER = 1

_MIN_LANE_HEIGHT = 6
_MAX_LANE_HEIGHT = 56
_LANES_PADDING = 2  # above and below the queue's lanes
_TALL_LANE_PINS_Y = 23  # a tall lane's pins are in its upper part, above their labels
_DISC_SIZE = 19  # a number or a single letter is drawn on a disc
_LINE_LOOKS = {"ready", "wait", "frozen", "zombie", "marked"}
_NARROW_LETTERS = " .,:;'!|()ijlftrIJ"
_WIDE_LETTERS = "mwMW…✓✕♥↻"

PinLook = Literal["plain", "ready", "run", "wait", "ok", "dead", "ghost", "open", "mark"]
LineLook = Literal["reference", "quiet", "mark", "now"]

Words = tuple[str, ...]
"""Alternative wordings of one label, longest first. The first that fits is shown, or none."""


def width_of(text: str) -> float:
    """Estimate the width of bold 12 px text in DejaVu Sans, the widest font that a reader may have."""
    return sum(_estimate_letter_width(letter) for letter in text)


def _estimate_letter_width(letter: str) -> float:
    if letter in _NARROW_LETTERS:
        return 5
    return 12.5 if letter in _WIDE_LETTERS else 8.6


@dataclass(frozen=True, slots=True)
class Span:
    """A period on a timeline lane, drawn as a line if the job or worker is waiting and otherwise as a bar.

    `words` has the alternative wordings of its label, and `title` is its tooltip.
    """

    look: str
    start: int
    end: int
    words: Words = ()
    title: str = ""

    @property
    def is_line(self) -> bool:
        """Whether the span is drawn as a line instead of a bar."""
        return self.look in _LINE_LOOKS


@dataclass(frozen=True, slots=True)
class Pin:
    """An icon or a badge that marks an event on a timeline lane, with an optional label.

    Args:
        at: the instant.
        look: its color.
        sign: a symbol such as "face-frozen", or a word for a badge; empty for only the number.
        words: the label beside it, in variants from longest to shortest. A line break makes two lines.
        number: its place among the events that the answer counts; 0 if it isn't counted.
        side: `BEFORE` the instant, `CENTRED` on it, or `AFTER` it.
        is_minor: whether it's left out where it touches a later pin. Other pins move aside.
        pile: how many small squares it shows in place of a sign: one for each attempt too short to draw.
        scale: how much its number and its sign are enlarged.
        effect: the side effect that it stands for, if any.
    """

    at: int
    look: PinLook
    sign: str = ""
    words: Words = ()
    number: int = 0
    side: int = CENTRED
    is_minor: bool = False
    pile: int = 0
    scale: float = 1
    effect: Effect | None = None

    @property
    def disc_width(self) -> float:
        """The width of the circle that shows the pin's number, or 0 if the pin has no number."""
        return max(_DISC_SIZE, width_of(str(self.number)) + 6) if self.number else 0

    @property
    def sign_width(self) -> float:
        """The width of the event marker's icon or badge, in pixels.

        If `is_minor` is set, the marker has bare text instead of a badge.
        """
        if self.pile:
            return ceil(self.pile / PILE_ROWS) * PILE_PITCH
        if self.sign in SYMBOLS:
            return ICON_SIZE
        if self.is_minor or not self.sign:
            return width_of(self.sign)
        return width_of(self.sign) + 8 if len(self.sign) > 1 else _DISC_SIZE

    @property
    def width(self) -> float:
        """The total drawn width of the pin's number and its icon or badge, in pixels."""
        return (self.disc_width + self.sign_width) * self.scale

    @property
    def reach(self) -> int:
        """The time up to which the axis must extend so that the pin's icon and label fit."""
        # The axis' scale isn't known yet, so the extra room is a percentage of the instant.
        extra_percent = 0
        if self.side == AFTER and self.sign_width > RIGHT_MARGIN:
            extra_percent = 30 if self.pile else 12
        elif self.words:
            extra_percent = 8
        return self.at * (100 + extra_percent) // 100


@dataclass(slots=True)
class Lane:
    """One horizontal track of a timeline, usually for a job or a worker.

    If `is_outside` is true, the lane shows events that the queue can't see.

    A narrow picture makes room for the last wording of `name`; end it with "" if the name can go.
    `height` is 0 for the usual height of the row's lanes.
    """

    name: Words = ()
    spans: list[Span] = field(default_factory=list)
    pins: list[Pin] = field(default_factory=list)
    is_outside: bool = False
    height: int = 0


@dataclass(frozen=True, slots=True)
class Flag:
    """A labeled marker above a timeline's lanes.

    It's drawn as a bracket over a period, or as a flag if `start` equals `end`.
    """

    start: int
    end: int
    words: Words


@dataclass(frozen=True, slots=True)
class Line:
    """A vertical line across a timeline at the time `at`.

    If `guess` is set, the line is hidden until the reader picks that option of a story's question.
    """

    at: int
    words: Words = ()
    look: LineLook = "reference"
    guess: int | None = None


@dataclass(slots=True)
class Row:
    """The timeline picture of one run, with its lanes, flags, vertical lines and outages.

    Above the lanes are up to three strips of text: one for outages, one for the reader's guess, and the *band*
    with the labels of flags and lines. If the row `stretches`, its heights are written as percentages, so a
    page can give it any greater height.
    """

    lanes: list[Lane]
    flags: list[Flag] = field(default_factory=list)
    lines: list[Line] = field(default_factory=list)
    outages: list[Span] = field(default_factory=list)
    lane_height: int = LANE
    stretches: bool = False

    @property
    def guess_top(self) -> int:
        """The y coordinate of the top of the strip that labels the reader's answer to a story's question.

        Vertical lines don't reach above it, so that they don't cross an outage's label.
        """
        return STRIP if any(outage.words for outage in self.outages) else 0

    @property
    def band_top(self) -> int:
        """The y coordinate of the top of the strip that has the labels of flags and vertical lines."""
        has_guesses = any(line.guess is not None for line in self.lines)
        return self.guess_top + STRIP if has_guesses else self.guess_top

    @property
    def band_middle(self) -> float:
        """The y coordinate at which the labels and brackets just above the lanes are drawn."""
        return self.band_top + BAND / 2 + 1

    @property
    def top(self) -> int:
        """The y coordinate of the top of the first lane."""
        has_band = self.flags or any(line.words for line in self.lines if line.guess is None)
        return self.band_top + (BAND if has_band else 0) + _LANES_PADDING

    @property
    def bottom(self) -> int:
        """The y coordinate where the queue's lanes end and the lane of outside events begins."""
        heights = [self.height_of(lane) for lane in self.lanes if not lane.is_outside]
        return self.top + sum(heights) + _LANES_PADDING

    @property
    def height(self) -> int:
        """The row's total height in pixels."""
        return self.bottom + sum(self.height_of(lane) for lane in self.lanes if lane.is_outside)

    @property
    def end(self) -> int:
        """The time up to which the axis must extend to show the whole row, including the last pin's label."""
        instants = [flag.end for flag in self.flags]
        instants += [line.at for line in self.lines if line.guess is None]
        for lane in self.lanes:
            instants += [span.end for span in lane.spans]
            instants += [pin.reach for pin in lane.pins]
        return max(instants, default=0)

    def height_of(self, lane: Lane) -> int:
        """Return the height of one of the row's lanes, in pixels."""
        return lane.height or (OUTSIDE if lane.is_outside else self.lane_height)

    def y(self, pixels: float) -> float | str:
        """Convert a vertical distance in pixels to an SVG coordinate, as a percentage if the row stretches."""
        return percent(pixels / self.height) if self.stretches else pixels

    def middles(self) -> list[tuple[Lane, float]]:
        """Return each lane together with the y coordinate of its center line."""
        middles = []
        y = self.top
        for lane in self.lanes:
            top = self.bottom if lane.is_outside else y
            middle = _TALL_LANE_PINS_Y if lane.height == TALL_OUTSIDE else self.height_of(lane) / 2
            middles.append((lane, top + middle))
            y += self.height_of(lane)
        return middles

    def fit(self, height: int, thinnest: int = _MIN_LANE_HEIGHT) -> None:
        """Adjust the default lane height so that the whole row is about `height` pixels high."""
        lanes = [lane for lane in self.lanes if not lane.is_outside and not lane.height]
        change = (height - self.height) // max(1, len(lanes))
        self.lane_height = max(thinnest, min(_MAX_LANE_HEIGHT, self.lane_height + change))
