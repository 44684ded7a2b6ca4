"""The queue's specification: one test for each rule, in the order in which to learn them.

Each runs in memory, on SQLite and on PostgreSQL; `over_http` adds the HTTP client. The other files of this
folder have the edge cases and the options. Times are milliseconds.

    clock     a `ManualClock` at 0
    queue     three attempts for each job, and backoffs of 1, 2, 4, ... up to 60 seconds
    one_try   a queue with one attempt for each job
    polled    polls a queue that must have a ready job, by default with a lease of 1000
"""

from types import SimpleNamespace

import pytest

from jobqueue import IllegalStateError, JobStatus, Lease, RetryPolicy, StaleTokenError, WeightedBands
from tests.contract.observations import (
    REPORTS,
    assert_refused,
    attempt_row,
    bands_served,
    everything,
    expected_view,
    fill_bands,
    fill_tenants,
    job_state,
    last_error_after,
    outcome,
    polled,
    polled_ids,
    queue_with_bands,
    queue_with_costs,
    submit_as,
    submit_costs,
    submit_dead,
    tenants_served,
)
from tests.contract.together import run_together

# -- the operations ------------------------------------------------------------------------------------------


@pytest.mark.over_http
def test_ids_count_from_one_in_submission_order(queue):
    """Ids are J1, J2, ... whatever was submitted."""
    ids = [queue.submit("mail", priority=-n, run_at_millis=n) for n in range(1, 13)]
    assert ids == ["J1", "J2", "J3", "J4", "J5", "J6", "J7", "J8", "J9", "J10", "J11", "J12"]


def test_a_missing_payload_is_stored_as_empty_text(queue):
    """payload=None is stored as empty text."""
    queue.submit("mail", None)
    queue.submit("mail")
    assert (queue.payload("J1"), queue.payload("J2"), polled(queue).payload) == ("", "", "")


@pytest.mark.over_http
def test_no_run_at_means_now(queue, clock):
    """run_at_millis=None is the instant of the submit; 0 is an instant like any other."""
    clock.advance_to(700)
    assert queue.view(queue.submit("mail")).next_run_at == 700
    assert queue.view(queue.submit("mail", run_at_millis=0)).next_run_at == 0


def test_a_refused_submit_uses_up_no_id(queue):
    """Ids have no gaps, however many calls were refused in between."""
    assert isinstance(outcome(queue.submit, "mail", cost=0), ValueError)
    assert isinstance(outcome(queue.submit, ""), ValueError)
    assert isinstance(outcome(queue.submit, "mail", "\0"), ValueError)
    assert queue.submit("mail") == "J1"
    assert isinstance(outcome(queue.submit, "mail", 3), TypeError)
    assert queue.submit("mail") == "J2"


@pytest.mark.over_http
def test_a_lease_carries_all_that_a_worker_needs(queue, clock):
    """The worker gets the job, its token, its attempt and the end of its lease, and needs no second call."""
    clock.advance_to(250)
    queue.submit("mail", "hello", tenant="acme")
    assert queue.poll("worker-a", 5000) == Lease(
        job_id="J1",
        token="J1:1",  # noqa: S106 - a token fences, it is no secret
        type="mail",
        payload="hello",
        attempt=1,
        lease_until=5250,
        generation=1,
        worker_id="worker-a",
        tenant="acme",
        checkpoint=None,
    )


@pytest.mark.over_http
def test_an_attempt_counts_from_the_hand_out(queue):
    """A worker that dies without a word has still used up an attempt."""
    queue.submit("mail")
    polled(queue)
    assert (queue.view("J1").status, queue.view("J1").attempts) == ("RUNNING", 1)


@pytest.mark.over_http
def test_an_empty_queue_hands_out_nothing(queue):
    """A poll without a ready job returns None."""
    assert queue.poll("w", 1000) is None


@pytest.mark.one_store("arguments are checked before any store is asked")
@pytest.mark.parametrize("millis", [0, -1, -(2**53 - 1)])
def test_a_lease_lasts_at_least_one_millisecond(queue, millis):
    queue.submit("mail")
    queue.submit("mail")
    lease = polled(queue)
    before = everything(queue, submitted=2)
    with pytest.raises(ValueError, match="lease_millis"):
        queue.poll("w", millis)
    with pytest.raises(ValueError, match="lease_millis"):
        queue.renew("J1", lease.token, millis)
    assert everything(queue, submitted=2) == before
    assert queue.submit("next") == "J3"


