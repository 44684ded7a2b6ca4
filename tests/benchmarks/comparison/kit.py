"""Adapts jobkit to the benchmarks, with the same calls and default options on every store."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Any

from jobqueue import JobQueue, RetryPolicy, StrictPriority, SystemClock, open_queue
from tests.benchmarks.comparison.race import Contestant, QueueAdapter

LEASE_MILLIS = 60_000
POLICY = RetryPolicy(max_attempts=3, base_backoff_millis=1000, max_backoff_millis=60_000)


class JobkitAdapter:
    """The benchmark adapter for a jobkit queue."""

    def __init__(self, queue: JobQueue) -> None:
        self._queue = queue

    def submit(self, payloads: Sequence[str], batch: int) -> None:
        """Submit a job for each payload."""
        if batch == 1:
            for payload in payloads:
                self._queue.submit("mail", payload)
            return
        for start in range(0, len(payloads), batch):
            jobs = [{"type": "mail", "payload": payload} for payload in payloads[start : start + batch]]
            self._queue.submit_many(jobs)

    def drain_queue(self, batch: int) -> list[str]:
        """Poll and complete jobs until none is left, and return their payloads."""
        done = []
        if batch == 1:
            while lease := self._queue.poll("w", LEASE_MILLIS):
                self._queue.complete(lease.job_id, lease.token)
                done.append(lease.payload)
            return done
        while leases := self._queue.poll_many("w", LEASE_MILLIS, batch):
            self._queue.complete_many([(lease.job_id, lease.token) for lease in leases])
            done += [lease.payload for lease in leases]
        return done


@contextmanager
def _open_jobkit(url: str, *, has_board: bool = False, **options: Any) -> Iterator[QueueAdapter]:
    options.setdefault("scheduler", StrictPriority())  # the order of the other queues
    with open_queue(url, SystemClock(), POLICY, **options) as queue:
        if has_board:  # run the live pages' queries, so that the store creates their indexes
            queue.stats()
            queue.list_jobs()
        yield JobkitAdapter(queue)


def build_jobkit_contestant(**options: Any) -> Contestant:
    """Return jobkit as a benchmark contestant, opened with these options of `open_queue`."""
    return Contestant("jobkit", partial(_open_jobkit, **options), "jobkit")


def build_board_contestant(**options: Any) -> Contestant:
    """Return a benchmark contestant for jobkit with extra database indexes.

    These are the indexes that a store gets once the live queue's web pages have queried it.
    """
    return Contestant(
        "jobkit, once its board was open", partial(_open_jobkit, has_board=True, **options), "jobkit"
    )
