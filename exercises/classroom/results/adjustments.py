"""Reads adjustments.csv, in which the teacher gives a student other points, a change or a comment.

    student,points (out of 10),change,comment
    Ada Quill,7.5,,Your second file was the right one.
    Bo Lark,,-2,Two days late.

The numbers are on the gradebook's scale. Whatever could be misread stops the run, and names its row.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from exercises.classroom.formats.table import escape_formula
from exercises.classroom.grading.record import Scale
from exercises.classroom.owners.learners import Learner, build_name_sort_key
from exercises.classroom.results.students import StudentIndex
from exercises.classroom.rosters.roster_entry import clean_cell
from exercises.classroom.rosters.table_cells import AMBIGUOUS_NUMBER, read_cell
from exercises.classroom.rosters.tables import HOW_TO_SAVE, Table, read_candidate_tables
from exercises.grader import ExerciseError, shorten_exercise_id

ADJUSTMENTS = "adjustments.csv"
HEADING = re.compile(r"(?i)(student|exercise|points|change|comment)(?: ?\(out of (?P<maximum>[\d.,]+)\))?")
VALUE_HEADINGS = {"points", "change", "comment"}
SIGNED_NUMBER = re.compile(r"(?P<sign>[-+\u2212\u2013]?) ?(?P<digits>\d+(?:[.,]\d+)?|[.,]\d+)")
RUN_TOGETHER = re.compile(r"[;\t]|[ ,][-+]?[\d.,]+$")  # a whole row in the student's cell, like "Ada Quill;7"
SPREADSHEET_ERROR = re.compile(r"#[A-Z/0]+[?!]|Err:\d+")  # what is saved of a text that starts with = or -
SPREADSHEET_SUFFIXES = (".xlsx", ".xls", ".ods", ".numbers")


@dataclass(frozen=True, slots=True)
class Adjustment:
    """One filled-in row, with its number as a spreadsheet shows it."""

    row: int
    points: float | None
    change: float | None
    comment: str
    student: str = ""  # as typed


Adjustments = dict[tuple[str, Scale], Adjustment]
"""The adjustments, by the learner's label and the gradebook's column."""


def build_blank_adjustments(learners: Mapping[str, Learner], scales: Sequence[Scale]) -> bytes:
    """Return the file with an empty row for each student, or for each student and column."""
    index = StudentIndex(learners)
    names = sorted(map(index.get_unique_name, learners), key=build_name_sort_key)
    if len(scales) == 1:
        rows = [["student", f"points (out of {scales[0].maximum:g})", "change", "comment"]]
        rows += [[escape_formula(name), "", "", ""] for name in names]
    else:
        rows = [["student", "exercise", "points", "change", "comment"]]
        for name in names:
            rows += [[escape_formula(name), _name_exercises(scale), "", "", ""] for scale in scales]
    return Table(rows, encoding="utf-8-sig").as_bytes()  # Excel needs the byte order mark for accents


def read_adjustments(folder: Path, learners: Mapping[str, Learner], scales: Sequence[Scale]) -> Adjustments:
    """Read the adjustments in a results folder. Without the file, there are none.

    Raises:
        ExerciseError: The file or one of its rows can't be understood.
    """
    path = folder / ADJUSTMENTS
    for other in map(path.with_suffix, SPREADSHEET_SUFFIXES):
        if other.exists() and (not path.exists() or other.stat().st_mtime > path.stat().st_mtime):
            raise ExerciseError(f'jobkit reads only {path}, but {other.name} is newer. Save it as "CSV UTF-8".')
    if not path.exists():
        return {}
    rows, top = _find_headings(path)
    headings = [read_cell(rows[top], column) for column in range(len(rows[top]))]

    index = StudentIndex(learners)
    adjustments: Adjustments = {}
    for number, row in enumerate(rows[top + 1 :], top + 2):
        try:
            cells = _read_cells(row, headings)
            has_value = any(cells.get(heading) for heading in VALUE_HEADINGS)
            if not has_value and (not RUN_TOGETHER.search(cells["student"]) or index.find(cells["student"])):
                continue
            key = (index.require(clean_cell(cells["student"])), _find_scale(cells, scales))
            if key in adjustments:
                raise ExerciseError(f"Row {adjustments[key].row} is about this student too. Join the two rows.")  # noqa: TRY301
            adjustments[key] = _parse_adjustment(number, cells, key[1], headings)
        except ExerciseError as problem:
            raise ExerciseError(f"{path}, row {number}: {problem}") from None
    return adjustments


def _find_headings(path: Path) -> tuple[list[list[str]], int]:
    """Return the file's rows, and the index of the one with the headings."""
    try:
        tables = read_candidate_tables(path, strict=True)
    except ExerciseError as problem:
        raise ExerciseError(str(problem).replace(HOW_TO_SAVE, 'Save it as "CSV UTF-8".')) from None
    for table in tables:
        for top, row in enumerate(table.rows):
            names = {_name_heading(read_cell(row, column)) for column in range(len(row))}
            if "student" not in names or not names & VALUE_HEADINGS:
                continue
            if table.bad_quote_row:  # the quoted text would swallow the next students' rows
                raise ExerciseError(f"{path}, row {table.bad_quote_row}: Put quotes only around a whole cell.")
            return table.rows, top
    raise ExerciseError(
        f"{path} has no row with the headings student, points, change and comment, each in a column of its own."
    )


