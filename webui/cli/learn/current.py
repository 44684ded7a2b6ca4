"""Finds the exercise that a learner's command is about, and handles its progress and its clock.

A *rehearsal* is an exercise against the clock without hints, begun by `jobkit start --no-hints`.
"""

from pathlib import Path

from exercises.checking import is_original_unfinished, save
from exercises.course import COURSE, OWN_QUEUE, PART_TWO, PAY_ONCE_NAME
from exercises.course.progress import (
    Progress,
    describe_timer,
    hash_answer,
    is_in_no_hints_challenge,
    list_exercise_folders,
    read_epoch_seconds,
)
from exercises.grader import IN_BROWSER, ExerciseError
from exercises.grader.judging.answers import AnswerFile, find_relative_work_folder
from exercises.grader.judging.catalogue import Exercise, find, folders, get_exercise_id, load
from exercises.migration import describe_change
from jobqueue.installation import jobkit
from webui.cli.common import warn
from webui.cli.terminal import say


def find_named_or_current_exercise(name: str | None) -> Exercise:
    """Return the exercise called `name`, or the learner's current exercise if `name` is None.

    The name of the step "Pay once" stands for the exercise that has this step.
    """
    if name == PAY_ONCE_NAME and not IN_BROWSER:  # a notebook in a browser doesn't have the step's scene
        return find(OWN_QUEUE)
    return find_current_exercise() if name is None else _find_named_exercise(name)


def find_named_or_last_exercise(name: str | None) -> Exercise:
    """Return the exercise called `name`, or the learner's most recent exercise if `name` is None.

    Unlike the current exercise, that stays the same after a pass, and is never one that jobkit has picked.
    """
    if name is not None:
        return _find_named_exercise(name)
    progress = Progress.read(find_relative_work_folder())
    progress.require_readable()
    if last := _find_last_exercise(progress):
        return last
    raise ExerciseError(f"Pass the name of an exercise. `{jobkit()} list` shows them all.")


def _find_last_exercise(progress: Progress) -> Exercise | None:
    """Return the exercise that the learner worked on last, or None if there is none or it's gone."""
    return next((load(folder) for folder in folders() if get_exercise_id(folder) == progress.last), None)


def _find_named_exercise(name: str) -> Exercise:
    exercise = _find_exercise_by_name_or_file(name)
    _reject_non_answer_file(name, exercise)
    return exercise


def _find_exercise_by_name_or_file(name: str) -> Exercise:
    try:
        return find(name)
    except ExerciseError as error:
        path = Path(name)
        if path.suffix == ".py" and path.is_file() and not describe_change(path.stem):
            raise ExerciseError(
                f"{error} Only the file that `jobkit start` wrote counts as your answer."
            ) from error
        raise


def _reject_non_answer_file(name: str, exercise: Exercise) -> None:
    """Raise `ExerciseError` if `name` is a Python file other than the exercise's answer file.

    Otherwise the learner would think that the report is about the file that they named.
    """
    answer = AnswerFile.of(exercise, find_relative_work_folder()).path
    named_path = Path(name)
    if named_path.suffix == ".py" and named_path.is_file() and named_path.resolve() != answer.resolve():
        raise ExerciseError(
            f"This command works only on {answer}, and {name} is a different file. Copy your code into the "
            f"first file, then pass {exercise.short} as the name."
        )


def find_current_exercise() -> Exercise:
    """Return the exercise for a command that names none: the one in progress, or else the course's next.

    Raises:
        ExerciseError: Nothing is in progress, and the course's exercises have all passed.
    """
    progress = Progress.read(find_relative_work_folder())
    progress.require_readable()
    exercise = _find_last_exercise(progress)
    if exercise is None or _is_finished(exercise, progress):
        exercise = _find_unpassed_exercise(progress)

    answer = AnswerFile.of(exercise, find_relative_work_folder())
    if exercise.origin and not answer.read_learner_code(exercise) and is_original_unfinished(exercise, answer):
        return exercise.origin
    return exercise


def _find_unpassed_exercise(progress: Progress) -> Exercise:
    """Return an exercise that the learner has begun, or else the next one of their shortcut or the course."""
    steps = [*list_exercise_folders(progress.course.chosen), *list_exercise_folders(COURSE)]
    begun = [folder for folder in (*steps, *folders()) if get_exercise_id(folder) in progress.exercises]
    for folder in (*begun, *steps):
        is_skipped = get_exercise_id(folder) == OWN_QUEUE and progress.has_skipped_part_one()
        if not progress.has_passed(get_exercise_id(folder)) and not is_skipped:
            return load(folder)
    raise ExerciseError(
        f"You've passed the course's exercises. Pass the name of an exercise. `{jobkit()} list` shows them all."
    )


def _is_finished(exercise: Exercise, progress: Progress) -> bool:
    """Return whether an answer passed its last check, hasn't been edited since, and has no step left."""
    if exercise.id == OWN_QUEUE and progress.is_at_last_step() and PART_TWO not in progress.exercises:
        return False
    state = progress.of(exercise.id)
    if state.clock is not None and state.took is None:  # the clock was restarted after the pass
        return False
    answer = AnswerFile.of(exercise, find_relative_work_folder())
    if not answer.path.is_file():
        return state.has_passed
    return state.passed and state.answer == hash_answer(answer.read(exercise))


def save_progress_or_warn(progress: Progress) -> None:
    """Save the learner's progress, and print a warning for each problem."""
    for warning in save(progress):
        warn(warning)


def print_challenge_clock(progress: Progress, exercise: Exercise) -> None:
    """Print the state of a timed exercise's clock, if the clock was started."""
    if clock_state := describe_timer(progress.of(exercise.id), exercise, read_epoch_seconds()):
        say(clock_state)


def reject_during_rehearsal(progress: Progress, exercise: Exercise, what: str) -> None:
    """Raise `ExerciseError` while the learner's `--no-hints` clock runs for this exercise.

    Commands that would reveal the solution call this. `what` names the help that is withheld, such as "hints".
    The message also says how to restart the clock with hints.
    """
    if is_in_no_hints_challenge(progress, exercise):
        minutes = progress.of(exercise.id).minutes
        clock_flag = f"--minutes {minutes}" if minutes else "--clock"
        raise ExerciseError(
            f"You're rehearsing {exercise.short}, so you get no {what} until you pass or the time is up. To "
            f"restart the clock with hints: {jobkit()} start {exercise.as_argument} {clock_flag}"
        )
