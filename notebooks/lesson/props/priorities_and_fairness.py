"""The lesson's film: a lane for each band, a pointer on the cycle, and the deliveries so far.

The real queue decides everything. This module only reads its events.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import groupby
from typing import Any, NamedTuple

from jobqueue import Event, JobQueue, WeightedBands
from jobqueue.display.icons import symbol
from jobqueue.display.svg import tag
from jobqueue.display.units import brief
from jobqueue.model import band_of
from jobqueue.scheduling.bands import band_at
from jobqueue.scheduling.strict import rank
from jobqueue.wording import plural
from lesson.display import Shown
from lesson.films import Frame, render_heading
from lesson.sources import read_event_history

_PRIORITIES = {"H": "above 0", "N": "0", "L": "below 0"}
_ICONS = {"payment": "card", "email": "mail", "export": "report", "photo": "photo"}
_PLACES_IN_LANE = 6
_FRONT_PLACES = 3
_MAX_SHOWN_SLOTS = 24
_TENANT_HUES = 3


class _Job(NamedTuple):
    number: int
    type: str
    tenant: str  # "" if the job was submitted without one
    priority: int
    run_at: int
    ready_at: int  # later than `run_at` if the job was submitted with a time in the past
    hue: str

    @property
    def name(self) -> str:
        return f"{self.tenant}'s {self.type}" if self.tenant else f"the {self.type}"

    def name_several(self, count: int) -> str:
        return plural(count, self.type) + (f" from {self.tenant}" if self.tenant else "")


class _Slot(NamedTuple):
    """A slot that the pointer has passed. `job` is None if it was skipped."""

    letter: str
    job: _Job | None


@dataclass(frozen=True)
class _Moment:
    """What one frame shows."""

    cycle: str  # "" for strict priority
    aging_millis: int | None
    now: int = 0
    pending: tuple[_Job, ...] = ()
    running: tuple[tuple[_Job, int], ...] = ()  # each with the time at which it started
    slots: tuple[_Slot, ...] = ()
    without_slot: int = 0  # how many deliveries went to a band that isn't in the cycle

    @property
    def pointer(self) -> int:
        return len(self.slots) % len(self.cycle)

    def find_band(self, job: _Job) -> str:
        return band_at(band_of(job.priority), job.ready_at, self.now, self.aging_millis)

    def list_lane(self, band: str) -> list[_Job]:
        """Return a band's ready jobs, in the order in which they would run if they had one tenant."""

        def sort_key(job: _Job) -> tuple[int, ...]:
            if band_of(job.priority) != band:  # a job that has aged goes first
                return 0, job.ready_at, job.number
            return 1, *rank(job.priority, job.run_at, job.number)

        ready = (job for job in self.pending if job.ready_at <= self.now)
        return sorted((job for job in ready if self.find_band(job) == band), key=sort_key)


def film_bands(queue: object) -> "_BandsFilm | None":
    """Start a queue's film, or return None unless it's one of the kit's queues and has a log."""
    if isinstance(queue, JobQueue) and queue._dispatcher._log is not None:  # noqa: SLF001 - no public accessor
        return _BandsFilm(queue)
    return None


