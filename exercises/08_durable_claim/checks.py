"""The checks for power cuts and concurrent clients. The plain scripts are in exercise.toml."""

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from exercises.grader.judging.case import SUCCEEDED, Broken, Case
from exercises.grader.judging.check import check
from exercises.harness.databases.database_driver import (
    BOTH,
    HALF,
    LOCKED,
    LOST,
    ONE_ID,
    DatabaseDriver,
    sqlite_queue,
)
from exercises.harness.databases.database_steps import each_place, expires_in_its_claim
from exercises.harness.driver import HeldLease
from exercises.harness.interleaving import WAITS
from exercises.harness.scripts import checks


def submitted_is_kept(case: Case) -> None:
    """Require a submitted job to still be PENDING after a power cut."""
    queue = sqlite_queue(case)
    queue.submit(gives="J1")
    queue.cut_power()
    _is_there(queue, "PENDING", 0)


def claimed_is_kept(case: Case) -> None:
    """Require a claimed job to still be RUNNING after a power cut, so that no other worker gets it."""
    queue = sqlite_queue(case)
    queue.submit(gives="J1")
    queue.claim("A", gives="J1")
    queue.cut_power()
    _is_there(queue, "RUNNING", 1)
    queue.claim("B", gives=None)


def _is_there(queue: DatabaseDriver, status: str, attempts: int) -> None:
    try:
        view = queue.look("J1")
    except Broken as broken:
        if broken.how == LOCKED:
            raise
        # The row is not there, so the look at it breaks off.
        queue.case.broken(f"J1 is {status}", "J1 is not in the file", LOST)
    if view["status"] != status:
        queue.case.broken(f"J1 is {status}", f"J1 is {view['status']}", LOST)
    queue.case.same("attempts", attempts, view["attempts"])


CHECKS = checks(Path(__file__).parent, sqlite_queue, submitted_is_kept, claimed_is_kept)


WRITES = ("UPDATE", "INSERT", "DELETE", "REPLACE", "WITH")


def leased(case: Case) -> tuple[DatabaseDriver, HeldLease]:
    """Create a queue in which A holds J1 until 10.0 s. Return its driver and A's lease."""
    queue = sqlite_queue(case)
    queue.submit(gives="J1")
    return queue, queue.claim("A", gives="J1")


def claim(queue: DatabaseDriver, place: int, *actions: Any) -> tuple[bool, Any, list[Any]]:
    """Let A claim, with `actions` before statement `place`. Return whether they ran, A's result and theirs."""
    got: list[Any] = []
    call = lambda: got.append(queue.claimed("A"))  # noqa: E731  recorded where it happens
    reached, others = queue.meets("A", place, call, *actions)
    return reached, got[0], others


@check(
    task=4,
    points=2,
    promise="If two workers claim the only job at the same time, exactly one of them must get it.",
    needs=("others_go_on",),
)
def one_job_two_claims(case: Case) -> None:
    """There is one job. B claims between two SQL statements of A's claim, and only one of them may get it."""
    _two_claims(case, jobs=1)


@check(
    task=4,
    points=2,
    promise="If there are two jobs and two workers claim at the same time, each must get a different job.",
    needs=("others_go_on",),
)
def two_jobs_two_claims(case: Case) -> None:
    """There are two jobs. B claims between two SQL statements of A's claim, and each must get its own job."""
    _two_claims(case, jobs=2)


def _two_claims(case: Case, jobs: int) -> None:
    def story(place: int) -> bool:
        queue = sqlite_queue(case)
        for number in range(1, jobs + 1):
            queue.submit(gives=f"J{number}")
        reached, mine, others = claim(queue, place, queue.claiming("B"))
        if reached:
            theirs = queue.claimed("B", again=True) if others[0] == WAITS else others[0]
            queue.one_each(mine, theirs, jobs=jobs)
        return reached

    each_place(case, story)


@check(
    task=4,
    points=1,
    promise="Each lease must have its own generation, even if it expires before claim returns it.",
    needs=("others_go_on", "dated_at_the_end"),
)
def claim_meets_its_end(case: Case) -> None:
    """A's lease expires in the middle of its claim, and B claims the job. Their generations must differ."""
    expires_in_its_claim(case, sqlite_queue)


