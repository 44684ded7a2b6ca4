"""Tests the general rules of ex07, such as lease expiry, in each of the queue's methods.

An answer without shared helpers has a copy of such a rule in each method, and any copy can be wrong.
"""

from collections.abc import Callable
from dataclasses import replace
from itertools import product

from exercises.grader.judging.case import Case
from exercises.grader.judging.check import Check, extend_check
from exercises.grader.judging.race_checks import all_hold
from exercises.grader.races.play import AFTER, BEFORE
from exercises.grader.races.race_test import Call, RaceTest, Seen, Take, Wrong
from exercises.grader.races.schedules import Bounds
from exercises.harness.driver import AnswerClass, HeldLease, seconds
from exercises.harness.oracle import CANCELLED, DEAD, PENDING, RUNNING, SUCCEEDED
from exercises.harness.queues.two_threads import (
    CANCEL,
    COMPLETE,
    DEAD_LETTERS,
    FAIL,
    RENEW,
    RETRY_DEAD,
    RUNNING_CLOCK,
    SUBMIT,
    VIEW,
    Race,
    constructor_arguments,
    crash,
    describe,
    describer,
    on_job,
    require,
)
from exercises.harness.queues.whole_queue import WholeQueue, made_up

LEASE_MILLIS = 1_000
HOUR = 3_600_000  # as a lease, it outlasts a race on the running clock
DUE_RACE_PREFIX = "due:"  # how the names of the races around an expired lease begin
EXPIRED_UNLOCKED = "expired without the lock"

Act = Callable[[WholeQueue, HeldLease], object]
WITH_A_TOKEN: tuple[Act, ...] = (
    lambda queue, held: queue.complete(held),
    lambda queue, held: queue.fail(held, "no paper"),
    lambda queue, held: queue.renew(held, 5_000),
)
WITH_AN_ID: tuple[Act, ...] = (
    lambda queue, held: queue.cancel(int(held.job_id[1:])),
    lambda queue, held: queue.retry_dead(int(held.job_id[1:])),
    lambda queue, held: queue.view(int(held.job_id[1:])),
)
WITHOUT_A_JOB: tuple[Act, ...] = (lambda queue, _: queue.poll("C"), lambda queue, _: queue.dead())


def in_every_method(families: tuple[Check, ...], kind: type[WholeQueue]) -> tuple[Check, ...]:
    """Return the hidden checks, with this module's scripts appended to the check "anything".

    `kind` is the driver's class.
    """

    def run_scripts(case: Case) -> None:
        case.hidden_how = "in one method"
        _check_lease_expiry(case, kind)
        _check_calls_in_each_state(case, kind)
        _check_unknown_ids(case, kind)
        _check_renewed_lease_fields(case, kind)

    return extend_check(families, "anything", run_scripts)


def _check_lease_expiry(case: Case, kind: type[WholeQueue]) -> None:
    """Test each method as the first call just before, at and after the expiry of two leases."""
    calls = (*WITH_A_TOKEN, *WITH_AN_ID, *WITHOUT_A_JOB)
    for call, max_attempts, offset_millis in product(calls, (2, 1), (-1, 0, 500)):
        queue, _ = _create_queue_with_lease(case, kind, max_attempts)
        queue.submit()
        held = queue.poll("B", LEASE_MILLIS)
        queue.at(LEASE_MILLIS + offset_millis)
        call(queue, held)
        _check_job_view(queue, 2)
        _check_job_view(queue, 1)


def _check_calls_in_each_state(case: Case, kind: type[WholeQueue]) -> None:
    """Call each method on a job in each state, and compare the job with the oracle afterwards.

    The token has been used already, or is made up if the job is RUNNING.
    """
    for call, status in product((*WITH_A_TOKEN, *WITH_AN_ID), (RUNNING, SUCCEEDED, PENDING, DEAD, CANCELLED)):
        queue, held = _create_queue_with_lease(case, kind, max_attempts=1 if status == DEAD else 2)
        if status == RUNNING:
            held = made_up(1)
        elif status == SUCCEEDED:
            queue.complete(held)
        else:
            queue.fail(held, "disk full")
        if status == CANCELLED:
            queue.cancel(1)

        queue.at(500)
        call(queue, held)
        if status == RUNNING:  # the lease must still expire on time
            queue.at(LEASE_MILLIS)
            queue.poll("B")
        _check_job_view(queue, 1)


