"""Reads all rows of a test's database, and restores the ones that a run has changed.

It reads every table, because triggers and cascades change tables that no statement names. It has a connection
and a thread of its own, so it sees only what is committed, and works beside an event loop.

database.py calls `read` when a run first uses the database, `effects` when the jobs have ended, and `restore`
when the run ends. A subclass for each database system has the SQL.
"""

import operator
import re
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import dataclass
from functools import partial
from typing import Any, NamedTuple, TypeVar

from jobqueue.testing.outside.effects import Effect, Fields, Outcome, flat
from jobqueue.testing.outside.world import muted
from jobqueue.testing.story import CrashTestError

T = TypeVar("T")

_TIME = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d")


@dataclass(frozen=True, slots=True)
class Table:
    """One table.

    Attributes:
        name: as `ignore` and reports name it.
        sql: as a statement names it.
        columns: those that can be written.
        key: the primary key's columns, if it has one.
        references: on SQLite, each foreign key's column, and the table that it points to.
    """

    name: str
    sql: str
    columns: tuple[str, ...]
    key: tuple[str, ...]
    has_triggers: bool = False
    references: tuple[tuple[str, str], ...] = ()


class Row(NamedTuple):
    """A row: its exact value in the engine's own form, and where the engine finds it."""

    value: Any
    address: Any


Rows = dict[str, dict[object, Row]]
"""The rows of each table, by their keys. A key is a tuple of values, or a text for a row without one."""


class Change(NamedTuple):
    """A table that differs, with its old rows and its present ones by their keys."""

    table: Table
    old: dict[object, Row]
    now: dict[object, Row]


