"""The lanes of a story's last picture, before the answer is marked in them.

`whole_run.py` makes a `StoryRow` and adds the marks. A *bar* is one attempt, the *crowd* is the jobs that the
story doesn't follow, and a *cap* is a job's band or tenant label. `drawing/rows.py` explains lanes, spans and
pins.
"""

from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise

from jobqueue.events import EventKind
from jobqueue.lifecycle import DEADLINE
from jobqueue.simulation.captions import measures
from jobqueue.simulation.captions.model import WORKERS, Guide, Subject
from jobqueue.simulation.drawing.icons import kind_of
from jobqueue.simulation.drawing.lanes import (
    bar_words,
    cap_lanes,
    job_lanes,
    outside_lanes,
    places_of,
    worker_lanes,
)
from jobqueue.simulation.drawing.rows import FAILED, Lane, Line, Pin, Row, Span
from jobqueue.simulation.timeline import Bar, Cap, Life, caps_of
from jobqueue.simulation.units import brief
from jobqueue.simulation.world import World

_CAPS = {Subject.TENANTS: "tenant", Subject.BANDS: "band"}
_CROWD_LANE = 14
"""The height of a lane with the attempts of the jobs that a story doesn't follow."""


class StoryRow:
    """One queue's run as a row: with a lane for each job, for each tenant or band, or for each worker.

    Attributes:
        timeline: the run.
        row: its picture.
        by_job: the lane of each job, by its id; empty unless jobs have lanes of their own.
        lane_of: the lane of each attempt that is drawn.
    """

    def __init__(self, world: World, guide: Guide) -> None:
        self._world = world
        self._guide = guide
        self.timeline = world.timeline()
        self.by_job: dict[str, Lane] = {}
        self.lane_of: dict[Bar, Lane] = {}
        self._crowd = self._crowd_lanes()

        if guide.lanes == WORKERS or (not guide.lanes and guide.subject in _CAPS):
            lanes = self._shared_lanes()
        else:
            lanes = [*self._crowd, *self._job_lanes()]

        outside = outside_lanes(self.timeline, self.by_job.keys(), has_effects=guide.subject is Subject.EFFECTS)
        # A lone job needs no name, so its lane is named in contrast to the outside lane, "really happens".
        if len(self.by_job) == 1 and outside:
            lanes[0].name = ("queue knows", "")
            if isinstance(guide.answer.number, measures.When):
                outside[0].pins += self._late_polls()

        self.row = Row([*lanes, *outside], lines=list(self._lines()), outages=list(self._outages()))
        self.row.stretches = True
        self._explain_early_deaths()
        self._explain_bare_effects()
        self._show_spare_leases()

    def name_job_lanes_at_once(self) -> None:
        """Replace the names of the jobs' lanes with one shared name, such as "8 new payments"."""
        lanes = list(self.by_job.values())
        for lane in lanes:
            lane.name = ()
        if lanes:
            lanes[len(lanes) // 2].name = (_group_name(self._shown_jobs(), self._guide.follow_as),)

    def squeeze_crowd(self) -> None:
        """Make the lanes of the jobs that aren't followed half as high, for a picture with many rows."""
        for lane in self._crowd:
            lane.height //= 2
            lane.pins.clear()

    def _shown_jobs(self) -> list[Life]:
        return [job for job in self.timeline.jobs if job.job_id in self.by_job]

    # -- lanes -------------------------------------------------------------------------------------------

    def _job_lanes(self) -> list[Lane]:
        shown = self._guide.lanes or self._guide.follow
        self.by_job = job_lanes(self.timeline, [job for job in self.timeline.jobs if job.job_id in shown])
        self.lane_of = {bar: self.by_job[bar.job_id] for bar in self.timeline.bars if bar.job_id in shown}

        # On a phone, "J3" wouldn't say which of the story's jobs it is. A job that is alone needs no name.
        for job in self._shown_jobs():
            _, noun, _ = kind_of(job.type)
            self.by_job[job.job_id].name = (f"{noun} {job.job_id}", noun if len(shown) > 1 else "")
        return list(self.by_job.values())

    def _crowd_lanes(self) -> list[Lane]:
        """Return the attempts of the jobs that the story doesn't follow, on a thin lane for each worker."""
        if not self._guide.crowd_as:
            return []

        lanes = {worker: Lane(height=_CROWD_LANE) for worker in self.timeline.workers}
        for bar in self.timeline.bars:
            if bar.job_id in self._guide.follow:
                continue
            lane, end = lanes[bar.worker], bar.end or self.timeline.now
            has_failed = bar.outcome == "failed"
            lane.spans.append(Span("dead" if has_failed else "run", bar.start, end, title=bar_words(bar)))
            if has_failed:
                lane.pins.append(Pin((bar.start + end) // 2, "dead", FAILED))

        crowd = [job for job in self.timeline.jobs if job.job_id not in self._guide.follow]
        lanes[self.timeline.workers[-1]].name = (_group_name(crowd, self._guide.crowd_as),)
        return [*lanes.values(), Lane(height=4)]  # the last sets them apart

    def _shared_lanes(self) -> list[Lane]:
        """Return a lane for each tenant or band; for each worker if there are none, or attempts overlap."""
        timeline, caps = self.timeline, self._caps()
        overlap = any(later.start < (bar.end or timeline.now) for bar, later in pairwise(timeline.bars))
        if caps and not overlap:
            by_cap = cap_lanes(timeline, caps)
            self.lane_of = {bar: by_cap[caps[bar.job_id].word] for bar in timeline.bars}
            return list(by_cap.values())

        by_worker = worker_lanes(timeline, caps)
        self.lane_of = {bar: by_worker[place] for bar, place in places_of(timeline)}
        return list(by_worker.values())

    def _caps(self) -> dict[str, Cap]:
        """Return the label of each job's bars: its band, or its tenant (with the band, if bands differ)."""
        if self._guide.subject not in _CAPS:
            return {}
        bands = caps_of(self._world.log, "band")
        caps = caps_of(self._world.log, _CAPS[self._guide.subject], self._guide.follow)
        if caps == bands or len(set(bands.values())) == 1:
            return caps
        return {job: replace(cap, word=f"{cap.word}, {bands[job].word}") for job, cap in caps.items()}

    # -- what explains the run ---------------------------------------------------------------------------

    def _lines(self) -> Iterator[Line]:
        """Yield a vertical line at each deadline and at each redrive."""
        jobs = self._shown_jobs()
        for at in sorted({job.deadline for job in jobs if job.deadline is not None}):
            yield Line(at, (f"deadline at {brief(at)}", "deadline"))
        for job in jobs:
            yield from (
                Line(gap.end, ("an operator redrives it", "redrive")) for gap in job.gaps if gap.kind == "dead"
            )

    def _outages(self) -> Iterator[Span]:
        """Yield a labelled span for each outage.

        If an attempt starts during an outage and still succeeds, the label explains that only the attempts that
        end during it fail.
        """
        types = {job.job_id: job.type for job in self.timeline.jobs}
        succeeded = [bar for bar in self.lane_of if bar.outcome == "succeeded"]
        for outage in self._world.scenario.outages:
            is_down = f"{self._guide.outside} is down"
            words = [is_down, "down"]
            if any(outage.is_on(bar.start) and types[bar.job_id] == outage.type for bar in succeeded):
                when = "in this time" if outage.begins_at else f"before {brief(outage.ends_at)}"
                words.insert(0, f"{is_down}: attempts that end {when} fail")
            yield Span("down", outage.begins_at, outage.ends_at, tuple(words))

    def _late_polls(self) -> Iterator[Pin]:
        """Yield the first poll of each worker that starts late."""
        hand_outs = {(bar.worker, bar.start) for bar in self.timeline.bars}
        for habits in self._world.scenario.workers:
            at, polls = habits.first_poll_at, f"{habits.name} polls"
            if not at:
                continue
            if (habits.name, at) in hand_outs:
                yield Pin(at, "run", "face-working", (polls,))
            else:
                yield Pin(at, "wait", "face-idle", (f"{polls}, gets nothing", polls))

    def _explain_early_deaths(self) -> None:
        """Label each job that died before its deadline because its retry would have started too late."""
        deaths = (event for event in self._world.log if event.kind is EventKind.DEAD_LETTERED)
        of_deadline = {event.job_id for event in deaths if event.detail["reason"] == DEADLINE}
        words = ("its retry would start after the deadline", "retry too late")
        for job in self._shown_jobs():
            if job.job_id in of_deadline and job.ended_at < (job.deadline or 0):
                pins = self.by_job[job.job_id].pins
                # `job_lanes` adds the pin of a job's end last.
                pins[-1] = replace(pins[-1], words=words)

    def _explain_bare_effects(self) -> None:
        """Say what a worker did where no report followed, which would have labelled the effect."""
        types = {job.job_id: job.type for job in self.timeline.jobs}
        effects = {effect.at: effect for effect in self.timeline.effects}
        pins = self.row.lanes[-1].pins
        for index, pin in enumerate(pins):
            if pin.look == "plain" and not pin.words and pin.at in effects:
                effect = effects[pin.at]
                _, _, deed = kind_of(types[effect.job_id])
                pins[index] = replace(pin, words=(f"{effect.worker} {deed}".replace(" the ", "\nthe "),))

    def _show_spare_leases(self) -> None:
        """Outline the rest of each lease that outlasted a freeze: that margin is why the job succeeded."""
        freezes = [rest for rest in self.timeline.rests if rest.kind == "frozen"]
        for bar, lane in self.lane_of.items():
            if bar.outcome != "succeeded" or bar.end is None or bar.lease_until <= bar.end:
                continue
            if any(rest.worker == bar.worker and bar.start <= rest.start < bar.end for rest in freezes):
                spare = brief(bar.lease_until - bar.end)
                lane.spans.append(Span("ahead", bar.end, bar.lease_until, (f"{spare} to spare", f"+{spare}")))


def _group_name(jobs: list[Life], adjective: str) -> str:
    """Return a name for several jobs, such as "8 new payments"."""
    types = {job.type for job in jobs}
    _, noun, _ = kind_of(types.pop() if len(types) == 1 else "job")
    return " ".join(filter(None, [str(len(jobs)), adjective, f"{noun}s"]))
