"""The simulated service that every job of the load lab calls. It's why retries can keep a queue stuck.

The bank serves `BANK_CAPACITY` calls at full speed. Twice as many calls each take twice as long, and a worker
gives up after `TIMEOUT_MILLIS`, so an overloaded bank works hard and answers nobody. `run.py` starts the calls,
and asks once a tick which of them have ended.
"""

import heapq
import random
from collections import deque
from collections.abc import Iterator
from typing import NamedTuple

from jobqueue.model import Lease
from jobqueue.simulation.load.settings import BANK_CAPACITY, TIMEOUT_MILLIS, LoadSettings

TICK_MILLIS = 10
"""The longest tick."""
_LEAST_TICKS_A_CALL = 40
"""A call ends at the next tick, which costs half a tick on average: with 40 ticks, about 1% of its time."""


class EndedCall(NamedTuple):
    """An attempt's call to the bank, which was answered or has timed out."""

    lease: Lease
    is_answered: bool


class _Answer(NamedTuple):
    needed_progress: float
    token: str


class _Timeout(NamedTuple):
    at: int
    token: str


class Bank:
    """The service that every job calls. Calls beyond its capacity slow all calls down.

    Every call advances at the same speed, so one number holds the progress of all of them.
    """

    def __init__(self, settings: LoadSettings, chance: random.Random) -> None:
        self.calls: dict[str, Lease] = {}  # those in progress, by token
        self.tick_millis = _tick_for(settings.work_millis)
        self._work_millis = settings.work_millis
        self._outage = settings.outage
        self._chance = chance
        self._progress = 0.0  # the milliseconds of work that a call running since 0 s would have got
        # Each call is in both. The entry that comes up first ends it; the other is then skipped.
        self._answers: list[_Answer] = []  # a heap
        self._timeouts: deque[_Timeout] = deque()  # earliest first

    def call(self, lease: Lease, now: int) -> None:
        """Start an attempt's call."""
        self.calls[lease.token] = lease
        work = self._work_millis * self._chance.uniform(0.75, 1.25)
        heapq.heappush(self._answers, _Answer(self._progress + work, lease.token))
        self._timeouts.append(_Timeout(now + TIMEOUT_MILLIS, lease.token))

    def ended_calls(self, now: int) -> Iterator[EndedCall]:
        """Work for one tick. Yield each call that ends in it."""
        # The tick that ends now began at `now - self.tick_millis`. During the outage, no call advances.
        if now - self.tick_millis not in self._outage:
            self._progress += self.tick_millis / slowdown(len(self.calls))
        while self._answers and self._answers[0].needed_progress <= self._progress:
            token = heapq.heappop(self._answers).token
            if lease := self.calls.pop(token, None):
                yield EndedCall(lease, is_answered=True)
        while self._timeouts and self._timeouts[0].at <= now:
            token = self._timeouts.popleft().token
            if lease := self.calls.pop(token, None):
                yield EndedCall(lease, is_answered=False)


def _tick_for(work_millis: int) -> int:
    """Return the longest tick that is short enough for this work. It divides a second, as the samples need."""
    return max(tick for tick in (2, 5, TICK_MILLIS) if tick * _LEAST_TICKS_A_CALL <= work_millis)


def slowdown(calls: int) -> float:
    """Return how many times longer each call takes when the bank has this many at once."""
    return max(1, calls / BANK_CAPACITY)
