"""What you can read about a job: its view, its history of attempts, its result and its checkpoint."""

from __future__ import annotations

import hashlib

import pytest

from jobqueue import EventLog, JobQueue, JobStatus, ManualClock, StaleTokenError
from tests.contract.observations import attempt_row, everything, expected_view, outcome, polled


@pytest.fixture
def queue_with_job(queue: JobQueue, clock: ManualClock):
    """Return the queue with one plain job, submitted at 5."""
    clock.advance_to(5)
    queue.submit("mail")
    return queue


def test_a_new_job_is_pending_without_a_history(queue_with_job) -> None:
    assert queue_with_job.view("J1") == expected_view()
    assert queue_with_job.history("J1") == []


def test_a_job_shows_what_it_was_submitted_with(queue: JobQueue) -> None:
    queue.submit("mail", "hello", -3, 900, tenant="acme", cost=12)
    view = queue.view("J1")
    assert (view.type, view.priority, view.next_run_at, view.tenant, view.cost) == ("mail", -3, 900, "acme", 12)
    assert queue.payload("J1") == "hello"


def test_a_running_job_shows_its_lease(queue_with_job, clock: ManualClock) -> None:
    clock.advance_to(100)
    polled(queue_with_job, "a", 1000)
    running = {"status": JobStatus.RUNNING, "attempts": 1, "generation": 1}
    assert queue_with_job.view("J1") == expected_view(**running, worker_id="a", lease_until=1100)
    assert queue_with_job.history("J1") == [attempt_row(1, "a", 100)]


def test_a_job_that_waits_for_its_retry_has_no_lease(queue_with_job, clock: ManualClock) -> None:
    token = polled(queue_with_job, "a").token
    clock.advance_to(300)
    queue_with_job.fail("J1", token, "x")
    assert queue_with_job.view("J1") == expected_view(
        attempts=1, generation=1, next_run_at=1300, last_error="x"
    )
    assert queue_with_job.history("J1") == [attempt_row(1, "a", 5, 300, "failed", "x")]


def test_a_cancelled_job_has_a_finished_at(queue_with_job, clock: ManualClock) -> None:
    clock.advance_to(70)
    queue_with_job.cancel("J1")
    assert queue_with_job.view("J1") == expected_view(status=JobStatus.CANCELLED, finished_at=70)


def test_a_dead_job_has_a_failed_at_and_a_reason_but_no_finished_at(queue_with_job, clock: ManualClock) -> None:
    """Only succeeded and cancelled jobs count as finished."""
    for instant in (5, 2005, 5005):
        clock.advance_to(instant)
        polled(queue_with_job, "a", 500)
    clock.advance_to(9000)
    dead = {"status": JobStatus.DEAD, "attempts": 3, "generation": 3, "next_run_at": 4505}
    why = {"last_error": "lease expired", "failed_at": 5505, "dead_reason": "attempts_exhausted"}
    assert queue_with_job.view("J1") == expected_view(**dead, **why)


def test_a_renewal_does_not_add_an_attempt(queue_with_job, clock: ManualClock) -> None:
    token = polled(queue_with_job, "a", 100).token
    for instant in (50, 100, 150):
        clock.advance_to(instant)
        queue_with_job.renew("J1", token, 100)
    assert queue_with_job.history("J1") == [attempt_row(1, "a", 5)]
    assert queue_with_job.view("J1").attempts == 1


def test_an_expired_attempt_ends_at_its_renewed_lease_until(queue_with_job, clock: ManualClock) -> None:
    token = polled(queue_with_job, "a", 100).token
    clock.advance_to(50)
    queue_with_job.renew("J1", token, 500)
    clock.advance_to(10_000)
    assert queue_with_job.history("J1") == [attempt_row(1, "a", 5, 550, "expired", "lease expired")]


def test_views_and_histories_are_snapshots(queue_with_job, clock: ManualClock) -> None:
    view, history = queue_with_job.view("J1"), queue_with_job.history("J1")
    polled(queue_with_job, "a", 100)
    assert (view, history) == (expected_view(), [])
    queue_with_job.history("J1").clear()
    assert queue_with_job.history("J1") == [attempt_row(1, "a", 5)]
    clock.advance_to(105)
    assert queue_with_job.view("J1").status == "PENDING"
    queue_with_job.history("J1").clear()
    assert queue_with_job.history("J1") == [attempt_row(1, "a", 5, 105, "expired", "lease expired")]
    assert isinstance(queue_with_job.view("J1").status, JobStatus)


