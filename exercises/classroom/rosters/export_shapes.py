"""Recognizes which course system exported a table, and finds the table's columns.

Headings are translated, so each system is known by its shape: a few fixed headings, the form of an assignment's
heading, or the values in a column. Sources: Canvas, lib/gradebook_importer.rb; Moodle,
mod/assign/gradingtable.php and grade/export; the help pages of Blackboard and Brightspace on uploads.
"""

import re
from collections.abc import Iterator, Sequence

from exercises.classroom.downloads.spelling import fold_to_alnum, normalize_spaces
from exercises.classroom.rosters.exports import (
    BLACKBOARD,
    BRIGHTSPACE,
    CANVAS,
    MOODLE_GRADEBOOK,
    WORKSHEET,
    Column,
    Export,
    PersonField,
    find_points_possible_row,
)
from exercises.classroom.rosters.table_cells import EXPONENT, NUMBER, read_cell, strip_thousands_marks

PARTICIPANT = re.compile(r"(?P<word>[^\W\d][^\d@]*?) ?(?P<id>\d+)")
"""The first column of Moodle's worksheet: `Participant 11`, `Teilnehmer/in11`."""
_KNOWN_PARTICIPANT = re.compile(r"(?i)participante?|partecipante|teilnehmer(?:/in|in)?|deelnemer")

# The heading of an assignment's column, in each system.
_ASSIGNMENT_HEADINGS = {
    # like "Week 3 (4711)"
    CANVAS: re.compile(r"(?P<title>.+) \(\d+\)"),
    # like "Week 3 Points Grade <Numeric MaxPoints:10>"
    BRIGHTSPACE: re.compile(
        rf"(?i)(?P<title>.+) Points Grade(?: <(?:.*MaxPoints: ?(?P<maximum>[\d.,]+{EXPONENT}))?.*>)?"
    ),
    # like "Week 3 [Total Pts: 10 Score] |500100"; a total says "up to 110"
    BLACKBOARD: re.compile(
        rf"(?P<title>.+?) ?\[[^][]*?(?P<maximum>\d+(?:[.,]\d+|[ ']\d{{3}})*{EXPONENT}) ?"
        r"(?P<shown_as>[^][\d]*)\] ?\| ?\d+"
    ),
    # like "Assignment: Week 3 (Real)"
    MOODLE_GRADEBOOK: re.compile(r"(?P<title>.+) \((?P<shown_as>[^()\d]+)\)"),
}
# How a column is shown, in several languages, if not as points: as a percentage, a letter or text.
_NOT_POINTS = re.compile(r"(?i)percent|pro[zc]ent|pourcent|porcent|lett|letra|buchst|text|complete|feedback")
_TOTAL = re.compile(r"(?i) total \(|\bup to\b")


def recognize_export(rows: Sequence[list[str]]) -> Export:
    """Recognize the course system and the columns of a table whose first row has the headings."""
    headings = [normalize_spaces(heading) for heading in rows[0]]
    heading_keys = [fold_to_alnum(heading) for heading in headings]
    body = [row for row in rows[1:] if "".join(row).strip()]

    # These are the headings in lower case without spaces: "SIS Login ID" is "sisloginid".
    if {"id", "section", "sisloginid"} <= set(heading_keys) or heading_keys[:2] == ["student", "id"]:
        return Export(
            CANVAS, {}, tuple(_find_assignment_columns(CANVAS, headings, find_points_possible_row(body)))
        )
    if "endoflineindicator" in heading_keys or "orgdefinedid" in heading_keys:
        return Export(BRIGHTSPACE, {}, tuple(_find_assignment_columns(BRIGHTSPACE, headings)))
    if len(headings) > 1 and any(map(_ASSIGNMENT_HEADINGS[BLACKBOARD].fullmatch, headings)):
        first_columns = (PersonField.LAST_NAME, PersonField.FIRST_NAME, PersonField.LOGIN, PersonField.ID)
        people = dict(enumerate(first_columns[: len(headings)]))  # the teacher may have deleted columns
        return Export(BLACKBOARD, people, tuple(_find_assignment_columns(BLACKBOARD, headings)))
    return (
        _recognize_moodle_worksheet(headings, body) or _recognize_moodle_gradebook(headings, body) or Export()
    )


