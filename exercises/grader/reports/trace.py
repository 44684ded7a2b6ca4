"""Formats a failed check's steps and the learner's source line for the report.

     0.0 s  A polls -> J1
    ... 4 more steps, see --all
    10.0 s  A completes J1 -> accepted   <-- here

    expected   StaleTokenError
    got        no error; the call succeeded

In a `CheckResult`, `trace` has the rows, and `here` is the index of the failing one, or None for the last. Only
a race test has a `schedule`, which is the id of its thread switches. A `Line`'s second argument is its tone.
"""

import textwrap
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import groupby
from typing import NamedTuple

from exercises.grader import shorten_exercise_id
from exercises.grader.judging.acts import ActKind
from exercises.grader.judging.catalogue import format_exercises_option
from exercises.grader.judging.records import (
    JOB_ID,
    NEW_OBJECT,
    TIME_PASSES,
    CheckResult,
    Result,
    RowKind,
    SourceLine,
)
from exercises.grader.judging.shown_lines import MAX_QUOTED_CODE_CHARS
from exercises.grader.lines import WIDTH, Line, wrap_lines
from jobqueue.installation import jobkit
from jobqueue.wording import plural, truncate

FAILURE_MARKER = "   <-- here"
REPLAY_LABEL = "  again      "
VALUE_LINES = 3  # an expected or actual value is wrapped if it fits into this many
MIN_REPEATS = 3  # this many equal calls in a row become one line
OPENING_STEPS = 2  # a shortened trace keeps them, since they show the starting state
MAX_FAULT_STEPS = 2  # it also keeps the last steps that inject a fault, since later steps depend on them
STEPS_OF_A_JOB = 3  # and the latest calls for each job that the failure names
MAX_JOBS = 2
READING_METHODS = {"view", "dead_letters", "history", "notes", "counts", "waiting", "balance"}


class TraceStep(NamedTuple):
    """One row of a trace."""

    text: str
    is_failing: bool = False
    is_deciding: bool = False
    is_fault: bool = False


def format_failed_check(
    check: CheckResult,
    result: Result,
    where: str = FAILURE_MARKER,
    max_steps: int | None = None,
    printed: int | None = None,
    *,
    keeps_new_objects: bool = False,
) -> Iterator[Line]:
    """Yield the report lines for a failed check's steps, expected and actual result, source line and output.

    `max_steps` limits the number of steps and `printed` the lines of output. `where` marks the failing step.
    A shortened trace still has the check's `deciding` steps, and its last faults. With `keeps_new_objects`, the
    creation of an object counts as a fault.
    """
    if check.trace:
        yield Line()
        yield from _format_steps(check, where, max_steps, keeps_new_objects=keeps_new_objects)
    if check.expected:
        yield Line()
        yield from format_labeled_value("  expected   ", check.expected)
        yield from format_labeled_value("  got        ", check.got)
    if check.expected and not check.schedule:
        yield from wrap_lines(check.note, indent="  ")
    yield from format_source_line(check.line, result.path, label=check.line_label)
    if check.schedule:
        argument = shorten_exercise_id(result.exercise) + format_exercises_option(result.exercise)
        yield Line(f"{REPLAY_LABEL}{jobkit()} check {argument} --replay {check.name}/{check.schedule}")
    yield from format_printed_output(check, printed)


def format_printed_output(check: CheckResult, max_lines: int | None) -> Iterator[Line]:
    """Yield the first lines of what the answer printed in a check, if it printed anything."""
    texts = check.printed.strip().splitlines()
    shown = texts[:max_lines]
    if texts:
        yield Line("  printed" if shown == texts else f"  printed {len(texts)} lines, see --all; the first:")
    for text in shown:
        yield Line(f"    {text}", "quiet")


