"""The checks: examples, most of them part one's, then random calls and races."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from exercises.grader.judging.case import Case
from exercises.grader.judging.check import Check, check
from exercises.harness.queues import staged_rules, whole_queue_races
from exercises.harness.queues.clock_races import reports_after_waiting, with_due_leases
from exercises.harness.queues.coding_round import CodingRound, list_stays
from exercises.harness.queues.long_runs import with_many_leases
from exercises.harness.queues.staged_checks import random_check
from exercises.harness.queues.whole_queue_crowds import many_jobs
from exercises.harness.scripts import checks

# Each adds some rules to those of the check before it.
RANDOM_CHECKS = {
    "any_leases": (staged_rules.EXPIRY_TASK, "leases"),
    "any_tokens": (staged_rules.TOKENS_TASK, "leases and tokens"),
    "any_backoff": (staged_rules.BACKOFF_TASK, "leases, tokens and backoff"),
    "any_dead_letters": (staged_rules.DEAD_TASK, "leases, tokens, backoff and dead letters"),
    "any_order": (staged_rules.PRIORITY_TASK, "priorities, scheduling and cancelling too"),
    "any_arguments": (staged_rules.ARGUMENTS_TASK, "bad arguments too"),
}


def examples_and_random_calls() -> Iterator[Check]:
    """Yield the checks of tasks 1 and 2. Each of task 2 waits for the checks before it."""
    *examples, crowded = checks(Path(__file__).parent, CodingRound, list_stays, many_jobs, all_can_go=True)
    yield from with_many_leases(examples, "fresh_token", CodingRound.without_limits)

    needs = tuple(example.name for example in examples)
    for name, (rules, topic) in RANDOM_CHECKS.items():
        promise = f"In any sequence of calls, your queue must follow the rules for {topic}."
        yield replace(random_check(name, promise, task=2, rules=rules), needs=needs)
        needs = (name,)
    yield replace(crowded, needs=needs)


CHECKS = (
    *examples_and_random_calls(),
    *with_due_leases(whole_queue_races.RACES),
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
    reports_after_waiting(case)
