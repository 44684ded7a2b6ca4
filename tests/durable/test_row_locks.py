"""Row locks on the server: no operation waits for a row while it holds another that somebody may wait for."""

from __future__ import annotations

import threading
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import TYPE_CHECKING, Any

import pytest

from jobqueue import (
    DeficitRoundRobin,
    Limits,
    ManualClock,
    RedriveRow,
    RetryPolicy,
    StaleTokenError,
    StoreError,
    SystemClock,
    WeightedBands,
)
from tests.contract.observations import outcome, polled
from tests.contract.together import run_together
from tests.durable.conftest import POLICY
from tests.durable.stranger import no_deadlock, stranger

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.databases import Place

pytestmark = pytest.mark.slow

AT_ONCE = RetryPolicy(9, 0, 0)
ONE_TRY = RetryPolicy(1, 0, 0)
WHO = {"actor": "ann", "note": ""}


# Each acts on J2, while J1 is due and locked.
LATE: dict[str, Callable] = {  # type: ignore[type-arg]
    "complete": lambda queue: queue.complete("J2", "J2:1"),
    "fail": lambda queue: queue.fail("J2", "J2:1"),
    "renew": lambda queue: queue.renew("J2", "J2:1", 1000),
    "release": lambda queue: queue.release("J2", "J2:1"),
    "cancel": lambda queue: queue.cancel("J2"),
    "retry_dead": lambda queue: queue.retry_dead("J2"),
    "redrive": lambda queue: queue.redrive("J2", **WHO),
    "poll": lambda queue: queue.poll("w", 1000),
    "poll of types": lambda queue: queue.poll("w", 1000, types=["mail"]),
    "redrive_many": lambda queue: queue.redrive_many(["J2"], **WHO),
}


@pytest.mark.parametrize("options", [{}, {"scheduler": WeightedBands()}], ids=["line", "lanes"])
@pytest.mark.parametrize("name", LATE)
def test_no_call_waits_for_another_job_that_is_due(
    postgres: Place, clock: ManualClock, name: str, options
) -> None:
    options = {**options, "busy_timeout_millis": 1}
    queue, other = (postgres.open(clock, AT_ONCE, **options) for _ in range(2))
    queue.submit("mail")
    polled(queue, lease_millis=100)
    queue.submit("mail")
    if name in {"complete", "fail", "renew", "release"}:
        polled(queue, lease_millis=1000)
    elif name not in {"cancel", "poll", "poll of types"}:
        queue.fail("J2", polled(queue).token, permanent=True)
    with stranger(postgres) as holder:
        holder.lock(1)
        clock.advance_to(300)
        assert not isinstance(outcome(LATE[name], other), StoreError)
    assert queue.view("J1").last_error == "lease expired"


ORDERS = {
    "strict": {},
    "strict with limits": {"limits": Limits(max_running_per_tenant=9)},
    "fair": {"scheduler": WeightedBands()},
    "by cost": {"scheduler": WeightedBands(tenants=DeficitRoundRobin(quantum=1))},
}


@pytest.mark.parametrize("asked", [{}, {"types": ["mail"]}, {"tenants": ["a", "b"]}], ids=str)
@pytest.mark.parametrize("order", ORDERS)
def test_a_poll_passes_over_locked_jobs(postgres, clock, order, asked):
    """All of tenant a's jobs are locked, and the first two of b's."""
    queue = postgres.open(clock, AT_ONCE, **ORDERS[order])
    for tenant in "aabbbb":
        queue.submit("mail", tenant=tenant)
    assert queue.poll("w", 1000, **{**asked, "types": ["fax"]}) is None  # it makes the indexes
    with stranger(postgres) as one:
        one.lock(1, 2, 3, 4)
        (leases,) = run_together(1, lambda _: queue.poll_many("w", 1000, 9, **asked), timeout=20)
    assert [lease.job_id for lease in leases] == ["J5", "J6"]
    assert sorted(lease.job_id for lease in queue.poll_many("w", 1000, 9, **asked)) == ["J1", "J2", "J3", "J4"]


def after_the_first_pick(queue, act):
    """Call `act` in the middle of the queue's next batch poll."""
    pick, acts = queue._store.pick, [act]

    def pick_and_act(*args):
        job = pick(*args)
        while acts:
            acts.pop()()
        return job

    queue._store.pick = pick_and_act
    queue._fast.poll = lambda *_: None  # the fast path claims a whole batch in one statement


