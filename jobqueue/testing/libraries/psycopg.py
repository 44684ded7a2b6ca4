"""Detects psycopg statements that bypass the ORM and `trial.connect`, which Python's audit events miss."""

from collections.abc import Callable
from typing import Any

import psycopg

from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.outside.unwatched_io import USE_CONNECT, notice


def install(hooks: Hooks) -> None:
    """Hook psycopg's cursors, to detect statements that the crash test doesn't watch."""
    for cursor in (psycopg.Cursor, psycopg.AsyncCursor, psycopg.ServerCursor, psycopg.AsyncServerCursor):
        for method in ("execute", "executemany", "copy", "stream"):
            hooks.wrap(cursor, method, _report_unwatched_statement, any_thread=True)


def _report_unwatched_statement(
    testbed: Testbed, real: Callable[..., Any], /, *args: Any, **kwargs: Any
) -> Any:
    """Report a call of a psycopg cursor as unwatched I/O, and then make the call.

    The hooks are off inside a step, so only an unwatched call gets here.
    """
    notice(testbed, "uses a database driver", USE_CONNECT)
    return real(*args, **kwargs)
