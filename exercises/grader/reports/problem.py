"""Formats the part of a report that describes the one problem that the learner should work on next.

For a failed check, that is a headline, the trace, and the diagnosis with a first hint, or else the lines that
the learner has changed. For a task that isn't begun, it's what to write and how to start. `report.py` says how
many lines there is room for.
"""

from collections.abc import Iterator
from dataclasses import replace

from exercises.grader.judging.catalogue import Exercise, Task
from exercises.grader.judging.records import CheckResult, How, Result, Verdict
from exercises.grader.judging.shown_lines import LONGEST_TEXT, clipped
from exercises.grader.lines import WIDTH, Line, wrapped
from exercises.grader.reports.explanation import Explanation, explain, if_already_written
from exercises.grader.reports.hints import hint_line
from exercises.grader.reports.trace import (
    FAULT_OR_NEW_OBJECT,
    HERE,
    OPENING_STEPS,
    deciding_steps,
    folded,
    own_line,
    story,
    value_lines,
)
from jobqueue.display.markup import excerpt
from jobqueue.wording import plural

FEWEST_STEPS = 5  # of a shortened trace, unless the check has named the steps that decide
PRINTED_LINES_IF_SHORTENED = 2
MOST_CHANGED_LINES = 12
MOST_REMOVED_LINES = 4


def problem_lines(result: Result, exercise: Exercise, room: int | None, *, hints: bool) -> list[Line]:
    """Return the report lines about the first problem, shortened to `room` lines unless `room` is None.

    The deciding steps, the learner's changed lines and the hint stay, even if they need more room.
    """
    check = result.reported_check
    if check is None:
        return [Line("There is nothing to check here.")]

    if result.is_emptied:
        way_back = explain(check, result, exercise)
        advice = [*wrapped(way_back.lead, "strong"), *wrapped(way_back.without_the_page)]
        return [*wrapped(way_back.headline, "bad"), Line(), *advice]
    if check.how == How.STUB_LEFT and not result.setback_in:
        return [*wrapped(check.reason, "strong"), *own_line(check.line, result.path)]
    if check.verdict is Verdict.NOT_ATTEMPTED and not result.setback_in:
        task = next(task for task in exercise.tasks if task.number == check.task)
        above = _next_task(check, task, exercise)
        first_step = list(_indented(f"A first step: {task.first_step}")) if hints else []
        if not check.trace:  # it reached a stub, whose location says enough
            location = list(own_line(check.line, result.path))[:1]
            return [*above, *location, *first_step]
        below = [Line(), *first_step, *_indented(if_already_written(check, result, exercise))] if hints else []
    else:
        explanation = explain(check, result, exercise, hints=hints)
        above = [*wrapped(explanation.setback, "strong"), *wrapped(explanation.calls, "bad")]
        above += wrapped(explanation.headline, "bad")
        above += [*wrapped(explanation.rule, "quiet"), *_note_on_earlier_task(result, check)]
        below = _below_the_trace(explanation, result.path, is_whole=room is None)
        if explanation.has_proof or (explanation.since and check.has_returned):
            check = replace(check, line=None)  # the line at which the call ended would only distract

    if room is None:
        return [*above, *story(check, result), *below]
    trace_room = room - len(above) - len(below)
    if result.diagnosis and result.diagnosis.is_proved:  # its source lines displace blank lines, not steps
        trace_room += sum(not line.text for line in (*story(check, result), *below))
    trace = _fitted_trace(check, result, trace_room)
    quoted = list(own_line(check.line, result.path))[1:]  # the mistake can be at its end
    lines = [line if line in quoted else _truncate(line) for line in (*above, *trace)] + below
    if len(lines) > room:
        lines = [line for line in lines if line.text]
    return lines


