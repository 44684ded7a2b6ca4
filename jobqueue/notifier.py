"""Wakes threads that are waiting for work, so that an idle worker needn't poll all the time.

Each store has a `Notifier`, and calls `notify` when a job starts to wait. `JobQueue.listening` gives a worker
an `IdleWait` on top of it, which also ends when something falls due, or when the worker stops.
"""

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from jobqueue.clock import MonotonicClock
from jobqueue.locks import FORKED, release_all

WaitForChange = Callable[[int], bool]
"""A function that waits up to the given milliseconds for a change, and returns whether there was one."""

STOP_CHECK_MILLIS = 200
"""How long a waiting thread sleeps at most before it checks whether it should stop."""
MIN_WAKE_GAP_MILLIS = 20
"""The minimum time between the ends of two waits, so that frequent changes don't make idle workers spin."""


class Notifier:
    """Tells threads of this process that a new job is waiting.

    `notify` is called only if there are `listeners`, so it costs nothing without them.
    """

    def __init__(self) -> None:
        self.begin_in_child()
        FORKED.add(self)

    def begin_in_child(self) -> None:
        """Reset the counters and the lock.

        This runs at creation, and in a forked child, which has no listeners.
        """
        self.listeners = 0  # threads inside `listening`
        self._waiting = 0  # those of them that wait right now
        self._changes = 0
        self._lock = threading.RLock()  # taken directly: Ctrl-C can stop a `Condition.__enter__` halfway
        self._condition = threading.Condition(self._lock)

    def notify(self) -> None:
        """Wake all waiting threads.

        For a thread that is listening but not waiting yet, the next wait returns immediately.
        """
        try:
            with self._lock:
                self._changes += 1
                self._condition.notify_all()
        except BaseException:  # if Ctrl-C left it held, another thread's submit would hang in the queue's lock
            release_all(self._lock)
            raise

    @contextmanager
    def listening(self) -> Iterator[WaitForChange]:
        """Yield a function that waits for a call of `notify`.

        The function returns immediately if there was such a call since the block began or since the last wait.
        """
        with self._lock:
            self.listeners += 1
            seen = self._changes

        def wait(millis: int) -> bool:
            nonlocal seen
            with self._lock:
                self._waiting += 1
                has_changed = self._condition.wait_for(lambda: self._changes != seen, millis / 1000)
                self._waiting -= 1
                seen = self._changes
            return has_changed

        try:
            yield wait
        finally:
            with self._lock:
                self.listeners -= 1

    def close(self) -> None:
        """Do nothing, because this notifier has no connections or files."""


class IdleWait:
    """Lets an idle worker wait between its polls.

    Args:
        wait_for_change: from `Notifier.listening`.
        until_due: returns the milliseconds until the queue's next timed change, or its argument if unknown.
        is_over: says whether the worker is stopping.
    """

    def __init__(
        self, wait_for_change: WaitForChange, *, until_due: Callable[[int], int], is_over: Callable[[], bool]
    ) -> None:
        self._wait_for_change = wait_for_change
        self._until_due = until_due
        self._is_over = is_over
        self._clock = MonotonicClock()
        self._earliest_end = self._clock.now()  # of the next wait

    def wait(self, millis: int) -> None:
        """Wait up to `millis`, or until the queue changes, something is due, or the worker stops."""
        # First keep two wake-ups apart, however many notices arrive. Nobody sets the event: it's a sleep.
        threading.Event().wait(max(0, self._earliest_end - self._clock.now()) / 1000)

        left_millis = min(millis, self._until_due(millis))
        ends_at = self._clock.now() + left_millis
        while left_millis > 0:
            if self._wait_for_change(min(left_millis, STOP_CHECK_MILLIS)) or self._is_over():
                break
            left_millis = ends_at - self._clock.now()
        self._earliest_end = self._clock.now() + MIN_WAKE_GAP_MILLIS
