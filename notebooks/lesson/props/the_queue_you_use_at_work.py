"""The lesson's experiments on real queues, such as Celery and RQ, as pictures and as a table.

`webui/compare/` does the work: it plays an experiment (a *story*, such as "crash") on a *system*, or has a
recording of that, and returns a `Run`. This module only displays runs. `import lesson` imports it, also in a
browser, where there is no `webui`. So each function checks for that, and only then imports what it needs.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from typing import TYPE_CHECKING

from jobqueue.display.svg import PALETTE, tag
from jobqueue.display.timelines.timeline_svg import TimelinePicture
from lesson.cell_errors import LessonError
from lesson.display import Shown, card, coloured
from lesson.kernel import not_in_browser, status_line
from lesson.slider import Drag

if TYPE_CHECKING:
    from webui.compare.outcome import Run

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
"""Each outcome's color: green is right, amber a duplicate, red silent harm, blue an error, gray a delay."""
_LISTING = (
    "font:12px/1.45 'Mono Kit',ui-monospace,'DejaVu Sans Mono',monospace;white-space:pre-wrap;margin:4px 0"
)


class WrongChoiceError(LessonError, ValueError):
    """The learner has named an unknown system, experiment or setting.

    A notebook shows this error without a traceback.
    """


class RealRun(Shown):
    """One experiment on a real queue, shown as a timeline.

    `outcome` is its short result, such as "lost".
    """

    def __init__(self, run: "Run") -> None:
        run = _name_first_worker_a(run)
        self.outcome = run.outcome
        summary = run.summary()

        journal = "\n".join(run.sentence(line) for line in run.lines)
        setup = f"{run.title}.\n{run.source}"
        origin = (
            "The setup of this recorded run, and how to run it live"
            if run.why_recorded
            else "The setup of this live run"
        )
        parts = [
            tag("b", _format_short_title(run)),
            TimelinePicture(run.timeline(), standalone=True).html(),
            tag("div", summary),
            tag("details", raw=tag("summary", "What happened") + tag("pre", journal, style=_LISTING)),
            tag("details", raw=tag("summary", "The task that ran") + real_task(run.system).html),
            tag("details", raw=tag("summary", origin) + tag("small", setup, style="white-space:pre-line")),
        ]
        super().__init__(card(parts), f"{run.title}\n{summary}\n{run.source}")


class NoRun(Shown):
    """The output shown when an experiment can't run and isn't recorded: the reason, and what to do."""

    outcome = "no run"

    def __init__(self, why: str) -> None:
        super().__init__(card([tag("div", why, style="white-space:pre-line")], right=False), why)


def real_run(system: str, story: str, *, safer: bool = False, **settings: bool | int) -> RealRun | NoRun:
    """Run a failure experiment on a real queue, which takes up to about 20 s.

    If that queue system isn't installed, show a recording.

    Args:
        system: "celery", "rq", "dramatiq", "huey", "sqs" or "jobkit".
        story: "crash", "zombie", "slow", "delayed" or "poison".
        safer: use the settings that people usually choose so as not to lose jobs.
        settings: changes to the system's settings.
    """
    not_in_browser("processes")
    from webui.compare import recorded, systems  # noqa: PLC0415

    with _reraise_as_wrong_choice():  # before the long run
        systems.find("system", system.lower(), systems.SYSTEMS).settings(settings, safer=safer)
        systems.find("experiment", story, systems.STORIES)
    try:
        with status_line() as say:
            run = recorded.live_or_recorded(system.lower(), story, settings, safer=safer, progress=say)
    except recorded.NotRecordedError as error:
        return NoRun(
            "\n".join([str(error), "These runs are recorded:", *_format_recorded_calls(system.lower(), story)])
        )
    return RealRun(run)


def real_task(system: str) -> Shown:
    """Show the source code of the task that a queue system runs in the experiments."""
    not_in_browser("processes")
    from webui.compare.source import task_source  # noqa: PLC0415

    with _reraise_as_wrong_choice():
        source = task_source(system.lower())
    return Shown(card([tag("pre", raw=coloured(source), style=_LISTING)]), source)


