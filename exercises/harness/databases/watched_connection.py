"""A psycopg connection that reports each statement before it's sent, as SQLite's trace callback does.

`postgres_database.py` gives these to the answer, so that other clients can act between two of its statements.
"""

import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any, Protocol

import psycopg
from psycopg.errors import LockNotAvailable
from psycopg.pq import TransactionStatus

from exercises.grader.judging.acts import ActKind
from exercises.harness.statement_log import Logged

_LOCKING_SELECT = re.compile(r"\s*SELECT\b.*\bFOR\s+(NO\s+KEY\s+)?UPDATE\b", re.IGNORECASE | re.DOTALL)


class Watcher(Protocol):
    """The object to which a `Watched` connection reports its statements and lock timeouts."""

    log: list[Logged] | None

    def note(self, entry: Logged) -> None:
        """Add a finished statement to the log, if logging is on."""

    def statement(self, caller: str, text: str) -> None:
        """Called before the named client sends a statement."""

    def on_lock_timeout(self) -> None:
        """Called when a statement has given up waiting for a lock."""


class WatchedCursor(psycopg.Cursor[Any]):
    """A cursor that reports each statement before it is sent, and each lock timeout, to its connection."""

    def execute(self, query: Any, *args: Any, **options: Any) -> Any:
        """Report a statement to the connection, then run and log it."""
        connection: Any = self.connection
        text = query if isinstance(query, str) else str(query)
        connection.report_statement(text)
        try:
            with self._log_statement(query, args[0] if args else options.get("params")):
                return super().execute(query, *args, **options)
        except LockNotAvailable:
            connection.report_lock_timeout()
            raise

    def executemany(self, query: Any, *args: Any, **options: Any) -> None:
        """Run and log a statement for each set of values.

        Other clients' actions never run before this statement.
        """
        with self._log_statement(query, None):
            super().executemany(query, *args, **options)

    @contextmanager
    def _log_statement(self, query: Any, values: Any) -> Iterator[None]:
        """Log the statement that the `with` block runs, with its values and result, if logging is on."""
        connection: Any = self.connection
        if connection.watcher is None or connection.watcher.log is None:
            yield
            return
        statement = Logged(str(query), connection.name)
        with suppress(psycopg.Error, TypeError):  # the block raises it again
            statement.what = psycopg.ClientCursor(connection).mogrify(query, values)
        try:
            yield
            self._record_result(statement)
        except Exception as error:
            statement.raised(error)
            raise
        finally:
            connection.watcher.note(statement)

        has_locked = statement.rows and _LOCKING_SELECT.match(statement.what)
        if has_locked and connection.info.transaction_status is TransactionStatus.IDLE:
            words = "no transaction is open, so the lock ends here"
            connection.watcher.note(Logged(words, connection.name, kind=ActKind.NOTE))

    def _record_result(self, statement: Logged) -> None:
        """Copy the result's rows or row count into the log entry, without consuming the cursor."""
        result = self.pgresult
        if result is None or not result.nfields:
            statement.wrote(self.rowcount)
            return
        statement.result = "no row"
        for row in range(result.ntuples):
            values = [result.get_value(row, column) for column in range(result.nfields)]
            statement.read(
                ["NULL" if value is None else value.decode(errors="replace") or "''" for value in values]
            )


class Watched(psycopg.Connection[Any]):
    """A psycopg connection that reports its statements, including those that psycopg sends itself."""

    watcher: Watcher | None = None  # None while the connection is being set up
    name = ""  # of the client

    def report_statement(self, text: str) -> None:
        """Tell the watcher that a statement is about to be sent."""
        if self.watcher is not None:
            self.watcher.statement(self.name, text)

    def report_lock_timeout(self) -> None:
        """Tell the watcher that a statement has timed out waiting for a lock."""
        if self.watcher is not None:
            self.watcher.on_lock_timeout()

    def commit(self) -> None:
        """Report a COMMIT statement, then commit."""
        self.report_statement("COMMIT")
        self._log_statement("COMMIT")
        super().commit()

    def rollback(self) -> None:
        """Log a ROLLBACK statement, then roll back.

        Other clients' actions never run before a rollback.
        """
        self._log_statement("ROLLBACK")
        super().rollback()

    def _log_statement(self, statement: str) -> None:
        if self.watcher is not None:
            self.watcher.note(Logged(statement, self.name))

    @contextmanager
    def transaction(self, *args: Any, **options: Any) -> Iterator[psycopg.Transaction]:
        """Run a transaction block, and report its BEGIN and COMMIT as statements."""
        self.report_statement("BEGIN")
        with super().transaction(*args, **options) as begun:
            is_nested = bool(begun.savepoint_name)
            self._log_statement("SAVEPOINT" if is_nested else "BEGIN")
            try:
                yield begun
            except BaseException:
                self._log_statement("ROLLBACK TO SAVEPOINT" if is_nested else "ROLLBACK")
                raise
            self.report_statement("COMMIT")
            self._log_statement("RELEASE SAVEPOINT" if is_nested else "COMMIT")
