"""Chooses what the caption is about, and what it offers.

`current_news` keeps the latest news for as long as the picture bears it out. `Advice` decides the hue, the fix
and the button that go with that news.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal

from jobqueue import JobStatus, Lease
from webui.front.bank import Payment
from webui.front.caption import News
from webui.front.discoveries import BACKLOG_JOBS
from webui.front.options import YOUR_JOBS
from webui.front.troubles import TROUBLES
from webui.front.world import FULL_LINE, World

FLOOD = 4 * BACKLOG_JOBS  # with so many pending jobs, the visitor needs a way out more than an explanation
LONGEST_OVERDUE = 6000  # milliseconds; a storm whose invoices have all died is never held, so the wait must end

_HUES = {key: trouble.hue for key, trouble in TROUBLES.items()} | {
    "next": "prompt", "replay": "prompt", "rejected": "ghost",
    "crash": "dead", "storm": "dead", "accepted": "dead",
}  # fmt: skip


@dataclass(frozen=True, slots=True)
class Advice:
    """What the caption shows beside its news. `messages.py` has the sentences.

    Args:
        is_flooded: whether the line is long, and still growing.
        frozen_zombies: the zombies that are frozen.
        to_wake: those that the visitor should wake now, each with another worker's payment of its invoice.
        is_forgotten: whether a new world stands in for the visitor's own, which is gone.
        is_on_site: whether the page belongs to a site of files, where Python runs in the browser.
        waits_for_python: whether that Python has yet to start.
        is_returning: whether the visitor has begun the course, so that the page's main button continues it.
    """

    world: World
    news: News
    is_flooded: bool = False
    frozen_zombies: Sequence[str] = ()
    to_wake: Mapping[str, Payment | None] = field(default_factory=dict)
    is_forgotten: bool = False
    is_on_site: bool = False
    waits_for_python: bool = False
    is_returning: bool = False

    @property
    def kind(self) -> str:
        """The kind of news to tell."""
        return "forgotten" if self.is_forgotten else self.news.kind

    @property
    def worker_name(self) -> str:
        """The worker that the news is about."""
        return self.news.lease.worker_id if self.news.lease else self.news.worker

    @property
    def crashed_workers(self) -> list[str]:
        """The workers that have crashed."""
        return [name for name, worker in self.world.workers.items() if worker.state == "crashed"]

    @property
    def asked(self) -> str | None:
        """The trouble that the caption asks for: "" at the tour's end, and None if it doesn't ask."""
        is_in_order = self.world.bank.is_up and not self.crashed_workers and not self.is_flooded
        if self.news.kind == "next" and is_in_order and not self.waits_for_python:
            return self.world.discoveries.next_trouble
        return None

    @property
    def welcomes_back(self) -> bool:
        """Whether the caption points to the course first. Until the visitor plays, no move stands out."""
        return self.is_returning and not self.world.has_played and bool(self.asked)

    @property
    def has_tour_ended(self) -> bool:
        """Whether the caption shows the tour's results."""
        return self.kind == "next" and self.asked == ""

    @property
    def hue(self) -> str:
        """The CSS class of the caption's color."""
        return "ok" if self.news.is_fixed or self.has_tour_ended else _HUES.get(self.kind, "")

    @property
    def is_under_way(self) -> bool:
        """Whether the visitor should watch, or press something in the picture, and not in the caption."""
        world, lease = self.world, self.news.lease
        is_building_up = world.clock.now() < world.discoveries.due_at.get(self.kind, 0) + LONGEST_OVERDUE
        if self.waits_for_python or self.asked is not None or (world.is_guided and is_building_up):
            return True
        match self.kind:
            case "frozen" | "crashed" | "woke":
                return lease is not None
            case "zombie":
                return self.worker_name in self.frozen_zombies
            case "twice" if lease and world.is_guided and not world.caption.spotlight:
                in_hand = world.workers[
                    self.worker_name
                ].lease  # the picture is held once the worker has reported
                return in_hand is not None and in_hand.token == lease.token
        is_outage = self.kind == "bank" and not world.bank.is_up
        is_rush = self.kind == "rate" and world.jobs_a_second > 1
        return is_outage or is_rush or self.kind in {"broken", "replay"}

    @property
    def trouble_to_fix(self) -> str:
        """The trouble whose fix has its switch in the caption, or ""."""
        if self.is_under_way or (self.world.caption.spotlight and self.news.is_fixed):
            return ""
        match self.kind:
            case "zombie":  # Wake is the button to press
                return ""
            case "rejected" | "accepted":
                return "zombie"
            case "switched":
                return self.news.trouble
            case "next" if self.is_flooded:
                return "backlog"
        return self.kind if self.kind in TROUBLES else ""

    @property
    def is_fix_on(self) -> bool:
        """Whether the subject's fix is switched on."""
        return bool(self.trouble_to_fix) and TROUBLES[self.trouble_to_fix].fix in self.world.fixes

    @property
    def can_replay(self) -> bool:
        """Whether "Try again" can replay the subject."""
        return bool(self.trouble_to_fix) and self.trouble_to_fix == self.world.replayable

    @property
    def button(self) -> Literal["again", "carry on", "next", ""]:
        """The caption's main button, if it has one."""
        if self.can_replay and self.is_fix_on:
            return "again"
        is_held_unfixed = self.world.caption.spotlight and not self.news.is_fixed
        if is_held_unfixed and (self.can_replay or self.kind != "crash"):
            return "carry on"
        return "" if self.is_under_way else "next"

    @property
    def measured_changes(self) -> dict[str, float]:
        """What the fix has added to each measure, while a replay's last picture is held; else empty."""
        world, trial = self.world, self.world.trial
        if not (trial and trial.without_fix and trial.with_fix):
            return {}
        if trial.trouble != world.caption.spotlight or trial.ended_at != world.clock.now():
            return {}
        return {name: result - trial.without_fix[name] for name, result in trial.with_fix.items()}


