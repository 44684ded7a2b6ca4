"""Displays ipywidgets so that a lesson still reads well after its kernel has ended.

A widget works only while its kernel runs. So `show_widget` displays two outputs: a *still*, which is plain HTML
and is saved with the notebook, and below it the widget. CSS shows whichever of them works.
"""

import re
from html import unescape
from typing import Any

from jobqueue.display.svg import tag
from lesson.display import GO_ON, Shown, rich

_WIDGET_STYLE = """
.jobkit button{white-space:normal;height:auto;min-height:28px;line-height:1.4}
.jobkit .widget-html-content{line-height:1.5}
.jobkit .jobkit-option{min-height:2.7em;margin:.25em .6em .25em 0;padding:.2em 1em;border:2px solid;
border-radius:.6em;background:var(--jp-layout-color0,#fff);color:var(--jp-ui-font-color0,#1f2328);
font-size:14px;font-weight:700}
.jobkit .jobkit-option:hover{background:var(--jp-layout-color2,#f1ede2)}
.jobkit .jobkit-busy{opacity:.3;cursor:progress;transition:opacity .2s .3s}
"""
"""CSS for widgets: it wraps long answers, styles the options, and fades a picture that is slow to redraw.

An option looks as it does in a story, but has no shortcut key. In Jupyter, a digit turns a cell into a heading.
"""


_KEY_HANDLER = """
window.jobkitKeys ??= window.addEventListener("keydown", event => {
  const widget = event.target.closest?.(".jobkit")
  if (!widget) return
  if (event.key === "Enter" && event.shiftKey) widget.closest(".jp-Cell")?.nextElementSibling?.focus()
  const drags = event.key.startsWith("Arrow") && event.target.matches(".noUi-handle")
  widget.toggleAttribute("data-lm-suppress-shortcuts", drags)
}, true) ?? true
window.jobkitClicks ??= window.addEventListener("click", event => {
  const widget = event.target.closest?.(".jobkit-option")?.closest(".jobkit")
  const cell = widget?.closest(".jp-Cell")
  const isLast = cell && widget === [...cell.querySelectorAll(".jobkit")].at(-1)
  if (isLast && event.detail > 0) cell.nextElementSibling?.focus({preventScroll: true})
}) ?? true
"""
"""JavaScript that leads from a question to the next cell, and lets arrow keys move a slider.

Jupyter would run the question's cell again, since a click selects it, and arrows would select other cells. So a
pointer's click on a cell's last question selects the next cell. A key's click has a `detail` of 0, and there
the focus moves only on Shift+Enter, so a keyboard user stays among the buttons.
"""


_LIVE = ":not(.jupyter-widgets-disconnected)"
"""A CSS selector for a widget that is still connected to its kernel."""


_OUTPUT_CONTAINER = ":is(.jp-OutputArea,body:not([data-jp-theme-name]))"
"""A CSS selector for what holds a still and its widget: a cell's outputs in Jupyter, and elsewhere the page.

Jupyter's page also holds the editors, so `body:has(...)` would slow down typing there.
"""


_HIDE_DEAD_WIDGET_CSS = (
    f".jp-OutputArea-child:has(.jobkit-still)+.jp-OutputArea-child:not(:has(.jobkit{_LIVE})){{display:none}}"
)
"""CSS that hides the error which JupyterLab shows in place of a widget whose kernel has ended."""


def show_widget(widget: Any, still: Shown | str, metadata: dict[str, Any] | None = None) -> None:
    """Display a box of widgets, together with a static version that appears when the widgets don't work.

    Args:
        widget: an `ipywidgets.Box`.
        still: the static version. A string is taken as HTML.
        metadata: saved in the notebook with the still.
    """
    import ipywidgets  # noqa: PLC0415 - the lessons work without it
    from IPython.display import display  # noqa: PLC0415 - only a notebook calls this

    if isinstance(still, str):
        still = Shown(still, _strip_html_tags(still))
    name = widget.model_id  # it pairs this widget with its own still

    widget.add_class("jobkit").add_class(f"live-{name}")
    hide_still = f"{_OUTPUT_CONTAINER}:has(.live-{name}{_LIVE}) .still-{name}{{display:none}}"
    # A script tag in a widget doesn't run, so the JavaScript is the `onload` of the style.
    widget.children += (ipywidgets.HTML(tag("style", raw=_WIDGET_STYLE + hide_still, onload=_KEY_HANDLER)),)

    note = tag("p", raw=rich(f"**To continue from here,** {GO_ON}."), cls="jobkit-go-on")
    html = tag("style", raw=_HIDE_DEAD_WIDGET_CSS) + tag(
        "div", raw=still.html + note, cls=f"jobkit-still still-{name}"
    )
    display({"text/html": html, "text/plain": still.text}, metadata=metadata, raw=True)
    display({**widget._repr_mimebundle_(), "text/plain": ""}, raw=True)  # the still has the text


def _strip_html_tags(html: str) -> str:
    without_tags = re.sub(r"<[^>]*>", " ", html)
    return " ".join(unescape(without_tags).split())
