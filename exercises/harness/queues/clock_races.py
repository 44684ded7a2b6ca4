"""The races in which time passes during a call: a lease expires, or a report has to wait for the lock.

An answer without shared helpers reads the clock and expires leases in each method, and each can be wrong.
"""

from dataclasses import replace

from exercises.grader.judging.case import Case
from exercises.grader.judging.check import Check
from exercises.grader.judging.race_checks import all_hold
from exercises.grader.races.play import AFTER, BEFORE
from exercises.grader.races.race_test import Call, RaceTest, Seen, Wrong
from exercises.harness.driver import seconds
from exercises.harness.oracle import RUNNING
from exercises.harness.queues.two_threads import (
    CANCEL,
    COMPLETE,
    DEAD_LETTERS,
    FAIL,
    ONE_SWITCH,
    RETRY_DEAD,
    RUNNING_CLOCK,
    SUBMIT,
    VIEW,
    Race,
    constructor_arguments,
    crash,
    describe,
    on_job,
    require,
)
from exercises.harness.queues.whole_queue import QUEUE

HOUR = 3_600_000  # as a lease, it outlasts a race on the running clock
DUE_RACE_PREFIX = "due:"  # how the names of the races around an expired lease begin
EXPIRED_UNLOCKED = "expired without the lock"


def reports_after_waiting(case: Case) -> None:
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
        require(case, race, find_outdated_report)


def with_due_leases(races: tuple[Check, ...]) -> tuple[Check, ...]:
    """Return the race checks, with a race of each method against a poll that takes over an expired lease."""
    own_hand_out = next(race for race in races if race.name == "own_hand_out")

    def run_races(case: Case) -> None:
        replays_due = case.replay is not None and case.replay.startswith(DUE_RACE_PREFIX)
        if not replays_due:
            own_hand_out.run(case)
        if replays_due or case.replay is None:
            all_hold(case, _build_expired_lease_races(), _judge_lease_takeover, ONE_SWITCH)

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


def _build_expired_lease_races() -> dict[str, RaceTest]:
    """Return one race per method, in which A calls the method while B polls for an expired job.

    In each race, worker W holds J1, and the lease on J2 is due to expire.
    """

    def build_long_lease_poll(worker_id: str) -> Call:
        return Call(f"{worker_id} polls, lease 1 h", "poll", (worker_id, HOUR))

    before = (SUBMIT, build_long_lease_poll("W"), SUBMIT, Call("V polls, lease 1 ms", "poll", ("V", 1)))
    after = (on_job("view", "J2"),)
    arguments = constructor_arguments(RUNNING_CLOCK, max_attempts=3)
    races = {}
    for call in (
        FAIL,
        COMPLETE,
        build_long_lease_poll("A"),
        CANCEL,
        RETRY_DEAD,
        SUBMIT,
        VIEW,
        DEAD_LETTERS,
    ):
        threads = {"A": (call,), "B": (build_long_lease_poll("B"),)}
        races[DUE_RACE_PREFIX + call.method] = RaceTest(QUEUE.name, threads, before, after, describe, arguments)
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
