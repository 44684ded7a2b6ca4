"""The checks of ex17: those of ex07 without renewals, the examples that exercise.toml adds, and one race."""

from dataclasses import replace
from pathlib import Path

from exercises.grader.judging.case import Case
from exercises.grader.judging.check import check
from exercises.harness.queues.coding_round import CodingRound
from exercises.harness.queues.every_method import in_every_method, reports_after_waiting, with_due_leases
from exercises.harness.queues.long_runs import WORKLOADS, result_of, with_many_leases
from exercises.harness.queues.whole_queue_families import FAMILIES
from exercises.harness.queues.whole_queue_races import RACES
from exercises.harness.scripts import checks

ATTEMPTS = 1_100  # 2.0 ** 1_024 overflows
BASE, CAP = 1_000, 60_000


def many_attempts(case: Case) -> None:
    """Fail one job again and again, and compare its last backoff with the cap."""
    workload = case.make(f"{WORKLOADS}.Workload", library=True)
    run = case.make(f"{WORKLOADS}.ManyFailures", workload, ATTEMPTS, BASE, CAP, library=True)
    words = f"with base {BASE:_} and cap {CAP:_}, J1 fails {ATTEMPTS:,} times; its last backoff"
    case.same("backoff", CAP, result_of(case, run, words, expected=f"backoff {CAP}"))


CHECKS = (
    *with_many_leases(
        checks(Path(__file__).parent, CodingRound, many_attempts, all_can_go=True),
        "fresh_token",
        CodingRound.without_limits,
    ),
    *in_every_method(FAMILIES.bound_to(CodingRound, without={"renewals"}), CodingRound),
    *(
        replace(race, points=1) if race.name == "time_while_waiting" else race  # shared with the check below
        for race in with_due_leases(
            RACES.bound_to(CodingRound.declared, without={"own_lease"}), CodingRound.declared
        )
    ),
)


@check(
    task=3,
    points=1,
    promise=(
        "If complete() or fail() has to wait for another thread, the call must use the time at which the wait "
        "ended."
    ),
    needs=("one_report", "time_while_waiting"),
)
def report_after_waiting(case: Case) -> None:
    """A reports on J1 while B makes calls and the clock runs. A's report must not use an outdated time.

    J2's run_at tells the time of B's submit. If B then sees J1 RUNNING, A's report comes later than that.
    """
    reports_after_waiting(case, CodingRound.declared)
