"""The exercise commands of `jobkit`: they read the arguments, ask the grader, and print. No rule lives here.

The other command modules share its helpers: `explained` for errors, `keep` to save progress, `chosen` to find
an exercise, and `graded` to check one. A rehearsal is an exercise against the clock, started with --no-hints.
"""

import json
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import wraps
from typing import ParamSpec, TypeVar

import click

from exercises.course import idea_of
from exercises.escaping import plain_text
from exercises.grader import ExerciseError
from exercises.grader.judging import runner
from exercises.grader.judging.answers import AnswerFile, workplace
from exercises.grader.judging.catalogue import Exercise, catalogue, find, folders
from exercises.grader.judging.records import WITHOUT_END, Result, Verdict
from exercises.grader.progress import challenge
from exercises.grader.progress.exercise_progress import MOST_MINUTES
from exercises.grader.progress.outlook import outlook
from exercises.grader.progress.progress_file import Progress, mark
from exercises.grader.reports import interview, report
from exercises.grader.reports.hints import shown_hints
from webui.cli.checking import check_answer, is_rehearsed, now, save
from webui.cli.own_exercises import own_exercises
from webui.cli.pytest_setup import pytest_advice, write_conftest
from webui.cli.terminal import beside, examples, say, say_lines, show

NO_SANDBOX = (
    "Answers run in their own process, with limits. This isn't a sandbox: check only code that you trust."
)

P = ParamSpec("P")
R = TypeVar("R")


class Plainly(click.ClickException):
    """An error that is printed as one line, with exit code 2. Exit code 1 means a failing answer."""

    exit_code = 2


def explained(command: Callable[P, R]) -> Callable[P, R]:
    """Show the grader's own errors as one line instead of a traceback."""

    @wraps(command)
    def run(*args: P.args, **kwargs: P.kwargs) -> R:
        try:
            return command(*args, **kwargs)
        except BrokenPipeError:
            raise  # `jobkit check | head` is no mistake; click ends quietly
        except (ExerciseError, OSError) as problem:
            raise Plainly(plain_text(str(problem))) from None

    return run


def keep(progress: Progress) -> None:
    """Save the progress, and print what went wrong."""
    for warning in save(progress):
        warn(warning)


def warn(words: str | None) -> None:
    """Print a warning, if there is one."""
    if words:
        beside(f"Warning: {words}")


def chosen(name: str | None) -> Exercise:
    """Return the exercise of this name; without a name, the one that the learner worked on last."""
    if name is not None:
        return find(name)
    last = Progress.read(workplace()).last
    if last is None:
        raise ExerciseError("Which exercise? `jobkit list` shows all, `jobkit start ex03` begins one.")
    return find(last)


@click.command("list", epilog=examples("jobkit list"))
@own_exercises
@explained
def list_() -> None:
    """List all exercises."""
    for exercise in catalogue():
        say(f"{exercise.short}  {exercise.title}, {exercise.points} points")
    say("Begin with: jobkit start NAME")


@click.command(
    epilog=examples(
        "jobkit start ex03",
        "jobkit start tokens          the topic will do",
        "jobkit start ex07 --clock    against the clock, 45 minutes",
        "jobkit start ex03 --minutes 20    any exercise against the clock",
        "jobkit start ex17 --no-hints      rehearse a coding interview",
    )
)
@click.argument("name")
@click.option("--clock", is_flag=True, help="Start the clock of a timed challenge, or restart it.")
@click.option(
    "--minutes",
    type=click.IntRange(1, MOST_MINUTES),
    metavar="N",
    help="Start a clock of N minutes, for any exercise.",
)
@click.option(
    "--no-hints",
    is_flag=True,
    help="Start the clock, and withhold hints and diagnoses until you pass or the time is over.",
)
@own_exercises
@explained
def start(name: str, clock: bool, no_hints: bool, minutes: int | None = None) -> None:  # noqa: FBT001  click passes flags so
    """Start an exercise: write answers/NAME.py. An existing file is never overwritten."""
    begin(find(name), clock=clock or no_hints or bool(minutes), no_hints=no_hints, minutes=minutes or 0)


