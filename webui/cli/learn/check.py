"""`jobkit check`: grades the learner's answer and prints the report.

`exercises/checking` runs the grader and saves the progress. A notebook's `%%exercise` runs this
command with --in-cell, and reads its `Feedback` and its exit code (`notebooks/lesson/magic.py`).
"""

import json
import re
import sys
from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING

import click

from exercises.checking import (
    COPIED,
    HANG_LABELS,
    CheckedAnswer,
    CheckResult,
    Result,
    Verdict,
    check_answer,
    describe_kit_queue_offer,
    hash_pay_function,
)
from exercises.course import OWN_QUEUE, PART_TWO, PAY_ONCE_NAME, QUEUE_IDS
from exercises.course.progress import after_pass, lesson_before_task
from exercises.grader import IN_BROWSER, shorten_exercise_id
from exercises.grader.judging.answers import AnswerFile, find_relative_work_folder
from exercises.grader.judging.catalogue import Exercise, format_exercises_option
from exercises.grader.lines import Line
from exercises.grader.reports import (
    Feedback,
    as_markdown,
    build_interview_lines,
    build_replay_report,
    build_task_done_lines,
    format_for_terminal,
)
from exercises.grader.running import replay as replay_race
from jobqueue.installation import jobkit
from webui.cli.common import NO_SANDBOX, warn, with_migrated_answers, with_one_line_errors
from webui.cli.learn.current import find_named_or_current_exercise
from webui.cli.learn.pytest_setup import write_conftest
from webui.cli.own_exercises import own_exercises
from webui.cli.terminal import format_examples, say, say_lines, show, status_line

if TYPE_CHECKING:
    from webui.cli.learn.pay_once import PayReport

_COULD_HANG_EXIT_CODE = 3
"""The exit code that tells `%%exercise` not to run this answer in the notebook's kernel."""
_NAME_ERROR = re.compile(r"NameError: name '(\w+)'")  # Python's own message


@click.command(
    epilog=format_examples(
        "jobkit check newest_wins",
        "jobkit check pay_once               your function `pay`, after task 3 of your own queue",
        "jobkit check --json                 the exercise in progress",
        "jobkit check newest_wins --debug    step through the call that fails",
        note=NO_SANDBOX,
    )
)
@click.argument("name", required=False)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@click.option("--all", "every", is_flag=True, help="Show every check, and every call of a long script.")
@click.option("--replay", metavar="ID", help="Replay the order of threads that a report shows under this ID.")
@click.option(
    "--debug",
    is_flag=True,
    help="Run the failing check in a debugger. No time limits apply, and you earn no points.",
)
@click.option("--in-cell", is_flag=True, hidden=True)  # for `%%exercise`, which shows the next step itself
@click.option("--as-feedback", is_flag=True, hidden=True)  # for `%%exercise`, which renders the report itself
@own_exercises
@click.pass_context
@with_one_line_errors
@with_migrated_answers
def check(
    context: click.Context,
    *,
    name: str | None,
    as_json: bool,
    every: bool,
    replay: str | None,
    debug: bool,
    in_cell: bool,
    as_feedback: bool,
) -> None:
    """Check your code for an exercise.

    Without NAME, it checks the exercise in progress, or else the course's next. The exit code is 0 if all
    checks pass. With --debug, it's 0 if the debugger ran.
    """
    if debug and (as_json or replay is not None):
        raise click.UsageError("--debug can't be combined with --json or --replay.")
    if name == PAY_ONCE_NAME and (debug or as_json or replay is not None):
        raise click.UsageError(f"{name} isn't graded, so it has no --debug, --json or --replay.")
    exercise = find_named_or_current_exercise(name)
    answer = AnswerFile.of(exercise, find_relative_work_folder())
    text = answer.read(exercise)

    if name == PAY_ONCE_NAME:
        context.exit(0 if _check_only_pay(exercise, answer, text) else 1)
    if debug:
        from webui.cli.learn.debug import debug_answer  # noqa: PLC0415 - pdb is slow to load

        debug_answer(exercise, answer, text)
        return
    if replay is not None:
        replayed = replay_race(exercise, text, answer.path, replay)
        show(build_replay_report(replayed))
        context.exit(0 if replayed.passed else 1)

    checked = check_answer_and_save_progress(
        exercise, answer, text, shows_task=not as_json and not every, in_cell=in_cell
    )
    result = checked.result
    pay = None if as_json else check_new_pay(checked, in_cell=in_cell)
    if as_json:
        say_lines(json.dumps(result.as_json(), indent=2))
    elif as_feedback:
        say_lines(_build_feedback(checked, pay).as_json())
    else:
        show_report(checked, pay, every=every, commands=not in_cell, pauses=_is_terminal())
        if is_all_done(checked, pay) and not in_cell and (next_step := _describe_next_step(checked)):
            say(next_step)

    if in_cell and _could_answer_hang(result):
        context.exit(_COULD_HANG_EXIT_CODE)
    context.exit(0 if result.passed else 1)


