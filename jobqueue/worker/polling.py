"""Polls the queue whenever a handler thread is free, and backs off while the queue is empty.

`Worker` runs `Poller.poll_until_stopped` in a thread of its own. `hand_over` starts renewing each lease, and
queues a `Run` for the handler threads. It immediately releases the jobs that the worker shouldn't keep: all of
them after a stop or a very slow poll, and those that could crash with a possible poison job (see `poison.py`).
"""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager

from jobqueue.clock import TimeSource
from jobqueue.errors import StoreError
from jobqueue.handlers import Handler
from jobqueue.worker import leasing
from jobqueue.worker.handler_threads import HandlerThreads, Run
from jobqueue.worker.heartbeat import CHECK_INTERVAL_MILLIS, Heartbeat, Tell
from jobqueue.worker.leasing import LeasingQueue, PollSettings
from jobqueue.worker.limit_log import LimitLog
from jobqueue.worker.poison import Care, PoisonGuard
from jobqueue.worker.reports import Polled, Reporter
from jobqueue.worker.timers import StopSignal

MAX_LONG_POLL_MILLIS = 1000
"""The maximum time that one poll over HTTP waits for a job."""
_LONG_POLL_DIVISOR = 10
"""A poll also waits at most a tenth of a lease, because the worker times a lease from its request."""


