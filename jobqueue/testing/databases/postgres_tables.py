"""Reads and restores the tables of a PostgreSQL database."""

# ruff: noqa: S608 - the names come from the database's own catalogue, and are quoted

import json
from collections.abc import Iterator
from typing import NamedTuple

from jobqueue.testing.databases.tables import Change, Row, Table, Tables, quoted
from jobqueue.testing.outside.effects import Fields, flat


class _Value(NamedTuple):
    """A row's value in two forms: as text, which PostgreSQL reads back exactly, and as JSON, which we read."""

    text: str
    as_json: str


class PostgresTables(Tables):
    """Reads and restores PostgreSQL's tables. A row's value is a `_Value`, and its address is its ctid."""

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
        if not tables:
            return
        selects = [
            f"SELECT {index}, ctid::text, (t.*)::text, to_jsonb(t.*)::text FROM ONLY {table.sql} t"
            for index, table in enumerate(tables)
        ]
        for index, address, text, as_json in self._run(" UNION ALL ".join(selects)):
            table = tables[index]
            row = Row(_Value(text, as_json), address)
            fields = self._fields(table, row)
            key = flat([fields[column] for column in table.key])  # a list or an object couldn't be hashed
            yield table, tuple(key.values()), row

    def _fields(self, table: Table, row: Row) -> Fields:  # noqa: ARG002 - SQLite needs it
        fields: Fields = json.loads(row.value.as_json)
        return fields

    def _restore(self, changes: list[Change]) -> None:
        try:
            self._restore_in_place(changes)
        except Exception:
            # Rows that swapped unique values have to go first. That needs foreign keys off, and a superuser.
            self._connection.rollback()
            self._run("SET LOCAL session_replication_role = replica")
            self._restore_in_place([_as_deletes_and_inserts(*change) for change in changes])

    def _restore_in_place(self, changes: list[Change]) -> None:
        """Restore the changed rows in a single statement.

        Foreign keys are checked only at the statement's end, so a cascade can't delete a row that should stay.
        """
        parts = []
        for statement_for in (_delete_new_rows, _update_changed_rows, _insert_deleted_rows):
            parts += [sql for change in changes if (sql := statement_for(*change))]
        if not parts:
            return

        with_triggers = [change.table for change in changes if change.table.has_triggers]
        for table in with_triggers:
            self._run(f"ALTER TABLE ONLY {table.sql} DISABLE TRIGGER USER")

        # Counting each part's rows makes the parts run in this order, which unique constraints need.
        named_parts = ", ".join(f"part{index} AS ({part} RETURNING 1)" for index, part in enumerate(parts))
        counts = ", ".join(f"(SELECT count(*) FROM part{index})" for index in range(len(parts)))
        self._run(f"WITH {named_parts} SELECT {counts}")

        for table in with_triggers:
            self._run("SET CONSTRAINTS ALL IMMEDIATE")
            self._run(f"ALTER TABLE ONLY {table.sql} ENABLE TRIGGER USER")


def _delete_new_rows(table: Table, old: dict[object, Row], now: dict[object, Row]) -> str | None:
    addresses = [_literal(row.address) for key, row in now.items() if key not in old]
    if not addresses:
        return None
    return f"DELETE FROM ONLY {table.sql} WHERE ctid IN ({', '.join(addresses)})"


def _update_changed_rows(table: Table, old: dict[object, Row], now: dict[object, Row]) -> str | None:
    values = [
        f"({_literal(now[key].address)}::tid, {_literal(row.value.text)}::{table.sql})"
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


def _insert_deleted_rows(table: Table, old: dict[object, Row], now: dict[object, Row]) -> str | None:
    values = [f"({_literal(row.value.text)}::{table.sql})" for key, row in old.items() if key not in now]
    if not values:
        return None
    columns = [quoted(column) for column in table.columns]
    selected = ", ".join(f"(r).{column}" for column in columns)
    return (
        f"INSERT INTO {table.sql} ({', '.join(columns)}) OVERRIDING SYSTEM VALUE "
        f"SELECT {selected} FROM (VALUES {', '.join(values)}) was (r)"
    )


def _as_deletes_and_inserts(table: Table, old: dict[object, Row], now: dict[object, Row]) -> Change:
    """Return a change in which each updated row looks like a deleted one and a new one."""
    unchanged = {key for key, row in now.items() if key in old and old[key].value == row.value}
    # No old row has an address as its key.
    rekeyed = {key if key in unchanged else row.address: row for key, row in now.items()}
    return Change(table, old, rekeyed)


def _literal(value: str) -> str:
    """Return text as an SQL string literal, since the drivers differ in how they write parameters."""
    return "'" + value.replace("'", "''") + "'"
