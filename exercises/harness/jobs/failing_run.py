"""Turns the lines of a failing crash-test run into the rows of a report, and marks the step that did harm.

A `Line` is one step of a worker, as `jobqueue.testing` records it. `search.py` calls the three public functions
in order: choose the line to mark, cut the run, and format the rows.
"""

import re

from exercises.harness.jobs.world import Harm
from jobqueue.testing.story import COMPLETES, Line

# Widths in the report, in characters. The marked step is shorter, to leave room for its mark.
WIDEST_STEP = 98
WIDEST_MARKED_STEP = 87
WIDEST_OUTCOME = 44
MOST_LINES = 40
BEFORE_A_FAULT = 3  # how many steps are shown before the first fault


def until_it_repeats(lines: list[Line], marked: Line | None = None) -> list[Line]:
    """Cut a run's lines where later attempts only repeat a failure, or `MOST_LINES` past its last fault.

    The `marked` line always stays.
    """
    last_fault = max((index for index, line in enumerate(lines) if line.fault), default=0)
    end = last_fault + MOST_LINES
    texts = [line.words for line in lines]
    # "fails ..." and "takes ..." are how the crash test words the end and the start of an attempt.
    if texts[-1].startswith("fails"):
        first_such_failure = texts.index(texts[-1], last_fault)
        end = min(end, first_such_failure + 1)
    if marked is not None:
        end = max(end, _index_of(marked, lines) + 1)
    lines = lines[:end]
    # That the first worker takes the first job goes without saying, and a report has little room.
    if len(lines) > 1 and lines[0].words.startswith("takes"):
        return lines[1:]
    return lines


def line_to_mark(lines: list[Line], harm: Harm) -> Line:
    """Return the last step that matches the harm, preferably one that changed something.

    Without one, a step is missing: return the line at which the job ended without it.
    """
    suspects = harm.among or until_it_repeats(lines)
    matching = [line for line in suspects if harm.step and re.search(harm.step, f"{line.words} {line.outcome}")]
    changing = [line for line in matching if line.changed]
    completing = [line for line in harm.among if line.words == COMPLETES]
    candidates = changing or matching or completing or suspects
    return candidates[-1]


def _index_of(marked: Line, lines: list[Line]) -> int:
    """Find a line by identity: a loop can make equal ones."""
    return next(index for index, line in enumerate(lines) if line is marked)


def report_rows(lines: list[Line], marked: Line) -> tuple[list[str], int]:
    """Return the report's rows, and the marked row's index. A long start without faults becomes one row."""
    rows = [_row_text(line, WIDEST_MARKED_STEP if line is marked else WIDEST_STEP) for line in lines]
    here = _index_of(marked, lines)
    first_fault = next((index for index, line in enumerate(lines) if line.fault), 0)
    skipped = min(first_fault, here) - BEFORE_A_FAULT
    if skipped < BEFORE_A_FAULT:  # too few to be worth the row that replaces them
        return rows, here
    return [f"... {skipped} steps without a fault", *rows[skipped:]], here - skipped + 1


def _row_text(line: Line, width: int) -> str:
    """Format a line for the report, indented by worker. A long call is cut in the middle to keep its values."""
    indent = "" if line.worker == "A" else "    "
    worker = f"{indent}{line.worker}  "

    outcome = line.outcome
    if len(outcome) > WIDEST_OUTCOME:
        outcome = f"{outcome[: WIDEST_OUTCOME - 3]}..."

    words = line.words
    room = width - len(worker) - len(outcome) - 1
    if len(words) > room:
        tail = room // 3
        head = room - tail - len("...")
        words = f"{words[:head]}...{words[-tail:]}"
    return f"{worker}{words} {outcome}".rstrip()
