"""The clocks from which a queue reads the time.

Instants are integer milliseconds. Nothing else in the library reads the time, so with a `ManualClock` a test or
a lesson controls every instant.
"""

import logging
import threading
import time
from inspect import isfunction, signature
from typing import Protocol

from jobqueue.arguments import check_integer
from jobqueue.locks import release_all

_logger = logging.getLogger("jobqueue.queue")

_YEAR_1973 = 10**11
"""An instant in 1973, in milliseconds. A smaller run_at is in seconds, or a delay."""

_NANOS_PER_MILLI = 1_000_000

MAX_STANDSTILL_MILLIS = 10_000
"""If a `SystemClock` goes back by more than this, it was wrong before, and the queue follows it.

After a smaller step the queue's time stands still until the clock catches up. Standing still for a day would
expire no lease and start no retry, and every new delay and deadline would be in the queue's past.
"""


class TimeSource(Protocol):
    """The interface of a clock.

    The queue calls `now` inside its lock, so a clock must not call the queue.
    """

    def now(self) -> int:
        """Return the current time in milliseconds."""
        ...


class ManualClock:
    """A clock that only moves when you move it, and never backwards.

    >>> clock = ManualClock()
    >>> clock.advance(1500)
    >>> clock.now()
    1500
    """

    def __init__(self, start: int = 0) -> None:
        self._now = check_integer("start", start)
        # Two threads that advance at the same time must both count: read-add-write is three steps.
        self._lock = threading.RLock()

    def now(self) -> int:
        """Return the clock's current time in milliseconds."""
        return self._now

    def advance(self, millis: int) -> None:
        """Move the clock forward by `millis`. A negative value raises `ValueError`."""
        step = check_integer("millis", millis)
        if step < 0:
            raise ValueError(f"millis: expected 0 or more, found {step}; the clock can't go back")
        try:
            with self._lock:
                self._now = check_integer("instant", self._now + step)
        except KeyboardInterrupt:  # it can leave the lock held: see `locks.py`
            release_all(self._lock)
            raise

    def advance_to(self, instant: int) -> None:
        """Move the clock forward to `instant`. A time in the past raises `ValueError`."""
        target = check_integer("instant", instant)
        try:
            with self._lock:
                if target < self._now:
                    error = ValueError(f"instant: the clock is at {self._now} and can't go back to {target}")
                    error.now_and_target = (self._now, target)  # type: ignore[attr-defined]  # lessons read it
                    raise error
                self._now = target
        except KeyboardInterrupt:
            release_all(self._lock)
            raise

    def __repr__(self) -> str:
        return f"ManualClock({self._now})"


class SystemClock:
    """The computer's clock: milliseconds since 1970-01-01T00:00Z."""

    def now(self) -> int:
        """Return the wall time in milliseconds since the epoch."""
        return time.time_ns() // _NANOS_PER_MILLI

    def __repr__(self) -> str:
        return "SystemClock()"


class MonotonicClock:
    """A clock for measuring durations. It never goes back, even if the system's time changes."""

    def now(self) -> int:
        """Return the milliseconds since an arbitrary, fixed starting point."""
        return time.monotonic_ns() // _NANOS_PER_MILLI

    def __repr__(self) -> str:
        return "MonotonicClock()"


def check_clock(clock: object) -> None:
    """Raise `TypeError` if a queue's `time` argument isn't a clock."""
    now = getattr(clock, "now", None)
    if not callable(now):
        found = clock.__name__ if isinstance(clock, type) else type(clock).__name__
        raise TypeError(
            f"time: expected a clock, such as ManualClock(), found {found}; to use the default clock, pass "
            "the other arguments by name, as in policy=RetryPolicy()"
        )
    # A class whose `now` is a static method or a class method is a clock as it is.
    if isinstance(clock, type) and isfunction(now) and "self" in signature(now).parameters:
        raise TypeError(f"time: expected a clock, found the class {clock.__name__}; write {clock.__name__}()")


def after_going_back(clock: TimeSource, latest: int, reading: int) -> int:
    """Return the time that a queue should use when its clock has gone back from `latest` to `reading`.

    That is normally `latest`. If a `SystemClock` went back by more than `MAX_STANDSTILL_MILLIS`, log a warning
    and return `reading`.
    """
    if not isinstance(clock, SystemClock) or reading >= latest - MAX_STANDSTILL_MILLIS:
        return latest
    _logger.warning(
        "The clock went back by %d s, and so did the queue's time. Leases and backoffs that started before "
        "the change will last that much longer.",
        (latest - reading) // 1000,
    )
    return reading


def check_run_at(clock: TimeSource, run_at: int | None, name: str = "run_at_millis") -> None:
    """Raise `ValueError` if `run_at` is in seconds, or is a delay, since the job would start immediately."""
    if run_at is not None and 0 < run_at < _YEAR_1973 and isinstance(clock, SystemClock):
        raise ValueError(
            f"{name}: {run_at} is before 1973, so it must be in seconds, or a delay. Pass milliseconds since "
            "1970. For a delay, add it to the current time, which is SystemClock().now() in Python."
        )


def utc_text(millis: int) -> str:
    """Format milliseconds since 1970 as a date and time in UTC."""
    return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(millis // 1000))