def test_a_succeeded_job_shows_when_and_has_no_lease(queue, clock):
    """With the attempt the lease is over: nobody holds the job any more."""
    clock.advance_to(5)
    queue.submit("mail")
    token = polled(queue, "a").token
    clock.advance_to(300)
    queue.complete("J1", token)
    done = {"status": JobStatus.SUCCEEDED, "attempts": 1, "generation": 1, "finished_at": 300}
    assert queue.view("J1") == expected_view(**done)
    assert queue.history("J1") == [attempt_row(1, "a", 5, 300, "succeeded", None)]


@pytest.mark.over_http
@pytest.mark.each_over_stores
@pytest.mark.parametrize(
    ("error", "text"),
    [
        (None, "failed"),
        ("", ""),
        ("disk full", "disk full"),
        (ValueError("bad size"), "ValueError: bad size"),
        (KeyError("k"), "KeyError: 'k'"),
        (KeyboardInterrupt("stop"), "KeyboardInterrupt: stop"),
    ],
    ids=repr,
)
def test_an_error_is_kept_as_text(queue, error, text):
    """None reads as `failed`, an exception as its type and text, anything else as it came."""
    assert last_error_after(queue, error) == text


@pytest.mark.over_http
@pytest.mark.parametrize(
    ("renewed_at", "lease_millis", "lease_until"),
    [(0, 1000, 2000), (0, 2000, 2000), (0, 2001, 2001), (1500, 2000, 3500), (1999, 1, 2000), (1999, 2, 2001)],
)
def test_renew_counts_from_now_and_never_shortens_a_lease(queue, clock, renewed_at, lease_millis, lease_until):
    """lease_until becomes max(old, now + lease), never old + lease."""
    queue.submit("mail")
    lease = polled(queue, "a", 2000)
    clock.advance_to(renewed_at)
    renewed = queue.renew("J1", lease.token, lease_millis)
    assert renewed.lease_until == queue.view("J1").lease_until == lease_until
    assert (renewed.token, renewed.attempt, renewed.generation) == (lease.token, 1, 1)
    assert (renewed.worker_id, renewed.payload, renewed.type) == ("a", "", "mail")


def test_history_has_one_row_per_hand_out_oldest_first(queue, clock):
    """The history tells who had the job, from when to when, and how each attempt ended."""
    queue.submit("mail")
    polled(queue, "a", 1000)
    clock.advance_to(2500)
    lease = polled(queue, "b", 1000)
    clock.advance_to(2600)
    queue.fail("J1", lease.token, "disk full")
    clock.advance_to(9000)
    polled(queue, "c", 1000)
    details = [
        attempt_row(1, "a", 0, 1000, "expired", "lease expired"),
        attempt_row(2, "b", 2500, 2600, "failed", "disk full"),
    ]
    assert queue.history("J1") == [*details, attempt_row(3, "c", 9000)]
    queue.complete("J1", "J1:3")
    assert queue.history("J1") == [*details, attempt_row(3, "c", 9000, 9000, "succeeded", None)]


def test_dead_letters_come_in_submission_order(one_try):
    """J2 is listed before J10, and the order of death does not matter."""
    for priority in range(12):
        one_try.submit("mail", priority=priority)
    for _ in range(12):
        lease = polled(one_try)
        one_try.fail(lease.job_id, lease.token)
    assert [view.id for view in one_try.dead_letters()] == [f"J{n}" for n in range(1, 13)]


def test_retry_dead_makes_a_job_ready_now_with_fresh_attempts(one_try, clock):
    """The job is PENDING, due at this instant, with no attempt used; what it had been through stays."""
    one_try.submit("mail", "hello", priority=3, tenant="acme", cost=7)
    one_try.fail("J1", polled(one_try).token, "x")
    history = one_try.history("J1")
    clock.advance_to(10_000)
    assert one_try.retry_dead("J1") is None
    view = one_try.view("J1")
    assert (view.status, view.attempts, view.next_run_at) == ("PENDING", 0, 10_000)
    assert (view.failed_at, view.dead_reason, view.last_error) == (None, None, "x")
    assert (view.id, view.priority, view.tenant, view.cost, view.submitted_at) == ("J1", 3, "acme", 7, 0)
    assert (view.generation, view.redrive_generation) == (1, 1)
    assert (one_try.history("J1"), one_try.payload("J1")) == (history, "hello")
    assert one_try.dead_letters() == []


