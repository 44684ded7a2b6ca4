"""Measures how jobkit's throughput scales with batch size, rows, workers and tenants, and a job's latency."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from queue import Queue
from random import Random
from statistics import median, quantiles
from threading import Event, Thread
from time import perf_counter

from jobqueue import JobQueue, RetryPolicy, SystemClock, WeightedBands, Worker, open_queue
from jobqueue.client import QueueClient
from jobqueue.worker_queue import LeasingQueue
from webui import create_app
from webui.auth import Access, Grant, Role, hash_of
from webui.bench.kit import Kit, kit
from webui.bench.race import Contestant, NewPlace, Race, run
from webui.live.service import Service
from webui.server import listen, serving

BATCHES = (1, 5, 20, 100)
WORKERS = (1, 2, 4)
ROWS = (0, 1_000, 10_000, 100_000)
TENANTS = (1, 100, 10_000)
POLICY = RetryPolicy(3, 1000, 60_000)
_BAR_WIDTH = 30
_TOKEN = "bench"  # noqa: S105 - a server that only this program knows, for a minute
_REST_SECONDS = (0.02, 0.2)
"""The range of the random pause before each submit, which lets the worker become idle."""


def growth(
    new_file: NewPlace, new_database: NewPlace | None, jobs: int, rounds: int
) -> Iterator[tuple[str, dict[int, float]]]:
    """Yield each scaling benchmark's title, and its jobs per second at each size."""
    places = {"SQLite": new_file}
    if new_database is not None:
        places["PostgreSQL"] = new_database
    for name, place in places.items():
        rates = {batch: _rate(Race("", [kit()], place, jobs, batch=batch), rounds) for batch in BATCHES}
        yield (f"{name}: jobs claimed and completed per second, by size of the batch", rates)

        rates = _rates_by_size(_beside_rows, ROWS, place, jobs, rounds)
        yield (f"{name}: the same one by one, by the number of other jobs that are due later", rates)

    if new_database is not None:
        races = {workers: Race("", [kit()], new_database, jobs, workers=workers) for workers in WORKERS}
        rates = {workers: _rate(race, rounds) for workers, race in races.items()}
        yield ("PostgreSQL: jobs claimed and completed per second, by worker processes", rates)

    rates = _rates_by_size(_with_tenants, TENANTS, lambda: "memory:", max(TENANTS), rounds)
    yield ("In memory, with fair scheduling: jobs claimed and completed per second, by tenants", rates)


def _rates(race: Race, rounds: int) -> list[float]:
    """Return each contestant's jobs claimed and completed per second; 0 for one with a fault."""
    return [0.0 if result.fault else race.jobs / median(result.work) for result in run(race, rounds)]


def _rate(race: Race, rounds: int) -> float:
    """Return the rate of a race's only contestant."""
    return _rates(race, rounds)[0]


def _rates_by_size(
    opens: Callable[[int, str], AbstractContextManager[Kit]],
    sizes: Sequence[int],
    place: NewPlace,
    jobs: int,
    rounds: int,
) -> dict[int, float]:
    """Race a queue of each size, and return their rates. `opens` takes a size and a URL."""
    contestants = [Contestant("", partial(opens, size)) for size in sizes]
    rates = _rates(Race("", contestants, place, jobs), rounds)
    return dict(zip(sizes, rates, strict=True))


@contextmanager
def _beside_rows(rows: int, place: str) -> Iterator[Kit]:
    """Open a queue that already holds `rows` jobs, which are due in the far future."""
    with open_queue(place, SystemClock(), POLICY) as queue:
        for _ in range(rows // 1000):
            queue.submit_many([{"type": "later", "run_at_millis": 10**15}] * 1000)
        yield Kit(queue)


@contextmanager
def _with_tenants(tenants: int, place: str) -> Iterator[Kit]:
    """Open a queue with fair scheduling, whose jobs are dealt out among this many tenants."""

    class Shared(Kit):
        def submit(self, payloads: Sequence[str], batch: int) -> None:  # noqa: ARG002 - one by one
            for number, payload in enumerate(payloads):
                self._queue.submit("mail", payload, tenant=f"{number % tenants:05}")

    yield Shared(open_queue(place, SystemClock(), POLICY, scheduler=WeightedBands()))


def chart(title: str, rates: dict[int, float]) -> str:
    """Return a text bar chart of the rates, scaled so that the longest bar fills the width.

    >>> print(chart("By batch", {1: 250.0, 10: 1000.0}))
    By batch
    <BLANKLINE>
              1  #######                            250
             10  ##############################   1,000
    """
    highest = max(*rates.values(), 1.0)
    lines = [title, ""]
    for size, rate in rates.items():
        bar = "#" * int(rate / highest * _BAR_WIDTH)
        lines.append(f"    {size:>7,}  {bar:<{_BAR_WIDTH}}  {rate:>6,.0f}")
    return "\n".join(lines)


def latencies(queue: LeasingQueue, submit: Callable[[str], object], jobs: int) -> tuple[float, float]:
    """Return the median and 95th percentile of the time from a submit to the job's start, in milliseconds.

    Args:
        queue: the queue that the worker polls.
        submit: submits a job of the given type to that queue, possibly over another connection.
        jobs: how many jobs to time, one after the other; at least two.
    """
    started: Queue[float] = Queue()
    worker = Worker(
        queue, {"mail": lambda _: started.put(perf_counter())}, worker_id="w", lease_millis=60_000, seed=1
    )
    thread = Thread(target=worker.run)
    thread.start()
    random = Random(1)  # noqa: S311 - it spreads submits
    waits_millis = []
    try:
        for _ in range(jobs):
            Event().wait(random.uniform(*_REST_SECONDS))
            began = perf_counter()
            submit("mail")
            waits_millis.append((started.get(timeout=60) - began) * 1000)
    finally:
        worker.stop()
        thread.join()
    cuts = quantiles(waits_millis, n=20, method="inclusive")  # at 5%, 10%, ... 95%
    return cuts[9], cuts[18]


@contextmanager
def _served(queue: JobQueue) -> Iterator[QueueClient]:
    """Serve a queue over HTTP; yield a worker's client of it."""
    access = Access([(hash_of(_TOKEN), Grant("bench", Role.WORKER, None))], is_configured=True)
    sock = listen("127.0.0.1", None, defaults=())
    port = sock.getsockname()[1]
    with serving(create_app({}, Service(queue, access)), sock):
        yield QueueClient(f"http://127.0.0.1:{port}/", _TOKEN)


def all_latencies(places: dict[str, str], jobs: int) -> dict[str, tuple[float, float]]:
    """Return (median, p95) start latencies for each queue URL by name, and for the memory queue over HTTP."""
    found = {}
    for name, place in places.items():
        with open_queue(place, SystemClock(), POLICY) as queue:
            if place == "memory:":
                found[name] = latencies(queue, queue.submit, jobs)
                with _served(queue) as client:
                    found[f"{name}, over HTTP"] = latencies(client, queue.submit, jobs)
            else:
                with open_queue(place, SystemClock(), POLICY) as other:  # as another process would
                    found[name] = latencies(queue, other.submit, jobs)
    return found
