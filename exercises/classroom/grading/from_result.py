"""Turns the grader's `Result` for an answer into a `Grade`, with the explanation that `jobkit check` gives.

Learners see their grades, so a hidden check's inputs are left out: only its name, verdict and points stay.

A check's `promise` is the sentence that says what it tests. In an `Exercise`, a check's `hidden` is the name of
its family, such as "leases", or "" if the check isn't hidden. A `diagnosis` is the known mistake that explains
the failures best, and its `rivals` are the mistakes that explain them equally well.
"""

from dataclasses import replace
from functools import partial

from exercises.checking.explaining import add_replay
from exercises.checking.replay_report import build_explanation_lines
from exercises.classroom.grading.failure_causes import describe_load_failure
from exercises.classroom.grading.record import CheckMark, Grade
from exercises.grader.judging.answer_session import Answer, AnswerSession
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import FAILING_VERDICTS, CheckResult, Result, SourceLine, Verdict
from exercises.grader.lines import Line
from exercises.grader.process.workspace import open_host
from exercises.grader.reports.report import build_report
from exercises.grader.reports.trace import REPLAY_LABEL


def build_grade(result: Result, exercise: Exercise, answer: Answer) -> Grade:
    """Turn an answer's result into a `Grade`. If the answer fails, it runs again for a replay."""
    # First, because a replay can only repeat the calls that are left in the result.
    visible = redact_hidden_checks(result, exercise)
    with open_host() as host:
        explanation = add_replay(visible, AnswerSession(exercise, answer, host), replays={})
    # The reader may not have jobkit, or the teacher's exercise, so the report names no command.
    describe = partial(build_explanation_lines, explanation, exercise, commands=False)
    lines = build_report(explanation.result, exercise, every=True, commands=False, describe=describe)
    return Grade(
        exercise=exercise.id,
        title=exercise.title,
        file=result.path,
        points=result.points,
        possible=result.possible,
        passed=result.passed,
        misconception=visible.diagnosis.title if visible.diagnosis and not visible.diagnosis.rivals else "",
        checks=tuple(_build_graded_check(check, result.path) for check in visible.checks),
        report=tuple((line.text, line.tone) for line in lines if not line.text.startswith(REPLAY_LABEL)),
    )


def redact_hidden_checks(result: Result, exercise: Exercise) -> Result:
    """Return a result in which the hidden checks have only their names and verdicts."""
    if describe_load_failure(result) and result.checks[0].verdict is Verdict.FAIL:  # no check has run
        return result
    hidden_families = {check.name: check.hidden for check in exercise.checks if check.hidden}
    checks = tuple(
        _redact_check_details(check, hidden_families[check.name]) if check.name in hidden_families else check
        for check in result.checks
    )
    diagnosis = result.diagnosis if result.diagnosis and result.diagnosis.check not in hidden_families else None
    return replace(result, checks=checks, diagnosis=diagnosis)


def _redact_check_details(check: CheckResult, family: str) -> CheckResult:
    reason = check.reason
    if check.verdict in FAILING_VERDICTS:
        reason = f"A check from the hidden family {family!r} fails."
    elif check.verdict in {Verdict.NOT_ATTEMPTED, Verdict.GRADER_FAULT}:  # these quote an error's message
        reason = f"A check from the hidden family {family!r} ends as: {check.verdict}."
    return CheckResult(check.name, check.task, check.points, check.promise, check.verdict, check.about, reason)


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
