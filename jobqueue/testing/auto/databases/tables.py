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

from jobqueue.testing.auto.databases.own_connection import OwnConnection
from jobqueue.testing.outside.effects import Fields


@dataclass(frozen=True, slots=True)
class Table:
    """The name and the structure of one database table.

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
    """A database row's exact contents, and the address by which the database finds it.

    Each subclass of `Tables` has its own types for both.
    """

    value: Any
    address: Any


Rows = dict[str, dict[object, Row]]
"""The rows of each table, by their keys. A key is a tuple of values, or a text for a row without one."""


class Change(NamedTuple):
    """A table together with its old and its current rows, each by key."""

    table: Table
    old: dict[object, Row]
    now: dict[object, Row]


class KeyedRow(NamedTuple):
    """A row as it's read, with its table and the values of its primary key."""

    table: Table
    key: tuple[object, ...]
    row: Row


class Tables(ABC):
    """Reads and restores all tables of one database.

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
        """Return all rows of the database, by table name and key."""
        return self.connection.transaction(self._read_rows_by_table)

    def restore(self, old: Rows) -> None:
        """Delete the rows that are new, and put back those that were changed or deleted."""
        now = self.read()
        if _get_values_by_table(now) == _get_values_by_table(old):
            return
        changes = [Change(table, old.get(name, {}), now[name]) for name, table in self.tables.items()]
        changes = [
            change for change in changes if _get_values_by_key(change.old) != _get_values_by_key(change.now)
        ]
        self.connection.transaction(partial(self._restore_rows, changes))

    def with_unusual_id(self, sql: str) -> str:
        """Rewrite an INSERT so that its new row gets a different id than in other runs.

        This base class returns the statement unchanged, because only SQLite needs a rewrite. PostgreSQL's
        sequences aren't restored, so its ids differ in each run anyway.
        """
        return sql

    def _read_rows_by_table(self) -> Rows:
        """Return all rows by table and key, after reading the list of tables again if it can have changed."""
        if self.is_stale or self.changes_unseen:
            self.tables = {table.name: table for table in self._list_tables()}
            self.is_stale = False

        rows: Rows = {name: {} for name in self.tables}
        seen: Counter[object] = Counter()
        for table, key, row in self._select_rows():
            if table.key and None not in key and key not in rows[table.name]:
                rows[table.name][key] = row
            else:  # it has no usable key, so its value and a count stand in, as in "(17, 'paid') 2"
                seen[table.name, row.value] += 1
                rows[table.name][f"{row.value} {seen[table.name, row.value]}"] = row
        return rows

    @abstractmethod
    def _list_tables(self) -> Iterator[Table]:
        """Yield the tables in the database's catalog."""

    @abstractmethod
    def _select_rows(self) -> Iterator[KeyedRow]:
        """Yield each row of each table."""

    @abstractmethod
    def fields_of(self, table: Table, row: Row) -> Fields:
        """Return a row's values by column name."""

    @abstractmethod
    def _restore_rows(self, changes: list[Change]) -> None:
        """Restore the old rows of each changed table."""


def _get_values_by_key(rows: dict[object, Row]) -> dict[object, object]:
    """Return one table's values by key, without the rows' addresses, which can change by themselves."""
    return {key: row.value for key, row in rows.items()}


def _get_values_by_table(rows: Rows) -> dict[str, dict[object, object]]:
    """Return the values of each table that has any rows."""
    return {name: _get_values_by_key(table_rows) for name, table_rows in rows.items() if table_rows}


def quoted(name: str) -> str:
    """Quote a table or column name for use in SQL."""
    return '"' + name.replace('"', '""') + '"'
