"""Decides which of a notebook's answers counts, once single.py has graded each of them.

The learner's intention decides, and not simply the most points: the cell that was run last counts if it's
among the best, or if the learner clearly abandoned the better ones. Otherwise the teacher is asked.
docs/reference/grading.md has the rules.
"""

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from exercises.grader.classroom.answer_code.answer_cells import CellAnswer, Notebook
from exercises.grader.classroom.answer_code.cells import (
    Cell,
    could_counts_be_from_run_all,
    find_last_run_cell,
    read_cell_caption,
)

# What a learner writes above a cell, such as "first try, don't grade" or "final version".
CALLED_OLD = re.compile(
    r"(?i)\b(?:old(?:er)?|draft|backup|previous|earlier|ignore|experiment|first (?:try|attempt|version))\b"
    r"|(?:not|n.?t) grade"
)
CALLED_FINAL = re.compile(r"(?i)\bfinal\b|(?<!not )(?<!n.t )\bgrade this\b")


@dataclass(frozen=True, slots=True)
class AnswerChoice:
    """The notebook answer that counts for the grade.

    A `note` explains the choice. A `flag` is set instead if the teacher has to decide.
    """

    answer: CellAnswer
    note: str = ""
    flag: str = ""


def choose_answer(
    notebook: Notebook, points: Mapping[CellAnswer, int], ungraded: Collection[CellAnswer] = ()
) -> AnswerChoice:
    """Decide which of a notebook's answers counts for the grade, given the points of each.

    `ungraded` lists the answers that couldn't run.
    """
    choice = _choose_by_points_and_order(notebook, points)
    if choice.flag:
        return choice
    chosen = choice.answer

    # A cell that couldn't run may be the real answer, unless the chosen one is known to have run after it.
    if points[chosen] < notebook.exercise.points and chosen not in ungraded:
        for other in ungraded:
            if find_last_run_cell([chosen.cell, other.cell], notebook.all_cells) != chosen.cell:
                flag = f"Cell {other.cell.number} may hold a newer answer, but it can't be graded."
                return AnswerChoice(chosen, flag=flag)

    remarks = []
    for other in notebook.answers:
        if other.source.strip() != chosen.source.strip():
            outcome = "can't be graded" if other in ungraded else f"would get {points[other]}"
            remarks.append(f"cell {other.cell.number} {outcome}")
    if not remarks:
        return AnswerChoice(chosen)
    return AnswerChoice(chosen, note=f"{choice.note}; {', '.join(remarks)}.")


def _choose_by_points_and_order(notebook: Notebook, points: Mapping[CellAnswer, int]) -> AnswerChoice:
    """Choose among a notebook's answers by their points, and by which cell was run last."""
    most_points = max(points.values())
    marked = [answer for answer in notebook.answers if answer.is_marked]
    # Any other cell that earns no more than an answer cell is a draft, or a copy to try things on.
    contenders = marked if any(points[answer] == most_points for answer in marked) else notebook.answers
    best = [answer for answer in contenders if points[answer] == most_points]

    last_cell = find_last_run_cell([answer.cell for answer in contenders], notebook.all_cells)
    last = next((answer for answer in contenders if answer.cell == last_cell), None)
    if last is not None:
        gave_up_the_best = all(
            _was_answer_abandoned(answer, most_points, last, notebook.all_cells) for answer in best
        )
        if last in best or gave_up_the_best:
            why = "which was run last" if len(contenders) > 1 else "the answer cell"
            return AnswerChoice(last, note=f"Graded cell {last.cell.number}, {why}")
    if best == contenders:  # all have the same points, so the choice changes nothing
        return AnswerChoice(best[0], note=f"Graded cell {best[0].cell.number}")

    top_down = sorted(contenders, key=lambda answer: answer.cell.number)
    their_points = " and ".join(str(points[answer]) for answer in top_down)
    their_numbers = " and ".join(str(answer.cell.number) for answer in top_down)
    flag = (
        f"The notebook has {len(contenders)} answer cells, with {their_points} points (cells {their_numbers}). "
        "It's unclear which cell the student meant to hand in."
    )
    return AnswerChoice(best[0], flag=flag)


def _was_answer_abandoned(better: CellAnswer, points: int, last: CellAnswer, cells: Sequence[Cell]) -> bool:
    """Return whether the learner seems to have deliberately replaced the answer `better` with `last`.

    `better` earns more (`points`). The learner must have run it, and nothing may suggest an accident such as
    Jupyter's Run All.
    """
    were_both_checked = better.is_marked and last.is_marked and better.cell.count is not None
    reasons_to_doubt = (
        better.cell.shown_points not in {None, points},  # it was edited after its last run
        could_counts_be_from_run_all(better.cell, last.cell, cells),
        CALLED_OLD.search(read_cell_caption(last.cell, cells)),
        CALLED_FINAL.search(read_cell_caption(better.cell, cells)),
    )
    return were_both_checked and not any(reasons_to_doubt)