def _check_unknown_ids(case: Case, kind: type[WholeQueue]) -> None:
    """Require each method to reject unknown job ids, even with another job's valid token."""
    for job_id in ("J2", "J0", "nope", ""):
        queue, held = _create_queue_with_lease(case, kind, max_attempts=2)
        for method in ("view", "cancel", "retry_dead"):
            queue.unknown(method, job=job_id)
        queue.unknown("complete", held.token, job=job_id)
        queue.unknown("fail", held.token, "disk full", job=job_id)
        queue.unknown("renew", held.token, LEASE_MILLIS, job=job_id)


def _check_renewed_lease_fields(case: Case, kind: type[WholeQueue]) -> None:
    """Require `renew` to return the same lease, apart from its expiry time.

    The renewal is for a second attempt, and follows another worker's poll.
    """
    queue, first = _create_queue_with_lease(case, kind, max_attempts=2)
    queue.fail(first, "disk full")
    queue.at(60_000)
    held = queue.poll("B", LEASE_MILLIS)
    queue.submit("report", "for May")
    queue.poll("C", LEASE_MILLIS)
    renewed = queue.queue.call("B renews J1 for 5 s", "renew", held.job_id, held.token, 5_000)
    queue.queue.has(renewed, {"job_id": "J1", "type": "mail", "payload": "", "attempt": 2, "worker_id": "B"})


def _create_queue_with_lease(
    case: Case, kind: type[WholeQueue], max_attempts: int
) -> tuple[WholeQueue, HeldLease]:
    """Start a new trace, and return a new queue in which worker A holds J1, together with that lease."""
    case.retell(())
    queue = kind(case, most=max_attempts)
    queue.views_changes = False
    queue.submit()
    return queue, queue.poll("A", LEASE_MILLIS)


def _check_job_view(queue: WholeQueue, number: int) -> None:
    queue.view(number)
    if queue.oracle.jobs[number].status in {PENDING, DEAD}:
        queue.view_run_at(number)


def with_waiting_reports(races: tuple[Check, ...], queue: AnswerClass) -> tuple[Check, ...]:
    """Return the race checks, with races of reports and renewals added to "time_while_waiting".

    The added races test that a call which has waited for another thread doesn't use an outdated time.
    """

    def run_races(case: Case) -> None:
        reports_after_waiting(case, queue)
        _check_renewal_after_waiting(case, queue)

    return extend_check(races, "time_while_waiting", run_races)


def reports_after_waiting(case: Case, queue: AnswerClass) -> None:
    """Require that a report which waits for another thread's submit doesn't use an outdated time.

    The report must use a time no earlier than that submit's.
    """

    def find_outdated_report(seen: Seen) -> Wrong | None:
        reported, viewed = seen.of("A")[0], seen.of("B")[1]
        run_at, submitted = (view.field("next_run_at") for view in seen.of(AFTER))
        if reported.kind != "value" or viewed.field("status") != "RUNNING" or None in (run_at, submitted):
            return None
        until, calls = seen.of(BEFORE)[1].field("lease_until"), (("A", 0),)
        running = f"J1 was still RUNNING at {seconds(submitted)} s"
        if until <= submitted:
            wanted = f"A is rejected: {running}, and the lease expired at {seconds(until)} s"
            return Wrong(wanted, "A is accepted", "a report with an old time", calls=calls)
        if seen.of(AFTER)[0].field("status") == "PENDING" and run_at < submitted:
            wanted, found = (
                f"a failure no earlier than B's submit: {running}",
                f"a failure at {seconds(run_at)} s",
            )
            return Wrong(wanted, found, "a report with an old time", calls=calls)
        return None

    for report, lease_millis in ((COMPLETE, 1_500), (FAIL, 60_000)):
        before = (SUBMIT, Call(f"W polls, lease {seconds(lease_millis)} s", "poll", ("W", lease_millis)))
        after = (VIEW, Call("view J2", "view", ("J2",)))
        race = Race(before=before, a=(report,), b=(SUBMIT, VIEW), after=after, clock=RUNNING_CLOCK)
        require(case, queue, race, find_outdated_report)


