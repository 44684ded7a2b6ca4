"""Runs an answer to a puzzle as its lesson does, and returns the verdict."""

import re
import textwrap

from tests.notebooks.conftest import WITH_A_PUZZLE, read, run

SOLVED = "Solved!"


def places():
    """Yield each puzzle's name, with its lesson, its cell and its folded solution."""
    for name in WITH_A_PUZZLE:
        cells = read(name).cells
        for place, cell in enumerate(cells):
            if called := re.search(r'lesson\.puzzle\("(\w+)"', cell.source):
                solution = re.search(r"(?s)```python\n(.*?)\n```", cells[place + 1].source)[1]
                yield called[1], (name, cell.source, solution)


PLACES = dict(places())


def session_after(puzzle, code):
    name, starter, _ = PLACES[puzzle]
    session = run(name, ["imports"])
    session.run("puzzle", f"{code}\n{starter.splitlines()[-1]}")
    assert session.failed == {}
    return session


def verdict(puzzle, code):
    return session_after(puzzle, code).text("puzzle").strip()


def edited(puzzle, old, new):
    """Return a puzzle's solution with one edit. Without `old`, `new` is its last function's whole body."""
    *_, solution = PLACES[puzzle]
    if old:
        assert old in solution
        return solution.replace(old, new)
    head = re.match(r"(?s).*def (?!route)[^\n]*\n( +)", solution)
    return head[0].rstrip(" ") + textwrap.indent(new, head[1])
