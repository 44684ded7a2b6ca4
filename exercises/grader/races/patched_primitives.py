"""Replacements for Python's locks, queues and waits that report to the race finder's scheduler.

Outside the scheduler they behave like the originals. Only the lowest layer is replaced: locks, sleeping and the
clocks. Condition, Semaphore, Event, Barrier and queue.Queue are Python's own, built on that layer.

`service.install` patches the answer's process for good, and `patched` does so for one `with` block. The
scheduler lets one thread run at a time, so a thread must never really block: it calls `Waiting.wait`, and
another one runs.
"""

import functools
import queue
import sys
import threading
import time
import weakref
from _thread import _count as running_threads
from _thread import allocate_lock, get_ident
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType, ModuleType
from typing import Any, NoReturn, Protocol

NO_LIMIT = -1.0  # `threading`'s timeout for waiting forever
TICK = 1 / 64
NANOS = 1_000_000_000
_REAL_SLEEP = time.sleep
_REAL_NOW = time.monotonic
_REAL_TIME = time.time
_REAL_START = threading.Thread.start
BUILT_ON_LOCKS = {__name__, "threading", "queue", "contextlib"}
_REAL_RLOCK = type(threading.RLock())
REAL_KINDS = (type(allocate_lock()), _REAL_RLOCK)


class WaitsForEver(BaseException):
    """Raised when the only running thread waits for a lock that will never be released."""


class WaitsForItself(WaitsForEver):
    """Raised when a call waits for a non-reentrant lock that the same call already holds."""


class Waiting(Protocol):
    """The running thread as the scheduler represents it. Patched locks report to this object."""

    name: str
    muted: bool  # whether its steps are ignored for now
    was_refused: bool  # whether it has ever asked for a lock without waiting, and not got it

    def here(self) -> int:
        """Return the line of the answer's code that the thread is executing."""

    def wait(self, lock: "Lock | None", seconds: float) -> bool:
        """Block until the lock is released or `seconds` have passed. Return False on a timeout."""

    def took(self, lock: "Lock") -> None:
        """Report that this thread has acquired the lock."""

    def freed(self, lock: "Lock") -> None:
        """Report that the lock is free: waiting threads can try again."""

    def give_way(self) -> None:
        """Let another thread run, if any is runnable."""


class Control:
    """State that the patched locks and clocks share with the scheduler.

    Attributes:
        threads: The threads that run under the scheduler, by thread id.
        skipped: The seconds that sleeps and timeouts have added to the clocks without really waiting.
        started: How many threads the answer has started itself.
        makes_code: Whether the answer has generated code (with `exec`, for example), which can't be traced.
        timed: Whether any thread has waited for a lock with a timeout.
        impatient: By thread name, how many more waits with a timeout are made to time out at once.
    """

    def __init__(self) -> None:
        self.threads: dict[int, Waiting] = {}
        self.skipped = 0.0
        self.started = 0
        self.makes_code = False
        self.timed = False
        self.impatient: dict[str, int] = {}

    def current(self) -> Waiting | None:
        """Return the scheduler's object for the calling thread, or None if the thread isn't scheduled."""
        return self.threads.get(get_ident())


CONTROL = Control()
LOCKS: "weakref.WeakSet[Lock]" = weakref.WeakSet()  # all patched locks; each run starts by opening them


