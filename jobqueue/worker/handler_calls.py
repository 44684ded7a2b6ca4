"""Calls a plain or `async` handler, and records the outcome as an `Ending`.

Start at `run_handler`, which a worker's thread calls for each job. `finished` awaits what an `async` handler
returned, and `failure_from` turns an error into text and a traceback.

The objects that a handler returns or raises are the user's code, which can raise or hang even in `__str__`. So
they never leave the handler's thread. That's also why the code asks `issubclass(type(x), ...)`: `isinstance`
can read the object's own `__class__`.
"""

import inspect
import os
import sys
import traceback
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from contextlib import suppress
from types import AsyncGeneratorType, CoroutineType, FrameType, GeneratorType
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from jobqueue.arguments import check_integer, error_text, result_text
from jobqueue.handlers import NEVER_RUNS, Context, Handler, PermanentError, RetryAfter
from jobqueue.worker.django_connections import with_own_connections

if TYPE_CHECKING:
    from asyncio import Task

MAX_TRACEBACK_CHARS = 16_000
"""The maximum length of a stored traceback. A longer traceback loses its beginning."""


class Ending(NamedTuple):
    """The outcome of a handler call, as plain values that are safe to pass between threads.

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
    worker_pid = os.getpid()
    try:
        returned = finished(function(context), on_task, with_own_connections)
        _exit_if_forked(worker_pid, SystemExit(0))
    except BaseException as error:  # SystemExit too: a handler ends its attempt, never the worker
        _exit_if_forked(worker_pid, error)
        ending = failure_from(error)
        _drop_tracebacks(error)
        return ending
    try:
        if returned is None:
            return Ending()
        if returned is False:
            return Ending(result="false", returned_false=True)
        return Ending(result=result_text(returned))
    except BaseException as error:  # the work is done, so an unstorable result doesn't fail the job
        return without_result(error)


def without_result(error: BaseException) -> Ending:
    """Return the `Ending` of a success whose result can't be stored. A note takes the result's place."""
    reason = error_text(error)
    return Ending(result=f"[result not kept: {reason}]", warning=reason)


def _exit_if_forked(worker_pid: int, error: BaseException) -> None:
    """In a child that a handler has forked, end the process as Python does after this uncaught error.

    The child would otherwise report the job with its parent's token, and then wait for more jobs forever. It
    skips the `atexit` functions, which are its parent's.
    """
    if os.getpid() == worker_pid:
        return
    exit_code = 1
    try:
        if isinstance(error, SystemExit) and isinstance(error.code, int | None):
            exit_code = (error.code or 0) % 256
        else:
            sys.excepthook(type(error), error, error.__traceback__)
        traceback.clear_frames(error.__traceback__)  # this flushes the files that the handler left open
        sys.stdout.flush()
        sys.stderr.flush()
    finally:
        os._exit(exit_code)


def _drop_tracebacks(error: BaseException) -> None:
    """Clear the tracebacks of an error and its related errors, to free the failed handler's variables.

    An error that is kept in a variable, or in an `asyncio` task, forms a cycle with its traceback's frames.
    Python's collector can leave that cycle, and all the handler's data, in memory for many jobs.
    """
    seen = {id(error)}
    errors = [error]
    with suppress(BaseException):  # reading an error's attributes can run the user's code
        for current in errors:  # the loop appends to this list
            for related in (current.__cause__, current.__context__, *_walk_error_group(current)):
                if related is not None and id(related) not in seen:
                    seen.add(id(related))
                    errors.append(related)
            BaseException.with_traceback(current, None)


def finished(
    returned: object,
    on_task: OnTask | None = None,
    around: Callable[[Awaitable[object]], Coroutine[Any, Any, object]] | None = None,
) -> object:
    """Return a handler's final result, by running the returned value to completion if it's awaitable.

    Args:
        returned: what the call returned.
        on_task: gets the task in which an awaitable runs.
        around: a coroutine function that awaits it, with its own set-up and clean-up.

    Raises:
        PermanentError: it returned a generator that never started, so the work isn't done.
    """
    if issubclass(type(returned), Awaitable):
        import asyncio  # noqa: PLC0415 - it's slow to import, and most workers don't need it

        job = _await_final_result(returned, on_task)
        returned = asyncio.run(job if around is None else around(job))
    name = _get_unstarted_generator_name(returned)
    if name is not None and name != "<genexpr>":  # a generator expression is a value, built after the work
        raise PermanentError(f"the handler returned the generator {name}(), {NEVER_RUNS}")
    return returned


def _get_unstarted_generator_name(value: object) -> str | None:
    """Return a generator's name if its body hasn't started, or None for any other value."""
    if type(value) is GeneratorType and inspect.getgeneratorstate(value) == inspect.GEN_CREATED:
        return value.gi_code.co_name
    if type(value) is AsyncGeneratorType and value.ag_frame is not None:
        return value.ag_code.co_name
    return None


async def _await_final_result(result: Any, on_task: OnTask | None) -> object:
    """Await a result repeatedly, until it's no longer awaitable.

    Once isn't always enough, because a decorator that forgets `await` returns another coroutine.
    """
    import asyncio  # noqa: PLC0415 - as in `finished`

    if on_task is not None and (task := asyncio.current_task()) is not None:
        on_task(task)
    awaited = None
    worker_pid = os.getpid()
    try:
        # Some clients' `await` returns self.
        while issubclass(type(result), Awaitable) and result is not awaited:
            awaited, result = result, await result
    except BaseException as error:
        _exit_if_forked(worker_pid, error)  # before a child closes the event loop, which its parent still uses
        raise
    _exit_if_forked(worker_pid, SystemExit(0))
    return result


def deciding_error(error: BaseException) -> BaseException:
    """Return the error that determines whether and when the job is retried.

    In an exception group, that's a `PermanentError`, or else the longest `RetryAfter`. Otherwise it's `error`.
    """
    with suppress(BaseException):  # reading an error's attributes can run the user's code
        members = list(_walk_error_group(error))
        for member in members:
            if issubclass(type(member), PermanentError):
                return member
        retry_errors = [
            cast("RetryAfter", member) for member in members if issubclass(type(member), RetryAfter)
        ]
        if retry_errors:
            return max(retry_errors, key=lambda retry: retry.millis)
    return error


def _walk_error_group(error: BaseException) -> Iterator[BaseException]:
    """Yield an error and, if it's an exception group, every error inside it at any depth."""
    yield error
    if issubclass(type(error), BaseExceptionGroup):
        for member in cast("BaseExceptionGroup[BaseException]", error).exceptions:
            yield from _walk_error_group(member)


