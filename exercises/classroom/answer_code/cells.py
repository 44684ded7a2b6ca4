"""Reads a notebook's cells, with their text and any record of when they were run.

answer_cells.py looks for answers in these cells, and cell_choice.py uses the order of their runs.
Source: the notebook format 4.5; nbgrader's cell metadata; the times that JupyterLab and nbclient can record.
"""

import json
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, Literal

from exercises.grader import ExerciseError

EXERCISE_LINE = re.compile(r"(?m)^[ \t]*%%exercise\b(?P<arguments>.*)$")
DEFINITION = re.compile(r"(?m)^[ \t]*(?:class|def) +(\w+)")
NOT_PYTHON = re.compile(r"\s*%%(script|bash|sh|markdown|html|latex|javascript|js)\b")
# An indented method or its decorator, after any blank lines and comments: the rest of a class that was split.
STARTS_WITH_METHOD = re.compile(r"(?:[ \t]*(?:#.*)?\n)*[ \t]+(?:def \w+\( *self\b|@(?!dataclass))")


class BadNotebookError(ExerciseError):
    """A notebook that was handed in can't be read, or holds no answer."""


CellKind = Literal["code", "markdown", "raw"]


@dataclass(frozen=True, slots=True)
class Cell:
    """One cell of a notebook.

    Args:
        number: Its position, from 1. Text cells count too.
        text: Its source, as it was typed.
        kind: "code", "markdown" or "raw".
        grade_id: Its name in nbgrader's metadata, if it has one.
        count: Its execution count; None if it wasn't run, or the outputs were cleared.
        ran_at: When it was last run, in milliseconds since the epoch; None if the file doesn't record that.
    """

    number: int
    text: str
    kind: CellKind = "code"
    grade_id: str = ""
    count: int | None = None
    ran_at: int | None = None

    @property
    def is_code(self) -> bool:
        """Whether this is a code cell."""
        return self.kind == "code"


def parse_cells(content: bytes) -> list[Cell]:
    """Return all cells of a notebook file.

    Raises:
        BadNotebookError: The file isn't a notebook.
    """
    try:
        return [_read_cell(number, saved) for number, saved in enumerate(json.loads(content)["cells"], 1)]
    except (ValueError, KeyError, TypeError, AttributeError, RecursionError):
        raise BadNotebookError("The file can't be read as a notebook.") from None


def _read_cell(number: int, saved: dict[str, Any]) -> Cell:
    if saved["cell_type"] != "code":
        return Cell(number, "".join(saved.get("source", "")), kind=saved["cell_type"])
    count = saved.get("execution_count")
    return Cell(
        number,
        "".join(saved["source"]).replace("\r\n", "\n"),
        grade_id=saved.get("metadata", {}).get("nbgrader", {}).get("grade_id", ""),
        count=count if isinstance(count, int) else None,
        ran_at=next(_read_run_timestamps(saved), None),
    )


def _read_run_timestamps(saved: dict[str, Any]) -> Iterator[int]:
    """Yield each recorded time of a cell's run, in milliseconds since the epoch.

    The times that `%%exercise` saved in its output come first, and then the time that Jupyter recorded.
    """
    for output in saved.get("outputs") or ():
        with suppress(KeyError, TypeError, ValueError, OverflowError):
            yield int(output["metadata"]["jobkit"]["ran_at"])
    with suppress(KeyError, TypeError, ValueError, OverflowError):
        started = datetime.fromisoformat(saved["metadata"]["execution"]["iopub.execute_input"])
        yield int(started.timestamp() * 1_000)


def read_notebook_code(content: bytes) -> str:
    """Return all code cells of a notebook file as one text, as they were typed.

    Raises:
        BadNotebookError: The file isn't a notebook.
    """
    return "\n".join(cell.text for cell in parse_cells(content) if cell.is_code)


def describe_misplaced_code(cells: Sequence[Cell], names: Collection[str]) -> str:
    """Return a message if a Markdown or raw cell defines one of these names, or else "".

    One key press in Jupyter turns a code cell into Markdown, and the answer is then only text.

    >>> describe_misplaced_code([Cell(1, "class Room: ...", kind="markdown")], ["Room"])
    'Room is in cell 1, which is a Markdown cell and not code'
    """
    for cell in cells:
        found = [name for name in DEFINITION.findall(cell.text) if name in names]
        if found and not cell.is_code:
            kind = "Markdown" if cell.kind == "markdown" else "raw"
            return f"{found[0]} is in cell {cell.number}, which is a {kind} cell and not code"
    return ""


def list_python_cells(cells: Sequence[Cell]) -> list[Cell]:
    """Return the cells that hold Python code.

    A cell that starts with an indented method is joined to the cell above it.
    """
    joined: list[Cell] = []
    for cell in cells:
        if not cell.is_code or not cell.text.strip() or NOT_PYTHON.match(cell.text):
            continue
        if joined and STARTS_WITH_METHOD.match(cell.text):
            joined[-1] = replace(joined[-1], text=f"{joined[-1].text}\n{cell.text}")
        else:
            joined.append(cell)
    return joined


def find_last_run_cell(cells: Sequence[Cell], notebook: Sequence[Cell]) -> Cell | None:
    """Return the cell among `cells` that was run last, or None if the notebook doesn't show that.

    Recorded times decide, or else the execution counts. Those start again at 1 in a new kernel, so they prove
    nothing if any two cells of the notebook have the same count.
    """
    counts = {cell: cell.count for cell in cells if cell.count is not None}
    times = {cell: cell.ran_at for cell in counts if cell.ran_at}
    if len(times) == len(counts):
        return _find_highest_numbered_cell(times)

    all_counts = [cell.count for cell in notebook if cell.count is not None]
    if len(set(all_counts)) == len(all_counts):
        return _find_highest_numbered_cell(counts)
    return None


def _find_highest_numbered_cell(numbers: Mapping[Cell, int]) -> Cell | None:
    """Return the cell with the highest number, or None if there is a tie or no cell."""
    highest = max(numbers.values(), default=None)
    cells = [cell for cell, number in numbers.items() if number == highest]
    return cells[0] if len(cells) == 1 else None
