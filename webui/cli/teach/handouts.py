"""`jobkit notebook` and `jobkit autograder`: export exercises for nbgrader and for Gradescope."""

from pathlib import Path

import click

from exercises.classroom.api import (
    format_assignment_name,
    narrow_to_tasks,
    parse_task_numbers,
    write_autograder,
    write_notebook,
)
from exercises.grader import ExerciseError
from exercises.grader.judging.catalogue import catalogue, find
from jobqueue.installation import jobkit
from webui.cli.common import with_one_line_errors
from webui.cli.own_exercises import own_exercises
from webui.cli.terminal import format_examples, say


@click.command(
    epilog=format_examples(
        "jobkit notebook newest_wins week5.ipynb    for students",
        "jobkit notebook --all FOLDER               every exercise",
        "jobkit notebook newest_wins source/week5.ipynb --source    for `nbgrader generate_assignment`",
    )
)
@click.argument("names", nargs=-1, required=True, metavar="[NAME] FILE")
@click.option("--all", "everything", is_flag=True, help="Write every exercise. FILE is then a folder.")
@click.option("--source", is_flag=True, help="Add nbgrader's solution markers around the student's code.")
@click.option("--replace", is_flag=True, help="Overwrite an existing file.")
@own_exercises
@with_one_line_errors
def notebook(*, names: tuple[str, ...], everything: bool, source: bool, replace: bool) -> None:
    """Write an exercise as a notebook for nbgrader.

    The notebook has a cell for the student's code, and a locked cell that checks the code and awards the
    points. Every kernel that runs the notebook, including nbgrader's, needs jobkit installed.
    """
    if len(names) != (1 if everything else 2):
        raise ExerciseError(
            f"Pass an exercise and a file ({jobkit()} notebook newest_wins week5.ipynb), or --all and a folder."
        )
    target = Path(names[-1])
    if everything:
        pairs = [(exercise, target / f"{exercise.id}.ipynb") for exercise in catalogue()]
    else:
        pairs = [(find(names[0]), target)]
    for exercise, path in pairs:
        write_notebook(exercise, path, source=source, replace=replace)
        say(f"{path}: {exercise.title}, {exercise.points} points")


@click.command(
    epilog=format_examples(
        "jobkit autograder your_own_queue --tasks 2-3",
        "jobkit autograder charge_and_receipt resumable_import --out week7.zip",
    )
)
@click.argument("names", nargs=-1, required=True, metavar="NAME...")
@click.option("--tasks", metavar="NUMBERS", help="Grade only these tasks of one exercise, like 2, 1-3 or 1,3.")
@click.option(
    "--out",
    type=click.Path(path_type=Path, dir_okay=False),
    help="The zip file to write. Defaults to a name like newest_wins-autograder.zip.",
)
@click.option("--replace", is_flag=True, help="Overwrite an existing file.")
@own_exercises
@with_one_line_errors
def autograder(*, names: tuple[str, ...], tasks: str | None, out: Path | None, replace: bool) -> None:
    """Write an autograder for Gradescope.

    Upload the zip file to a programming assignment. It includes the kit.
    """
    by_id = {exercise.id: exercise for exercise in map(find, names)}  # two names can mean the same exercise
    exercises = list(by_id.values())
    if tasks is not None:
        if len(exercises) > 1:
            raise ExerciseError(
                "--tasks needs exactly one exercise. Write a separate autograder for each exercise."
            )
        exercises = [narrow_to_tasks(exercises[0], parse_task_numbers(tasks))]

    name = " ".join(map(format_assignment_name, exercises)).replace(" ", "-")
    path = out or Path(f"{name}-autograder.zip")
    write_autograder(exercises, path, replace=replace)
    points = sum(exercise.points for exercise in exercises)
    say(f"{path}: upload it to a programming assignment worth {points} points.")
    say(f"Students hand in {', '.join(f'{exercise.id}.py' for exercise in exercises)}, or a notebook.")
