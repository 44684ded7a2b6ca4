"""The checks of coding_round and part one in which two threads call the queue at the same time.

Each check describes one or more races, and two_threads.py runs them. A function that takes a `Seen` judges one
interleaving, and returns what is wrong with it, or None. Each check's docstring is shown to the learner.
"""

from functools import partial

from exercises.grader.judging.case import Case
from exercises.grader.judging.check import check
from exercises.grader.judging.race_checks import none_waits, pairs_of
from exercises.grader.races.play import AFTER
from exercises.grader.races.race_test import Call, Seen, Take, Wrong
from exercises.harness.driver import seconds
from exercises.harness.queues.two_threads import (
    CANCEL,
    COMPLETE,
    DEAD_LETTERS,
    FAIL,
    J1_RUNNING,
    LEASE_MILLIS,
    NOTHING,
    RETRY_DEAD,
    RUNNING_CLOCK,
    STILL_CLOCK,
    SUBMIT,
    VIEW,
    Race,
    Results,
    constructor_arguments,
    crash,
    describe,
    either_way,
    on_job,
    poll,
    rejected_with,
    report,
    require,
    require_results,
)
from exercises.harness.queues.whole_queue import QUEUE

J1_DEAD = (*J1_RUNNING, FAIL)  # a setup for a queue that allows one attempt

# Results, as `describe` writes them.
GETS_J1 = "J1, attempt 1"
GETS_J2 = "J2, attempt 1"
ILLEGAL = rejected_with("IllegalStateError")


@check(
    task=3,
    points=1,
    promise="When two threads call any two methods at the same time, the threads must never deadlock.",
    needs=("happy_path",),
)
def no_deadlock(case: Case) -> None:
    """Two threads call each pair of methods at the same time. Both calls must always finish.

    Each pair runs from two states: with two jobs running and one pending, and with a single dead job.
    """
    pairs = partial(pairs_of, QUEUE.name, tell=describe)
    while_busy = pairs(
        _build_call_per_method("J1", poll_index=3),
        _build_call_per_method("J2", poll_index=4),
        "busy",
        before=(SUBMIT, SUBMIT, SUBMIT, poll("W"), poll("V")),
        make=constructor_arguments(STILL_CLOCK, max_attempts=3),
    )
    calls_on_j1 = _build_call_per_method("J1", poll_index=1)
    while_dead = pairs(
        calls_on_j1,
        calls_on_j1,
        "dead",
        before=J1_DEAD,
        make=constructor_arguments(STILL_CLOCK, max_attempts=1),
    )
    none_waits(case, while_busy | while_dead)


def _build_call_per_method(job_id: str, poll_index: int) -> dict[str, Call]:
    """Return one race-test call for each of the queue's methods, by the method's name.

    The calls are about `job_id`, which the setup's poll at `poll_index` has leased.
    """
    reports = [report(method, poll_index) for method in ("complete", "fail")]
    by_id = [on_job(method, job_id) for method in ("cancel", "retry_dead", "view")]
    calls = [*reports, *by_id, SUBMIT, poll("B"), DEAD_LETTERS]
    return {call.method: call for call in calls}


@check(
    task=3,
    points=3,
    promise=(
        "When two workers poll at the same time and only one job is ready, exactly one of the workers must "
        "get the job."
    ),
    needs=("happy_path",),
)
def one_job_two_workers(case: Case) -> None:
    """Two workers poll at the same time for the only ready job. Exactly one of them must get it."""
    race = Race(before=(SUBMIT,), a=(poll("A"),), b=(poll("B"),), after=(VIEW,))
    require_results(case, race, either_way(GETS_J1, NOTHING), label="one job, two workers")


@check(
    task=3,
    points=2,
    promise=(
        "When two threads report on a job at the same time with the same token, the queue must accept exactly "
        "one of the reports."
    ),
    needs=("happy_path",),
)
def one_report(case: Case) -> None:
    """One thread calls complete() while another calls fail() with the same token. One call must be rejected."""
    race = Race(before=J1_RUNNING, a=(COMPLETE,), b=(FAIL,))
    allowed = either_way(NOTHING, ILLEGAL)
    require_results(case, race, allowed, label="both accepted")


@check(
    task=3,
    points=1,
    promise="When two threads call submit() at the same time, their jobs must get different ids.",
    needs=("happy_path",),
)
def two_submits(case: Case) -> None:
    """Two threads call submit() at the same time. One thread must get the id J1, and the other must get J2."""
    race = Race(a=(SUBMIT,), b=(SUBMIT,))
    require_results(case, race, either_way("J1", "J2"), label="one id twice")


