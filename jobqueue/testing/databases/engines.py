"""Makes a driver's connection fail instead of waiting for a lock (locks.py says why), and closes it cleanly.

connections.py wraps each connection from `trial.connect` in an `Engine`. There are subclasses for `sqlite3` and
psycopg, which are recognized by name, so that no driver is imported. Any other driver gets the base class.
"""

import re
import sys
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager, nullcontext, suppress
from typing import TYPE_CHECKING, Any, NamedTuple
from weakref import WeakSet

from jobqueue.testing.databases.locks import NO_WAIT, POSTGRES, SQLITE, in_savepoint, is_lock_error
from jobqueue.testing.outside.hooks_off import hooks_off
from jobqueue.testing.workers.fault_errors import FaultErrors

if TYPE_CHECKING:
    from jobqueue.testing.story import Line

# How a connection of SQLite can lock a file, from the strongest lock to the weakest.
_SQLITE_LOCKS = ("BEGIN EXCLUSIVE", "BEGIN IMMEDIATE", "BEGIN; SELECT count(*) FROM sqlite_master")


class DatabaseName(NamedTuple):
    """A database system, and the name or the file of a database."""

    vendor: str
    name: str


class Engine:
    """Wraps one open connection of any DB-API driver.

    This base class can't prevent waits for locks.

    Attributes:
        cursors: the connection's cursors, which `close` closes too.
        uncommitted_steps: the steps that have written since the last commit.
        rewrite_sql: if set, it's given each statement's text, and returns the text to run.
    """

    def __init__(self, connection: Any) -> None:
        self.connection = connection
        self.cursors: WeakSet[Any] = WeakSet()
        self.uncommitted_steps: list[Line] = []
        self.rewrite_sql: Callable[[str], str] | None = None

    def errors(self, *, is_commit: bool) -> FaultErrors:  # noqa: ARG002 - subclasses use it
        """Return the exceptions that an injected fault can raise from a statement or a commit.

        The base class has only the built-in errors. Subclasses add the driver's own errors as variants.
        """
        return FaultErrors()

    def provoking_error(self, sql: str) -> AbstractContextManager[None]:  # noqa: ARG002 - subclasses use it
        """Return a context manager in which the database itself makes a statement fail, if that is possible.

        The statement then raises the exception that `errors` lists as `provoked`.
        """
        return nullcontext()

    def after_error(self, error: Exception) -> None:
        """After an injected driver error, leave the transaction in the state that the real error would."""

    def database_name(self) -> DatabaseName:
        """Return the vendor and the name of the connected database."""
        return DatabaseName(vendor=type(self.connection).__module__, name="")

    def in_transaction(self) -> bool:
        """Return whether a transaction is open."""
        return not getattr(self.connection, "autocommit", False)

    def turn_lock_waits_off(self) -> None:
        """Make statements fail instead of waiting for a lock."""

    def without_waiting(self, sql: str, run: Callable[[], Any]) -> Any:  # noqa: ARG002 - subclasses use it
        """Run a statement without waiting for locks.

        If the statement needs a lock that is taken, undo what it has started, and raise the error.
        """
        was_idle = not self.in_transaction()
        try:
            return run()
        except Exception as error:
            if was_idle and is_lock_error(error):
                self.connection.rollback()
            raise

    def rollback(self) -> None:
        """Roll back the transaction, and forget its uncommitted steps."""
        self.uncommitted_steps.clear()
        self.connection.rollback()

    def close(self) -> None:
        """Close the connection without committing.

        Its locks are free when this returns.
        """
        for end in (*(cursor.close for cursor in self.cursors), self.rollback, self._release_session_locks):
            with suppress(Exception):  # the job may have closed it already
                end()
        self.connection.close()

    def _release_session_locks(self) -> None:
        """Release the locks that outlast a transaction."""


