"""The checks of ex17: those of ex07 without renewals, the examples that exercise.toml adds, and one race."""

from dataclasses import replace
from pathlib import Path

from exercises.grader.judging.case import Case
from exercises.grader.judging.check import check
from exercises.grader.races.play import AFTER, BEFORE
from exercises.grader.races.race_test import Call, Seen, Wrong
from exercises.harness.driver import seconds
from exercises.harness.queues.coding_round import CodingRound
from exercises.harness.queues.every_method import in_every_method
from exercises.harness.queues.two_threads import COMPLETE, FAIL, RUNNING_CLOCK, SUBMIT, VIEW, Race, require
from exercises.harness.queues.whole_queue_families import FAMILIES
from exercises.harness.queues.whole_queue_races import RACES
from exercises.harness.scripts import checks

ATTEMPTS = 1_100  # 2.0 ** 1_024 overflows
BASE, CAP = 1_000, 60_000


def many_attempts(case: Case) -> None:
    """Fail one job again and again, and compare its last backoff with the cap."""
    workload = case.make("exercises.harness.queues.workloads.Workload", library=True)
    words = f"with base {BASE:_} and cap {CAP:_}, J1 fails {ATTEMPTS:,} times; its last backoff"
    got = case.call(words, workload, "fail_often", ATTEMPTS, BASE, CAP, expected=f"backoff {CAP}")
    case.same("backoff", CAP, got)


CHECKS = (
    *checks(Path(__file__).parent, CodingRound, many_attempts, all_can_go=True),
    *in_every_method(FAMILIES.bound_to(CodingRound, without={"renewals"}), CodingRound),
    *(
        replace(race, points=1) if race.name == "time_while_waiting" else race  # shared with the check below
        for race in RACES.bound_to(CodingRound.declared, without={"own_lease"})
    ),
)


@check(
    task=3,
    points=1,
    promise="A complete or a fail that had to wait for another call uses the time after the wait.",
    needs=("one_report", "time_while_waiting"),
)
def report_after_waiting(case: Case) -> None:
    """Each clock reading adds a second. While A reports on J1, B submits J2 and views J1.

    J2's run_at tells the time of B's submit. If B then sees J1 RUNNING, A's report comes later than that.
    """

    def judge(seen: Seen) -> Wrong | None:
        reported, viewed = seen.of("A")[0], seen.of("B")[1]
        run_at, submitted = (view.field("next_run_at") for view in seen.of(AFTER))
        if reported.kind != "value" or viewed.field("status") != "RUNNING" or None in (run_at, submitted):
            return None
        until, calls = seen.of(BEFORE)[1].field("lease_until"), (("A", 0),)
        running = f"J1 was still RUNNING at {seconds(submitted)} s"
        if until <= submitted:
            wanted = f"A is refused: {running}, and the lease ended at {seconds(until)} s"
            return Wrong(wanted, "A is accepted", "a report with an old time", calls=calls)
        if seen.of(AFTER)[0].field("status") == "PENDING" and run_at < submitted:
            wanted, found = f"a failure no earlier than B's submit: {running}", f"one at {seconds(run_at)} s"
            return Wrong(wanted, found, "a report with an old time", calls=calls)
        return None

    for report, lease_millis in ((COMPLETE, 1_500), (FAIL, 60_000)):
        before = (SUBMIT, Call(f"W polls, lease {seconds(lease_millis)} s", "poll", ("W", lease_millis)))
        after = (VIEW, Call("view J2", "view", ("J2",)))
        race = Race(before=before, a=(report,), b=(SUBMIT, VIEW), after=after, clock=RUNNING_CLOCK)
        require(case, CodingRound.declared, race, judge)
