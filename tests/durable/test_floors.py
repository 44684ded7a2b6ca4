"""Beside an old snapshot, polls on PostgreSQL skip what is done, and never a job that isn't."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, Any

import pytest

from jobqueue import ManualClock, RetryPolicy, open_queue
from jobqueue.store import CHANGING
from jobqueue.stores.postgres.floors import UPKEEP
from tests.contract.observations import polled
from tests.durable.store_work import rows_read
from tests.durable.stranger import stranger

if TYPE_CHECKING:
    from collections.abc import Iterator

RAISE = "SELECT raise_floor(true)"
REMOVE = "UPDATE floors SET at = now() - interval '1 hour' RETURNING 1", "SELECT raise_floor(false)"


def floor_after(queue, *texts: str) -> int:
    """Run statements, and return the number of the job at the floor; 0 at the bottom."""
    with queue._session(CHANGING):
        for text in (*texts, "SELECT greatest(number, 0) FROM floors ORDER BY id DESC LIMIT 1"):
            rows = queue._session.read(text)
    return int(rows[0][0])


@pytest.fixture
def queue(postgres, clock: ManualClock) -> Iterator[Any]:
    """Return a queue with J1 running until 5.0 s, J2 dead, and the floor at J3, the first of 150 ready jobs."""
    queue = postgres.open(clock, RetryPolicy(3, 0, 0))
    queue.submit_many(["mail"] * 152)
    queue.poll_many("w", 5000, 2)
    queue.fail("J2", "J2:1", permanent=True)
    assert any(floor_after(queue, RAISE) == 3 for _ in range(500))  # it gives way to an autovacuum
    yield queue
    assert any(floor_after(queue, *REMOVE) == 0 for _ in range(500))


ARRIVALS = {
    "released": (lambda queue: queue.release("J1", "J1:1"), "J1"),
    "retried": (lambda queue: queue.fail("J1", "J1:1"), "J1"),
    "redriven": (lambda queue: queue.redrive("J2", actor="a", note="", unchanged=True), "J2"),
    "urgent": (lambda queue: queue.submit("mail", priority=1), "J153"),
    "backdated": (lambda queue: queue.submit("mail", run_at_millis=-1), "J153"),
}


@pytest.mark.parametrize("name", ARRIVALS)
def test_a_job_that_lands_below_the_floor_is_next(queue, name: str) -> None:
    """However it gets there."""
    arrive, job_id = ARRIVALS[name]
    arrive(queue)  # type: ignore[no-untyped-call]
    assert polled(queue).job_id == job_id


def test_a_lease_that_ends_below_the_floor_expires(queue, clock: ManualClock) -> None:
    """Nothing was due before 5.0 s when the floor was raised."""
    queue.poll("w", 1000)
    clock.advance_to(1000)
    assert queue.sweep() == 1


def test_the_floor_does_not_rise_above_an_uncommitted_job(queue, postgres) -> None:
    """The job is above the old floor, and the upkeep can't see it yet."""
    queue.poll("w", 5000)
    with stranger(postgres) as other:
        other._connection.execute("UPDATE jobs SET is_ready = 1 WHERE number = 3")
        assert floor_after(queue, RAISE) == 3


def test_a_writer_that_waited_for_the_upkeep_sees_the_new_floor(queue, postgres) -> None:
    """J3 is released while the floor rises to J4."""
    queue.poll("w", 5000)
    with ThreadPoolExecutor() as pool, stranger(postgres) as other:
        other._connection.execute(RAISE)
        released = pool.submit(queue.release, "J3", "J3:1")
        other.wait_for(1)
        other._connection.commit()
        released.result(20)
    assert polled(queue).job_id == "J3"


@pytest.mark.slow
def test_a_poll_beside_an_old_snapshot_does_not_read_what_is_done(queue, postgres) -> None:
    """The queue notices the snapshot by itself: after 1,000 jobs or more, a poll reads fewer than 500."""
    floor_after(queue, *REMOVE)
    with stranger(postgres) as backup:
        backup._connection.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        for _ in range(3000):
            queue.submit_many(["mail"] * 10)
            queue.complete_many([(lease.job_id, lease.token) for lease in queue.poll_many("w", 9000, 10)])
            if floor_after(queue) > 1000:
                break
        before = rows_read(queue)
        polled(queue)
        assert 0 < rows_read(queue) - before < 500


def test_the_guard_follows_a_schema_that_is_renamed(queue, postgres, clock: ManualClock) -> None:
    """So does the trigger that counts jobs."""
    old = postgres.options["schema"]
    queue.stats()
    queue._database.write(f"ALTER SCHEMA {old} RENAME TO {old}_new", {})
    try:
        with open_queue(postgres.url, clock, RetryPolicy(3, 0, 0), schema=f"{old}_new") as renamed:
            assert renamed.submit("mail", priority=1) == polled(renamed).job_id
    finally:
        queue._database.write(f"ALTER SCHEMA {old}_new RENAME TO {old}", {})


def test_a_role_that_cannot_do_the_upkeep_still_commits(queue, postgres) -> None:
    """It leaves the floor as it is."""
    with stranger(postgres) as other:
        other._connection.execute("REVOKE ALL ON FUNCTION raise_floor FROM PUBLIC; SET ROLE pg_read_all_data")
        assert other._connection.execute(UPKEEP).statusmessage == "DO"
        other.go()
    assert floor_after(queue) == 3
