"""Retries skipped checks, so that correct code earns its points even if a prerequisite check has failed.

A check's `needs` keep a report on one mistake: in part one, backoff isn't judged until leases expire. But a
task's code can be right although an earlier task's isn't. So skipped checks get a second try:

- An exercise's `independent` checks wait for nothing. Each shows that a part works, and can't pass without it.
- Once one of them has passed, the other checks of its task wait only for checks of that same task.

Only a pass counts. A second try that fails may well use the broken code, so that check stays skipped.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from exercises.grader.judging.answer_session import AnswerSession
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.check import Check
from exercises.grader.judging.check_loop import run_alone
from exercises.grader.judging.records import CheckResult, Verdict

MAX_STOPPED_CHECKS = 3  # each costs a whole time limit, and one endless loop can stop every check


def retry_skipped_checks(session: AnswerSession, results: Sequence[CheckResult]) -> Iterator[CheckResult]:
    """Run skipped checks where possible, although their prerequisites failed, and yield those that pass."""
    passed = {result.name for result in results if result.verdict is Verdict.PASS}
    stops = 0
    for check, result in _sort_independent_checks_first(session.exercise, results):
        if result.verdict is not Verdict.SKIPPED or not _can_run_skipped_check(check, passed, session.exercise):
            continue
        tried = run_alone(session, check)
        if tried.verdict is Verdict.PASS:
            passed.add(check.name)
            yield tried
        elif tried.verdict is Verdict.STOPPED:
            stops += 1
        if stops == MAX_STOPPED_CHECKS:
            return


def _sort_independent_checks_first(
    exercise: Exercise, results: Sequence[CheckResult]
) -> list[tuple[Check, CheckResult]]:
    pairs = zip(exercise.checks, results, strict=True)
    return sorted(pairs, key=lambda pair: pair[0].name not in exercise.independent)


def _can_run_skipped_check(check: Check, passed: set[str], exercise: Exercise) -> bool:
    awaited = set(check.needs) - passed
    if check.name in exercise.independent:
        return True
    of_its_task = {other.name for other in exercise.checks if other.task == check.task}
    task_works = not passed.isdisjoint(of_its_task.intersection(exercise.independent))
    return task_works and awaited.isdisjoint(of_its_task)


def merge_retried_check_passes(
    exercise: Exercise, results: Sequence[CheckResult], passes: Sequence[CheckResult]
) -> tuple[CheckResult, ...]:
    """Return the results, with each skipped check that passed on a retry replaced by that pass.

    A check that was waiting for such a check is reported as waiting for that check's own prerequisites.
    """
    by_name = {result.name: result for result in results}
    passed_later = {result.name: result for result in passes}
    awaited: dict[str, list[str]] = {}
    merged = []
    for check, result in zip(exercise.checks, results, strict=True):
        names = []
        for need in check.needs:
            if need in passed_later:
                names += awaited[need]
            elif by_name[need].verdict is not Verdict.PASS:
                names.append(need)
        awaited[check.name] = list(dict.fromkeys(names))

        if check.name in passed_later:
            merged.append(passed_later[check.name])
        elif passed_later.keys() & check.needs:
            merged.append(
                replace(
                    result,
                    reason=f"Skipped until you pass {', '.join(awaited[check.name])}.",
                )
            )
        else:
            merged.append(result)
    return tuple(merged)