def test_retry_dead_refuses_a_job_that_is_no_longer_dead(one_try):
    """Once brought back, the job is dead no longer."""
    submit_dead(one_try, 1)
    one_try.retry_dead("J1")
    with pytest.raises(IllegalStateError):
        one_try.retry_dead("J1")
    assert one_try.view("J1").redrive_generation == 1


@pytest.mark.over_http
def test_a_cancelled_job_is_never_handed_out(queue, clock):
    """A cancel takes the job out of the line and leaves the others in their order."""
    for _ in range(3):
        queue.submit("mail")
    clock.advance_to(5)
    assert queue.cancel("J2") is None
    assert polled_ids(queue) == ["J1", "J3"]
    clock.advance_to(10**9)
    queue.sweep()
    view = queue.view("J2")
    assert (view.status, view.attempts, view.finished_at, view.last_error) == ("CANCELLED", 0, 5, None)
    assert (queue.history("J2"), queue.payload("J2")) == ([], "")


@pytest.mark.over_http
@pytest.mark.parametrize("status", ["RUNNING", "SUCCEEDED", "DEAD", "CANCELLED"])
def test_only_a_pending_job_can_be_cancelled(one_try, status):
    """From any other state cancel is refused, says what it found, and changes nothing."""
    submit_as(one_try, status)
    before = everything(one_try, submitted=1)
    with pytest.raises(IllegalStateError) as refusal:
        one_try.cancel("J1")
    assert not isinstance(refusal.value, StaleTokenError)
    assert [part for part in ("cancel", "J1", status, "PENDING") if part not in str(refusal.value)] == []
    assert everything(one_try, submitted=1) == before


@pytest.mark.over_http
def test_sweep_says_how_many_leases_it_ended(queue, clock):
    """Sweep counts what it expired itself, once."""
    for _ in range(3):
        queue.submit("mail")
    for lease_millis in (1000, 2000, 3000):
        polled(queue, lease_millis=lease_millis)
    clock.advance_to(999)
    assert queue.sweep() == 0
    clock.advance_to(2000)
    assert queue.sweep() == 2
    assert queue.sweep() == 0
    clock.advance_to(3000)
    queue.view("J3")
    assert queue.sweep() == 0


# -- ready, and best -----------------------------------------------------------------------------------------


@pytest.mark.over_http
def test_a_job_is_ready_at_its_run_at_and_not_before(queue, clock):
    """Ready means run_at <= now."""
    queue.submit("mail", run_at_millis=1000)
    clock.advance_to(999)
    assert queue.poll("w", 1000) is None
    clock.advance_to(1000)
    assert polled(queue).job_id == "J1"


@pytest.mark.over_http
def test_the_highest_priority_goes_first(queue):
    """Priority decides before everything else; it may be negative."""
    for priority in (0, -1, 5, 1):
        queue.submit("mail", priority=priority)
    assert polled_ids(queue) == ["J3", "J4", "J1", "J2"]


@pytest.mark.over_http
def test_among_equal_priorities_the_earliest_run_at_goes_first(queue, clock):
    """The job that has been due for longest is served first, not the one submitted first."""
    for run_at in (300, 100, 200):
        queue.submit("mail", run_at_millis=run_at)
    clock.advance_to(300)
    assert polled_ids(queue) == ["J2", "J3", "J1"]


@pytest.mark.over_http
def test_ties_are_broken_by_submission_order_as_numbers(queue):
    """J2 goes before J10: submission order is the order of the numbers, not of the texts."""
    for _ in range(12):
        queue.submit("mail")
    assert polled_ids(queue) == [f"J{n}" for n in range(1, 13)]


# -- tokens --------------------------------------------------------------------------------------------------


@pytest.mark.over_http
def test_a_token_is_readable_text_of_id_and_generation(queue, clock):
    """The token names the job and how often it has been handed out."""
    queue.submit("mail")
    queue.submit("mail")
    first, other = polled(queue), polled(queue)
    clock.advance_to(2000)
    again = polled(queue)
    assert [lease.token for lease in (first, other, again)] == ["J1:1", "J2:1", "J1:2"]
    assert [lease.generation for lease in (first, other, again)] == [1, 1, 2]
    assert [type(lease.token) for lease in (first, other, again)] == [str, str, str]


