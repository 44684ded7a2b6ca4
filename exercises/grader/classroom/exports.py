"""Tells which course system exported a table, and where its columns are.

Headings are translated, so each system is known by its shape. Sources: Canvas, lib/gradebook_importer.rb;
Moodle, mod/assign/gradingtable.php and grade/export; the help pages of Blackboard and Brightspace on uploads.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from exercises.grader.classroom.file_names import letters, spaced

CANVAS = "Canvas"
BLACKBOARD = "Blackboard"
BRIGHTSPACE = "Brightspace"
WORKSHEET = "Moodle"  # one assignment's grading worksheet, which has the same ids as its download
MOODLE_GRADEBOOK = "Moodle's gradebook"

_EXPONENT = r"(?:[eE][-+]?\d\d?)?"  # a spreadsheet can save 100 as 1.00E+02
NUMBER = re.compile(rf"\d+(?:[.,]\d+)?{_EXPONENT}")
PARTICIPANT = re.compile(r"(?P<word>[^\W\d][^\d@]*?) ?(?P<id>\d+)")
"""The first column of Moodle's worksheet: `Participant 11`, `Teilnehmer/in11`."""

NO_GRADE = {"", "-", "--", "\u2013", "\u2014", "N/A", "n/a", "NA"}
# How "excused" or "exempt" begins in several languages, and the short form "EX".
EXCUSED = re.compile(r"(?i)ex$|exe[mn]|excus|befreit|entschuldigt|vrijgest|dispens|isent|esonerat")

AMBIGUOUS = re.compile(r"[1-9]\d{0,2}[.,]\d{3}")
"""A number like 1,000, which is a thousand in English and one in German."""

_GROUPED = re.compile(
    r"""[1-9]\d{0,2}
    (?P<separator>[., '\u2019])\d{3} (?:(?P=separator)\d{3})*  # the thousands
    (?:(?!(?P=separator))[.,]\d+)?                             # the decimals, behind another mark
    """,
    re.VERBOSE,
)
_POINTS = re.compile(rf"(?:(?<![\w.,])(?:-?[.,](?=\d)|-))?{NUMBER.pattern}")  # also -2 and .5
# A mark that can only separate thousands: the comma in 1,000.00, or the space in 1 000.
_THOUSANDS = re.compile(r"(?<=\d)(?:[.,](?=\d{3}[.,]\d)|[ '](?=\d{3}(?!\d)))")
_LETTER_GRADE = re.compile(r"[A-F][+-]?")
_KNOWN_PARTICIPANT = re.compile(r"(?i)participante?|partecipante|teilnehmer(?:/in|in)?|deelnemer")
# The heading of an assignment's column, in each system.
_ASSIGNMENTS = {
    # like "ex01 (4711)"
    CANVAS: re.compile(r"(?P<title>.+) \(\d+\)"),
    # like "ex01 Points Grade <Numeric MaxPoints:10>"
    BRIGHTSPACE: re.compile(
        rf"(?i)(?P<title>.+) Points Grade(?: <(?:.*MaxPoints: ?(?P<most>[\d.,]+{_EXPONENT}))?.*>)?"
    ),
    # ex01 [Total Pts: 10 Score] |500100; a total says "up to 110".
    BLACKBOARD: re.compile(
        rf"(?P<title>.+?) ?\[[^][]*?(?P<most>\d+(?:[.,]\d+|[ ']\d{{3}})*{_EXPONENT}) ?"
        r"(?P<shown_as>[^][\d]*)\] ?\| ?\d+"
    ),
    # like "Assignment: ex01 (Real)"
    MOODLE_GRADEBOOK: re.compile(r"(?P<title>.+) \((?P<shown_as>[^()\d]+)\)"),
}
# How a column is shown, in several languages, if not as points: as a percentage, a letter or text.
_NOT_POINTS = re.compile(r"(?i)percent|pro[zc]ent|pourcent|porcent|lett|letra|buchst|text|complete|feedback")
_TOTAL = re.compile(r"(?i) total \(|\bup to\b")


