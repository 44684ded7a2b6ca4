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
    """Handle Ctrl-C, `kill` and a closed terminal alike, so that the program can stop its children.

    This also works where Ctrl-C was switched off, as a shell does for its background jobs.
    """

    def stop(_signal: int, _frame: FrameType | None) -> None:
        raise KeyboardInterrupt

    for number in stop_signals():
        signal.signal(number, stop)


def wait_for_stop() -> None:
    """Wait until Ctrl-C."""
    try:
        # In small bits, for Windows; not on a lock, which an exception out of nowhere would leave half done.
        while True:
            time.sleep(0.5)
    except KeyboardInterrupt:
        return
