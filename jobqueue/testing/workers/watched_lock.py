"""The proxy that `trial.watch` returns for a lock.

Only one worker runs at a time, so a real wait for the other worker's lock would hang. The proxy gives that
worker the turn instead.
"""

import inspect
import threading

from jobqueue.testing.story import CRASH, ZOMBIE, Line
from jobqueue.testing.workers.attempt import Attempt, stepping_attempt
from jobqueue.testing.workers.call_sites import place
from jobqueue.testing.workers.watching import NamedProxy
from jobqueue.testing.workers.wording import returned

LOCK_TYPES = (type(threading.Lock()), type(threading.RLock()), threading.Semaphore)


class WatchedLock(NamedProxy):
    """A proxy for a `threading` lock that lets the other worker run while the lock is taken.

    A worker's crash releases the lock.
    """

    def acquire(self, blocking: bool = True, timeout: float | None = -1) -> bool:  # noqa: FBT001, FBT002
        """Acquire the lock.

        In a job, this is a step at which the worker can crash or freeze, but no error is injected.
        """
        lock = self._proxy_target
        has_timeout = timeout not in {-1, None}
        attempt = stepping_attempt.get()
        if attempt is None:  # the test calls it, or a fake does during another step
            return bool(lock.acquire(blocking, timeout) if has_timeout else lock.acquire(blocking))

        # Not `Watcher.record_step`: that would count the step as in progress during the other worker's turn.
        delivery = self._proxy_watcher.delivery
        name = f"{self._proxy_name}.acquire"
        line = Line(words=f"{name}()", name=name, where=place(inspect.currentframe()))
        delivery.begin_step(attempt, line, faults=(CRASH, ZOMBIE))
        if blocking and not has_timeout:
            is_acquired = self._proxy_wait_for_lock(attempt)
            if not is_acquired:
                delivery.give_up(attempt, f"it waits forever for {self._proxy_name}, at {line.where}")
        else:
            is_acquired = lock.acquire(blocking=False)  # a timeout expires immediately

        if is_acquired:
            attempt.held_locks.append(lock)
        line.outcome = returned(is_acquired)
        delivery.end_step(attempt, line)
        return bool(is_acquired)

    def _proxy_wait_for_lock(self, attempt: Attempt) -> bool:
        """Let the other worker run until the lock is free, and then acquire it.

        Return False on a deadlock.
        """
        while not self._proxy_target.acquire(blocking=False):
            other_has_run = self._proxy_watcher.delivery.wait_for_other(attempt)
            if not other_has_run:
                return False
        return True

    def release(self) -> None:
        """Release the lock."""
        if (attempt := stepping_attempt.get()) and self._proxy_target in attempt.held_locks:
            attempt.held_locks.remove(self._proxy_target)
        self._proxy_target.release()

    def __enter__(self) -> bool:
        return self.acquire()

    def __exit__(self, *_: object) -> None:
        self.release()
