"""Two ways to protect an overloaded service, each applied per job type.

A `DispatchLimit` caps the running jobs: failures halve it, and successes raise it by one.
A `RetryBudget` caps the running retries, in proportion to the running first attempts.
"""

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

    def make(ceiling=8, floor=1, **options):
        limit = DispatchLimit(ceiling, floor, **options)
        queue = make_queue(clock, RetryPolicy(50, 0, 0), dispatch_limit=limit)
        for _ in range(40):
            queue.submit("mail")
        return queue

    return make


def poll_all(queue: JobQueue, lease_millis=60_000):
    """Lease as many jobs as the limit allows."""
    return queue.poll_many("w", lease_millis, 100)


def complete_all(queue: JobQueue, leases) -> None:
    for lease in leases:
        queue.complete(lease.job_id, lease.token)


def fail_all(queue: JobQueue, leases) -> None:
    for lease in leases:
        queue.fail(lease.job_id, lease.token)


def test_a_dispatch_limit_starts_at_its_ceiling(make_limited) -> None:
    queue = make_limited(ceiling=8)
    assert len(poll_all(queue)) == 8
    assert queue.poll("w", 1000) is None


def test_failures_of_jobs_that_ran_together_halve_the_limit_once(make_limited) -> None:
    """All eight jobs started before the first failure halved the limit, so the other seven don't halve it."""
    queue = make_limited(ceiling=8)
    fail_all(queue, poll_all(queue))
    assert len(poll_all(queue)) == 4


def test_each_round_of_failures_halves_the_limit_down_to_the_floor(make_limited) -> None:
    queue = make_limited(ceiling=9, floor=2)
    sizes = []
    for _ in range(5):
        leases = poll_all(queue)
        sizes.append(len(leases))
        fail_all(queue, leases)
    assert sizes == [9, 4, 2, 2, 2]


def test_an_expired_lease_halves_the_limit_like_a_failure(make_limited, clock: ManualClock) -> None:
    queue = make_limited(ceiling=8)
    poll_all(queue, lease_millis=1000)
    clock.advance_to(1000)
    assert len(poll_all(queue)) == 4


def test_a_job_that_starts_after_a_halving_halves_the_limit_again_if_it_fails(make_limited) -> None:
    queue = make_limited(ceiling=4)
    old = poll_all(queue)
    fail_all(queue, old[:1])
    for lease in old[1:3]:  # leaves one job running, under a limit of two
        queue.release(lease.job_id, lease.token)
    fresh = poll_all(queue)
    assert len(fresh) == 1
    fail_all(queue, fresh)
    queue.release(old[3].job_id, old[3].token)
    assert len(poll_all(queue)) == 1


@pytest.mark.parametrize("end", ["permanent", "release"])
def test_permanent_failures_and_releases_do_not_halve_the_limit(make_limited, end) -> None:
    """Neither is a sign of overload."""
    queue = make_limited(ceiling=8)
    for lease in poll_all(queue):
        if end == "permanent":
            queue.fail(lease.job_id, lease.token, permanent=True)
        else:
            queue.release(lease.job_id, lease.token)
    assert len(poll_all(queue)) == 8


def test_a_limit_of_n_grows_by_one_after_n_successes_in_a_row(make_limited) -> None:
    """The limit is 4. The fourth success frees one place and raises the limit to 5, so two more jobs start."""
    queue = make_limited(ceiling=8)
    fail_all(queue, poll_all(queue))
    leases = poll_all(queue)
    complete_all(queue, leases[:3])
    assert len(poll_all(queue)) == 3
    complete_all(queue, leases[3:])
    assert len(poll_all(queue)) == 2


def test_a_failure_resets_the_success_streak_even_if_it_does_not_halve_the_limit(make_limited) -> None:
    """The first failure halves the limit to 4. The second doesn't, since its job started before that.

    But it splits six successes into two streaks of three, and the limit needs four in a row to grow.
    """
    queue = make_limited(ceiling=8)
    old = poll_all(queue)
    fail_all(queue, old[:1])
    complete_all(queue, old[1:4])
    fail_all(queue, old[4:5])
    complete_all(queue, old[5:8])
    assert len(poll_all(queue)) == 4
    assert queue.poll("w", 1000) is None


def test_the_limit_never_grows_past_the_ceiling(make_limited) -> None:
    queue = make_limited(ceiling=2)
    for _ in range(8):
        leases = poll_all(queue)
        assert len(leases) == 2
        complete_all(queue, leases)


