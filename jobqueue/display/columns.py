"""An HTML table that shows the steps of several workers in order, with a column for each worker."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from jobqueue.display.svg import tag

# Translucent colors work on both light and dark pages.
_CELL_STYLE = "text-align:left;vertical-align:top;padding:3px 8px;border-left:2px solid #8886"
_REMARK_STYLE = "text-align:center;font-style:italic;padding:3px 8px;border-block:1px dashed #8886"
_TABLE_STYLE = (
    "width:100%;table-layout:fixed;border-collapse:collapse;margin:8px 0;font-size:13px;color:inherit"
)


class Step(NamedTuple):
    """One row of the table of workers' steps.

    If `worker` is None, the row is a remark across all columns. `tint` is the background of the worker's cell.
    """

    worker: str | None
    html: str
    tint: str = "none"


def worker_columns(workers: Sequence[str], steps: Iterable[Step], titles: Sequence[str] = ()) -> str:
    """Render an HTML table with a column for each worker and a row for each step."""
    titles = titles or [f"worker {name}" for name in workers]
    rows = ["".join(tag("th", title, style=_CELL_STYLE) for title in titles)]
    for step in steps:
        if step.worker is None:
            rows.append(tag("td", raw=step.html, colspan=len(workers), style=_REMARK_STYLE))
        else:
            step_cell = tag("td", raw=step.html, style=f"{_CELL_STYLE};background:{step.tint}")
            empty_cell = tag("td", style=_CELL_STYLE)
            rows.append("".join(step_cell if name == step.worker else empty_cell for name in workers))
    return tag(
        "table", raw="".join(tag("tr", raw=row, style="background:none") for row in rows), style=_TABLE_STYLE
    )
