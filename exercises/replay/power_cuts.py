"""Compares the learner's queue just before and just after each power cut of a replay.

The task requires each job to be as it was before, so this needs no rules of its own.
"""

from dataclasses import replace
from itertools import pairwise

from exercises.harness.oracle import PENDING, RUNNING
from exercises.replay.comparing import Difference, Moment, Replay, is_same
from exercises.replay.hints import Finding
from exercises.replay.notation import write_field
from exercises.replay.observing import RESTART, Fields
from exercises.replay.pointing import list_attributes

KEPT_FIELDS = ("status", "attempts", "last_error", "type", "payload", "priority", "tenant", "request_key")
KEPT_BY_STATUS = {PENDING: ("run_at",), RUNNING: ("lease_until", "token")}


def find_lost_change(replay: Replay) -> Finding | None:
    """Return a finding if a power cut has lost a job, or a change to a job."""
    last = replay.moments[-1].call
    for before, cut in _list_power_cuts(replay):
        for job_id in sorted(cut.required.before, key=lambda job_id: job_id != last.job_id):
            if job_id in cut.sight.unknown - before.sight.unknown:
                return _describe_lost_job(cut, job_id)
            # An expiry needn't be saved, unless its random delay has been shown in a view.
            has_other_run_at = replay.mismatch and (replay.mismatch.name, last.job_id) == (
                "next_run_at",
                job_id,
            )
            is_excused = job_id in cut.required.unexpired and not has_other_run_at
            if not is_excused and (difference := _find_changed_field(before, cut, job_id)):
                return _describe_lost_change(replay, cut, difference)
    return None


def point_to_lost_attribute(replay: Replay, finding: Finding) -> Finding:
    """Return the finding with a better hint if its call uses an attribute that the last power cut changed."""
    if finding.moment.call.error:  # the line that raised it is the better hint
        return finding
    cuts = [(before, cut) for before, cut in _list_power_cuts(replay) if cut.call.end < finding.moment.call.end]
    used = list_attributes(replay.source, finding.moment.sight.ran)
    for before, cut in reversed(cuts):
        outlines = before.sight.outlines
        lost = [name for name in used if name in outlines and outlines[name] != cut.sight.outlines.get(name)]
        if lost:
            names = " and ".join(f"`self.{name}`" for name in lost)
            hint = (
                f"This call uses {names}, which the power cut has changed. What must `__init__` restore from "
                "the store?"
            )
            if "cycle" in replay.tape.settings:
                hint += " The cycle and the order of the tenants' turns may start over."
            return replace(finding, hint=hint, lines=())
    return finding


def _list_power_cuts(replay: Replay) -> list[tuple[Moment, Moment]]:
    """Return the moment before each power cut, and the moment after the new queue has been created."""
    pairs = pairwise(replay.moments)
    return [(before, cut) for before, cut in pairs if cut.call.method == RESTART and not cut.call.error]


def _find_changed_field(before: Moment, cut: Moment, job_id: str) -> Difference | None:
    old = before.sight.get_job(job_id)
    new = cut.sight.get_job(job_id)
    for name in *KEPT_FIELDS, *KEPT_BY_STATUS.get(str(old.get("status")), ()):
        if name in old and name in new and not is_same(old[name], new[name]):
            return Difference(job_id, name, new[name], old[name])
    return None


def _describe_lost_job(cut: Moment, job_id: str) -> Finding:
    places = [entry.place for entry in cut.sight.store or () if entry.job_id == job_id]
    if places:
        hint = f"The job is in `{places[0]}`. How does `__init__` get it back into the queue?"
    elif cut.sight.store:
        hint = f"Does `submit` save {job_id} to the store, and does `__init__` load it from there?"
    else:
        hint = "The store is empty. Does `submit` save the job, and to the store that `__init__` was given?"
    return Finding(
        cut, f"After the power cut, {job_id} is gone from your queue.", hint, job_id, mark=f"loses {job_id}"
    )


def _describe_lost_change(replay: Replay, cut: Moment, difference: Difference) -> Finding:
    """Blame the call that made the change if the store has never got the change, or else the power cut."""
    job_id, name, new, old = difference
    origin = cut
    for moment in reversed(replay.moments[: replay.moments.index(cut)]):
        if not is_same(moment.sight.get_job(job_id).get(name), old):
            break
        origin = moment
    method = origin.call.method

    saved = _find_only_copy(cut, job_id)
    saved_at_origin = _find_only_copy(origin, job_id)
    if name in saved_at_origin and is_same(saved_at_origin[name], new) and is_same(saved.get(name), new):
        sentence = (
            f"After `{method}`, {job_id}'s `{name}` is {write_field(name, old)}, but the store has "
            f"{write_field(name, new)}, so the power cut undoes the change."
        )
        hint = "The store keeps a copy of the job. Does this call save the job after changing it?"
        finding = Finding(origin, sentence, hint, job_id, mark="isn't saved")
        return finding.point_to(replay.source, "sets", name)

    sentence = (
        f"After the power cut, {job_id}'s `{name}` is {write_field(name, new)}, but it was "
        f"{write_field(name, old)} before."
    )
    hint = f"`{method}` set the earlier value. Where is that value saved, and does `__init__` load it?"
    if name in saved and is_same(saved[name], old):
        hint = "The store has the right value. What does `__init__` do with it?"
    return Finding(cut, sentence, hint, job_id, difference=difference, mark=f"changes {name}")


def _find_only_copy(moment: Moment, job_id: str) -> Fields:
    """Return the fields of a job's copy in the store; empty unless there is exactly one."""
    copies = [entry.fields for entry in moment.sight.store or () if entry.job_id == job_id]
    return copies[0] if len(copies) == 1 else {}