@pytest.mark.over_http
@pytest.mark.parametrize("call", REPORTS.values(), ids=REPORTS.keys())
def test_an_old_token_is_refused_once_another_worker_has_the_job(queue, clock, call):
    """Once somebody else holds the job, the first worker is refused and the second one keeps its lease."""
    queue.submit("mail")
    queue.submit("mail", run_at_millis=10**9)
    zombie = polled(queue, "a", 1000)
    clock.advance_to(2000)
    successor = polled(queue, "b", 5000)
    assert_refused(queue, call, "J1", zombie.token, "stale_generation")
    assert (queue.view("J1").worker_id, queue.view("J1").lease_until) == ("b", 7000)
    queue.complete("J1", successor.token)


@pytest.mark.over_http
@pytest.mark.parametrize("call", REPORTS.values(), ids=REPORTS.keys())
def test_the_token_of_another_job_never_works(queue, call):
    """A token of J1 never works for J2, although both run in the same generation."""
    queue.submit("mail")
    queue.submit("mail")
    first, second = polled(queue), polled(queue)
    assert_refused(queue, call, "J2", first.token, "stale_generation")
    assert_refused(queue, call, "J1", second.token, "stale_generation")


@pytest.mark.over_http
def test_a_redrive_starts_the_attempts_again_but_not_the_generation(one_try):
    """After retry_dead the first attempt is number 1 again, and the token of the earlier life is refused."""
    one_try.submit("mail")
    first = polled(one_try)
    one_try.fail("J1", first.token, "x")
    one_try.retry_dead("J1")
    second = polled(one_try)
    assert (second.attempt, second.generation) == (1, 2)
    assert_refused(one_try, REPORTS["complete"], "J1", first.token, "stale_generation", submitted=1)
    assert one_try.complete("J1", second.token) is None


# -- expiry --------------------------------------------------------------------------------------------------


@pytest.mark.over_http
def test_a_lease_is_valid_until_just_before_its_end(queue, clock):
    """A lease of 1000 from 0 still counts at 999."""
    queue.submit("mail")
    token = polled(queue, lease_millis=1000).token
    clock.advance_to(999)
    assert queue.complete("J1", token) is None
    assert queue.view("J1").status == "SUCCEEDED"


@pytest.mark.over_http
@pytest.mark.parametrize(
    "call",
    [
        lambda queue: queue.complete("J1", "J1:1"),
        lambda queue: queue.fail("J1", "J1:1", "x"),
        lambda queue: queue.renew("J1", "J1:1", 1000),
    ],
    ids=["complete", "fail", "renew"],
)
def test_reports_are_refused_from_the_instant_of_the_leases_end(queue, clock, call):
    """The old holder is refused from lease_until on, also when no other call came in between."""
    queue.submit("mail")
    polled(queue, lease_millis=1000)
    clock.advance_to(1000)
    with pytest.raises(StaleTokenError) as refusal:
        call(queue)
    assert refusal.value.reason == "lease_expired"
    view = queue.view("J1")
    assert (view.status, view.attempts, view.next_run_at) == ("PENDING", 1, 2000)
    assert view.last_error == "lease expired"
    assert [(row.attempt, row.ended_at) for row in queue.history("J1")] == [(1, 1000)]


@pytest.mark.over_http
def test_a_late_poll_counts_the_backoff_from_the_end_of_the_lease(queue, clock):
    """The attempt failed at lease_until, not when somebody noticed."""
    queue.submit("mail")
    polled(queue, lease_millis=5000)
    clock.advance_to(60_000)
    lease = polled(queue, lease_millis=5000)
    assert (lease.job_id, lease.attempt, lease.lease_until) == ("J1", 2, 65_000)
    assert queue.view("J1").next_run_at == 6000


@pytest.mark.over_http
def test_two_late_expiries_queue_up_by_the_ends_of_their_leases(queue, clock):
    """Whose lease ended first is due first, although both were noticed at once."""
    queue.submit("mail")
    queue.submit("mail")
    polled(queue, lease_millis=9000)
    polled(queue, lease_millis=5000)
    clock.advance_to(20_000)
    first, second = polled(queue), polled(queue)
    assert (first.job_id, queue.view("J2").next_run_at) == ("J2", 6000)
    assert (second.job_id, queue.view("J1").next_run_at) == ("J1", 10_000)


