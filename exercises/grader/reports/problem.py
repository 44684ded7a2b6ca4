"""Formats the part of a report that describes the one problem that the learner should work on next.

For a failed check without a replay, that is a headline, the trace and the diagnosis. For a task that isn't
begun, it's what to write and how to start. `report.py` says how many lines there is room for.
"""

import re
from collections.abc import Iterator
from dataclasses import replace

from exercises.grader.judging.catalogue import Exercise, Task
from exercises.grader.judging.records import CheckResult, How, Result, Verdict
from exercises.grader.judging.shown_lines import MAX_QUOTED_CODE_CHARS
from exercises.grader.lines import WIDTH, Line, wrap_lines
from exercises.grader.reports.trace import (
    FAILURE_MARKER,
    OPENING_STEPS,
    find_most_relevant_steps,
    format_failed_check,
    format_source_line,
    shorten_race_trace,
)
from exercises.grader.reports.wording import (
    Wording,
    choose_wording,
    describe_check_failure,
    describe_debugging_if_written,
    format_hint,
)
from jobqueue.display.markup import excerpt
from jobqueue.wording import truncate

MIN_STEPS = 5  # of a shortened trace, unless the check has named the steps that decide
PRINTED_LINES_IF_SHORTENED = 2


def build_problem_lines(
    result: Result, exercise: Exercise, room: int | None, *, hints: bool, commands: bool = True
) -> list[Line]:
    """Return the report lines about the first problem, shortened to `room` lines unless `room` is None.

    The headline, the most important steps and the cause stay, even if they need more room. Without `commands`,
    there is no advice on how to debug, which mostly names one.
    """
    check = result.reported_check
    if check is None:
        return [Line("There is nothing to check here.")]

    if check.verdict is Verdict.NOT_ATTEMPTED and not result.setback:
        return _describe_unwritten_code(check, result, exercise, room, hints=hints, commands=commands)
    wording = choose_wording(check, result, exercise, hints=hints)
    if not commands:
        wording = replace(wording, debugging="")
    if result.is_code_missing:
        advice = [*wrap_lines(wording.lead, "strong"), *wrap_lines(wording.without_the_page)]
        return [*wrap_lines(wording.headline, "bad"), Line(), *advice]

    above = [*wrap_lines(wording.setback, "strong"), *wrap_lines(wording.headline, "bad")]
    above += [*wrap_lines(wording.rule, "quiet"), *_format_earlier_task_note(result, check)]
    below = list(_format_advice(wording, result.path))
    if wording.has_proof:
        check = replace(check, line=None)  # the line at which the call ended would only distract
    if room is None:
        below += _wrap_indented(format_hint(1, wording.hints) if wording.hints else wording.debugging)
        return _fit(check, result, room, above, below)

    if wording.states_values and check.is_line_only_a_return:  # the mistake can be in any other line
        check = replace(check, line=None)
    if wording.states_values and wording.headline == describe_check_failure(check):  # once is enough
        above += wrap_lines(check.note, "quiet")
        check = replace(check, expected="")
    has_rivals = result.diagnosis is not None and bool(result.diagnosis.rivals)
    if len(_fit(check, result, None, above, below)) > room and wording.details and not has_rivals:
        lead = wording.lead if result.diagnosis else ""
        below = list(_format_advice(replace(wording, lead=lead, details=()), result.path))  # see `jobkit hint`
    return _fit(check, result, room, above, below)


def _describe_unwritten_code(
    check: CheckResult, result: Result, exercise: Exercise, room: int | None, *, hints: bool, commands: bool
) -> list[Line]:
    if check.how == How.STUB_LEFT:
        return [*wrap_lines(check.reason, "strong"), *format_source_line(check.line, result.path)]
    task = next(task for task in exercise.tasks if task.number == check.task)
    above = _format_next_task(check, task)
    first_step = list(_wrap_indented(f"A first step: {task.first_step}")) if hints else []
    if not check.trace:  # it reached a stub, whose location says enough
        location = list(format_source_line(check.line, result.path))[:1]
        return [*above, *location, *first_step]
    debugging = _wrap_indented(describe_debugging_if_written(check, result, exercise) if commands else "")
    return _fit(check, result, room, above, [*first_step, *debugging] if hints else [])


def _fit(
    check: CheckResult, result: Result, room: int | None, above: list[Line], below: list[Line]
) -> list[Line]:
    """Return the lines around a check's trace, and as much of the trace as fits between them."""
    if below:
        below = [Line(), *below]
    if room is None:
        return [*above, *format_failed_check(check, result), *below]

    blank_lines = sum(not line.text for line in (*format_failed_check(check, result), *below))
    trace = _shorten_trace_to_fit(check, result, room + blank_lines - len(above) - len(below))
    quoted = list(format_source_line(check.line, result.path))[1:]  # the mistake can be at its end
    lines = [line if line in quoted else _truncate(line) for line in (*above, *trace)] + below
    return lines if len(lines) <= room else [line for line in lines if line.text]


def _shorten_trace_to_fit(check: CheckResult, result: Result, room: int) -> list[Line]:
    """Return a check's trace, dropping steps until it fits into `room` lines or can't be shortened any more."""
    lines = list(format_failed_check(check, result))
    if check.schedule and len(lines) > room:
        # The trace says where a thread was interrupted, so only a line that has raised an error needs quoting.
        check = replace(shorten_race_trace(check), line=check.line if check.cause else None)
    min_steps = OPENING_STEPS + 1 if check.deciding else MIN_STEPS
    check = replace(check, deciding=find_most_relevant_steps(check))
    for max_steps in range(max(len(check.trace), MIN_STEPS), min_steps - 1, -1):
        if len(lines) <= room:
            break
        lines = list(
            format_failed_check(
                check, result, max_steps=max_steps, printed=PRINTED_LINES_IF_SHORTENED, keeps_new_objects=True
            )
        )
    return lines


def _truncate(line: Line) -> Line:
    """Truncate a report line to the screen's width, keeping its "<-- here" marker."""
    end = f"...{FAILURE_MARKER}" if line.text.endswith(FAILURE_MARKER) else "..."
    return Line(truncate(line.text, WIDTH, end), line.tone)


def _format_next_task(check: CheckResult, task: Task) -> list[Line]:
    reason = re.sub(rf"\w+, task {task.number}: ", "", check.reason)  # as a stub's message starts
    return [Line(f"Next: task {task.number}, {task.title}.", "strong"), *_wrap_indented(reason)]


def _format_earlier_task_note(result: Result, check: CheckResult) -> Iterator[Line]:
    """Yield a note that an earlier task fails too, if the report shows a check of a later task."""
    first = min((other.task for other in result.checks if other.verdict is Verdict.FAIL), default=check.task)
    if not result.diagnosis or first >= check.task:
        return
    why = "" if check.are_calls_hidden else f" This check from task {check.task} shows the cause most clearly."
    yield Line(f"(Task {first} fails too.{why})", "quiet")


def _format_advice(wording: Wording, path: str) -> Iterator[Line]:
    yield from wrap_lines(wording.lead, "strong")
    for paragraph in wording.details:
        yield from _wrap_indented(paragraph)
    for repair in wording.repaired:
        yield from format_source_line(repair.line, path)
        if repair.repaired:
            yield Line(f"  repaired     {excerpt(repair.repaired, MAX_QUOTED_CODE_CHARS)}", "good")


def _wrap_indented(text: str) -> Iterator[Line]:
    return wrap_lines(text, indent="  ")
