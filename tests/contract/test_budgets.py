"""How many jobs of a type can run, found out by trying, and how many retries beside first attempts."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from jobqueue import DispatchLimit, JobQueue, ManualClock, RetryBudget, RetryPolicy
from tests.contract.observations import polled

if TYPE_CHECKING:
    from collections.abc import Callable


@pytest.fixture
def make_limited(make_queue: Callable[..., JobQueue], clock: ManualClock):
    """Return the constructor of a queue with a dispatch limit and 40 jobs of one type ready."""

    def make(ceiling=8, floor=1):
        limit = DispatchLimit(ceiling, floor)
        queue = make_queue(clock, RetryPolicy(50, 0, 0), dispatch_limit=limit)
        for _ in range(40):
            queue.submit("mail")
        return queue

    return make


def filled(queue: JobQueue, lease_millis=60_000):
    """Hand out all that may run and return the leases."""
    return queue.poll_many("w", lease_millis, 100)


def succeed(queue: JobQueue, leases) -> None:
    """Complete each."""
    for lease in leases:
        queue.complete(lease.job_id, lease.token)


def fail(queue: JobQueue, leases) -> None:
    """Fail each."""
    for lease in leases:
        queue.fail(lease.job_id, lease.token)


def test_a_dispatch_limit_starts_at_its_ceiling(make_limited) -> None:
    """Nothing is known yet, so as many run as may."""
    queue = make_limited(ceiling=8)
    assert len(filled(queue)) == 8
    assert queue.poll("w", 1000) is None


def test_failures_of_one_moment_halve_once(make_limited) -> None:
    """All eight were handed out before the first halving, so the other seven tell nothing new."""
    queue = make_limited(ceiling=8)
    fail(queue, filled(queue))
    assert len(filled(queue)) == 4


def test_each_later_failure_halves_again_down_to_the_floor(make_limited) -> None:
    """8, 4, 2, and then the floor, which odd numbers round down to."""
    queue = make_limited(ceiling=9, floor=2)
    sizes = []
    for _ in range(5):
        leases = filled(queue)
        sizes.append(len(leases))
        fail(queue, leases)
    assert sizes == [9, 4, 2, 2, 2]


def test_an_expired_attempt_halves_like_a_failed_one(make_limited, clock: ManualClock) -> None:
    """A worker that is not heard of is the plainest sign of too much."""
    queue = make_limited(ceiling=8)
    filled(queue, lease_millis=1000)
    clock.advance_to(1000)
    assert len(filled(queue)) == 4


def test_a_failure_handed_out_after_the_halving_halves_again(make_limited) -> None:
    """Handed out after the first halving, its failure is news."""
    queue = make_limited(ceiling=4)
    old = filled(queue)
    fail(queue, old[:1])
    for lease in old[1:3]:  # then one of four is left, at a limit of two
        queue.release(lease.job_id, lease.token)
    fresh = filled(queue)
    assert len(fresh) == 1
    fail(queue, fresh)
    queue.release(old[3].job_id, old[3].token)
    assert len(filled(queue)) == 1


@pytest.mark.parametrize("end", ["permanent", "release"])
def test_endings_unrelated_to_load_do_not_halve_the_limit(make_limited, end) -> None:
    """A permanent failure is the job's own, and a job that was given back was not tried."""
    queue = make_limited(ceiling=8)
    for lease in filled(queue):
        if end == "permanent":
            queue.fail(lease.job_id, lease.token, permanent=True)
        else:
            queue.release(lease.job_id, lease.token)
    assert len(filled(queue)) == 8


def test_as_many_successes_in_a_row_as_the_limit_add_one(make_limited) -> None:
    """At a limit of 4: three successes are not enough, the fourth makes it 5."""
    queue = make_limited(ceiling=8)
    fail(queue, filled(queue))
    leases = filled(queue)
    succeed(queue, leases[:3])
    assert len(filled(queue)) == 3
    succeed(queue, leases[3:])
    assert len(filled(queue)) == 2


def test_a_failure_resets_the_successes_even_without_halving(make_limited) -> None:
    """An old failure is no news for the limit, but a row with it in between is none."""
    queue = make_limited(ceiling=8)
    old = filled(queue)
    fail(queue, old[:1])
    succeed(queue, old[1:4])
    fail(queue, old[4:5])
    succeed(queue, old[5:8])
    assert len(filled(queue)) == 4
    assert queue.poll("w", 1000) is None


