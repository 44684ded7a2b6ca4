"""Lets the workers skip the locks of logging's handlers, since real workers are processes and share none.

A handler holds its lock while it writes. If that write is a step, as for a handler that calls a watched
function, a worker can freeze with the lock taken, and the next worker's first log line would hang.
runner.py installs this for each search.
"""

import logging
from collections.abc import Callable
from functools import partial
from typing import Any

from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.workers.attempt import in_job


def install(hooks: Hooks) -> None:
    """Hook `logging.Handler.handle`, which every log record goes through."""
    hooks.wrap(logging.Handler, "handle", partial(_handle_log_record, hooks), any_thread=True)


def _handle_log_record(
    hooks: Hooks, _testbed: Testbed, real: Callable[..., Any], handler: Any, record: object
) -> Any:
    """Replace `logging.Handler.handle`, to swap in a `_SkippedLock` when a job first logs."""
    if in_job() and handler.lock and not isinstance(handler.lock, _SkippedLock):
        hooks.replace(handler, "lock", _SkippedLock(handler.lock))
    return real(handler, record)


class _SkippedLock:
    """A logging handler's lock that a job skips, and that the test takes as usual."""

    def __init__(self, lock: Any) -> None:
        self._lock = lock

    def __getattr__(self, name: str) -> Any:
        return getattr(self._lock, name)

    def acquire(self, *args: Any, **kwargs: Any) -> bool:
        return in_job() or bool(self._lock.acquire(*args, **kwargs))

    def release(self, *_: object) -> None:
        if not in_job():
            self._lock.release()

    __enter__ = acquire
    __exit__ = release
