"""Collects facts about a gradebook column's title and cells, from which columns.py chooses the columns."""

import re
from collections.abc import Collection
from dataclasses import dataclass, replace

from exercises.classroom.downloads.exercise_names import EXACT_ID, NUMBER, list_named_exercises
from exercises.classroom.downloads.file_names import NameReader
from exercises.classroom.rosters import exports
from exercises.classroom.rosters.exports import Column, is_grade
from exercises.classroom.rosters.roster import Roster
from exercises.classroom.rosters.table_cells import parse_points, read_cell
from exercises.grader import shorten_exercise_id

OTHER_WORK_TITLE = re.compile(
    r"(?i)\b(?:quiz|test|exam|midterm|final|forum|klausur|cuestionario|resub|redo|late\b|draft)"
)
"""Words in a title that suggest other work than the assignment, whatever else the title says."""
AUTO_FILLED_TITLE = re.compile(
    r"""
    roll[ ]call | attendance | anwesenheit | asistencia | pr[ée]sences?\b | aanwezigheid
    | ^(?:(?:weighted|course|category|running|grand)[ ])?total$ | ^overall[ ]grade$
    | ^kurs[ ]gesamt$ | ^cursustotaal$ | ^totale?[ ](?:d\w+[ ])?c[ou]\w+$  # "Total du cours", "Totale corso"
    | ^(?:lesson|workshop|scorm[ ]package|h5p|interactive[ ]content|external[ ]tool):[ ]
    """,
    re.IGNORECASE | re.VERBOSE,
)
"""Titles of columns that a course system fills itself: attendance, totals, Moodle's self-grading activities."""
# A second number after the exercise's, as in "ex51-53" or "Exercise 3.1", but not a date or "- 10 points".
MORE_NUMBERS = re.compile(r"(?i)\d ?(?:[-\u2013+&,./]|and|to) ?\d\d?(?![\d/.-]| ?p)")


@dataclass(frozen=True, slots=True)
class ColumnEvidence:
    """The facts about a gradebook column that help to decide whether it should get the points.

    Args:
        column: The column. Its `exercises` are the assigned ones that its title names.
        has_kits_id: Whether the title has an exact id, like `newest_wins` or `ex51`.
        is_only_a_name: Whether the title has nothing else but the exercise's topic or a word like "Homework".
        names_one: Whether the title names exactly one exercise, assigned or not.
        is_other_work: Whether the title calls it a quiz, an exam or the like.
        is_self_filled: Whether the title is that of a column which the course system fills.
        numbers: The grades in it that are numbers.
        words: The other grades in it, such as `complete`, `B+` or `85%`.
    """

    column: Column
    has_kits_id: bool
    is_only_a_name: bool
    names_one: bool
    is_other_work: bool
    is_self_filled: bool
    numbers: tuple[float, ...]
    words: tuple[str, ...]

    @property
    def is_empty(self) -> bool:
        """Whether no learner has a grade in the column."""
        return not self.numbers and not self.words


def gather_column_evidence(column: Column, roster: Roster, assigned: Collection[str]) -> ColumnEvidence:
    """Collect the facts about one gradebook column from its title and its cells.

    `assigned` has the ids of the assigned exercises.
    """
    system = roster.export.system
    numbers = []
    text_grades = []
    for entry in roster.entries:
        text = read_cell(roster.table.rows[entry.row], column.index)
        if not is_grade(text, system):
            continue
        number = parse_points(text)
        if number is None:
            text_grades.append(text)
        else:
            numbers.append(number)

    named = list_named_exercises(column.title, assigned)
    exercises = tuple(exercise_id for exercise_id in assigned if shorten_exercise_id(exercise_id) in named)
    # The pattern starts at a number's last digit.
    has_more_numbers = any(
        MORE_NUMBERS.match(column.title, found.end() - 1) for found in NUMBER.finditer(column.title)
    )
    # A title is read like a folder's name. All but its exercise and words like "Homework" ends up in `person`.
    other_words = NameReader(assigned).folder(simplify_title(column, system)).person
    return ColumnEvidence(
        column=replace(column, exercises=exercises),
        has_kits_id=bool(EXACT_ID.search(column.title)),
        is_only_a_name=not other_words,
        names_one=len(named) == 1 and not has_more_numbers,
        is_other_work=bool(OTHER_WORK_TITLE.search(column.title)),
        is_self_filled=bool(AUTO_FILLED_TITLE.search(column.title)),
        numbers=tuple(numbers),
        words=tuple(text_grades),
    )


def simplify_title(column: Column, system: str) -> str:
    """Return a title without punctuation, and without the `Assignment:` that Moodle puts before it."""
    name = column.title.split(": ", 1)[-1] if system == exports.MOODLE_GRADEBOOK else column.title
    return re.sub(r"[:,()[\]]", " ", name)
