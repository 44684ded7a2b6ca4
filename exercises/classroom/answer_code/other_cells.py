"""Finds what the rest of a notebook adds to an answer, which single.py grades outside the notebook.

Another cell can hold an import that the answer needs, a second class, or a patch: code that changes the
answer's class afterwards, as `Queue.poll = poll` does.
"""

import re
from itertools import takewhile

from exercises.classroom.answer_code.answer_cells import FUTURE_IMPORT, CellAnswer, Notebook
from exercises.classroom.answer_code.cells import Cell
from exercises.classroom.answer_code.required_code import list_required_functions
from exercises.classroom.answer_code.trimming import (
    SILENT_PRINT,
    blank_unneeded_statements,
    patches_required_class,
)


def join_other_cells(notebook: Notebook, answer: CellAnswer) -> str:
    """Return the Python code of all of a notebook's cells except the answer's cell.

    Unchanged starter cells come first, so that the learner's definitions replace theirs.
    """
    starters = [starter.cell for starter in notebook.starters]
    cells = starters + [cell for cell in notebook.code_cells if cell not in starters]
    return "\n".join(notebook.extract_non_scratch_code(cell, answer) for cell in cells if cell != answer.cell)


def extend_with_other_cells(notebook: Notebook, answer: CellAnswer) -> str | None:
    """Return an answer's source plus the cells that extend or patch it, or None if no cell does."""
    cells = _list_related_cells_above(notebook, answer) + _list_cells_below(notebook, answer)
    more_code = "\n".join(notebook.extract_non_scratch_code(cell, answer) for cell in cells)
    more_code = FUTURE_IMPORT.sub("", more_code)  # Python allows these imports only at the top
    # An import that the answer has too adds nothing, and would have it graded twice.
    own_imports = set(re.findall(r"(?m)^(?:import|from) .*", answer.source))
    more_lines = [line for line in more_code.split("\n") if line not in own_imports]
    whole = blank_unneeded_statements(notebook.exercise, "\n".join([answer.source, *more_lines]))

    # `blank_unneeded_statements` blanks the lines that aren't needed, so the answer's own lines keep their
    # numbers.
    own_line_count = len(answer.source.split("\n"))
    added_lines = whole.split("\n")[own_line_count:]
    has_added_code = any(line.strip() and line != SILENT_PRINT.strip() for line in added_lines)
    return whole if has_added_code else None


def is_patched_by_later_cell(notebook: Notebook, answer: CellAnswer) -> bool:
    """Return whether a cell below an answer changes its class."""
    return any(_does_cell_patch_answer(notebook, cell, answer) for cell in _list_cells_below(notebook, answer))


def find_misplaced_answer_cell(notebook: Notebook) -> Cell | None:
    """Return a cell that may hold a misplaced answer, such as a raw cell or a renamed class, or None."""
    exercise = notebook.exercise
    methods = {function.name for function in list_required_functions(exercise, exercise.text("starter.py"))}
    any_name = "|".join(sorted((methods | notebook.required) - {"__init__"}))
    starter_numbers = {starter.cell.number for starter in notebook.starters}
    for cell in notebook.all_cells:
        if cell.number not in starter_numbers and re.search(rf"\b(?:def|class) (?:{any_name})", cell.text):
            return cell
    return None


def _list_related_cells_above(notebook: Notebook, answer: CellAnswer) -> list[Cell]:
    """Return the cells above an answer that define a required name or patch its class.

    Cells that are answers or unchanged starter code are left out.
    """
    excluded = {other.cell for other in (*notebook.answers, *notebook.starters)}
    above = [cell for cell in notebook.code_cells if cell.number < answer.cell.number and cell not in excluded]
    return [cell for cell in above if notebook.names[cell] or _does_cell_patch_answer(notebook, cell, answer)]


def _list_cells_below(notebook: Notebook, answer: CellAnswer) -> list[Cell]:
    """Return the code cells between this answer and the next answer, except unchanged starter code."""
    starters = {starter.cell for starter in notebook.starters}
    answer_cells = {other.cell for other in notebook.answers}
    below = [cell for cell in notebook.code_cells if cell.number > answer.cell.number and cell not in starters]
    return list(takewhile(lambda cell: cell not in answer_cells, below))


def _does_cell_patch_answer(notebook: Notebook, cell: Cell, answer: CellAnswer) -> bool:
    return patches_required_class(notebook.extract_non_scratch_code(cell, answer), notebook.required)
