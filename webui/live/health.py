"""Health checks for the live queue, and the thread that sweeps it.

A sweep applies what time alone has changed: it ends expired leases, and gives up jobs that have missed their
deadline. `list_problems` serves the API's /healthz, and `describe_problems` the overview page.
"""

import logging
import threading
from typing import NamedTuple

from jobqueue import JobQueueError, TimeSource
from webui.live.served_queue import ServedQueue
from webui.live.snapshots import Snapshots

_logger = logging.getLogger(__name__)

SWEEP_MILLIS = 1000
MAX_SWEEP_GAP_MILLIS = 30_000
MAX_LAG_MILLIS = 5000
MAX_TRANSACTION_MILLIS = 60_000


class HealthProblem(NamedTuple):
    """One problem that the health check has found.

    Attributes:
        description: what is wrong, in words that are safe to show to anyone.
        is_outage: whether the queue can't serve. Only then should a load balancer take this server out.
        error: the store's error. It can name hosts, users and files, so only operators see it.
    """

    description: str
    is_outage: bool = False
    error: str | None = None


class Health:
    """Sweeps the queue in a background thread, and reports the queue's health problems.

    Any call to the queue sweeps too. The thread covers idle periods, so that dead letters and missed deadlines
    are seen when they happen.

    Args:
        queue: the queue to sweep.
        snapshots: the source of the queue's statistics.
        wall: the clock that the queue uses.
        monotonic: the clock for measuring elapsed time.
    """

    def __init__(
        self, queue: ServedQueue, snapshots: Snapshots, wall: TimeSource, monotonic: TimeSource
    ) -> None:
        self._queue = queue
        self._snapshots = snapshots
        self._wall = wall
        self._monotonic = monotonic
        self._swept_at = monotonic.now()  # the start counts as a sweep
        self._error: str | None = None  # the last sweep's error
        self._stopped = threading.Event()
        self._thread: threading.Thread | None = None

    def sweep(self) -> None:
        """Sweep the queue once. A queue error is logged and kept for the health check, not raised."""
        try:
            self._queue.sweep()
        except JobQueueError as error:
            if self._error != str(error):  # once, not each second
                _logger.warning("the sweep failed: %s", error)
            self._error = str(error)
        else:
            self._swept_at = self._monotonic.now()
            self._error = None

    def start(self) -> None:
        """Start the background thread that sweeps the queue."""
        self._thread = threading.Thread(target=self._sweep_until_stopped, name="sweeper", daemon=True)
        self._thread.start()

    def stop(self) -> None:
        """Stop the sweeper thread, and wait up to 10 s for it to end."""
        self._stopped.set()
        if self._thread is not None:
            self._thread.join(timeout=10)

    @property
    def is_stopped(self) -> bool:
        """Whether `stop` has been called, as it is when the server shuts down."""
        return self._stopped.is_set()

    def wait_for_stop(self, seconds: float) -> bool:
        """Sleep for `seconds`, or until `stop` is called. Return True if it has been called."""
        return self._stopped.wait(seconds)

    def list_problems(self) -> list[HealthProblem]:
        """Return the queue's current health problems, or an empty list if it's healthy."""
        problems = []
        since_sweep = self._monotonic.now() - self._swept_at
        if since_sweep >= MAX_SWEEP_GAP_MILLIS:
            problems.append(
                HealthProblem(f"no sweep for {since_sweep // 1000} s", is_outage=True, error=self._error)
            )

        # Only a queue in a database has transactions.
        oldest_transaction_millis = getattr(self._queue, "oldest_transaction_millis", lambda: None)
        try:
            lag = self._snapshots.current().stats.at - self._wall.now()
            transaction_age = oldest_transaction_millis()
        except JobQueueError as error:
            return [*problems, HealthProblem("the store does not answer", is_outage=True, error=str(error))]

        if lag > MAX_LAG_MILLIS:
            problems.append(
                HealthProblem(
                    f"the queue's time is {lag} ms ahead of this machine's: a clock went back, "
                    "or the database server's clock differs"
                )
            )
        if transaction_age is not None and transaction_age > MAX_TRANSACTION_MILLIS:
            problems.append(
                HealthProblem(
                    f"a transaction has been open for {transaction_age // 1000} s, which can slow polls"
                )
            )
        return problems

    def describe_problems(self) -> list[str]:
        """Return each problem as a sentence for an operator, with the store's own error."""
        return [
            ": ".join(filter(None, [problem.description, problem.error])) for problem in self.list_problems()
        ]

    def _sweep_until_stopped(self) -> None:
        while not self.wait_for_stop(SWEEP_MILLIS / 1000):
            self.sweep()
