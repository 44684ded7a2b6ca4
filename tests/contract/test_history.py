"""What the queue shows of a job: its view, one row for each hand-out, its result and checkpoint."""

from __future__ import annotations

import hashlib

import pytest

from jobqueue import EventLog, JobQueue, JobStatus, ManualClock, StaleTokenError
from tests.contract.observations import attempt_row, everything, expected_view, outcome, polled


@pytest.fixture
def submitted(queue: JobQueue, clock: ManualClock):
    """Return the queue with one plain job, submitted at 5."""
    clock.advance_to(5)
    queue.submit("mail")
    return queue


def test_a_new_job_is_pending_without_a_history(submitted) -> None:
    """What there is not yet is None; attempts and generations are 0."""
    assert submitted.view("J1") == expected_view()
    assert submitted.history("J1") == []


def test_a_job_shows_what_it_was_submitted_with(queue: JobQueue) -> None:
    """Every argument can be read back."""
    queue.submit("mail", "hello", -3, 900, tenant="acme", cost=12)
    view = queue.view("J1")
    assert (view.type, view.priority, view.next_run_at, view.tenant, view.cost) == ("mail", -3, 900, "acme", 12)
    assert queue.payload("J1") == "hello"


def test_a_running_job_shows_its_lease(submitted, clock: ManualClock) -> None:
    """Worker and end of the lease are shown; next_run_at is the one that made it ready."""
    clock.advance_to(100)
    polled(submitted, "a", 1000)
    running = {"status": JobStatus.RUNNING, "attempts": 1, "generation": 1}
    assert submitted.view("J1") == expected_view(**running, worker_id="a", lease_until=1100)
    assert submitted.history("J1") == [attempt_row(1, "a", 100)]


def test_a_job_that_waits_for_its_retry_has_no_lease(submitted, clock: ManualClock) -> None:
    """It shows its next run and its last error."""
    token = polled(submitted, "a").token
    clock.advance_to(300)
    submitted.fail("J1", token, "x")
    assert submitted.view("J1") == expected_view(attempts=1, generation=1, next_run_at=1300, last_error="x")
    assert submitted.history("J1") == [attempt_row(1, "a", 5, 300, "failed", "x")]


def test_a_cancelled_job_shows_when(submitted, clock: ManualClock) -> None:
    """Cancelled is finished."""
    clock.advance_to(70)
    submitted.cancel("J1")
    assert submitted.view("J1") == expected_view(status=JobStatus.CANCELLED, finished_at=70)


def test_a_dead_job_shows_when_and_why_but_is_not_finished(submitted, clock: ManualClock) -> None:
    """failed_at and dead_reason are for the dead; finished means succeeded or cancelled."""
    for instant in (5, 2005, 5005):
        clock.advance_to(instant)
        polled(submitted, "a", 500)
    clock.advance_to(9000)
    dead = {"status": JobStatus.DEAD, "attempts": 3, "generation": 3, "next_run_at": 4505}
    why = {"last_error": "lease expired", "failed_at": 5505, "dead_reason": "attempts_exhausted"}
    assert submitted.view("J1") == expected_view(**dead, **why)


def test_a_renewal_is_no_hand_out(submitted, clock: ManualClock) -> None:
    """However often a lease is renewed, it is one attempt, from the poll on."""
    token = polled(submitted, "a", 100).token
    for instant in (50, 100, 150):
        clock.advance_to(instant)
        submitted.renew("J1", token, 100)
    assert submitted.history("J1") == [attempt_row(1, "a", 5)]
    assert submitted.view("J1").attempts == 1


def test_the_end_of_a_renewed_lease_is_the_end_of_its_attempt(submitted, clock: ManualClock) -> None:
    """ended_at of an expired attempt is the lease end as last renewed."""
    token = polled(submitted, "a", 100).token
    clock.advance_to(50)
    submitted.renew("J1", token, 500)
    clock.advance_to(10_000)
    assert submitted.history("J1") == [attempt_row(1, "a", 5, 550, "expired", "lease expired")]


