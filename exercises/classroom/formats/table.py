"""Writes a class's results as one table, in CSV and for Excel.

Learners choose their names and file names, so no text may become a formula in a spreadsheet.
"""

import csv
import io
from collections.abc import Iterator, Mapping, Sequence

from exercises.classroom.downloads.exercise_names import build_exercise_sort_key
from exercises.classroom.formats.junit import NOT_IN_XML
from exercises.classroom.grading.record import Course, Grade, Record
from exercises.grader import shorten_exercise_id

FORMULA_STARTS = ("=", "+", "-", "@", "\t", "\r")  # a spreadsheet runs text that starts with one of these
REMARKS = ("problems", "undecided", "not counted", "late", "id", "notes", "similar to", "comment")


def table(course: Course) -> str:
    """Return the class's grades as CSV text.

    The text has no byte order mark, so Excel would misread its accented letters.
    """
    written = io.StringIO()
    writer = csv.writer(written, lineterminator="\n")
    for row in _build_rows(course):
        writer.writerow(escape_formula(value) if isinstance(value, str) else f"{value:.10g}" for value in row)
    return written.getvalue()


def build_workbook(course: Course) -> bytes:
    """Return the class's grades as the content of an .xlsx file.

    Points are stored as numbers. Everything else is stored as text, never as a formula.
    """
    from openpyxl import Workbook  # noqa: PLC0415  the autograder has only Python's own library

    book = Workbook()
    sheet = book.active
    sheet.title = "Grades"
    sheet.freeze_panes = "B2"  # the headings and the names stay in view
    sheet.column_dimensions["A"].width = 28  # characters, for the names

    for row_number, row in enumerate(_build_rows(course), 1):
        for column_number, value in enumerate(row, 1):
            if not isinstance(value, str):
                sheet.cell(row_number, column_number, value)
            elif value:
                cell = sheet.cell(row_number, column_number, NOT_IN_XML.sub("\ufffd", value))
                cell.data_type = "s"  # a string, even if it starts with =
                cell.number_format = "@"  # the cell stays text after the teacher edits it

    written = io.BytesIO()
    book.save(written)
    return written.getvalue()


def _build_rows(course: Course) -> Iterator[list[str | float]]:
    """Yield the table's row of headings, and then one row for each learner.

    A learner's row has the computed and the possible points, the final points, the points for each exercise and
    for each assigned task, and the remarks.
    """
    exercise_ids = set(course.exercises)
    for record in course.records:
        exercise_ids.update(grade.exercise for grade in record.grades)
    exercises = sorted(exercise_ids, key=build_exercise_sort_key)

    is_scaled = any(record.maximum != record.possible for record in course.records)
    scaled = [f"scaled to {course.records[0].maximum:g}"] if is_scaled else []
    task_headings = [f"task {number}" for number in course.tasks]
    yield ["learner", "points", "possible", *scaled, "final", *exercises, *task_headings, *REMARKS]

    for record in course.records:
        by_exercise = {grade.exercise: grade for grade in record.grades}
        remarks = _collect_remarks(record, course.similar.get(record.label, {}))
        marks = [record.computed, record.final] if scaled else [record.final]
        row: list[str | float] = [record.learner, record.points, record.possible]
        row += ["" if points is None else points for points in marks]
        row += [_format_points_cell(by_exercise.get(name)) for name in exercises]
        # With --tasks, only one exercise is graded.
        row += [_format_points_cell(by_exercise.get(exercises[0]), task) for task in course.tasks]
        row += ["; ".join(remarks[heading]) for heading in REMARKS]
        yield row


def _collect_remarks(record: Record, similar: Mapping[str, str]) -> dict[str, Sequence[str]]:
    """Return a learner's remarks for each heading in `REMARKS`."""
    problems = [f"{grade.file}: {grade.problem}" for grade in record.problems] + record.all_review_flags
    undecided = [f"{grade.file}: {grade.undecided_message}" for grade in record.undecided_grades]
    notes = [f"{grade.file}: {grade.note}" for grade in record.grades if grade.note]
    if record.is_settled:
        notes += [f"Settled: {doubt}" for doubt in record.doubts]
    if record.not_uploaded:
        notes.append(f"Not in the gradebook: {record.not_uploaded}")
    return {
        "problems": problems if record.needs_review else [],
        "undecided": undecided if record.needs_review else [],
        "not counted": [f"{file}: {why}" for file, why in record.not_graded] or record.older,
        "late": record.late,
        "id": [record.id],
        "notes": notes,
        "comment": [record.comment],
        "similar to": [
            f"{shorten_exercise_id(exercise)}: {classmates}" for exercise, classmates in similar.items()
        ],
    }


def _format_points_cell(grade: Grade | None, task: int | None = None) -> str | int:
    if grade is None:
        return ""
    if grade.problem:
        return "not graded"
    return grade.points if task is None else grade.sum_task_points(task)


def escape_formula(text: str) -> str:
    """Put an apostrophe before text that a spreadsheet would run as a formula.

    >>> escape_formula("=1+1"), escape_formula("ada")
    ("'=1+1", 'ada')
    """
    return f"'{text}" if text.startswith(FORMULA_STARTS) else text
