"""Parses SQL text for its verb and table, and shortens it for reports. Changes are read from the tables."""

import re
from collections.abc import Iterator, Mapping
from functools import lru_cache
from typing import Any

from jobqueue.testing.workers.wording import shown

_TABLE = r'\s+(?:"?\w+"?\.)?"?(\w+)'
_LONGEST_WORDS = 120


@lru_cache(maxsize=1000)
def parsed(sql: str) -> tuple[str, str, bool]:
    """Return a statement's first word, its first table, and whether it writes."""
    sql = re.sub(r"(?s)/\*.*?\*/|(?m:^\s*--.*?$)", "", sql)
    verb = match[0].upper() if (match := re.search(r"[A-Za-z]+", sql)) else ""
    write = re.search(rf"(?i)\b(?:INTO|(?<!FOR )(?<!KEY )UPDATE|DELETE FROM){_TABLE}", sql)
    writes = verb not in {"SELECT", "VALUES", "LOCK"} and (verb != "WITH" or write is not None)
    match = write if writes else re.search(rf"(?i)\bFROM{_TABLE}", sql)
    return verb, match[1] if match else "", writes


def update_tags(sql: str) -> Iterator[str]:
    """Yield tags for an UPDATE: "many columns" if it sets several, "relative" if it computes a value."""
    if sets := re.match(r"(?is)\s*UPDATE\b.*?\bSET\b(.*?)(?:\bWHERE\b|$)", sql):
        if sets[1].count("=") > 1:
            yield "many columns"
        if re.search(r"[-+*|]", sets[1]):
            yield "relative"


def words(sql: str, parameters: Any) -> str:
    """Format a statement for a report: fill in its parameters, and drop clutter such as quotes and casts."""
    values = iter(parameters if isinstance(parameters, list | tuple) else ())

    def fill_in(match: re.Match[str]) -> str:
        name = match[1] or match[2]
        value = parameters.get(name, ...) if name and isinstance(parameters, Mapping) else next(values, ...)
        return match[0] if value is ... else _shown(value)

    text = re.sub(r"%\((\w+)\)s|(?<![:\w]):(\w+)|%s|\?|\$\d+", fill_in, _shortened(sql))
    return text if len(text) <= _LONGEST_WORDS else f"{text[:_LONGEST_WORDS]}..."


def _shown(value: Any) -> str:
    if re.match(r"\d{4}-\d\d-\d\d \d\d:", str(value)):
        return "<time>"
    if type(value).__module__.startswith(("psycopg", "decimal", "uuid")):
        return str(int(value) if isinstance(value, int) else getattr(value, "obj", value))
    return shown(value)


@lru_cache(maxsize=1000)
def _shortened(sql: str) -> str:
    sql = " ".join(sql.replace('"', "").split())
    sql = re.sub(r"^SELECT (?:(?!%s|\?|\$\d|%\().)*? FROM ", "SELECT FROM ", sql, count=1)
    return re.sub(r"\b[a-z_]\w*\.(?=[a-z_])|::[A-Z]+( WITH(OUT)? TIME ZONE)?| RETURNING .*| LIMIT 21", "", sql)
