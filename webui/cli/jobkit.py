"""The command `jobkit`, and the table of its subcommands.

A subcommand's module is imported only when it is used, so that a worker, for example, doesn't load the grader.
"""

from collections.abc import Iterator, MutableMapping
from importlib import import_module
from typing import NamedTuple

import click

from webui.cli.own_exercises import own_exercises
from webui.cli.terminal import PlainGroup, say_lines


class Subcommand(NamedTuple):
    """Where a subcommand is defined, in `webui.cli`, and its line in `jobkit --help`."""

    module: str
    function: str
    summary: str


# The sections of `jobkit --help`. To add a command, add its row here and run `make docs`.
GROUPS = {
    "Learn": {
        "lab": Subcommand("serve", "lab", "Serve the board and the notebooks."),
        "build": Subcommand("play", "build", "Build your own queue, and break it in the picture."),
        "list": Subcommand("exercises", "list_", "List all exercises."),
        "start": Subcommand("exercises", "start", "Start an exercise: write answers/NAME.py."),
        "open": Subcommand("editor", "open_", "Open the task and your answer in your editor."),
        "check": Subcommand("check", "check", "Check your answer."),
        "hint": Subcommand("exercises", "hint", "Show one more hint for what the last check found."),
        "watch": Subcommand("watch", "watch", "Check again on each save."),
        "solution": Subcommand("solution", "solution", "Show the kit's own answer, once yours has passed."),
        "play": Subcommand("play", "play", "Watch your own queue on the board."),
        "reset": Subcommand("exercises", "reset", "Start an exercise again."),
        "copy": Subcommand("copy", "copy", "Copy an exercise and your answer to a folder."),
        "progress": Subcommand("course", "progress", "Show how far you are, and where to go on."),
        "review": Subcommand("review", "review", "Try your missed guesses again."),
        "mission": Subcommand("mission", "mission", "Break a flawed queue in as few moves as possible."),
        "scenarios": Subcommand("stories", "scenarios", "List the stories, each with its question."),
        "trace": Subcommand("stories", "trace", "Print a story as text."),
    },
    "Teach": {
        "grade": Subcommand("classroom", "grade", "Grade a folder of submissions, or a zip file of them."),
        "autograder": Subcommand("handouts", "autograder", "Write an autograder for Gradescope."),
        "notebook": Subcommand("handouts", "notebook", "Write an exercise as a notebook for nbgrader."),
        "new-exercise": Subcommand("new_exercise", "new_exercise_", "Start an exercise of your own."),
        "verify": Subcommand("verify", "verify_", "Check the exercises and the missions themselves."),
        "site": Subcommand("site", "site", "Write the course as plain files for any static host."),
        "lite": Subcommand("lite", "lite", "Serve the lessons as a site that needs no Python."),
    },
    "Run a queue": {
        "worker": Subcommand("worker", "worker", "Work on a live queue."),
        "board": Subcommand("serve", "board", "Serve the board, and a live queue with its API."),
        "status": Subcommand("status", "status", "Show a queue's jobs, and change nothing."),
        "token": Subcommand("tokens", "token", "Make a token for the API."),
        "demo-load": Subcommand("demo_load", "demo_load", "Submit a mixture of jobs for workers to do."),
        "postgres": Subcommand("postgres", "postgres", "Run a PostgreSQL server, and print its URL."),
    },
    "Other commands": {
        "compare": Subcommand("compare", "compare", "Crash a job on Celery, RQ, Dramatiq, huey or SQS."),
        "bench": Subcommand("bench", "bench", "Compare jobkit's speed with other queues."),
    },
}

# Commands that people try, and what to do instead. Click would suggest by spelling: `reset` for `test`.
_INSTEAD = {
    "serve": "`jobkit lab` serves the lessons, and `jobkit board` a live queue with its HTTP API.",
    "run": "`jobkit lab` runs the lessons, `jobkit check` your answer, and `jobkit worker` your jobs.",
    "test": "`jobkit check` tests your answer to an exercise. In a clone, `make test` tests the kit.",
    "submit": (
        'Submit a job from Python: jobqueue.open_queue("sqlite:///jobs.db").submit("mail", "Hello"). '
        "To hand in an exercise, run `jobkit check`, and give your teacher the file in answers/."
    ),
    # The pages' names for things.
    **dict.fromkeys(
        ("stories", "story"), "`jobkit scenarios` lists the stories, and `jobkit trace zombie` prints one."
    ),
    **dict.fromkeys(
        ("exercises", "exercise", "tasks", "task"),
        "`jobkit list` lists the exercises, and `jobkit start ex01` starts one.",
    ),
    **dict.fromkeys(
        ("notebooks", "lessons", "lesson", "learn", "playground", "jupyter"),
        "`jobkit lab` opens the notebooks: the lessons and the playground.",
    ),
    **dict.fromkeys(
        ("course", "map", "next", "score"),
        "`jobkit progress` shows your place in the course, and the next step.",
    ),
    **dict.fromkeys(
        ("manual", "docs", "glossary"), "`jobkit lab` serves the manual: choose Manual on the board."
    ),
    **dict.fromkeys(
        ("load", "load-lab", "free-lab"), "`jobkit lab` serves both labs: choose More on the board."
    ),
    "missions": "`jobkit mission` lists the missions, and `jobkit mission zombie` plays one.",
    "tour": "`jobkit lab` serves the tour: choose Play on the board.",
}


class _Subcommands(MutableMapping[str, click.Command]):
    """The subcommands by name. Looking one up imports its module; listing the names imports nothing."""

    def __init__(self) -> None:
        # A `click.Command` in here is one that a program has added with `main.add_command`.
        self._commands: dict[str, Subcommand | click.Command] = {}
        for group in GROUPS.values():
            self._commands |= group

    def __getitem__(self, name: str) -> click.Command:
        command = self._commands[name]
        if isinstance(command, click.Command):
            return command
        module = import_module(f"webui.cli.{command.module}")
        loaded: click.Command = getattr(module, command.function)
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

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Find the subcommand. `jobkit help check` means `jobkit check --help`."""
        name, *rest = args
        if name in self.commands or ctx.resilient_parsing:  # the latter while a shell completes a word
            return super().resolve_command(ctx, args)
        if advice := _INSTEAD.get(name.lower()):
            ctx.fail(f"No such command {name!r}. {advice}")
        if name != "help":
            return super().resolve_command(ctx, args)
        if not rest:
            say_lines(ctx.get_help())
            ctx.exit()
        return self.resolve_command(ctx, [rest[0], "--help"])

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """List the subcommands by group, without importing them."""
        sections = {}
        unlisted = set(self.list_commands(ctx))  # what remains was added with `main.add_command`
        for title, group in GROUPS.items():
            sections[title] = {name: command.summary for name, command in group.items()}
            unlisted -= group.keys()
        for name in sorted(unlisted):
            sections["Other commands"][name] = self.commands[name].get_short_help_str()

        width = max(map(len, self.commands))  # one column for all sections
        for title, summaries in sections.items():
            with formatter.section(title):
                formatter.write_dl([(name.ljust(width), summary) for name, summary in summaries.items()])


@click.group(cls=_Jobkit, commands=_Subcommands(), context_settings={"help_option_names": ["-h", "--help"]})
@click.version_option(package_name="jobkit", prog_name="jobkit")
@own_exercises
def main() -> None:
    """Learn how job queues really work: watch, break and build one.

    \b
    Begin with:
      jobkit lab            the board and the notebooks, in your browser
      jobkit trace zombie   one story as text
    """