def failure_from(error: BaseException) -> Ending:
    """Return the `Ending` for a handler that raised this error."""
    deciding = deciding_error(error)
    # Use `type()`, because an object can override `__class__`.
    ending = Ending(error=error_text(deciding), permanent=issubclass(type(deciding), PermanentError))
    with suppress(BaseException):  # reading `millis` and formatting the traceback run the user's code
        if issubclass(type(deciding), RetryAfter):
            millis = check_integer("millis", cast("RetryAfter", deciding).millis, low=0)
            ending = ending._replace(retry_after_millis=millis)
            if deciding is error:  # a lone `RetryAfter` is intentional, so it needs no traceback
                return ending
        return ending._replace(traceback=traceback_of(error))
    return ending


def traceback_of(error: BaseException) -> str:
    """Format a caught error's traceback, without the worker's and the event loop's own frames."""
    # Start after the frame that caught it, or for an `async` handler after the last frame of
    # `_await_final_result`.
    first = None if error.__traceback__ is None else error.__traceback__.tb_next
    frame = first
    while frame is not None:
        if frame.tb_frame.f_code is _await_final_result.__code__:
            first = frame.tb_next
        frame = frame.tb_next
    while first is not None and first.tb_frame.f_globals.get("__package__") == "importlib":
        first = first.tb_next  # a module that fails to load: its own line matters, not Python's loader
    return _trim_traceback("".join(traceback.format_exception(type(error), error, first)))


def _trim_traceback(text: str) -> str:
    """Trim a traceback to its last `MAX_TRACEBACK_CHARS` characters, and make it safe for every store."""
    cut = text if len(text) <= MAX_TRACEBACK_CHARS else f"[cut]\n{text[-MAX_TRACEBACK_CHARS:]}"
    return error_text(cut.rstrip())


def stack_of(innermost: FrameType | None, task: "Task[Any] | None") -> str:
    """Return a running handler's current stack, formatted like a traceback."""
    frames = [] if innermost is None else [frame for frame, _ in traceback.walk_stack(innermost)]
    frames.reverse()
    if task is not None and not any(frame.f_code is _await_final_result.__code__ for frame in frames):
        frames = (
            list(_walk_coroutine_frames(task.get_coro())) or frames
        )  # a coroutine that waits is on no stack

    # The handler's own frames begin after the last of ours.
    ours = {run_handler.__code__, _await_final_result.__code__}
    first = max((position for position, frame in enumerate(frames, 1) if frame.f_code in ours), default=0)
    stack = traceback.StackSummary.extract((frame, frame.f_lineno) for frame in frames[first:])
    return _trim_traceback("".join(["Stack (most recent call last):\n", *stack.format()]))


def _walk_coroutine_frames(coroutine: Any) -> Iterator[FrameType]:
    """Yield the frames of a suspended coroutine and of those that it awaits, outermost first."""
    while type(coroutine) is CoroutineType and (frame := coroutine.cr_frame) is not None:
        yield frame
        coroutine = coroutine.cr_await
