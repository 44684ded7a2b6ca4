"""A finding, and the hints that lead from it to the learner's lines.

A hint says what was seen and then asks a question. It never guesses the cause, and it names a line only if
the run shows that the line matters.
"""

from dataclasses import dataclass, replace
from itertools import pairwise, takewhile

from exercises.grader.judging.records import JOB_ID
from exercises.grader.wire import STATUSES
from exercises.harness.oracle import DEAD, PENDING, RUNNING
from exercises.replay.comparing import Difference, Moment, Replay, is_same
from exercises.replay.notation import write_time
from exercises.replay.observing import REPORTS
from exercises.replay.origins import WrongValue, find_field_origin, find_id_origin
from exercises.replay.pointing import Place, find_comparisons, group_by_function, list_attributes, list_ids
from exercises.replay.tracing import Step

NEEDED_STATUSES = {"cancel": PENDING, "retry_dead": DEAD, **dict.fromkeys(REPORTS, RUNNING)}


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

    @property
    def suspect(self) -> str:
        """The name of the function to look at if no line is certain."""
        return self.method or self.moment.sight.run.entry.function

    def point_to(self, place: Place, action: str = "") -> "Finding":
        """Return this finding at a place. If that has a line, the hint begins with the line's `action`."""
        hint = f"Line {place.lines[-1]} {action}. {self.hint}" if place.lines and action else self.hint
        return replace(self, hint=hint, lines=place.lines, method=place.function or self.method)


def point_to_value(replay: Replay, finding: Finding, wrong: Difference) -> Finding:
    """Return the finding at the line where a job's field has got its wrong value, during the finding's call."""
    sight = finding.moment.sight
    name = wrong.name
    value = _add_right_numbers(replay, finding.moment, wrong)
    writers = [step for step, _ in sight.run.list_changes(wrong.job_id, value.name)]
    if len(writers) == 1 and is_same(sight.get_earlier(wrong.job_id).get(value.name, ...), wrong.required):
        hint = f"Should this call do that to {wrong.job_id}?"
        return replace(finding, hint=hint).point_to(Place.of(*writers), f"changes `{name}`")

    if name == "attempts" and len(writers) > 1:  # each adds to the last, so either can be wrong
        lines = f"Lines {writers[0].line} and {writers[-1].line}"
        return replace(finding, hint=f"{lines} both change `attempts` during this call. Which one should?")

    if not writers and (elsewhere := _find_lease_in_other_job(finding, wrong)):
        return elsewhere

    place = find_field_origin(sight.run, wrong.job_id, value)
    if place.function or value.name not in sight.get_earlier(wrong.job_id):
        return point_to_origin(
            replace(finding, hint=f"How does your code work out the job's `{name}`?"), place, name
        )

    hint = f"`{sight.run.entry.function}` didn't change {wrong.job_id}'s `{name}`. Where should it do that?"
    # The field is missing where the job's other fields change. A poll ends an attempt before it starts one.
    writers = [
        step for step in sight.run.steps if any(key.startswith(f"{wrong.job_id}.") for key in step.changed)
    ]
    if name in {"attempts", "lease_until", "token"}:
        writers.reverse()
    return replace(finding, hint=hint, method=writers[0].function if writers else "")


def _find_lease_in_other_job(finding: Finding, wrong: Difference) -> Finding | None:
    """Return a better finding if a poll has stored its lease's value in a job that it hasn't leased."""
    call = finding.moment.call
    if not call.lease or call.job_id != wrong.job_id or wrong.name not in {"attempts", "lease_until", "token"}:
        return None
    sight = finding.moment.sight
    for job_id in sight.stored:
        for step, value in sight.run.list_changes(job_id, wrong.name):
            if is_same(value, wrong.required):
                hint = f"Line {step.line} changes {job_id}'s `{wrong.name}`. Which job should it change?"
                return replace(finding, hint=hint).point_to(Place.of(step))
    return None


def point_to_origin(finding: Finding, place: Place, name: str) -> Finding:
    """Return the finding at the place that a wrong value comes from. Without a line, it keeps its hint."""
    if place.lines:
        hint = f"The wrong `{name}` comes from line {place.lines[-1]}. Which values does that line use?"
        finding = replace(finding, hint=hint)
    return finding.point_to(place)


