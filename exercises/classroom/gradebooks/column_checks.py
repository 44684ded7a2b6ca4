"""Checks that a gradebook's column can take points, once columns.py has found it.

A column whose maximum is wrong or unclear raises an `ExerciseError`, which stops `jobkit grade`. An `Objection`
is milder: the class is graded, but no gradebook is written.
"""

import re
from dataclasses import replace
from typing import NamedTuple

from exercises.classroom.gradebooks.column_evidence import ColumnEvidence
from exercises.classroom.rosters.exports import Column
from exercises.classroom.rosters.roster import Roster
from exercises.classroom.rosters.table_cells import AMBIGUOUS_NUMBER, NUMBER
from exercises.grader import ExerciseError

MAX_BONUS_FACTOR = 1.2  # a grade beyond this multiple of the possible points is on another scale
IMPLAUSIBLE_MAXIMUM = 10_000  # no assignment has as many points, so 10.000 is ten with three decimals


def resolve_column_maximum(column: Column, max_points: float | None, gradebook: Roster) -> Column:
    """Determine a gradebook column's maximum points, and return the column with that maximum set.

    `max_points` is the value of --max-points.

    Raises:
        ExerciseError: The column doesn't show points, or its maximum is unclear.
    """
    where = f'"{column.title}" in {gradebook.path}'
    if not column.is_points:
        raise ExerciseError(
            f"{where} is a total, or doesn't show points. Choose a different column with --column."
        )
    if column.maximum_text and not NUMBER.fullmatch(column.maximum_text):
        raise ExerciseError(f"The maximum of {where} is {column.maximum_text!r}, not a number.")
    has_decimal_dot = "." in column.maximum_text and gradebook.table.has_decimal_dots
    if AMBIGUOUS_NUMBER.fullmatch(column.maximum_text) and not has_decimal_dot:
        return _resolve_ambiguous_maximum(column, max_points, where)

    if column.maximum:
        if max_points and max_points != column.maximum:
            raise ExerciseError(
                f"The maximum of {where} is {column.maximum:g}, but --max-points is {max_points:g}."
            )
        return column
    if max_points:
        return replace(column, maximum_text=f"{max_points:.10g}")
    if column.maximum_text:
        raise ExerciseError(f"The maximum of {where} is 0. Set the maximum with --max-points.")
    return column  # without any maximum, the points aren't scaled


def _resolve_ambiguous_maximum(column: Column, max_points: float | None, where: str) -> Column:
    """Return the column with an ambiguous maximum such as "1,000" resolved by --max-points.

    Raise `ExerciseError` if the maximum stays ambiguous.
    """
    digits = re.sub(r"[.,]", "", column.maximum_text)
    if max_points == column.maximum or (max_points is None and int(digits) >= IMPLAUSIBLE_MAXIMUM):
        return column
    if max_points == int(digits):
        # Where "." marks thousands, points need a decimal comma. gradebook.py uses one if the maximum does.
        return replace(column, maximum_text=f"{digits},0" if "." in column.maximum_text else digits)
    raise ExerciseError(
        f"The maximum of {where} is {column.maximum_text!r}. That could mean {digits} or {column.maximum:g}. "
        "Set the correct maximum with --max-points."
    )


class Objection(NamedTuple):
    """Why points shouldn't go into a column, and what the teacher can do."""

    reason: str
    advice: str


def find_reason_not_to_fill_column(
    column: Column, evidence: ColumnEvidence, full_marks: int, *, was_named: bool, has_tasks: bool
) -> Objection | None:
    """Return why points shouldn't go into a column without the teacher's decision, or None.

    Args:
        column: The column, as `resolve_column_maximum` returned it.
        evidence: The facts about the column's title and cells.
        full_marks: The possible points of the exercises that would go into it.
        was_named: Whether the teacher chose it with --column.
        has_tasks: Whether --tasks is given. One exercise then provides the grades of several weeks.
    """
    if evidence.is_self_filled and not was_named:
        return Objection(
            "looks like a column that the course system fills in automatically",
            "Add the assignment in your course system and export the gradebook again, or name the column "
            "with --column.",
        )
    if evidence.has_kits_id and evidence.names_one and not evidence.column.exercises:
        return Objection(
            "is named after an exercise that isn't graded in this run", "Check --column and --only."
        )
    if evidence.words and len(evidence.words) >= len(evidence.numbers):
        return Objection(
            f'holds grades like "{evidence.words[0]}" instead of points',
            "Set the assignment to show points and export the gradebook again, or enter the grades from "
            "grades.xlsx.",
        )
    if has_tasks and not evidence.is_empty and not was_named:
        return Objection(
            "already has grades, which may be from a different week",
            "Add this week's assignment and export the gradebook again. To replace the existing grades, name "
            "the column with --column.",
        )

    highest = max(evidence.numbers, default=0)
    if not column.maximum_text and highest > MAX_BONUS_FACTOR * full_marks:
        return Objection(
            f"has no maximum and contains a grade of {highest:g}, but only {full_marks} points are possible",
            "Set the column's maximum with --max-points.",
        )
    return None
