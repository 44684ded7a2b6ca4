"""Draws the state machine of a job as an SVG picture, with the path of one job through it.

    LifeDiagram(path_of(world.chronicle.entries, "J1"), "J1").svg()

The arrows come from `transitions.TRANSITIONS`, so the picture has every transition of the queue. A *verb* is
a key of that table, such as "poll". `state_layout.py` has the positions of the boxes and the arrows.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from jobqueue.display.notes import Entry, Note
from jobqueue.display.state_layout import (
    BOX_HALF_HEIGHT,
    BOX_HALF_WIDTH,
    DOT_RADIUS,
    PLACES,
    ArrowShape,
    arrow_shapes,
)
from jobqueue.display.svg import frame, tag
from jobqueue.display.units import seconds
from jobqueue.events import EventKind
from jobqueue.model import JobStatus
from jobqueue.transitions import TRANSITIONS

WIDTH, HEIGHT = 920, 406

_MAX_LISTED_TIMES = 2
"""The maximum number of times that an arrow's label lists."""
_MAX_TIME_LIST_CHARS = 18
"""The maximum length of that list."""
_MIN_STEEP_NORMAL_X = 0.35
"""If an arrow's normal has at least this horizontal part, its label goes beside it, not above or below."""
_LABEL_GAP = 10
_LINE_HEIGHT = 16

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
"""The state transition for each kind of event. A rejected call changes nothing, so it has none."""

MISS = "miss"
"""The transition of a job that became a dead letter while no worker held it."""


@dataclass(frozen=True, slots=True)
class Step:
    """One state transition of a job, and the time at which it happened."""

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
    """Draws the state machine of a job, optionally with one job's path highlighted.

    Args:
        path: the transitions of one job, which are highlighted; empty for the bare machine.
        job_id: that job's id.
        words: what to write for a verb or a status, in place of its name in the code.
    """

    def __init__(
        self,
        path: Iterable[Step] = (),
        job_id: str = "",
        *,
        words: Mapping[str, str] | None = None,
    ) -> None:
        self._display_names = words or {}
        self._path = tuple(path)
        self._job_id = job_id
        self._visited = {TRANSITIONS[step.verb].target for step in self._path}
        self._current = TRANSITIONS[self._path[-1].verb].target if self._path else None

    def svg(self) -> str:
        """Render the state diagram as SVG."""
        shapes = arrow_shapes()
        taken = {step.verb for step in self._path}
        # The arrows that the job took come last, so that no gray arrow covers them.
        verbs = sorted(shapes, key=lambda verb: verb in taken)
        parts = [self._render_arrow(verb, shapes[verb]) for verb in verbs]

        x, y = PLACES[None]
        parts.append(tag("circle", cls="sm-dot", cx=x, cy=y, r=DOT_RADIUS))
        parts += [self._render_state_box(status) for status in JobStatus]
        return frame(parts, WIDTH, HEIGHT, self.summary())

    def summary(self) -> str:
        """Describe the job's path through the states, or all transitions if there is no path."""
        if not self._path:
            return "State machine of a job: " + "; ".join(
                self._describe_transition(verb) for verb in TRANSITIONS
            )
        steps = []
        for step in self._path:
            target = TRANSITIONS[step.verb].target
            steps.append(
                f"{seconds(step.at)} {self._get_display_name(step.verb)}, {self._get_display_name(target)}"
            )
        return f"{self._job_id}'s path: {'; '.join(steps)}"

    # -- parts -------------------------------------------------------------------------------------------

    def _get_display_name(self, name: str) -> str:
        return self._display_names.get(name, name)

    def _describe_transition(self, verb: str) -> str:
        arrow = TRANSITIONS[verb]
        origin = "" if arrow.source is None else f" from {self._get_display_name(arrow.source)}"
        return f"{self._get_display_name(verb)} leads{origin} to {self._get_display_name(arrow.target)}"

    def _render_state_box(self, status: JobStatus) -> str:
        x, y = PLACES[status]
        is_current = status is self._current
        looks = ["sm-state", f"sm-{status.lower()}"]
        if status in self._visited:
            looks.append("sm-been")
        if is_current:
            looks.append("sm-now")

        box = tag(
            "rect",
            cls="sm-box",
            x=x - BOX_HALF_WIDTH,
            y=y - BOX_HALF_HEIGHT,
            width=2 * BOX_HALF_WIDTH,
            height=2 * BOX_HALF_HEIGHT,
            rx=9,
        )
        texts = [
            _render_text(self._get_display_name(status), x, y - 2 if is_current else y + 5, "middle", "sm-name")
        ]
        if is_current:
            texts.append(_render_text(f"{self._job_id} is here", x, y + 16, "middle", "sm-small"))
        return tag("g", raw=box + "".join(texts), cls=" ".join(looks))

    def _render_arrow(self, verb: str, shape: ArrowShape) -> str:
        times = [seconds(step.at) for step in self._path if step.verb == verb]
        lines = [self._get_display_name(verb)]
        if times:
            lines.append(_format_time_list(times))

        title = tag("title", f"{self._describe_transition(verb)}. {TRANSITIONS[verb].rule}")
        shaft = tag("path", cls="sm-arrow", d=shape.shaft)
        head = tag("path", cls="sm-head", d=shape.head)
        return tag(
            "g",
            raw=title + shaft + head + _render_arrow_label(lines, shape),
            cls="sm-gone" if times else "sm-open",
        )


def _render_arrow_label(lines: list[str], shape: ArrowShape) -> str:
    """Render an arrow's label of one or two lines on the arrow's outer side, where no arrow crosses it."""
    side = shape.label_side
    x, y = shape.label_at.moved(side, _LABEL_GAP)
    extra_height = _LINE_HEIGHT * (len(lines) - 1)

    # `y` becomes the baseline of the first line. The small numbers are pixels that make room for the letters.
    if abs(side.x) >= _MIN_STEEP_NORMAL_X:  # beside the arrow
        anchor = "start" if side.x > 0 else "end"
        y += 5 - extra_height / 2 + side.y * 6
    elif side.y > 0:  # below it
        anchor = "middle"
        y += 10
    else:  # above it
        anchor = "middle"
        y -= extra_height

    looks = ("sm-verb", "sm-small")
    return "".join(
        _render_text(line, x, y + _LINE_HEIGHT * row, anchor, looks[row]) for row, line in enumerate(lines)
    )


def _render_text(text: str, x: float, y: float, anchor: str, look: str) -> str:
    return tag("text", text, cls=f"sm-text {look}", x=f"{x:.1f}", y=f"{y:.1f}", **{"text-anchor": anchor})


def _format_time_list(times: list[str]) -> str:
    """Join the first instants that fit in a label, and append "+n" for the rest.

    >>> _format_time_list(["0.0 s", "31.0 s", "33.0 s"]), _format_time_list(["1234.567 s", "1241.567 s"])
    ('0.0 s, 31.0 s +1', '1234.567 s +1')
    """
    for count in range(_MAX_LISTED_TIMES, 0, -1):
        more = len(times) - count
        short = ", ".join(times[:count]) + (f" +{more}" if more > 0 else "")
        if len(short) <= _MAX_TIME_LIST_CHARS:
            break
    return short
