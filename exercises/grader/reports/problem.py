"""Formats the middle of a report: the one problem that the learner should work on next.

For a failed check, that is a headline, the trace, and the diagnosis with a first hint. For a task that isn't
begun, it's what to write and how to start. `report.py` says how many lines there is room for.
"""

from collections.abc import Iterator
from dataclasses import replace
from textwrap import shorten

from exercises.grader.judging.catalogue import Exercise, Task
from exercises.grader.judging.records import CheckResult, Diagnosis, Result, Verdict
from exercises.grader.judging.stubs import LEFTOVER
from exercises.grader.lines import WIDTH, Line, wrapped
from exercises.grader.reports.hints import advice_on, hint_line
from exercises.grader.reports.trace import HERE, folded, own_line, story

FEWEST_STEPS = 5  # a trace is never shortened below this
PRINTED_LINES_IF_SHORTENED = 2
LONGEST_VALUE = 160  # characters, in a headline


def problem_lines(result: Result, exercise: Exercise, room: int | None, *, hints: bool) -> list[Line]:
    """Return the lines about the first problem, at most `room` of them; with None, however many it takes."""
    check = result.reported_check
    if check is None:
        return [Line("There is nothing to check here.")]

    if LEFTOVER in check.reason:
        return [*wrapped(check.reason, "strong"), *own_line(check.line, result.path)]
    if check.verdict is Verdict.NOT_ATTEMPTED:
        task = next(task for task in exercise.tasks if task.number == check.task)
        above = _next_task(check, task, exercise)
        first_step = list(_indented(f"A first step: {task.first_step}")) if hints else []
        if not check.trace:  # it reached a stub, whose location says enough
            location = list(own_line(check.line, result.path))[:1]
            return [*above, *location, *first_step]
        below = [Line(), *first_step] if hints else []
    else:
        above = [*_what_went_wrong(check, result.diagnosis, exercise), *_note_on_earlier_task(result, check)]
        below = []
        if hints and not result.diagnosis and (advice := advice_on(check.reason or check.got)):
            below = [Line(), *wrapped(advice, "strong")]
        elif hints and _breaks_its_promise(check):
            below = [Line(), *_diagnosis(result.diagnosis, check)]

    if room is None:
        return [*above, *story(check, result), *below]
    trace = _fitted_trace(check, result, room - len(above) - len(below))
    return [_truncate(line) for line in [*above, *trace, *below][:room]]


def headline(check: CheckResult) -> Iterator[Line]:
    """Yield the first lines about a check that didn't pass: its obvious cause, its promise or its reason."""
    if check.cause:
        return wrapped(check.cause, "bad")
    return wrapped(check.promise if _breaks_its_promise(check) else check.reason, "bad")


def _what_went_wrong(check: CheckResult, diagnosis: Diagnosis | None, exercise: Exercise) -> Iterator[Line]:
    """Yield a report's headline. `headline` itself can't change: teachers have recorded it in verdicts.toml.

    A script can fail on something simpler than its promise. So the promise leads only if this is the check
    that was chosen to show the diagnosed mistake.
    """
    mistake = exercise.mistake(diagnosis.misconception) if diagnosis and not diagnosis.rivals else None
    shows_the_mistake = mistake is not None and bool(mistake.forms) and mistake.killed_by == check.name
    is_plain_script = bool(check.expected) and not check.schedule and exercise.kind == "code"
    if shows_the_mistake or check.cause or not is_plain_script:
        yield from headline(replace(check, promise=broken_promise(check, exercise)))
        return
    expected, got = (shorten(text, LONGEST_VALUE, placeholder=" ...") for text in (check.expected, check.got))
    yield from wrapped(f"Expected: {expected}. Got: {got.removesuffix('.')}.", "bad")
    yield from wrapped(f"In the check: {check.promise}", "quiet")


def broken_promise(check: CheckResult, exercise: Exercise) -> str:
    """Return a failed check's promise. "One of your tests fails on ..." alone would read as a finding."""
    return f"Not true yet: {check.promise}" if exercise.kind == "tests" else check.promise


def _breaks_its_promise(check: CheckResult) -> bool:
    """Return whether a check failed with a trace or an expected value, unlike a file that can't load."""
    return check.verdict is Verdict.FAIL and bool(check.trace or check.expected)


def _fitted_trace(check: CheckResult, result: Result, room: int) -> list[Line]:
    """Return a check's trace, with fewer and fewer steps until it fits or can't be shortened any more."""
    lines = list(story(check, result))
    if check.schedule and len(lines) > room:
        check = folded(check)
    for most in range(len(check.trace), FEWEST_STEPS - 1, -1):
        if len(lines) <= room:
            break
        lines = list(story(check, result, most=most, printed=PRINTED_LINES_IF_SHORTENED))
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
    why = "" if check.hides_its_script else f" This check of task {check.task} shows the mistake best."
    yield Line(f"(Task {first} fails too.{why})", "quiet")


def _diagnosis(diagnosis: Diagnosis | None, check: CheckResult) -> Iterator[Line]:
    if diagnosis is None and check.cause:
        yield from wrapped(
            f"Start with that line of your code. What the check wants: {check.promise}", "strong"
        )
    elif diagnosis is None:
        yield Line("This matches no single known mistake. What the check is about:", "strong")
        yield from _indented(check.about)
    elif diagnosis.rivals:
        yield Line("It's one of these mistakes. Your code so far doesn't show which one:", "strong")
        for mistake in (f"{diagnosis.title}. {diagnosis.sentence}", *diagnosis.rivals):
            yield from _indented(f"- {mistake}")
    else:
        # A title describes the wrong behaviour. Without "in your code", it could be taken for a rule.
        label = "The mistake" if diagnosis.exact else "Probable mistake"
        yield from wrapped(f"{label} in your code: {diagnosis.title}.", "strong")
        yield from _indented(diagnosis.sentence)
        if diagnosis.against:
            names = ", ".join(name.replace("_", " ") for name in diagnosis.against)
            yield from _indented(f"But this mistake would also break checks that pass here: {names}.")
        yield from _indented(hint_line(1, diagnosis.hints))


def _indented(text: str) -> Iterator[Line]:
    return wrapped(text, indent="  ")
