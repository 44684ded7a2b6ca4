"""The data for a queue's display, which is the job counts and the first few jobs of each column."""

from collections.abc import Collection, Iterable, Mapping
from copy import copy
from dataclasses import dataclass
from heapq import nsmallest

from jobqueue.clock import ManualClock, MonotonicClock, SystemClock, TimeSource
from jobqueue.model import CANCELLED, DEAD, PENDING, RUNNING, SUCCEEDED, Job, JobStatus

MAX_JOBS_PER_COLUMN = 5
"""How many jobs a column shows."""


@dataclass(frozen=True, slots=True)
class Snapshot:
    """A queue's stored state at one moment, as far as a display shows it.

    Attributes:
        now: the instant.
        counts: the number of jobs in each state.
        expired: how many of the RUNNING jobs have a lease that has run out.
        columns: the jobs to show, from `columns_of`.
        paused: which of their types are paused.
        max_attempts: how many attempts a job can have; None if the store doesn't say.
        longest_running: of the jobs with a valid lease, the one whose attempt began first. Only for a database.
    """

    now: int
    counts: Mapping[JobStatus, int]
    expired: int
    columns: Mapping[JobStatus, list[Job]]
    paused: Collection[str]
    max_attempts: int | None
    longest_running: Job | None = None


def time_to_show(time: TimeSource, last_call: int) -> int:
    """Return the time to display for a queue.

    Only jobkit's own clocks are read, because reading another clock could advance it, block or raise. For
    another clock, return `last_call`, the time of the queue's last call.
    """
    if type(time) in {ManualClock, SystemClock, MonotonicClock}:
        return max(last_call, time.now())
    return last_call


def columns_of(jobs: Iterable[Job], now: int, paused: Collection[str]) -> dict[JobStatus, list[Job]]:
    """Group jobs into the display's columns by status, and return copies of each column's first jobs.

    Canceled jobs share the column of those that succeeded.
    """
    columns: dict[JobStatus, list[Job]] = {PENDING: [], RUNNING: [], DEAD: [], SUCCEEDED: []}
    for job in jobs:
        status = job.status  # once: another thread can change it
        columns[SUCCEEDED if status is CANCELLED else status].append(job)
    for column in columns.values():
        column[:] = map(
            copy, nsmallest(MAX_JOBS_PER_COLUMN, column, key=lambda job: _compute_sort_key(job, now, paused))
        )
    return columns


def _compute_sort_key(job: Job, now: int, paused: Collection[str]) -> tuple[int, ...]:
    """Return a job's sort key within its column.

    Pending jobs are sorted by readiness and priority, running jobs by earliest lease expiry, and finished jobs
    by latest end.
    """
    if job.status is PENDING:
        return job.type in paused, max(job.run_at, now), -job.priority, job.run_at, job.number
    if job.status is RUNNING:
        return job.lease_until or 0, job.number
    return -(job.finished_at or job.failed_at or 0), -job.number
