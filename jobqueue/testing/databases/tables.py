"""Reads all rows of a test's database, and restores the ones that a run has changed.

It reads every table, because triggers and cascades change tables that no statement names. For each run,
database.py has the rows read at the start, and restored at the end. row_effects.py compares them in between.
sqlite_tables.py and postgres_tables.py have the subclasses with the SQL.
"""

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial
from typing import Any, NamedTuple

from jobqueue.testing.databases.own_connection import OwnConnection
from jobqueue.testing.outside.effects import Fields


@dataclass(frozen=True, slots=True)
class Table:
    """One table.

    Attributes:
        name: as `ignore` and reports name it.
        sql: as a statement names it.
        columns: those that can be written.
        key: the primary key's columns, if it has one.
        has_triggers: on PostgreSQL, whether it has triggers of the user's.
        references: on SQLite, each foreign key's column, and the table that it points to.
        has_rowid: on SQLite, False for a table that is declared WITHOUT ROWID.
    """

    name: str
    sql: str
    columns: tuple[str, ...]
    key: tuple[str, ...]
    has_triggers: bool = False
    references: tuple[tuple[str, str], ...] = ()
    has_rowid: bool = True


class Row(NamedTuple):
    """A row: its exact value, and where the database finds it. Each subclass of `Tables` has its own forms."""

    value: Any
    address: Any


Rows = dict[str, dict[object, Row]]
"""The rows of each table, by their keys. A key is a tuple of values, or a text for a row without one."""


class Change(NamedTuple):
    """A table that differs, with its old rows and its present ones by their keys."""

    table: Table
    old: dict[object, Row]
    now: dict[object, Row]


class KeyedRow(NamedTuple):
    """A row as it's read, with its table and the values of its primary key."""

    table: Table
    key: tuple[object, ...]
    row: Row


class Tables(ABC):
    """The tables of one database.

    Attributes:
        tables: the tables at the last read, by name.
        is_stale: set it when a statement can have created or dropped a table; the next read lists them again.
        changes_unseen: set it if that can happen without our noticing; then every read lists them.
    """

    def __init__(self, connection: OwnConnection) -> None:
        self.connection = connection
        self.tables: dict[str, Table] = {}
        self.is_stale = True
        self.changes_unseen = False

    def read(self) -> Rows:
        """Return all rows."""
        return self.connection.transaction(self._all_rows)

    def restore(self, old: Rows) -> None:
        """Delete the rows that are new, and put back those that were changed or deleted."""
        now = self.read()
        if _values_by_table(now) == _values_by_table(old):
            return
        changes = [Change(table, old.get(name, {}), now[name]) for name, table in self.tables.items()]
        changes = [change for change in changes if _values(change.old) != _values(change.now)]
        self.connection.transaction(partial(self._restore, changes))

    def with_unusual_id(self, sql: str) -> str:
        """Return a statement that gives its new row another id than usual.

        Only SQLite needs a change. PostgreSQL's sequences aren't restored, so its ids differ in each run
        anyway.
        """
        return sql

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
            else:  # it has no usable key, so its value and a count stand in, as in "(17, 'paid') 2"
                seen[table.name, row.value] += 1
                rows[table.name][f"{row.value} {seen[table.name, row.value]}"] = row
        return rows

    @abstractmethod
    def _tables(self) -> Iterator[Table]:
        """Yield the tables in the database's catalogue."""

    @abstractmethod
    def _rows(self) -> Iterator[KeyedRow]:
        """Yield each row of each table."""

    @abstractmethod
    def fields_of(self, table: Table, row: Row) -> Fields:
        """Return a row's values by their columns."""

    @abstractmethod
    def _restore(self, changes: list[Change]) -> None:
        """Give each of these tables its old rows again."""


def _values(rows: dict[object, Row]) -> dict[object, object]:
    """Return one table's values by key, without the rows' addresses, which can change by themselves."""
    return {key: row.value for key, row in rows.items()}


def _values_by_table(rows: Rows) -> dict[str, dict[object, object]]:
    """Return the values of each table that has any rows."""
    return {name: _values(table_rows) for name, table_rows in rows.items() if table_rows}


def quoted(name: str) -> str:
    """Return the name of a table or a column as SQL writes it."""
    return '"' + name.replace('"', '""') + '"'
