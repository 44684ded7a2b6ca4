"""Turns the grader's `Result` for an answer into a `Grade`.

Learners see their grades, so a hidden check's inputs are left out: only its name, verdict and points stay.

A check's `promise` is the sentence that says what it tests. In an `Exercise`, a check's `hidden` is the name of
its family, such as "leases", or "" if the check isn't hidden. A `diagnosis` is the known mistake that explains
the failures best, and its `rivals` are the mistakes that explain them equally well.
"""

from exercises.grader.classroom.grading.record import CheckMark, Grade
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import CheckResult, Result, SourceLine, Verdict
from exercises.grader.lines import Line
from exercises.grader.reports import report
from jobqueue.installation import plain_commands


def build_grade(result: Result, exercise: Exercise) -> Grade:
    """Turn the grader's result into a `Grade`, without the details of hidden checks."""
    visible = redact_hidden_checks(result, exercise)
    # A report's last line says which `jobkit` command to type next, which doesn't belong in a grade.
    with plain_commands():  # learners read this on their own computers
        *lines, _next_command = report.build_report(visible, exercise, every=True)
    return Grade(
        exercise=exercise.id,
        title=exercise.title,
        file=result.path,
        points=result.points,
        possible=result.possible,
        passed=result.passed,
        misconception=visible.diagnosis.title if visible.diagnosis and not visible.diagnosis.rivals else "",
        checks=tuple(_build_graded_check(check, result.path) for check in visible.checks),
        # The teacher's folder means nothing on a learner's machine.
        report=tuple((line.text.replace(exercise.option, ""), line.tone) for line in lines),
    )


def redact_hidden_checks(result: Result, exercise: Exercise) -> Result:
    """Return a result without the inputs and traces of its hidden checks.

    The hidden checks' names and verdicts are kept.
    """
    hidden_families = {check.name: check.hidden for check in exercise.checks if check.hidden}
    if not hidden_families:
        return result
    checks = tuple(
        _redact_check_details(check, hidden_families[check.name]) if check.name in hidden_families else check
        for check in result.checks
    )
    diagnosis = result.diagnosis if result.diagnosis and result.diagnosis.check not in hidden_families else None
    return Result(result.exercise, result.path, checks, diagnosis)


def _redact_check_details(check: CheckResult, family: str) -> CheckResult:
    failed = check.verdict in {Verdict.FAIL, Verdict.STOPPED}
    reason = f"A check from the hidden family {family!r} fails." if failed else check.reason
    return CheckResult(
        name=check.name,
        task=check.task,
        points=check.points,
        promise=check.promise,
        verdict=check.verdict,
        about=check.about,
        reason=reason,
    )


def _build_graded_check(check: CheckResult, path: str) -> CheckMark:
    passed = check.verdict is Verdict.PASS
    return CheckMark(
        name=check.name,
        task=check.task,
        promise=check.promise,
        verdict=str(check.verdict),
        earned=check.points if passed else 0,
        points=check.points,
        finding=() if passed else _describe_check_failure(check, path),
        line=check.line.number if check.line and not passed else 0,
    )


def _describe_check_failure(check: CheckResult, path: str) -> tuple[str, ...]:
    """Return lines that explain why a check didn't pass, including the values and the learner's line."""
    lines = [check.reason or check.promise]
    if check.expected:
        lines.append(f"expected {check.expected}, got {check.got}")
    if isinstance(check.line, SourceLine):
        lines.append(f"{path}:{check.line.number}: {check.line.text}")
    # These texts quote the learner's code and values. `Line` escapes the control characters in them.
    return tuple(Line(text).text for text in lines)
