"""One table of what can go wrong in a fleet under a dispatch limit, and what the fleet must still achieve.

The rows pull both ways. A limit that follows every failure lets one tenant or worker slow everybody down. One
that ignores too many overloads the service. So run all rows after a change to the rule, the slow ones too.
"""

import random
from collections import Counter
from dataclasses import dataclass, replace
from typing import NamedTuple

import pytest

from jobqueue import DispatchLimit, Lease, ManualClock, RetryPolicy, StrictPriority, WeightedBands

TICK_MILLIS = 100
LEASE_TICKS = 10
SETTLED = 60
"""The tick from which calls are counted."""


@dataclass(frozen=True)
class Situation:
    """A fleet whose jobs each call one service. Each worker has its own queue object."""

    workers: int = 4
    threads: int = 4
    ceiling: int = 16
    tolerant: bool = False
    tenants: int = 4
    batch: int = 1  # how many jobs each tenant submits in a row
    is_fair: bool = True
    room: int = 99  # the service refuses further calls while it serves this many
    overload_from: int = 0  # the tick from which `room` applies
    outage: range = range(0)  # the ticks in which it refuses all calls
    failing_job: str | None = None  # its first attempt fails
    failure_rates: tuple[float, ...] = ()  # of the first workers
    noise: float = 0  # the failure rate of all workers
    bad_tenants: int = 0  # they take turns to submit a bad payload, one every 2 s
    good_payloads: int = 0  # how many they submit with each bad one
    permanent: bool = False
    failure_ticks: int = 1  # how long a failing call takes; with `LEASE_TICKS`, its lease expires
    ticks: int = 300

    def submit_bad_payload(self, queue, turn):
        priority = 0 if self.is_fair else 1  # else it would wait behind the whole backlog
        for payload in ["bad"] + ["good"] * self.good_payloads:
            queue.submit("mail", payload, tenant=f"bad{turn % self.bad_tenants}", priority=priority)

    def outcome(self, lease, worker, tick, calls, dice):
        """Return how a call that starts now will end."""
        is_full = sum(call.outcome == "finished" for call in calls) >= self.room
        if tick in self.outage or (is_full and tick >= self.overload_from):
            return "refused"
        if lease.payload == "bad" or (lease.job_id, lease.attempt) == (self.failing_job, 1):
            return "failed"
        rate = self.failure_rates[worker] if worker < len(self.failure_rates) else self.noise
        return "failed" if dice.random() < rate else "finished"


class Call(NamedTuple):
    worker: int
    lease: Lease
    outcome: str
    last_tick: int


