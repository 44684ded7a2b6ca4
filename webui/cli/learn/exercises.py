"""The commands `jobkit start`, `hint` and `reset`.

Each one parses its arguments, calls the grader, and prints the result.
"""

import sys

import click

from exercises.checking import (
    about_the_copy,
    build_hint_output,
    describe_kit_queue_offer,
    is_original_unfinished,
    start_from_kit_queue,
)
from exercises.course import OWN_QUEUE, PART_TWO, PAY_ONCE_NAME
from exercises.course.progress import (
    MAX_MINUTES,
    Progress,
    format_pay_once_command,
    hash_answer,
    list_rehearsed_exercises,
    read_epoch_seconds,
    start_timer,
)
from exercises.grader import ExerciseError
from exercises.grader.judging.answers import (
    KIT_QUEUE_MARK,
    AnswerFile,
    can_start_from_kit,
    find_relative_work_folder,
)
from exercises.grader.judging.catalogue import Exercise, find
from exercises.grader.lines import wrap_lines
from exercises.grader.reports import build_exercise_intro
from jobqueue.installation import jobkit
from webui.cli.common import warn, with_migrated_answers, with_one_line_errors
from webui.cli.learn.current import (
    find_current_exercise,
    find_named_or_current_exercise,
    find_named_or_last_exercise,
    print_challenge_clock,
    reject_during_rehearsal,
    save_progress_or_warn,
)
from webui.cli.learn.pytest_setup import describe_pytest_usage, write_conftest
from webui.cli.own_exercises import own_exercises
from webui.cli.terminal import format_examples, say, show


@click.command(
    epilog=format_examples(
        "jobkit start                                the exercise in progress, or the course's next",
        "jobkit start newest_wins",
        "jobkit start newest                         by any unique beginning of its name",
        "jobkit start coding_round --clock           against the clock, 45 minutes",
        "jobkit start newest_wins --minutes 20       any exercise against the clock",
        "jobkit start coding_round --no-hints        rehearse a coding interview",
        "jobkit start your_queue_grows --from-kit    part two, without finishing part one",
    )
)
@click.argument("name", required=False)
@click.option("--clock", is_flag=True, help="Start the clock of a timed challenge, or restart it.")
@click.option(
    "--minutes",
    type=click.IntRange(1, MAX_MINUTES),
    metavar="N",
    help="Start a clock of N minutes, for any exercise.",
)
@click.option(
    "--no-hints",
    is_flag=True,
    help="Start the clock, and hide hints and diagnoses until you pass or the time is up.",
)
@click.option(
    "--from-kit",
    is_flag=True,
    help="Start part two from the kit's finished queue. This shows the solution to part one, so it asks first.",
)
@click.option("--yes", is_flag=True, help="With --from-kit, don't ask.")
@own_exercises
@with_one_line_errors
@with_migrated_answers
def start(
    *, name: str | None, clock: bool, no_hints: bool, minutes: int | None, from_kit: bool, yes: bool
) -> None:
    """Start an exercise by creating answers/NAME.py. An existing file is never overwritten.

    The command prints your current task. Without NAME, it continues the exercise in progress, or starts the
    course's next.
    """
    if yes and not from_kit:
        raise click.UsageError("--yes needs --from-kit.")
    if from_kit and name is None:
        name = PART_TWO
    exercise = find_current_exercise() if name is None else find(name)
    if from_kit and not _confirm_kit_queue(exercise, yes=yes):
        say("Nothing was changed.")
        return
    if name is None and not Progress.read(find_relative_work_folder()).exercises:
        say(f"To work on this exercise in a page with an editor: {jobkit()} build")
    wants_clock = clock or no_hints or minutes is not None
    begin_exercise(exercise, clock=wants_clock, no_hints=no_hints, minutes=minutes or 0, from_kit=from_kit)


def _confirm_kit_queue(exercise: Exercise, *, yes: bool) -> bool:
    """Return whether the learner agrees to see part one's solution.

    Raise `ExerciseError` if they can't start from the kit's queue, or can't be asked.
    """
    if not can_start_from_kit(exercise):
        raise ExerciseError(f"--from-kit works only for your_queue_grows, not for {exercise.short}.")
    answer = AnswerFile.of(exercise, find_relative_work_folder())
    if KIT_QUEUE_MARK in answer.work(exercise):  # they have agreed before
        return True
    answer.require_no_own_work(exercise)
    progress = Progress.read(find_relative_work_folder())
    progress.require_readable()
    for rehearsed in list_rehearsed_exercises(progress):
        reject_during_rehearsal(progress, rehearsed, "solution")
    if yes:
        return True

    warning = "The kit's queue shows you the solution to part one, and earns no points for that part."
    if sys.stdin is None or not sys.stdin.isatty():
        raise ExerciseError(f"{warning} There is no terminal to ask in. To agree, add --yes.")
    say(warning)
    return click.confirm("Start part two from it?")