@dataclass(frozen=True, slots=True)
class Column:
    """An assignment's column.

    Args:
        place: Its index in a row.
        title: The assignment's name.
        most: Its maximum as written, but without thousands separators; empty if the file has none.
        is_points: False if it shows a percentage or a letter, so that a number there would be misread.
        exercises: The ids of the exercises whose points go into it.
    """

    place: int
    title: str
    most: str = ""
    is_points: bool = True
    exercises: tuple[str, ...] = ()

    @property
    def maximum(self) -> float:
        """The maximum as a number; 0 if there is none."""
        return float(self.most.replace(",", ".")) if NUMBER.fullmatch(self.most) else 0


@dataclass(frozen=True, slots=True)
class Export:
    """The course system that exported a table, and its columns with people and grades.

    Args:
        system: The course system; empty if the shape is unknown.
        people: The kind of each column about the person, by its index. `roster.HEADINGS` has the kinds.
        assignments: The columns with grades.
    """

    system: str = ""
    people: Mapping[int, str] = field(default_factory=dict)
    assignments: tuple[Column, ...] = ()


def cell(row: Sequence[str], place: int) -> str:
    """Return a row's cell with its whitespace tidied; empty if the row is too short."""
    return spaced("".join(row[place : place + 1]))


def is_grade(text: str, system: str) -> bool:
    """Return whether a cell holds a grade, and isn't empty, excused or waiting to be graded."""
    if system == BLACKBOARD:  # it writes "Needs Grading", in the course's language
        return any(map(str.isdigit, text)) or bool(_LETTER_GRADE.fullmatch(text))
    return text not in NO_GRADE and not EXCUSED.match(text)


def number_in(grade: str) -> float | None:
    """Return the points in a cell; None for a word, a letter or a percentage.

    >>> [number_in(text) for text in ("31,20", "1,000.00", "Needs Grading(30.00)", "B+", "85 %")]
    [31.2, 1000.0, 30.0, None, None]
    """
    found = _POINTS.search(_THOUSANDS.sub("", grade))
    return float(found[0].replace(",", ".")) if found and "%" not in grade else None


def _without_thousands(number: str) -> str:
    """Drop the separators between a number's thousands, unless one could be its decimal mark.

    >>> [_without_thousands(text) for text in ("1,000.00", "1.000,00", "1 000", "1,000")]
    ['1000.00', '1000,00', '1000', '1,000']
    """
    grouped = _GROUPED.fullmatch(number)
    if not grouped or AMBIGUOUS.fullmatch(number):
        return number
    return number.replace(grouped["separator"], "")


def points_possible(rows: Sequence[list[str]]) -> list[str]:
    """Return the row in which Canvas has each assignment's maximum; empty if there is none."""
    return next((row for row in rows if "pointspossible" in map(letters, row)), [])


def export_of(rows: Sequence[list[str]]) -> Export:
    """Recognise the course system and the columns of a table whose first row has the headings."""
    headings = [spaced(heading) for heading in rows[0]]
    keys = [letters(heading) for heading in headings]
    body = [row for row in rows[1:] if "".join(row).strip()]

    # The keys are the headings without case and gaps: "SIS Login ID" is "sisloginid".
    if {"id", "section", "sisloginid"} <= set(keys) or keys[:2] == ["student", "id"]:
        return Export(CANVAS, {}, tuple(_assignments(CANVAS, headings, points_possible(body))))
    if "endoflineindicator" in keys or "orgdefinedid" in keys:
        return Export(BRIGHTSPACE, {}, tuple(_assignments(BRIGHTSPACE, headings)))
    if len(headings) > 1 and any(map(_ASSIGNMENTS[BLACKBOARD].fullmatch, headings)):
        people = dict(enumerate(("last", "first", "login", "id")))
        return Export(BLACKBOARD, people, tuple(_assignments(BLACKBOARD, headings)))
    return _worksheet(headings, body) or _moodle_gradebook(headings, body) or Export()


