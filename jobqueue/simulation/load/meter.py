"""Measures a load run's backlog, waiting times and finished jobs, from the queue's events alone.

`run.py` subscribes `Meter.count` to the queue, and takes a `Sample` once a second. Only the waits of the tenant
bo are measured, whose jobs arrive steadily. The *trouble* is the outage or the burst.
"""

from collections import Counter, deque
from typing import NamedTuple

from jobqueue.events import Event, EventKind
from jobqueue.simulation.load.settings import TROUBLE_SECOND

WINDOW_SECONDS = 4
"""Waits and rates cover this many seconds, so that they don't flicker."""


class Sample(NamedTuple):
    """The queue's job counts and waiting times at one whole second of a load run.

    Attributes:
        new: ready jobs that have had no attempt.
        retries: ready jobs that have failed before.
        backing_off: jobs whose retry isn't due yet.
        running: busy workers, each with one call to the bank.
        done: completed jobs so far.
        wasted: failed attempts so far.
        dead: dead letters so far.
        typical_wait_millis: the median time from submit to delivery, among the window's deliveries. If
            there was none, it's the median age of the new jobs.
        slowest_wait_millis: the 99th percentile of that time.
        bo_early: the new jobs of the tenant bo that were submitted before the trouble began.
        bo_late: the rest of bo's new jobs.
    """

    new: int
    retries: int
    backing_off: int
    running: int
    done: int
    wasted: int
    dead: int
    typical_wait_millis: int
    slowest_wait_millis: int
    bo_early: int
    bo_late: int

    @property
    def backlog(self) -> int:
        """The number of waiting jobs, including those that are backing off."""
        return self.new + self.retries + self.backing_off


class _Delivery(NamedTuple):
    at: int
    waited_millis: int


class Meter:
    """Keeps the counts that a sample needs, from the queue's events."""

    def __init__(self) -> None:
        self._totals: Counter[str] = Counter()  # by kind of event
        self._new: set[str] = set()  # the waiting jobs that have had no attempt
        self._retry_at: dict[str, int] = {}  # for each job that waits for a retry, when it's due
        self._submitted_at: dict[str, int] = {}  # of bo's jobs only
        self._hand_outs: deque[_Delivery] = deque()  # of bo's jobs, oldest first

    def count(self, event: Event) -> None:
        """Update the counts from one queue event."""
        self._totals[event.kind] += 1
        job = str(event.job_id)
        # Any event ends the job's current state. The branches below enter its next one.
        self._new.discard(job)
        self._retry_at.pop(job, None)
        if event.kind == EventKind.SUBMITTED:
            self._new.add(job)
            if event.detail["tenant"] == "bo":
                self._submitted_at[job] = event.at
        elif event.kind == EventKind.RETRY_SCHEDULED:
            self._retry_at[job] = event.detail["run_at"]
        elif event.kind == EventKind.LEASED and job in self._submitted_at:
            self._hand_outs.append(_Delivery(event.at, waited_millis=event.at - self._submitted_at[job]))

    def sample(self, now: int, running: int) -> Sample:
        """Return the queue's job counts and waiting times at the instant `now`."""
        while self._hand_outs and self._hand_outs[0].at <= now - WINDOW_SECONDS * 1000:
            self._hand_outs.popleft()
        waits = sorted(delivery.waited_millis for delivery in self._hand_outs)

        new_since = [self._submitted_at[job] for job in self._new if job in self._submitted_at]
        if not waits:  # starving jobs get no delivery, and must not look as if they didn't wait
            waits = sorted(now - at for at in new_since) or [0]

        early = sum(1 for at in new_since if at < TROUBLE_SECOND * 1000)
        backing_off = sum(1 for at in self._retry_at.values() if at > now)
        return Sample(
            new=len(self._new),
            retries=len(self._retry_at) - backing_off,
            backing_off=backing_off,
            running=running,
            done=self._totals[EventKind.COMPLETED],
            wasted=self._totals[EventKind.FAILED],
            dead=self._totals[EventKind.DEAD_LETTERED],
            typical_wait_millis=waits[len(waits) // 2],
            slowest_wait_millis=waits[len(waits) * 99 // 100],
            bo_early=early,
            bo_late=len(new_since) - early,
        )
