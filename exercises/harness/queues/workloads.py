"""Long runs of calls to the queue of ex17. They run in the answer's process, so each is one step of a check.

reports/interview.py uses `steps_per_poll` to show how a poll's cost grows. It counts steps instead of timing
them: lines through `sys.settrace`, and comparisons through `_Number`.
"""

import sys
from types import FrameType
from typing import Any

from jobqueue import RetryPolicy

LEASE_MILLIS = 10_000
LATER = 10**9  # a run_at that the clock never reaches
POLLS = 20
ENOUGH_STEPS = 100_000  # counting is slow, and a poll that looks at every job costs about the same each time
COMPARISONS = ("__eq__", "__ne__", "__lt__", "__le__", "__gt__", "__ge__")


class _Number(int):
    """An int subclass that survives addition, so that comparisons inside `min` or `heapq` can be counted."""

    __slots__ = ()

    def __neg__(self) -> "_Number":
        return _Number(int.__neg__(self))

    def __add__(self, other: Any) -> Any:
        return _Number(int.__add__(self, other)) if isinstance(other, int) else NotImplemented

    __radd__ = __add__


class Workload:
    """Runs long sequences of calls on an answer's queue in its own process, and acts as that queue's clock."""

    def __init__(self) -> None:
        self._queue: Any = None
        self._instant = 0
        self._submitted = 0
        self._steps = 0
        self._number: type[int] = int
        self._calls_sqlite = False

    def now(self) -> int:
        """Return the time. The workload is the queue's clock."""
        return self._number(self._instant)

    def fail_often(self, attempts: int, base: int, cap: int) -> Any:
        """Fail one job `attempts` times, and return its last backoff in ms; None if a poll finds nothing."""
        queue = self._create(2 * attempts, base, cap)  # a limit that is off by one is another check's business
        job_id = queue.submit("mail", "", 0, None)
        for _ in range(attempts):
            self._instant += cap
            lease = queue.poll("A", LEASE_MILLIS)
            if lease is None:
                return None
            queue.fail(job_id, lease.token, "disk full")
        return queue.view(job_id).next_run_at - self._instant

    def steps_per_poll(self, jobs: int) -> int:
        """Fill the queue up to `jobs` waiting jobs, and return the mean number of steps of a poll.

        A step is a line of Python, or a comparison of priorities or times. The first poll isn't counted: it can
        do work once that all later polls share.
        """
        sys.setprofile(None)  # the grader's search for the last line would make the filling much slower
        if self._queue is None:
            self._number = _Number
            self._queue = self._create(3, 1_000, 60_000)
        while self._submitted < jobs:
            self._submitted += 1
            self._submit(self._submitted, later=self._submitted % 2 == 0)
        self._poll_uncounted()
        counts: list[int] = []
        while len(counts) < POLLS and sum(counts) < ENOUGH_STEPS:
            counts.append(self._count_poll(len(counts) + 1))
        return round(sum(counts) / len(counts))

    def calls_sqlite(self) -> bool:
        """Return whether a poll has called SQLite, whose work has no steps that could be counted."""
        return self._calls_sqlite

    def _create(self, *policy: int) -> Any:
        names = vars(sys.modules["answer"])
        return names["JobQueue"](self, names.get("RetryPolicy", RetryPolicy)(*policy))

    def _submit(self, number: int, *, later: bool) -> None:
        self._instant += 1
        # Some jobs for later outrank all ready ones, so a single heap has to get past them in every poll.
        priority = number * 7 % 11 + (1 if later else 0)
        self._queue.submit("mail", "", _Number(priority), _Number(LATER + number) if later else None)

    def _poll_uncounted(self) -> None:
        """Poll once, and note whether that calls SQLite."""
        sys.setprofile(self._note_sqlite)
        try:
            lease = self._queue.poll("A", LEASE_MILLIS)
        finally:
            sys.setprofile(None)
        self._replace_job(lease, 0)

    def _note_sqlite(self, _: FrameType, event: str, function: Any) -> None:
        if event != "c_call":
            return
        owner = getattr(function, "__self__", None)
        if any(kind.__module__ == "sqlite3" for kind in type(owner).__mro__):
            self._calls_sqlite = True

    def _replace_job(self, lease: Any, number: int) -> None:
        """Complete a job and submit another, so that the queue keeps its size."""
        self._queue.complete(lease.job_id, lease.token)
        self._submit(number, later=False)

    def _count_poll(self, number: int) -> int:
        """Count the steps of one poll. `_Number` has its counting comparisons only during that poll."""
        self._steps = 0
        for name in COMPARISONS:
            setattr(_Number, name, self._counting(getattr(int, name)))
        sys.settrace(self._trace)
        try:
            lease = self._queue.poll("A", LEASE_MILLIS)
        finally:
            sys.settrace(None)
            for name in COMPARISONS:
                delattr(_Number, name)
        self._replace_job(lease, number)
        return self._steps

    def _counting(self, compare: Any) -> Any:
        """Wrap a comparison of ints so that it counts as one step."""

        def counted(left: int, right: Any) -> Any:
            self._steps += 1
            return compare(left, right)

        return counted

    def _trace(self, frame: FrameType, event: str, _: Any) -> Any:
        """Count each line that runs, except those of this module. It's the function for `sys.settrace`."""
        if frame.f_globals is globals():
            return None
        if event == "line":
            self._steps += 1
        return self._trace
