"""Deadlines, before which a job must start, and `max_run_millis`, which limits one attempt."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from jobqueue import EventLog, IllegalStateError, JobQueue, ManualClock, RetryPolicy, StaleTokenError
from tests.contract.observations import polled

if TYPE_CHECKING:
    from collections.abc import Callable


def status_reason_and_time(queue: JobQueue, job_id: str = "J1"):
    view = queue.view(job_id)
    return view.status, view.dead_reason, view.failed_at


@pytest.mark.parametrize(
    ("now", "run_at", "deadline"), [(100, None, 100), (100, None, 99), (0, 500, 500), (0, 500, 1)]
)
def test_a_deadline_must_be_later_than_both_now_and_run_at(
    queue: JobQueue, clock: ManualClock, now, run_at, deadline
) -> None:
    clock.advance_to(now)
    with pytest.raises(ValueError, match="deadline_millis"):
        queue.submit("mail", run_at_millis=run_at, deadline_millis=deadline)
    assert queue.submit("mail", run_at_millis=run_at, deadline_millis=501) == "J1"
    assert queue.view("J1").deadline == 501


def test_a_pending_job_dies_at_its_deadline(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail", deadline_millis=4000)
    clock.advance_to(3999)
    assert queue.view("J1").status == "PENDING"
    clock.advance_to(4000)
    assert queue.sweep() == 1
    assert status_reason_and_time(queue) == ("DEAD", "deadline", 4000)
    assert (queue.view("J1").attempts, queue.view("J1").last_error) == (0, None)
    assert queue.sweep() == 0


def test_failed_at_is_the_deadline_even_if_it_is_noticed_late(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail", deadline_millis=4000)
    clock.advance_to(60_000)
    assert queue.poll("w", 1000) is None
    assert status_reason_and_time(queue) == ("DEAD", "deadline", 4000)
    assert [view.id for view in queue.dead_letters()] == ["J1"]


def test_a_job_can_start_just_before_its_deadline(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail", deadline_millis=4000)
    clock.advance_to(3999)
    assert polled(queue).job_id == "J1"


def test_a_running_job_can_renew_and_complete_after_its_deadline(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail", deadline_millis=4000)
    token = polled(queue, lease_millis=3000).token
    clock.advance_to(2000)
    queue.renew("J1", token, 3000)
    clock.advance_to(4500)
    assert queue.view("J1").status == "RUNNING"
    queue.renew("J1", token, 3000)
    clock.advance_to(6000)
    queue.complete("J1", token)
    assert queue.view("J1").status == "SUCCEEDED"


def test_a_deadline_survives_every_retry(queue: JobQueue, clock: ManualClock) -> None:
    """The second retry would be due at 6500, after the deadline, so the job dies when it fails at 4500."""
    queue.submit("mail", deadline_millis=5000)
    clock.advance_to(1000)
    queue.fail("J1", polled(queue).token, "first")
    assert (queue.view("J1").next_run_at, queue.view("J1").deadline) == (2000, 5000)
    clock.advance_to(4500)
    queue.fail("J1", polled(queue).token, "second")
    assert status_reason_and_time(queue) == ("DEAD", "deadline", 4500)
    assert (queue.view("J1").attempts, queue.view("J1").last_error) == (2, "second")


@pytest.mark.parametrize(("deadline", "status"), [(1001, "PENDING"), (1000, "DEAD"), (999, "DEAD")])
def test_a_failed_job_dies_unless_its_retry_is_due_before_the_deadline(
    queue: JobQueue, deadline, status: str
) -> None:
    """The retry would be due at 1000."""
    queue.submit("mail", deadline_millis=deadline)
    queue.fail("J1", polled(queue).token)
    assert queue.view("J1").status == status


def test_a_job_dies_at_its_lease_end_if_the_retry_would_miss_the_deadline(
    queue: JobQueue, clock: ManualClock
) -> None:
    queue.submit("mail", deadline_millis=4000)
    polled(queue, lease_millis=3000)
    clock.advance_to(90_000)
    assert status_reason_and_time(queue) == ("DEAD", "deadline", 3000)
    assert queue.view("J1").last_error == "lease expired"


def test_one_late_sweep_handles_both_an_expiry_and_the_missed_deadline_after_it(
    queue: JobQueue, clock: ManualClock
) -> None:
    """The lease expires at 1000, the retry is due at 2000, and the deadline passes at 2500."""
    queue.submit("mail", deadline_millis=2500)
    polled(queue, lease_millis=1000)
    clock.advance_to(90_000)
    assert queue.sweep() == 2
    assert status_reason_and_time(queue) == ("DEAD", "deadline", 2500)


@pytest.mark.parametrize(("now", "expected"), [(3999, "PENDING"), (4000, "DEAD"), (4700, "DEAD")])
def test_a_release_at_or_after_the_deadline_makes_a_dead_letter(
    queue: JobQueue, clock: ManualClock, now, expected
) -> None:
    queue.submit("mail", deadline_millis=4000)
    token = polled(queue, lease_millis=9000).token
    clock.advance_to(now)
    queue.release("J1", token)
    assert queue.view("J1").status == expected
    if expected == "DEAD":
        assert status_reason_and_time(queue) == ("DEAD", "deadline", now)
    assert (queue.view("J1").attempts, queue.history("J1")[0].outcome) == (0, "released")


def test_a_release_at_the_deadline_emits_dead_lettered_in_the_same_call(
    queue: JobQueue, clock: ManualClock, log: EventLog
) -> None:
    """No `view` here: it would bury an overdue job itself."""
    queue.submit("mail", deadline_millis=4000)
    token = polled(queue, lease_millis=9000).token
    clock.advance_to(4000)
    queue.release("J1", token)
    assert [event.kind for event in log.events[-2:]] == ["released", "dead_lettered"]


def test_a_redrive_keeps_a_deadline_that_is_still_ahead(one_try: JobQueue, clock: ManualClock) -> None:
    one_try.submit("mail", deadline_millis=4000)
    one_try.fail("J1", polled(one_try).token)
    clock.advance_to(3000)
    one_try.retry_dead("J1")
    assert one_try.view("J1").deadline == 4000
    clock.advance_to(4000)
    assert status_reason_and_time(one_try) == ("DEAD", "deadline", 4000)


@pytest.mark.parametrize("call", ["retry_dead", "redrive"])
def test_a_redrive_after_the_deadline_needs_a_new_deadline(one_try: JobQueue, clock: ManualClock, call) -> None:
    """Without one, the job would die again at once."""
    one_try.submit("mail", deadline_millis=4000)
    clock.advance_to(4000)
    details = {} if call == "retry_dead" else {"actor": "ann", "note": "again"}
    with pytest.raises(IllegalStateError, match="deadline"):
        getattr(one_try, call)("J1", **details)
    assert status_reason_and_time(one_try) == ("DEAD", "deadline", 4000)
    one_try.redrive("J1", actor="ann", note="", deadline_millis=5000)
    assert (one_try.view("J1").status, one_try.view("J1").deadline) == ("PENDING", 5000)
    clock.advance_to(5000)
    assert status_reason_and_time(one_try) == ("DEAD", "deadline", 5000)


@pytest.mark.parametrize("deadline", [4000, 3999])
def test_the_new_deadline_of_a_redrive_must_be_in_the_future(
    one_try: JobQueue, clock: ManualClock, deadline
) -> None:
    one_try.submit("mail", deadline_millis=4000)
    clock.advance_to(4000)
    with pytest.raises(ValueError, match="deadline_millis"):
        one_try.redrive("J1", actor="ann", note="", deadline_millis=deadline)


def test_a_missed_deadline_emits_only_dead_lettered_with_no_worker(
    queue: JobQueue, clock: ManualClock, log: EventLog
) -> None:
    queue.submit("mail", deadline_millis=2500)
    queue.fail("J1", polled(queue, "a").token)
    clock.advance_to(9000)
    queue.sweep()
    event = log.events[-1]
    assert (event.at, event.kind, event.worker_id) == (2500, "dead_lettered", None)
    assert event.detail["reason"] == "deadline"
    assert [event.kind for event in log.events[-2:]] == ["retry_scheduled", "dead_lettered"]


def test_expiries_and_deadlines_are_swept_by_instant_then_submission_order(
    make_queue: Callable[..., JobQueue], clock: ManualClock, log: EventLog
) -> None:
    """J2's lease ends at 1000, J1 and J3 miss their deadlines at 2000 and 1000."""
    queue = make_queue(clock, RetryPolicy(1, 0, 0), log=log)
    queue.submit("mail", priority=-1, deadline_millis=2000)
    queue.submit("mail")
    queue.submit("mail", priority=-1, deadline_millis=1000)
    polled(queue, lease_millis=1000)
    clock.advance_to(5000)
    assert queue.sweep() == 3
    deaths = [(event.at, event.job_id) for event in log.events if event.kind == "dead_lettered"]
    assert deaths == [(1000, "J2"), (1000, "J3"), (2000, "J1")]


