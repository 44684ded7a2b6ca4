"""Runs a load through a real `JobQueue` in short ticks, and samples the queue's events once a second.

Every job is one call to a `Bank` (`bank.py`), and a `Meter` (`meter.py`) takes the samples. The steady jobs
belong to the tenant bo. A burst can belong to a second tenant, acme, and only bo's waits are measured.
"""

import random
from collections import deque
from dataclasses import dataclass
from typing import NamedTuple

from jobqueue import (
    Jitter,
    JobQueue,
    ManualClock,
    RetryBudget,
    RetryPolicy,
    StrictPriority,
    WeightedBands,
)
from jobqueue.simulation.load.bank import Bank
from jobqueue.simulation.load.meter import WINDOW_SECONDS, Meter, Sample
from jobqueue.simulation.load.settings import (
    DEADLINE_MILLIS,
    SECONDS,
    TROUBLE_SECOND,
    LoadSettings,
)

LEASE_MILLIS = 30_000


@dataclass(frozen=True, slots=True)
class LoadRun:
    """The settings and the per-second samples of one load simulation.

    For example, `samples[40]` is the queue's state at 40 s.
    """

    settings: LoadSettings
    samples: tuple[Sample, ...]

    def rate(self, field: str, second: int, window: int = WINDOW_SECONDS) -> float:
        """Return how fast a `Sample` field such as "done" grows per second, in the window up to `second`."""
        start = max(0, second - window)
        grown: int = getattr(self.samples[second], field) - getattr(self.samples[start], field)
        return grown / max(1, second - start)


def simulate(settings: LoadSettings, seed: int = 1) -> LoadRun:
    """Simulate two minutes of load on a queue, and return the samples.

    The same settings and seed give the same run.
    """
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
    arrivals = _generate_job_arrivals(settings, seed)
    samples = []

    for now in range(0, SECONDS * 1000 + 1, bank.tick_millis):
        clock.advance_to(now)
        for lease, is_answered in bank.ended_calls(now):
            if is_answered:
                queue.complete(lease.job_id, lease.token)
            else:
                queue.fail(lease.job_id, lease.token, "the bank didn't respond in time")

        deadline = now + DEADLINE_MILLIS if settings.deadline else None
        while arrivals and arrivals[0].at <= now:
            queue.submit("pay", tenant=arrivals.popleft().tenant, deadline_millis=deadline)

        if idle := settings.workers - len(bank.calls):
            for lease in queue.poll_many("workers", LEASE_MILLIS, idle):
                bank.call(lease, now)

        if now % 1000 == 0:
            queue.sweep()  # while every worker is busy, no poll checks the deadlines
            samples.append(meter.sample(now, running=len(bank.calls)))
    return LoadRun(settings, tuple(samples))


class _Arrival(NamedTuple):
    at: int
    tenant: str


def _generate_job_arrivals(settings: LoadSettings, seed: int) -> deque[_Arrival]:
    """Return the submit time and the tenant of every job, in time order.

    The steady jobs arrive as a Poisson process, and the burst's jobs all arrive together.
    """
    rng = random.Random(seed)  # noqa: S311 - a simulation
    burst_tenant = "acme" if settings.neighbour else "bo"
    arrivals = [_Arrival(TROUBLE_SECOND * 1000, burst_tenant)] * settings.burst

    second = rng.expovariate(settings.arrivals)
    while second < SECONDS:
        arrivals.append(_Arrival(round(second * 1000), "bo"))
        second += rng.expovariate(settings.arrivals)
    return deque(sorted(arrivals))
