"""A table with a column for each worker, and a row for each step: who did what, in which order."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from jobqueue.simulation.drawing.svg import tag

# Translucent colours fit a light and a dark page.
_CELL = "text-align:left;vertical-align:top;padding:3px 8px;border-left:2px solid #8886"
_ACROSS = "text-align:center;font-style:italic;padding:3px 8px;border-block:1px dashed #8886"
_TABLE = "width:100%;table-layout:fixed;border-collapse:collapse;margin:8px 0;font-size:13px;color:inherit"


class Step(NamedTuple):
    """One row: its worker, or None for a remark across all columns; its HTML; its background."""

    worker: str | None
    html: str
    tint: str = "none"


def worker_columns(workers: Sequence[str], steps: Iterable[Step]) -> str:
    """Return the table as HTML."""
    rows = ["".join(tag("th", f"worker {name}", style=_CELL) for name in workers)]
    for step in steps:
        if step.worker is None:
            rows.append(tag("td", raw=step.html, colspan=len(workers), style=_ACROSS))
        else:
            own = tag("td", raw=step.html, style=f"{_CELL};background:{step.tint}")
            empty = tag("td", style=_CELL)
            rows.append("".join(own if name == step.worker else empty for name in workers))
    return tag("table", raw="".join(tag("tr", raw=row, style="background:none") for row in rows), style=_TABLE)
