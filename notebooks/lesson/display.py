"""What every output of a lesson is made of: `Shown`, which is HTML with a text fallback, and cards.

The second half finds out where the lesson runs. The *reader* is a person at the notebook, as opposed to a
program that runs it, such as a test.
"""

import builtins
import os
import re
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from html import escape
from importlib.util import find_spec
from typing import Any

from pygments.lexers import get_lexer_by_name
from pygments.token import Token

from jobqueue.simulation.drawing.svg import PALETTE, tag

IN_BROWSER = sys.platform == "emscripten"
"""Whether this Python runs in a browser, where `jobkit lite` puts it: without threads or processes."""

PRE = "font:13px/1.45 ui-monospace,'DejaVu Sans Mono',monospace;white-space:pre-wrap;margin:4px 0"
"""The CSS for a program's printed output."""

GO_ON = "click this cell, choose *Run, Run All Above Selected Cell*, and then run this cell"
"""The instruction, used in messages, for restoring a lesson's state up to the current cell."""


_FRONTENDS = ("JPY_SESSION_NAME", "VSCODE_PID", "VSCODE_CWD")
"""Environment variables that show that a person uses this kernel: Jupyter's server and VS Code set them.

In a kernel that a program runs, nobody can click, and buttons would only hide the question.
"""


_EDGE_COLOURS = {None: PALETTE["ready"], True: PALETTE["ok"], False: PALETTE["run"]}
_COLOURS = {
    Token.Keyword: "var(--jp-mirror-editor-keyword-color,#2e8b57)",
    Token.Operator.Word: "var(--jp-mirror-editor-keyword-color,#2e8b57)",
    Token.Name.Builtin: "var(--jp-mirror-editor-builtin-color,#2e8b57)",
    Token.Name.Function: "var(--jp-mirror-editor-def-color,#3b78e7)",
    Token.Name.Class: "var(--jp-mirror-editor-def-color,#3b78e7)",
    Token.Literal.String.Doc: "var(--jp-mirror-editor-comment-color,#5f8787)",
    Token.Literal.String: "var(--jp-mirror-editor-string-color,#c9504a)",
    Token.Literal.Number: "var(--jp-mirror-editor-number-color,#2e8b57)",
    Token.Comment: "var(--jp-mirror-editor-comment-color,#5f8787)",
}
"""The CSS colour of each kind of code token: JupyterLab's, or else one readable on light and dark."""


class Shown:
    """What a notebook shows in a cell's output: `html` on a page, `text` in a terminal.

    `essay` replaces `html` on the lesson's page on the board, where no cell can be run. It's "" for nothing.
    """

    def __init__(self, html: str, text: str, *, essay: str | None = None) -> None:
        self.html = html
        self.text = text
        self.essay = essay

    def __repr__(self) -> str:
        return self.text

    def _repr_html_(self) -> str:
        return self.html


def card(parts: Iterable[str], *, right: bool | None = None) -> str:
    """Return HTML parts in a card whose edge is green if `right`, amber if it's False, and blue if None."""
    style = (
        f"border:1px solid {PALETTE['edge']};border-left:6px solid {_EDGE_COLOURS[right]};border-radius:8px;"
    )
    return tag("div", raw="".join(parts), style=f"{style}padding:8px 14px;margin:6px 0;max-width:800px")


def message_card(lines: Sequence[str], *, right: bool | None = None) -> Shown:
    """Return a card with lines of plain text."""
    return Shown(card([tag("div", line) for line in lines], right=right), "\n".join(lines))


def picture(svg: str, share: float = 1) -> str:
    """Wrap an SVG in HTML that takes `share` of the width, and that scrolls in a narrow notebook."""
    wide = svg.replace("<svg ", f'<svg style="min-width:{640 * share:.0f}px;width:{share:.0%}" ', 1)
    return tag("div", raw=wide, style="overflow-x:auto;contain:inline-size")


def coloured(source: str, language: str = "python") -> str:
    """Return code as HTML, in the colours of the notebook's own cells."""
    parts = []
    for kind, text in get_lexer_by_name(language, stripnl=False, ensurenl=False).get_tokens(source):
        colour = next((colour for family, colour in _COLOURS.items() if kind in family), None)
        parts.append(tag("span", text, style=f"color:{colour}") if colour else escape(text))
    return "".join(parts)


def rich(text: str) -> str:
    """Return text as HTML, with `code`, **bold** and *stress* as Markdown has them; all else stays text."""
    html = re.sub(r"`([^`]+)`", r"<code>\1</code>", escape(text))
    html = re.sub(r"\*\*([^*]+)\*\*", r"<b>\1</b>", html)
    return re.sub(r"\*(\S[^*]*\S)\*", r"<i>\1</i>", html)


# -- where the lesson runs ---------------------------------------------------------------------------------


def not_in_browser(what: str) -> None:
    """Raise a `RuntimeError` saying that `what`, such as "threads", is missing, if Python runs in a browser."""
    if IN_BROWSER:
        raise RuntimeError(f"This needs {what}, which Python in a browser doesn't have. Run it in: jobkit lab")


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


@contextmanager
def status_line() -> Iterator[Callable[[str], None]]:
    """Yield a function that tells the reader what a slow cell is doing, in a line that is cleared later."""
    line = _StatusLine()
    try:
        yield line.show
    finally:
        line.clear()