@check(
    task=4,
    points=1,
    promise="Two jobs that are submitted at the same time must get different ids.",
    needs=("others_go_on",),
)
def two_submits_meet(case: Case) -> None:
    """B submits between two SQL statements of A's submit. They must get different ids."""

    def story(place: int) -> bool:
        queue = sqlite_queue(case)
        got: list[Any] = []
        reached, others = queue.meets(
            "A", place, lambda: got.append(queue.submitted("A")), queue.submitting("B")
        )
        if reached:
            got.append(queue.submitted("B") if others[0] == WAITS else others[0])
            if sorted(got) != ["J1", "J2"]:
                case.broken("the ids J1 and J2", f"A gets {got[0]}, B gets {got[1]}", ONE_ID)
        return reached

    each_place(case, story)


@check(
    task=4,
    points=3,
    promise="If A's lease expires during complete, either A's report succeeds or B gets the job, never both.",
    needs=("too_late", "others_go_on"),
)
def complete_meets_the_end(case: Case) -> None:
    """A calls complete just in time. Between two of A's SQL statements, the lease expires and B claims."""

    def story(place: int) -> bool:
        queue, held = leased(case)
        queue.at(9_999)
        heard: list[bool] = []
        act = (queue.passing(11_000), queue.claiming("B"))
        reached, others = queue.meets("A", place, lambda: heard.append(queue.reports(held)), *act)
        if reached:
            theirs = queue.claimed("B", again=True) if others[1] == WAITS else others[1]
            if heard[0] and theirs is not None:
                case.broken("A is accepted, or B gets the job", "both", BOTH)
            queue.view("J1", status="SUCCEEDED" if heard[0] else "RUNNING")
        return reached

    each_place(case, story)


@check(
    task=4,
    points=1,
    promise="If two processes sweep at the same time, each lease must be expired only once.",
    needs=("swept", "others_go_on"),
)
def two_sweeps_meet(case: Case) -> None:
    """One lease's time is up. B sweeps and claims between two SQL statements of A's sweep."""

    def story(place: int) -> bool:
        queue, _ = leased(case)
        queue.at(12_000)
        got: list[Any] = []
        act = (queue.sweeping("B"), queue.claiming("B"))
        reached, others = queue.meets("A", place, lambda: got.append(queue.swept("A")), *act)
        if reached:
            got += [one for one in others[:1] if one != WAITS]
            if sum(got) != 1:
                case.broken("1 expired lease, in both sweeps together", " and ".join(map(str, got)), BOTH)
            theirs = queue.claimed("B", again=True) if others[1] == WAITS else others[1]
            queue.view("J1", status="RUNNING" if theirs is not None else "PENDING", attempts=2)
        return reached

    each_place(case, story)


@check(
    task=4,
    points=1,
    promise="A lease must last the full lease_millis, however long claim has waited for the lock.",
    needs=("handed_out",),
)
def waited_and_claimed(case: Case) -> None:
    """A's claim waits 9 s for the write lock. The lease must start at the end of that wait."""

    def story(place: int) -> bool:
        queue = sqlite_queue(case)
        queue.submit(gives="J1")
        reached, got, others = claim(queue, place, queue.passing(9_000), queue.writing())
        if got is None:
            case.broken("A gets J1", "nothing", "gets nothing")
        if reached and others[1] != WAITS and _is_to_write(queue):
            queue.lease(queue.held_lease("A", got), lease_until=19_000)
        return reached

    each_place(case, story)


@check(
    task=4,
    points=1,
    promise="If claim has to wait for the lock, it must notice the leases that expired during the wait.",
    needs=("dated_at_the_end",),
)
def waited_and_expired(case: Case) -> None:
    """B claims at 9.0 s but gets the write lock at 12.0 s. J1 is ready from 11.0 s, so it must go first."""

    def story(place: int) -> bool:
        queue, _ = leased(case)
        queue.at(9_000)
        got: list[Any] = []
        act = (queue.passing(12_000), queue.submitting("C"))
        reached, _ = queue.meets("B", place, lambda: got.append(queue.claimed("B")), *act)
        if got[0] is not None:
            case.same("job id", "J1", queue.held_lease("B", got[0]).job_id)
        return reached

    each_place(case, story)


