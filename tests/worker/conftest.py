"""A queue and a worker on one clock that only the tests move."""

from __future__ import annotations

import pytest

from jobqueue import JobQueue, Lease, ManualClock, RetryPolicy, StoreError
from jobqueue.worker import Worker


@pytest.fixture
def clock() -> ManualClock:
    return ManualClock()


@pytest.fixture
def queue(clock: ManualClock) -> JobQueue:
    return JobQueue(clock, RetryPolicy(3, 1000, 60_000))


class Reports(list):  # type: ignore[type-arg]
    """What a worker reported, in order; each as (word, job id)."""

    def __call__(self, word: str, lease: Lease | None, _words: str) -> None:
        self.append((word, lease and lease.job_id))

    def count_of(self, word: str) -> int:
        return sum(reported[0] == word for reported in self)


@pytest.fixture
def reported() -> Reports:
    return Reports()


@pytest.fixture
def make_worker(clock: ManualClock, queue: JobQueue, reported: Reports):
    """Return the constructor of a worker on `queue`, which rests no real time."""

    def make(handler, of=None, **options) -> Worker:
        handlers = handler if isinstance(handler, dict) else {"mail": handler}
        asked = {
            "worker_id": "w",
            "lease_millis": 3000,
            "time": clock,
            "tell": reported,
            "wait": lambda _: None,
        }
        return Worker(queue if of is None else of, handlers, **(asked | options))  # type: ignore[arg-type]

    return make


class Silent:
    """A queue whose renewals get no answer: each takes `millis`, then fails as a client does."""

    def __init__(self, queue: JobQueue, clock: ManualClock, millis) -> None:
        self.queue, self.clock, self.millis = queue, clock, millis

    def __getattr__(self, name):
        return getattr(self.queue, name)

    def renew(self, *_) -> None:
        self.clock.advance(self.millis)
        raise StoreError("no answer")

    renew_many = renew