def check_answer_and_save_progress(
    exercise: Exercise, answer: AnswerFile, text: bytes, *, shows_task: bool = True, in_cell: bool = False
) -> CheckedAnswer:
    """Check an answer and save the learner's progress.

    Only the checks' progress and warnings are printed. `show_report` prints the result.
    """
    write_conftest(answer.path.parent)
    ended: set[str] = set()  # by name, since a skipped check can run after all
    with status_line() as show_status:

        def count(check: CheckResult) -> None:
            ended.add(check.name)
            show_status(f"Running the checks ({len(ended)} of {len(exercise.checks)})")

        show_status("Running the checks")
        checked = check_answer(exercise, answer, text, shows_task=shows_task, in_cell=in_cell, on_check=count)
    for warning in checked.warnings:
        warn(warning)
    return checked


def _check_only_pay(exercise: Exercise, answer: AnswerFile, text: bytes) -> bool:
    """Print the report on the step "Pay once", and return whether the step has passed."""
    from webui.cli.learn.pay_once import check_pay  # noqa: PLC0415 - the scenes are slow to load

    checked = check_answer_and_save_progress(exercise, answer, text, shows_task=False)
    pay = check_pay(checked)
    show(pay.lines)
    if pay.passed and checked.result.passed:
        say(_describe_next_step(checked))
    elif pay.passed:
        say(f"Next: task {checked.result.open_task}. To read it: {jobkit()} start {exercise.as_argument}")
    return pay.passed


def check_new_pay(checked: CheckedAnswer, *, in_cell: bool = False) -> "PayReport | None":
    """Check the learner's `pay` if it hasn't passed in this form and is their next concern, or return None."""
    if checked.exercise.id != OWN_QUEUE or IN_BROWSER or "def pay(" not in checked.source:
        return None
    if hash_pay_function(checked.source) == checked.progress.of(OWN_QUEUE).passed_pay:
        return None
    from webui.cli.learn.pay_once import check_pay, is_working_on_pay  # noqa: PLC0415 - the scenes are slow to load

    return check_pay(checked, in_cell=in_cell) if is_working_on_pay(checked) else None


def is_all_done(checked: CheckedAnswer, pay: "PayReport | None") -> bool:
    """Return whether all checks pass, and the learner has no failing `pay` to fix."""
    return checked.result.passed and (pay is None or pay.passed)


def show_report(
    checked: CheckedAnswer,
    pay: "PayReport | None",
    *,
    every: bool = False,
    commands: bool = True,
    pauses: bool = False,
) -> None:
    """Print a check's report and, after a pass, the questions that an interviewer would ask next.

    Args:
        checked: the answer and its result.
        pay: the verdict on a new `pay`, if there is one.
        every: show every check, and every call of a long script.
        commands: name the commands to type next.
        pauses: wait for Enter before each question's model answer.
    """
    if checked.has_finished_a_task and not every:
        show([*build_task_done_lines(checked.result, checked.exercise), Line()])
    show(_build_report_lines(checked, pay, every=every, commands=commands, pauses=pauses))


def _build_feedback(checked: CheckedAnswer, pay: "PayReport | None") -> Feedback:
    """Return the report as a `Feedback` record, which a notebook renders itself."""
    failed = checked.result.reported_check
    undefined = _NAME_ERROR.search(failed.got + failed.reason) if failed else None
    return Feedback(
        task_done=build_task_done_lines(checked.result, checked.exercise)
        if checked.has_finished_a_task
        else [],
        report=list(_build_report_lines(checked, pay, every=False, commands=False, pauses=False)),
        undefined_name=undefined[1] if undefined else "",
    )


def _build_report_lines(
    checked: CheckedAnswer, pay: "PayReport | None", *, every: bool, commands: bool, pauses: bool
) -> Iterator[Line]:
    # A passing `pay` comes first and a failing one last, so that the report ends with the next step.
    has_failing_pay = pay is not None and not pay.passed
    if pay and pay.passed:
        yield from [*pay.lines, Line()]
    if checked.has_finished_a_task and not every:
        yield from _build_next_task_lines(checked, commands=commands)
    elif has_failing_pay:  # the next task isn't begun, so its score is all that there is to say
        lines = checked.report(every=every, commands=False)
        yield from lines if every or checked.result.passed else lines[:1]
    else:
        yield from checked.report(_format_board_link(checked), every=every, commands=commands)
    yield from _explain_zero_for_copy(checked, commands=commands)
    yield from map(Line, filter(None, [checked.breakpoint_note, checked.challenge_timer_note]))
    if checked.result.passed:
        yield from _build_interview_lines(checked, pauses=pauses)
    if pay and has_failing_pay:
        yield from [Line(), *pay.lines]
    elif checked.result.passed:
        yield from _suggest_steps_after_pass(checked, commands=commands)


def _explain_zero_for_copy(checked: CheckedAnswer, *, commands: bool) -> Iterator[Line]:
    """If the answer is the exercise's solution, yield why it has no points, and what to do instead."""
    exercise = checked.exercise
    if not checked.result.checks[0].reason.endswith(COPIED):
        return
    yield Line()
    yield Line("The 0 points are for copying, not for a bug: no check has run.", "strong")
    if not commands:
        return
    if exercise.id in QUEUE_IDS and (offer := describe_kit_queue_offer(checked.progress)):
        yield Line(offer)
    yield Line(f"To test the exercise's solution: {jobkit()} verify {exercise.as_argument}")


