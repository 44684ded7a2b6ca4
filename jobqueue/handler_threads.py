"""Runs a handler in a thread and records how it ended.

A handler's objects stay in the handler's thread: their code can raise or hang, even in `__str__` or
`__repr__`. What comes out of here is plain text. That's also why the code asks `issubclass(type(x), ...)`:
`isinstance` can read the object's own `__class__`.

`Worker` makes a `Run` for each leased job, and queues it in `HandlerThreads`. A thread calls `Run.go`, which
calls `run_handler` and stores an `Ending` for the worker to report.
"""

import decimal
import inspect
import sys
import threading
import traceback
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from contextlib import suppress
from contextvars import Context as Variables
from contextvars import copy_context
from types import AsyncGeneratorType, CoroutineType, FrameType, GeneratorType
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from jobqueue.arguments import check_integer, check_text, error_text, json_text
from jobqueue.django_connections import close_old_connections, with_own_connections
from jobqueue.handlers import NEVER_RUNS, Context, Handler, PermanentError, RetryAfter
from jobqueue.heartbeat import Heartbeat, HeldLease
from jobqueue.model import Lease

if TYPE_CHECKING:
    from asyncio import Task

LONGEST_TRACEBACK = 16_000
"""The most characters of a traceback to store. A longer one loses its beginning."""


class Ending(NamedTuple):
    """How a handler ended, in plain values.

    Attributes:
        result: what to store, if it returned.
        warning: why what it returned can't be stored.
        error: what it raised; None if it returned. The next three fields are the arguments of `fail`.
        returned_false: it returned False, which looks like a failure and isn't one.
        is_released: the worker's stop caused the error, so the job goes back and the attempt doesn't count.
    """

    result: str | None = None
    warning: str | None = None
    error: str | None = None
    permanent: bool = False
    retry_after_millis: int | None = None
    traceback: str | None = None
    returned_false: bool = False
    is_released: bool = False


OnTask = Callable[["Task[Any]"], None]
"""A callback that receives the `asyncio` task in which an `async` handler is about to run."""


def run_handler(function: Handler, context: Context, on_task: OnTask | None = None) -> Ending:
    """Run a handler, plain or `async`, and return its `Ending`. It never raises."""
    try:
        returned = finished(function(context), on_task, with_own_connections)
    except BaseException as error:  # SystemExit too: a handler ends its attempt, never the worker
        ending = failure_from(error)
        _drop_tracebacks(error)
        return ending
    try:
        if returned is None:
            return Ending()
        if returned is False:
            return Ending("false", returned_false=True)
        is_text = issubclass(type(returned), str)
        return Ending(check_text("result", cast("str", returned)) if is_text else json_text("result", returned))
    except BaseException as error:  # the work is done, so whatever is wrong with the result is no failure
        return Ending(warning=error_text(error))


def _drop_tracebacks(error: BaseException) -> None:
    """Free a failed handler's variables at once.

    An error that is kept in a variable, or in an `asyncio` task, forms a cycle with its traceback's frames.
    Python's collector can leave that cycle, and all the handler's data, in memory for many jobs.
    """
    seen = {id(error)}
    waiting = [error]
    with suppress(BaseException):  # it runs the errors' own code
        for current in waiting:  # it grows meanwhile
            for related in (current.__cause__, current.__context__, *_members(current)):
                if related is not None and id(related) not in seen:
                    seen.add(id(related))
                    waiting.append(related)
            BaseException.with_traceback(current, None)


def finished(
    returned: object,
    on_task: OnTask | None = None,
    around: Callable[[Awaitable[object]], Coroutine[Any, Any, object]] | None = None,
) -> object:
    """Return a handler's final result: if it returned an awaitable, run that to its end first.

    Args:
        returned: what the call returned.
        on_task: gets the task in which an awaitable runs.
        around: a coroutine function that awaits it, with its own set-up and clean-up.

    Raises:
        PermanentError: it returned a generator that never started, so the work isn't done.
    """
    if issubclass(type(returned), Awaitable):
        import asyncio  # noqa: PLC0415 - it's slow to import, and most workers don't need it

        job = _awaited(returned, on_task)
        returned = asyncio.run(job if around is None else around(job))
    if type(returned) is GeneratorType and inspect.getgeneratorstate(returned) == inspect.GEN_CREATED:
        name = returned.gi_code.co_name
    elif type(returned) is AsyncGeneratorType and returned.ag_frame is not None:
        name = returned.ag_code.co_name
    else:
        return returned
    if name == "<genexpr>":  # a value that the handler built after its work
        return returned
    raise PermanentError(f"the handler returned the generator {name}(), {NEVER_RUNS}")


async def _awaited(result: Any, on_task: OnTask | None) -> object:
    """Await until the result isn't awaitable: a decorator that forgets `await` returns a coroutine."""
    import asyncio  # noqa: PLC0415 - as in `finished`

    if on_task is not None and (task := asyncio.current_task()) is not None:
        on_task(task)
    awaited = None
    while issubclass(type(result), Awaitable) and result is not awaited:  # some clients await to themselves
        awaited, result = result, await result
    return result


