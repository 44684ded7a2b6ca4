"""Redriving dead letters, singly or in bulk, with an audit record of who did it and why."""

from __future__ import annotations

import pytest

from jobqueue import (
    IllegalStateError,
    JobQueue,
    Limits,
    ManualClock,
    RetryPolicy,
    StaleTokenError,
    UnknownJobError,
)
from tests.contract.observations import everything, polled, polled_ids, submit_as

AUDIT = {"actor": "ann", "note": "mailbox mended"}


def make_dead_letters(queue: JobQueue, jobs):
    """Submit `jobs` jobs, fail each until it's dead, and return their ids."""
    ids = [queue.submit("mail", f"payload {number}") for number in range(jobs)]
    while (lease := queue.poll("w", 1000)) is not None:
        queue.fail(lease.job_id, lease.token, "boom")
    return ids


def rows(answer):
    return [(row.job_id, row.outcome, row.reason) for row in answer]


def test_a_redrive_resets_the_attempts_and_keeps_the_id_key_and_history(make_queue, clock) -> None:
    queue = make_queue(clock, RetryPolicy(2, 0, 0))
    queue.submit_once("k", "mail")
    for _ in range(2):
        queue.fail("J1", polled(queue).token, "boom")
    clock.advance_to(10_000)
    queue.redrive("J1", **AUDIT)
    view = queue.view("J1")
    assert (view.status, view.attempts, view.next_run_at, view.redrive_generation) == ("PENDING", 0, 10_000, 1)
    assert (view.request_key, view.last_error, view.failed_at, view.dead_reason) == ("k", "boom", None, None)
    lease = polled(queue)
    assert (lease.attempt, lease.token) == (1, "J1:3")
    queue.fail("J1", lease.token)
    assert queue.view("J1").status == "PENDING"
    assert [(row.attempt, row.era) for row in queue.history("J1")] == [(1, 0), (2, 0), (1, 1)]


def test_each_redrive_adds_an_audit_record(one_try, clock) -> None:
    make_dead_letters(one_try, 1)
    assert one_try.redrives("J1") == []
    clock.advance_to(70)
    first = one_try.redrive("J1", **AUDIT)
    assert (first.job_id, first.redrive_generation, first.at, first.actor, first.note) == (
        *("J1", 1, 70, "ann"),
        "mailbox mended",
    )
    one_try.fail("J1", polled(one_try).token)
    second = one_try.redrive("J1", actor="bob", note="")
    assert one_try.redrives("J1") == [first, second]
    assert (second.redrive_generation, second.actor) == (2, "bob")


def test_retry_dead_is_a_redrive_without_actor_and_note(one_try: JobQueue) -> None:
    make_dead_letters(one_try, 1)
    one_try.retry_dead("J1")
    record = one_try.redrives("J1")[0]
    assert (record.redrive_generation, record.actor, record.note) == (1, None, None)
    assert one_try.view("J1").redrive_generation == 1


def test_a_redrive_can_replace_the_payload(one_try) -> None:
    make_dead_letters(one_try, 2)
    one_try.redrive("J1", **AUDIT, payload="better")
    one_try.redrive("J2", **AUDIT)
    assert (one_try.payload("J1"), one_try.payload("J2")) == ("better", "payload 1")
    assert [polled(one_try).payload, polled(one_try).payload] == ["better", "payload 1"]
    assert [one_try.redrives(job_id)[0].has_new_payload for job_id in ("J1", "J2")] == [True, False]


@pytest.mark.parametrize(
    ("details", "accepted"),
    [({}, False), ({"payload": "better"}, True), ({"payload": ""}, True), ({"unchanged": True}, True)],
)
def test_redriving_a_permanent_failure_needs_a_new_payload_or_the_unchanged_flag(
    one_try, details, accepted
) -> None:
    one_try.submit("mail", "bad")
    one_try.fail("J1", polled(one_try).token, permanent=True)
    if accepted:
        one_try.redrive("J1", **AUDIT, **details)
    else:
        with pytest.raises(IllegalStateError, match="permanent"):
            one_try.redrive("J1", **AUDIT, **details)
    assert one_try.view("J1").status == ("PENDING" if accepted else "DEAD")
    assert len(one_try.redrives("J1")) == accepted


@pytest.mark.parametrize("status", ["PENDING", "RUNNING", "SUCCEEDED", "CANCELLED"])
def test_only_a_dead_job_can_be_redriven(one_try, status) -> None:
    submit_as(one_try, status)
    before = everything(one_try, submitted=1)
    with pytest.raises(IllegalStateError, match=status):
        one_try.redrive("J1", **AUDIT)
    assert (everything(one_try, submitted=1), one_try.redrives("J1")) == (before, [])


