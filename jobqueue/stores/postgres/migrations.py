"""Opens a PostgreSQL schema, and defines the migrations that only PostgreSQL needs.

`schema` has the tables, and the shared migrations.
"""

from functools import partial

from jobqueue.arguments import check_name
from jobqueue.errors import StoreError
from jobqueue.stores.database import Database, Migration, OnlyIf
from jobqueue.stores.postgres.counts import COUNT_TABLES
from jobqueue.stores.postgres.floors import FLOOR_TABLES
from jobqueue.stores.postgres.sequences import catch_up, is_behind
from jobqueue.stores.schema import is_newest, migrate

_MAX_NAME_BYTES = 63

MIGRATIONS: dict[int, Migration] = {
    1: ("CREATE SEQUENCE endings",),
    # Older versions counted jobs from the start, and in other ways.
    5: (
        "DROP TABLE IF EXISTS queued, queued_changes, counted, steps CASCADE",
        "DROP FUNCTION IF EXISTS note_queued, note_steps CASCADE",
        *COUNT_TABLES,
    ),
    6: FLOOR_TABLES,
    # Version 3 counted with these. Left in place, the table grows with each change, and blocks the counting.
    7: (
        OnlyIf(
            "SELECT 1 WHERE to_regclass('moves') IS NOT NULL",
            "DROP FUNCTION note_move CASCADE; DROP TABLE moves",
        ),
    ),
    # Under a publication, PostgreSQL refuses to change rows that it can't identify. These tables have one row,
    # or short-lived ones that an index would only slow down, so the whole row is the key.
    8: (
        "ALTER TABLE totals REPLICA IDENTITY FULL",
        "ALTER TABLE steps REPLICA IDENTITY FULL",
        "ALTER TABLE IF EXISTS jobkit_version REPLICA IDENTITY FULL",
    ),
}


def check_schema_name(schema: str) -> str:
    """Return `schema` if PostgreSQL would take it as it is, or raise `ValueError`."""
    schema = check_name("schema", schema)
    if ":" in schema or schema == "$user":  # they would be read as a parameter, or as the user's name
        raise ValueError(f"schema: {schema!r} can't be used; a schema's name can't contain ':' or be '$user'")
    kept = schema.encode()[:_MAX_NAME_BYTES].decode(errors="ignore")
    if kept != schema:
        raise ValueError(
            f"schema: PostgreSQL cuts a name after {_MAX_NAME_BYTES} bytes, so two such names could share one "
            f"queue; use a shorter name. If you already have jobs under this name, pass schema={kept!r}"
        )
    return schema


def open_schema(database: Database, schema: str, quoted: str) -> bool:
    """Create or migrate the tables in one transaction, and return whether they were newly created.

    Args:
        database: the connection on which to run the statements.
        schema: the name of the schema, which is created if it doesn't exist.
        quoted: that name, quoted for SQL.
    """
    database.begin()
    try:
        _check_encoding(database)
        # Usually there's nothing to do. Then it takes no lock, so a client that freezes here holds up nobody.
        if is_newest(version_of(database, schema)) and not is_behind(database):
            database.commit()
            return False
        database.rollback()  # a commit could also run the maintenance, whose tables may not exist yet
        database.begin()
        database.lock("schema")
        # Not IF NOT EXISTS: that needs the right to create schemas even if it's there.
        if not database.read(
            "SELECT 1 FROM pg_namespace WHERE nspname = CAST(:name AS name)", {"name": schema}
        ):
            database.write(f"CREATE SCHEMA {quoted}", {})
        version = version_of(database, schema)
        migrate(database, f"schema {schema}", version, partial(_set_version, database))
        catch_up(database)
        database.commit()
    except BaseException:
        database.rollback()
        database.close()
        raise
    return version == 0


def _check_encoding(database: Database) -> None:
    ((encoding,),) = database.read("SHOW server_encoding", {})
    if encoding != "UTF8":
        raise StoreError(f"cannot open the database: its encoding is {encoding}, but the queue needs UTF8")


def version_of(database: Database, schema: str) -> int:
    """Return the schema version of the queue's tables, or 0 if the schema has no tables.

    Raise `StoreError` if the tables belong to another program.
    """
    found = database.read("SELECT tablename FROM pg_tables WHERE schemaname = :schema", {"schema": schema})
    tables = [row[0] for row in found]
    if not tables:
        return 0
    if "jobkit_version" not in tables:
        raise StoreError(
            f"cannot open schema {schema}: it contains tables that don't belong to a job queue; choose a "
            "different schema"
        )
    return int(database.read("SELECT version FROM jobkit_version", {})[0][0])


def _set_version(database: Database, version: int) -> None:
    # Not IF NOT EXISTS: a role that can only change rows must get through a migration that only changes rows.
    if database.read("SELECT to_regclass('jobkit_version')", {}) == [(None,)]:
        database.write("CREATE TABLE jobkit_version (version INTEGER NOT NULL)", {})
        database.write("ALTER TABLE jobkit_version REPLICA IDENTITY FULL", {})  # see version 8
    database.write("DELETE FROM jobkit_version", {})
    database.write("INSERT INTO jobkit_version VALUES (:version)", {"version": version})