def test_a_batch_poll_and_a_sweep_pass_each_other(postgres):
    """The poll has J2 and wants J1. For the sweep both have just aged: it takes J1 and leaves J2."""
    options = {"scheduler": WeightedBands(aging_millis=1000), "busy_timeout_millis": 1}
    early, late = ManualClock(), ManualClock()
    queue, other = (postgres.open(clock, AT_ONCE, **options) for clock in (early, late))
    queue.submit("mail", priority=-2)
    queue.submit("mail", priority=-1)
    late.advance(1000)
    after_the_first_pick(queue, other.sweep)
    assert [lease.job_id for lease in queue.poll_many("w", 30_000, 2)] == ["J2", "J1"]
    assert queue.stats().actual_share == {"H": 0, "N": 0.5, "L": 0.5}


@pytest.mark.parametrize("make_clock", [ManualClock, SystemClock])
@pytest.mark.parametrize("change", ["release", "fail", "submit"])
def test_an_attempt_starts_after_what_others_did_during_its_poll(postgres, make_clock, change):
    clock = make_clock()
    queue, other = (postgres.open(clock, AT_ONCE, scheduler=WeightedBands()) for _ in range(2))
    queue.submit_many(["mail"] * 2)
    held = other.poll("other", 60_000)

    def later():
        if make_clock is ManualClock:
            clock.advance(5)
        began = other.stats().at
        assert make_clock is ManualClock or any(other.stats().at > began for _ in range(10_000))
        return other.submit("mail") if change == "submit" else getattr(other, change)("J1", held.token)

    other.stats()  # it makes the indexes
    after_the_first_pick(queue, later)
    _, second = queue.poll_many("w", 60_000, 2)
    *before, last = queue.history(second.job_id)
    assert last.started_at >= (before[-1].ended_at if before else queue.view(second.job_id).submitted_at)


HERDS: dict[str, Callable] = {  # type: ignore[type-arg]
    "complete": lambda queue, n: queue.complete(f"J{n}", f"J{n}:1"),
    "fail": lambda queue, n: queue.fail(f"J{n}", f"J{n}:1"),
    "renew": lambda queue, n: queue.renew(f"J{n}", f"J{n}:1", 1000),
    "release": lambda queue, n: queue.release(f"J{n}", f"J{n}:1"),
}


@pytest.mark.parametrize("name", HERDS)
def test_a_herd_of_late_reports_is_refused_without_a_deadlock(postgres, name) -> None:
    """Eight workers report at once, all too late: each is refused, as it would be alone."""
    clock = ManualClock()
    queues = [postgres.open(clock, AT_ONCE) for _ in range(8)]
    with no_deadlock(queues):
        for round_ in range(3):
            first = round_ * 8 + 1
            for _ in range(8):
                queues[0].submit("mail")
            before = [lease.job_id for lease in queues[0].poll_many("w", 100, 99)]
            clock.advance(300)
            answers = run_together(8, lambda n, first=first: outcome(HERDS[name], queues[n], first + n))  # type: ignore[misc]
            assert [(type(a), getattr(a, "reason", a)) for a in answers] == [
                (StaleTokenError, "lease_expired")
            ] * 8
            assert [queues[0].view(job_id).status for job_id in before] == ["PENDING"] * 8
            for job_id in before:
                queues[0].cancel(job_id)


def test_a_herd_of_cancels_of_what_just_came_due_meets_no_deadlock(postgres, clock) -> None:
    """Eight delayed jobs come due, and at that instant each is cancelled by somebody."""
    queues = [postgres.open(clock, AT_ONCE) for _ in range(8)]
    with no_deadlock(queues):
        for round_ in range(3):
            ids = [queues[0].submit("mail", run_at_millis=round_ * 100 + 100) for _ in range(8)]
            clock.advance(100)
            run_together(8, lambda n, ids=ids: queues[n].cancel(ids[n]))  # type: ignore[misc]
            assert {queues[0].view(job_id).status for job_id in ids} == {"CANCELLED"}


def test_workers_operators_and_sweeps_meet_no_deadlock(postgres) -> None:
    """Polls, late and timely reports, bulk redrives, prunes and sweeps side by side: none is undone."""
    clock = ManualClock()
    queues = [postgres.open(clock, RetryPolicy(2, 0, 0), keep_finished=20) for _ in range(6)]
    ids = [queues[0].submit("mail") for _ in range(40)]

    def work(queue, n) -> None:
        for lease in queue.poll_many(f"w{n}", 5 + n, 4):
            clock.advance(1)
            outcome(queue.fail if n % 2 else queue.complete, lease.job_id, lease.token)
        queue.submit("mail")

    roles = (
        work,
        work,
        work,
        lambda queue, _: queue.redrive_many(ids[::-1], **WHO),
        lambda queue, _: queue.prune(keep=10, dead=True),
        lambda queue, _: (queue.sweep(), clock.advance(3)),  # type: ignore[func-returns-value]
    )

    def repeat(n) -> None:
        for _ in range(15):
            roles[n](queues[n], n)

    with no_deadlock(queues):
        run_together(6, repeat)


