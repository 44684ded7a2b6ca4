"""Creates the temporary folder in which a learner's answer runs, and deletes it however the check ends."""

import signal
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from exercises.grader.process.remove_tree import remove_tree

if TYPE_CHECKING:
    from exercises.grader.process.answer_process import AnswerProcess
    from exercises.grader.process.browser_answer import BrowserAnswer


ENDING_SIGNALS = ("SIGTERM", "SIGHUP")  # Windows knows no SIGHUP


@dataclass(slots=True)
class Host:
    """A temporary working folder, and the answer process that runs in it once one has been started.

    Each learner's answer gets its own host. `jobkit verify` reuses one host for many answers, each loaded as a
    fresh module, because starting Python would take most of the time.
    """

    folder: Path
    process: "AnswerProcess | BrowserAnswer | None" = None

    def end(self) -> None:
        """Close the answer's process, so that the next caller starts a new one."""
        if self.process is not None:
            self.process.close()
            self.process = None


@contextmanager
def open_host() -> Iterator[Host]:
    """Yield a `Host` with a new temporary folder. Afterwards, end its process and delete the folder."""
    with working_folder() as folder:
        new_host = Host(folder)
        try:
            yield new_host
        finally:
            new_host.end()


@contextmanager
def working_folder() -> Iterator[Path]:
    """Yield a new temporary folder and delete it afterwards, even on Ctrl-C, SIGTERM or SIGHUP."""
    with _treat_signals_as_ctrl_c():
        folder = tempfile.mkdtemp(prefix="jobkit-")
        try:
            yield Path(folder)
        finally:
            remove_tree(folder)


@contextmanager
def _treat_signals_as_ctrl_c() -> Iterator[None]:
    """Make SIGTERM and SIGHUP raise `KeyboardInterrupt` during the `with` block, so that cleanup code runs.

    A signal that already has a handler, or is ignored (nohup), is left alone.
    """
    replaced = []
    if threading.current_thread() is threading.main_thread():
        known = [getattr(signal, name) for name in ENDING_SIGNALS if hasattr(signal, name)]
        replaced = [number for number in known if signal.getsignal(number) is signal.SIG_DFL]
    for number in replaced:
        signal.signal(number, signal.default_int_handler)
    try:
        yield
    finally:
        for number in replaced:
            signal.signal(number, signal.SIG_DFL)
