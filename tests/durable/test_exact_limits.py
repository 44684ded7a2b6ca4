"""On PostgreSQL, polls under a limit run side by side, and the limit is still exact."""

import subprocess
import sys
from contextlib import ExitStack
from itertools import product

import pytest

from jobqueue import Limits, WeightedBands, open_queue
from tests.children import Child
from tests.durable import racer
from tests.durable.connections import database, pgbouncer, url_of  # noqa: F401 - a fixture
from tests.durable.racer import LIMITS, POLICY

FAIR = {"scheduler": WeightedBands()}


def fill(queue):
    """Let five first attempts run, and 30 retries wait."""
    queue.submit_many(["mail"] * 35)
    leases = queue.poll_many("first", 600_000, 35)
    queue.fail_many((lease.job_id, lease.token) for lease in leases[5:])


def overtake(slow, meanwhile):
    """Call `meanwhile` once, when a queue's next poll has counted the running jobs and picked one."""
    pick = slow._store.pick

    def pick_and_wait(*arguments):
        slow._store.pick = pick
        job = pick(*arguments)
        meanwhile()
        return job

    slow._store.pick = pick_and_wait


@pytest.mark.sampled(2)
@pytest.mark.parametrize("taken", [2, 3])
@pytest.mark.parametrize("limit", LIMITS)
@pytest.mark.parametrize("checked_in", ["Python", "SQL"])
def test_the_pick_and_the_recount_agree_on_the_last_place(postgres, clock, checked_in, limit, taken):
    has_room = taken < 3
    other = postgres.open(clock, POLICY, **FAIR)
    fill(other)
    slow = postgres.open(clock, POLICY, **FAIR, **LIMITS[limit])
    if checked_in == "SQL":
        overtake(slow, lambda: other.poll_many("other", 1000, taken))
    else:
        other.poll_many("other", 1000, taken)

    assert (slow.poll("slow", 1000) is not None) == has_room
    has_lost_a_race = slow._session.polls_alone > 0
    assert has_lost_a_race == (checked_in == "SQL" and not has_room)
    assert (slow.stats().running, slow.stats().attempts_started) == (8, 38)


@pytest.mark.parametrize("limit", LIMITS)
def test_the_recount_leaves_out_other_tenants_bands_and_types(postgres, clock, limit):
    other = postgres.open(clock, POLICY, **FAIR)
    fill(other)
    other.submit_many([{"type": "fax", "tenant": "acme", "priority": 1}] * 9)
    other.fail_many((lease.job_id, lease.token) for lease in other.poll_many("w", 1000, 9, types=["fax"]))
    other.poll_many("w", 1000, 9, types=["fax"])
    queue = postgres.open(clock, POLICY, **FAIR, **LIMITS[limit])
    assert len(queue.poll_many("w", 1000, 9)) == 3
    assert queue._session.polls_alone == 0


def test_an_aged_job_is_recounted_in_its_new_band(postgres, clock):
    options = {"scheduler": WeightedBands(aging_millis=10), "limits": Limits(max_running_per_band={"H": 1})}
    slow, other = (postgres.open(clock, POLICY, **options) for _ in range(2))
    slow.poll("w", 1000), other.poll("w", 1000)  # they save their aging
    slow.submit_many(["mail"] * 2)
    clock.advance(10)
    overtake(slow, lambda: other.poll("other", 1000))
    assert slow.poll("slow", 1000) is None


def test_a_job_of_a_lost_race_teaches_the_dispatch_limit_nothing(postgres, clock):
    """Another queue hands J1 out between the rollback and the second try, and J1 fails."""
    # Only this object has the limit, as if the other's were higher at the moment.
    limit = {"ceiling": 2, "floor": 1, "tolerant": False}
    slow = postgres.open(clock, POLICY, **FAIR, _fallback={"dispatch_limit": limit})
    other = postgres.open(clock)
    other.submit_many(["mail"] * 3)
    overtake(slow, lambda: other.poll_many("other", 1000, 2))
    overtake(slow, lambda: slow._session.at_rollback.append(lambda: other.poll("other", 1000)))
    assert slow.poll("slow", 1000) is None

    slow.fail("J1", "J1:1")
    assert "2 of 2 running" in slow.why_not("J1")


@pytest.mark.slow
@pytest.mark.parametrize("fleet", ["direct", "behind PgBouncer"])
def test_ten_racing_processes_take_exactly_the_free_places(database, fleet):  # noqa: F811
    with ExitStack() as stack:
        url = url_of(database)
        queue = stack.enter_context(open_queue(url, policy=POLICY))
        fill(queue)
        if fleet == "behind PgBouncer":
            url = stack.enter_context(pgbouncer(database, sessions=5))
        racers = []
        for _ in range(10):
            process = Child(
                [sys.executable, racer.__file__, url],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                text=True,
            )
            racers.append(stack.enter_context(process))
            assert process.stdout.readline() == "ready\n"

        for limit, round_number in product(LIMITS, range(6)):
            racers.append(racers.pop(0))  # another one starts first
            for number, process in enumerate(racers):
                print(limit, int(number == round_number), file=process.stdin, flush=True)
            assert sum(int(process.stdout.readline()) for process in racers) == 3, limit
            for job in queue.list_jobs(status="RUNNING"):
                if job.worker_id == "racer":
                    queue.release(job.id, f"{job.id}:{job.generation}")