class Lock:
    """A replacement for `threading.Lock` that records who acquired it, and where, for deadlock reports."""

    again = False  # whether the holder may take it once more
    # Whether it's a condition's. An endless wait then means a missing notify, not a missing release.
    wakes = False

    def __init__(self) -> None:
        self._reset()
        LOCKS.add(self)

    def _reset(self) -> None:
        self._inner = allocate_lock()
        self._owner: int | None = None  # the id of the thread that holds it
        self._depth = 0  # how often that thread has acquired it
        self.holder = ""  # the name of the scheduled thread that holds it
        self.since = 0  # the line of the answer's code that took it
        self._taker: FrameType | None = None  # outside the scheduler: the call that took it

    def acquire(self, blocking: bool = True, timeout: float = NO_LIMIT) -> bool:  # noqa: FBT001, FBT002  as threading has it
        """Take the lock, as `threading.Lock.acquire` does."""
        me = get_ident()
        if self.again and self._owner == me:
            self._depth += 1
            return True
        if not self._inner.acquire(blocking=False) and not self._wait(timeout if blocking else 0.0):
            return False
        self._owner = me
        self._depth = 1
        thread = CONTROL.current()
        if thread is None:
            self._taker = _caller()
            self.holder = ""
            self.since = self._taker.f_lineno if self._taker else 0
        else:
            self.holder = thread.name
            self.since = thread.here()
            thread.took(self)
        return True

    def _wait(self, seconds: float) -> bool:
        """Wait for the lock, which was taken a moment ago. Return whether this thread has it now."""
        thread = CONTROL.current()
        if thread is None:
            # Outside the scheduler, really wait, unless this thread holds the lock and no other could release
            # it. `CONTROL.started` covers a thread that was started, but isn't counted as running yet.
            alone = running_threads() <= 1 and not CONTROL.started and not self.wakes
            if seconds == NO_LIMIT and self._owner == get_ident() and alone:
                self._raise_endless_wait()
            return self._inner.acquire(True, seconds)  # noqa: FBT003  the real lock's own signature
        if seconds == 0:
            if thread.was_refused:
                thread.give_way()  # a thread that keeps asking would never let the holder continue
            thread.was_refused = True
            return False  # it was taken when this thread asked, even if it's free by now
        if seconds != NO_LIMIT:
            CONTROL.timed = True
            # Try the other way that a timed wait can end: it times out at once.
            if CONTROL.impatient.get(thread.name, 0) > 0:
                CONTROL.impatient[thread.name] -= 1
                CONTROL.skipped += seconds
                return False
        while not self._inner.acquire(blocking=False):
            if not thread.wait(self, seconds):
                return False
        return True

    def _raise_endless_wait(self) -> NoReturn:
        """Raise instead of waiting forever, and say whether the call that holds the lock is still running."""
        where = f" in line {self.since}" if self.since else ""
        frame = _caller()
        again = f" in line {frame.f_lineno}" if frame else ""
        while frame is not None and frame is not self._taker:
            frame = frame.f_back
        if frame is None:
            raise WaitsForEver(f"a lock that was taken{where} was never given back")
        twice = "the same call has taken this lock already"
        raise WaitsForItself(f"it asks for a lock{again}, and {twice}{where}")

    def release(self) -> None:
        """Give the lock back, as `threading.Lock.release` does."""
        if not self._inner.locked() or (self.again and self._owner != get_ident()):
            raise RuntimeError("release of a lock that is not held")
        self._depth -= 1
        if self.again and self._depth > 0:
            return
        self._owner = None
        self.holder = ""
        self._taker = None
        self._inner.release()
        thread = CONTROL.current()
        if thread is not None:
            thread.freed(self)

    def locked(self) -> bool:
        """Return whether any thread holds the lock."""
        return self._inner.locked()

    def open(self) -> None:
        """Force the lock open for a new run, unless a thread outside the race finder holds it."""
        if self._inner.locked() and not self._is_held_outside():
            self._reset()

    def _is_held_outside(self) -> bool:
        """Return whether a thread outside the race finder, such as one of Jupyter's, holds the lock."""
        others = (thread for thread in threading.enumerate() if thread.ident != get_ident())
        dummy = threading._DummyThread  # noqa: SLF001  what a run's own threads look like
        return any(thread.ident == self._owner and not isinstance(thread, dummy) for thread in others)

    def __enter__(self) -> bool:
        return self.acquire()

    def __exit__(self, *_: object) -> None:
        self.release()

    def _is_owned(self) -> bool:  # threading.Condition asks for these three
        return self._owner == get_ident()

    def _release_save(self) -> int:
        depth = self._depth
        self._depth = 1
        self.release()
        return depth

    def _acquire_restore(self, depth: int) -> None:
        self.acquire()
        self._depth = depth

    def _at_fork_reinit(self) -> None:
        self._reset()


class RLock(Lock):
    """A lock that its holder may take again."""

    again = True


