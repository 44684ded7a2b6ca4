"""Round robin between the tenants of a band, and polls with a `tenants` filter."""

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
from tests.contract.observations import fill_tenants, polled_ids, queue_with_bands, tenants_served

if TYPE_CHECKING:
    from collections.abc import Callable


def test_tenants_take_turns_in_code_point_order(make_queue, clock) -> None:
    names = ["b", "a", "B", "\u00e4", "a b", "Z", "\U0001f600", "aa", "\uffff"]
    queue = queue_with_bands(make_queue, clock)
    for name in names:
        queue.submit("mail", tenant=name)
    served = [queue.poll("w", 1000).tenant for _ in names]  # type: ignore[union-attr]
    assert served == ["B", "Z", "a", "a b", "aa", "b", "\u00e4", "\uffff", "\U0001f600"]


def test_a_new_tenant_joins_the_rotation_in_name_order(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_bands(make_queue, clock)
    fill_tenants(queue, A=4, B=4, C=4, D=4, E=4)
    assert tenants_served(queue, 8) == "A B C D E A B C"
    fill_tenants(queue, F=1)
    assert tenants_served(queue, 6) == "D E F A B C"


def test_each_band_has_its_own_tenant_rotation(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    """With one shared rotation, band N would start with B."""
    queue = queue_with_bands(make_queue, clock, WeightedBands("HN"))
    for priority in (1, 0):
        for tenant in "ABC":
            for _ in range(2):
                queue.submit("mail", priority=priority, tenant=tenant)
    assert tenants_served(queue, 12) == "A A B B C C A A B B C C"


def test_the_rotation_continues_after_a_tenant_that_ran_out_of_jobs(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_bands(make_queue, clock)
    fill_tenants(queue, A=3, B=1, C=2)
    assert tenants_served(queue, 6) == "A B C A C A"


def test_jobs_of_one_tenant_are_ordered_by_priority_then_run_at(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_bands(make_queue, clock)
    for tenant, priority, run_at in (("A", 1, 0), ("A", 7, 0), ("B", 1, 0), ("B", 1, -5)):
        queue.submit("mail", tenant=tenant, priority=priority, run_at_millis=run_at)
    assert polled_ids(queue) == ["J2", "J4", "J1", "J3"]


def test_more_job_types_give_a_tenant_no_extra_turns(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_bands(make_queue, clock)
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
    queue = queue_with_bands(make_queue, clock, StrictPriority())
    for tenant in tenants:
        fill_tenants(queue, **{tenant: 3})
    assert tenants_served(queue, 6) == " ".join([tenants[0]] * 3 + [tenants[1]] * 3)


def test_a_retry_waits_for_the_next_turn_of_its_tenant(make_queue, clock) -> None:
    queue = queue_with_bands(make_queue, clock)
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


def queue_with_jobs(make_queue: Callable[..., JobQueue], clock: ManualClock, name: str, tenants):
    scheduler, limits = SCHEDULERS[name]
    queue = make_queue(clock, RetryPolicy(3, 0, 0), scheduler=scheduler, limits=limits)
    for number, (tenant, priority, type_, cost) in enumerate(JOBS):
        if tenant in tenants:
            queue.submit(type_, str(number), priority, tenant=tenant, cost=cost)
    return queue


@pytest.mark.parametrize("name", SCHEDULERS)
@pytest.mark.parametrize("types", [None, {"mail"}])
def test_a_poll_with_a_tenants_filter_acts_as_if_other_tenants_had_no_jobs(
    make_queue: Callable[..., JobQueue], clock: ManualClock, name: str, types
) -> None:
    alone = queue_with_jobs(make_queue, clock, name, "bd")
    shared = queue_with_jobs(make_queue, clock, name, "abcd")
    expected = [lease.payload for lease in alone.poll_many("w", 1000, 99, types=types)]
    filtered = [lease.payload for lease in shared.poll_many("w", 1000, 99, types=types, tenants=["d", "b"])]
    assert len(expected) >= 6
    assert filtered == expected


@pytest.mark.parametrize("name", SCHEDULERS)
def test_polls_with_mixed_tenants_filters_hand_out_every_job_once(
    make_queue: Callable[..., JobQueue], clock: ManualClock, name: str
) -> None:
    queue = queue_with_jobs(make_queue, clock, name, "abcd")
    seen = []
    for step in range(200):
        lease = queue.poll("w", 1000, tenants=[["a"], ["b", "c"], None, ["nobody"]][step % 4])
        if lease is not None:
            seen.append(lease.payload)
            queue.complete(lease.job_id, lease.token)
    assert sorted(map(int, seen)) == list(range(60))


def test_a_poll_with_a_tenants_filter_respects_a_pause(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_jobs(make_queue, clock, "strict", "ab")
    queue.pause("mail")
    assert {lease.type for lease in queue.poll_many("w", 1000, 99, tenants=["a"])} == {"pdf"}


@pytest.mark.parametrize(
    ("tenants", "error"), [([], ValueError), ("acme", TypeError), ([""], ValueError), ([7], TypeError)]
)
def test_tenants_must_be_a_collection_of_names(queue: JobQueue, tenants, error) -> None:
    """An empty filter could never match, and a bare string would be read letter by letter."""
    queue.submit("mail")
    with pytest.raises(error, match="tenants"):
        queue.poll("w", 1000, tenants=tenants)
    assert queue.view("J1").status == "PENDING"


def test_polls_with_a_tenants_filter_can_be_replayed(
    make_queue: Callable[..., JobQueue], clock: ManualClock, log: EventLog
) -> None:
    """The log records the filter with each hand-out, so the replay advances the same turns and slots."""
    queue = make_queue(clock, RetryPolicy(3, 0, 0), scheduler=WeightedBands(), log=log)
    for tenant, priority, type_, cost in JOBS[:30]:
        queue.submit(type_, "", priority, tenant=tenant, cost=cost)
    queue.poll_many("w", 1000, 5, tenants=["b"])
    queue.poll_many("w", 1000, 5)
    queue.poll_many("w", 1000, 5, tenants=["c", "d"])
    replayed = log.replay()
    assert replayed.next_up(20) == queue.next_up(20)
    assert [replayed.view(f"J{n}") for n in range(1, 31)] == [queue.view(f"J{n}") for n in range(1, 31)]
