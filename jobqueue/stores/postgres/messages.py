"""Builds the messages sent to PostgreSQL: calls of prepared statements, with their values inlined.

A message can have several statements only if none of them has bound parameters, and a prepared statement need
not be planned again. The driver's own pipeline and prepared statements can send the same in one round trip, but
took twice the client's processor time, and 1.4 times as long for a submit, a poll and a completion.
"""

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from itertools import groupby
from operator import itemgetter
from random import randrange
from typing import Any

from jobqueue.stores.database import Write
from jobqueue.stores.postgres.counts import ADD_UP
from jobqueue.stores.postgres.floors import UPKEEP
from jobqueue.stores.statements import ROWS_AT_ONCE

# Read committed: each statement sees what was committed before it began, and what it waited for.
BEGIN = "BEGIN ISOLATION LEVEL READ COMMITTED"

SETTINGS = (
    # Every statement is written for its index, and walks from few rows to few. What the planner knows of a
    # table is some minutes old, and a queue may have grown from empty to full since: plans for a small table
    # read it all, or read any index of the ready jobs and sort them.
    *((f"enable_{name}", "off") for name in ("seqscan", "bitmapscan", "hashjoin", "mergejoin", "sort")),
    ("jit", "off"),
    # So a plan depends on no parameter, and need be made only once.
    ("plan_cache_mode", "force_generic_plan"),
)
"""Planner settings: set once on a direct connection, and in each transaction behind a pooler."""

CHANNEL = "jobkit"
# Commits with a NOTIFY run one at a time, so notify only while a connection listens. Each listener holds this
# lock in shared mode, and testing it takes a microsecond.
LISTENERS = "hashtextextended({schema} || ' listeners', 0)"
NOTIFY = f"""
    SELECT CASE WHEN pg_try_advisory_lock({LISTENERS}) THEN pg_advisory_unlock({LISTENERS})
        ELSE pg_notify('{CHANNEL}', {{schema}}) IS NULL END
"""

STILL_WRITABLE = "SELECT FROM totals WHERE false FOR UPDATE"
"""A ping that locks no row, and fails on a server that has become read-only."""

UPKEEP_AFTER = 1000
"""After this many messages and jobs, a commit also adds up the counts and maintains the floor."""

_PREPARABLE = {"SELECT", "WITH", "INSERT", "UPDATE", "DELETE"}
_PARAMETER = re.compile(r":([a-z_0-9]+)")


class Envelope:
    """The housekeeping SQL for one schema: session settings, named locks, notifications and upkeep."""

    def __init__(self, schema: str, busy_timeout_millis: int, silence_millis: int) -> None:
        self._schema = schema
        self.quoted_schema = '"' + schema.replace('"', '""') + '"'
        self.access_settings = {
            # Temporary tables last: those of somebody who shares the session could have our tables' names.
            "search_path": f"{self.quoted_schema}, pg_temp",
            "lock_timeout": str(max(1, busy_timeout_millis)),
        }
        # If we go silent in a transaction, the server ends it: else other workers wait for our locks forever.
        silence = "idle_in_transaction_session_timeout", str(silence_millis)
        settings = (*self.access_settings.items(), silence, *SETTINGS)
        self.settings = _setting(settings, until_commit=True)
        self._session_settings = _setting(settings, until_commit=False)
        self.listen = f"LISTEN {CHANNEL}; SELECT pg_advisory_lock_shared({LISTENERS})".format(
            schema=_literal(schema)
        )
        self.notice = NOTIFY.format(schema=_literal(schema))
        self.add_up = ADD_UP.format(schema=_literal(schema))
        # Notifies even if nobody listens yet: a worker can start to listen before a joined submit is committed.
        self.sure_notice = f"SELECT pg_notify('{CHANNEL}', {_literal(schema)})"
        # The messages and jobs since the last upkeep; the connection adds to it. It starts at random, or
        # programs that submit one job and exit would never do any upkeep.
        self.sent = randrange(UPKEEP_AFTER)  # noqa: S311 - not a secret

    def settings_if(self, pid: int) -> str:
        """Return a statement that applies the settings to the session, only if its backend has this pid.

        It then returns a row, which shows that no pooler is in between.
        """
        return f"{self._session_settings} WHERE pg_backend_pid() = {pid}"

    def locking(self, name: str) -> str:
        """Return the statement that waits for the lock of this name, and keeps it until the commit."""
        return f"SELECT pg_advisory_xact_lock(hashtextextended({_literal(f'{self._schema}:{name}')}, 0))"

    def upkeep(self) -> list[str]:
        """Return the maintenance statements for this commit: none, except once per `UPKEEP_AFTER`."""
        if self.sent < UPKEEP_AFTER:
            return []
        self.sent = 0
        return [self.add_up, UPKEEP]


