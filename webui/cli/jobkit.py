"""The command `jobkit`, and the table of its subcommands.

A subcommand's module is imported only when it is used, so that a worker, for example, doesn't load the grader.
"""

from collections.abc import Iterator, MutableMapping
from importlib import import_module
from typing import Any, NamedTuple

import click

from jobqueue.installation import is_for_powershell, jobkit, tests_command, with_programs
from webui.cli.own_exercises import own_exercises
from webui.cli.terminal import EscapingGroup, say_lines


class Subcommand(NamedTuple):
    """The module in `webui.cli` and the function that define a subcommand, and its line in `jobkit --help`."""

    module: str
    function: str
    summary: str


# All commands, grouped as in `jobkit --help`. To add a command, add its row here and run `make docs`.
GROUPS = {
    "Learn": {
        "lab": Subcommand("learn.lab", "lab", "Begin here: open the board and the notebooks in your browser."),
        "build": Subcommand(
            "learn.build", "build", "Build your own queue in the browser, and try to break it."
        ),
        "list": Subcommand("learn.progress", "list_", "List all exercises."),
        "start": Subcommand("learn.exercises", "start", "Start an exercise by creating answers/NAME.py."),
        "check": Subcommand("learn.check", "check", "Check your code for an exercise."),
        "hint": Subcommand("learn.exercises", "hint", "Show the next hint about what the last check found."),
        "watch": Subcommand("learn.watch", "watch", "Check your code each time you save it."),
        "solution": Subcommand(
            "learn.solution", "solution", "Show the exercise's solution, once your code has passed."
        ),
        "reset": Subcommand("learn.exercises", "reset", "Start an exercise over, and keep your old answer."),
        "progress": Subcommand("learn.progress", "progress", "Show your progress and your next step."),
        "review": Subcommand("learn.review", "review", "Retry a few questions that you got wrong."),
        "mission": Subcommand("learn.mission", "mission", "Break a flawed queue in as few moves as possible."),
    },
    "Teach": {
        "grade": Subcommand("teach.grade", "grade", "Grade a folder of submissions, or a zip file of them."),
        "autograder": Subcommand("teach.handouts", "autograder", "Write an autograder for Gradescope."),
        "notebook": Subcommand("teach.handouts", "notebook", "Write an exercise as a notebook for nbgrader."),
        "new-exercise": Subcommand("teach.new_exercise", "new_exercise_", "Create your own exercise."),
        "verify": Subcommand("teach.verify", "verify_", "Test the exercises and the missions themselves."),
        "site": Subcommand("teach.site", "site", "Write the course and the manual as a static website."),
    },
    "Run a queue": {
        "worker": Subcommand("queue.worker", "worker", "Run your own jobs from a live queue."),
        "board": Subcommand("queue.board", "board", "Serve the board, a live queue and its HTTP API."),
        "status": Subcommand(
            "queue.status", "status", "Show how many jobs are pending, running, dead and done."
        ),
        "token": Subcommand("queue.tokens", "token", "Create an API token."),
        "demo-load": Subcommand(
            "queue.demo_load", "demo_load", "Submit a mix of demo jobs for workers to run."
        ),
        "postgres": Subcommand("queue.postgres", "postgres", "Run a local PostgreSQL server."),
    },
    "Other": {
        "compare": Subcommand("compare", "compare", "Run a failure experiment on Celery or another queue."),
    },
}

# Commands that people try, and what to do instead. Click would suggest by spelling: `reset` for `test`.
_UNKNOWN_COMMAND_ADVICE = {
    "serve": "`jobkit lab` serves the lessons, and `jobkit board` serves a live queue with its HTTP API.",
    "run": "`jobkit lab` runs the lessons, `jobkit check` checks code, and `jobkit worker` runs your jobs.",
    "test": "`jobkit check` tests your code for an exercise. In a clone, `make test` tests the kit.",
    "submit": (
        'Submit a job from Python: jobqueue.open_queue("sqlite:///jobs.db").submit("mail", "Hello"). '
        "To hand in an exercise, run `jobkit check`, and give your teacher the file in answers/."
    ),
    # Words that the board's pages use.
    **dict.fromkeys(("stories", "story"), "`jobkit lab` serves the stories: choose More on the board."),
    **dict.fromkeys(
        ("exercises", "exercise", "tasks", "task"),
        "`jobkit list` lists the exercises, and `jobkit start` starts the next one.",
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
    **dict.fromkeys(("load", "load-lab"), "`jobkit lab` serves the load lab: choose More on the board."),
    "missions": "`jobkit mission` lists the missions, and `jobkit mission zombie` plays one.",
    "tour": "`jobkit lab` serves the tour: choose Play on the board.",
}


class _Subcommands(MutableMapping[str, click.Command]):
    """A mapping from names to subcommands, which imports a subcommand's module on lookup.

    Listing the names imports nothing.
    """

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


class _Jobkit(EscapingGroup):
    """The `jobkit` command group, whose help lists the subcommands from `GROUPS`."""

    def make_context(self, info_name: str | None, *args: Any, **more: Any) -> click.Context:
        """Parse the arguments, with the program's name spelled for PowerShell where needed.

        Click prints that name in "Usage" and in "Try ... --help".
        """
        return super().make_context(jobkit() if is_for_powershell() else info_name, *args, **more)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Look up the subcommand, and give advice for commonly guessed names that don't exist.

        `jobkit help check` means `jobkit check --help`.
        """
        name, *rest = args
        if name in self.commands or ctx.resilient_parsing:  # the latter while a shell completes a word
            return super().resolve_command(ctx, args)
        if advice := _UNKNOWN_COMMAND_ADVICE.get(name.lower()):
            advice = with_programs(advice).replace("make test", tests_command())
            ctx.fail(f"No such command {name!r}. {advice}")
        if name != "help":
            return super().resolve_command(ctx, args)
        if not rest:
            say_lines(ctx.get_help())
            ctx.exit()
        return self.resolve_command(ctx, [rest[0], "--help"])

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write each command with its summary, by group, without importing the commands' modules."""
        added = dict(self._list_added_commands(ctx))
        width = max(map(len, self.list_commands(ctx)))  # so that the summaries of all groups line up
        for title, group in GROUPS.items():
            summaries = {name: command.summary for name, command in group.items()}
            if title == "Other":
                summaries |= added
            with formatter.section(title):
                formatter.write_dl([(name.ljust(width), summary) for name, summary in summaries.items()])

    def _list_added_commands(self, ctx: click.Context) -> Iterator[tuple[str, str]]:
        """Yield the name and the summary of each command that a program has added with `main.add_command`."""
        for name in self.list_commands(ctx):
            if not any(name in group for group in GROUPS.values()):
                yield name, self.commands[name].get_short_help_str()


@click.group(cls=_Jobkit, commands=_Subcommands(), context_settings={"help_option_names": ["-h", "--help"]})
@click.version_option(package_name="jobkit", prog_name="jobkit")
@own_exercises
def main() -> None:
    """Learn how job queues really work: watch, break and build one."""