def _assignments(system: str, headings: Sequence[str], maximums: Sequence[str] = ()) -> Iterator[Column]:
    """Yield the columns with grades. Canvas has their `maximums` in a row; others have them in the headings."""
    for place, heading in enumerate(headings):
        most = _without_thousands(cell(maximums, place))
        if found := _ASSIGNMENTS[system].fullmatch(heading):
            parts = found.groupdict()
            most = _without_thousands(parts.get("most") or most)
            if system == BLACKBOARD:  # its 1,000 is read as a thousand
                most = re.sub(r"[.,](?=\d{3}(?!\d))", "", most)
            is_points = not _NOT_POINTS.search(parts.get("shown_as", "")) and not _TOTAL.search(heading)
            yield Column(place, found["title"], most, is_points)
        elif letters(most) == "readonly":  # Canvas has "(read only)" in place of a total's maximum
            yield Column(place, heading, is_points=False)
        elif NUMBER.fullmatch(most):  # added by hand: Canvas makes an assignment of it
            yield Column(place, heading, most)


def _addresses(headings: Sequence[str], body: Sequence[list[str]]) -> dict[int, str]:
    """Return the columns in which everybody has an email address, as entries for `Export.people`."""
    columns = {}
    for place in range(len(headings)):
        if body and all(re.fullmatch(r"\S+@\S+", cell(row, place)) for row in body):
            columns[place] = "login"
    return columns


def _worksheet(headings: Sequence[str], body: Sequence[list[str]]) -> Export | None:
    """Read Moodle's grading worksheet: identifier, name, ..., status, group, grade, and one maximum for all."""
    keys = [letters(heading) for heading in headings]
    id_place = keys.index("identifier") if "identifier" in keys else 0

    # Every learner is called "Participant 11", with the same word. Somebody can have added a row of totals.
    rows = []
    words = set()
    for row in body:
        if participant := PARTICIPANT.fullmatch(cell(row, id_place)):
            rows.append(row)
            words.add(participant["word"])
    if len(words) != 1 or 2 * len(rows) < len(body):  # at least half of the rows have to be participants
        return None

    people = {id_place: "id"}
    maximum_place = _place_of_maximum(keys, rows)
    if maximum_place is None:  # the word alone has to show that it's a worksheet
        return Export(WORKSHEET, people) if _KNOWN_PARTICIPANT.fullmatch(words.pop()) else None
    grade_place = keys.index("grade") if "grade" in keys else maximum_place - 1

    # With anonymous grading there is no name, and the second column is the status. Names are mostly distinct.
    has_room_for_names = id_place == 0 and grade_place > 2 and keys[1] != "status"  # noqa: PLR2004
    if has_room_for_names and 2 * len({cell(row, 1) for row in rows}) > len(rows):
        people[1] = "name"
    grade = Column(grade_place, headings[grade_place], max(_numbers_at(maximum_place, rows)))
    return Export(WORKSHEET, people | _addresses(headings, rows), (grade,))


def _place_of_maximum(keys: Sequence[str], rows: Sequence[list[str]]) -> int | None:
    """Find a worksheet's maximum: by its English heading, or as the one number that every row has."""
    if "maximumgrade" in keys:
        return keys.index("maximumgrade") or None  # the first column is the learners'
    for place in range(1, len(keys)):
        values = _numbers_at(place, rows)
        is_one_number = len(values) == 1 and re.fullmatch(r"\d+[.,]\d\d", min(values))
        # If everybody has full marks already, this is the grade, and the maximum comes next.
        if is_one_number and _numbers_at(place + 1, rows) != values:
            return place
    return None


def _numbers_at(place: int, rows: Sequence[list[str]]) -> set[str]:
    return {_without_thousands(cell(row, place)) for row in rows}


def _moodle_gradebook(headings: Sequence[str], body: Sequence[list[str]]) -> Export | None:
    """Read Moodle's gradebook: two names, ..., `Assignment: ex01 (Real)`, ..., and when it was downloaded."""
    columns = list(_assignments(MOODLE_GRADEBOOK, headings))
    # The last column is a Unix time.
    is_stamped = bool(body) and all(re.fullmatch(r"1\d{9}", cell(row, len(headings) - 1)) for row in body)
    is_english = any(heading.endswith(" (Real)") for heading in headings)
    if not columns or not (is_stamped or is_english):
        return None
    people = {0: "first", 1: "last"} if is_stamped else {}
    return Export(MOODLE_GRADEBOOK, people | _addresses(headings, body), tuple(columns))
