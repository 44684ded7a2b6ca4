"""Lists a learner's passed work and its files, for the course's last screen."""

import json
from collections.abc import Iterator
from hashlib import sha256
from pathlib import Path
from typing import NamedTuple

from exercises.course import COURSE, PAY_ONCE, QUEUE_IDS, task_words
from exercises.course.progress.outlook import format_build_command, group_exercise_folders
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.answers import PROJECT
from exercises.grader.judging.catalogue import Outline, get_exercise_id, read_outlines

WORKER = "worker.py"
DIGESTS = ".written.json"
"""The file in the last lesson's project that has the digest of each file as the lesson last wrote it."""
SOLVED_EIGHT = "solved_eight"
"""The key in that file for the digest of the worker that last passed all eight rounds of the puzzle."""
SOLVED_SEVEN = "solved"
"""The key for a worker that passed only the first seven rounds. It's only read, from stored projects."""


class BuiltWork(NamedTuple):
    """A piece of passed work, and its file or folder in `answers/`.

    `file` is empty if the file is missing, as it is after an import.
    """

    title: str
    file: str


def list_passed_work(progress: Progress) -> list[BuiltWork]:
    """Return the passed exercises and tasks in the course's order, and then the last lesson's project."""
    answers = progress.path.parent
    built = []
    for exercise in _load_begun_exercises(progress):
        title = _describe_passed_work(exercise, progress)
        if title:
            built.append(BuiltWork(title, _get_name_if_file_exists(answers / f"{exercise.id}.py")))
    if (answers / PROJECT).is_dir():
        rounds = count_puzzle_rounds_won(answers / PROJECT)
        worker = (
            f"your worker, which has passed {rounds} rounds"
            if rounds
            else "its current worker hasn't passed yet"
        )
        built.append(BuiltWork(f"The last lesson's project: {worker}", f"{PROJECT}/"))
    return built


def digest(text: str) -> str:
    """Return the SHA-256 digest of a project file's text, for the last lesson."""
    return sha256(text.encode()).hexdigest()


def has_solved_worker(project: Path) -> bool:
    """Return whether the project's current worker.py has solved the last lesson's puzzle."""
    return count_puzzle_rounds_won(project) > 0


def count_puzzle_rounds_won(project: Path) -> int:
    """Return how many rounds of the last lesson's puzzle the project's current worker.py has won.

    The result is 8, or 7 for a stored pass of seven rounds, or else 0.
    """
    digests = _read_saved_file_hashes(project)
    try:
        worker = digest((project / WORKER).read_text(encoding="utf-8"))
    except (OSError, ValueError):
        return 0
    if digests.get(SOLVED_EIGHT) == worker:
        return 8
    return 7 if digests.get(SOLVED_SEVEN) == worker else 0


def count_most_puzzle_rounds_won(project: Path) -> int:
    """Return the most rounds of the last lesson's puzzle that any version of the project's worker.py has won.

    The result is 8, or 7 for a stored pass of seven rounds, or else 0.
    """
    digests = _read_saved_file_hashes(project)
    if SOLVED_EIGHT in digests:
        return 8
    return 7 if SOLVED_SEVEN in digests else 0


def _read_saved_file_hashes(project: Path) -> dict[str, str]:
    try:
        return dict(json.loads((project / DIGESTS).read_bytes()))
    except (OSError, ValueError, TypeError):
        return {}


def _load_begun_exercises(progress: Progress) -> Iterator[Outline]:
    for folders in group_exercise_folders().values():
        working, _problems = read_outlines(
            folder for folder in folders if get_exercise_id(folder) in progress.exercises
        )
        yield from working


def _describe_passed_work(exercise: Outline, progress: Progress) -> str:
    """Return an exercise's title if the exercise has passed, or else "".

    The exercises in which learners build their own queue can pass in part, so their titles also list the passed
    tasks.
    """
    if exercise.id not in QUEUE_IDS:
        return exercise.title if progress.has_passed(exercise.id) else ""
    steps = [step for step in COURSE.steps if step.exercise == exercise.short]
    done = [step.task for step in steps if progress.has_done(step)]
    numbers = [task for task in done if isinstance(task, int)]
    if not numbers:
        return ""
    total = len(exercise.tasks)
    tasks = f"all {total} tasks" if len(numbers) == total else f"{task_words(numbers)} of {total}"
    payment = ", and “Pay once”" if PAY_ONCE in done else ""
    return f"{exercise.title}: {tasks}{payment}"


def _get_name_if_file_exists(file: Path) -> str:
    return file.name if file.is_file() else ""


def built_in_words(progress: Progress) -> tuple[str, list[str]]:
    """Return a heading and one line for each piece of passed work, for a terminal or a notebook."""
    built = list_passed_work(progress)
    if not built:
        advice = f"To start building your own queue: {format_build_command()}"
        return f"None of your exercises has passed yet. {advice}", []
    lines = [f"{work.title} ({work.file or 'its file is missing here'})" for work in built]
    return f"What you've built, in {progress.path.parent.resolve()}:", lines
