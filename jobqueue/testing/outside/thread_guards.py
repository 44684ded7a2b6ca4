"""Notices a job that hands work to another thread or process, where its calls would make no steps.

The work for a `ThreadPoolExecutor` runs in the job's own thread instead (pools.py). Any other
thread is unwatched I/O, unless a watched function starts it: then it's part of that function's step.

A wrapper gets the run's `Testbed`, Python's real method, and then the call's own arguments.
"""

import inspect
import threading
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from functools import partial
from multiprocessing.process import BaseProcess
from typing import Any

from jobqueue.testing.outside import pools, sockets
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.hooks_off import hooks_off
from jobqueue.testing.outside.probe import probe_work
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.outside.unwatched_io import notice
from jobqueue.testing.workers.attempt import calls_are_steps, in_job
from jobqueue.testing.workers.call_sites import called_through


def install(hooks: Hooks) -> None:
    """Hook threads, processes and their executors, to detect work that leaves the job's thread."""
    hooks.wrap(threading.Thread, "start", _intercept_thread_start, any_thread=True)
    hooks.wrap(ThreadPoolExecutor, "submit", _intercept_pool_submit, any_thread=True)
    hooks.wrap(ThreadPoolExecutor, "shutdown", _intercept_pool_shutdown, any_thread=True)
    # No audit event reports a process that `multiprocessing` spawns, or work for one that is running.
    hooks.wrap(BaseProcess, "start", partial(guard, "starts a process"), any_thread=True)
    hooks.wrap(ProcessPoolExecutor, "submit", partial(guard, "uses a process pool"), any_thread=True)


def guard(what: str, testbed: Testbed, real: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
    """Replace a function that a job can only use inside a watched call. `what` describes it for the error."""
    notice(testbed, what)
    return real(*args, **kwargs)


def _intercept_thread_start(testbed: Testbed, real: Callable[..., Any], thread: threading.Thread) -> Any:
    """Replace `Thread.start`, to report a thread that a job starts outside any step."""
    advice = "Do that work in the job's own thread, or watch the function or library that starts the thread."
    notice(testbed, "starts a thread", advice)
    if in_job():
        sockets.helper_threads(testbed).add(thread)
    return real(thread)


def _intercept_pool_submit(
    testbed: Testbed, real: Callable[..., Any], pool: Any, work: Any, /, *args: Any, **kwargs: Any
) -> Any:
    """Replace `ThreadPoolExecutor.submit`, to run a job's work immediately in the job's own thread."""
    if called_through(inspect.currentframe(), ("asgiref.",)):
        advice = "Those calls run in another thread, so test the synchronous code instead."
        notice(testbed, "uses sync_to_async or Django's async ORM", advice)
    elif calls_are_steps():
        probe_work(inspect.currentframe(), work, *args)
        return pools.submit(testbed, pool, partial(work, *args, **kwargs), partial(_call_initializer, pool))
    else:
        advice = "Do that work in the job's own thread, or watch the function that uses the pool."
        notice(testbed, "uses a thread pool", advice)

    if testbed.auto and in_job():
        work = partial(_run_in_helper_thread, sockets.helper_threads(testbed), work)
    with hooks_off():
        return real(pool, work, *args, **kwargs)


def _run_in_helper_thread(
    helpers: set[threading.Thread], work: Callable[..., Any], /, *args: Any, **kwargs: Any
) -> Any:
    """Call `work` in a pool's thread, after adding that thread to the job's helper threads."""
    helpers.add(threading.current_thread())
    return work(*args, **kwargs)


def _call_initializer(pool: Any) -> None:
    """Call a `ThreadPoolExecutor`'s initializer, which is in a private attribute that Python 3.14 changed."""
    if create := getattr(pool, "_create_worker_context", None):
        create().initialize()
    elif initializer := vars(pool)["_initializer"]:
        initializer(*vars(pool)["_initargs"])


def _intercept_pool_shutdown(
    testbed: Testbed,
    real: Callable[..., Any],
    pool: object,
    wait: bool = True,  # noqa: FBT001, FBT002 - the library's signature
    **options: Any,
) -> Any:
    """Replace `ThreadPoolExecutor.shutdown`, to record that `wait=True` waits for all the pool's work."""
    if wait:
        pools.join(testbed, pool)
    return real(pool, wait, **options)