def current_news(world: World, pending: int) -> list[News]:
    """Return the news to tell, and then the events that the caption only names.

    A later event doesn't push an earlier one out, so there is time to read it. For "next", the caption
    suggests what to try.
    """
    caption = world.caption
    if caption.spotlight or world.is_replaying:
        return [caption.news]

    events = [news for news in caption.events.values() if is_true(news, world, pending)]
    is_answer = caption.news.kind not in TROUBLES
    if is_answer and not caption.events and is_true(caption.news, world, pending):
        return [caption.news]

    if (zombie := sleeping_zombie(world)) and all(news.kind != "zombie" for news in events):
        events.append(zombie)
    # A double payment comes first, then the rest of a zombie's story, which waits for the visitor.
    events.sort(key=lambda news: (news.kind != "twice", news.lease is None))
    return events or [News("next")]


def sleeping_zombie(world: World) -> News | None:
    """Return the news of a frozen worker whose lease has expired, if there is one."""
    for worker in world.workers.values():
        if worker.state == "frozen" and worker.lease and worker.lease.lease_until <= world.clock.now():
            return News("zombie", lease=worker.lease)
    return None


def is_true(news: News, world: World, pending: int) -> bool:
    """Return whether the picture still shows what the news says."""
    if news.lease:
        return is_true_of_lease(news.kind, news.lease, world)
    asks_to_watch = news.kind in {"broken", "bank", "rate"}
    if asks_to_watch and all(worker.state != "awake" for worker in world.workers.values()):
        return False
    if news.kind in TROUBLES and not news.is_fixed and world.jobs_a_second > 1 and pending >= FLOOD:
        return False
    if news.job_id:
        return is_true_of_job(news, world)
    still_so = {
        "storm": not world.bank.is_up and news.is_fixed == bool(world.queue.paused()),
        "backlog": world.jobs_a_second > 1 and (news.is_fixed or pending > FULL_LINE),
        "next": False,
    }
    return still_so.get(news.kind, True)


def is_true_of_lease(what: str, lease: Lease, world: World) -> bool:
    """Return whether a lease and its worker still are as the news says."""
    worker = world.workers[lease.worker_id]
    match what:
        case "frozen" | "crashed":
            return lease.lease_until > world.clock.now()
        case "woke" | "zombie":
            return worker.lease is not None and worker.lease.token == lease.token
        case "twice":
            return any(payment.lease.token == lease.token for payment in world.bank.ledger)
    return True  # the others tell of the past


def is_true_of_job(news: News, world: World) -> bool:
    """Return whether a job still is as the news says."""
    if news.job_id not in world.drawer.lives:
        return False
    status = world.queue.view(news.job_id).status
    if news.kind == "broken":
        return status in {JobStatus.PENDING, JobStatus.RUNNING}
    if news.kind == "dead":
        return status is JobStatus.DEAD
    is_about_new_job = news.kind in YOUR_JOBS
    return not is_about_new_job or news.job_id == world.drawer.shows
