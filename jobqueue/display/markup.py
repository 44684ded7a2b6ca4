"""Builds HTML elements in the board's colors, and makes users' text safe to show."""

import re
from html import escape

from jobqueue.wording import masked, truncate

COLOURS = {
    "bg": ("#f5f2ea", "#110f0c"),
    "line": ("#d9d2c2", "#403c32"),
    "ink": ("#1f2328", "#ece8de"),
    "ink-2": ("#565b63", "#aeaa9f"),
    "wait": ("#585f6a", "#b4b3ad"),
    "ready": ("#2456c7", "#8fb0ff"),
    "run": ("#8a4f00", "#f0b45a"),
    "ok": ("#17693f", "#6fd19a"),
    "dead": ("#b3261e", "#ff8f86"),
    "ghost": ("#6d43a6", "#c5a4f5"),
    "wait-bg": ("#eceae4", "#2d2b26"),
    "ready-bg": ("#e4ebfb", "#1e2a47"),
    "run-bg": ("#fbefd9", "#3a2c12"),
    "ok-bg": ("#dff2e6", "#16331f"),
    "dead-bg": ("#fbe5e3", "#421d1a"),
    "ghost-bg": ("#f0e8fb", "#2d2240"),
}
"""Each color in the light and the dark theme, as in the board's `tokens.css`."""

MAX_SEARCHED_CHARS = 2000
"""How much of a user's text is searched for passwords. No display shows more."""

_NAMED_PASSWORD = re.compile(
    r"""
    ( (?:password|passwd|pwd) \\*["']? \s*[:=]\s*   # a setting, or a key in JSON
    | --password [\\"',\s]+                         # a flag, also in a list of arguments
    ) .*                                            # there's no telling where the password ends
    """,
    re.IGNORECASE | re.DOTALL | re.VERBOSE,
)
# Before a later @, as in https://shop:8443/users/ada@example.org, a port would pass for a password.
_WEB_HOST_AND_PORT = re.compile(r"(https?://[\w.-]+:\d+/)")


def without_passwords(text: str) -> str:
    """Return the first `MAX_SEARCHED_CHARS` characters of a text, with likely passwords masked.

    >>> without_passwords("https://shop:8443/ada@example.org refused password: secret")
    'https://shop:8443/ada@example.org refused password: ***'
    """
    parts = _WEB_HOST_AND_PORT.split(text[:MAX_SEARCHED_CHARS])
    return _NAMED_PASSWORD.sub(r"\1***", "".join(map(masked, parts)))


def excerpt(text: str, most: int) -> str:
    r"""Return the start of a user's text as one printable line, without what looks like a password.

    >>> excerpt("no route to\npostgresql://ada:secret@db/shop", 35)
    'no route to postgresql://ada:***@d…'
    """
    # Mask first, because truncating could remove the @ by which a URL's password is recognized.
    safe = without_passwords(text)
    line = "".join(char if char.isprintable() else ascii(char)[1:-1] for char in " ".join(safe.split()))
    return truncate(line, most)


def escaped(text: str) -> str:
    """Escape text for HTML, so that Jupyter doesn't typeset it as math either."""
    # Without the spans, Jupyter typesets "$5 or $6" as a formula.
    return re.sub(r"[$\\]", r"<span>\g<0></span>", escape(text, quote=False))


def tag(name: str, html: str, style: str = "", **colours: str) -> str:
    """Return an HTML element that contains `html`.

    Each keyword argument is a CSS color property, and its value is a key of `COLOURS`.
    """
    rules = [style] if style else []
    for keyword, colour in colours.items():
        light, dark = COLOURS[colour]
        css_name = keyword.replace("_", "-")
        # The first rule is a fallback for where `light-dark` is unsupported or removed.
        rules += [f"{css_name}:{light}", f"{css_name}:light-dark({light},{dark})"]
    attribute = f' style="{";".join(rules)}"' if rules else ""
    return f"<{name}{attribute}>{html}</{name}>"


def panel(title: str, html: str = "") -> str:
    """Return the HTML of a bordered box with this title and content."""
    style = (
        "box-sizing:border-box;max-width:900px;margin:4px 0;padding:10px 14px 12px;border:1px solid;"
        "border-radius:14px;font-size:13px;line-height:1.4;overflow-wrap:anywhere"
    )
    heading = tag("div", escaped(title), "font-size:15px")
    return tag("div", heading + html, style, color="ink", background_color="bg", border_color="line")
