"""Detects whether a lesson runs in IPython, in a browser's Python, and for a person.

The *reader* is a person at the notebook. Without one, such as in a test, a lesson shows no widgets and no
status lines, and leaves the learner's progress alone.
"""

import builtins
import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from importlib.util import find_spec
from pathlib import Path
from typing import Any

IN_BROWSER = sys.platform == "emscripten"
"""Whether this Python runs in a browser, where the site puts it: without threads or processes."""


_FRONTENDS = ("JPY_SESSION_NAME", "VSCODE_PID", "VSCODE_CWD")
"""Environment variables that show that a person uses this kernel: Jupyter's server and VS Code set them.

In a kernel that a program runs, nobody can click, and buttons would only hide the question.
"""


def find_ipython_shell() -> Any:
    """Return the IPython shell that runs the cells, or None outside a notebook."""
    return getattr(builtins, "get_ipython", lambda: None)()


def make_history_private(shell: Any) -> None:
    """Close IPython's history file to other users, because it records every cell, answers included."""
    if shell.history_manager is not None:
        with suppress(OSError):  # the history can be in memory
            Path(shell.history_manager.hist_file).chmod(0o600)


def has_reader() -> bool:
    """Return whether a person is using this kernel interactively, rather than a program such as a test."""
    if os.environ.get("JOBKIT_WIDGETS") == "0":
        return False
    return IN_BROWSER or any(name in os.environ for name in _FRONTENDS)


def widgets_work() -> bool:
    """Return whether to show interactive widgets.

    JOBKIT_WIDGETS=0 or 1 overrides the default, which is to show them if a person runs the kernel and
    ipywidgets is installed.
    """
    wanted = os.environ.get("JOBKIT_WIDGETS", "")
    if wanted in {"0", "1"}:
        return wanted == "1"
    return has_reader() and find_spec("ipywidgets") is not None


def not_in_browser(what: str) -> None:
    """Raise a `RuntimeError` if Python runs in a browser.

    `what` names the feature that a browser lacks, such as "threads".
    """
    if IN_BROWSER:
        raise RuntimeError(
            f"This needs {what}, which Python in a browser doesn't have. To run it, use: jobkit lab"
        )


@contextmanager
def status_line() -> Iterator[Callable[[str], None]]:
    """Yield a function that shows a slow cell's progress in one line, which is cleared on exit."""
    line = _StatusLine()
    try:
        yield line.show
    finally:
        line.clear()


class _StatusLine:
    """A cell output that shows only the latest message."""

    def __init__(self) -> None:
        self._handle: Any = None  # IPython's handle on the output

    def show(self, message: str) -> None:
        if not has_reader():
            return
        from IPython.display import Pretty, display  # noqa: PLC0415 - only a notebook gets here

        if self._handle is None:
            self._handle = display(Pretty(message), display_id=True)
        else:
            self._handle.update(Pretty(message))

    def clear(self) -> None:
        if self._handle is not None:
            self.show("")
