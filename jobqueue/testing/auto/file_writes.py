"""Turns a job's file writes into steps, and handles its waits for `flock`, if `auto` is on.

A write is a step when Python's buffer goes to the operating system. So a crash can leave an empty or half
file, and it loses what was still in the buffer, as a real one does. Python has no audit event for a write, so
`open` is hooked, and builds a job's file on a `_SteppingFile`. outside/files.py handles the other operations.
"""

import builtins
import errno
import importlib
import inspect
import io
import os
import shutil
import sys
import traceback
import weakref
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

from jobqueue.testing.outside.files import file_step, os_error
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.hooks_off import hooks_are_on
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.workers.attempt import Attempt, in_job, running_attempt
from jobqueue.testing.workers.call_sites import OWN_IO, called_through, users_line
from jobqueue.testing.workers.fault_errors import FaultErrors

_MAX_WRITE_STEPS = 3  # per file, because a fault at a later write would show nothing new
_OPEN_PARAMETERS = ("file", "mode", "buffering", "encoding", "errors", "newline", "closefd", "opener")
_OPEN_DEFAULTS = {"mode": "r", "buffering": -1, "closefd": True}  # the others are None


def install(hooks: Hooks) -> None:
    """Hook `open` and `flock`."""
    hooks.wrap(builtins, "open", _intercept_open, any_thread=True)
    hooks.wrap(io, "open", _intercept_open, any_thread=True)
    for shortcut in ("_USE_CP_SENDFILE", "_USE_CP_COPY_FILE_RANGE", "_HAS_FCOPYFILE"):
        hooks.replace(shutil, shortcut, value=False)  # these copy a file without a `write`
    with suppress(ImportError):  # Windows has none
        hooks.wrap(importlib.import_module("fcntl"), "flock", _intercept_flock, any_thread=True)


def _intercept_open(_testbed: Testbed, real: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
    """Replace `open`, so that a job's writes to the opened file are steps.

    A file that a job opens for writing is built on a `_SteppingFile`.
    """
    arguments: dict[str, Any] = _OPEN_DEFAULTS | dict(zip(_OPEN_PARAMETERS, args, strict=False)) | kwargs
    mode = arguments["mode"]
    attempt = running_attempt.get()
    if attempt is None or _is_read_only_mode(mode) or called_through(inspect.currentframe(), OWN_IO):
        return real(*args, **kwargs)

    # The same layers as `open` builds: the raw file, a buffer, and for text an encoder.
    file = arguments["file"] if isinstance(arguments["file"], int) else os.fspath(arguments["file"])
    raw = _SteppingFile(file, mode.replace("t", ""), arguments["closefd"], arguments.get("opener"))
    if arguments["buffering"] == 0:
        return raw
    buffered = io.BufferedRandom(raw) if "+" in mode else io.BufferedWriter(raw)
    if "b" in mode:
        return _discard_buffer_on_crash(attempt, buffered)
    options: dict[str, Any] = {name: arguments.get(name) for name in ("encoding", "errors", "newline")}
    text = io.TextIOWrapper(buffered, line_buffering=arguments["buffering"] == 1, **options)
    vars(text)["mode"] = mode  # the real `open` sets this too
    return _discard_buffer_on_crash(attempt, text)


def _is_read_only_mode(mode: str) -> bool:
    return set(mode).isdisjoint("wax+")


def _discard_buffer_on_crash(attempt: Attempt, file: io.IOBase) -> io.IOBase:
    """Return the file, after arranging that its unflushed buffer is discarded if the worker crashes."""
    reference = weakref.ref(file)  # a file that the job drops must still close immediately

    def discard_buffer_if_crashed() -> None:
        if attempt.is_dead and (still_open := reference()) is not None:
            with suppress(ValueError):  # it's closed
                still_open.flush()  # `_SteppingFile` drops what a dead worker writes

    attempt.cleanup.callback(discard_buffer_if_crashed)
    return file


class _SteppingFile(io.FileIO):
    """The raw file beneath the object that `open` returns to a job.

    Its first few writes to the operating system are steps.
    """

    def __init__(self, *args: Any) -> None:
        self._writes = 0
        self._opener = running_attempt.get()
        self._testbed = Testbed.active
        super().__init__(*args)

    def write(self, data: Any, /) -> int:
        if self._is_write_after_crash():
            return len(data)  # a dead worker's buffer is lost
        self._writes += 1
        testbed = Testbed.active
        is_jobs_own = in_job() and hooks_are_on()
        if testbed is None or not is_jobs_own or self._writes > _MAX_WRITE_STEPS:
            return super().write(data)

        name = Path(os.fsdecode(self.name)).name if isinstance(self.name, str | bytes | Path) else "the file"
        call_text = f"write {len(data)} bytes to {name}"
        errors = FaultErrors(on_error=os_error(errno.EIO))
        with file_step(testbed, "write file", call_text, errors) as line:
            line.changed = True
            line.content_hash = hash(bytes(data))
            return super().write(data)

    def truncate(self, size: int | None = None, /) -> int:
        if self._is_write_after_crash():
            return size or 0  # a dead worker's `with` blocks still unwind, and ZipFile's truncates its file
        return super().truncate(size)

    def _is_write_after_crash(self) -> bool:
        """Return whether a write must be discarded because its worker has crashed.

        That includes a finalizer or a later run that writes to a file which the crashed worker opened.
        """
        if (attempt := running_attempt.get()) is not None and attempt.is_dead:
            return True
        if self._opener is None or not self._opener.is_dead:
            return False
        # A dead worker opened this file. A later attempt of the same run can still use it on purpose.
        stack = traceback.walk_stack(inspect.currentframe())
        return self._testbed is not Testbed.active or any(
            frame.f_code.co_name == "__del__" for frame, _ in stack
        )


def _intercept_flock(testbed: Testbed, real: Callable[..., Any], file: object, operation: int) -> Any:
    """Replace `fcntl.flock`, to let the other worker run while that worker holds the lock."""
    attempt = running_attempt.get()
    without_waiting = sys.modules["fcntl"].LOCK_NB
    while attempt is not None and not operation & without_waiting:
        with suppress(BlockingIOError):
            return real(file, operation | without_waiting)
        if not testbed.delivery.wait_for_other(attempt):
            where = users_line(inspect.currentframe())
            testbed.delivery.give_up(attempt, f"it waits forever for a lock, at {where}")
    return real(file, operation)