def test_one_adds_up_the_counts_while_others_go_on(postgres, monkeypatch: pytest.MonkeyPatch) -> None:
    """Somebody is in the middle of it: no commit waits, every figure is exact, and nothing piles up."""
    monkeypatch.setattr("jobqueue.stores.postgres.envelope.UPKEEP_AFTER", 1)
    queue, other = (postgres.open(ManualClock(), ONE_TRY, busy_timeout_millis=500) for _ in range(2))
    queue.submit_many(["mail"] * 3)
    slow = queue._database
    slow.begin()
    slow.write(slow._envelope.add_up, {})
    for number in (1, 2):
        other.submit("fax")
        other.cancel(f"J{number}")
        assert other.stats().by_type == {"mail": 3 - number, "fax": number}
    slow.commit()

    def work(_: int) -> None:
        mine = postgres.open(ManualClock(), ONE_TRY)
        for _ in range(20):
            mine.submit("mail")
            lease = polled(mine)
            mine.complete(lease.job_id, lease.token)

    run_together(4, work)
    found = other.stats()
    assert (found.by_status["PENDING"], found.by_status["SUCCEEDED"], found.by_status["CANCELLED"]) == (
        3,
        80,
        2,
    )
    queue.submit("mail")  # the last ones may have left theirs to each other
    slow.begin()
    assert slow.read("SELECT count(*) FROM steps", {}) == [(0,)]
    slow.rollback()


def test_a_prune_passes_over_what_others_hold(postgres: Place, clock: ManualClock) -> None:
    """It would wait for their jobs with those locked that it has found already."""
    queue = postgres.open(clock, ONE_TRY)
    for error in (None, "boom", "boom"):
        queue.submit("mail")
        lease = polled(queue)
        outcome(queue.complete if error is None else queue.fail, lease.job_id, lease.token)
    with stranger(postgres) as one:
        one.lock(2)
        assert queue.prune(keep=0, dead=True) == 2
    assert [view.id for view in queue.list_jobs()] == ["J2"]


def test_a_prune_forgets_no_job_that_somebody_just_redrove(postgres, clock) -> None:
    """What it found dead is looked at again under its lock: a job that was brought back is not forgotten."""
    queue, other = postgres.open(clock, ONE_TRY), postgres.open(clock, ONE_TRY)
    for number in (1, 2):
        queue.submit("mail")
        queue.fail(polled(queue).job_id, f"J{number}:1")
    find_dead = queue._store.dead

    def find_and_be_late():
        found = find_dead()
        other.redrive("J1", **WHO)
        return found

    queue._store.dead = find_and_be_late
    assert queue.prune(keep=0, dead=True) == 1
    assert [(view.id, view.status) for view in queue.list_jobs()] == [("J1", "PENDING")]


def test_an_opening_with_another_aging_locks_in_order(postgres: Place, clock: ManualClock) -> None:
    """It places every ready job anew, in the order of their numbers, and what all need comes last."""
    queue = postgres.open(clock, POLICY, scheduler=WeightedBands())
    for priority in (-1, 0, -1):
        queue.submit("mail", priority=priority)
    with stranger(postgres) as one:
        one.lock(2)
        thread = threading.Thread(
            target=postgres.open,
            args=(clock, POLICY),
            kwargs={"scheduler": WeightedBands(aging_millis=500)},
            daemon=True,
        )
        thread.start()
        one.wait_for(1)
        with stranger(postgres) as two:
            assert two.can_lock(3)
            assert not two.can_lock(1)
            two.go()
            two._connection.execute("SELECT 1 FROM totals FOR UPDATE NOWAIT")
        one.go()
        thread.join(20)
    assert queue.next_up(3) == ["J2", "J1", "J3"]


@pytest.mark.parametrize("name", ["complete_many", "fail_many", "redrive_many"])
def test_a_deadlock_with_a_stranger_is_tried_again(postgres, clock, name) -> None:
    """Somebody else may lock in any order. If the server undoes our step for that, we take it once more."""
    queue = postgres.open(clock, ONE_TRY)
    queue.submit_many(["mail"] * 2)
    held = [(lease.job_id, lease.token) for lease in queue.poll_many("w", 100, 2)]
    call = partial(getattr(queue, name), held)
    if name == "redrive_many":
        queue.fail_many(held)
        call = partial(queue.redrive_many, ["J1", "J2"], **WHO)
    with ThreadPoolExecutor(1) as threads, stranger(postgres) as one, stranger(postgres) as two:
        one._connection.execute("SET deadlock_timeout = '60s'")  # so that it is not this one that is undone
        one.lock(2)
        answer = threads.submit(call)
        two.wait_for(1)
        one.lock(1)
        assert not answer.done()
        one.go()
        answer.result(20)
    status = {"complete_many": "SUCCEEDED", "fail_many": "DEAD", "redrive_many": "PENDING"}[name]
    assert [view.status for view in queue.list_jobs()] == [status] * 2


