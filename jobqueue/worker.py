"""A real worker: poll, run, renew, report, and stop without losing anything.

One thread polls. Handlers run in threads of their own and report how they ended; one more thread renews all
leases meanwhile. The thread that calls `run` never calls the queue: it watches for timeouts and for `stop`. So
a handler or a request that hangs holds up nobody else. Nothing that a handler or a listener raises ends the
worker.

A worker never reports what it may have lost, and never repeats what the queue refused: the job belongs to
another worker by then, or soon will.

A job's way through this file: `_poll` leases it, `_hand_over` queues it as a `Run`, and a handler thread calls
`_work`, which runs it and calls `_report`. `_finish` is the shutdown. To abandon a job is to stop renewing its
lease without a report, so that it expires. `_tell` calls the user's listener.
"""

import logging
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from random import Random

from jobqueue import worker_queue
from jobqueue.arguments import check_integer, check_name, error_text
from jobqueue.clock import MonotonicClock, TimeSource
from jobqueue.errors import JobQueueError, StoreError
from jobqueue.handler_threads import Ending, HandlerThreads, Run
from jobqueue.handlers import Context as Context  # noqa: PLC0414 - programs import both from here, with types
from jobqueue.handlers import Handler, by_type
from jobqueue.handlers import PermanentError as PermanentError  # noqa: PLC0414
from jobqueue.heartbeat import LOOK_MILLIS, RENEW_PARTS, Heartbeat
from jobqueue.model import Lease
from jobqueue.poison import Care, PoisonGuard
from jobqueue.worker_queue import LeasingQueue

_logger = logging.getLogger(__name__)
_handlers_logger = logging.getLogger("jobqueue.handlers")

SHORTEST_IDLE_MILLIS = 100
LONGEST_IDLE_MILLIS = 5000
MARGIN_PARTS = 10
"""By default an unconfirmed lease counts as lost a tenth of its length before it ends."""
LONGEST_CLAIM_MILLIS = 1000
"""How long one poll over HTTP may wait for work at most."""
WATCH_MILLIS = 50
"""How often the worker looks for a stop and for handlers whose time is up."""
CLEAN_UP_MILLIS = 1000
"""How long a handler has to end, once the grace period is over and it was told to stop.

An `async` handler is then cancelled, and has the same time again.
"""
LAST_CALLS_MILLIS = 1500
"""How long a stopping worker lets a poll and its releases take; after that, those leases just expire."""

_OUTLASTED = "the worker stopped while the handler was still running"

Tell = Callable[[str, Lease | None, str], None]
"""A worker's listener. It gets an event name such as "leased", the lease (or None), and a message."""


def _logging_errors(tell: Tell) -> Tell:
    """Wrap a listener so that its exceptions are logged instead of raised."""

    def tell_safely(word: str, lease: Lease | None, words: str) -> None:
        try:
            tell(word, lease, words)
        except BaseException:
            with suppress(Exception):  # the log can be as closed as the terminal
                _logger.exception("a listener of a worker raised; the worker goes on")

    return tell_safely