def test_each_type_has_its_own_dispatch_limit(make_limited) -> None:
    queue = make_limited(ceiling=4)
    fail_all(queue, poll_all(queue))
    for _ in range(6):
        queue.submit("fax", priority=5)
    types = [lease.type for lease in poll_all(queue)]
    assert (types.count("fax"), types.count("mail")) == (4, 2)


def test_each_queue_object_has_its_own_dispatch_limit(make_limited) -> None:
    first = make_limited(ceiling=4)
    fail_all(first, poll_all(first))
    assert (len(poll_all(make_limited(ceiling=4))), len(poll_all(first))) == (4, 2)


def test_a_job_over_the_dispatch_limit_waits_until_a_running_job_ends(make_limited) -> None:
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
def test_an_invalid_dispatch_limit_is_refused(arguments, error) -> None:
    with pytest.raises(error):
        DispatchLimit(*arguments)


def test_tolerant_must_be_a_boolean_and_a_keyword() -> None:
    with pytest.raises(TypeError, match="tolerant"):
        DispatchLimit(8, tolerant="no")
    with pytest.raises(TypeError, match="positional"):
        DispatchLimit(8, 1, True)


# The attempts run one by one: "F" fails, "E" expires, "P" fails permanently, and "s" succeeds.
TOLERANT_LIMITS = {
    "three failures": ("FFF", 8),
    "four failures": ("FFFF", 4),
    "an outage": ("FFFFFF", 1),
    "three expiries": ("EEE", 8),
    "four expiries": ("EEEE", 4),
    "permanent failures add no debt": ("PFFF", 8),
    "ten successes pay for a failure": ("FFF" + "s" * 10 + "F", 8),
    "nine successes don't": ("FFF" + "s" * 9 + "F", 4),
    "successes aren't saved up": ("s" * 10 + "FFFF", 4),
    "40 successes after an outage": ("F" * 8 + "s" * 40 + "F", 8),
    "39 successes after an outage": ("F" * 8 + "s" * 39 + "F", 4),
    "a rare failure breaks no streak": ("FFFF" + "s" * 21 + "Fs", 8),
}


@pytest.mark.parametrize(("attempts", "limit"), TOLERANT_LIMITS.values(), ids=TOLERANT_LIMITS)
def test_only_frequent_failures_halve_a_tolerant_limit(make_limited, clock, attempts, limit) -> None:
    queue = make_limited(ceiling=8, tolerant=True)
    queue.submit_many(["mail"] * 10)
    for letter in attempts:
        lease = polled(queue, lease_millis=1000)
        if letter == "s":
            queue.complete(lease.job_id, lease.token)
        elif letter == "E":
            clock.advance(1000)
        else:
            queue.fail(lease.job_id, lease.token, permanent=letter == "P")
    assert len(poll_all(queue)) == limit


@pytest.fixture
def make_budgeted(make_queue: Callable[..., JobQueue], clock: ManualClock):
    """Return the constructor of a queue with a retry budget and no backoff."""

    def make(percent=20, floor=1, attempts=5):
        return make_queue(clock, RetryPolicy(attempts, 0, 0), retry_budget=RetryBudget(percent, floor))

    return make


def submit_and_fail_once(queue: JobQueue, jobs, type_="mail"):
    """Return the ids of `jobs` new jobs that now wait for their first retry."""
    ids = [queue.submit(type_) for _ in range(jobs)]
    for lease in queue.poll_many("w", 1000, jobs, types=[type_]):
        queue.fail(lease.job_id, lease.token)
    return ids


def run_first_attempts(queue: JobQueue, jobs, type_="mail"):
    """Submit jobs and start them; a higher priority lets them go before any retry."""
    for _ in range(jobs):
        queue.submit(type_, priority=9)
    return [polled(queue, lease_millis=60_000) for _ in range(jobs)]


def poll_all_ids(queue: JobQueue):
    """Lease as many jobs as the budget allows, and return their ids."""
    return [lease.job_id for lease in queue.poll_many("w", 60_000, 100)]


@pytest.mark.parametrize(
    ("firsts", "percent", "floor", "retries"),
    [(0, 20, 1, 1), (4, 20, 1, 1), (5, 20, 1, 2), (9, 20, 1, 2), (10, 20, 1, 3), (3, 50, 2, 3), (6, 0, 2, 2)],
)
def test_running_retries_are_capped_at_the_floor_plus_a_percentage_of_first_attempts(
    make_budgeted, firsts, percent, floor, retries
) -> None:
    queue = make_budgeted(percent, floor)
    ids = submit_and_fail_once(queue, 8)
    run_first_attempts(queue, firsts)
    assert poll_all_ids(queue) == ids[:retries]
    assert [queue.view(job_id).hold for job_id in ids] == [None] * retries + ["budget"] * (8 - retries)