def _check_renewal_after_waiting(case: Case, queue: AnswerClass) -> None:
    """Require that a renewal which waits for another thread's submit doesn't use an outdated time.

    The renewal must count from no earlier than that submit. B's renewal of 1 ms changes nothing. It shows the
    lease's expiry time, and so whether A has renewed yet.
    """
    renewal_millis = 120_000

    def find_outdated_renewal(seen: Seen) -> Wrong | None:
        first_end = seen.of(BEFORE)[1].field("lease_until")
        end_seen_by_b = seen.of("B")[1].field("lease_until")
        new_end = seen.of("A")[0].field("lease_until")
        submitted = seen.of(AFTER)[0].field("next_run_at")
        if not isinstance(new_end, int) or not isinstance(submitted, int):
            return None
        a_renewed_last = end_seen_by_b == first_end and new_end != first_end
        earliest_end = submitted + renewal_millis
        if not a_renewed_last or new_end >= earliest_end:
            return None
        wanted = f"a lease until {seconds(earliest_end)} s or later: not yet renewed at {seconds(submitted)} s"
        return Wrong(
            wanted, f"a lease until {seconds(new_end)} s", "a report with an old time", calls=(("A", 0),)
        )

    lease = (Take(BEFORE, 1, "job_id"), Take(BEFORE, 1, "token"))
    race = Race(
        before=(SUBMIT, Call("W polls, lease 60 s", "poll", ("W", 60_000))),
        a=(Call("renew J1 for 120 s", "renew", (*lease, renewal_millis)),),
        b=(SUBMIT, Call("renew J1 for 1 ms", "renew", (*lease, 1))),
        after=(Call("view J2", "view", ("J2",)),),
        clock=RUNNING_CLOCK,
    )
    require(case, queue, race, find_outdated_renewal)


def with_due_leases(races: tuple[Check, ...], queue: AnswerClass) -> tuple[Check, ...]:
    """Return the race checks, with a race of each method against a poll that takes over an expired lease."""
    own_hand_out = next(race for race in races if race.name == "own_hand_out")

    def run_races(case: Case) -> None:
        replays_due = case.replay is not None and case.replay.startswith(DUE_RACE_PREFIX)
        if not replays_due:
            own_hand_out.run(case)
        if replays_due or case.replay is None:
            all_hold(case, _build_expired_lease_races(queue), _judge_lease_takeover, Bounds(two=0, drawn=0))

    stricter = replace(
        own_hand_out,
        run=run_races,
        promise=(
            "If a lease expires while another thread is in the middle of a call, the job's next worker must "
            "get a lease of its own and keep that lease."
        ),
        about="A lease expires during A's call, while B polls. The job's next worker must keep its new lease.",
    )
    return tuple(stricter if race is own_hand_out else race for race in races)


def _build_expired_lease_races(queue: AnswerClass) -> dict[str, RaceTest]:
    """Return one race per method, in which A calls the method while B polls for an expired job.

    In each race, worker W holds J1, and the lease on J2 is due to expire.
    """

    def build_long_lease_poll(worker_id: str) -> Call:
        return Call(f"{worker_id} polls, lease 1 h", "poll", (worker_id, HOUR))

    before = (SUBMIT, build_long_lease_poll("W"), SUBMIT, Call("V polls, lease 1 ms", "poll", ("V", 1)))
    after = (on_job("view", "J2"),)
    arguments = constructor_arguments(queue, RUNNING_CLOCK, max_attempts=3)
    races = {}
    for call in (
        FAIL,
        COMPLETE,
        RENEW,
        build_long_lease_poll("A"),
        CANCEL,
        RETRY_DEAD,
        SUBMIT,
        VIEW,
        DEAD_LETTERS,
    ):
        if call.method not in queue.lacks:
            threads = {"A": (call,), "B": (build_long_lease_poll("B"),)}
            races[DUE_RACE_PREFIX + call.method] = RaceTest(
                queue.name, threads, before, after, describer(queue), arguments
            )
    return races


def _judge_lease_takeover(_: RaceTest, seen: Seen) -> Wrong | None:
    """Return a failure unless exactly one worker gets J2, and J2 is still RUNNING afterwards."""
    if crashed := crash(seen, EXPIRED_UNLOCKED):
        return crashed
    holders = [thread for thread in "AB" if seen.of(thread)[0].field("job_id") == "J2"]
    if len(holders) != 1:
        found = "A and B get J2" if holders else "nobody gets J2"
        return Wrong("one worker gets J2", found, EXPIRED_UNLOCKED, calls=(("A", 0), ("B", 0)))
    (view,) = seen.of(AFTER)
    if view.field("status") != RUNNING:
        wanted = f"J2 is RUNNING, since {holders[0]} holds it"
        return Wrong(wanted, describe(view), EXPIRED_UNLOCKED, calls=((AFTER, 0),))
    return None
