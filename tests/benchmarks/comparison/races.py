"""Lists the benchmarks of `other_queues.py`, and provides the files and databases that they run on.

cli/bench.py calls these. A race is one benchmark of several queues (race.py), and a place is the URL of a new,
empty queue to run it on. tables.py formats the results.
"""

import os
import platform
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime
from itertools import count
from pathlib import Path
from tempfile import mkdtemp
from typing import Any

from exercises.system import postgres_server
from tests.benchmarks.comparison import consumers, memory, sqlite
from tests.benchmarks.comparison.race import Benchmark, NewQueueUrl

BATCH_ON_SQLITE = 50
BATCH_ON_POSTGRES = 10
WORKERS = 4
_MEMORY_JOBS_FACTOR = 10
"""The in-memory benchmark runs this many times as many jobs, because each is so much faster."""


def races(
    parts: Sequence[str], jobs: int, folder: Path, new_database: NewQueueUrl | None
) -> Iterator[Benchmark]:
    """Yield the benchmarks for the chosen `parts`, which can be "memory", "sqlite", "worker" and "postgres"."""
    if "memory" in parts:
        yield Benchmark("In memory", memory.CONTESTANTS, lambda: "memory:", jobs * _MEMORY_JOBS_FACTOR)
    if "sqlite" in parts:
        new_file = build_sqlite_url_factory(folder)
        for synchronous in ("full", "normal"):
            title = f"SQLite, synchronous = {synchronous.upper()}"
            yield Benchmark(title, sqlite.list_contestants(synchronous), new_file, jobs)
        in_batches = sqlite.list_contestants("full", batches=True)
        title = f"SQLite, synchronous = FULL, batches of {BATCH_ON_SQLITE}"
        yield Benchmark(title, in_batches, new_file, jobs, batch=BATCH_ON_SQLITE)
    if "worker" in parts:
        for order, flags in (("fair", ()), ("strict", ("--order", "strict"))):
            yield Benchmark(
                f"A worker process, {order}",
                consumers.list_contestants(*flags),
                build_sqlite_url_factory(folder),
                jobs,
            )
    if "postgres" in parts and new_database is not None:
        from tests.benchmarks.comparison import postgres  # noqa: PLC0415 - needs the extra

        yield Benchmark("PostgreSQL", postgres.ALL_CONTESTANTS, new_database, jobs)
        title = f"PostgreSQL, batches of {BATCH_ON_POSTGRES}"
        yield Benchmark(title, postgres.BATCH_CONTESTANTS, new_database, jobs, batch=BATCH_ON_POSTGRES)
        title = f"PostgreSQL, {WORKERS} worker processes"
        yield Benchmark(title, postgres.MULTI_WORKER_CONTESTANTS, new_database, jobs, workers=WORKERS)


def build_sqlite_url_factory(folder: Path) -> NewQueueUrl:
    """Return a function that gives the URL of a new SQLite file under `folder` on each call."""
    numbers = count(1)
    subfolder = Path(mkdtemp(dir=folder))
    return lambda: f"sqlite:///{(subfolder / f'{next(numbers)}.db').as_posix()}"


def create_latency_queue_urls(folder: Path, new_database: NewQueueUrl | None) -> dict[str, str]:
    """Return the URLs of the queues on which to measure an idle worker's latency, by name."""
    urls = {"in memory": "memory:", "SQLite": build_sqlite_url_factory(folder)()}
    if new_database is not None:
        urls["PostgreSQL"] = new_database()
    return urls


@contextmanager
def open_database_factory(server: str | None) -> Iterator[NewQueueUrl | None]:
    """Yield a function that creates a temporary database on `server`, or None if there is no server."""
    if server is None:
        yield None
        return
    from tests.benchmarks.comparison import postgres  # noqa: PLC0415 - needs the extra

    with postgres.databases(server) as new:
        yield new


def start_postgres_server() -> str | None:
    """Start a PostgreSQL server with its default settings, and return its URL; None if none is installed."""
    try:
        return postgres_server.start_temporary_server().get_uri()
    except postgres_server.NoServerError:
        return None


def collect_machine_info() -> dict[str, Any]:
    """Return the date, the machine, its load average and the Python and SQLite versions, for the results."""
    load = os.getloadavg()[0] if hasattr(os, "getloadavg") else None
    return {
        "measured": datetime.now(UTC).isoformat(timespec="seconds"),
        "machine": f"{platform.system()} {platform.machine()}, {os.cpu_count()} cores",
        "load": None if load is None else round(load, 1),
        "python": platform.python_version(),
        "sqlite": sqlite.VERSION,
    }
