"""Compares the learner's queue just before and just after each power cut of a replay.

The task requires each job to be as it was before, so this needs no rules of its own.
"""

from dataclasses import replace
from itertools import pairwise

from exercises.harness.oracle import PENDING, RUNNING
from exercises.replay.comparing import Difference, Moment, Replay, is_same
from exercises.replay.hints import Finding
from exercises.replay.notation import shorten, write_field
from exercises.replay.observing import RESTART, Fields
from exercises.replay.pointing import Place, list_attributes

VIEWED_FIELDS = ("status", "attempts", "last_error", "type", "priority")
# A queue may keep these elsewhere, so they count only if a later call has read them.
OTHER_FIELDS = ("payload", "tenant", "request_key")
FIELDS_BY_STATUS = {PENDING: ("run_at",), RUNNING: ("lease_until", "token")}


def find_lost_change(replay: Replay) -> Finding | None:
    """Return a finding if a power cut has lost a job, or a change to a job."""
    last = replay.moments[-1].call
    has_other_run_at = replay.mismatch is not None and replay.mismatch.name == "next_run_at"
    for before, cut in _list_power_cuts(replay):
        for job_id in sorted(cut.required.before, key=lambda job_id: job_id != last.job_id):
            if job_id in cut.sight.unknown - before.sight.unknown:
                return _describe_lost_job(replay, cut, job_id)
            # An expiry needn't be saved, unless its random delay has been shown in a view.
            if job_id in cut.required.unexpired and not (has_other_run_at and job_id == last.job_id):
                continue
            changes = _list_changed_fields(before, cut, job_id)
            if any(_has_effect(replay, cut, change) for change in changes):
                return _find_unsaved_change(replay, before, changes) or _describe_change(
                    before, cut, changes[0]
                )
    return None


def point_to_lost_attribute(replay: Replay, finding: Finding) -> Finding:
    """Return the finding with a better hint if its call uses an attribute that a power cut has changed."""
    if finding.moment.call.error:  # the line that raised it is the better hint
        return finding
    used = list_attributes(replay.source, finding.moment.sight.ran)
    for before, cut in reversed(_list_power_cuts(replay)):
        old = before.sight.outlines
        new = cut.sight.outlines
        lost = [name for name in used if name in old and name in new and old[name] != new[name]]
        if "cycle" in replay.tape.settings:  # a number can be the position in the cycle, which may start over
            lost = [name for name in lost if not old[name].isdigit()]
        if lost:
            name = lost[0]
            hint = (
                f"`self.{name}` held `{shorten(old[name])}` before the power cut, and `{shorten(new[name])}` "
                "after it. How does `__init__` rebuild it?"
            )
            return replace(finding, hint=hint, lines=(), method=RESTART)
    return finding


def _list_power_cuts(replay: Replay) -> list[tuple[Moment, Moment]]:
    """Return the moment before each power cut, and the moment after the new queue has been created."""
    pairs = pairwise(replay.moments)
    return [(before, cut) for before, cut in pairs if cut.call.method == RESTART and not cut.call.error]


def _list_changed_fields(before: Moment, cut: Moment, job_id: str) -> list[Difference]:
    old = before.sight.get_job(job_id)
    new = cut.sight.get_job(job_id)
    names = [*VIEWED_FIELDS, *FIELDS_BY_STATUS.get(str(old.get("status")), ()), *OTHER_FIELDS]
    return [
        Difference(job_id, name, new[name], old[name])
        for name in names
        if name in old and name in new and not is_same(old[name], new[name])
    ]


def _has_effect(replay: Replay, cut: Moment, change: Difference) -> bool:
    later = replay.moments[replay.moments.index(cut) + 1 :]
    is_read = any(moment.sight.may_have_read(change.job_id, change.name) for moment in later)
    return change.name in VIEWED_FIELDS or is_read


def _describe_lost_job(replay: Replay, cut: Moment, job_id: str) -> Finding:
    submit = next(moment for moment in replay.moments if moment.call.job_id == job_id)
    if not submit.sight.store and not cut.sight.store:
        sentence = f"After `submit`, the store is still empty, so the power cut loses {job_id}."
        hint = "Does `submit` save the job, and to the same store that `__init__` was given?"
        return Finding(submit, sentence, hint, job_id, mark=f"doesn't save {job_id}")

    places = [entry.place for entry in cut.sight.store or () if entry.job_id == job_id]
    hint = f"Does `submit` save {job_id} to the store, and does `__init__` load it from there?"
    if places:
        hint = f"The job is in `{places[0]}`. How does `__init__` get it back into the queue?"
    sentence = f"After the power cut, {job_id} is gone from your queue."
    return Finding(cut, sentence, hint, job_id, mark=f"loses {job_id}")


def _find_unsaved_change(replay: Replay, before: Moment, changes: list[Difference]) -> Finding | None:
    """Return a finding about the call that made one of the lost changes, if the store has never got that."""
    for job_id, name, new, old in changes:
        origin = before
        for moment in reversed(replay.moments[: replay.moments.index(before)]):
            if not is_same(moment.sight.get_job(job_id).get(name), old):
                break
            origin = moment
        copies = [_find_only_copy(moment, job_id) for moment in (origin, before)]
        if all(name in copy and is_same(copy[name], new) for copy in copies):
            sentence = (
                f"After `{origin.call.method}`, {job_id}'s `{name}` is {write_field(name, old)}, but the store "
                f"has {write_field(name, new)}, so the power cut undoes the change."
            )
            hint = "The store keeps a copy of the job. Does this call save the job after changing it?"
            writers = [step for step, _ in origin.sight.run.list_changes(job_id, name)]
            method = Place.of(*writers).function
            return Finding(origin, sentence, hint, job_id, mark=f"doesn't save {name}", method=method)
    return None


def _describe_change(before: Moment, cut: Moment, change: Difference) -> Finding:
    job_id, name, new, old = change
    sentence = (
        f"After the power cut, {job_id}'s `{name}` is {write_field(name, new)}, but it was "
        f"{write_field(name, old)} before."
    )
    hint = "Does the call that set the earlier value save it, and does `__init__` load it?"
    saved = _find_only_copy(before, job_id)
    if name in saved and is_same(saved[name], old):
        hint = "The store had the right value. What does `__init__` do with it?"
    return Finding(cut, sentence, hint, job_id, difference=change, mark=f"changes {name}")


def _find_only_copy(moment: Moment, job_id: str) -> Fields:
    """Return the fields of a job's copy in the store; empty unless there is exactly one."""
    copies = [entry.fields for entry in moment.sight.store or () if entry.job_id == job_id]
    return copies[0] if len(copies) == 1 else {}
