"""Lesson 13's partitions: several real queues under a load in which one tenant is much bigger than the rest."""

from collections.abc import Callable
from typing import Any, NamedTuple

from jobqueue import AdmissionError, JobQueue, ManualClock, RetryPolicy
from jobqueue.simulation.units import seconds
from lesson.charts import bars
from lesson.display import Shown
from lesson.props.l13_design import WrongValueError

BIG_TENANT = 0
ARRIVALS = [BIG_TENANT] * 40 + [*range(1, 16)] * 4
"""The tenant of each job that arrives in one second: 40 of the big tenant, and 4 of each of 15 small ones."""
STARTS_PER_SECOND = 25  # in each partition
SECONDS = 20

_POLICY = RetryPolicy(max_attempts=3, base_backoff_millis=1000, max_backoff_millis=60_000)
_CHART_HEIGHT_JOBS = 600  # one scale for all runs, so that they can be compared


class Partitions(Shown):
    """Run 20 seconds of load on several queues, and show where jobs are left waiting.

    Args:
        route: returns a job's partition, given its tenant and the job's own number.
        count: how many partitions there are.
        options: for each partition's `JobQueue`, such as `scheduler`.

    Attributes:
        waiting: the jobs left in each partition.
        longest_wait_millis: the longest that a started job of a small tenant had to wait.
        refused: the number of submits that a limit rejected.
    """

    def __init__(self, route: Callable[[int, int], int], count: int = 5, **options: Any) -> None:
        result = _simulate_partitions(route, count, options)
        self.waiting = result.waiting
        self.longest_wait_millis = result.longest_wait_millis
        self.refused = result.refused
        chart = bars(
            {"waiting": self.waiting},
            range(count),
            title=f"Jobs waiting after {SECONDS} s",
            axis="partition",
            full=_CHART_HEIGHT_JOBS,
            says=f"Small tenants waited up to {seconds(self.longest_wait_millis)}. "
            f"Submits rejected: {self.refused}.",
        )
        super().__init__(chart.html, chart.text)


class _Result(NamedTuple):
    waiting: list[int]
    longest_wait_millis: int
    refused: int


def _simulate_partitions(route: Callable[[int, int], int], count: int, options: dict[str, Any]) -> _Result:
    """In each second, submit the arrivals to their partitions, and then let each partition start its jobs."""
    clock = ManualClock()
    queues = [JobQueue(clock, _POLICY, **options) for _ in range(count)]
    waits = []
    refused = 0
    for second in range(SECONDS):
        clock.advance_to(1000 * second)
        for job_number, tenant in enumerate(ARRIVALS, start=second * len(ARRIVALS)):
            partition = route(tenant, job_number)
            if partition not in range(count):
                raise WrongValueError(
                    f"`route` returned {partition!r}, but the partitions are 0 to {count - 1}."
                )
            try:
                queues[partition].submit("email", tenant=str(tenant))
            except AdmissionError:
                refused += 1
        for queue in queues:
            waits += _run_one_second_of_jobs(queue, clock.now())
    waiting = [queue.stats().by_status["PENDING"] for queue in queues]
    return _Result(waiting, max(waits, default=0), refused)


def _run_one_second_of_jobs(queue: JobQueue, now: int) -> list[int]:
    """Start and finish one second's jobs in a partition.

    Return how long each job of a small tenant has waited, in milliseconds.
    """
    waits = []
    for lease in queue.poll_many("A", 60_000, STARTS_PER_SECOND):
        if lease.tenant != str(BIG_TENANT):
            waits.append(now - queue.view(lease.job_id).submitted_at)
        queue.complete(lease.job_id, lease.token)
    return waits
