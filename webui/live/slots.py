"""Limits how many requests can be open at a time, because each holds one of the server's threads.

`Service` has one `Slots` for the pages' event streams, and one for the workers' claims that wait for a job.
`SubmitSlots` is for submits, which stay open while another producer's transaction holds their lock.
"""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from time import monotonic

from jobqueue.errors import NOT_DONE, StoreError
from jobqueue.stores.wait_limit import shortened_waits

STALLED_MESSAGE = f"cannot submit: earlier submits are still waiting for the store; {NOT_DONE}"
MAX_STREAMS = 100
MAX_CLAIMS = 100
STALL_SECONDS = 5  # as long as the commands wait for a lock, and well within the default lease
STALL_TIMEOUT_FRACTION = 1 / 3


class Slots:
    """Counts open requests, up to `limit`.

    A request that finds no free slot doesn't wait for one.
    """

    def __init__(self, limit: int) -> None:
        self._limit = limit
        self._lock = threading.Lock()
        self.open = 0

    def try_acquire(self) -> bool:
        """Take a slot. Return False if all slots are in use."""
        with self._lock:
            if self.open >= self._limit:
                return False
            self.open += 1
            return True

    def release(self) -> None:
        """Release the slot that `try_acquire` took."""
        with self._lock:
            self.open -= 1


class SubmitSlots:
    """Limits the server threads that submit requests use, so that some stay free for workers' requests.

    `limit` is the number of threads for submits and the requests in `beside` together, or None for no limit.
    Further submits wait for a slot. They are rejected only during a *stall*, which begins when no submit ends
    for `STALL_SECONDS`, or the store fails one.

    During a stall, a submit may already have waited a whole timeout in the server's backlog. So it may wait for
    the store for only part of `busy_timeout_millis`, and is answered before its client gives up.
    """

    def __init__(self, limit: int | None = None, beside: tuple[Slots, ...] = ()) -> None:
        self._limit = limit
        self._beside = beside
        self._changed = threading.Condition()  # guards the fields below
        self._open: list[object] = []  # oldest first
        self._is_stalled = False
        self._last_ended_at = 0.0

    def is_full(self) -> bool:
        """Return whether submits are using all the threads that they may use.

        One submit is always allowed.
        """
        if self._limit is None or not self._open:
            return False
        return len(self._open) + sum(slots.open for slots in self._beside) >= self._limit

    @contextmanager
    def hold_slot(self) -> Iterator[None]:
        """Hold a slot during the block. Raise `StoreError` if stalled submits hold them all."""
        submit = object()
        with self._changed:
            if not self._open and monotonic() - self._last_ended_at >= STALL_SECONDS:
                self._is_stalled = False  # nothing has tried the lock lately, so it may be free again
            while self.is_full():
                if self._is_stalled:
                    raise StoreError(STALLED_MESSAGE)
                if not self._changed.wait(STALL_SECONDS):
                    self._is_stalled = True
                    self._changed.notify_all()
            self._open.append(submit)
            share = STALL_TIMEOUT_FRACTION if self._is_stalled else 1

        is_answered = True
        try:
            with shortened_waits(share):
                yield
        except StoreError:
            is_answered = False
            raise
        finally:
            with self._changed:
                if is_answered and submit is self._open[0]:  # a later one may not need the same lock
                    self._is_stalled = False
                elif not is_answered and self.is_full():
                    self._is_stalled = True
                self._open.remove(submit)
                self._last_ended_at = monotonic()
                self._changed.notify_all()
