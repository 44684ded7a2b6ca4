"""Says whether the learner is in a *rehearsal*, which is a timed challenge without hints."""

import time

from exercises.course.progress import challenge
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.catalogue import Exercise, folders, get_exercise_id, load_valid_exercises


def list_rehearsed_exercises(progress: Progress) -> list[Exercise]:
    """Return the exercises that the learner is rehearsing right now."""
    timed = {name for name, state in progress.exercises.items() if state.no_hints}
    exercises, _problems = load_valid_exercises(
        folder for folder in folders() if get_exercise_id(folder) in timed
    )
    return [exercise for exercise in exercises if is_in_no_hints_challenge(progress, exercise)]


def is_in_no_hints_challenge(progress: Progress, exercise: Exercise) -> bool:
    """Return whether the learner is doing this exercise against the clock with --no-hints right now."""
    state = progress.exercises.get(exercise.id)
    return state is not None and challenge.is_in_no_hints_challenge(state, exercise, read_epoch_seconds())


def read_epoch_seconds() -> int:
    """Return the current time in whole seconds since the epoch, as timed challenges count it."""
    return int(time.time())