@check(
    task=3,
    points=1,
    promise=(
        "submit() must be atomic: as soon as a job has its id, another thread's poll must be able to get that "
        "job."
    ),
    needs=("happy_path",),
)
def submitted_at_once(case: Case) -> None:
    """Two threads each submit a job at the same time, and one of them then polls. That poll must return J1."""
    race = Race(a=(SUBMIT,), b=(SUBMIT, poll("B")), max_attempts=2)
    allowed = [Results(a="J1", b=GETS_J1), Results(a="J2", b=GETS_J1)]
    require_results(case, race, allowed, label="seen half done")


@check(
    task=3,
    points=1,
    promise=(
        "If a job fails while another thread is in the middle of poll(), that poll must not return the failed "
        "job before its backoff has passed."
    ),
    needs=("one_job_two_workers",),
)
def fails_in_between(case: Case) -> None:
    """Two jobs are ready. While A polls, B gets one job and calls fail(). A must get the other job."""
    fail_own_job = Call("B fails it", "fail", (Take("B", 0, "job_id"), Take("B", 0, "token"), "disk full"))
    race = Race(before=(SUBMIT, SUBMIT), a=(poll("A"),), b=(poll("B"), fail_own_job), backoff=1_000)
    allowed = [Results(a=GETS_J1, b=NOTHING), Results(a=GETS_J2, b=NOTHING)]
    require_results(case, race, allowed, label="ready too early")


@check(
    task=3,
    points=1,
    promise=(
        "poll() may return None only if no job is ready, even while other threads are calling complete() or "
        "fail()."
    ),
    needs=("one_job_two_workers",),
)
def seen_and_had(case: Case) -> None:
    """A must get J2 while B completes J1. In a second race, if B sees a failed J1 as PENDING, B must get J1."""
    race = Race(before=(*J1_RUNNING, SUBMIT), a=(poll("A"),), b=(COMPLETE,))
    require_results(case, race, [Results(a=GETS_J2, b=NOTHING)], label="nothing while one is ready")

    race = Race(before=J1_RUNNING, a=(FAIL,), b=(VIEW, poll("B")))
    require(case, race, _find_poll_missing_viewed_job)


def _find_poll_missing_viewed_job(seen: Seen) -> Wrong | None:
    """Return a failure if B saw J1 as PENDING but its poll missed J1, or if a thread crashed."""
    view, lease = seen.of("B")
    if view.field("status") == "PENDING" and lease.field("job_id") != "J1":
        found = f"J1 is PENDING; B gets {describe(lease)}"
        return Wrong("B gets J1", found, "seen half done", calls=(("B", 1),))
    return crash(seen, "seen half done")


@check(
    task=3,
    points=1,
    promise=(
        "When one thread cancels a job while another thread polls, the job must be either cancelled or "
        "leased, but never both."
    ),
    needs=("happy_path",),
)
def cancel_or_poll(case: Case) -> None:
    """A cancels J1 while B polls. Either cancel() must raise an error, or B's poll must return None."""
    race = Race(before=(SUBMIT,), a=(CANCEL,), b=(poll("B"),))
    allowed = [Results(a=NOTHING, b=NOTHING), Results(a=ILLEGAL, b=GETS_J1)]
    require_results(case, race, allowed, label="both accepted")


@check(
    task=3,
    points=1,
    promise=(
        "retry_dead() must be atomic: two threads must not both redrive the same job, and no thread may see a "
        "job that is only partly reset."
    ),
    needs=("happy_path",),
)
def back_once(case: Case) -> None:
    """A redrives J1 while B redrives it, polls or lists the dead letters. B must never see J1 partly reset."""
    redrive = partial(Race, before=J1_DEAD, a=(RETRY_DEAD,), max_attempts=1)
    require_results(case, redrive(b=(RETRY_DEAD,)), either_way(NOTHING, ILLEGAL), label="both accepted")

    allowed = [Results(a=NOTHING, b=GETS_J1), Results(a=NOTHING, b=NOTHING)]
    require_results(case, redrive(b=(poll("B"),)), allowed, label="seen half done")

    allowed = [Results(a=NOTHING, b="a list of 1"), Results(a=NOTHING, b="a list of 0")]
    require_results(case, redrive(b=(DEAD_LETTERS,)), allowed, label="listed half done")


@check(
    task=3,
    points=1,
    promise="poll() must return the caller's own lease, even if that lease expires immediately.",
    needs=("happy_path",),
)
def own_hand_out(case: Case) -> None:
    """Time passes, leases last 1 ms, and J1 is handed out again while A's poll has not returned yet."""
    race = Race(
        before=(SUBMIT,),
        a=(Call("A polls, lease 1 ms", "poll", ("A", 1)),),
        b=(Call("B polls, lease 1 ms", "poll", ("B", 1)),),
        clock=RUNNING_CLOCK,
        max_attempts=9,
    )
    require(case, race, _judge_token_uniqueness)


def _judge_token_uniqueness(seen: Seen) -> Wrong | None:
    token = seen.of("A")[0].field("token")
    if token is not None and token == seen.of("B")[0].field("token"):
        return Wrong("two tokens", f"A and B: {token}", "another's lease", calls=(("A", 0), ("B", 0)))
    return crash(seen, "another's lease")


