"""Replays lesson 14's recorded runs on its page, which starts no process and writes no project.

The recording has each cell's `source` and its `outputs`, by the cell's id. An output is a kind and a content:

    "project"   the cell wrote the project; the given files and a notice take its place
    "file"      the name of a file that the cell showed
    "run"       the fields of a `Trace`
    "reveal"    the arguments of `lesson.reveal`
    "ideas"     by each prepared worker's label, its `Played` rounds: all if it won seven, else the failed one

`tests/notebooks/test_for_real.py` compares it with fresh runs, and can rewrite it.
"""

import json
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

from lesson.props.l14_project import given_files, listing, overview
from lesson.props.l14_trace import Note, Trace, story
from lesson.puzzles.judging import ideas
from lesson.puzzles.l14_worker import Played, rounds_for, verdict_on
from lesson.questions import reveal

RECORDED = Path(__file__).parents[2] / "recorded" / "14_cells.json"
_NOTICE = (
    "**The results below are recorded runs** of real processes. To run your own queue and keep the project, "
    "open the lesson in Jupyter on your computer. Besides your own code, the project has these files:"
)


class RecordedIdeas(list[tuple[str, str, str]]):
    """The label, the code and the verdict's HTML of each prepared worker."""


def is_recorded(cell_id: str, source: str) -> bool:
    """Return whether the recording has a cell with this id and this source."""
    source = source.replace("%%worker\n", "%%worker rounds=8\n")  # an older copy shows a part of the same runs
    return bool(_cells().get(cell_id, {}).get("source") == source)


def recorded_outputs(cell_id: str, source: str) -> Iterator[object]:
    """Yield a cell's recorded outputs."""
    for kind, content in _cells()[cell_id]["outputs"]:
        if kind == "project":
            yield overview([_NOTICE], given_files())
        elif kind == "file":
            yield listing(content, given_files()[content])
        elif kind == "run":
            yield story(_trace(content))
        elif kind == "reveal":
            yield reveal(*content)
        else:
            numbers = rounds_for(source.splitlines()[0])
            yield RecordedIdeas(
                (label, code, _verdict(content[label], numbers)) for label, code in ideas("worker").items()
            )


def _verdict(rounds: list[Any], numbers: range) -> str:
    played = [Played(number, _trace(trace), faults) for number, trace, faults in rounds if number in numbers]
    return verdict_on(played, len(numbers)).html


def _trace(fields: dict[str, Any]) -> Trace:
    return Trace(**{**fields, "notes": [Note(*note) for note in fields["notes"]]})


@cache
def _cells() -> dict[str, Any]:
    cells: dict[str, Any] = json.loads(RECORDED.read_text(encoding="utf-8"))
    return cells
