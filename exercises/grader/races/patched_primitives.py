"""Replaces Python's locks, sleeping and clocks with versions that the race finder's scheduler can control.

Only this lowest layer is replaced. Condition, Semaphore, Event, Barrier and queue.Queue are Python's own, and
are built on it. The locks themselves are in `patched_locks.py`.

The answer's process calls `install` once. Lessons and tests use `with patched():`.
"""

import functools
import queue
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import ModuleType
from typing import Any, NamedTuple

from exercises.grader.races.patched_locks import CONTROL, Lock, RLock, Waiter

TICK_SECONDS = 1 / 64  # as coarse as the clock of Windows
NANOS_PER_SECOND = 1_000_000_000
_REAL_SLEEP = time.sleep
_REAL_MONOTONIC = time.monotonic
_REAL_TIME = time.time
_REAL_START = threading.Thread.start
_UNRELATED_THREAD_IDS: set[int | None] = set()
"""The ids of other threads that ran before `patched`, such as a Jupyter kernel's. They aren't the answer's."""


def install() -> None:
    """Replace Python's locks, sleep and clocks for the rest of this process."""
    for patch in PATCHES:
        setattr(patch.owner, patch.name, patch.replacement)


@contextmanager
def patched() -> Iterator[None]:
    """Replace Python's locks, sleep and clocks during the `with` block.

    A lock that is created inside the block remains a patched lock afterward.
    """
    originals = [getattr(patch.owner, patch.name, None) for patch in PATCHES]
    _UNRELATED_THREAD_IDS.update({thread.ident for thread in threading.enumerate()} - {threading.get_ident()})
    install()
    try:
        yield
    finally:
        _UNRELATED_THREAD_IDS.clear()
        for patch, original in zip(PATCHES, originals, strict=True):
            setattr(patch.owner, patch.name, original)


class SimpleQueue(queue.Queue[Any]):
    """A pure-Python `queue.SimpleQueue`. The original is written in C, so the scheduler can't see it block."""

    def __init__(self) -> None:  # like the original, it takes no `maxsize`
        super().__init__()


def sleep(seconds: float) -> None:
    """Sleep as `time.sleep` does, but without really waiting in a scheduled thread.

    For such a thread, the clock jumps forward once no other thread can run.
    """
    thread = CONTROL.current_thread()
    if thread is None:
        _REAL_SLEEP(seconds)
    elif seconds <= 0:
        thread.yield_to_next_thread()
    else:
        thread.wait(None, seconds)


def _start_thread(thread: threading.Thread) -> None:
    if CONTROL.current_thread() is not None or threading.get_ident() not in _UNRELATED_THREAD_IDS:
        CONTROL.own_threads_started = True  # the scheduler doesn't control it, so the run gives no verdict
    _REAL_START(thread)


def _ignore_settrace(_: object) -> None:
    """Do nothing, so that an answer can't turn off the race finder's tracing."""


def _read_timeout_clock() -> float:
    """Return the monotonic time plus the seconds that simulated sleeps and timeouts have skipped."""
    return _REAL_MONOTONIC() + CONTROL.skipped_seconds


def _build_coarse_clock(real_clock: Callable[[], float]) -> Callable[[], float]:
    """Return a low-resolution version of a clock, which also includes simulated sleep time.

    Two readings can be equal, so code that uses the time as a unique token fails everywhere, as on Windows.
    """
    return lambda: (real_clock() + CONTROL.skipped_seconds) // TICK_SECONDS * TICK_SECONDS


def _build_nanosecond_clock(clock: Callable[[], float]) -> Callable[[], int]:
    return lambda: int(clock() * NANOS_PER_SECOND)


class Patch(NamedTuple):
    """An attribute of a module or class, and its replacement."""

    owner: ModuleType | type
    name: str
    replacement: object


PATCHES = (
    Patch(sys, "settrace", _ignore_settrace),
    Patch(threading.Thread, "start", _start_thread),
    Patch(threading, "Lock", Lock),
    Patch(threading, "RLock", RLock),
    Patch(threading, "_allocate_lock", Waiter),  # `Condition` makes its waiters with this
    Patch(threading, "_time", _read_timeout_clock),  # the module counts down timeouts with this
    Patch(functools, "RLock", RLock),  # for `cached_property`, in Python 3.11
    Patch(queue, "SimpleQueue", SimpleQueue),
    Patch(queue, "time", _read_timeout_clock),  # the module counts down timeouts with this
    Patch(time, "sleep", sleep),
    Patch(time, "monotonic", _build_coarse_clock(_REAL_MONOTONIC)),
    Patch(time, "monotonic_ns", _build_nanosecond_clock(_build_coarse_clock(_REAL_MONOTONIC))),
    Patch(time, "perf_counter", _build_coarse_clock(_REAL_MONOTONIC)),
    Patch(time, "perf_counter_ns", _build_nanosecond_clock(_build_coarse_clock(_REAL_MONOTONIC))),
    Patch(time, "time", _build_coarse_clock(_REAL_TIME)),
    Patch(time, "time_ns", _build_nanosecond_clock(_build_coarse_clock(_REAL_TIME))),
)
