"""Reads who is in the class from a roster or a gradebook.

tables.py offers several readings of the file. `read_roster` takes the one with the best row of headings, and
reads each column by its kind, a key of `HEADINGS`. Without known headings, it guesses from each cell's form.
A place is a column's index in a row.
"""

import re
import unicodedata
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import NamedTuple

from exercises.grader import ExerciseError
from exercises.grader.classroom.exports import (
    BLACKBOARD,
    CANVAS,
    MOODLE_GRADEBOOK,
    PARTICIPANT,
    WORKSHEET,
    Export,
    cell,
    export_of,
)
from exercises.grader.classroom.file_names import letters, spaced, words_of
from exercises.grader.classroom.submissions import MOST_LEARNERS
from exercises.grader.classroom.tables import Table, readings

_OF = "(?:student|learner|participant|user|preferred|legal)?s?"  # a prefix, as in "Student's first name"
# Headings as `letters` writes them: without case, accents and gaps.
HEADINGS = {
    "first": rf"{_OF}(?:first|given|fore)names?|first|vorname|prenom|voornaam",
    "last": rf"{_OF}(?:last|family|sur)names?|last|nachname|familienname|nomdefamille|apellidos?|achternaam",
    "login": r"(?:github)?username|user|login|(?:sis)?loginid|netid|anmeldename"
    r"|benutzername|gebruikersnaam|displayid|e?mail\w*|\w+email|\w*courriel",
    "name": rf"{_OF}(?:full|display|sortable)?names?|students?|learners?|participants?|nom|nomcomplet|nombre"
    r"|nombrecompleto|naam|vollstandigername",
    "id": rf"{_OF}(?:id|idnumber|number)|studentno|identifier|identifiant|sisuserid|orgdefinedid|sid"
    r"|matrikel\w+",
    "role": r"roles?",
    "group": r"(?:group|team)s?(?:name)?|grupp?[eo]n?|group[e]?|groep",
}
NOT_IDENTIFYING = {"role", "group"}
STATUS_HEADINGS = {"status", "estado", "statut", "stato"}
MOST_TITLE_ROWS = 30
EMAIL = re.compile(r"[\w.+-]+@[\w.-]+")
# Rows that stand among the learners but are none, such as "Points Possible" or "24 students".
NO_LEARNER = re.compile(r"(?i)points possible|student, test|test student|(?:grand )?total\b.*|average|\d+ \w+s")
# `_is_title` uses these three: signs of a title, those that are surnames too, and words that settle it.
TITLE = re.compile(r"(?i)^#|:|\b(?:roster|list|course|class|export(?:ed)?|report|semester|generated|20\d\d)\b")
SURNAME_OR_TITLE = re.compile(r"(?i)\b(?:list|class|course)\b")
TITLE_WORD = re.compile(
    r"(?i)\b(?:students?|names?|participants?|learners?|spring|summer|fall|autumn|winter|my|of)\b"
)
# Moodle's "No", in its most used languages.
NO = re.compile(r"(?i)no|non|nein|nee|não|nie|ne|nej|nei|ei|nem|nu|hayır|нет|ні|όχι|いいえ|否|아니오")  # noqa: RUF001
STAFF = re.compile(r"(?i)teacher|instructor|\bta\b|assistant|designer|observer")


@dataclass(frozen=True, slots=True)
class Entry:
    """One person on a roster.

    Args:
        row: The index of their row in the table.
        name: As written.
        ids: Student numbers and the like; in Canvas's and Moodle's files the system's own id comes first.
        logins: Usernames and email addresses.
        is_late: Whether Moodle's status says so.
        groups: The teams that they may be in.
        status: What Moodle's worksheet says of their submission, in any language.
        has_submitted: Whether that worksheet shows a submission.
        is_locked: Whether that worksheet says that their grade can't be changed.
        has_name: False if `name` is only their login or number.
    """

    row: int
    name: str
    ids: tuple[str, ...] = ()
    logins: tuple[str, ...] = ()
    is_late: bool = False
    groups: tuple[str, ...] = ()
    status: str = ""
    has_submitted: bool = False
    is_locked: bool = False
    has_name: bool = True

    @property
    def id(self) -> str:
        """The first id, or else the first login; empty if there is neither."""
        return next(iter((*self.ids, *self.logins)), "")


