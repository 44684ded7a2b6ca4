"""The state machine of a job as an SVG picture, with the path of one job through it.

The arrows come from `transitions.TRANSITIONS`, every one of them, so the picture cannot forget an arrow that
the queue has. Only where the boxes stand is decided here. Looks are classes, never inline styles.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from math import dist

from jobqueue.events import EventKind
from jobqueue.model import JobStatus
from jobqueue.simulation.chronicle import Entry, Note
from jobqueue.simulation.drawing.svg import frame, style_sheet, tag
from jobqueue.simulation.units import seconds
from jobqueue.transitions import TRANSITIONS, Arrow

WIDTH, HEIGHT = 920, 406
_HALF_WIDTH, _HALF_HEIGHT, _DOT = 74, 29, 8
_LANE, _LANES = 13, 24
"""In pixels: an arrow's offset from the centre line between two boxes, and the gap to a parallel arrow."""
_MOST_TIMES = 2
_LONGEST = 18
"""The most characters that an arrow's list of instants can have."""
_STEEP = 0.35
"""If an arrow's normal has at least this horizontal part, its label goes beside it, not above or below."""
_LABEL_AT = 0.42
"""A label's position along its arrow, from 0 to 1: before the middle, so opposite arrows' labels fit."""

Point = tuple[float, float]
"""A place in pixels, or a direction: across to the right, and down."""

PLACES: dict[JobStatus | None, Point] = {
    None: (48, 160),
    JobStatus.PENDING: (236, 160),
    JobStatus.RUNNING: (544, 160),
    JobStatus.SUCCEEDED: (826, 160),
    JobStatus.CANCELLED: (236, 360),
    JobStatus.DEAD: (544, 360),
}
"""The middle of each box; None is the dot from which a job comes in."""

VERBS = {
    EventKind.SUBMITTED: "submit",
    EventKind.LEASED: "poll",
    EventKind.RENEWED: "renew",
    EventKind.COMPLETED: "complete",
    EventKind.RETRY_SCHEDULED: "retry",
    EventKind.RELEASED: "release",
    EventKind.DEAD_LETTERED: "bury",
    EventKind.CANCELLED: "cancel",
    EventKind.REDRIVEN: "retry_dead",
}
"""The state transition for each kind of event. A refused call changes nothing, so it has none."""

MISS = "miss"
"""The transition of a job that became a dead letter while no worker held it."""

_STYLE = style_sheet("""
.sm-text{font:13px ui-monospace,"DejaVu Sans Mono",monospace;fill:var(--ink-2)}.sm-small{font-size:12px}
.sm-arrow{stroke:var(--edge);stroke-width:1.5;fill:none}.sm-head{fill:var(--edge)}
.sm-gone .sm-arrow{stroke:var(--ready);stroke-width:3}.sm-gone .sm-head{fill:var(--ready)}
.sm-gone .sm-text{fill:var(--ready);font-weight:700}.sm-dot{fill:var(--ink)}
.sm-box{fill:var(--bg);stroke:var(--edge);stroke-width:1.5}.sm-name{font-weight:700}
.sm-been .sm-box{stroke:var(--ready)}.sm-been .sm-name,.sm-now .sm-text{fill:var(--ink)}
.sm-now .sm-box{stroke-width:3.5}.sm-now.sm-pending .sm-box{fill:var(--ready-bg);stroke:var(--ready)}
.sm-now.sm-running .sm-box{fill:var(--run-bg);stroke:var(--run)}
.sm-now.sm-succeeded .sm-box{fill:var(--ok-bg);stroke:var(--ok)}
.sm-now.sm-dead .sm-box{fill:var(--dead-bg);stroke:var(--dead)}
.sm-now.sm-cancelled .sm-box{fill:var(--wait-bg);stroke:var(--wait)}
""")


@dataclass(frozen=True, slots=True)
class Step:
    """One state transition that a job made, and its instant."""

    verb: str
    at: int


def path_of(entries: Iterable[Entry], job_id: str) -> tuple[Step, ...]:
    """Return the state transitions that one job made, in order, according to its events."""
    path: list[Step] = []
    for entry in entries:
        if isinstance(entry, Note) or entry.job_id != job_id or entry.kind not in VERBS:
            continue
        verb = VERBS[entry.kind]
        if entry.kind is EventKind.DEAD_LETTERED and entry.worker_id is None:
            verb = MISS
        elif entry.kind is EventKind.DEAD_LETTERED and path[-1].verb == "release":
            path.pop()  # a job that is released after its deadline has two events, but takes one arrow
        path.append(Step(verb, entry.at))
    return tuple(path)


