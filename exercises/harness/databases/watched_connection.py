"""A psycopg connection that reports each statement before it's sent, as SQLite's trace callback does.

`postgres_database.py` gives these to the answer, so that other clients can act between two of its statements.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Protocol

import psycopg
from psycopg.errors import LockNotAvailable


class Watcher(Protocol):
    """What a `Watched` connection reports to."""

    def statement(self, caller: str, text: str) -> None:
        """Called before the named client sends a statement."""

    def on_lock_timeout(self) -> None:
        """Called when a statement has given up waiting for a lock."""


class WatchedCursor(psycopg.Cursor[Any]):
    """A cursor that reports each statement before it is sent, and each lock timeout, to its connection."""

    def execute(self, query: Any, *args: Any, **options: Any) -> Any:
        """Run a statement."""
        connection: Any = self.connection
        text = query if isinstance(query, str) else str(query)
        connection.report_statement(text)
        try:
            return super().execute(query, *args, **options)
        except LockNotAvailable:
            connection.report_lock_timeout()
            raise


class Watched(psycopg.Connection[Any]):
    """A connection whose statements are recorded, also those that psycopg sends itself."""

    watcher: Watcher | None = None  # None while the connection is being set up
    name = ""  # of the client

    def report_statement(self, text: str) -> None:
        """Report a statement that is about to be sent."""
        if self.watcher is not None:
            self.watcher.statement(self.name, text)

    def report_lock_timeout(self) -> None:
        """Report a lock timeout."""
        if self.watcher is not None:
            self.watcher.on_lock_timeout()

    def commit(self) -> None:
        """Report a COMMIT statement, then commit."""
        self.report_statement("COMMIT")
        super().commit()

    @contextmanager
    def transaction(self, *args: Any, **options: Any) -> Iterator[psycopg.Transaction]:
        """Run a transaction block, and report its BEGIN and COMMIT as statements."""
        self.report_statement("BEGIN")
        with super().transaction(*args, **options) as begun:
            yield begun
            self.report_statement("COMMIT")