def _fitted_trace(check: CheckResult, result: Result, room: int) -> list[Line]:
    """Return a check's trace, dropping steps until it fits into `room` lines or can't be shortened any more."""
    lines = list(story(check, result))
    if check.schedule and len(lines) > room:
        check = folded(check)
    min_steps = OPENING_STEPS + 1 if check.deciding else FEWEST_STEPS
    check = replace(check, deciding=deciding_steps(check))
    for max_steps in range(max(len(check.trace), FEWEST_STEPS), min_steps - 1, -1):
        if len(lines) <= room:
            break
        lines = list(
            story(
                check,
                result,
                max_steps=max_steps,
                printed=PRINTED_LINES_IF_SHORTENED,
                keeps=FAULT_OR_NEW_OBJECT,
            )
        )
    return lines


def _truncate(line: Line) -> Line:
    """Truncate a report line to the screen's width, keeping its "<-- here" marker."""
    if len(line.text) <= WIDTH:
        return line
    end = f"...{HERE}" if line.text.endswith(HERE) else "..."
    return Line(line.text[: WIDTH - len(end)] + end, line.tone)


def _next_task(check: CheckResult, task: Task, exercise: Exercise) -> list[Line]:
    reason = check.reason.replace(f"{exercise.short}, task {task.number}: ", "")  # as a stub's message starts
    return [Line(f"Next: task {task.number}, {task.title}.", "strong"), *_indented(reason)]


def _note_on_earlier_task(result: Result, check: CheckResult) -> Iterator[Line]:
    """Yield a note that an earlier task fails too, if the report shows a check of a later task."""
    first = min((other.task for other in result.checks if other.verdict is Verdict.FAIL), default=check.task)
    if not result.diagnosis or first >= check.task:
        return
    why = "" if check.hides_its_script else f" This check from task {check.task} shows the cause most clearly."
    yield Line(f"(Task {first} fails too.{why})", "quiet")


def _below_the_trace(explanation: Explanation, path: str, *, is_whole: bool) -> list[Line]:
    lines = []
    for view in explanation.afterwards:
        lines += value_lines("  afterwards ", view)
    if advice := list(_advice(explanation, path, is_whole=is_whole)):
        lines += [Line(), *advice]
    return lines


def _advice(explanation: Explanation, path: str, *, is_whole: bool) -> Iterator[Line]:
    yield from wrapped(explanation.lead, "strong")
    if explanation.has_proof:
        yield from _undo_lines(explanation, path)
    for paragraph in explanation.details:
        yield from _indented(paragraph)
    for repair in explanation.repaired:
        yield from own_line(repair.line, path)
        if repair.repaired:
            yield Line(f"  repaired     {excerpt(repair.repaired, LONGEST_TEXT)}", "good")
    if explanation.suspicion:
        yield from _undo_lines(explanation, path)
    if explanation.since:
        yield from _edit_lines(explanation, is_whole=is_whole)
    yield from _indented(explanation.task_hint)
    if explanation.hints:  # `jobkit hint` goes on from here
        yield from _indented(hint_line(1, explanation.hints))
    elif explanation.debugging:
        yield Line(explanation.debugging)


def _undo_lines(explanation: Explanation, path: str) -> Iterator[Line]:
    yield from wrapped(explanation.suspicion, "strong")
    for undo in explanation.undos:
        for line in undo.lines:
            yield from own_line(line, path, label="your line" if undo.is_cause else "changed at")
        for text in undo.earlier:
            yield Line(f"  earlier      {clipped(text, LONGEST_TEXT)}", "good" if undo.is_cause else "quiet")


def _edit_lines(explanation: Explanation, *, is_whole: bool) -> Iterator[Line]:
    yield Line(explanation.since, "strong")
    for listed in explanation.edit.lists:
        max_lines = MOST_CHANGED_LINES if listed.are_present else MOST_REMOVED_LINES
        shown = listed.lines if is_whole else listed.lines[:max_lines]
        yield Line(f"  {listed.label}:")
        for line in shown:
            yield Line(f"{line.number if listed.are_present else '-':>6}  {excerpt(line.text, LONGEST_TEXT)}")
        if left_out := len(listed.lines) - len(shown):
            yield Line(f"   ...  {plural(left_out, 'more line')}, see --all", "quiet")
    yield Line(explanation.caveat)


def _indented(text: str) -> Iterator[Line]:
    return wrapped(text, indent="  ")
