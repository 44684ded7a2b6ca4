"""Runs an ORM's statement that may need a lock which the other worker holds. databases/locks.py says how.

The connection is told not to wait only while two workers are alive, and only for one statement at a time.
"""

from collections.abc import Callable
from functools import partial
from typing import Any

from jobqueue.testing.auto.databases.orm_connection import OrmConnection, connections_of, early_sub_tasks
from jobqueue.testing.databases.locks import NO_WAIT, SQLITE, in_savepoint, is_lock_error, retry_while_locked
from jobqueue.testing.workers.attempt import Attempt

_SQLITE_LOCK_WAIT_NOTE = (
    "This ran on SQLite, where all writers share one lock, and a worker had to wait for that lock. The "
    "waiting can hide a race that would happen on PostgreSQL."
)


class TooEarlyError(AssertionError):
    """Raised if a sub-task runs before the job that submitted it has committed."""


def run_when_unlocked(connection: OrmConnection, run: Callable[[], Any], table: str = "") -> Any:
    """Run a statement, and let the other worker proceed whenever it holds a lock that the statement needs."""
    attempt = connection.attempt
    vendor = connection.database.vendor
    if attempt is None or vendor not in NO_WAIT:
        return run()
    try:
        return retry_while_locked(
            connection.testbed.delivery,
            attempt,
            run=partial(_run_without_waiting_for_locks, connection, run),
            on_lock=partial(_handle_lock_wait, connection, attempt, table),
        )
    except Exception as error:
        # Treat it like an injected error: with PostgreSQL's row locks, there might be no deadlock.
        if vendor == SQLITE and is_lock_error(error):
            attempt.got_injected_error = True
        raise


def _run_without_waiting_for_locks(connection: OrmConnection, run: Callable[[], Any]) -> Any:
    """Run a statement so that it fails instead of waiting for the other worker's lock."""
    if not connection.testbed.delivery.is_contested:
        return run()
    vendor = connection.database.vendor
    if vendor == SQLITE:
        (usual_timeout,) = connection.execute("PRAGMA busy_timeout")
        reset = f"PRAGMA busy_timeout = {usual_timeout}"
    elif connection.in_transaction():
        return in_savepoint(connection.execute, run)
    else:
        reset = "RESET lock_timeout"

    connection.execute(NO_WAIT[vendor])
    try:
        return run()
    finally:
        connection.execute(reset)


def _handle_lock_wait(connection: OrmConnection, attempt: Attempt, table: str) -> None:
    """Note a wait for SQLite's write lock in the report, and check for a sub-task that started too early.

    The run fails if a sub-task waits for a table in which its parent job has uncommitted rows. PostgreSQL
    wouldn't wait, and would show the table without those rows.
    """
    testbed = connection.testbed
    if connection.emulates_postgres:
        testbed.findings.note(_SQLITE_LOCK_WAIT_NOTE)
    parent = early_sub_tasks(testbed).get(attempt.job)
    if parent is None or connection.database.vendor != SQLITE:
        return
    for parents_connection in connections_of(testbed, parent):
        if any(step.subject == table for step in parents_connection.transaction.writes):
            message = (
                f"A sub-task uses {table} before the job that submitted it has committed its rows to that "
                "table. SQLite makes the sub-task wait, but on PostgreSQL the sub-task would see the table "
                "without those rows."
            )
            testbed.delivery.stop(attempt, TooEarlyError(message))