class LifeDiagram:
    """Draws the state machine.

    Args:
        path: the way of one job, drawn on top; nothing for the bare machine.
        job_id: whose way it is.
        standalone: bring a style sheet and a background along, for a notebook or a file.
        words: what to write for a verb or a status, in place of its name in the code.
    """

    def __init__(
        self,
        path: Iterable[Step] = (),
        job_id: str = "",
        *,
        standalone: bool = False,
        words: Mapping[str, str] | None = None,
    ) -> None:
        self._words = words or {}
        self._path = tuple(path)
        self._job_id = job_id
        self._standalone = standalone
        self._been = {TRANSITIONS[step.verb].target for step in self._path}
        self._status = TRANSITIONS[self._path[-1].verb].target if self._path else None

    def svg(self) -> str:
        """Return the picture."""
        # The arrows that the job took have the class `sm-gone`. They come last, so no grey arrow covers them.
        parts = sorted(self._arrows(), key=lambda drawn: "sm-gone" in drawn)
        x, y = PLACES[None]
        parts.append(tag("circle", cls="sm-dot", cx=x, cy=y, r=_DOT))
        parts += [self._state(status) for status in JobStatus]
        return frame(parts, WIDTH, HEIGHT, self.summary(), _STYLE if self._standalone else "")

    def _repr_html_(self) -> str:
        """Return the picture for a notebook."""
        return self.svg()

    def summary(self) -> str:
        """Return what the picture shows, in words."""
        if not self._path:
            return "State machine of a job: " + "; ".join(self._arrow_words(verb) for verb in TRANSITIONS)
        steps = []
        for step in self._path:
            target = TRANSITIONS[step.verb].target
            steps.append(f"{seconds(step.at)} {self._word(step.verb)}, {self._word(target)}")
        return f"{self._job_id}'s path: {'; '.join(steps)}"

    # -- parts -------------------------------------------------------------------------------------------

    def _word(self, name: str) -> str:
        return self._words.get(name, name)

    def _arrow_words(self, verb: str) -> str:
        arrow = TRANSITIONS[verb]
        origin = "" if arrow.source is None else f" from {self._word(arrow.source)}"
        return f"{self._word(verb)} leads{origin} to {self._word(arrow.target)}"

    def _state(self, status: JobStatus) -> str:
        x, y = PLACES[status]
        is_now = status is self._status
        looks = ["sm-state", f"sm-{status.lower()}"]
        if status in self._been:
            looks.append("sm-been")
        if is_now:
            looks.append("sm-now")

        box = tag(
            "rect",
            cls="sm-box",
            x=x - _HALF_WIDTH,
            y=y - _HALF_HEIGHT,
            width=2 * _HALF_WIDTH,
            height=2 * _HALF_HEIGHT,
            rx=9,
        )
        words = [_text(self._word(status), x, y - 2 if is_now else y + 5, "middle", "sm-name")]
        if is_now:
            words.append(_text(f"{self._job_id} is here", x, y + 16, "middle", "sm-small"))
        return tag("g", raw=box + "".join(words), cls=" ".join(looks))

    def _arrows(self) -> list[str]:
        between = Counter[tuple[JobStatus | None, JobStatus]]()  # the arrows so far, by their ends
        drawn = []
        for verb, arrow in TRANSITIONS.items():
            ends = (arrow.source, arrow.target)
            drawn.append(self._arrow(verb, _line(arrow, lane=between[ends])))
            between[ends] += 1
        return drawn

    def _arrow(self, verb: str, line: "_Line") -> str:
        times = [seconds(step.at) for step in self._path if step.verb == verb]
        shaft = tag("path", cls="sm-arrow", d=line.path)
        head = tag("path", cls="sm-head", d=_head(line.tip, line.heading))
        words = [self._word(verb)]
        if times:
            words.append(_in_short(times))
        label = _label(words, line.middle, line.side)
        title = tag("title", f"{self._arrow_words(verb)}. {TRANSITIONS[verb].rule}")
        return tag("g", raw=title + shaft + head + label, cls="sm-gone" if times else "sm-open")


@dataclass(frozen=True, slots=True)
class _Line:
    """An arrow's geometry: its SVG path, its tip and direction, and its label's anchor and side."""

    path: str
    tip: Point
    heading: Point
    middle: Point
    side: Point


def _line(arrow: Arrow, lane: int) -> _Line:
    """Compute an arrow's geometry; `lane` counts the earlier arrows with the same source and target."""
    if arrow.source is arrow.target:
        return _loop(arrow, lane)
    is_level = PLACES[arrow.source][1] == PLACES[arrow.target][1]
    # Between two boxes side by side there is room for one arrow each way, with its times.
    return _arc(arrow, lane) if is_level and lane else _straight(arrow, lane)


