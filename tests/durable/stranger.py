"""Somebody else in the database: a session that locks rows and sees who waits for them."""

from __future__ import annotations

import threading
import time
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING

import psycopg

from tests.databases import Place, postgres_url

if TYPE_CHECKING:
    from collections.abc import Iterator


class Stranger:
    """A session of somebody else, in a transaction over the same tables."""

    def __init__(self, connection: psycopg.Connection) -> None:
        self._connection = connection

    def lock(self, *numbers: int, how: str = "FOR UPDATE") -> None:
        """Lock some jobs, in their order."""
        self._connection.execute(
            f"SELECT 1 FROM jobs WHERE number = ANY(%s) ORDER BY number {how}", (list(numbers),)
        )

    def lock_name(self, name: str) -> None:
        """Take a named lock, as a queue's transaction does."""
        self._connection.execute("SELECT pg_advisory_xact_lock(hashtextextended(%s, 0))", [name])

    def can_lock(self, *numbers: int) -> bool:
        """Return whether nobody else has locked any of these jobs."""
        with suppress(psycopg.errors.LockNotAvailable), self._connection.transaction():
            self.lock(*numbers, how="FOR UPDATE NOWAIT")
            return True
        return False

    def wait_for(self, waiting: int) -> None:
        """Return once that many sessions of queues wait for a lock."""
        text = (
            "SELECT count(*) FROM pg_stat_activity"
            " WHERE application_name = 'jobkit' AND wait_event_type = 'Lock'"
        )
        until = time.monotonic() + 20
        while time.monotonic() < until:
            with self._connection.transaction(force_rollback=True):
                # Inside a transaction the server shows one picture of all sessions, unless it is told to look.
                self._connection.execute("SELECT pg_stat_clear_snapshot()")
                if self._connection.execute(text).fetchone() == (waiting,):
                    return
            threading.Event().wait(0.01)
        raise AssertionError(f"{waiting} sessions never waited for a lock")

    def go(self) -> None:
        """End the transaction."""
        self._connection.rollback()


@contextmanager
def stranger(place: Place) -> Iterator[Stranger]:
    """Connect somebody else to a place."""
    with psycopg.connect(postgres_url(), options=f"-c search_path={place.options['schema']}") as connection:
        yield Stranger(connection)


@contextmanager
def no_deadlock(queues) -> Iterator[None]:
    """Check that the server has not had to break up a deadlock meanwhile; it would take a second each time."""
    ours = [queue._database.read("SELECT pg_backend_pid()", {})[0][0] for queue in queues]
    count = "SELECT deadlocks FROM pg_stat_database WHERE datname = current_database()"
    with psycopg.connect(postgres_url(), autocommit=True) as connection:
        before = connection.execute(count).fetchone()
        yield
        for queue in queues:
            queue.close()
        alive, until = "SELECT 1 FROM pg_stat_activity WHERE pid = ANY(%s)", time.monotonic() + 20
        while connection.execute(alive, (ours,)).fetchone() and time.monotonic() < until:
            threading.Event().wait(0.01)  # a session reports what it has counted when it ends, at the latest
        assert connection.execute(count).fetchone() == before
