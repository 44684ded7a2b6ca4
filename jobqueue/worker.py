"""A real worker: poll, run, renew, report, and stop without losing anything.

The thread that calls `run` polls. Handlers run in threads of their own and report how they ended; one more
thread renews all leases meanwhile. So a handler that hangs, or a request that does, holds up nobody else.
Nothing that a handler or a listener raises ends the worker.

A worker never reports what it may have lost, and never repeats what the queue refused: the job belongs to
another worker by then, or soon will.
"""

import logging
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from random import Random
from typing import Any

from jobqueue.arguments import check_integer, check_name, error_text
from jobqueue.clock import MonotonicClock, TimeSource
from jobqueue.errors import JobQueueError, StoreError
from jobqueue.handlers import Context as Context  # noqa: PLC0414 - programs import both from here, with types
from jobqueue.handlers import Handler, HandlerThreads, Run
from jobqueue.handlers import PermanentError as PermanentError  # noqa: PLC0414
from jobqueue.heartbeat import LOOK_MILLIS, Heartbeat
from jobqueue.model import Lease

_logger = logging.getLogger(__name__)

SHORTEST_IDLE_MILLIS = 100
LONGEST_IDLE_MILLIS = 5000
MARGIN_PARTS = 10
"""A lease is given up for lost a tenth of its length before its end."""
LONGEST_CLAIM_MILLIS = 1000
"""How long one poll over HTTP may wait for work at most: a worker notices only after it that it should stop."""

Tell = Callable[[str, Lease | None, str], None]
"""Hears what happens: a word, the lease that it is about, and more words."""


def _undisturbed(tell: Tell) -> Tell:
    """Return a listener that never raises: what it would have raised is logged."""

    def hears(word: str, lease: Lease | None, words: str) -> None:
        try:
            tell(word, lease, words)
        except BaseException:
            with suppress(Exception):  # the log can be as closed as the terminal
                _logger.exception("a listener of a worker raised; the worker goes on")

    return hears


