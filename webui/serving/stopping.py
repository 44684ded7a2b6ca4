"""Signal handling for the commands that run until Ctrl-C.

A server calls `interrupt_on_stop_signals` and then `wait_for_stop`. A worker has jobs to finish first, so it
uses `call_on_stop_signals`.
"""

import os
import signal
import threading
import time
from collections.abc import Callable
from types import FrameType


def list_stop_signals() -> list[signal.Signals]:
    """Return the signals that stop a command. SIGHUP is left out if it's ignored, as under `nohup`."""
    signals = [signal.SIGINT, signal.SIGTERM]
    hang_up = getattr(signal, "SIGHUP", None)  # Windows has none
    if hang_up and signal.getsignal(hang_up) != signal.SIG_IGN:
        signals.append(hang_up)
    return signals


def interrupt_on_stop_signals() -> None:
    """Make Ctrl-C, `kill` and a closed terminal all raise `KeyboardInterrupt`, so that cleanup code runs.

    This also works where Ctrl-C was switched off, as a shell does for its background jobs.
    """

    def raise_interrupt(_signal: int, _frame: FrameType | None) -> None:
        raise KeyboardInterrupt

    for number in list_stop_signals():
        signal.signal(number, raise_interrupt)


def call_on_stop_signals(stop: Callable[[int], object]) -> None:
    """Make each stop signal call `stop` with the signal's number, instead of raising an exception.

    Forked children get the earlier signal handlers. A job's child processes must still end on SIGTERM, because
    that is how a process pool stops them.
    """
    numbers = list_stop_signals()
    earlier_handlers = {number: signal.signal(number, lambda caught, _: stop(caught)) for number in numbers}
    if not hasattr(os, "register_at_fork"):  # Windows can't fork
        return

    # Signals are blocked during a fork: Python drops one that reaches the child before it has its handlers.
    saved = threading.local()  # each thread has its own signal mask, and any thread can fork

    def block_signals() -> None:
        saved.mask = signal.pthread_sigmask(signal.SIG_BLOCK, numbers)

    def unblock_signals() -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, saved.mask)

    def restore_in_child() -> None:
        for number, handler in earlier_handlers.items():
            signal.signal(number, handler)
        earlier_handlers.clear()  # so that this child's own children inherit the handlers that it sets
        unblock_signals()

    os.register_at_fork(before=block_signals, after_in_parent=unblock_signals, after_in_child=restore_in_child)


def wait_for_stop() -> None:
    """Wait until Ctrl-C."""
    try:
        # Short sleeps let Windows notice a signal. A wait on a lock could be interrupted halfway through.
        while True:
            time.sleep(0.5)
    except KeyboardInterrupt:
        return
