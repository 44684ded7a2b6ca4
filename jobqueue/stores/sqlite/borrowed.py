"""Runs a submit's statements in the transaction of the caller's own `sqlite3` connection."""

import os
import sqlite3
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import Any

from jobqueue.errors import NEEDS_OPEN, NEEDS_WRITABLE, REPEAT_TRANSACTION, StoreError
from jobqueue.locks import FORK_LOCK
from jobqueue.stores.database import Read, Row, other_database
from jobqueue.stores.sqlite.failures import explain, name_of

# It changes nothing, but takes the file's write lock. And `sqlite3` begins a transaction for it, as it would
# for the caller's own first write, unless the connection is in autocommit mode.
_TAKE_LOCK = "UPDATE main.totals SET last_batch = last_batch WHERE 0"
_JOBS = "SELECT number + 0, submitted_at + 0 FROM main.jobs"  # the caller's converters don't apply to a sum


@contextmanager
def borrowed(connection: object, path: str, checked: set[int]) -> Iterator[Read]:
    """Yield a function that runs statements over the caller's connection to the file at `path`.

    `checked` collects the `id` of each connection that is known to have that very file open.
    """
    if not isinstance(connection, sqlite3.Connection):
        raise other_database(connection, f"a sqlite3 connection to {path}")

    def read(sql: str, values: Mapping[str, Any] | Sequence[Any] = ()) -> list[Row]:
        with closing(sqlite3.Cursor(connection)) as cursor:  # a plain cursor has no row factory
            return cursor.execute(sql, values).fetchall()

    is_committing = False
    text_factory, connection.text_factory = connection.text_factory, str
    try:
        _, _, file = read("PRAGMA database_list")[0]  # the first row is the main database
        if not (file and os.path.lexists(file) and Path(file).samefile(path)):
            raise ValueError(
                f"connection: it is connected to {file or 'a database in memory'}, expected a connection to "
                f"{path}"
            )
        read(_TAKE_LOCK)
        if connection.in_transaction:
            _check_is_same_file(connection, read, path, checked)
            yield read  # a submit writes with one statement, its last, so a rejection has nothing to undo
            return
        read("BEGIN IMMEDIATE")  # in autocommit mode the submit is a transaction by itself
        try:
            _check_is_same_file(connection, read, path, checked)
            yield read
            is_committing = True
            read("COMMIT")
        finally:
            with suppress(sqlite3.Error):
                if connection.in_transaction:
                    read("ROLLBACK")
    except (sqlite3.Error, OSError) as error:
        raise StoreError(
            f"cannot submit to {path} over your connection: {error}; "
            f"{_describe_error_remedy(error, connection, is_committing=is_committing)}"
        ) from error
    finally:
        connection.text_factory = text_factory


def _check_is_same_file(connection: sqlite3.Connection, read: Read, path: str, checked: set[int]) -> None:
    """Raise `ValueError` if the connection, which holds a write lock, has a deleted file open.

    It still reports that file's path. So compare it with a new connection, which must find the store locked,
    and must see no job that the caller's lacks. The lock alone could be another writer's.
    """
    if id(connection) in checked:  # if the id was reused, the connection is newer than the file
        return
    uri = f"{Path(path).as_uri()}?mode=rw"
    newest_job = []
    is_locked = True
    with FORK_LOCK, suppress(sqlite3.Error), closing(sqlite3.connect(uri, uri=True, timeout=0)) as other:
        newest_job = other.execute(f"{_JOBS} ORDER BY number DESC LIMIT 1").fetchall()
        other.execute("BEGIN IMMEDIATE")
        is_locked = False

    lacks_job = newest_job and read(f"{_JOBS} WHERE number = :n", {"n": newest_job[0][0]}) != newest_job
    if lacks_job or not is_locked:
        raise ValueError(
            f"connection: {path} was deleted or replaced after it connected, so the job would be lost; "
            "connect again, and close any pooled connections"
        )
    if newest_job:  # an empty store proves nothing, so check again at the next submit
        checked.add(id(connection))


def _describe_error_remedy(error: Exception, connection: sqlite3.Connection, *, is_committing: bool) -> str:
    """Return advice for the error message, since simply repeating the call would often fail again."""
    if isinstance(error, sqlite3.ProgrammingError):
        return NEEDS_OPEN
    name = name_of(error)
    if name.startswith("SQLITE_READONLY"):
        return NEEDS_WRITABLE
    # A transaction that has read can't write once another one has committed.
    if name.startswith("SQLITE_BUSY") and connection.in_transaction:
        return REPEAT_TRANSACTION
    return explain(error, is_commit=is_committing)