def test_the_limit_never_grows_past_the_ceiling(make_limited) -> None:
    """However long the row."""
    queue = make_limited(ceiling=2)
    for _ in range(8):
        leases = filled(queue)
        assert len(leases) == 2
        succeed(queue, leases)


def test_each_type_finds_its_own_limit(make_limited) -> None:
    """The failures of one type say nothing of another."""
    queue = make_limited(ceiling=4)
    fail(queue, filled(queue))
    for _ in range(6):
        queue.submit("fax", priority=5)
    types = [lease.type for lease in filled(queue)]
    assert (types.count("fax"), types.count("mail")) == (4, 2)


def test_the_limit_is_local_to_one_queue_object(make_limited) -> None:
    """Another queue with the same options starts at its ceiling."""
    first = make_limited(ceiling=4)
    fail(first, filled(first))
    assert (len(filled(make_limited(ceiling=4))), len(filled(first))) == (4, 2)


def test_a_job_beyond_the_limit_is_not_lost(make_limited) -> None:
    """It waits, and why_not says for what."""
    queue = make_limited(ceiling=1)
    lease = polled(queue)
    assert queue.view("J2").status == "PENDING"
    assert "mail" in queue.why_not("J2")
    assert "1 of 1 running" in queue.why_not("J2")
    queue.complete(lease.job_id, lease.token)
    assert polled(queue).job_id == "J2"


@pytest.mark.parametrize(
    ("arguments", "error"),
    [((0,), ValueError), ((4, 0), ValueError), ((4, 5), ValueError), ((True,), TypeError), ((2.5,), TypeError)],
)
def test_a_dispatch_limit_is_checked(arguments, error) -> None:
    """A floor above the ceiling or below 1 makes no sense."""
    with pytest.raises(error):
        DispatchLimit(*arguments)


@pytest.fixture
def make_budgeted(make_queue: Callable[..., JobQueue], clock: ManualClock):
    """Return the constructor of a queue with a budget and retries at once."""

    def make(percent=20, floor=1, attempts=5):
        return make_queue(clock, RetryPolicy(attempts, 0, 0), retry_budget=RetryBudget(percent, floor))

    return make


def failed_once(queue: JobQueue, jobs, type_="mail"):
    """Submit jobs and fail each once, so that all of them wait for their first retry."""
    ids = [queue.submit(type_) for _ in range(jobs)]
    for lease in queue.poll_many("w", 1000, jobs, types=[type_]):
        queue.fail(lease.job_id, lease.token)
    return ids


def run_first_attempts(queue: JobQueue, jobs, type_="mail"):
    """Submit jobs and start them; a higher priority lets them go before any retry."""
    for _ in range(jobs):
        queue.submit(type_, priority=9)
    return [polled(queue, lease_millis=60_000) for _ in range(jobs)]


def drained(queue: JobQueue):
    """Return the ids of all that is handed out until nothing more is."""
    return [lease.job_id for lease in queue.poll_many("w", 60_000, 100)]


@pytest.mark.parametrize(
    ("firsts", "percent", "floor", "retries"),
    [(0, 20, 1, 1), (4, 20, 1, 1), (5, 20, 1, 2), (9, 20, 1, 2), (10, 20, 1, 3), (3, 50, 2, 3), (6, 0, 2, 2)],
)
def test_retries_run_up_to_floor_and_percent(make_budgeted, firsts, percent, floor, retries) -> None:
    """Floor + running first attempts * percent // 100, and not one more."""
    queue = make_budgeted(percent, floor)
    ids = failed_once(queue, 8)
    run_first_attempts(queue, firsts)
    assert drained(queue) == ids[:retries]
    assert [queue.view(job_id).hold for job_id in ids] == [None] * retries + ["budget"] * (8 - retries)


def test_a_job_held_by_the_budget_stays_pending(make_budgeted) -> None:
    """It waits, attempts untouched, and goes when a retry ends."""
    queue = make_budgeted()
    failed_once(queue, 2)
    running = polled(queue)
    held = queue.view("J2")
    assert (held.status, held.attempts, held.hold, queue.poll("w", 1000)) == ("PENDING", 1, "budget", None)
    queue.complete(running.job_id, running.token)
    assert queue.view("J2").hold is None
    assert polled(queue).job_id == "J2"


