"""After a failed attempt: when the job is retried, when it dies, and which error is recorded."""

from __future__ import annotations

from itertools import pairwise, product
from typing import TYPE_CHECKING

import pytest

from jobqueue import DeficitRoundRobin, EventLog, JobQueue, ManualClock, RetryBudget, RetryPolicy, WeightedBands
from tests.contract.observations import last_error_after, polled, use_policy

if TYPE_CHECKING:
    from collections.abc import Callable

pytestmark = pytest.mark.over_http

LONGEST_ERROR = 65_536


def test_a_failed_job_is_ready_at_the_end_of_its_backoff_and_not_before(
    queue: JobQueue, clock: ManualClock
) -> None:
    queue.submit("mail")
    queue.fail("J1", polled(queue).token)
    clock.advance_to(999)
    assert queue.poll("w", 1000) is None
    clock.advance_to(1000)
    assert polled(queue).attempt == 2


def test_the_backoff_doubles_after_expiries_that_are_noticed_late(queue: JobQueue, clock: ManualClock) -> None:
    """The second lease ends at 51,000, and the second backoff is 2000."""
    queue.submit("mail")
    polled(queue, lease_millis=1000)
    clock.advance_to(50_000)
    polled(queue, lease_millis=1000)
    clock.advance_to(90_000)
    assert queue.view("J1").next_run_at == 53_000


@pytest.mark.parametrize("endings", list(product(["failed", "expired"], repeat=3)))
def test_failures_and_expiries_both_count_toward_max_attempts(
    queue: JobQueue, clock: ManualClock, endings
) -> None:
    queue.submit("mail")
    for number, ending in enumerate(endings, start=1):
        lease = polled(queue, lease_millis=1000)
        assert lease.attempt == number
        if ending == "failed":
            queue.fail("J1", lease.token, "x")
        clock.advance(1000 + 4000)
    view = queue.view("J1")
    assert (view.status, view.attempts) == ("DEAD", 3)
    assert tuple(row.outcome for row in queue.history("J1")) == endings
    assert queue.poll("w", 1000) is None


