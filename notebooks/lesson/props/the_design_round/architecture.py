"""The lesson's architecture diagram: what a good whiteboard shows at the end of the third stage."""

from collections.abc import Sequence
from typing import NamedTuple

from jobqueue.display.svg import frame, style_sheet, tag
from lesson.display import Shown, picture

# All sizes are pixels. The boxes stand in a grid of three columns and three rows.
_WIDTH, _HEIGHT = 800, 430
_BOX_WIDTH, _BOX_HEIGHT = 170, 78
_LEFT, _MIDDLE, _RIGHT = 20, 315, 610
_TOP, _CENTER, _BOTTOM = 20, 176, 332

_STYLE = style_sheet("""
.ar-ours{fill:var(--ready-bg);stroke:var(--ready)}
.ar-theirs{fill:var(--bg);stroke:var(--ink-2);stroke-dasharray:5 3}
.ar-overloaded{fill:var(--dead-bg);stroke:var(--dead);stroke-width:3}
.ar-text{font:13px "Inter Kit",system-ui,"DejaVu Sans",sans-serif;fill:var(--ink)}
.ar-name{font-weight:700;fill:var(--ink)}.ar-arrow{stroke:var(--ink);stroke-width:1.5;fill:none}
.ar-bar{fill:var(--ready)}.ar-hot{fill:var(--dead)}.ar-limit{fill:none;stroke:var(--ink);stroke-dasharray:4 3}
""")


class DiagramBox(NamedTuple):
    """A box in the diagram, with its top left corner at (x, y).

    A box that isn't part of the queue is dashed.
    """

    name: str
    lines: tuple[str, ...]
    x: int
    y: int
    is_ours: bool = True
    is_overloaded: bool = False
    width: int = _BOX_WIDTH
    height: int = _BOX_HEIGHT


class Label(NamedTuple):
    """An arrow's text.

    `anchor` says which part of its first line is at (x, y).
    """

    lines: tuple[str, ...]
    x: int
    y: int
    anchor: str


class Arrow(NamedTuple):
    """A horizontal or vertical arrow between two points (x, y)."""

    start: tuple[int, int]
    tip: tuple[int, int]
    label: Label | None = None


_PARTS = (
    DiagramBox("Producers", ("own data and outbox", "in one transaction"), x=_LEFT, y=_TOP, is_ours=False),
    DiagramBox("API", ("checks tenant, limits;", "picks the partition"), x=_MIDDLE, y=_TOP),
    DiagramBox("Object store", ("large payloads;", "the job has a link"), x=_RIGHT, y=_TOP),
    DiagramBox("Sweeper", ("expires leases,", "archives old jobs"), x=_LEFT, y=_CENTER),
    DiagramBox("10 partitions", ("each a database", "with a replica"), x=_MIDDLE, y=_CENTER),
    DiagramBox("Workers", ("a pool for each", "class of job"), x=_RIGHT, y=_CENTER),
    DiagramBox("Operators", ("metrics, alerts,", "dead letters"), x=_MIDDLE, y=_BOTTOM),
    DiagramBox(
        "Receivers", ("a bank accepts a key;", "an email can repeat"), x=_RIGHT, y=_BOTTOM, is_ours=False
    ),
)
_ARROWS = (
    Arrow(
        start=(190, 59), tip=(315, 59), label=Label(("1 submit,", "request key"), x=252, y=50, anchor="middle")
    ),
    Arrow(
        start=(400, 98), tip=(400, 164), label=Label(("2 commit,", "then respond"), x=390, y=126, anchor="end")
    ),
    Arrow(
        start=(610, 215),
        tip=(497, 215),
        label=Label(("3 claim, renew", "5 complete"), x=554, y=206, anchor="middle"),
    ),
    Arrow(
        start=(695, 254),
        tip=(695, 332),
        label=Label(("4 effect, with a key", "where possible"), x=685, y=288, anchor="end"),
    ),
    Arrow(start=(485, 59), tip=(610, 59), label=Label(("put",), x=547, y=50, anchor="middle")),
    Arrow(start=(695, 176), tip=(695, 98), label=Label(("get",), x=685, y=142, anchor="end")),
    Arrow(start=(190, 215), tip=(315, 215)),
    Arrow(start=(400, 332), tip=(400, 254), label=Label(("pause,", "redrive"), x=390, y=288, anchor="end")),
)


