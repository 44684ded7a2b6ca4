"""Decides what the caption offers with its news: a color, a fix to switch on, and a button.

`current_news.py` has picked the news, and `messages.py` has its sentences. The *tour* leads the visitor through
the six troubles. For each trouble, the caption goes through these steps:

    1. It suggests how to cause the trouble.                              `suggested_trouble`
    2. It has no button while the trouble unfolds in the picture.         `should_watch_picture`
    3. The clock is stopped, and the caption offers the fix.                 `trouble_to_fix`
    4. Once the fix is on, "Try again" replays the trouble.               `button`
    5. The caption compares the two runs, and "Next" leads to step 1.     `measured_changes`
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal

from webui.front.bank import Payment
from webui.front.caption import News, NewsKind
from webui.front.troubles import TROUBLES, OptionalTrouble
from webui.front.world import FrontWorld

# A storm whose invoices have all died never stops the clock, so the caption waits only this long for it.
MAX_OVERDUE_MILLIS = 6000

# These replace a trouble's own hue, and give one to some other kinds of news.
_HUES: dict[NewsKind, str] = {
    "next": "prompt", "replay": "prompt", "rejected": "ghost",
    "crash": "dead", "storm": "dead", "accepted": "dead",
}  # fmt: skip


@dataclass(frozen=True, slots=True)
class Advice:
    """What the caption shows beside its news.

    Args:
        is_flooded: whether there is a backlog that is still growing.
        frozen_zombies: the names of the frozen workers whose leases have expired.
        to_wake: the zombies that the visitor should wake now. Each name maps to another worker's payment of
            the zombie's invoice, if there is one.
        is_forgotten: whether the visitor's world is gone, and a new one has replaced it.
        is_on_site: whether the page belongs to a static site, where Python runs in the browser.
        waits_for_python: whether that Python has yet to start.
        is_returning: whether the visitor has begun the course.
    """

    world: FrontWorld
    news: News
    is_flooded: bool = False
    frozen_zombies: Sequence[str] = ()
    to_wake: Mapping[str, Payment | None] = field(default_factory=dict)
    is_forgotten: bool = False
    is_on_site: bool = False
    waits_for_python: bool = False
    is_returning: bool = False

    # -- what the caption is about -----------------------------------------------------------------------

    @property
    def kind(self) -> NewsKind:
        """The kind of message that the caption shows, such as "zombie" or "crashed"."""
        return "forgotten" if self.is_forgotten else self.news.kind

    @property
    def worker_name(self) -> str:
        """The name of the worker that the caption's message is about."""
        return self.news.lease.worker_id if self.news.lease else self.news.worker

    @property
    def crashed_workers(self) -> list[str]:
        """The names of the workers that have crashed."""
        return [name for name, worker in self.world.workers.items() if worker.state == "crashed"]

    @property
    def hue(self) -> str:
        """The CSS class of the caption's color, or "" for a plain caption."""
        if self.news.is_fixed or self.has_tour_ended:
            return "ok"
        if self.kind in _HUES:
            return _HUES[self.kind]
        return TROUBLES[self.kind].hue if self.kind in TROUBLES else ""

    # -- 1. suggesting a trouble -------------------------------------------------------------------------

    @property
    def is_running_normally(self) -> bool:
        """Whether the simulation runs normally, so that the caption has no event to report."""
        needs_repair = not self.world.bank.is_up or self.crashed_workers or self.is_flooded
        return self.news.kind == "next" and not needs_repair and not self.waits_for_python

    @property
    def suggested_trouble(self) -> OptionalTrouble:
        """The failure scenario that the caption suggests trying next, or "" if there is none."""
        return self.world.discoveries.next_trouble if self.is_running_normally else ""

    @property
    def should_welcome_back(self) -> bool:
        """Whether the caption greets a returning learner, and suggests continuing the course."""
        return self.is_returning and not self.world.has_played and bool(self.suggested_trouble)

    @property
    def has_tour_ended(self) -> bool:
        """Whether the visitor has caused and fixed every failure, so that the caption shows the results."""
        return self.is_running_normally and not self.suggested_trouble and not self.is_forgotten

    # -- 2. letting it unfold ----------------------------------------------------------------------------

    @property
    def should_watch_picture(self) -> bool:
        """Whether the visitor should next watch or use the simulation, rather than the caption's buttons."""
        return (
            self.waits_for_python
            or self.is_running_normally
            or self._is_storm_or_backlog_growing()
            or self._is_waiting_for_worker()
            or self._is_waiting_for_jobs()
        )

    def _is_storm_or_backlog_growing(self) -> bool:
        """Return whether the caption is about a retry storm or backlog that will soon pause the clock."""
        due_at = self.world.discoveries.due_at.get(self.kind, 0)
        return self.world.is_guided and self.world.clock.now() < due_at + MAX_OVERDUE_MILLIS

    def _is_waiting_for_worker(self) -> bool:
        """Return whether the caption is about a worker whose job has no outcome yet."""
        lease = self.news.lease
        match self.kind:
            case "frozen" | "crashed" | "woke":
                return lease is not None
            case "zombie":
                return self.worker_name in self.frozen_zombies
            case "twice" if lease:
                # The tour stops the clock once the worker that paid again has reported.
                will_stop_clock = self.world.is_guided and not self.world.caption.spotlight
                return will_stop_clock and self.world.workers[self.worker_name].believes_it_holds_lease(lease)
            case _:
                return False

    def _is_waiting_for_jobs(self) -> bool:
        """Return whether the caption is about a visitor's action whose effect on the jobs isn't visible yet."""
        match self.kind:
            case "broken" | "replay":
                return True
            case "bank":
                return not self.world.bank.is_up
            case "rate":
                return self.world.is_job_rate_high
            case _:
                return False

    # -- 3. offering its fix -----------------------------------------------------------------------------

    @property
    def trouble_to_fix(self) -> OptionalTrouble:
        """The failure scenario whose fix the caption offers as a switch, or "" if there is none."""
        shows_working_fix = self.world.caption.spotlight and self.news.is_fixed
        if self.should_watch_picture or shows_working_fix:
            return ""

        # A zombie's fix is the token check, which acts only when the zombie reports.
        if self.kind in {"rejected", "accepted"}:
            return "zombie"
        if self.kind in TROUBLES and self.kind != "zombie":
            return self.kind
        if self.kind == "switched":
            return self.news.trouble
        if self.kind == "next" and self.is_flooded:
            return "backlog"
        return ""

    @property
    def is_fix_on(self) -> bool:
        """Whether the caption offers a fix that is switched on."""
        trouble = self.trouble_to_fix
        return trouble != "" and TROUBLES[trouble].fix in self.world.fixes

    # -- 4. replaying it ---------------------------------------------------------------------------------

    @property
    def can_replay(self) -> bool:
        """Whether the button "Try again" can replay the failure whose fix the caption offers."""
        trouble = self.trouble_to_fix
        return trouble != "" and trouble == self.world.replayable_trouble

    @property
    def button(self) -> Literal["again", "carry on", "next", ""]:
        """The name of the caption's main button, or "" if there is none."""
        if self.can_replay and self.is_fix_on:
            return "again"

        is_stopped_at_trouble = self.world.caption.spotlight and not self.news.is_fixed
        # A crash that can't be replayed gets "Next" instead, which restarts the worker.
        needs_restart = self.kind == "crash" and not self.can_replay
        if is_stopped_at_trouble and not needs_restart:
            return "carry on"

        return "" if self.should_watch_picture else "next"

    # -- 5. comparing the two runs -----------------------------------------------------------------------

    @property
    def measured_changes(self) -> dict[str, float]:
        """The change in each measurement between the run without the fix and the run with it.

        It's empty unless the clock is stopped at the end of a replay.
        """
        world = self.world
        trial = world.trial
        if not (trial and trial.without_fix and trial.with_fix):
            return {}

        is_stopped_at_end = world.caption.spotlight == trial.trouble and world.clock.now() == trial.ended_at
        if not is_stopped_at_end:
            return {}
        return {name: trial.with_fix[name] - trial.without_fix[name] for name in trial.with_fix}
