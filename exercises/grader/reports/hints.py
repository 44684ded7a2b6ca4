"""What `jobkit hint` says: the next hint, or what the last check found."""

from collections.abc import Iterator

from exercises.grader.judging.answers import AnswerFile, workplace
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import Verdict
from exercises.grader.judging.stubs import LEFTOVER
from exercises.grader.lines import Line, wrapped
from exercises.grader.progress.progress_file import ExerciseProgress

# By a part of the message: advice on failures that no known mistake explains.
_ADVICE = {
    "gave no answer within": (
        "Look for a loop that never ends: does each round change what its condition asks? "
        "Don't sleep or wait for the clock, which stands still during a call. "
        "If the arguments are huge, compute the result instead of counting up to it."
    ),
    "for all checks together are used up": "Look for a sleep, or for slow work that every call repeats.",
    "more memory than it may": "Look for a loop that keeps adding to a list, or for a huge number.",
    "the table is empty": "What isn't committed is rolled back. Does your job insert the rows, and commit?",
    "EOFError": (
        "Nobody can answer input() during a check, so remove that call. "
        "To stop and look around, use breakpoint() and `jobkit check --debug`."
    ),
}


def advice_on(message: str) -> str:
    """Return advice on a failure that its message alone explains; else ""."""
    return next((advice for sign, advice in _ADVICE.items() if sign in message), "")


def hint_line(number: int, hints: tuple[str, ...]) -> str:
    """Format one hint with its number, counted from 1.

    >>> hint_line(2, ("Look.", "Think.", "Compare."))
    'Hint 2 of 3: Think.'
    """
    return f"Hint {number} of {len(hints)}: {hints[number - 1]}"


def shown_hints(exercise: Exercise, state: ExerciseProgress, *, changed: bool) -> list[Line]:
    """Return the output of `jobkit hint`: the hints revealed so far, or else what the last check found.

    Args:
        exercise: The exercise.
        state: The learner's progress in it, with the result of the last check.
        changed: Whether the answer has changed since that check.
    """
    known = exercise.mistake(state.misconception)
    if state.passed:
        said = [Line(f"{exercise.short} is done: all checks pass.", "good")]
    elif state.check is None:
        return list(wrapped(f"How to begin: {exercise.tasks[0].first_step}"))
    elif known is None:
        said = list(_without_hints(exercise, state))
    else:
        said = [
            *wrapped(f"The mistake seems to be: {known.title}.", "strong"),
            *_hints_so_far(exercise, known.hints, state),
        ]
    if changed:
        words = "Your file has changed since the last check; this is about what that one found."
        said.append(Line(words, "quiet"))
    return said


def _hints_so_far(exercise: Exercise, hints: tuple[str, ...], state: ExerciseProgress) -> Iterator[Line]:
    for number in range(1, min(state.shown, len(hints)) + 1):
        yield from wrapped(hint_line(number, hints))
    if state.shown > len(hints):
        yield Line("Those are all the hints. What the last check found:", "strong")
        yield from _findings(state)
        yield Line(f"The task's own example: {AnswerFile.of(exercise, workplace()).task}", "quiet")


def _findings(state: ExerciseProgress) -> Iterator[Line]:
    for words in state.finding:
        yield from wrapped(words)


def _without_hints(exercise: Exercise, state: ExerciseProgress) -> Iterator[Line]:
    """Yield the advice for an undiagnosed answer: the task's first step, or what the check found."""
    number = next((check.task for check in exercise.checks if check.name == state.check), None)
    finding = " ".join(state.finding)
    if LEFTOVER in finding or advice_on(finding):
        yield from _findings(state)
        yield from wrapped(advice_on(finding), "strong")
    elif state.verdict == Verdict.NOT_ATTEMPTED and number is not None:
        first_step = next(task.first_step for task in exercise.tasks if task.number == number)
        yield from wrapped(f"Task {number}. {first_step}")
    else:
        yield Line("There are no hints for this one. What the last check found:", "strong")
        yield from _findings(state)
