"""Runs a load through a real `JobQueue` in ticks of 10 ms, and samples the queue's events once a second.

Every job is one call to a `Bank`, and a `Meter` takes the samples. The steady jobs belong to the tenant bo. A
burst can belong to a second tenant, acme, and only bo's waits are measured.
"""

import heapq
import random
from collections import Counter, deque
from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from jobqueue import (
    Event,
    Jitter,
    JobQueue,
    Lease,
    ManualClock,
    RetryBudget,
    RetryPolicy,
    StrictPriority,
    WeightedBands,
)
from jobqueue.events import EventKind
from jobqueue.simulation.load.settings import (
    BANK_CAPACITY,
    DEADLINE_MILLIS,
    SECONDS,
    TIMEOUT_MILLIS,
    TROUBLE_SECOND,
    LoadSettings,
)

TICK_MILLIS = 10
LEASE_MILLIS = 30_000
WINDOW_SECONDS = 4
"""Waits and rates cover this many seconds, so that they don't flicker."""


class Sample(NamedTuple):
    """The queue at a full second.

    Attributes:
        new: ready jobs that have had no attempt.
        retries: ready jobs that have failed before.
        backing_off: jobs whose retry isn't due yet.
        running: busy workers, each with one call to the bank.
        done: completed jobs so far.
        wasted: failed attempts so far.
        dead: dead letters so far.
        typical_wait_millis: the median time from submit to hand-out, among the window's hand-outs. If
            there was none, it's the median age of the new jobs.
        slowest_wait_millis: the 99th percentile of that time.
        bo_early: those of the new jobs that are bo's, from before the trouble began.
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
        """The jobs that wait."""
        return self.new + self.retries + self.backing_off


@dataclass(frozen=True, slots=True)
class LoadRun:
    """A run's settings, and its samples: `samples[40]` is the queue at 40 s."""

    settings: LoadSettings
    samples: tuple[Sample, ...]

    def rate(self, total: str, second: int, window: int = WINDOW_SECONDS) -> float:
        """Return the growth per second of the sample field `total`, over `window` seconds up to `second`."""
        start = max(0, second - window)
        grown: int = getattr(self.samples[second], total) - getattr(self.samples[start], total)
        return grown / max(1, second - start)


def simulate(settings: LoadSettings, seed: int = 1) -> LoadRun:
    """Run two minutes of load. The same settings and seed give the same run."""
    clock = ManualClock()
    queue = JobQueue(
        clock,
        RetryPolicy(settings.attempts, settings.backoff_millis, max_backoff_millis=60_000),
        scheduler=WeightedBands() if settings.turns else StrictPriority(),
        jitter=Jitter.full(seed) if settings.jitter else None,
        retry_budget=RetryBudget(percent=20, floor=1) if settings.budget else None,
        keep_finished=0,
    )
    bank = Bank(settings, random.Random(seed + 1))  # noqa: S311 - a simulation
    meter = Meter()
    queue.subscribe(meter.count)
    arrivals = _arrivals(settings, seed)
    samples = []

    for now in range(0, SECONDS * 1000 + 1, TICK_MILLIS):
        clock.advance_to(now)
        for lease, is_answered in bank.ended_calls(now):
            if is_answered:
                queue.complete(lease.job_id, lease.token)
            else:
                queue.fail(lease.job_id, lease.token, "the bank didn't answer in time")
        deadline = now + DEADLINE_MILLIS if settings.deadline else None
        while arrivals and arrivals[0].at <= now:
            queue.submit("pay", tenant=arrivals.popleft().tenant, deadline_millis=deadline)
        if idle := settings.workers - len(bank.calls):
            for lease in queue.poll_many("workers", LEASE_MILLIS, idle):
                bank.call(lease, now)
        if now % 1000 == 0:
            queue.sweep()  # while every worker is busy, no poll settles the deadlines
            samples.append(meter.sample(now, running=len(bank.calls)))
    return LoadRun(settings, tuple(samples))