def test_redrive_and_redrives_refuse_an_unknown_job(one_try) -> None:
    with pytest.raises(UnknownJobError):
        one_try.redrive("J1", **AUDIT)
    with pytest.raises(UnknownJobError):
        one_try.redrives("J1")


@pytest.mark.parametrize(
    ("details", "error"),
    [
        ({"actor": ""}, ValueError),
        ({"actor": None}, TypeError),
        ({"note": "a\0"}, ValueError),
        ({"note": None}, TypeError),
        ({"payload": "\ud800"}, ValueError),
        ({"deadline_millis": "soon"}, TypeError),
    ],
)
def test_redrive_refuses_invalid_arguments(one_try: JobQueue, details, error) -> None:
    make_dead_letters(one_try, 1)
    with pytest.raises(error, match=next(iter(details))):
        one_try.redrive("J1", **{**AUDIT, **details})
    assert one_try.view("J1").status == "DEAD"


def test_a_token_from_before_a_redrive_is_stale(one_try) -> None:
    make_dead_letters(one_try, 1)
    one_try.redrive("J1", **AUDIT)
    polled(one_try)
    with pytest.raises(StaleTokenError) as refusal:
        one_try.complete("J1", "J1:1")
    assert refusal.value.reason == "stale_generation"


def test_a_redriven_job_that_succeeds_has_no_dead_reason(make_queue, clock) -> None:
    queue = make_queue(clock, RetryPolicy(1, 0, 0))
    make_dead_letters(queue, 1)
    clock.advance_to(20_000)
    queue.redrive("J1", **AUDIT)
    clock.advance_to(21_000)
    queue.complete("J1", polled(queue).token)
    view, stats = queue.view("J1"), queue.stats()
    assert (view.status, view.finished_at, view.failed_at, view.dead_reason) == (
        "SUCCEEDED",
        21_000,
        None,
        None,
    )
    assert (queue.dead_letters(), stats.by_status["DEAD"], stats.dead_ages_millis) == ([], 0, ())


def test_redrive_many_redrives_each_job_once_in_submission_order(one_try) -> None:
    make_dead_letters(one_try, 11)
    answer = one_try.redrive_many(["J10", "J2", "J10", "J1"], **AUDIT)
    assert rows(answer) == [("J1", "done", None), ("J2", "done", None), ("J10", "done", None)]
    assert polled_ids(one_try) == ["J1", "J2", "J10"]
    assert [len(one_try.redrives(f"J{number}")) for number in (1, 2, 3, 10)] == [1, 1, 0, 1]


def test_redrive_many_gives_a_reason_for_each_job_that_it_skips(one_try, clock) -> None:
    make_dead_letters(one_try, 1)
    one_try.submit("mail", "permanent")
    one_try.fail("J2", polled(one_try).token, permanent=True)
    submit_as(one_try, "RUNNING")
    one_try.submit("mail", "too late", deadline_millis=200)
    clock.advance_to(200)
    answer = one_try.redrive_many(["J4", "J2", "J404", "J1", "J3"], **AUDIT)
    assert rows(answer) == [
        ("J1", "done", None),
        ("J2", "skipped", "permanent"),
        ("J3", "skipped", "wrong_state"),
        ("J4", "skipped", "deadline"),
        ("J404", "skipped", "unknown"),
    ]
    states = [one_try.view(job_id).status for job_id in ("J1", "J2", "J3", "J4")]
    assert states == ["PENDING", "DEAD", "RUNNING", "DEAD"]


def test_spread_millis_staggers_the_redriven_jobs(one_try: JobQueue, clock: ManualClock) -> None:
    """J2 is already pending, so it's skipped and leaves no gap."""
    make_dead_letters(one_try, 4)
    clock.advance_to(1000)
    one_try.retry_dead("J2")
    one_try.redrive_many(["J1", "J2", "J3", "J4"], **AUDIT, spread_millis=250)
    assert [one_try.view(f"J{n}").next_run_at for n in (1, 2, 3, 4)] == [1000, 1000, 1250, 1500]
    assert polled_ids(one_try) == ["J1", "J2"]
    clock.advance_to(1250)
    assert polled_ids(one_try) == ["J3"]


def test_redrive_many_skips_a_job_that_the_spread_would_delay_to_its_deadline(one_try: JobQueue) -> None:
    for _ in range(2):
        one_try.submit("mail", deadline_millis=500)
        lease = polled(one_try)
        one_try.fail(lease.job_id, lease.token)
    answer = one_try.redrive_many(["J1", "J2"], **AUDIT, spread_millis=500)
    assert rows(answer) == [("J1", "done", None), ("J2", "skipped", "deadline")]