class Worker:
    """Polls a queue and runs a handler for each job, until you call `stop`.

    Args:
        queue: a `JobQueue` or a `QueueClient`.
        handlers: for each type of job, a function that takes a `Context` and returns text or None.
        worker_id: its name in histories and on pages; it gives no rights.
        lease_millis: how long a lease lasts. A handler can take longer, because the worker renews the lease.
        threads: how many handlers run at once.
        types: which types to poll for; by default all that have a handler.
        batch: how many jobs to poll for at once, if that is more than the free threads; the rest wait.
        margin_millis: how long before its end an unconfirmed lease counts as lost; by default a tenth of it.
        grace_millis: how long running jobs can continue after `stop`.
        idle_millis: the shortest and the longest wait between polls that find nothing.
        seed: seeds the jitter of those waits, which keeps idle workers from all polling at once.
        time: the worker's clock; by default a `MonotonicClock`.
        wait: for tests: replaces the function that waits for a number of milliseconds.
        tell: called as `tell(word, lease, detail)` for each step, such as "leased", "done" or "failed". Several
            threads call it; what it raises is logged.
    """

    def __init__(
        self,
        queue: Any,
        handlers: Mapping[str, Handler],
        *,
        worker_id: str,
        lease_millis: int,
        threads: int = 1,
        types: Iterable[str] | None = None,
        batch: int = 1,
        margin_millis: int | None = None,
        grace_millis: int = 10_000,
        idle_millis: tuple[int, int] = (SHORTEST_IDLE_MILLIS, LONGEST_IDLE_MILLIS),
        seed: int | None = None,
        time: TimeSource | None = None,
        wait: Callable[[int], object] | None = None,
        tell: Tell | None = None,
    ) -> None:
        self._queue = queue
        self._handlers = dict(handlers)
        self.worker_id = check_name("worker_id", worker_id)
        self._lease_millis = check_integer("lease_millis", lease_millis, low=1)
        self._types = sorted(self._handlers if types is None else set(types))
        missing = [name for name in self._types if name not in self._handlers]
        if missing or not self._types:
            raise ValueError(f"types: there is no handler for {', '.join(missing) or 'any type'}")
        self._count = check_integer("threads", threads, low=1)
        self._batch = check_integer("batch", batch, low=1)
        self._grace_millis = check_integer("grace_millis", grace_millis, low=0)
        self._idle_millis = idle_millis
        self._random = Random(seed)  # noqa: S311 - it spreads polls, it guards nothing
        self._time = MonotonicClock() if time is None else time
        self._grace_ends: int | None = None  # once it was told to stop
        self._wait = wait
        # Between two tries of a report, which go on after the worker was told to stop.
        self._pause = (lambda millis: threading.Event().wait(millis / 1000)) if wait is None else wait
        # A worker counts its lease from when it asked, so a long wait would use up much of a short lease.
        patience = min(LONGEST_CLAIM_MILLIS, lease_millis // MARGIN_PARTS)
        can_wait = patience > 0 and getattr(queue, "polls_wait", None) is True
        self._waits = {"wait_millis": patience} if can_wait else {}
        self._tell = (lambda *_: None) if tell is None else _undisturbed(tell)
        margin = lease_millis // MARGIN_PARTS if margin_millis is None else margin_millis
        self._heart = Heartbeat(queue, lease_millis, margin, self._time, self._tell)

    def stop(self) -> None:
        """Stop the worker: it releases the jobs that it hasn't started, and lets running jobs finish.

        A signal handler can call it: it takes no lock, which the interrupted code might hold.
        """
        if self._grace_ends is None:
            self._grace_ends = self._time.now() + self._grace_millis

    @property
    def _is_stopping(self) -> bool:
        return self._grace_ends is not None

    def beat(self) -> int:
        """Renew the leases that are due, and return the milliseconds until the next; `run` does this itself."""
        return self._heart.beat()

    def run(self) -> None:
        """Work until told to stop.

        Raises:
            PermissionError: the queue is reached over HTTP, and the board does not accept our token. Jobs that
                are already held are finished first, and their reports tried until their leases end.
        """
        idle = 0
        with self._working() as threads, self._resting() as rest:
            while not self._is_stopping:
                if self._heart.denied is not None:
                    if threads.wait_for_end(LOOK_MILLIS) and self._heart.denied is not None:
                        raise self._heart.denied
                elif (free := threads.wait_for_free(LOOK_MILLIS)) and not self._is_stopping:
                    idle = idle + 1 if self._needs_rest(threads, free) else 0
                    if idle and self._heart.denied is None:
                        rest(self.rest_millis(idle))

    def run_once(self) -> int:
        """Poll once, run the jobs to their end, and return how many there were."""
        with self._working() as threads:
            found = self._take(threads, self._count)
            while not (self._is_stopping or threads.wait_for_end(LOOK_MILLIS)):
                pass
        return found

    @contextmanager
    def _working(self) -> Iterator[HandlerThreads]:
        """Have the threads that a worker needs, and end all that was begun before they end."""
        is_over = threading.Event()
        threads = HandlerThreads(self._count, self._work)
        threading.Thread(target=self._heart.run, args=(is_over.is_set,), name="heartbeat", daemon=True).start()
        try:
            yield threads
        finally:
            self._finish(threads)
            threads.close()
            is_over.set()

    # -- polling -----------------------------------------------------------------------------------------

    def _needs_rest(self, threads: HandlerThreads, free: int) -> bool:
        """Take some jobs; return whether to rest: there were none, and the server didn't wait for any."""
        asked_at = self._time.now()
        try:
            if self._take(threads, free, **self._waits):
                return False
            return not self._waits or self._time.now() - asked_at < self._waits["wait_millis"] // 2
        except StoreError as error:
            self._tell("unanswered", None, str(error))
        except PermissionError as error:
            self._heart.denied = error
        return True

    def _take(self, threads: HandlerThreads, free: int, **waits: int) -> int:
        """Take as many jobs as can begin, or a batch, and hand them to the threads."""
        asked_at = self._time.now()
        limit = max(free, self._batch)
        leases = self._queue.poll_many(self.worker_id, self._lease_millis, limit, types=self._types, **waits)
        runs = [
            Run(self._heart.add(lease, asked_at), self._heart, self._handlers[lease.type]) for lease in leases
        ]
        for run in runs:
            self._tell("leased", run.lease, "")
        threads.add(runs)
        return len(leases)

    def rest_millis(self, idle: int) -> int:
        """Return how long to wait after `idle` empty polls in a row: doubling, capped, with jitter."""
        shortest, longest = self._idle_millis
        most = min(longest, shortest * 2 ** min(idle - 1, 30))
        return self._random.randint(most // 2, most)

    @contextmanager
    def _resting(self) -> Iterator[Callable[[int], object]]:
        """Yield what lets time pass while there is nothing to do; new work ends it, if the queue says so."""
        if self._wait is None and hasattr(self._queue, "listening"):
            with self._queue.listening(lambda: self._is_stopping) as wait:
                yield wait
        else:
            yield self._rest if self._wait is None else self._wait

    def _rest(self, millis: int) -> None:
        """Let time pass, until told to stop."""
        rest = threading.Event()
        while millis > 0 and not self._is_stopping:
            rest.wait(min(millis, LOOK_MILLIS) / 1000)
            millis -= LOOK_MILLIS

    # -- one job, in a thread of its own -------------------------------------------------------------------

    def _work(self, run: Run) -> None:
        """Run one job to its end and report it."""
        if self._is_stopping:
            self._give_back(run)
        elif self._heart.is_lost(run.held):
            self._abandon(run, "its lease is over before it was begun")
        else:
            run.go()
            try:
                self._report(run)
            except Exception as error:  # whatever the queue raises: the lease runs out, as after a crash
                self._abandon(run, f"its report failed: {error_text(error)}")

    def _report(self, run: Run) -> None:
        if self._heart.is_lost(run.held):
            self._abandon(run, "its lease is no longer confirmed, so nothing is reported")
            return
        try:
            while not self._is_reported(run.lease, run):
                if self._heart.is_lost(run.held) or self._is_grace_over():
                    self._abandon(run, "its report was not accepted in time")
                    return
                self._pause(SHORTEST_IDLE_MILLIS)
        except JobQueueError as refusal:
            # The job is no longer ours, whatever we think: asking again could only do harm.
            self._tell("refused", run.lease, str(refusal))
        self._heart.drop(run.held)

    def _is_reported(self, lease: Lease, run: Run) -> bool:
        """Report how a run ended; return False if that has to be tried again."""
        try:
            if run.failure is None:
                self._queue.complete(lease.job_id, lease.token, run.result)
            else:
                self._queue.fail(lease.job_id, lease.token, run.failure, permanent=run.is_permanent)
        except (StoreError, PermissionError) as error:
            # Perhaps it arrived: the same report again is accepted by the API, and refused by a store.
            self._heart.unanswered(lease, error)
            return False
        except (TypeError, ValueError) as error:
            if run.failure is not None:
                raise
            run.failure = error_text(error)  # a result that cannot be stored is the handler's failure
            return False
        self._heart.denied = None
        self._tell("done" if run.failure is None else "failed", lease, run.failure or "")
        return True

    def _give_back(self, run: Run) -> None:
        self._heart.drop(run.held)
        try:
            self._queue.release(run.lease.job_id, run.lease.token)
            self._tell("released", run.lease, "")
        except (JobQueueError, PermissionError) as refusal:
            self._tell("refused", run.lease, str(refusal))  # then its lease runs out, as after a crash

    def _abandon(self, run: Run, why: str) -> None:
        if self._heart.drop(run.held):  # else it was abandoned before
            self._tell("abandoned", run.lease, why)

    # -- the end -----------------------------------------------------------------------------------------

    def _finish(self, threads: HandlerThreads) -> None:
        """Give back what has not begun, and wait for the rest until the grace is over."""
        for run in threads.take_back():
            self._give_back(run)
        if threads.wait_for_end(0):
            return
        self.stop()  # should an error have ended the worker
        while not self._is_grace_over():
            if threads.wait_for_end(LOOK_MILLIS):
                return
        for run in threads.running():
            run.context.stop()
        # The handlers can still end now that they were told to, but not take forever.
        threads.wait_for_end(min(1000, self._grace_millis))
        for run in threads.running():
            self._abandon(run, "it did not end in time")

    def _is_grace_over(self) -> bool:
        """Return whether the worker was told to stop, and the time for what it had begun is over."""
        return self._grace_ends is not None and self._time.now() >= self._grace_ends