class Waiter(Lock):
    """The lock that a Condition makes for each thread that waits to be notified."""

    wakes = True


class SimpleQueue(queue.Queue[Any]):
    """A pure-Python `queue.SimpleQueue`. The original is written in C, so the scheduler can't see it block."""

    def __init__(self) -> None:  # like the original, it takes no `maxsize`
        super().__init__()


def _caller() -> FrameType | None:
    """Return the innermost stack frame outside this module, `threading`, `queue` and `contextlib`."""
    frame: FrameType | None = sys._getframe(1)  # noqa: SLF001  there is no other way to ask
    while frame is not None and frame.f_globals.get("__name__") in BUILT_ON_LOCKS:
        frame = frame.f_back
    return frame


def sleep(seconds: float) -> None:
    """Sleep. Under a scheduler this takes no time: the clock moves on once no other thread can run."""
    thread = CONTROL.current()
    if thread is None:
        _REAL_SLEEP(seconds)
    elif seconds <= 0:
        thread.give_way()
    else:
        thread.wait(None, seconds)


def _start(thread: threading.Thread) -> None:
    CONTROL.started += 1  # the scheduler doesn't control this thread, so the run gives no verdict
    _REAL_START(thread)


def _ignore_settrace(_: Any) -> None:
    """Replace `sys.settrace` with a no-op, so that an answer can't turn off the race finder's tracing."""


def _shifted(real: Callable[[], float]) -> Callable[[], float]:
    """Wrap a clock so that it includes the seconds that sleeps and timeouts have skipped."""
    return lambda: real() + CONTROL.skipped


def _ticking(real: Callable[[], float], unit: int = 1) -> Callable[[], Any]:
    """Wrap a clock so that it ticks only 64 times a second, as on Windows, and two readings can be equal."""
    kind = float if unit == 1 else int
    return lambda: kind((real() + CONTROL.skipped) // TICK * TICK * unit)


# (owner, attribute, replacement). `Condition` makes its waiters with `threading._allocate_lock`.
# `threading._time` and `queue.time` are the clocks by which those modules count down a timeout.
REPLACED: tuple[tuple[ModuleType | type, str, object], ...] = (
    (sys, "settrace", _ignore_settrace),
    (threading.Thread, "start", _start),
    (threading, "Lock", Lock),
    (threading, "RLock", RLock),
    (threading, "_allocate_lock", Waiter),
    (threading, "_time", _shifted(_REAL_NOW)),
    (functools, "RLock", RLock),  # of cached_property, in Python 3.11
    (queue, "SimpleQueue", SimpleQueue),
    (queue, "time", _shifted(_REAL_NOW)),
    (time, "sleep", sleep),
    *((time, name, _ticking(_REAL_NOW)) for name in ("monotonic", "perf_counter")),
    *((time, f"{name}_ns", _ticking(_REAL_NOW, NANOS)) for name in ("monotonic", "perf_counter")),
    (time, "time", _ticking(_REAL_TIME)),
    (time, "time_ns", _ticking(_REAL_TIME, NANOS)),
)


@contextmanager
def patched() -> Iterator[None]:
    """Install the patched locks, queues and clocks during the `with` block. Objects made there keep them."""
    before = [(module, name, getattr(module, name, None)) for module, name, _ in REPLACED]
    for module, name, ours in REPLACED:
        setattr(module, name, ours)
    try:
        yield
    finally:
        for module, name, real in before:
            setattr(module, name, real)


def adopt(namespace: Any) -> None:
    """Replace the real locks in a module or class, and in the classes that it defines, with patched locks."""
    for name, value in list(vars(namespace).items()):
        if isinstance(value, REAL_KINDS):
            setattr(namespace, name, RLock() if isinstance(value, _REAL_RLOCK) else Lock())
        elif isinstance(value, threading.Condition) and isinstance(value._lock, REAL_KINDS):  # type: ignore[attr-defined]  # noqa: SLF001
            with patched():
                setattr(namespace, name, threading.Condition())
        elif isinstance(value, type) and value.__module__ == getattr(namespace, "__name__", None):
            adopt(value)
