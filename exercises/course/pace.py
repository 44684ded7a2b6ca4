"""How long lessons and exercises take, estimated for a slow reader whose English is a second language."""

import ast
import json
import re
import tomllib
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

WORDS_A_MINUTE = 100
_LINES_READ_A_MINUTE = 10
_MINUTES_A_LINE_WRITTEN = 1.5
_MINUTES_A_CELL = 0.1
_MINUTES_A_QUESTION = 0.25
"""The minutes allowed for thinking about a question, on top of the time to read it."""
_MINUTES_TO_TRY = {"lesson.drag(": 1, "lesson.board(": 2, "lesson.own(": 5, "lesson.mission(": 5}
_MINUTES_A_TASK = 3

Cell = Mapping[str, Any]


def with_tasks(cells: list[Cell]) -> Iterator[tuple[str, Cell]]:
    """Yield (task title, cell) for each cell of a lesson. The title is "" outside the optional tasks.

    A task begins at a text cell with `task` in its metadata, and ends before the next text cell without it.
    """
    task = ""
    for cell in cells:
        if cell["cell_type"] == "markdown":
            task = cell["metadata"].get("task", "")
        yield task, cell


def lesson_minutes(notebook: Path) -> tuple[int, int]:
    """Return the minutes for a lesson, and those for its optional tasks and its mission."""
    feedback = tomllib.loads((notebook.parent / "feedback" / f"{notebook.stem}.toml").read_text("utf-8"))
    needed, optional, tasks = 0.0, 0.0, set()
    for task, cell in with_tasks(json.loads(notebook.read_text("utf-8"))["cells"]):
        minutes = _cell_minutes(cell, feedback)
        if task or cell["id"].startswith("mission"):
            optional += minutes
        else:
            needed += minutes
        tasks |= {task} - {""}
    return _rounded(needed), _rounded(optional + _MINUTES_A_TASK * len(tasks)) if optional else 0


def _cell_minutes(cell: Cell, feedback: Mapping[str, Any]) -> float:
    source = "".join(cell["source"])
    if cell["cell_type"] == "markdown":
        return len(source.split()) / WORDS_A_MINUTE
    minutes = _MINUTES_A_CELL + sum(more for call, more in _MINUTES_TO_TRY.items() if call in source)
    if not cell["metadata"]:
        minutes += sum(map(bool, source.splitlines())) / _LINES_READ_A_MINUTE
    if "lesson.reveal(" not in source:
        for name in re.findall(r'"\d\d\w?/(\w+)"', source):
            asked = feedback[name]
            words = " ".join([asked["question"], *map(str, asked["options"]), asked.get("because", "")])
            minutes += _MINUTES_A_QUESTION + len(words.split()) / WORDS_A_MINUTE
    return minutes


def exercise_minutes(folder: Path) -> int:
    """Return the minutes to read an exercise's task, and to write the statements that its starter lacks."""
    words = len((folder / "task.md").read_text("utf-8").split())
    lines = len(_statements(folder / "solution.py") - _statements(folder / "starter.py"))
    return _rounded(words / WORDS_A_MINUTE + lines * _MINUTES_A_LINE_WRITTEN)


def _statements(file: Path) -> set[str]:
    """Return the first line of each statement, without docstrings. A teacher's exercise can lack the file."""
    tree = ast.parse(file.read_bytes() if file.is_file() else "")
    found = {ast.unparse(node).partition("\n")[0] for node in ast.walk(tree) if isinstance(node, ast.stmt)}
    return {line for line in found if not line.startswith(("'", '"'))}


def _rounded(minutes: float) -> int:
    return max(5, 5 * round(minutes / 5))
