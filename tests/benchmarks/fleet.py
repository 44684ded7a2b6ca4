"""What a fleet of workers does on PostgreSQL: `python tests/benchmarks/fleet.py [--short] [--options]`.

Each worker is a process with one thread and an empty handler. A proxy adds 10 ms to each round trip, as if the
server were on another machine. It prints the jobs per second, and how much processor time the server needs for
a job, each as the median of three rounds. PgQueuer takes part if it's installed. It needs a system with `fork`.

A fleet that is *behind* has a backlog that is minutes old, a tenth of its attempts fail, and a third of its
jobs fall due while it works. Only successes count, so it can reach 0.9 of the plain rate at best.

`--options` adds `DeficitRoundRobin`, jitter, a retry budget and limits of 50 running jobs; *tight* allows 2.
"""

import asyncio
import logging
import multiprocessing
import socket
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from importlib import import_module
from itertools import count
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple
from urllib.parse import urlsplit

import psycopg
from psycopg.conninfo import conninfo_to_dict

from jobqueue import (
    DeficitRoundRobin,
    DispatchLimit,
    Jitter,
    Limits,
    ManualClock,
    RetryBudget,
    StrictPriority,
    SystemClock,
    WeightedBands,
    Worker,
    open_queue,
)

sys.path.insert(0, str(Path(__file__).parents[2]))
from tests.benchmarks.comparison import postgres, races

ROUND_TRIP_SECONDS = 0.010
FLEETS = (1, 2, 4, 8, 16)
ROUNDS = 3
BATCH = 10
TENANTS = 5
LONGEST_WAIT_SECONDS = 120
BACKLOG_MILLIS = 150_000
STREAM_MILLIS = 8000  # a little longer than a run

ALL_OPTIONS = {
    "scheduler": WeightedBands(tenants=DeficitRoundRobin(quantum=10)),
    "jitter": Jitter.full(),
    "limits": Limits(max_running_per_tenant=50),
    "retry_budget": RetryBudget(),
    "dispatch_limit": DispatchLimit(ceiling=50),
}
WITH_OPTIONS = {
    "all options": ALL_OPTIONS,
    "all options, tight": ALL_OPTIONS | {"dispatch_limit": DispatchLimit(ceiling=2)},
}

FORKING = multiprocessing.get_context("fork")
CountJob = Callable[[], None]


# -- the network ---------------------------------------------------------------------------------------------


async def serve_proxy(listener: socket.socket, server: str) -> None:
    """Pass each connection on to the server, and hold its answers back for a round trip's time."""
    address = conninfo_to_dict(server)
    socket_file = f"{address['host']}/.s.PGSQL.{address.get('port', 5432)}"
    loop = asyncio.get_running_loop()

    async def forward(source: asyncio.StreamReader, target: asyncio.StreamWriter, seconds: float) -> None:
        def deliver(data: bytes) -> None:
            if not target.is_closing():
                target.write(data)

        with suppress(ConnectionError):  # workers are killed
            while data := await source.read(2**16):
                loop.call_later(seconds, deliver, data)
        loop.call_later(seconds, target.close)

    async def connect(from_worker: asyncio.StreamReader, to_worker: asyncio.StreamWriter) -> None:
        to_worker.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        from_server, to_server = await asyncio.open_unix_connection(socket_file)
        await asyncio.gather(
            forward(from_worker, to_server, 0), forward(from_server, to_worker, ROUND_TRIP_SECONDS)
        )

    await (await asyncio.start_server(connect, sock=listener)).serve_forever()


@contextmanager
def running(target: Callable[[], object], copies: int = 1) -> Iterator[None]:
    """Run a function in other processes during the block."""
    processes = [FORKING.Process(target=target) for _ in range(copies)]
    for process in processes:
        process.start()
    try:
        yield
    finally:
        for process in processes:
            process.kill()
            process.join()


# -- the workers ---------------------------------------------------------------------------------------------


class Contestant(NamedTuple):
    """A row of the table: how to fill a queue with some jobs, and how to run one of its workers."""

    name: str
    batch: int
    jobs_per_worker: int
    fill: Callable[[str, int], None]
    work: Callable[[str, int, CountJob], None]
    compared_with: str | None = None  # the name of an earlier row with the same batch


