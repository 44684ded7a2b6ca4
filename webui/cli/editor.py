"""`jobkit open`: opens an exercise's task and the learner's answer in their editor."""

import os
import shlex
import shutil
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

import click

from exercises.grader import ExerciseError
from exercises.grader.judging.answers import AnswerFile, find_relative_work_folder
from jobqueue.installation import is_for_powershell
from webui.cli.common import (
    find_named_or_last_exercise,
    with_one_line_errors,
)
from webui.cli.own_exercises import own_exercises
from webui.cli.terminal import format_examples, say

SIDE_BY_SIDE_FLAGS = {"vim": "-O", "nvim": "-O", "gvim": "-O", "vi": "-O", "view": "-O"}
"""For each editor that has one, the flag that opens two files side by side."""


@click.command(
    "open",
    epilog=format_examples(
        "jobkit open ex03",
        '$env:EDITOR="code --wait"; jobkit open ex03'
        if is_for_powershell()
        else 'EDITOR="code --wait" jobkit open ex03',
    ),
)
@click.argument("name", required=False)
@own_exercises
@with_one_line_errors
def open_(name: str | None) -> None:
    """Open the task and your answer in your editor.

    Set $VISUAL or $EDITOR to your editor. If neither is set, or the output isn't a terminal, the command only
    prints the two paths.
    """
    exercise = find_named_or_last_exercise(name)
    answer = AnswerFile.of(exercise, find_relative_work_folder())
    answer.read(exercise)  # only for its error, if there is no answer yet
    say(f"The task:     {answer.task}")
    say(f"Your answer:  {answer.path}")
    editor = os.environ.get("VISUAL") or os.environ.get("EDITOR") or ""
    if not editor.strip():
        say("To open both files with this command, set $VISUAL or $EDITOR to your editor.")
    elif sys.stdin.isatty() and sys.stdout.isatty():
        _run_editor(build_editor_command(editor, [answer.task, answer.path], windows=os.name == "nt"))


def build_editor_command(editor: str, paths: Sequence[Path], *, windows: bool = False) -> list[str]:
    r"""Return the command that opens the files in the user's editor, side by side in vi and Vim.

    Raises:
        ExerciseError: `editor`, from $VISUAL or $EDITOR, can't be parsed as a command.

    >>> build_editor_command("vim -n", [Path("a b.md"), Path("a.py")])
    ['vim', '-n', '-O', 'a b.md', 'a.py']
    >>> build_editor_command(r'"C:\Program Files\Ed\ed.exe" -w', [Path("a.md")], windows=True)
    ['C:\\Program Files\\Ed\\ed.exe', '-w', 'a.md']
    """
    try:
        arguments = shlex.split(
            editor, posix=not windows
        )  # POSIX rules would drop a Windows path's backslashes
    except ValueError as problem:
        raise ExerciseError(f"$VISUAL or $EDITOR isn't a command: {editor!r} ({problem})") from None
    if windows:  # there, the split keeps the quotes
        arguments = [word.strip('"') for word in arguments]
    file_name = arguments[0].replace("\\", "/").rpartition("/")[2]
    program = file_name.lower().removesuffix(".exe")
    flags = [SIDE_BY_SIDE_FLAGS[program]] if program in SIDE_BY_SIDE_FLAGS else []
    return [*arguments, *flags, *map(str, paths)]


def _run_editor(command: list[str]) -> None:
    program = shutil.which(command[0])  # on Windows, `subprocess` alone wouldn't find code.cmd
    if program is None:
        raise ExerciseError(
            f"The editor {command[0]!r} wasn't found. Set $VISUAL or $EDITOR to your editor, or open the "
            "files yourself."
        )
    result = subprocess.run([program, *command[1:]], check=False)  # noqa: S603  the learner's own choice
    if result.returncode != 0:
        raise ExerciseError(f"{command[0]} exited with code {result.returncode}.")
