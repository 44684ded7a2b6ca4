"""Reads all rows of a test's database, and restores the ones that a run has changed.

It reads every table, because triggers and cascades change tables that no statement names. It has a connection
and a thread of its own, so it sees only what is committed, and works beside an event loop.
"""

# ruff: noqa: S608 - the names come from the database's own catalogue, and are quoted

import json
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
_INSERT = re.compile(
    r"""
    \s* (?:INSERT (?:\s+OR\s+\w+)? | REPLACE) \s+ INTO \s+ "?(?P<table>\w+)"?
    \s* \( (?P<columns>[^()]*) \)
    \s* VALUES \s* \( (?P<rest>.*)
    """,
    re.VERBOSE | re.IGNORECASE | re.DOTALL,
)
_SKIPPED_IDS = 1000


@dataclass(frozen=True, slots=True)
class Table:
    """One table.

    Attributes:
        name: as `ignore` and reports name it.
        sql: as a statement names it.
        columns: those that can be written.
        key: the primary key's columns, if it has one.
        references: on SQLite, the table that each foreign key points to.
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
"""The rows of each table, by their keys."""

Change = tuple[Table, dict[object, Row], dict[object, Row]]
"""A table that differs, with its old rows and its present ones."""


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
        self._thread, self._call = ThreadPoolExecutor(1, "crash test tables"), call
        self.tables: dict[str, Table] = {}
        self.is_stale, self.changes_unseen = True, False
        try:
            self._connection = self._do(connect)
        except BaseException:
            self._thread.shutdown()
            raise

    def close(self, last: Callable[[], object] = lambda: None) -> None:
        """Close the connection, and call `last` in its thread."""
        with muted(), self._thread:
            self._do(self._connection.close)
            self._thread.submit(last).result()

    def read(self) -> Rows:
        """Return all rows."""
        return self._transaction(self._all_rows)

    def restore(self, old: Rows) -> None:
        """Delete the rows that are new, and put back those that were changed or deleted."""
        if _values(now := self.read()) == _values(old):
            return
        changes = [
            (table, old.get(name, {}), now[name])
            for name, table in self.tables.items()
            if _values({name: now[name]}) != _values({name: old.get(name, {})})
        ]
        self._transaction(partial(self._restore, changes))

    def effects(self, original: Rows, before: Rows, outcome: Outcome) -> None:
        """Add an effect to `outcome` for each row inserted, updated or deleted since `before`."""
        now = self.read()
        added = {name: rows.keys() - before.get(name, {}).keys() for name, rows in now.items()}
        for name, rows in now.items():
            table, old = self.tables[name], before.get(name, {})
            new_keys = rows.keys() - original.get(name, {}).keys()
            outcome.ids.update({key[0] for key in new_keys if isinstance(key, tuple)})
            for key, row in rows.items():
                if key not in old:
                    outcome.effects.append(Effect(name, "", self._inserted(table, row, added)))
                elif row.value != old[key].value:
                    outcome.effects.append(
                        Effect(name, _label(table, key), self._updated(table, old[key], row))
                    )
            for key in old.keys() - rows.keys():
                fields = {} if table.key else flat(self._fields(table, old[key]))
                outcome.effects.append(Effect(name, _label(table, key), {"deleted": True, **fields}))

    def skipping_ids(self, sql: str) -> str:
        """Return a statement that gives its new row another id than usual. A sequence does that by itself."""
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
        was, now = self._fields(table, old), self._fields(table, new)
        return flat({name: one for name, one in now.items() if one != was.get(name) or _TIME.match(str(one))})

    def _all_rows(self) -> Rows:
        if self.is_stale or self.changes_unseen:
            self.tables, self.is_stale = {table.name: table for table in self._tables()}, False
        rows: Rows = {name: {} for name in self.tables}
        seen: Counter[object] = Counter()
        for table, key, row in self._rows():
            if table.key and None not in key and key not in rows[table.name]:
                rows[table.name][key] = row
            else:  # equal rows are told apart by counting them
                seen[table.name, row.value] += 1
                rows[table.name][f"{row.value} {seen[table.name, row.value]}"] = row
        return rows

    def _do(self, work: Callable[[], T]) -> T:
        def quietly() -> T:
            with muted():
                result: T = self._call(work)
            return result

        with muted():
            return self._thread.submit(quietly).result()

    def _transaction(self, work: Callable[[], T]) -> T:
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

        return self._do(run)

    def _run(self, sql: str, *parameters: Any) -> list[Any]:
        with closing(self._connection.cursor()) as cursor:
            cursor.execute(sql, *parameters)
            return list(cursor.fetchall()) if cursor.description else []

    @abstractmethod
    def _tables(self) -> Iterator[Table]: ...

    @abstractmethod
    def _rows(self) -> Iterator[tuple[Table, tuple[object, ...], Row]]: ...

    @abstractmethod
    def _fields(self, table: Table, row: Row) -> Fields: ...

    @abstractmethod
    def _restore(self, changes: list[Change]) -> None: ...


class SqliteTables(Tables):
    """Reads and restores SQLite's tables. A row's value is a tuple, and its address is its rowid."""

    def skipping_ids(self, sql: str) -> str:
        """Return an INSERT of one row with an id far above the last one; any other statement as it is."""
        insert = _INSERT.fullmatch(sql)
        if insert is None or (table := self.tables.get(insert["table"])) is None:
            return sql

        named_columns = set(re.findall(r"\w+", insert["columns"].lower()))
        sets_id = any(column.lower() in named_columns for column in (*table.key, "rowid"))
        has_several_rows = re.search(r"\)\s*,\s*\(", insert["rest"])
        if sets_id or has_several_rows or table.name in self._without_rowid:
            return sql

        new_id = f"(SELECT ifnull(max(rowid), 0) + {_SKIPPED_IDS} FROM {table.sql})"
        return f"{sql[: insert.start('columns')]}rowid, {insert['columns']}) VALUES ({new_id}, {insert['rest']}"

    def _tables(self) -> Iterator[Table]:
        found = self._run(
            "SELECT name, sql FROM sqlite_master WHERE type = 'table' AND name NOT GLOB 'sqlite_*'"
        )
        shadows = tuple(f"{name}_" for name, sql in found if sql.upper().startswith("CREATE VIRTUAL"))
        self._without_rowid = {
            name for name, sql in found if re.search(r"(?i)\)[^)]*WITHOUT\s+ROWID[^)]*$", sql)
        }
        for name, _ in found:
            if not name.startswith(shadows):
                columns = self._run("SELECT name, pk FROM pragma_table_info(?)", (name,))
                references = self._run('SELECT "from", "table" FROM pragma_foreign_key_list(?)', (name,))
                names, key = (
                    tuple(column for column, _ in columns),
                    tuple(column for column, pk in columns if pk),
                )
                yield Table(name, _quoted(name), names, key, references=tuple(map(tuple, references)))

    def _rows(self) -> Iterator[tuple[Table, tuple[object, ...], Row]]:
        for table in self.tables.values():
            # With the plus, the driver converts nothing, so each value goes back exactly as it was.
            columns = ", ".join(f"+{_quoted(column)}" for column in table.columns)
            rowid = "NULL" if table.name in self._without_rowid else "rowid"
            key = [table.columns.index(column) for column in table.key]
            for address, *value in self._run(f"SELECT {rowid}, {columns} FROM {table.sql}"):
                yield table, tuple(value[at] for at in key), Row(tuple(value), address)

    def _fields(self, table: Table, row: Row) -> Fields:
        return dict(zip(table.columns, row.value, strict=False))

    def _restore(self, changes: list[Change]) -> None:
        # Without foreign keys and triggers, deleting a row touches no other one.
        self._run("PRAGMA foreign_keys = OFF")
        self._run("PRAGMA synchronous = OFF")
        self._run("BEGIN IMMEDIATE")
        triggers = self._run("SELECT name, sql FROM sqlite_master WHERE type = 'trigger'")
        for name, _ in triggers:
            self._run(f"DROP TRIGGER {_quoted(name)}")
        for table, old, now in changes:
            has_rowid = table.name not in self._without_rowid
            for key, row in now.items():
                if old.get(key) != row:
                    where = " AND ".join(f"{_quoted(column)} = ?" for column in table.key)
                    self._run(
                        f"DELETE FROM {table.sql} WHERE {'rowid = ?' if has_rowid else where}",
                        (row.address,) if has_rowid else key,
                    )
            columns = ["rowid"] * has_rowid + [_quoted(column) for column in table.columns]
            insert = f"INSERT INTO {table.sql} ({', '.join(columns)}) VALUES ({', '.join('?' * len(columns))})"
            for key, row in old.items():
                if now.get(key) != row:
                    self._run(insert, (row.address,) * has_rowid + row.value)
        for _, sql in triggers:
            self._run(sql)


class PostgresTables(Tables):
    """Reads and restores PostgreSQL's tables. A row's value is its text and JSON; its address is its ctid."""

    _CATALOG = """
        SELECT CASE WHEN pg_table_is_visible(c.oid) THEN relname::text ELSE nspname || '.' || relname END,
            quote_ident(nspname) || '.' || quote_ident(relname),
            ARRAY(SELECT attname::text FROM pg_attribute
                WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = ''),
            ARRAY(SELECT attname::text FROM pg_index JOIN pg_attribute ON attrelid = indrelid
                WHERE indrelid = c.oid AND indisprimary AND attnum = ANY(indkey) ORDER BY attnum),
            EXISTS (SELECT FROM pg_trigger WHERE tgrelid = c.oid AND NOT tgisinternal AND tgenabled = 'O')
        FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
        WHERE relkind = 'r' AND nspname !~ '^pg_' AND nspname <> 'information_schema'
            AND has_table_privilege(c.oid, 'SELECT')
            AND NOT EXISTS (SELECT FROM pg_depend WHERE objid = c.oid AND deptype = 'e')
        ORDER BY 1
    """

    def _tables(self) -> Iterator[Table]:
        self._run("SET lock_timeout = '5s'")  # the test itself can hold a lock
        for name, sql, columns, key, has_triggers in self._run(self._CATALOG):
            yield Table(name, sql, tuple(columns), tuple(key), has_triggers)

    def _rows(self) -> Iterator[tuple[Table, tuple[object, ...], Row]]:
        tables = list(self.tables.values())
        selects = [
            f"SELECT {at}, ctid::text, (t.*)::text, to_jsonb(t.*)::text FROM ONLY {table.sql} t"
            for at, table in enumerate(tables)
        ]
        for at, address, text, as_json in self._run(" UNION ALL ".join(selects)) if tables else ():
            row = Row((text, as_json), address)
            fields = self._fields(tables[at], row)
            yield tables[at], tuple(flat([fields[column] for column in tables[at].key]).values()), row

    def _fields(self, table: Table, row: Row) -> Fields:  # noqa: ARG002 - SQLite needs it
        fields: Fields = json.loads(row.value[1])
        return fields

    def _restore(self, changes: list[Change]) -> None:
        try:
            self._restore_in_place(changes)
        except Exception:
            # Rows that swapped unique values have to go first. That needs foreign keys off, and a superuser.
            self._connection.rollback()
            self._run("SET LOCAL session_replication_role = replica")
            self._restore_in_place([_unpaired(*change) for change in changes])

    def _restore_in_place(self, changes: list[Change]) -> None:
        """Restore the changed rows in a single statement.

        Foreign keys are checked only at the statement's end, so a cascade can't delete a row that should stay.
        """
        deletes, updates, inserts = [], [], []
        for table, old, now in changes:
            if new := [_text(row.address) for key, row in now.items() if key not in old]:
                deletes.append(f"DELETE FROM ONLY {table.sql} WHERE ctid IN ({', '.join(new)})")
            both = [
                (now[key].address, row)
                for key, row in old.items()
                if key in now and now[key].value != row.value
            ]
            if both:
                values = ", ".join(
                    f"({_text(at)}::tid, {_text(row.value[0])}::{table.sql})" for at, row in both
                )
                columns = [_quoted(column) for column in table.columns if column not in table.key]
                sets = ", ".join(f"{column} = (was.r).{column}" for column in columns)
                updates.append(
                    f"UPDATE ONLY {table.sql} t SET {sets} FROM (VALUES {values}) was (at, r) "
                    "WHERE t.ctid = was.at"
                )
            if gone := [f"({_text(row.value[0])}::{table.sql})" for key, row in old.items() if key not in now]:
                columns = list(map(_quoted, table.columns))
                inserts.append(
                    f"INSERT INTO {table.sql} ({', '.join(columns)}) OVERRIDING SYSTEM VALUE "
                    f"SELECT {', '.join(f'(r).{column}' for column in columns)} "
                    f"FROM (VALUES {', '.join(gone)}) was (r)"
                )
        if not (parts := [*deletes, *updates, *inserts]):
            return
        triggered = [table.sql for table, _, _ in changes if table.has_triggers]
        for name in triggered:
            self._run(f"ALTER TABLE ONLY {name} DISABLE TRIGGER USER")
        # Counting each part's rows makes the parts run in this order, which unique constraints need.
        named = ", ".join(f"part{at} AS ({part} RETURNING 1)" for at, part in enumerate(parts))
        self._run(
            f"WITH {named} SELECT {', '.join(f'(SELECT count(*) FROM part{at})' for at in range(len(parts)))}"
        )
        for name in triggered:
            self._run("SET CONSTRAINTS ALL IMMEDIATE")
            self._run(f"ALTER TABLE ONLY {name} ENABLE TRIGGER USER")


def _unpaired(table: Table, old: dict[object, Row], now: dict[object, Row]) -> Change:
    """Return a change in which each updated row looks like a deleted one and a new one."""
    same = {key for key, row in now.items() if key in old and old[key].value == row.value}
    return table, old, {key if key in same else row.address: row for key, row in now.items()}


def _values(rows: Rows) -> dict[tuple[str, object], object]:
    return {(name, key): row.value for name, table in rows.items() for key, row in table.items()}


def _label(table: Table, key: Any) -> str:
    key = key if isinstance(key, tuple) else ()
    return " ".join(f"{column}={value}" for column, value in zip(table.key, key, strict=False))


def _quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def _text(value: str) -> str:
    """Return text as an SQL string literal, since the drivers differ in how they write parameters."""
    return "'" + value.replace("'", "''") + "'"
