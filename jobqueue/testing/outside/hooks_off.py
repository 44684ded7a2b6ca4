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
    """Turn the hooks off during the block. `host` is where the block's call goes, if it's a request."""
    token = _off.set(host)
    try:
        yield
    finally:
        _off.reset(token)


def hooks_are_on() -> bool:
    """Return whether the code runs outside any `hooks_off` block."""
    return _off.get() is None


def host_of_call() -> str:
    """Return the host that the library's call in progress goes to; "" if it names none."""
    return _off.get() or ""
