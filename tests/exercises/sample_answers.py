"""Answers that are made from the kit's solutions, and results that are made without a run."""

from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import CheckResult, Verdict


def changed(text: str, *edits: tuple[str, str]) -> str:
    """The text with one place after the other replaced."""
    for old, new in edits:
        assert text.count(old) == 1, old
        text = text.replace(old, new)
    return text


def as_written(exercise: Exercise, fails: dict[str, str]) -> list[CheckResult]:
    """Results in which just these checks failed, in just this way."""
    return [
        CheckResult(check.name, check.task, check.points, check.promise, Verdict.FAIL, how=fails[check.name])
        if check.name in fails
        else CheckResult(check.name, check.task, check.points, check.promise, Verdict.PASS)
        for check in exercise.checks
    ]
