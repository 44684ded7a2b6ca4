"""Limits how many requests can stay open at once, because each holds one of the server's threads.

`Service` has one `Slots` for the pages' event streams, and one for the workers' claims that wait for a job.
`SubmitSlots` is for submits, which stay open while another producer's transaction holds their lock.
"""

import threading
from collections.abc import Iterator
from contextlib import contextmanager

from jobqueue.errors import NOT_DONE, StoreError

MOST_STREAMS = 100
MOST_CLAIMS = 100
STALL_SECONDS = 1


class Slots:
    """Counts open requests, up to `most`. A request that finds no free slot doesn't wait for one."""

    def __init__(self, most: int) -> None:
        self._most = most
        self._lock = threading.Lock()
        self.open = 0

    def enter(self) -> bool:
        """Take a slot. Return False if all slots are in use."""
        with self._lock:
            if self.open >= self._most:
                return False
            self.open += 1
            return True

    def leave(self) -> None:
        """Release the slot that `enter` took."""
        with self._lock:
            self.open -= 1


class SubmitSlots:
    """Lets `most` submits run at once, or any number if it's None. Others wait, unless those have stalled."""

    def __init__(self, most: int | None = None) -> None:
        self._most = most
        self._changed = threading.Condition()  # guards the fields below
        self._open = 0
        self._is_stalled = False

    @contextmanager
    def taken(self) -> Iterator[None]:
        """Hold a slot during the block. Raise `StoreError` if stalled submits hold them all."""
        with self._changed:
            while self._open == self._most:
                if self._is_stalled or not self._changed.wait(STALL_SECONDS):
                    self._is_stalled = True
                    self._changed.notify_all()
                    raise StoreError(f"cannot submit: earlier submits still wait for the store; {NOT_DONE}")
            self._open += 1

        is_answered = True
        try:
            yield
        except StoreError:
            is_answered = False
            raise
        finally:
            with self._changed:
                self._open -= 1
                if is_answered:
                    self._is_stalled = False
                self._changed.notify_all()