def test_a_job_held_by_the_budget_stays_pending_until_a_retry_ends(make_budgeted) -> None:
    queue = make_budgeted()
    submit_and_fail_once(queue, 2)
    running = polled(queue)
    held = queue.view("J2")
    assert (held.status, held.attempts, held.hold, queue.poll("w", 1000)) == ("PENDING", 1, "budget", None)
    queue.complete(running.job_id, running.token)
    assert queue.view("J2").hold is None
    assert polled(queue).job_id == "J2"


def test_the_budget_never_holds_a_first_attempt(make_budgeted) -> None:
    """J2 and J3 are retries that the budget holds back. The new job J4 overtakes them."""
    queue = make_budgeted()
    submit_and_fail_once(queue, 3)
    assert poll_all_ids(queue) == ["J1"]
    queue.submit("mail")
    assert poll_all_ids(queue) == ["J4"]


def test_an_abandoned_retry_uses_the_budget_until_its_lease_expires(make_budgeted, clock: ManualClock) -> None:
    queue = make_budgeted()
    submit_and_fail_once(queue, 2)
    polled(queue, lease_millis=1000)
    clock.advance_to(999)
    assert queue.poll("w", 1000) is None
    clock.advance_to(1000)
    assert polled(queue).job_id == "J2"
    assert queue.view("J1").hold == "budget"


def test_the_attempt_after_an_expiry_counts_as_a_retry(make_budgeted, clock: ManualClock) -> None:
    queue = make_budgeted()
    for _ in range(3):
        queue.submit("mail")
    queue.poll_many("w", 1000, 3)
    clock.advance_to(1000)
    assert poll_all_ids(queue) == ["J1"]
    assert queue.view("J2").hold == "budget"


def test_each_type_has_its_own_retry_budget(make_budgeted) -> None:
    queue = make_budgeted()
    submit_and_fail_once(queue, 2, "mail")
    submit_and_fail_once(queue, 2, "fax")
    assert poll_all_ids(queue) == ["J1", "J3"]


def test_the_first_attempt_after_a_redrive_does_not_count_as_a_retry(make_budgeted) -> None:
    queue = make_budgeted(attempts=1)
    ids = [queue.submit("mail") for _ in range(3)]
    for lease in queue.poll_many("w", 1000, 3):
        queue.fail(lease.job_id, lease.token)
    for job_id in ids:
        queue.retry_dead(job_id)
    assert poll_all_ids(queue) == ids


def test_the_attempt_after_a_release_does_not_count_as_a_retry(make_budgeted) -> None:
    queue = make_budgeted()
    for _ in range(3):
        queue.submit("mail")
    for lease in queue.poll_many("w", 1000, 3):
        queue.release(lease.job_id, lease.token)
    assert poll_all_ids(queue) == ["J1", "J2", "J3"]


def test_a_job_held_by_the_budget_still_dies_at_its_deadline(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = make_queue(clock, RetryPolicy(5, 0, 0), retry_budget=RetryBudget())
    queue.submit("mail")
    queue.submit("mail", deadline_millis=4000)
    for lease in queue.poll_many("w", 1000, 2):
        queue.fail(lease.job_id, lease.token)
    polled(queue, lease_millis=9000)
    assert queue.view("J2").hold == "budget"
    clock.advance_to(4000)
    assert (queue.view("J2").dead_reason, queue.view("J2").hold) == ("deadline", None)


def test_a_retry_is_not_marked_as_held_until_it_is_due(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = make_queue(clock, RetryPolicy(5, 500, 500), retry_budget=RetryBudget())
    submit_and_fail_once(queue, 2)
    assert [queue.view(job_id).hold for job_id in ("J1", "J2")] == [None, None]
    clock.advance_to(500)
    polled(queue)
    assert queue.view("J2").hold == "budget"


def test_without_a_budget_all_retries_can_run_at_once(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = make_queue(clock, RetryPolicy(5, 0, 0))
    assert poll_all_ids(queue) == []
    assert submit_and_fail_once(queue, 6) == poll_all_ids(queue)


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
def test_an_invalid_retry_budget_is_refused(arguments, error) -> None:
    """With a floor of 0, a retry could wait forever."""
    with pytest.raises(error):
        RetryBudget(*arguments)
