"""Finds the answer in a notebook that was handed in.

`Notebook` gathers the evidence: which cells hold an answer, and what the other cells add to it. Once each of
those answers has its points, `Notebook.choose` decides which one counts.
single.py grades the answers in between. docs/reference/grading.md has the rules.

The starter is the code that a learner begins with. An answer cell starts with `%%exercise`, or has nbgrader's
mark. A patch changes the answer's class from another cell, as `Queue.poll = poll` does.
"""

import ast
import re
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import chain, takewhile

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
from exercises.grader.classroom.trimming import (
    SILENT_PRINT,
    definitions_in,
    extends_its_namesake,
    patches,
    trimmed,
    without_try_outs,
)
from exercises.grader.judging.answers import source_of
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.syntax import FUNCTIONS, UNREADABLE

A_TEST = re.compile(r"(?m)^def (test_\w*)\( *make_queue\b")  # a learner's own tests can have any name
FUTURE = re.compile(r"(?m)^from __future__ import .*$")
HOLE = "raise NotImplementedError"
# What a learner writes above a cell, such as "first try, don't grade" or "final version".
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
        self._exercise = exercise
        self._wanted = set(defined(exercise))
        self._all_cells = cells_in(content)
        self._code_cells = self._with_answer_cell_joined(python_cells(self._all_cells))
        self._names = {cell: _names_in(exercise, cell.text) for cell in self._code_cells}

        # The cells that define any of the task's names are untouched starters, or the learner's work.
        defining = [self._answer(cell) for cell in self._code_cells if self._names[cell]]
        self._starters = [answer for answer in defining if is_untouched(exercise, answer.source)]
        self._written = [answer for answer in defining if answer not in self._starters]

        # The first reading that finds any answer counts. The last resort is the lowest untouched starter.
        answers = (
            self._complete_answers()
            or self._answers_from_parts()
            or self._answers_without_the_class()
            or self._starters[-1:]
        )
        if not answers:
            raise BadNotebookError(self._why_no_answer())
        self.answers = sorted(answers, key=lambda answer: (not answer.is_marked, -answer.cell.number))

    # -- the evidence ------------------------------------------------------------------------------------

    def _why_no_answer(self) -> str:
        names = self._wanted
        if self._exercise.kind == "tests":
            names = set(A_TEST.findall("\n".join(cell.text for cell in self._all_cells)))
        if misplaced := definition_in_text(self._all_cells, names):
            return f"{misplaced}. Make it a code cell, and grade again."
        return f"No cell of the notebook defines {what_to_define(self._exercise)}."

    def _has_nbgraders_mark(self, cell: Cell) -> bool:
        return cell.grade_id == f"{self._exercise.id}_answer"

    def _with_answer_cell_joined(self, cells: list[Cell]) -> list[Cell]:
        """Join the pieces of nbgrader's answer cell. Splitting a cell in Jupyter gives each piece its mark."""
        pieces = [cell for cell in cells if self._has_nbgraders_mark(cell)]
        was_duplicated = _repeated(_names_in(self._exercise, piece.text) for piece in pieces)
        if not pieces or was_duplicated:
            return cells

        first, *rest = pieces
        whole = replace(first, text="\n".join(piece.text for piece in pieces))
        return [whole if cell == first else cell for cell in cells if cell not in rest]

    def _answer(self, cell: Cell) -> Answer:
        magic = EXERCISE_LINE.search(cell.text)
        # Two exercises can ask for a class of the same name.
        has_our_magic = magic is not None and set(KITS_ID.findall(magic[1])) <= {self._exercise.short}
        return Answer(cell, as_python(cell.text), is_marked=has_our_magic or self._has_nbgraders_mark(cell))

    def _complete_answers(self) -> list[Answer]:
        """Return the answers that are complete in one cell. In a test-writing exercise: the answer cells."""
        if self._exercise.kind == "tests":
            return [answer for answer in self._written if answer.is_marked]
        return [answer for answer in self._written if self._names[answer.cell] == self._wanted]

    def _answers_from_parts(self) -> list[Answer]:
        """Join cells that hold one class or test each. Where two define the same name, each gives an answer."""
        defined_twice = _repeated(self._names[part.cell] for part in self._written)
        rivals = [part for part in self._written if self._names[part.cell] & defined_twice]

        answers = []
        for part in rivals or self._written[-1:]:
            others = [other for other in (*self._starters, *self._written) if other != part]
            sources = [self._usable_code(other.cell, part) for other in others]
            # The part itself comes last, so that its definitions win.
            answers.append(replace(part, source=_joined([*sources, part.source])))
        return answers

    def _answers_without_the_class(self) -> list[Answer]:
        """Return the `%%exercise` cells without the class: they may import it, or misspell its name."""
        answers = []
        for cell in self._code_cells:
            magic = EXERCISE_LINE.search(cell.text)
            if magic and magic[1].strip().startswith(self._exercise.short) and not self._names[cell]:
                answers.append(self._answer(cell))
        return [answer for answer in answers if answer.source.strip()]

    def _usable_code(self, cell: Cell, answer: Answer) -> str:
        """Return a cell's Python without the code that only tries the answer out; "" if it can't be parsed."""
        with suppress(BadNotebookError, *UNREADABLE):
            return without_try_outs(as_python(cell.text), self._wanted, answer.source)
        return ""

    def other_code(self, answer: Answer) -> str:
        """Return the Python of all other cells. Untouched starters come first, so the learner's code wins."""
        starters = [starter.cell for starter in self._starters]
        cells = starters + [cell for cell in self._code_cells if cell not in starters]
        return "\n".join(self._usable_code(cell, answer) for cell in cells if cell != answer.cell)

    def with_what_it_needs(self, answer: Answer, source: str) -> str:
        """Return an answer's `source` below the imports and definitions that it needs from other cells."""
        return trimmed(self._exercise, _joined([self.other_code(answer), source]))

    def _parts_above(self, answer: Answer) -> list[Cell]:
        """Return the cells above an answer that define one of the task's names, or patch its class."""
        taken = {other.cell for other in (*self.answers, *self._starters)}
        above = [cell for cell in self._code_cells if cell.number < answer.cell.number and cell not in taken]
        return [cell for cell in above if self._names[cell] or self._patches(cell, answer)]

    def _cells_below(self, answer: Answer) -> list[Cell]:
        """Return the cells between an answer and the next one, without untouched starters."""
        starters = {starter.cell for starter in self._starters}
        answer_cells = {other.cell for other in self.answers}
        below = [cell for cell in self._code_cells if cell.number > answer.cell.number and cell not in starters]
        return list(takewhile(lambda cell: cell not in answer_cells, below))

    def _patches(self, cell: Cell, answer: Answer) -> bool:
        return patches(self._usable_code(cell, answer), self._wanted)

    def continued(self, answer: Answer) -> str | None:
        """Return an answer's source extended by the cells that add to it or patch it; None if none does."""
        cells = self._parts_above(answer) + self._cells_below(answer)
        more_code = FUTURE.sub("", "\n".join(self._usable_code(cell, answer) for cell in cells))
        # An import that the answer has too adds nothing, and would have it graded twice.
        own_imports = set(re.findall(r"(?m)^(?:import|from) .*", answer.source))
        more_lines = [line for line in more_code.split("\n") if line not in own_imports]
        whole = trimmed(self._exercise, "\n".join([answer.source, *more_lines]))

        added_lines = whole.split("\n")[answer.source.count("\n") + 1 :]
        has_added_code = any(line.strip() and line != SILENT_PRINT.strip() for line in added_lines)
        return whole if has_added_code else None

    def is_patched(self, answer: Answer) -> bool:
        """Return whether a cell below an answer changes its class, as `Queue.poll = poll` does."""
        return any(self._patches(cell, answer) for cell in self._cells_below(answer))

    def stray_work(self) -> Cell | None:
        """Return a cell that may hold a misplaced answer, such as a raw cell or a renamed class, or None."""
        methods = {function.name for function in _functions(self._exercise, self._exercise.text("starter.py"))}
        any_name = "|".join(sorted((methods | self._wanted) - {"__init__"}))
        starter_numbers = {starter.cell.number for starter in self._starters}
        for cell in self._all_cells:
            if cell.number not in starter_numbers and re.search(rf"\b(?:def|class) (?:{any_name})", cell.text):
                return cell
        return None

    # -- the decision ------------------------------------------------------------------------------------

    def choose(self, points: Mapping[Answer, int], ungraded: Collection[Answer] = ()) -> Choice:
        """Decide which answer counts, given the points of each. The `ungraded` ones couldn't run."""
        choice = self._by_points(points)
        if choice.flag:
            return choice
        chosen = choice.answer

        # A cell that couldn't run may be the real answer, unless the chosen one is known to have run after it.
        if points[chosen] < self._exercise.points and chosen not in ungraded:
            for other in ungraded:
                if run_last([chosen.cell, other.cell], self._all_cells) != chosen.cell:
                    flag = f"Cell {other.cell.number} may hold a newer answer, but it can't be graded."
                    return Choice(chosen, flag=flag)

        remarks = []
        for other in self.answers:
            if other.source.strip() != chosen.source.strip():
                outcome = "can't be graded" if other in ungraded else f"would get {points[other]}"
                remarks.append(f"cell {other.cell.number} {outcome}")
        if not remarks:
            return Choice(chosen)
        return Choice(chosen, note=f"{choice.note}; {', '.join(remarks)}.")

    def _by_points(self, points: Mapping[Answer, int]) -> Choice:
        """Choose among a notebook's answers by their points, and by which cell was run last."""
        most_points = max(points.values())
        marked = [answer for answer in self.answers if answer.is_marked]
        # Any other cell that earns no more than an answer cell is a draft, or a copy to try things on.
        rivals = marked if any(points[answer] == most_points for answer in marked) else self.answers
        best = [rival for rival in rivals if points[rival] == most_points]

        last_cell = run_last([rival.cell for rival in rivals], self._all_cells)
        last = next((rival for rival in rivals if rival.cell == last_cell), None)
        # The cell that was run last counts if it's among the best, or if the learner gave all better ones up.
        if last and (last in best or all(self._was_given_up(better, most_points, last) for better in best)):
            why = "which was run last" if len(rivals) > 1 else "the answer cell"
            return Choice(last, note=f"Graded cell {last.cell.number}, {why}")
        if best == rivals:  # all have the same points, so the choice changes nothing
            return Choice(best[0], note=f"Graded cell {best[0].cell.number}")

        top_down = sorted(rivals, key=lambda rival: rival.cell.number)
        their_points = " and ".join(str(points[rival]) for rival in top_down)
        their_numbers = " and ".join(str(rival.cell.number) for rival in top_down)
        flag = (
            f"The notebook has {len(rivals)} answer cells, with {their_points} points (cells {their_numbers}). "
            "It doesn't show which one is meant."
        )
        return Choice(best[0], flag=flag)

    def _was_given_up(self, better: Answer, points: int, last: Answer) -> bool:
        """Return whether the learner saw the `points` of a better answer, and then went on with a worse one."""
        were_both_checked = better.is_marked and last.is_marked and better.cell.count is not None
        reasons_to_doubt = (
            better.cell.shown_points not in {None, points},  # it was edited after its last run
            were_run_in_a_row(better.cell, last.cell, self._all_cells),
            CALLED_OLD.search(label_of(last.cell, self._all_cells)),
            CALLED_FINAL.search(label_of(better.cell, self._all_cells)),
        )
        return were_both_checked and not any(reasons_to_doubt)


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
        if names and (exercise.kind == "tests" or names == set(defined(exercise))):
            return as_python(cell.text)
    return None