def deciding_error(error: BaseException) -> BaseException:
    """Return the error that decides about the retry.

    In a group, such as a `TaskGroup`'s, that's a `PermanentError`, or else the longest `RetryAfter`.
    """
    with suppress(BaseException):  # it runs the errors' own code
        members = list(_members(error))
        for member in members:
            if issubclass(type(member), PermanentError):
                return member
        waits = [cast("RetryAfter", member) for member in members if issubclass(type(member), RetryAfter)]
        if waits:
            return max(waits, key=lambda wait: wait.millis)
    return error


def _members(error: BaseException) -> Iterator[BaseException]:
    """Yield an error, and if it's a group, every error inside it at any depth."""
    yield error
    if issubclass(type(error), BaseExceptionGroup):
        for member in cast("BaseExceptionGroup[BaseException]", error).exceptions:
            yield from _members(member)


def failure_from(error: BaseException) -> Ending:
    """Return the `Ending` for a handler that raised this error."""
    deciding = deciding_error(error)
    # Ask the type, because an object can lie about its class.
    ending = Ending(error=error_text(deciding), permanent=issubclass(type(deciding), PermanentError))
    with suppress(BaseException):  # both run the error's own code
        if issubclass(type(deciding), RetryAfter):
            millis = check_integer("millis", cast("RetryAfter", deciding).millis, low=0)
            ending = ending._replace(retry_after_millis=millis)
            if deciding is error:  # it's no fault, so it needs no traceback; a group can have faults too
                return ending
        return ending._replace(traceback=traceback_of(error))
    return ending


def traceback_of(error: BaseException) -> str:
    """Return a caught error's traceback, without the frames that caught it and ran its event loop."""
    # Start after the frame that caught it, or for an `async` handler after the last frame of `_awaited`.
    first = None if error.__traceback__ is None else error.__traceback__.tb_next
    frame = first
    while frame is not None:
        if frame.tb_frame.f_code is _awaited.__code__:
            first = frame.tb_next
        frame = frame.tb_next
    while first is not None and first.tb_frame.f_globals.get("__package__") == "importlib":
        first = first.tb_next  # a module that fails to load: its own line matters, not Python's loader
    return _storable("".join(traceback.format_exception(type(error), error, first)))


def _storable(text: str) -> str:
    """Return the end of a traceback, as text that every store can keep."""
    cut = text if len(text) <= LONGEST_TRACEBACK else f"[cut]\n{text[-LONGEST_TRACEBACK:]}"
    return error_text(cut.rstrip())


def _stack_of(innermost: FrameType | None, task: "Task[Any] | None") -> str:
    """Return a running handler's current stack, formatted like a traceback."""
    frames = [] if innermost is None else [frame for frame, _ in traceback.walk_stack(innermost)]
    frames.reverse()
    if task is not None and not any(frame.f_code is _awaited.__code__ for frame in frames):
        frames = list(_waiting_frames(task.get_coro())) or frames  # a coroutine that waits is on no stack

    # The handler's own frames begin after the last of ours.
    ours = {run_handler.__code__, _awaited.__code__}
    first = max((place for place, frame in enumerate(frames, 1) if frame.f_code in ours), default=0)
    stack = traceback.StackSummary.extract((frame, frame.f_lineno) for frame in frames[first:])
    return _storable("".join(["Stack (most recent call last):\n", *stack.format()]))


def _waiting_frames(coroutine: Any) -> Iterator[FrameType]:
    """Yield the frames of a suspended coroutine and of those that it awaits, outermost first."""
    while type(coroutine) is CoroutineType and (frame := coroutine.cr_frame) is not None:
        yield frame
        coroutine = coroutine.cr_await


def _keep_decimal_context(variables: Variables) -> None:
    """Make a `decimal` context that a job has set apply to the later jobs of its thread too.

    Each job has its own context variables, but Python documents the `decimal` context as per thread.
    """
    if any(issubclass(type(value), decimal.Context) for value in variables.values()):
        decimal.setcontext(variables.run(decimal.getcontext))


