"""Remembers when each worker was last seen, and which job types have a worker.

The queue keeps no list of workers, so there are only two sources. The API reports each claim and renewal that
it serves (`api/workers.py`), and each snapshot reports the leases in the store (`snapshots.py`). A worker that
opens the store itself is therefore invisible while it holds no lease: it may be idle or stopped.
"""

import threading
from collections import OrderedDict
from collections.abc import Iterable
from dataclasses import dataclass, replace

from jobqueue import TimeSource

MAX_WORKERS = 200
MAX_JOB_TYPES = 1000
FORGET_AFTER_MILLIS = 15 * 60_000
"""A worker that hasn't been seen for this long is no longer shown."""
SERVED_MILLIS = 60_000
"""A type counts as having a worker for this long after the last sign of one."""

_EVERY_TYPE = None  # what a worker asks for if it names no types


@dataclass(frozen=True, slots=True)
class LastSeen:
    """When a worker was last seen, and what is known about it.

    Attributes:
        polls: whether it polls through this server, so that it is seen even when it holds no lease.
        lost_job: the job whose lease expired without a report, if the worker hasn't been seen since.
    """

    millis_ago: int
    polls: bool = False
    lost_job: str | None = None


@dataclass(frozen=True, slots=True)
class _Sighting:
    """The record of when a worker was last seen.

    It has the fields of `LastSeen`, but with a clock time instead of an age.
    """

    at: int
    polls: bool
    lost_job: str | None = None


class Sightings:
    """Records when each worker was last seen, and when each job type last had a worker.

    It's thread-safe.
    """

    def __init__(self, time: TimeSource) -> None:
        self._time = time
        self._lock = threading.Lock()
        # Both have the least recently seen first, and drop that one when they're full.
        self._workers: OrderedDict[str, _Sighting] = OrderedDict()
        self._type_served_at: OrderedDict[str | None, int] = OrderedDict()

    def record_worker(self, worker_id: str, *, polls: bool = False) -> None:
        """Record that a worker was seen now. `polls` means that it polled through this server."""
        with self._lock:
            earlier = self._workers.pop(worker_id, None)
            has_polled = earlier is not None and earlier.polls
            self._workers[worker_id] = _Sighting(self._time.now(), polls=polls or has_polled)
            if len(self._workers) > MAX_WORKERS:
                self._workers.popitem(last=False)

    def record_lost_lease(self, worker_id: str, job_id: str) -> None:
        """Record that a worker's lease expired without a report."""
        with self._lock:
            if worker_id in self._workers:
                self._workers[worker_id] = replace(self._workers[worker_id], lost_job=job_id)

    def get_recent_workers(self) -> dict[str, LastSeen]:
        """Return the workers seen within `FORGET_AFTER_MILLIS`, by name, the latest first."""
        with self._lock:
            now = self._time.now()
            return {
                name: LastSeen(now - sighting.at, sighting.polls, sighting.lost_job)
                for name, sighting in reversed(self._workers.items())
                if now - sighting.at < FORGET_AFTER_MILLIS
            }

    def record_served_types(self, types: Iterable[str] | None) -> None:
        """Record that a worker polls for or runs these job types.

        None means all types.
        """
        with self._lock:
            for job_type in [_EVERY_TYPE] if types is None else types:
                self._type_served_at[job_type] = self._time.now()
                self._type_served_at.move_to_end(job_type)
            while len(self._type_served_at) > MAX_JOB_TYPES:
                self._type_served_at.popitem(last=False)

    def has_worker_for_type(self, job_type: str) -> bool:
        """Return whether a worker has recently polled for this job type, or run it."""
        with self._lock:
            times = [
                self._type_served_at[name] for name in (job_type, _EVERY_TYPE) if name in self._type_served_at
            ]
            return any(self._time.now() - at < SERVED_MILLIS for at in times)
