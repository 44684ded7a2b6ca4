"""The one command, `jobkit`, and the table of its subcommands. Each is imported when it is used."""

from collections.abc import Iterator, MutableMapping
from importlib import import_module

import click

from webui.cli.own_exercises import own_exercises
from webui.cli.terminal import PlainGroup

# The groups of `jobkit --help`. For each subcommand: its module in webui.cli and its name there, and its line.
GROUPS = {
    "Learn": {
        "lab": ("serve.lab", "Serve the board and the lessons."),
        "list": ("exercises.list_", "List all exercises."),
        "start": ("exercises.start", "Start an exercise: write answers/NAME.py."),
        "open": ("loop.open_", "Open the task and your answer in your editor."),
        "check": ("exercises.check", "Check your answer."),
        "hint": ("exercises.hint", "Show one more hint for what the last check found."),
        "watch": ("loop.watch", "Check again on each save."),
        "solution": ("loop.solution", "Show the kit's own answer, once yours has passed."),
        "reset": ("exercises.reset", "Start an exercise again."),
        "copy": ("loop.copy", "Copy an exercise and your answer to a folder."),
        "progress": ("course.progress", "Show how far you are, and where to go on."),
        "review": ("course.review", "Try your missed guesses again."),
        "mission": ("mission.mission", "Break a flawed queue in as few moves as possible."),
        "scenarios": ("stories.scenarios", "List the stories, each with its question."),
        "trace": ("stories.trace", "Print a story as text."),
    },
    "Teach": {
        "grade": ("classroom.grade", "Grade a folder of submissions, or a zip file of them."),
        "autograder": ("classroom.autograder", "Write an autograder for Gradescope."),
        "notebook": ("classroom.notebook", "Write an exercise as a notebook for nbgrader."),
        "new-exercise": ("verify.new_exercise_", "Start an exercise of your own."),
        "verify": ("verify.verify_", "Check the exercises and the missions themselves."),
        "site": ("site.site", "Write the course as plain files for any static host."),
        "lite": ("servers.lite", "Serve the lessons as a site that needs no Python."),
    },
    "Run a queue": {
        "worker": ("queue.worker", "Work on a live queue."),
        "board": ("serve.board", "Serve the board, and a live queue with its API."),
        "token": ("queue.token", "Make a token for the API."),
        "demo-load": ("queue.demo_load", "Submit a mixture of jobs for workers to do."),
        "postgres": ("servers.postgres", "Run a PostgreSQL server, and print its URL."),
    },
    "Other commands": {
        "compare": ("compare.compare", "Crash a job on Celery, RQ, Dramatiq, huey or SQS."),
        "bench": ("bench.bench", "Compare jobkit's speed with other queues."),
    },
}
COMMANDS = {name: row for group in GROUPS.values() for name, row in group.items()}


class _Subcommands(MutableMapping[str, click.Command]):
    """The subcommands by name. Looking one up imports its module; listing the names imports nothing."""

    def __init__(self) -> None:
        self._commands: dict[str, click.Command | str] = {name: place for name, (place, _) in COMMANDS.items()}

    def __getitem__(self, name: str) -> click.Command:
        command = self._commands[name]
        if isinstance(command, click.Command):
            return command
        module, _, attribute = command.partition(".")
        loaded: click.Command = getattr(import_module(f"webui.cli.{module}"), attribute)
        return loaded

    def __setitem__(self, name: str, command: click.Command) -> None:
        self._commands[name] = command

    def __delitem__(self, name: str) -> None:
        del self._commands[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._commands)

    def __len__(self) -> int:
        return len(self._commands)


class _Jobkit(PlainGroup):
    """The `jobkit` command group, whose help lists the subcommands from `GROUPS`."""

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """List the subcommands by group, without importing them."""
        groups = {}
        for title, group in GROUPS.items():
            groups[title] = {name: summary for name, (_, summary) in group.items()}
        # A program can add a command of its own, with `main.add_command`.
        for name in sorted(set(self.list_commands(ctx)) - set(COMMANDS)):
            groups["Other commands"][name] = self.commands[name].get_short_help_str()
        width = max(map(len, self.commands))  # one column for all groups
        for title, lines in groups.items():
            with formatter.section(title):
                formatter.write_dl([(name.ljust(width), line) for name, line in lines.items()])


@click.group(cls=_Jobkit, commands=_Subcommands(), context_settings={"help_option_names": ["-h", "--help"]})
@click.version_option(package_name="jobkit", prog_name="jobkit")
@own_exercises
def main() -> None:
    """Learn how job queues really work: watch, break and build one.

    \b
    Begin with:
      jobkit lab            the board and the lessons, in your browser
      jobkit trace zombie   one story as text
    """
