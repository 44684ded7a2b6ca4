"""Finds the answer in a notebook that was handed in.

`Notebook` gathers the evidence: which cells hold an answer, and what the other cells add to it. Once each of
those answers has its points, `Notebook.choose` decides which one counts.
docs/reference/grading.md has the rules.
"""

import ast
import re
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import takewhile

from exercises.grader.classroom.cells import (
    EXERCISE_LINE,
    BadNotebookError,
    Cell,
    as_python,
    cells_in,
    definition_in_text,
    label_of,
    python_cells,
    run_last,
    were_run_in_a_row,
    without_magics,
)
from exercises.grader.classroom.download import is_notebook
from exercises.grader.classroom.file_names import KITS_ID
from exercises.grader.classroom.trimming import DEFINITIONS, SILENT_PRINT, patches, trimmed, without_try_outs
from exercises.grader.judging.answers import source_of
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.syntax import FUNCTIONS, UNREADABLE, parse

A_TEST = re.compile(r"(?m)^def (test_\w*)\( *make_queue\b")  # a learner's own tests can have any name
FUTURE = re.compile(r"(?m)^from __future__ import .*$")
HOLE = "raise NotImplementedError"
CALLED_OLD = re.compile(
    r"(?i)\b(?:old(?:er)?|draft|backup|previous|earlier|ignore|experiment|first (?:try|attempt|version))\b"
    r"|(?:not|n.?t) grade"
)
CALLED_FINAL = re.compile(r"(?i)\bfinal\b|(?<!not )(?<!n.t )\bgrade this\b")


@dataclass(frozen=True, slots=True)
class Answer:
    """One answer in a notebook.

    Args:
        cell: The cell that holds it.
        source: Its Python.
        is_marked: Whether that is an answer cell: it starts with `%%exercise`, or nbgrader marks it.
    """

    cell: Cell
    source: str
    is_marked: bool


@dataclass(frozen=True, slots=True)
class Choice:
    """The answer that counts, with a `note` on why, or a `flag` if the teacher has to decide."""

    answer: Answer
    note: str = ""
    flag: str = ""


