"""Writes an exercise as an nbgrader notebook, with the task, an answer cell and a locked grading cell.

nbgrader takes the number that a test cell shows as the points earned, so partial points count there too.
Writing the notebook needs neither Jupyter nor nbgrader.
Source: the notebook format 4.5, and nbgrader's cell metadata, schema version 3.

The answer cell begins with the exercise's starter code, in which a *stub* is a `raise NotImplementedError`.
"""

import json
import re
from pathlib import Path
from typing import Any

from exercises.cell_starter import for_a_cell
from exercises.classroom.answer_code.cells import CellKind
from exercises.grader import ExerciseError
from exercises.grader.judging.catalogue import Exercise

STUB_LINE = re.compile(r"^([ \t]*)raise NotImplementedError\(.*\)$", re.MULTILINE)
INSTRUCTIONS = """\
Write all of your code in the next cell, including the imports, and run that cell. Then run the last cell, which
checks your code in a new process. jobkit must be installed where this notebook's kernel runs. You can add cells
to try things out, but they aren't graded. Wherever a task says `jobkit check`, run the last cell instead."""

TEST_CELL = """\
try:
    from exercises.grader.classroom.notebook import points
except ImportError:
    raise SystemError("Not graded: jobkit isn't installed where this kernel runs. Install it there.") from None

points("{short}")"""


def build_notebook(exercise: Exercise, *, source: bool = False) -> dict[str, Any]:
    """Return an exercise's nbgrader notebook, as a dictionary to save as JSON.

    By default, it's the version that learners get. With `source=True`, it's the input for `nbgrader
    generate_assignment`, with BEGIN and END SOLUTION comments around each stub.
    """
    starter = for_a_cell(exercise.text("starter.py"), "the last cell").rstrip("\n")
    cells = [
        _build_cell("task", exercise.text("task.md").rstrip("\n"), "markdown", locked=True),
        _build_cell("how", INSTRUCTIONS, "markdown", locked=True),
        _build_cell("answer", add_solution_marks(starter) if source else starter, "code", solution=True),
        _build_cell(
            "points", TEST_CELL.format(short=exercise.short), "code", locked=True, points=exercise.points
        ),
    ]
    for cell in cells:
        cell["metadata"]["nbgrader"]["grade_id"] = f"{exercise.id}_{cell['id']}"
    kernel = {"name": "python3", "display_name": "Python 3", "language": "python"}
    metadata = {"kernelspec": kernel, "language_info": {"name": "python"}}
    return {"cells": cells, "metadata": metadata, "nbformat": 4, "nbformat_minor": 5}


def add_solution_marks(starter: str) -> str:
    r"""Put nbgrader's BEGIN and END SOLUTION comments around each `raise NotImplementedError`.

    >>> print(add_solution_marks("def f():\n    raise NotImplementedError('f')"))
    def f():
        ### BEGIN SOLUTION
        raise NotImplementedError('f')
        ### END SOLUTION
    """
    return STUB_LINE.sub(r"\1### BEGIN SOLUTION\n\g<0>\n\1### END SOLUTION", starter)


def write_notebook(exercise: Exercise, path: Path, *, source: bool = False, replace: bool = False) -> None:
    """Write an exercise's nbgrader notebook to a file.

    Raises:
        ExerciseError: The path is a folder, or a file that isn't to be replaced.
        OSError: The file can't be written.
    """
    if path.is_dir():
        raise ExerciseError(
            f"{path} is a folder. Give a file name instead, such as {path / exercise.short}.ipynb."
        )
    path.parent.mkdir(parents=True, exist_ok=True)
    text = json.dumps(build_notebook(exercise, source=source), indent=1, ensure_ascii=False) + "\n"
    try:
        with path.open("w" if replace else "x", encoding="utf-8", newline="\n") as file:
            file.write(text)
    except FileExistsError:
        raise ExerciseError(f"{path} already exists. Choose a different name, or use --replace.") from None


def _build_cell(
    name: str,
    text: str,
    kind: CellKind,
    *,
    solution: bool = False,
    locked: bool = False,
    points: int | None = None,
) -> dict[str, Any]:
    nbgrader: dict[str, Any] = {
        "schema_version": 3,
        "grade": points is not None,
        "solution": solution,
        "locked": locked,
        "task": False,
    }
    if points is not None:
        nbgrader["points"] = points

    cell: dict[str, Any] = {
        "id": name,
        "cell_type": kind,
        "source": text.splitlines(keepends=True),
        "metadata": {"nbgrader": nbgrader},
    }
    if locked:
        cell["metadata"] |= {"deletable": False, "editable": False}
    if kind == "code":
        cell |= {"execution_count": None, "outputs": []}
    return cell