def defined(exercise: Exercise) -> list[str]:
    """Return the names of the starter's classes and functions that contain a stub; all if none does."""
    definitions = definitions_in(exercise.text("starter.py"))
    to_write = [definition for definition in definitions if "NotImplementedError" in ast.unparse(definition)]
    return [definition.name for definition in to_write or definitions]


def what_to_define(exercise: Exercise) -> str:
    """Name what an answer has to define, for a message."""
    return "a test, like test_order(make_queue)" if exercise.kind == "tests" else ", ".join(defined(exercise))


def is_untouched(exercise: Exercise, source: str) -> bool:
    """Return whether the functions to write are as in the starter, apart from comments and docstrings."""
    own_bodies = {_body(function) for function in _functions(exercise, source)}
    given_bodies = {_body(function) for function in _functions(exercise, exercise.text("starter.py"))}
    return HOLE in own_bodies and own_bodies <= given_bodies


def _functions(exercise: Exercise, source: str) -> list[ast.FunctionDef | ast.AsyncFunctionDef]:
    """Return the functions and methods that the task asks for in a text; none if Python can't read it."""
    try:
        definitions = definitions_in(source)
    except UNREADABLE:
        return []

    wanted = {*defined(exercise), *A_TEST.findall(source)}
    functions = []
    for definition in definitions:
        if definition.name in wanted:
            functions += [node for node in ast.walk(definition) if isinstance(node, FUNCTIONS)]
    return functions


