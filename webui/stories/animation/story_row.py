"""Builds the lanes of a story's last picture, before `whole_run.py` marks the answer in them.

The story's guide decides the layout. Either each job that it follows has a lane, or all jobs share lanes:
one for each band, tenant or worker. Below them is the lane of what the queue can't see, if there is any.

These fields of the `Guide` matter here:

    follow               the ids of the jobs that the story is about; the other jobs are the *crowd*
    lanes                the ids of the jobs to show, or `WORKERS` for shared lanes; empty for the default
    follow_as, crowd_as  a word for each group, such as "new" and "old"; without `crowd_as` no crowd is shown

The `Timeline` has a `Life` for each job, and a `Bar` for each attempt. A `Cap` is a job's band or tenant label.
A `Lane` is one horizontal track, with `spans` (bars and lines) and `pins` (markers). Its `name` is a tuple of
wordings from the longest to the shortest, and a last "" lets a narrow picture leave the name out.
"""

from dataclasses import dataclass, replace
from itertools import pairwise
from typing import NamedTuple

from exercises.stories.guide import WORKERS, Guide, Subject
from jobqueue.display.icons import kind_of
from jobqueue.display.timelines.lanes import bar_words, cap_lanes, job_lanes, places_of, worker_lanes
from jobqueue.display.timelines.outside_lane import outside_lanes
from jobqueue.display.timelines.rows import FAILED, Lane, Pin, Row, Span
from jobqueue.display.timelines.timeline import Bar, Cap, Life, Timeline, caps_of
from jobqueue.simulation.world import World

_LANE_GROUPING_BY_SUBJECT = {Subject.TENANTS: "tenant", Subject.BANDS: "band"}
"""The subjects whose stories have shared lanes by default, each with what labels their bars."""
_CROWD_LANE_HEIGHT = 14
_CROWD_GAP = 4
_SLIVER_THRESHOLD = 150
"""An attempt is a sliver if more than this many of its length would fit into the whole run."""


