"""Pausing and resuming a job type, and deleting old jobs with `prune`."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from jobqueue import EventLog, JobQueue, ManualClock, RetryPolicy, UnknownJobError, WeightedBands
from tests.contract.observations import bands_served, everything, polled, polled_ids, queue_with_bands

if TYPE_CHECKING:
    from collections.abc import Callable


@pytest.fixture(params=["strict", "bands"])
def any_queue(
    request: pytest.FixtureRequest, make_queue: Callable[..., JobQueue], clock: ManualClock, log: EventLog
):
    """Return a queue with each scheduler in turn, since a pause must work under both."""
    options = {} if request.param == "strict" else {"scheduler": WeightedBands()}
    return make_queue(clock, RetryPolicy(3, 1000, 60_000), log=log, **options)


def test_a_paused_type_is_not_handed_out_and_others_are(any_queue) -> None:
    for type_ in ("mail", "fax", "mail", "mail"):
        any_queue.submit(type_)
    any_queue.pause("mail")
    assert polled_ids(any_queue) == ["J2"]
    assert any_queue.poll("w", 1000, types=["mail"]) is None
    any_queue.resume("mail")
    assert polled_ids(any_queue) == ["J1", "J3", "J4"]


def test_pausing_and_resuming_are_idempotent(any_queue, log: EventLog) -> None:
    any_queue.submit("mail")
    any_queue.pause("mail")
    any_queue.pause("mail")
    assert any_queue.paused() == ["mail"]
    any_queue.resume("mail")
    any_queue.resume("mail")
    assert (any_queue.paused(), polled(any_queue).job_id) == ([], "J1")
    assert [event.kind for event in log.events] == ["submitted", "paused", "resumed", "leased"]


def test_a_type_can_be_paused_before_it_has_any_jobs(any_queue) -> None:
    for type_ in ("sms", "a b", "fax"):
        any_queue.pause(type_)
    assert any_queue.paused() == ["a b", "fax", "sms"]
    any_queue.submit("fax")
    assert any_queue.poll("w", 1000) is None


@pytest.mark.parametrize(
    ("type_", "error"), [("", ValueError), ("x" * 201, ValueError), ("a\0", ValueError), (None, TypeError)]
)
@pytest.mark.parametrize("call", ["pause", "resume"])
def test_pause_and_resume_refuse_an_invalid_type(any_queue, call, type_, error) -> None:
    with pytest.raises(error, match="type"):
        getattr(any_queue, call)(type_)
    assert any_queue.paused() == []


def test_a_pause_stops_only_hand_outs(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    queue = make_queue(clock, RetryPolicy(3, 1000, 60_000))
    for _ in range(4):
        queue.submit("mail")
    leases = queue.poll_many("w", 1000, 3)
    queue.pause("mail")
    queue.renew("J1", leases[0].token, 5000)
    queue.complete("J1", leases[0].token)
    queue.fail("J2", leases[1].token)
    queue.release("J3", leases[2].token)
    queue.cancel("J4")
    queue.submit("mail")
    states = [queue.view(f"J{n}").status for n in range(1, 6)]
    assert states == ["SUCCEEDED", "PENDING", "PENDING", "CANCELLED", "PENDING"]
    assert queue.poll("w", 1000) is None


def test_a_lease_expires_during_a_pause_and_its_retry_waits_for_the_resume(
    any_queue, clock: ManualClock
) -> None:
    any_queue.submit("mail")
    polled(any_queue, lease_millis=1000)
    clock.advance_to(500)
    any_queue.pause("mail")
    clock.advance_to(1000)
    assert any_queue.sweep() == 1
    assert any_queue.view("J1").next_run_at == 2000
    clock.advance_to(2000)
    assert any_queue.poll("w", 1000) is None
    any_queue.resume("mail")
    assert polled(any_queue).attempt == 2


def test_a_pause_does_not_postpone_run_at_or_deadlines(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail", run_at_millis=20_000)
    queue.submit("mail", run_at_millis=10_000)
    queue.submit("mail", deadline_millis=30_000)
    clock.advance_to(5000)
    queue.pause("mail")
    clock.advance_to(60_000)
    queue.resume("mail")
    assert (queue.view("J3").dead_reason, queue.view("J3").failed_at) == ("deadline", 30_000)
    assert polled_ids(queue) == ["J2", "J1"]


def test_jobs_redriven_during_a_pause_wait_for_the_resume(one_try: JobQueue) -> None:
    dead = [one_try.submit("mail") for _ in range(5)]
    for lease in one_try.poll_many("w", 1000, 5):
        one_try.fail(lease.job_id, lease.token)
    waiting = [one_try.submit("mail") for _ in range(10)]
    one_try.pause("mail")
    one_try.redrive_many(dead, actor="ann", note="")
    assert (one_try.stats().by_status["PENDING"], one_try.poll("w", 1000)) == (15, None)
    one_try.resume("mail")
    assert polled_ids(one_try) == dead + waiting


def test_a_band_with_only_paused_jobs_is_skipped(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_bands(make_queue, clock)
    for priority, type_ in ((1, "fax"), (0, "mail"), (-1, "mail")):
        for _ in range(6):
            queue.submit(type_, priority=priority)
    queue.pause("fax")
    assert bands_served(queue, 6) == "NNLNNL"


def test_aging_continues_during_a_pause(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    queue = queue_with_bands(make_queue, clock, WeightedBands("HNL", aging_millis=60_000))
    queue.submit("mail", priority=-1)
    queue.pause("mail")
    clock.advance_to(120_000)
    queue.resume("mail")
    queue.submit("mail", priority=1, run_at_millis=0)
    assert polled(queue).job_id == "J1"


def test_a_pause_emits_an_event_and_survives_a_replay(any_queue, log: EventLog) -> None:
    any_queue.pause("mail")
    any_queue.pause("fax")
    any_queue.resume("mail")
    event = log.events[0]
    assert (event.kind, event.job_id, event.worker_id, dict(event.detail)) == (
        "paused",
        None,
        None,
        {"type": "mail"},
    )
    assert log.replay().paused() == ["fax"]


def kept_jobs(queue: JobQueue, submitted):
    """Return the numbers of the jobs that haven't been deleted."""
    seen = everything(queue, submitted)
    return [number for number in range(1, submitted + 1) if seen[f"J{number}"] is not None]