class _BandsFilm:
    """Turns a queue's events into frames."""

    def __init__(self, queue: JobQueue) -> None:
        self._queue = queue
        scheduler = queue._options.scheduler  # noqa: SLF001 - there is no public accessor
        cycle = scheduler.cycle if isinstance(scheduler, WeightedBands) else ""
        self._moment = _Moment(cycle, scheduler.aging_millis)
        self._jobs: dict[str | None, _Job] = {}
        self._tenant_hues: dict[str, str] = {}
        self._events_seen = 0
        self._frames: list[Frame] = []
        self._shoot("**A new, empty queue.**", ticks=2)

    def take_frames(self) -> list[Frame]:
        """Return a frame for each new submit, skipped slot, delivery and report."""
        history = read_event_history(self._queue)
        for _kind, alike in groupby(history.events[self._events_seen :], key=_identify_alike_events):
            events = list(alike)
            self._moment = replace(self._moment, now=events[0].at)
            if events[0].kind == "submitted":
                self._record_submits(events)
            else:
                self._record(events[0])
        self._events_seen = len(history.events)
        if history.now > self._moment.now:
            self._shoot(f"**The clock advanced to {brief(history.now)}.**", now=history.now)

        frames = self._frames
        self._frames = []
        return frames

    def _shoot(self, caption: str, hue: str = "", ticks: int = 3, **changes: Any) -> None:
        self._moment = replace(self._moment, **changes)
        self._frames.append(Frame(partial(_draw, self._moment), caption, hue, ticks))

    def _record_submits(self, events: Sequence[Event]) -> None:
        jobs = [self._create_job(event) for event in events]
        first = jobs[0]
        what = first.name if len(jobs) == 1 else first.name_several(len(jobs))
        is_ready = first.ready_at <= self._moment.now
        where = f"in lane {band_of(first.priority)}" if is_ready else f"ready at {brief(first.ready_at)}"
        pending = (*self._moment.pending, *jobs)
        self._shoot(f"**Submitted:** {what}, {where}.", ticks=2, pending=pending)

    def _create_job(self, event: Event) -> _Job:
        detail = event.detail
        tenant = "" if detail["tenant"] == "default" else detail["tenant"]
        hue = band_of(detail["priority"])
        if tenant:
            hue = self._tenant_hues.setdefault(tenant, f"tenant-{len(self._tenant_hues) % _TENANT_HUES}")
        run_at = event.at if detail.get("run_at_millis") is None else detail["run_at_millis"]
        ready_at = max(run_at, event.at)
        job = _Job(len(self._jobs) + 1, detail["type"], tenant, detail["priority"], run_at, ready_at, hue)
        self._jobs[event.job_id] = job
        return job

    def _record(self, event: Event) -> None:
        job = self._jobs.get(event.job_id)
        if job is None:  # an event of the whole queue, such as a pause
            return
        pending = tuple(other for other in self._moment.pending if other is not job)
        running = tuple(held for held in self._moment.running if held[0] is not job)
        match event.kind:
            case "leased":
                self._record_delivery(job, pending)
            case "completed":
                caption = f"**The worker finished {job.name}.** {self._describe_longest_wait()}"
                self._shoot(caption, ticks=1, running=running)
            case "cancelled" | "dead_lettered" | "dropped":
                verb = {"cancelled": "Canceled", "dead_lettered": "Dead", "dropped": "Dropped"}[event.kind]
                self._shoot(f"**{verb}:** {job.name}.", ticks=1, pending=pending, running=running)
            case "retry_scheduled" | "released" | "redriven":
                if event.kind != "released":  # a released job keeps its place
                    run_at = event.detail.get("run_at", event.at)
                    job = job._replace(run_at=run_at, ready_at=run_at)
                    self._jobs[event.job_id] = job
                caption = f"**Pending again:** {job.name}, ready at {brief(job.ready_at)}."
                self._shoot(caption, pending=(*pending, job), running=running)

    def _record_delivery(self, job: _Job, others: tuple[_Job, ...]) -> None:
        cycle = self._moment.cycle
        band = self._moment.find_band(job)
        while band in cycle and (letter := cycle[self._moment.pointer]) != band:
            reason = "has no job that may start" if self._moment.list_lane(letter) else "is empty"
            caption = f"**Lane {letter} {reason},** so the pointer skips ahead."
            self._shoot(caption, "run", ticks=3, slots=(*self._moment.slots, _Slot(letter, None)))

        if cycle and any(other.tenant != job.tenant for other in self._moment.list_lane(band)[:1]):
            caption = f"**In lane {band}, it's {job.tenant or 'default'}'s turn,** so that job goes ahead."
            self._shoot(caption, "ready", ticks=6)

        moment = self._moment
        if band in cycle or not cycle:
            self._moment = replace(moment, slots=(*moment.slots, _Slot(band, job)))
        else:
            caption = f"**Band {band} has no slot,** but no band with a slot has a job to start."
            self._shoot(caption, "run", without_slot=moment.without_slot + 1)
        waited = brief(moment.now - job.ready_at)
        caption = f"**The worker got {job.name}** from lane {band}. It had waited {waited}."
        self._shoot(caption, ticks=4, pending=others, running=(*moment.running, (job, moment.now)))

    def _describe_longest_wait(self) -> str:
        now = self._moment.now
        oldest = min(self._moment.pending, key=lambda job: job.ready_at, default=None)
        if oldest is None or oldest.ready_at > now:
            return "No job is waiting."
        return f"Waiting longest now: {oldest.name}, for {brief(now - oldest.ready_at)}."


def _identify_alike_events(event: Event) -> object:
    """Return a key that is equal for submits that share a frame, and unique for any other event."""
    if event.kind != "submitted":
        return event.seq
    return event.at, [event.detail.get(name) for name in ("type", "tenant", "priority", "run_at_millis")]