@dataclass(frozen=True, slots=True)
class StoryRow:
    """One queue's row in a story's final picture, with the data needed to mark the answer in it.

    Args:
        guide: the story's question and answer.
        timeline: the run.
        row: the picture.
        lane_by_job: each shown job's lane, by its id; empty if the jobs share lanes.
        lane_by_bar: the lane of each attempt that is drawn, apart from the crowd's.
    """

    guide: Guide
    timeline: Timeline
    row: Row
    lane_by_job: dict[str, Lane]
    lane_by_bar: dict[Bar, Lane]

    def shown_jobs(self) -> list[Life]:
        """Return the jobs that have a lane of their own."""
        return [job for job in self.timeline.jobs if job.job_id in self.lane_by_job]

    def end_of(self, bar: Bar) -> int:
        """Return when an attempt ends, or the run's end if the attempt never ends."""
        return bar.end or self.timeline.now

    def is_sliver(self, bar: Bar) -> bool:
        """Return whether an attempt is so short, relative to the whole run, that its bar is hard to see."""
        return (self.end_of(bar) - bar.start) * _SLIVER_THRESHOLD < self.timeline.now

    def share_one_job_name(self) -> None:
        """Replace the labels of the jobs' lanes with one shared label, such as "8 new payments".

        The label is put on the middle lane.
        """
        lanes = list(self.lane_by_job.values())
        if not lanes:
            return
        for lane in lanes:
            lane.name = ()
        lanes[len(lanes) // 2].name = (_format_job_group_name(self.shown_jobs(), self.guide.follow_as),)


class _Lanes(NamedTuple):
    """A row's job or worker lanes, from top to bottom, and the lookup tables for its `StoryRow`."""

    lanes: list[Lane]
    by_job: dict[str, Lane]
    by_bar: dict[Bar, Lane]


def story_row(world: World, guide: Guide, *, is_cramped: bool) -> StoryRow:
    """Build one queue's row of the final picture, from a world that has played the story.

    If `is_cramped` is true, the jobs that the story isn't about get less room.
    """
    timeline = world.timeline()
    is_shared_by_default = not guide.lanes and guide.subject in _LANE_GROUPING_BY_SUBJECT
    if guide.lanes == WORKERS or is_shared_by_default:
        lanes, by_job, by_bar = _build_tenant_or_band_lanes(
            timeline, _build_band_or_tenant_labels(world, guide)
        )
    else:
        lanes, by_job, by_bar = _build_job_lanes(timeline, guide)
        if guide.crowd_as:
            lanes = _build_background_job_lanes(timeline, guide, is_cramped=is_cramped) + lanes

    outside = outside_lanes(timeline, by_job.keys(), has_effects=guide.subject is Subject.EFFECTS)
    # A lone job needs no name, so its lane is named in contrast to the outside lane, "really happens".
    if len(by_job) == 1 and outside:
        lanes[0].name = ("queue knows", "")

    return StoryRow(guide, timeline, Row([*lanes, *outside], stretches=True), by_job, by_bar)


def _build_job_lanes(timeline: Timeline, guide: Guide) -> _Lanes:
    """Return a lane for each job that the story's guide selects for the picture."""
    shown = guide.lanes or guide.follow
    jobs = [job for job in timeline.jobs if job.job_id in shown]
    by_job = job_lanes(timeline, jobs)
    by_bar = {bar: by_job[bar.job_id] for bar in timeline.bars if bar.job_id in shown}

    for job in jobs:
        noun = kind_of(job.type).noun
        # On a phone, "J3" wouldn't say which of the story's jobs it is. A job that is alone needs no name.
        short_name = noun if len(shown) > 1 else ""
        by_job[job.job_id].name = (f"{noun} {job.job_id}", short_name)
    return _Lanes(list(by_job.values()), by_job, by_bar)


def _build_background_job_lanes(timeline: Timeline, guide: Guide, *, is_cramped: bool) -> list[Lane]:
    """Return a thin lane for each worker, with its attempts at the jobs that the story isn't about.

    An empty lane at the end separates these lanes from the others.
    """
    shrink = 2 if is_cramped else 1
    lanes = {worker: Lane(height=_CROWD_LANE_HEIGHT // shrink) for worker in timeline.workers}
    for bar in timeline.bars:
        if bar.job_id in guide.follow:
            continue
        lane = lanes[bar.worker]
        end = bar.end or timeline.now
        has_failed = bar.outcome == "failed"
        look = "dead" if has_failed else "run"  # selects the color
        lane.spans.append(Span(look, bar.start, end, title=bar_words(bar)))
        if has_failed and not is_cramped:
            lane.pins.append(Pin(at=(bar.start + end) // 2, look="dead", sign=FAILED))

    crowd = [job for job in timeline.jobs if job.job_id not in guide.follow]
    lanes[timeline.workers[-1]].name = (_format_job_group_name(crowd, guide.crowd_as),)
    return [*lanes.values(), Lane(height=_CROWD_GAP // shrink)]


def _build_tenant_or_band_lanes(timeline: Timeline, caps: dict[str, Cap]) -> _Lanes:
    """Return one lane for each tenant or band, which its jobs share.

    If the jobs have no such labels, or if attempts overlap, the lanes are the workers' instead.
    """
    has_overlap = any(later.start < (bar.end or timeline.now) for bar, later in pairwise(timeline.bars))
    if caps and not has_overlap:
        by_cap = cap_lanes(timeline, caps)
        by_bar = {bar: by_cap[caps[bar.job_id].word] for bar in timeline.bars}
        return _Lanes(list(by_cap.values()), by_job={}, by_bar=by_bar)

    by_worker = worker_lanes(timeline, caps)
    by_bar = {bar: by_worker[place] for bar, place in places_of(timeline)}
    return _Lanes(list(by_worker.values()), by_job={}, by_bar=by_bar)


def _build_band_or_tenant_labels(world: World, guide: Guide) -> dict[str, Cap]:
    """Return the band or tenant label for each job's bars, by job id.

    A tenant's label also names the band if the jobs' bands differ.
    """
    if guide.subject not in _LANE_GROUPING_BY_SUBJECT:
        return {}
    bands = caps_of(world.log, "band")
    caps = caps_of(world.log, _LANE_GROUPING_BY_SUBJECT[guide.subject], guide.follow)
    if caps == bands or len(set(bands.values())) == 1:
        return caps
    return {job_id: replace(cap, word=f"{cap.word}, {bands[job_id].word}") for job_id, cap in caps.items()}


def _format_job_group_name(jobs: list[Life], adjective: str) -> str:
    """Return a label for several jobs, such as "8 new payments".

    The adjective can be empty.
    """
    types = {job.type for job in jobs}
    noun = kind_of(jobs[0].type if len(types) == 1 else "job").noun
    return f"{len(jobs)} {adjective} {noun}s" if adjective else f"{len(jobs)} {noun}s"
