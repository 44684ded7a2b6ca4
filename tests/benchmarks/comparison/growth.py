"""Measures how jobkit's throughput changes with the batch size, and the number of rows, workers and tenants.

Each measurement is an untitled `Benchmark` (race.py) with only jobkit in it. cli/bench.py prints each series as
a bar chart. `new_file` and `new_database` return the URL of a new, empty queue. Without a PostgreSQL server,
`new_database` is None.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from statistics import median

from jobqueue import JobQueue, StrictPriority, SystemClock, WeightedBands, open_queue
from tests.benchmarks.comparison.kit import POLICY, JobkitAdapter, build_jobkit_contestant
from tests.benchmarks.comparison.race import Benchmark, Contestant, NewQueueUrl, run_benchmark

BATCHES = (1, 5, 20, 100)
WORKERS = (1, 2, 4)
ROWS = (0, 1_000, 10_000, 100_000)
TENANTS = (1, 100, 10_000)
_BAR_WIDTH = 30


def growth(
    new_file: NewQueueUrl, new_database: NewQueueUrl | None, jobs: int, rounds: int
) -> Iterator[tuple[str, dict[int, float]]]:
    """Run the scaling benchmarks, and yield each one's title with its jobs per second at each size."""
    places = {"SQLite": new_file}
    if new_database is not None:
        places["PostgreSQL"] = new_database
    for name, place in places.items():
        rates = {
            batch: _measure_job_rate(
                Benchmark("", [build_jobkit_contestant()], place, jobs, batch=batch), rounds
            )
            for batch in BATCHES
        }
        yield (f"{name}: jobs claimed and completed per second, by batch size", rates)

        rates = _measure_rates_by_size(_open_with_delayed_jobs, ROWS, place, jobs, rounds)
        yield (
            f"{name}: jobs claimed and completed per second without batches, by the number of delayed jobs",
            rates,
        )

    if new_database is not None:
        races = {
            workers: Benchmark("", [build_jobkit_contestant()], new_database, jobs, workers=workers)
            for workers in WORKERS
        }
        rates = {workers: _measure_job_rate(race, rounds) for workers, race in races.items()}
        yield ("PostgreSQL: jobs claimed and completed per second, by worker processes", rates)

    rates = _measure_rates_by_size(_open_with_tenants, TENANTS, lambda: "memory:", max(TENANTS), rounds)
    yield ("In memory, with fair scheduling: jobs claimed and completed per second, by tenants", rates)


def _measure_job_rates(benchmark: Benchmark, rounds: int) -> list[float]:
    """Run a benchmark, and return how many jobs each contestant claimed and completed per second.

    A contestant with a fault gets 0.
    """
    return [
        0.0 if result.fault else benchmark.jobs / median(result.work)
        for result in run_benchmark(benchmark, rounds)
    ]


def _measure_job_rate(benchmark: Benchmark, rounds: int) -> float:
    """Run a benchmark that has one contestant, and return its jobs per second."""
    return _measure_job_rates(benchmark, rounds)[0]


def _measure_rates_by_size(
    opens: Callable[[int, str], AbstractContextManager[JobkitAdapter]],
    sizes: Sequence[int],
    place: NewQueueUrl,
    jobs: int,
    rounds: int,
) -> dict[int, float]:
    """Benchmark one queue of each size, and return the jobs per second by size.

    `opens` takes a size and a URL, and opens such a queue.
    """
    contestants = [Contestant("", partial(opens, size)) for size in sizes]
    rates = _measure_job_rates(Benchmark("", contestants, place, jobs), rounds)
    return dict(zip(sizes, rates, strict=True))


@contextmanager
def _open_with_delayed_jobs(rows: int, url: str) -> Iterator[JobkitAdapter]:
    """Open a queue that already holds `rows` jobs, which are due in the far future."""
    with open_queue(url, SystemClock(), POLICY, scheduler=StrictPriority()) as queue:
        for _ in range(rows // 1000):
            queue.submit_many([{"type": "later", "run_at_millis": 10**15}] * 1000)
        yield JobkitAdapter(queue)


@contextmanager
def _open_with_tenants(tenants: int, url: str) -> Iterator[JobkitAdapter]:
    """Open a queue with fair scheduling, whose jobs are spread evenly over this many tenants."""
    yield _MultiTenantAdapter(open_queue(url, SystemClock(), POLICY, scheduler=WeightedBands()), tenants)


class _MultiTenantAdapter(JobkitAdapter):
    """A jobkit adapter that assigns its jobs to the tenants in rotation."""

    def __init__(self, queue: JobQueue, tenants: int) -> None:
        super().__init__(queue)
        self._tenants = tenants

    def submit(self, payloads: Sequence[str], batch: int) -> None:  # noqa: ARG002 - one by one
        for number, payload in enumerate(payloads):
            self._queue.submit("mail", payload, tenant=f"{number % self._tenants:05}")


def format_bar_chart(title: str, rates: dict[int, float]) -> str:
    """Return a text bar chart of the rates, scaled so that the longest bar fills the width.

    >>> print(format_bar_chart("By batch", {1: 250.0, 10: 1000.0}))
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