def _build_next_task_lines(checked: CheckedAnswer, *, commands: bool) -> Iterator[Line]:
    """Yield the lines that introduce the next task, after the learner has finished a task.

    `commands` is false in a notebook, which renders the task itself.
    """
    exercise = checked.exercise
    number = checked.result.open_task
    has_written_ahead = checked.has_code_for_new_task
    if exercise.task_by_task and commands:
        shown_before = None if has_written_ahead else checked.shown_before
        yield from format_for_terminal(as_markdown(exercise, number, shown_before=shown_before))
        yield Line()

    if has_written_ahead or not exercise.task_by_task:
        yield from checked.report(_format_board_link(checked), commands=commands)
    elif commands:
        failed = checked.result.reported_check
        if failed and failed.trace:  # no stub was reached, so nothing shows whether the task is written
            yield Line(
                f"If you've already written task {number}, run the check again to see what fails.", "quiet"
            )
        if exercise.id in QUEUE_IDS:
            yield from _suggest_steps_before_task(checked, number)
        yield Line(f"Implement task {number}, then: {jobkit()} check {exercise.as_argument}", "strong")
        if checked.hints:
            yield Line(f"For a first step: {jobkit()} hint {exercise.as_argument}")


def _suggest_steps_before_task(checked: CheckedAnswer, number: int) -> Iterator[Line]:
    """Yield lines that say what the learner should do before starting task `number` of the exercise.

    They can suggest a lesson, and the course step "Pay once", which is about an invoice that is paid twice.
    """
    from webui.cli.learn.board_link import pay_once_line  # noqa: PLC0415 - it's slow to load

    if checked.exercise.id == OWN_QUEUE and checked.progress.is_pay_once_due():
        yield Line("Your queue rejects a zombie's report, but the invoice is still paid twice.")
        yield pay_once_line(checked.exercise, checked.answer)
    if lesson := lesson_before_task(checked.progress, number, checked.exercise.short):
        yield Line(f"Your next lesson is “{lesson.title}”: {jobkit()} lab")


def _format_board_link(checked: CheckedAnswer) -> str | None:
    if checked.result.passed:
        return None
    from webui.cli.learn.board_link import format_answer_link  # noqa: PLC0415 - the HTTP client is slow to load

    return format_answer_link(checked)


def _suggest_steps_after_pass(checked: CheckedAnswer, *, commands: bool) -> Iterator[Line]:
    """Yield lines about what the learner can do after passing, such as viewing the exercise's solution."""
    from webui.cli.learn.board_link import pay_once_line  # noqa: PLC0415 - it's slow to load

    yield Line()
    if checked.exercise.id == OWN_QUEUE:
        if checked.progress.is_at_last_step():
            yield pay_once_line(checked.exercise, checked.answer)
        return
    if checked.exercise.id == PART_TWO and not IN_BROWSER:
        yield Line(f"For the finale, run your queue through one bad day: {jobkit()} build your_queue_grows")
    if commands and not checked.exercise.is_handout:
        command = f"{jobkit()} solution {checked.exercise.as_argument}"
        yield Line(f"Compare your code with the exercise's solution: {command}")


def _build_interview_lines(checked: CheckedAnswer, *, pauses: bool) -> Iterator[Line]:
    """Yield the follow-up questions that an interviewer would ask, with model answers."""
    wait = _wait_for_enter if pauses else lambda: None
    with suppress(click.Abort):  # Ctrl-C or Ctrl-D skips the remaining questions, and the pass still counts
        helpers = checked.answer.helpers(checked.text)
        yield from build_interview_lines(
            checked.exercise, checked.text, checked.answer.path, helpers, wait=wait
        )


def _wait_for_enter() -> None:
    click.prompt("     (Enter shows a model answer)", default="", show_default=False, prompt_suffix=" ")


def _is_terminal() -> bool:
    return sys.stdin is not None and sys.stdin.isatty() and sys.stdout.isatty()


def _could_answer_hang(result: Result) -> bool:
    return any(check.verdict is Verdict.STOPPED or check.how in HANG_LABELS for check in result.checks)


def _describe_next_step(checked: CheckedAnswer) -> str:
    """Return one line that tells the learner what to do after passing an exercise.

    The line can be empty.
    """
    if checked.exercise.id == OWN_QUEUE and checked.progress.is_at_last_step():
        return f"For part two: {jobkit()} start {PART_TWO}"
    next_up = after_pass(checked.progress, checked.exercise)
    if not next_up.exercise:
        return next_up.closing_words
    short = shorten_exercise_id(next_up.exercise)
    next_step = f"Next: {jobkit()} start {short}{format_exercises_option(next_up.exercise)}"
    if lesson := next_up.lesson:
        return f"First read the lesson “{lesson.title}” ({jobkit()} lab). {next_step}"
    return next_step
