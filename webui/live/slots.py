"""Limits how many requests can stay open at once, because each holds one of the server's threads.

`Service` has one `Slots` for the pages' event streams, and one for the workers' claims that wait for a job.
"""

import threading

MOST_STREAMS = 100
MOST_CLAIMS = 100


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
