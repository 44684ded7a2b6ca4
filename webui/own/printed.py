"""Captures what a handler prints, logs and displays.

Otherwise Jupyter would put that output below whichever cell ran last.
"""

import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import Any
from unittest.mock import patch

from jobqueue.display.markup import MAX_SEARCHED_CHARS


def find_ipython_shell() -> Any:
    """Return the IPython shell that runs the cells, or None outside a notebook."""
    # The built-in `get_ipython` is there only while a cell runs.
    return sys.modules["IPython"].get_ipython() if "IPython" in sys.modules else None


class OutputCapture:
    """Captures the beginning of one thread's output.

    The length is limited, so that a handler that prints in an endless loop can't fill the memory.
    """

    def __init__(self) -> None:
        self.text = ""
        self._thread: threading.Thread | None = None  # whose output is being captured

    @contextmanager
    def capture(self) -> Iterator[None]:
        """Capture the current thread's output until the block ends.

        The streams stay the same objects, since loggers keep references to them.
        """
        with ExitStack() as stack:
            for stream in (sys.stdout, sys.stderr):
                stack.enter_context(patch.object(stream, "write", partial(self._write, stream.write)))
            publisher: Any = getattr(find_ipython_shell(), "display_pub", None)
            if hasattr(publisher, "register_hook"):
                publisher.register_hook(self._intercept_display)
                stack.callback(publisher.unregister_hook, self._intercept_display)

            self._thread = threading.current_thread()
            try:
                yield
            finally:
                # IPython swaps `write` too. A subshell's cell that outlasts this block puts ours back.
                self._thread = None

    def _write(self, write_to_stream: Callable[[str], int], text: str) -> int:
        if threading.current_thread() is not self._thread:
            return write_to_stream(text)
        self._append_text(text)
        return len(text)

    def _intercept_display(self, message: dict[str, Any]) -> dict[str, Any] | None:
        """Capture the text of an IPython `display` message, and drop a `clear_output` message.

        An update of an existing display is passed on, because it already belongs to a cell.
        """
        if message["msg_type"] == "update_display_data":
            return message
        if message["msg_type"] == "display_data":
            self._append_text(message["content"]["data"].get("text/plain", "") + "\n")
        return None

    def _append_text(self, text: str) -> None:
        self.text += text[: MAX_SEARCHED_CHARS - len(self.text)]
