"""Replays the lesson's recorded outputs on its web page and in a browser's Python, where no worker can start.

The recording has each cell's `source` and its `outputs`, by the cell's id. An output is a kind and a content:

    "folder"    the cell made the lesson's folder; a notice about the recording takes its place
    "moment"    the fields of a `Moment`: the picture that `lesson.follow` showed
    "reveal"    the arguments of `lesson.reveal`
    any other   printed text

`tests/notebooks/test_first_lesson.py` compares it with a fresh run, and can rewrite it.
"""

import json
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

from lesson.display import Shown, card, rich
from lesson.kernel import IN_BROWSER, find_ipython_shell
from lesson.props.start_here.moment import Moment, draw_job_snapshot
from lesson.questions import reveal

RECORDED = Path(__file__).parents[3] / "recorded" / "start_here.json"
"""The recording of the cells that need the worker or its folder."""

_NOTICE = "**The results below are a recorded run** of a real worker. To run this code yourself and change it,"
_ON_A_PAGE = f"{_NOTICE} open the lesson in Jupyter."  # the page's header says how
_IN_BROWSER = f"{_NOTICE} install the kit, and open the lesson with `jobkit lab`."


class PrintedText(str):
    """A cell's printed text, which displays without quotes."""

    __slots__ = ()

    def __repr__(self) -> str:
        return self.rstrip()


def has_recorded_output(cell_id: str, source: str) -> bool:
    """Return whether the recording has a cell with this id and exactly this source."""
    return bool(_load_recorded_cells().get(cell_id, {}).get("source") == source)


def load_recorded_outputs(cell_id: str) -> Iterator[object]:
    """Yield a cell's recorded outputs.

    The reader's current guess is judged against the recorded result.
    """
    for kind, content in _load_recorded_cells()[cell_id]["outputs"]:
        if kind == "folder":
            notice = _IN_BROWSER if IN_BROWSER else _ON_A_PAGE
            yield Shown(card([rich(notice)]), notice.replace("*", ""))
        elif kind == "moment":
            yield draw_job_snapshot(Moment(**content))
        elif kind == "reveal":
            yield reveal(*content)
        else:
            yield PrintedText(content)


def replay(cell_id: str) -> None:
    """Display a cell's recorded outputs.

    `jobkit site --lite` replaces the cell's code with this call.
    """
    if find_ipython_shell() is not None:
        from IPython.display import display  # noqa: PLC0415 - only a notebook gets here

        display(*load_recorded_outputs(cell_id))


@cache
def _load_recorded_cells() -> dict[str, Any]:
    cells: dict[str, Any] = json.loads(RECORDED.read_text(encoding="utf-8"))
    return cells
