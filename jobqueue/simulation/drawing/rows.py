"""What a picture on a time axis is made of: rows of lanes, with their spans, pins, flags and lines.

Instants are in milliseconds, and sizes in pixels. A `look` names a class of `time_axis_style.py`, such as "run"
for `tl-run`. `lanes.py` builds these records from a timeline, and `time_axis.py` draws them.
"""

from dataclasses import dataclass, field
from math import ceil

from jobqueue.simulation.drawing.icons import SYMBOLS
from jobqueue.simulation.drawing.svg import percent

LANE = 34
"""The usual height of a lane."""
THIN = 17
"""The height below which a lane has no room for words."""
BAND = 24
"""The height of the strip above the lanes that has the words of flags and lines."""
STRIP = 16
"""The height of a strip with one line of words, such as an outage's."""
OUTSIDE = 30
"""The height of the lane for events that the queue can't see."""
TALL_OUTSIDE = 74
"""That lane's height if its words stand below its pins, where there's more room than between them."""
RIGHT_MARGIN = 48
"""The room right of the axis, for the signs at a run's end."""
FAILED = "✕"
"""The sign at the end of an attempt whose worker reports a failure."""

PILE_ROWS, PILE_PITCH = 4, 6
"""How many squares a column of a pile has, and the distance from one square to the next."""

_THINNEST, _THICKEST = 6, 56
_LINE_LOOKS = {"ready", "wait", "frozen", "zombie", "marked"}
_NARROW_LETTERS = " .,:;'!|()ijlftrIJ"
_WIDE_LETTERS = "mwMW…✓✕♥↻"

Words = tuple[str, ...]
"""Alternative wordings of one label, longest first. The first that fits is shown, or none."""


def width_of(text: str) -> float:
    """Estimate the width of bold 12 px text in DejaVu Sans, the widest font that a reader may have."""
    return sum(_letter_width(letter) for letter in text)


def _letter_width(letter: str) -> float:
    if letter in _NARROW_LETTERS:
        return 5
    return 12.5 if letter in _WIDE_LETTERS else 8.6


@dataclass(frozen=True, slots=True)
class Span:
    """A stretch of time on a lane: a line if the job or worker waits, else a bar. `title` is its tooltip."""

    look: str
    start: int
    end: int
    words: Words = ()
    title: str = ""

    @property
    def is_line(self) -> bool:
        """Whether it's drawn as a line, and not as a bar."""
        return self.look in _LINE_LOOKS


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
        pile: how many small squares it shows in place of a sign: one for each attempt too short to draw.
        scale: how much its number and its sign are enlarged.
    """

    at: int
    look: str
    sign: str = ""
    words: Words = ()
    number: int = 0
    side: int = 0
    is_minor: bool = False
    pile: int = 0
    scale: float = 1

    @property
    def disc_width(self) -> float:
        """The width of the disc that shows its number; 0 if it has no number."""
        return max(19, width_of(str(self.number)) + 6) if self.number else 0

    @property
    def sign_width(self) -> float:
        """The width of its icon or badge. A minor pin's sign is bare text."""
        if self.pile:
            return ceil(self.pile / PILE_ROWS) * PILE_PITCH
        if self.sign in SYMBOLS:
            return 24
        if self.is_minor or not self.sign:
            return width_of(self.sign)
        return width_of(self.sign) + 8 if len(self.sign) > 1 else 19

    @property
    def width(self) -> float:
        """The width of its number and its sign together, as they are drawn."""
        return (self.disc_width + self.sign_width) * self.scale

    @property
    def reach(self) -> int:
        """The instant that the axis has to reach, so that the sign and the words fit."""
        # The axis' scale isn't known yet, so the extra room is a share of the instant: 30, 12 or 8 percent.
        if self.side > 0 and self.sign_width > RIGHT_MARGIN:
            return self.at * (130 if self.pile else 112) // 100
        return self.at * 108 // 100 if self.words else self.at


@dataclass(slots=True)
class Lane:
    """One horizontal track, for a job or a worker; or, if `is_outside`, for events the queue can't see.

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
    """The picture of one run: its lanes, the flags and vertical lines over them, and its outages.

    Above the lanes are up to three strips of words: for outages, for the reader's guess, and the band. If the
    row `stretches`, its heights are written as percentages, so a page can give it any greater height.
    """

    lanes: list[Lane]
    flags: list[Flag] = field(default_factory=list)
    lines: list[Line] = field(default_factory=list)
    outages: list[Span] = field(default_factory=list)
    lane_height: int = LANE
    stretches: bool = False

    @property
    def guess_top(self) -> int:
        """Where the strip for the reader's guess begins. No line reaches higher, into an outage's words."""
        return STRIP if any(outage.words for outage in self.outages) else 0

    @property
    def band_top(self) -> int:
        """Where the band begins."""
        has_guesses = any(line.guess is not None for line in self.lines)
        return self.guess_top + STRIP if has_guesses else self.guess_top

    @property
    def top(self) -> int:
        """Where the lanes begin."""
        has_band = self.flags or any(line.words for line in self.lines if line.guess is None)
        return self.band_top + (BAND if has_band else 0) + 2

    @property
    def bottom(self) -> int:
        """Where the queue's lanes end, and the lane of outside events begins."""
        return self.top + sum(self.height_of(lane) for lane in self.lanes if not lane.is_outside) + 2

    @property
    def height(self) -> int:
        """The whole height."""
        return self.bottom + sum(self.height_of(lane) for lane in self.lanes if lane.is_outside)

    @property
    def end(self) -> int:
        """The instant that the axis has to reach, with room for the words of the last pin."""
        instants = [flag.end for flag in self.flags]
        instants += [line.at for line in self.lines if line.guess is None]
        for lane in self.lanes:
            instants += [span.end for span in lane.spans]
            instants += [pin.reach for pin in lane.pins]
        return max(instants, default=0)

    def height_of(self, lane: Lane) -> int:
        """Return the height of one of its lanes."""
        return lane.height or (OUTSIDE if lane.is_outside else self.lane_height)

    def y(self, pixels: float) -> float | str:
        """Return a height, or a distance from the top, as an SVG coordinate."""
        return percent(pixels / self.height) if self.stretches else pixels

    def middles(self) -> list[tuple[Lane, float]]:
        """Return each lane with its centre line's distance from the top."""
        middles = []
        y = self.top
        for lane in self.lanes:
            top = self.bottom if lane.is_outside else y
            # A tall lane's pins are in its upper part, above their words.
            middle = 23 if lane.height == TALL_OUTSIDE else self.height_of(lane) / 2
            middles.append((lane, top + middle))
            y += self.height_of(lane)
        return middles

    def fit(self, height: int, thinnest: int = _THINNEST) -> None:
        """Make the lanes of the usual height thinner or thicker, so that the row is about this high."""
        lanes = [lane for lane in self.lanes if not lane.is_outside and not lane.height]
        change = (height - self.height) // max(1, len(lanes))
        self.lane_height = max(thinnest, min(_THICKEST, self.lane_height + change))