@pytest.mark.not_over_http("it only repeats the same calls a thousand times")
@pytest.mark.long_over_stores
def test_the_backoff_stays_at_its_cap_over_many_attempts(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = make_queue(clock, RetryPolicy(10**6, 1, 60_000))
    queue.submit("mail")
    failed_at = []
    for _ in range(1100):
        queue.fail("J1", polled(queue).token)
        failed_at.append(clock.now())
        clock.advance_to(queue.view("J1").next_run_at)
    gaps = [later - earlier for earlier, later in pairwise(failed_at)]
    assert gaps[:4] == [1, 2, 4, 8]
    assert gaps[-1000:] == [60_000] * 1000
    assert queue.view("J1").attempts == 1100


def test_a_job_can_succeed_on_its_last_attempt(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail")
    for instant in (0, 1000, 3000):
        clock.advance_to(instant)
        lease = polled(queue)
        if lease.attempt < 3:
            queue.fail("J1", lease.token, f"attempt {lease.attempt}")
    queue.complete("J1", lease.token)
    view = queue.view("J1")
    assert (view.status, view.attempts, view.last_error) == ("SUCCEEDED", 3, "attempt 2")


class BrokenError(Exception):
    def __str__(self) -> str:
        raise RuntimeError("no text")


def test_the_error_text_defaults_to_failed(queue: JobQueue) -> None:
    queue.submit("mail")
    queue.fail("J1", polled(queue).token)
    assert queue.view("J1").last_error == "failed"


def test_an_error_of_the_maximum_length_is_not_truncated(queue: JobQueue) -> None:
    assert last_error_after(queue, "x" * LONGEST_ERROR) == "x" * LONGEST_ERROR


def test_an_exception_whose_str_raises_is_recorded_by_its_type(queue: JobQueue) -> None:
    assert last_error_after(queue, BrokenError()).startswith("BrokenError")


def test_with_one_attempt_an_expiry_makes_a_dead_letter(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    policy = RetryPolicy(1, 1000, 60_000)
    queue = make_queue(clock, policy)
    queue.submit("mail")
    polled(queue, lease_millis=1000)
    clock.advance_to(1000)
    assert queue.poll("w", 1000) is None
    view = queue.view("J1")
    assert (view.status, view.attempts, view.last_error) == ("DEAD", 1, "lease expired")
    assert queue.dead_letters() == [view]
    assert policy == RetryPolicy(1, 1000, 60_000)


@pytest.mark.not_over_http("a policy belongs to the queue, and no request changes it")
def test_a_job_at_a_lowered_max_attempts_dies_when_a_poll_reaches_it(
    queue: JobQueue, clock: ManualClock, log: EventLog
) -> None:
    """J1 has failed twice when max_attempts drops from 3 to 2. The poll hands out J2 in its place."""
    queue.submit("mail")
    for instant in (0, 1000):
        clock.advance_to(instant)
        queue.fail("J1", polled(queue).token, "no route")
    clock.advance_to(4000)
    queue.submit("mail")
    queue.submit("mail", priority=1)
    use_policy(queue, RetryPolicy(2, 1000, 60_000))
    assert queue.next_up(9) == ["J3", "J2"]
    assert queue.why_not("J1") == "it has had 2 of 2 attempts, and will die instead of being handed out"
    assert polled(queue).job_id == "J3"
    assert (queue.view("J1").status, queue.why_not("J2")) == ("PENDING", "it is next")
    assert polled(queue).job_id == "J2"
    dead = queue.view("J1")
    assert (dead.status, dead.dead_reason, dead.failed_at) == ("DEAD", "attempts_exhausted", 4000)
    assert (dead.attempts, dead.last_error, len(queue.history("J1"))) == (2, "no route", 2)
    (dead_lettered,) = [event for event in log.events if event.kind == "dead_lettered"]
    assert (dead_lettered.at, dead_lettered.worker_id, dict(dead_lettered.detail)) == (
        4000,
        None,
        {"reason": "attempts_exhausted"},
    )
    assert log.replay(4000).dead_letters() == queue.dead_letters()
    queue.retry_dead("J1")
    assert polled(queue).attempt == 1


FAIR_ORDER = ["J3", "J2", "J6", "J4", "J7", "J5"]


@pytest.mark.not_over_http("a policy belongs to the queue, and no request changes it")
@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({}, ["J2", "J4", "J5", "J3", "J6", "J7"]),
        ({"retry_budget": RetryBudget()}, ["J2", "J4", "J5", "J3", "J6", "J7"]),
        ({"scheduler": WeightedBands("HN")}, FAIR_ORDER),
        ({"scheduler": WeightedBands("HN", tenants=DeficitRoundRobin(10))}, FAIR_ORDER),
    ],
    ids=["strict", "budget", "bands", "credit"],
)
def test_a_job_at_a_lowered_max_attempts_dies_without_using_a_turn(
    make_queue: Callable[..., JobQueue], clock: ManualClock, options, expected
) -> None:
    """J1 dies when a poll reaches it. With bands, that poll's slot, turn and credit go to J4."""
    queue = make_queue(clock, RetryPolicy(3, 0, 0), **options)
    queue.submit("mail", priority=1, tenant="a", cost=7)
    for _ in range(2):
        queue.fail("J1", polled(queue).token)
    for tenant, priority in (("b", 1), ("a", 0), ("a", 1), ("b", 1), ("a", 0), ("a", 0)):
        queue.submit("mail", priority=priority, tenant=tenant, cost=7)
    use_policy(queue, RetryPolicy(2, 0, 0))
    assert queue.next_up(9) == expected
    assert [lease.job_id for lease in queue.poll_many("w", 1000, 9)] == expected
    assert queue.view("J1").dead_reason == "attempts_exhausted"