def _draw(moment: _Moment) -> Shown:
    lanes = []
    counts = []
    chips: dict[int, str] = {}
    for band, priorities in _PRIORITIES.items():
        jobs = moment.list_lane(band)
        count = f"{len(jobs):,} waiting" if jobs else "empty"
        counts.append(f"{band}: {count}")
        words = tag("b", band) + tag("span", f"priority {priorities}") + tag("span", count)
        for place, job in enumerate(_shorten_lane(jobs)):
            if job:
                chips[job.number] = _render_chip(job, f"fm-in-{band} fm-place-{place}", moment.now)
            else:
                words += tag("i", "…", cls=f"fm-chip fm-place-{place}")
        lanes.append(tag("div", raw=words, cls="fm-lane"))
    for job, started_at in moment.running[-1:]:
        chips[job.number] = _render_chip(job, "fm-at-worker", started_at)

    face = symbol("face-working" if moment.running else "face-idle", "fm-face")
    label = f"1 of {len(moment.running)} running" if moment.running[1:] else "worker"
    worker = tag("div", raw=face + tag("span", label), cls="fm-worker")
    # By number, since an element that changes its place in the page can't glide.
    all_chips = tag("div", raw="".join(chips[number] for number in sorted(chips)))
    extras = f", plus {moment.without_slot} without a slot" if moment.without_slot else ""
    parts = [
        render_heading(tag("small", "The cycle"), tag("time", brief(moment.now))),
        _render_cycle(moment),
        tag("div", raw="".join(lanes) + worker + all_chips, cls="fm-lanes"),
        tag("small", f"Deliveries so far{extras}"),
        _render_deliveries(moment),
    ]
    delivered = " ".join(_abbreviate(slot) for slot in moment.slots) or "none"
    return Shown("".join(parts), f"{', '.join(counts)}. Deliveries: {delivered}{extras}")


def _shorten_lane(jobs: Sequence[_Job]) -> Sequence[_Job | None]:
    """Return the jobs that fit into a lane, with None in place of the others.

    Behind that gap comes the first job of each tenant that would otherwise be out of sight.
    """
    if len(jobs) <= _PLACES_IN_LANE:
        return jobs
    firsts: dict[str, _Job] = {}
    for job in jobs:
        firsts.setdefault(job.tenant, job)
    always_shown = jobs[:_FRONT_PLACES]
    places_behind = _PLACES_IN_LANE - _FRONT_PLACES - 1  # the gap takes a place too
    behind = [job for job in firsts.values() if job not in always_shown][:places_behind]
    front = [job for job in jobs if job not in behind][: _PLACES_IN_LANE - 1 - len(behind)]
    shown = [job for job in jobs if job in front or job in behind]
    # The gap stands where the first hidden job would.
    gap = next(place for place, job in enumerate([*shown, None]) if job is not jobs[place])
    return [*shown[:gap], None, *shown[gap:]]


def _render_chip(job: _Job, place: str, waited_until: int) -> str:
    top = tag("b", job.tenant) if job.tenant else symbol(f"icon-{_ICONS.get(job.type, 'job')}")
    wait = tag("span", f"{(waited_until - job.ready_at) // 1000} s")
    return tag("div", raw=top + wait, cls=f"fm-chip fm-{job.hue} {place}", id=f"fm-job-{job.number}")


def _render_cycle(moment: _Moment) -> str:
    if not moment.cycle:
        return tag("div", "None. The highest priority always goes first.", cls="fm-cycle")
    letters = []
    for index, letter in enumerate(moment.cycle):
        letters.append(tag("b", letter, cls=f"fm-{letter} {'fm-next' if index == moment.pointer else ''}"))
    return tag("div", raw="".join(letters), cls="fm-cycle")


def _render_deliveries(moment: _Moment) -> str:
    """Return the latest slots' letters, each above the job that it delivered, in a group for each round."""
    size = len(moment.cycle) or 1
    starts = range(0, len(moment.slots), size)
    shown_starts = starts[-max(1, _MAX_SHOWN_SLOTS // size) :]
    rounds = [tag("i", "…")] if len(shown_starts) < len(starts) else []
    for start in shown_starts:
        slots = moment.slots[start : start + size]
        rounds.append(tag("div", raw="".join(_render_slot(slot, moment.cycle) for slot in slots)))
    return tag("div", raw="".join(rounds), cls="fm-strip")


def _render_slot(slot: _Slot, cycle: str) -> str:
    """Return a slot's letter above the job that it delivered. A skipped slot's letter is struck out."""
    if slot.job is None:
        return tag("div", raw=tag("s", slot.letter) + tag("b", _abbreviate(slot)))
    letter = slot.letter if cycle else ""  # strict priority has no slots
    return tag("div", raw=tag("span", letter) + tag("b", _abbreviate(slot), cls=f"fm-{slot.job.hue}"))


def _abbreviate(slot: _Slot) -> str:
    """Return the first letter of the tenant that got a slot, or else its band, or a dash if it was skipped."""
    if slot.job is None:
        return "\N{EN DASH}"
    return slot.job.tenant[:1] or slot.letter
