"""Lesson 13's architecture diagram: what a good whiteboard shows at the end of the third stage."""

from jobqueue.simulation.drawing.svg import frame, style_sheet, tag
from lesson.display import Shown, picture

_WIDTH, _HEIGHT, _BOX_WIDTH, _BOX_HEIGHT = 800, 430, 170, 78
_LEFT, _MIDDLE, _RIGHT = 20, 315, 610
_TOP, _CENTRE, _BOTTOM = 20, 176, 332

_STYLE = style_sheet("""
.ar-ours{fill:var(--ready-bg);stroke:var(--ready)}
.ar-theirs{fill:var(--bg);stroke:var(--ink-2);stroke-dasharray:5 3}
.ar-text{font:13px system-ui,"DejaVu Sans",sans-serif;fill:var(--ink)}
.ar-name{font-weight:700;fill:var(--ink)}.ar-arrow{stroke:var(--ink);stroke-width:1.5;fill:none}
""")
_BOXES = (  # the top left corner, whether the part belongs to the queue, and its name with two lines
    (_LEFT, _TOP, "theirs", ("Producers", "own data and outbox", "in one transaction")),
    (_MIDDLE, _TOP, "ours", ("API, stateless", "checks tenant, limits;", "picks the partition")),
    (_RIGHT, _TOP, "ours", ("Object store", "large payloads;", "the job has a link")),
    (_LEFT, _CENTRE, "ours", ("Sweeper", "expires leases,", "archives old jobs")),
    (_MIDDLE, _CENTRE, "ours", ("10 partitions", "each a database", "with a replica")),
    (_RIGHT, _CENTRE, "ours", ("Workers", "a pool for each", "class of job")),
    (_MIDDLE, _BOTTOM, "ours", ("Operators", "metrics, alerts,", "dead letters")),
    (_RIGHT, _BOTTOM, "theirs", ("Receivers", "bank, mail server;", "ignore a known key")),
)
_ARROWS = (  # the start, the tip, the label's lines, and the label's x, y and text anchor
    ((190, 59), (315, 59), ("1 submit,", "request key"), (252, 50, "middle")),
    ((400, 98), (400, 164), ("2 commit,", "then answer"), (390, 126, "end")),
    ((610, 215), (497, 215), ("3 claim, renew", "5 complete"), (554, 206, "middle")),
    ((695, 254), (695, 332), ("4 effect, with an", "idempotency key"), (685, 288, "end")),
    ((485, 59), (610, 59), ("put",), (547, 50, "middle")),
    ((695, 176), (695, 98), ("get",), (685, 142, "end")),
    ((190, 215), (315, 215), (), (0, 0, "")),
    ((400, 332), (400, 254), ("pause,", "redrive"), (390, 288, "end")),
)
_SUMMARY = (
    "Architecture: 1, a producer submits to the API with a request key. 2, the API commits the job to one of "
    "ten partitions, then answers. 3, a worker claims it and renews its lease. 4, it calls the receiver "
    "with an idempotency key. 5, it completes the job. A sweeper expires leases, operators pause and redrive, "
    "and an object store holds large payloads."
)


def architecture() -> Shown:
    """Draw the parts of the design, and number the steps of one job."""
    # Two frames peek out from behind the partitions' box, to show that there are several.
    parts = [_frame(_MIDDLE + shift, _CENTRE - shift, "ours") for shift in (12, 6)]
    for x, y, owner, (name, *lines) in _BOXES:
        middle = x + _BOX_WIDTH // 2
        parts += [_frame(x, y, owner), _text(name, middle, y + 24, "middle", "ar-text ar-name")]
        parts += [_text(line, middle, y + 45 + 18 * row, "middle") for row, line in enumerate(lines)]
    for start, end, label, (x, y, anchor) in _ARROWS:
        spacing = 26 if start[1] == end[1] else 18  # a level arrow runs between its two lines
        parts.append(_arrow(start, end))
        parts += [_text(line, x, y + spacing * row, anchor) for row, line in enumerate(label)]
    parts.append(_text("Dashed: not part of the queue.", _LEFT, _HEIGHT - 22, "start"))
    svg = frame(parts, _WIDTH, _HEIGHT, _SUMMARY, _STYLE)
    return Shown(picture(svg), _SUMMARY)


def _frame(x: int, y: int, owner: str) -> str:
    return tag("rect", cls=f"ar-{owner}", x=x, y=y, width=_BOX_WIDTH, height=_BOX_HEIGHT, rx=8)


def _text(words: str, x: int, y: int, anchor: str, cls: str = "ar-text") -> str:
    return tag("text", words, cls=cls, x=x, y=y, **{"text-anchor": anchor})


def _arrow(start: tuple[int, int], end: tuple[int, int]) -> str:
    """Draw a horizontal or vertical arrow."""
    start_x, start_y = start
    tip_x, tip_y = end
    length = abs(tip_x - start_x) + abs(tip_y - start_y)
    dx = (tip_x - start_x) // length
    dy = (tip_y - start_y) // length
    # Each barb goes 9 back from the tip, and 5 to one side.
    barbs = "".join(f"M{tip_x} {tip_y}l{-9 * dx + side * dy} {-9 * dy + side * dx}" for side in (-5, 5))
    return tag("path", cls="ar-arrow", d=f"M{start_x} {start_y}L{tip_x} {tip_y}{barbs}")
