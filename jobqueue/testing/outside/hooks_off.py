"""The switch that turns the hooks off, so that a library's calls go through without becoming steps.

They are off during a step, because one call such as `requests.post` makes many inner calls. They are also off
while the crash test does its own work, such as restoring a database.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

# None while the hooks are on. Otherwise the `host` that `hooks_off` was given.
_off: ContextVar[str | None] = ContextVar("hooks_off", default=None)


@contextmanager
def hooks_off(host: str = "") -> Iterator[None]:
    """Turn the hooks off during the block, so that library calls aren't steps.

    If the block makes a network request, `host` is its destination.
    """
    token = _off.set(host)
    try:
        yield
    finally:
        _off.reset(token)


def hooks_are_on() -> bool:
    """Return whether the code runs outside any `hooks_off` block."""
    return _off.get() is None


def host_of_call() -> str:
    """Return the destination host of the library call in progress, or "" if there is none."""
    return _off.get() or ""
