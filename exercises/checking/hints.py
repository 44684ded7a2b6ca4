"""Builds the output of `jobkit hint`, which is the next hint or the findings of the last check."""

from collections.abc import Iterator

from exercises.course.progress.exercise_progress import ExerciseProgress
from exercises.grader.judging.answers import AnswerFile, find_relative_work_folder
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import Verdict
from exercises.grader.lines import Line, wrap_lines
from exercises.grader.reports.wording import describe_diagnosis, describe_symptom, format_hint
from jobqueue.installation import with_programs


def build_hint_output(exercise: Exercise, state: ExerciseProgress, *, changed: bool) -> list[Line]:
    """Return the hints revealed so far, or else the last check's findings, for `jobkit hint` to print.

    Args:
        exercise: The exercise.
        state: The learner's progress in it, with the result of the last check.
        changed: Whether the answer has changed since that check.
    """
    known = exercise.find_mistake(state.misconception)
    if state.passed:
        lines = [Line(f"“{exercise.title}” is done: all checks pass.", "good")]
    elif state.check is None:
        return list(wrap_lines(f"How to begin: {exercise.tasks[0].first_step}"))
    elif known is None:
        lines = list(_format_undiagnosed_advice(exercise, state))
    else:
        is_proved = not state.way_on and not known.forms
        lines = [
            *wrap_lines(describe_diagnosis(known.title, is_proved=is_proved), "strong"),
            *wrap_lines(describe_symptom(known.sentence, is_proved=is_proved), indent="  "),
            *_format_revealed_hints(exercise, known.hints, state),
        ]
    if changed:
        message = "This hint is about the last check, but your file has changed since then."
        lines.append(Line(message, "quiet"))
    return lines


def _format_revealed_hints(
    exercise: Exercise, hints: tuple[str, ...], state: ExerciseProgress
) -> Iterator[Line]:
    for number in range(1, min(state.shown, len(hints)) + 1):
        yield from wrap_lines(format_hint(number, hints))
    if state.shown == len(hints) and state.way_on:
        yield Line(
            "If these hints don't apply, a different bug has the same effect. What the last check found:",
            "strong",
        )
        yield from _format_last_findings(state)
    elif state.shown > len(hints):
        yield Line("Those are all the hints. What the last check found:", "strong")
        yield from _format_last_findings(state)
        yield Line(
            f"The task has a worked example: {AnswerFile.of(exercise, find_relative_work_folder()).task}",
            "quiet",
        )


def _format_last_findings(state: ExerciseProgress) -> Iterator[Line]:
    for text in state.finding:
        yield from wrap_lines(text)
    for text in state.way_on:
        yield from wrap_lines(with_programs(text, after=": "), "strong")


def _format_undiagnosed_advice(exercise: Exercise, state: ExerciseProgress) -> Iterator[Line]:
    """Yield the task's first step or the last check's findings, for an answer without a diagnosis."""
    number = next((check.task for check in exercise.checks if check.name == state.check), None)
    if state.verdict == Verdict.NOT_ATTEMPTED and not state.way_on and number is not None:
        first_step = next(task.first_step for task in exercise.tasks if task.number == number)
        yield from wrap_lines(f"Task {number}. {first_step}")
    else:
        yield Line("What the last check found:", "strong")
        yield from _format_last_findings(state)
