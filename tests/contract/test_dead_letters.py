"""Dead letters: when a job dies, which reason is recorded, and how `retry_dead` redrives it."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from jobqueue import IllegalStateError, JobQueue, ManualClock, RetryPolicy, StaleTokenError
from tests.contract.observations import everything, polled, polled_ids, submit_as, submit_dead

if TYPE_CHECKING:
    from collections.abc import Callable


def test_with_one_attempt_the_first_failure_makes_a_dead_letter(one_try: JobQueue, clock: ManualClock) -> None:
    one_try.submit("mail")
    clock.advance_to(40)
    one_try.fail("J1", polled(one_try).token, "x")
    view = one_try.view("J1")
    assert (view.status, view.attempts, view.last_error) == ("DEAD", 1, "x")
    assert (view.failed_at, view.dead_reason, view.next_run_at) == (40, "attempts_exhausted", 0)
    assert one_try.dead_letters() == [view]
    assert one_try.poll("w", 1000) is None


def test_failed_at_is_the_end_of_the_lease_if_an_expiry_kills_the_job(
    one_try: JobQueue, clock: ManualClock
) -> None:
    one_try.submit("mail")
    polled(one_try, lease_millis=5000)
    clock.advance_to(60_000)
    assert one_try.sweep() == 1
    view = one_try.view("J1")
    assert (view.failed_at, view.dead_reason, view.last_error) == (5000, "attempts_exhausted", "lease expired")


def test_dead_letters_with_scattered_ids_are_listed_in_submission_order(one_try: JobQueue) -> None:
    for _ in range(64):
        one_try.submit("mail")
    leases = {lease.job_id: lease for lease in (polled(one_try) for _ in range(64))}
    for job_id in ("J64", "J9", "J8", "J16", "J1"):
        one_try.fail(job_id, leases[job_id].token)
    assert [view.id for view in one_try.dead_letters()] == ["J1", "J8", "J9", "J16", "J64"]


def test_dead_letters_lists_only_dead_jobs(one_try: JobQueue) -> None:
    for status in ("DEAD", "SUCCEEDED", "CANCELLED", "RUNNING", "PENDING"):
        submit_as(one_try, status)
    assert [view.id for view in one_try.dead_letters()] == ["J1"]


def test_changing_the_returned_dead_letter_list_does_not_affect_the_queue(one_try: JobQueue) -> None:
    submit_dead(one_try, 1)
    one_try.dead_letters().clear()
    assert [view.id for view in one_try.dead_letters()] == ["J1"]


def test_a_job_that_waits_for_its_retry_is_not_a_dead_letter(queue: JobQueue) -> None:
    assert queue.dead_letters() == []
    queue.submit("mail")
    queue.fail("J1", polled(queue).token)
    assert queue.dead_letters() == []


@pytest.mark.parametrize("status", ["PENDING", "RUNNING", "SUCCEEDED", "CANCELLED"])
def test_retry_dead_refuses_a_job_that_is_not_dead(one_try: JobQueue, status: str) -> None:
    submit_as(one_try, status)
    before = everything(one_try, submitted=1)
    with pytest.raises(IllegalStateError) as refusal:
        one_try.retry_dead("J1")
    assert not isinstance(refusal.value, StaleTokenError)
    assert [part for part in ("J1", status, "DEAD") if part not in str(refusal.value)] == []
    assert everything(one_try, submitted=1) == before


def test_redriven_jobs_keep_their_ids_and_their_submission_order(one_try: JobQueue) -> None:
    submit_dead(one_try, 5)
    for job_id in ("J4", "J2", "J5", "J1", "J3"):
        one_try.retry_dead(job_id)
    assert one_try.dead_letters() == []
    assert [one_try.view(f"J{n}").status for n in range(1, 6)] == ["PENDING"] * 5
    assert polled_ids(one_try) == ["J1", "J2", "J3", "J4", "J5"]
    assert one_try.submit("mail") == "J6"


def test_a_redrive_resets_the_attempts_and_the_backoff(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """An attempt's era is the number of redrives before it."""
    queue = make_queue(clock, RetryPolicy(2, 1000, 60_000))
    queue.submit("mail")
    queue.fail("J1", polled(queue).token)
    clock.advance_to(1000)
    queue.fail("J1", polled(queue).token)
    assert queue.view("J1").status == "DEAD"
    clock.advance_to(10_000)
    queue.retry_dead("J1")
    lease = polled(queue)
    assert lease.attempt == 1
    queue.fail("J1", lease.token)
    assert (queue.view("J1").status, queue.view("J1").next_run_at) == ("PENDING", 11_000)
    rows = [(row.attempt, row.generation, row.era) for row in queue.history("J1")]
    assert rows == [(1, 1, 0), (2, 2, 0), (1, 3, 1)]


