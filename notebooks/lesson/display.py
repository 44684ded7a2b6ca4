"""The building blocks of a lesson's outputs, such as `Shown`, cards and formatted text."""

import re
import time
from collections.abc import Iterable, Sequence
from html import escape
from typing import Literal

from pygments.lexers import get_lexer_by_name
from pygments.token import Token

from jobqueue.display.svg import PALETTE, tag

PRE = "font:13px/1.45 'Mono Kit',ui-monospace,'DejaVu Sans Mono',monospace;white-space:pre-wrap;margin:4px 0"
"""The CSS for a program's printed output."""

GO_ON = "click this cell, choose *Run, Run All Above Selected Cell*, and then run this cell"
"""The instruction, used in messages, for restoring a lesson's state up to the current cell."""

_SCROLL = """
const seen = (window.jobkitReports ??= new Set())
const cell = this.closest(".jp-Cell")
const hasJustRun = cell?.matches(".jp-mod-active") || cell?.nextElementSibling?.matches(".jp-mod-active")
if (hasJustRun && !seen.has(this.id)) setTimeout(() => this.parentElement.scrollIntoView({block: "%s"}), 200)
seen.add(this.id)
"""

NO_JOBS = "Nothing to draw: the queue has no jobs. Submit one."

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
"""The CSS color of each kind of code token. Outside JupyterLab, the fallbacks suit light and dark themes."""


class Shown:
    """A cell's output, as `html` for a web page and as `text` for a terminal.

    `essay` is alternative HTML for the lesson's read-only web page, where no cell can be run. With None, that
    page shows `html`. With "", it shows nothing.
    """

    def __init__(self, html: str, text: str, *, essay: str | None = None) -> None:
        self.html = html
        self.text = text
        self.essay = essay

    def __repr__(self) -> str:
        return self.text

    def _repr_html_(self) -> str:
        return self.html


def render_scroll_into_view(place: Literal["start", "center"] = "start") -> str:
    """Return HTML that scrolls its parent element into view once.

    A check's result could otherwise be off the screen after Shift+Enter. `place` is where in the window the
    element ends up.
    """
    return tag("style", id=f"report-{time.time_ns()}", onload=_SCROLL % place, raw="/**/")


def card(parts: Iterable[str], *, right: bool | None = None) -> str:
    """Wrap HTML fragments in a bordered box.

    Its left edge is green if `right` is True, amber if it's False, and blue if it's None.
    """
    style = (
        f"border:1px solid {PALETTE['edge']};border-left:6px solid {_EDGE_COLOURS[right]};border-radius:8px;"
    )
    return tag("div", raw="".join(parts), style=f"{style}padding:8px 14px;margin:6px 0;max-width:800px")


def build_message_card(lines: Sequence[str], *, right: bool | None = None) -> Shown:
    """Return a card with lines of plain text."""
    return Shown(card([tag("div", line) for line in lines], right=right), "\n".join(lines))


def build_empty_log_card() -> Shown:
    """Return a card that explains that an empty event log leaves nothing to draw."""
    return build_message_card(
        ["Nothing to draw: the log is empty. Create the queue with JobQueue(..., log=log), and submit a job."]
    )


def picture(svg: str) -> str:
    """Wrap an SVG in HTML that scrolls sideways in a narrow notebook."""
    wide = svg.replace("<svg ", '<svg style="min-width:640px;width:100%" ', 1)
    return tag("div", raw=wide, style="overflow-x:auto;contain:inline-size")


def coloured(source: str, language: str = "python") -> str:
    """Return source code as syntax-highlighted HTML, in the colors of the notebook's own cells."""
    parts = []
    for kind, text in get_lexer_by_name(language, stripnl=False, ensurenl=False).get_tokens(source):
        colour = next((colour for family, colour in _COLOURS.items() if kind in family), None)
        parts.append(tag("span", text, style=f"color:{colour}") if colour else escape(text))
    return "".join(parts)


def rich(text: str) -> str:
    """Convert Markdown's `code`, **bold** and *italics* to HTML, and escape all other text."""
    html = re.sub(r"`([^`]+)`", r"<code>\1</code>", escape(text))
    html = re.sub(r"\*\*([^*]+)\*\*", r"<b>\1</b>", html)
    return re.sub(r"\*(\S[^*]*\S)\*", r"<i>\1</i>", html)
