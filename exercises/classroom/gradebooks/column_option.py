"""Finds the column that `jobkit grade --column` names, and builds the messages about that option."""

import re
from collections import Counter
from collections.abc import Sequence

from exercises.classroom.downloads.spelling import normalize_spaces
from exercises.classroom.gradebooks.column_evidence import simplify_title
from exercises.classroom.rosters.exports import Column
from exercises.classroom.rosters.roster import Roster
from exercises.grader import ExerciseError


def find_columns_by_name(wanted: str, roster: Roster) -> list[Column]:
    """Return the gradebook's columns that match the value of --column.

    A match of the whole heading is preferred, then a match of the title, then a match of some words.
    """
    assignments = roster.export.assignments
    with_points = [column for column in assignments if column.is_points]
    words = _normalize_title(wanted)
    headings = [_normalize_title(normalize_spaces(heading)) for heading in roster.table.rows[0]]

    by_heading = [
        column for column in (*assignments, *list_unknown_columns(roster)) if words == headings[column.index]
    ]
    by_title = [
        column
        for column in with_points
        if have_same_words(wanted, column.title)
        or have_same_words(wanted, simplify_title(column, roster.export.system))
    ]
    by_some_words = [column for column in with_points if words in headings[column.index]]
    return by_heading or by_title or by_some_words


def list_unknown_columns(roster: Roster) -> list[Column]:
    """Return the columns that neither identify the learner nor were recognized as assignments."""
    known = {*roster.people, *(column.index for column in roster.export.assignments)}
    headings = roster.table.rows[0]
    return [
        Column(index, normalize_spaces(heading)) for index, heading in enumerate(headings) if index not in known
    ]


def have_same_words(title: str, other_title: str) -> bool:
    """Return whether two titles differ only in case, punctuation and spacing.

    >>> have_same_words("HW1:", "hw 1"), have_same_words("HW 1", "HW 1.1")
    (True, False)
    """
    return _normalize_title(title) == _normalize_title(other_title)


def _normalize_title(title: str) -> str:
    """Return a title's words with a space around each, so that "HW 1" isn't found in "HW 10" or "HW 1.1"."""
    words = re.findall(r"\d+(?:\.\d+)*|[^\W\d_]+", title.casefold())  # numbers like 1.1, and runs of letters
    return " ".join(["", *words, ""])


def describe_column_choices(columns: Sequence[Column], roster: Roster) -> str:
    """Return a sentence that asks the teacher to pass one of these columns as --column."""
    return f"Pass --column with one of: {_format_column_titles(columns, roster)}."


def _format_column_titles(columns: Sequence[Column], roster: Roster) -> str:
    """Return the columns' quoted titles, separated by commas, as possible values for --column.

    If two columns share a title, their whole headings are used instead.
    """
    headings = roster.table.rows[0]
    title_counts = Counter(column.title for column in columns)
    names = [
        normalize_spaces(headings[column.index]) if title_counts[column.title] > 1 else column.title
        for column in columns
    ]
    return ", ".join(f'"{name}"' for name in names)


def build_no_such_column_error(wanted: str, columns: Sequence[Column], roster: Roster) -> ExerciseError:
    """Return the error for a --column value that matches no column.

    The message recommends no particular column, because that column may belong to another week.
    """
    others = f" Its columns are {_format_column_titles(columns, roster)}." if columns else ""
    return ExerciseError(
        f'{roster.path} has no column "{wanted}".{others} Check the title in --column, or add the '
        "assignment and export the gradebook again. If jobkit wrote this gradebook.csv, the other "
        "assignments' columns may be missing from it."
    )


def build_unclear_column_error(columns: Sequence[Column], roster: Roster) -> ExerciseError:
    """Return the error that asks the teacher to choose among these columns."""
    advice = (
        describe_column_choices(columns, roster)
        if columns
        else "The file only has columns that identify the students, so add a column for the points."
    )
    return ExerciseError(f"Which column of {roster.path} gets the points? {advice}")