def play(place, situation, seed):
    """Run a fleet on a manual clock, and count its calls by outcome."""
    dice = random.Random(seed)  # noqa: S311 - no secret
    clock = ManualClock()
    options = {
        "scheduler": WeightedBands() if situation.is_fair else StrictPriority(),
        "dispatch_limit": DispatchLimit(situation.ceiling, tolerant=situation.tolerant),
    }
    queues = [place.open(clock, RetryPolicy(5, 1000, 60_000), **options) for _ in range(situation.workers)]
    backlog = range(situation.ticks * situation.ceiling // 4)
    tenants = [f"t{number // situation.batch % situation.tenants}" for number in backlog]
    queues[0].submit_many([{"type": "mail", "tenant": tenant} for tenant in tenants])

    calls = []
    counts = Counter()
    for tick in range(situation.ticks):
        clock.advance(TICK_MILLIS)
        if situation.bad_tenants and tick % 20 == 0:
            situation.submit_bad_payload(queues[0], turn=tick // 20)

        for call in [call for call in calls if call.last_tick == tick]:
            calls.remove(call)
            if call.outcome == "finished":
                queues[call.worker].complete(call.lease.job_id, call.lease.token)
            elif situation.failure_ticks < LEASE_TICKS:
                queues[call.worker].fail(call.lease.job_id, call.lease.token, permanent=situation.permanent)
            if tick >= SETTLED:
                counts[call.outcome] += 1

        for worker in dice.sample(range(situation.workers), situation.workers):
            free = situation.threads - sum(call.worker == worker for call in calls)
            if not free:
                continue
            for lease in queues[worker].poll_many(f"w{worker}", LEASE_TICKS * TICK_MILLIS, free):
                outcome = situation.outcome(lease, worker, tick, calls, dice)
                ticks = dice.randint(3, 7) if outcome == "finished" else situation.failure_ticks
                calls.append(Call(worker, lease, outcome, tick + ticks))
    return counts


OVERLOAD = Situation(workers=8, threads=8, ceiling=8, tenants=1, room=3)
OUTAGE = Situation(workers=8, outage=range(60, 160), ticks=160)
ONE_TENANTS_BATCH = Situation(workers=8, batch=200, is_fair=False, room=3, overload_from=80, noise=0.02)
FLAKY = Situation(failure_rates=(0.5,), noise=0.01)
RARE_FAILURES = Situation(threads=12, ceiling=32, noise=0.02, ticks=160)  # about 640 jobs could finish
HIGH_CEILING = Situation(threads=32, ceiling=100, room=100, noise=0.02, ticks=100)  # about 800 could

# Each row has the fewest jobs that must finish, and the most calls that the service may have to refuse.
# Without failures, about 765 jobs finish. A service with room for 3 can serve about 144.
TABLE = {
    "overload, 1 worker": (replace(OVERLOAD, workers=1), 125, 30),
    "overload, 1 worker, 50 tenants": (replace(OVERLOAD, workers=1, tenants=50), 125, 30),
    "overload, 2 workers": (replace(OVERLOAD, workers=2), 125, 30),
    "overload, 8 workers": (OVERLOAD, 125, 30),
    "overload, 8 workers, 50 tenants": (replace(OVERLOAD, tenants=50), 125, 30),
    "overload, slow refusals": (replace(OVERLOAD, failure_ticks=5), 125, 26),
    "overload during one tenant's batch": (ONE_TENANTS_BATCH, 150, 80),
    "outage": (OUTAGE, 0, 145),
    "end of an outage": (replace(OUTAGE, outage=range(20, 60), ticks=200), 300, 1),
    "single failure": (Situation(failing_job="J200"), 740, 0),
    "broken worker": (Situation(failure_rates=(1,)), 550, 0),
    "flaky worker": (FLAKY, 450, 0),
    "two flaky workers of 8": (replace(FLAKY, workers=8, failure_rates=(0.5, 0.5)), 580, 0),
    "bad tenant": (Situation(bad_tenants=1), 310, 0),
    "two bad tenants": (Situation(bad_tenants=2), 310, 0),
    "bad tenant, 8 workers": (Situation(bad_tenants=1, workers=8), 620, 0),
    "bad tenant, strict priority": (Situation(bad_tenants=1, is_fair=False), 310, 0),
    "bad tenant, expiring leases": (Situation(bad_tenants=1, failure_ticks=LEASE_TICKS), 255, 0),
    "bad tenant with good payloads too": (Situation(bad_tenants=1, good_payloads=4), 310, 0),
    "bad tenant, permanent failures": (Situation(bad_tenants=1, permanent=True), 740, 0),
    "rare failures": (RARE_FAILURES, 380, 0),
    "rare failures, tolerant": (replace(RARE_FAILURES, tolerant=True), 600, 0),
    "rare failures, ceiling of 100": (HIGH_CEILING, 130, 0),
    "rare failures, ceiling of 100, tolerant": (replace(HIGH_CEILING, tolerant=True), 720, 0),
    "overload, ceiling of 100, tolerant": (replace(HIGH_CEILING, room=30, tolerant=True), 160, 15),
    "outage, tolerant": (replace(OUTAGE, tolerant=True), 0, 145),
}
SAMPLES = ("overload, 8 workers, 50 tenants", "flaky worker", "two bad tenants")
"""The rows that run in `make test`, and also on PostgreSQL."""

RUNS = [
    *(pytest.param("sqlite", name, marks=() if name in SAMPLES else pytest.mark.slow) for name in TABLE),
    pytest.param("postgres", SAMPLES[-1], marks=pytest.mark.slow),
    *(pytest.param("postgres", name, marks=pytest.mark.weekly) for name in SAMPLES[:-1]),
]


@pytest.mark.sampled(3)
@pytest.mark.parametrize(("place", "name"), RUNS, indirect=["place"])
def test_a_fleet_keeps_working_and_spares_the_service(place, name):
    situation, fewest_finished, most_refused = TABLE[name]
    counts = play(place, situation, seed=0)
    assert counts["finished"] >= fewest_finished
    assert counts["refused"] <= most_refused
