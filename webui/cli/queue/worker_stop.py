"""Stops `jobkit worker` on a signal, and logs the jobs that it's waiting for.

A second Ctrl-C ends that wait.
"""

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from queue import SimpleQueue
from time import monotonic

from jobqueue.worker import Worker
from webui.cli.queue.worker_log import WorkerLog

DUPLICATE_CTRL_C_SECONDS = 0.1
"""A Ctrl-C this soon after the first is a duplicate, which a parent process such as `timeout` has forwarded."""

MAX_NAMED_JOBS = 10


class StopSignalHandler:
    """Handles a worker's stop signals.

    A background thread writes the log lines, because a signal handler can't safely take a lock.
    """

    def __init__(self, worker: Worker, log: WorkerLog) -> None:
        self._worker = worker
        self._log = log
        self._is_stopping = False
        self._first_ctrl_c_at: float | None = None
        self._is_cut_short = False
        self._changes: SimpleQueue[None] = SimpleQueue()  # its `put` is safe in a signal handler

    def on_signal(self, number: int) -> None:
        """Stop the worker, and end its grace period if this is the second Ctrl-C."""
        if number != signal.SIGINT:
            if self._is_stopping:
                return
        elif self._first_ctrl_c_at is None:
            self._first_ctrl_c_at = monotonic()
        elif self._is_cut_short or monotonic() < self._first_ctrl_c_at + DUPLICATE_CTRL_C_SECONDS:
            return
        else:
            self._is_cut_short = True
            self._worker.end_grace_period()
        self._is_stopping = True
        self._worker.stop()
        self._changes.put(None)

    @contextmanager
    def log_signals_in_background(self) -> Iterator[None]:
        """Log the effect of each stop signal from a background thread, for the duration of the `with` block."""
        has_ended = threading.Event()

        def log_stop_progress() -> None:
            while not has_ended.is_set():
                self._changes.get()
                if self._is_cut_short:
                    self._log.say("stopping now: the second Ctrl-C has ended the grace period")
                    return
                # Ask for a second Ctrl-C only once it would count.
                if not has_ended.wait(DUPLICATE_CTRL_C_SECONDS):
                    self._log_unfinished_jobs()

        threading.Thread(target=log_stop_progress, name="stop", daemon=True).start()
        try:
            yield
        finally:
            has_ended.set()
            self._changes.put(None)

    def _log_unfinished_jobs(self) -> None:
        leases, millis = self._worker.waiting_for()
        if not leases or not millis:
            return
        jobs = ", ".join(f"{lease.job_id} ({lease.type})" for lease in leases[:MAX_NAMED_JOBS])
        if len(leases) > MAX_NAMED_JOBS:
            jobs += f" and {len(leases) - MAX_NAMED_JOBS} more"
        how_often = "twice" if self._first_ctrl_c_at is None else "again"
        self._log.say(
            f"stopping: waiting up to {millis / 1000:.1f} s for {jobs}; press Ctrl-C {how_often} to stop now"
        )
