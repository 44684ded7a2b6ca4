"""Limits, finds and ends the processes that an answer has started, also those that left its process group.

Linux shows every process in /proc. There a process belongs to the answer if it descends from the answer's
process, or has the answer's mark in its environment. Elsewhere only the process group is known.
"""

import os
import signal
import time
from collections.abc import Iterator

MARK = "JOBKIT_ANSWER"
MIN_MARK_CHARS = 16
MAX_KILL_SECONDS = 1.0  # give up then: a fork bomb can grow as fast as it is killed
SET_CHILD_SUBREAPER = 36  # from <linux/prctl.h>


def limit_resources(memory_bytes: int, cpu_seconds: int) -> None:
    """Limit this process's memory and CPU time, and turn off core dumps, where the system supports that."""
    try:
        import resource  # noqa: PLC0415  absent on Windows
    except ImportError:
        return
    wanted = {"RLIMIT_AS": memory_bytes, "RLIMIT_CPU": cpu_seconds, "RLIMIT_CORE": 0}
    for name, limit in wanted.items():
        try:
            resource.setrlimit(getattr(resource, name), (limit, limit))
        except (ValueError, OSError):  # macOS refuses some of them
            continue


def adopt_orphans() -> None:
    """Make this process the parent of its orphaned descendants, so that they can still be found."""
    try:
        import ctypes  # noqa: PLC0415  slow to load, and only Linux needs it

        ctypes.CDLL(None).prctl(SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    except (ImportError, OSError, AttributeError, TypeError):
        return


def end_process_tree(mark: str, root: int | None) -> None:
    """Kill all processes that the learner's code started.

    `root`, the calling process and the caller's parent aren't killed.

    Args:
        mark: The unique value of the environment variable `MARK` in the answer's processes.
        root: The pid of the answer's own process, whose descendants are killed. None once it has been reaped;
            then only the mark identifies them. Never the id of a process group.

    Raises:
        ValueError: The mark is too short to be unique, or `root` can't be an answer's process. Every process
            descends from pid 1, so a wrong root could kill everything on the machine.
    """
    if len(mark) < MIN_MARK_CHARS:
        raise ValueError(f"the mark {mark!r} is too short to tell an answer's processes from others")
    is_grader = root == os.getpid() and os.environ.get(MARK) != mark
    if root is not None and (root <= 1 or is_grader):
        raise ValueError(f"process {root} is not that of an answer")
    spared = {root, os.getpid(), os.getppid()}
    until = time.monotonic() + MAX_KILL_SECONDS
    # Look again after each round: a process can fork just before it's killed.
    while found := set(_list_answer_pids(f"{MARK}={mark}".encode(), root)) - spared:
        for pid in found:
            _kill(pid)
        if time.monotonic() > until:
            return


def _list_answer_pids(mark: bytes, root: int | None) -> Iterator[int]:
    parents = dict(_list_live_processes())
    for pid in parents:
        if (root is not None and _is_descendant(pid, root, parents)) or mark in _read_environment(pid):
            yield pid


def _is_descendant(pid: int, root: int, parents: dict[int, int]) -> bool:
    seen: set[int] = set()
    while pid in parents and pid not in seen:  # a pid reused while /proc was read can form a cycle
        seen.add(pid)
        pid = parents[pid]
        if pid == root:
            return True
    return False


def _list_live_processes() -> Iterator[tuple[int, int]]:
    """Yield the pid and the parent's pid of each live process in /proc."""
    try:
        numbers = [int(name) for name in os.listdir("/proc") if name.isdigit()]  # noqa: PTH208  pathlib loads slowly
    except OSError:
        return
    for pid in numbers:
        # The name may hold spaces and brackets; after the last bracket come the state and the parent.
        try:
            state, parent, *_ = _read_proc_file(f"/proc/{pid}/stat").rpartition(b")")[2].split()
        except ValueError:  # it has ended meanwhile
            continue
        if state not in {b"Z", b"X"}:  # a zombie, or dead
            yield pid, int(parent)


def _read_environment(pid: int) -> list[bytes]:
    return _read_proc_file(f"/proc/{pid}/environ").split(b"\0")


def _read_proc_file(path: str) -> bytes:
    try:
        with open(path, "rb") as file:  # noqa: PTH123  pathlib loads slowly
            return file.read()
    except OSError:  # ended meanwhile, or somebody else's
        return b""


def _kill(pid: int) -> None:
    try:
        os.kill(pid, signal.SIGKILL)
    except OSError:
        return