def begin_exercise(
    exercise: Exercise, *, clock: bool = False, no_hints: bool = False, minutes: int = 0, from_kit: bool = False
) -> AnswerFile:
    """Create the answer file from the starter code unless it exists, and print the current task.

    With `clock`, it also starts a clock of `minutes`; 0 means the exercise's own time limit. With
    `from_kit`, the file begins as the kit's queue.
    """
    progress = Progress.read(find_relative_work_folder())
    if clock:
        start_timer(
            progress.of(exercise.id), exercise, read_epoch_seconds(), no_hints=no_hints, minutes=minutes
        )
    answer = AnswerFile.of(exercise, find_relative_work_folder())
    takes_kit_queue = from_kit and KIT_QUEUE_MARK not in answer.work(exercise)
    backup = start_from_kit_queue(exercise, answer, progress) if takes_kit_queue else None
    is_new = takes_kit_queue or answer.start(exercise)
    write_conftest(answer.path.parent)
    if is_new:  # any saved result belongs to a file that was deleted
        progress.record_reset(exercise.id)
    progress.record_start(exercise.id)
    state = progress.of(exercise.id)
    shown_before = state.task_shown
    state.task_shown = max(shown_before, progress.current_task(exercise))
    save_progress_or_warn(progress)

    # The advice on pytest goes in between, so that the command to type next stays below it.
    task = exercise.tasks[-1].number + 1 if state.passed else progress.current_task(exercise)
    *introduction, next_command = build_exercise_intro(
        exercise, answer, fresh=is_new, task=task, shown_before=shown_before
    )
    show(introduction)
    say(describe_pytest_usage(answer.path, exercise.option))
    if is_new:
        show(wrap_lines(about_the_copy(exercise, answer), "strong"))
    elif answer.is_an_outdated_copy(exercise):
        say(
            f"Your file is a copy of an earlier answer, which has changed since. To copy it again: {jobkit()} "
            f"reset {exercise.as_argument}"
        )
    if backup:
        say(f"Your earlier copy of part one: {backup}")
    _offer_kit_queue(exercise, answer, progress)
    if state.passed and state.answer == hash_answer(answer.read(exercise)) and not clock:
        show(wrap_lines(_describe_step_after_pass(exercise, progress), "strong"))
    elif not answer.is_starter_instead_of_copy(exercise):
        show([next_command])
    if no_hints and not is_new:
        say(f"To rehearse from a blank file: {jobkit()} reset {exercise.as_argument}")
    print_challenge_clock(progress, exercise)
    return answer


def _describe_step_after_pass(exercise: Exercise, progress: Progress) -> str:
    """Return what to do instead of starting an exercise whose answer passes already."""
    if exercise.id == OWN_QUEUE and progress.is_at_last_step():
        return (
            f"All tasks pass. For the step “Pay once”: {format_pay_once_command()}. "
            f"For part two: {jobkit()} start {PART_TWO}"
        )
    return f"All tasks pass. To see what comes next: {jobkit()} progress"


def _offer_kit_queue(exercise: Exercise, answer: AnswerFile, progress: Progress) -> None:
    """Say how to start from the kit's queue, if the learner's part two has no finished queue to build on."""
    if (
        can_start_from_kit(exercise)
        and answer.is_unedited(exercise)
        and is_original_unfinished(exercise, answer)
    ):
        show(wrap_lines(describe_kit_queue_offer(progress)))


@click.command(epilog=format_examples("jobkit hint", "jobkit hint newest_wins", "jobkit hint pay_once"))
@click.argument("name", required=False)
@own_exercises
@with_one_line_errors
@with_migrated_answers
def hint(name: str | None) -> None:
    """Show the next hint about what the last check found."""
    exercise = find_named_or_current_exercise(name)
    text = AnswerFile.of(exercise, find_relative_work_folder()).read(exercise)
    progress = Progress.read(find_relative_work_folder())
    reject_during_rehearsal(progress, exercise, "hints")
    if name == PAY_ONCE_NAME:
        from webui.cli.learn.pay_once import reveal_next_hint  # noqa: PLC0415 - the scenes are slow to load

        show(reveal_next_hint(progress.of(exercise.id)))
        save_progress_or_warn(progress)
        return
    state = progress.reveal_next_hint(exercise)
    show(build_hint_output(exercise, state, changed=hash_answer(text) != state.answer))
    if state.misconception:  # only then has `reveal_next_hint` changed the progress
        save_progress_or_warn(progress)
    else:
        warn(progress.warning)


@click.command(epilog=format_examples("jobkit reset newest_wins"))
@click.argument("name", required=False)
@own_exercises
@with_one_line_errors
@with_migrated_answers
def reset(name: str | None) -> None:
    """Start an exercise over. Your old answer is saved under a different name.

    Without NAME, it resets the exercise that you worked on last.
    """
    exercise = find_named_or_last_exercise(name)
    answer = AnswerFile.of(exercise, find_relative_work_folder())
    progress = Progress.read(find_relative_work_folder())
    backup = answer.reset(exercise)
    progress.record_reset(exercise.id)
    say(about_the_copy(exercise, answer) or f"{answer.path} has been reset to the starter code.")
    if backup is not None:
        say(f"Your old answer: {backup}")
    _offer_kit_queue(exercise, answer, progress)
    save_progress_or_warn(progress)
