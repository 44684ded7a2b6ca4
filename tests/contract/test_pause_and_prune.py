"""What operators stop and forget: types of which no job is handed out for a while, and finished jobs."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from jobqueue import EventLog, JobQueue, ManualClock, RetryPolicy, UnknownJobError, WeightedBands
from tests.contract.observations import banded, bands_served, everything, polled, polled_ids

if TYPE_CHECKING:
    from collections.abc import Callable


@pytest.fixture(params=["strict", "bands"])
def line(
    request: pytest.FixtureRequest, make_queue: Callable[..., JobQueue], clock: ManualClock, log: EventLog
):
    """Return a queue of either scheduler; pauses come before both."""
    options = {} if request.param == "strict" else {"scheduler": WeightedBands()}
    return make_queue(clock, RetryPolicy(3, 1000, 60_000), log=log, **options)


def test_a_paused_type_is_not_handed_out_and_others_are(line) -> None:
    """Resumed, its jobs come in their old order."""
    for type_ in ("mail", "fax", "mail", "mail"):
        line.submit(type_)
    line.pause("mail")
    assert polled_ids(line) == ["J2"]
    assert line.poll("w", 1000, types=["mail"]) is None
    line.resume("mail")
    assert polled_ids(line) == ["J1", "J3", "J4"]


def test_pausing_and_resuming_are_idempotent(line, log: EventLog) -> None:
    """Twice is once, also in the log; one resume ends it."""
    line.submit("mail")
    line.pause("mail")
    line.pause("mail")
    assert line.paused() == ["mail"]
    line.resume("mail")
    line.resume("mail")
    assert (line.paused(), polled(line).job_id) == ([], "J1")
    assert [event.kind for event in log.events] == ["submitted", "paused", "resumed", "leased"]


def test_any_type_can_be_paused(line) -> None:
    """Also one that nobody ever submitted; they are listed by name."""
    for type_ in ("sms", "a b", "fax"):
        line.pause(type_)
    assert line.paused() == ["a b", "fax", "sms"]
    line.submit("fax")
    assert line.poll("w", 1000) is None


@pytest.mark.parametrize(
    ("type_", "error"), [("", ValueError), ("x" * 201, ValueError), ("a\0", ValueError), (None, TypeError)]
)
@pytest.mark.parametrize("call", ["pause", "resume"])
def test_pause_checks_the_name_of_the_type(line, call, type_, error) -> None:
    """Anything else is refused."""
    with pytest.raises(error, match="type"):
        getattr(line, call)(type_)
    assert line.paused() == []


def test_a_pause_stops_only_hand_outs(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    """Renewals, completions, failures, cancels and submits of the type go on."""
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


def test_a_lease_that_ends_meanwhile_expires_and_is_not_handed_out(line, clock: ManualClock) -> None:
    """The sweep goes on; the retry waits for the resume."""
    line.submit("mail")
    polled(line, lease_millis=1000)
    clock.advance_to(500)
    line.pause("mail")
    clock.advance_to(1000)
    assert line.sweep() == 1
    assert line.view("J1").next_run_at == 2000
    clock.advance_to(2000)
    assert line.poll("w", 1000) is None
    line.resume("mail")
    assert polled(line).attempt == 2


def test_run_at_and_deadlines_are_instants_that_no_pause_moves(queue: JobQueue, clock: ManualClock) -> None:
    """Due at 10 and 20 seconds, resumed at 60: both are ready, in order; a deadline at 30 has passed."""
    queue.submit("mail", run_at_millis=20_000)
    queue.submit("mail", run_at_millis=10_000)
    queue.submit("mail", deadline_millis=30_000)
    clock.advance_to(5000)
    queue.pause("mail")
    clock.advance_to(60_000)
    queue.resume("mail")
    assert (queue.view("J3").dead_reason, queue.view("J3").failed_at) == ("deadline", 30_000)
    assert polled_ids(queue) == ["J2", "J1"]


def test_dead_letters_that_are_redriven_meanwhile_wait_with_the_others(one_try: JobQueue) -> None:
    """Ten wait and five come back: fifteen are ready, none runs, and all are handed out after the resume."""
    dead = [one_try.submit("mail") for _ in range(5)]
    for lease in one_try.poll_many("w", 1000, 5):
        one_try.fail(lease.job_id, lease.token)
    waiting = [one_try.submit("mail") for _ in range(10)]
    one_try.pause("mail")
    one_try.redrive_many(dead, actor="ann", note="")
    assert (one_try.stats().by_status["PENDING"], one_try.poll("w", 1000)) == (15, None)
    one_try.resume("mail")
    assert polled_ids(one_try) == dead + waiting


def test_the_slots_of_a_paused_type_are_lent(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    """A band that has nothing but paused work is skipped."""
    queue = banded(make_queue, clock)
    for priority, type_ in ((1, "fax"), (0, "mail"), (-1, "mail")):
        for _ in range(6):
            queue.submit(type_, priority=priority)
    queue.pause("fax")
    assert bands_served(queue, 6) == "NNLNNL"


def test_aging_continues_during_a_pause(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    """A paused job gains its band all the same."""
    queue = banded(make_queue, clock, WeightedBands("HNL", aging_millis=60_000))
    queue.submit("mail", priority=-1)
    queue.pause("mail")
    clock.advance_to(120_000)
    queue.resume("mail")
    queue.submit("mail", priority=1, run_at_millis=0)
    assert polled(queue).job_id == "J1"


def test_pauses_are_reported_and_replayed(line, log: EventLog) -> None:
    """An event about a type and no job; a replay is paused as the queue was."""
    line.pause("mail")
    line.pause("fax")
    line.resume("mail")
    event = log.events[0]
    assert (event.kind, event.job_id, event.worker_id, dict(event.detail)) == (
        "paused",
        None,
        None,
        {"type": "mail"},
    )
    assert log.replay().paused() == ["fax"]


def remembered(queue: JobQueue, submitted):
    """Return the numbers of the jobs that the queue still knows."""
    seen = everything(queue, submitted)
    return [number for number in range(1, submitted + 1) if seen[f"J{number}"] is not None]


def test_the_oldest_finished_jobs_are_removed(queue: JobQueue, log: EventLog) -> None:
    """By the order in which they finished, succeeded and cancelled alike; the newest stay."""
    for _ in range(5):
        queue.submit("mail")
    for job_id in ("J3", "J1"):
        queue.cancel(job_id)
    queue.complete("J2", polled(queue).token)
    queue.cancel("J5")
    assert queue.prune(keep=2) == 2
    assert remembered(queue, submitted=5) == [2, 4, 5]
    assert [event.job_id for event in log.events if event.kind == "dropped"] == ["J3", "J1"]
    assert queue.prune(keep=2) == 0


def test_prune_keeps_unfinished_jobs(one_try: JobQueue) -> None:
    """Waiting, running and dead jobs are nobody's to forget unasked."""
    one_try.submit("mail")
    one_try.fail("J1", polled(one_try).token)
    one_try.submit("mail")
    polled(one_try)
    one_try.submit("mail")
    assert one_try.prune(keep=0) == 0
    assert remembered(one_try, submitted=3) == [1, 2, 3]


