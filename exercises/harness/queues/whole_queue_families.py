"""The hidden checks of ex07, and one visible check that needs code.

A family is a script with random values. A report names only the family, so that a learner can't fit the answer
to the script. The scripts state no results: `WholeQueue` compares every call with the oracle. Each check's
docstring is shown to the learner. The argument `kind` is the driver's class.
"""

import random
from collections.abc import Callable
from functools import partial
from typing import Any

from exercises.grader.judging.case import Broken, Case
from exercises.harness.queues.whole_queue import ALPHABETICAL, SHORTENED, Noted, WholeQueue, made_up, walk
from exercises.harness.queues.whole_queue_crowds import check_order_in_crowds
from exercises.harness.scripts import TIMED, retell
from exercises.harness.shared_checks import SharedChecks
from jobqueue.wording import plural

FAMILIES = SharedChecks()


@FAMILIES.check(
    task=1,
    points=1,
    promise="A list that dead_letters() has returned must not change when the jobs change later.",
    needs=("dead_and_back",),
)
def list_stays(case: Case, kind: type[WholeQueue]) -> None:
    """The check keeps the list of dead letters and then redrives J1. The list must still show J1 as DEAD."""
    queue = kind(case, most=1)
    for _ in range(2):
        queue.submit()
        queue.fail(queue.poll("A"), "disk full")

    def redrive_first_job() -> None:
        queue.retry_dead(1)
        queue.dead()

    kept = _format_dead_letters(
        queue.queue.kept("dead_letters", meanwhile=redrive_first_job, tell=_format_dead_letters)
    )
    if kept != "J1 DEAD, J2 DEAD":
        case.broken("J1 DEAD, J2 DEAD", kept, "changed later")


def _format_dead_letters(views: Any) -> str:
    fields = [getattr(view, "fields", {}) for view in views] if isinstance(views, list) else []
    return ", ".join(f"{letter.get('id')} {letter.get('status')}" for letter in fields) or "none"


RUNS_PER_FAMILY = 3
TOKEN_FAMILIES = {"tokens", "anything"}  # only these families treat a repeated token as a failure


def run_hidden(
    case: Case,
    kind: type[WholeQueue],
    family: str,
    script: Callable[[WholeQueue, random.Random], None],
    **limits: int,
) -> None:
    """Run a hidden check's script several times, each time on a new queue with new random values.

    `family` is the name of that check.
    """
    chance = case.hide(family)
    for _ in range(RUNS_PER_FAMILY):
        try:
            script(kind(case, **limits, tokens=family in TOKEN_FAMILIES), chance)
        except Broken as broken:
            for label in (ALPHABETICAL, SHORTENED):  # a mistake is named only if its label shows it
                if label in broken.how:
                    case.hidden_how += f", {label}"
            raise


@FAMILIES.check(
    task=2,
    points=3,
    promise=(
        "Hidden family 'order': poll() must pick among the ready jobs by highest priority, then earliest "
        "run_at, then first submitted."
    ),
    hidden="order",
    needs=("happy_path",),
)
def order(case: Case, kind: type[WholeQueue]) -> None:
    """Sixteen jobs have random priorities and run_at times. Each poll must pick the right ready job."""

    def run_script(queue: WholeQueue, chance: random.Random) -> None:
        early = chance.choice((0, chance.randint(10, 900)))
        late = chance.randint(1_100, 5_000)
        queue.at(1_000)
        for run_at in (None, early, early, late, None, early, None, None, early, late, None, None):
            queue.submit(priority=chance.choice((-1, 0, 0, 1)), run_at=run_at)
        for priority in (0, 0, 3, -2):
            queue.submit(priority=priority, run_at=early)
        for _ in range(15):
            queue.poll("A", 60_000)
        queue.at(late)
        for _ in range(3):
            queue.poll("B", 60_000)

    run_hidden(case, kind, "order", run_script)


