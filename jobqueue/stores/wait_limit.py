"""Makes `busy_timeout_millis` cover a call's wait for its connection, too.

Only one call uses a connection at a time. If another program holds a lock, each call would take a whole
timeout, and the last call would wait for all of them. So once a call has timed out, the calls that waited
behind it get only the rest of their time. Behind calls that succeed, a call keeps its whole timeout, because
the queue is merely busy.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from threading import RLock

from jobqueue.clock import MonotonicClock
from jobqueue.errors import NOT_DONE, StoreError

REAL_TIME = MonotonicClock()
"""The clock for these waits; the queue's own can be a manual one."""

_SLACK_SECONDS = 0.25
"""How long a call waits for its connection beyond its timeout. The overdue calls before it fail quickly."""

_TIMEOUT_FRACTION = ContextVar("share", default=1.0)


@contextmanager
def shortened_waits(share: float) -> Iterator[None]:
    """Multiply the lock timeout of this thread's calls by the fraction `share` during the block."""
    token = _TIMEOUT_FRACTION.set(share)
    try:
        yield
    finally:
        _TIMEOUT_FRACTION.reset(token)


class WaitLimit:
    """Tracks how long the current call on one connection may still wait for database locks."""

    def __init__(self, timeout_millis: int) -> None:
        self._timeout_millis = timeout_millis
        # Readings of `REAL_TIME`.
        self._began = REAL_TIME.now()  # when the present call began to wait
        self._timed_out_at = 0  # stays 0 until the first timeout

    def take_turn(self, lock: RLock, began: int, *, can_give_up: bool) -> None:
        """Acquire the connection's lock for a call that has been waiting since the time `began`.

        The lock isn't fair, so a later call can overtake this call and block the connection for a whole
        timeout. If that happens and `can_give_up` is true, raise `StoreError` instead of waiting longer.
        """
        seconds = self._timeout_millis / 1000 + _SLACK_SECONDS
        while not lock.acquire(timeout=seconds):
            if can_give_up and self._timed_out_at > began:
                raise StoreError(
                    "cannot begin a transaction: blocked calls kept the connection busy for "
                    f"{self._timeout_millis} ms; {NOT_DONE}"
                )
            seconds = _SLACK_SECONDS
        self._began = began

    def note_timeout(self) -> None:
        """Record that the current call has timed out."""
        self._timed_out_at = REAL_TIME.now()

    def millis_left(self) -> int:
        """Return how many milliseconds the current call may wait for a database lock.

        With 0, the call can still take a lock that is free.
        """
        millis = self._timeout_millis * _TIMEOUT_FRACTION.get()
        if self._timed_out_at > self._began:
            millis -= REAL_TIME.now() - self._began
        return max(0, round(millis))