@pytest.mark.parametrize("now", [0, 100, 200])
def test_redrivable_is_a_dry_run_of_redrive_many(one_try: JobQueue, clock: ManualClock, now) -> None:
    make_dead_letters(one_try, 2)
    one_try.submit("mail", "permanent")
    one_try.fail("J3", polled(one_try).token, permanent=True)
    submit_as(one_try, "RUNNING")
    submit_as(one_try, "CANCELLED")
    one_try.submit("mail", deadline_millis=200)
    one_try.fail("J6", polled(one_try).token)
    one_try.submit("mail", "not started in time", deadline_millis=200)
    clock.advance_to(now)
    ids = ["J404", "J6", "J7", "J1", "J3", "J1", "J4", "nothing", "J2", "J5"]
    before = everything(one_try, submitted=7)
    found = one_try.redrivable(ids)
    assert everything(one_try, submitted=7) == before
    answer = one_try.redrive_many(ids, **AUDIT)
    assert found == [(row.job_id, row.reason) for row in answer]
    reasons = {row.job_id: row.reason for row in found}
    assert [row.job_id for row in found if row.reason is None][:2] == ["J1", "J2"]
    assert reasons["J6"] == ("deadline" if now == 200 else None)
    assert [reasons[job_id] for job_id in ("J404", "nothing", "J3")] == ["unknown", "unknown", "permanent"]
    assert [reasons[job_id] for job_id in ("J4", "J5")] == ["wrong_state"] * 2
    assert reasons["J7"] == ("deadline" if now == 200 else "wrong_state")


@pytest.mark.parametrize("ids", ["J1", ["J1", 2]])
def test_redrivable_refuses_invalid_arguments(one_try: JobQueue, ids) -> None:
    with pytest.raises(TypeError):
        one_try.redrivable(ids)
    assert one_try.redrivable([]) == []


def test_redrive_many_does_not_loop_on_jobs_that_die_again_at_once(one_try) -> None:
    """A subscriber fails each job as soon as it's redriven."""
    ids = make_dead_letters(one_try, 51)

    def fail_at_once(event) -> None:
        if event.kind == "redriven":
            lease = one_try.poll("w", 1000)
            if lease is not None:
                one_try.fail(lease.job_id, lease.token)

    one_try.subscribe(fail_at_once)
    answer = one_try.redrive_many([view.id for view in one_try.dead_letters()], **AUDIT)
    assert [row.outcome for row in answer] == ["done"] * 51
    records = [one_try.redrives(job_id) for job_id in ids]
    assert [len(record) for record in records] == [1] * 51
    assert len({record[0].batch for record in records}) == 1
    assert len(one_try.dead_letters()) == 51


def test_each_bulk_redrive_gets_its_own_deterministic_batch_number(make_queue, clock) -> None:
    for _ in range(2):
        queue = make_queue(clock, RetryPolicy(1, 0, 0))
        make_dead_letters(queue, 3)
        queue.redrive("J1", **AUDIT)
        queue.redrive_many(["J2"], **AUDIT)
        queue.redrive_many(["J3"], **AUDIT)
        assert [queue.redrives(job_id)[0].batch for job_id in ("J1", "J2", "J3")] == [None, 1, 2]


def test_an_empty_bulk_redrive_does_nothing(one_try) -> None:
    assert one_try.redrive_many([], **AUDIT) == []


@pytest.mark.parametrize(
    ("ids", "details", "error"),
    [
        ("J1", {}, TypeError),
        (["J1", 2], {}, TypeError),
        (["J1"], {"spread_millis": -1}, ValueError),
        (["J1"], {"actor": " "}, ValueError),
    ],
)
def test_redrive_many_refuses_invalid_arguments_and_redrives_nothing(
    one_try: JobQueue, ids, details, error
) -> None:
    make_dead_letters(one_try, 1)
    with pytest.raises(error):
        one_try.redrive_many(ids, **{**AUDIT, **details})
    assert one_try.view("J1").status == "DEAD"


def test_a_full_queue_still_accepts_a_redrive(make_queue, clock) -> None:
    queue = make_queue(clock, RetryPolicy(1, 0, 0), limits=Limits(max_queued=1))
    make_dead_letters(queue, 1)
    queue.submit("mail")
    queue.redrive("J1", **AUDIT)
    assert queue.stats().by_status["PENDING"] == 2