class Sqlite(Engine):
    """The `Engine` for a `sqlite3` connection."""

    def errors(self, *, is_commit: bool) -> FaultErrors:  # noqa: ARG002 - the base class has it
        """Return the exceptions that an injected fault can raise, including "database is locked".

        A local file can't lose a response, so a job can repeat a call that found the file locked.
        """
        return FaultErrors(provoked=(self.connection.OperationalError,))

    @contextmanager
    def provoking_error(self, sql: str) -> Iterator[None]:
        """During the block, hold the strongest lock that another connection can get on each file.

        So SQLite itself decides whether a statement finds the database locked. That depends on the journal
        mode, on the locks that the connection has, and on what the statement reads and writes.
        """
        if "busy_timeout" in sql.lower():  # a script that sets it would really wait
            yield
            return
        with ExitStack() as rivals:
            with hooks_off():
                self.turn_lock_waits_off()
                for file in self._list_database_files():
                    rival = sys.modules["sqlite3"].connect(file, timeout=0)
                    rivals.callback(rival.close)
                    _take_strongest_lock(rival)
            yield

    def _list_database_files(self) -> list[str]:
        """Return the files of the main and the attached databases."""
        with closing(self.connection.cursor()) as cursor:
            cursor.row_factory = None  # the job can have its own
            return [file for _number, _name, file in cursor.execute("PRAGMA database_list") if file]

    def database_name(self) -> DatabaseName:
        """Return the vendor and the main database's file path, which is "" for an in-memory database."""
        main = self.connection.execute("PRAGMA database_list").fetchone()
        return DatabaseName(SQLITE, main[2])  # the columns are a number, a name and the file

    def in_transaction(self) -> bool:
        """Return whether a transaction is open."""
        return bool(self.connection.in_transaction)

    def turn_lock_waits_off(self) -> None:
        """Turn the busy timeout off."""
        self.connection.execute(NO_WAIT[SQLITE])

    def without_waiting(self, sql: str, run: Callable[[], Any]) -> Any:
        """Run a statement with the busy timeout turned off again, since many jobs set their own."""
        self.turn_lock_waits_off()
        return super().without_waiting(sql, run)


def _take_strongest_lock(connection: Any) -> None:
    for sql in _SQLITE_LOCKS:
        with suppress(connection.OperationalError):  # the job's own lock is in the way
            connection.executescript(sql)
            return


class Postgres(Engine):
    """The `Engine` for a psycopg connection."""

    def __init__(self, connection: Any) -> None:
        super().__init__(connection)
        # Only a broken connection's error has no SQLSTATE, and this connection stays open.
        self._cancelled = connection.OperationalError("the statement was cancelled")
        self._cancelled.sqlstate = "57014"
        self._shut_down = connection.OperationalError("the server has ended the connection")
        self._shut_down.sqlstate = "57P01"

    def errors(self, *, is_commit: bool) -> FaultErrors:
        """Return the exceptions that an injected fault can raise from a statement or a commit.

        A commit outside a transaction sends nothing to the server, so it gets no psycopg error.
        """
        if is_commit and not self.in_transaction():
            return FaultErrors()
        return FaultErrors(before=(self._cancelled,), after=(self._shut_down,))

    def after_error(self, error: Exception) -> None:
        """Abort the transaction after an injected psycopg error, as any real error does.

        A job that continues then can't commit a part of the transaction.
        """
        if error is self._cancelled or error is self._shut_down:
            with hooks_off(), suppress(self.connection.Error):
                self.connection.execute("SELECT 1 / 0")

    def database_name(self) -> DatabaseName:
        """Return the database's name on its server."""
        return DatabaseName(POSTGRES, self.connection.info.dbname)

    def in_transaction(self) -> bool:
        """Return whether a transaction is open."""
        return self.connection.info.transaction_status.name in {"INTRANS", "INERROR"}

    def turn_lock_waits_off(self) -> None:
        """Set a short lock timeout."""
        was_idle = not self.in_transaction()
        self.connection.execute(NO_WAIT[POSTGRES])
        if was_idle:
            self.connection.commit()  # or the job's first rollback would undo the setting

    def without_waiting(self, sql: str, run: Callable[[], Any]) -> Any:
        """Run a statement without waiting for locks.

        Inside a transaction, use a savepoint so that a lock timeout can be undone.
        """
        # SET takes no lock, and SET TRANSACTION is rejected after a savepoint.
        if self.connection.info.transaction_status.name != "INTRANS" or first_word(sql) == "SET":
            return super().without_waiting(sql, run)
        return in_savepoint(self.connection.execute, run)

    def _release_session_locks(self) -> None:
        # The server would release them a moment after the close, and the next worker would race with that.
        self.connection.execute("SELECT pg_advisory_unlock_all()")


def engine_of(connection: object) -> Engine:
    """Wrap a connection in the `Engine` class that matches its driver."""
    drivers = {cls.__module__.partition(".")[0] for cls in type(connection).__mro__}
    if "sqlite3" in drivers:
        return Sqlite(connection)
    if "psycopg" in drivers:
        return Postgres(connection)
    return Engine(connection)


def first_word(sql: str) -> str:
    """Return an SQL statement's first word in uppercase, even if that word is in a comment."""
    match = re.search(r"\w+", sql)
    return match[0].upper() if match else ""