def begin(exercise: Exercise, *, clock: bool = False, no_hints: bool = False, minutes: int = 0) -> AnswerFile:
    """Create the answer file from the starter unless it exists, and print how to begin."""
    progress = Progress.read(workplace())
    if clock:
        challenge.start(progress.of(exercise.id), exercise, now(), no_hints=no_hints, minutes=minutes)
    answer = AnswerFile.of(exercise, workplace())
    fresh = answer.start(exercise)
    write_conftest(answer.path.parent)
    progress.note_started(exercise.id)
    keep(progress)
    # The advice on pytest goes in between, so that the command to type next stays below it.
    *introduction, next_command = report.opening(exercise, answer, fresh=fresh)
    show(introduction)
    say(pytest_advice(answer.path))
    show([next_command])
    if no_hints and not fresh:
        say(f"To rehearse from a blank file: jobkit reset {exercise.short}")
    tell_time(progress, exercise)
    return answer


def tell_time(progress: Progress, exercise: Exercise) -> None:
    """Print the state of a timed exercise's clock, if one was started."""
    if said := challenge.words(progress.of(exercise.id), exercise, now()):
        say(said)


def refuse_in_rehearsal(progress: Progress, exercise: Exercise, what: str) -> None:
    """Refuse a command that would reveal the answer while a --no-hints clock runs, and say how to end that."""
    if is_rehearsed(progress, exercise):
        minutes = progress.of(exercise.id).minutes
        raise ExerciseError(
            f"You're rehearsing {exercise.short}: no {what} until you pass or the time is over. "
            f"To restart the clock with hints: jobkit start {exercise.short} "
            + (f"--minutes {minutes}" if minutes else "--clock")
        )


@click.command(
    epilog=examples(
        "jobkit check ex03",
        "jobkit check --json          the exercise touched last",
        "jobkit check ex03 --debug    step through the call that fails",
        note=NO_SANDBOX,
    )
)
@click.argument("name", required=False)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON, for machines.")
@click.option("--all", "every", is_flag=True, help="Show every check, and every call of a long script.")
@click.option("--replay", metavar="ID", help="Replay the thread schedule from a report.")
@click.option(
    "--debug", is_flag=True, help="Run the failing check under a debugger, without time limits or points."
)
@click.option("--in-cell", is_flag=True, hidden=True)  # for `%%exercise`, which says itself what comes next
@own_exercises
@click.pass_context
@explained
def check(
    context: click.Context,
    name: str | None,
    as_json: bool,  # noqa: FBT001  click passes flags so
    every: bool,  # noqa: FBT001  the same
    replay: str | None,
    *,
    debug: bool = False,
    in_cell: bool = False,
) -> None:
    """Check your answer.

    Without NAME, it checks the exercise you worked on last. The exit code is 0 only if all checks pass;
    with --debug, if the debugger ran.
    """
    if debug and (as_json or replay is not None):
        raise click.UsageError("--debug can't be combined with --json or --replay.")
    exercise = chosen(name)
    answer = AnswerFile.of(exercise, workplace())
    text = answer.read(exercise)
    if debug:
        from webui.cli.debug import debug_answer  # noqa: PLC0415 - pdb is slow to load

        debug_answer(exercise, answer, text)
        return
    if replay is not None:
        found = runner.replay(exercise, text, answer.path, replay)
        show(report.replayed(found))
        context.exit(0 if found.passed else 1)
    result, progress = graded(
        exercise, answer, text, tell=not as_json, every=every, commands=not in_cell, pauses=_is_terminal()
    )
    if as_json:
        say_lines(json.dumps(result.as_json(), indent=2))
    elif result.passed and not in_cell:
        say(_next_step(progress, exercise))
    if in_cell and _could_hang(result):
        context.exit(3)  # `%%exercise` must not run this answer in the notebook's kernel
    context.exit(0 if result.passed else 1)