def test_a_bulk_redrive_does_what_is_free_first(postgres: Place, clock: ManualClock) -> None:
    """Three of 20 jobs are held by somebody: 17 are redriven at once, the three when they are free."""
    queue, other = postgres.open(clock, ONE_TRY), postgres.open(clock, ONE_TRY)
    ids = [queue.submit("mail") for _ in range(20)]
    for lease in queue.poll_many("w", 1000, 20):
        queue.fail(lease.job_id, lease.token)
    with stranger(postgres) as one:
        one.lock(3, 4, 19)
        answers: list[list[RedriveRow]] = []
        asked = ["nothing", *ids[::-1]]
        thread = threading.Thread(
            target=lambda: answers.append(queue.redrive_many(asked, **WHO, spread_millis=10)), daemon=True
        )
        thread.start()
        one.wait_for(1)
        assert [view.id for view in other.dead_letters()] == ["J3", "J4", "J19"]
        assert not answers
        one.go()
        thread.join(20)
    (rows,) = answers
    assert [(row.job_id, row.reason) for row in rows] == [(job_id, None) for job_id in ids] + [
        ("nothing", "unknown")
    ]
    records = [other.redrives(job_id) for job_id in ids]
    assert [len(record) for record in records] == [1] * 20
    assert len({record[0].batch for record in records}) == 1
    run_ats = {record[0].job_id: record[0].run_at for record in records}
    assert sorted(run_ats.values()) == list(range(0, 200, 10))
    assert [run_ats[job_id] for job_id in ("J1", "J20", "J3", "J4", "J19")] == [0, 160, 170, 180, 190]


def test_a_bulk_redrive_says_what_it_did_when_others_never_let_go(postgres, clock) -> None:
    """The free ones are redriven; the error names the others, and asked again for them it redrives them."""
    queue = postgres.open(clock, ONE_TRY, busy_timeout_millis=50)
    for lease in [(queue.submit("mail"), polled(queue))[1] for _ in range(3)]:
        queue.fail(lease.job_id, lease.token)
    with stranger(postgres) as one:
        one.lock(2)
        with pytest.raises(StoreError, match=r"^2 of 3 jobs were redriven; for J2: .* nothing was changed"):
            queue.redrive_many(["J1", "J2", "J3"], **WHO)
    assert [row.outcome for row in queue.redrive_many(["J2"], **WHO)] == ["done"]


def test_two_bulk_redrives_at_once_are_two_batches(postgres, clock) -> None:
    """The second one begins while the first has not ended, and waits for its number."""
    one, two = postgres.open(clock, ONE_TRY), postgres.open(clock, ONE_TRY)
    for lease in [(one.submit("mail"), polled(one))[1] for _ in range(2)]:
        one.fail(lease.job_id, lease.token)
    thread = threading.Thread(target=lambda: two.redrive_many(["J2"], **WHO), daemon=True)
    record = one._store.record

    def record_slowly(redrive) -> None:
        record(redrive)
        thread.start()
        with stranger(postgres) as somebody:
            somebody.wait_for(1)

    one._store.record = record_slowly
    one.redrive_many(["J1"], **WHO)
    thread.join(20)
    assert [one.redrives(job_id)[0].batch for job_id in ("J1", "J2")] == [1, 2]


def test_a_batch_of_completions_waits_for_its_rows_and_then_sees_them(postgres, clock) -> None:
    """While it waits for J2, that job is handed out again: its report is refused, and the others count."""
    queue = postgres.open(clock, POLICY)
    queue.submit_many(["mail"] * 4)
    reports = [(lease.job_id, lease.token) for lease in queue.poll_many("w", 1000, 4)]
    queue.complete(*reports.pop())
    answers: list[Any] = []
    thread = threading.Thread(target=lambda: answers.extend(queue.complete_many(reports[::-1])), daemon=True)
    with stranger(postgres) as other:
        other._connection.execute("UPDATE jobs SET generation = generation + number - 1 WHERE number < 3")
        thread.start()
        other.wait_for(1)
        assert other.can_lock(3), "it locks in the order of the numbers"
    thread.join(20)
    assert [getattr(answer, "reason", answer) for answer in answers] == [None, "stale_generation", None]
    assert [view.id for view in queue.list_jobs(status="RUNNING")] == ["J2"]
    assert queue.stats().refused_tokens == 1
