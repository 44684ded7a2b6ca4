"""Looks for the mistake behind a failure, in two ways.

A *proof* repairs a copy of the answer, which must make the failed check pass, or get past its exception. A
*guess* names a known mistake that fails the same checks, as many other slips can.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from exercises.grader.judging.answer_session import AnswerSession
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.check_loop import rerun_check
from exercises.grader.judging.diagnosis import diagnose, is_repeated_token_failure
from exercises.grader.judging.misconceptions import Misconception
from exercises.grader.judging.records import (
    CHANGED_ARGUMENT_PREFIX,
    CheckResult,
    Diagnosis,
    How,
    Result,
    Verdict,
)
from exercises.grader.judging.repaired_lines import find_repaired_lines
from exercises.grader.judging.repairs import LOCK_REPAIRS, REPAIRS, TEST_REPAIRS, Repair, apply_repairs
from exercises.grader.judging.slips import find_confirmed_line_mistake

# A call that hangs in one of these ways points to its mistake, whichever checks it fails.
USUAL_CAUSE: dict[str, str] = {How.OWN_LOCK: "asks_for_its_own_lock", How.WAITS: "lock_left_held"}


def prove_mistake(session: AnswerSession, failed: CheckResult) -> Diagnosis | None:
    """Return the mistake whose automatic repair helps the failed check, or None."""
    exercise = session.exercise
    source = session.answer.source
    if not _needs_diagnosis(exercise, failed):
        return None

    slip = find_confirmed_line_mistake(source, failed, partial(rerun_check, session, failed.name))
    if slip and (mistake := exercise.find_mistake(slip.mistake_id)):
        return replace(_build_exact_diagnosis(mistake, failed), repaired=(slip.build_repaired_line(source),))
    return _diagnose_by_repair(session, failed, REPAIRS if exercise.kind == "code" else TEST_REPAIRS)


def guess_mistake(
    session: AnswerSession, checks: Sequence[CheckResult], known: Sequence[Misconception]
) -> Diagnosis | None:
    """Return the `known` mistake that fails the checks most like this answer does, or None."""
    failed = find_first_failure(checks)
    if failed is None or not _needs_diagnosis(session.exercise, failed):
        return None

    answer = session.answer
    by_likeness = diagnose(checks, known, "\n".join([answer.source, *answer.helpers.values()]))
    if not by_likeness and (usual := diagnose_single_failure(session.exercise, failed)):
        return usual
    # A lock around everything repairs any race, so it's tried only if no known mistake fits better.
    if failed.schedule and not (by_likeness and by_likeness.exact):
        return _diagnose_by_repair(session, failed, LOCK_REPAIRS) or by_likeness
    return by_likeness


def find_first_failure(checks: Sequence[CheckResult]) -> CheckResult | None:
    """Return the first of these checks that has failed, or None."""
    return next((check for check in checks if check.verdict is Verdict.FAIL), None)


def diagnose_single_failure(exercise: Exercise, failed: CheckResult) -> Diagnosis | None:
    """Return a diagnosis if this failure alone identifies a mistake, or else None.

    It doesn't matter which other checks fail.
    """
    kind, _, _circumstance = failed.how.partition(", ")
    mistake = exercise.find_mistake(
        "token_issued_twice" if is_repeated_token_failure(failed) else USUAL_CAUSE.get(kind)
    )
    return _build_exact_diagnosis(mistake, failed) if mistake else None


def select_evidence(
    result: Result, exercise: Exercise, source: str, begun: int
) -> tuple[list[CheckResult], list[Misconception]]:
    """Return the results and the known mistakes that count for a learner who has begun the task `begun`.

    A task that the learner hasn't begun fails anyway, so its failures indicate no mistake.
    """
    last_task = _find_last_task_to_diagnose(result, exercise, source, begun)
    checks = []
    for check in result.checks:
        is_too_early = check.task > last_task and check.verdict is Verdict.FAIL
        checks.append(replace(check, verdict=Verdict.NOT_ATTEMPTED) if is_too_early else check)

    task_of = {check.name: check.task for check in exercise.checks}
    known = []
    for mistake in exercise.misconceptions:
        tasks = [task_of[form.killed_by] for form in mistake.forms if form.killed_by in task_of]
        if min([*tasks, *mistake.also_in_tasks], default=0) <= max(last_task, begun):
            known.append(mistake)
    return checks, known


def _find_last_task_to_diagnose(result: Result, exercise: Exercise, source: str, begun: int) -> int:
    likeness = diagnose(result.checks, exercise.misconceptions, source)
    is_in_open_task = likeness and any(
        check.name == likeness.check and check.task == result.open_task for check in result.checks
    )
    if not likeness or not is_in_open_task:
        return result.open_task
    # If one mistake explains all failures, the later ones are its own too.
    return exercise.tasks[-1].number if likeness.exact else max(result.open_task, begun)


def _needs_diagnosis(exercise: Exercise, failed: CheckResult) -> bool:
    is_explained = failed.cause.startswith(CHANGED_ARGUMENT_PREFIX)
    return failed.verdict is Verdict.FAIL and bool(exercise.misconceptions) and not is_explained


def _diagnose_by_repair(
    session: AnswerSession, failed: CheckResult, repairs: Sequence[Repair]
) -> Diagnosis | None:
    """Return the diagnosis of a mistake whose automatic repair makes the failed check pass, or None."""

    def passes(source: str) -> bool:
        return rerun_check(session, failed.name, source).verdict is Verdict.PASS

    original = session.answer.source
    for repair in repairs:
        for mistake_id, source in apply_repairs(original, [repair]):
            if passes(source) and (mistake := session.exercise.find_mistake(mistake_id)):
                lines = find_repaired_lines(original, source, passes)
                if not repair.is_model:
                    lines = tuple(replace(line, repaired="") for line in lines)
                return replace(_build_exact_diagnosis(mistake, failed), repaired=lines)
    return None


def _build_exact_diagnosis(mistake: Misconception, failed: CheckResult) -> Diagnosis:
    return Diagnosis(mistake.id, mistake.title, mistake.sentence, failed.name, mistake.hints, exact=True)
