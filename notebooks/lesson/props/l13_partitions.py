"""Lesson 13's partitions: several real queues under a load in which one tenant is much bigger than the rest."""

from collections.abc import Callable
from typing import Any

from jobqueue import AdmissionError, JobQueue, ManualClock, RetryPolicy
from jobqueue.simulation.units import seconds
from lesson.charts import bars
from lesson.display import Shown
from lesson.props.l13_design import WrongValueError

BIG_TENANT = 0
ARRIVALS = [BIG_TENANT] * 40 + [*range(1, 16)] * 4
"""The tenant of each job that arrives in one second."""
STARTS_PER_SECOND = 25
SECONDS = 20


class Partitions(Shown):
    """Run 20 seconds of load on several queues, and show where jobs are left waiting.

    Args:
        route: returns a job's partition, given its tenant and the job's own number.
        count: how many partitions there are.
        options: for each partition's `JobQueue`, such as `scheduler`.

    Attributes:
        waiting: the jobs left in each partition.
        longest_wait_millis: the longest that a started job of a small tenant had to wait.
        refused: the submits that a limit refused.
    """

    def __init__(self, route: Callable[[int, int], int], count: int = 5, **options: Any) -> None:
        self._clock = ManualClock()
        self._queues = [JobQueue(self._clock, RetryPolicy(3, 1000, 60_000), **options) for _ in range(count)]
        self.longest_wait_millis = 0
        self.refused = 0
        for second in range(SECONDS):
            self._clock.advance_to(1000 * second)
            for job, tenant in enumerate(ARRIVALS, start=second * len(ARRIVALS)):
                self._submit(route(tenant, job), tenant)
            for queue in self._queues:
                self._work(queue)
        self.waiting = [queue.stats().by_status["PENDING"] for queue in self._queues]
        chart = bars(
            {"waiting": self.waiting},
            range(count),
            title=f"Jobs waiting after {SECONDS} s",
            axis="partition",
            full=600,
            says=f"Small tenants waited up to {seconds(self.longest_wait_millis)}. "
            f"Submits refused: {self.refused}.",
        )
        super().__init__(chart.html, chart.text)

    def _submit(self, partition: int, tenant: int) -> None:
        if partition not in range(len(self._queues)):
            raise WrongValueError(
                f"`route` returned {partition!r}, but the partitions are 0 to {len(self._queues) - 1}."
            )
        try:
            self._queues[partition].submit("email", tenant=str(tenant))
        except AdmissionError:
            self.refused += 1

    def _work(self, queue: JobQueue) -> None:
        for lease in queue.poll_many("A", 60_000, STARTS_PER_SECOND):
            if lease.tenant != str(BIG_TENANT):
                waited = self._clock.now() - queue.view(lease.job_id).submitted_at
                self.longest_wait_millis = max(self.longest_wait_millis, waited)
            queue.complete(lease.job_id, lease.token)
