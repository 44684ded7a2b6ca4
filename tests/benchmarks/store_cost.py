"""What lies in a store and what it costs: `python tests/benchmarks/store_cost.py [sqlite] [postgres]`.

Prints how the cost of a claim, of the figures, of a list and of opening grows, with 100,000 jobs that are due
later and 1,000,000 that have finished: as ratios to an empty store, which mean something on a noisy machine.

With `limits` instead, it measures the known limits of docs/reference/performance.md beside hand-written SQL.
With `locks`, it measures what SQLite's second set of file locks costs on Linux.
"""

import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import psycopg

from jobqueue import JobQueue, ManualClock, RetryPolicy, WeightedBands
from jobqueue.stores.sqlite import file_locks

sys.path.insert(0, str(Path(__file__).parents[2]))
from tests.benchmarks.comparison import postgres, races, sqlite
from tests.benchmarks.comparison.race import Contestant, NewQueueUrl
from tests.databases import PLACES, Place

FUTURE, FINISHED = 100_000, 1_000_000
CYCLES = 300
POLICY = RetryPolicy(3, 1000, 60_000)

_FILL = {
    "sqlite": "WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < {count})",
    "postgres": "WITH numbers(n) AS (SELECT generate_series(1, {count}))",
}
_JOBS = """
    INSERT INTO jobs (
        type, priority, tenant, cost, submitted_at, run_at, status, attempts, generation, redrive_count,
        worker_id, started_at, lease_until, ended_at, outcome, finished_at, pending_since, is_ready, is_retry,
        rank0, rank1, rank2, due_at, finish_order, payload)
    {numbers}
    SELECT 'mail', n % 3 - 1, 'tenant-' || (n % 100), 1, 0, {run_at}, '{status}', {tried}, {tried}, 0,
        {worker}, {instant}, {instant}, {instant}, {outcome}, {instant}, 0, 0, 0, 0, 0, 0, {due_at}, {order},
        'text'
    FROM numbers
"""
_FUTURE = {"run_at": 10**15, "status": "PENDING", "tried": 0, "worker": "NULL", "instant": "NULL"}
_FUTURE |= {"outcome": "NULL", "due_at": 10**15, "order": "NULL"}
_FINISHED = {"run_at": 0, "status": "SUCCEEDED", "tried": 1, "worker": "'w'", "instant": 0}
_FINISHED |= {"outcome": "'succeeded'", "due_at": "NULL", "order": "n"}


def fill(queue, kind: str) -> None:
    """Put the jobs in that are not ready: later ones and finished ones."""
    database = queue._database
    database.begin()
    for count, values in ((FUTURE, _FUTURE), (FINISHED, _FINISHED)):
        database.write(_JOBS.format(numbers=_FILL[kind].format(count=count), **values), {})
    database.commit()
    if kind == "postgres":
        database.write("VACUUM ANALYZE", {})


def median_millis(call: Callable[[], object], times: int) -> float:
    """Return the median duration of a call."""
    spent = []
    for _ in range(times):
        begin = time.perf_counter()
        call()
        spent.append(time.perf_counter() - begin)
    return statistics.median(spent) * 1000


def run_one_job(queue: JobQueue) -> None:
    """Submit, poll and complete a job."""
    queue.submit("mail")
    lease = queue.poll("w", 60_000)
    assert lease is not None
    queue.complete(lease.job_id, lease.token)


def calls(place: Place) -> dict[str, Callable[[], object]]:
    """Return each thing that is done to a store, by name."""
    queue, fair = (
        place.open(ManualClock(), POLICY),
        place.open(ManualClock(), POLICY, scheduler=WeightedBands()),
    )
    queue.stats(), queue.list_jobs()  # make all indexes, which cost as much beside no job
    after = f"J{int(str(queue.submit_many(['mail'] * 100)[-1])[1:]) // 2}"
    return {
        "submit, poll, complete": lambda: run_one_job(queue),
        "the same with bands and tenants": lambda: run_one_job(fair),
        "stats": queue.stats,
        "newest page": queue.list_jobs,
        "page half-way": lambda: queue.list_jobs(after=after),
        "page of a tenant and state": lambda: queue.list_jobs(tenant="tenant-7", status="SUCCEEDED"),
        "search by id": lambda: queue.list_jobs(q=after),
        "opening": lambda: place.open(ManualClock(), POLICY),
    }


def compare(kind: str, folder: Path) -> None:
    """Print each cost in a full store beside that in an empty one; the two take turns."""
    places = PLACES[kind](folder), PLACES[kind](folder)
    fill(places[0].open(ManualClock(), POLICY), kind)
    full, empty = map(calls, places)
    print(f"{kind}: {FUTURE:,} later and {FINISHED:,} finished jobs")
    for name in full:
        times = 1 if name == "opening" else 30
        rounds = [[median_millis(store[name], times) for store in (full, empty)] for _ in range(7)]
        millis, ratio = statistics.median(one for one, _ in rounds), statistics.median(a / b for a, b in rounds)
        print(f"  {name:<42} {millis:9.2f} ms, {ratio:7.2f} times that of an empty store")
    for place in places:
        place.close()