class Run:
    """One run of a handler. It ends once: when the handler does, or when its time is up.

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
        """Run the handler to its end; return False if its time was up before that."""
        self._thread_id = threading.get_ident()
        self.started_at = now
        close_old_connections()
        # A copy, so the next job of this thread doesn't see the context variables that this one sets.
        variables = copy_context()
        ending = variables.run(run_handler, self._handler, self.context, self._note_task)
        _keep_decimal_context(variables)
        self._task = None  # it holds the handler's result or error
        close_old_connections()
        if self._is_stopped and ending.error is not None and not ending.permanent:
            ending = ending._replace(is_released=True)
        return self._end(ending)

    def _note_task(self, task: "Task[Any]") -> None:
        self._task = task
        if self._is_cancelled:  # its time was up before it had a task to cancel
            task.cancel()

    def time_out(self, millis: int) -> bool:
        """End the run as failed, and stop or cancel the handler; return False if it has ended already."""
        stack = _stack_of(sys._current_frames().get(self._thread_id), self._task)  # noqa: SLF001 - the documented way
        error = f"TimeoutError: the handler was still running after {millis} ms"
        if not self._end(Ending(error=error, traceback=stack)):
            return False
        self.context.stop()
        self.cancel()
        return True

    def stop(self) -> None:
        """Tell the handler that the worker stops. If it then raises, its job is released."""
        self._is_stopped = True
        self.context.stop()

    def cancel(self) -> bool:
        """Cancel an `async` handler at its `await`; return whether there was a task to cancel."""
        self._is_cancelled = True
        if (task := self._task) is not None:
            with suppress(RuntimeError):  # its event loop has just closed
                task.get_loop().call_soon_threadsafe(task.cancel)
        return task is not None

    def _end(self, ending: Ending) -> bool:
        """Store the ending, unless the run has ended already; return whether this call ended it."""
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
        # A run moves from `_line` to `_running`, and leaves that when `work` has returned True for it.
        self._line: deque[Run] = deque()
        self._running: list[Run] = []
        self._is_closed = False
        # Guards all of the above; waited for by threads without a job, and by a worker whose threads are busy.
        self._change = threading.Condition()
        for number in range(1, threads + 1):
            threading.Thread(target=self._run, name=f"handler {number}", daemon=True).start()

    def take_over(self, job: Run) -> None:
        """Start a thread to replace one whose handler hangs; it first reports that handler's job."""
        threading.Thread(target=self._run, args=(job,), name="handler", daemon=True).start()

    def close(self) -> None:
        """Let each thread end once it has nothing to do."""
        with self._change:
            self._is_closed = True
            self._change.notify_all()

    def add(self, jobs: list[Run], *, wakes: bool = True) -> list[Run]:
        """Queue jobs for the handler threads, in order; return the jobs that weren't accepted.

        No job is accepted after `close`, or while a job with `is_alone` is queued or running. Such a job is
        suspected of crashing workers, so it has to run by itself.

        Args:
            jobs: one `Run` for each job.
            wakes: False if the calling thread is about to take the job itself.
        """
        with self._change:
            left = deque(jobs)
            is_open = not self._is_closed and not self._has_job_that_runs_alone()
            while left and is_open:
                is_open = not left[0].is_alone
                self._line.append(left.popleft())
            if wakes:
                self._change.notify_all()
            return list(left)

    def take_back(self) -> list[Run]:
        """Take out and return the jobs that no thread has begun."""
        with self._change:
            waiting = list(self._line)
            self._line.clear()
            self._change.notify_all()
            return waiting

    def running(self) -> list[Run]:
        """Return the jobs that have begun and not ended."""
        with self._change:
            return self._running.copy()

    def can_go_on(self) -> bool:
        """Return whether a thread can poll for its next job: none is queued, and none must run alone."""
        with self._change:
            return not self._line and not self._has_job_that_runs_alone()

    def wait_for_free(self, millis: int) -> int:
        """Wait up to `millis` for a free thread; return how many jobs could start now."""
        with self._change:
            self._change.wait_for(lambda: self._free() > 0, millis / 1000)
            return max(0, self._free())

    def wait_for_end(self, millis: int) -> bool:
        """Wait up to `millis` for all queued and running jobs to end; return whether they have."""
        with self._change:
            return self._change.wait_for(lambda: not self._running and not self._line, millis / 1000)

    def _free(self) -> int:
        """Return how many more jobs could start now; it's negative if a batch is waiting."""
        return 0 if self._has_job_that_runs_alone() else self._threads - len(self._running) - len(self._line)

    def _has_job_that_runs_alone(self) -> bool:
        # Checking the last is enough: nothing is added behind such a job, and it starts only when none runs.
        return any(jobs[-1].is_alone for jobs in (self._line, self._running) if jobs)

    def _run(self, job: Run | None = None) -> None:
        """Work on runs until the pool closes or this thread is replaced; `job` comes from `take_over`."""
        job = job or self._next(None)
        while job is not None and self._work(job, self):
            job = self._next(job)

    def _next(self, ended: Run | None) -> Run | None:
        """Remove the run that has ended, and wait for the next one; None once the pool is closed."""
        with self._change:
            if ended is not None:
                self._running.remove(ended)
                # Waking the others costs a short job much of its time, so only if it matters to them.
                if not self._line or self._free() > 0:
                    self._change.notify_all()
            self._change.wait_for(lambda: self._can_begin() or self._is_closed)
            if not self._can_begin():
                return None
            self._running.append(self._line.popleft())
            return self._running[-1]

    def _can_begin(self) -> bool:
        return bool(self._line) and not (self._line[0].is_alone and self._running)
