"""Lesson 12's runs on real queues, as pictures. `webui.compare` plays them, or has them recorded."""

from importlib import import_module
from typing import Any

from jobqueue.simulation.drawing.svg import PALETTE, tag
from lesson.display import Drag, Shown, card, coloured, not_in_browser, status_line
from lesson.views import drawn

_GRID = "border-collapse:separate;border-spacing:2px;table-layout:auto;margin:0"
_CELL = "text-align:left;padding:3px 10px;white-space:nowrap;border-radius:4px"
_LOOKS = {
    "done once": "ok",
    "done again": "run",
    "lost": "dead",
    "loops": "dead",
    "failed": "ready",
    "stuck": "wait",
    "never starts": "wait",
}
"""Each outcome's colour: green is right, amber a duplicate, red silent harm, blue an error, grey a wait."""
_LISTING = "font:12px/1.45 ui-monospace,'DejaVu Sans Mono',monospace;white-space:pre-wrap;margin:4px 0"


class RealRun(Shown):
    """One experiment on a real queue, shown as a timeline. `outcome` is its short result, such as "lost"."""

    def __init__(self, run: Any, guess: str | None = None) -> None:
        self.outcome: str = run.outcome
        is_right = None if guess is None else guess == run.outcome
        said = {None: "", True: " That's what you guessed.", False: f" You guessed “{guess}”."}[is_right]
        lines = "\n".join(map(run.sentence, run.lines))
        parts = [
            tag("b", run.title),
            drawn(run.timeline(), (), "", ()).html(),
            tag("div", run.summary() + said),
            tag("details", raw=tag("summary", "What happened") + tag("pre", lines, style=_LISTING)),
            tag("details", raw=tag("summary", "The task that ran") + real_task(run.system).html),
            tag("small", run.source, style="white-space:pre-line"),
        ]
        super().__init__(card(parts, right=is_right), f"{run.title}\n{run.summary()}{said}\n{run.source}")


class NoRun(Shown):
    """The output shown when an experiment can't run and isn't recorded: the reason, and what to do."""

    outcome = "no run"

    def __init__(self, why: str) -> None:
        super().__init__(card([tag("div", why)], right=False), why)


def real_run(
    system: str, story: str, *, safer: bool = False, guess: str | None = None, **settings: bool | int
) -> RealRun | NoRun:
    """Run a failure experiment on a real queue, in up to about 20 s. If it isn't installed, show a recording.

    Args:
        system: "celery", "rq", "dramatiq", "huey", "sqs" or "jobkit".
        story: "crash", "zombie", "slow", "delayed" or "poison".
        safer: use the settings that people usually choose so as not to lose jobs.
        guess: the outcome that you expect.
        settings: changes to the system's settings.
    """
    if guess is not None:
        _compare_module("systems").find("outcome", guess, _compare_module("outcome").OUTCOMES)
    recorded = _compare_module("recorded")
    try:
        with status_line() as say:
            run = recorded.live_or_recorded(system.lower(), story, settings, safer=safer, progress=say)
    except recorded.NotRecordedError as error:
        return NoRun(str(error))
    return RealRun(run, guess)


def real_task(system: str) -> Shown:
    """Show the source code of the task that a queue system runs in the experiments."""
    source = _compare_module("source").task_source(system.lower())
    return Shown(card([tag("pre", raw=coloured(source), style=_LISTING)]), source)


def real_runs(story: str, *, safer: bool = False) -> Drag:
    """Let the reader choose a queue system, and show its recorded run of this experiment."""
    systems = _compare_module("systems").SYSTEMS

    def draw(name: str) -> RealRun:
        return RealRun(
            _compare_module("recorded").recorded(name, story, systems[name].settings({}, safer=safer))
        )

    return Drag(draw, "system", list(systems), lambda name: systems[name].title, start="celery")


def all_real_runs() -> Shown:
    """Show the outcomes of all recorded runs as a table, and say what each system's "safer" is."""
    stories, table = _compare_module("systems").STORIES, _compare_module("recorded").table()
    rows = ["".join(tag("th", name, scope="col", style=_CELL) for name in ("system", *stories))]
    rows += [
        tag("th", title, scope="row", style=_CELL) + "".join(map(_outcome_cell, runs))
        for title, runs in table.items()
    ]
    grid = tag("table", raw="".join(tag("tr", raw=row) for row in rows), style=_GRID)
    safer = [
        f"{system.title}, safer: it {system.safer_words}."
        for system in _compare_module("systems").SYSTEMS.values()
    ]
    note = (
        "Recorded runs; `jobkit compare` names the versions. *: the zombie's result replaces the new holder's. "
        f"“Stuck”: not handed out again in the {_compare_module('driver').WATCH_SECONDS} s that we watched."
    )
    parts = [
        tag("div", raw=grid, style="overflow-x:auto;contain:inline-size", tabindex=0),
        tag("ul", raw="".join(tag("li", words) for words in safer)),
        tag("small", note.replace("`", "")),
    ]
    lines = [" | ".join(["", *stories])]
    lines += [" | ".join([title, *(run.brief for run in runs)]) for title, runs in table.items()]
    return Shown(card(parts), "\n".join([*lines, *safer, note]))


def _outcome_cell(run: Any) -> str:
    look = _LOOKS[run.outcome]
    return tag("td", run.brief, style=f"{_CELL};color:{PALETTE[look]};background:{PALETTE[f'{look}-bg']}")


def _compare_module(name: str) -> Any:
    """Import a module of `webui.compare` on demand. A `run` in this file is a result from that package."""
    not_in_browser("processes")  # the site that runs in a browser has no webui
    return import_module(f"webui.compare.{name}")
