"""Prints a worker's log without blocking, even if nobody reads it.

A write to a full pipe blocks until its reader catches up. That must not happen to the thread that renews the
leases, or to the one that ends the process. So `print_log_line` prints directly only if the stream has room,
and otherwise hands the line to a thread that can afford to block.
"""

import select
import sys
import threading
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from datetime import datetime
from enum import Enum, auto
from functools import partial
from typing import TextIO

from jobqueue.locks import FORKED
from jobqueue.wording import plural
from webui.cli.terminal import print_if_open

MAX_WAITING_LINES = 10_000
"""How many log lines can wait to be printed. Further lines are dropped."""

_MAX_DIRECT_LINE_CHARS = 1000  # on Linux, a writable pipe takes 4,096 bytes without blocking
_PRINT_WAIT_SECONDS = 0.5


class StreamRoom(Enum):
    """Whether a short line can be written to a stream without blocking."""

    FREE = auto()
    FULL = auto()
    UNKNOWN = auto()


def probe_stream_room(stream: TextIO) -> StreamRoom:
    """Check with `select` whether a short line can be written to the stream without blocking."""
    try:
        descriptor = stream.fileno()
    except (AttributeError, OSError, ValueError):  # in memory, or closed
        return StreamRoom.FREE
    try:
        _, writable, _ = select.select([], [descriptor], [], 0)
    except (OSError, ValueError):  # on Windows, `select` works only with sockets
        return StreamRoom.UNKNOWN
    return StreamRoom.FREE if writable else StreamRoom.FULL


class LogBacklog:
    """Prints the log's lines in order, and never blocks the caller for long.

    A line is printed immediately if the stream has room, so a crash doesn't lose it. Other lines wait for a
    printing thread, which may block.

    That thread runs exactly while `_waiting` has lines. Once a line is dropped, so are all later ones, until
    `_waiting` is empty: that leaves one gap in the log, and the count is printed in its place.

    Args:
        say_dropped: prints how many lines were dropped.
    """

    def __init__(self, say_dropped: Callable[[int], None]) -> None:
        self._say_dropped = say_dropped
        self.begin_in_child()
        FORKED.add(self)

    def begin_in_child(self) -> None:
        """Start with no lines and a free lock, at creation and in a forked child, which has no other thread."""
        self._waiting: deque[Callable[[], None]] = deque()  # the first one is being printed
        self._dropped = 0
        self._change = threading.Condition()  # guards changes to both; notified when `_waiting` is empty

    def print_or_enqueue(self, stream: TextIO, length: int, print_line: Callable[[], None]) -> None:
        """Call `print_line` immediately, or queue it for the printing thread if it could block.

        `length` is the number of characters that `print_line` writes to `stream`.
        """
        with self._change:
            room = (
                StreamRoom.FULL if self._waiting else probe_stream_room(stream)
            )  # a line never overtakes waiting ones
            could_block = room is not StreamRoom.FREE or length > _MAX_DIRECT_LINE_CHARS
            if could_block:
                self._enqueue_line(print_line)
                if (
                    room is not StreamRoom.FULL
                ):  # the reader may be keeping up, so give the line a moment to get out
                    self._change.wait_for(lambda: not self._waiting, _PRINT_WAIT_SECONDS)
                return
        print_line()

    def wait_until_printed(self) -> None:
        """Wait until all lines are printed."""
        with self._change:
            self._change.wait_for(lambda: not self._waiting)

    def _enqueue_line(self, print_line: Callable[[], None]) -> None:
        """Queue a line for the printing thread, or drop the line if the backlog has overflowed.

        The caller holds the lock.
        """
        if len(self._waiting) >= MAX_WAITING_LINES or self._dropped:
            self._dropped += 1
            return
        if not self._waiting:  # before the append: if the thread can't start, no line is left waiting for it
            threading.Thread(target=self._print_waiting_lines, name="log", daemon=True).start()
        self._waiting.append(print_line)

    def _print_waiting_lines(self) -> None:
        """Print the waiting lines until none is left.

        This runs in the printing thread. It doesn't hold the lock during a write, which can block.
        """
        with (
            self._change
        ):  # `print_or_enqueue` holds the lock until `_enqueue_line` has appended the first line
            pass
        while True:
            with suppress(Exception):  # a handler may have replaced the stream with any object
                self._waiting[0]()
            with self._change:
                self._waiting.popleft()
                if not self._waiting and self._dropped:
                    self._waiting.append(partial(self._say_dropped, self._dropped))
                    self._dropped = 0
                if not self._waiting:
                    self._change.notify_all()
                    return


def format_timestamp() -> str:
    """Return the local time for the start of a log line, such as 2026-03-02T18:00:00+01:00."""
    return datetime.now().astimezone().isoformat(timespec="seconds")


def _print_dropped_count(count: int) -> None:
    print_if_open(
        f"{format_timestamp()} the log skips {plural(count, 'line')} here, because nothing was reading it",
        sys.stderr,
    )


BACKLOG = LogBacklog(_print_dropped_count)
"""The process's one backlog, which keeps the lines of both standard streams in order."""


def print_log_line(text: str, stream: TextIO) -> None:
    """Print a line of the log, now or when the stream has room."""
    BACKLOG.print_or_enqueue(stream, len(text), partial(print_if_open, text, stream))
