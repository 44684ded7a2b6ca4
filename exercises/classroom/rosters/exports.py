"""Defines the records that describe a table exported by a course system, which export_shapes.py builds."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto

from exercises.classroom.downloads.spelling import fold_to_alnum
from exercises.classroom.rosters.table_cells import NUMBER

# `Roster` compares these with the names of the downloads' layouts, the keys of `layouts.READERS`.
CANVAS = "Canvas"
BLACKBOARD = "Blackboard"
BRIGHTSPACE = "Brightspace"
WORKSHEET = "Moodle"  # one assignment's grading worksheet, which has the same ids as its download
MOODLE_GRADEBOOK = "Moodle's gradebook"


NO_GRADE = {"", "-", "--", "\u2013", "\u2014", "N/A", "n/a", "NA"}
# How "excused" or "exempt" begins in several languages, and the short form "EX".
EXCUSED = re.compile(r"(?i)ex$|exe[mn]|excus|befreit|entschuldigt|vrijgest|dispens|isent|esonerat")


_LETTER_GRADE = re.compile(r"[A-F][+-]?")


class PersonField(Enum):
    """The kind of personal data that a roster's column holds."""

    FIRST_NAME = auto()
    LAST_NAME = auto()
    NAME = auto()  # the whole name
    LOGIN = auto()  # a username or an email address
    ID = auto()
    ROLE = auto()
    GROUP = auto()


@dataclass(frozen=True, slots=True)
class Column:
    """An assignment's column.

    Args:
        index: Its index in a row.
        title: The assignment's name.
        maximum_text: Its maximum as written, but without thousands separators; empty if the file has none.
        is_points: False if it shows a percentage or a letter, so that a number there would be misread.
        exercises: The ids of the exercises whose points go into it.
    """

    index: int
    title: str
    maximum_text: str = ""
    is_points: bool = True
    exercises: tuple[str, ...] = ()

    @property
    def maximum(self) -> float:
        """The column's maximum points as a number, or 0 if there is none."""
        return float(self.maximum_text.replace(",", ".")) if NUMBER.fullmatch(self.maximum_text) else 0


@dataclass(frozen=True, slots=True)
class Export:
    """The course system that exported a table, and its columns with people and grades.

    Args:
        system: The course system; empty if the shape is unknown.
        people: What each column about the person holds, by its index, as far as the shape shows that.
        assignments: The columns with grades.
    """

    system: str = ""
    people: Mapping[int, PersonField] = field(default_factory=dict)
    assignments: tuple[Column, ...] = ()


def is_grade(text: str, system: str) -> bool:
    """Return whether a cell holds a grade, and isn't empty, excused or waiting to be graded."""
    if system == BLACKBOARD:  # it writes "Needs Grading", in the course's language
        return any(map(str.isdigit, text)) or bool(_LETTER_GRADE.fullmatch(text))
    return text not in NO_GRADE and not EXCUSED.match(text)


def find_points_possible_row(rows: Sequence[list[str]]) -> list[str]:
    """Return Canvas's "Points Possible" row with each assignment's maximum, or an empty list."""
    return next((row for row in rows if "pointspossible" in map(fold_to_alnum, row)), [])
