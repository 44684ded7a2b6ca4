"""The rows that the side panels list: the log, the guarantees, job types, and a flaw's code.

`drawers.py` passes them to `templates/drawers.html`, which reads their attributes. `boards.py` explains the
terms step and beat.
"""

import inspect
from collections.abc import Callable
from textwrap import dedent
from typing import Any, NamedTuple

from jobqueue.display.units import seconds
from jobqueue.simulation.guarantees.invariants import INVARIANTS, Invariant
from webui.stories.animation.animation import Animation
from webui.stories.animation.beats import Beat
from webui.stories.boards import Board
from webui.stories.payload import list_promised_invariants

_LOG_CLASSES = {
    "submit": "ready",
    "due": "ready",
    "lease": "run",
    "renew": "run",
    "done": "ok",
    "dead": "dead",
    "refuse": "ghost",
    "wake": "ghost",
}
"""The CSS class of a row in the log, by the kind of its first move. Other kinds get "wait"."""


class LogRow(NamedTuple):
    """One step in the log."""

    step: int  # its index
    at: str
    text: str
    heading: str  # such as "J1, attempt 2"; empty if the row belongs to the heading above
    css_class: str
    broken: str  # the title of the guarantee that it breaks, if any


class GuaranteeRow(NamedTuple):
    """One guarantee in the side panel's list.

    If the queue breaks it, `broken_in` is the index of the first such step, and `sentence` says how.
    """

    invariant: Invariant
    broken_in: int | None = None
    sentence: str = ""


class TypeRow(NamedTuple):
    """A job type in the panel "Outages"."""

    name: str
    is_paused: bool
    is_down: bool


class SourceListing(NamedTuple):
    """A method's source code, with its file and line number."""

    title: str
    source: str
    file: str
    line: int


def build_log_rows(story: Animation) -> list[LogRow]:
    """Return a row for each step, with a heading wherever another job or attempt begins."""
    rows = []
    latest_attempts: dict[str, int] = {}  # by job id
    current_heading = ""
    for index, step in enumerate(story.steps):
        beat = next(beat for beat in step if beat is not None)
        move: dict[str, Any] = beat.moves[0] if beat.moves else {"kind": ""}
        job = move.get("job", "")
        if move["kind"] == "lease":
            latest_attempts[job] = move["attempt"]

        if job in latest_attempts:
            heading = f"{job}, attempt {latest_attempts[job]}"
        elif job:
            heading = f"{job}, new"
        else:
            heading = current_heading
        row = LogRow(
            step=index,
            at=seconds(beat.at),
            text=beat.text,
            heading="" if heading == current_heading else heading,
            css_class=_LOG_CLASSES.get(move["kind"], "wait"),
            broken=_get_broken_guarantee_title(beat),
        )
        rows.append(row)
        current_heading = heading
    return rows


def _get_broken_guarantee_title(beat: Beat) -> str:
    if not beat.broken:
        return ""
    name = beat.broken[0].name
    return next((invariant.title for invariant in INVARIANTS if invariant.name == name), "")


def build_guarantee_rows(story: Animation) -> list[GuaranteeRow]:
    """Return a row for each guarantee that applies to the story's first queue."""
    return [_build_guarantee_row(story, invariant) for invariant in list_promised_invariants(story)]


def _build_guarantee_row(story: Animation, invariant: Invariant) -> GuaranteeRow:
    for index, (beat, *_) in enumerate(story.steps):
        for name, sentence in beat.broken if beat else ():
            if name == invariant.name:
                return GuaranteeRow(invariant, index, sentence)
    return GuaranteeRow(invariant)


def build_job_type_rows(board: Board) -> list[TypeRow]:
    """Return a row for each job type, which says whether the type is paused or in an outage.

    The rows show the state that the user's next action will apply to.
    """
    paused = board.queue.paused()
    down = board.story.outages(board.at_replay_end.position, board.at)
    names = sorted({*paused, *(job.type for job in board.stage_state.jobs.values())})
    return [TypeRow(name, is_paused=name in paused, is_down=name in down) for name in names]


def build_flaw_listings(story: Animation) -> list[SourceListing]:
    """Return the source code of a flawed queue's wrong method and of the correct method.

    The list is empty for a correct queue.
    """
    flaw = story.scenario.flaw
    return (
        []
        if flaw is None
        else [_build_source_listing("Wrong", flaw.wrong), _build_source_listing("Right", flaw.right)]
    )


def _build_source_listing(title: str, method: Callable[..., object]) -> SourceListing:
    lines, first_line = inspect.getsourcelines(method)
    return SourceListing(title, dedent("".join(lines)), f"{method.__module__.replace('.', '/')}.py", first_line)
