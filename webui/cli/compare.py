"""`jobkit compare`: runs five failure experiments on real queues."""

import textwrap
from collections.abc import Iterable, Mapping
from itertools import chain

import click

from jobqueue.installation import jobkit
from webui.cli.terminal import format_examples, say, say_lines
from webui.compare.outcome import OUTCOMES, Run
from webui.compare.processes import RunFailedError
from webui.compare.recorded import live_or_recorded, table
from webui.compare.source import task_source
from webui.compare.systems import STORIES, SYSTEMS, Settings, find

_WIDTH = 96


@click.command(
    epilog=format_examples(
        "jobkit compare",
        "jobkit compare crash --on celery",
        "jobkit compare crash --on celery --safer",
        "jobkit compare delayed --on celery --set visibility_timeout=60",
    )
)
@click.argument("story", required=False)
@click.option("--on", "system", metavar="SYSTEM", help=f"The queue to run on: {', '.join(SYSTEMS)}.")
@click.option("--safer", is_flag=True, help="Use the settings that people usually choose to avoid losing jobs.")
@click.option(
    "--set", "changes", metavar="NAME=VALUE", multiple=True, help="Change one of the system's settings."
)
def compare(story: str | None, system: str | None, changes: tuple[str, ...], *, safer: bool) -> None:
    """Run a failure experiment on a real queue. STORY is crash, zombie, slow, delayed or poison.

    With STORY and --on, the command starts two workers on this machine, and takes up to about 20 seconds. If
    that queue isn't installed, it shows a recorded run instead. Without STORY or --on, it prints a table of
    recorded runs.
    """
    try:
        if story and system:
            _show_experiment_run(
                live_or_recorded(
                    system.lower(), story.lower(), _parse_settings(changes), safer=safer, progress=say
                )
            )
        elif safer or changes:
            raise click.UsageError(
                f"--safer and --set need an experiment and a system: {jobkit()} compare crash --on celery"
            )
        else:
            _show_table(story and story.lower(), system and system.lower())
    except (ValueError, RunFailedError) as error:
        raise click.ClickException(str(error)) from error


def _parse_settings(changes: tuple[str, ...]) -> Settings:
    """Parse the values of --set, such as "acks_late=true" and "visibility_timeout=60"."""
    settings: dict[str, bool | int] = {}
    for change in changes:
        name, _, text = (part.strip() for part in change.partition("="))
        if text.isdecimal():
            settings[name] = int(text)
        elif text.lower() in {"true", "false"}:
            settings[name] = text.lower() == "true"
        else:
            raise ValueError(
                f"--set {change}: the value must be true, false or a whole number, as in NAME=true."
            )
    return settings


def _show_experiment_run(run: Run) -> None:
    if run.why_recorded:  # a live run has already printed its lines
        say_lines("\n".join(["A recorded run:", *map(run.sentence, run.lines)]))
    say()
    say_lines(f"The task that ran:\n{textwrap.indent(task_source(run.system), '    ')}")
    say()
    say(run.title)
    say(STORIES[run.story])
    _print_paragraph(run.summary())
    say_lines(run.source)


def _show_table(story: str | None, system: str | None) -> None:
    """Print the recorded runs as a table, with a column for each experiment.

    If `story` or `system` is given, the table has only that experiment or that queue system.
    """
    stories = {story: find("experiment", story, STORIES)} if story else STORIES
    systems = {system: find("system", system, SYSTEMS)} if system else SYSTEMS
    rows = {  # each row of `table()` has one system's runs, with its default or its safer settings
        title: [run for run in runs if run.story in stories]
        for title, runs in table().items()
        if runs[0].system in systems
    }
    _print_row("", stories)
    for title, runs in rows.items():
        _print_row(title, [run.brief for run in runs])
    say()

    shown_runs = list(chain.from_iterable(rows.values()))
    _show_legend(stories, shown_runs)
    for name in systems:
        say()
        _print_system_notes(name, shown_runs)
    say()
    say(f"To run one yourself: {jobkit()} compare {story or 'crash'} --on {system or 'celery'}")


def _show_legend(stories: Mapping[str, str], runs: Iterable[Run]) -> None:
    """Print what the table's columns mean, and the outcomes that appear in the table."""
    outcomes = {run.outcome for run in runs}
    legend = dict(stories)
    legend |= {word: text for word, text in OUTCOMES.items() if word in outcomes}
    legend["*"] = "the zombie's result overwrites that of the worker that took over"
    for word, text in legend.items():
        say(f"{word:14}{text}")


def _print_system_notes(name: str, runs: Iterable[Run]) -> None:
    """Print a queue system's safer settings, and the versions that its runs were recorded with."""
    system = SYSTEMS[name]
    versions = next(run.versions for run in runs if run.system == name)
    safer = ", ".join(f"{setting}={value}" for setting, value in system.safer.items())
    _print_paragraph(
        f"{system.title}: recorded with {versions}. With the safer settings, it {system.safer_words} "
        f"({safer}). {system.caveat}"
    )


def _print_row(title: str, cells: Iterable[str]) -> None:
    columns = "".join(f"{cell:15}" for cell in cells)
    say(f"{title:19}{columns}".rstrip())


def _print_paragraph(text: str) -> None:
    say_lines(textwrap.fill(text, _WIDTH))
