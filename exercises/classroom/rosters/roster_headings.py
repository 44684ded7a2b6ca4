"""Finds a roster's row of headings, and identifies the data in each column.

The headings needn't be in the first row: titles can come above them. A column is known by its heading, in
several languages, or by its position in a course system's export (see export_shapes.py).
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from exercises.classroom.downloads.spelling import fold_to_alnum
from exercises.classroom.rosters.export_shapes import PARTICIPANT, recognize_export
from exercises.classroom.rosters.exports import Export, PersonField
from exercises.classroom.rosters.table_cells import read_cell
from exercises.classroom.rosters.tables import Table

_HEADING_PREFIX = (
    "(?:student|learner|participant|user|preferred|legal)?s?"  # a prefix, as in "Student's first name"
)
# Headings as `fold_to_alnum` writes them: without case, accents and spaces. The first match counts.
HEADINGS = {
    PersonField.FIRST_NAME: rf"{_HEADING_PREFIX}(?:first|given|fore)names?|first|vorname|prenom|voornaam",
    PersonField.LAST_NAME: (
        rf"{_HEADING_PREFIX}(?:last|family|sur)names?|last|nachname|familienname|nomdefamille|apellidos?|achternaam"
    ),
    PersonField.LOGIN: (
        r"(?:github)?username|user|login|(?:sis)?loginid|netid|anmeldename"
        r"|benutzername|gebruikersnaam|displayid|e?mail\w*|\w+email|\w*courriel"
    ),
    PersonField.NAME: (
        rf"{_HEADING_PREFIX}(?:full|display|sortable)?names?|students?|learners?|participants?|nom|nomcomplet|nombre"
        r"|nombrecompleto|naam|vollstandigername"
    ),
    PersonField.ID: (
        rf"{_HEADING_PREFIX}(?:id|idnumber|number)|studentno|identifier|identifiant|sisuserid|orgdefinedid|sid|matrikel\w+"
    ),
    PersonField.ROLE: r"roles?",
    PersonField.GROUP: r"(?:group|team)s?(?:name)?|grupp?[eo]n?|group[e]?|groep",
}
NOT_IDENTIFYING = {PersonField.ROLE, PersonField.GROUP}
MAX_TITLE_ROWS = 30
SAMPLE_ROWS = 30  # enough to recognize an export by its shape

Fields = dict[int, PersonField]
"""What each column about the person holds, by the column's index."""


class _HeadingScore(NamedTuple):
    """A measure of how much a row looks like a row of headings.

    Scores compare as tuples, so the second field only breaks a tie.
    """

    known_columns: int
    filled_cells: int  # counted only in a course system's export


def find_table_with_headings(tables: Sequence[Table]) -> Table | None:
    """Return the table that has the best row of headings, without the rows above that row.

    Return None if no heading is recognized.
    """
    best_table = None
    best_score = _HeadingScore(known_columns=0, filled_cells=0)
    for top in range(MAX_TITLE_ROWS):  # from the top, so that the highest of equal rows wins
        for table in tables:
            rows = table.rows[top : top + SAMPLE_ROWS]
            if rows and (score := _score_first_row_as_headings(rows)) > best_score:
                best_table = replace(table, rows=table.rows[top:])
                best_score = score
    return best_table


def _score_first_row_as_headings(rows: Sequence[list[str]]) -> _HeadingScore:
    first_row = rows[0]
    # The rows below a worksheet's "Participant 11" have the shape of a worksheet too, but it's no heading.
    is_a_learner = PARTICIPANT.fullmatch(read_cell(first_row, 0))
    by_shape = {} if is_a_learner else recognize_export(rows).people
    known_columns = _identify_columns_by_heading(first_row).keys() | by_shape.keys()
    filled_cells = [text for text in first_row if text.strip()] if by_shape else []
    return _HeadingScore(len(known_columns), len(filled_cells))


def identify_person_columns(headings: Sequence[str], export: Export) -> Fields:
    """Return the kind of personal data in each column, based on the headings and the export's format."""
    by_heading = _identify_columns_by_heading(headings)
    # A known heading is surer than a position. But a person can have several ids.
    by_shape = {
        index: field
        for index, field in export.people.items()
        if field is PersonField.ID or field not in by_heading.values()
    }
    # An assignment can be called "Email etiquette".
    assignments = {column.index for column in export.assignments}
    fields = {index: field for index, field in (by_shape | by_heading).items() if index not in assignments}

    # In French, "Nom" is the whole name or the surname. If both halves are there, the position says which.
    if {PersonField.FIRST_NAME, PersonField.LAST_NAME} <= {*by_shape.values(), *by_heading.values()}:
        fields |= {
            index: field for index, field in by_shape.items() if by_heading.get(index) is PersonField.NAME
        }

    # `Entry.ids` gets this order. The column that is called just "ID" comes first: it has Canvas's own id.
    in_order = sorted(fields, key=lambda index: (fold_to_alnum(headings[index]) != "id", index))
    return {index: fields[index] for index in in_order}


def _identify_columns_by_heading(row: Sequence[str]) -> Fields:
    """Return the kind of personal data in each column, treating this row as the headings.

    The result is empty unless one of the headings identifies a person.
    """
    fields: Fields = {}
    for index, text in enumerate(row):
        heading = fold_to_alnum(re.sub(r"\(.*\)", "", text))  # "Name (as on the card)" gives "name"
        # An address like ada@mail.example is no heading, and neither is the username email7.
        if "@" in text or any(map(str.isdigit, heading)):
            continue
        for field, pattern in HEADINGS.items():
            if re.fullmatch(pattern, heading):
                fields[index] = field
                break
    return fields if set(fields.values()) - NOT_IDENTIFYING else {}
