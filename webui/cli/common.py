"""Error handling and warnings that the commands for learners and teachers share."""

from collections.abc import Callable
from functools import wraps
from pathlib import Path
from typing import ParamSpec, TypeVar

import click

from exercises.escaping import escape_and_truncate
from exercises.grader import ExerciseError
from exercises.grader.judging.answers import FOLDER, find_relative_work_folder
from exercises.migration import migrate_answers
from webui.cli.terminal import print_to_stderr

NO_SANDBOX = (
    "Your code runs in a separate process with limits. This isn't a sandbox: check only code that you trust."
)

P = ParamSpec("P")
R = TypeVar("R")


class OneLineError(click.ClickException):
    """An error that is printed as one line, with exit code 2.

    Exit code 1 is reserved for a failing answer.
    """

    exit_code = 2


def with_one_line_errors(command: Callable[P, R]) -> Callable[P, R]:
    """Decorate a command, so that an `ExerciseError` or `OSError` prints one line instead of a traceback."""

    @wraps(command)
    def run(*args: P.args, **kwargs: P.kwargs) -> R:
        try:
            return command(*args, **kwargs)
        except BrokenPipeError:
            raise  # `jobkit check | head` is no mistake; click ends quietly
        except (ExerciseError, OSError) as problem:
            raise OneLineError(escape_and_truncate(str(problem))) from None

    return run


def warn(text: str | None) -> None:
    """Print a warning to standard error, unless `text` is empty or None."""
    if text:
        print_to_stderr(f"Warning: {text}")


def with_migrated_answers(command: Callable[P, R]) -> Callable[P, R]:
    """Wrap a learner's command, so that it finds their answers under today's names."""

    @wraps(command)
    def migrate_and_run(*args: P.args, **kwargs: P.kwargs) -> R:
        print_migration(find_relative_work_folder())
        return command(*args, **kwargs)

    return migrate_and_run


def print_migration(work: Path) -> None:
    """Rename the answers in a work folder if they need it, and say so on standard error."""
    for sentence in migrate_answers(work / FOLDER):
        print_to_stderr(sentence)