def mail(number: int, run_at: int | None = None) -> dict[str, Any]:
    """Return a job. Together they are of all bands and several tenants."""
    tenant = f"shop {number % TENANTS}"
    return {"type": "mail", "tenant": tenant, "priority": number % 3 - 1, "run_at_millis": run_at}


def fill_jobkit(url: str, jobs: int, **options) -> None:
    """Submit jobs that are ready."""
    with open_queue(url, **options) as queue:
        queue.poll("w", 1, types=["mail"])  # it makes the indexes
        queue.submit_many(map(mail, range(jobs)))


def fill_behind(url: str, jobs: int, **options) -> None:
    """Submit a backlog that has built up over minutes, and jobs that fall due one by one."""
    began_at = SystemClock().now() - BACKLOG_MILLIS
    with open_queue(url, ManualClock(began_at), **options) as queue:
        queue.poll("w", 1, types=["mail"])
        queue.submit_many(mail(number, began_at + BACKLOG_MILLIS * number // jobs) for number in range(jobs))
    with open_queue(url, **options) as queue:
        queue.sweep()
        now = SystemClock().now()
        delayed = jobs // 2
        queue.submit_many(mail(number, now + STREAM_MILLIS * number // delayed) for number in range(delayed))


def work_jobkit(
    url: str, batch: int, count_job: CountJob, *, fails: bool = False, together: bool = False, **options
) -> None:
    """Run the worker that `jobkit worker --batch` runs, without its log."""
    attempts = count(1)

    def send(_context: object) -> None:
        if fails and next(attempts) % 10 == 0:
            raise ConnectionError
        count_job()

    logging.getLogger("jobqueue.handlers").disabled = True
    queue = open_queue(url, **options)
    Worker(
        queue, {"mail": send}, worker_id="w", lease_millis=30_000, batch=batch, report_together=together
    ).run()


def fill_pgqueuer(url: str, jobs: int) -> None:
    """Install PgQueuer's tables, and submit jobs."""
    with postgres.PGQUEUER.opens(url) as queue:
        queue.submit([""] * jobs, jobs)


def work_pgqueuer(url: str, batch: int, count_job: CountJob) -> None:
    """Run PgQueuer's own worker, with its defaults but for the batch size."""
    pgqueuer = import_module("pgqueuer")

    async def send(_job: object) -> None:
        count_job()

    async def run() -> None:
        connection = await import_module("asyncpg").connect(url)
        manager = pgqueuer.QueueManager(pgqueuer.Queries(pgqueuer.AsyncpgDriver(connection)))
        manager.entrypoint("mail")(send)
        await manager.run(batch_size=batch)

    asyncio.run(run())


def contestants() -> Iterator[Contestant]:
    """Yield PgQueuer, and jobkit in both orders: plain, behind, and reporting together."""
    pgqueuer = None
    if version := postgres.PGQUEUER.version():
        pgqueuer = f"PgQueuer {version}"
        yield Contestant(pgqueuer, 1, 120, fill_pgqueuer, work_pgqueuer)
        yield Contestant(pgqueuer, BATCH, 1200, fill_pgqueuer, work_pgqueuer)
    for order, options in {"fair": {}, "strict": {"scheduler": StrictPriority()}}.items():
        name = f"jobkit, {order}"
        fill = partial(fill_jobkit, **options)
        work = partial(work_jobkit, **options)
        for batch, jobs in ((1, 120), (BATCH, 400)):
            yield Contestant(name, batch, jobs, fill, work)
            behind = partial(fill_behind, **options), partial(work, fails=True)
            yield Contestant(f"{name}, behind", batch, jobs, *behind, compared_with=name)
        yield Contestant(
            f"{name}, together", BATCH, 1200, fill, partial(work, together=True), compared_with=pgqueuer
        )
    yield from with_options()


def with_options() -> Iterator[Contestant]:
    """Yield jobkit with all options: far from its limits, and with room for only two running jobs."""
    for name, options in WITH_OPTIONS.items():
        yield Contestant(
            f"jobkit, {name}", 1, 40, partial(fill_jobkit, **options), partial(work_jobkit, **options)
        )


# -- measuring -----------------------------------------------------------------------------------------------


class Reading(NamedTuple):
    """The state of a run at one moment."""

    jobs: int
    seconds: float
    server_seconds: dict[int, float]  # the processor time of each of the server's sessions


def server_seconds(url: str) -> dict[int, float]:
    """Return the processor time that each other session of a database has used."""
    psutil = import_module("psutil")  # it comes with the extra `postgres`
    sessions = "SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()"
    used = {}
    with psycopg.connect(url) as connection:
        for (pid,) in connection.execute(sessions):
            with suppress(psutil.NoSuchProcess):
                times = psutil.Process(pid).cpu_times()
                used[pid] = times.user + times.system
    return used


def measure(work: Callable[[CountJob], None], url: str, workers: int, jobs: int) -> tuple[float, float]:
    """Return the jobs per second and the server's milliseconds per job, while all the workers are busy."""
    done = FORKING.Value("i", 0)

    def count_job() -> None:
        with done.get_lock():
            done.value += 1

    def read_after(share: float) -> Reading:
        gives_up_at = time.monotonic() + LONGEST_WAIT_SECONDS
        while done.value < jobs * share:
            if time.monotonic() > gives_up_at:
                sys.exit(f"The workers have done only {done.value} of {jobs} jobs.")
            time.sleep(0.005)
        return Reading(done.value, time.monotonic(), server_seconds(url))

    with running(partial(work, count_job), workers):
        # At first workers still connect and prepare statements, and at the end lanes run empty.
        first, last = read_after(0.25), read_after(0.8)
    measured = last.jobs - first.jobs
    used = sum(seconds - first.server_seconds.get(pid, 0) for pid, seconds in last.server_seconds.items())
    return measured / (last.seconds - first.seconds), 1000 * used / measured


def run_round(contestant: Contestant, url: str, proxy: str, workers: int) -> tuple[float, float]:
    """Fill an empty database, and measure a fleet that reaches it through the proxy."""
    jobs = workers * contestant.jobs_per_worker
    contestant.fill(url, jobs)
    work = partial(contestant.work, f"{proxy}{urlsplit(url).path}?sslmode=disable", contestant.batch)
    return measure(work, url, workers, jobs)


def main(*, is_short: bool, only_options: bool = False) -> None:
    """Print the table, one row at a time."""
    server = races.start_postgres_server() or sys.exit("There is no PostgreSQL server to start.")
    fleets = (1, 8) if is_short else FLEETS
    print(races.collect_machine_info())
    headings = " | ".join("1 worker" if workers == 1 else f"{workers} workers" for workers in fleets)
    print(f"| Queue | Batch | {headings} | Server CPU per job | Ratio |")
    print(f"|---|--:|{'--:|' * len(fleets)}--:|--:|")
    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        running(lambda: asyncio.run(serve_proxy(listener, server))),
        postgres.databases(server) as new_database,
    ):
        proxy = f"postgresql://postgres@127.0.0.1:{listener.getsockname()[1]}"
        measured: dict[tuple[str, int], list[float]] = {}
        for contestant in with_options() if only_options else contestants():
            batch = contestant.batch
            rates = measured[contestant.name, batch] = []
            for workers in fleets:
                rounds = [run_round(contestant, new_database(), proxy, workers) for _ in range(ROUNDS)]
                rates.append(median(rate for rate, _ in rounds))
                server_millis = median(millis for _, millis in rounds)
            ratio = ""
            if contestant.compared_with is not None:
                ratio = f"{rates[-1] / measured[contestant.compared_with, batch][-1]:.2f}"
            cells = " | ".join(f"{rate:,.0f}" for rate in rates)
            # The server's time and the ratio are those of the largest fleet.
            print(f"| {contestant.name} | {batch} | {cells} | {server_millis:.2f} ms | {ratio} |", flush=True)


if __name__ == "__main__":
    main(is_short="--short" in sys.argv[1:], only_options="--options" in sys.argv[1:])
