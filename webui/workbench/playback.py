"""Where a tab is in a recorded scene. Its form holds that, so each tab plays by itself."""

from collections.abc import Mapping
from typing import NamedTuple

from jobqueue import JobView
from webui.workbench.scenes import REPLAY_SPEED
from webui.workbench.world import Frame

Form = Mapping[str, str]


class Playback(NamedTuple):
    """A place in a scene."""

    position: int = 0
    is_paused: bool = False
    followed: JobView | None = None  # the job that the learner has clicked
    pressed: int | None = (
        None  # from "Pay once" on: how many buttons the learner has pressed, which a save replays
    )
    is_replaying: bool = False


def number_in(form: Form, name: str, default: int) -> int:
    """Return a field's number; the default if it has none."""
    try:
        return int(form[name])
    except (KeyError, ValueError):
        return default


def after_move(form: Form, frames: list[Frame], pressed: int | None) -> Playback:
    """Return where the form's move leads."""
    position = number_in(form, "position", 0)
    position = min(max(position, 0), len(frames) - 1)
    is_paused = "paused" in form
    followed = form.get("followed", "")
    buttons = [index for index, frame in enumerate(frames) if frame.button]
    replays_up_to = max(buttons[: pressed or 0], default=-1)

    match form.get("move", "").split():
        case ["tick"] if not is_paused and position <= replays_up_to:
            position = min(position + REPLAY_SPEED, replays_up_to + 1)
        case ["tick"] if not is_paused and not frames[position].button:
            position = min(position + 1, len(frames) - 1)
        case ["press", index] if index in map(str, buttons):
            position = int(index) + 1
            is_paused = False
            if pressed is not None:
                pressed = buttons.index(int(index)) + 1
        case ["again"]:
            position = 0
            is_paused = False
        case ["pause" | "play" as verb]:
            is_paused = verb == "pause"
        case ["show", job_id]:
            followed = "" if job_id == followed else job_id
    return Playback(
        position, is_paused, frames[position].views.get(followed), pressed, position <= replays_up_to
    )
