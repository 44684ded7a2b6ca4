"""`jobkit copy`: copies an exercise's task, its starter and the learner's answer into a folder."""

from pathlib import Path

import click

from exercises.files import write_whole
from exercises.grader import ExerciseError
from exercises.grader.judging.answers import AnswerFile, workplace
from jobqueue.installation import jobkit
from webui.cli.common import named_or_last, one_line_errors
from webui.cli.own_exercises import own_exercises
from webui.cli.terminal import examples, say


@click.command(
    epilog=examples(
        "jobkit copy ex03               into ./ex03_tokens",
        'jobkit copy ex03 "my notes"    into a folder that you choose',
    )
)
@click.argument("name")
@click.argument("folder", required=False, type=click.Path(path_type=Path, file_okay=False))
@click.option("--replace", is_flag=True, help="Overwrite existing files.")
@own_exercises
@one_line_errors
def copy(*, name: str, folder: Path | None, replace: bool) -> None:
    """Copy an exercise's task, its starter code and your answer to a folder."""
    exercise = named_or_last(name)
    target = folder if folder is not None else Path(exercise.id)
    answer = AnswerFile.of(exercise, workplace())
    contents = {
        target / f"{exercise.id}.md": exercise.text("task.md").encode(),
        target / f"{exercise.id}_starter.py": answer.read_starter(exercise).encode(),
    }
    if answer.path.exists():
        contents[target / answer.path.name] = answer.read(exercise)

    conflicts = [path for path, text in contents.items() if path.exists() and not _has_content(path, text)]
    if conflicts and not replace:
        names = ", ".join(str(path) for path in conflicts)
        raise ExerciseError(
            f"Nothing copied: {names} would be overwritten. Choose another folder, or use --replace."
        )

    target.mkdir(parents=True, exist_ok=True)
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


def _has_content(path: Path, text: bytes) -> bool:
    return path.is_file() and path.read_bytes() == text
