"""`jobkit copy`: copies an exercise's task, its starter and the learner's answer into a folder."""

from pathlib import Path

import click

from exercises.grader import ExerciseError
from exercises.grader.judging.answers import AnswerFile, find_relative_work_folder
from exercises.system.files import write_whole
from jobqueue.installation import jobkit
from webui.cli.common import find_named_or_last_exercise, with_one_line_errors
from webui.cli.own_exercises import own_exercises
from webui.cli.terminal import format_examples, say


@click.command(
    epilog=format_examples(
        "jobkit copy ex03               into ./ex03_tokens",
        'jobkit copy ex03 "my notes"    into a folder that you choose',
    )
)
@click.argument("name")
@click.argument("folder", required=False, type=click.Path(path_type=Path, file_okay=False))
@click.option("--replace", is_flag=True, help="Overwrite existing files.")
@own_exercises
@with_one_line_errors
def copy(*, name: str, folder: Path | None, replace: bool) -> None:
    """Copy an exercise's task, its starter code and your answer to a folder."""
    exercise = find_named_or_last_exercise(name)
    target = folder if folder is not None else Path(exercise.id)
    answer = AnswerFile.of(exercise, find_relative_work_folder())
    contents = {
        target / f"{exercise.id}.md": exercise.text("task.md").encode(),
        target / f"{exercise.id}_starter.py": answer.read_starter(exercise).encode(),
    }
    if answer.path.exists():
        contents[target / answer.path.name] = answer.read(exercise)

    conflicts = [
        path for path, text in contents.items() if path.exists() and not _file_content_equals(path, text)
    ]
    if conflicts and not replace:
        names = ", ".join(str(path) for path in conflicts)
        raise ExerciseError(
            f"Nothing copied: {names} would be overwritten. Choose another folder, or use --replace."
        )

    for path, text in contents.items():
        note = ""
        if path in conflicts:
            note = "  (replaced)"
        elif path.exists():
            note = "  (already there, identical)"
        write_whole(path, text)
        say(f"{path}{note}")
    if not answer.path.exists():
        say(f"You haven't started this exercise yet. Begin with: {jobkit()} start {exercise.as_argument}")


def _file_content_equals(path: Path, text: bytes) -> bool:
    return path.is_file() and path.read_bytes() == text