def _add_right_numbers(replay: Replay, moment: Moment, difference: Difference) -> WrongValue:
    """Return a job's wrong field, with the right numbers that the learner's code can have used for it."""
    job_id, name, actual, required = difference
    fields = list(moment.sight.get_stored(job_id))
    is_a_view = f"next_{name}" in fields  # a queue can store its jobs as views
    wrong = WrongValue(f"next_{name}" if is_a_view else name, actual, fields, required)
    settings = replay.tape.settings
    job = moment.required.get_ended(job_id) if job_id in moment.required.jobs else None
    if name != "run_at" or not job or not job.attempts or "base_backoff_millis" not in settings:
        return wrong
    doublings = job.attempts - 1
    uncapped = settings["base_backoff_millis"] * 2**doublings
    backoff = min(uncapped, settings["max_backoff_millis"])
    return wrong._replace(
        terms=(job.ended_at, backoff),
        factors=(doublings, 2**doublings),
        uncapped=uncapped if uncapped != backoff else None,
    )


def find_storing_call(replay: Replay, job_id: str, name: str) -> Moment:
    """Return the call since which a job's field has had the value that it has in the end."""
    value = replay.moments[-1].sight.get_stored(job_id).get(name)
    for moment in reversed(replay.moments):
        if not is_same(moment.sight.get_earlier(job_id).get(name, ...), value):
            break
    return moment


def point_to_expiry(replay: Replay, finding: Finding) -> Finding:
    """Return the finding with a hint about the code that should have expired its job's lease."""
    moment = finding.moment
    job_id = finding.job_id
    expiry = write_time(moment.required.before[job_id].ended_at)
    hint = f"What does your code do at {write_time(moment.call.now)} with a lease that lasts until {expiry}?"
    if tests := moment.sight.run.list_tests(job_id, "lease_until"):
        return replace(finding, hint=hint).point_to(Place.of(*tests), "tests `lease_until`")
    if overlooked := find_overlooked_job(replay, finding, job_id, "lease_until"):
        return overlooked

    comparisons = find_comparisons(replay.source, "lease_until")
    if not comparisons:
        return replace(finding, hint=hint)
    (function,) = group_by_function(replay.source, comparisons[:1])
    if function in group_by_function(replay.source, moment.sight.ran):
        hint = f"This call never tested {job_id}'s `lease_until`. Why doesn't it get to that condition?"
        return replace(finding, hint=hint, method=function)
    hint = f"`{function}` tests `lease_until` in line {comparisons[0]}. Where does this call do the same?"
    if function in {"poll", "view", *REPORTS}:  # calling it would be the wrong fix
        return replace(finding, hint=hint)
    return replace(finding, sentence=f"{finding.sentence[:-1]}, and never called `{function}`.", hint=hint)


def point_to_attempts_test(finding: Finding) -> Finding:
    """Return the finding with a hint about the test that decides whether its job is dead."""
    run = finding.moment.sight.run
    job = finding.moment.required.get_ended(finding.job_id)
    changes = run.list_changes(job.id, "status")
    statuses = [status for _, status in changes]
    if job.status == DEAD and DEAD in statuses[:-1]:
        right, overwriting = (step for step, _ in changes[statuses.index(DEAD) :][:2])
        hint = f"Line {right.line} makes {job.id} `DEAD`. Why does line {overwriting.line} run after that?"
        return replace(finding, hint=hint).point_to(Place.of(overwriting))
    if tests := run.list_tests(job.id, "attempts"):
        hint = f"What does your condition give when `attempts` is {job.attempts}, and what happens next?"
        return replace(finding, hint=hint).point_to(Place.of(*tests), "tests `attempts`")
    hint = "Where does this call decide whether that was the job's last attempt?"
    return replace(finding, hint=hint, method=changes[0][0].function if changes else "")


def find_wrong_status_argument(finding: Finding, test: Step) -> Finding | None:
    """Return a better finding if a helper's test is about the wrong status, because its caller passed that."""
    call = finding.moment.call
    steps = finding.moment.sight.run.steps
    needed = NEEDED_STATUSES.get(call.method)
    passed = [value for value in steps[test.start].assigned.values() if value in list(STATUSES)]
    if needed is None or test.caller < 0 or not passed or needed in passed:
        return None
    finding = replace(finding, hint=f"Which status must a job have for `{call.method}`?")
    return finding.point_to(Place.of(steps[test.caller]), f"passes `{passed[0]}` to `{test.function}`")