# -- every call first expires what is due --------------------------------------------------------------------


@pytest.mark.over_http
def test_a_poll_at_the_instant_expires_the_lease_first(queue, clock):
    """At lease_until the job waits for its backoff; the poll that notices does not get it."""
    queue.submit("mail")
    polled(queue, lease_millis=1000)
    clock.advance_to(1000)
    assert queue.poll("v", 1000) is None
    assert (queue.view("J1").status, queue.view("J1").next_run_at) == ("PENDING", 2000)


@pytest.mark.over_http
@pytest.mark.parametrize("look", ["view", "history", "dead_letters"])
def test_nobody_sees_a_running_job_whose_lease_is_over(one_try, clock, look):
    """Looking at a job shows it as time has left it, also when nobody polled or swept."""
    one_try.submit("mail")
    polled(one_try, lease_millis=1000)
    clock.advance_to(1000)
    if look == "view":
        assert one_try.view("J1").status == "DEAD"
    elif look == "history":
        assert [row.outcome for row in one_try.history("J1")] == ["expired"]
    else:
        assert [view.id for view in one_try.dead_letters()] == ["J1"]


def test_what_is_due_expires_by_instant_then_by_submission_order(queue, clock, log):
    """Leases that end at one instant expire in submission order, not in the order of hand-out."""
    for priority in (0, 1, 2):
        queue.submit("mail", priority=priority)
    polled(queue, lease_millis=2000)
    polled(queue, lease_millis=1000)
    polled(queue, lease_millis=2000)
    clock.advance_to(9000)
    queue.sweep()
    expiries = [(event.at, event.job_id) for event in log.events if event.kind == "lease_expired"]
    assert expiries == [(1000, "J2"), (2000, "J1"), (2000, "J3")]


# -- retry, or dead letter -----------------------------------------------------------------------------------


@pytest.mark.over_http
def test_the_backoff_doubles_up_to_its_cap(make_queue, clock):
    """After the n-th attempt a job waits min(cap, base * 2**(n-1)) from the failure on."""
    queue = make_queue(clock, RetryPolicy(9, 1000, 60_000))
    queue.submit("mail")
    waits = []
    for _ in range(8):
        queue.fail("J1", polled(queue).token)
        waits.append(queue.view("J1").next_run_at - clock.now())
        clock.advance_to(queue.view("J1").next_run_at)
    assert waits == [1000, 2000, 4000, 8000, 16_000, 32_000, 60_000, 60_000]


@pytest.mark.over_http
def test_the_backoff_counts_from_the_failure(queue, clock):
    """The wait begins when the worker reports, not when the job was polled or submitted."""
    queue.submit("mail")
    token = polled(queue, lease_millis=10_000).token
    clock.advance_to(700)
    assert queue.fail("J1", token, "x") is None
    view = queue.view("J1")
    assert (view.status, view.attempts, view.next_run_at, view.last_error) == ("PENDING", 1, 1700, "x")


def test_a_crash_loop_ends_as_a_dead_letter(queue, clock):
    """Three workers vanish; the third lease's end is the death of the job, whenever it is noticed."""
    queue.submit("mail")
    attempts = []
    for instant in (0, 5000, 10_000, 15_000):
        clock.advance_to(instant)
        lease = queue.poll("w", 1000)
        attempts.append(lease and lease.attempt)
    assert attempts == [1, 2, 3, None]
    assert (queue.view("J1").status, queue.view("J1").failed_at) == ("DEAD", 11_000)
    assert [row.ended_at for row in queue.history("J1")] == [1000, 6000, 11_000]


# -- what a redrive keeps ------------------------------------------------------------------------------------


def test_a_redriven_job_goes_before_younger_jobs_that_are_due_at_the_same_instant(one_try, clock):
    """Its place in submission order is the old one; its run_at is the instant of the redrive."""
    submit_dead(one_try, 1)
    clock.advance_to(100)
    one_try.submit("mail")
    one_try.submit("mail", run_at_millis=99)
    one_try.retry_dead("J1")
    assert polled_ids(one_try) == ["J3", "J1", "J2"]


