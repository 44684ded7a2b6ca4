"""`jobkit new-exercise`: copies a small, working exercise into a teacher's own folder."""

import click

from exercises import find_teacher_folder
from exercises.grader.verify import create_exercise
from jobqueue.installation import argument, is_for_powershell, jobkit
from webui.cli.common import with_one_line_errors
from webui.cli.own_exercises import own_exercises
from webui.cli.terminal import format_examples, say


@click.command(
    "new-exercise",
    epilog=format_examples(
        "jobkit new-exercise rate_limit --exercises my_exercises",
        "jobkit new-exercise ex60_rate_limit      with your own number, in $JOBKIT_EXERCISES",
    ),
)
@click.argument("name")
@own_exercises
@with_one_line_errors
def new_exercise_(name: str) -> None:
    """Create your own exercise from a small working example."""
    root = find_teacher_folder()
    if root is None:
        raise click.UsageError(
            "Pass the folder for your exercises with --exercises DIR, or set JOBKIT_EXERCISES."
        )
    exercise = create_exercise(name, root)
    say(f"{exercise.folder} contains a small example. Edit these files:")
    say("  task.md, starter.py        what students read and edit")
    say("  solution.py                a correct solution")
    say("  checks.py, exercise.toml   the class, and the scripts that check it")
    say("  mutants.toml               mistakes that the checks must catch, with hints")
    folder = argument(root) if is_for_powershell() else f'"{root}"'
    say(f"Then verify it: {jobkit()} verify {exercise.short} --write --exercises {folder}")
