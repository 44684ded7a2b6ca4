"""Draws a scene's two halves and their rows.

`lesson.setup` builds a scene from a list of facts.

Scenes are HTML, so that their text wraps on a phone. `scene.css` has their classes, which begin with "jk-". A
*look* is the name of a color there, such as "ready" or "dead". An *actor* is a row of the right half: a
worker, or a receiver such as a bank.
"""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Literal, NamedTuple

from jobqueue.display.icons import SYMBOLS, symbol
from jobqueue.display.svg import PALETTE, tag
from lesson.display import Shown, rich

_ICON_NAMES = {"code": "source"}
"""The icons that lessons name differently. "code" is source code in a lesson, but a login code on the board."""


WorkerFace = Literal[
    "idle", "working", "refused", "failed", "frozen", "crashed", "zombie", ""
]  # "" for a receiver


class WorkerStyle(NamedTuple):
    """The face icon, the description, and the style of the line to the queue, for one state of a worker."""

    face: WorkerFace
    words: str
    line: str


WORKER_STATES = {
    "idle": WorkerStyle("idle", "is idle", ""),
    "polls": WorkerStyle("idle", "polls", "asks"),
    "empty_poll": WorkerStyle("idle", "got no job from its last poll", ""),
    "refused": WorkerStyle("refused", "was rejected", ""),
    "working": WorkerStyle("working", "is working", "holds"),
    "reports": WorkerStyle("working", "reports", "asks"),
    "failed": WorkerStyle("failed", "reports a failure", "asks"),
    "frozen": WorkerStyle("frozen", "is frozen", "hangs"),
    "hung": WorkerStyle("frozen", "hangs", "holds"),
    "crashed": WorkerStyle("crashed", "crashed", "hangs"),
    "zombie": WorkerStyle("zombie", "is a zombie", "snapped"),
}


_RECEIVER = WorkerStyle(face="", words="", line="")

_LOOKS = ("ready", "run", "ok", "dead", "wait", "ghost", "open", "plain")
_TITLES = ("What the queue knows", "What really happens")

_COLOURS = "".join(
    f"--jk-{name}:var(--{name},{colour});" for name, colour in PALETTE.items() if "cap" not in name
)
_STYLE = f".jk-scene{{{_COLOURS}}}" + " ".join(Path(__file__).with_name("scene.css").read_text("utf-8").split())
"""The CSS of a scene. It uses the board's theme colors, and the light ones in a notebook."""


def setup(facts: Mapping[str, Any]) -> Shown:
    """Draw the situation that a question is about, with the queue on the left and the workers on the right.

    Args:
        facts: the picture's description, from the question's TOML file. Each row under the key "left" has an
            icon, a title and boxes. A box is "color: label", as in "ready: 12 photos", or "→" for an arrow.
            Each row under "right" has a worker's state or an icon, then a title and a remark. The optional
            key "titles" replaces the two headings.
    """
    rows = [_draw_row_of_boxes(icon, title, boxes) for icon, title, *boxes in facts["left"]]
    left = Shown("".join(row.html for row in rows), "\n".join(row.text for row in rows))
    right = [draw_actor_row(*actor) for actor in facts["right"]]
    return draw_scene_halves(left, right, facts.get("titles", _TITLES))


def _draw_row_of_boxes(icon: str, title: str, boxes: Sequence[str]) -> Shown:
    parsed = [_parse_box(box) for box in boxes]
    spans = "".join(tag("span", raw=rich(words), cls=f"jk-bar jk-{look}") for look, words in parsed)
    html = tag("div", raw=render_row_label(icon, title) + tag("div", raw=spans, cls="jk-boxes"), cls="jk-row")
    text = ", ".join(words for _look, words in parsed).replace(", →,", " →")
    return Shown(html, f"{title}: {text}.")


def _parse_box(box: str) -> tuple[str, str]:
    """Split a box's description, such as "ready: 12 photos", into a color name and a label."""
    look, _, label = box.partition(": ")
    if look in _LOOKS:
        return look, label
    return ("arrow" if box == "→" else "plain"), box


def draw_scene_halves(left: Shown, right: Sequence[Shown], titles: Sequence[str] = _TITLES) -> Shown:
    """Combine the queue's half and the workers' half into one picture.

    If `right` is empty, the workers' half is left out.
    """
    html = tag("div", raw=tag("small", titles[0]) + left.html, cls="jk-left")
    if right:
        actors = "".join(actor.html for actor in right)
        html += tag("div", raw=tag("small", titles[1]) + actors, cls="jk-right")
    text = "\n".join([left.text, *(actor.text for actor in right)])
    whole = tag("div", raw=tag("div", raw=html), cls="jk-scene", role="img", **{"aria-label": text})
    return Shown(tag("style", raw=_STYLE) + whole, text)


def draw_actor_row(state: str, title: str, remark: str = "", hand: str = "") -> Shown:
    """Draw a worker or a receiver, such as a bank, as one row of a scene's right half.

    Args:
        state: one of `WORKER_STATES` for a worker, or else the name of a receiver's icon.
        title: the bold text.
        remark: the text below it, which can have `code` and **bold**.
        hand: the HTML of the job that a worker holds.
    """
    style = WORKER_STATES.get(state, _RECEIVER)
    line = tag("i", cls=f"jk-line jk-{style.line}")
    head = render_icon(state) if style is _RECEIVER else symbol(f"face-{style.face}", "jk-face")
    words = tag("span", raw=tag("b", title) + tag("span", raw=rich(remark)), cls="jk-words")
    html = tag("div", raw=line + hand + head + words, cls=f"jk-actor jk-is-{style.face}")
    return Shown(html, f"{title}: {remark}" if remark else f"{title}.")


def render_row_label(icon: str, title: str, note: str = "", look: str = "plain") -> str:
    """Return the icon, title and note at the start of a row in a scene's left half, as HTML."""
    words = tag("span", raw=tag("b", title) + tag("span", note), cls="jk-words")
    return tag("div", raw=render_icon(icon, look) + words, cls="jk-label")


def render_icon(name: str, look: str = "plain") -> str:
    """Return an icon as HTML, or the generic job icon if `name` is unknown."""
    known = f"icon-{_ICON_NAMES.get(name, name)}"
    return symbol(known if known in SYMBOLS else "icon-job", f"jk-icon jk-{look}")
