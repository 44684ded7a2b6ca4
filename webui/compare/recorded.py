"""Runs that were recorded, for the table and for machines that can't run the systems.

`jobkit compare` tries a failure, such as a crashed worker, on a queue *system*, such as Celery. That experiment
is called a `story` here, and a `Run` is what happened in it. Each system has default settings, and `safer`
ones.
"""

import json
from collections.abc import Iterable
from dataclasses import replace
from functools import cache
from pathlib import Path

from webui.compare.driver import Progress, describe_why_cannot_run, run_experiment
from webui.compare.outcome import Run, RunEvent
from webui.compare.systems import STORIES, SYSTEMS, Settings, find

RECORDED = Path(__file__).with_name("recorded.jsonl")
"""The file of recorded runs, one a line. `pytest -m long tests/webui/test_compare.py --rewrite` renews it."""


class NotRecordedError(ValueError):
    """No run with these settings is recorded.

    The message says how to run the experiment live.
    """


@cache
def recorded_runs() -> tuple[Run, ...]:
    """Load all recorded experiment runs from recorded.jsonl."""
    runs = []
    for row in RECORDED.read_text(encoding="utf-8").splitlines():
        system, story, settings, versions, millis, lines = json.loads(row)
        runs.append(Run(system, story, settings, versions, millis, tuple(RunEvent(*line) for line in lines)))
    return tuple(runs)


def save_recorded_runs(runs: Iterable[Run]) -> None:
    """Overwrite recorded.jsonl with these runs."""
    rows = []
    for run in runs:
        values = [run.system, run.story, run.settings, run.versions, run.millis, run.lines]
        rows.append(json.dumps(values, separators=(",", ":")) + "\n")
    RECORDED.write_text("".join(rows), encoding="utf-8")
    recorded_runs.cache_clear()


def recorded(system: str, story: str, settings: Settings, why: str = "Your own run can differ.") -> Run:
    """Return the recorded run of the experiment `story` on a queue system with these settings.

    `why` tells the user why the run isn't live. Raise `NotRecordedError` if there is no such recording.
    """
    for run in recorded_runs():
        if (run.system, run.story, run.settings) == (system, story, settings):
            return replace(run, why_recorded=why)
    raise NotRecordedError(f"No run with these settings is recorded. {why}")


def live_or_recorded(system: str, story: str, changes: Settings, *, safer: bool, progress: Progress) -> Run:
    """Run an experiment live if the system is installed, and else return its recording.

    Raises:
        ValueError: a name or a setting is wrong, or the run can't be played and isn't recorded.
        RunFailedError: one of the system's processes failed.
    """
    find("experiment", story, STORIES)
    settings = find("system", system, SYSTEMS).settings(changes, safer=safer)
    why = describe_why_cannot_run(system)
    return recorded(system, story, settings, why) if why else run_experiment(system, story, settings, progress)


def table() -> dict[str, list[Run]]:
    """Return the recorded runs for the table that compares the queue systems, by row title.

    Each system has a row for its default settings and a row for its safer ones. A row has one run per
    experiment.
    """
    rows = {}
    for name, system in SYSTEMS.items():
        for safer in (False, True):
            title = f"{system.title}, safer" if safer else system.title
            settings = system.settings({}, safer=safer)
            rows[title] = [recorded(name, story, settings) for story in STORIES]
    return rows
