"""A finding, and the hints that lead from it to the learner's lines.

A hint says what was seen and then asks a question. It never guesses the cause.
"""

import re
from dataclasses import dataclass, replace
from itertools import takewhile

from exercises.harness.oracle import DEAD
from exercises.replay.comparing import Difference, Moment, Replay
from exercises.replay.notation import write_time
from exercises.replay.observing import REPORTS
from exercises.replay.pointing import (
    Use,
    find_lines,
    find_loop,
    group_by_function,
    is_searched,
    list_attributes,
)
from exercises.syntax import split_lines

MAX_POINTED_LINES = 2


@dataclass(frozen=True)
class Finding:
    """What is wrong in a replay. The texts have code between backticks.

    Attributes:
        moment: The first wrong call.
        job_id: The job that the sentence is about, or "".
        lines: The learner's lines that the hint names.
        method: The learner's function to look at if no line is certain; by default, the one that was called.
        difference: The job's wrong field, if the sentence is about one.
        is_credit: Whether nothing is wrong with a `submit` that no check can pass yet.
        mark: What the list of calls says beside the call, if the difference doesn't describe it.
    """

    moment: Moment
    sentence: str
    hint: str
    job_id: str = ""
    lines: tuple[int, ...] = ()
    difference: Difference | None = None
    is_credit: bool = False
    mark: str = ""
    method: str = ""

    def point_to(self, source: str, use: Use, name: str) -> "Finding":
        """Return this finding, with a hint that names the call's lines that test or set a field, if any do."""
        lines = [number for number in find_lines(source, use, name) if number in self.moment.sight.ran]
        if name == "status" and use == "tests":  # the expiry tests it too, for another purpose
            lines = [number for number in lines if number not in find_lines(source, use, "lease_until")]
        if not 1 <= len(lines) <= MAX_POINTED_LINES:
            return self
        place = f"Line {lines[0]} {use}" if len(lines) == 1 else f"Lines {lines[0]} and {lines[1]} {use[:-1]}"
        return replace(self, hint=f"{place} `{name}`. {self.hint}", lines=tuple(lines))


def point_to_expiry(replay: Replay, finding: Finding) -> Finding:
    """Return the finding with a hint about the code that should have expired its job's lease."""
    moment = finding.moment
    expiry = write_time(moment.required.before[finding.job_id].ended_at)
    tests = find_lines(replay.source, "tests", "lease_until")
    if tests and moment.sight.ran.isdisjoint(tests):
        (function,) = group_by_function(replay.source, tests[:1])
        hint = f"Your test of `lease_until` is in line {tests[0]}, which this call never reached. Why not?"
        if function in group_by_function(replay.source, moment.sight.ran):
            return replace(finding, hint=hint, lines=(tests[0],))
        if function in {"poll", "view", *REPORTS}:  # calling it would be the wrong fix
            hint = f"`{function}` tests `lease_until` in line {tests[0]}. Where does this call do the same?"
            return replace(finding, hint=hint)
        return replace(finding, sentence=f"{finding.sentence[:-1]}, and never called `{function}`.", hint=hint)
    if overlooked := find_overlooked_job(replay, finding, finding.job_id, "lease_until"):
        return overlooked
    hint = f"What does your code do with a lease that lasts until {expiry}, at {write_time(moment.call.now)}?"
    return replace(finding, hint=hint).point_to(replay.source, "tests", "lease_until")


def point_to_attempts_test(replay: Replay, finding: Finding) -> Finding:
    """Return the finding with a hint about the test that decides whether its job is dead."""
    overwritten = replace(finding, hint="Which of them runs last?").point_to(replay.source, "sets", "status")
    job = finding.moment.required.get_ended(finding.job_id)
    if len(overwritten.lines) > 1 and job.status == DEAD and finding.moment.call.method == "fail":
        return overwritten

    hint = f"What does that test give when `attempts` is {job.attempts}, and what happens next?"
    for name in "max_attempts", "attempts":
        pointed = replace(finding, hint=hint).point_to(replay.source, "tests", name)
        if pointed.lines:
            return pointed
    hint = "Where does this call decide whether that was the job's last attempt?"
    return replace(finding, hint=hint).point_to(replay.source, "sets", "status")


