"""Detects psycopg calls that bypass the ORM and `trial.connect`, which Python's audit events miss."""

from collections.abc import Callable
from typing import Any

import psycopg
import psycopg.waiting

from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.outside.unwatched_io import USE_CONNECT, notice


def install(hooks: Hooks) -> None:
    """Hook psycopg's connecting and its cursors, to detect calls that the crash test doesn't watch."""
    for function in ("wait_conn", "wait_conn_async"):  # `connect` itself can have been imported by its name
        hooks.wrap(psycopg.waiting, function, _report_unwatched_call, any_thread=True)
    for cursor in (psycopg.Cursor, psycopg.AsyncCursor, psycopg.ServerCursor, psycopg.AsyncServerCursor):
        for method in ("execute", "executemany", "copy", "stream"):
            hooks.wrap(cursor, method, _report_unwatched_call, any_thread=True)


def _report_unwatched_call(testbed: Testbed, real: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
    """Make a call of psycopg, unless a job makes it outside any watched call."""
    notice(testbed, "uses a database driver", USE_CONNECT)
    return real(*args, **kwargs)
