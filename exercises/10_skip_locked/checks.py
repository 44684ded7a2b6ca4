"""The checks that need code, mostly concurrent claims and cancels. The others are in exercise.toml."""

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from exercises.grader.judging.case import SUCCEEDED, Broken, Case
from exercises.grader.judging.check import check
from exercises.harness.databases.database_driver import HALF, closed_after_errors
from exercises.harness.databases.database_steps import Action, each_place, expires_in_its_claim
from exercises.harness.databases.server_driver import WAITS_FOR_A_ROW, ServerDriver
from exercises.harness.driver import seconds
from exercises.harness.interleaving import WAITS
from exercises.harness.queues.queue_driver import TOKEN_AGAIN
from exercises.harness.scripts import checks


def handed_out_again(case: Case) -> None:
    """Require a job whose lease has expired to be claimed again, with a new generation."""
    queue = ServerDriver(case)
    queue.submit("mail", "to Ada", gives="J1")
    old = queue.claim("A", gives="J1")
    queue.at(11_000)
    new = queue.claim("B", gives="J1", attempt=2, worker_id="B")
    queue.view("J1", status="RUNNING", attempts=2, worker_id="B")
    if new.token == old.token:
        queue.draw_as_wrong("B")
        case.broken("a generation that J1 never had", f"generation {new.token} again", TOKEN_AGAIN)


CHECKS = checks(Path(__file__).parent, partial(ServerDriver, overdue_words=", due {} s ago"), handed_out_again)


DEADLOCK = "deadlock"
DEADLOCK_OF_SOME = "deadlock with some ids"
NO_FIXED_ORDER = "no fixed lock order"
NOT_TAKEN = "not all cancelled"
SKIPPED = "locked row skipped"
SHORT = "short lease"
SLACK_MILLIS = 20  # by which a time in the table can be too late


@check(
    task=2,
    points=2,
    promise="If two workers claim the only job at the same time, exactly one of them must get it.",
    needs=("handed_out",),
)
def one_job_two_claims(case: Case) -> None:
    """There is one job. B claims between two SQL statements of A's claim, and only one of them may get it."""

    def story(place: int) -> bool:
        queue = ServerDriver(case)
        queue.submit(gives="J1")
        mine: list[Any] = []
        call = lambda: mine.append(queue.claimed("A"))  # noqa: E731  recorded where it happens
        reached, others = queue.meets("A", place, call, queue.claiming("B"))
        if reached:
            theirs = queue.claimed("B", again=True) if others[0] == WAITS else others[0]
            queue.one_each(mine[0], theirs, jobs=1)
        return reached

    each_place(case, story)


@check(
    task=2,
    points=3,
    promise="If there are two jobs and two workers claim at the same time, each must get a job immediately.",
    needs=("handed_out",),
)
def two_jobs_two_claims(case: Case) -> None:
    """There are two jobs. B claims between two SQL statements of A's claim, and must not have to wait."""
    _each_gets_one(case, lambda queue: queue.claiming("B"))


@check(
    task=3,
    points=1,
    promise="claim must not take a job that another worker has just failed, because that job isn't ready.",
    needs=("two_jobs_two_claims", "failed"),
)
def fails_in_between(case: Case) -> None:
    """B fails a job between two SQL statements of A's claim, or just before B's lease would have expired."""
    _each_gets_one(case, lambda queue: queue.failing_at_once("B", "disk full"))

    queue = _with_a_job(case)
    held = queue.claim("B", gives="J1")
    queue.at(9_500)
    # Real time passes too, so on a busy machine the lease or the backoff can be over already.
    if queue.reports(held, "fail"):
        queue.at(10_000)
        if queue.claimed("A") is not None and _time_in_row(queue, "ready_in") > 0:
            case.broken("A gets nothing", "A gets J1, which is still backing off", "gets a job")


def _each_gets_one(case: Case, theirs: Callable[[ServerDriver], Action]) -> None:
    def story(place: int) -> bool:
        queue = ServerDriver(case)
        queue.submit(gives="J1")
        queue.submit(gives="J2")
        mine: list[Any] = []
        call = lambda: mine.append(queue.claimed("A"))  # noqa: E731  recorded where it happens
        reached, others = queue.meets("A", place, call, theirs(queue))
        if reached and others[0] == WAITS:
            queue.mark(theirs(queue))
            case.broken("B gets a job immediately", "B waits until A has claimed", WAITS_FOR_A_ROW)
        if reached:
            queue.one_each(mine[0], others[0], jobs=2)
        return reached

    each_place(case, story)


