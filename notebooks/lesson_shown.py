"""What lessons show: pages, or plain text where there are none, with buttons and sliders where they work."""

import os
import re
import sys
from collections.abc import Callable, Iterable, Sequence
from html import escape
from importlib.util import find_spec
from typing import Any

from jobqueue.simulation.svg import tag

IN_BROWSER = sys.platform == "emscripten"
"""Whether this Python runs in a browser, where `jobkit lite` puts it: without threads or processes."""

_EDGES = {None: "#2456c7", True: "#1a7f4b", False: "#a15c00"}


class Shown:
    """What a notebook shows in a cell's output: `html` on a page, `text` in a terminal."""

    def __init__(self, html: str, text: str) -> None:
        self.html = html
        self.text = text

    def __repr__(self) -> str:
        return self.text

    def _repr_html_(self) -> str:
        return self.html


def card(parts: Iterable[str], *, right: bool | None = None) -> str:
    """Return elements in a frame, whose edge is green for right, amber for wrong, blue for open."""
    style = f"border:1px solid #a9a597;border-left:6px solid {_EDGES[right]};border-radius:8px;"
    return tag("div", raw="".join(parts), style=f"{style}padding:8px 14px;margin:6px 0;max-width:800px")


def picture(svg: str, share: float = 1) -> str:
    """Return a picture that takes a share of the width. In a narrow notebook it scrolls, to stay readable."""
    wide = svg.replace("<svg ", f'<svg style="min-width:{640 * share:.0f}px;width:{share:.0%}" ', 1)
    return tag("div", raw=wide, style="overflow-x:auto;contain:inline-size")


def rich(text: str) -> str:
    """Return text as HTML, with `code`, **bold** and *stress* as Markdown has them; all else stays text."""
    html = re.sub(r"`([^`]+)`", r"<code>\1</code>", escape(text))
    html = re.sub(r"\*\*([^*]+)\*\*", r"<b>\1</b>", html)
    return re.sub(r"\*(\S[^*]*\S)\*", r"<i>\1</i>", html)


def not_in_browser(what: str) -> None:
    """Raise a sentence, and no riddle, where a browser's Python lacks something."""
    if IN_BROWSER:
        raise RuntimeError(f"This needs {what}, which Python in a browser doesn't have. Run it in: jobkit lab")


_FRONTENDS = ("JPY_SESSION_NAME", "VSCODE_PID", "VSCODE_CWD")
"""Set by those who start a kernel for a person: Jupyter's server, and VS Code (a PID only locally).
A kernel that is run by a program has nobody who could click, and buttons would only hide the question."""

_WRAPPED = """
.jobkit button{white-space:normal;height:auto;min-height:28px;line-height:1.4}
.jobkit .widget-html-content{line-height:1.5}
"""
"""A long answer wraps in a narrow notebook, where ipywidgets would cut it off, and lines of text are close."""

_KEYS = """
window.jobkitKeys ??= window.addEventListener("keydown", event => {
  const widget = event.target.closest?.(".jobkit")
  if (!widget) return
  if (event.key === "Enter" && event.shiftKey) widget.closest(".jp-Cell")?.nextElementSibling?.focus()
  const drags = event.key.startsWith("Arrow") && event.target.matches(".noUi-handle")
  widget.toggleAttribute("data-lm-suppress-shortcuts", drags)
}, true) ?? true
"""
"""Shift+Enter after a click runs the next cell, and arrows move a slider. Jupyter would run the question's cell
again, since a click makes it the current one, and arrows would lead to other cells. The focus moves only then:
who answers by keyboard stays among the buttons."""

_FEW = 4
"""Without a slider so many values are all shown."""


def widgets_work() -> bool:
    """Return whether somebody could click: JOBKIT_WIDGETS=0 or 1 decides, else who started the kernel."""
    wanted = os.environ.get("JOBKIT_WIDGETS", "")
    if wanted in {"0", "1"}:
        return wanted == "1"
    somebody = IN_BROWSER or any(name in os.environ for name in _FRONTENDS)
    return somebody and find_spec("ipywidgets") is not None


def show_widget(widget: Any, still: str) -> None:
    """Display a box of widgets, and in its place a still page where widgets can't be loaded."""
    import ipywidgets  # noqa: PLC0415 - the lessons work without it
    from IPython.display import display  # noqa: PLC0415 - only a notebook calls this

    widget.add_class("jobkit")
    widget.children += (ipywidgets.HTML(tag("style", raw=_WRAPPED, onload=_KEYS)),)
    display({**widget._repr_mimebundle_(), "text/html": still}, raw=True)


class Drag:
    """Something to drag: one value, and a picture that follows it.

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

    def slider(self) -> Any:
        """Return the slider above its picture."""
        import ipywidgets  # noqa: PLC0415 - the lessons work without it

        picture = ipywidgets.HTML(self.draw(self.start).html)
        chosen = ipywidgets.SelectionSlider(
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
            slider = self.slider()
            show_widget(slider, slider.children[1].value)
        else:
            display({"text/html": self._repr_html_(), "text/plain": repr(self)}, raw=True)

    def _still(self) -> list[tuple[str, Shown]]:
        ends = [self.values[0], self.values[len(self.values) // 2], self.values[-1]]
        some = self.values if len(self.values) <= _FEW else dict.fromkeys(ends)
        return [(f"{self.label}: {self.words(value)}", self.draw(value)) for value in some]

    def __repr__(self) -> str:
        return "\n\n".join(f"{title}\n{shown.text}" for title, shown in self._still())

    def _repr_html_(self) -> str:
        return "".join(tag("h4", title) + shown.html for title, shown in self._still())


def drag(
    draw: Callable[[Any], Shown],
    label: str,
    values: Sequence[Any],
    words: Callable[[Any], str] = str,
    start: Any = None,
) -> Drag:
    """Let the reader drag a value and watch the picture change; without widgets, show a few values."""
    return Drag(draw, label, values, words, start)
