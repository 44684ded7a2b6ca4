"""Decides which of a notebook's answers counts, once single.py has graded each of them.

The answer with the most points counts. If one with fewer points may have run later, the teacher is asked,
because a notebook can't show which of them the learner meant.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from exercises.classroom.answer_code.answer_cells import CellAnswer, Notebook
from exercises.classroom.answer_code.cells import find_last_run_cell


@dataclass(frozen=True, slots=True)
class AnswerChoice:
    """The notebook answer that counts for the grade.

    A `note` explains the choice. A `flag` is set instead if the teacher has to decide.
    """

    answer: CellAnswer
    note: str = ""
    flag: str = ""


def choose_answer(
    notebook: Notebook, points: Mapping[CellAnswer, int], ungraded: Sequence[CellAnswer] = ()
) -> AnswerChoice:
    """Decide which of a notebook's answers counts for the grade, given the points of each.

    `ungraded` lists the answers that couldn't run.
    """
    choice = _choose_by_points_and_order(notebook, points)
    if choice.flag:
        return choice
    chosen = choice.answer

    if ungraded and chosen not in ungraded and points[chosen] < notebook.exercise.points:
        flag = f"Cell {ungraded[0].cell.number} may hold a better answer, but it can't be graded."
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
    if last := next((answer for answer in best if answer.cell == last_cell), None):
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
