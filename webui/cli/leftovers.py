"""Ends a stopped worker's process, with the threads and child processes that its handlers still use.

At exit, Python waits for pools, and for threads and processes that aren't daemons. Abandoned work would keep
the worker alive, and run beside the job's retry. So `worker.py` compares `list_background_work()` before and
after, and calls `schedule_forced_exit` if something is left, or `exit_now` if a handler itself still runs.
"""

import multiprocessing
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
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
        for child in multiprocessing.active_children():  # for Windows, or if the listing above has failed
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
        # A pool would replace its killed processes. So later forks wait for an event that nobody sets.
        os.register_at_fork(before=threading.Event().wait)
        with suppress(OSError, subprocess.SubprocessError):
            for pid in _list_descendant_pids():
                with suppress(OSError):  # it may have ended meanwhile
                    os.kill(pid, signal.SIGKILL)


def _list_descendant_pids() -> list[int]:
    """Return the ids of this process's descendants, parents first."""
    # The resource tracker removes shared memory and semaphores once we're gone, and then ends by itself.
    # So it's spared. Its id is only in private attributes of `multiprocessing`, hence the defaults.
    tracker = getattr(sys.modules.get("multiprocessing.resource_tracker"), "_resource_tracker", None)
    parents = _read_parent_pids()
    parents.pop(getattr(tracker, "_pid", 0), None)
    pids = [os.getpid()]
    for pid in pids:  # breadth first: the loop also visits the children that it appends
        pids.extend(child for child, parent in parents.items() if parent == pid)
    return pids[1:]


def _read_parent_pids() -> dict[int, int]:
    """Return a dict from each running process's id to its parent's id."""
    parents = {}
    for file in Path("/proc").glob("[0-9]*/stat"):  # a Linux container often has no `ps`
        with suppress(OSError, IndexError):  # it has ended
            # The file reads "PID (NAME) STATE PARENT ...", and NAME can hold spaces and brackets.
            after_name = file.read_bytes().rpartition(b")")[2].split()
            parents[int(file.parent.name)] = int(after_name[1])
    if parents:
        return parents
    table = subprocess.check_output(["/bin/ps", "-A", "-o", "pid=", "-o", "ppid="], timeout=NORMAL_EXIT_SECONDS)
    return {int(pid): int(parent) for pid, parent in map(bytes.split, table.splitlines())}
