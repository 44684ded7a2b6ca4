"""Finds the cells that hold an answer in a notebook that was handed in.

A notebook can have several, such as a draft and a final version. single.py grades each of `Notebook.answers`,
with what other_cells.py adds from the rest of the notebook. cell_choice.py then decides which one counts.

An answer cell starts with `%%exercise`, or has nbgrader's mark. But any cell that defines the exercise's class
holds an answer. docs/reference/grading.md has the rules.

An *answer* is a learner's code for one exercise, and the *starter* is the file that they begin with. Most
exercises ask for classes or functions, the *required names*. One of the kind "tests" asks for tests instead,
which can have any names.
"""

import re
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import chain

from exercises.classroom.answer_code.cells import (
    EXERCISE_LINE,
    BadNotebookError,
    Cell,
    describe_misplaced_code,
    list_python_cells,
    parse_cells,
)
from exercises.classroom.answer_code.magics import convert_cell_to_python, strip_magics
from exercises.classroom.answer_code.required_code import (
    TEST_DEFINITION,
    describe_required_code,
    find_defined_required_names,
    is_unchanged_starter,
    list_required_names,
)
from exercises.classroom.answer_code.trimming import strip_scratch_code
from exercises.classroom.downloads.download import is_notebook
from exercises.classroom.downloads.exercise_names import identify_exercise
from exercises.grader.judging.answers import EncodingError, source_of
from exercises.grader.judging.catalogue import Exercise
from exercises.migration import translate_text
from exercises.syntax import UNREADABLE

FUTURE_IMPORT = re.compile(r"(?m)^from __future__ import .*$")


@dataclass(frozen=True, slots=True)
class CellAnswer:
    """One answer in a notebook.

    Args:
        cell: The cell that holds it.
        source: Its Python code.
        is_marked: Whether the cell starts with `%%exercise`, or nbgrader marks it as the answer cell.
    """

    cell: Cell
    source: str
    is_marked: bool


class Notebook:
    """A notebook that was handed in for one exercise.

    The object doesn't change after it's created.

    Attributes:
        exercise: That exercise.
        required: The names that the exercise asks for.
        all_cells: Every cell, also those with text.
        code_cells: The cells that hold Python. The pieces of a split class are joined into one.
        names: The required names that each code cell defines.
        starters: The cells that hold the untouched starter.
        answers: Its answers: those in answer cells first, and then from the bottom up. An untouched starter is
            among them only if there is no other.

    Raises:
        BadNotebookError: The file isn't a notebook, or none of its cells holds an answer.
    """

    def __init__(self, exercise: Exercise, content: bytes) -> None:
        self.exercise = exercise
        self.required = set(list_required_names(exercise))
        self.all_cells = parse_cells(content)
        self.code_cells = _join_split_answer_cell(exercise, list_python_cells(self.all_cells))
        self.names = {cell: find_defined_required_names(exercise, cell.text) for cell in self.code_cells}

        defining = [_build_cell_answer(exercise, cell) for cell in self.code_cells if self.names[cell]]
        self.starters = [answer for answer in defining if is_unchanged_starter(exercise, answer.source)]
        written = [answer for answer in defining if answer not in self.starters]

        # The first way that finds any answer counts. The last resort is the lowest untouched starter.
        answers = (
            self._list_single_cell_answers(written)
            or self._join_partial_answers(written)
            or self._list_answers_without_class()
            or self.starters[-1:]
        )
        if not answers:
            raise BadNotebookError(self._describe_missing_answer())
        self.answers = sorted(answers, key=lambda answer: (not answer.is_marked, -answer.cell.number))

    def extract_non_scratch_code(self, cell: Cell, answer: CellAnswer) -> str:
        """Return a cell's Python code without the statements that only try out the answer.

        Return "" if the cell can't be parsed.
        """
        try:
            return strip_scratch_code(convert_cell_to_python(cell.text), self.required, answer.source)
        except (BadNotebookError, *UNREADABLE):
            return ""

    def _list_single_cell_answers(self, written: Sequence[CellAnswer]) -> list[CellAnswer]:
        """Return the answers that define all required names in one cell.

        For a test-writing exercise, return the answers in marked answer cells.
        """
        if self.exercise.kind == "tests":
            return [answer for answer in written if answer.is_marked]
        return [answer for answer in written if self.names[answer.cell] == self.required]

    def _join_partial_answers(self, parts: Sequence[CellAnswer]) -> list[CellAnswer]:
        """Build complete answers by joining cells that each hold one class or test.

        For example, a `class Queue` cell and a `class Receiver` cell give one answer. If two cells define
        `Queue`, there are two answers, one for each version of `Queue`, and both include `Receiver`.
        """
        repeated_names = _find_duplicate_names(self.names[part.cell] for part in parts)
        alternatives = [part for part in parts if self.names[part.cell] & repeated_names]

        answers = []
        for part in alternatives or parts[-1:]:
            others = [other for other in (*self.starters, *parts) if other != part]
            sources = [self.extract_non_scratch_code(other.cell, part) for other in others]
            # The part itself comes last, so that its definitions win.
            answers.append(replace(part, source=join_sources([*sources, part.source])))
        return answers

    def _list_answers_without_class(self) -> list[CellAnswer]:
        """Return the answers in `%%exercise` cells that don't define the required class.

        Such a cell may import the class, or misspell its name.
        """
        answers = []
        for cell in self.code_cells:
            named = _read_exercise_in_magic(self.exercise, cell)
            if named == self.exercise.short and not self.names[cell]:
                answers.append(_build_cell_answer(self.exercise, cell))
        return [answer for answer in answers if answer.source.strip()]

    def _describe_missing_answer(self) -> str:
        names = self.required
        if self.exercise.kind == "tests":
            names = set(TEST_DEFINITION.findall("\n".join(cell.text for cell in self.all_cells)))
        if misplaced := describe_misplaced_code(self.all_cells, names):
            return f"{misplaced}. Make it a code cell, and grade again."
        return f"No cell of the notebook defines {describe_required_code(self.exercise)}."


