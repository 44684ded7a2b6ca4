"""`EventLog.replay` rebuilds a queue from its events alone, including the order of its next hand-outs."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from jobqueue import (
    DeficitRoundRobin,
    DispatchLimit,
    EventLog,
    Jitter,
    JobQueue,
    Limits,
    ManualClock,
    RetryBudget,
    RetryPolicy,
    WeightedBands,
)
from tests.cases import one_in
from tests.contract.observations import everything, outcome, polled

if TYPE_CHECKING:
    from collections.abc import Callable


def run_workload(queue: JobQueue, clock: ManualClock) -> None:
    """Take jobs through every state and several refusals. The clock ends at 20,000."""
    for priority in (0, 1, 2, 3):
        queue.submit("mail", f"letter {priority}", priority, tenant="acme", cost=priority + 1)
    queue.complete("J4", polled(queue, "a", 1000).token)
    queue.fail("J3", polled(queue, "a", 1000).token, ValueError("x"))
    queue.renew("J2", polled(queue, "b", 1000).token, 2000)
    queue.cancel("J1")
    outcome(queue.cancel, "J4")
    clock.advance_to(2500)
    outcome(queue.complete, "J2", "J2:1")
    outcome(queue.retry_dead, "J3")
    queue.poll("c", 1000)
    clock.advance_to(10_000)
    outcome(queue.retry_dead, "J2")
    queue.poll("d", 30_000)
    queue.poll("d", 5000)
    clock.advance_to(20_000)
    queue.submit("fax", run_at_millis=50_000)
    queue.submit("fax", run_at_millis=0)


@pytest.mark.parametrize("keep_finished", [None, 0, 1])
@pytest.mark.parametrize("max_attempts", [1, 2, 3])
def test_a_log_rebuilds_the_whole_state(
    make_queue: Callable[..., JobQueue],
    clock: ManualClock,
    log: EventLog,
    max_attempts,
    keep_finished,
) -> None:
    queue = make_queue(clock, RetryPolicy(max_attempts, 1000, 60_000), keep_finished=keep_finished, log=log)
    run_workload(queue, clock)
    copy = log.replay(20_000)
    assert everything(copy, submitted=6) == everything(queue, submitted=6)
    assert copy.submit("mail", priority=9) == queue.submit("mail", priority=9)
    assert copy.poll("w", 1000) == queue.poll("w", 1000)


def test_a_replay_defaults_to_the_time_of_the_last_event(
    queue: JobQueue, clock: ManualClock, log: EventLog
) -> None:
    queue.submit("mail")
    polled(queue, lease_millis=1000)
    clock.advance_to(700)
    queue.submit("mail")
    clock.advance_to(5000)
    copy = log.replay()
    assert (copy.view("J1").status, copy.view("J1").lease_until) == ("RUNNING", 1000)
    assert copy.view(copy.submit("mail")).submitted_at == 700


def test_a_replay_to_a_later_time_expires_overdue_leases(
    queue: JobQueue, clock: ManualClock, log: EventLog
) -> None:
    queue.submit("mail")
    polled(queue, lease_millis=1000)
    copy = log.replay(5000)
    assert (copy.view("J1").status, copy.view("J1").next_run_at) == ("PENDING", 2000)
    clock.advance_to(5000)
    assert everything(copy, submitted=1) == everything(queue, submitted=1)


def test_a_replay_is_independent_of_its_queue(queue: JobQueue, log: EventLog) -> None:
    queue.submit("mail")
    copy = log.replay()
    copy.cancel("J1")
    assert (copy.view("J1").status, queue.view("J1").status) == ("CANCELLED", "PENDING")
    assert [event.kind for event in log.events] == ["submitted"]


def test_a_replay_of_an_empty_log_is_an_empty_queue(queue: JobQueue, log: EventLog) -> None:
    copy = log.replay()
    assert (copy.dead_letters(), copy.poll("w", 1000)) == ([], None)
    assert copy.submit("mail") == queue.submit("mail") == "J1"


def test_a_replayed_lease_can_be_completed_with_its_token(queue: JobQueue, log: EventLog) -> None:
    queue.submit("mail", "hello")
    token = polled(queue, "a").token
    copy = log.replay()
    copy.complete("J1", token)
    assert copy.view("J1").status == "SUCCEEDED"


def test_a_replay_keeps_the_retry_policy(
    make_queue: Callable[..., JobQueue], clock: ManualClock, log: EventLog
) -> None:
    queue = make_queue(clock, RetryPolicy(2, 70, 100), log=log)
    queue.submit("mail")
    queue.fail("J1", polled(queue).token)
    copy = log.replay(70)
    copy.fail("J1", polled(copy).token)
    assert (copy.view("J1").status, copy.view("J1").failed_at) == ("DEAD", 70)


OPTIONS: dict[str, dict[str, Any]] = {
    "bands": {"scheduler": WeightedBands()},
    "cost": {"scheduler": WeightedBands(tenants=DeficitRoundRobin(quantum=7))},
    "aging": {"scheduler": WeightedBands("HHNL", aging_millis=700)},
    "limits": {"limits": Limits(max_queued=25, max_running_per_tenant=3, max_running_per_band={"H": 4})},
    "budget": {"retry_budget": RetryBudget(20, 1)},
    "dispatch": {"dispatch_limit": DispatchLimit(6)},
    "jitter": {"jitter": Jitter.decorrelated(seed=3)},
    "max run": {"max_run_millis": 1500},
    "retention": {"keep_finished": 2, "key_life_millis": 900},
}

OPTIONS["everything"] = {name: value for options in OPTIONS.values() for name, value in options.items()}


def run_large_workload(queue: JobQueue, clock: ManualClock) -> None:
    """Take 30 jobs through a mix of operations. Delays and deadlines also change jobs between the calls."""
    for number in range(30):
        clock.advance_to(number * 130)
        arguments = {"priority": number % 3 - 1, "tenant": "abc"[number % 3], "cost": number % 9 + 1}
        arguments |= {"run_at_millis": number * 130 + number % 4 * 200}
        arguments |= {"deadline_millis": number * 130 + 2000} if number % 5 == 0 else {}
        outcome(queue.submit_once, f"key {number}", "fax" if number % 4 else "mail", **arguments)
        leases = outcome(queue.poll_many, "w", 1000, 2, types=["fax"] if number % 3 else None)
        for lease in leases[: number % 3]:
            reports = [
                lambda lease: queue.complete(lease.job_id, lease.token, "done"),
                lambda lease: queue.fail(lease.job_id, lease.token, "x", permanent=lease.generation > 1),
                lambda lease: queue.release(lease.job_id, lease.token),
                lambda lease: queue.renew(lease.job_id, lease.token, 2000, "half"),
            ]
            reports[number % 4](lease)  # type: ignore[no-untyped-call]
        if number % 7 == 6:
            queue.redrive_many(
                [view.id for view in queue.dead_letters()], actor="ann", note="", spread_millis=50
            )
            (queue.pause if number % 2 else queue.resume)("mail")


@pytest.mark.parametrize("options", OPTIONS.values(), ids=OPTIONS.keys())
@pytest.mark.parametrize("tail", one_in(2, [0, 1, 800, 100_000]))
def test_a_replay_has_the_same_state_and_poll_order_with_each_option(
    make_queue: Callable[..., JobQueue], clock: ManualClock, log: EventLog, options, tail
) -> None:
    queue = make_queue(clock, RetryPolicy(4, 200, 1000), log=log, **options)
    run_large_workload(queue, clock)
    now = clock.now() + tail
    copy = log.replay(now)
    clock.advance_to(now)
    assert everything(copy, submitted=30) == everything(queue, submitted=30)
    assert (copy.stats(), copy.paused(), copy.next_up(30)) == (queue.stats(), queue.paused(), queue.next_up(30))
    for other in (copy, queue):
        other.resume("mail")
    for number in range(15):
        leases = [other.poll_many("w", 1000, 2) for other in (copy, queue)]
        assert leases[0] == leases[1]
        for lease in leases[0][: number % 2 + 1]:
            assert outcome(copy.fail, lease.job_id, lease.token) == outcome(
                queue.fail, lease.job_id, lease.token
            )
    assert everything(copy, submitted=30) == everything(queue, submitted=30)


@pytest.mark.parametrize("options", OPTIONS.values(), ids=OPTIONS.keys())
@pytest.mark.long_over_stores
def test_a_replay_to_an_earlier_time_restores_the_state_of_that_time(
    make_queue: Callable[..., JobQueue], clock: ManualClock, log: EventLog, options
) -> None:
    queue = make_queue(clock, RetryPolicy(4, 200, 1000), log=log, **options)
    twin_clock = type(clock)()
    twin = make_queue(twin_clock, RetryPolicy(4, 200, 1000), **options)
    run_large_workload(twin, twin_clock)
    run_large_workload(queue, clock)
    past = twin_clock.now()
    for _ in range(3):
        clock.advance(500)
        for lease in queue.poll_many("w", 1000, 3):
            queue.complete(lease.job_id, lease.token)
    copy = log.replay(past)
    assert everything(copy, submitted=30) == everything(twin, submitted=30)
    assert copy.next_up(30) == twin.next_up(30)
