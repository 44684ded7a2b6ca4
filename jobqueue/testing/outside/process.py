"""Gives each simulated worker, which is a thread, its own signal handlers and logging locks.

A real worker is a process. A thread can't have its own process id, so a run that depends on one isn't judged.

In a job, `signal.signal` only stores the handler for that attempt, and a signal that the job sends to its own
process calls the stored handler. runner.py installs these hooks, and player.py asks `line_that_read_pid`.
"""

import inspect
import logging
import os
import re
import signal
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.hooks_off import hooks_off
from jobqueue.testing.outside.world import World
from jobqueue.testing.workers.attempt import in_job, running_attempt
from jobqueue.testing.workers.call_sites import users_line

_LONGEST_LOCK_FILE = 1000  # bytes


def install(hooks: Hooks) -> None:
    """Hook the signals and the logging handlers."""
    native = sys.modules["_signal"]  # `from signal import signal` ends up here too
    for holder, name, ours in (
        (native, "signal", _set_handler),
        (native, "getsignal", _get_handler),
        (signal, "raise_signal", _raise_signal),
        (os, "kill", _kill),
        # In a job these do nothing, and answer that no timer or descriptor was set before.
        (signal, "alarm", lambda *_: 0),
        (signal, "setitimer", lambda *_: (0.0, 0.0)),
        (signal, "set_wakeup_fd", lambda *_, **__: -1),
        (signal, "siginterrupt", lambda *_: None),
    ):
        if hasattr(holder, name):  # Windows lacks some
            hooks.wrap(holder, name, partial(_ours_in_a_job, ours), any_thread=True)
    hooks.wrap(logging.Handler, "handle", partial(_handle_log_record, hooks), any_thread=True)


def _ours_in_a_job(
    ours: Callable[..., Any], world: World, real: Callable[..., Any], *args: Any, **kwargs: Any
) -> Any:
    """Call `ours` in a job, and the real function anywhere else."""
    return ours(world, real, *args, **kwargs) if in_job() else real(*args, **kwargs)


# -- signals -------------------------------------------------------------------------------------------------


def _signal_handlers(world: World) -> dict[int, Any]:
    """Return the running attempt's signal handlers, by the signals' numbers."""
    return world.per_run(("signals", running_attempt.get()), dict[int, Any])


def _set_handler(world: World, _real: object, number: int, handler: object) -> object:
    """Stand in for `signal.signal`: store the handler for this attempt, and return the old one."""
    where = users_line(inspect.currentframe())
    world.findings.note(
        f"The job sets a signal handler at {where}. The test sends no signal, and no alarm goes off."
    )
    if (attempt := running_attempt.get()) is not None and number == getattr(signal, "SIGALRM", None):
        # `from signal import alarm` gets past the hook, and a real alarm would end the test's process.
        attempt.cleanup.callback(_reset_timer, signal.getitimer(signal.ITIMER_REAL))
    old = _get_handler(world, None, number)
    _signal_handlers(world)[number] = handler
    return old


def _reset_timer(timer: tuple[float, float]) -> None:
    with hooks_off():
        signal.setitimer(signal.ITIMER_REAL, *timer)


def _get_handler(world: World, _real: object, number: int) -> object:
    return _signal_handlers(world).get(number, int(signal.SIG_DFL))


def _raise_signal(world: World, real: Callable[[int], object], number: int) -> None:
    """Stand in for `raise_signal`: call the attempt's handler. A signal that it hasn't set is really sent."""
    if number not in _signal_handlers(world):
        real(number)
    elif callable(handler := _signal_handlers(world)[number]):
        handler(number, inspect.currentframe())


def _kill(world: World, real: Callable[[int, int], object], pid: int, number: int) -> None:
    """Stand in for `os.kill`. Only a signal to this process is simulated."""
    if pid != os.getpid():
        real(pid, number)
    elif number:
        _raise_signal(world, partial(real, pid), number)
    else:  # signal 0 asks whether a process lives
        world.reads_pid_at = users_line(inspect.currentframe())


# -- the process id ------------------------------------------------------------------------------------------


def line_that_read_pid(world: World) -> str:
    """Return the line at which a job read its process id back, from a file or in a reply; "" if none did."""
    if world.reads_pid_at or not world.findings.asks_for_pid:
        return world.reads_pid_at
    reads = (step for step in world.story.steps if has_pid(step.outcome))
    return next((step.where or step.name for step in reads), "")


def has_pid(text: str) -> bool:
    """Return whether a text has this process's id as a word, and not as a count of rows."""
    return re.search(rf"(?<!\d){os.getpid()}(?!\d| row)", text) is not None


def notice_read(world: World, file: object) -> None:
    """Notice a job that has asked for its process id, and now opens a file that holds it."""
    if world.findings.asks_for_pid and in_job() and isinstance(file, str | Path):
        with hooks_off(), suppress(OSError):
            path = Path(file)
            is_small = path.is_file() and path.stat().st_size <= _LONGEST_LOCK_FILE
            if is_small and has_pid(path.read_text("latin-1")):
                world.reads_pid_at = users_line(inspect.currentframe())


# -- logging -------------------------------------------------------------------------------------------------


class _SkippedLock:
    """A logging handler's lock that workers skip. A worker that froze while it logs would stop the others."""

    def __init__(self, lock: Any) -> None:
        self._lock = lock

    def __getattr__(self, name: str) -> Any:
        return getattr(self._lock, name)

    def acquire(self, *args: Any, **kwargs: Any) -> bool:
        return in_job() or bool(self._lock.acquire(*args, **kwargs))

    def release(self, *_: object) -> None:
        if not in_job():
            self._lock.release()

    __enter__ = acquire
    __exit__ = release


def _handle_log_record(
    hooks: Hooks, _world: World, real: Callable[..., Any], handler: Any, record: object
) -> Any:
    """Stand in for a logging handler's `handle`: replace the handler's lock when a job first logs."""
    if in_job() and handler.lock and not isinstance(handler.lock, _SkippedLock):
        hooks.replace(handler, "lock", _SkippedLock(handler.lock))
    return real(handler, record)
