"""Gives each simulated worker its own signal handlers, as a real worker has in its own process.

The workers are threads, and Python lets only the main thread set a handler. So in a job, `signal.signal` only
stores the handler for that attempt, and a signal that the job sends to its own process calls the stored
handler. Timers never go off. runner.py installs this for each search.

Each stand-in gets the run's `Testbed`, the real function, and then the call's own arguments.
"""

import inspect
import os
import signal
import sys
from collections.abc import Callable
from functools import partial
from typing import Any

from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.hooks_off import hooks_off
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.workers.attempt import in_job, running_attempt
from jobqueue.testing.workers.call_sites import users_line


def install(hooks: Hooks) -> None:
    """Hook the functions that set, send or schedule a signal."""
    native = sys.modules["_signal"]  # `from signal import signal` ends up here too
    for holder, name, stand_in in (
        (native, "signal", _set_handler),
        (native, "getsignal", _get_handler),
        (signal, "raise_signal", _raise_signal),
        (os, "kill", _intercept_os_kill),
        # In a job these do nothing, and answer that no timer or descriptor was set before.
        (signal, "alarm", lambda *_: 0),
        (signal, "setitimer", lambda *_: (0.0, 0.0)),
        (signal, "set_wakeup_fd", lambda *_, **__: -1),
        (signal, "siginterrupt", lambda *_: None),
    ):
        if hasattr(holder, name):  # Windows lacks some
            hooks.wrap(holder, name, partial(_call_stand_in_if_in_job, stand_in), any_thread=True)


def _call_stand_in_if_in_job(
    stand_in: Callable[..., Any], testbed: Testbed, real: Callable[..., Any], *args: Any, **kwargs: Any
) -> Any:
    """Call `stand_in` if a job is running, and the real signal function otherwise."""
    return stand_in(testbed, real, *args, **kwargs) if in_job() else real(*args, **kwargs)


def _get_signal_handlers(testbed: Testbed) -> dict[int, Any]:
    """Return the running attempt's signal handlers, by the signals' numbers."""
    return testbed.per_run(("signals", running_attempt.get()), dict[int, Any])


def _set_handler(testbed: Testbed, _real: object, number: int, handler: object) -> object:
    """Replace `signal.signal`, to store the handler for this attempt and return the previous handler."""
    where = users_line(inspect.currentframe())
    testbed.findings.note(
        f"The job sets a signal handler at {where}. The test doesn't send signals or trigger alarms, so that "
        "handler wasn't tested."
    )
    if (attempt := running_attempt.get()) is not None and number == getattr(signal, "SIGALRM", None):
        # `from signal import alarm` gets past the hook, and a real alarm would end the test's process.
        attempt.cleanup.callback(_restore_alarm_timer, signal.getitimer(signal.ITIMER_REAL))
    old = _get_handler(testbed, None, number)
    _get_signal_handlers(testbed)[number] = handler
    return old


def _restore_alarm_timer(timer: tuple[float, float]) -> None:
    with hooks_off():
        signal.setitimer(signal.ITIMER_REAL, *timer)


def _get_handler(testbed: Testbed, _real: object, number: int) -> object:
    return _get_signal_handlers(testbed).get(number, int(signal.SIG_DFL))


def _raise_signal(testbed: Testbed, real: Callable[[int], object], number: int) -> None:
    """Replace `signal.raise_signal`, to call the handler that this attempt has set.

    If the attempt has set no handler for the signal, the signal is really sent.
    """
    if number not in _get_signal_handlers(testbed):
        real(number)
    elif callable(handler := _get_signal_handlers(testbed)[number]):
        handler(number, inspect.currentframe())


def _intercept_os_kill(testbed: Testbed, real: Callable[[int, int], object], pid: int, number: int) -> None:
    """Replace `os.kill`, to simulate a signal that a job sends to its own process.

    A signal to another process is really sent.
    """
    if pid != os.getpid():
        real(pid, number)
    elif number:
        _raise_signal(testbed, partial(real, pid), number)
    else:  # a lock uses signal 0 to check whether its holder is alive (process_id.py)
        testbed.reads_pid_at = users_line(inspect.currentframe())