@dataclass(frozen=True, slots=True)
class Roster:
    """A class list: the table from its row of headings down, and the people in it.

    `titles` has the lines that were skipped in a list without headings, where a title can look like a name.
    `people` has the indexes of the columns with names, ids and logins.
    """

    path: Path
    table: Table
    entries: tuple[Entry, ...]
    export: Export = field(default_factory=Export)
    titles: tuple[str, ...] = ()
    people: tuple[int, ...] = ()

    def is_from(self, layout: str) -> bool:
        """Return whether this table comes from the same course system as a download with this layout."""
        return layout == (WORKSHEET if self.export.system == MOODLE_GRADEBOOK else self.export.system)

    def has_ids_of(self, layout: str) -> bool:
        """Return whether each entry's first id is the one in the file names of a download with this layout."""
        return self.export.system == layout and layout in {CANVAS, WORKSHEET, BLACKBOARD}


def read_roster(path: Path, heading: str | None = None) -> Roster:
    """Read a course system's export, a spreadsheet, or a list with a name on each line.

    Args:
        path: The file.
        heading: One of its headings. That shows which row has them, where none of them is known.

    Raises:
        ExerciseError: It's no table, names nobody, or names too many.
    """
    tables = readings(path)
    if headed := _from_its_headings(tables):
        roster = _with_headings(path, headed)
    else:
        # The right separator is the one that splits the most rows.
        table = max(tables, key=lambda table: sum(len(row) > 1 for row in table.rows), default=Table([]))
        roster = _without_known_headings(path, table, heading)

    if not roster.entries:
        raise ExerciseError(f"{path} names nobody. It needs a name on each line, or a column headed Name.")
    if len(roster.entries) > MOST_LEARNERS:
        raise ExerciseError(f"{path} names {len(roster.entries):,} people, and the limit is {MOST_LEARNERS:,}.")
    return roster


# -- finding the headings --------------------------------------------------------------------------------


def _from_its_headings(tables: Sequence[Table]) -> Table | None:
    """Return the table with the best row of headings, from that row down; None if no heading is known."""
    best_table = None
    best_score = _Score(known_columns=0, filled_cells=0)
    for top in range(MOST_TITLE_ROWS):  # from the top, so that the highest of equal rows wins
        for table in tables:
            rows = table.rows[top : top + MOST_TITLE_ROWS]
            if rows and (score := _score_as_headings(rows)) > best_score:
                best_table = replace(table, rows=table.rows[top:])
                best_score = score
    return best_table


class _Score(NamedTuple):
    """How much a row looks like headings. Its filled cells count only in a course system's export."""

    known_columns: int
    filled_cells: int


def _score_as_headings(rows: Sequence[list[str]]) -> _Score:
    first_row = rows[0]
    is_a_learner = PARTICIPANT.fullmatch(cell(first_row, 0))
    by_shape = {} if is_a_learner else export_of(rows).people
    filled_cells = [text for text in first_row if text.strip()] if by_shape else []
    return _Score(len({*_kinds_by_heading(first_row), *by_shape}), len(filled_cells))


def _kinds_by_heading(row: Sequence[str]) -> dict[int, str]:
    """Read a row as headings: return each known column's kind, such as "name" or "id", by its index."""
    kinds: dict[int, str] = {}
    for place, text in enumerate(row):
        heading = letters(re.sub(r"\(.*\)", "", text))
        # An address like ada@mail.example is no heading, and neither is the username email7.
        if "@" in text or any(map(str.isdigit, heading)):
            continue
        for kind, pattern in HEADINGS.items():
            if re.fullmatch(pattern, heading):
                kinds[place] = kind
                break
    return kinds if set(kinds.values()) - NOT_IDENTIFYING else {}


# -- a table with known headings -------------------------------------------------------------------------


