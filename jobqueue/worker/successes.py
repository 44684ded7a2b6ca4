"""Collects a worker's successes and reports them in one call, for `Worker(report_together=True)`.

The handler thread that finishes a batch sends them. So does a timer, so that a slow job doesn't hold back the
reports of the quick ones before it. Until then the heartbeat keeps renewing their leases.
"""

import threading
from collections.abc import Callable

from jobqueue.worker.handler_threads import Run

MAX_DELAY_MILLIS = 50
"""How long a success waits for others, unless an earlier report is still under way."""


class Successes:
    """The runs that have succeeded and aren't reported yet.

    Args:
        report: reports some runs, and never raises.
    """

    def __init__(self, report: Callable[[list[Run]], None]) -> None:
        self._report = report
        self._runs: list[Run] = []
        self._lock = threading.Lock()  # guards `_runs`, and is never held during a request
        self._sending = threading.Lock()

    def add(self, run: Run) -> None:
        """Add a successful run to those that the next `send` reports."""
        with self._lock:
            self._runs.append(run)

    def send(self) -> None:
        """Report the runs that were added.

        It first waits for a report that is under way. So a worker whose reports hang takes no more jobs.
        """
        with self._sending:
            with self._lock:
                runs, self._runs = self._runs, []
            if runs:
                self._report(runs)

    def send_until(self, handlers_ended: threading.Event) -> None:
        """Report the collected runs every `MAX_DELAY_MILLIS`, and a last time once `handlers_ended` is set."""
        while not handlers_ended.wait(MAX_DELAY_MILLIS / 1000):
            self.send()
        self.send()
