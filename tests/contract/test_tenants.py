"""Which tenant is served next inside a band, and polls for some tenants only."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

import pytest

from jobqueue import (
    DeficitRoundRobin,
    EventLog,
    JobQueue,
    Limits,
    ManualClock,
    RetryPolicy,
    StrictPriority,
    WeightedBands,
)
from tests.contract.observations import banded, fill_tenants, polled_ids, tenants_served

if TYPE_CHECKING:
    from collections.abc import Callable


def test_names_are_ordered_by_code_point(make_queue, clock) -> None:
    """Not by language, nor by length, nor by submission."""
    names = ["b", "a", "B", "\u00e4", "a b", "Z", "\U0001f600", "aa", "\uffff"]
    queue = banded(make_queue, clock)
    for name in names:
        queue.submit("mail", tenant=name)
    served = [queue.poll("w", 1000).tenant for _ in names]  # type: ignore[union-attr]
    assert served == ["B", "Z", "a", "a b", "aa", "b", "\u00e4", "\uffff", "\U0001f600"]


def test_a_new_tenant_joins_at_its_name(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    """While C is served, F comes: before the second C, and also D and E come first."""
    queue = banded(make_queue, clock)
    fill_tenants(queue, A=4, B=4, C=4, D=4, E=4)
    assert tenants_served(queue, 8) == "A B C D E A B C"
    fill_tenants(queue, F=1)
    assert tenants_served(queue, 6) == "D E F A B C"


def test_each_band_has_its_own_turn(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    """A turn in the high band is none in the normal one: with one turn for all, N would begin with B."""
    queue = banded(make_queue, clock, WeightedBands("HN"))
    for priority in (1, 0):
        for tenant in "ABC":
            for _ in range(2):
                queue.submit("mail", priority=priority, tenant=tenant)
    assert tenants_served(queue, 12) == "A A B B C C A A B B C C"


def test_the_turn_goes_on_from_a_tenant_that_is_gone(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """The next by name after the last one served, also when that one has no work any more."""
    queue = banded(make_queue, clock)
    fill_tenants(queue, A=3, B=1, C=2)
    assert tenants_served(queue, 6) == "A B C A C A"


def test_inside_a_tenant_the_best_goes_first(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    """Priority, run_at, submission order."""
    queue = banded(make_queue, clock)
    for tenant, priority, run_at in (("A", 1, 0), ("A", 7, 0), ("B", 1, 0), ("B", 1, -5)):
        queue.submit("mail", tenant=tenant, priority=priority, run_at_millis=run_at)
    assert polled_ids(queue) == ["J2", "J4", "J1", "J3"]


def test_more_types_give_a_tenant_no_more_turns(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """A uses ten types with ten jobs each, B one: of twenty hand-outs each has ten."""
    queue = banded(make_queue, clock)
    for type_ in range(10):
        for _ in range(10):
            queue.submit(f"type {type_}", tenant="A")
    fill_tenants(queue, B=10)
    served = tenants_served(queue, 20).split()
    assert served == ["A", "B"] * 10


@pytest.mark.parametrize("tenants", [["A", "B"], ["B", "A"]])
def test_strict_priority_ignores_tenants(
    make_queue: Callable[..., JobQueue], clock: ManualClock, tenants
) -> None:
    """Submission order alone decides."""
    queue = banded(make_queue, clock, StrictPriority())
    for tenant in tenants:
        fill_tenants(queue, **{tenant: 3})
    assert tenants_served(queue, 6) == " ".join([tenants[0]] * 3 + [tenants[1]] * 3)


def test_a_turn_is_used_up_by_retries_as_by_first_attempts(make_queue, clock) -> None:
    """A's failing job comes back at once and still waits for B and C."""
    queue = banded(make_queue, clock)
    fill_tenants(queue, A=1, B=2, C=2)
    lease = queue.poll("w", 1000)
    queue.fail(lease.job_id, lease.token)  # type: ignore[union-attr]
    assert tenants_served(queue, 5) == "B C A B C"


