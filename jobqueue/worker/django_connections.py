"""Closes Django's old database connections around each job, as Django does around each request.

Otherwise a connection that the server has dropped would fail every later job of its thread. Nothing here
imports Django: it applies only if the application has loaded it.
"""

import sys
from collections.abc import Awaitable
from contextlib import suppress
from importlib import import_module


def close_old_connections() -> None:
    """Close this thread's connections that are broken, or older than `CONN_MAX_AGE`."""
    if (db := sys.modules.get("django.db")) is not None:
        with suppress(Exception):  # Django can be imported and not configured
            db.close_old_connections()


async def with_own_connections(job: Awaitable[object]) -> object:
    """Await an `async` handler with its own thread for Django queries, then close that thread's connections.

    Django runs the queries of all `async` code in one shared thread, which `close_old_connections` can't reach.
    """
    if (db := sys.modules.get("django.db")) is None:
        return await job
    sync = import_module("asgiref.sync")  # Django needs it
    async with sync.ThreadSensitiveContext():
        try:
            return await job
        finally:
            with suppress(Exception):
                await sync.sync_to_async(db.connections.close_all)()