@check(
    task=2,
    points=2,
    promise="claim must skip a row that another worker has locked.",
    needs=("handed_out",),
)
def passed_over(case: Case) -> None:
    """Z has locked J1's row. A must get J2 immediately, and must get J1 once Z has released the lock."""
    queue = ServerDriver(case)
    queue.submit(gives="J1")
    queue.submit(gives="J2")
    queue.somebody_locks("J1")
    queue.claim("A", gives="J2")
    queue.claim("A", gives=None, again=True)
    queue.lets_go()
    queue.claim("A", gives="J1", again=True)


@check(
    task=2,
    points=1,
    promise="claim must skip a locked row even if that job's lease has expired.",
    needs=("handed_out_again", "passed_over"),
)
def passed_over_when_over(case: Case) -> None:
    """J1's lease has expired, and Z has locked its row. B's claim must skip J1 and get J2."""
    queue = ServerDriver(case)
    queue.submit(gives="J1")
    queue.claim("A", gives="J1")
    queue.at(11_000)
    queue.submit(gives="J2")
    queue.somebody_locks("J1")
    queue.claim("B", gives="J2")
    queue.claim("B", gives=None, again=True)


@check(
    task=2,
    points=1,
    promise="Each lease must have its own generation, even if it expires before claim returns it.",
    needs=("handed_out_again",),
)
def claim_meets_its_end(case: Case) -> None:
    """A's lease expires in the middle of its claim, and B claims the job. Their generations must differ."""
    expires_in_its_claim(case, ServerDriver)


@check(
    task=2,
    points=2,
    promise="A lease must last the full lease_millis, however long the claim has taken.",
    needs=("handed_out",),
)
def whole_lease(case: Case) -> None:
    """Time passes during A's claim. The lease must start at the moment when the job's row is written."""

    def story(place: int) -> bool:
        queue = ServerDriver(case)
        queue.submit(gives="J1")
        reached, others = queue.meets(
            "A", place, lambda: queue.claim("A", 10_999, gives="J1"), queue.lingering()
        )
        if reached and queue.writes_after():
            until = _time_in_row(queue, "lease_until")
            expected = "a lease that lasts 10.999 s from when it's written"
            if until is None:
                queue.draw_finding("J1's row has no lease_until")
                case.broken(expected, "no lease_until", SHORT)
            if until < others[0] + 10_999:
                length = until - others[0]
                queue.draw_finding(f"J1's lease expires {length / 1_000} s after that moment, not 10.999 s")
                case.broken(expected, "a shorter lease: it's rounded, or counts from an earlier time", SHORT)
        return reached

    each_place(case, story)
    for millis in (250, 90_000_500):
        queue = _with_a_job(case)
        before = queue.server_time()
        queue.claim("A", millis, gives="J1")
        _require_time(queue, "lease_until", before, millis)


def _with_a_job(case: Case) -> ServerDriver:
    """Begin a new trace, on a table that has only J1."""
    case.retell(())
    queue = ServerDriver(case)
    queue.submit(gives="J1")
    return queue


def _time_in_row(queue: ServerDriver, column: str) -> Any:
    """Read a time in J1's row without adding a step, so that a report marks the answer's call."""
    trace = queue.case.trace
    found = queue.row("J1")[column]
    queue.case.retell(trace)
    return found


def _require_time(queue: ServerDriver, column: str, before: int, millis: int) -> None:
    """Require a time in J1's row to be `millis` after some instant from `before` to now."""
    found = _time_in_row(queue, column) or 0
    expected = f"{column} {seconds(millis)} s after the call began"
    finding = f"J1's row has no {column}"
    if found:
        finding = f"J1's {column} is {(found - before) / 1_000} s after the call began, not {seconds(millis)} s"
    if found < before + millis - 1:  # both times are rounded
        queue.draw_finding(finding)
        queue.case.broken(expected, "an earlier time", f"early {column}")
    if found > queue.server_time() + millis + SLACK_MILLIS:
        queue.draw_finding(finding)
        queue.case.broken(expected, "a later time", f"late {column}")