def _find_assignment_columns(
    system: str, headings: Sequence[str], maximums: Sequence[str] = ()
) -> Iterator[Column]:
    """Yield the columns that hold grades.

    `maximums` is Canvas's row of maximum points. Other systems put the maximum in the heading.
    """
    for index, heading in enumerate(headings):
        maximum = strip_thousands_marks(read_cell(maximums, index))
        if match := _ASSIGNMENT_HEADINGS[system].fullmatch(heading):
            parts = match.groupdict()
            maximum = strip_thousands_marks(parts.get("maximum") or maximum)
            if system == BLACKBOARD:  # its 1,000 is read as a thousand
                maximum = re.sub(r"[.,](?=\d{3}(?!\d))", "", maximum)
            is_points = not _NOT_POINTS.search(parts.get("shown_as", "")) and not _TOTAL.search(heading)
            yield Column(index, match["title"], maximum, is_points)
        elif fold_to_alnum(maximum) == "readonly":  # Canvas has "(read only)" in place of a total's maximum
            yield Column(index, heading, is_points=False)
        elif NUMBER.fullmatch(maximum):  # added by hand: Canvas makes an assignment of it
            yield Column(index, heading, maximum)


def _find_email_columns(headings: Sequence[str], body: Sequence[list[str]]) -> dict[int, PersonField]:
    """Return the columns in which everybody has an email address, as entries for `Export.people`."""
    columns = {}
    for index in range(len(headings)):
        if body and all(re.fullmatch(r"\S+@\S+", read_cell(row, index)) for row in body):
            columns[index] = PersonField.LOGIN
    return columns


def _recognize_moodle_worksheet(headings: Sequence[str], body: Sequence[list[str]]) -> Export | None:
    """Return the `Export` for Moodle's grading worksheet, or None if the table isn't a worksheet.

    The headings can be in any language. In English, a worksheet looks like this:

    Identifier      Full name  Status     Grade  Maximum grade
    Participant 11  Ada Quill  Submitted         100.00
    """
    heading_keys = [fold_to_alnum(heading) for heading in headings]
    id_index = heading_keys.index("identifier") if "identifier" in heading_keys else 0

    # Every learner is called "Participant 11", with the same word. Somebody can have added a row of totals.
    rows = []
    words = set()
    for row in body:
        if participant := PARTICIPANT.fullmatch(read_cell(row, id_index)):
            rows.append(row)
            words.add(participant["word"])
    if len(words) != 1 or len(rows) < len(body) / 2:
        return None

    people = {id_index: PersonField.ID}
    maximum_index = _find_max_grade_column(heading_keys, rows)
    if maximum_index is None:  # the word alone has to show that it's a worksheet
        return Export(WORKSHEET, people) if _KNOWN_PARTICIPANT.fullmatch(words.pop()) else None
    grade_index = heading_keys.index("grade") if "grade" in heading_keys else maximum_index - 1

    # With anonymous grading there is no name, and the second column is the status. Names are mostly distinct.
    name_index = 1
    has_room_for_names = id_index == 0 and grade_index > name_index + 1 and heading_keys[name_index] != "status"
    if has_room_for_names and len({read_cell(row, name_index) for row in rows}) > len(rows) / 2:
        people[name_index] = PersonField.NAME
    grade = Column(grade_index, headings[grade_index], max(_collect_column_values(maximum_index, rows)))
    return Export(WORKSHEET, people | _find_email_columns(headings, rows), (grade,))


def _find_max_grade_column(heading_keys: Sequence[str], rows: Sequence[list[str]]) -> int | None:
    """Return the index of a Moodle worksheet's "Maximum grade" column, or None.

    The column is found by its English heading, or else by having the same number in every row.
    """
    if "maximumgrade" in heading_keys:
        return heading_keys.index("maximumgrade") or None  # the first column is the learners'
    for index in range(1, len(heading_keys)):
        values = _collect_column_values(index, rows)
        is_one_number = len(values) == 1 and re.fullmatch(r"\d+[.,]\d\d", min(values))  # like 100.00
        # If everybody has full marks already, this is the grade, and the maximum comes next.
        if is_one_number and _collect_column_values(index + 1, rows) != values:
            return index
    return None


def _collect_column_values(index: int, rows: Sequence[list[str]]) -> set[str]:
    return {strip_thousands_marks(read_cell(row, index)) for row in rows}


def _recognize_moodle_gradebook(headings: Sequence[str], body: Sequence[list[str]]) -> Export | None:
    """Return the `Export` for a Moodle gradebook, or None if the table isn't one.

    Such a table starts with two name columns, has columns like `Assignment: Week 3 (Real)`, and ends with the
    time of the download.
    """
    columns = list(_find_assignment_columns(MOODLE_GRADEBOOK, headings))
    # The last column is a Unix time.
    is_stamped = bool(body) and all(re.fullmatch(r"1\d{9}", read_cell(row, len(headings) - 1)) for row in body)
    is_english = any(heading.endswith(" (Real)") for heading in headings)
    if not columns or not (is_stamped or is_english):
        return None
    people = {0: PersonField.FIRST_NAME, 1: PersonField.LAST_NAME} if is_stamped else {}
    return Export(MOODLE_GRADEBOOK, people | _find_email_columns(headings, body), tuple(columns))
