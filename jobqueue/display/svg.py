"""Helpers for writing SVG elements, and the frame and colors that all pictures share."""

import re
from collections.abc import Iterable
from html import escape

PALETTE = {
    "bg": "#f5f2ea",
    "surface": "#fffdf8",
    "sunk": "#f1ede2",
    "line": "#d9d2c2",
    "ink": "#1f2328",
    "ink-2": "#565b63",
    "wait": "#585f6a",
    "ready": "#2456c7",
    "run": "#8a4f00",
    "ok": "#17693f",
    "dead": "#b3261e",
    "ghost": "#6d43a6",
    "wait-bg": "#eceae4",
    "ready-bg": "#e4ebfb",
    "run-bg": "#fbefd9",
    "ok-bg": "#dff2e6",
    "dead-bg": "#fbe5e3",
    "ghost-bg": "#f0e8fb",
    "cap-follow": "#a81f72",
    "cap-follow-bg": "#fbe3f0",
    "cap-other": "#dcd9d0",
    "cap-h": "#0b5f6b",
    "cap-n": "#8cc7cf",
    "edge": "#a9a597",
}
"""The light colors of the board's `tokens.css`, by their names there. Only pictures have "edge"."""

_BAND_AND_TENANT_CSS = """
.cap-followed{fill:var(--cap-follow)}.cap-other{fill:var(--cap-other)}.cap-H{fill:var(--cap-h)}
.cap-N{fill:var(--cap-n)}.cap-L{fill:var(--surface);stroke:var(--cap-h)}text.on-cap{font-weight:700}
text.on-other,text.on-N{fill:var(--ink)}text.on-followed,text.on-H{fill:var(--surface)}
text.on-L{fill:var(--cap-h)}
"""
"""CSS for the colors of bands and tenants: `cap-H` for a shape, `on-cap on-H` for the text on it."""

_DARK_THEME_CSS = """
[data-jp-theme-light="false"] svg[role=img],.vscode-dark svg[role=img]{filter:invert(.9) hue-rotate(180deg)}
"""
"""CSS that inverts a picture's colors when Jupyter or VS Code uses a dark theme."""


def style_sheet(rules: str) -> str:
    """Return the style sheet for a standalone picture, with each CSS variable replaced by its color.

    A notebook doesn't have the board's `tokens.css`, which defines those variables.
    """
    return (
        re.sub(r"var\(--([\w-]+)\)", lambda found: PALETTE[found[1]], rules + _BAND_AND_TENANT_CSS)
        + _DARK_THEME_CSS
    )


def themed(rules: str) -> str:
    """Return the CSS rules on one line, with a fallback color added to each variable of the palette.

    The board's own colors then apply on the board, and the light colors in a notebook or a file.
    """

    def add_fallback_color(found: re.Match[str]) -> str:
        return f"var(--{found[1]},{PALETTE[found[1]]})" if found[1] in PALETTE else found[0]

    return re.sub(r"var\(--([\w-]+)\)", add_fallback_color, " ".join(rules.split()))


def frame(shapes: Iterable[str], width: float, height: float, title: str, style: str = "") -> str:
    """Wrap shapes in a complete `<svg>` element with a title, and return its markup.

    Args:
        shapes: its elements, made by `tag`.
        width: its width, in its own units.
        height: its height.
        title: what it shows, for screen readers.
        style: a `style_sheet`, for a picture that stands alone; it then gets a background too.
    """
    parts = [tag("title", title)]
    if style:
        parts += [
            tag("style", raw=style),
            tag("rect", fill=PALETTE["surface"], width=width, height=height, rx=8),
        ]
    inside, box = "".join([*parts, *shapes]), f"0 0 {width} {height}"
    return tag("svg", raw=inside, xmlns="http://www.w3.org/2000/svg", viewBox=box, role="img")


def percent(part: float) -> str:
    """Format a fraction of a picture's width or height as a percentage, such as "25%"."""
    return f"{round(part * 100, 2):g}%"


def tag(name: str, text: str = "", *, raw: str = "", cls: str = "", **attributes: object) -> str:
    """Return the markup of one SVG or HTML element.

    Args:
        name: the element's name.
        text: its text, escaped here.
        raw: its children in place of a text, made by this function and so escaped already.
        cls: its class.
        attributes: the rest, values escaped here.

    >>> tag("text", "a < b", cls="small", x=3)
    '<text class="small" x="3">a &lt; b</text>'
    """
    if cls:
        attributes = {"class": cls} | attributes
    written = "".join(f' {key}="{escape(str(value))}"' for key, value in attributes.items())
    return f"<{name}{written}>{raw or escape(text)}</{name}>"