def _straight(arrow: Arrow, lane: int) -> _Line:
    """Compute a straight arrow between two boxes, shifted to its left if an opposite arrow exists."""
    source, target = PLACES[arrow.source], PLACES[arrow.target]
    heading = _heading(source, target)
    across, down = heading
    left = (down, -across)

    comes_back = any(
        other.source is arrow.target and other.target is arrow.source for other in TRANSITIONS.values()
    )
    shift = (_LANE if comes_back else 0) + lane * _LANES
    offset = _moved((0, 0), left, shift)

    leaves_after = _DOT + 4.0 if arrow.source is None else _way_out(offset, heading)
    stops_before = _way_out(offset, (-across, -down)) + 3
    start = _moved(_moved(source, left, shift), heading, leaves_after)
    tip = _moved(_moved(target, left, shift), heading, -stops_before)

    middle = _moved(start, heading, dist(start, tip) * _LABEL_AT)
    end = _moved(tip, heading, -6)  # the shaft ends inside the head: a thick one would blunt the tip
    return _Line(f"M{_xy(start)}L{_xy(end)}", tip, heading, middle, left)


def _heading(start: Point, end: Point) -> Point:
    """Return the direction from one point to another, with a length of 1."""
    (x1, y1), (x2, y2) = start, end
    length = dist(start, end)
    return (x2 - x1) / length, (y2 - y1) / length


def _moved(point: Point, heading: Point, distance: float) -> Point:
    (x, y), (across, down) = point, heading
    return x + across * distance, y + down * distance


def _loop(arrow: Arrow, lane: int) -> _Line:
    """Compute a loop above a box, for a transition that stays in the same state."""
    x, y = PLACES[arrow.source]
    x += lane * 3 * _LANES
    top = y - _HALF_HEIGHT - 2
    path = f"M{x - 24} {top}C{x - 34} {top - 52} {x + 34} {top - 52} {x + 24.5} {top - 7}"
    return _Line(path, (x + 23, top), (-0.2, 0.98), (x, top - 40), (0, -1))


def _arc(arrow: Arrow, lane: int) -> _Line:
    """Compute an arrow that arcs over the straight arrows between two boxes at the same height."""
    (x1, y), (x2, _) = PLACES[arrow.source], PLACES[arrow.target]
    toward = 1 if x2 > x1 else -1
    top = y - _HALF_HEIGHT - 2
    rise = 8 + 40 * lane
    start = x1 + toward * 56
    tip = x2 - toward * 56
    path = f"M{start} {top}C{start + toward * 20} {top - rise} {tip - toward * 20} {top - rise} {tip} {top - 6}"
    return _Line(path, (tip, top), (toward * 0.43, 0.9), ((start + tip) / 2, top - 0.75 * rise + 4), (0, -1))


def _way_out(offset: Point, heading: Point) -> float:
    """Return the distance along `heading` to a box's edge, from the point at `offset` from its centre."""
    ways = []
    for off, toward, half in zip(offset, heading, (_HALF_WIDTH, _HALF_HEIGHT), strict=True):
        if abs(toward) > 1e-9:  # noqa: PLR2004 - a level line never leaves through the top
            ways.append((half - (off if toward > 0 else -off)) / abs(toward))
    return min(ways)


def _head(tip: Point, heading: Point) -> str:
    """Return the path of an arrow's head: a triangle that is 11 pixels long and 10 wide."""
    across, down = heading
    base = _moved(tip, heading, -11)
    left = _moved(base, (down, -across), 5)
    right = _moved(base, (down, -across), -5)
    return f"M{_xy(tip)}L{_xy(left)}L{_xy(right)}Z"


def _label(lines: list[str], middle: Point, side: Point) -> str:
    """Return SVG text for an arrow's label, on the arrow's outer side so that no arrow crosses it."""
    x, y = _moved(middle, side, 10)
    across, down = side
    further_lines = len(lines) - 1
    if abs(across) >= _STEEP:  # beside the arrow
        anchor = "start" if across > 0 else "end"
        y += 5 - 8 * further_lines + down * 6
    else:  # below or above it
        anchor = "middle"
        y += 10 if down > 0 else -16 * further_lines
    looks = ("sm-verb", "sm-small")
    return "".join(_text(words, x, y + 16 * row, anchor, looks[row]) for row, words in enumerate(lines))


def _text(words: str, x: float, y: float, anchor: str, look: str) -> str:
    return tag("text", words, cls=f"sm-text {look}", x=f"{x:.1f}", y=f"{y:.1f}", **{"text-anchor": anchor})


def _in_short(times: list[str]) -> str:
    """Join the first instants that fit in a label, and append "+n" for the rest.

    >>> _in_short(["0.0 s", "31.0 s", "33.0 s"]), _in_short(["1234.567 s", "1241.567 s"])
    ('0.0 s, 31.0 s +1', '1234.567 s +1')
    """
    for most in range(_MOST_TIMES, 0, -1):
        more = len(times) - most
        short = ", ".join(times[:most]) + (f" +{more}" if more > 0 else "")
        if len(short) <= _LONGEST:
            break
    return short


def _xy(point: Point) -> str:
    return f"{point[0]:.1f} {point[1]:.1f}"