def format_labeled_value(label: str, value: str) -> list[Line]:
    """Return a label and a value as report lines.

    A long value is wrapped, so that a report doesn't cut off an error's message.
    """
    line = Line(label + value)
    texts = textwrap.wrap(line.text, WIDTH, subsequent_indent=" " * len(label), break_on_hyphens=False)
    return [Line(text) for text in texts] if 1 < len(texts) <= VALUE_LINES else [line]


def _format_steps(
    check: CheckResult, marker: str, max_steps: int | None, *, keeps_new_objects: bool
) -> Iterator[Line]:
    """Yield a report line for each step of a trace.

    If `max_steps` is given, show about that many steps, with a note wherever steps are left out.
    """
    # The step after "time passes" shows the new time anyway.
    steps = [
        step for step in _build_trace_steps(check) if step.is_failing or not step.text.endswith(TIME_PASSES)
    ]
    is_race = bool(check.schedule)
    if not is_race:
        steps = list(_collapse_repeats(steps))

    shown = set(range(len(steps)))
    if max_steps is not None and len(steps) > max_steps:
        failing = next(index for index, step in enumerate(steps) if step.is_failing)
        kept = [
            index
            for index, step in enumerate(steps[:failing])
            if step.is_fault or (keeps_new_objects and step.text.startswith(NEW_OBJECT))
        ]
        opening = 0 if is_race else OPENING_STEPS  # in a race test, the setup steps matter least
        shown = _choose_step_indexes_to_show(len(steps), failing, max_steps, opening, kept[-MAX_FAULT_STEPS:])
    if check.deciding:
        shown |= {index for index, step in enumerate(steps) if step.is_deciding}
        # The note on a gap of one step would take as much room as the step.
        shown |= {index + 1 for index in shown if index + 2 in shown}

    for is_shown, indexes in groupby(range(len(steps)), key=lambda index: index in shown):
        run = [steps[index] for index in indexes]
        if not is_shown:
            yield Line(f"  ... {plural(len(run), 'more step')}, see --all", "quiet")
            continue
        for step in run:
            if step.is_failing and marker:
                yield Line(f"  {step.text}{marker}", "strong")
            else:
                yield Line(f"  {step.text}")


def find_most_relevant_steps(check: CheckResult) -> tuple[int, ...]:
    """Return the indexes of the trace steps that matter most for understanding a failure.

    A job's crash test names them. In a race, they're the thread switches. In a script, they're the latest
    calls for the jobs that the failure names.
    """
    if check.deciding or not check.trace:
        return check.deciding
    if check.schedule:
        return tuple(_find_switch_and_call_rows(check))

    steps = _build_trace_steps(check)
    failing = next(index for index, step in enumerate(steps) if step.is_failing)
    changes = [index for index, act in enumerate(check.acts[:failing]) if act.method != "view"]
    job_ids = JOB_ID.findall(f"{steps[failing].text} {check.expected}")
    deciding = []
    for job_id in list(dict.fromkeys(job_ids))[:MAX_JOBS]:
        calls = [index for index in changes if job_id in JOB_ID.findall(steps[index].text)]
        deciding += calls[-STEPS_OF_A_JOB:]
    return tuple(deciding)


def _find_switch_and_call_rows(check: CheckResult) -> Iterator[int]:
    latest_call = 0
    for index, row in enumerate(check.rows):
        if row.kind is RowKind.CALL:
            latest_call = index
        elif row.kind is RowKind.SWITCH:
            yield latest_call
            yield index


def _build_trace_steps(check: CheckResult) -> list[TraceStep]:
    last = len(check.trace) - 1
    failing = last if check.here is None else min(check.here, last)
    return [
        TraceStep(text, index == failing, index in check.deciding, is_fault=act.kind == ActKind.FAULT)
        for index, (text, act) in enumerate(zip(check.trace, check.acts, strict=True))
    ]