class Notebook:
    """A notebook that was handed in for one exercise.

    Attributes:
        answers: Its answers: those in answer cells first, and then from the bottom up. An untouched starter is
            among them only if there is no other.

    Raises:
        BadNotebookError: The file isn't a notebook, or none of its cells holds an answer.
    """

    def __init__(self, exercise: Exercise, content: bytes) -> None:
        self._exercise, self._wanted, self._all = exercise, {*defined(exercise)}, cells_in(content)
        self._cells = self._with_answer_cell_joined(python_cells(self._all))
        self._names = {cell: _names_in(exercise, cell.text) for cell in self._cells}
        defining = [self._answer(cell) for cell in self._cells if self._names[cell]]
        self._starters = [one for one in defining if is_untouched(exercise, one.source)]
        self._written = [one for one in defining if one not in self._starters]
        found = self._whole() or self._from_parts() or self._without_the_class() or self._starters[-1:]
        if not found:
            raise BadNotebookError(self._why_no_answer())
        self.answers = sorted(found, key=lambda one: (not one.is_marked, -one.cell.number))

    # -- the evidence ------------------------------------------------------------------------------------

    def _why_no_answer(self) -> str:
        names = self._wanted
        if self._exercise.kind == "tests":
            names = set(A_TEST.findall("\n".join(cell.text for cell in self._all)))
        if misplaced := definition_in_text(self._all, names):
            return f"{misplaced}. Make it a code cell, and grade again."
        return f"No cell of the notebook defines {what_to_define(self._exercise)}."

    def _with_answer_cell_joined(self, cells: list[Cell]) -> list[Cell]:
        """Join the pieces of nbgrader's answer cell. Splitting a cell in Jupyter gives each piece its mark."""
        pieces = [cell for cell in cells if cell.grade_id == f"{self._exercise.id}_answer"]
        names = Counter(name for cell in pieces for name in _names_in(self._exercise, cell.text))
        if not pieces or max(names.values(), default=0) > 1:  # the cell was duplicated, not split
            return cells
        whole = replace(pieces[0], text="\n".join(cell.text for cell in pieces))
        return [whole if cell == pieces[0] else cell for cell in cells if cell not in pieces[1:]]

    def _answer(self, cell: Cell) -> Answer:
        line = EXERCISE_LINE.search(cell.text)
        # Two exercises can ask for a class of the same name.
        is_ours = line is not None and {*KITS_ID.findall(line[1])} <= {self._exercise.short}
        is_marked = is_ours or cell.grade_id == f"{self._exercise.id}_answer"
        return Answer(cell, as_python(cell.text), is_marked)

    def _whole(self) -> list[Answer]:
        """Return the answers that are complete in one cell. In a test-writing exercise: the answer cells."""
        if self._exercise.kind == "tests":
            return [one for one in self._written if one.is_marked]
        return [one for one in self._written if self._names[one.cell] == self._wanted]

    def _from_parts(self) -> list[Answer]:
        """Join cells that hold one class or test each. Where two define the same name, each gives an answer."""
        names = Counter(name for one in self._written for name in self._names[one.cell])
        rivals = [one for one in self._written if any(names[name] > 1 for name in self._names[one.cell])]

        def with_the_others(part: Answer) -> Answer:
            others = (one for one in (*self._starters, *self._written) if one != part)
            return replace(
                part, source=_joined([*(self._usable(one.cell, part) for one in others), part.source])
            )

        return [with_the_others(one) for one in rivals or self._written[-1:]]

    def _without_the_class(self) -> list[Answer]:
        """Return the `%%exercise` cells without the class: they may import it, or misspell its name."""
        return [
            answer
            for cell in self._cells
            if (line := EXERCISE_LINE.search(cell.text)) and line[1].strip().startswith(self._exercise.short)
            if not self._names[cell] and (answer := self._answer(cell)).source.strip()
        ]

    def _usable(self, cell: Cell, answer: Answer) -> str:
        """Return a cell's Python without the code that only tries the answer out; "" if it can't be parsed."""
        with suppress(BadNotebookError, *UNREADABLE):
            return without_try_outs(as_python(cell.text), self._wanted, answer.source)
        return ""

    def other_code(self, answer: Answer) -> str:
        """Return the Python of all other cells. Untouched starters come first, so the learner's code wins."""
        starters = [one.cell for one in self._starters]
        cells = [*starters, *(cell for cell in self._cells if cell not in starters)]
        return "\n".join(self._usable(cell, answer) for cell in cells if cell != answer.cell)

    def with_what_it_needs(self, answer: Answer, source: str) -> str:
        """Return an answer's `source` below the imports and definitions that it needs from other cells."""
        return trimmed(self._exercise, _joined([self.other_code(answer), source]))

    def _later(self, answer: Answer) -> list[Cell]:
        """Return the cells that may extend an answer: parts above it, and all down to the next answer."""
        rivals, starters = ({one.cell for one in some} for some in (self.answers, self._starters))
        cells = [cell for cell in self._cells if cell not in starters]
        below = [cell for cell in cells if cell.number > answer.cell.number]
        above = [cell for cell in cells if cell.number < answer.cell.number and cell not in rivals]
        return [
            *(cell for cell in above if self._names[cell] or patches(self._usable(cell, answer), self._wanted)),
            *takewhile(lambda cell: cell not in rivals, below),
        ]

    def continued(self, answer: Answer) -> str | None:
        """Return an answer's source extended by the cells that add to it or patch it; None if none does."""
        later = "\n".join(self._usable(cell, answer) for cell in self._later(answer))
        # An import that the answer has too adds nothing, and would have it graded twice.
        imports = {*re.findall(r"(?m)^(?:import|from) .*", answer.source)}
        lines = (line for line in FUTURE.sub("", later).split("\n") if line not in imports)
        whole = trimmed(self._exercise, "\n".join([answer.source, *lines]))
        added = whole.split("\n")[answer.source.count("\n") + 1 :]
        return whole if any(line.strip() and line != SILENT_PRINT.strip() for line in added) else None

    def is_patched(self, answer: Answer) -> bool:
        """Return whether a cell below an answer changes its class, as `Queue.poll = poll` does."""
        below = (cell for cell in self._later(answer) if cell.number > answer.cell.number)
        return any(patches(self._usable(cell, answer), self._wanted) for cell in below)

    def stray_work(self) -> Cell | None:
        """Return a cell that may hold a misplaced answer, such as a raw cell or a renamed class, or None."""
        functions = {one.name for one in _functions(self._exercise, self._exercise.text("starter.py"))}
        names = "|".join(sorted({*functions, *self._wanted} - {"__init__"}))
        starters = {one.cell.number for one in self._starters}
        strays = (cell for cell in self._all if re.search(rf"\b(?:def|class) (?:{names})", cell.text))
        return next((cell for cell in strays if cell.number not in starters), None)

    # -- the decision ------------------------------------------------------------------------------------

    def choose(self, points: Mapping[Answer, int], ungraded: Collection[Answer] = ()) -> Choice:
        """Decide which answer counts, given the points of each. The `ungraded` ones couldn't run."""
        choice = self._by_points(points)
        chosen = choice.answer
        if choice.flag:
            return choice
        for other in ungraded if points[chosen] < self._exercise.points else ():
            if chosen not in ungraded and run_last([chosen.cell, other.cell], self._all) != chosen.cell:
                flag = f"Cell {other.cell.number} may hold a newer answer, but it can't be graded."
                return Choice(chosen, flag=flag)
        others = ", ".join(
            f"cell {one.cell.number} " + ("can't be graded" if one in ungraded else f"would get {points[one]}")
            for one in self.answers
            if one.source.strip() != chosen.source.strip()
        )
        return replace(choice, note=f"{choice.note}; {others}." if others else "")

    def _by_points(self, points: Mapping[Answer, int]) -> Choice:
        """Choose among a notebook's answers by their points, and by which cell was run last."""
        most = max(points.values())
        marked = [one for one in self.answers if one.is_marked]
        # Any other cell that earns no more than an answer cell is a draft, or a copy to try things on.
        rivals = marked if any(points[one] == most for one in marked) else self.answers
        best = [one for one in rivals if points[one] == most]
        cell = run_last([one.cell for one in rivals], self._all)
        last = next((one for one in rivals if one.cell == cell), None)
        if last and (last in best or all(self._was_given_up(one, most, last) for one in best)):
            why = ", which was run last" if len(rivals) > 1 else ", the answer cell"
            return Choice(last, note=f"Graded cell {last.cell.number}{why}")
        if best == rivals:
            return Choice(best[0], note=f"Graded cell {best[0].cell.number}")
        in_order = sorted(rivals, key=lambda one: one.cell.number)
        each = " and ".join(str(points[one]) for one in in_order)
        numbers = " and ".join(str(one.cell.number) for one in in_order)
        flag = f"The notebook has {len(rivals)} answer cells, with {each} points (cells {numbers})."
        flag += " It doesn't show which one is meant."
        return Choice(best[0], flag=flag)

    def _was_given_up(self, better: Answer, points: int, last: Answer) -> bool:
        """Return whether the learner saw the `points` of a better answer, and then went on with a worse one."""
        were_checked = better.is_marked and last.is_marked and better.cell.count is not None
        doubts = (
            better.cell.shown_points not in {None, points},  # it was edited after its last run
            were_run_in_a_row(better.cell, last.cell, self._all),
            CALLED_OLD.search(label_of(last.cell, self._all)),
            CALLED_FINAL.search(label_of(better.cell, self._all)),
        )
        return were_checked and not any(doubts)


