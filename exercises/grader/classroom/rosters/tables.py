"""Reads a table from an Excel workbook, or from text with any separator and encoding.

The separator isn't guessed here. `read_candidate_tables` returns every possibility, and roster.py takes the one
in which it recognizes the most.
"""

import codecs
import csv
import io
import json
import re
import warnings
import zipfile
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import Literal

from exercises.grader import ExerciseError
from exercises.grader.judging.answers import read_regular_file

MAX_TABLE_BYTES = 20_000_000
MAX_ROWS = 50_000
SEPARATORS = ",;\t|"
OLD_EXCEL = b"\xd0\xcf\x11\xe0"  # how an .xls file begins
# What Excel saves as "CSV": by the computer's language, or on an old Mac. The likeliest comes first.
CODE_PAGES = ["cp1252", "mac_roman", "cp1250", "cp1251", "cp1254", "cp932", "gb18030", "cp949"]


@dataclass(frozen=True, slots=True)
class Table:
    """A table's rows, and the CSV format to write them in.

    The encoding is UTF-8, unless the file was in UTF-16.
    """

    rows: list[list[str]]
    separator: str = ","
    encoding: str = "utf-8"
    newline: str = "\r\n"
    quotes_all: bool = False
    is_from_workbook: bool = False

    @property
    def has_decimal_dots(self) -> bool:
        """Whether a dot is the decimal mark, which is assumed in a comma-separated text file."""
        return self.separator == "," and not self.is_from_workbook

    def as_bytes(self) -> bytes:
        """Return the table as encoded CSV."""
        text = io.StringIO()
        quoting: Literal[0, 1] = csv.QUOTE_ALL if self.quotes_all else csv.QUOTE_MINIMAL
        writer = csv.writer(text, delimiter=self.separator, lineterminator=self.newline, quoting=quoting)
        writer.writerows(self.rows)
        return text.getvalue().encode(self.encoding)


def read_candidate_tables(path: Path) -> list[Table]:
    """Return each possible reading of a file as a table.

    A text file gives one table for each separator, and a workbook gives one for each sheet.

    Raises:
        ExerciseError: The file is too large, or isn't a table.
    """
    content = read_regular_file(path, MAX_TABLE_BYTES)
    if len(content) > MAX_TABLE_BYTES:
        raise ExerciseError(f"{path} is larger than the limit for a table, {MAX_TABLE_BYTES // 10**6} MB.")
    if content.startswith(b"PK"):  # a zip file, as every .xlsx workbook is
        return list(_read_workbook_sheets(path, content))
    text, encoding = _decode_text(content)
    if content.startswith((OLD_EXCEL, b"%PDF")) or "\0" in text:
        raise ExerciseError(f"{path} is neither text nor an .xlsx workbook. Save it as CSV or .xlsx.")

    newline = "\r\n" if "\r" in text else "\n"
    separators = SEPARATORS
    if hint := re.match(r'"?sep=(.)"?[\r\n]+', text):  # a first line like "sep=;", which Excel obeys
        text = text[hint.end() :]
        separators = hint[1]

    tables = []
    problem = None
    for separator in separators:
        # In a hand-typed `1, "Quill, Ada"` the quotes count only if the space is skipped. Elsewhere it stays.
        has_gaps = f'{separator} "' in text
        try:
            rows = csv.reader(io.StringIO(text, newline=""), delimiter=separator, skipinitialspace=has_gaps)
            tables.append(Table(list(rows), separator, encoding, newline))
        except csv.Error as error:
            problem = error
    if not tables:
        raise ExerciseError(f"{path} can't be read as CSV: {problem}. Save it again as CSV or .xlsx.")
    return tables


def _decode_text(content: bytes) -> tuple[str, str]:
    """Return a file's text, and the encoding to write it back in."""
    encoding = json.detect_encoding(content)  # by the byte order mark, or by where the zero bytes are
    try:
        text = content.decode(encoding)
    except UnicodeDecodeError:
        text = _decode_legacy_encoding(content.removeprefix(codecs.BOM_UTF8))
        encoding = "utf-8"
    return text.lstrip("\ufeff").rstrip("\x1a"), encoding  # old programs end a file with Ctrl-Z


def _decode_legacy_encoding(content: bytes) -> str:
    from charset_normalizer import from_bytes  # noqa: PLC0415  slow to load, and seldom needed

    # A few short names are too little for statistics, so cp1252 wins if it gives letters and nothing odd.
    western = content.decode("cp1252", "replace")
    if _is_plausible_western_text(western):
        return western
    best = from_bytes(content, cp_isolation=CODE_PAGES).best()
    return western if best is None else str(best)


def _is_plausible_western_text(text: str) -> bool:
    """Return whether a text's non-ASCII characters are plausible in Western European names.

    Text in another code page, read as cp1252, tends to show one of three signs: symbols in words, four such
    characters in a row, or an accented capital after a small letter.
    """
    in_words = re.findall(r"(?<=\w)[^\x00-\x7f]|[^\x00-\x7f](?=\w)", text)
    has_symbols = any(not character.isalpha() and character not in "\xa0\u2019" for character in in_words)
    has_other_script = re.search(r"[^\x00-\x7f]{4}", text)
    has_capital_inside = re.search(r"[a-z][\x8a-\xde\u0152\u0160\u017d]", text)
    return not (has_symbols or has_other_script or has_capital_inside)


def _read_workbook_sheets(path: Path, content: bytes) -> Iterator[Table]:
    from openpyxl import load_workbook  # noqa: PLC0415  slow to load, and seldom needed

    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # about styles that it doesn't know
            book = load_workbook(io.BytesIO(content), read_only=True, data_only=True)
            for sheet in book.worksheets:
                sheet.reset_dimensions()  # some programs write a wrong size
                rows = islice(sheet.iter_rows(values_only=True), MAX_ROWS)
                yield Table(
                    [[_format_cell_value(value) for value in row] for row in rows], is_from_workbook=True
                )
    except (zipfile.BadZipFile, KeyError, ValueError, OSError, SyntaxError):
        raise ExerciseError(
            f"{path} isn't an .xlsx workbook, or it's damaged. Save it as CSV or .xlsx."
        ) from None


def _format_cell_value(value: object) -> str:
    if isinstance(value, float) and value.is_integer():
        value = int(value)
    return "" if value is None else str(value)