def _collapse_repeats(steps: Sequence[TraceStep]) -> Iterator[TraceStep]:
    """Merge consecutive steps that differ only in their result, except for the failing step.

    >>> [step.text for step in _collapse_repeats([TraceStep(f"poll -> J{number}") for number in (1, 2, 3)])]
    ['poll, 3 times -> J1 ... J3']
    """

    def strip_result(step: TraceStep) -> TraceStep:
        return TraceStep(step.text.partition(" -> ")[0], step.is_failing)

    for call, group in groupby(steps, key=strip_result):
        repeats = list(group)
        if len(repeats) < MIN_REPEATS:
            yield from repeats
            continue
        first = repeats[0].text.removeprefix(f"{call.text} -> ")
        last = repeats[-1].text.removeprefix(f"{call.text} -> ")
        results = first if first == last else f"{first} ... {last}"
        is_deciding = any(step.is_deciding for step in repeats)
        text = f"{call.text}, {len(repeats)} times -> {results}"
        yield repeats[0]._replace(text=text, is_deciding=is_deciding)


def _choose_step_indexes_to_show(
    count: int, failing: int, max_steps: int, opening: int, required: Sequence[int] = ()
) -> set[int]:
    """Return the indexes of the first `opening` steps and of the steps that lead up to the failing step.

    There are `count` steps, and about `max_steps` lines for them. The steps in `required` are always shown.

    >>> sorted(_choose_step_indexes_to_show(9, failing=8, max_steps=5, opening=2))
    [0, 1, 6, 7, 8]
    >>> sorted(_choose_step_indexes_to_show(9, failing=3, max_steps=5, opening=2))
    [0, 1, 2, 3, 4]
    >>> sorted(_choose_step_indexes_to_show(12, failing=11, max_steps=5, opening=2, required=[4]))
    [0, 4, 10, 11]
    """
    opening = min(opening, failing)
    end = min(count, max(failing + 1, max_steps))  # past the failing step only if there is room to spare
    start = max(opening, end - (max_steps - opening))
    chosen = {*range(opening), *range(start, end)}
    if chosen.issuperset(required):
        return chosen

    # Make room. Each required step costs two lines: its own, and the note for the gap behind it.
    opening = min(opening, 1)
    room = max(1, max_steps - opening - 2 * len(required))
    start = max(0, failing + 1 - room)
    return {*range(opening), *required, *range(start, failing + 1)}


def format_source_line(line: SourceLine | None, path: str, *, label: str = "your line") -> Iterator[Line]:
    """Yield two report lines with the location and the text of a line in the learner's file.

    Yield nothing if `line` is None.
    """
    if line is not None:
        inside = f", in {line.function}" if line.function not in {"", "<module>"} else ""
        aligned = label.removesuffix(" at").ljust(len("expected  ")) + (" at" if label.endswith(" at") else "")
        yield Line(f"  {aligned} {path}:{line.number}{inside}")
        yield Line(f"               {truncate(line.text, MAX_QUOTED_CODE_CHARS, ' ...')}", "quiet")


def shorten_race_trace(check: CheckResult) -> CheckResult:
    """Return a copy of a failed race check with a shorter trace that ends at the failing row.

    Of consecutive source lines, it keeps the last if a thread switch follows them, or else the first if they
    follow a switch or a result. Those at the trace's end all stay. For example:

        A polls                                    kept
          11  with self._lock:
          12  job = self._first_pending()          kept
        - - A is interrupted before line 13 - -    kept
    """
    if not check.rows:
        return check
    rows = check.rows if check.here is None else check.rows[: check.here + 1]
    runs = [list(run) for _, run in groupby(range(len(rows)), key=lambda index: rows[index].is_source)]

    kept: list[int] = []
    for run in runs:
        first, last = run[0], run[-1]
        if not rows[first].is_source or run is runs[-1]:
            kept += run
        elif rows[last + 1].kind is RowKind.SWITCH:
            kept.append(last)
        elif rows[first - 1].kind in {RowKind.RESULT, RowKind.SWITCH}:
            kept.append(first)
    trace = tuple(check.trace[index] for index in kept)
    return replace(check, trace=trace, rows=tuple(rows[index] for index in kept), here=len(kept) - 1)
