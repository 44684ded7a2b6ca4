"""Reads and restores the tables of a SQLite database."""

# ruff: noqa: S608 - the names come from the database's own catalogue, and are quoted

import re
from collections.abc import Iterator

from jobqueue.testing.databases.tables import Change, Row, Table, Tables, quoted
from jobqueue.testing.outside.effects import Fields

_INSERT = re.compile(
    r"""
    \s* (?:INSERT (?:\s+OR\s+\w+)? | REPLACE) \s+ INTO \s+ "?(?P<table>\w+)"?
    \s* \( (?P<columns>[^()]*) \)
    \s* VALUES \s* \( (?P<rest>.*)
    """,
    re.VERBOSE | re.IGNORECASE | re.DOTALL,
)
_WITHOUT_ROWID = re.compile(r"(?i)\)[^)]*WITHOUT\s+ROWID[^)]*$")
_SKIPPED_IDS = 1000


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
        definitions = dict(
            self._run("SELECT name, sql FROM sqlite_master WHERE type = 'table' AND name NOT GLOB 'sqlite_*'")
        )
        self._without_rowid = {name for name, sql in definitions.items() if _WITHOUT_ROWID.search(sql)}
        # A virtual table, such as one for full-text search, keeps its data in tables that start with its name.
        virtual = [name for name, sql in definitions.items() if sql.upper().startswith("CREATE VIRTUAL")]
        shadow_prefixes = tuple(f"{name}_" for name in virtual)

        for name in definitions:
            if name.startswith(shadow_prefixes):
                continue
            columns = self._run("SELECT name, pk FROM pragma_table_info(?)", (name,))
            references = self._run('SELECT "from", "table" FROM pragma_foreign_key_list(?)', (name,))
            yield Table(
                name,
                quoted(name),
                columns=tuple(column for column, _ in columns),
                key=tuple(column for column, is_in_key in columns if is_in_key),
                references=tuple(map(tuple, references)),
            )

    def _rows(self) -> Iterator[tuple[Table, tuple[object, ...], Row]]:
        for table in self.tables.values():
            # With the plus, the driver converts nothing, so each value goes back exactly as it was.
            columns = ", ".join(f"+{quoted(column)}" for column in table.columns)
            rowid = "NULL" if table.name in self._without_rowid else "rowid"
            key_indexes = [table.columns.index(column) for column in table.key]
            for address, *values in self._run(f"SELECT {rowid}, {columns} FROM {table.sql}"):
                key = tuple(values[index] for index in key_indexes)
                yield table, key, Row(tuple(values), address)

    def _fields(self, table: Table, row: Row) -> Fields:
        return dict(zip(table.columns, row.value, strict=False))

    def _restore(self, changes: list[Change]) -> None:
        # Without foreign keys and triggers, deleting a row touches no other one.
        self._run("PRAGMA foreign_keys = OFF")
        self._run("PRAGMA synchronous = OFF")
        self._run("BEGIN IMMEDIATE")
        triggers = self._run("SELECT name, sql FROM sqlite_master WHERE type = 'trigger'")
        for name, _ in triggers:
            self._run(f"DROP TRIGGER {quoted(name)}")

        for table, old, now in changes:
            for key, row in now.items():
                if old.get(key) != row:
                    self._delete(table, key, row)
            for key, row in old.items():
                if now.get(key) != row:
                    self._insert(table, row)

        for _, definition in triggers:
            self._run(definition)

    def _delete(self, table: Table, key: object, row: Row) -> None:
        if table.name in self._without_rowid:
            where = " AND ".join(f"{quoted(column)} = ?" for column in table.key)
            self._run(f"DELETE FROM {table.sql} WHERE {where}", key)
        else:
            self._run(f"DELETE FROM {table.sql} WHERE rowid = ?", (row.address,))

    def _insert(self, table: Table, row: Row) -> None:
        columns = [quoted(column) for column in table.columns]
        values = row.value
        if table.name not in self._without_rowid:
            columns = ["rowid", *columns]
            values = (row.address, *values)
        placeholders = ", ".join("?" for _ in columns)
        self._run(f"INSERT INTO {table.sql} ({', '.join(columns)}) VALUES ({placeholders})", values)
