"""Reads the people in a roster whose headings roster_headings.py has identified.

Moodle's grading worksheet is such a roster. It also shows each learner's submission, and that is read too.
"""

import re
from collections.abc import Mapping
from dataclasses import replace

from exercises.classroom.downloads.spelling import fold_to_alnum, normalize_spaces
from exercises.classroom.rosters.export_shapes import PARTICIPANT
from exercises.classroom.rosters.exports import BLACKBOARD, WORKSHEET, Export, PersonField
from exercises.classroom.rosters.name_list import is_title_or_footnote
from exercises.classroom.rosters.roster_entry import NON_LEARNER_ROW, RosterEntry, clean_cell
from exercises.classroom.rosters.roster_headings import Fields
from exercises.classroom.rosters.table_cells import read_cell
from exercises.classroom.rosters.tables import Table

STAFF = re.compile(r"(?i)teacher|instructor|\bta\b|assistant|designer|observer")
STATUS_HEADINGS = {"status", "estado", "statut", "stato"}
# Moodle's "No", in its most used languages.
MOODLES_NO = re.compile(r"(?i)no|non|nein|nee|não|nie|ne|nej|nei|ei|nem|nu|hayır|нет|ні|όχι|いいえ|否|아니오")  # noqa: RUF001


def read_entries(table: Table, fields: Fields, export: Export) -> list[RosterEntry]:
    """Return the learners in the rows below a table's headings, each of them once."""
    entries = []
    seen: set[tuple[str, str]] = set()
    for row_index in range(1, len(table.rows)):
        entry = _read_row(table, row_index, fields, export)
        if entry is None:
            continue
        if export.system == WORKSHEET and export.assignments:
            entry = _add_submission_status(entry, table, fields, grade_index=export.assignments[0].index)

        # Somebody in two sections has two rows. Without an id, two rows of one name are two people.
        identity = (entry.name if entry.has_name else "", entry.id)
        if not entry.id or identity not in seen:
            entries.append(entry)
        seen.add(identity)
    return entries


def _read_row(table: Table, row_index: int, fields: Fields, export: Export) -> RosterEntry | None:
    """Return the learner in a row, or None for staff, totals, footnotes and repeated headings."""
    headings = table.rows[0]
    row = table.rows[row_index]
    if row == headings:
        return None
    if len(headings) == 1:  # then a comma in `Quill, Ada` separates no columns
        row = [", ".join(row)]
    row = [clean_cell(text) for text in row]

    values: dict[PersonField, list[str]] = {field: [] for field in PersonField}
    for index, field in fields.items():
        if index < len(row) and row[index]:
            values[field].append(row[index])
    name = _build_full_name(values)
    logins = values[PersonField.LOGIN]
    shown_name = name or next(iter(logins + values[PersonField.ID]), "")
    ids = _put_system_id_first(values[PersonField.ID], logins, row, export)

    is_staff = any(map(STAFF.search, values[PersonField.ROLE]))
    is_footnote = len(fields) > 1 and not (ids or logins) and is_title_or_footnote([name])
    names_nobody = not fold_to_alnum(shown_name) or NON_LEARNER_ROW.fullmatch(shown_name)
    if names_nobody or is_staff or is_footnote:
        return None
    groups = tuple(values[PersonField.GROUP])
    return RosterEntry(row_index, shown_name, tuple(ids), tuple(logins), groups=groups, has_name=bool(name))


def _build_full_name(values: Mapping[PersonField, list[str]]) -> str:
    """Return a person's full name, or "" if the row has no name."""
    first_names = values[PersonField.FIRST_NAME]
    last_names = values[PersonField.LAST_NAME]
    names = values[PersonField.NAME]
    if not first_names and not last_names:
        return names[0] if names else ""
    # Beside only one half of a name, a column "Name" is the other half.
    first = first_names or names
    last = last_names or names
    return " ".join(first[:1] + last[:1])


def _put_system_id_first(ids: list[str], logins: list[str], row: list[str], export: Export) -> list[str]:
    """Return a person's ids, starting with the one that the course system puts into its downloads' names."""
    if export.system == BLACKBOARD:
        return logins[:1] + ids
    if export.system == WORKSHEET:
        id_index = next(index for index, field in export.people.items() if field is PersonField.ID)
        if participant := PARTICIPANT.fullmatch(read_cell(row, id_index)):  # "Participant 11" becomes "11"
            return [participant["id"], *(id for id in ids if id != participant.string)]
    return ids


def _add_submission_status(entry: RosterEntry, table: Table, fields: Fields, grade_index: int) -> RosterEntry:
    """Return the roster entry with the submission details from Moodle's grading worksheet added.

    Its headings can be in any language, so where they are unknown, the order of the columns decides:

        identifier, name, ..., status, group, grade, maximum, grade can be changed, submitted at, graded at
    """
    headings = [fold_to_alnum(heading) for heading in table.rows[0]]
    row = table.rows[entry.row]

    unknown_indexes = [index for index in range(1, grade_index) if index not in fields]
    status_indexes = [index for index, heading in enumerate(headings) if heading in STATUS_HEADINGS]
    status = "\n".join(read_cell(row, index) for index in status_indexes or unknown_indexes).strip()
    groups = tuple(read_cell(row, index) for index in unknown_indexes[1:] if read_cell(row, index))

    after_maximum = grade_index + 2
    lock_index = headings.index("gradecanbechanged") if "gradecanbechanged" in headings else after_maximum
    # A date is known by its year. Moodle writes "-" for none.
    dates = [
        text
        for text in map(normalize_spaces, row[after_maximum:])
        if text == "-" or re.search(r"\b20\d\d\b", text)
    ]
    has_submission_date = bool(dates) and dates[0] != "-"
    late = re.search(r" - (\d[^-]*) late\b", status)  # "Submitted for grading - 2 hours late"

    return replace(
        entry,
        is_locked=bool(MOODLES_NO.fullmatch(read_cell(row, lock_index))),
        late_by=late[1] if late else "",
        groups=entry.groups or groups,
        status=re.sub(" - .*", "", status),  # "Submitted for grading"
        submitted_at=dates[0] if has_submission_date else "",
        has_submitted=status.startswith("Submitted") or has_submission_date,
    )