def test_prune_deletes_dead_jobs_if_asked(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    """Those that died first, beyond the newest; finished ones are counted apart."""
    queue = make_queue(clock, RetryPolicy(1, 0, 0))
    for instant, priority in ((0, 0), (10, 0), (20, 0)):
        clock.advance_to(instant)
        queue.submit("mail", priority=priority)
        lease = polled(queue)
        queue.fail(lease.job_id, lease.token)
    queue.cancel(queue.submit("mail"))
    assert queue.prune(keep=1, dead=True) == 2
    assert remembered(queue, submitted=4) == [3, 4]
    assert [view.id for view in queue.dead_letters()] == ["J3"]
    assert queue.prune(keep=0, dead=True) == 2
    assert remembered(queue, submitted=4) == []


def test_a_removed_number_is_not_used_again(queue: JobQueue) -> None:
    """Ids go on counting, so an old id never names a new job."""
    queue.cancel(queue.submit("mail"))
    assert queue.prune(keep=0) == 1
    assert queue.submit("mail") == "J2"


@pytest.mark.parametrize("dead", [False, True])
def test_jobs_with_a_young_key_are_passed_over(
    make_queue: Callable[..., JobQueue], clock: ManualClock, dead
) -> None:
    """A repeat of the request would make a second job; at 1000 the key is old enough."""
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
    """Of three old jobs with keys and three new ones without, the two newest stay beside those with keys."""
    queue = make_queue(clock, RetryPolicy(1, 0, 0))
    for key in "abc":
        queue.cancel(queue.submit_once(key, "mail").job_id)
    for _ in range(3):
        queue.cancel(queue.submit("mail"))
    assert queue.prune(keep=2) == 1
    assert remembered(queue, submitted=6) == [1, 2, 3, 5, 6]


@pytest.mark.parametrize(
    ("keep", "error"), [(-1, ValueError), (True, TypeError), (None, TypeError), (1.0, TypeError)]
)
def test_the_number_to_keep_is_checked(queue: JobQueue, keep, error) -> None:
    """None would mean everything, which needs no call."""
    with pytest.raises(error, match="keep"):
        queue.prune(keep=keep)


def test_a_job_that_nobody_asked_about_is_dropped_at_an_instant_in_order(
    make_queue: Callable[..., JobQueue], clock: ManualClock, log: EventLog
) -> None:
    """A key grows old at 1000; leases that ended before are recorded before, however late anybody looks."""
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
