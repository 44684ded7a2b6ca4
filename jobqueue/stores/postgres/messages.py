"""Builds the messages for PostgreSQL, which call prepared statements with their values inlined.

A message can have several statements only if none of them has bound parameters, and a prepared statement need
not be planned again. The driver's own pipeline and prepared statements can send the same in one round trip, but
took twice the client's processor time, and 1.4 times as long for a submit, a poll and a completion.
"""

import json
import re
import secrets
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from itertools import count, groupby
from operator import itemgetter
from typing import Any

import psycopg

from jobqueue.stores.database import Row, Write
from jobqueue.stores.statements import ROWS_AT_ONCE

_PREPARABLE = {"SELECT", "WITH", "INSERT", "UPDATE", "DELETE"}
_PARAMETER = re.compile(r":([a-z_0-9]+)")  # such as :number; so a statement casts with CAST, never with ::


class PreparedStatements:
    """The names of the statements that one connection has prepared on the server."""

    def __init__(self) -> None:
        # The statement that applies our settings. It's random, so that another session never has this name.
        self.settings_name = f"jobkit_{secrets.token_hex(8)}"
        self.names: dict[str, str] = {}  # of the other statements, by their SQL
        self._numbers = count()

    def add(self, connection: psycopg.Connection[Row], sql: str) -> None:
        """Prepare a statement on the server, and remember its name."""
        # Always a new name: after Ctrl-C, the server can have a statement that `names` doesn't list.
        name = f"{self.settings_name}_{next(self._numbers)}"
        connection.execute(preparing(name, sql), prepare=False)
        self.names[sql] = name


@lru_cache(maxsize=1024)
def with_named(sql: str) -> str:
    """Return a statement with each `:name` parameter rewritten in psycopg's style.

    >>> with_named("SELECT type FROM jobs WHERE number = :number")
    'SELECT type FROM jobs WHERE number = %(number)s'
    """
    return _PARAMETER.sub(r"%(\1)s", sql)


@lru_cache(maxsize=1024)
def names_in(sql: str) -> tuple[str, ...]:
    """Return the names of a statement's parameters in order, without duplicates."""
    return tuple(dict.fromkeys(_PARAMETER.findall(sql)))


def can_be_prepared(sql: str) -> bool:
    """Return whether a statement is of a kind that PostgreSQL prepares.

    >>> can_be_prepared("SELECT 1"), can_be_prepared("CREATE TABLE jobs ()")
    (True, False)
    """
    return sql.split(None, 1)[0] in _PREPARABLE


def preparing(name: str, sql: str) -> str:
    """Return the PREPARE statement for `sql`, with its named parameters replaced by numbered ones.

    >>> preparing("one", "SELECT :a + :b + :a")
    'PREPARE one AS SELECT $1 + $2 + $1'
    """
    places = {parameter: f"${place}" for place, parameter in enumerate(names_in(sql), 1)}
    return f"PREPARE {name} AS " + _PARAMETER.sub(lambda found: places[found[1]], sql)


def calling(name: str, sql: str, values: Mapping[str, Any]) -> str:
    r"""Return the EXECUTE statement that runs the prepared statement `name` with these values.

    >>> calling("one", "SELECT :a, :b, :c", {"a": -5, "b": None, "c": "it's a \\"})
    "EXECUTE one(-5, NULL, E'it''s a \\\\')"
    """
    arguments = [literal(values[parameter]) for parameter in names_in(sql)]
    return f"EXECUTE {name}({', '.join(arguments)})" if arguments else f"EXECUTE {name}"


def inlined(sql: str, values: Mapping[str, Any]) -> str:
    """Return a statement with its values in place of its parameters, for a session that can't prepare it.

    >>> inlined("SELECT :a, :b", {"a": -5, "b": ":a"})
    "SELECT (-5), (E':a')"
    """
    return _PARAMETER.sub(lambda found: f"({literal(values[found[1]])})", sql)


def together(
    writes: Iterable[tuple[Write, Mapping[str, Any]]],
) -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Yield (SQL, values) for the writes in order, merging consecutive uses of a statement into batches.

    Planning, starting and ending a statement takes several times as long as changing a row.
    """
    for write, group in groupby(writes, key=itemgetter(0)):
        rows = [values for _, values in group]
        # An update names its job by `was_number`, and an insert by `number`.
        jobs = {values.get("was_number", values.get("number")) for values in rows}
        has_each_job_once = len(jobs) == len(rows)  # one statement can't change a row twice
        if write.many and len(rows) > 1 and has_each_job_once:
            for first in range(0, len(rows), ROWS_AT_ONCE):
                yield write.many, {"rows": json.dumps(rows[first : first + ROWS_AT_ONCE], ensure_ascii=False)}
        else:
            yield from ((write.one, values) for values in rows)


def literal(value: int | str | None) -> str:
    """Return a value as an SQL literal, whatever the session's `standard_conforming_strings` is."""
    if value is None:
        return "NULL"
    if isinstance(value, int):
        return str(int(value))
    return "E'" + value.replace("\\", "\\\\").replace("'", "''") + "'"
