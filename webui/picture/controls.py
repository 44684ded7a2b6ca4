"""What a visitor can do in any picture: add a job, and play, pause or step the clock."""

from abc import ABC, abstractmethod
from typing import Literal, NamedTuple

from webui.picture.workers import TICK

VISITOR_PRIORITY = 2
"""The usual priority of the visitor's own jobs. The producer's have 0 or 1."""

MAX_CATCH_UP_TICKS = 10

ClockButton = Literal["pause", "play", "step"]


class PacedSimulation(ABC):
    """A simulation whose clock a page can play, pause and step."""

    is_paused = False
    caught_up_at: int | None = None  # the real time up to which it has ticked; None after a pause

    @abstractmethod
    def run(self, ticks: int) -> None:
        """Advance by `ticks` ticks."""

    def catch_up(self, real_time: int) -> None:
        """Run one tick for each 200 ms of real time since the last call.

        A busy board therefore shows fewer pictures at the same pace, and a second window doesn't double the
        pace.
        A long gap means that nobody was watching, so the simulation continues from where it stopped.
        """
        if self.caught_up_at is None or real_time - self.caught_up_at > MAX_CATCH_UP_TICKS * TICK:
            self.caught_up_at = real_time - TICK
        ticks = round((real_time - self.caught_up_at) / TICK)
        self.caught_up_at += ticks * TICK
        self.run(ticks)

    def control_clock(self, verb: ClockButton) -> None:
        """Apply the clock button "pause", "play" or "step".

        "step" advances by one second, and leaves the clock paused.
        """
        self.is_paused = verb != "play"
        if verb == "step":
            self.run(1000 // TICK)
        else:
            self.caught_up_at = None


class UnknownMoveError(ValueError):
    """No button on the page makes this move."""


class NewJob(NamedTuple):
    """A job to submit."""

    type: str = "invoice"
    payload: str = "fine"
    priority: int = VISITOR_PRIORITY
    delay_millis: int = 0
