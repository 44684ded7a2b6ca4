"""The building blocks of a lesson's outputs: HTML with a text fallback, cards, and sliders.

A *still* is plain HTML that stands in for a widget where none works: in a saved notebook, or in a test.
The *reader* is a person at the notebook, as opposed to a program that runs it.
"""

import builtins
import os
import re
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from html import escape, unescape
from importlib.util import find_spec
from typing import Any

from pygments.lexers import get_lexer_by_name
from pygments.token import Token

from jobqueue.simulation.drawing.svg import PALETTE, tag

IN_BROWSER = sys.platform == "emscripten"
"""Whether this Python runs in a browser, where `jobkit lite` puts it: without threads or processes."""

PRE = "font:13px/1.45 ui-monospace,'DejaVu Sans Mono',monospace;white-space:pre-wrap;margin:4px 0"
"""The CSS for a program's printed output."""

_EDGES = {None: PALETTE["ready"], True: PALETTE["ok"], False: PALETTE["run"]}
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
    style = f"border:1px solid {PALETTE['edge']};border-left:6px solid {_EDGES[right]};border-radius:8px;"
    return tag("div", raw="".join(parts), style=f"{style}padding:8px 14px;margin:6px 0;max-width:800px")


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


def not_in_browser(what: str) -> None:
    """Raise a `RuntimeError` saying that `what`, such as "threads", is missing, if Python runs in a browser."""
    if IN_BROWSER:
        raise RuntimeError(f"This needs {what}, which Python in a browser doesn't have. Run it in: jobkit lab")


_FRONTENDS = ("JPY_SESSION_NAME", "VSCODE_PID", "VSCODE_CWD")
"""Environment variables that show that a person uses this kernel: Jupyter's server and VS Code set them.

In a kernel that a program runs, nobody can click, and buttons would only hide the question.
"""

_WIDGET_STYLE = """
.jobkit button{white-space:normal;height:auto;min-height:28px;line-height:1.4}
.jobkit .widget-html-content{line-height:1.5}
.jobkit .jobkit-option{min-height:2.7em;margin:.25em .6em .25em 0;padding:.2em 1em;border:2px solid;
border-radius:.6em;background:var(--jp-layout-color0,#fff);color:var(--jp-ui-font-color0,#1f2328);
font-size:14px;font-weight:700}
.jobkit .jobkit-option:hover{background:var(--jp-layout-color2,#f1ede2)}
"""
"""CSS for widgets: it wraps long answers, which ipywidgets would cut off, and styles the options.

An option looks as it does in a story, but has no key: in Jupyter, a digit turns a cell into a heading.
"""

_KEY_HANDLER = """
window.jobkitKeys ??= window.addEventListener("keydown", event => {
  const widget = event.target.closest?.(".jobkit")
  if (!widget) return
  if (event.key === "Enter" && event.shiftKey) widget.closest(".jp-Cell")?.nextElementSibling?.focus()
  const drags = event.key.startsWith("Arrow") && event.target.matches(".noUi-handle")
  widget.toggleAttribute("data-lm-suppress-shortcuts", drags)
}, true) ?? true
"""
"""JavaScript that makes Shift+Enter after a click run the next cell, and arrow keys move a slider.

Jupyter would run the question's cell again, since a click selects it, and arrows would select other cells. The
focus moves only on Shift+Enter, so a keyboard user stays among the buttons.
"""

_LIVE = ":not(.jupyter-widgets-disconnected)"
"""A CSS selector for a widget that is still connected to its kernel."""
_NO_DEAD_WIDGET = (
    f".jp-OutputArea-child:has(.jobkit-still)+.jp-OutputArea-child:not(:has(.jobkit{_LIVE})){{display:none}}"
)
"""CSS that hides the error which JupyterLab shows in place of a widget whose kernel has ended."""

GO_ON = "click this cell, choose *Run, Run All Above Selected Cell*, and then run this cell"
"""The instruction, used in messages, for restoring a lesson's state up to the current cell."""

_MOST_STILLS = 4
"""How many of a slider's values are shown as still pictures where widgets don't work."""


def shell() -> Any:
    """Return the IPython shell that runs the cells; None outside a notebook."""
    return getattr(builtins, "get_ipython", lambda: None)()


def has_reader() -> bool:
    """Return whether a person runs this kernel, and not a program such as a test."""
    return os.environ.get("JOBKIT_WIDGETS") != "0" and (
        IN_BROWSER or any(name in os.environ for name in _FRONTENDS)
    )


def widgets_work() -> bool:
    """Return whether to show widgets: JOBKIT_WIDGETS=0 or 1 decides, or else whether a person can use them."""
    wanted = os.environ.get("JOBKIT_WIDGETS", "")
    if wanted in {"0", "1"}:
        return wanted == "1"
    return has_reader() and find_spec("ipywidgets") is not None


@contextmanager
def status_line() -> Iterator[Callable[[str], None]]:
    """Yield a function that tells the reader what a slow cell is doing, in a line that is cleared later."""
    line: Any = None  # IPython's handle on the output, from the first call on

    def say(words: str) -> None:
        nonlocal line
        if not has_reader():
            return
        from IPython.display import Pretty, display  # noqa: PLC0415 - only a notebook gets here

        if line is None:
            line = display(Pretty(words), display_id=True)
        else:
            line.update(Pretty(words))

    try:
        yield say
    finally:
        if line is not None:
            say("")


