"""Finds the folder with a learner's answers and progress, and the way to their other notebooks."""

from pathlib import Path

from exercises.grader.judging.answers import find_lessons_around, work_folder_of_lessons


def folder() -> Path:
    """Return the folder that contains the learner's `answers/`, based on the current working directory."""
    return work_folder_of_lessons(Path.cwd())


def build_notebook_address(path: str) -> str:
    """Return a link from the running notebook to the one at `path` in the lessons' folder."""
    return path if find_lessons_around(Path.cwd()) == Path.cwd() else f"../{path}"
