"""Tracks the attempts that are alive in a run, of which there are at most two.

An attempt starts as the holder. The faults "zombie" and "overlap" set it aside, so that the next lease can have
a new holder. An attempt that is set aside never becomes the holder again, but it can get more turns.

Only delivery.py and turns.py change this. One thread runs at a time, so it needs no lock.
"""

from dataclasses import dataclass
from string import ascii_uppercase

from jobqueue.testing.workers.attempt import Attempt


@dataclass(slots=True)
class LiveAttempts:
    """The attempts of one run that have started and not yet ended.

    Attributes:
        holder: the attempt that took the latest lease.
        set_aside: a zombie, which has lost its lease, or a slow worker's attempt, which keeps it.
        workers_replaced: how many workers have crashed, frozen or become slow.
    """

    holder: Attempt | None = None
    set_aside: Attempt | None = None
    workers_replaced: int = 0

    def all(self) -> list[Attempt]:
        """Return the live attempts, starting with the one that took the latest lease."""
        return [attempt for attempt in (self.holder, self.set_aside) if attempt is not None]

    def other_than(self, attempt: Attempt) -> Attempt | None:
        """Return the other live attempt, if there is one."""
        return self.set_aside if attempt is self.holder else self.holder

    def has_lease(self, attempt: Attempt | None) -> bool:
        """Return whether an attempt still holds its lease, so that the queue will accept its report."""
        return attempt is not None and (attempt is self.holder or attempt.is_slow)

    def slow_lease_until(self) -> int | None:
        """Return when the lease of the worker paused by an overlap expires, or None if there is none."""
        if self.set_aside is not None and self.set_aside.is_slow:
            return self.set_aside.lease.lease_until
        return None

    def next_worker(self) -> str:
        """Return the name of the worker that takes the next lease.

        The names go from A to Z, and then from AA to ZZ.
        """
        laps, index = divmod(self.workers_replaced, len(ascii_uppercase))
        return ascii_uppercase[index] * (laps + 1)

    def put_aside(self, attempt: Attempt) -> None:
        """Store the current lease holder as the paused attempt, so that a new attempt can start."""
        self.holder = None
        self.set_aside = attempt

    def remove(self, attempt: Attempt) -> None:
        """Forget an attempt that has ended."""
        if attempt is self.holder:
            self.holder = None
        else:
            self.set_aside = None
