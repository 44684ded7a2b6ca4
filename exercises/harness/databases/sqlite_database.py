"""Manages the SQLite file of a check, in the answer's process: its connections, and simulated power cuts.

Other connections can act between two statements of one connection; see `interleaving`. SQLite's trace callback
reports each statement before it runs, however it was sent.

`database_driver` calls the methods of `Database` by name. The files are in the answer's temporary folder.
"""

import re
import sqlite3
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any, Self

from exercises.harness.databases.failing_statement import FailingStatement
from exercises.harness.statement_log import Logged

FILE = "queue.db"
COPY = "left_by_the_power_cut.db"
LOCK_TIMEOUT_SECONDS = 0  # waiting is useless: a lock's holder runs in this thread, so it can't release it
LOCKED = "locked"
UNSAFE_PRAGMA = re.compile(
    r"""
    pragma \s+ (\w+\.)?                                  # perhaps with a schema, as in "main."
    (   synchronous  \s*[=(]\s*\W? (off|0|normal|1)      # in WAL mode, NORMAL can lose the last commits too
    |   journal_mode \s*[=(]\s*\W? (off|memory)
    )
    """,
    re.IGNORECASE | re.VERBOSE,
)

# Kept in the module, so that the next `Database` can close the connections of this one.
_opened: list["_Connection"] = []


class _WouldWait(BaseException):
    """Raised to abort a call that needs the interrupted client's lock.

    It's a `BaseException`, so that an answer's retry loop doesn't catch it.
    """


class _Cursor(sqlite3.Cursor):
    def execute(self, sql: str, parameters: Any = (), /) -> Self:
        connection: Any = self.connection
        connection.database.raise_if_due(sql, connection.client)
        try:
            if connection.database.log is None:
                return super().execute(sql, parameters)
            return self._execute_and_log(connection, sql, parameters)
        except sqlite3.OperationalError as error:
            if LOCKED in str(error) and connection.database.are_actions_running:
                connection.database.waiting.add(connection)
                raise _WouldWait from None
            raise

    def _execute_and_log(self, connection: "_Connection", sql: str, parameters: Any) -> Self:
        """Run an SQL statement, and store its result or error in the statement's log entry."""
        untraced = connection.latest = Logged(sql, connection.client)
        try:
            super().execute(sql, parameters)
        except Exception as error:
            if connection.latest is untraced:  # SQLite has refused to start it
                connection.database.note(untraced)
            connection.latest.raised(error)
            raise
        connection.latest.follow(self)
        return self


class _Connection(sqlite3.Connection):
    """A connection of the answer, which never waits for a lock.

    The lock's holder can't continue until this connection's call ends.
    """

    database: "Database"
    client: str
    latest: Logged  # its latest statement

    def cursor(self, factory: Any = _Cursor) -> Any:
        return super().cursor(factory)

    def execute(self, sql: str, parameters: Any = (), /) -> Any:
        return self.cursor().execute(sql, parameters)


def _ignore_busy_timeout(action: int, name: str | None, value: str | None, *_: object) -> int:
    sets_it = action == sqlite3.SQLITE_PRAGMA and str(name).lower() == "busy_timeout" and value is not None
    return sqlite3.SQLITE_IGNORE if sets_it else sqlite3.SQLITE_OK


class Database(FailingStatement):
    """A SQLite file that starts empty.

    A new `Database` closes the previous one and reuses its file.
    """

    error_class = sqlite3.OperationalError

    def __init__(self) -> None:
        super().__init__()
        self._path = FILE
        self._careless: list[str] = []
        self.waiting: set[sqlite3.Connection] = set()  # those whose call has just ended with `_WouldWait`
        self.close()
        _reset_database_file(FILE)

    def connection(self, name: str) -> sqlite3.Connection:
        """Open a connection in autocommit mode, whose statements are recorded under `name`."""
        opened: _Connection = _connect(self._path, _Connection)
        opened.database = self
        opened.client = name
        opened.set_authorizer(_ignore_busy_timeout)
        opened.set_trace_callback(partial(self._record_statement, opened))
        _opened.append(opened)
        return opened

    def _record_statement(self, connection: _Connection, text: str) -> None:
        """Count and log a statement that SQLite's trace callback reports, and note an unsafe PRAGMA."""
        if UNSAFE_PRAGMA.search(text):
            self._careless.append(text)
        self.statement(connection.client, text)
        connection.latest = Logged(text, connection.client)
        self.note(connection.latest)

    def end_waiting_call(self) -> bool:
        """Roll back each call that was aborted at a lock, and return whether there was one.

        The check makes that call again later.
        """
        has_waited = bool(self.waiting)
        while self.waiting:
            self.waiting.pop().rollback()
        return has_waited

    def is_open(self, name: str) -> bool:
        """Return whether the named client has left a transaction open."""
        return any(opened.in_transaction for opened in _opened if opened.client == name)

    def careless(self) -> list[str]:
        """Return the PRAGMA statements with which the answer weakened durability, like `synchronous = OFF`."""
        return self._careless

    def close(self) -> None:
        """Close all connections, which rolls back their uncommitted changes as a process exit would."""
        while _opened:
            _opened.pop().close()

    def keep_what_is_written(self) -> None:
        """Save a copy of the committed data, which is what a power cut now would leave."""
        with closing(_connect(self._path)) as source, closing(_connect(COPY)) as target:
            source.backup(target)

    def go_on_with_what_was_kept(self) -> None:
        """Close all connections, and continue with the copy that `keep_what_is_written` saved."""
        self.close()
        self._path = COPY

    def write(self) -> None:
        """Acquire and release the file's write lock without changing data.

        This raises if another connection holds the lock.
        """
        with closing(_connect(self._path)) as other:
            other.execute("BEGIN IMMEDIATE")
            other.execute("ROLLBACK")

    def is_waiting(self, error: BaseException) -> bool:
        """Return whether an error means that another connection holds the lock."""
        return isinstance(error, sqlite3.OperationalError) and LOCKED in str(error)


def open_connection(database: Database, name: str) -> sqlite3.Connection:
    """Open a connection to the check's database for the named client."""
    return database.connection(name)


def _connect(path: str, factory: type[sqlite3.Connection] = sqlite3.Connection) -> Any:
    opened = sqlite3.connect(path, isolation_level=None, timeout=LOCK_TIMEOUT_SECONDS, factory=factory)
    opened.executescript("PRAGMA synchronous = OFF")  # for speed: power cuts here are only simulated
    return opened


def _reset_database_file(path: str) -> None:
    """Drop all tables and views that an earlier answer created.

    That is faster than making a new file, which is done only if the old file is locked or damaged.
    """
    try:
        _drop_tables_and_views(path)
    except sqlite3.Error:  # the answer has left the file locked or damaged
        for name in (path, f"{path}-wal", f"{path}-shm"):
            Path(name).unlink(missing_ok=True)
        _drop_tables_and_views(path)


def _drop_tables_and_views(path: str) -> None:
    query = "SELECT type, name FROM sqlite_master WHERE name NOT LIKE 'sqlite_%' AND type IN ('table', 'view')"
    with closing(_connect(path)) as opened:
        opened.execute("PRAGMA journal_mode = WAL")
        opened.execute("PRAGMA foreign_keys = OFF")
        for kind, name in opened.execute(query).fetchall():
            opened.execute(f'DROP {kind} "{name}"')
