"""Adds explanations to a story's last picture, for deadlines, outages and anything that looks like a mistake.

`whole_run.py` calls `add_explanations` on the lanes from `story_row.py`. Each function below adds one kind of
explanation, and does nothing if the run has no use for it. A label is a tuple of wordings, longest first;
`jobqueue/display/timelines/rows.py` shows what lines, spans and pins are.
"""

from dataclasses import replace

from exercises.stories.measures import When
from jobqueue.display.icons import kind_of
from jobqueue.display.timelines.rows import Line, Pin, Span
from jobqueue.display.timelines.timeline import outcome_word
from jobqueue.display.units import brief
from jobqueue.events import EventKind
from jobqueue.lifecycle import DEADLINE
from jobqueue.simulation.world import World
from webui.stories.animation.story_row import StoryRow


def add_explanations(story: StoryRow, world: World) -> None:
    """Add labels for outages, deadlines, duplicates and the like to a story's final picture."""
    _mark_late_worker_starts(story, world)
    _draw_deadline_and_redrive_lines(story)
    _shade_outages(story, world)
    _label_early_dead_letters(story, world)
    _label_unacknowledged_side_effects(story)
    _highlight_duplicate_effects(story)
    _outline_unused_lease_time(story)


def _mark_late_worker_starts(story: StoryRow, world: World) -> None:
    """Mark the first poll of each worker that starts after time 0.

    This applies only if the picture shows one job and the story's answer is an instant.
    """
    outside = story.row.lanes[-1]
    is_about_one_instant = len(story.lane_by_job) == 1 and isinstance(story.guide.answer.number, When)
    if not is_about_one_instant or not outside.is_outside:
        return

    deliveries = {(bar.worker, bar.start) for bar in story.timeline.bars}
    for worker in world.scenario.workers:
        at = worker.first_poll_at
        if at == 0:
            continue
        polls = f"{worker.name} polls"
        if (worker.name, at) in deliveries:
            outside.pins.append(Pin(at, "run", "face-working", (polls,)))
        else:
            outside.pins.append(Pin(at, "wait", "face-idle", (f"{polls}, gets nothing", polls)))


def _draw_deadline_and_redrive_lines(story: StoryRow) -> None:
    """Add a vertical line to the timeline at each deadline and each redrive of the jobs that it shows."""
    jobs = story.shown_jobs()
    for at in sorted({job.deadline for job in jobs if job.deadline is not None}):
        story.row.lines.append(Line(at, (f"deadline at {brief(at)}", "deadline")))
    for job in jobs:
        for gap in job.gaps:
            if gap.kind == "dead":  # such a gap ends with a redrive
                story.row.lines.append(Line(gap.end, ("an operator redrives it", "redrive")))


def _shade_outages(story: StoryRow, world: World) -> None:
    """Shade and label each outage in the picture.

    If an attempt starts during an outage and still succeeds, the label explains why.
    """
    job_types = {job.job_id: job.type for job in story.timeline.jobs}
    succeeded = [bar for bar in story.lane_by_bar if bar.outcome == "succeeded"]
    is_down = f"{story.guide.outside} is down"
    for outage in world.scenario.outages:
        wordings = [is_down, "down"]
        if any(outage.is_on(bar.start) and job_types[bar.job_id] == outage.type for bar in succeeded):
            when = "in this time" if outage.begins_at else f"before {brief(outage.ends_at)}"
            wordings.insert(0, f"{is_down}: attempts that end {when} fail")
        story.row.outages.append(Span("down", outage.begins_at, outage.ends_at, tuple(wordings)))


def _label_early_dead_letters(story: StoryRow, world: World) -> None:
    """Label each job that died before its deadline because its retry would have started too late."""
    deaths = [event for event in world.log if event.kind is EventKind.DEAD_LETTERED]
    killed_by_deadline = {event.job_id for event in deaths if event.detail["reason"] == DEADLINE}
    for job in story.shown_jobs():
        if job.job_id in killed_by_deadline and job.deadline is not None and job.ended_at < job.deadline:
            pins = story.lane_by_job[job.job_id].pins
            # `timelines/lanes.py` adds the pin of a job's end last.
            pins[-1] = replace(pins[-1], words=("its retry would start after the deadline", "retry too late"))


def _label_unacknowledged_side_effects(story: StoryRow) -> None:
    """Add a label such as "A sends the mail" to each side effect whose report was lost or rejected.

    `timelines/outside_lane.py` labels an effect with its report, and leaves it "plain" if none arrived.
    "Rejected" alone would read as if the mail hadn't gone out.
    """
    job_types = {job.job_id: job.type for job in story.timeline.jobs}
    effect_at = {effect.at: effect for effect in story.timeline.effects}
    pins = story.row.lanes[-1].pins
    for index, pin in enumerate(pins):
        effect = effect_at.get(pin.at)
        if effect is None:
            continue

        action = kind_of(job_types[effect.job_id]).action
        if pin.look == "plain" and not pin.words:
            two_lines = f"{effect.worker} {action}".replace(" the ", "\nthe ")
            pins[index] = replace(pin, words=(two_lines,))
        elif effect.fate == "refused" and pin.look == "ghost" and pin.sign.startswith("icon-"):
            verb, *_ = action.split()
            two_lines = f"{effect.worker} {verb} it;\n{effect.worker}'s report rejected"
            pins[index] = replace(pin, words=(two_lines, *pin.words))


def _highlight_duplicate_effects(story: StoryRow) -> None:
    """Draw each side effect after a job's first in red, even if the queue accepted the report."""
    job_types = {job.job_id: job.type for job in story.timeline.jobs}
    has_late_report = any(mark.kind in {"refused", "believed"} for mark in story.timeline.marks)
    pins = story.row.lanes[-1].pins
    seen = set()
    for index, pin in enumerate(pins):
        if (effect := pin.effect) is None:
            continue
        if effect.job_id in seen:
            kind = kind_of(job_types[effect.job_id])
            if has_late_report:  # then it matters whose report counts
                words = (f"a duplicate;\n{effect.worker}'s report {outcome_word(effect.fate)}", *pin.words)
            else:
                words = (
                    f"{effect.worker} {kind.action} again".replace(" the ", "\nthe "),
                    "duplicate",
                    "again",
                )
            pins[index] = replace(pin, look="dead", words=words)
        seen.add(effect.job_id)


def _outline_unused_lease_time(story: StoryRow) -> None:
    """Outline the unused lease time of each attempt that succeeded although its worker froze.

    That margin explains why the job succeeded.
    """
    freezes = [rest for rest in story.timeline.rests if rest.kind == "frozen"]
    for bar, lane in story.lane_by_bar.items():
        if bar.outcome != "succeeded" or bar.end is None or bar.lease_until <= bar.end:
            continue
        if any(freeze.worker == bar.worker and bar.start <= freeze.start < bar.end for freeze in freezes):
            spare = brief(bar.lease_until - bar.end)
            lane.spans.append(Span("ahead", bar.end, bar.lease_until, (f"{spare} to spare", f"+{spare}")))