@check(
    task=3,
    points=2,
    promise="If a call has to wait for another thread, the call must use the time at which the wait ended.",
    needs=("happy_path",),
)
def time_while_waiting(case: Case) -> None:
    """Two threads call the queue, and the clock gains 1 s on every read. Neither may use an outdated time."""
    # With a time from before both submits, A's poll takes J1 for not yet ready, and gets J2.
    urgent = Call("submit mail, priority 1", "submit", ("mail", "", 1, None))
    long_ready = Call("submit mail, run_at 0", "submit", ("mail", "", 0, 0))
    race = Race(a=(poll("A"),), b=(urgent, long_ready), clock=RUNNING_CLOCK)
    allowed = [Results(a=NOTHING, b="J2"), Results(a=GETS_J1, b="J2")]
    require_results(case, race, allowed, label="a poll with an old time")

    one_attempt = partial(Race, clock=RUNNING_CLOCK, max_attempts=1)
    race = one_attempt(a=(SUBMIT,), b=(SUBMIT,), after=(poll("C"),))
    require(case, race, _judge_submit_order)

    race = one_attempt(before=J1_RUNNING, a=(RETRY_DEAD,), b=(SUBMIT, FAIL), after=(poll("C"),))
    require(case, race, _judge_redrive_order)

    race = one_attempt(before=J1_DEAD, a=(RETRY_DEAD,), b=(poll("B"),), after=(VIEW,))
    require(case, race, _judge_delivery_time)


def _judge_submit_order(seen: Seen) -> Wrong | None:
    (lease,) = seen.of(AFTER)
    if lease.field("job_id") != "J1":
        return Wrong("C gets J1", f"C gets {describe(lease)}", "a submit with an old time")
    return None


def _judge_redrive_order(seen: Seen) -> Wrong | None:
    """Return a failure if J1 was redriven, and the next poll doesn't get J2.

    J1 dies only after J2's submit. So if its redrive is accepted, J1 is ready later than J2.
    """
    (redrive,) = seen.of("A")
    (lease,) = seen.of(AFTER)
    if redrive.kind == "value" and lease.field("job_id") != "J2":
        return Wrong("C gets J2", f"C gets {describe(lease)}", "a redrive with an old time")
    return None


def _judge_delivery_time(seen: Seen) -> Wrong | None:
    """Return a failure if J1 was delivered before its `next_run_at`."""
    lease_until = seen.of("B")[0].field("lease_until")
    run_at = seen.of(AFTER)[0].field("next_run_at")
    if lease_until is None or run_at is None:
        return None
    delivered_at = lease_until - LEASE_MILLIS
    if run_at <= delivered_at:
        return None
    found = f"delivered at {seconds(delivered_at)} s, ready at {seconds(run_at)} s"
    return Wrong("J1 is ready before it is delivered", found, "handed out before its run_at")


@check(
    task=3,
    points=1,
    promise=(
        "When one thread calls view() while another thread changes the job, the view must show the job either "
        "before or after the whole change."
    ),
    needs=("happy_path",),
)
def whole_view(case: Case) -> None:
    """B views J1 while A polls. The view must show PENDING with 0 attempts, or RUNNING with 1 attempt."""
    race = Race(before=(SUBMIT,), a=(poll("A"),), b=(VIEW,))
    allowed = [Results(a=GETS_J1, b="PENDING, attempts 0"), Results(a=GETS_J1, b="RUNNING, attempts 1")]
    require_results(case, race, allowed, label="half a change")


@check(
    task=3,
    points=1,
    promise="dead_letters() must work correctly while another thread is submitting a job.",
    needs=("happy_path",),
)
def list_and_submit(case: Case) -> None:
    """B calls dead_letters() while A submits a job. The list must be empty, and neither call may raise."""
    race = Race(before=(SUBMIT,), a=(SUBMIT,), b=(DEAD_LETTERS,))
    require_results(case, race, [Results(a="J2", b="a list of 0")], label="broken off")


@check(
    task=3,
    points=1,
    promise=(
        "When two threads only read from the queue at the same time, both threads must get the right result."
    ),
    needs=("whole_view",),
)
def two_readers(case: Case) -> None:
    """One thread calls view() while another calls dead_letters(). Both threads must get the right result."""
    race = Race(before=(SUBMIT,), a=(VIEW,), b=(DEAD_LETTERS,))
    require_results(case, race, [Results(a="PENDING, attempts 0", b="a list of 0")], label="broken off")


RACES = (
    no_deadlock,
    one_job_two_workers,
    one_report,
    two_submits,
    submitted_at_once,
    fails_in_between,
    seen_and_had,
    cancel_or_poll,
    back_once,
    own_hand_out,
    time_while_waiting,
    whole_view,
    list_and_submit,
    two_readers,
)
