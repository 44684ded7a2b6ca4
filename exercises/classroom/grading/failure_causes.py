"""Explains why an answer couldn't run or has lost most of its points, so that it isn't simply given a grade.

single.py uses these texts to decide on a second try, and as flags for the teacher. Each function returns "" if
its cause doesn't apply. Students can read a flag, so it quotes only `visible`, which is the result without the
hidden checks' inputs.
"""

import re
import sys

from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import FAILING_VERDICTS, UNREADABLE, Result, Verdict
from exercises.grader.judging.stubs import STUB, find_last_started_task, has_code_for_task

MISSING_IMPORT_OR_FILE = re.compile(
    r"(ModuleNotFoundError|ImportError|FileNotFoundError): .*|AttributeError: module .*"
)


def describe_load_failure(result: Result) -> str:
    """Return why the answer's file couldn't be loaded, or "".

    A load failure is recognized because all checks fail with the same reason.
    """
    reasons = {check.reason for check in result.checks}
    if len(reasons) != 1 or result.points or result.checks[0].trace:
        return ""
    return reasons.pop()


def describe_missing_dependency(result: Result, visible: Result) -> str:
    """Return a message for the teacher if a check failed for lack of a module or a file, or else ""."""
    for check, shown in zip(result.checks, visible.checks, strict=True):
        if error := MISSING_IMPORT_OR_FILE.search(f"{check.reason}{check.got}"):
            quoted = error[0] if shown == check else shown.reason
            return f"The code needs a module or a file that is missing here: {quoted}"
    return ""


def describe_why_code_never_ran(result: Result, visible: Result) -> str:
    """Return a message for the teacher if no check could run the learner's code, or else "".

    The result must have 0 points.
    """
    why = visible.checks[0].reason
    if describe_load_failure(result):
        if why.startswith(UNREADABLE):
            version = f"{sys.version_info.major}.{sys.version_info.minor}"
            why += f" The grader used Python {version}, and a newer version may accept the file."
        return f"The code never ran, so 0 points isn't a real grade. {why}"
    # A check that is worth 0 points can have passed.
    if not any(check.verdict in {Verdict.PASS, Verdict.FAIL, Verdict.STOPPED} for check in result.checks):
        return f"No check could run the code, so 0 points isn't a real grade. {why}"
    return ""


def describe_costly_slip(result: Result, exercise: Exercise, source: str) -> str:
    """Return a message for the teacher if one mistake may have cost most of the points, or else ""."""
    first = next((check for check in result.checks if check.verdict in FAILING_VERDICTS), None)
    if first is None:
        return ""

    kind, _, _circumstance = first.how.partition(", ")
    tasks = _list_written_tasks(result, exercise, source)
    cost = 0
    for check in result.checks:
        fails_alike = check.verdict is first.verdict and check.how.startswith(kind)
        if check.task in tasks and (fails_alike or check.verdict is Verdict.SKIPPED):
            cost += check.points
    if 2 * cost <= result.possible:
        return ""
    return (
        f"A single mistake may have cost {cost} of {result.possible} points. Those checks fail in the same "
        "way, or were skipped."
    )


def _list_written_tasks(result: Result, exercise: Exercise, source: str) -> list[int]:
    """Return the numbers of the tasks for which the source may have code.

    Some tasks leave no sign in the source. They count only if the basics fail, because an answer that passes
    those can simply be a first try.
    """
    passed = result.list_checks_with_verdict(Verdict.PASS)
    do_basics_work = result.checks[0].name in passed and exercise.happy_path in passed
    stubs = set(map(int, STUB.findall(exercise.text("starter.py"))))
    with_code = [task.number for task in exercise.tasks if has_code_for_task(exercise, source, task.number)]
    last_begun = max([find_last_started_task(exercise, source), *with_code])

    numbers = []
    for task in exercise.tasks:
        would_leave_sign = task.code_has or task.uses or task.number in stubs
        if task.number > last_begun and (would_leave_sign or do_basics_work):
            break
        numbers.append(task.number)
    return numbers