SCHEDULERS = {
    "strict": (StrictPriority(), None),
    "strict with limits": (StrictPriority(), Limits(max_running_per_tenant=3)),
    "bands": (WeightedBands(), None),
    "cost": (WeightedBands(tenants=DeficitRoundRobin(10)), Limits(max_running_per_tenant=4)),
}

JOBS = [
    (random.choice("abcd"), random.randint(-1, 1), random.choice(["mail", "pdf"]), random.choice([1, 10, 500]))
    for random in [Random(7)]  # noqa: S311 - the same jobs each time
    for _ in range(60)
]


def filled(make_queue: Callable[..., JobQueue], clock: ManualClock, name: str, tenants):
    scheduler, limits = SCHEDULERS[name]
    queue = make_queue(clock, RetryPolicy(3, 0, 0), scheduler=scheduler, limits=limits)
    for number, (tenant, priority, type_, cost) in enumerate(JOBS):
        if tenant in tenants:
            queue.submit(type_, str(number), priority, tenant=tenant, cost=cost)
    return queue


@pytest.mark.parametrize("name", SCHEDULERS)
@pytest.mark.parametrize("types", [None, {"mail"}])
def test_a_poll_for_some_tenants_ignores_the_others(
    make_queue: Callable[..., JobQueue], clock: ManualClock, name: str, types
) -> None:
    """The same jobs in the same order as from a queue in which the others never submitted any."""
    alone = filled(make_queue, clock, name, "bd")
    among = filled(make_queue, clock, name, "abcd")
    expected = [lease.payload for lease in alone.poll_many("w", 1000, 99, types=types)]
    asked = [lease.payload for lease in among.poll_many("w", 1000, 99, types=types, tenants=["d", "b"])]
    assert len(expected) >= 6
    assert asked == expected


@pytest.mark.parametrize("name", SCHEDULERS)
def test_a_poll_for_some_tenants_costs_the_others_nothing(
    make_queue: Callable[..., JobQueue], clock: ManualClock, name: str
) -> None:
    """Polls for some and polls for all in turn hand out every job once, until the limits are reached."""
    queue = filled(make_queue, clock, name, "abcd")
    seen = []
    for step in range(200):
        lease = queue.poll("w", 1000, tenants=[["a"], ["b", "c"], None, ["nobody"]][step % 4])
        if lease is not None:
            seen.append(lease.payload)
            queue.complete(lease.job_id, lease.token)
    assert sorted(map(int, seen)) == list(range(60))


def test_a_poll_for_some_tenants_respects_a_pause(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """A poll for a tenant finds no way around a pause."""
    queue = filled(make_queue, clock, "strict", "ab")
    queue.pause("mail")
    assert {lease.type for lease in queue.poll_many("w", 1000, 99, tenants=["a"])} == {"pdf"}


@pytest.mark.parametrize(
    ("tenants", "error"), [([], ValueError), ("acme", TypeError), ([""], ValueError), ([7], TypeError)]
)
def test_tenants_must_be_a_collection_of_names(queue: JobQueue, tenants, error) -> None:
    """None of them would never be answered; one str would be read letter by letter."""
    queue.submit("mail")
    with pytest.raises(error, match="tenants"):
        queue.poll("w", 1000, tenants=tenants)
    assert queue.view("J1").status == "PENDING"


def test_polls_for_some_tenants_can_be_replayed(
    make_queue: Callable[..., JobQueue], clock: ManualClock, log: EventLog
) -> None:
    """The tenants asked for are recorded with the hand-out, so turns and slots move as they did."""
    queue = make_queue(clock, RetryPolicy(3, 0, 0), scheduler=WeightedBands(), log=log)
    for tenant, priority, type_, cost in JOBS[:30]:
        queue.submit(type_, "", priority, tenant=tenant, cost=cost)
    queue.poll_many("w", 1000, 5, tenants=["b"])
    queue.poll_many("w", 1000, 5)
    queue.poll_many("w", 1000, 5, tenants=["c", "d"])
    again = log.replay()
    assert again.next_up(20) == queue.next_up(20)
    assert [again.view(f"J{n}") for n in range(1, 31)] == [queue.view(f"J{n}") for n in range(1, 31)]
