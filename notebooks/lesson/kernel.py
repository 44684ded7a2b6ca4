"""Finds out where a lesson runs: in IPython or not, in a browser's Python, for a person or for a program.

The *reader* is a person at the notebook. Without one, such as in a test, a lesson shows no widgets and no
status lines, and leaves the learner's progress alone.
"""

import builtins
import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from importlib.util import find_spec
from typing import Any

IN_BROWSER = sys.platform == "emscripten"
"""Whether this Python runs in a browser, where `jobkit lite` puts it: without threads or processes."""


_FRONTENDS = ("JPY_SESSION_NAME", "VSCODE_PID", "VSCODE_CWD")
"""Environment variables that show that a person uses this kernel: Jupyter's server and VS Code set them.

In a kernel that a program runs, nobody can click, and buttons would only hide the question.
"""


def shell() -> Any:
    """Return the IPython shell that runs the cells; None outside a notebook."""
    return getattr(builtins, "get_ipython", lambda: None)()


def has_reader() -> bool:
    """Return whether a person runs this kernel, and not a program such as a test."""
    if os.environ.get("JOBKIT_WIDGETS") == "0":
        return False
    return IN_BROWSER or any(name in os.environ for name in _FRONTENDS)


def widgets_work() -> bool:
    """Return whether to show widgets: JOBKIT_WIDGETS=0 or 1 decides, or else whether a person can use them."""
    wanted = os.environ.get("JOBKIT_WIDGETS", "")
    if wanted in {"0", "1"}:
        return wanted == "1"
    return has_reader() and find_spec("ipywidgets") is not None


def not_in_browser(what: str) -> None:
    """Raise a `RuntimeError` saying that `what`, such as "threads", is missing, if Python runs in a browser."""
    if IN_BROWSER:
        raise RuntimeError(
            f"This needs {what}, which Python in a browser doesn't have. To run it, use: jobkit lab"
        )


@contextmanager
def status_line() -> Iterator[Callable[[str], None]]:
    """Yield a function that tells the reader what a slow cell is doing, in a line that is cleared later."""
    line = _StatusLine()
    try:
        yield line.show
    finally:
        line.clear()


class _StatusLine:
    """An output that is replaced by each new message. It appears with the first one."""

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
