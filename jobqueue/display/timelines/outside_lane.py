"""Builds the lane "really happens", which shows what the queue can't see: freezes, crashes and side effects.

It goes below the lanes that `lanes.py` builds. The input is from `timeline.py`: an `Effect` is a
job's work in the outside world, a `Mark` an incident such as a crash, and a `Rest` a time in which a worker is
frozen or dead. The output is described in `rows.py`. A label is a tuple of wordings, longest first.
"""

from collections.abc import Collection, Sequence
from dataclasses import replace

from jobqueue.display.icons import kind_of
from jobqueue.display.timelines.rows import Lane, Pin, PinLook, Span, Words
from jobqueue.display.timelines.timeline import Effect, Mark, MarkKind, Timeline, outcome_word
from jobqueue.display.units import brief_rounded

_MARK_STYLES: dict[MarkKind, tuple[PinLook, str, str]] = {
    "crashed": ("dead", "face-crashed", "crashes"),
    "refused": ("ghost", "face-refused", "is rejected"),
    "believed": ("dead", "face-zombie", "is accepted"),
    "effect": ("plain", "icon-invoice", "sends the invoice"),  # only `jobkit compare` makes this mark
}
"""For each kind of mark, the color class, the symbol and the verb of its pin."""


def outside_lanes(timeline: Timeline, jobs: Collection[str] = (), *, has_effects: bool = False) -> list[Lane]:
    """Build the timeline lane for events that the queue can't see, such as crashes.

    The result is a list with that one lane, or an empty list if there are no such events.

    Args:
        timeline: the run.
        jobs: the ids of the jobs that the picture shows; by default all.
        has_effects: show every effect. Otherwise only those of a job with a report that didn't get through.
    """
    effects = [effect for effect in timeline.effects if _is_job_shown(effect.job_id, jobs)]
    if not has_effects:
        troubled = _list_jobs_with_report_problems(timeline)
        effects = [effect for effect in effects if effect.job_id in troubled]

    lane = Lane(name=("really happens",), is_outside=True)
    _add_frozen_periods(lane, timeline)
    _add_zombie_periods(lane, timeline, jobs)
    _add_side_effect_markers(lane, timeline, effects)
    _add_incident_markers(lane, timeline, jobs, effects)
    return [lane] if lane.pins else []


def _is_job_shown(job_id: str | None, jobs: Collection[str]) -> bool:
    return not jobs or job_id in jobs


def _list_jobs_with_report_problems(timeline: Timeline) -> set[str]:
    """Return the ids of the jobs for which a worker's report wasn't accepted, or was accepted from a zombie."""
    not_accepted = {effect.job_id for effect in timeline.effects if effect.fate != "accepted"}
    from_zombies = {mark.job_id for mark in timeline.marks if mark.kind == "believed" and mark.job_id}
    return not_accepted | from_zombies


def _add_frozen_periods(lane: Lane, timeline: Timeline) -> None:
    for rest in timeline.rests:
        if rest.kind != "frozen":
            continue

        frozen = f"{rest.worker} is frozen"
        label: Words = (frozen, rest.worker)
        has_thawed = rest.end < timeline.now
        if has_thawed:
            label = (f"{frozen} until {brief_rounded(rest.end)}", *label)

        lane.spans.append(Span("frozen", rest.start, rest.end))
        lane.pins.append(Pin(rest.start, "ghost", "face-frozen", label))


def _add_zombie_periods(lane: Lane, timeline: Timeline, jobs: Collection[str]) -> None:
    """Add each period in which a worker kept working on a job after losing its lease."""
    for bar in timeline.bars:
        if bar.end is None or not _is_job_shown(bar.job_id, jobs):
            continue

        zombie_until = bar.ghost_until or 0
        if zombie_until > bar.end:
            label = (f"{bar.worker} is a zombie",)
            lane.spans.append(Span("zombie", bar.end, zombie_until))
            lane.pins.append(Pin(bar.end, "ghost", "face-zombie", label))


def _add_side_effect_markers(lane: Lane, timeline: Timeline, effects: Sequence[Effect]) -> None:
    job_types = {job.job_id: job.type for job in timeline.jobs}
    has_several_jobs = len({effect.job_id for effect in effects}) > 1
    for effect in effects:
        icon = kind_of(job_types[effect.job_id]).icon
        lane.pins += _build_side_effect_markers(effect, icon, show_job=has_several_jobs)


def _add_incident_markers(
    lane: Lane, timeline: Timeline, jobs: Collection[str], effects: Sequence[Effect]
) -> None:
    """Add a marker to the lane for each crash, rejected report, and report accepted from a zombie.

    A report is skipped if its job isn't shown, or if one of `effects` already marks that job and instant.
    """
    already_pinned = {(effect.at, effect.job_id) for effect in effects}
    for mark in timeline.marks:
        if mark.kind == "restarted":
            continue

        is_new = (mark.at, mark.job_id) not in already_pinned
        if mark.kind == "crashed" or (is_new and _is_job_shown(mark.job_id, jobs)):
            lane.pins.append(_build_incident_marker(mark))


def _build_side_effect_markers(effect: Effect, icon: str, *, show_job: bool) -> list[Pin]:
    """Return the timeline markers for a side effect, labeled with what happened to the worker's report.

    The label names the report, because rejecting a report doesn't undo the effect.
    """
    pin = Pin(effect.at, "plain", f"icon-{icon}", effect=effect)
    if effect.fate == "crashed":
        return [pin]

    report = f"{effect.worker}'s report"
    if effect.fate == "lost":
        label = (f"{report} is lost", "report lost", "lost")
        return [pin, Pin(effect.at, "dead", "icon-lost", label)]

    subjects = [report]
    if show_job:
        subjects.insert(0, f"{effect.job_id}: {report}")
    fate = outcome_word(effect.fate)
    wordings = [f"{subject}\n{fate}" for subject in subjects]
    short = f"{effect.worker}:\n{fate}"

    if effect.fate == "accepted":
        return [replace(pin, look="ok", words=(*wordings, short, f"{effect.worker} ✓"))]
    return [replace(pin, look="ghost", words=(*wordings, short, effect.worker))]


def _build_incident_marker(mark: Mark) -> Pin:
    look, symbol, verb = _MARK_STYLES[mark.kind]
    label = (f"{mark.worker} {verb}", verb.removeprefix("is "), mark.worker)
    return Pin(mark.at, look, symbol, label)