def test_prune_deletes_the_jobs_that_finished_first(queue: JobQueue, log: EventLog) -> None:
    for _ in range(5):
        queue.submit("mail")
    for job_id in ("J3", "J1"):
        queue.cancel(job_id)
    queue.complete("J2", polled(queue).token)
    queue.cancel("J5")
    assert queue.prune(keep=2) == 2
    assert kept_jobs(queue, submitted=5) == [2, 4, 5]
    assert [event.job_id for event in log.events if event.kind == "dropped"] == ["J3", "J1"]
    assert queue.prune(keep=2) == 0


def test_prune_keeps_pending_running_and_dead_jobs_by_default(one_try: JobQueue) -> None:
    one_try.submit("mail")
    one_try.fail("J1", polled(one_try).token)
    one_try.submit("mail")
    polled(one_try)
    one_try.submit("mail")
    assert one_try.prune(keep=0) == 0
    assert kept_jobs(one_try, submitted=3) == [1, 2, 3]


def test_prune_deletes_dead_jobs_if_asked(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    """`keep` applies separately to dead jobs and to finished jobs."""
    queue = make_queue(clock, RetryPolicy(1, 0, 0))
    for instant, priority in ((0, 0), (10, 0), (20, 0)):
        clock.advance_to(instant)
        queue.submit("mail", priority=priority)
        lease = polled(queue)
        queue.fail(lease.job_id, lease.token)
    queue.cancel(queue.submit("mail"))
    assert queue.prune(keep=1, dead=True) == 2
    assert kept_jobs(queue, submitted=4) == [3, 4]
    assert [view.id for view in queue.dead_letters()] == ["J3"]
    assert queue.prune(keep=0, dead=True) == 2
    assert kept_jobs(queue, submitted=4) == []


def test_the_id_of_a_pruned_job_is_not_reused(queue: JobQueue) -> None:
    queue.cancel(queue.submit("mail"))
    assert queue.prune(keep=0) == 1
    assert queue.submit("mail") == "J2"


@pytest.mark.parametrize("dead", [False, True])
def test_prune_keeps_a_job_with_a_request_key_for_key_life_millis(
    make_queue: Callable[..., JobQueue], clock: ManualClock, dead
) -> None:
    """Without the key, a repeat of the request would create a duplicate job."""
    queue = make_queue(clock, RetryPolicy(1, 0, 0), key_life_millis=1000)
    queue.submit_once("k", "mail")
    token = polled(queue).token
    if dead:
        queue.fail("J1", token)
    else:
        queue.complete("J1", token)
    clock.advance_to(999)
    assert queue.prune(keep=0, dead=True) == 0
    clock.advance_to(1000)
    assert queue.prune(keep=0, dead=True) == 1
    for call in (queue.view, queue.history, queue.redrives, queue.payload):
        with pytest.raises(UnknownJobError):
            call("J1")
    assert (queue.submit_once("k", "mail").job_id, queue.dead_letters()) == ("J2", [])


def test_jobs_kept_for_their_keys_do_not_displace_the_newest(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """J1 to J3 stay for their request keys, and `keep=2` still keeps J5 and J6."""
    queue = make_queue(clock, RetryPolicy(1, 0, 0))
    for key in "abc":
        queue.cancel(queue.submit_once(key, "mail").job_id)
    for _ in range(3):
        queue.cancel(queue.submit("mail"))
    assert queue.prune(keep=2) == 1
    assert kept_jobs(queue, submitted=6) == [1, 2, 3, 5, 6]


@pytest.mark.parametrize(
    ("keep", "error"), [(-1, ValueError), (True, TypeError), (None, TypeError), (1.0, TypeError)]
)
def test_prune_refuses_an_invalid_keep(queue: JobQueue, keep, error) -> None:
    with pytest.raises(error, match="keep"):
        queue.prune(keep=keep)


def test_a_late_sweep_emits_a_dropped_event_in_time_order(
    make_queue: Callable[..., JobQueue], clock: ManualClock, log: EventLog
) -> None:
    """J1's request key protects it until 1000. It's dropped at the next change of a job: the expiry at 1200."""
    queue = make_queue(clock, RetryPolicy(1, 0, 0), keep_finished=0, key_life_millis=1000, log=log)
    queue.cancel(queue.submit_once("k", "mail").job_id)
    for _ in range(3):
        queue.submit("mail")
    for lease_millis in (500, 700, 1200):
        polled(queue, lease_millis=lease_millis)
    clock.advance_to(5000)
    queue.sweep()
    instants = [event.at for event in log.events]
    assert instants == sorted(instants)
    assert [(event.at, event.job_id) for event in log.events if event.kind == "dropped"] == [(1200, "J1")]


def test_prune_keeps_the_jobs_that_died_last_whenever_they_were_submitted(one_try, clock):
    one_try.submit("mail")
    one_try.submit("mail")
    first, second = polled(one_try), polled(one_try)
    one_try.fail("J2", second.token)
    clock.advance(1)
    one_try.fail("J1", first.token)

    assert one_try.prune(keep=2, dead=True) == 0
    assert one_try.prune(keep=1, dead=True) == 1
    assert kept_jobs(one_try, submitted=2) == [1]
