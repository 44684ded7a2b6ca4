"""Warns in a worker's log of ready jobs that no worker takes, such as those with a misspelled type.

A background thread lists some ready jobs every few seconds. If a job is ready in two lists in a row, no other
worker has taken it, unless it failed in between. So if its type has had no recent attempt, and this worker has
no handler for that type either, the log says so, once for each type.
"""

import threading
from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from difflib import get_close_matches

from jobqueue import JobQueueError, SystemClock
from jobqueue.client import QueueClient
from jobqueue.wording import NO_HANDLER_FOR
from webui.cli.queue.worker_log import WorkerLog
from webui.handlers import DEMO_HANDLERS
from webui.live.served_queue import ServedQueue
from webui.live.sightings import SERVED_MILLIS
from webui.live.untaken import find_attempted_types

CHECK_SECONDS = 2
MAX_LISTED_JOBS = 20


class UntakenTypeMonitor:
    """Warns about job types that no worker takes.

    `own_types` are the types that this worker has handlers for.
    """

    def __init__(self, queue: ServedQueue | QueueClient, own_types: Collection[str], log: WorkerLog) -> None:
        self._queue = queue
        self._own_types = own_types
        self._log = log
        self._ready: dict[
            str, str | None
        ] = {}  # the last result of `_fetch_ready_jobs`, and the types fetched since
        self._reported_types: set[str] = set()

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Call `check` every few seconds in a background thread, for the duration of the `with` block."""
        stopped = threading.Event()

        def check_periodically() -> None:
            while not stopped.wait(CHECK_SECONDS):
                if not self._log.is_queue_down:
                    with suppress(JobQueueError, PermissionError):  # the worker's polls report these
                        self.check()

        threading.Thread(target=check_periodically, name="types", daemon=True).start()
        try:
            yield
        finally:
            stopped.set()

    def check(self) -> None:
        """Log a warning if a job has stayed ready since the last call, and this worker can't handle its type.

        Each type is reported only once.
        """
        previous = self._ready
        self._ready = self._fetch_ready_jobs()
        still_ready = [job_id for job_id in self._ready if job_id in previous]
        waiting: dict[str, str] = {}
        for job_id in still_ready:
            job_type = self._ready[job_id] or previous[job_id] or self._queue.view(job_id).type
            self._ready[job_id] = job_type  # so that the next call needn't query the type again
            if job_type not in self._own_types and job_type not in self._reported_types:
                waiting.setdefault(job_type, job_id)

        attempted = find_attempted_types(self._queue) if waiting else set()
        for job_type, job_id in waiting.items():
            if job_type not in attempted:
                self._warn_of_unhandled_type(job_id, job_type)

    def _fetch_ready_jobs(self) -> dict[str, str | None]:
        """Return the types of up to `MAX_LISTED_JOBS` ready jobs, by job id.

        A type is None if reading it would take another query.
        """
        if hasattr(self._queue, "next_up"):  # jobs that nobody takes end up at the head of the line
            return dict.fromkeys(self._queue.next_up(MAX_LISTED_JOBS))
        # An HTTP client has no `next_up`.
        now = SystemClock().now()
        newest = self._queue.list_jobs(status="PENDING", limit=MAX_LISTED_JOBS)
        retried = {job.type for job in newest if job.generation and job.next_run_at > now - SERVED_MILLIS}
        return {job.id: job.type for job in newest if job.next_run_at <= now and job.type not in retried}

    def _warn_of_unhandled_type(self, job_id: str, job_type: str) -> None:
        self._reported_types.add(job_type)
        self._log.say(
            f"{job_id} is ready, but no worker has taken it, and this worker has {NO_HANDLER_FOR}"
            f"{job_type!a}.{self._suggest_fix(job_type)}"
        )

    def _suggest_fix(self, job_type: str) -> str:
        # A demo type resembles a real one, but renaming either would give a job to the wrong handler.
        runs_demo = all(own_type in DEMO_HANDLERS for own_type in self._own_types)
        if runs_demo and job_type not in DEMO_HANDLERS:
            return " It runs only the demo. To run your own jobs, pass --handlers MODULE."
        if job_type in DEMO_HANDLERS:
            return " A worker without --handlers or --types runs the demo's jobs."
        similar = get_close_matches(job_type, self._own_types, n=1)
        return f" Did you mean {similar[0]!a}?" if similar else ""
