"""Finds the folder with a learner's answers and progress."""

from pathlib import Path

from exercises.grader.judging.answers import work_folder_of_lessons


def folder() -> Path:
    """Return the folder that contains the learner's `answers/`, based on the current working directory."""
    return work_folder_of_lessons(Path.cwd())
