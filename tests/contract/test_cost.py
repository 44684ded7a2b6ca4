"""Tenants served by cost: as much work for each, not as many jobs."""

from __future__ import annotations

import random
from typing import TYPE_CHECKING

import pytest

from jobqueue import DeficitRoundRobin, JobQueue, Limits, ManualClock, RetryPolicy, WeightedBands
from tests.contract.observations import by_cost, polled_ids, submit_costs, tenants_served

if TYPE_CHECKING:
    from collections.abc import Callable


def test_rounds_in_which_nobody_can_pay_are_skipped(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """With a quantum of 1 and costs of a million, the first hand-outs come at once and in the right order."""
    queue = by_cost(make_queue, clock, quantum=1)
    submit_costs(queue, "A", 1_000_000, 1)
    submit_costs(queue, "B", 999_999, 999_999)
    submit_costs(queue, "C", 1_000_000)
    assert tenants_served(queue, 5) == "B A C A B"


def test_equal_costs_at_the_quantum_are_plain_turns(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """Five tenants take turns; one that joins while C is served is served before the second C."""
    queue = by_cost(make_queue, clock)
    for tenant in "ABCDE":
        submit_costs(queue, tenant, 10, 10, 10)
    assert tenants_served(queue, 8) == "A B C D E A B C"
    submit_costs(queue, "F", 10)
    assert tenants_served(queue, 4) == "D E F A"


def test_a_turn_goes_on_while_the_credit_covers_the_next_job(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """Costs of 4: two fit into ten and two are left; with the next ten it is three."""
    queue = by_cost(make_queue, clock)
    submit_costs(queue, "A", *[4] * 9)
    submit_costs(queue, "B", *[10] * 3)
    assert tenants_served(queue, 12) == "A A B A A A B A A B A A"


def test_a_turn_adds_the_quantum_once(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    """A poll in the middle of a turn adds nothing: two of A's five fit, then it is B's turn."""
    queue = by_cost(make_queue, clock)
    submit_costs(queue, "A", *[5] * 6)
    submit_costs(queue, "B", *[5] * 6)
    assert tenants_served(queue, 12) == "A A B B A A B B A A B B"


def test_a_tenant_without_a_ready_job_loses_its_credit(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """A leaves with 99 of 100 unspent; back again it has 0, as B has, and they share evenly."""
    queue = by_cost(make_queue, clock, quantum=100)
    submit_costs(queue, "A", 1)
    submit_costs(queue, "B", *[100] * 4)
    assert tenants_served(queue, 2) == "A B"
    submit_costs(queue, "A", *[110] * 2)
    assert tenants_served(queue, 3) == "B A B"


def test_a_job_that_is_delayed_is_not_ready(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    """Work that is due later keeps no credit alive."""
    queue = by_cost(make_queue, clock, quantum=100)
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
    """While A's work is held back it neither earns nor loses: 95 are left of its first hundred."""
    limits = Limits(max_running_per_tenant=1) if reason == "limit" else None
    queue = by_cost(make_queue, clock, quantum=100, limits=limits)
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


def test_credit_is_for_each_band_and_tenant(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    """What A saves in the normal band pays nothing in the low one."""
    queue = by_cost(make_queue, clock, quantum=100, cycle="NL")
    submit_costs(queue, "A", 10, 90)
    submit_costs(queue, "A", 110, 10, priority=-1)
    submit_costs(queue, "B", 100, 100, priority=-1)
    assert polled_ids(queue) == ["J1", "J5", "J2", "J3", "J4", "J6"]


def test_a_band_that_a_tenant_has_aged_out_of_keeps_no_credit_for_it(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """A's last low job becomes normal; the low jobs that A gets later begin with nothing."""
    queue = by_cost(make_queue, clock, quantum=100, cycle="L", aging_millis=1000)
    submit_costs(queue, "A", 1, 1, priority=-1)
    assert tenants_served(queue, 1) == "A"
    clock.advance_to(1000)
    assert queue.why_not("J2") == "it is next"
    submit_costs(queue, "A", 150, priority=-1)
    submit_costs(queue, "B", 100, 100, priority=-1)
    assert tenants_served(queue, 3) == "B B A"


@pytest.mark.parametrize("looks_often", [True, False])
def test_credit_does_not_depend_on_when_somebody_looks(
    make_queue: Callable[..., JobQueue], clock: ManualClock, looks_often
) -> None:
    """A always had something ready: J2 until 5000, J3 from 4000 on until it ages, J4 since before that."""
    queue = by_cost(make_queue, clock, quantum=100, cycle="N", aging_millis=10_000)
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
def test_changes_at_one_instant_cost_no_credit_in_any_order(
    make_queue: Callable[..., JobQueue], clock: ManualClock, dies_first
) -> None:
    """At 50 A's one job dies and its other becomes ready: it never had nothing to do, whichever is older."""
    queue = by_cost(make_queue, clock)
    options = [{"deadline_millis": 50}, {"run_at_millis": 50}]
    for option in options if dies_first else reversed(options):
        submit_costs(queue, "A", 30, **option)
    submit_costs(queue, "B", *[10] * 6)
    assert tenants_served(queue, 2) == "B B"
    clock.advance_to(50)
    assert tenants_served(queue, 5) == "A B B B B"


def test_a_tenant_pays_the_cost_of_its_next_job(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """A's cheap job is behind its dear one, so A waits for what the dear one costs."""
    queue = by_cost(make_queue, clock)
    queue.submit("mail", tenant="A", cost=1)
    queue.submit("mail", tenant="A", cost=25, priority=0, run_at_millis=-5)
    submit_costs(queue, "B", *[10] * 4)
    assert tenants_served(queue, 5) == "B B A A B"


@pytest.mark.parametrize(
    ("quantum", "error"), [(0, ValueError), (-1, ValueError), (True, TypeError), (1.5, TypeError)]
)
def test_a_quantum_is_checked(quantum, error) -> None:
    """With nothing added nobody could ever pay."""
    with pytest.raises(error, match="quantum"):
        DeficitRoundRobin(quantum=quantum)


@pytest.mark.parametrize("costs", [(1, 2, 3), (10, 1, 7), (100, 3, 45)])
@pytest.mark.long_over_stores
def test_in_the_long_run_each_tenant_gets_the_same_cost(
    make_queue: Callable[..., JobQueue], clock: ManualClock, costs
) -> None:
    """At any moment while all have work, no two differ by more than a quantum and the largest job."""
    queue = by_cost(make_queue, clock)
    for tenant, cost in zip("ABC", costs, strict=True):
        submit_costs(queue, tenant, *[cost] * (600 // cost))
    spent = dict.fromkeys("ABC", 0)
    while max(spent.values()) < 400:
        lease = queue.poll("w", 60_000)
        spent[lease.tenant] += queue.view(lease.job_id).cost
        assert max(spent.values()) - min(spent.values()) <= 10 + 2 * max(costs)
    assert min(spent.values()) > 150


TENANTS = [f"tenant {number:02}" for number in range(50)]


class Walk:
    """The documented rule: a turn adds the quantum, and is over when the next job cannot be paid."""

    def __init__(self, quantum: int) -> None:
        self.quantum = quantum
        self.turn = ""
        self.credit: dict[str, int] = {}
        self.jobs: dict[str, list[tuple[str, int]]] = {tenant: [] for tenant in TENANTS}

    def next(self, types: set[str]) -> str | None:
        """Return who is served, and take its first job of these types."""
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
def test_skipping_rounds_gives_the_same_order_as_playing_them(
    monkeypatch: pytest.MonkeyPatch, few, longest_walk, costliest
) -> None:
    """Whatever is submitted and asked for in between: the same tenants in the same order."""
    monkeypatch.setattr("jobqueue.scheduling.deficit.LONGEST_WALK", longest_walk)
    monkeypatch.setattr("jobqueue.scheduling.deficit.FEW_TENANTS", few)
    dice = random.Random(costliest + few + longest_walk)  # noqa: S311 - the same disorder each time
    bands = WeightedBands("N", tenants=DeficitRoundRobin(quantum=5))
    queue, walk = JobQueue(ManualClock(), RetryPolicy(1, 0, 0), scheduler=bands), Walk(quantum=5)
    served = 0
    for _ in range(700):
        if dice.random() < 0.5:
            job = dice.choice("aab"), dice.randint(1, costliest)
            tenant = dice.choice(TENANTS)
            queue.submit(job[0], tenant=tenant, cost=job[1])
            walk.jobs[tenant].append(job)
        else:
            types = dice.choice([{"a", "b"}, {"a", "b"}, {"a", "b"}, {"a"}, {"b"}])
            lease = queue.poll("w", 1000, types=types)
            assert (lease and lease.tenant) == walk.next(types)
            served += lease is not None
        if dice.random() < 0.1:
            queue.next_up(3)
    assert served > 200
