"""Reads and restores the tables of a PostgreSQL database.

tables.py finds the changed rows and opens the transactions; this file has the SQL. A ctid is a row's physical
address, which changes with each update. `ONLY` leaves out the rows of child tables, which are read
separately.

A `Change` is a table with two dicts of rows by their keys: `old` has the rows to restore, and `now` has the
present ones. `table.sql` is the table's quoted name, and `table.key` lists the columns of its primary key.
"""

# ruff: noqa: S608 - the names come from the database's own catalog, and are quoted

import json
from collections.abc import Iterator
from typing import NamedTuple

from jobqueue.testing.auto.databases.tables import Change, KeyedRow, Row, Table, Tables, quoted
from jobqueue.testing.auto.flattening import flat
from jobqueue.testing.outside.effects import Fields


class _RowValue(NamedTuple):
    """A row's contents, both as text that PostgreSQL reads back exactly and as JSON for Python to parse."""

    text: str
    as_json: str


class PostgresTables(Tables):
    """Reads and restores PostgreSQL's tables.

    In each `Row`, the value is a `_RowValue`, and the address is the ctid.
    """

    # For each ordinary table that we can read and that no extension owns: its name for reports, its quoted
    # name, its writable columns, its primary key's columns, and whether it has enabled triggers of the user's.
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

    def _list_tables(self) -> Iterator[Table]:
        self.connection.execute("SET lock_timeout = '5s'")  # the test itself can hold a lock
        for name, sql, columns, key, has_triggers in self.connection.execute(self._CATALOG):
            yield Table(name, sql, tuple(columns), tuple(key), has_triggers)

    def _select_rows(self) -> Iterator[KeyedRow]:
        tables = list(self.tables.values())
        if not tables:
            return
        # One query reads all tables. With each row as text, their different columns fit into one UNION.
        selects = [
            f"SELECT {index}, ctid::text, (t.*)::text, to_jsonb(t.*)::text FROM ONLY {table.sql} t"
            for index, table in enumerate(tables)
        ]
        for index, address, text, as_json in self.connection.execute(" UNION ALL ".join(selects)):
            table = tables[index]
            row = Row(_RowValue(text, as_json), address)
            fields = self.fields_of(table, row)
            key = flat([fields[column] for column in table.key])  # a list or an object couldn't be hashed
            yield KeyedRow(table, tuple(key.values()), row)

    def fields_of(self, table: Table, row: Row) -> Fields:  # noqa: ARG002 - SQLite needs it
        """Return a row's values by column name."""
        fields: Fields = json.loads(row.value.as_json)
        return fields

    def _restore_rows(self, changes: list[Change]) -> None:
        try:
            self._restore_in_one_statement(changes)
        except Exception:
            # An UPDATE fails if rows have swapped unique values, so delete and insert them instead. That
            # needs foreign keys off, which the role `replica` does. Setting it takes a superuser.
            self.connection.rollback()
            self.connection.execute("SET LOCAL session_replication_role = replica")
            self._restore_in_one_statement([_turn_updates_into_reinserts(change) for change in changes])

    def _restore_in_one_statement(self, changes: list[Change]) -> None:
        """Restore the changed rows in a single statement.

        Foreign keys are checked only at the statement's end, so a cascade can't delete a row that should stay.
        """
        parts = []
        for statement_for in (_build_delete_sql, _build_update_sql, _build_insert_sql):
            parts += [sql for change in changes if (sql := statement_for(change))]
        if not parts:
            return

        with_triggers = [change.table for change in changes if change.table.has_triggers]
        for table in with_triggers:
            self.connection.execute(f"ALTER TABLE ONLY {table.sql} DISABLE TRIGGER USER")

        # As in: WITH part0 AS (DELETE ... RETURNING 1), part1 AS (...) SELECT (SELECT count(*) FROM part0), ...
        # Counting each part's rows makes the parts run in this order, which unique constraints need.
        named_parts = ", ".join(f"part{index} AS ({part} RETURNING 1)" for index, part in enumerate(parts))
        counts = ", ".join(f"(SELECT count(*) FROM part{index})" for index in range(len(parts)))
        self.connection.execute(f"WITH {named_parts} SELECT {counts}")

        for table in with_triggers:
            # A table with deferred checks can't be altered, so run those checks now.
            self.connection.execute("SET CONSTRAINTS ALL IMMEDIATE")
            self.connection.execute(f"ALTER TABLE ONLY {table.sql} ENABLE TRIGGER USER")


def _build_delete_sql(change: Change) -> str | None:
    """Return a DELETE statement for the rows that were inserted, or None if there are none."""
    table, old, now = change
    addresses = [_quote_string_literal(row.address) for key, row in now.items() if key not in old]
    if not addresses:
        return None
    return f"DELETE FROM ONLY {table.sql} WHERE ctid IN ({', '.join(addresses)})"


def _build_update_sql(change: Change) -> str | None:
    """Return an UPDATE statement that gives the changed rows their old values, or None if there are none.

    `was` is a list of values with one entry for each row: `at` is its present ctid, and `r` is the whole old
    row, written as in '(17,paid)'::orders.
    """
    table, old, now = change
    values = [
        f"({_quote_string_literal(now[key].address)}::tid, "
        f"{_quote_string_literal(row.value.text)}::{table.sql})"
        for key, row in old.items()
        if key in now and now[key].value != row.value
    ]
    if not values:
        return None
    columns = [quoted(column) for column in table.columns if column not in table.key]
    assignments = ", ".join(f"{column} = (was.r).{column}" for column in columns)
    return (
        f"UPDATE ONLY {table.sql} t SET {assignments} FROM (VALUES {', '.join(values)}) was (at, r) "
        "WHERE t.ctid = was.at"
    )


def _build_insert_sql(change: Change) -> str | None:
    """Return an INSERT that restores the deleted rows with their old ids, or None if there are none."""
    table, old, now = change
    values = [
        f"({_quote_string_literal(row.value.text)}::{table.sql})" for key, row in old.items() if key not in now
    ]
    if not values:
        return None
    columns = [quoted(column) for column in table.columns]
    selected = ", ".join(f"(r).{column}" for column in columns)
    return (
        f"INSERT INTO {table.sql} ({', '.join(columns)}) OVERRIDING SYSTEM VALUE "
        f"SELECT {selected} FROM (VALUES {', '.join(values)}) was (r)"
    )


def _turn_updates_into_reinserts(change: Change) -> Change:
    """Return a change in which each updated row looks like a deleted one and a new one."""
    table, old, now = change
    unchanged = {key for key, row in now.items() if key in old and old[key].value == row.value}
    # No old row has an address as its key.
    rekeyed = {key if key in unchanged else row.address: row for key, row in now.items()}
    return Change(table, old, rekeyed)


def _quote_string_literal(value: str) -> str:
    """Return text as an SQL string literal, since the drivers differ in how they write parameters."""
    return "'" + value.replace("'", "''") + "'"