@pytest.fixture
def capped_queue(make_queue: Callable[..., JobQueue], clock: ManualClock):
    """Return a queue where no attempt runs for longer than 3000."""
    return make_queue(clock, RetryPolicy(3, 1000, 60_000), max_run_millis=3000)


def test_max_run_millis_caps_leases_and_renewals(capped_queue, clock: ManualClock) -> None:
    capped_queue.submit("mail")
    clock.advance_to(100)
    lease = polled(capped_queue, lease_millis=10_000)
    assert lease.lease_until == 3100
    clock.advance_to(2000)
    assert capped_queue.renew("J1", lease.token, 10_000).lease_until == 3100


def test_max_run_millis_does_not_shorten_a_lease_below_the_cap(capped_queue, clock: ManualClock) -> None:
    capped_queue.submit("mail")
    lease = polled(capped_queue, lease_millis=1000)
    assert lease.lease_until == 1000
    clock.advance_to(500)
    assert capped_queue.renew("J1", lease.token, 2499).lease_until == 2999
    assert capped_queue.renew("J1", lease.token, 2501).lease_until == 3000


def test_a_lease_expires_at_max_run_millis_despite_renewals(capped_queue, clock: ManualClock) -> None:
    """This catches a hung handler whose heartbeat is still alive."""
    capped_queue.submit("mail")
    token = polled(capped_queue, lease_millis=1000).token
    for instant in (500, 1000, 1500, 2000, 2500, 2999):
        clock.advance_to(instant)
        capped_queue.renew("J1", token, 1000)
    clock.advance_to(3000)
    with pytest.raises(StaleTokenError) as refusal:
        capped_queue.renew("J1", token, 1000)
    assert refusal.value.reason == "lease_expired"
    view = capped_queue.view("J1")
    assert (view.status, view.next_run_at, view.last_error) == ("PENDING", 4000, "lease expired")