def test_first_attempts_are_never_held(make_budgeted) -> None:
    """The budget is for retries; new work passes those that wait."""
    queue = make_budgeted()
    failed_once(queue, 3)
    assert drained(queue) == ["J1"]
    queue.submit("mail")
    assert drained(queue) == ["J4"]


def test_a_crashed_workers_retry_counts_until_its_lease_ends(make_budgeted, clock: ManualClock) -> None:
    """A worker that is gone without a word holds its part of the budget for as long as its lease."""
    queue = make_budgeted()
    failed_once(queue, 2)
    polled(queue, lease_millis=1000)
    clock.advance_to(999)
    assert queue.poll("w", 1000) is None
    clock.advance_to(1000)
    assert polled(queue).job_id == "J2"
    assert queue.view("J1").hold == "budget"


def test_an_expired_first_attempt_makes_its_next_one_a_retry(make_budgeted, clock: ManualClock) -> None:
    """Also who crashed comes back as a retry."""
    queue = make_budgeted()
    for _ in range(3):
        queue.submit("mail")
    queue.poll_many("w", 1000, 3)
    clock.advance_to(1000)
    assert drained(queue) == ["J1"]
    assert queue.view("J2").hold == "budget"


def test_each_type_has_its_own_budget(make_budgeted) -> None:
    """The storm of one type costs another one nothing."""
    queue = make_budgeted()
    failed_once(queue, 2, "mail")
    failed_once(queue, 2, "fax")
    assert drained(queue) == ["J1", "J3"]


def test_the_first_attempt_of_a_new_era_is_no_retry(make_budgeted) -> None:
    """A redriven job starts again, so the budget does not hold it."""
    queue = make_budgeted(attempts=1)
    ids = [queue.submit("mail") for _ in range(3)]
    for lease in queue.poll_many("w", 1000, 3):
        queue.fail(lease.job_id, lease.token)
    for job_id in ids:
        queue.retry_dead(job_id)
    assert drained(queue) == ids


def test_a_released_first_attempt_is_no_retry(make_budgeted) -> None:
    """What was not started has not been tried."""
    queue = make_budgeted()
    for _ in range(3):
        queue.submit("mail")
    for lease in queue.poll_many("w", 1000, 3):
        queue.release(lease.job_id, lease.token)
    assert drained(queue) == ["J1", "J2", "J3"]


def test_a_deadline_applies_to_a_held_job(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    """Waiting for the budget is waiting, and the deadline ends it."""
    queue = make_queue(clock, RetryPolicy(5, 0, 0), retry_budget=RetryBudget())
    queue.submit("mail")
    queue.submit("mail", deadline_millis=4000)
    for lease in queue.poll_many("w", 1000, 2):
        queue.fail(lease.job_id, lease.token)
    polled(queue, lease_millis=9000)
    assert queue.view("J2").hold == "budget"
    clock.advance_to(4000)
    assert (queue.view("J2").dead_reason, queue.view("J2").hold) == ("deadline", None)


def test_a_retry_that_is_not_due_is_not_held(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    """Until its run_at it waits for that."""
    queue = make_queue(clock, RetryPolicy(5, 500, 500), retry_budget=RetryBudget())
    failed_once(queue, 2)
    assert [queue.view(job_id).hold for job_id in ("J1", "J2")] == [None, None]
    clock.advance_to(500)
    polled(queue)
    assert queue.view("J2").hold == "budget"


def test_without_a_budget_nothing_is_held(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    """It is off until asked for."""
    queue = make_queue(clock, RetryPolicy(5, 0, 0))
    assert drained(queue) == []
    assert failed_once(queue, 6) == drained(queue)


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        ((-1, 1), ValueError),
        ((20, 0), ValueError),
        ((20, -1), ValueError),
        ((2.5, 1), TypeError),
        ((20, True), TypeError),
    ],
)
def test_a_budget_is_checked(arguments, error) -> None:
    """A floor of 0 would let a retry wait for ever."""
    with pytest.raises(error):
        RetryBudget(*arguments)
