"""How a command that runs until Ctrl-C stops."""

import signal
import time
from types import FrameType


def stop_signals() -> list[signal.Signals]:
    """Return the signals that stop a command. Under `nohup`, a closed terminal isn't one of them."""
    signals = [signal.SIGINT, signal.SIGTERM]
    hang_up = getattr(signal, "SIGHUP", None)  # Windows has none
    if hang_up and signal.getsignal(hang_up) != signal.SIG_IGN:
        signals.append(hang_up)
    return signals


def stop_politely() -> None:
    """Make Ctrl-C, `kill` and a closed terminal all raise `KeyboardInterrupt`, so that cleanup code runs.

    This also works where Ctrl-C was switched off, as a shell does for its background jobs.
    """

    def stop(_signal: int, _frame: FrameType | None) -> None:
        raise KeyboardInterrupt

    for number in stop_signals():
        signal.signal(number, stop)


def wait_for_stop() -> None:
    """Wait until Ctrl-C."""
    try:
        # Short sleeps let Windows notice a signal. A wait on a lock could be interrupted halfway through.
        while True:
            time.sleep(0.5)
    except KeyboardInterrupt:
        return
