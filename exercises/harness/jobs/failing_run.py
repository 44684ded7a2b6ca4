"""Turns the lines of a failing crash-test run into the rows of a report, and marks the step that did harm.

A `Line` is one step of a worker, as `jobqueue.testing` records it. `search.py` calls the functions
in this order: choose the line to mark, cut the run, and format the rows.
"""

import re
from collections.abc import Iterator

from exercises.grader.judging.acts import attach_step_fields
from exercises.harness.jobs.run_log import act_of_line
from exercises.harness.jobs.world import Harm
from jobqueue.testing.story import CHECKPOINT, COMPLETES, FAILS, TAKES, Line
from jobqueue.wording import truncate

# Widths in the report, in characters. The marked step is shorter, to leave room for its mark.
MAX_STEP_CHARS = 98
MAX_MARKED_STEP_CHARS = 87
MAX_OUTCOME_CHARS = 44
MAX_LINES_AFTER_FAULT = 40
STEPS_BEFORE_FAULT = 3  # how many steps are shown before the first fault
CONTEXT_STEPS = 2  # shown at an attempt's start or before its fault: enough for a read and a write
MAX_CLUES = 3


def until_it_repeats(lines: list[Line], marked: Line | None = None) -> list[Line]:
    """Return a run's lines without the later attempts that only repeat a failure.

    The result also ends at most `MAX_LINES_AFTER_FAULT` lines past the last fault. The `marked` line always
    stays.
    """
    last_fault = max((index for index, line in enumerate(lines) if line.fault), default=0)
    end = last_fault + MAX_LINES_AFTER_FAULT
    texts = [line.words for line in lines]
    if texts[-1].startswith(FAILS):
        first_such_failure = texts.index(texts[-1], last_fault)
        end = min(end, first_such_failure + 1)
    if marked is not None:
        end = max(end, _find_line_index(marked, lines) + 1)
    lines = lines[:end]
    # That the first worker takes the first job goes without saying, and a report has little room.
    if len(lines) > 1 and lines[0].words.startswith(TAKES):
        return lines[1:]
    return lines


def line_to_mark(lines: list[Line], harm: Harm) -> Line:
    """Return the line of a failing run that the report marks as the cause.

    That is the last step that matches `harm.step`, preferably one that changed something. If none matches, a
    step is missing, so return the line at which the job ended without it.
    """
    suspects = harm.among or until_it_repeats(lines)
    matching = [line for line in suspects if _line_matches_pattern(harm.step, line)]
    changing = [line for line in matching if line.changed]
    completing = [line for line in harm.among if line.words == COMPLETES]
    candidates = changing or matching or completing or suspects
    return candidates[-1]


def _find_line_index(marked: Line, lines: list[Line]) -> int:
    """Return the index of `marked`, comparing by identity because a loop can produce equal lines."""
    return next(index for index, line in enumerate(lines) if line is marked)


def report_rows(lines: list[Line], marked: Line, harm: Harm) -> tuple[list[str], int, list[int]]:
    """Return the report's rows, the marked row's index, and the indexes of the rows that explain it.

    If many steps precede the first fault, the early ones are collapsed into one row. Teachers have recorded
    that row's text in verdicts.toml.
    """
    rows = [
        _format_report_row(line, MAX_MARKED_STEP_CHARS if line is marked else MAX_STEP_CHARS) for line in lines
    ]
    here = _find_line_index(marked, lines)
    deciding = sorted({_find_line_index(line, lines) for line in deciding_lines(lines, marked, harm)})
    first_fault = next((index for index, line in enumerate(lines) if line.fault), 0)
    skipped = min(first_fault, here) - STEPS_BEFORE_FAULT
    if skipped < STEPS_BEFORE_FAULT:  # too few to be worth the row that replaces them
        return rows, here, deciding
    shift = skipped - 1
    rows = [f"... {skipped} steps without a fault", *rows[skipped:]]
    return rows, here - shift, [index - shift for index in deciding if index >= skipped]


def deciding_lines(lines: list[Line], marked: Line, harm: Harm) -> Iterator[Line]:
    """Yield the lines of a failing run that a reader needs to understand the failure."""
    for index, line in enumerate(lines):
        if line.fault:
            yield line
            # What the attempt had just done, and what it leaves to the retry.
            earlier = [step for step in lines[:index] if step.name and step.is_same_attempt(line)]
            yield from earlier[-CONTEXT_STEPS:]
            yield from [step for step in earlier if step.name == CHECKPOINT][-1:]

    steps = [line for line in lines[: _find_line_index(marked, lines)] if line.name]
    # Which job the harmful attempt has taken, where it has started, and what it has found there.
    yield next(line for line in lines if line.is_same_attempt(marked))
    yield from [step for step in steps if step.is_same_attempt(marked)][:CONTEXT_STEPS]
    clues = [step for step in steps if _line_matches_pattern(harm.clue, step)]
    changes_by_others = [step for step in steps if step.changed and not step.is_same_attempt(marked)]
    yield from clues[-MAX_CLUES:] or changes_by_others[-1:]


def _line_matches_pattern(pattern: str, line: Line) -> bool:
    return bool(pattern and re.search(pattern, f"{line.words} {line.outcome}"))


def _format_report_row(line: Line, width: int) -> str:
    """Format a line for the report, indented by worker.

    A long call is shortened in the middle, so that its values stay visible.
    """
    indent = "" if line.worker == "A" else "    "
    worker = f"{indent}{line.worker}  "
    outcome = truncate(line.outcome, MAX_OUTCOME_CHARS, "...")

    words = line.words
    room = width - len(worker) - len(outcome) - 1
    if len(words) > room:
        tail = room // 3
        head = room - tail - len("...")
        words = f"{words[:head]}...{words[-tail:]}"
    return attach_step_fields(f"{worker}{words} {outcome}".rstrip(), act_of_line(line, words, outcome))
