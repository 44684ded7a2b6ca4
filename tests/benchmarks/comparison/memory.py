"""The in-memory benchmark's contestants: jobkit, a bare heap, `queue.PriorityQueue` and huey.

Each adapter is a `QueueAdapter` (race.py). It submits a round's jobs, and then works until none is left.
"""

import heapq
import threading
from collections.abc import Sequence
from contextlib import nullcontext
from importlib import import_module
from itertools import count
from queue import Empty, PriorityQueue
from typing import Any

from tests.benchmarks.comparison.kit import build_jobkit_contestant
from tests.benchmarks.comparison.race import Contestant


class BareHeap:
    """The benchmarks' baseline, a minimal queue made of a heap, two dicts and a lock."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._numbers = count(1)
        self._ready: list[tuple[int, int]] = []
        self._jobs: dict[int, str] = {}
        self._running: dict[int, str] = {}

    def submit(self, payloads: Sequence[str], batch: int) -> None:  # noqa: ARG002 - one by one
        """Push a job for each payload."""
        for payload in payloads:
            with self._lock:
                number = next(self._numbers)
                self._jobs[number] = payload
                heapq.heappush(self._ready, (0, number))  # all jobs have the priority 0

    def drain_queue(self, batch: int) -> list[str]:  # noqa: ARG002 - one by one
        """Pop and finish jobs until none is left, and return their payloads."""
        done = []
        while self._ready:
            with self._lock:  # the claim
                _, number = heapq.heappop(self._ready)
                self._running[number] = "w"
            with self._lock:  # the completion, which is a separate call in a real queue
                del self._running[number]
                done.append(self._jobs[number])
        return done


class StandardQueue:
    """The benchmark adapter for `queue.PriorityQueue`, which keeps no record of a job once it is taken."""

    def __init__(self) -> None:
        self._queue: PriorityQueue[tuple[int, int, str]] = PriorityQueue()
        self._numbers = count()

    def submit(self, payloads: Sequence[str], batch: int) -> None:  # noqa: ARG002 - one by one
        """Put a job for each payload."""
        for payload in payloads:
            self._queue.put((0, next(self._numbers), payload))

    def drain_queue(self, batch: int) -> list[str]:  # noqa: ARG002 - one by one
        """Get jobs until the queue is empty, and return their payloads."""
        done = []
        try:
            while True:
                _priority, _number, payload = self._queue.get_nowait()
                done.append(payload)
                self._queue.task_done()
        except Empty:
            return done


class Huey:
    """The benchmark adapter for huey. A dequeue removes the task, so a job whose worker dies is lost."""

    def __init__(self, huey: Any) -> None:
        self._huey = huey
        done: list[str] = []
        self._done = done

        @huey.task()  # type: ignore[untyped-decorator,unused-ignore]
        def mail(payload: str) -> None:
            done.append(payload)

        self._task = mail

    def submit(self, payloads: Sequence[str], batch: int) -> None:  # noqa: ARG002 - one by one
        """Enqueue a task for each payload."""
        for payload in payloads:
            self._task(payload)

    def drain_queue(self, batch: int) -> list[str]:  # noqa: ARG002 - one by one
        """Run tasks until none is left, and return their payloads."""
        while (task := self._huey.dequeue()) is not None:
            self._huey.execute(task)
        done = self._done.copy()
        self._done.clear()
        return done


def _build_memory_huey() -> Huey:
    return Huey(import_module("huey").MemoryHuey(results=False))


# A contestant is opened with a queue's URL. These need none, and have nothing to close.
CONTESTANTS = (
    build_jobkit_contestant(),
    Contestant("bare heap under a lock", lambda _url: nullcontext(BareHeap())),
    Contestant("queue.PriorityQueue", lambda _url: nullcontext(StandardQueue())),
    Contestant("huey, MemoryHuey", lambda _url: nullcontext(_build_memory_huey()), package="huey"),
)