def answer_in(exercise: Exercise, content: bytes) -> str:
    """Return a notebook's likeliest answer without grading any: its last answer cell, or its last answer.

    Raises:
        BadNotebookError: The file isn't a notebook, or none of its cells holds an answer.
    """
    return Notebook(exercise, content).answers[0].source


def answer_text(exercise: Exercise, file_name: str, content: bytes) -> str:
    """Return the Python of a script, or of a notebook's likeliest answer; "" if the file can't be read."""
    try:
        return answer_in(exercise, content) if is_notebook(file_name) else without_magics(source_of(content))
    except (BadNotebookError, ValueError):
        return ""


def newest_answer(exercise: Exercise, texts: Sequence[str]) -> str | None:
    """Return the Python of the last of these cells that defines all that the task asks for, or None."""
    for cell in reversed(python_cells([Cell(number, text) for number, text in enumerate(texts, 1)])):
        names = _names_in(exercise, cell.text)
        if names and (exercise.kind == "tests" or names == {*defined(exercise)}):
            return as_python(cell.text)
    return None


def defined(exercise: Exercise) -> list[str]:
    """Return the names of the starter's classes and functions that contain a stub; all if none does."""
    parts = [one for one in parse(exercise.text("starter.py")).body if isinstance(one, DEFINITIONS)]
    to_write = [one for one in parts if "NotImplementedError" in ast.unparse(one)]
    return [one.name for one in to_write or parts]


