"""Defines `RosterEntry`, which is one person on a roster, and cleans a roster's cells."""

import re
import unicodedata
from dataclasses import dataclass

from exercises.classroom.downloads.spelling import normalize_spaces

# Rows in the list that aren't learners, such as "Points Possible" or "24 students".
NON_LEARNER_ROW = re.compile(
    r"(?i)points possible|student, test|test student|(?:grand )?total\b.*|average|\d+ \w+s"
)
_SPREADSHEET_MARKS = re.compile(
    r"""
      ^[#']               # Brightspace's #4711, and Excel's '4711
    | ^=" | (?<=\d)"$     # Excel's ="04711"
    | (?<=\d)[.,]0+$      # 4711.0
    | ^-$                 # an empty cell
    """,
    re.VERBOSE,
)


@dataclass(frozen=True, slots=True)
class RosterEntry:
    """One person on a roster.

    Args:
        row: The index of their row in the table.
        name: Their name as the roster spells it.
        ids: Student numbers and the like; in Canvas's and Moodle's files the system's own id comes first.
        logins: Usernames and email addresses.
        late_by: How late Moodle's status says that the submission was, like "2 days 3 hours".
        groups: The teams that they may be in.
        status: What Moodle's worksheet says of their submission, in any language.
        has_submitted: Whether that worksheet shows a submission.
        submitted_at: The submission's date in that worksheet, as written.
        is_locked: Whether that worksheet says that their grade can't be changed.
        has_name: False if `name` is only their login or number.
    """

    row: int
    name: str
    ids: tuple[str, ...] = ()
    logins: tuple[str, ...] = ()
    late_by: str = ""
    groups: tuple[str, ...] = ()
    status: str = ""
    has_submitted: bool = False
    submitted_at: str = ""
    is_locked: bool = False
    has_name: bool = True

    @property
    def id(self) -> str:
        """The person's first id, or else their first login, or else ""."""
        return next(iter((*self.ids, *self.logins)), "")


def clean_cell(written: str) -> str:
    """Return a cell's text without the marks that spreadsheets add, such as a leading # or a final .0.

    >>> clean_cell("#4711"), clean_cell(" 4711.0")
    ('4711', '4711')
    """
    return _SPREADSHEET_MARKS.sub("", normalize_spaces(unicodedata.normalize("NFC", written)))