def point_to_id(replay: Replay, finding: Finding) -> Finding:
    """Return the finding with a hint about a wrong id, which another method can have caused."""
    between = list(takewhile(lambda moment: not _is_accepted_submit(moment), reversed(replay.moments[:-1])))
    others = [moment for moment in between if moment.call.method not in {"view", "kept"}]
    if not others or len(between) == len(replay.moments) - 1:
        hint = "The first job's id must be J1, and each new job gets the next number. How do you build the id?"
        return replace(finding, hint=hint)

    texts = split_lines(replay.source)
    id_lines = [number for number in finding.moment.sight.ran if re.search("""["']J""", texts[number - 1])]
    for name in list_attributes(replay.source, id_lines):
        for moment in others:
            lines = [number for number in find_lines(replay.source, "sets", name) if number in moment.sight.ran]
            if lines and f"self.{name}" in texts[lines[0] - 1]:
                hint = (
                    f"Line {lines[0]} changed `self.{name}` during an earlier `{moment.call.method}`, and this "
                    "call uses it too. Is your id built from it?"
                )
                return replace(finding, hint=hint, lines=(lines[0],))
    hint = "The previous id was right. What is your id built from, and has a call since then changed that?"
    return replace(finding, hint=hint)


def _is_accepted_submit(moment: Moment) -> bool:
    return moment.call.method == "submit" and not moment.call.error


def find_overlooked_job(replay: Replay, finding: Finding, job_id: str, name: str) -> Finding | None:
    """Return a better finding if the call has missed a job, and so never tested that job's field `name`."""
    return _find_unlisted_job(replay, finding.moment, job_id) or _find_unread_job(replay, finding, job_id, name)


def _find_unlisted_job(replay: Replay, wrong: Moment, job_id: str) -> Finding | None:
    """Return a finding if a job is missing from the list that has always held the jobs with its status."""
    status = wrong.sight.get_job(job_id).get("status")
    moments = replay.moments[: replay.moments.index(wrong) + 1]
    for name in list_attributes(replay.source, wrong.sight.ran):
        gaps = [_list_missing_jobs(moment, status, name) for moment in moments]
        unlisted = len(list(takewhile(lambda missing: job_id in missing, reversed(gaps))))
        if unlisted in {0, len(moments)} or any(gaps[:-unlisted]):
            continue
        first = moments[-unlisted]
        has_held_a_job = any(moment.sight.get_members(name) for moment in moments[:-unlisted])
        if has_held_a_job and not _is_put_elsewhere(job_id, moments[-unlisted - 1], first):
            searcher = (
                "that call" if first is wrong else f"`{wrong.call.method}` at {write_time(wrong.call.now)}"
            )
            sentence = (
                f"After `{first.call.method}`, {job_id} is `{status}` but isn't in `self.{name}`, so "
                f"{searcher} doesn't find it there."
            )
            hint = f"Until then, every `{status}` job was in that list. Does this call put {job_id} there?"
            return Finding(first, sentence, hint, job_id).point_to(replay.source, "sets", "status")
    return None


def _list_missing_jobs(moment: Moment, status: object, name: str) -> list[str]:
    """Return the jobs that have this status, but aren't in the container with this name."""
    jobs = [job_id for job_id in moment.sight.stored if moment.sight.get_job(job_id).get("status") == status]
    return [job_id for job_id in jobs if job_id not in moment.sight.get_members(name)]


def _is_put_elsewhere(job_id: str, before: Moment, after: Moment) -> bool:
    """Return whether a call has added a job to any container, such as one for delayed jobs."""
    return any(
        job_id in container.ids and job_id not in before.sight.get_members(name)
        for name, container in after.sight.containers.items()
    )


def _find_unread_job(replay: Replay, finding: Finding, job_id: str, name: str) -> Finding | None:
    sight = finding.moment.sight
    searched = [
        container
        for attribute, container in sight.containers.items()
        if job_id in container.ids and is_searched(replay.source, attribute, sight.ran)
    ]
    if any(container.has_more for container in searched):  # the call can have tested the job's entry instead
        return None
    if sight.reads.get(job_id) == []:
        unread = f"This call never looked at {job_id}."
    elif searched and name == "lease_until" and not sight.may_have_read(job_id, name):
        unread = f"This call never read {job_id}'s `{name}`."
    else:
        return None

    line = replay.check.line
    if line and finding.moment is replay.moments[-1] and find_loop(replay.source, line.number):
        hint = f"{unread} Line {line.number} returned from inside a loop. Should the loop have gone on?"
        return replace(finding, hint=hint, lines=(line.number,))

    tests = [number for number in find_lines(replay.source, "tests", name) if number in sight.ran]
    if loop := next(filter(None, (find_loop(replay.source, number) for number in tests)), 0):
        hint = f"{unread} Does the loop in line {loop} end early, or does its list change while it runs?"
        return replace(finding, hint=hint, lines=(loop,))
    return replace(finding, hint=f"{unread} Which jobs do the marked lines go through, and why not that one?")
