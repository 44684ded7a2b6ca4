"""Checks the ungraded step "Pay once" for `jobkit check` and pytest, by playing the page's scene.

The scenes are slow to load, so import this module only for an answer that needs it.
"""

from typing import NamedTuple

from exercises.checking import CheckedAnswer, Verdict, save
from exercises.course import OWN_QUEUE, PAY_ONCE_FOLLOWS, PAY_ONCE_NAME
from exercises.course.progress import ExerciseProgress
from exercises.grader.lines import WIDTH, Line, wrap_lines
from exercises.grader.reports import format_for_terminal, format_hint, read_last_step_text
from exercises.grader.running import Answer
from jobqueue.display.markup import excerpt
from jobqueue.installation import jobkit
from webui.cli.common import warn
from webui.workbench.scenes import pay_once
from webui.workbench.scenes.world import Frame

_MAX_SENTENCE_CHARS = 350
_MAX_PRINTED_LINES = 6


class PayReport(NamedTuple):
    """The verdict on the learner's `pay`. Unless it has passed, the last line is the next step."""

    passed: bool
    lines: list[Line]


def is_queue_ready(checked: CheckedAnswer) -> bool:
    """Return whether the learner's queue passes the tasks that "Pay once" needs."""
    return not 0 < checked.result.open_task <= PAY_ONCE_FOLLOWS


def is_working_on_pay(checked: CheckedAnswer) -> bool:
    """Return whether a learner whose file contains `def pay(` should get its verdict without asking for it."""
    if not is_queue_ready(checked):
        return False
    # A `pay` inside the class counts as an edit for the next task, which then fails.
    if not pay_once.get_pay_function_end_line(checked.source):
        return checked.progress.is_pay_once_due()
    is_next_task_unstarted = checked.progress.of(OWN_QUEUE).verdict == Verdict.NOT_ATTEMPTED
    return pay_once.has_written_pay(checked.source) and (checked.result.passed or is_next_task_unstarted)


def check_pay(checked: CheckedAnswer, *, in_cell: bool = False) -> PayReport:
    """Test the `pay` in a checked answer, and save the outcome in its progress."""
    if checked.result.is_unloadable:
        return PayReport(passed=False, lines=checked.report())
    if not is_queue_ready(checked):
        task = checked.result.open_task
        lines = [
            Line(f"“Pay once” needs tasks 1 to {PAY_ONCE_FOLLOWS}, but task {task} doesn't pass.", "bad"),
            Line(f"Next: to see why, run {jobkit()} check {OWN_QUEUE}", "strong"),
        ]
        return PayReport(passed=False, lines=lines)

    run_again = "run the cell again" if in_cell else f"run {jobkit()} check {PAY_ONCE_NAME}"
    if not pay_once.get_pay_function_end_line(checked.source):
        return PayReport(passed=False, lines=_describe_missing_pay(checked, run_again))

    answer = Answer(checked.source, checked.answer.path, checked.answer.helpers(checked.source))
    frame = pay_once.record_pay_scene(checked.exercise, answer)[-1]
    if pay_once.record_outcome(checked.progress.of(OWN_QUEUE), checked.source, frame):
        for warning in save(checked.progress):
            warn(warning)
    if frame.has_paid_once:
        verdict = f"“Pay once” passes: {frame.caption.headline} {frame.caption.text}"
        return PayReport(passed=True, lines=list(wrap_lines(verdict, "good")))

    next_step = f"Next: change `pay`, and {run_again}."
    if checked.hints:
        next_step += f" For a hint: {'!' if in_cell else ''}{jobkit()} hint {PAY_ONCE_NAME}"
    return PayReport(passed=False, lines=[*_describe_failure(frame, answer), Line(), Line(next_step, "strong")])


def _describe_missing_pay(checked: CheckedAnswer, run_again: str) -> list[Line]:
    if "def pay(" in checked.source:
        return [
            Line("“Pay once” fails: The workers can't find your `pay` function.", "bad"),
            Line(
                f"Next: define it at the top level of your code, outside the class, and {run_again}", "strong"
            ),
        ]
    _problem, goal, rules, *_ = read_last_step_text(checked.exercise).split("\n\n")
    return [
        Line("“Pay once” isn't written yet. This step isn't graded.", "strong"),
        Line(),
        *format_for_terminal(f"{goal}\n\n{rules}\n\n```\n{pay_once.STUB}```"),
        Line(),
        Line(f"Next: add this function to the end of {checked.answer.path}, and {run_again}", "strong"),
    ]


def _describe_failure(frame: Frame, answer: Answer) -> list[Line]:
    caption = frame.caption
    sentence = excerpt(f"{caption.headline} {caption.text}", _MAX_SENTENCE_CHARS)
    lines = list(wrap_lines(f"“Pay once” fails: {sentence}", "bad"))
    if printed := frame.printed.splitlines():
        lines += [Line(), Line("The last lines that your code printed:")]
        lines += [Line(f"    {excerpt(text, 2 * WIDTH)}") for text in printed[-_MAX_PRINTED_LINES:]]
    if line := caption.line:
        lines += [Line(), Line(f"Look at {answer.path}:{line.number}"), Line(f"    {line.text}")]
    return lines


def reveal_next_hint(state: ExerciseProgress) -> list[Line]:
    """Count one more hint as shown, and return all that have been shown."""
    shown = min(state.hints.get(PAY_ONCE_NAME, 0) + 1, len(pay_once.HINTS))
    state.hints[PAY_ONCE_NAME] = shown
    lines: list[Line] = []
    for number in range(1, shown + 1):
        lines += wrap_lines(format_hint(number, pay_once.HINTS))
    return lines