@pytest.mark.over_http
def test_only_a_failed_attempt_changes_the_last_error(queue, clock):
    """Polls, renewals, successes and cancels leave last_error as it was."""
    queue.submit("mail")
    assert queue.view("J1").last_error is None
    queue.fail("J1", polled(queue).token, "first")
    clock.advance_to(1000)
    lease = polled(queue)
    assert queue.view("J1").last_error == "first"
    queue.renew("J1", lease.token, 5000)
    assert queue.view("J1").last_error == "first"
    queue.fail("J1", lease.token, "second")
    queue.cancel("J1")
    assert queue.view("J1").last_error == "second"


# -- exactly one worker --------------------------------------------------------------------------------------


def test_one_job_goes_to_one_of_many_pollers(queue):
    """Whenever 16 threads ask for the only job at once, one gets it and the others get None."""
    for _ in range(40):
        job_id = queue.submit("mail")
        leases = [lease for lease in run_together(16, lambda n: queue.poll(f"w{n}", 1_000_000)) if lease]
        assert [lease.job_id for lease in leases] == [job_id]
        assert queue.view(job_id).worker_id == leases[0].worker_id


# -- the clock -----------------------------------------------------------------------------------------------


def test_a_clock_that_goes_back_revives_no_lease(make_queue):
    """Setting the clock back revives no lease."""
    wandering = SimpleNamespace(instant=10_000, now=lambda: wandering.instant)
    queue = make_queue(wandering, RetryPolicy(3, 1000, 60_000))
    queue.submit("mail")
    token = polled(queue, lease_millis=1000).token
    wandering.instant = 11_000
    assert queue.sweep() == 1
    wandering.instant = 10_500
    with pytest.raises(StaleTokenError) as refusal:
        queue.complete("J1", token)
    assert refusal.value.reason == "lease_expired"


# -- an error's text -----------------------------------------------------------------------------------------


@pytest.mark.over_http
@pytest.mark.each_over_stores
@pytest.mark.parametrize(
    ("error", "text"),
    [
        ("a\0b", "a\ufffdb"),
        ("a\ud800b\udfff", "a\ufffdb\ufffd"),
        ("\ud83d\ude00", "\ufffd\ufffd"),
        (ValueError("a\0"), "ValueError: a\ufffd"),
        ("\U0001f600", "\U0001f600"),
    ],
)
def test_characters_that_no_store_could_keep_are_replaced(queue, error, text):
    """A NUL or lone surrogate becomes U+FFFD; reporting a failure never fails."""
    assert last_error_after(queue, error) == text


@pytest.mark.over_http
@pytest.mark.parametrize("error", ["x" * 65_537, "x" * 1_000_000, ValueError("x" * 65_536)])
def test_a_longer_error_is_cut_with_a_note(queue, error):
    """What is kept is 65,536 characters with the note, so that a report of any length is accepted."""
    text = last_error_after(queue, error)
    assert len(text) == 65_536
    assert "cut" in text[-200:]
    assert text.startswith("ValueError: xx" if isinstance(error, ValueError) else "xx")


# -- memory --------------------------------------------------------------------------------------------------


def test_the_newest_finished_jobs_are_kept_with_their_history(make_queue, clock):
    """The oldest finished job is forgotten as soon as there are more than n."""
    queue = make_queue(clock, RetryPolicy(3, 1000, 60_000), keep_finished=2)
    submit_as(queue, "SUCCEEDED")
    submit_as(queue, "SUCCEEDED")
    assert queue.view("J1").status == "SUCCEEDED"
    submit_as(queue, "SUCCEEDED")
    assert job_state(queue, "J1") is None
    assert [row.outcome for n in (2, 3) for row in queue.history(f"J{n}")] == ["succeeded", "succeeded"]


def test_jobs_that_are_not_finished_stay_however_many_there_are(make_queue, clock):
    """DEAD, RUNNING and PENDING jobs are not subject to keep_finished."""
    queue = make_queue(clock, RetryPolicy(1, 1000, 60_000), keep_finished=1)
    for _ in range(4):
        queue.submit("mail")
    for _ in range(2):
        lease = polled(queue)
        queue.fail(lease.job_id, lease.token)
    polled(queue)
    before = everything(queue, submitted=4)
    for _ in range(50):
        queue.cancel(queue.submit("mail", run_at_millis=clock.now() + 9))
    assert everything(queue, submitted=4) == before
    assert [view.id for view in queue.dead_letters()] == ["J1", "J2"]