def _could_hang(result: Result) -> bool:
    return any(check.verdict is Verdict.STOPPED or check.how in WITHOUT_END for check in result.checks)


def _next_step(progress: Progress, done: Exercise) -> str:
    """Return one line that tells the learner what to do after passing an exercise."""
    if (ahead := outlook(progress)).is_done and ahead.path.ends_with == done.short:
        return f"Your path “{ahead.path.title}” is done. For what comes next: jobkit progress"
    ids = [folder.name for folder in folders()]
    following = progress.next_open_id(ids, done)
    if following is None:
        return progress.closing_words(ids)
    short = following.partition("_")[0]
    if lesson := progress.course.lesson_between(done.short, short):
        return f"Read lesson {lesson.number}, {lesson.title}, first (jobkit lab). Next: jobkit start {short}"
    return f"Next: jobkit start {short}"


def tell_lesson(progress: Progress, exercise: Exercise) -> None:
    """Print the lesson that an exercise builds on, unless the learner has finished it."""
    idea = idea_of(exercise.short)
    if idea and idea.number not in progress.course.finished:
        say(f"Before {exercise.short} comes lesson {idea.number}, {idea.title}: jobkit lab")


def graded(
    exercise: Exercise,
    answer: AnswerFile,
    text: bytes,
    *,
    tell: bool = True,
    every: bool = False,
    commands: bool = True,
    pauses: bool = False,
) -> tuple[Result, Progress]:
    """Check an answer, save the progress, and print the report if `tell`. Return the result and progress.

    The progress is saved first, so a pipe that closes early, as with `head`, loses only the output.
    With `pauses`, each of the interviewer's model answers waits for Enter. `every` and `commands` are passed on
    to `report.lines`.
    """
    write_conftest(answer.path.parent)
    checked = check_answer(exercise, answer, text)
    for warning in checked.warnings:
        warn(warning)
    if tell:
        show(checked.report(every=every, commands=commands))
        if checked.breakpoint_note:
            say(checked.breakpoint_note)
        tell_time(checked.progress, exercise)
        if checked.result.passed:
            wait = _wait_for_enter if pauses else lambda: None
            with suppress(click.Abort):  # Ctrl-C or Ctrl-D skips the rest, and the pass stands
                show(interview.lines(exercise, text, answer.path, answer.helpers(text), wait=wait))
    return checked.result, checked.progress


def _wait_for_enter() -> None:
    click.prompt("     (Enter shows a model answer)", default="", show_default=False, prompt_suffix=" ")


def _is_terminal() -> bool:
    return sys.stdin is not None and sys.stdin.isatty() and sys.stdout.isatty()


@click.command(epilog=examples("jobkit hint", "jobkit hint ex03"))
@click.argument("name", required=False)
@own_exercises
@explained
def hint(name: str | None) -> None:
    """Show one more hint for what the last check found."""
    exercise = chosen(name)
    text = AnswerFile.of(exercise, workplace()).read(exercise)
    progress = Progress.read(workplace())
    refuse_in_rehearsal(progress, exercise, "hints")
    state = progress.next_hint(exercise)
    show(shown_hints(exercise, state, changed=mark(text) != state.answer))
    if state.misconception:  # only then has `next_hint` changed the progress
        keep(progress)
    else:
        warn(progress.warning)


@click.command(epilog=examples("jobkit reset ex03"))
@click.argument("name", required=False)
@explained
def reset(name: str | None) -> None:
    """Start an exercise again. The old answer is kept under another name."""
    exercise = chosen(name)
    answer = AnswerFile.of(exercise, workplace())
    progress = Progress.read(workplace())
    backup = answer.reset(exercise)
    progress.note_reset(exercise.id)
    say(f"{answer.path} is the starter again.")
    if backup is not None:
        say(f"Your old answer: {backup}")
    keep(progress)
