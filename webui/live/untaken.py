"""Finds the job types that no worker seems to take, for a warning on the live pages.

A type is untaken if one of its jobs has been ready for some seconds, and for a minute there has been no sign of
a worker for it: no claim, no running job and no success.
"""

from collections.abc import Sequence
from contextlib import suppress

from jobqueue import JobView, Stats, UnknownJobError
from webui.live.served_queue import ServedQueue
from webui.live.sightings import SERVED_MILLIS, Sightings

UNTAKEN_MILLIS = 5000
"""An idle worker polls at least this often, so it would have taken a job that has been ready for longer."""


class UntakenFinder:
    """Finds the job types that no worker seems to take, among the jobs that are next in line.

    Only `Snapshots` calls it, under its lock.
    """

    def __init__(self, queue: ServedQueue, workers: Sightings) -> None:
        self._queue = queue
        self._workers = workers
        self._cached_views: dict[str, JobView] = {}  # the last result of `_load_job_views`, by id

    def find(self, stats: Stats, next_up: Sequence[str]) -> dict[str, str]:
        """Return the job types that no worker seems to take, each with the id of a waiting job.

        `next_up` has the ids of the jobs that are next in line.
        """
        unserved = {job_type for job_type in stats.by_type if not self._workers.has_worker_for_type(job_type)}
        longest_wait = max(stats.oldest_ready_millis_by_band.values(), default=0)
        if not unserved or longest_wait < UNTAKEN_MILLIS:
            return {}

        waiting: dict[str, str] = {}
        for job in self._load_job_views(next_up):
            ready_since = max(job.next_run_at, job.submitted_at)
            if job.type in unserved and stats.at - ready_since >= UNTAKEN_MILLIS:
                waiting.setdefault(job.type, job.id)
        # A short job can begin and end between two snapshots, so a recent success also shows a worker.
        return {
            job_type: job_id
            for job_type, job_id in waiting.items()
            if not self._has_recent_success(job_type, stats.at)
        }

    def _load_job_views(self, next_up: Sequence[str]) -> list[JobView]:
        """Return the `JobView` for each job id in `next_up`.

        Views that the previous call returned are reused without a query.
        """
        views = {}
        for job_id in next_up:
            with suppress(UnknownJobError):  # it was deleted meanwhile
                views[job_id] = self._cached_views.get(job_id) or self._queue.view(job_id)
        self._cached_views = views
        return list(views.values())

    def _has_recent_success(self, job_type: str, now: int) -> bool:
        newest = self._queue.list_jobs(status="SUCCEEDED", type=job_type, limit=1)
        return any(now - (job.finished_at or 0) < SERVED_MILLIS for job in newest)