@FAMILIES.check(
    task=2,
    points=3,
    promise=(
        "Hidden family 'ends': a lease must be valid until just before its expiry time, and must expire "
        "exactly at that time, whichever method is called next."
    ),
    hidden="ends",
    needs=("happy_path",),
)
def ends(case: Case, kind: type[WholeQueue]) -> None:
    """The check calls each method exactly when a lease expires. Each result must follow the task's rules."""

    def run_script(queue: WholeQueue, chance: random.Random) -> None:
        lease = chance.randint(100, 900)
        first_calls: tuple[Callable[..., None], ...] = (
            queue.report,
            lambda held: queue.report(held, "late"),
            lambda held: queue.renew(held, lease),
            lambda held: queue.view(int(held.job_id[1:])),
            lambda held: queue.cancel(int(held.job_id[1:])),
            lambda held: queue.retry_dead(int(held.job_id[1:])),
            lambda _: queue.dead(),
        )
        for first_call in first_calls:
            number = queue.submit()
            held = queue.poll("A", lease)
            queue.passes(lease - 1)
            queue.view(number)
            queue.passes(1)
            first_call(held)
            queue.view(number)
            queue.passes(10_000)
            if (rest := queue.poll("B", 60_000)).job_id:
                queue.report(rest)

    run_hidden(case, kind, "ends", run_script)


@FAMILIES.check(
    task=2,
    points=3,
    promise=(
        "Hidden family 'backoff': after each failure or expired lease, the job must wait for exactly the "
        "right backoff."
    ),
    hidden="backoff",
    needs=("happy_path",),
)
def backoff(case: Case, kind: type[WholeQueue]) -> None:
    """A job fails or its lease expires nine times. Each retry must be ready on time, not 1 ms sooner."""

    def run_script(queue: WholeQueue, chance: random.Random) -> None:
        queue.submit()
        for _ in range(9):
            held = queue.poll("A", 200)
            if chance.choice((True, False)):
                queue.passes(chance.randint(0, 199))
                queue.report(held, "again")
            else:
                queue.passes(chance.randint(201, 299))
            queue.view_run_at(1)
            queue.passes(queue.oracle.jobs[1].run_at - queue.now - 1)
            queue.poll("B")
            queue.passes(1)
        queue.view(1)

    run_hidden(case, kind, "backoff", run_script, most=50, base=300, cap=20_000)


@FAMILIES.check(
    task=2,
    points=2,
    promise=(
        "Hidden family 'tokens': the queue must accept a report only with the token of the job's current lease."
    ),
    hidden="tokens",
    needs=("happy_path",),
)
def tokens(case: Case, kind: type[WholeQueue]) -> None:
    """Workers report with old tokens, made-up tokens and other jobs' tokens. The queue must reject them all."""

    def run_script(queue: WholeQueue, chance: random.Random) -> None:
        queue.submit()
        queue.submit()
        first = queue.poll("A", 1_000)
        second = queue.poll("A", 90_000)
        queue.report(second, chance.choice((None, "no")), number=1)
        queue.report(made_up(1), "no")
        queue.passes(chance.randint(2_000, 3_000))
        again = queue.poll("A", 90_000)
        queue.report(first, chance.choice((None, "late")))
        queue.renew(first, 5_000)
        queue.report(again, "disk full")
        queue.retry_dead(1)
        third = queue.poll("A", 90_000)
        for old in (first, again, second):
            queue.report(old, chance.choice((None, "late")), number=1)
        queue.report(third)
        queue.report(third)

    run_hidden(case, kind, "tokens", run_script, most=2, base=0)


@FAMILIES.check(
    task=2,
    points=2,
    promise="Hidden family 'renewals': a renewed lease must count from the current time. A renewal must never "
    "shorten a lease or restore an expired one.",
    hidden="renewals",
    needs=("happy_path",),
)
def renewals(case: Case, kind: type[WholeQueue]) -> None:
    """A worker renews its lease several times, by short and long periods. The last renewal comes too late."""

    def run_script(queue: WholeQueue, chance: random.Random) -> None:
        queue.submit()
        held = queue.poll("A", 5_000)
        for _ in range(4):
            queue.passes(chance.randint(100, 400))
            queue.renew(held, chance.choice((1, 900, 5_000)))
        queue.passes(queue.oracle.jobs[1].lease_until - queue.now - 1)
        queue.renew(held, 1_000)
        queue.passes(1_000)
        queue.renew(held, 1_000)
        queue.view(1)

    run_hidden(case, kind, "renewals", run_script)


