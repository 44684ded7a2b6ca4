"""`release` returns a leased job to the queue without using an attempt. `cancel` withdraws a pending job."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from jobqueue import (
    IllegalStateError,
    JobQueue,
    Limits,
    ManualClock,
    RetryPolicy,
    StaleTokenError,
    WeightedBands,
)
from tests.contract.observations import polled, polled_ids, submit_as

if TYPE_CHECKING:
    from collections.abc import Callable

pytestmark = pytest.mark.over_http


def test_a_release_restores_the_attempt_count_but_not_the_generation(queue, clock) -> None:
    queue.submit("mail", run_at_millis=-700)
    lease = polled(queue, "a")
    clock.advance_to(300)
    assert queue.release("J1", lease.token) is None
    view = queue.view("J1")
    assert (view.status, view.attempts, view.next_run_at, view.generation) == ("PENDING", 0, -700, 1)
    assert (view.worker_id, view.lease_until, view.last_error) == (None, None, None)
    row = queue.history("J1")[0]
    assert (row.attempt, row.generation, row.ended_at, row.outcome, row.error) == (1, 1, 300, "released", None)
    again = polled(queue)
    assert (again.attempt, again.generation, again.token) == (1, 2, "J1:2")


def test_a_released_job_keeps_its_place_in_line(queue: JobQueue) -> None:
    for _ in range(4):
        queue.submit("mail")
    queue.release("J1", polled(queue).token)
    assert polled_ids(queue) == ["J1", "J2", "J3", "J4"]


def test_a_released_retry_keeps_its_attempt_number_run_at_and_last_error(
    queue: JobQueue, clock: ManualClock
) -> None:
    queue.submit("mail")
    queue.fail("J1", polled(queue).token, "boom")
    clock.advance_to(1500)
    queue.release("J1", polled(queue).token)
    view = queue.view("J1")
    assert (view.attempts, view.next_run_at, view.last_error) == (1, 1000, "boom")
    queue.fail("J1", polled(queue).token, "again")
    assert queue.view("J1").next_run_at == 3500


def test_releases_never_use_up_attempts(one_try: JobQueue) -> None:
    one_try.submit("mail")
    for _ in range(20):
        one_try.release("J1", polled(one_try).token)
    lease = polled(one_try)
    assert (lease.attempt, lease.generation) == (1, 21)
    one_try.complete("J1", lease.token)
    assert [row.outcome for row in one_try.history("J1")] == ["released"] * 20 + ["succeeded"]


def test_a_released_token_is_refused(queue: JobQueue) -> None:
    queue.submit("mail")
    token = polled(queue).token
    queue.release("J1", token)
    with pytest.raises(StaleTokenError) as refusal:
        queue.complete("J1", token)
    assert refusal.value.reason == "wrong_state"
    polled(queue)
    with pytest.raises(StaleTokenError) as refusal:
        queue.release("J1", token)
    assert refusal.value.reason == "stale_generation"


def test_an_expired_lease_cannot_be_released(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail")
    token = polled(queue, lease_millis=1000).token
    clock.advance_to(1000)
    with pytest.raises(StaleTokenError) as refusal:
        queue.release("J1", token)
    assert refusal.value.reason == "lease_expired"
    assert (queue.view("J1").attempts, queue.view("J1").next_run_at) == (1, 2000)


def test_a_released_job_still_uses_up_a_slot_of_the_cycle(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """Three hand-outs of J1 use all three H slots, so the next poll serves band N."""
    queue = make_queue(clock, RetryPolicy(3, 1000, 60_000), scheduler=WeightedBands())
    for priority in (1, 1, 1, 0):
        queue.submit("mail", priority=priority)
    for _ in range(3):
        queue.release("J1", polled(queue).token)
    assert polled(queue).job_id == "J4"


def test_a_tenant_uses_up_its_turn_even_if_the_job_is_released(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = make_queue(clock, RetryPolicy(3, 1000, 60_000), scheduler=WeightedBands())
    queue.submit("mail", tenant="A")
    queue.submit("mail", tenant="B")
    queue.release("J1", polled(queue).token)
    assert polled_ids(queue) == ["J2", "J1"]


def test_a_release_does_not_restart_aging(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    bands = WeightedBands(aging_millis=60_000)
    queue = make_queue(clock, RetryPolicy(3, 1000, 60_000), scheduler=bands)
    queue.submit("mail", priority=-1)
    token = polled(queue, lease_millis=60_000).token
    clock.advance_to(59_999)
    queue.release("J1", token)
    queue.submit("mail", priority=-1, run_at_millis=-1)
    clock.advance_to(60_000)
    assert queue.why_not("J1") == "it is next"


def test_a_full_queue_still_accepts_a_release(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    queue = make_queue(clock, RetryPolicy(3, 1000, 60_000), limits=Limits(max_queued=1))
    queue.submit("mail")
    token = polled(queue).token
    queue.submit("mail")
    queue.release("J1", token)
    assert queue.stats().by_status["PENDING"] == 2


@pytest.mark.not_over_http("over HTTP an exact repeat of a completion succeeds")
def test_a_duplicate_report_makes_no_extra_room_under_the_running_limit(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = make_queue(clock, RetryPolicy(3, 0, 0), limits=Limits(max_running_per_tenant=1))
    queue.submit("mail")
    token = polled(queue).token
    queue.complete("J1", token)
    for call in (queue.complete, queue.fail, queue.release):
        with pytest.raises(StaleTokenError):
            call("J1", token)
    assert queue.sweep() == 0
    for _ in range(5):
        queue.submit("mail")
    leases = queue.poll_many("w", 1000, 5)
    assert [lease.job_id for lease in leases] == ["J2"]
    queue.release("J2", leases[0].token)
    with pytest.raises(StaleTokenError):
        queue.release("J2", leases[0].token)
    assert [lease.job_id for lease in queue.poll_many("w", 1000, 5)] == ["J2"]


def test_a_delayed_job_can_be_cancelled_before_and_when_it_is_due(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail", run_at_millis=1000)
    queue.submit("mail", run_at_millis=1000)
    queue.cancel("J1")
    clock.advance_to(1000)
    queue.cancel("J2")
    assert queue.poll("w", 1000) is None


def test_a_job_that_waits_for_its_retry_can_be_cancelled(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail")
    queue.fail("J1", polled(queue).token, "x")
    queue.cancel("J1")
    clock.advance_to(100_000)
    assert queue.poll("w", 1000) is None
    view = queue.view("J1")
    assert (view.status, view.attempts, view.last_error) == ("CANCELLED", 1, "x")
    assert [row.outcome for row in queue.history("J1")] == ["failed"]


def test_a_redriven_job_can_be_cancelled(one_try: JobQueue) -> None:
    submit_as(one_try, "DEAD")
    one_try.retry_dead("J1")
    one_try.cancel("J1")
    assert (one_try.view("J1").status, one_try.poll("w", 1000)) == ("CANCELLED", None)


def test_a_job_can_be_cancelled_the_instant_its_lease_expires(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail")
    polled(queue, lease_millis=1000)
    clock.advance_to(999)
    with pytest.raises(IllegalStateError):
        queue.cancel("J1")
    clock.advance_to(1000)
    queue.cancel("J1")
    assert (queue.view("J1").status, queue.view("J1").last_error) == ("CANCELLED", "lease expired")


def test_a_job_cannot_be_cancelled_once_its_last_lease_expires(one_try: JobQueue, clock: ManualClock) -> None:
    one_try.submit("mail")
    polled(one_try, lease_millis=1000)
    clock.advance_to(1000)
    with pytest.raises(IllegalStateError, match="DEAD"):
        one_try.cancel("J1")
