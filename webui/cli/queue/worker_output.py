"""Stops a closed standard stream from failing a worker's jobs.

In `jobkit worker | head`, the reader goes away, and each later `print` in a handler would raise. A worker can
also be started with a stream closed, or a handler can close one. In all these cases the output is dropped, and
the jobs go on. `worker.py` calls `suppress_stream_write_errors` once, and the log calls
`replace_broken_streams` for each job.
"""

import io
import os
import select
import sys
from contextlib import suppress
from typing import Any, TextIO

_STDIN, _STDOUT, _STDERR = 0, 1, 2  # file descriptors


def suppress_stream_write_errors() -> None:
    """Patch the standard streams, so that writing to them never raises.

    Call this before the store is opened.
    """
    # The system reuses a closed descriptor. If the store's socket got it, a handler's output would go there.
    for descriptor in (_STDIN, _STDOUT, _STDERR):
        if not _is_open(descriptor):
            _point_to_null_device(descriptor)

    # Python sets a stream to None if its descriptor was closed when the process started.
    sys.stdin = sys.stdin or open(_STDIN, encoding="utf-8", closefd=False)  # noqa: SIM115 - it stays open
    sys.stdout = sys.stdout or _open_error_ignoring_stream(_STDOUT, "<stdout>")
    sys.stderr = sys.stderr or _open_error_ignoring_stream(_STDERR, "<stderr>")

    # Any other stream than Python's original is one of those new ones, or a test's.
    if sys.stdout is sys.__stdout__:
        _protect_stream(sys.stdout)
    if sys.stderr is sys.__stderr__:
        _protect_stream(sys.stderr)


def _is_open(descriptor: int) -> bool:
    try:
        os.fstat(descriptor)
    except OSError:
        return False
    return True


def _open_error_ignoring_stream(descriptor: int, name: str) -> TextIO:
    """Open a text stream that ignores write errors, to replace a standard stream that was closed at startup."""
    file = io.FileIO(descriptor, "w", closefd=False)
    file.name = name
    stream = io.TextIOWrapper(file, "utf-8", "backslashreplace")
    _protect_stream(stream)
    return stream


def _protect_stream(stream: Any) -> None:
    """Patch a stream, so that it ignores write errors and stays open when a handler closes it.

    A text stream has three layers: the stream writes to its buffer, and that to the file. This replaces methods
    of each. A wrapper wouldn't do, because programs compare the stream with `sys.__stdout__`.
    """
    buffer = stream.buffer
    file = getattr(buffer, "raw", buffer)  # with `python -u`, there's no buffer in between
    write = file.write

    def write_or_drop(data: bytes) -> int:
        with suppress(OSError):  # its reader is gone, or its disk is full
            if written := write(data):
                return int(written)
        return memoryview(data).nbytes  # as if all was written, or the buffer would try again

    def flush_instead_of_close() -> None:
        with suppress(ValueError):  # somebody has detached its buffer
            stream.flush()

    file.write = write_or_drop
    stream.close = flush_instead_of_close
    buffer.close = (
        flush_instead_of_close  # a handler's own `TextIOWrapper` around it calls this when it's collected
    )


def replace_broken_streams() -> None:
    """Redirect standard output or error to the null device if its reader has gone.

    Otherwise SIGPIPE would kill a handler's child process.
    """
    if sys.platform != "win32":
        watched = select.poll()
        for descriptor in (_STDOUT, _STDERR):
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
