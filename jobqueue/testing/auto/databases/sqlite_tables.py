"""Reads and restores the tables of a SQLite database, so that each run of a test starts with the same rows.

tables.py finds the changed rows and opens the transactions; this file has the SQL. SQLite gives each row a
hidden number, its rowid, unless the table is declared WITHOUT ROWID. An INTEGER PRIMARY KEY is an alias for it.

In a `Table`, `sql` is the quoted name, and `key` has the primary key's columns. A `Change` has one table's
`old` rows and those of `now`, each by key. `self.connection.execute` returns a list of all rows, not a cursor.
"""

# ruff: noqa: S608 - the names come from the database's own catalog, and are quoted

import math
import re
from collections.abc import Iterator

from jobqueue.testing.auto.databases.tables import Change, KeyedRow, Row, Table, Tables, quoted
from jobqueue.testing.outside.effects import Fields

# In "INSERT INTO orders (item, n) VALUES (?, ?)", `columns` is "item, n" and `rest` is "?, ?)".
_INSERT = re.compile(
    r"""
    \s* (?:INSERT (?:\s+OR\s+\w+)? | REPLACE) \s+ INTO \s+ "?(?P<table>\w+)"?
    \s* \( (?P<columns>[^()]*) \)
    \s* VALUES \s* \( (?P<rest>.*)
    """,
    re.VERBOSE | re.IGNORECASE | re.DOTALL,
)
# The end of a definition such as "CREATE TABLE tags (name TEXT PRIMARY KEY) WITHOUT ROWID".
_WITHOUT_ROWID = re.compile(r"(?i)\)[^)]*WITHOUT\s+ROWID[^)]*$")
# The ids are unlike any number that a test is likely to use. But their remainders decide whether a text with
# `id % 7` is seen to change, and saved tests rely on those of 1000.
_GAP_PER_TABLE = math.lcm(*range(2, 13), 16)
_ID_GAP = 1000 + 3 * _GAP_PER_TABLE


class SqliteTables(Tables):
    """Reads and restores SQLite's tables.

    In each `Row`, the value is a tuple, and the address is the rowid.
    """

    def with_unusual_id(self, sql: str) -> str:
        """Rewrite a single-row INSERT so that the new row gets an id far above the highest one.

        Any other statement is returned unchanged.

        "INSERT INTO t (a) VALUES (?)" becomes "INSERT INTO t (rowid, a) VALUES (<highest rowid + gap>, ?)".
        verdict/judge.py asks for one run like that: the values that change in it are ids.
        """
        insert = _INSERT.fullmatch(sql)
        if insert is None or (table := self.tables.get(insert["table"])) is None:
            return sql

        named_columns = set(re.findall(r"\w+", insert["columns"].lower()))
        sets_id = any(column.lower() in named_columns for column in (*table.key, "rowid"))
        has_several_rows = re.search(r"\)\s*,\s*\(", insert["rest"])  # as in "(1), (2)"
        if sets_id or has_several_rows or not table.has_rowid:
            return sql

        gap = _ID_GAP + _GAP_PER_TABLE * sorted(self.tables).index(insert["table"])  # so an id shows its table
        new_id = f"(SELECT ifnull(max(rowid), 0) + {gap} FROM {table.sql})"
        before_columns = sql[: insert.start("columns")]
        return f"{before_columns}rowid, {insert['columns']}) VALUES ({new_id}, {insert['rest']}"

    def _list_tables(self) -> Iterator[Table]:
        definitions = dict(
            self.connection.execute(
                "SELECT name, sql FROM sqlite_master WHERE type = 'table' AND name NOT GLOB 'sqlite_*'"
            )
        )
        # A virtual table, such as one for full-text search, keeps its data in tables that start with its name.
        virtual = [name for name, sql in definitions.items() if sql.upper().startswith("CREATE VIRTUAL")]
        shadow_prefixes = tuple(f"{name}_" for name in virtual)

        for name, definition in definitions.items():
            if name.startswith(shadow_prefixes):
                continue
            columns = self.connection.execute("SELECT name, pk FROM pragma_table_info(?)", (name,))
            references = self.connection.execute(
                'SELECT "from", "table" FROM pragma_foreign_key_list(?)', (name,)
            )
            yield Table(
                name,
                quoted(name),
                columns=tuple(column for column, _ in columns),
                key=tuple(column for column, is_in_key in columns if is_in_key),
                references=tuple(map(tuple, references)),
                has_rowid=not _WITHOUT_ROWID.search(definition),
            )

    def _select_rows(self) -> Iterator[KeyedRow]:
        for table in self.tables.values():
            # `+column` has no declared type, so the driver converts nothing and a value is restored exactly.
            columns = ", ".join(f"+{quoted(column)}" for column in table.columns)
            rowid = "rowid" if table.has_rowid else "NULL"
            key_indexes = [table.columns.index(column) for column in table.key]
            for address, *values in self.connection.execute(f"SELECT {rowid}, {columns} FROM {table.sql}"):
                key = tuple(values[index] for index in key_indexes)
                yield KeyedRow(table, key, Row(tuple(values), address))

    def fields_of(self, table: Table, row: Row) -> Fields:
        """Return a row's values by column name."""
        return dict(zip(table.columns, row.value, strict=False))

    def _restore_rows(self, changes: list[Change]) -> None:
        """Restore the old rows of the changed tables, in a transaction that `Tables` commits or rolls back."""
        # The pragmas come first, because they can't be changed inside a transaction.
        self.connection.execute("PRAGMA foreign_keys = OFF")  # or deleting a row could cascade to others
        self.connection.execute("PRAGMA synchronous = OFF")  # a test's data needn't wait for the disk
        self.connection.execute("BEGIN IMMEDIATE")

        # A trigger would change other rows too, so the triggers are dropped now and created again at the end.
        triggers = self.connection.execute("SELECT name, sql FROM sqlite_master WHERE type = 'trigger'")
        for name, _ in triggers:
            self.connection.execute(f"DROP TRIGGER {quoted(name)}")

        for change in changes:
            self._restore_table(change)

        for _, definition in triggers:
            self.connection.execute(definition)

    def _restore_table(self, change: Change) -> None:
        """Delete the new and the changed rows, which frees their keys, and then insert the old versions."""
        for key, row in change.now.items():
            if change.old.get(key) != row:
                self._delete_row(change.table, key, row)
        for key, row in change.old.items():
            if change.now.get(key) != row:
                self._insert_row(change.table, row)

    def _delete_row(self, table: Table, key: object, row: Row) -> None:
        if not table.has_rowid:
            where = " AND ".join(f"{quoted(column)} = ?" for column in table.key)
            self.connection.execute(f"DELETE FROM {table.sql} WHERE {where}", key)
        else:
            self.connection.execute(f"DELETE FROM {table.sql} WHERE rowid = ?", (row.address,))

    def _insert_row(self, table: Table, row: Row) -> None:
        """Insert a row with its old rowid, so that it keeps its place in the table's order."""
        columns = [quoted(column) for column in table.columns]
        values = row.value
        if table.has_rowid:
            columns = ["rowid", *columns]
            values = (row.address, *values)
        placeholders = ", ".join("?" for _ in columns)
        self.connection.execute(
            f"INSERT INTO {table.sql} ({', '.join(columns)}) VALUES ({placeholders})", values
        )
