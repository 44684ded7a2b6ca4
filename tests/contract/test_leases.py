"""Leases (visibility timeouts): how they are renewed, and when they expire."""

from __future__ import annotations

from dataclasses import replace

import pytest

from jobqueue import EventLog, JobQueue, Lease, ManualClock, RetryPolicy, StaleTokenError
from tests.contract.observations import everything, outcome, polled, polled_ids

pytestmark = pytest.mark.over_http

OPERATIONS = {
    "submit": lambda queue: queue.submit("mail"),
    "poll": lambda queue: queue.poll("w", 1000),
    "poll for other types": lambda queue: queue.poll("w", 1000, types=["other"]),
    "complete": lambda queue: queue.complete("J2", "J2:9"),
    "fail": lambda queue: queue.fail("J2", "J2:9"),
    "renew": lambda queue: queue.renew("J2", "J2:9", 1000),
    "view": lambda queue: queue.view("J2"),
    "payload": lambda queue: queue.payload("J2"),
    "history": lambda queue: queue.history("J2"),
    "dead_letters": lambda queue: queue.dead_letters(),
    "retry_dead": lambda queue: queue.retry_dead("J2"),
    "cancel": lambda queue: queue.cancel("J2"),
    "sweep": lambda queue: queue.sweep(),
    "an unknown id": lambda queue: queue.view("J99"),
}


@pytest.mark.each_over_stores
@pytest.mark.parametrize("name", OPERATIONS)
@pytest.mark.not_over_http("the HTTP client has no events")
def test_every_operation_first_expires_overdue_leases(
    queue: JobQueue, clock: ManualClock, log: EventLog, name: str
) -> None:
    """This holds even if the call is then refused."""
    queue.submit("mail")
    queue.submit("mail", run_at_millis=500_000)
    polled(queue, lease_millis=1000)
    clock.advance_to(1000)
    events_before = len(log.events)
    outcome(OPERATIONS[name], queue)
    events = [(event.kind, event.job_id, event.at) for event in log.events[events_before:]]
    assert events[:2] == [("lease_expired", "J1", 1000), ("retry_scheduled", "J1", 1000)]


@pytest.mark.parametrize("name", [name for name in OPERATIONS if name != "poll"])
def test_no_operation_expires_a_lease_early(queue: JobQueue, clock: ManualClock, name: str) -> None:
    queue.submit("mail")
    queue.submit("mail", run_at_millis=500_000)
    polled(queue, lease_millis=1000)
    clock.advance_to(999)
    outcome(OPERATIONS[name], queue)
    assert (queue.view("J1").status, queue.view("J1").lease_until) == ("RUNNING", 1000)


def test_sweep_neither_counts_nor_changes_ready_jobs(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail", run_at_millis=100)
    queue.submit("mail")
    clock.advance_to(5000)
    before = everything(queue, submitted=2)
    assert queue.sweep() == 0
    assert everything(queue, submitted=2) == before
    assert polled_ids(queue) == ["J2", "J1"]


def test_a_renewed_lease_expires_at_its_new_end(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail")
    token = polled(queue, lease_millis=2000).token
    clock.advance_to(1500)
    queue.renew("J1", token, 2000)
    clock.advance_to(2500)
    assert queue.sweep() == 0
    assert queue.renew("J1", token, 1000).lease_until == 3500
    clock.advance_to(3500)
    with pytest.raises(StaleTokenError):
        queue.complete("J1", token)
    assert queue.view("J1").next_run_at == 4500


def test_a_job_can_be_completed_until_its_renewed_lease_ends(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail")
    token = polled(queue, lease_millis=2000).token
    clock.advance_to(1500)
    queue.renew("J1", token, 2000)
    clock.advance_to(3499)
    queue.complete("J1", token)
    assert queue.view("J1").status == "SUCCEEDED"


def test_the_lease_of_a_completed_job_never_expires(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail")
    token = polled(queue, lease_millis=1000).token
    clock.advance_to(900)
    queue.complete("J1", token)
    for instant in (1000, 5000, 10**9):
        clock.advance_to(instant)
        assert queue.sweep() == 0
    assert (queue.view("J1").status, queue.view("J1").last_error) == ("SUCCEEDED", None)
    assert [row.outcome for row in queue.history("J1")] == ["succeeded"]


def test_the_end_of_an_earlier_lease_does_not_expire_the_current_one(
    queue: JobQueue, clock: ManualClock
) -> None:
    """The first attempt fails early. Its lease would have ended at 10,000, during the second attempt."""
    queue.submit("mail")
    queue.fail("J1", polled(queue, lease_millis=10_000).token)
    clock.advance_to(1000)
    polled(queue, lease_millis=20_000)
    clock.advance_to(10_000)
    assert queue.sweep() == 0
    assert (queue.view("J1").status, queue.view("J1").lease_until) == ("RUNNING", 21_000)


def test_a_lease_renewed_several_times_expires_only_once(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail")
    token = polled(queue, lease_millis=100).token
    for instant in (50, 60, 70):
        clock.advance_to(instant)
        queue.renew("J1", token, 100)
    clock.advance_to(10_000)
    assert queue.sweep() == 1
    assert [row.ended_at for row in queue.history("J1")] == [170]
    assert queue.view("J1").next_run_at == 1170


@pytest.mark.parametrize("max_attempts", [1, 3])
def test_an_expiry_acts_like_a_failure_reported_at_the_end_of_the_lease(
    make_queue, clock, max_attempts
) -> None:
    """Only the outcome in the history differs."""
    policy = RetryPolicy(max_attempts, 1000, 60_000)
    expiring, failing = make_queue(clock, policy), make_queue(clock, policy)
    for queue in (expiring, failing):
        queue.submit("mail")
    polled(expiring, "a", 1000)
    token = polled(failing, "a", 9000).token
    clock.advance_to(1000)
    failing.fail("J1", token, "lease expired")
    clock.advance_to(5000)
    assert expiring.view("J1") == failing.view("J1")
    assert expiring.dead_letters() == failing.dead_letters()
    (expired,), (reported,) = expiring.history("J1"), failing.history("J1")
    assert (expired.outcome, reported.outcome) == ("expired", "failed")
    assert replace(expired, outcome="failed") == reported


def test_a_lease_that_ends_at_time_zero_expires_like_any_other(make_queue, log) -> None:
    """A lease_until of 0 is falsy, and must not be mistaken for no lease."""
    clock = ManualClock(-10)
    queue = make_queue(clock, RetryPolicy(3, 1000, 60_000), log=log)
    for lease_millis in (10, 50):
        queue.submit("mail")
        lease = queue.poll("w", lease_millis)
    clock.advance_to(10)
    queue.renew("J2", lease.token, 1000)
    events = [(event.kind, event.job_id, event.at) for event in log.events[-3:]]
    assert events == [("lease_expired", "J1", 0), ("retry_scheduled", "J1", 0), ("renewed", "J2", 10)]


def test_a_lease_needs_only_its_first_six_fields():
    lease = Lease("J1", "J1:1", "mail", "", 1, 5000)
    assert (lease.generation, lease.worker_id, lease.tenant, lease.checkpoint) == (0, "", "default", None)


def test_a_lease_lasts_30_seconds_by_default(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail")
    clock.advance_to(500)
    assert queue.poll("A").lease_until == 30_500
