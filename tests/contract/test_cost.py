"""Deficit round robin: tenants get equal shares of cost, rather than equal numbers of jobs.

Each turn adds a quantum, by default 10, to a tenant's credit. Each hand-out subtracts the job's cost.
"""

from __future__ import annotations

import random
from typing import TYPE_CHECKING

import pytest

from jobqueue import DeficitRoundRobin, JobQueue, Limits, ManualClock, RetryPolicy, WeightedBands
from tests.contract.observations import polled_ids, queue_with_costs, submit_costs, tenants_served

if TYPE_CHECKING:
    from collections.abc import Callable


def test_costs_far_above_the_quantum_are_served_in_the_right_order(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """The first job takes 999,999 rounds to afford. The scheduler skips those rounds by arithmetic."""
    queue = queue_with_costs(make_queue, clock, quantum=1)
    submit_costs(queue, "A", 1_000_000, 1)
    submit_costs(queue, "B", 999_999, 999_999)
    submit_costs(queue, "C", 1_000_000)
    assert tenants_served(queue, 5) == "B A C A B"


def test_costs_equal_to_the_quantum_give_plain_round_robin(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_costs(make_queue, clock)
    for tenant in "ABCDE":
        submit_costs(queue, tenant, 10, 10, 10)
    assert tenants_served(queue, 8) == "A B C D E A B C"
    submit_costs(queue, "F", 10)
    assert tenants_served(queue, 4) == "D E F A"


def test_a_turn_lasts_while_the_credit_covers_the_next_job(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """A's first 10 credits pay for two jobs and leave 2. Its next turn has 12, which pay for three."""
    queue = queue_with_costs(make_queue, clock)
    submit_costs(queue, "A", *[4] * 9)
    submit_costs(queue, "B", *[10] * 3)
    assert tenants_served(queue, 12) == "A A B A A A B A A B A A"


def test_a_turn_adds_the_quantum_once(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    queue = queue_with_costs(make_queue, clock)
    submit_costs(queue, "A", *[5] * 6)
    submit_costs(queue, "B", *[5] * 6)
    assert tenants_served(queue, 12) == "A A B B A A B B A A B B"


def test_a_tenant_without_a_ready_job_loses_its_credit(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """A runs out of jobs with 99 credits left. It restarts at 0, so a job of cost 110 takes two turns."""
    queue = queue_with_costs(make_queue, clock, quantum=100)
    submit_costs(queue, "A", 1)
    submit_costs(queue, "B", *[100] * 4)
    assert tenants_served(queue, 2) == "A B"
    submit_costs(queue, "A", *[110] * 2)
    assert tenants_served(queue, 3) == "B A B"


def test_a_tenant_with_only_delayed_jobs_loses_its_credit(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_costs(make_queue, clock, quantum=100)
    submit_costs(queue, "A", 1)
    submit_costs(queue, "A", 110, 110, run_at_millis=5000)
    submit_costs(queue, "B", *[100] * 4)
    assert tenants_served(queue, 2) == "A B"
    clock.advance_to(5000)
    assert tenants_served(queue, 3) == "B A B"


@pytest.mark.parametrize("reason", ["paused", "limit"])
def test_a_tenant_without_an_eligible_job_is_skipped_and_keeps_its_credit(
    make_queue: Callable[..., JobQueue], clock: ManualClock, reason
) -> None:
    """A keeps 95 credits while it's blocked. One more quantum then pays for its job of cost 195."""
    limits = Limits(max_running_per_tenant=1) if reason == "limit" else None
    queue = queue_with_costs(make_queue, clock, quantum=100, limits=limits)
    submit_costs(queue, "A", 5, 195)
    lease = queue.poll("w", 60_000)
    if reason == "paused":
        queue.pause("mail")
    for _ in range(5):
        job_id = queue.submit("other", tenant="B", cost=100)
        done = queue.poll("w", 60_000)
        assert done.job_id == job_id
        queue.complete(job_id, done.token)
    queue.resume("mail")
    queue.complete(lease.job_id, lease.token)
    queue.submit("other", tenant="B", cost=100)
    assert tenants_served(queue, 1) == "A"


def test_a_tenant_has_separate_credit_in_each_band(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """The credit that A has left in band N doesn't help pay for J3 in band L."""
    queue = queue_with_costs(make_queue, clock, quantum=100, cycle="NL")
    submit_costs(queue, "A", 10, 90)
    submit_costs(queue, "A", 110, 10, priority=-1)
    submit_costs(queue, "B", 100, 100, priority=-1)
    assert polled_ids(queue) == ["J1", "J5", "J2", "J3", "J4", "J6"]


def test_a_tenant_loses_its_credit_in_a_band_when_its_last_job_ages_out(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """A has 99 credits in band L when J2 ages into N. Its next low job has to be paid for from 0."""
    queue = queue_with_costs(make_queue, clock, quantum=100, cycle="L", aging_millis=1000)
    submit_costs(queue, "A", 1, 1, priority=-1)
    assert tenants_served(queue, 1) == "A"
    clock.advance_to(1000)
    assert queue.why_not("J2") == "it is next"
    submit_costs(queue, "A", 150, priority=-1)
    submit_costs(queue, "B", 100, 100, priority=-1)
    assert tenants_served(queue, 3) == "B B A"


@pytest.mark.parametrize("looks_often", [True, False])
def test_credit_does_not_depend_on_how_often_the_queue_sweeps(
    make_queue: Callable[..., JobQueue], clock: ManualClock, looks_often
) -> None:
    """A keeps its 99 credits because it always has a ready job in band N.

    That is J2 until 5000, J3 from 4000 until it ages at 14,000, and J4 from 8000.
    """
    queue = queue_with_costs(make_queue, clock, quantum=100, cycle="N", aging_millis=10_000)
    submit_costs(queue, "A", 1)
    submit_costs(queue, "A", 1, deadline_millis=5000)
    submit_costs(queue, "A", 1, run_at_millis=4000)
    submit_costs(queue, "A", 199, run_at_millis=8000)
    submit_costs(queue, "B", 150, run_at_millis=8000)
    assert polled_ids(queue, limit=1) == ["J1"]
    for instant in range(0, 14_000, 500) if looks_often else [14_000]:
        clock.advance_to(instant)
        queue.sweep()
    clock.advance_to(14_000)
    assert polled_ids(queue, limit=1) == ["J4"]


@pytest.mark.parametrize("dies_first", [True, False])
def test_a_tenant_keeps_its_credit_if_one_job_dies_just_as_another_becomes_ready(
    make_queue: Callable[..., JobQueue], clock: ManualClock, dies_first
) -> None:
    """At 50, one of A's jobs misses its deadline and the other becomes due. A keeps its 20 credits."""
    queue = queue_with_costs(make_queue, clock)
    options = [{"deadline_millis": 50}, {"run_at_millis": 50}]
    for option in options if dies_first else reversed(options):
        submit_costs(queue, "A", 30, **option)
    submit_costs(queue, "B", *[10] * 6)
    assert tenants_served(queue, 2) == "B B"
    clock.advance_to(50)
    assert tenants_served(queue, 5) == "A B B B B"


def test_a_cheap_job_does_not_overtake_an_expensive_one_of_the_same_tenant(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """A's job of cost 25 has the earlier run_at, so A waits three turns to afford it."""
    queue = queue_with_costs(make_queue, clock)
    queue.submit("mail", tenant="A", cost=1)
    queue.submit("mail", tenant="A", cost=25, priority=0, run_at_millis=-5)
    submit_costs(queue, "B", *[10] * 4)
    assert tenants_served(queue, 5) == "B B A A B"


@pytest.mark.parametrize(
    ("quantum", "error"), [(0, ValueError), (-1, ValueError), (True, TypeError), (1.5, TypeError)]
)
def test_the_quantum_must_be_a_positive_integer(quantum, error) -> None:
    with pytest.raises(error, match="quantum"):
        DeficitRoundRobin(quantum=quantum)


@pytest.mark.parametrize("costs", [(1, 2, 3), (10, 1, 7), (100, 3, 45)])
@pytest.mark.long_over_stores
def test_busy_tenants_get_about_the_same_total_cost(
    make_queue: Callable[..., JobQueue], clock: ManualClock, costs
) -> None:
    """Their totals never differ by more than one quantum plus twice the largest cost."""
    queue = queue_with_costs(make_queue, clock)
    for tenant, cost in zip("ABC", costs, strict=True):
        submit_costs(queue, tenant, *[cost] * (600 // cost))
    spent = dict.fromkeys("ABC", 0)
    while max(spent.values()) < 400:
        lease = queue.poll("w", 60_000)
        spent[lease.tenant] += queue.view(lease.job_id).cost
        assert max(spent.values()) - min(spent.values()) <= 10 + 2 * max(costs)
    assert min(spent.values()) > 150


TENANTS = [f"tenant {number:02}" for number in range(50)]


class NaiveScheduler:
    """Deficit round robin, turn by turn: a turn adds the quantum, and ends when the next job costs too much."""

    def __init__(self, quantum: int) -> None:
        self.quantum = quantum
        self.turn = ""
        self.credit: dict[str, int] = {}
        self.jobs: dict[str, list[tuple[str, int]]] = {tenant: [] for tenant in TENANTS}

    def next(self, types: set[str]) -> str | None:
        """Return the next tenant to be served, and remove its first job of these types."""
        heads = {
            tenant: next((job for job in jobs if job[0] in types), None) for tenant, jobs in self.jobs.items()
        }
        eligible = [tenant for tenant in TENANTS if heads[tenant]]
        if not eligible:
            return None
        while self.turn not in eligible or self.credit.get(self.turn, 0) < heads[self.turn][1]:  # type: ignore[index]
            self.turn = min([t for t in eligible if t > self.turn] or eligible)
            self.credit[self.turn] = self.credit.get(self.turn, 0) + self.quantum
        self.credit[self.turn] -= heads[self.turn][1]  # type: ignore[index]
        self.jobs[self.turn].remove(heads[self.turn])  # type: ignore[arg-type]
        if not self.jobs[self.turn]:
            del self.credit[self.turn]
        return self.turn


@pytest.mark.parametrize("few", [0, 10, 1000])
@pytest.mark.parametrize("longest_walk", [0, 1, 32])
@pytest.mark.parametrize("costliest", [10, 400])
@pytest.mark.slow
def test_the_scheduler_matches_a_naive_model_that_skips_no_rounds(
    monkeypatch: pytest.MonkeyPatch, few, longest_walk, costliest
) -> None:
    monkeypatch.setattr("jobqueue.scheduling.deficit.MAX_SINGLE_TURNS", longest_walk)
    monkeypatch.setattr("jobqueue.scheduling.deficit.MAX_CHANGED_TENANTS", few)
    rng = random.Random(costliest + few + longest_walk)  # noqa: S311 - seeded, so that the test is repeatable
    bands = WeightedBands("N", tenants=DeficitRoundRobin(quantum=5))
    queue, model = JobQueue(ManualClock(), RetryPolicy(1, 0, 0), scheduler=bands), NaiveScheduler(quantum=5)
    served = 0
    for _ in range(700):
        if rng.random() < 0.5:
            job = rng.choice("aab"), rng.randint(1, costliest)
            tenant = rng.choice(TENANTS)
            queue.submit(job[0], tenant=tenant, cost=job[1])
            model.jobs[tenant].append(job)
        else:
            types = rng.choice([{"a", "b"}, {"a", "b"}, {"a", "b"}, {"a"}, {"b"}])
            lease = queue.poll("w", 1000, types=types)
            assert (lease and lease.tenant) == model.next(types)
            served += lease is not None
        if rng.random() < 0.1:
            queue.next_up(3)
    assert served > 200