class Poller:
    """Leases jobs for a worker, and passes them to its handler threads.

    Args:
        queue: the worker's queue.
        settings: what to poll for.
        handlers: the handler of each type.
        heart: renews the leases, and remembers whether the queue answers.
        reporter: releases the jobs that aren't kept.
        stop: ends the polling.
        time: the worker's clock.
        wait: for tests: replaces the wait between two polls.
        emit: calls the user's listener.
    """

    def __init__(
        self,
        queue: LeasingQueue,
        settings: PollSettings,
        handlers: Mapping[str, Handler],
        *,
        heart: Heartbeat,
        reporter: Reporter,
        stop: StopSignal,
        time: TimeSource,
        wait: Callable[[int], object] | None,
        emit: Tell,
    ) -> None:
        self._queue = queue
        self._settings = settings
        self._handlers = handlers
        self._heart = heart
        self._reporter = reporter
        self._stop = stop
        self._time = time
        self._wait = wait
        self._emit = emit
        self._limit_log = LimitLog(queue, settings.types, time)
        # With one job at a time, a poison job can't take others with it.
        self._guard = PoisonGuard(queue) if settings.threads > 1 or settings.batch > 1 else None
        self._takes_batches = True  # False while the latest poll's jobs include a possible poison job
        self._was_slow = False  # the latest poll with a job took half a lease or more
        self._long_poll_millis = 0  # how long the queue may wait for work before it answers a poll
        if leasing.polls_wait(queue):
            self._long_poll_millis = min(MAX_LONG_POLL_MILLIS, settings.lease_millis // _LONG_POLL_DIVISOR)

    def poll_until_stopped(self, threads: HandlerThreads, rest_millis: Callable[[int], int]) -> None:
        """Poll for jobs whenever a handler thread is free, until the worker is stopped.

        After `n` consecutive polls without a job, wait for `rest_millis(n)`.

        Raises:
            PermissionError: the queue doesn't accept the worker's token.
        """
        idle_polls = 0
        with self._open_idle_waiter() as wait_for_work:
            while not self._stop.is_set():
                if self._heart.denied is not None:
                    # Let the held jobs end first: an accepted report clears `denied`.
                    if threads.wait_for_end(CHECK_INTERVAL_MILLIS) and self._heart.denied is not None:
                        raise self._heart.denied
                    continue
                free = threads.wait_for_free(CHECK_INTERVAL_MILLIS)
                if not free or self._stop.is_set():
                    continue

                should_rest = self._try_to_poll(threads, free)
                idle_polls = idle_polls + 1 if should_rest else 0
                if should_rest and self._heart.denied is None:
                    # A store that is down sends no notifications, and waiting for one would only fail again.
                    is_down = self._heart.is_unanswered and self._wait is None
                    wait = self._stop.sleep if is_down else wait_for_work
                    wait(rest_millis(idle_polls))

    def _try_to_poll(self, threads: HandlerThreads, free: int) -> bool:
        """Poll for jobs, and return whether the worker should sleep before it polls again.

        It should after an error, or after an empty poll in which the server didn't already wait.
        """
        asked_at = self._time.now()
        try:
            if self.poll(threads, free, wait_millis=self._long_poll_millis):
                return False
            if not self._long_poll_millis:
                return True
            return self._time.now() - asked_at < self._long_poll_millis // 2
        except StoreError as error:
            self._heart.unanswered(None, error)
        except PermissionError as error:
            self._heart.denied = error
        return True

    def poll(self, threads: HandlerThreads, free: int, *, wait_millis: int = 0) -> int:
        """Lease jobs, pass them to the handler threads, and return how many the worker kept.

        The poll asks for one job per `free` thread, or for a whole batch if that is larger.
        """
        was_slow = self._was_slow
        kept = self.hand_over(threads, self._send_poll(free, wait_millis), free=free)
        if self._was_slow and not was_slow and not self._stop.is_set():  # its jobs were released
            kept = self.hand_over(threads, self._send_poll(free, wait_millis), free=free)
        return kept

    def _send_poll(self, free: int, wait_millis: int) -> Polled:
        """Send one poll request to the queue, and return the leases with the time of the request."""
        settings = self._settings
        asked_at = self._time.now()
        limit = max(free, settings.batch) if self._takes_batches else free
        long_poll = {"wait_millis": wait_millis} if wait_millis else {}  # other queues don't take the argument
        leases = self._queue.poll_many(
            settings.worker_id(), settings.lease_millis, limit, types=settings.types, **long_poll
        )
        if self._heart.is_unanswered:
            self._heart.is_unanswered = False
            self._emit("answered", None, "")
        return Polled(leases, asked_at)

    def hand_over(self, threads: HandlerThreads, polled: Polled, *, free: int, wakes: bool = True) -> int:
        """Pass newly leased jobs to the handler threads, and return how many the worker kept.

        The other jobs are released. `wakes` is False if the calling thread is about to take the job itself.
        """
        held_leases = [self._heart.add(lease, polled.asked_at) for lease in polled.leases]
        precautions = [
            Care() if self._guard is None else self._guard.care_for(lease) for lease in polled.leases
        ]
        runs = [
            Run(held, self._heart, self._handlers[held.lease.type], is_alone=care.is_alone)
            for held, care in zip(held_leases, precautions, strict=True)
        ]
        for run in runs:
            self._emit("leased", run.lease, "")
        if runs:
            self._takes_batches = not any(care.no_batch for care in precautions)

        # The worker counts a lease from when it asked. After a slow poll, as behind a backlog, too little is
        # left to renew it in time. But if every poll is slow, asking again wouldn't help.
        is_slow = 2 * (self._time.now() - polled.asked_at) >= self._settings.lease_millis
        kept = [] if is_slow and not self._was_slow else self._select_runs_to_keep(runs, free)
        if runs:
            self._was_slow = is_slow
        # Release the others before any handler starts: it could crash the process immediately.
        self._reporter.release(runs[len(kept) :])
        rejected = threads.add(kept, wakes=wakes)
        self._reporter.release(rejected)
        self._limit_log.update()
        return len(kept) - len(rejected)

    def _select_runs_to_keep(self, runs: list[Run], free: int) -> list[Run]:
        """Return the newly leased runs that the worker should keep instead of releasing.

        The list ends at the first job that must run alone. It's empty once the worker is stopping.
        """
        if self._stop.is_set():
            return []
        kept = []
        for run in runs if self._takes_batches else runs[:free]:
            kept.append(run)
            if run.is_alone:
                break
        return kept

    @contextmanager
    def _open_idle_waiter(self) -> Iterator[Callable[[int], object]]:
        """Yield the sleep function that an idle worker calls between polls.

        If the queue sends notifications, the function returns early when a job arrives.
        """
        if self._wait is not None:
            yield self._wait
        elif leasing.notifies(self._queue):
            with self._queue.listening(self._stop.is_set) as wait:
                yield wait
        else:
            yield self._stop.sleep