def test_the_redriven_event_carries_the_audit_record(make_queue, clock, log) -> None:
    queue = make_queue(clock, RetryPolicy(1, 0, 0), log=log)
    make_dead_letters(queue, 1)
    queue.redrive("J1", **AUDIT, payload="better")
    event = log.events[-1]
    assert (event.kind, event.job_id, event.worker_id) == ("redriven", "J1", None)
    assert [event.detail[name] for name in ("actor", "note", "payload")] == ["ann", "mailbox mended", "better"]
    assert log.replay().redrives("J1") == queue.redrives("J1")


@pytest.mark.parametrize(("permanent", "deadline"), [(True, None), (False, 500), (True, 500), (True, 501)])
def test_the_call_suggested_by_a_refused_retry_dead_works(make_queue, clock, permanent, deadline):
    queue = make_queue(clock, RetryPolicy(1, 0, 0))
    job = queue.submit("mail", deadline_millis=deadline)
    queue.fail(job, queue.poll("w", 1000).token, "boom", permanent=permanent)
    clock.advance_to(500)
    with pytest.raises(IllegalStateError) as refusal:
        queue.retry_dead(job)

    call = str(refusal.value).rpartition(": ")[2]
    assert ("deadline_millis" in call) == (deadline == 500)
    eval(call.replace("...", "9000"), {"queue": queue})  # noqa: S307 - as a reader would paste it
    assert queue.poll("w", 1000).job_id == job


def test_a_redrive_that_expects_another_version_changes_nothing(one_try: JobQueue) -> None:
    make_dead_letters(one_try, 1)
    one_try.redrive("J1", **AUDIT, payload="right", expected_redrive_generation=0)
    one_try.fail("J1", polled(one_try).token, "busy")
    for expected in (0, 2):
        with pytest.raises(IllegalStateError, match=f"its redrive generation is 1, not {expected}"):
            one_try.redrive("J1", **AUDIT, payload="wrong", expected_redrive_generation=expected)
    assert (one_try.view("J1").status, one_try.payload("J1")) == ("DEAD", "right")
    assert one_try.redrive("J1", **AUDIT, expected_redrive_generation=1).redrive_generation == 2


def test_a_cancel_that_expects_another_version_changes_nothing(one_try: JobQueue) -> None:
    make_dead_letters(one_try, 1)
    one_try.retry_dead("J1")
    with pytest.raises(IllegalStateError, match="cannot cancel J1: its redrive generation is 1, not 0"):
        one_try.cancel("J1", expected_redrive_generation=0)
    assert one_try.view("J1").status == "PENDING"
    one_try.cancel("J1", expected_redrive_generation=1)
    assert one_try.view("J1").status == "CANCELLED"


def test_a_bulk_redrive_skips_dead_letters_of_another_version(one_try: JobQueue) -> None:
    ids = make_dead_letters(one_try, 4)
    one_try.retry_dead("J1")
    one_try.fail("J1", polled(one_try).token, "busy")
    one_try.retry_dead("J2")
    answer = one_try.redrive_many(ids, **AUDIT, expected_redrive_generations={"J1": 0, "J2": 0, "J3": 0})
    assert [row.reason for row in answer] == ["changed", "wrong_state", None, None]


@pytest.mark.one_store("arguments are checked before the store is used")
@pytest.mark.parametrize(("version", "error"), [(-1, ValueError), ("0", TypeError), (False, TypeError)])
def test_an_expected_version_must_be_a_count(one_try: JobQueue, version, error) -> None:
    with pytest.raises(error, match="expected_redrive_generation: "):
        one_try.redrive("J1", **AUDIT, expected_redrive_generation=version)
    with pytest.raises(error, match="expected_redrive_generation: "):
        one_try.cancel("J1", expected_redrive_generation=version)
    with pytest.raises(error, match="expected_redrive_generations: "):
        one_try.redrive_many(["J1"], **AUDIT, expected_redrive_generations={"J1": version})
    with pytest.raises(TypeError, match="expected a dict"):
        one_try.redrive_many(["J1"], **AUDIT, expected_redrive_generations=[version])


def test_a_bulk_redrive_starts_at_the_given_instant_but_not_in_the_past(one_try: JobQueue, clock) -> None:
    make_dead_letters(one_try, 4)
    clock.advance_to(1000)
    answer = one_try.redrive_many(["J1", "J2"], **AUDIT, spread_millis=10, first_run_at_millis=999)
    answer += one_try.redrive_many(["J3", "J4"], **AUDIT, spread_millis=10, first_run_at_millis=1020)
    assert [row.redrive.run_at for row in answer] == [1000, 1010, 1020, 1030]