def what_to_define(exercise: Exercise) -> str:
    """Name what an answer has to define, for a message."""
    return "a test, like test_order(make_queue)" if exercise.kind == "tests" else ", ".join(defined(exercise))


def is_untouched(exercise: Exercise, source: str) -> bool:
    """Return whether the functions to write are as in the starter, apart from comments and docstrings."""
    own, given = ({*map(_body, _functions(exercise, text))} for text in (source, exercise.text("starter.py")))
    return HOLE in own and own <= given


def _functions(exercise: Exercise, source: str) -> list[ast.FunctionDef | ast.AsyncFunctionDef]:
    """Return the functions and methods that the task asks for in a text; none if Python can't read it."""
    try:
        parts = [one for one in parse(source).body if isinstance(one, DEFINITIONS)]
    except UNREADABLE:
        return []
    names = {*defined(exercise), *A_TEST.findall(source)}
    return [one for part in parts if part.name in names for one in ast.walk(part) if isinstance(one, FUNCTIONS)]


def _body(function: ast.FunctionDef | ast.AsyncFunctionDef) -> str:
    """Return a function's code without its docstring and its stub's message, which differ between releases."""
    steps = function.body[ast.get_docstring(function) is not None :]
    return re.sub(rf"{HOLE}.*", HOLE, "\n".join(map(ast.unparse, steps)))


def _names_in(exercise: Exercise, cell: str) -> set[str]:
    """Return which of the task's names a cell defines, even with a syntax error; not `class Queue(Queue)`."""
    if exercise.kind == "tests":
        return {*A_TEST.findall(cell)}
    wanted = {*defined(exercise)} & {*re.findall(r"(?:def|class) +(\w+)", cell)}
    python = as_python(cell) if wanted else ""
    try:
        parts = [one for one in parse(python).body if isinstance(one, DEFINITIONS)]
    except UNREADABLE:
        return wanted & {*re.findall(r"(?m)^(?:async )?(?:def|class) (\w+)", python)}
    return wanted & {one.name for one in parts if one.name not in map(ast.unparse, getattr(one, "bases", ()))}


def _joined(texts: Sequence[str]) -> str:
    """Join Python texts. Imports from `__future__` move to the top, where Python demands them."""
    whole = "\n".join(texts)
    return "\n".join([*FUTURE.findall(whole), FUTURE.sub("", whole)])
