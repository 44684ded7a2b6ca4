"""Previews: `next_up` predicts the next polls, and `why_not` explains why a job isn't handed out."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from jobqueue import (
    DeficitRoundRobin,
    DispatchLimit,
    EventLog,
    JobQueue,
    Limits,
    ManualClock,
    RetryBudget,
    RetryPolicy,
    UnknownJobError,
    WeightedBands,
)
from tests.contract.observations import (
    bands_served,
    everything,
    fill_bands,
    fill_tenants,
    polled,
    polled_ids,
    queue_with_bands,
    submit_as,
)

if TYPE_CHECKING:
    from collections.abc import Callable

OPTIONS: dict[str, Any] = {
    "strict": {},
    "bands": {"scheduler": WeightedBands()},
    "cost": {"scheduler": WeightedBands(tenants=DeficitRoundRobin(quantum=3))},
    "aging": {"scheduler": WeightedBands(aging_millis=500)},
    "tenant limit": {"scheduler": WeightedBands(), "limits": Limits(max_running_per_tenant=4)},
    "band limit": {"scheduler": WeightedBands(), "limits": Limits(max_running_per_band={"H": 3, "L": 1})},
    "strict with limit": {"limits": Limits(max_running_per_tenant=3)},
    "budget": {"scheduler": WeightedBands(), "retry_budget": RetryBudget(20, 2)},
    "dispatch limit": {"scheduler": WeightedBands(), "dispatch_limit": DispatchLimit(6)},
    "everything": {
        "scheduler": WeightedBands(tenants=DeficitRoundRobin(quantum=3), aging_millis=500),
        "limits": Limits(max_running_per_tenant=5, max_running_per_band={"H": 6}),
        "retry_budget": RetryBudget(50, 2),
        "dispatch_limit": DispatchLimit(9),
    },
}


def add_mixed_workload(queue: JobQueue, clock: ManualClock) -> None:
    """Submit 30 jobs of mixed bands, tenants, types, costs and ages. Start some, and fail some of those."""
    for number in range(30):
        clock.advance_to(number * 40)
        queue.submit(
            "fax" if number % 4 else "mail",
            priority=number % 5 - 2,
            tenant="abc"[number % 3],
            cost=number % 7 + 1,
        )
    leases = queue.poll_many("w", 100_000, 9)
    for number, lease in enumerate(leases):
        (queue.complete, queue.fail, queue.release, lambda *_: None)[number % 4](lease.job_id, lease.token)
    clock.advance_to(2000)


@pytest.fixture(params=OPTIONS.values(), ids=OPTIONS.keys())  # type: ignore[call-overload, untyped-decorator]
def busy(request, make_queue, clock):
    """Return a queue with a mixed workload, once for each entry of OPTIONS."""
    queue = make_queue(clock, RetryPolicy(9, 0, 0), **request.param)
    add_mixed_workload(queue, clock)
    return queue


def test_next_up_predicts_what_the_next_polls_hand_out(busy: JobQueue) -> None:
    for polls in (1, 3, 20):
        predicted = busy.next_up(polls)
        assert [lease.job_id for lease in busy.poll_many("w", 100_000, polls)] == predicted
        assert predicted or not busy.next_up(1)


def test_next_up_counts_each_job_against_the_limits(busy: JobQueue) -> None:
    predicted = busy.next_up(1000)
    assert 0 < len(predicted) < 30
    assert [lease.job_id for lease in busy.poll_many("w", 100_000, 1000)] == predicted
    assert busy.next_up(1000) == []


def test_a_preview_changes_nothing(
    busy: JobQueue, request: pytest.FixtureRequest, make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """Afterwards, the queue hands out jobs in the same order as a twin that was never previewed."""
    option = request.node.callspec.params["busy"]
    before = everything(busy, submitted=30)
    for n in (1, 7, 0, 1000):
        busy.next_up(n)
        busy.why_not("J30")
    assert everything(busy, submitted=30) == before
    twin_clock = type(clock)()
    twin = make_queue(twin_clock, RetryPolicy(9, 0, 0), **option)
    add_mixed_workload(twin, twin_clock)
    assert polled_ids(busy) == polled_ids(twin)


def test_next_up_emits_no_event(queue: JobQueue, log: EventLog) -> None:
    queue.submit("mail")
    assert queue.next_up(3) == ["J1"]
    assert [event.kind for event in log.events] == ["submitted"]


def test_next_up_leaves_out_delayed_paused_and_held_jobs(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """J1 is delayed and J2 is paused. J3 and J4 are retries, and the budget has room for only one."""
    queue = make_queue(clock, RetryPolicy(5, 0, 0), retry_budget=RetryBudget())
    queue.submit("mail", run_at_millis=1)
    queue.submit("fax")
    queue.submit("sms")
    queue.submit("sms")
    queue.pause("fax")
    for lease in queue.poll_many("w", 1000, 2):
        queue.fail(lease.job_id, lease.token)
    assert queue.next_up(9) == ["J3"]
    clock.advance_to(1)
    assert queue.next_up(9) == ["J1", "J3"] or queue.next_up(9) == ["J3", "J1"]


def test_next_up_first_expires_overdue_leases(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail")
    polled(queue, lease_millis=1000)
    queue.submit("mail", run_at_millis=2500)
    clock.advance_to(2500)
    assert queue.next_up(9) == ["J1", "J2"]


def test_next_up_does_not_advance_the_cycle(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    queue = queue_with_bands(make_queue, clock)
    fill_bands(queue, H=9, N=9, L=9)
    assert len(queue.next_up(13)) == 13
    assert bands_served(queue, 12) == "HHHNNLHHHNNL"


@pytest.mark.parametrize(
    ("n", "error"), [(-1, ValueError), (True, TypeError), (None, TypeError), ("3", TypeError)]
)
def test_next_up_accepts_zero_and_refuses_an_invalid_count(queue: JobQueue, n, error) -> None:
    assert queue.next_up(0) == []
    with pytest.raises(error):
        queue.next_up(n)


@pytest.mark.parametrize(
    ("status", "parts"),
    [
        ("RUNNING", ["it is RUNNING: ", " w ", "1000000"]),
        ("SUCCEEDED", ["it is SUCCEEDED: "]),
        ("DEAD", ["it is DEAD: ", "attempts_exhausted"]),
        ("CANCELLED", ["it is CANCELLED: "]),
    ],
)
def test_why_not_gives_the_state_of_a_job_that_is_not_pending(one_try: JobQueue, status: str, parts) -> None:
    submit_as(one_try, status)
    answer = one_try.why_not("J1")
    assert answer.startswith(parts[0])
    assert [part for part in parts if part not in answer] == []


def test_why_not_says_that_a_job_is_next_or_how_many_are_ahead(queue: JobQueue) -> None:
    queue.submit("mail")
    queue.submit("mail")
    assert queue.why_not("J1") == "it is next"
    assert queue.why_not("J2") != "it is next"
    assert "1 job" in queue.why_not("J2")


def test_why_not_does_not_count_a_redriven_job_at_its_old_place(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail")
    queue.submit("mail", deadline_millis=1000)
    queue.submit("mail")
    assert "2 jobs" in queue.why_not("J3")

    clock.advance_to(1000)
    queue.redrive("J2", actor="ann", note="", deadline_millis=9000)
    assert "1 job" in queue.why_not("J3")


def test_why_not_gives_the_time_until_a_delayed_job_is_due(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail", run_at_millis=5000)
    clock.advance_to(2000)
    assert queue.why_not("J1") == "due in 3000 ms"
    clock.advance_to(4999)
    assert queue.why_not("J1") == "due in 1 ms"
    clock.advance_to(5000)
    assert queue.why_not("J1") == "it is next"


def test_why_not_names_a_tenant_at_its_running_limit(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_bands(make_queue, clock, limits=Limits(max_running_per_tenant=5))
    fill_tenants(queue, acme=6)
    assert len(queue.poll_many("w", 1000, 9)) == 5
    assert queue.why_not("J6") == "tenant acme is at its limit, 5 of 5 running"


def test_why_not_counts_the_slots_until_a_band_is_served(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """The cycle is HHHNNL, and J19 is the first job of band L."""
    queue = queue_with_bands(make_queue, clock)
    fill_bands(queue, H=9, N=9, L=9)
    polled(queue)
    assert queue.why_not("J19") == "band L: 4 slots away"
    queue.poll_many("w", 1000, 3)
    assert queue.why_not("J19") == "band L: 1 slot away"
    polled(queue)
    assert queue.why_not("J19") == "it is next"


def test_why_not_does_not_count_the_slots_of_empty_bands(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_bands(make_queue, clock)
    fill_bands(queue, N=9, L=9)
    assert queue.why_not("J10") == "band L: 2 slots away"


def test_why_not_names_a_band_without_a_slot(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    queue = queue_with_bands(make_queue, clock, WeightedBands("HN"))
    fill_bands(queue, H=3, L=1)
    assert queue.why_not("J4") == "band L has no slot, and others have work"


def test_why_not_names_a_paused_type(queue: JobQueue) -> None:
    queue.submit("mail")
    queue.pause("mail")
    assert queue.why_not("J1") == "type mail is paused"


def test_why_not_names_the_retry_budget_that_holds_a_job(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = make_queue(clock, RetryPolicy(5, 0, 0), retry_budget=RetryBudget())
    for _ in range(2):
        queue.submit("mail")
    for lease in queue.poll_many("w", 1000, 2):
        queue.fail(lease.job_id, lease.token)
    polled(queue)
    assert "budget" in queue.why_not("J2")
    assert "mail" in queue.why_not("J2")


def test_why_not_names_a_band_at_its_running_limit(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_bands(make_queue, clock, limits=Limits(max_running_per_band={"L": 1}))
    fill_bands(queue, L=2)
    polled(queue)
    assert queue.why_not("J2") == "band L is at its limit, 1 of 1 running"


def test_why_not_names_other_tenants_turns_and_jobs_ahead(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_bands(make_queue, clock)
    fill_tenants(queue, a=2, b=2)
    assert "turn" in queue.why_not("J3")
    assert "1 job of tenant b" in queue.why_not("J4")


def test_why_not_always_returns_one_short_line(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    queue = queue_with_bands(
        make_queue, clock, WeightedBands("NH", aging_millis=1000), limits=Limits(max_running_per_tenant=2)
    )
    for number in range(12):
        queue.submit("mail", priority=number % 3 - 1, tenant="ab"[number % 2], run_at_millis=number * 200)
    clock.advance_to(1700)
    queue.poll_many("w", 5000, 3)
    answers = [queue.why_not(f"J{number}") for number in range(1, 13)]
    assert [answer for answer in answers if not answer.strip() or "\n" in answer or len(answer) > 200] == []


def test_why_not_refuses_an_unknown_job(queue: JobQueue) -> None:
    with pytest.raises(UnknownJobError):
        queue.why_not("J1")


def test_waiting_until_lists_the_future_run_at_times_earliest_first(busy: JobQueue) -> None:
    now = busy.stats().at
    busy.submit("late", run_at_millis=now + 777)
    pending = busy.list_jobs(status="PENDING", limit=1000)
    expected = sorted(view.next_run_at for view in pending if view.next_run_at > now)
    assert now + 777 in expected
    assert busy.waiting_until(1000) == expected
    assert busy.waiting_until(1) == expected[:1]


def test_waiting_until_leaves_out_a_job_that_is_ready_at_this_instant(queue, clock):
    queue.submit("mail", run_at_millis=100, deadline_millis=500)
    clock.advance_to(99)
    assert queue.waiting_until(5) == [100]
    clock.advance_to(100)
    assert queue.waiting_until(5) == []