class Worker:
    """Polls a queue and runs a handler for each job, until you call `stop`.

    Args:
        queue: a `JobQueue` or a `QueueClient`.
        handlers: for each type of job, a callable that takes a `Context`; or a list of those that `@handler`
            has marked. It can be `async`. If it returns, the job is completed, with text or JSON as its result.
        worker_id: its name in histories and on pages; it gives no rights.
        lease_millis: how long a lease lasts. A handler can take longer, because the worker renews the lease.
        threads: how many handlers run at once.
        types: which types to poll for; by default all that have a handler.
        batch: how many jobs to poll for at once, if that is more than the free threads; the rest wait.
        margin_millis: how long before its end an unconfirmed lease counts as lost; by default a tenth of it.
        grace_millis: how long running jobs can continue after `stop`. Then `context.cancelled` turns true, and
            a second later an `async` handler is cancelled. If a handler then raises, its job is released: the
            attempt doesn't count, and its checkpoint stays. A job that is allowed only one attempt fails.
        timeout_millis: how long a handler can run; None for no limit. Then its attempt fails, and a new thread
            takes its place, because Python can't kill one. An `async` handler is cancelled.
        idle_millis: the shortest and the longest wait between polls that find nothing.
        seed: seeds the jitter of those waits, which keeps idle workers from all polling at once.
        time: the worker's clock; by default a `MonotonicClock`.
        wait: for tests: replaces the function that waits for a number of milliseconds.
        tell: called as `tell(word, lease, detail)` for each step, such as "leased", "done" or "failed". Several
            threads call it, also the one that renews leases, so it must not block. What it raises is logged.

    A handler's traceback is kept with its job, and logged as a warning to the logger "jobqueue.handlers".
    """

    def __init__(
        self,
        queue: LeasingQueue,
        handlers: Mapping[str, Handler] | Iterable[Handler],
        *,
        worker_id: str,
        lease_millis: int,
        threads: int = 1,
        types: Iterable[str] | None = None,
        batch: int = 1,
        margin_millis: int | None = None,
        grace_millis: int = 10_000,
        timeout_millis: int | None = None,
        idle_millis: tuple[int, int] = (SHORTEST_IDLE_MILLIS, LONGEST_IDLE_MILLIS),
        seed: int | None = None,
        time: TimeSource | None = None,
        wait: Callable[[int], object] | None = None,
        tell: Tell | None = None,
    ) -> None:
        self._queue = queue
        self._handlers = by_type(handlers)
        self.worker_id = check_name("worker_id", worker_id)
        self._lease_millis = check_integer("lease_millis", lease_millis, low=1)
        self._types = sorted(self._handlers if types is None else set(types))
        missing = [name for name in self._types if name not in self._handlers]
        if missing or not self._types:
            raise ValueError(f"types: there is no handler for {', '.join(missing) or 'any type'}")
        self._thread_count = check_integer("threads", threads, low=1)
        self._batch = check_integer("batch", batch, low=1)
        self._grace_millis = check_integer("grace_millis", grace_millis, low=0)
        self._timeout_millis = timeout_millis
        if timeout_millis is not None:
            check_integer("timeout_millis", timeout_millis, low=1)
        self._idle_millis = idle_millis
        # With one job at a time, a poison job can't take others with it.
        self._guard = PoisonGuard(queue) if self._thread_count > 1 or self._batch > 1 else None
        self._takes_batches = True  # False while the latest jobs include one that the guard keeps apart
        self._complete_and_poll = (
            queue.complete_and_poll if worker_queue.saves_commits(queue) and batch == 1 else None
        )
        self._in_handlers: set[Run] = set()  # runs whose handlers haven't returned, even after a timeout
        self._outlasted: list[Run] = []  # still running when the grace period was over
        self._keeps_polling = False  # True in `run`, False in `run_once`
        self._random = Random(seed)  # noqa: S311 - it spreads polls, it guards nothing
        self._time = MonotonicClock() if time is None else time
        self._real_time = MonotonicClock()  # `time` can be a test's
        self._watched_at = self._real_time.now()
        self._grace_ends: int | None = None  # None until `stop`; `_is_stopping` reads that
        self._wait = wait
        # Not `_rest`, which returns at once after `stop`: reports are still retried then.
        self._wait_to_report_again = (
            (lambda millis: threading.Event().wait(millis / 1000)) if wait is None else wait
        )
        # A worker counts its lease from when it asked, so a long wait would use up much of a short lease.
        patience = min(LONGEST_CLAIM_MILLIS, lease_millis // MARGIN_PARTS)
        can_wait = patience > 0 and worker_queue.polls_wait(queue)
        self._long_poll_options = {"wait_millis": patience} if can_wait else {}
        self._tell = (lambda *_: None) if tell is None else _logging_errors(tell)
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

    @property
    def has_running_handlers(self) -> bool:
        """Whether a handler is still running.

        After `run` has returned, that means a handler outlasted its timeout or the grace period.
        """
        return bool(self._in_handlers)

    def release_abandoned(self) -> None:
        """Release the jobs whose handlers outlasted the grace period, so that their attempts don't count.

        Call it after `run`, and only if the process ends at once: another worker can start these jobs now.
        A job that is allowed only one attempt fails instead.
        """
        for run in [run for run in self._outlasted if run.ending is None]:
            if self._can_start_again(run.lease):
                self._give_back([run])
                continue
            try:
                self._queue.fail(run.lease.job_id, run.lease.token, _OUTLASTED, permanent=False)
                self._tell("failed", run.lease, _OUTLASTED)
            except Exception as refusal:  # then its lease runs out, as after a crash
                self._tell("refused", run.lease, str(refusal))

    def beat(self) -> int:
        """Renew the leases that are due, and return the milliseconds until the next; `run` does this itself."""
        return self._heart.beat()

    def run(self) -> None:
        """Work until told to stop.

        Raises:
            PermissionError: the queue is reached over HTTP, and the board does not accept our token. Jobs that
                are already held are finished first, and their reports tried until their leases end.
        """
        self._keeps_polling = True
        self._supervise(self._poll_until_stopped)

    def run_once(self) -> int:
        """Poll once, run the jobs to their end, and return how many there were."""
        found = 0

        def poll_once(threads: HandlerThreads) -> None:
            nonlocal found
            found = self._poll(threads, self._thread_count)
            while not (self._is_stopping or threads.wait_for_end(LOOK_MILLIS)):
                pass

        self._keeps_polling = False
        self._supervise(poll_once)
        return found

    def _supervise(self, poll: Callable[[HandlerThreads], None]) -> None:
        """Start the worker's threads, watch them until `poll` returns or `stop` is called, and end them."""
        is_over = threading.Event()
        errors: list[BaseException] = []
        threads = HandlerThreads(self._thread_count, self._work)

        def polling() -> None:
            try:
                poll(threads)
            except BaseException as error:  # the caller's thread raises it
                errors.append(error)

        self._watched_at = self._real_time.now()
        _started("heartbeat", lambda: self._heart.run(is_over.is_set))
        poller = _started("poller", polling)
        try:
            while poller.is_alive() and not self._is_stopping:
                poller.join(WATCH_MILLIS / 1000)
                self._watch(threads)
        finally:
            self._finish(threads, poller)
            threads.close()
            is_over.set()
        if errors:
            raise errors[0]

    def _standstill_millis(self) -> int:
        """Return for how many milliseconds the whole process has stalled: how late the watching thread is."""
        return self._real_time.now() - self._watched_at - WATCH_MILLIS

    def _watch(self, threads: HandlerThreads) -> None:
        """Note if the process has stood still, and fail the attempts whose handlers have run for too long."""
        standstill = self._standstill_millis()
        for run in threads.running():
            run.standstill_millis = max(run.standstill_millis, standstill)
        self._watched_at = self._real_time.now()
        if (limit := self._timeout_millis) is not None:
            for run in threads.running():
                is_late = run.started_at is not None and self._time.now() >= run.started_at + limit
                if is_late and run.ending is None and run.time_out(limit):
                    threads.take_over(run)

    # -- polling -----------------------------------------------------------------------------------------

    def _poll_until_stopped(self, threads: HandlerThreads) -> None:
        """Poll whenever a thread is free, and back off while polls find nothing."""
        idle = 0  # empty or failed polls in a row
        with self._resting() as rest:
            while not self._is_stopping:
                if self._heart.denied is not None:
                    # Our token was refused. Let the held jobs end first: an accepted report clears `denied`.
                    if threads.wait_for_end(LOOK_MILLIS) and self._heart.denied is not None:
                        raise self._heart.denied
                elif (free := threads.wait_for_free(LOOK_MILLIS)) and not self._is_stopping:
                    idle = idle + 1 if self._needs_rest(threads, free) else 0
                    if idle and self._heart.denied is None:
                        # A store that is down can't wake anybody, and asking it when to wake only fails again.
                        is_down = self._heart.is_unanswered and self._wait is None
                        wait = self._rest if is_down else rest
                        wait(self.rest_millis(idle))

    def _needs_rest(self, threads: HandlerThreads, free: int) -> bool:
        """Poll for jobs; return True if the worker should now sleep.

        That is after an error, or after an empty poll in which the server didn't already wait.
        """
        asked_at = self._time.now()
        try:
            if self._poll(threads, free, **self._long_poll_options):
                return False
            if not self._long_poll_options:
                return True
            return self._time.now() - asked_at < self._long_poll_options["wait_millis"] // 2
        except StoreError as error:
            self._heart.unanswered(None, error)
        except PermissionError as error:
            self._heart.denied = error
        return True

    def _poll(self, threads: HandlerThreads, free: int, **waits: int) -> int:
        """Poll for `free` jobs, or a whole batch, and pass them to the threads; return how many were kept."""
        asked_at = self._time.now()
        limit = max(free, self._batch) if self._takes_batches else free
        leases = self._queue.poll_many(self.worker_id, self._lease_millis, limit, types=self._types, **waits)
        if self._heart.is_unanswered:
            self._heart.is_unanswered = False
            self._tell("answered", None, "")
        return self._hand_over(threads, leases, asked_at, free)

    def _hand_over(
        self, threads: HandlerThreads, leases: list[Lease], asked_at: int, free: int, *, wakes: bool = True
    ) -> int:
        """Pass newly leased jobs to the handler threads, and return how many were kept.

        The others are released: when the worker is stopping, or to isolate a possible poison job.
        """
        held_leases = [self._heart.add(lease, asked_at) for lease in leases]
        cares = [Care() if self._guard is None else self._guard.care_for(lease) for lease in leases]
        runs = [
            Run(held, self._heart, self._handlers[held.lease.type], is_alone=care.is_alone)
            for held, care in zip(held_leases, cares, strict=True)
        ]
        for run in runs:
            self._tell("leased", run.lease, "")
        if runs:
            self._takes_batches = not any(care.no_batch for care in cares)
        kept = self._to_keep(runs, free)
        # Release the others before any handler starts: it could crash the process at once.
        self._give_back(runs[len(kept) :])
        refused = threads.add(kept, wakes=wakes)
        self._give_back(refused)
        return len(kept) - len(refused)

    def _to_keep(self, runs: list[Run], free: int) -> list[Run]:
        """Return as many of these jobs as the worker can hold, and none behind one that must run alone."""
        if self._is_stopping:
            return []
        kept = []
        for run in runs if self._takes_batches else runs[:free]:
            kept.append(run)
            if run.is_alone:
                break
        return kept

    def rest_millis(self, idle: int) -> int:
        """Return how long to wait after `idle` empty polls in a row: doubling, capped, with jitter."""
        shortest, longest = self._idle_millis
        most = min(longest, shortest * 2 ** min(idle - 1, 30))  # 30 only keeps the power small
        return self._random.randint(most // 2, most)

    @contextmanager
    def _resting(self) -> Iterator[Callable[[int], object]]:
        """Yield the function that an idle worker waits with; new work wakes it, if the queue can notify."""
        if self._wait is None and worker_queue.notifies(self._queue):
            with self._queue.listening(lambda: self._is_stopping) as wait:
                yield wait
        else:
            yield self._rest if self._wait is None else self._wait

    def _rest(self, millis: int) -> None:
        """Sleep for `millis`, or until the worker is stopped."""
        rest = threading.Event()
        while millis > 0 and not self._is_stopping:
            rest.wait(min(millis, LOOK_MILLIS) / 1000)
            millis -= LOOK_MILLIS

    # -- one job, in a thread of its own -------------------------------------------------------------------

    def _work(self, run: Run, threads: HandlerThreads) -> bool:
        """Run one job to its end and report it; return False if it timed out, and another thread has it."""
        if run.ending is None:
            if self._is_stopping:
                self._give_back([run])
            elif self._heart.is_lost(run.held):
                self._abandon(run, "its lease is over before it was begun")
            elif not self._run_handler(run):
                return False
        if (ending := run.ending) is not None:
            lease = run.lease
            if ending.is_released and not self._can_start_again(lease):
                ending = ending._replace(is_released=False)
            if ending.traceback is not None and not ending.is_released:  # before the report, which can fail
                _warn(f"{lease.job_id} ({lease.type}), attempt {lease.attempt}:\n{ending.traceback}")
            try:
                self._report(run, ending, threads)
            except BaseException as error:  # whatever the queue raises: the lease runs out, as after a crash
                self._abandon(run, f"its report failed: {error_text(error)}")
        return True

    def _can_start_again(self, lease: Lease) -> bool:
        """Return whether a job that has begun can be released: not if it's allowed only one attempt."""
        if lease.attempt > 1:
            return True
        queue = self._queue
        try:
            if worker_queue.has_yet_to_learn_max_attempts(queue):
                if not worker_queue.keeps_history(queue):
                    return False
                queue.history(lease.job_id)  # only for its side effect: an HTTP client learns `max_attempts`
            return worker_queue.max_attempts_of(queue) != 1
        except Exception:  # if in doubt, lose an attempt rather than start a one-attempt job twice
            return False

    def _run_handler(self, run: Run) -> bool:
        """Run a job's handler in this thread; return False if it timed out first."""
        self._in_handlers.add(run)
        try:
            return run.go(self._time.now())
        finally:
            self._in_handlers.remove(run)

    def _report(self, run: Run, ending: Ending, threads: HandlerThreads) -> None:
        """Report how a run ended, and retry while the store doesn't answer and the lease is still ours."""
        if self._heart.is_lost(run.held):
            self._abandon(run, "its lease is no longer confirmed, so nothing is reported")
            self._explain_loss(run)
            return
        while True:
            asked_at = self._time.now()
            try:
                following = self._send(run.lease, ending, threads)
                break
            except (StoreError, PermissionError) as error:
                # Perhaps it arrived: the same report again is accepted by the API, and refused by a store.
                self._heart.unanswered(run.lease, error)
            except JobQueueError as refusal:
                # The job is no longer ours, whatever we think: asking again could only do harm.
                self._tell("refused", run.lease, str(refusal))
                self._heart.drop(run.held)
                return
            except (TypeError, ValueError) as error:
                ending = _simplified_report(ending, error)
                continue
            if self._heart.is_lost(run.held) or self._is_grace_over():
                self._abandon(run, "its report was not accepted in time")
                return
            self._wait_to_report_again(SHORTEST_IDLE_MILLIS)
        self._heart.drop(run.held)
        self._heart.denied = None
        self._tell_ending(run.lease, ending)
        self._hand_over(threads, following, asked_at, 1, wakes=False)

    def _explain_loss(self, run: Run) -> None:
        """Warn of the cause of a lost lease, if it's known."""
        # Also the present one: after a standstill, this thread can run before the watching one.
        standstill = max(self._standstill_millis(), run.standstill_millis)
        if standstill > self._lease_millis // RENEW_PARTS:
            _warn(
                f"{run.lease.job_id} lost its lease: the process stood still for {standstill / 1000:.1f} s, "
                "so nothing could renew it. Either a handler held Python's GIL in one long call, such as a "
                "regular expression or a C extension's, or the process was suspended. Make the lease (--lease) "
                "at least twice as long as that, or make the call in a child process."
            )
        elif self._heart.was_held_up(run.held) and (cause := worker_queue.why_writes_wait(self._queue)):
            _warn(f"{run.lease.job_id} lost its lease while its renewal waited for the store. {cause}")

    def _send(self, lease: Lease, ending: Ending, threads: HandlerThreads) -> list[Lease]:
        """Complete, fail or release a job; return the next job's lease if the same commit polled for it."""
        if ending.is_released:
            self._queue.release(lease.job_id, lease.token)
        elif ending.error is not None:
            # Pass these only if they're set: a learner's queue may not take them.
            more = {"retry_after_millis": ending.retry_after_millis, "traceback": ending.traceback}
            given = {name: value for name, value in more.items() if value is not None}
            self._queue.fail(lease.job_id, lease.token, ending.error, permanent=ending.permanent, **given)
        elif self._complete_and_poll and self._keeps_polling and not self._is_stopping and threads.can_go_on():
            return list(self._complete_and_poll(lease, ending.result, self._lease_millis, self._types))
        else:
            self._queue.complete(lease.job_id, lease.token, ending.result)
        return []

    def _tell_ending(self, lease: Lease, ending: Ending) -> None:
        if ending.is_released:
            self._tell("released", lease, "the worker's stop ended this attempt, so it doesn't count")
            return
        if ending.returned_false:
            _warn(f"{lease.job_id} is completed, although its handler returned False. To fail, raise an error.")
        if ending.warning is not None:
            _warn(f"{lease.job_id} is completed without its result: {ending.warning}")
            self._tell("result not kept", lease, ending.warning)
        self._tell("done" if ending.error is None else "failed", lease, ending.error or "")

    def _give_back(self, runs: list[Run]) -> None:
        """Stop renewing these jobs' leases, then release the jobs."""
        for run in runs:
            self._heart.drop(run.held)
        for run in runs:
            try:
                self._queue.release(run.lease.job_id, run.lease.token)
                self._tell("released", run.lease, "")
            except Exception as refusal:  # then its lease runs out, as after a crash
                self._tell("refused", run.lease, str(refusal))

    def _abandon(self, run: Run, why: str) -> None:
        """Stop renewing a job's lease without reporting, so that it expires."""
        if self._heart.drop(run.held):  # else it was abandoned before
            self._tell("abandoned", run.lease, why)

    # -- the end -----------------------------------------------------------------------------------------

    def _finish(self, threads: HandlerThreads, poller: threading.Thread) -> None:
        """Shut down: release the jobs that haven't started, and give running ones the grace period to end."""
        if not poller.is_alive() and threads.wait_for_end(0):
            return
        self.stop()  # should an error have ended the worker
        time = self._real_time
        last_calls_end = time.now() + LAST_CALLS_MILLIS
        # In a thread, because a release can hang.
        releaser = _started("releaser", lambda: self._give_back(threads.take_back()))
        while not (threads.wait_for_end(WATCH_MILLIS) or self._is_grace_over()):
            self._watch(threads)

        # For handlers that outlast the grace period: ask them to stop, cancel them, and then abandon them.
        for run in threads.running():
            run.stop()
        threads.wait_for_end(CLEAN_UP_MILLIS)
        cancelled = [run for run in threads.running() if run.cancel()]
        if cancelled:
            threads.wait_for_end(CLEAN_UP_MILLIS)
        self._outlasted = threads.running()
        if dropped := [run.lease for run in self._outlasted if self._heart.drop(run.held)]:
            # In a thread: the listener can be blocked, as by a full pipe, and the worker must end anyway.
            _started("teller", lambda: self._tell_outlasted(dropped)).join(CLEAN_UP_MILLIS / 1000)
        for thread in (releaser, poller):
            thread.join(max(0, last_calls_end - time.now()) / 1000)

    def _tell_outlasted(self, leases: list[Lease]) -> None:
        for lease in leases:
            self._tell("abandoned", lease, "it did not end in time")

    def _is_grace_over(self) -> bool:
        """Return whether `stop` was called and the grace period has ended."""
        return self._grace_ends is not None and self._time.now() >= self._grace_ends


def _warn(words: str) -> None:
    with suppress(Exception):  # the log can be as closed as the terminal
        _handlers_logger.warning("%s", words)


def _started(name: str, target: Callable[[], None]) -> threading.Thread:
    """Start a daemon thread: one that hangs in a request doesn't keep the program from ending."""
    thread = threading.Thread(target=target, name=name, daemon=True)
    thread.start()
    return thread


def _simplified_report(ending: Ending, refusal: TypeError | ValueError) -> Ending:
    """Return a refused report without its result, or without its traceback and retry delay, to resend it.

    If it has none of these, raise the refusal.

    A result can be too large for HTTP, and an older board or a learner's queue knows no tracebacks.
    """
    if ending.result is not None:
        return Ending(warning=error_text(refusal))
    if ending.traceback is None and ending.retry_after_millis is None:
        raise refusal
    return ending._replace(traceback=None, retry_after_millis=None)
