"""Stops a closed or unread standard stream from failing or blocking a worker's jobs.

A write to a closed pipe would raise inside a handler. A write to a full one would block the thread that renews
the leases, or the one that has to end the process.
"""

import io
import os
import select
import sys
import threading
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any, TextIO

MOST_WAITING = 10_000
"""How many lines of the log wait for a reader; later ones are dropped."""

_LONGEST_DIRECT_LINE = 1000  # characters; a pipe of Linux that has room takes 4,096 bytes without blocking
_PATIENCE_SECONDS = 0.5


def protect_streams() -> None:
    """Change the standard streams so that writes to them never raise. Call it before the store is opened."""
    for descriptor in range(3):
        try:
            os.fstat(descriptor)
        except OSError:  # else the store's socket gets this number, and a handler's output would go into it
            _point_to_null_device(descriptor)
    sys.stdin = sys.stdin or open(0, encoding="utf-8", closefd=False)  # noqa: SIM115 - for the process's life
    sys.stdout = sys.stdout or _stand_in(1, "<stdout>")
    sys.stderr = sys.stderr or _stand_in(2, "<stderr>")
    for stream, original in ((sys.stdout, sys.__stdout__), (sys.stderr, sys.__stderr__)):
        if stream is original:  # else it's a test's, or a stand-in
            _protect(stream)


def _stand_in(descriptor: int, name: str) -> TextIO:
    """Return a stream in place of one that was closed when the process started."""
    file = io.FileIO(descriptor, "w", closefd=False)
    file.name = name
    stream = io.TextIOWrapper(file, "utf-8", "backslashreplace")
    _protect(stream)
    return stream


def _protect(stream: Any) -> None:
    """Make a stream drop what it can't write, and stay open for later jobs when a handler closes it.

    It changes the stream in place: programs use its name, and compare it with `sys.__stdout__`.
    """
    buffer = stream.buffer
    file = getattr(buffer, "raw", buffer)  # with `python -u`, there's no buffer in between
    write = file.write

    def write_or_drop(data: bytes) -> int:
        with suppress(OSError):  # its reader is gone, or its disk is full
            if written := write(data):
                return int(written)
        return memoryview(data).nbytes

    def only_flush() -> None:
        with suppress(ValueError):  # somebody has detached its buffer
            stream.flush()

    file.write = write_or_drop
    stream.close = only_flush
    buffer.close = only_flush  # a handler's own `TextIOWrapper` around it calls this when it's collected


def replace_broken_streams() -> None:
    """Point a stream whose reader is gone to the null device: SIGPIPE would kill a handler's child process."""
    if sys.platform != "win32":
        watched = select.poll()
        for descriptor in (1, 2):
            watched.register(descriptor, select.POLLOUT)
        for descriptor, events in watched.poll(0):
            if events & (select.POLLERR | select.POLLHUP):
                _point_to_null_device(descriptor)


def _point_to_null_device(descriptor: int) -> None:
    with suppress(OSError):
        opened = os.open(os.devnull, os.O_RDWR)
        if opened != descriptor:
            os.dup2(opened, descriptor)
            os.close(opened)
        os.set_inheritable(descriptor, True)  # noqa: FBT003 - it takes no keyword


def has_room(stream: TextIO) -> bool | None:
    """Return whether a short line can be written without blocking; None if the system can't say."""
    try:
        descriptor = stream.fileno()
    except (AttributeError, OSError, ValueError):  # in memory, or closed
        return True
    try:
        return bool(select.select([], [descriptor], [], 0)[1])
    except (OSError, ValueError):  # Windows can ask only about sockets
        return None


class Backlog:
    """Prints the log's lines in order, and never waits long for their reader.

    A line is printed at once if it fits, so a crash loses none. Other lines wait for a thread that can block.

    That thread runs exactly while `_waiting` has lines. Once a line is dropped, so are all later ones, until
    `_waiting` is empty: that leaves one gap in the log, and the count is printed in its place.

    Args:
        say_dropped: prints how many lines were dropped.
    """

    def __init__(self, say_dropped: Callable[[int], None]) -> None:
        self._say_dropped = say_dropped
        self._waiting: deque[Callable[[], None]] = deque()  # the first one is being printed
        self._dropped = 0
        self._change = threading.Condition()  # guards changes to both; notified when `_waiting` is empty

    def add(self, stream: TextIO, length: int, print_: Callable[[], None]) -> None:
        """Call `print_`, now or later, which writes `length` characters to the stream."""
        with self._change:
            # False: the reader is behind. None: the system can't say. Either way, printing could block.
            room = not self._waiting and has_room(stream)
            if not room or length > _LONGEST_DIRECT_LINE:
                self._keep(print_)
                if room is not False:  # the reader may be keeping up, so give the line a moment to get out
                    self._change.wait_for(lambda: not self._waiting, _PATIENCE_SECONDS)
                return
        print_()

    def wait(self) -> None:
        """Wait until all lines are printed."""
        with self._change:
            self._change.wait_for(lambda: not self._waiting)

    def _keep(self, print_: Callable[[], None]) -> None:
        """Hand a line to the printing thread, or drop it. The caller holds the lock."""
        if len(self._waiting) >= MOST_WAITING or self._dropped:
            self._dropped += 1
            return
        if not self._waiting:  # before the append: if the thread can't start, no line is left waiting for it
            threading.Thread(target=self._print_all, name="log", daemon=True).start()
        self._waiting.append(print_)

    def _print_all(self) -> None:
        """Print the waiting lines, in the printing thread. A write can block, so it doesn't hold the lock."""
        with self._change:  # `add` holds the lock until `_keep` has appended the first line
            pass
        while True:
            with suppress(Exception):  # a handler can have put anything in a stream's place
                self._waiting[0]()
            with self._change:
                self._waiting.popleft()
                if not self._waiting and self._dropped:
                    self._waiting.append(partial(self._say_dropped, self._dropped))
                    self._dropped = 0
                if not self._waiting:
                    self._change.notify_all()
                    return
