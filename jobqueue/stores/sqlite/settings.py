"""Checks and configures a new SQLite connection, before `SqliteDatabase` uses it."""

import logging
import os
import sqlite3
import threading
from contextlib import closing
from functools import cache
from pathlib import Path

from jobqueue.errors import StoreError

_logger = logging.getLogger("jobqueue.stores.sqlite.connection")

OLDEST_SQLITE = (3, 35)
"""The oldest supported SQLite version: the first that has RETURNING."""

APPLICATION_ID = 0x6A6F626B
"""The value of `PRAGMA application_id` that marks a file as a jobkit store: the letters "jobk"."""

NEEDS_LOCAL_DISK = "WAL mode doesn't work in a network folder: move the file to a local disk, or use PostgreSQL"

MAX_LOG_BYTES = 2**24
"""The write-ahead log starts over beyond this size. Fewer checkpoints save a tenth of the time."""

_TRIES_TO_OPEN = 100
_SECONDS_BETWEEN_TRIES = 0.05


def library_problem() -> str | None:
    """Return a phrase that says why this Python's SQLite library is unusable, or None if it's usable.

    The library can be too old, or lack the JSON functions.
    """
    if sqlite3.sqlite_version_info < OLDEST_SQLITE:
        return f"and the queue needs {'.'.join(map(str, OLDEST_SQLITE))} or newer"
    with closing(sqlite3.connect(":memory:")) as connection:
        try:
            connection.execute("SELECT * FROM json_each('[]')")
        except sqlite3.OperationalError:  # before 3.38 they are an option of the build
            return "built without the JSON functions that the queue needs"
    return None


def remove_leftover_index(path: str) -> None:
    """If the database is new, remove the log's index that a deleted database has left under its name.

    A queue that still has the deleted database open keeps using that index, so the new one needs its own.
    SQLite removes the leftover log itself.
    """
    database = Path(path)
    index = Path(f"{path}-shm")
    if not os.path.lexists(index) or (database.exists() and database.stat().st_size):
        return
    try:
        with closing(sqlite3.connect(path)) as connection:
            connection.execute("BEGIN EXCLUSIVE")  # another program can be creating the store just now
            if not database.stat().st_size:
                index.unlink(missing_ok=True)
    except OSError as error:
        raise StoreError(f"cannot create the store: {error}; delete its -wal and -shm files first") from error


def check_it_is_ours(connection: sqlite3.Connection, path: str) -> None:
    """Raise `StoreError` if the database file belongs to another program.

    This runs before anything in the file is changed.
    """
    # In this order: a program that makes the tables just now marks the file in the same transaction.
    (tables,) = connection.execute("SELECT count(*) FROM sqlite_master").fetchone()
    (application,) = connection.execute("PRAGMA application_id").fetchone()
    if application != APPLICATION_ID and (application or tables):
        raise StoreError(
            f"cannot open {path}: this database doesn't belong to a job queue; choose a different file. To "
            "share a file with your own tables, let the queue create the file first"
        )


def configure(connection: sqlite3.Connection, path: str, *, synchronous: str) -> None:
    """Apply the queue's PRAGMA settings to a new connection.

    `SqliteDatabase` explains the values of `synchronous`.
    """
    # A commit writes whole pages, so a new file gets pages of half the usual size.
    connection.execute("PRAGMA page_size = 2048")
    _enable_wal(connection, path)
    connection.execute(f"PRAGMA synchronous = {synchronous}")
    # On macOS a plain fsync leaves the data in the drive's cache. Other systems ignore these two.
    connection.execute(f"PRAGMA fullfsync = {synchronous == 'full'}")
    connection.execute(f"PRAGMA checkpoint_fullfsync = {synchronous != 'off'}")
    connection.execute("PRAGMA wal_autocheckpoint = 0")  # see `SqliteDatabase._checkpoint`
    connection.execute(f"PRAGMA journal_size_limit = {MAX_LOG_BYTES}")
    connection.execute("PRAGMA foreign_keys = ON")
    # A walk along the lanes needs small tables of its own: to make them in files takes far longer.
    connection.execute("PRAGMA temp_store = MEMORY")


def _enable_wal(connection: sqlite3.Connection, path: str) -> None:
    """Switch to the write-ahead log, so that readers don't wait for writers.

    Log a warning if SQLite keeps another mode.
    """
    for tries_left in reversed(range(_TRIES_TO_OPEN)):
        try:
            (mode,) = connection.execute("PRAGMA journal_mode = WAL").fetchone()
        except sqlite3.OperationalError as error:
            # While others open the file, the switch can fail at once, whatever the busy timeout is.
            if not tries_left or "locked" not in str(error):
                raise
            threading.Event().wait(_SECONDS_BETWEEN_TRIES)
        else:
            if mode != "wal":
                _warn_without_wal(path, mode)
            return


@cache  # once for each file: a queue connects again after each fork, and to wait for changes
def _warn_without_wal(path: str, mode: str) -> None:
    _logger.warning(
        "SQLite couldn't enable WAL mode for %s and keeps mode %s, in which readers and writers block each "
        "other. %s.",
        path,
        mode,
        NEEDS_LOCAL_DISK,
    )
