"""Each task's checks are the scripts in exercise.toml, and then random calls. The last has races."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from exercises.grader.judging.case import Case
from exercises.grader.judging.check import Check, check
from exercises.harness.oracle import EXPIRED, PENDING, RUNNING
from exercises.harness.queues import whole_queue_races
from exercises.harness.queues.clock_races import reports_after_waiting, with_due_leases
from exercises.harness.queues.coding_round import CodingRound, list_stays
from exercises.harness.queues.long_runs import with_many_leases
from exercises.harness.queues.staged_checks import name_tasks_up_to, random_check
from exercises.harness.queues.whole_queue_crowds import many_jobs
from exercises.harness.scripts import checks

# These mix several rules. They wait for the task's other scripts, which show a mistake better.
AFTERWARDS = {"ten_equals", "dies_again", "rests", "to_the_letter"}
SLOW = {"many_jobs"}  # these come after the random calls
LAST_TASK = 8
AFTER_WAITING = (
    "If complete() or fail() has to wait for another thread, the call must use the time at which the wait "
    "ended."
)


def all_that_are_due(case: Case) -> None:
    """Let four of five leases end. Until task 6, the next poll can take any of those jobs.

    A loop that removes from its own list skips every second lease. With four, it still misses the last one if
    the view expires leases too.
    """
    script = CodingRound(case, most=9, base=0)
    for worker_id in "ABBCC":
        script.submit()
        script.poll(worker_id, 60_000 if worker_id == "A" else 5_000)
    script.at(8_000)
    lease = script.queue.poll_whatever("D", 5_000)
    has_j5 = lease is not None and case.field(lease, "job_id") == "J5"
    script.queue.view("J4" if has_j5 else "J5", status=PENDING, last_error=EXPIRED)
    script.queue.view("J1", status=RUNNING, last_error=None)


def report_after_waiting(case: Case) -> None:
    """A reports on J1 while B makes calls and the clock runs. A's report must not use an outdated time."""
    reports_after_waiting(case)


def any_calls(task: int) -> Check:
    """Return the random check of all the rules up to this task."""
    promise = f"In any sequence of calls, your queue must follow the rules of {name_tasks_up_to(task)}."
    return random_check(f"any_calls_{task}", promise, task=task, rules=task)


def task_by_task() -> Iterator[Check]:
    """Yield the checks. Each waits for the task before, unless exercise.toml calls it independent."""
    scripts = checks(Path(__file__).parent, CodingRound, all_that_are_due, list_stays, many_jobs)
    scripts = with_many_leases(scripts, "same_instant", CodingRound.without_limits)

    needs: tuple[str, ...] = ()
    for task in range(1, LAST_TASK):
        own = [script for script in scripts if script.task == task]
        first = [script for script in own if script.name not in AFTERWARDS | SLOW]
        afterwards = [script for script in own if script.name in AFTERWARDS]
        slow = [replace(script, is_random=True) for script in own if script.name in SLOW]
        for group in filter(None, (first, afterwards, [any_calls(task)], slow)):
            yield from (replace(member, needs=needs) for member in group)
            needs = tuple(member.name for member in group)

    races = with_due_leases(whole_queue_races.RACES)
    # The last race waits for all the others, because some of them have no points of their own.
    waiting = check(task=LAST_TASK, points=1, promise=AFTER_WAITING, needs=tuple(races))
    for race in (*races, waiting(report_after_waiting)):
        yield replace(race, task=LAST_TASK, points=1, needs=(*needs, *race.needs))


CHECKS = tuple(task_by_task())
