"""Replacements for `threading.Lock` and `RLock` that cooperate with the race finder's scheduler.

The scheduler lets one thread run at a time, so a scheduled thread must never really block. When its lock is
taken, it calls `ScheduledThread.wait`, and another thread runs. The locks also record who took them and where,
for the report on a deadlock.

In any other thread they behave like the originals, with one difference: a wait that can never end raises
`WaitsForEver`. `patched_primitives.py` installs them.
"""

import sys
import threading
import weakref
from _thread import _count as running_threads
from _thread import allocate_lock
from dataclasses import dataclass, field
from types import FrameType
from typing import NoReturn, Protocol

from exercises.grader.races.threads import get_ident
from exercises.grader.wire import NEVER_RELEASED

NO_LIMIT = -1.0  # `threading`'s timeout for waiting forever
# The modules that take locks on behalf of their caller. A report names the caller's line.
LOCK_WRAPPERS = {__name__, f"{__package__}.patched_primitives", "threading", "queue", "contextlib"}


# judging/case.py knows these two errors by name, and judging/replies.py reads the first one's message.
class WaitsForEver(BaseException):
    """Raised when the only running thread waits for a lock that will never be released."""


class WaitsForItself(WaitsForEver):
    """Raised when a call waits for a non-reentrant lock that the same call already holds."""


class ScheduledThread(Protocol):
    """The part of `scheduler.Thread`'s interface that the patched locks use."""

    name: str
    is_muted: bool  # whether its steps are ignored for now
    was_refused: bool  # whether it has ever asked for a lock without waiting, and not got it

    def current_line(self) -> int:
        """Return the line of the answer's code that the thread is executing."""

    def wait(self, lock: "Lock | None", seconds: float) -> bool:
        """Let other threads run until the lock is released or `seconds` pass.

        Return False on a timeout.
        """

    def on_acquired(self, lock: "Lock") -> None:
        """Called after this thread has acquired the lock."""

    def on_released(self, lock: "Lock") -> None:
        """Called after this thread has released the lock."""

    def yield_to_next_thread(self) -> None:
        """Let another thread run, if any is runnable."""


@dataclass
class SchedulerSharedState:
    """State that the patched locks and clocks share with the scheduler.

    There is one, `CONTROL`, since the answer creates its locks itself and they can't be given an argument.

    Attributes:
        threads: The threads that run under the scheduler, by thread id.
        has_untraced_code: Whether the answer has generated code, such as with `exec`. process/child.py sets it.
        skipped_seconds: What sleeps and timeouts have added to the clocks without really waiting.
        own_threads_started: Whether the answer has started threads itself.
        has_timed_wait: Whether any thread has waited for a lock with a timeout.
        forced_timeouts: By thread name, how many more waits with a timeout are made to time out at once.
    """

    threads: dict[int, ScheduledThread] = field(default_factory=dict)
    has_untraced_code: bool = False
    skipped_seconds: float = 0.0
    own_threads_started: bool = False
    has_timed_wait: bool = False
    forced_timeouts: dict[str, int] = field(default_factory=dict)

    def begin_run(self, forced_timeouts: dict[str, int]) -> None:
        """Reset the per-run state before a new run of a race test."""
        self.skipped_seconds = 0.0
        self.own_threads_started = False
        self.has_timed_wait = False
        self.forced_timeouts = forced_timeouts

    def current_thread(self) -> ScheduledThread | None:
        """Return the scheduler's object for the calling thread, or None if the thread isn't scheduled."""
        return self.threads.get(get_ident())


CONTROL = SchedulerSharedState()
LOCKS: "weakref.WeakSet[Lock]" = weakref.WeakSet()  # all patched locks; each run starts by releasing them


