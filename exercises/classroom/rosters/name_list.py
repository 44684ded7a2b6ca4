"""Reads a roster that has no known headings, such as a typed list of names.

Each cell is recognized by its form, and a line that looks like a title is skipped:

    CS 340 class list                        a title
    1. Ada Quill <ada@example.edu>           a name and a login
    Lark, Bo, 4712                           a name in two cells, and an id
"""

import re
from collections.abc import Sequence

from exercises.classroom.downloads.spelling import split_name
from exercises.classroom.rosters.roster_entry import NON_LEARNER_ROW, RosterEntry, clean_cell

EMAIL = re.compile(r"[\w.+-]+@[\w.-]+")
LIST_MARKER = re.compile(r"^(?:\d{1,3}[.)]|[-*\u2022]) ")  # "1. ", "1) ", or a bullet
YEAR = re.compile(r"\b20\d\d\b")
MAY_BE_TITLE = re.compile(
    r"(?i)^#|:|\b(?:roster|list|course|class|export(?:ed)?|report|semester|generated|20\d\d)\b"
)
SURNAME_OR_TITLE = re.compile(r"(?i)\b(?:list|class|course)\b")
NO_GIVEN_NAME = re.compile(
    r"(?i)\b(?:students?|names?|participants?|learners?|spring|summer|fall|autumn|winter|my|of)\b|\d"
)
MAX_GIVEN_NAMES = 2
MAX_NAME_CELLS = 2  # the surname, and the given names


def guess_roster_entry(row_index: int, row: Sequence[str]) -> RosterEntry | None:
    """Build a roster entry by guessing which cells of a row are the name, ids and email addresses.

    Return None if the row isn't a person.
    """
    line = LIST_MARKER.sub("", "\t".join(filter(None, map(clean_cell, row))))
    if not any(map(str.isalnum, line)) or is_title_or_footnote(row):
        return None

    logins = EMAIL.findall(line)
    cells = [text.strip(" <>()") for text in EMAIL.sub("", line).split("\t")]
    ids = [text for text in cells if re.fullmatch(r"\S*\d\S*", text)]  # one word with a digit
    texts = [text for text in cells if text and text not in ids]

    # Two cells are the two halves of a name, unless the first is a whole one and more columns follow.
    starts_with_whole_name = texts and " " in texts[0] and len(cells) > MAX_NAME_CELLS
    name = texts[0] if starts_with_whole_name else ", ".join(texts[:MAX_NAME_CELLS])
    if NON_LEARNER_ROW.fullmatch(name):
        return None
    substitutes = [*logins, *ids, line]
    return RosterEntry(row_index, name or substitutes[0], tuple(ids), tuple(logins), has_name=bool(name))


def is_title_or_footnote(row: Sequence[str]) -> bool:
    """Return whether a row is a title or a footnote rather than a person.

    >>> [is_title_or_footnote([text]) for text in ("Class List", "Student list", "CS 340 class", "Franz List")]
    [True, True, True, False]
    """
    cells = [text for text in map(clean_cell, row) if text]
    if not cells:
        return False
    # Beside other cells, what looks like a year can be an id.
    first_cell = YEAR.sub("", row[0]) if len(cells) > 1 else row[0]
    if not MAY_BE_TITLE.search(first_cell):
        return False
    name = first_cell if " " in first_cell.strip() else " ".join(cells[:MAX_NAME_CELLS])
    return not _has_title_word_as_surname(name)


def _has_title_word_as_surname(text: str) -> bool:
    """Return whether a text is the name of a person whose surname is List, Class or Course.

    The other words must look like given names.
    """
    name = re.sub(r"^\d{1,3}[.)] |\S+@\S+", "", text)  # without a list's number, or an address
    rest = SURNAME_OR_TITLE.sub("", name, count=1)
    if MAY_BE_TITLE.search(rest) or NO_GIVEN_NAME.search(rest):
        return False
    return any(map(str.isalpha, rest)) and len(split_name(rest)) <= MAX_GIVEN_NAMES
