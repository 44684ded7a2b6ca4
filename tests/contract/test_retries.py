"""What a failed attempt leads to: another one later, or the end."""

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
    """A retry is due at failure time + backoff exactly."""
    queue.submit("mail")
    queue.fail("J1", polled(queue).token)
    clock.advance_to(999)
    assert queue.poll("w", 1000) is None
    clock.advance_to(1000)
    assert polled(queue).attempt == 2


def test_the_second_backoff_is_the_second_also_when_expiries_are_noticed_late(
    queue: JobQueue, clock: ManualClock
) -> None:
    """The backoff goes by the number of the attempt, whatever ended it."""
    queue.submit("mail")
    polled(queue, lease_millis=1000)
    clock.advance_to(50_000)
    polled(queue, lease_millis=1000)
    clock.advance_to(90_000)
    assert queue.view("J1").next_run_at == 53_000


@pytest.mark.parametrize("endings", list(product(["failed", "expired"], repeat=3)))
def test_any_mix_of_three_failures_ends_a_job_with_three_attempts(
    queue: JobQueue, clock: ManualClock, endings
) -> None:
    """Every kind of failure counts against the limit, in whatever order they come."""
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


@pytest.mark.not_over_http("the same a thousand times")
@pytest.mark.long_over_stores
def test_the_backoff_stays_at_its_cap_over_many_attempts(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """After a thousand failures the gap is still exactly the cap, and nothing overflows."""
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


def test_a_success_on_the_last_attempt_is_a_success(queue: JobQueue, clock: ManualClock) -> None:
    """The limit counts hand-outs; it does not spoil the last one."""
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
    """An exception that cannot even say what it is."""

    def __str__(self) -> str:
        raise RuntimeError("no text")


def test_a_failure_without_error_text_counts(queue: JobQueue) -> None:
    """The error may be left out."""
    queue.submit("mail")
    queue.fail("J1", polled(queue).token)
    assert queue.view("J1").last_error == "failed"


def test_an_error_of_the_largest_length_is_kept_whole(queue: JobQueue) -> None:
    """65,536 characters fit."""
    assert last_error_after(queue, "x" * LONGEST_ERROR) == "x" * LONGEST_ERROR


def test_an_exception_that_cannot_be_read_is_reported_by_its_type(queue: JobQueue) -> None:
    """Reporting a failure never fails, not even when the exception's own text does."""
    assert last_error_after(queue, BrokenError()).startswith("BrokenError")


def test_an_expired_only_attempt_makes_a_dead_letter(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """The limit of attempts is a setting, not a counter that rescues change."""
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
def test_a_job_with_no_attempt_left_dies_where_it_would_be_handed_out(
    queue: JobQueue, clock: ManualClock, log: EventLog
) -> None:
    """The maximum was lowered while it waited: there is no attempt 3 of 2, and the poll goes on to the next."""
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
    (details,) = [event for event in log.events if event.kind == "dead_lettered"]
    assert (details.at, details.worker_id, dict(details.detail)) == (
        4000,
        None,
        {"reason": "attempts_exhausted"},
    )
    assert log.replay(4000).dead_letters() == queue.dead_letters()
    queue.retry_dead("J1")
    assert polled(queue).attempt == 1


IN_TURNS = ["J3", "J2", "J6", "J4", "J7", "J5"]


@pytest.mark.not_over_http("a policy belongs to the queue, and no request changes it")
@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({}, ["J2", "J4", "J5", "J3", "J6", "J7"]),
        ({"retry_budget": RetryBudget()}, ["J2", "J4", "J5", "J3", "J6", "J7"]),
        ({"scheduler": WeightedBands("HN")}, IN_TURNS),
        ({"scheduler": WeightedBands("HN", tenants=DeficitRoundRobin(10))}, IN_TURNS),
    ],
    ids=["strict", "budget", "bands", "credit"],
)
def test_a_job_with_no_attempt_left_takes_no_turn(
    make_queue: Callable[..., JobQueue], clock: ManualClock, options, expected
) -> None:
    """J1 dies in the fourth poll: that poll's slot, turn and credit are for J4, and J7 and J5 come after it."""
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
