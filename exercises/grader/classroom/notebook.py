"""Grades the answer in an nbgrader notebook, from that notebook's last cell.

Notebooks that teachers have handed out import `points` from this module, so it must keep its name and its
place. `exercises/classroom/nbgrader.py` writes those notebooks.
"""

import builtins
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from exercises.classroom.answer_code.answer_cells import find_newest_answer
from exercises.classroom.answer_code.required_code import describe_required_code
from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import find, scale_time_limits
from exercises.grader.reports import report
from exercises.migration import translate_exercise

# The time limit is this many times that of `jobkit check`, since nbgrader never tries again.
TIME_LIMIT_FACTOR = 4


def points(name: str, cells: Sequence[str] | None = None) -> int:
    """Check the newest cell that answers an exercise, print the report, and return the points earned.

    Nothing is written to standard error, because nbgrader would treat that as a failure.

    Args:
        name: The exercise's name, such as "newest_wins". A notebook from release 0.12.0 passes its number.
        cells: The texts of the cells that were run, oldest first; by default those of this notebook.
    """
    exercise = find(translate_exercise(name))
    answer = find_newest_answer(exercise, _list_executed_cells() if cells is None else cells)
    if answer is None:
        print(
            f"No cell that was run defines {describe_required_code(exercise)}. "
            "Run the cell with your answer first."
        )
        return 0
    result = runner.run(
        scale_time_limits(exercise, TIME_LIMIT_FACTOR), answer.encode(), Path(f"{exercise.id}.py")
    )
    for line in report.build_report(result, exercise, commands=False):
        print(line.text)
    return result.points


def _list_executed_cells() -> list[str]:
    """Return the text of each cell that this kernel has run, oldest first, including those that failed."""
    shell: Any = getattr(builtins, "get_ipython", lambda: None)()
    return list(shell.history_manager.input_hist_raw) if shell is not None else []
