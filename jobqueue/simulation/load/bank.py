"""The simulated service, a bank, that every job of the load lab calls.

The bank serves `BANK_CAPACITY` calls at full speed. Twice as many calls each take twice as long, and a worker
gives up after `TIMEOUT_MILLIS`. So an overloaded bank can be fully busy without finishing any call in time,
which is why retries can keep a queue stuck.

A *tick* is one time step of the simulation. `run.py` starts the calls, and asks once per tick which of them
have ended.
"""

import heapq
import random
from collections import deque
from collections.abc import Iterator
from typing import NamedTuple

from jobqueue.model import Lease
from jobqueue.simulation.load.settings import BANK_CAPACITY, TIMEOUT_MILLIS, LoadSettings

TICK_MILLIS = 10
"""The maximum length of a tick."""
_MIN_TICKS_PER_CALL = 40
"""A call ends at the next tick, which costs half a tick on average: with 40 ticks, about 1% of its time."""


class EndedCall(NamedTuple):
    """An attempt's call to the bank that has either got a response or timed out."""

    lease: Lease
    is_answered: bool


class _PendingResponse(NamedTuple):
    needed_progress: float
    token: str


class _Timeout(NamedTuple):
    at: int
    token: str


class Bank:
    """The simulated service that every job calls, which slows down when it's overloaded.

    Calls beyond its capacity slow all calls down. Every call advances at the same speed, so one number holds
    the progress of all of them.
    """

    def __init__(self, settings: LoadSettings, chance: random.Random) -> None:
        self.calls: dict[str, Lease] = {}  # the calls in progress, by token
        self.tick_millis = _choose_tick_millis(settings.work_millis)
        self._work_millis = settings.work_millis
        self._outage = settings.outage
        self._chance = chance
        self._progress = 0.0  # the milliseconds of work that a call running since 0 s would have got
        # Each call is in both collections. The entry that is due first ends the call, and the other is skipped.
        self._answers: list[_PendingResponse] = []  # a heap
        self._timeouts: deque[_Timeout] = deque()  # earliest first

    def call(self, lease: Lease, now: int) -> None:
        """Start a call to the bank for the leased job."""
        self.calls[lease.token] = lease
        work = self._work_millis * self._chance.uniform(0.75, 1.25)
        heapq.heappush(self._answers, _PendingResponse(self._progress + work, lease.token))
        self._timeouts.append(_Timeout(now + TIMEOUT_MILLIS, lease.token))

    def ended_calls(self, now: int) -> Iterator[EndedCall]:
        """Advance the bank by one time step, and yield each call that finishes or times out in it."""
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


def _choose_tick_millis(work_millis: int) -> int:
    """Return the longest time step that is precise enough for calls that take `work_millis`.

    The step divides a second evenly, because samples are taken at whole seconds.
    """
    return max(tick for tick in (2, 5, TICK_MILLIS) if tick * _MIN_TICKS_PER_CALL <= work_millis)


def slowdown(calls: int) -> float:
    """Return how many times longer each call takes when the bank has this many calls in progress."""
    return max(1, calls / BANK_CAPACITY)