def _setting(settings: Iterable[tuple[str, str]], *, until_commit: bool) -> str:
    """Return the statement that applies settings to one transaction, or to the whole session."""
    is_local = "true" if until_commit else "false"
    calls = [f"set_config('{name}', {_literal(value)}, {is_local})" for name, value in settings]
    return f"SELECT {', '.join(calls)}"


@lru_cache(maxsize=1024)
def with_named(sql: str) -> str:
    """Return a statement with each `:name` parameter rewritten in psycopg's style.

    >>> with_named("SELECT type FROM jobs WHERE number = :number")
    'SELECT type FROM jobs WHERE number = %(number)s'
    """
    return _PARAMETER.sub(r"%(\1)s", sql)


@lru_cache(maxsize=1024)
def names_in(sql: str) -> tuple[str, ...]:
    """Return the names of a statement's parameters, each once, in their order."""
    return tuple(dict.fromkeys(_PARAMETER.findall(sql)))


def can_be_prepared(sql: str) -> bool:
    """Return whether a statement is of a kind that PostgreSQL prepares.

    >>> can_be_prepared("SELECT 1"), can_be_prepared("CREATE TABLE jobs ()")
    (True, False)
    """
    return sql.split(None, 1)[0] in _PREPARABLE


def preparing(name: str, sql: str) -> str:
    """Return the statement that prepares another one.

    >>> preparing("one", "SELECT :a + :b + :a")
    'PREPARE one AS SELECT $1 + $2 + $1'
    """
    places = {parameter: f"${place}" for place, parameter in enumerate(names_in(sql), 1)}
    return f"PREPARE {name} AS " + _PARAMETER.sub(lambda found: places[found[1]], sql)


def calling(name: str, sql: str, values: Mapping[str, Any]) -> str:
    r"""Return the call of a prepared statement.

    >>> calling("one", "SELECT :a, :b, :c", {"a": -5, "b": None, "c": "it's a \\"})
    "EXECUTE one(-5, NULL, E'it''s a \\\\')"
    """
    arguments = [_literal(values[parameter]) for parameter in names_in(sql)]
    return f"EXECUTE {name}({', '.join(arguments)})" if arguments else f"EXECUTE {name}"


def together(
    writes: Iterable[tuple[Write, Mapping[str, Any]]],
) -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Yield (SQL, values) for the writes in order, merging consecutive writes of one kind.

    Planning, starting and ending a statement takes several times as long as changing a row.
    """
    for write, group in groupby(writes, key=itemgetter(0)):
        rows = [values for _, values in group]
        # An update names its job by `was_number`, and an insert by `number`.
        jobs = {values.get("was_number", values.get("number")) for values in rows}
        if write.many and len(rows) > 1 and len(jobs) == len(rows):  # one statement changes a row once
            for first in range(0, len(rows), ROWS_AT_ONCE):
                yield write.many, {"rows": json.dumps(rows[first : first + ROWS_AT_ONCE], ensure_ascii=False)}
        else:
            yield from ((write.one, values) for values in rows)


def _literal(value: int | str | None) -> str:
    """Return a value as an SQL literal, whatever the session's `standard_conforming_strings` is."""
    if value is None:
        return "NULL"
    if isinstance(value, int):
        return str(int(value))
    return "E'" + value.replace("\\", "\\\\").replace("'", "''") + "'"