@check(
    task=3,
    points=1,
    promise="A report must wait for a locked row, and then check the lease at the time when the wait ends.",
    needs=("in_every_state",),
)
def report_waits(case: Case) -> None:
    """Z has locked J1's row when A reports. In some runs, A's lease expires while A is waiting."""
    for report in (ServerDriver.complete, ServerDriver.fail):
        queue = _with_a_job(case)
        queue.claim("A", 60_000, gives="J1")
        before = queue.server_time()
        with queue.waiting_for("J1", "A", 5_000):
            report(queue, "A")
        if report is ServerDriver.fail:
            _require_time(queue, "run_at", before, 6_000)
        else:
            queue.view("J1", status="SUCCEEDED")

        for takes in (False, True):
            queue = _with_a_job(case)
            queue.claim("A", 60_000, gives="J1")
            with queue.waiting_for("J1", "A", 60_000, takes=takes):
                report(queue, "A", gives="refused")
            queue.view("J1", status="RUNNING", last_error=None)
    for method in ("complete", "fail"):
        _waits_at_its_second_statement(case, method)


def _waits_at_its_second_statement(case: Case, method: str) -> None:
    """A lock outside a transaction ends with its statement, so Z can take the row before the UPDATE."""
    queue = _with_a_job(case)
    held = queue.claim("A", 60_000, gives="J1")
    locking = Action(
        "Z locks J1 for 60.0 s", queue.object, "begin_wait", ("A", "J1", 60_000), lambda got: got or ""
    )
    accepted: list[bool] = []
    try:
        reached, others = queue.meets("A", 2, lambda: accepted.append(queue.reports(held, method)), locking)
    except Broken:
        case.glance(queue.object, "end_wait", "A")
        raise
    case.glance(queue.object, "end_wait", "A")
    if reached and others[0] != WAITS and accepted[0] and queue.writes_after():
        case.broken("StaleLeaseError", SUCCEEDED, "accepted without the lock")


@check(
    task=4,
    points=1,
    promise="cancel must cancel the listed PENDING jobs, leave other jobs unchanged, and commit.",
    needs=("handed_out",),
)
def cancelled(case: Case) -> None:
    """A is running J1, so only J2 and J3 must be cancelled. Later lists are empty or contain an id twice."""
    queue = ServerDriver(case)
    for number in (1, 2, 3):
        queue.submit(gives=f"J{number}")
    queue.claim("A", gives="J1")
    got = queue.cancelled("B", ["J3", "J1", "J2"])
    case.same("cancelled ids", ["J2", "J3"], got)
    queue.is_closed("B")
    queue.view("J1", status="RUNNING")
    queue.view("J2", status="CANCELLED")
    queue.claim("A", gives=None, again=True)
    case.same("cancelled ids", [], queue.cancelled("B", []))
    queue.is_closed("B")
    case.same("cancelled ids", [], queue.cancelled("B", ["J1", "J2"]))
    queue.is_closed("B")
    queue.submit(gives=tuple(f"J{number}" for number in range(4, 12)))
    case.same("cancelled ids", ["J4", "J10", "J11"], queue.cancelled("B", ["J11", "J4", "J10", "J4", "J2"]))
    queue.is_closed("B")
    queue.view("J5", status="PENDING")


@check(
    task=4,
    points=1,
    promise="cancel must be atomic, and must end its transaction even after an exception.",
    needs=(cancelled,),
)
def all_at_once(case: Case) -> None:
    """During A's cancel, a reader must see both jobs cancelled or neither. Later runs make a query fail."""

    def story(place: int) -> bool:
        queue = ServerDriver(case)
        queue.submit(gives="J1")
        queue.submit(gives="J2")
        reached, others = queue.meets("A", place, lambda: queue.cancelled("A", ["J1", "J2"]), queue.counting())
        if reached and len(set(others[0])) != 1:
            queue.mark(queue.counting())
            case.broken("both as before, or both CANCELLED", ", ".join(others[0]), HALF)
        return reached

    each_place(case, story)
    closed_after_errors(case, ServerDriver, "cancel")


