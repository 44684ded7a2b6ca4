"""A worker's handler threads, and the `Run` that each of them works on.

The poller makes a `Run` for each leased job, and queues it in `HandlerThreads`. A free thread takes it to
the `Worker`, which calls `Run.go`. That calls the handler (see `handler_calls.py`), and stores an `Ending`.

Python can't kill a thread. So if a handler takes too long, the worker ends its run with `time_out`, and
`take_over` starts a new thread. The old one leaves the pool when its handler returns, if it ever does.
"""

import decimal
import sys
import threading
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from contextvars import Context as Variables
from contextvars import copy_context
from typing import TYPE_CHECKING, Any

from jobqueue.handlers import Context, Handler
from jobqueue.model import Lease
from jobqueue.worker.django_connections import close_old_connections
from jobqueue.worker.handler_calls import Ending, run_handler, stack_of
from jobqueue.worker.heartbeat import Heartbeat, HeldLease

if TYPE_CHECKING:
    from asyncio import Task


class Run:
    """One execution of a handler for one leased job.

    A run ends only once, either when the handler finishes or when it times out.

    Attributes:
        is_alone: no other job can run or wait in this worker meanwhile.
        started_at: when the handler began, on the worker's clock.
        ending: None until it has ended.
        standstill_millis: the longest time during this run for which the whole process was stalled.
    """

    def __init__(self, held: HeldLease, heart: Heartbeat, handler: Handler, *, is_alone: bool = False) -> None:
        self.held = held
        self.context = Context(held, heart)
        self._handler = handler
        self.is_alone = is_alone
        self.started_at: int | None = None
        self.ending: Ending | None = None
        self.standstill_millis = 0
        self._thread_id = 0
        self._task: Task[Any] | None = None
        self._is_stopped = False  # by the worker's stop, not by a timeout
        self._is_cancelled = False
        self._ended = threading.Lock()  # taken, and never released, by the thread that ends the run

    @property
    def lease(self) -> Lease:
        """The job's lease, as it was last confirmed."""
        return self.held.lease

    def go(self, now: int) -> bool:
        """Call the handler, and store its outcome in `ending`.

        Return False if the run timed out before the handler finished.
        """
        self._thread_id = threading.get_ident()
        self.started_at = now
        close_old_connections()
        # A copy, so the next job of this thread doesn't see the context variables that this one sets.
        variables = copy_context()
        ending = variables.run(run_handler, self._handler, self.context, self._remember_asyncio_task)
        _keep_decimal_context(variables)
        self._task = None  # it holds the handler's result or error
        close_old_connections()
        if self._is_stopped and ending.error is not None and not ending.permanent:
            ending = ending._replace(is_released=True)
        return self._set_outcome_if_unset(ending)

    def _remember_asyncio_task(self, task: "Task[Any]") -> None:
        self._task = task
        if self._is_cancelled:  # `cancel` was called before the task existed
            task.cancel()

    def time_out(self, millis: int) -> bool:
        """Fail the run with a timeout error, and stop or cancel its handler.

        Return False if the run has already ended.
        """
        stack = stack_of(sys._current_frames().get(self._thread_id), self._task)  # noqa: SLF001 - the documented way
        error = f"TimeoutError: the handler was still running after {millis} ms"
        if not self._set_outcome_if_unset(Ending(error=error, traceback=stack)):
            return False
        self.context.stop()
        self.cancel()
        return True

    def stop(self) -> None:
        """Tell the handler that the worker is stopping.

        If the handler then raises an exception, its job is released.
        """
        self._is_stopped = True
        self.context.stop()

    def cancel(self) -> bool:
        """Cancel an `async` handler's task, and return whether there was such a task."""
        self._is_cancelled = True
        if (task := self._task) is not None:
            with suppress(RuntimeError):  # its event loop has just closed
                task.get_loop().call_soon_threadsafe(task.cancel)
        return task is not None

    def _set_outcome_if_unset(self, ending: Ending) -> bool:
        """Store the run's outcome unless it already has one, and return whether this call stored it."""
        if is_first := self._ended.acquire(blocking=False):
            self.ending = ending
        return is_first