def _with_headings(path: Path, table: Table) -> Roster:
    export = export_of(table.rows)
    columns = _people_columns(table.rows[0], export)

    entries: dict[object, Entry] = {}  # by name and id; without an id, each row is a person of its own
    for row_index in range(1, len(table.rows)):
        entry = _entry(table, row_index, columns, export)
        if entry is None:
            continue
        if export.system == WORKSHEET and export.assignments:
            entry = _in_worksheet(entry, table, export.assignments[0].place, columns)
        name = entry.name if entry.has_name else ""
        entries.setdefault((name, entry.id or row_index), entry)  # somebody in two sections has two rows

    people = tuple(place for place, kind in columns.items() if kind not in NOT_IDENTIFYING)
    return Roster(path, table, tuple(entries.values()), export, people=people)


def _people_columns(headings: Sequence[str], export: Export) -> dict[int, str]:
    """Return the kind of each column about the person, by its index."""
    by_heading = _kinds_by_heading(headings)
    # A heading that is known says more than a place does.
    by_shape = {
        place: kind for place, kind in export.people.items() if kind == "id" or kind not in by_heading.values()
    }
    # An assignment can be called "Email etiquette".
    graded = {column.place for column in export.assignments}
    columns = {place: kind for place, kind in (by_shape | by_heading).items() if place not in graded}

    if {"first", "last"} <= {*by_shape.values(), *by_heading.values()}:  # French has "Nom" for the surname
        columns |= {place: kind for place, kind in by_shape.items() if by_heading.get(place) == "name"}

    # The column that is called just "ID" comes first: it has Canvas's own.
    in_order = sorted(columns, key=lambda place: (letters(headings[place]) != "id", place))
    return {place: columns[place] for place in in_order}


def _entry(table: Table, row_index: int, columns: Mapping[int, str], export: Export) -> Entry | None:
    """Return the learner in a row; None for staff, totals, footnotes and repeated headings."""
    headings = table.rows[0]
    row = table.rows[row_index]
    if row == headings:
        return None
    if len(headings) == 1:  # then a comma in `Quill, Ada` separates no columns
        row = [", ".join(row)]
    row = [_cleaned(text) for text in row]

    cells: dict[str, list[str]] = {kind: [] for kind in HEADINGS}
    for place, kind in columns.items():
        if place < len(row) and row[place]:
            cells[kind].append(row[place])
    name = _name_in(cells)
    ids = cells["id"]
    logins = cells["login"]
    shown_name = name or next(iter(logins + ids), "")

    if export.system == WORKSHEET:
        id_place = next(place for place, kind in export.people.items() if kind == "id")
        if participant := PARTICIPANT.fullmatch(cell(row, id_place)):
            ids = [participant["id"], *(id for id in ids if id != participant[0])]
    elif export.system == BLACKBOARD:
        ids = logins[:1] + ids  # its downloads name the username

    is_staff = any(map(STAFF.search, cells["role"]))
    is_footnote = len(columns) > 1 and not (ids or logins) and _is_title([name])
    names_nobody = not letters(shown_name) or NO_LEARNER.fullmatch(shown_name)
    if names_nobody or is_staff or is_footnote:
        return None
    return Entry(
        row_index, shown_name, tuple(ids), tuple(logins), groups=tuple(cells["group"]), has_name=bool(name)
    )


def _name_in(cells: Mapping[str, list[str]]) -> str:
    """Return a person's whole name, given their cells by kind; "" if they have none."""
    if not cells["first"] and not cells["last"]:
        return cells["name"][0] if cells["name"] else ""
    # "Name" beside "First name" is the surname; beside both it's the whole name again.
    first = cells["first"] or cells["name"]
    last = cells["last"] or cells["name"]
    return " ".join(first[:1] + last[:1])