def real_runs(story: str, *, safer: bool = False) -> Drag:
    """Let the reader choose a queue system, and show its recorded run of this experiment."""
    not_in_browser("processes")
    from webui.compare.recorded import recorded  # noqa: PLC0415
    from webui.compare.systems import STORIES, SYSTEMS, find  # noqa: PLC0415

    with _reraise_as_wrong_choice():
        find("experiment", story, STORIES)

    def draw_recorded_run(system: str) -> RealRun:
        settings = SYSTEMS[system].settings({}, safer=safer)
        return RealRun(recorded(system, story, settings))

    return Drag(
        draw_recorded_run, "system", list(SYSTEMS), words=lambda system: SYSTEMS[system].title, start="celery"
    )


def all_real_runs() -> Shown:
    """Show the outcomes of all recorded runs as a table, and describe each system's safer settings."""
    not_in_browser("processes")
    from webui.compare import driver, recorded, systems  # noqa: PLC0415

    table = _build_outcome_table(list(systems.STORIES), recorded.table())
    safer = [
        f"{system.title} with the safer settings {system.safer_words}." for system in systems.SYSTEMS.values()
    ]
    note = (
        "These runs are recorded, and `jobkit compare` lists the versions that were used. "
        "A * means that the zombie's result overwrites the second worker's result. "
        f"“Stuck” means that the job wasn't delivered again in the {driver.WATCH_SECONDS} s that we watched."
    )
    parts = [
        tag("div", raw=table.html, style="overflow-x:auto;contain:inline-size", tabindex=0),
        tag("ul", raw="".join(tag("li", sentence) for sentence in safer)),
        tag("small", note.replace("`", "")),
    ]
    return Shown(card(parts), "\n".join([table.text, *safer, note]))


@contextmanager
def _reraise_as_wrong_choice() -> Iterator[None]:
    try:
        yield
    except ValueError as error:
        raise WrongChoiceError(str(error)) from error


def _format_run_settings(run: "Run") -> tuple[bool, str]:
    """Return whether a run uses the safer settings, and its other settings as text like ", lease=9"."""
    from webui.compare.systems import SYSTEMS  # noqa: PLC0415

    system = SYSTEMS[run.system]
    safer = system.safer.items() <= run.settings.items()
    usual = system.settings({}, safer=safer)
    return safer, "".join(f", {name}={value}" for name, value in run.settings.items() if value != usual[name])


def _format_short_title(run: "Run") -> str:
    from webui.compare.systems import SYSTEMS  # noqa: PLC0415

    safer, changes = _format_run_settings(run)
    return f"{SYSTEMS[run.system].title}, {run.story}, safer settings{changes}" if safer else run.title


def _format_recorded_calls(system: str, story: str) -> Iterator[str]:
    """Yield the source of a `lesson.real_run` call for each recorded run of an experiment."""
    from webui.compare.recorded import recorded_runs  # noqa: PLC0415

    for run in recorded_runs():
        if (run.system, run.story) == (system, story):
            safer, changes = _format_run_settings(run)
            yield f'lesson.real_run("{system}", "{story}", safer={safer}{changes})'


def _name_first_worker_a(run: "Run") -> "Run":
    """Return the run with its workers renamed, if necessary, so that worker A starts the job.

    The lesson's questions call the first worker A, but which process gets the job first is random.
    """
    from webui.compare.job import Status  # noqa: PLC0415

    starts = run.of_kind("start")
    if not starts or starts[0].who == "A":
        return run

    swapped = {"A": "B", "B": "A"}
    lines = []
    for line in run.lines:
        detail = line.detail
        if line.kind == "status" and (status := Status(*detail)).result:
            detail = status._replace(result=swapped.get(status.result, status.result))
        lines.append(line._replace(who=swapped.get(line.who, line.who), detail=detail))
    return replace(run, lines=tuple(lines))


def _build_outcome_table(stories: list[str], runs_by_system: Mapping[str, list["Run"]]) -> Shown:
    """Return a table with a column for each story and a row for each system."""
    html_rows = ["".join(tag("th", title, scope="col", style=_CELL) for title in ("system", *stories))]
    text_rows = [" | ".join(["", *stories])]
    for system, runs in runs_by_system.items():
        html_rows.append(tag("th", system, scope="row", style=_CELL) + "".join(map(_render_outcome_cell, runs)))
        text_rows.append(" | ".join([system, *(run.brief for run in runs)]))
    html = tag("table", raw="".join(tag("tr", raw=row) for row in html_rows), style=_GRID)
    return Shown(html, "\n".join(text_rows))


def _render_outcome_cell(run: "Run") -> str:
    look = _LOOKS[run.outcome]
    return tag("td", run.brief, style=f"{_CELL};color:{PALETTE[look]};background:{PALETTE[f'{look}-bg']}")