def test_max_run_millis_starts_over_for_each_attempt(capped_queue, clock: ManualClock) -> None:
    capped_queue.submit("mail")
    polled(capped_queue, lease_millis=3000)
    clock.advance_to(5000)
    assert polled(capped_queue, lease_millis=9000).lease_until == 8000


def test_a_job_can_be_completed_just_before_max_run_millis(capped_queue, clock: ManualClock) -> None:
    capped_queue.submit("mail")
    token = polled(capped_queue, lease_millis=9000).token
    clock.advance_to(2999)
    capped_queue.complete("J1", token)
    assert capped_queue.view("J1").status == "SUCCEEDED"


@pytest.mark.parametrize(
    ("value", "error"), [(0, ValueError), (-1, ValueError), (True, TypeError), (1.5, TypeError)]
)
def test_max_run_millis_must_be_a_positive_integer(
    make_queue: Callable[..., JobQueue], clock: ManualClock, value, error
) -> None:
    with pytest.raises(error, match="max_run_millis"):
        make_queue(clock, RetryPolicy(1, 0, 0), max_run_millis=value)


def test_repeated_renewals_do_not_add_up(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail")
    token = polled(queue, lease_millis=1000).token
    for instant in range(100, 1000, 100):
        clock.advance_to(instant)
        lease = queue.renew("J1", token, 1000)
    assert lease.lease_until == 1900
    clock.advance_to(1900)
    assert queue.sweep() == 1