def _in_worksheet(entry: Entry, table: Table, grade_place: int, columns: Mapping[int, str]) -> Entry:
    """Add a learner's status, groups, lateness and lock from Moodle's worksheet."""
    headings = [letters(heading) for heading in table.rows[0]]
    row = table.rows[entry.row]

    # Before the grade, the columns that aren't known are the status and then the group.
    unknown_places = [place for place in range(1, grade_place) if place not in columns]
    status_places = [place for place, heading in enumerate(headings) if heading in STATUS_HEADINGS]
    status = "\n".join(cell(row, place) for place in status_places or unknown_places).strip()
    groups = tuple(cell(row, place) for place in unknown_places[1:] if cell(row, place))

    # Behind the maximum comes whether the grade can be changed. Of the two dates then, the first is the
    # submission's; "-" stands for none.
    after_maximum = grade_place + 2
    lock_place = headings.index("gradecanbechanged") if "gradecanbechanged" in headings else after_maximum
    dates = [text for text in map(spaced, row[after_maximum:]) if text == "-" or re.search(r"\b20\d\d\b", text)]
    has_submission_date = bool(dates) and dates[0] != "-"

    return replace(
        entry,
        is_locked=bool(NO.fullmatch(cell(row, lock_place))),
        is_late=bool(re.search(r" - .*\d.* late\b", status)),  # "Submitted for grading - 2 hours late"
        groups=entry.groups or groups,
        status=re.sub(" - .*", "", status),
        has_submitted=status.startswith("Submitted") or has_submission_date,
    )


# -- a list without them ---------------------------------------------------------------------------------


def _without_known_headings(path: Path, table: Table, heading: str | None) -> Roster:
    """Read each row as a person. If the teacher named a `heading`, only the rows below it count."""
    first_person = 0
    for top, row in enumerate(table.rows):
        if heading and spaced(heading) in map(spaced, row):
            table = replace(table, rows=table.rows[top:])
            first_person = 1
            break

    titles = [", ".join(filter(None, map(spaced, row))) for row in table.rows if _is_title(row)]
    entries = [_guessed_entry(index, table.rows[index]) for index in range(first_person, len(table.rows))]
    return Roster(path, table, tuple(filter(None, entries)), titles=tuple(titles))


def _guessed_entry(row_index: int, row: Sequence[str]) -> Entry | None:
    """Tell a row's addresses, ids and name apart by their form. Return None if the row is no person."""
    line = "\t".join(filter(None, map(_cleaned, row)))
    line = re.sub(r"^(?:\d{1,3}[.)]|[-*\u2022]) ", "", line)  # a numbered list
    if not any(map(str.isalnum, line)) or _is_title(row):
        return None

    logins = EMAIL.findall(line)
    cells = [text.strip(" <>()") for text in EMAIL.sub("", line).split("\t")]
    ids = [text for text in cells if re.fullmatch(r"\S*\d\S*", text)]
    words = [text for text in cells if text and text not in ids]

    # Two cells are the two halves of a name, unless the first is a whole one and more columns follow.
    starts_with_whole_name = words and " " in words[0] and len(cells) > 2  # noqa: PLR2004
    name = words[0] if starts_with_whole_name else ", ".join(words[:2])
    if NO_LEARNER.fullmatch(name):
        return None
    return Entry(row_index, name or (*logins, *ids, line)[0], tuple(ids), tuple(logins))


def _is_title(row: Sequence[str]) -> bool:
    """Whether a row is a title or a footnote, and no person.

    >>> [_is_title([text]) for text in ("Class List", "Student list", "CS 340 class", "Franz List")]
    [True, True, True, False]
    """
    cells = [text for text in map(_cleaned, row) if text]
    if not cells:
        return False
    # Beside other cells, what looks like a year can be an id.
    first = re.sub(r"\b20\d\d\b", "", row[0]) if len(cells) > 1 else row[0]
    if not TITLE.search(first):
        return False

    # List, Class and Course are surnames too. It's a person if the rest looks like given names.
    name = first if " " in first.strip() else " ".join(cells[:2])
    name = re.sub(r"^\d{1,3}[.)] |\S+@\S+", "", name)
    rest = SURNAME_OR_TITLE.sub("", name, count=1)
    if TITLE.search(rest) or TITLE_WORD.search(rest) or re.search(r"\d", rest):
        return True
    is_given_name = any(map(str.isalpha, rest)) and len(words_of(rest)) <= 2  # noqa: PLR2004  first and middle
    return not is_given_name


def _cleaned(written: str) -> str:
    """Return a cell without what spreadsheets add: Brightspace's #, Excel's ="..." and its .0 on a number."""
    text = spaced(unicodedata.normalize("NFC", written))
    return re.sub(r"""^[#']|^="|(?<=\d)"$|(?<=\d)[.,]0+$|^-$""", "", text)
