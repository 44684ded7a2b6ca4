"""Wakes threads that are waiting for work."""

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from jobqueue.locks import FORKED

WaitForChange = Callable[[int], bool]
"""A function that waits up to the given milliseconds for a change, and returns whether there was one."""

LOOK_MILLIS = 200
"""How long a waiting thread sleeps at most before it checks whether it should stop."""
APART_MILLIS = 20
"""The least time between the ends of two waits: a busy neighbour's changes must not make idle workers spin."""


class Notifier:
    """Tells threads of this process that a new job is waiting.

    `notify` is called only if there are `listeners`, so it costs nothing without them.
    """

    def __init__(self) -> None:
        self.begin_in_child()
        FORKED.add(self)

    def begin_in_child(self) -> None:
        """Reset the counters and the lock: at creation, and in a forked child, which has no listeners."""
        self.listeners = 0  # threads inside `listening`
        self._waiting = 0  # those of them that wait right now
        self._changes = 0
        self._condition = threading.Condition()

    def notify(self) -> None:
        """Wake all waiting threads; a thread that is listening but not waiting yet won't wait."""
        with self._condition:
            self._changes += 1
            self._condition.notify_all()

    @contextmanager
    def listening(self) -> Iterator[WaitForChange]:
        """Yield a function that waits for a `notify`, including any since the block began or the last wait."""
        with self._condition:
            self.listeners += 1
            seen = self._changes

        def wait(millis: int) -> bool:
            nonlocal seen
            with self._condition:
                self._waiting += 1
                has_changed = self._condition.wait_for(lambda: self._changes != seen, millis / 1000)
                self._waiting -= 1
                seen = self._changes
            return has_changed

        try:
            yield wait
        finally:
            with self._condition:
                self.listeners -= 1

    def close(self) -> None:
        """Nothing to do: it has no connections or files."""