# -- the fair order ------------------------------------------------------------------------------------------


def test_each_band_gets_its_slots(make_queue, clock):
    """All bands full, twelve polls: six H, four N, two L, in the order of the cycle."""
    queue = queue_with_bands(make_queue, clock)
    fill_bands(queue, H=20, N=20, L=20)
    assert bands_served(queue, 12) == "HHHNNLHHHNNL"


@pytest.mark.parametrize(
    ("jobs", "polls", "served"),
    [
        ({"N": 20, "L": 20}, 12, "NNLNNLNNLNNL"),
        ({"H": 20, "L": 20}, 12, "HHHLHHHLHHHL"),
        ({"H": 2, "N": 20, "L": 20}, 12, "HHNNLNNLNNLN"),
        ({"L": 20}, 4, "LLLL"),
        ({"H": 20, "N": 20}, 10, "HHHNNHHHNN"),
    ],
    ids=["H empty", "N empty", "two H only", "L only", "L empty"],
)
def test_a_slot_without_work_is_skipped_and_the_cycle_goes_on(make_queue, clock, jobs, polls, served):
    """The next slot that has work is served, whatever its band; not always the highest band."""
    queue = queue_with_bands(make_queue, clock)
    fill_bands(queue, **jobs)
    assert bands_served(queue, polls) == served


@pytest.mark.parametrize(
    ("weights", "cycle"),
    [
        ({"H": 3, "N": 2, "L": 1}, "HHHNNL"),
        ({"H": 7, "N": 3}, "HHHHHHHNNN"),
        ({"H": 6, "N": 4, "L": 2}, "HHHNNL"),
        ({"L": 4, "N": 2}, "NLL"),
        ({"N": 5}, "N"),
        ({"H": 0, "L": 9}, "L"),
    ],
)
def test_weights_make_a_cycle(weights, cycle):
    """Divided by their greatest common divisor, one block for each band, highest first."""
    assert WeightedBands.from_weights(**weights).cycle == cycle
    assert WeightedBands().cycle == "HHHNNL"


def test_a_flood_of_one_tenant_does_not_hold_up_another(make_queue, clock):
    """A has a thousand jobs and B has one: B's is the second hand-out."""
    queue = queue_with_bands(make_queue, clock)
    fill_tenants(queue, A=1000, B=1)
    assert tenants_served(queue, 5) == "A B A A A"


def test_tenants_take_turns_by_name(make_queue, clock):
    """As long as each has work; who has none left is passed over."""
    queue = queue_with_bands(make_queue, clock)
    fill_tenants(queue, A=10, B=2, C=3)
    assert tenants_served(queue, 15) == "A B C A B C A C A A A A A A A"


def test_costs_are_shared_evenly(make_queue, clock):
    """Quantum 10, A's jobs cost 10, B's 30: three of A for one of B."""
    queue = queue_with_costs(make_queue, clock)
    submit_costs(queue, "A", *[10] * 20)
    submit_costs(queue, "B", *[30] * 20)
    assert tenants_served(queue, 16) == "A A A B A A A B A A A B A A A B"


def test_a_very_large_job_comes_when_it_is_paid_for(make_queue, clock):
    """B's job of 1000 is hand-out 101, after a hundred of A; not the second, and not never."""
    queue = queue_with_costs(make_queue, clock)
    submit_costs(queue, "A", *[10] * 150)
    submit_costs(queue, "B", 1000)
    served = tenants_served(queue, 120).split()
    assert (served.index("B"), served.count("B")) == (100, 1)


@pytest.mark.parametrize(
    ("priority", "instant"), [(0, 60_000), (-1, 120_000)], ids=["normal to high", "low to high"]
)
def test_a_job_gains_a_band_at_the_very_instant(make_queue, clock, priority, instant):
    """One millisecond before a full minute it has not; at the minute it has, without anybody's sweep."""
    queue = queue_with_bands(make_queue, clock, WeightedBands("H", aging_millis=60_000))
    queue.submit("mail", priority=priority)
    clock.advance_to(instant - 1)
    queue.submit("mail", priority=1)
    assert queue.next_up(1) == ["J2"]
    clock.advance_to(instant)
    assert queue.next_up(1) == ["J1"]
