"""Reads the cells of a gradebook, whose numbers can be written as 1,000.50, 1.000,50 or 1 000,50."""

import re
from collections.abc import Sequence

from exercises.classroom.downloads.spelling import normalize_spaces

EXPONENT = r"(?:[eE][-+]?\d\d?)?"  # a spreadsheet can save 100 as 1.00E+02
NUMBER = re.compile(rf"\d+(?:[.,]\d+)?{EXPONENT}")

AMBIGUOUS_NUMBER = re.compile(r"[1-9]\d{0,2}[.,]\d{3}")
"""A number like 1,000, which is a thousand in English and one in German."""

_GROUPED = re.compile(
    r"""[1-9]\d{0,2}
    (?P<separator>[., '\u2019])\d{3} (?:(?P=separator)\d{3})*  # the thousands
    (?:(?!(?P=separator))[.,]\d+)?                             # the decimals, behind another mark
    """,
    re.VERBOSE,
)
_POINTS = re.compile(
    rf"""(?: (?<![\w.,]) (?: -?[.,](?=\d) | - ) )?  # the start of .5, -.5 or -2, unless it follows a word
    {NUMBER.pattern}
    """,
    re.VERBOSE,
)
# A mark that can only separate thousands: the comma in 1,000.00, or the space in 1 000.
_THOUSANDS = re.compile(r"(?<=\d)(?:[.,](?=\d{3}[.,]\d)|[ '](?=\d{3}(?!\d)))")


def read_cell(row: Sequence[str], index: int) -> str:
    """Return the text of a row's cell with normalized spaces, or "" if the row is too short."""
    return normalize_spaces(row[index]) if index < len(row) else ""


def parse_points(grade: str) -> float | None:
    """Return the points in a cell, or None for a word, a letter grade or a percentage.

    >>> [parse_points(text) for text in ("31,20", "1,000.00", "Needs Grading(30.00)", "B+", "85 %")]
    [31.2, 1000.0, 30.0, None, None]
    """
    found = _POINTS.search(_THOUSANDS.sub("", grade))
    return float(found[0].replace(",", ".")) if found and "%" not in grade else None


def strip_thousands_marks(number: str) -> str:
    """Remove a number's thousands separators, unless a separator could be the decimal mark.

    >>> [strip_thousands_marks(text) for text in ("1,000.00", "1.000,00", "1 000", "1,000")]
    ['1000.00', '1000,00', '1000', '1,000']
    """
    grouped = _GROUPED.fullmatch(number)
    if not grouped or AMBIGUOUS_NUMBER.fullmatch(number):
        return number
    return number.replace(grouped["separator"], "")
