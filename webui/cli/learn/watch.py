"""`jobkit watch`: checks an answer each time it is saved, and after a pass offers the next exercise."""

from collections.abc import Iterator
from pathlib import Path

import click

from exercises.course.progress import Progress, after_pass
from exercises.grader.judging.answers import MAX_ANSWER_BYTES, AnswerFile, find_relative_work_folder
from exercises.grader.judging.catalogue import Exercise, find
from exercises.grader.lines import Line
from jobqueue.installation import jobkit
from webui.cli.common import NO_SANDBOX, warn, with_migrated_answers, with_one_line_errors
from webui.cli.learn.check import check_answer_and_save_progress, check_new_pay, is_all_done, show_report
from webui.cli.learn.current import find_named_or_current_exercise
from webui.cli.learn.exercises import begin_exercise
from webui.cli.learn.file_changes import read_when_stable, watch_file
from webui.cli.own_exercises import own_exercises
from webui.cli.terminal import format_examples, say, show
from webui.serving.stopping import interrupt_on_stop_signals


@click.command(
    epilog=format_examples(
        "jobkit watch newest_wins    in one window, while you edit answers/newest_wins.py in another",
        "jobkit watch                the exercise in progress, or the course's next",
        note=NO_SANDBOX,
    )
)
@click.argument("name", required=False)
@click.option("--poll", is_flag=True, help="Detect changes by polling, as a network folder may need.")
@own_exercises
@with_one_line_errors
@with_migrated_answers
def watch(*, name: str | None, poll: bool) -> None:
    """Check your code each time you save it, until you press Ctrl-C.

    Without NAME, the command continues the exercise in progress, or starts the course's next.
    """
    first = find_named_or_current_exercise(name)
    answer = AnswerFile.of(first, find_relative_work_folder())
    if name is not None:
        answer.read(first)  # only for its error, if there is no answer yet
    begin_exercise(first)

    interrupt_on_stop_signals()
    say(f"Watching {answer.path}. Ctrl-C stops it.")
    exercise: Exercise | None = first
    try:
        while exercise is not None:
            _check_each_save_until_passed(exercise, poll=poll)
            exercise = _offer_next_exercise(exercise)
    except KeyboardInterrupt:
        say("Stopped.")


def _check_each_save_until_passed(exercise: Exercise, *, poll: bool) -> None:
    """Check the answer each time its file changes, and return when all checks pass."""
    answer = AnswerFile.of(exercise, find_relative_work_folder())
    for text in _watch_file_versions(answer.path, poll=poll):
        say()
        checked = check_answer_and_save_progress(exercise, answer, text)
        pay = check_new_pay(checked)
        show_report(checked, pay)
        if is_all_done(checked, pay):
            return
        say(f"Waiting for the next save of {answer.path}.")


def _watch_file_versions(path: Path, *, poll: bool) -> Iterator[bytes]:
    """Yield a file's current content, and then its new content after each change.

    If the file is missing or unreadable, print that once and keep watching.
    """
    latest: bytes | None = None
    misses = 0  # how many times in a row the file couldn't be read
    for _ in watch_file(path, poll=poll):
        try:
            text = read_when_stable(path, latest, MAX_ANSWER_BYTES)  # None if the file is missing
        except OSError as problem:
            text = None
            if misses == 0:
                warn(f"{path} cannot be read: {problem.strerror}")
        if text is None:
            if misses == 1:  # not at the first miss: an editor that replaces a file removes it for a moment
                say(f"{path} is gone. It will be checked when it comes back.")
            misses += 1
        else:
            misses = 0
            if text != latest:
                latest = text
                yield text


def _offer_next_exercise(done: Exercise) -> Exercise | None:
    """Ask whether to continue with the next unfinished exercise, and if so, start and return it.

    Return None if the learner declines, or if no exercise is left.
    """
    offer = after_pass(Progress.read(find_relative_work_folder()), done)
    if not offer.exercise:
        if offer.closing_words:
            show([Line(), Line(offer.closing_words, "good")])
        return None
    say()
    next_exercise = find(offer.exercise)
    if lesson := offer.lesson:
        say(f"Before the next exercise, read the lesson “{lesson.title}”: {jobkit()} lab")
    try:
        should_continue = click.confirm(f"Continue with “{next_exercise.title}”?", default=True)
    except click.Abort:  # Ctrl-C, or the input is closed
        say()
        should_continue = False
    if not should_continue:
        say(f"Later: {jobkit()} start {next_exercise.as_argument}")
        return None
    say(f"Watching {begin_exercise(next_exercise).path} now.")
    return next_exercise