@check(
    task=4,
    points=1,
    promise="submit and fail must compute run_at from the time at which they got the write lock.",
    needs=("failed",),
)
def waited_and_dated(case: Case) -> None:
    """A submits or fails J1, but has to wait until 5.0 s for the write lock. A must use that later time."""

    def submits(place: int) -> bool:
        queue = sqlite_queue(case)
        return dated(queue, place, lambda: queue.submit(gives="J1"), run_at=5_000)

    def fails(place: int) -> bool:
        queue, held = leased(case)
        return dated(queue, place, lambda: queue.fail(held), run_at=6_000)

    def dated(queue: DatabaseDriver, place: int, call: Callable[[], None], run_at: int) -> bool:
        reached, others = queue.meets("A", place, call, queue.passing(5_000), queue.writing())
        if reached and others[1] != WAITS and _is_to_write(queue):
            queue.view("J1", run_at=run_at)
        return reached

    each_place(case, submits)
    each_place(case, fails)


@check(
    task=4,
    points=2,
    promise="If a lease expires while its report is waiting for the lock, the report must be rejected.",
    needs=("too_late",),
)
def waited_and_late(case: Case) -> None:
    """A reports at 9.999 s, but gets the write lock only at 10.5 s, after its lease has expired."""

    def story(place: int, method: str) -> bool:
        queue, held = leased(case)
        queue.at(9_999)
        heard: list[bool] = []
        act = (queue.passing(10_500), queue.writing())
        reached, others = queue.meets("A", place, lambda: heard.append(queue.reports(held, method)), *act)
        if reached and heard[0] and others[1] != WAITS and _is_to_write(queue):
            case.broken("StaleLeaseError", SUCCEEDED, "accepted")
        return reached

    for method in ("complete", "fail"):
        each_place(case, partial(story, method=method))


@check(
    task=4,
    points=3,
    promise="After a power cut during claim, the file must contain all of the claim or none of it.",
    needs=("claimed_is_kept",),
)
def power_cut_in_a_claim(case: Case) -> None:
    """The power fails during A's claim. The check tries this before each of the claim's SQL statements."""

    def story(place: int) -> bool:
        queue = sqlite_queue(case)
        queue.submit(gives="J1")
        reached, _, _ = claim(queue, place, queue.cutting())
        if reached:
            queue.power_comes_back()
            _whole(queue, {("PENDING", 0), ("RUNNING", 1)})
            queue.at(30_000)
            queue.claim("B", gives="J1")
        return reached

    each_place(case, story)


@check(
    task=4,
    points=2,
    promise="After a power cut during fail or sweep, the file must contain all of the change or none of it.",
    needs=("failed", "claimed_is_kept", "swept"),
)
def power_cut_in_a_report(case: Case) -> None:
    """The power fails while A calls fail or sweep. The check tries this before each SQL statement."""

    def story(place: int) -> bool:
        queue, held = leased(case)
        queue.at(4_000)
        reached, _ = queue.meets("A", place, lambda: queue.fail(held), queue.cutting())
        if reached:
            queue.power_comes_back()
            view = queue.look("J1")
            found = (view["status"], view.get("run_at"), view.get("last_error"))
            if found not in {("RUNNING", 0, None), ("PENDING", 5_000, "disk full")}:
                case.broken(
                    "J1 as before the report, or as after it", f"J1 is {', '.join(map(str, found))}", HALF
                )
            queue.at(30_000)
            queue.claim("B", gives="J1")
        return reached

    def sweeps(place: int) -> bool:
        queue, _ = leased(case)
        queue.at(12_000)
        reached, _ = queue.meets("A", place, lambda: queue.swept("A"), queue.cutting())
        if reached:
            queue.power_comes_back()
            queue.view("J1", status="PENDING", run_at=11_000, last_error="lease expired")
        return reached

    each_place(case, story)
    each_place(case, sweeps)


def _is_to_write(queue: DatabaseDriver) -> bool:
    """Return whether the interrupted call ran a writing SQL statement after the other clients' actions."""
    return any(text.lstrip().upper().startswith(WRITES) for text in queue.after)


def _whole(queue: DatabaseDriver, allowed: set[tuple[str, int]]) -> None:
    view = queue.look("J1")
    if (view["status"], view["attempts"]) not in allowed:
        queue.case.broken(
            "J1 as before the claim, or as after it",
            f"J1 is {view['status']}, attempts {view['attempts']}",
            HALF,
        )
