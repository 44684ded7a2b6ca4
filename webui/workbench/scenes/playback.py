"""Where a tab is in a scene. Its form holds that, so each tab plays by itself."""

import math
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace

from jobqueue import JobView
from webui.workbench.scenes.free_play import MINUTE
from webui.workbench.scenes.part_one import REPLAY_SPEED
from webui.workbench.scenes.plays import MOST_PRESSES, PlayState
from webui.workbench.scenes.world import STARTING_FRAME, Ending, Frame

Form = Mapping[str, str]


@dataclass(frozen=True)
class Playback:
    """A place in a recorded scene. Without a `scene_id`, nothing is recorded yet, or the page has no scene."""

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
    def button(self) -> str:
        """The button that the scene waits for; empty if it doesn't wait."""
        return "" if self.is_replaying else self.frame.button

    @property
    def first_button(self) -> int | None:
        """The position of the scene's first button; None if it has none."""
        return next((position for position, frame in enumerate(self.frames) if frame.button), None)

    @property
    def is_opening(self) -> bool:
        """Whether the scene is on its way to its first button."""
        return self.position < (self.first_button or 0) and not self.is_replaying

    @property
    def is_over(self) -> bool:
        """Whether the scene has reached its end."""
        return bool(self.scene_id) and self.position == len(self.frames) - 1

    @property
    def is_playing(self) -> bool:
        """Whether a tick moves the scene, unless it's paused."""
        return bool(self.scene_id) and not self.is_over and not self.button

    @property
    def is_moving(self) -> bool:
        """Whether the scene needs ticks."""
        return self.is_playing and not self.is_paused

    @property
    def is_frozen(self) -> bool:
        """Whether the picture's animations stop."""
        return self.is_paused or self.is_over or not self.scene_id

    @property
    def has_held(self) -> bool:
        """Whether the scene has ended well."""
        return self.is_over and self.frame.caption.ending is Ending.HELD

    @property
    def has_failed(self) -> bool:
        """Whether the scene has ended in any other way."""
        return self.is_over and not self.has_held

    @property
    def takes_presses(self) -> bool:
        """Whether the picture has the front page's buttons."""
        return False

    @property
    def time(self) -> str:
        """What the picture's clock says."""
        return f"{self.frame.now / 1000:.1f} s"


@dataclass(frozen=True)
class FreePlayback(Playback):
    """A place in free play, which has only its latest frame. `reached` are the keys of the goals so far."""

    play: PlayState = field(default_factory=PlayState)
    reached: Collection[str] = ()

    @property
    def is_over(self) -> bool:
        """The minute has passed, or an error has ended it."""
        return self.play.is_over

    @property
    def is_playing(self) -> bool:
        """Free play waits for no button."""
        return self.play.has_begun and not self.is_over

    @property
    def takes_presses(self) -> bool:
        """A minute has a limit of presses."""
        return self.is_playing and (self.is_replaying or self.play.presses < MOST_PRESSES)

    @property
    def time(self) -> str:
        """The clock counts down."""
        return f"{math.ceil((MINUTE - self.frame.now) / 1000)} s left"


def number_in(form: Form, name: str, default: int) -> int:
    """Return a field's number; the default if it has none."""
    try:
        return int(form[name])
    except (KeyError, ValueError):
        return default


def after_move(form: Form, beginning: Playback) -> Playback:
    """Return where the form's move leads in the scene that has this beginning."""
    frames = beginning.frames
    pressed = beginning.pressed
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
    return replace(
        beginning,
        position=position,
        is_paused=is_paused,
        followed=frames[position].views.get(followed),
        pressed=pressed,
        is_replaying=position <= replays_up_to,
    )