class Tables(ABC):
    """The tables of one database.

    Args:
        connect: opens a DB-API connection.
        call: calls a function that uses the connection. An async driver needs an event loop for that.

    Attributes:
        is_stale: whether a statement can have created or dropped a table since the last read.
        changes_unseen: whether that can happen without our noticing.
    """

    def __init__(
        self, connect: Callable[[], Any], call: Callable[[Callable[[], Any]], Any] = operator.call
    ) -> None:
        self._thread = ThreadPoolExecutor(1, "crash test tables")
        self._call = call
        self.tables: dict[str, Table] = {}
        self.is_stale = True
        self.changes_unseen = False
        try:
            self._connection = self._in_own_thread(connect)
        except BaseException:
            self._thread.shutdown()
            raise

    def close(self, last: Callable[[], object] = lambda: None) -> None:
        """Close the connection, and call `last` in its thread."""
        with muted(), self._thread:
            self._in_own_thread(self._connection.close)
            self._thread.submit(last).result()

    def read(self) -> Rows:
        """Return all rows."""
        return self._transaction(self._all_rows)

    def restore(self, old: Rows) -> None:
        """Delete the rows that are new, and put back those that were changed or deleted."""
        now = self.read()
        if _values(now) == _values(old):
            return
        changes = []
        for name, table in self.tables.items():
            old_rows = old.get(name, {})
            if _values({name: now[name]}) != _values({name: old_rows}):
                changes.append(Change(table, old_rows, now[name]))
        self._transaction(partial(self._restore, changes))

    def effects(self, original: Rows, before: Rows, outcome: Outcome) -> None:
        """Add an effect to `outcome` for each row that the jobs have inserted, updated or deleted.

        Args:
            original: the rows before the test's body wrote any.
            before: the rows before the first job started.
            outcome: it also gets the ids of all rows that `original` lacks.
        """
        now = self.read()
        added = {name: rows.keys() - before.get(name, {}).keys() for name, rows in now.items()}
        for name, rows in now.items():
            new_keys = rows.keys() - original.get(name, {}).keys()
            outcome.ids.update({key[0] for key in new_keys if isinstance(key, tuple)})
            outcome.effects += self._effects_on(Change(self.tables[name], before.get(name, {}), rows), added)

    def _effects_on(self, change: Change, added: dict[str, set[object]]) -> Iterator[Effect]:
        """Yield an effect for each row of one table that is new, changed or gone. `added` has the new keys."""
        table, old, now = change
        for key, row in now.items():
            if key not in old:
                yield Effect(table.name, "", self._inserted(table, row, added))
            elif row.value != old[key].value:
                yield Effect(table.name, _label(table, key), self._updated(table, old[key], row))
        for key in old.keys() - now.keys():
            # Without a primary key, only its values say which row is gone.
            fields = {} if table.key else flat(self._fields(table, old[key]))
            yield Effect(table.name, _label(table, key), {"deleted": True, **fields})

    def with_unusual_id(self, sql: str) -> str:
        """Return a statement that gives its new row another id than usual.

        Only SQLite needs a change. PostgreSQL's sequences aren't restored, so its ids differ in each run
        anyway.
        """
        return sql

    def _inserted(self, table: Table, row: Row, added: dict[str, set[object]]) -> Fields:
        """Return a new row without the ids that the database chose: they depend on the order of inserts."""
        fields = self._fields(table, row)
        for column, parent in table.references:
            if isinstance(fields.get(column), int) and (fields[column],) in added.get(parent, ()):
                fields[column] = "a new row"
        if table.key in {("id",), (f"{table.name}_id",)} and isinstance(fields[table.key[0]], int):
            fields[table.key[0]] = "new"
        return flat(fields)

    def _updated(self, table: Table, old: Row, new: Row) -> Fields:
        """Return a row's changed columns, plus all its timestamp columns.

        Otherwise `updated_at` would be left out whenever two writes fall within the same second.
        """
        was = self._fields(table, old)
        now = self._fields(table, new)
        return flat(
            {name: value for name, value in now.items() if value != was.get(name) or _TIME.match(str(value))}
        )

    def _all_rows(self) -> Rows:
        """Return all rows by table and key, after reading the list of tables again if it can have changed."""
        if self.is_stale or self.changes_unseen:
            self.tables = {table.name: table for table in self._tables()}
            self.is_stale = False

        rows: Rows = {name: {} for name in self.tables}
        seen: Counter[object] = Counter()
        for table, key, row in self._rows():
            if table.key and None not in key and key not in rows[table.name]:
                rows[table.name][key] = row
            else:  # equal rows are told apart by counting them
                seen[table.name, row.value] += 1
                rows[table.name][f"{row.value} {seen[table.name, row.value]}"] = row
        return rows

    def _in_own_thread(self, work: Callable[[], T]) -> T:
        """Do some work in the connection's thread, with the hooks off, and wait for its result."""

        def quietly() -> T:
            with muted():
                result: T = self._call(work)
            return result

        with muted():
            return self._thread.submit(quietly).result()

    def _transaction(self, work: Callable[[], T]) -> T:
        """Like `_in_own_thread`, and commit. Any error becomes a `CrashTestError`."""

        def run() -> T:
            try:
                result = work()
                self._connection.commit()
            except Exception as error:
                with suppress(Exception):
                    self._connection.rollback()
                raise CrashTestError(
                    f"the database can't be read or restored: {str(error).strip()}. "
                    "If the test has a transaction open, commit it or close its session."
                ) from error
            return result

        return self._in_own_thread(run)

    def _run(self, sql: str, *parameters: Any) -> list[Any]:
        """Run a statement, and return its rows if it has any. Call it only in the connection's thread."""
        with closing(self._connection.cursor()) as cursor:
            cursor.execute(sql, *parameters)
            return list(cursor.fetchall()) if cursor.description else []

    @abstractmethod
    def _tables(self) -> Iterator[Table]:
        """Yield the tables in the database's catalogue."""

    @abstractmethod
    def _rows(self) -> Iterator[tuple[Table, tuple[object, ...], Row]]:
        """Yield each row of each table, with its table and the values of its primary key."""

    @abstractmethod
    def _fields(self, table: Table, row: Row) -> Fields:
        """Return a row's values by their columns."""

    @abstractmethod
    def _restore(self, changes: list[Change]) -> None:
        """Give each of these tables its old rows again."""


def _values(rows: Rows) -> dict[tuple[str, object], object]:
    """Return the rows' values by table and key, without their addresses, which can change by themselves."""
    values = {}
    for name, table in rows.items():
        for key, row in table.items():
            values[name, key] = row.value
    return values


def _label(table: Table, key: Any) -> str:
    """Return a row's primary key as in "id=17"; "" if it has none."""
    key = key if isinstance(key, tuple) else ()
    return " ".join(f"{column}={value}" for column, value in zip(table.key, key, strict=False))


def quoted(name: str) -> str:
    """Return the name of a table or a column as SQL writes it."""
    return '"' + name.replace('"', '""') + '"'
