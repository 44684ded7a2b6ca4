"""Tells from an answer's source which tasks the learner has begun.

A *stub* is a function of the starter that raises `NotImplementedError("ex02, task 2: sweep")`. Not every task
has one, so a learner can have begun a task without leaving a sign here.
"""

import ast
import re
from contextlib import suppress

from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.syntax import FUNCTIONS, UNREADABLE, bare_code, lines_of, statements

STUB = re.compile(r"NotImplementedError\(.ex\d\d, task (\d+): ")
LEFTOVER = "still raises NotImplementedError. Write its code, if you haven't, and delete that line."


def furthest_task_written(exercise: Exercise, source: str) -> int:
    """Return the highest task in one of whose stubs the answer has code of its own; 0 if there is none."""
    if not (exercise.folder / "starter.py").is_file():
        return 0
    written = _bodies(source)
    furthest = 0
    for name, given in _bodies(exercise.text("starter.py")).items():
        stub = STUB.search("\n".join(given))
        added = written.get(name, set()) - given - {"pass"}
        if stub and any(not line.startswith("raise NotImplementedError") for line in added):
            furthest = max(furthest, int(stub[1]))
    return furthest


def _bodies(source: str) -> dict[str, set[str]]:
    """Return the statements of each function by its name, without comments and docstrings."""
    bodies: dict[str, set[str]] = {}
    with suppress(*UNREADABLE):
        for node in statements(lines_of(bare_code(source))):
            if isinstance(node, FUNCTIONS):
                bodies.setdefault(node.name, set()).update(map(ast.unparse, node.body))
    return bodies