def test_views_and_histories_are_snapshots(submitted, clock: ManualClock) -> None:
    """What was handed out does not change afterwards, and changing the list changes nothing inside."""
    view, history = submitted.view("J1"), submitted.history("J1")
    polled(submitted, "a", 100)
    assert (view, history) == (expected_view(), [])
    submitted.history("J1").clear()
    assert submitted.history("J1") == [attempt_row(1, "a", 5)]
    clock.advance_to(105)
    assert submitted.view("J1").status == "PENDING"
    submitted.history("J1").clear()
    assert submitted.history("J1") == [attempt_row(1, "a", 5, 105, "expired", "lease expired")]
    assert isinstance(submitted.view("J1").status, JobStatus)


def test_looking_changes_nothing(queue, clock) -> None:
    """Views, payloads, histories and dead letters can be read any number of times."""
    queue.submit("mail")
    polled(queue)
    looks = [everything(queue, submitted=1) for _ in range(3)]
    assert looks[0] == looks[1] == looks[2]
    clock.advance_to(999)
    assert queue.complete("J1", "J1:1") is None


@pytest.mark.over_http
def test_a_result_is_kept_with_its_job(queue: JobQueue) -> None:
    """The view shows the text that the worker reported, exactly."""
    queue.submit("mail")
    queue.complete("J1", polled(queue).token, "sent to 3\r\n\U0001f600")
    assert queue.view("J1").result == "sent to 3\r\n\U0001f600"


@pytest.mark.over_http
@pytest.mark.parametrize("result", [None, ""])
def test_an_empty_result_differs_from_none(queue: JobQueue, result) -> None:
    """None means that there is none."""
    queue.submit("mail")
    queue.complete("J1", polled(queue).token, result)
    assert queue.view("J1").result == result


@pytest.mark.over_http
def test_the_first_result_is_the_only_one(queue: JobQueue) -> None:
    """A second report is refused and changes nothing."""
    queue.submit("mail")
    token = polled(queue).token
    queue.complete("J1", token, "first")
    with pytest.raises(StaleTokenError):
        queue.complete("J1", token, "second")
    assert queue.view("J1").result == "first"


@pytest.mark.over_http
@pytest.mark.not_over_http("events stay where the queue is")
def test_a_result_is_reported_with_its_hash(queue: JobQueue, log: EventLog) -> None:
    """The event carries the text and its SHA-256; without a result, neither."""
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
    """Anything else is refused by name, and the lease goes on."""
    queue.submit("mail")
    token = polled(queue).token
    with pytest.raises(error, match="result"):
        queue.complete("J1", token, text)
    with pytest.raises(error, match="checkpoint"):
        queue.renew("J1", token, 1000, text)
    assert queue.complete("J1", token) is None


@pytest.mark.over_http
def test_a_later_attempt_goes_on_from_the_checkpoint(queue: JobQueue, clock: ManualClock) -> None:
    """What a renewal left behind is handed out with the next lease, also after a crash."""
    queue.submit("mail")
    first = polled(queue, lease_millis=1000)
    assert first.checkpoint is None
    assert queue.renew("J1", first.token, 1000, checkpoint="page 7").checkpoint == "page 7"
    clock.advance_to(2000)
    assert polled(queue).checkpoint == "page 7"


@pytest.mark.over_http
def test_a_renewal_without_a_checkpoint_keeps_the_last_one(queue: JobQueue) -> None:
    """None leaves it as it is; an empty text replaces it."""
    queue.submit("mail")
    token = polled(queue).token
    queue.renew("J1", token, 1000, "one")
    assert queue.renew("J1", token, 1000).checkpoint == "one"
    assert queue.renew("J1", token, 1000, "").checkpoint == ""


@pytest.mark.over_http
def test_a_checkpoint_outlives_a_failure_a_release_and_a_redrive(one_try: JobQueue) -> None:
    """It belongs to the job, not to the attempt."""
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
def test_a_stale_worker_leaves_no_checkpoint(queue: JobQueue, clock: ManualClock) -> None:
    """Who lost the job cannot move the successor's starting point."""
    queue.submit("mail")
    stale = polled(queue, lease_millis=1000).token
    clock.advance_to(2000)
    lease = polled(queue)
    assert isinstance(outcome(queue.renew, "J1", stale, 1000, "old"), StaleTokenError)
    assert queue.renew("J1", lease.token, 1000).checkpoint is None