def _body(function: ast.FunctionDef | ast.AsyncFunctionDef) -> str:
    """Return a function's code without its docstring and its stub's message, which differ between releases."""
    steps = function.body if ast.get_docstring(function) is None else function.body[1:]
    return re.sub(rf"{HOLE}.*", HOLE, "\n".join(map(ast.unparse, steps)))


def _names_in(exercise: Exercise, cell: str) -> set[str]:
    """Return which of the task's names a cell defines, even with a syntax error; not `class Queue(Queue)`."""
    if exercise.kind == "tests":
        return set(A_TEST.findall(cell))

    mentioned = set(defined(exercise)).intersection(re.findall(r"(?:def|class) +(\w+)", cell))
    if not mentioned:  # then its magics don't matter, and IPython isn't needed to read them
        return set()

    python = as_python(cell)
    try:
        definitions = definitions_in(python)
    except UNREADABLE:
        return mentioned.intersection(re.findall(r"(?m)^(?:async )?(?:def|class) (\w+)", python))
    return mentioned & {definition.name for definition in definitions if not extends_its_namesake(definition)}


def _repeated(names_by_cell: Iterable[set[str]]) -> set[str]:
    """Return the names that more than one cell defines."""
    counts = Counter(chain.from_iterable(names_by_cell))
    return {name for name, count in counts.items() if count > 1}


def _joined(texts: Sequence[str]) -> str:
    """Join Python texts. Imports from `__future__` move to the top, where Python demands them."""
    whole = "\n".join(texts)
    return "\n".join([*FUTURE.findall(whole), FUTURE.sub("", whole)])
