"""Grades one submission in a process of its own: standard input brings the command, output takes the grade.

Apart from the others, so that nothing that goes wrong here (a grader out of memory, a check that hangs) touches
them. What the answer itself prints never comes here: it runs in yet another process.
"""

import hashlib
import json
import sys
from dataclasses import asdict, replace
from pathlib import Path, PurePath, PurePosixPath
from typing import cast

from exercises.grader.classroom.notebook import (
    LARGEST_NOTEBOOK_BYTES,
    BadNotebookError,
    answer_in,
    needs_its_notebook,
)
from exercises.grader.classroom.record import Grade, graded, ungraded
from exercises.grader.judging import provenance, runner
from exercises.grader.judging.answers import LARGEST_ANSWER_BYTES, read_regular
from exercises.grader.judging.catalogue import Exercise, load, patient


def grade(folder: Path, file: PurePath, exercise_folder: Path, patience: int, seed: int) -> Grade:
    """Grade the file that lies there in the folder of submissions, with so many times the exercise's time.

    Hidden inputs are drawn from the seed.
    """
    exercise = patient(load(exercise_folder), patience)
    shown = file.as_posix()  # the same record on every system
    is_notebook = file.suffix.lower() == ".ipynb"
    try:
        content = read_regular(folder / file, LARGEST_NOTEBOOK_BYTES if is_notebook else LARGEST_ANSWER_BYTES)
        text = answer_in(exercise, content).encode("utf-8", "replace") if is_notebook else content
    except OSError as problem:
        return ungraded(exercise, shown, f"The file cannot be read: {problem.strerror}")
    except BadNotebookError as problem:
        return ungraded(exercise, shown, str(problem))
    if objection := provenance.objection(exercise, text.decode("utf-8-sig", "replace")):
        return ungraded(exercise, shown, objection[0])  # for the teacher to decide: never a silent 0
    where = cast("Path", PurePosixPath(shown))  # the runner shows it and never opens it
    result = runner.run(exercise, text, where, seed=seed)
    if is_notebook and (doubt := needs_its_notebook(result, content)):
        return ungraded(exercise, shown, doubt)
    return replace(graded(result, exercise), likeness=likeness(exercise, text))


def likeness(exercise: Exercise, text: bytes) -> str:
    """A short mark that is the same for texts that differ only in names, comments and layout."""
    starter = provenance.shape_of(exercise.text("starter.py"))
    shape = provenance.shape_of(text.decode("utf-8", "replace"))
    return "" if shape in {None, starter} else hashlib.sha256(str(shape).encode()).hexdigest()[:16]


def main() -> None:
    """Read one command, write one grade."""
    request = json.loads(sys.stdin.buffer.read())
    made = grade(
        Path(request["folder"]),
        PurePath(request["file"]),
        Path(request["exercise"]),
        request["patience"],
        request["seed"],
    )
    sys.stdout.buffer.write(json.dumps(asdict(made)).encode())


if __name__ == "__main__":
    main()
