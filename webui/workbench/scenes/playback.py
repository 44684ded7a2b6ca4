"""Tracks a browser tab's position in a scene.

The tab's form stores the position, so each tab plays independently.
"""

import math
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace

from jobqueue import JobView
from webui.workbench.scenes.free_play import MINUTE_MILLIS
from webui.workbench.scenes.part_one import REPLAY_SPEED
from webui.workbench.scenes.plays import MAX_PRESSES, PlayState
from webui.workbench.scenes.world import STARTING_FRAME, Ending, Frame

Form = Mapping[str, str]


@dataclass(frozen=True)
class Playback:
    """A browser tab's position in a recorded scene.

    `scene_id` is empty if nothing is recorded yet, or if the page has no scene.
    """

    frames: list[Frame] = field(default_factory=lambda: [STARTING_FRAME])
    scene_id: str = ""
    position: int = 0
    is_paused: bool = False
    followed: JobView | None = None  # the job that the learner has clicked
    pressed: int | None = None  # how many buttons the learner has pressed, if a save replays them
    is_replaying: bool = False

    @property
    def frame(self) -> Frame:
        """The frame to show."""
        return self.frames[self.position]

    @property
    def pending_button(self) -> str:
        """The label of the button that the scene is waiting for, or "" if it isn't waiting."""
        return "" if self.is_replaying else self.frame.button

    @property
    def first_button_position(self) -> int | None:
        """The index of the first frame that has a button, or None."""
        return next((position for position, frame in enumerate(self.frames) if frame.button), None)

    @property
    def is_before_first_button(self) -> bool:
        """Whether playback hasn't reached the scene's first button yet, outside a replay."""
        return self.position < (self.first_button_position or 0) and not self.is_replaying

    @property
    def is_over(self) -> bool:
        """Whether the scene has reached its end."""
        return bool(self.scene_id) and self.position == len(self.frames) - 1

    @property
    def is_playing(self) -> bool:
        """Whether the scene has started, and is neither over nor waiting for a button.

        A paused scene counts as playing.
        """
        return bool(self.scene_id) and not self.is_over and not self.pending_button

    @property
    def needs_ticks(self) -> bool:
        """Whether the scene is playing and not paused, so that the page must keep posting "tick"."""
        return self.is_playing and not self.is_paused

    @property
    def is_frozen(self) -> bool:
        """Whether the picture's animations are stopped."""
        return self.is_paused or self.is_over or not self.scene_id

    @property
    def has_succeeded(self) -> bool:
        """Whether the scene has ended, and the learner's code handled it correctly."""
        return self.is_over and self.frame.caption.ending is Ending.HELD

    @property
    def has_failed(self) -> bool:
        """Whether the scene has ended without success."""
        return self.is_over and not self.has_succeeded

    @property
    def accepts_button_presses(self) -> bool:
        """Whether the picture offers the front page's buttons, such as those that freeze or crash a worker."""
        return False

    @property
    def clock_text(self) -> str:
        """The text on the picture's clock, such as "1.2 s"."""
        return f"{self.frame.now / 1000:.1f} s"


@dataclass(frozen=True)
class FreePlayback(Playback):
    """A browser tab's state in free play, which keeps only its latest frame.

    `reached` has the keys of the goals that have been reached so far.
    """

    play: PlayState = field(default_factory=PlayState)
    reached: Collection[str] = ()

    @property
    def is_over(self) -> bool:
        """Whether free play has reached its time limit of one minute, or an error has ended it."""
        return self.play.is_over

    @property
    def is_playing(self) -> bool:
        """Whether free play has started and isn't over."""
        return self.play.has_begun and not self.is_over

    @property
    def accepts_button_presses(self) -> bool:
        """Whether free play is running, and is either replaying or below its limit of button presses."""
        return self.is_playing and (self.is_replaying or self.play.presses < MAX_PRESSES)

    @property
    def clock_text(self) -> str:
        """The remaining time on the picture's clock, such as "42 s left"."""
        return f"{math.ceil((MINUTE_MILLIS - self.frame.now) / 1000)} s left"


def read_form_int(form: Form, name: str, default: int) -> int:
    """Return a form field as an integer, or `default` if it's missing or invalid."""
    try:
        return int(form[name])
    except (KeyError, ValueError):
        return default


def apply_playback_move(form: Form, beginning: Playback) -> Playback:
    """Return the playback state after the move in the form, such as "tick" or "pause".

    `beginning` is the same scene's playback state at its first frame.
    """
    frames = beginning.frames
    pressed = beginning.pressed
    position = read_form_int(form, "position", 0)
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
    return replace(
        beginning,
        position=position,
        is_paused=is_paused,
        followed=frames[position].views.get(followed),
        pressed=pressed,
        is_replaying=position <= replays_up_to,
    )