@check(
    task=4, points=1, promise="cancel must wait for a row that another worker has locked.", needs=(cancelled,)
)
def locked_row_cancelled(case: Case) -> None:
    """Z locks the PENDING job J1, and then unlocks or claims it. A must wait, and then check J1's status."""

    def story(place: int) -> bool:
        queue = ServerDriver(case)
        queue.submit(gives=("J1", "J2"))
        queue.somebody_locks("J1")
        got: list[Any] = []
        call = lambda: got.append(queue.cancelled("A", ["J1", "J2"]))  # noqa: E731  recorded where it happens
        try:
            reached, _ = queue.meets("A", place, call, queue.letting_go())
        except Broken as broken:
            if broken.how != WAITS_FOR_A_ROW:
                raise
            return place == 1  # it waits, as it should; at a later place Z would hold the row even longer
        if got != [["J1", "J2"]]:
            case.broken("A waits for J1, or has cancelled J1 and J2", f"cancelled ids {got[0]!r}", SKIPPED)
        return reached

    each_place(case, story)
    for takes in (False, True):
        queue = _with_a_job(case)
        queue.submit(gives="J2")
        with queue.waiting_for("J1", "A", 1_000, takes=takes):
            case.same("cancelled ids", ["J2"] if takes else ["J1", "J2"], queue.cancelled("A", ["J1", "J2"]))
        queue.view("J1", status="RUNNING" if takes else "CANCELLED")


@check(
    task=4,
    points=1,
    promise="cancel must cancel a listed job only if it's PENDING, and a cancelled job must never run.",
    needs=(cancelled, "in_every_state"),
)
def cancelled_in_every_state(case: Case) -> None:
    """J1 has succeeded, J2's lease has expired, J3 has failed, and J4 is scheduled for later."""
    queue = _with_a_job(case)
    queue.submit(gives=("J2", "J3"))
    queue.submit(due=60_000, gives="J4")
    queue.complete(queue.claim("A", gives="J1"))
    queue.claim("B", gives="J2")
    queue.claim("C", 60_000, gives="J3")
    queue.at(11_000)
    queue.fail("C")
    case.same("cancelled ids", ["J3", "J4"], queue.cancelled("A", ["J4", "J3", "J2", "J1"]))
    queue.complete("C", gives="refused")
    queue.fail("C", gives="refused")
    queue.at(100_000)
    queue.claim("A", gives=("J2", None), again=True)
    queue.view("J1", status="SUCCEEDED")


@check(
    task=4,
    points=1,
    promise="Two workers that cancel the same jobs must never deadlock.",
    needs=(cancelled,),
)
def no_circle(case: Case) -> None:
    """A and B cancel the same jobs at the same time. B must not wait for A while holding a row A needs."""
    _cancel_in_both_orders(case, "J1", "J2", DEADLOCK)

    # One statement can lock several rows. The second race is for an order that puts the changed rows first.
    for ids_a, retried, ids_b in (
        (["J1", "J2", "J3"], ["J2"], ["J3", "J4", "J2"]),
        (["J4", "J3", "J2"], ["J1", "J2"], ["J2", "J1", "J3"]),
    ):
        case.retell(())
        queue = ServerDriver(case)
        queue.submit_up_to(4)
        if queue.cancels_deadlock(ids_a, retried, ids_b):
            case.broken("both lock J2 and J3 in the same order", "A and B wait for each other", NO_FIXED_ORDER)

    # A set seems to have a fixed order, until two items want the same slot, as the numbers 1 and 9 do.
    _cancel_in_both_orders(case, "J1", "J9", DEADLOCK_OF_SOME)


def _cancel_in_both_orders(case: Case, first: str, second: str, how: str) -> None:
    """Let B cancel two jobs in the opposite order, before each statement of A's cancel in turn."""

    def story(place: int) -> bool:
        queue = ServerDriver(case)
        queue.submit_up_to(int(second[1:]))
        got: list[Any] = []
        call = lambda: got.append(queue.cancelled("A", [first, second]))  # noqa: E731  recorded where it happens
        theirs = queue.cancelling("B", [second, first])
        reached, others = queue.meets("A", place, call, theirs)
        if reached and others[0] == WAITS and (held := queue.held_while_waiting()):
            found = f"B holds {', '.join(held)} and waits for a row of A's, and A needs {', '.join(held)}"
            queue.mark(theirs)
            case.broken("B waits without holding a row, or doesn't wait", found, how)
        if reached and others[0] == WAITS and case.watch and case.watch.has_passed:
            # B's call was aborted, and the picture has to show what B gets once A is done.
            others[0] = queue.cancelled("B", [second, first])
        if reached:
            both = [*(got[0] or []), *(others[0] if others[0] != WAITS else [])]
            if sorted(both) != sorted([first, second]):
                found = ", ".join(map(str, both)) or "none"
                case.broken(f"{first} and {second}, each cancelled once", found, NOT_TAKEN)
        return reached

    each_place(case, story)
