"""Parses SQL text for its verb and table, and shortens it for reports.

This uses regular expressions instead of a full parser, so an unusual statement can get the wrong table. The
results only name and tag steps, and tell a read from a write. The actual changes are read from the tables.
"""

import re
from collections.abc import Iterator, Mapping
from functools import lru_cache
from typing import Any, NamedTuple

from jobqueue.testing.tags import Tag
from jobqueue.testing.workers.wording import shown

# A /* block */, or a line that starts with --.
_COMMENT = re.compile(r"(?s)/\*.*?\*/|(?m:^\s*--.*?$)")
_TABLE = r'\s+(?:"?\w+"?\.)?"?(?P<table>\w+)'  # with or without quotes and a schema
_READ_TABLE = re.compile(rf"(?i)\bFROM{_TABLE}")
# FOR UPDATE and FOR NO KEY UPDATE only lock.
_WRITTEN_TABLE = re.compile(rf"(?i)\b(?:INTO|(?<!FOR )(?<!KEY )UPDATE|DELETE FROM){_TABLE}")
_PARAMETER = re.compile(
    r"""
      %\( (?P<percent_name>\w+) \)s
    | (?<![:\w]) : (?P<colon_name>\w+)   # but not a cast, as in ::text
    | %s | \? | \$\d+                    # by position
    """,
    re.VERBOSE,
)
# The column list in "SELECT a, b FROM t". It stops at a parameter: without that one,
# the later ones would get the wrong values.
_SELECTED_COLUMNS = re.compile(r"^SELECT (?:(?!%s|\?|\$\d|%\().)*? FROM ")
_CLUTTER = re.compile(
    "|".join(
        [
            r"\b[a-z_]\w*\.(?=[a-z_])",  # the table before a column
            r"::[A-Z]+( WITH(OUT)? TIME ZONE)?",  # a cast
            r" RETURNING .*",
            r" LIMIT 21",  # Django's `get` adds that
        ]
    )
)
_MAX_STATEMENT_CHARS = 120


class Statement(NamedTuple):
    """An SQL statement's first word, its first table or "", and whether it writes."""

    verb: str
    table: str
    writes: bool


@lru_cache(maxsize=1000)
def parsed(sql: str) -> Statement:
    """Parse an SQL statement for its verb, its table, and whether it writes."""
    sql = _COMMENT.sub("", sql)
    letters = re.search(r"[A-Za-z]+", sql)
    verb = letters[0].upper() if letters else ""

    written = _WRITTEN_TABLE.search(sql)
    only_reads = verb in {"SELECT", "VALUES", "LOCK"} or (verb == "WITH" and written is None)
    target = _READ_TABLE.search(sql) if only_reads else written
    return Statement(verb, target["table"] if target else "", writes=not only_reads)


def update_tags(sql: str) -> Iterator[str]:
    """Yield the tags that say whether an UPDATE sets several columns, and whether it computes a value.

    They are `Tag.MANY_COLUMNS` and `Tag.RELATIVE`.

    "SET stock = stock - 1" is relative. verdict/difference_cures.py reads these tags.
    """
    update = re.match(r"(?is)\s*UPDATE\b.*?\bSET\b(?P<assignments>.*?)(?:\bWHERE\b|$)", sql)
    if update is None:
        return
    if update["assignments"].count("=") > 1:
        yield Tag.MANY_COLUMNS
    if re.search(r"[-+*|]", update["assignments"]):
        yield Tag.RELATIVE


def words(sql: str, parameters: Any) -> str:
    """Format an SQL statement for a report, with its parameters filled in and without quotes or casts.

    With [17], 'SELECT "t"."a" FROM "t" WHERE "t"."id" = %s' becomes "SELECT FROM t WHERE id = 17".
    """
    by_position = list(parameters) if isinstance(parameters, list | tuple) else []

    def fill_in_parameter(placeholder: re.Match[str]) -> str:
        name = placeholder["percent_name"] or placeholder["colon_name"]
        if isinstance(parameters, Mapping) and name in parameters:
            return _format_parameter(parameters[name])
        return _format_parameter(by_position.pop(0)) if by_position else placeholder[0]

    text = _PARAMETER.sub(fill_in_parameter, _simplify_statement(sql))
    return text if len(text) <= _MAX_STATEMENT_CHARS else f"{text[:_MAX_STATEMENT_CHARS]}..."


def _format_parameter(value: Any) -> str:
    """Format a parameter's value for a report.

    A timestamp is replaced by "<time>", because it differs in each run.
    """
    if re.match(r"\d{4}-\d\d-\d\d \d\d:", str(value)):
        return "<time>"
    if type(value).__module__.startswith(("psycopg", "decimal", "uuid")):
        # psycopg wraps an integer in a subclass, and JSON in an object.
        return str(int(value) if isinstance(value, int) else getattr(value, "obj", value))
    return shown(value)


@lru_cache(maxsize=1000)
def _simplify_statement(sql: str) -> str:
    sql = " ".join(sql.replace('"', "").split())
    sql = _SELECTED_COLUMNS.sub("SELECT FROM ", sql, count=1)
    return _CLUTTER.sub("", sql)
