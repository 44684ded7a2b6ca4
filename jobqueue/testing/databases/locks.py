"""Waiting for a database lock, for `trial.connect` and the ORMs alike.

A frozen worker can hold a lock, and a statement that waited for it would stop the only thread that runs. So the
database is told not to wait: the statement is undone, the other worker runs, and the statement is tried again.
"""

from collections.abc import Callable
from typing import Any

from jobqueue.testing.workers.attempt import Attempt
from jobqueue.testing.workers.delivery import Delivery

SQLITE = "sqlite"
POSTGRES = "postgresql"
_LOCK_NOT_AVAILABLE = "55P03"  # PostgreSQL's error code
NO_WAIT = {SQLITE: "PRAGMA busy_timeout = 0", POSTGRES: "SET lock_timeout = '5ms'"}
"""The statement that makes a connection fail instead of waiting. On PostgreSQL, 0 would mean no limit."""


def retry_while_locked(
    delivery: Delivery, attempt: Attempt, run: Callable[[], Any], on_lock: Callable[[], object] = lambda: None
) -> Any:
    """Call `run`, and retry it for as long as it fails because the other worker holds a database lock.

    Before each retry, call `on_lock` and let the other worker run.

    If the other worker can't run either, that is a deadlock, and the job gets the database's error.

    Args:
        delivery: gives the crash test's workers their turns.
        attempt: the attempt at a job whose statement this is.
        run: executes the statement.
        on_lock: is called before each wait.
    """
    while True:
        try:
            return run()
        except Exception as error:
            if not is_lock_error(error):
                raise
            on_lock()
            if not delivery.wait_for_other(attempt):
                raise


def in_savepoint(execute: Callable[[str], object], run: Callable[[], Any]) -> Any:
    """Run a statement inside a PostgreSQL savepoint, so that a lock timeout doesn't abort the transaction."""
    execute("SAVEPOINT crash_test")
    execute(NO_WAIT[POSTGRES].replace("SET", "SET LOCAL"))
    try:
        return run()
    except Exception as error:
        if is_lock_error(error):
            execute("ROLLBACK TO crash_test")
        raise


def is_lock_error(error: BaseException | None) -> bool:
    """Return whether an error means that a statement would have waited for a lock.

    A job's own NOWAIT fails with the same PostgreSQL code. It doesn't count, since the job must get that error.
    """
    has_code = False
    while error is not None:  # an ORM wraps the driver's error
        if getattr(error, "sqlite_errorname", "").startswith(("SQLITE_BUSY", "SQLITE_LOCKED")):
            return True
        if _LOCK_NOT_AVAILABLE in {getattr(error, "sqlstate", None), getattr(error, "pgcode", None)}:
            has_code = True
        if function := _find_raising_pg_function(error):
            return has_code and function == "ProcessInterrupts"  # the one that handles timeouts
        error = error.__cause__
    return has_code


def _find_raising_pg_function(error: BaseException) -> str | None:
    """Return the name of the PostgreSQL server function that raised an error, if the driver reports it.

    psycopg and asyncpg do.
    """
    diagnostics = getattr(error, "diag", None)
    return getattr(diagnostics, "source_function", None) or getattr(error, "server_source_function", None)