def test_a_job_can_die_and_be_redriven_repeatedly(one_try: JobQueue, clock: ManualClock) -> None:
    one_try.submit("mail")
    for era in range(4):
        clock.advance_to(era * 100)
        lease = polled(one_try)
        assert lease.attempt == 1
        one_try.fail("J1", lease.token, f"era {era}")
        view = one_try.view("J1")
        assert (view.status, view.failed_at, view.last_error) == ("DEAD", era * 100, f"era {era}")
        assert view.redrive_generation == era
        one_try.retry_dead("J1")
    assert [row.era for row in one_try.history("J1")] == [0, 1, 2, 3]


def test_a_job_can_be_redriven_the_instant_its_last_lease_expires(
    one_try: JobQueue, clock: ManualClock
) -> None:
    one_try.submit("mail")
    polled(one_try, lease_millis=1000)
    clock.advance_to(999)
    with pytest.raises(IllegalStateError):
        one_try.retry_dead("J1")
    clock.advance_to(1000)
    one_try.retry_dead("J1")
    assert (one_try.view("J1").status, one_try.view("J1").next_run_at) == ("PENDING", 1000)


def test_a_dead_job_stays_dead(one_try: JobQueue, clock: ManualClock) -> None:
    submit_dead(one_try, 1)
    before = one_try.view("J1")
    for instant in (1000, 10**6, 10**12):
        clock.advance_to(instant)
        assert (one_try.sweep(), one_try.poll("w", 1000)) == (0, None)
    assert one_try.view("J1") == before


def test_a_permanent_failure_makes_a_dead_letter_despite_attempts_left(
    queue: JobQueue, clock: ManualClock
) -> None:
    queue.submit("mail")
    clock.advance_to(70)
    queue.fail("J1", polled(queue).token, "no such address", permanent=True)
    view = queue.view("J1")
    assert (view.status, view.attempts, view.failed_at) == ("DEAD", 1, 70)
    assert (view.dead_reason, view.last_error) == ("permanent", "no such address")
    assert queue.history("J1")[0].outcome == "failed"


@pytest.mark.parametrize(
    ("attempts", "deadline", "permanent", "reason"),
    [
        (1, 500, True, "permanent"),
        (1, None, True, "permanent"),
        (2, 500, True, "permanent"),
        (1, 500, False, "attempts_exhausted"),
        (1, None, False, "attempts_exhausted"),
        (2, 500, False, "deadline"),
    ],
)
def test_dead_reason_prefers_permanent_then_attempts_exhausted_then_deadline(
    make_queue: Callable[..., JobQueue],
    clock: ManualClock,
    *,
    attempts,
    deadline,
    permanent,
    reason,
) -> None:
    queue = make_queue(clock, RetryPolicy(attempts, 1000, 60_000))
    queue.submit("mail", deadline_millis=deadline)
    queue.fail("J1", polled(queue).token, "x", permanent=permanent)
    assert (queue.view("J1").status, queue.view("J1").dead_reason) == ("DEAD", reason)


def test_a_redrive_clears_dead_reason_and_failed_at_but_keeps_last_error(one_try: JobQueue) -> None:
    one_try.submit("mail")
    one_try.fail("J1", polled(one_try).token, "x")
    one_try.retry_dead("J1")
    view = one_try.view("J1")
    assert (view.dead_reason, view.failed_at, view.last_error) == (None, None, "x")
    one_try.complete("J1", polled(one_try).token)
    assert one_try.view("J1").dead_reason is None


def test_retry_dead_refuses_a_job_that_failed_permanently(queue: JobQueue) -> None:
    """Without a correction, the job would only fail again."""
    queue.submit("mail")
    queue.fail("J1", polled(queue).token, permanent=True)
    with pytest.raises(IllegalStateError, match="permanent"):
        queue.retry_dead("J1")
    assert queue.view("J1").status == "DEAD"
