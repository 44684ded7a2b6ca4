"""Reads who is in the class from the file that `jobkit grade` gets as --roster or --gradebook.

tables.py offers several readings of the file, such as one for each separator. If roster_headings.py finds known
headings in one of them, roster_rows.py reads the people by those. Otherwise name_list.py guesses from the form
of each cell.
"""

from dataclasses import dataclass, field, replace
from pathlib import Path

from exercises.classroom.downloads.spelling import normalize_spaces
from exercises.classroom.owners.learners import MAX_LEARNERS
from exercises.classroom.rosters.export_shapes import recognize_export
from exercises.classroom.rosters.exports import BLACKBOARD, CANVAS, MOODLE_GRADEBOOK, WORKSHEET, Export
from exercises.classroom.rosters.name_list import guess_roster_entry, is_title_or_footnote
from exercises.classroom.rosters.roster_entry import RosterEntry
from exercises.classroom.rosters.roster_headings import (
    NOT_IDENTIFYING,
    find_table_with_headings,
    identify_person_columns,
)
from exercises.classroom.rosters.roster_rows import read_entries
from exercises.classroom.rosters.tables import Table, read_candidate_tables
from exercises.grader import ExerciseError


@dataclass(frozen=True, slots=True)
class Roster:
    """A class list.

    Args:
        path: Its file.
        table: Its rows, from the headings down.
        entries: The learners in it.
        export: The course system that exported it, if any, and its assignments' columns.
        titles: The lines that were skipped in a list without headings, where a title can look like a name.
        people: The indexes of the columns with names, ids and logins.
    """

    path: Path
    table: Table
    entries: tuple[RosterEntry, ...]
    export: Export = field(default_factory=Export)
    titles: tuple[str, ...] = ()
    people: tuple[int, ...] = ()

    def is_from_same_system(self, layout: str) -> bool:
        """Return whether the roster comes from the course system that `layout` names."""
        if self.export.system == MOODLE_GRADEBOOK:  # Moodle has two kinds of table, and one layout
            return layout == WORKSHEET
        return layout == self.export.system

    def has_same_ids(self, layout: str) -> bool:
        """Return whether the roster uses the same learner ids as a download from the system `layout`.

        If so, each entry's first id is the id in the download's file names.
        """
        return self.export.system == layout and layout in {CANVAS, WORKSHEET, BLACKBOARD}


def read_roster(path: Path, heading: str | None = None) -> Roster:
    """Read a course system's export, a spreadsheet, or a list with a name on each line.

    Args:
        path: The file.
        heading: One of the file's headings. It identifies the row of headings if no heading is recognized.

    Raises:
        ExerciseError: The file isn't a table, or it lists nobody or too many people.
    """
    tables = read_candidate_tables(path)
    if table_with_headings := find_table_with_headings(tables):
        roster = _read_roster_with_headings(path, table_with_headings)
    else:
        # The right separator is the one that splits the most rows.
        table = max(tables, key=lambda table: sum(len(row) > 1 for row in table.rows), default=Table([]))
        roster = _read_plain_name_list(path, table, heading)

    if not roster.entries:
        raise ExerciseError(
            f"{path} contains no names. It needs one name on each line, or a column with the heading Name."
        )
    if len(roster.entries) > MAX_LEARNERS:
        raise ExerciseError(f"{path} lists {len(roster.entries):,} people, but the limit is {MAX_LEARNERS:,}.")
    return roster


def _read_roster_with_headings(path: Path, table: Table) -> Roster:
    """Read a table whose first row has the headings."""
    export = recognize_export(table.rows)
    fields = identify_person_columns(table.rows[0], export)
    entries = read_entries(table, fields, export)
    identifying_columns = tuple(index for index in fields if fields[index] not in NOT_IDENTIFYING)
    return Roster(path, table, tuple(entries), export, people=identifying_columns)


def _read_plain_name_list(path: Path, table: Table, heading: str | None) -> Roster:
    """Read a table without known headings, treating each row as a person.

    If the teacher named a `heading`, only the rows below it count.
    """
    first_row = 0
    for top, row in enumerate(table.rows):
        if heading and normalize_spaces(heading) in map(normalize_spaces, row):
            table = replace(table, rows=table.rows[top:])
            first_row = 1
            break

    titles = [
        ", ".join(filter(None, map(normalize_spaces, row))) for row in table.rows if is_title_or_footnote(row)
    ]
    entries = [guess_roster_entry(index, table.rows[index]) for index in range(first_row, len(table.rows))]
    return Roster(path, table, tuple(filter(None, entries)), titles=tuple(titles))
