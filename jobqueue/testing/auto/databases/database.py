"""Checks that a database is meant for tests, and arranges for each run's rows to be compared and restored.

The ORMs' hooks and `watch_connection` describe their database as a `Database`, and pass it to `watch_tables`.
"""

import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from jobqueue.testing import guesses
from jobqueue.testing.auto.databases.own_connection import OwnConnection
from jobqueue.testing.auto.databases.postgres_tables import PostgresTables
from jobqueue.testing.auto.databases.row_effects import RowEffects
from jobqueue.testing.auto.databases.sqlite_tables import SqliteTables
from jobqueue.testing.auto.databases.tables import Tables
from jobqueue.testing.databases.engines import Engine
from jobqueue.testing.databases.locks import POSTGRES, SQLITE
from jobqueue.testing.outside.hooks_off import hooks_off
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import CrashTestError
from jobqueue.testing.workers.attempt import stepping_attempt

ONE_CONNECTION_PROBLEM = (
    'each worker needs its own connection to the same database. Use a file, such as tmp_path / "test.db".'
)


@dataclass(frozen=True, slots=True)
class Database:
    """A database that the test or a job uses.

    Attributes:
        vendor: its system, such as "sqlite" or "postgresql".
        address: tells two databases apart.
        problem: why the crash test can't use it; "" if it can.
        connect: opens the crash test's own connection to it.
    """

    vendor: str
    address: object
    problem: str
    connect: Callable[[], OwnConnection]


def scratch_problem(vendor: str, name: str) -> str:
    """Return an error message if a database isn't safe for the crash test to write to, or else "".

    A database is safe if its name marks it as a test database, or if it's a temporary SQLite file.
    """
    if vendor == SQLITE and not name:
        return ONE_CONNECTION_PROBLEM
    temporary = Path(tempfile.gettempdir()).resolve()
    if guesses.is_named_test(name) or (vendor == SQLITE and Path(name).resolve().is_relative_to(temporary)):
        return ""
    return (
        f"the database {name!r} doesn't look like a test database, and every run would write to it. Use a "
        'database whose name starts with "test_", or a SQLite file in tmp_path.'
    )


def watch_connection(testbed: Testbed, engine: Engine, connect: Callable[[], Any]) -> None:
    """Compare and restore the rows behind a connection that `trial.connect` has opened with `connect`."""
    with hooks_off():
        vendor, name = engine.database_name()
    problem = scratch_problem(vendor, name)
    tables = watch_tables(testbed, Database(vendor, (vendor, name), problem, partial(OwnConnection, connect)))
    tables.changes_unseen = True  # these connections don't report a CREATE TABLE
    if testbed.options.uses_unusual_ids and stepping_attempt.get():
        engine.rewrite_sql = tables.with_unusual_id


def watch_tables(testbed: Testbed, database: Database) -> Tables:
    """Register a database so that this run compares and restores its rows, and return its `Tables`."""
    return testbed.per_run(("tables", database.address), partial(_start_watching_tables, testbed, database))


def _start_watching_tables(testbed: Testbed, database: Database) -> Tables:
    if database.vendor not in {SQLITE, POSTGRES}:
        testbed.report_unsupported(
            f"the test uses {database.vendor}",
            "With auto=True, the test can restore only PostgreSQL and SQLite databases.",
        )
    if database.problem:
        testbed.abort_search(CrashTestError(database.problem))

    tables = _open_tables(testbed, database)
    try:
        effects = RowEffects(tables)
    except CrashTestError as error:
        testbed.abort_search(error)

    # Undo functions run in reverse order, so this one runs before the connection is closed.
    testbed.undo_later(partial(tables.restore, effects.original))
    testbed.before_first_jobs.append(effects.read_before_jobs)
    testbed.effect_collectors.append(effects.add_to)
    return tables


def _open_tables(testbed: Testbed, database: Database) -> Tables:
    """Return the `Tables` object that reads and restores a database, connecting if necessary.

    PostgreSQL is connected once for all runs. SQLite is connected once per run, because each run can have a new
    file.
    """
    if database.vendor == SQLITE:
        connection = database.connect()
        testbed.undo_later(connection.close)
        return SqliteTables(connection)

    def open_postgres() -> Tables:
        connection = database.connect()
        testbed.findings.cleanup.callback(connection.close)
        return PostgresTables(connection)

    return testbed.per_search(database.address, open_postgres)