@FAMILIES.check(
    task=2,
    points=2,
    promise=(
        "Hidden family 'dead letters': jobs must become DEAD after their last allowed attempt, dead_letters() "
        "must list them in order, and retry_dead() must redrive them."
    ),
    hidden="dead letters",
    needs=("happy_path",),
)
def dead_letters(case: Case, kind: type[WholeQueue]) -> None:
    """Eleven jobs become DEAD, and four are redriven and fail again. The dead letters must stay in order."""

    def run_script(queue: WholeQueue, chance: random.Random) -> None:
        for _ in range(11):
            queue.submit(priority=chance.randint(-1, 1))
        for _ in range(11):
            held = queue.poll("A", 500)
            if chance.choice((True, False)):
                queue.report(held, "broken")
        queue.passes(1_000)
        queue.dead()
        back = chance.sample(range(1, 12), 4)
        for number in back:
            queue.retry_dead(number)
        queue.dead()
        for number in back:
            queue.view_run_at(number)
        for held in [queue.poll("B", 90_000) for _ in back]:
            queue.report(held, "broken again")
        queue.dead()
        queue.retry_dead(back[0])
        queue.retry_dead(back[0])

    run_hidden(case, kind, "dead letters", run_script, most=1)


@FAMILIES.check(
    task=2,
    points=1,
    promise=(
        "Hidden family 'cancelling': cancel() must accept only PENDING jobs, and a cancelled job must never "
        "run."
    ),
    hidden="cancelling",
    needs=("happy_path",),
)
def cancelling(case: Case, kind: type[WholeQueue]) -> None:
    """cancel() must accept a job that is waiting for a retry, and reject a RUNNING, SUCCEEDED or DEAD job."""

    def run_script(queue: WholeQueue, chance: random.Random) -> None:
        for _ in range(3):
            queue.submit()
        held = queue.poll("A")
        queue.cancel(1)
        queue.cancel(2)
        queue.report(held, "again")
        queue.passes(chance.randint(0, 900))
        queue.cancel(1)
        queue.passes(5_000)
        last = queue.poll("A")
        queue.report(last)
        queue.cancel(3)
        queue.poll("A")
        dead = queue.submit()
        for _ in range(2):
            queue.report(queue.poll("A"), "again")
            queue.passes(chance.randint(1_000, 5_000))
        queue.cancel(dead)

    run_hidden(case, kind, "cancelling", run_script, most=2)


YEAR_MILLIS = 365 * 24 * 3_600_000


@FAMILIES.check(
    task=2,
    points=2,
    promise="Hidden family 'anything': in any sequence of calls, every result must be right.",
    hidden="anything",
    needs=(
        "run_at_as_given",
        "best_first",
        "late_poll",
        "fresh_token",
        "at_the_instant",
        "whoever_comes_first",
        "rests",
        "crash_loop",
        "dead_and_back",
        "cancelled",
        "refused",
        "order",
        "ends",
        "backoff",
        "tokens",
        "renewals",
        "dead_letters",
        "cancelling",
    ),
)
def anything(case: Case, kind: type[WholeQueue]) -> None:
    """The check tried many sequences of calls. Compare each step of this one with the rules.

    The full script stays hidden. A report shows only a shrunken version, with other times.
    """
    chance = case.hide("anything")
    for _ in range(RUNS_PER_FAMILY):
        noted = Noted(kind(case, tokens=True))
        try:
            walk(noted, chance, calls=66)
        except Broken as broken:
            case.shows_hidden = True
            retell(case, partial(kind, tokens=True), noted.steps, broken, TIMED)

    case.shows_hidden = True  # the remaining scripts are the same for everybody
    check_order_in_crowds(case, kind)
    _check_backoff_up_to_a_year(case, kind)


def _check_backoff_up_to_a_year(case: Case, kind: type[WholeQueue]) -> None:
    """Require the right backoff after each failure, from 1 ms up to a cap of one year.

    Reaching that cap takes 35 doublings.
    """
    case.retell(())
    queue = kind(case, most=40, base=1, cap=YEAR_MILLIS)
    queue.views_changes = False
    queue.submit()
    beginning = case.trace
    for failures in range(YEAR_MILLIS.bit_length() + 1):
        queue.at(queue.oracle.jobs[1].run_at)
        if failures:
            case.retell(
                (*beginning, f"J1 is delivered as soon as it's due, and fails, {plural(failures, 'time')}")
            )
        queue.fail(queue.poll("A"), "disk full")
        try:
            queue.view_run_at(1)
        except Broken:
            case.hidden_how += ", after many doublings"
            raise