def point_to_id(replay: Replay, finding: Finding) -> Finding:
    """Return the finding with a hint about a wrong id, which another method can have caused."""
    between = list(takewhile(lambda moment: not _is_accepted_submit(moment), reversed(replay.moments[:-1])))
    others = [moment for moment in between if moment.call.method not in {"view", "kept"}]
    if not others or len(between) == len(replay.moments) - 1:
        finding = replace(finding, hint="Ids must be J1, J2, J3 and so on. How do you build the id?")
        # A wrong number can come from a counter in any line, but a wrong form only from where the id is built.
        has_right_form = JOB_ID.fullmatch(finding.job_id)
        return finding if has_right_form else finding.point_to(find_id_origin(finding.moment.sight.run))

    for name in list_attributes(replay.source, finding.moment.sight.ran):
        for moment in others:
            for step, value in moment.sight.run.list_changes("self", name):
                if isinstance(value, int):
                    hint = f"An earlier `{moment.call.method}` changed `self.{name}`. Is your id built from it?"
                    return replace(finding, hint=hint).point_to(Place.of(step))
    return replace(
        finding, hint="The previous id was right. What is your id built from, and what changed that?"
    )


def _is_accepted_submit(moment: Moment) -> bool:
    return moment.call.method == "submit" and not moment.call.error


def find_overlooked_job(replay: Replay, finding: Finding, job_id: str, name: str) -> Finding | None:
    """Return a better finding if the call has missed a job, and so never tested that job's field `name`."""
    run = finding.moment.sight.run
    is_about_expiry = name == "lease_until"
    has_considered = any(run.has_read(step, job_id, "run_at") for step in run.steps)
    if has_considered and not is_about_expiry:
        return None
    if unlisted := _find_unlisted_job(replay, finding.moment, job_id):
        return unlisted
    exit_step = run.find_early_exit(job_id, name)
    if exit_step and (is_about_expiry or not finding.moment.call.lease):
        hint = f"Line {exit_step.line} ends the loop before it gets to {job_id}. Should the loop continue?"
        return replace(finding, hint=hint).point_to(Place.of(exit_step))
    if disturbed := run.find_disturbed_loop():
        loop, attribute = disturbed
        hint = (
            f"`self.{attribute}` changes while line {loop.line} loops over it. Does the loop get to {job_id}?"
        )
        return replace(finding, hint=hint).point_to(Place.of(loop))
    return None


def find_leftover_job(replay: Replay, finding: Finding) -> Finding | None:
    """Return a better finding if its call has found a job in a list that an earlier call has left it in."""
    job_id = finding.job_id
    earlier = replay.moments[: replay.moments.index(finding.moment)]
    for name in list_attributes(replay.source, finding.moment.sight.ran):
        for before, moment in reversed(list(pairwise(earlier))):
            if job_id not in before.sight.get_members(name) or job_id not in moment.sight.get_members(name):
                break
            changes = moment.sight.run.list_changes(job_id, "status")
            if changes:
                hint = f"`{moment.call.method}` left {job_id} in `self.{name}`. Should the job still be there?"
                return replace(finding, hint=hint, method=changes[-1][0].function)
    return None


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
            return _describe_unlisted_job(first, wrong, job_id, name)
    return None


def _describe_unlisted_job(first: Moment, wrong: Moment, job_id: str, name: str) -> Finding:
    status = wrong.sight.get_job(job_id).get("status")
    searcher = "that call" if first is wrong else f"`{wrong.call.method}` at {write_time(wrong.call.now)}"
    sentence = (
        f"After `{first.call.method}`, {job_id} is `{status}` but isn't in `self.{name}`, so "
        f"{searcher} doesn't find it there."
    )
    run = first.sight.run
    was_listed = first.sight.get_earlier(job_id).get("status") == status
    for step, members in run.list_changes("self", name):
        if was_listed and job_id not in list_ids(members):
            hint = f"Line {step.line} takes {job_id} out of `self.{name}`. Which job should it take out?"
            return Finding(first, sentence, hint, job_id).point_to(Place.of(step))
        was_listed = job_id in list_ids(members)

    hint = f"Until then, every `{status}` job was in `self.{name}`. Where does this call add {job_id}?"
    writers = [step for step, value in run.list_changes(job_id, "status") if value == status]
    return Finding(first, sentence, hint, job_id, method=Place.of(*writers).function)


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