class HandlerThreads:
    """A pool of threads that take runs from a shared FIFO, each thread one run at a time.

    They are daemons: a handler that never returns keeps neither the worker nor the program from ending.

    Args:
        threads: the number of threads.
        work: does one job, and never raises. It returns False if `take_over` has replaced its thread.
    """

    def __init__(self, threads: int, work: Callable[[Run, "HandlerThreads"], bool]) -> None:
        self._threads = threads
        self._work = work
        # A run moves from `_waiting` to `_running`, and leaves that when `work` has returned True for it.
        self._waiting: deque[Run] = deque()
        self._running: list[Run] = []
        self._is_closed = False
        # Guards all of the above; waited for by threads without a job, and by a worker whose threads are busy.
        self._change = threading.Condition()
        for number in range(1, threads + 1):
            threading.Thread(target=self._thread_loop, name=f"handler {number}", daemon=True).start()

    def take_over(self, run: Run) -> None:
        """Start a thread to replace the one whose handler has timed out.

        The new thread first reports that handler's job.
        """
        threading.Thread(target=self._thread_loop, args=(run,), name="handler", daemon=True).start()

    def close(self) -> None:
        """Let each thread end once it has nothing to do."""
        with self._change:
            self._is_closed = True
            self._change.notify_all()

    def add(self, runs: list[Run], *, wakes: bool = True) -> list[Run]:
        """Queue runs for the handler threads in order, and return the runs that weren't accepted.

        No job is accepted after `close`, or while a job with `is_alone` is queued or running. Such a job is
        suspected of crashing workers, so it has to run by itself.

        Args:
            runs: one for each job.
            wakes: False if the calling thread is about to take the job itself.
        """
        with self._change:
            remaining = deque(runs)
            is_open = not self._is_closed and not self._has_job_that_runs_alone()
            while remaining and is_open:
                is_open = not remaining[0].is_alone
                self._waiting.append(remaining.popleft())
            if wakes:
                self._change.notify_all()
            return list(remaining)

    def take_back(self) -> list[Run]:
        """Remove and return the queued runs that no thread has started."""
        with self._change:
            waiting = list(self._waiting)
            self._waiting.clear()
            self._change.notify_all()
            return waiting

    def running(self) -> list[Run]:
        """Return the runs that the threads are working on."""
        with self._change:
            return self._running.copy()

    def can_go_on(self) -> bool:
        """Return whether a handler thread may poll for its own next job.

        It may if no run is queued, and no job that must run alone is running.
        """
        with self._change:
            return not self._waiting and not self._has_job_that_runs_alone()

    def is_batch_over(self) -> bool:
        """Return whether no queued job can start now."""
        with self._change:
            return not self._can_start_next_run()

    def wait_for_free(self, millis: int) -> int:
        """Wait up to `millis` for a free thread, and return how many jobs could start now."""
        with self._change:
            self._change.wait_for(lambda: self._count_free_threads() > 0, millis / 1000)
            return max(0, self._count_free_threads())

    def wait_for_end(self, millis: int) -> bool:
        """Wait up to `millis` for all queued and running jobs to end, and return whether they did."""
        with self._change:
            return self._change.wait_for(lambda: not self._running and not self._waiting, millis / 1000)

    def _count_free_threads(self) -> int:
        """Return how many more jobs could start now.

        The number is negative if the pool holds more jobs than it has threads.
        """
        return 0 if self._has_job_that_runs_alone() else self._threads - len(self._running) - len(self._waiting)

    def _has_job_that_runs_alone(self) -> bool:
        # Checking the last is enough: nothing is added behind such a job, and it starts only when none runs.
        return any(runs[-1].is_alone for runs in (self._waiting, self._running) if runs)

    def _thread_loop(self, taken_over: Run | None = None) -> None:
        """Work on runs until the pool closes or this thread is replaced."""
        run = taken_over or self._wait_for_next_run(ended=None)
        while run is not None and self._work(run, self):
            run = self._wait_for_next_run(ended=run)

    def _wait_for_next_run(self, ended: Run | None) -> Run | None:
        """Remove the run that has ended, then wait for the next run and return it.

        Return None once the pool is closed and no run can start.
        """
        with self._change:
            if ended is not None:
                self._running.remove(ended)
                # Waking other threads is slow compared with a short job, so do it only if they can proceed.
                if not self._waiting or self._count_free_threads() > 0:
                    self._change.notify_all()
            self._change.wait_for(lambda: self._can_start_next_run() or self._is_closed)
            if not self._can_start_next_run():
                return None
            self._running.append(self._waiting.popleft())
            return self._running[-1]

    def _can_start_next_run(self) -> bool:
        """Return whether there is a queued run that can start now.

        A job that must run alone can start only after all running jobs have ended.
        """
        return bool(self._waiting) and not (self._waiting[0].is_alone and self._running)


def _keep_decimal_context(variables: Variables) -> None:
    """If a job has set a `decimal` context, make it the thread's context, so that later jobs use it too.

    Each job has its own context variables, but Python documents the `decimal` context as per thread.
    """
    if any(issubclass(type(value), decimal.Context) for value in variables.values()):
        decimal.setcontext(variables.run(decimal.getcontext))
