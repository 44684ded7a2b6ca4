"""Formats a failed check for the report: its steps, the step that failed, and the learner's source line."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import groupby, pairwise

from exercises.grader.judging.records import CheckResult, Result, SourceLine
from exercises.grader.lines import Line
from jobqueue.wording import plural

MANY = 3  # steps in a row that are alike become one line
PRINTED_LINES = 10
HERE = "   <-- here"
AGAIN = "  again      "
TIME_PASSES = "time passes"
# In a race's trace (races/two_column_trace.py): a row with a line of source, and the rule at a thread switch.
OWN_LINE = re.compile(r" +(\d+|\.\.\.)  \S")
RULE = "- - "
FAULT = re.compile(
    r"crashes before|freezes;|raises; no effect|the reply is lost|the power (fails|will fail)|is restarted"
)
"""Matches a step that injects a fault. A shortened trace keeps it, since later steps depend on it."""
MOST_FAULTS = 2  # how many such steps a shortened trace keeps

Row = tuple[str, bool]  # its text, and whether the promise is broken there


def story(
    check: CheckResult,
    result: Result,
    where: str = HERE,
    most: int | None = None,
    printed: int = PRINTED_LINES,
) -> Iterator[Line]:
    """Yield the report lines of a failed check: its steps, expected and actual result, source line and output.

    `most` limits the number of steps and `printed` the lines of output. `where` marks the failing step.
    """
    if check.trace:
        yield Line()
        yield from _step_lines(check, where, most)
    if check.expected:
        yield Line()
        yield Line(f"  expected   {check.expected}")
        yield Line(f"  got        {check.got}")
    yield from own_line(check.line, result.path)
    if check.schedule:
        short = result.exercise.partition("_")[0]
        yield Line(f"{AGAIN}jobkit check {short} --replay {check.name}/{check.schedule}")
    if check.printed.strip():
        yield Line("  printed")
        yield from (Line(f"    {text}", "quiet") for text in check.printed.strip().splitlines()[:printed])


def _step_lines(check: CheckResult, where: str, most: int | None) -> Iterator[Line]:
    """Yield a line for each step of a trace, or for at most `most` of them."""
    last = len(check.trace) - 1
    broken = last if check.here is None else min(check.here, last)
    # Leave out "time passes": the next step shows the new time anyway.
    steps = [
        (step, place == broken)
        for place, step in enumerate(check.trace)
        if place == broken or not step.endswith(TIME_PASSES)
    ]
    if not check.schedule:
        steps = list(_alike_in_one(steps))

    here = [is_broken for _, is_broken in steps].index(True)
    faults = [place for place, (step, _) in enumerate(steps[:here]) if FAULT.search(step)]
    opening_steps = 0 if check.schedule else 2  # in a race test, the setup steps matter least
    for place in _shown_steps(len(steps), here, most, opening_steps, faults[-MOST_FAULTS:]):
        if isinstance(place, str):
            yield Line(f"  {place}", "quiet")
            continue
        step, is_broken = steps[place]
        if is_broken and where:
            yield Line(f"  {step}{where}", "strong")
        else:
            yield Line(f"  {step}")


def _alike_in_one(steps: list[Row]) -> Iterator[Row]:
    """Collapse each run of `MANY` or more steps that differ only in their result into one line.

    >>> list(_alike_in_one([("poll -> J1", False), ("poll -> J2", False), ("poll -> J3", False)]))
    [('poll, 3 times -> J1 ... J3', False)]
    """
    for (words, is_broken), run in groupby(steps, lambda step: (step[0].partition(" -> ")[0], step[1])):
        same = [step for step, _ in run]
        if len(same) < MANY:
            yield from ((step, is_broken) for step in same)
        else:
            first, last = (step.removeprefix(f"{words} -> ") for step in (same[0], same[-1]))
            yield f"{words}, {len(same)} times -> {first}{'' if first == last else f' ... {last}'}", is_broken


def _shown_steps(
    steps: int, broken: int, most: int | None, first: int = 2, kept: Sequence[int] = ()
) -> list[int | str]:
    """Return the indexes of the steps to show, with a "... more steps" note in place of each gap.

    The first steps set the scene, and the last ones before the broken step lead to it.

    >>> _shown_steps(4, 3, None)
    [0, 1, 2, 3]
    >>> _shown_steps(9, 8, 5)
    [0, 1, '... 4 more steps, see --all', 6, 7, 8]
    >>> _shown_steps(9, 4, 5)
    [0, 1, 2, 3, 4, '... 4 more steps, see --all']
    >>> _shown_steps(12, 11, 5, kept=[4])
    [0, '... 3 more steps, see --all', 4, '... 5 more steps, see --all', 10, 11]
    """
    if most is None or steps <= most:
        return list(range(steps))
    # Show the opening steps below `before`, and the window from `since` to `until` with the broken step in it.
    before = min(first, broken)
    until = min(steps, max(broken + 1, most))
    since = max(before, until - (most - before))
    places = [*range(before), *range(since, until)]
    if any(place not in places for place in kept):
        # Each kept step takes the place of another, and so does the gap behind it.
        room = max(1, most - 2 * len(kept) - min(before, 1))
        places = sorted({*range(min(before, 1)), *kept, *range(max(0, broken + 1 - room), broken + 1)})
    # The added -1 and `steps` reveal a gap at either end. `steps` is no index, so it's cut off again.
    shown: list[int | str] = []
    for last, place in pairwise([-1, *places, steps]):
        if place - last > 1:
            shown.append(f"... {plural(place - last - 1, 'more step')}, see --all")
        shown.append(place)
    return shown[:-1]


def own_line(line: SourceLine | None, path: str) -> Iterator[Line]:
    """Yield two report lines: the location of a line in the learner's file, and its text. Nothing for None."""
    if line is not None:
        inside = f", in {line.function}" if line.function not in {"", "<module>"} else ""
        yield Line(f"  your line  {path}:{line.number}{inside}")
        yield Line(f"               {line.text}", "quiet")


def folded(check: CheckResult) -> CheckResult:
    """Return a copy of a failed race check with a shorter trace that ends at the failing row.

    Of the learner's source lines, it keeps the last before a thread switch and the first after it.
    """
    here = len(check.trace) - 1 if check.here is None else check.here
    kept = list(_folded([(text, place == here) for place, text in enumerate(check.trace) if place <= here]))
    return replace(check, trace=tuple(text for text, _ in kept), here=len(kept) - 1)


def _folded(rows: list[Row]) -> Iterator[Row]:
    """Yield the rows, keeping of each run of source lines only the one next to a thread switch or a result."""
    runs = [list(run) for _, run in groupby(rows, _is_source_line)]
    for place, run in enumerate(runs):
        if not _is_source_line(run[0]) or place == len(runs) - 1:
            yield from run
            continue
        text_after, _ = runs[place + 1][0]
        text_before, _ = runs[place - 1][-1] if place else ("", False)
        if text_after.startswith(RULE):
            yield run[-1]
        elif text_before.strip().startswith(("->", RULE)):
            yield run[0]


def _is_source_line(row: Row) -> bool:
    text, _ = row
    return OWN_LINE.match(text) is not None