_SUMMARY = (
    "Architecture: 1, a producer submits to the API with a request key. 2, the API commits the job to one of "
    "ten partitions, then responds. 3, a worker claims the job and renews its lease. "
    "4, the worker calls the receiver, with an idempotency key if the receiver accepts one. "
    "5, the worker completes the job. "
    "A sweeper expires leases, operators pause and redrive, "
    "and an object store holds large payloads."
)


def architecture() -> Shown:
    """Draw the job queue's architecture diagram, with numbered arrows for the steps of one job."""
    # Two frames peek out from behind the partitions' box, to show that there are several.
    shapes = [_draw_box_outline(_MIDDLE + shift, _CENTER - shift, "ar-ours") for shift in (12, 6)]
    shapes += map(_draw_box, _PARTS)
    shapes += map(_draw_arrow, _ARROWS)
    shapes.append(_draw_text("Dashed boxes aren't part of the queue.", _LEFT, _HEIGHT - 22, "start"))
    svg = frame(shapes, _WIDTH, _HEIGHT, _SUMMARY, _STYLE)
    return Shown(picture(svg), _SUMMARY)


def draw_diagram(parts: Sequence[DiagramBox], arrows: Sequence[Arrow], overlay: str = "") -> Shown:
    """Draw these boxes and arrows in the architecture diagram's style, with the SVG `overlay` in front."""
    summary = "\n".join(f"{part.name}: {', '.join(part.lines)}." for part in parts if part.lines)
    shapes = [*map(_draw_box, parts), *map(_draw_arrow, arrows), overlay]
    margin = min(part.x for part in parts)
    width = max(part.x + part.width for part in parts) + margin
    height = max(part.y + part.height for part in parts) + margin
    svg = frame(shapes, width, height, summary, _STYLE)
    return Shown(tag("div", raw=svg, style=f"max-width:{width}px"), summary)


def _draw_box(part: DiagramBox) -> str:
    middle = part.x + part.width // 2
    look = "ar-ours" if part.is_ours else "ar-theirs"
    svg = _draw_box_outline(
        part.x, part.y, "ar-overloaded" if part.is_overloaded else look, part.width, part.height
    )
    svg += _draw_text(part.name, middle, part.y + 24, "middle", "ar-text ar-name")
    for row, line in enumerate(part.lines):
        svg += _draw_text(line, middle, part.y + 45 + 18 * row, "middle")
    return svg


def _draw_arrow(arrow: Arrow) -> str:
    start_x, start_y = arrow.start
    tip_x, tip_y = arrow.tip
    length = abs(tip_x - start_x) + abs(tip_y - start_y)
    dx = (tip_x - start_x) // length  # the direction: one of these is 0, and the other is 1 or -1
    dy = (tip_y - start_y) // length
    # Each barb goes 9 back from the tip, and 5 to one side.
    barbs = "".join(f"M{tip_x} {tip_y}l{-9 * dx + side * dy} {-9 * dy + side * dx}" for side in (-5, 5))
    svg = tag("path", cls="ar-arrow", d=f"M{start_x} {start_y}L{tip_x} {tip_y}{barbs}")

    if label := arrow.label:
        spacing = 26 if dy == 0 else 18  # a horizontal arrow runs between its label's two lines
        for row, line in enumerate(label.lines):
            svg += _draw_text(line, label.x, label.y + spacing * row, label.anchor)
    return svg


def _draw_box_outline(x: int, y: int, cls: str, width: int = _BOX_WIDTH, height: int = _BOX_HEIGHT) -> str:
    return tag("rect", cls=cls, x=x, y=y, width=width, height=height, rx=8)


def _draw_text(text: str, x: int, y: int, anchor: str, cls: str = "ar-text") -> str:
    return tag("text", text, cls=cls, x=x, y=y, **{"text-anchor": anchor})
