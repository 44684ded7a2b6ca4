"""Replays the lesson's recorded runs on its page, which starts no process and writes no project.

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

from lesson.props.your_queue_for_real.project import (
    build_file_listing,
    build_overview_card,
    read_project_template_files,
)
from lesson.props.your_queue_for_real.trace import Trace, TraceNote, story
from lesson.puzzles.judging import load_sample_solutions
from lesson.puzzles.your_queue_for_real.worker import Played, build_verdict
from lesson.questions import reveal

RECORDED = Path(__file__).parents[3] / "recorded" / "your_queue_for_real.json"
_NOTICE = (
    "**The results below are recorded runs** of real processes. To run your own queue and keep the project, "
    "open the lesson in Jupyter on your computer. Besides your own code, the project has these files:"
)


class RecordedSolutions(list[tuple[str, str, str]]):
    """The worker puzzle's sample solutions, each as its label, its code and its recorded result in HTML."""


def has_recorded_output(cell_id: str, source: str) -> bool:
    """Return whether the recording has a cell with this id and this source."""
    return bool(_load_recorded_cells().get(cell_id, {}).get("source") == source)


def load_recorded_outputs(cell_id: str) -> Iterator[object]:
    """Yield a cell's recorded outputs."""
    for kind, content in _load_recorded_cells()[cell_id]["outputs"]:
        if kind == "project":
            yield build_overview_card([_NOTICE], read_project_template_files())
        elif kind == "file":
            yield build_file_listing(content, read_project_template_files()[content])
        elif kind == "run":
            yield story(_parse_trace(content))
        elif kind == "reveal":
            yield reveal(*content)
        else:
            yield RecordedSolutions(
                (label, code, _render_recorded_verdict(content[label]))
                for label, code in load_sample_solutions("worker").items()
            )


def _render_recorded_verdict(rounds: list[Any]) -> str:
    played = [Played(number, _parse_trace(trace), faults) for number, trace, faults in rounds]
    return build_verdict(played).html


def _parse_trace(fields: dict[str, Any]) -> Trace:
    return Trace(**{**fields, "notes": [TraceNote(*note) for note in fields["notes"]]})


@cache
def _load_recorded_cells() -> dict[str, Any]:
    cells: dict[str, Any] = json.loads(RECORDED.read_text(encoding="utf-8"))
    return cells