def ceiling(title: str, contestants: list[Contestant], place: NewQueueUrl, batch: int) -> None:
    """Print jobkit's speed beside hand-written SQL if only its calls to the database took time."""
    spent, ratios = [0.0], []

    def timed(call: Callable[..., Any]) -> Callable[..., Any]:
        def timing(*args):
            begin = time.perf_counter()
            result = call(*args)
            spent[0] += time.perf_counter() - begin
            return result

        return timing

    ours: Any
    with contestants[0].opens(place()) as ours, contestants[1].opens(place()) as theirs:
        database = ours._queue._database
        for name in ("begin", "read", "write", "read_last", "commit"):
            setattr(database, name, timed(getattr(database, name)))
        for _ in range(9):
            for subject in (ours, theirs):
                subject.submit(["text"] * CYCLES, batch)
            spent[0] = 0.0
            ours.drain_queue(batch)
            ratios.append(median_millis(lambda: theirs.drain_queue(batch), 1) / 1000 / spent[0])
    print(f"{title}: {statistics.median(ratios):.2f} x without any time for rules and records")


def old_snapshot(contestant: Contestant, place: str, batch: int, *, urgent: bool = False) -> None:
    """Print how 50,000 jobs slow down while another transaction stays open; `urgent`: one in 100 is."""
    subject: Any

    def work() -> None:
        for _ in range(100):
            subject.submit(["text"] * (100 - urgent), 100)
            if urgent:
                subject._queue.submit("mail", priority=1)
            subject.drain_queue(batch)

    with contestant.opens(place) as subject, psycopg.connect(place) as backup:
        backup.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        fifths = [median_millis(work, 1) for _ in range(5)]
    title = f"{contestant.name}, batch {batch}{', some urgent' * urgent}, beside an old snapshot"
    print(f"{title}: last fifth {fifths[0] / fifths[-1]:.2f} x the first")


def limits() -> None:
    """Measure what less Python couldn't change."""
    with (
        tempfile.TemporaryDirectory() as folder,
        races.open_database_factory(races.start_postgres_server()) as new,
    ):
        for synchronous in ("full", "normal"):
            ceiling(
                f"SQLite, {synchronous}",
                sqlite.list_contestants(synchronous),
                races.build_sqlite_url_factory(Path(folder)),
                1,
            )
        if new is not None:
            for batch in (1, 10):
                ceiling(f"PostgreSQL, batch {batch}", [*postgres.MULTI_WORKER_CONTESTANTS], new, batch)
                old_snapshot(postgres.MULTI_WORKER_CONTESTANTS[0], new(), batch)
            old_snapshot(postgres.MULTI_WORKER_CONTESTANTS[0], new(), 10, urgent=True)
            old_snapshot(postgres.MULTI_WORKER_CONTESTANTS[1], new(), 10)


def file_lock_cost(synchronous: str, folder: Path) -> None:
    """Print each cost with `FileLocks` beside the cost without them; the two take turns."""

    def calls_of(*, is_locked: bool) -> dict[str, Callable[[], object]]:
        file_locks.IS_SUPPORTED = is_locked
        place = PLACES["sqlite"](folder, synchronous=synchronous)
        queue = place.open(ManualClock(), POLICY)
        queue.submit("mail", run_at_millis=10**9)

        def open_and_close() -> None:
            file_locks.IS_SUPPORTED = is_locked
            place.open(ManualClock(), POLICY).close()

        return {
            "submit, poll, complete": lambda: run_one_job(queue),
            "view": lambda: queue.view("J1"),
            "opening and closing": open_and_close,
        }

    locked, plain = calls_of(is_locked=True), calls_of(is_locked=False)
    for name in locked:
        rounds = [(median_millis(locked[name], 100), median_millis(plain[name], 100)) for _ in range(15)]
        ratio = statistics.median(with_locks / without for with_locks, without in rounds)
        print(f"SQLite, {synchronous}: {name:<24} {ratio:5.2f} times as long as without the locks")


def locks() -> None:
    """Measure the file locks, with and without a sync for each commit."""
    with tempfile.TemporaryDirectory() as folder:
        for synchronous in ("full", "normal"):
            file_lock_cost(synchronous, Path(folder))


def main() -> None:
    """Compare for each kind that was named, or all."""
    for kind in sys.argv[1:] or PLACES:
        with tempfile.TemporaryDirectory() as folder:
            compare(kind, Path(folder))


if __name__ == "__main__":
    {"limits": limits, "locks": locks}.get(" ".join(sys.argv[1:]), main)()