class Lock:
    """A replacement for `threading.Lock`."""

    is_reentrant = False
    is_condition_waiter = False

    def __init__(self) -> None:
        self._reset()
        LOCKS.add(self)

    def _reset(self) -> None:
        self._real_lock = allocate_lock()
        self._owner_id: int | None = None
        self._depth = 0  # how often the owner has acquired it
        self._taking_frame: FrameType | None = None  # only for an owner outside the scheduler
        self.holder = ""  # the owner's name, if it's a scheduled thread
        self.taken_in_line = 0

    def acquire(self, blocking: bool = True, timeout: float = NO_LIMIT) -> bool:  # noqa: FBT001, FBT002  as threading has it
        """Acquire the lock, as `threading.Lock.acquire` does."""
        if self.is_reentrant and self._owner_id == get_ident():
            self._depth += 1
            return True
        thread = CONTROL.current_thread()
        if not self._real_lock.acquire(blocking=False):
            seconds = timeout if blocking else 0.0
            has_lock = (
                self._wait_on_real_lock(seconds)
                if thread is None
                else self._wait_under_scheduler(thread, seconds)
            )
            if not has_lock:
                return False

        self._owner_id = get_ident()
        self._depth = 1
        if thread is None:
            self._taking_frame = _find_calling_frame()
            self.holder = ""
            self.taken_in_line = self._taking_frame.f_lineno if self._taking_frame else 0
        else:
            self.holder = thread.name
            self.taken_in_line = thread.current_line()
            thread.on_acquired(self)
        return True

    def _wait_under_scheduler(self, thread: ScheduledThread, seconds: float) -> bool:
        """Let other scheduled threads run until the lock is free. Return whether this thread has it now."""
        if seconds == 0:
            if thread.was_refused:
                thread.yield_to_next_thread()  # a thread that keeps asking would never let the holder continue
            thread.was_refused = True
            return False  # it was taken when this thread asked, even if it's free by now
        if seconds != NO_LIMIT:
            CONTROL.has_timed_wait = True
            if CONTROL.forced_timeouts.get(thread.name, 0) > 0:
                CONTROL.forced_timeouts[thread.name] -= 1
                CONTROL.skipped_seconds += seconds
                return False
        while not self._real_lock.acquire(blocking=False):
            if not thread.wait(self, seconds):
                return False
        return True

    def _wait_on_real_lock(self, seconds: float) -> bool:
        """Block on the real lock, unless nobody could ever release it. Return whether it was acquired."""
        # The count leaves out the main thread, but includes the one that listens to the grader. A thread that
        # has just been started may not be counted yet.
        is_alone = running_threads() <= 1 and not CONTROL.own_threads_started
        if seconds == NO_LIMIT and self._owner_id == get_ident() and is_alone and not self.is_condition_waiter:
            self._raise_deadlock_error()
        return self._real_lock.acquire(timeout=seconds)

    def _raise_deadlock_error(self) -> NoReturn:
        """Raise `WaitsForEver` instead of blocking on a lock that can never be released.

        If the call that holds the lock is still running, the error is `WaitsForItself`.
        """
        where_taken = f" in line {self.taken_in_line}" if self.taken_in_line else ""
        frame = _find_calling_frame()
        where_asked = f" in line {frame.f_lineno}" if frame else ""
        while frame is not None and frame is not self._taking_frame:
            frame = frame.f_back
        if frame is None:
            raise WaitsForEver(f"a lock that was taken{where_taken} {NEVER_RELEASED}")
        raise WaitsForItself(f"it tries to acquire a lock{where_asked} that it already acquired{where_taken}")

    def release(self) -> None:
        """Release the lock, as `threading.Lock.release` does."""
        if not self._real_lock.locked() or (self.is_reentrant and self._owner_id != get_ident()):
            raise RuntimeError("release of a lock that is not held")
        self._depth -= 1
        if self.is_reentrant and self._depth > 0:
            return
        self._owner_id = None
        self.holder = ""
        self._taking_frame = None
        self._real_lock.release()
        thread = CONTROL.current_thread()
        if thread is not None:
            thread.on_released(self)

    def locked(self) -> bool:
        """Return whether any thread holds the lock."""
        return self._real_lock.locked()

    def force_release(self) -> None:
        """Release the lock before a new run, whichever thread of the race finder holds it.

        A lock that another thread holds, such as one of Jupyter's, is left alone.
        """
        if not self._real_lock.locked():
            return
        for thread in threading.enumerate():
            # Scheduled threads are started without `threading`, which lists them as dummies at most.
            is_ours = thread.ident == get_ident() or isinstance(thread, threading._DummyThread)  # noqa: SLF001
            if thread.ident == self._owner_id and not is_ours:
                return
        self._reset()

    def __enter__(self) -> bool:
        return self.acquire()

    def __exit__(self, *_: object) -> None:
        self.release()

    # The standard library calls the next four: `threading.Condition` three of them, and the last after a fork.

    def _is_owned(self) -> bool:
        return self._owner_id == get_ident()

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

    is_reentrant = True


class Waiter(Lock):
    """The lock that a `Condition` creates for each waiting thread.

    An endless wait for this lock means that a notify was missed.
    """

    is_condition_waiter = True


def _find_calling_frame() -> FrameType | None:
    """Return the innermost stack frame outside `LOCK_WRAPPERS`."""
    frame: FrameType | None = sys._getframe(1)  # noqa: SLF001  there is no other way to ask
    while frame is not None and frame.f_globals.get("__name__") in LOCK_WRAPPERS:
        frame = frame.f_back
    return frame