class _Arrival(NamedTuple):
    at: int
    tenant: str


def _arrivals(settings: LoadSettings, seed: int) -> deque[_Arrival]:
    """Return each job's instant and tenant, in order: Poisson arrivals, and the burst."""
    chance = random.Random(seed)  # noqa: S311 - a simulation
    arrivals = [_Arrival(TROUBLE_SECOND * 1000, "acme" if settings.neighbour else "bo")] * settings.burst
    second = chance.expovariate(settings.arrivals)
    while second < SECONDS:
        arrivals.append(_Arrival(round(second * 1000), "bo"))
        second += chance.expovariate(settings.arrivals)
    return deque(sorted(arrivals))


class Bank:
    """The service that every job calls. Calls beyond its capacity slow all calls down.

    Every call advances at the same speed, so one number holds the progress of all of them.
    """

    def __init__(self, settings: LoadSettings, chance: random.Random) -> None:
        self.calls: dict[str, Lease] = {}
        self._work_millis = settings.work_millis
        self._outage = settings.outage
        self._chance = chance
        self._progress = 0.0  # the milliseconds of work that a call running since 0 s would have got
        # Each call is in both, by its token. The entry that comes up first ends it; the other is then skipped.
        self._answers: list[tuple[float, str]] = []  # a heap, by the progress that the call needs
        self._timeouts: deque[tuple[int, str]] = deque()  # by the instant at which the worker gives up

    def call(self, lease: Lease, now: int) -> None:
        """Start an attempt's call."""
        self.calls[lease.token] = lease
        work = self._work_millis * self._chance.uniform(0.75, 1.25)
        heapq.heappush(self._answers, (self._progress + work, lease.token))
        self._timeouts.append((now + TIMEOUT_MILLIS, lease.token))

    def ended_calls(self, now: int) -> Iterator[tuple[Lease, bool]]:
        """Work for one tick. Yield each call that ends, and whether it was answered or timed out."""
        # The tick that ends now began at `now - TICK_MILLIS`. During the outage, no call advances.
        if now - TICK_MILLIS not in self._outage:
            self._progress += TICK_MILLIS / slowdown(len(self.calls))
        while self._answers and self._answers[0][0] <= self._progress:
            _, token = heapq.heappop(self._answers)
            if lease := self.calls.pop(token, None):
                yield lease, True
        while self._timeouts and self._timeouts[0][0] <= now:
            _, token = self._timeouts.popleft()
            if lease := self.calls.pop(token, None):
                yield lease, False


def slowdown(calls: int) -> float:
    """Return how many times longer each call takes when the bank has this many at once."""
    return max(1, calls / BANK_CAPACITY)


class Meter:
    """Keeps the counts that a sample needs, from the queue's events."""

    def __init__(self) -> None:
        self._totals: Counter[str] = Counter()  # by kind of event
        self._new: set[str] = set()  # the waiting jobs that have had no attempt
        self._retry_at: dict[str, int] = {}  # for each job that waits for a retry, when it's due
        self._submitted_at: dict[str, int] = {}  # of bo's jobs only
        self._waits: deque[tuple[int, int]] = deque()  # when a job was handed out, and how long it had waited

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
            self._waits.append((event.at, event.at - self._submitted_at[job]))

    def sample(self, now: int, running: int) -> Sample:
        """Return the counts at this instant."""
        while self._waits and self._waits[0][0] <= now - WINDOW_SECONDS * 1000:
            self._waits.popleft()
        waits = sorted(wait for _, wait in self._waits)
        submits = [self._submitted_at[job] for job in self._new if job in self._submitted_at]
        if not waits:  # starving jobs get no hand-out, and must not look as if they didn't wait
            waits = sorted(now - at for at in submits) or [0]
        early = sum(at < TROUBLE_SECOND * 1000 for at in submits)
        backing_off = sum(at > now for at in self._retry_at.values())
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
            bo_late=len(submits) - early,
        )