def _name_heading(text: str) -> str:
    heading = HEADING.fullmatch(text)
    return heading[1].lower() if heading else ""


def _read_cells(row: Sequence[str], headings: Sequence[str]) -> dict[str, str]:
    """Return a row's cells by their headings' names."""
    if len(row) > len(headings) and "".join(row[1:]).strip():
        raise ExerciseError("It has more cells than there are headings. Put quotes around a text with a comma.")
    names = list(map(_name_heading, headings))
    cells = dict.fromkeys(names, "")
    for heading, name, text in zip(headings, names, map(str.strip, row), strict=False):
        if name and not cells[name]:
            cells[name] = text
        # Beside all three, another column holds the teacher's notes. Otherwise its heading may be misspelled.
        elif text and (name or not heading or not VALUE_HEADINGS.issubset(names)):
            raise ExerciseError(f'"{text}" isn\'t in one of the columns student, points, change and comment.')
    return cells


def _name_exercises(scale: Scale) -> str:
    return " ".join(map(shorten_exercise_id, scale.exercises))


def _find_scale(cells: Mapping[str, str], scales: Sequence[Scale]) -> Scale:
    """Return the gradebook's column that a row is about."""
    wanted = set(cells.get("exercise", "").split())
    fitting = [scale for scale in scales if not wanted or wanted == set(_name_exercises(scale).split())]
    if len(fitting) != 1:
        choices = " or ".join(f'"{_name_exercises(scale)}"' for scale in scales)
        raise ExerciseError(f"In a column with the heading exercise, say which points you mean: {choices}.")
    return fitting[0]


def _parse_adjustment(row: int, cells: Mapping[str, str], scale: Scale, headings: Sequence[str]) -> Adjustment:
    points = _parse_number(cells.get("points", ""), scale)
    change = _parse_number(cells.get("change", ""), scale)
    comment = cells.get("comment", "").replace("\r\n", "\n")
    if points is not None and change is not None:
        raise ExerciseError(f"{cells['student']} has both points and a change. Keep one of them.")
    if points is not None and not re.match(r"'?[\d.,]", cells["points"]):
        raise ExerciseError(f'"{cells["points"]}" has a sign, so put it into the column change.')
    if SPREADSHEET_ERROR.fullmatch(comment):
        raise ExerciseError(f'The comment "{comment}" is an error from your spreadsheet. Start it with a word.')
    if SIGNED_NUMBER.fullmatch(comment):
        raise ExerciseError(f'The comment "{comment}" is only a number. Put it under points or change.')

    for heading in filter(None, map(HEADING.fullmatch, headings)):
        is_other_scale = heading["maximum"] and heading["maximum"].replace(",", ".") != f"{scale.maximum:g}"
        if is_other_scale and (points, change) != (None, None):
            raise ExerciseError(
                f"Its points are out of {heading['maximum']}, but this run's are out of {scale.maximum:g}. "
                "Pass the same options as before, or convert the numbers and correct the heading."
            )
    return Adjustment(row, points, change, comment, cells["student"])


def _parse_number(text: str, scale: Scale) -> float | None:
    if not text:
        return None
    number = SIGNED_NUMBER.fullmatch(text.removeprefix("'"))
    if number is None or AMBIGUOUS_NUMBER.fullmatch(number["digits"]):
        raise ExerciseError(f'"{text}" isn\'t a number like 7, 7.25 or -2.')
    size = float(number["digits"].replace(",", "."))
    if size > scale.maximum:
        raise ExerciseError(f'"{text}" is more than the {scale.maximum:g} points that are possible.')
    return size if number["sign"] in {"", "+"} else -size