def show_widget(widget: Any, still: Shown | str, metadata: dict[str, Any] | None = None) -> None:
    """Display a box of widgets, and a still page that shows whenever the widgets don't.

    The page is an output of its own, so it's there when a saved lesson is opened again. A live widget hides it.
    A string is taken as HTML. `metadata` is saved with the page.
    """
    import ipywidgets  # noqa: PLC0415 - the lessons work without it
    from IPython.display import display  # noqa: PLC0415 - only a notebook calls this

    if isinstance(still, str):
        still = Shown(still, " ".join(unescape(re.sub(r"<[^>]*>", " ", still)).split()))
    name = widget.model_id
    widget.add_class("jobkit").add_class(f"live-{name}")
    hides = f"body:has(.live-{name}{_LIVE}) .still-{name}{{display:none}}"
    # A script tag in a widget doesn't run, so the JavaScript is the `onload` of the style.
    widget.children += (ipywidgets.HTML(tag("style", raw=_WIDGET_STYLE + hides, onload=_KEY_HANDLER)),)
    note = tag("p", raw=rich(f"**To go on from here,** {GO_ON}."), cls="jobkit-go-on")
    page = tag("div", raw=still.html + note, cls=f"jobkit-still still-{name}")
    bundle = {"text/html": tag("style", raw=_NO_DEAD_WIDGET) + page, "text/plain": still.text}
    display(bundle, metadata=metadata, raw=True)
    # No text of its own: the still page has it.
    display({**widget._repr_mimebundle_(), "text/plain": ""}, raw=True)


class Drag:
    """A slider for one value, with a picture that is redrawn as the value changes.

    Args:
        draw: returns the picture for a value.
        label: what the value is.
        values: what can be chosen, in order; without a slider a few of them are shown.
        words: how a value is written.
        start: where the slider stands at first; by default in the middle.
    """

    def __init__(
        self,
        draw: Callable[[Any], Shown],
        label: str,
        values: Sequence[Any],
        words: Callable[[Any], str] = str,
        start: Any = None,
    ) -> None:
        self.draw = draw
        self.label = label
        self.values = list(values)
        self.words = words
        self.start = self.values[len(self.values) // 2] if start is None else start

    @property
    def has_names(self) -> bool:
        """Whether the values are names, such as cures. Those get a button each, and no slider."""
        return all(isinstance(value, str) for value in self.values)

    def slider(self, first: Shown | None = None) -> Any:
        """Return the slider above its picture; `first` is the picture at the start, if it's drawn already."""
        import ipywidgets  # noqa: PLC0415 - the lessons work without it

        picture = ipywidgets.HTML((first or self.draw(self.start)).html)
        control = ipywidgets.RadioButtons if self.has_names else ipywidgets.SelectionSlider
        chosen = control(
            options=[(self.words(value), value) for value in self.values],
            value=self.start,
            description=self.label,
            style={"description_width": "initial"},
            layout={"width": "min(100%, 40em)"},
        )

        def follow(change: Any) -> None:
            picture.value = self.draw(change["new"]).html

        chosen.observe(follow, "value")
        return ipywidgets.VBox([chosen, picture])

    def _ipython_display_(self) -> None:
        from IPython.display import display  # noqa: PLC0415 - only a notebook calls this

        if widgets_work():
            title = f"{self.label}: {self.words(self.start)}"
            first = self.draw(self.start)
            show_widget(self.slider(first), Shown(tag("b", title) + first.html, f"{title}\n{first.text}"))
        else:
            display({"text/html": self._repr_html_(), "text/plain": repr(self)}, raw=True)

    def some_values(self, most: int) -> list[Any]:
        """Return at most `most` of the slider's values, evenly spread, and including the start value."""
        if len(self.values) <= most:
            return self.values
        # `most - 1` places from the first to the last, which leaves room for the start value.
        # The 0.01 makes a half round up, where `round` would go to the even number.
        places = {round(step * (len(self.values) - 1) / (most - 2) + 0.01) for step in range(most - 1)}
        return [value for place, value in enumerate(self.values) if place in places or value == self.start]

    def _stills(self) -> list[tuple[str, Shown]]:
        """Return a title and a picture for a few values, to show in place of the slider."""
        return [
            (f"{self.label}: {self.words(value)}", self.draw(value)) for value in self.some_values(_MOST_STILLS)
        ]

    def __repr__(self) -> str:
        return "\n\n".join(f"{title}\n{shown.text}" for title, shown in self._stills())

    def _repr_html_(self) -> str:
        return "".join(tag("h4", title) + shown.html for title, shown in self._stills())


def drag(
    draw: Callable[[Any], Shown],
    label: str,
    values: Sequence[Any],
    words: Callable[[Any], str] = str,
    start: Any = None,
) -> Drag:
    """Let the reader drag a value and watch the picture change; without widgets, show a few values."""
    return Drag(draw, label, values, words, start)
