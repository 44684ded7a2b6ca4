"""How a command that runs until Ctrl-C stops."""

import signal
import time
from types import FrameType


def stop_politely() -> None:
    """Let Ctrl-C, `kill` and a closed terminal end the program alike, so that what was started is stopped too.

    This also works where Ctrl-C was switched off, as a shell does for its background jobs.
    """

    def stop(_signal: int, _frame: FrameType | None) -> None:
        raise KeyboardInterrupt

    for name in ("SIGINT", "SIGTERM", "SIGHUP"):
        if hasattr(signal, name):  # Windows has no SIGHUP
            signal.signal(getattr(signal, name), stop)


def wait_for_stop() -> None:
    """Wait until Ctrl-C."""
    try:
        # In small bits, for Windows; not on a lock, which an exception out of nowhere would leave half done.
        while True:
            time.sleep(0.5)
    except KeyboardInterrupt:
        return