def test_reading_a_job_does_not_change_it(queue, clock) -> None:
    queue.submit("mail")
    polled(queue)
    snapshots = [everything(queue, submitted=1) for _ in range(3)]
    assert snapshots[0] == snapshots[1] == snapshots[2]
    clock.advance_to(999)
    assert queue.complete("J1", "J1:1") is None


@pytest.mark.over_http
def test_a_result_is_kept_with_its_job(queue: JobQueue) -> None:
    queue.submit("mail")
    queue.complete("J1", polled(queue).token, "sent to 3\r\n\U0001f600")
    assert queue.view("J1").result == "sent to 3\r\n\U0001f600"


@pytest.mark.over_http
@pytest.mark.parametrize("result", [None, ""])
def test_an_empty_result_differs_from_none(queue: JobQueue, result) -> None:
    queue.submit("mail")
    queue.complete("J1", polled(queue).token, result)
    assert queue.view("J1").result == result


@pytest.mark.over_http
def test_a_second_complete_cannot_replace_the_result(queue: JobQueue) -> None:
    queue.submit("mail")
    token = polled(queue).token
    queue.complete("J1", token, "first")
    with pytest.raises(StaleTokenError):
        queue.complete("J1", token, "second")
    assert queue.view("J1").result == "first"


@pytest.mark.over_http
@pytest.mark.not_over_http("the HTTP client has no events")
def test_the_completed_event_carries_the_result_and_its_sha256(queue: JobQueue, log: EventLog) -> None:
    queue.submit("mail")
    queue.submit("mail")
    queue.complete("J1", polled(queue).token, "\u00e4")
    queue.complete("J2", polled(queue).token)
    first, second = [event.detail for event in log.events if event.kind == "completed"]
    assert (first["result"], first["result_sha256"]) == ("\u00e4", hashlib.sha256(b"\xc3\xa4").hexdigest())
    assert (second["result"], second["result_sha256"]) == (None, None)


@pytest.mark.over_http
@pytest.mark.parametrize(
    ("text", "error"), [("a\0b", ValueError), ("\ud800", ValueError), (7, TypeError), (b"x", TypeError)]
)
def test_a_result_and_a_checkpoint_must_be_storable_text(queue, text, error) -> None:
    queue.submit("mail")
    token = polled(queue).token
    with pytest.raises(error, match="result"):
        queue.complete("J1", token, text)
    with pytest.raises(error, match="checkpoint"):
        queue.renew("J1", token, 1000, text)
    assert queue.complete("J1", token) is None


@pytest.mark.over_http
def test_the_next_attempt_receives_the_checkpoint(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail")
    first = polled(queue, lease_millis=1000)
    assert first.checkpoint is None
    assert queue.renew("J1", first.token, 1000, checkpoint="page 7").checkpoint == "page 7"
    clock.advance_to(2000)
    assert polled(queue).checkpoint == "page 7"


@pytest.mark.over_http
def test_a_renewal_without_a_checkpoint_keeps_the_last_one(queue: JobQueue) -> None:
    queue.submit("mail")
    token = polled(queue).token
    queue.renew("J1", token, 1000, "one")
    assert queue.renew("J1", token, 1000).checkpoint == "one"
    assert queue.renew("J1", token, 1000, "").checkpoint == ""


@pytest.mark.over_http
def test_a_checkpoint_outlives_a_failure_a_release_and_a_redrive(one_try: JobQueue) -> None:
    """A checkpoint belongs to the job, not to the attempt."""
    one_try.submit("mail")
    token = polled(one_try).token
    one_try.renew("J1", token, 1000, "half")
    one_try.release("J1", token)
    again = polled(one_try)
    assert again.checkpoint == "half"
    one_try.fail("J1", again.token)
    one_try.retry_dead("J1")
    assert polled(one_try).checkpoint == "half"


@pytest.mark.over_http
def test_a_stale_token_cannot_save_a_checkpoint(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail")
    stale = polled(queue, lease_millis=1000).token
    clock.advance_to(2000)
    lease = polled(queue)
    assert isinstance(outcome(queue.renew, "J1", stale, 1000, "old"), StaleTokenError)
    assert queue.renew("J1", lease.token, 1000).checkpoint is None
