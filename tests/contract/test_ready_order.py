"""Which ready job a poll hands out: highest priority first, then earliest run_at, then submission order."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from jobqueue import JobQueue, ManualClock, RetryPolicy
from tests.contract.observations import polled, polled_ids

if TYPE_CHECKING:
    from collections.abc import Callable

pytestmark = pytest.mark.over_http


def test_priority_beats_an_earlier_run_at(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail", priority=0, run_at_millis=-1_000_000)
    queue.submit("mail", priority=1, run_at_millis=50)
    clock.advance_to(50)
    assert polled_ids(queue) == ["J2", "J1"]


def test_a_delayed_job_of_high_priority_does_not_block_ready_jobs(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail", priority=9, run_at_millis=10)
    queue.submit("mail", priority=0)
    assert polled_ids(queue) == ["J2"]
    clock.advance_to(10)
    assert polled_ids(queue) == ["J1"]


def test_a_delayed_job_competes_by_priority_once_it_is_due(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail", priority=1, run_at_millis=10)
    queue.submit("mail", priority=0)
    queue.submit("mail", priority=2)
    clock.advance_to(10)
    assert polled_ids(queue) == ["J3", "J1", "J2"]


def test_a_run_at_in_the_past_is_kept_and_sorts_the_job_earlier(queue: JobQueue, clock: ManualClock) -> None:
    clock.advance_to(100)
    queue.submit("mail")
    queue.submit("mail", run_at_millis=0)
    queue.submit("mail", run_at_millis=-5)
    assert [queue.view(f"J{n}").next_run_at for n in (1, 2, 3)] == [100, 0, -5]
    assert polled_ids(queue) == ["J3", "J2", "J1"]


def test_a_job_delayed_for_hours_is_delivered_once_and_on_time(queue: JobQueue, clock: ManualClock) -> None:
    """The delay is ten leases long. A queue that leased the job early would deliver it again at each expiry."""
    queue.submit("mail", run_at_millis=36_000_000)
    deliveries = []
    for hour in range(13):
        clock.advance_to(hour * 3_600_000)
        leases = [queue.poll(worker, 3_600_000) for worker in ("a", "b", "c")]
        deliveries += [(clock.now(), lease.attempt) for lease in leases if lease]
        for lease in filter(None, leases):
            queue.complete(lease.job_id, lease.token)
    assert deliveries == [(36_000_000, 1)]


def test_a_retried_job_is_ordered_by_its_new_run_at(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail")
    queue.fail("J1", polled(queue).token)
    queue.submit("mail", run_at_millis=1001)
    queue.submit("mail", run_at_millis=999)
    clock.advance_to(2000)
    assert polled_ids(queue) == ["J3", "J1", "J2"]


def test_a_retried_job_keeps_its_place_in_submission_order(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail")
    queue.submit("mail", run_at_millis=1000)
    queue.fail("J1", polled(queue).token)
    clock.advance_to(1000)
    assert polled_ids(queue) == ["J1", "J2"]


def test_a_retried_job_keeps_its_priority(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail", priority=3)
    queue.fail("J1", polled(queue).token)
    queue.submit("mail", priority=2, run_at_millis=-9)
    clock.advance_to(1000)
    assert polled_ids(queue) == ["J1", "J2"]


def test_a_running_job_is_not_handed_out_again(queue: JobQueue) -> None:
    queue.submit("mail")
    polled(queue, "w")
    assert queue.poll("w", 1000) is None
    assert queue.poll("v", 1000) is None


def test_strict_priority_ignores_tenant_and_cost(queue: JobQueue) -> None:
    queue.submit("mail", tenant="z", cost=1_000_000)
    queue.submit("mail", tenant="a", cost=1)
    queue.submit("mail", tenant="z", cost=1)
    assert polled_ids(queue) == ["J1", "J2", "J3"]


@pytest.mark.parametrize("types", [["mail"], ("mail",), {"mail"}, frozenset({"mail", "fax"}), ["mail", "mail"]])
def test_a_poll_with_a_types_filter_ignores_other_types(queue, types) -> None:
    queue.submit("video", priority=9)
    queue.submit("mail")
    assert queue.poll("w", 1000, types=types).job_id == "J2"
    assert queue.poll("w", 1000, types=types) is None
    assert (queue.view("J1").status, queue.view("J1").attempts) == ("PENDING", 0)


def test_priority_order_holds_across_the_requested_types(queue: JobQueue) -> None:
    for type_, priority in (("a", 0), ("b", 2), ("c", 9), ("a", 3), ("b", 1)):
        queue.submit(type_, priority=priority)
    found = [queue.poll("w", 1000, types=["b", "a"]) for _ in range(5)]
    assert [lease and lease.job_id for lease in found] == ["J4", "J2", "J5", "J1", None]


def test_jobs_skipped_by_a_types_filter_keep_their_order(queue) -> None:
    for type_ in ("a", "b", "a", "b", "a"):
        queue.submit(type_)
    assert queue.poll("w", 1000, types=["b"]).job_id == "J2"
    assert polled_ids(queue) == ["J1", "J3", "J4", "J5"]


def test_a_types_filter_needs_an_exact_match(queue) -> None:
    queue.submit("mail")
    assert queue.poll("w", 1000, types=["mai", "mails", "MAIL", "mail "]) is None
    assert queue.poll("w", 1000, types=["mail"]).job_id == "J1"


def test_a_poll_with_a_types_filter_still_respects_run_at(queue, clock) -> None:
    queue.submit("mail", run_at_millis=500)
    assert queue.poll("w", 1000, types=["mail"]) is None
    clock.advance_to(500)
    lease = queue.poll("w", 1000, types=["mail"])
    queue.fail("J1", lease.token)
    clock.advance_to(1499)
    assert queue.poll("w", 1000, types=["mail"]) is None
    clock.advance_to(1500)
    assert queue.poll("w", 1000, types=["mail"]).attempt == 2


def test_without_backoff_a_failed_job_is_ready_at_once(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = make_queue(clock, RetryPolicy(3, 0, 0))
    queue.submit("mail")
    queue.submit("mail")
    queue.fail("J1", polled(queue).token)
    assert polled_ids(queue) == ["J1", "J2"]