def _read_exercise_in_magic(exercise: Exercise, cell: Cell) -> str | None:
    """Return the short id that a cell's `%%exercise` names, "" if unclear, or None without the magic."""
    magic = EXERCISE_LINE.search(cell.text)
    if magic is None:
        return None
    return identify_exercise(magic["arguments"].strip(), [exercise.id])


def _build_cell_answer(exercise: Exercise, cell: Cell) -> CellAnswer:
    # Two exercises can ask for a class of the same name, so the magic mustn't name another exercise.
    has_our_magic = _read_exercise_in_magic(exercise, cell) in {exercise.short, ""}
    return CellAnswer(
        cell, convert_cell_to_python(cell.text), is_marked=has_our_magic or _has_nbgrader_mark(exercise, cell)
    )


def _has_nbgrader_mark(exercise: Exercise, cell: Cell) -> bool:
    marked_id, _, role = cell.grade_id.rpartition("_")  # as nbgrader.py writes it
    return role == "answer" and exercise.id in {marked_id, translate_text(marked_id)}


def _join_split_answer_cell(exercise: Exercise, cells: list[Cell]) -> list[Cell]:
    """Return the cells, with the pieces of a split nbgrader answer cell joined into one.

    When a cell is split in Jupyter, each piece keeps nbgrader's mark.
    """
    pieces = [cell for cell in cells if _has_nbgrader_mark(exercise, cell)]
    was_duplicated = _find_duplicate_names(
        find_defined_required_names(exercise, piece.text) for piece in pieces
    )
    if not pieces or was_duplicated:
        return cells

    first, *rest = pieces
    whole = replace(first, text="\n".join(piece.text for piece in pieces))
    return [whole if cell == first else cell for cell in cells if cell not in rest]


def read_notebook_answer(exercise: Exercise, content: bytes) -> str:
    """Return the code of a notebook's most likely answer, without grading anything.

    That is the last marked answer cell, or else the last cell with an answer.

    Raises:
        BadNotebookError: The file isn't a notebook, or none of its cells holds an answer.
    """
    return Notebook(exercise, content).answers[0].source


def read_answer_source(exercise: Exercise, file_name: str, content: bytes) -> str:
    """Return the Python code of a script, or of a notebook's most likely answer.

    Return "" if the file can't be read.
    """
    try:
        return (
            read_notebook_answer(exercise, content)
            if is_notebook(file_name)
            else strip_magics(source_of(content))
        )
    except (BadNotebookError, EncodingError):
        return ""


def find_newest_answer(exercise: Exercise, texts: Sequence[str]) -> str | None:
    """Return the code of the last cell that defines everything that the exercise requires, or None."""
    for cell in reversed(list_python_cells([Cell(number, text) for number, text in enumerate(texts, 1)])):
        names = find_defined_required_names(exercise, cell.text)
        if names and (exercise.kind == "tests" or names == set(list_required_names(exercise))):
            return convert_cell_to_python(cell.text)
    return None


def _find_duplicate_names(names_by_cell: Iterable[set[str]]) -> set[str]:
    """Return the names that more than one cell defines."""
    counts = Counter(chain.from_iterable(names_by_cell))
    return {name for name, count in counts.items() if count > 1}


def join_sources(texts: Sequence[str]) -> str:
    """Join pieces of Python code into one text.

    Imports from `__future__` move to the top, where Python requires them.
    """
    whole = "\n".join(texts)
    return "\n".join([*FUTURE_IMPORT.findall(whole), FUTURE_IMPORT.sub("", whole)])
