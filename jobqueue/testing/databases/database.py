"""Checks that a database is a test's, and arranges that each run's rows are compared and restored.

The ORMs' hooks and `trial.connect` describe their database as a `Database`, and pass it to `restore_later`.
"""

import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from jobqueue.testing import guesses
from jobqueue.testing.databases.locks import POSTGRES, SQLITE
from jobqueue.testing.databases.postgres_tables import PostgresTables
from jobqueue.testing.databases.sqlite_tables import SqliteTables
from jobqueue.testing.databases.tables import Tables
from jobqueue.testing.outside.world import World
from jobqueue.testing.story import CrashTestError


@dataclass(frozen=True, slots=True)
class Database:
    """A database that the test or a job uses.

    Attributes:
        address: tells two databases apart.
        problem: why the crash test can't use it, if it can't.
        open_tables: opens the connection that reads and restores it. It also returns how to close that.
    """

    vendor: str
    address: object
    problem: str
    open_tables: Callable[[type[Tables]], tuple[Tables, Callable[[], object]]]


def scratch_problem(vendor: str, name: str) -> str:
    """Return a message if runs must not write to this database; "" if it's a test's or a temporary file."""
    if vendor == SQLITE and not name:
        return 'each worker needs its own connection to one database. Use a file: tmp_path / "test.db".'
    temporary = Path(tempfile.gettempdir()).resolve()
    if guesses.is_named_test(name) or (vendor == SQLITE and Path(name).resolve().is_relative_to(temporary)):
        return ""
    return (
        f"the database {name!r} isn't a test's, and each story would write to it. Use a scratch database "
        'whose name starts with "test_", or a SQLite file in tmp_path.'
    )


def restore_later(world: World, database: Database) -> Tables:
    """Read a database once per run, to compare and restore its rows later; return its `Tables`."""
    return world.once(("tables", database.address), partial(_watch, world, database))


def _watch(world: World, database: Database) -> Tables:
    """Read the database's rows, and register with the world how to compare and restore them."""
    if database.vendor not in {SQLITE, POSTGRES}:
        world.unsupported(f"the test uses {database.vendor}", "auto=True restores only PostgreSQL and SQLite.")
    if database.problem:
        world.refuse(CrashTestError(database.problem))

    tables = _open(world, database)
    try:
        original = tables.read()
    except CrashTestError as error:
        world.refuse(error)
    before_jobs = original

    def read_before_jobs() -> None:
        nonlocal before_jobs
        if not world.has_run:  # what the test's body has written so far is no effect of the jobs
            before_jobs = tables.read()

    # Undo functions run in reverse order, so this one runs before `_open`'s closes the connection.
    world.remember(database.address, lambda: partial(tables.restore, original))
    world.before_run.append(read_before_jobs)
    world.readers.append(lambda outcome: tables.effects(original, before_jobs, outcome))
    return tables


def _open(world: World, database: Database) -> Tables:
    """Connect to PostgreSQL once per search, and to SQLite once per run: each run can have a new file."""
    if database.vendor == SQLITE:
        tables, close = database.open_tables(SqliteTables)
        world.remember(("close", database.address), lambda: close)
        return tables

    def open_postgres() -> Tables:
        tables, close = database.open_tables(PostgresTables)
        world.findings.cleanup.callback(close)
        return tables

    return world.shared(database.address, open_postgres)
