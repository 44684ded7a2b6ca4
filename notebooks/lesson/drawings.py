"""Box diagrams for lessons: a queue's parts, a band cycle's rounds, a crash between steps, and row locks.

They use the board's colours: a box's body says its state, and its cap says who it is.

Numbers are SVG pixels from the top left. The helpers at the end take them in this order:
`_box(words, x, y, width, height, look)`, `_text(words, x, y)` and `_arrow(words, from x, to x, y)`.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from math import ceil
from textwrap import wrap

from jobqueue.simulation.drawing.svg import frame, style_sheet, tag
from lesson.display import Shown, picture

_WIDTH = 920
_STYLE = style_sheet("""
.dr-text{font:14px system-ui,"DejaVu Sans",sans-serif;fill:var(--ink)}
.dr-code{font:13px ui-monospace,"DejaVu Sans Mono",monospace}.dr-bold{font-weight:700}
.dr-quiet{font-size:12px;fill:var(--ink-2)}.dr-red{fill:var(--dead)}.dr-green{fill:var(--ok)}
.dr-pink{fill:var(--cap-follow)}.dr-plain{fill:var(--bg);stroke:var(--edge)}
.dr-ready{fill:var(--ready-bg);stroke:var(--ready)}.dr-run{fill:var(--run-bg);stroke:var(--run)}
.dr-ok{fill:var(--ok-bg);stroke:var(--ok)}.dr-bad{fill:var(--dead-bg);stroke:var(--dead)}
.dr-never{fill:none;stroke:var(--edge);stroke-dasharray:4 3}
.dr-ring{fill:none;stroke:var(--cap-follow);stroke-width:3}
.dr-line{fill:none;stroke:var(--ink-2);stroke-width:1.5}.dr-crack{fill:none;stroke:var(--dead);stroke-width:3}
.dr-locked{fill:none;stroke:var(--ink);stroke-width:2}.dr-lock{fill:var(--ink)}
""")


def parts() -> Shown:
    """Draw the parts of a system with a job queue, and the calls between them."""
    shapes = [
        _box("Producer", 16, 66, 120, 56, "dr-plain"),
        _text("your web app", 76, 142, "dr-quiet", "middle"),
        _arrow("submit", 140, 226, 94),
        _box("", 230, 24, 220, 140, "dr-plain"),
        _text("Queue", 340, 48, "dr-bold", "middle"),
        *(_box(f"J{3 - place}", 256 + 58 * place, 72, 50, 44, "dr-ready") for place in range(3)),
        _text("in memory or in a database", 340, 146, "dr-quiet", "middle"),
        _arrow("poll", 586, 454, 56),
        _arrow("job and lease", 454, 586, 98),
        _arrow("complete or fail", 586, 454, 140),
        _box("Worker A", 590, 40, 110, 50, "dr-run"),
        _box("Worker B", 590, 100, 110, 50, "dr-run"),
        _arrow("effect", 704, 776, 94),
        _box("Receiver", 780, 66, 124, 56, "dr-plain"),
        _text("mail server, bank", 842, 142, "dr-quiet", "middle"),
    ]
    words = (
        "A producer submits jobs to the queue. Workers poll it, get a job with a lease, and report. "
        "Their work has an effect on a receiver, such as a mail server or a bank."
    )
    return _drawing(shapes, 188, words)


def rounds(cycle: str, bands: str, yours: int | None = None) -> Shown:
    """Draw hand-outs in the slots of a cycle, one row for each round. A skipped slot is dashed.

    Args:
        cycle: the slots, such as "HHHNNL".
        bands: the band of each job that the queue handed out, in order.
        yours: the place in `bands` of a job to point out.
    """
    if not set(bands) <= set(cycle):
        raise ValueError(f"rounds: the cycle {cycle} has no slot for each of {bands}")
    slots: list[int | None] = []  # for each slot, the place in `bands` of the job that took it
    for place, band in enumerate(bands):
        while cycle[len(slots) % len(cycle)] != band:
            slots.append(None)
        slots.append(place)
    shapes = []
    for slot, taken_by in enumerate(slots):
        row, column = divmod(slot, len(cycle))
        x, y = 100 + 60 * column, 14 + 56 * row
        band = cycle[column]
        if column == 0:
            shapes.append(_text(f"round {row + 1}", 16, y + 28, "dr-quiet"))
        if taken_by is None:
            shapes += [
                _box("", x, y, 50, 46, "dr-never"),
                _text(f"no {band}", x + 25, y + 28, "dr-quiet", "middle"),
            ]
            continue
        shapes += [
            _box("", x, y, 50, 46, "dr-ok"),
            tag("rect", cls=f"cap-{band}", x=x + 2, y=y + 2, width=46, height=19, rx=4),
            _text(band, x + 25, y + 17, f"on-cap on-{band}", "middle"),
            _text(f"#{taken_by + 1}", x + 25, y + 39, "dr-code", "middle"),
        ]
        if taken_by == yours:
            label = _text("yours", 104 + 60 * len(cycle), y + 28, "dr-bold dr-pink")
            shapes += [_box("", x - 3, y - 3, 56, 52, "dr-ring"), label]
    height = 18 + 56 * ceil(len(slots) / len(cycle))
    return _drawing(shapes, height, f"Hand-outs: {' '.join(bands)}", 170 + 60 * len(cycle))


def crashes(orders: Mapping[str, Sequence[str]], survived: int, effect: str = "send") -> Shown:
    """Draw worker A crashing after some of its steps, what B does then, and how many emails go out.

    Args:
        orders: a worker's steps, by the name of their order. One is "report": without it, B gets the job.
        survived: how many steps A finishes.
        effect: the step that sends the email.
    """

    def look_of(step: str) -> str:
        return "dr-run" if step == effect else "dr-plain"

    shapes, lines = [], []
    for row, (name, steps) in enumerate(orders.items()):
        y = 48 + 112 * row
        done = steps[:survived]
        again = [] if "report" in done else list(steps)
        sent = [*done, *again].count(effect)
        shapes += [_text(name, 16, y - 24, "dr-bold"), _text("A", 16, y + 25, "dr-bold")]
        for place, step in enumerate(steps):
            look = look_of(step) if place < survived else "dr-never"
            shapes.append(_box(step, 38 + 104 * place, y, 82, 40, look))
        crack = 27 + 104 * survived
        shapes += [
            tag("path", cls="dr-crack", d=f"M{crack + 4} {y - 8}l-8 18l8 8l-8 14l6 16"),
            _text("crash", crack, y + 63, "dr-bold dr-red", "middle"),
        ]
        left = 80 + 104 * len(steps)
        if again:
            shapes += [_text("the lease expires, and B gets the job", left, y - 8, "dr-quiet")]
            shapes += [_text("B", left, y + 25, "dr-bold")]
        else:
            shapes.append(_text("The queue has A's report: no retry.", left, y + 25, "dr-quiet"))
        for place, step in enumerate(again):
            shapes.append(_box(step, left + 22 + 92 * place, y, 82, 40, look_of(step)))
        outcome = {0: "✗ no email: lost", 1: "✓ 1 email"}.get(sent, f"✗ {sent} emails: duplicate")
        shapes.append(_box(outcome, 714, y, 192, 40, "dr-ok" if sent == 1 else "dr-bad"))
        lines.append(
            f"{name}: A does {', '.join(done)} and crashes; B does {', '.join(again) or 'nothing'}. {outcome}"
        )
    return _drawing(shapes, 12 + 112 * len(orders), "\n".join(lines))


def locks(said: Sequence[Sequence[str]], rows: Sequence[Sequence[str]]) -> Shown:
    """Draw the database sessions' SQL statements beside the resulting table and its row locks.

    Args:
        said: each statement's session, SQL and result.
        rows: each committed row's number, status and worker, and the session that holds its lock.
    """
    shapes = [_text("Statements", 16, 24, "dr-bold")]
    lines = []
    y = 52
    for who, sql, result in said:
        statement = _in_brief(sql)
        if result not in {"", "done"}:
            statement += f"  → {result}"
        # A normal result is "done" or numbers, such as "1, 2". Anything else, like "waits", is drawn in red.
        is_trouble = sql == "crash" or not re.fullmatch(r"done|[\d, ]+", result)
        shapes += [tag("rect", cls="cap-other", x=16, y=y - 15, width=24, height=20, rx=4)]
        shapes += [_text(who, 28, y, "on-cap", "middle")]
        for line in wrap(statement, 56):
            shapes.append(_text(line, 50, y, "dr-code dr-red dr-bold" if is_trouble else "dr-code"))
            y += 24
        lines.append(f"{who}  {statement}")
    if rows:
        shapes.append(_text("Table jobs now, as committed", 520, 24, "dr-bold"))
    for place, (number, status, worker, holder) in enumerate(rows):
        top = 36 + 32 * place
        state = f"{number}  {status}, worker {worker}" if worker else f"{number}  {status}"
        shapes += [_box("", 520, top, 230, 27, "dr-ready" if status == "PENDING" else "dr-run")]
        shapes += [_text(state, 532, top + 18, "dr-code")]
        if holder:
            shapes += [
                _box("", 520, top, 230, 27, "dr-locked"),
                tag("path", cls="dr-locked", d=f"M764 {top + 12}v-3a4 4 0 0 1 8 0v3"),
                tag("rect", cls="dr-lock", x=761, y=top + 12, width=14, height=10, rx=2),
                _text(f"locked by {holder}", 782, top + 19, "dr-bold"),
            ]
        lines.append(f"row {state}" + (f", locked by {holder}" if holder else ""))
    return _drawing(shapes, max(y - 8, 44 + 32 * len(rows)), "\n".join(lines))


def _in_brief(sql: str) -> str:
    """Return a statement's verb and its locking clause: the cell above the picture has the rest.

    >>> _in_brief("SELECT number FROM jobs LIMIT 1 FOR UPDATE"), _in_brief("COMMIT")
    ('SELECT … FOR UPDATE', 'COMMIT')
    """
    verb, _, rest = sql.partition(" ")
    clauses = re.findall(r"count\(\*\)|FOR UPDATE(?: SKIP LOCKED| NOWAIT)?", rest, re.IGNORECASE)
    return " ".join([verb, "…", *clauses]) if rest else verb


def _drawing(shapes: Iterable[str], height: int, words: str, width: int = _WIDTH) -> Shown:
    svg = frame(shapes, width, height, words, _STYLE)
    return Shown(picture(svg, min(1, width / _WIDTH)), words)


def _box(words: str, x: int, y: int, width: int, height: int, look: str) -> str:  # noqa: PLR0917 - a rectangle
    shape = tag("rect", cls=look, x=x, y=y, width=width, height=height, rx=6)
    looks = "dr-quiet" if look == "dr-never" else ""
    return shape + (_text(words, x + width // 2, y + height // 2 + 5, looks, "middle") if words else "")


def _arrow(words: str, start: int, tip: int, y: int) -> str:
    back = -8 if tip > start else 8
    line = tag("path", cls="dr-line", d=f"M{start} {y}H{tip}m{back} -5L{tip} {y}l{back} 5")
    return line + _text(words, (start + tip) // 2, y - 8, "dr-quiet", "middle")


def _text(words: str, x: int, y: int, looks: str = "", anchor: str = "start") -> str:
    return tag("text", words, cls=f"dr-text {looks}".strip(), x=x, y=y, **{"text-anchor": anchor})
