"""Reads a table from an Excel workbook, or from UTF-8 or UTF-16 text with any separator.

The separator isn't guessed here. `read_candidate_tables` returns every possibility, and roster.py takes the one
in which it recognizes the most.
"""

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
HOW_TO_SAVE = 'Save it as .xlsx or "CSV UTF-8".'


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
    bad_quote_row: int = 0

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


def read_candidate_tables(path: Path, *, strict: bool = False) -> list[Table]:
    """Return each possible reading of a file as a table.

    A text file gives one table for each separator, and a workbook gives one for each sheet. With `strict`, a
    table ends before a row with a quote that isn't closed, and its `bad_quote_row` has that row's number.

    Raises:
        ExerciseError: The file is too large, isn't a table, or is in another encoding.
    """
    content = read_regular_file(path, MAX_TABLE_BYTES)
    if len(content) > MAX_TABLE_BYTES:
        raise ExerciseError(f"{path} is larger than the limit for a table, {MAX_TABLE_BYTES // 10**6} MB.")
    if content.startswith(b"PK"):  # a zip file, as every .xlsx workbook is
        return list(_read_workbook_sheets(path, content))
    encoding = json.detect_encoding(content)  # by the byte order mark, or by where the zero bytes are
    not_a_table = f"{path} is neither text nor an .xlsx workbook. {HOW_TO_SAVE}"
    if content.startswith((OLD_EXCEL, b"%PDF")):
        raise ExerciseError(not_a_table)
    try:
        text = content.decode(encoding).lstrip("\ufeff").rstrip("\x1a")  # old programs end a file with Ctrl-Z
    except UnicodeDecodeError:
        raise ExerciseError(f"{path} isn't saved as UTF-8 or UTF-16. {HOW_TO_SAVE}") from None
    if "\0" in text:
        raise ExerciseError(not_a_table)
    return _split_text(path, text, encoding, strict=strict)


def _split_text(path: Path, text: str, encoding: str, *, strict: bool) -> list[Table]:
    """Return a table for each separator."""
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
        lines = io.StringIO(text, newline="")
        rows: list[list[str]] = []
        try:
            rows.extend(csv.reader(lines, delimiter=separator, skipinitialspace=has_gaps, strict=strict))
            tables.append(Table(rows, separator, encoding, newline))
        except csv.Error as error:
            problem = error
            if strict:
                tables.append(Table(rows, separator, bad_quote_row=len(rows) + 1))
    if not tables:
        raise ExerciseError(f"{path} can't be read as CSV: {problem}. {HOW_TO_SAVE}")
    return tables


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
        raise ExerciseError(f"{path} isn't an .xlsx workbook, or it's damaged. {HOW_TO_SAVE}") from None


def _format_cell_value(value: object) -> str:
    if isinstance(value, float) and value.is_integer():
        value = int(value)
    return "" if value is None else str(value)
