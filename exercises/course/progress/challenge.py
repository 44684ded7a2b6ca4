"""Times an exercise as an optional challenge, which never costs points.

A *rehearsal* is a timed challenge without hints.

The timer is kept in an `ExerciseProgress`. While it runs, `clock` is when it started. A pass stops it: `clock`
becomes None, and `took` has the seconds. `now` is in seconds since the epoch.
"""

from dataclasses import replace

from exercises.course.progress.exercise_progress import ExerciseProgress
from exercises.grader import ExerciseError
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import Result

MINUTE = 60  # seconds


def start_timer(
    state: ExerciseProgress, exercise: Exercise, now: int, *, no_hints: bool = False, minutes: int = 0
) -> None:
    """Start the timer of a challenge, or restart it if it's running.

    Args:
        state: The learner's progress in the exercise, which holds the timer.
        exercise: The exercise to time.
        now: Seconds since the epoch.
        no_hints: Make it a rehearsal, in which hints are withheld.
        minutes: The time limit; 0 for the exercise's own.

    Raises:
        ExerciseError: `minutes` is 0, and the exercise has no time limit of its own.
    """
    if not minutes and not exercise.minutes:
        raise ExerciseError(f"{exercise.short} has no time limit, so take as long as you like.")
    state.minutes = minutes
    state.no_hints = no_hints
    state.clock = now
    state.in_time = 0
    state.took = None


def is_in_no_hints_challenge(state: ExerciseProgress, exercise: Exercise, now: int) -> bool:
    """Return whether a timed challenge without hints is in progress.

    Such a rehearsal ends with a pass, or when its time is up.
    """
    if not state.no_hints or state.clock is None:
        return False
    return now - state.clock < _get_limit_minutes(state, exercise) * MINUTE


def strip_hints(result: Result) -> Result:
    """Return a result without its diagnosis and check descriptions, leaving only traces and values."""
    checks = tuple(replace(check, about="") for check in result.checks)
    return replace(result, diagnosis=None, setback=None, checks=checks)


def record_timed_result(state: ExerciseProgress, exercise: Exercise, result: Result, now: int) -> None:
    """Update a timed challenge with the result of checking the learner's answer.

    Until the time is up, `state.in_time` keeps the best score. A pass stops the timer.
    """
    if state.clock is None:
        return
    spent = max(0, now - state.clock)  # the system's clock may have been set back
    if spent <= _get_limit_minutes(state, exercise) * MINUTE:
        state.in_time = max(state.in_time, result.points)
    if result.passed:
        state.took = spent
        state.clock = None


def describe_timer(state: ExerciseProgress, exercise: Exercise, now: int) -> str:
    """Return a sentence on the time used in a timed challenge, or "" if no timer was started.

    >>> from types import SimpleNamespace
    >>> challenge = SimpleNamespace(minutes=45, points=42)
    >>> describe_timer(ExerciseProgress(clock=1_000), challenge, 1_000 + 12 * 60)
    'Timer: 12 of 45 minutes used.'
    >>> describe_timer(ExerciseProgress(clock=1_000, no_hints=True), challenge, 1_000 + 12 * 60)
    'Timer: 12 of 45 minutes used. You get no hints until the time is up.'
    >>> describe_timer(ExerciseProgress(clock=1_000, in_time=20), challenge, 1_000 + 46 * 60)
    'Timer: the 45 minutes are up, and you earned 20 of 42 points in that time. You can keep working.'
    >>> describe_timer(ExerciseProgress(took=38 * 60, in_time=42), challenge, 0)
    'Timer: you finished in 38 of 45 minutes.'
    """
    minutes = _get_limit_minutes(state, exercise)
    points = f"{state.in_time} of {exercise.points} points"
    if state.took is not None:
        spent = state.took // MINUTE
        if state.took <= minutes * MINUTE:
            return f"Timer: you finished in {spent} of {minutes} minutes."
        return f"Timer: you finished in {spent} minutes, and earned {points} in the first {minutes} minutes."
    if state.clock is None:
        return ""

    spent = max(0, now - state.clock) // MINUTE
    if spent < minutes:
        rehearsal = " You get no hints until the time is up." if state.no_hints else ""
        return f"Timer: {spent} of {minutes} minutes used.{rehearsal}"
    advice = "Hints are available again." if state.no_hints else "You can keep working."
    return f"Timer: the {minutes} minutes are up, and you earned {points} in that time. {advice}"


def _get_limit_minutes(state: ExerciseProgress, exercise: Exercise) -> int:
    return state.minutes or exercise.minutes
