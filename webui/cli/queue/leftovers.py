"""Ends a stopped worker's process, with the threads and child processes that its handlers still use.

At exit, Python waits for pools, and for threads and processes that aren't daemons. Abandoned work would keep
the worker alive, and run beside the job's retry. So `worker.py` compares `list_background_work()` before and
after, and calls `schedule_forced_exit` if something is left, or `exit_now` if a handler itself still runs.
"""

import multiprocessing
import os
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from typing import NoReturn

NORMAL_EXIT_SECONDS = 2
"""How many seconds a normal exit can take. That's enough for an idle pool to close."""


def list_background_work() -> set[object]:
    """Return the threads and processes that Python would wait for at exit."""
    threads = [thread for thread in threading.enumerate() if not thread.daemon]
    return {*threads, *(child for child in multiprocessing.active_children() if not child.daemon)}


def run_with_timeout(call: Callable[[], None]) -> bool:
    """Run `call` in a daemon thread, and return whether it finished within a second.

    This is for calls that can block on a store or a pipe.
    """
    thread = threading.Thread(target=call, daemon=True)
    thread.start()
    thread.join(timeout=1)
    return not thread.is_alive()


def schedule_forced_exit(exit_code: int) -> None:
    """Start a timer that calls `exit_now` if the process hasn't ended within `NORMAL_EXIT_SECONDS`."""
    timer = threading.Timer(NORMAL_EXIT_SECONDS, exit_now, [exit_code])
    timer.daemon = True
    timer.start()


def exit_now(exit_code: int) -> NoReturn:
    """Kill all descendant processes, and exit without waiting for threads or `atexit` functions."""
    try:
        with suppress(RuntimeError):  # since 3.12, Python starts no thread while it exits
            run_with_timeout(_flush_standard_streams)
        _kill_descendants()
        for child in multiprocessing.active_children():  # for Windows
            child.kill()
    finally:
        os._exit(exit_code)


def _flush_standard_streams() -> None:
    for stream in (sys.stdout, sys.stderr):
        with suppress(Exception):  # it can be closed
            stream.flush()


def _kill_descendants() -> None:
    """Kill all of this process's descendants.

    On Windows, this does nothing.
    """
    if sys.platform != "win32":
        import psutil  # type: ignore[import-untyped]  # noqa: PLC0415  a browser's Python doesn't have it

        # A pool would replace its killed processes. So later forks wait for an event that nobody sets.
        os.register_at_fork(before=threading.Event().wait)
        # The resource tracker removes shared memory and semaphores once we're gone, and then ends by itself.
        # So it's spared. Its id is only in private attributes of `multiprocessing`, hence the defaults.
        tracker = getattr(sys.modules.get("multiprocessing.resource_tracker"), "_resource_tracker", None)
        for child in psutil.Process().children(recursive=True):
            if child.pid != getattr(tracker, "_pid", None):
                with suppress(psutil.Error):  # it may have ended meanwhile
                    child.kill()
