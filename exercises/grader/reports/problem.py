"""Formats the part of a report that describes the one problem that the learner should work on next.

For a failed check, that is a headline, the trace, and the diagnosis with a first hint, or else the lines that
the learner has changed. For a task that isn't begun, it's what to write and how to start. `report.py` says how
many lines there is room for.
"""

import re
from collections.abc import Iterator
from dataclasses import replace

from exercises.grader.judging.catalogue import Exercise, Task
from exercises.grader.judging.records import CheckResult, How, Result, Verdict
from exercises.grader.judging.shown_lines import MAX_QUOTED_CODE_CHARS
from exercises.grader.lines import WIDTH, Line, wrap_lines
from exercises.grader.reports.explanation import Explanation, describe_debugging_if_written, explain
from exercises.grader.reports.hints import format_hint
from exercises.grader.reports.trace import (
    FAILURE_MARKER,
    OPENING_STEPS,
    find_most_relevant_steps,
    format_failed_check,
    format_labeled_value,
    format_source_line,
    shorten_race_trace,
)
from jobqueue.display.markup import excerpt
from jobqueue.wording import plural, truncate

MIN_STEPS = 5  # of a shortened trace, unless the check has named the steps that decide
PRINTED_LINES_IF_SHORTENED = 2
MAX_CHANGED_LINES = 12
MAX_REMOVED_LINES = 4


def build_problem_lines(result: Result, exercise: Exercise, room: int | None, *, hints: bool) -> list[Line]:
    """Return the report lines about the first problem, shortened to `room` lines unless `room` is None.

    The most important steps, the learner's changed lines and the hint stay, even if they need more room.
    """
    check = result.reported_check
    if check is None:
        return [Line("There is nothing to check here.")]

    if result.is_code_missing:
        way_back = explain(check, result, exercise)
        advice = [*wrap_lines(way_back.lead, "strong"), *wrap_lines(way_back.without_the_page)]
        return [*wrap_lines(way_back.headline, "bad"), Line(), *advice]
    if check.how == How.STUB_LEFT and not result.setback_in:
        return [*wrap_lines(check.reason, "strong"), *format_source_line(check.line, result.path)]
    if check.verdict is Verdict.NOT_ATTEMPTED and not result.setback_in:
        task = next(task for task in exercise.tasks if task.number == check.task)
        above = _format_next_task(check, task)
        first_step = list(_wrap_indented(f"A first step: {task.first_step}")) if hints else []
        if not check.trace:  # it reached a stub, whose location says enough
            location = list(format_source_line(check.line, result.path))[:1]
            return [*above, *location, *first_step]
        below = (
            [Line(), *first_step, *_wrap_indented(describe_debugging_if_written(check, result, exercise))]
            if hints
            else []
        )
    else:
        explanation = explain(check, result, exercise, hints=hints)
        above = [*wrap_lines(explanation.setback, "strong"), *wrap_lines(explanation.calls, "bad")]
        above += wrap_lines(explanation.headline, "bad")
        above += [*wrap_lines(explanation.rule, "quiet"), *_format_earlier_task_note(result, check)]
        below = _format_lines_below_trace(explanation, result.path, is_whole=room is None)
        if explanation.has_proof or (explanation.since and check.is_line_only_a_return):
            check = replace(check, line=None)  # the line at which the call ended would only distract

    if room is None:
        return [*above, *format_failed_check(check, result), *below]
    trace_room = room - len(above) - len(below)
    if result.diagnosis and result.diagnosis.is_proved:  # its source lines displace blank lines, not steps
        trace_room += sum(not line.text for line in (*format_failed_check(check, result), *below))
    trace = _shorten_trace_to_fit(check, result, trace_room)
    quoted = list(format_source_line(check.line, result.path))[1:]  # the mistake can be at its end
    lines = [line if line in quoted else _truncate(line) for line in (*above, *trace)] + below
    if len(lines) > room:
        lines = [line for line in lines if line.text]
    return lines


def _shorten_trace_to_fit(check: CheckResult, result: Result, room: int) -> list[Line]:
    """Return a check's trace, dropping steps until it fits into `room` lines or can't be shortened any more."""
    lines = list(format_failed_check(check, result))
    if check.schedule and len(lines) > room:
        check = shorten_race_trace(check)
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


def _format_lines_below_trace(explanation: Explanation, path: str, *, is_whole: bool) -> list[Line]:
    lines = []
    for view in explanation.afterwards:
        lines += format_labeled_value("  afterwards ", view)
    if advice := list(_format_advice(explanation, path, is_whole=is_whole)):
        lines += [Line(), *advice]
    return lines


def _format_advice(explanation: Explanation, path: str, *, is_whole: bool) -> Iterator[Line]:
    yield from wrap_lines(explanation.lead, "strong")
    for paragraph in explanation.details:
        yield from _wrap_indented(paragraph)
    for repair in explanation.repaired:
        yield from format_source_line(repair.line, path)
        if repair.repaired:
            yield Line(f"  repaired     {excerpt(repair.repaired, MAX_QUOTED_CODE_CHARS)}", "good")
    if explanation.since:
        yield from _format_changed_lines(explanation, is_whole=is_whole)
    if explanation.hints:  # `jobkit hint` goes on from here
        yield from _wrap_indented(format_hint(1, explanation.hints))
    elif explanation.debugging:
        yield Line(explanation.debugging)


def _format_changed_lines(explanation: Explanation, *, is_whole: bool) -> Iterator[Line]:
    yield Line(explanation.since, "strong")
    for listed in explanation.edit.labeled_line_lists:
        max_lines = MAX_CHANGED_LINES if listed.are_present else MAX_REMOVED_LINES
        shown = listed.lines if is_whole else listed.lines[:max_lines]
        yield Line(f"  {listed.label}:")
        for line in shown:
            yield Line(
                f"{line.number if listed.are_present else '-':>6}  {excerpt(line.text, MAX_QUOTED_CODE_CHARS)}"
            )
        if left_out := len(listed.lines) - len(shown):
            yield Line(f"   ...  {plural(left_out, 'more line')}, see --all", "quiet")
    yield Line(explanation.caveat)


def _wrap_indented(text: str) -> Iterator[Line]:
    return wrap_lines(text, indent="  ")
