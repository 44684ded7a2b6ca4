"""The lesson's charts: a backlog, and a run of the load lab with its useful and wasted work.

The load lab simulates a busy queue whose jobs all call one service, the bank. A run has a sample of its counts
for each second. A `Shown` is a cell's output, as HTML and as text.
"""

from collections.abc import Sequence
from dataclasses import fields, replace
from functools import cache
from typing import Any

from jobqueue.simulation.load import PRESETS, LoadRun, curves, simulate, verdict_of
from lesson.cell_errors import LessonError, WrongNameError
from lesson.charts import bars, render_chart_card, render_legend
from lesson.display import Shown


class UnknownPresetError(LessonError, LookupError):
    """The load lab has no preset of this name."""


def backlog_chart(waiting: Sequence[int], full: int = 0) -> Shown:
    """Chart the backlog after each second, with a sentence on how the backlog ends.

    `full` sets the top of the scale, so that runs can be compared.
    """
    if not any(waiting):
        summary = "No job is left waiting."
    elif waiting[-1]:
        summary = f"After {len(waiting)} s, the backlog is {waiting[-1]:,}."
    else:
        summary = f"The backlog is gone after {waiting.index(0) + 1} s."
    seconds = range(1, len(waiting) + 1)
    return bars({"waiting": waiting}, seconds, title="Waiting jobs", axis="second", full=full, says=summary)


@cache
def load(preset: str, **changes: Any) -> LoadRun:
    """Simulate two minutes of one of the load lab's presets.

    Keyword arguments change the preset's settings, as in `budget=True`.
    """
    if preset not in PRESETS:
        raise UnknownPresetError(f"There is no preset {preset!r}. Choose one of: {', '.join(PRESETS)}.")
    settings = PRESETS[preset].settings
    known = [field.name for field in fields(settings)]
    for name in changes:
        if name not in known:
            raise WrongNameError(f"There is no setting {name!r}. Choose one of: {', '.join(known)}.")
    return simulate(replace(settings, **changes))


def load_chart(run: LoadRun, most_attempts: int = 0, most_waiting: int = 0) -> Shown:
    """Chart a load run's attempts and backlog.

    `most_attempts` and `most_waiting` set the tops of the two scales, so that runs can be compared.
    """
    title = "Attempts and backlog"
    if outage := run.settings.outage:
        title += f"; the bank is down from {outage.start // 1000} s to {outage.stop // 1000} s"
    last = run.samples[-1]
    attempts = f"In total, {last.done:,} attempts succeeded and {last.wasted:,} failed."
    backlog = f"At the end, the backlog is {last.backlog:,}."
    parts = [
        render_legend({"successful attempts per second": "good", "failed attempts per second": "wasted"}),
        curves.draw(run, curves.attempts(run), attempts, full=most_attempts),
        render_legend({"waiting jobs": "plain"}),
        curves.draw(run, curves.backlog(run), backlog, full=most_waiting),
        curves.time_axis(run),
    ]
    verdict = str(verdict_of(run))
    return Shown(render_chart_card(title, parts, verdict), "\n".join([title, attempts, backlog, verdict]))
