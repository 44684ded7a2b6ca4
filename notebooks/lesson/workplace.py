"""Where a notebook finds its learner's answers and progress."""

from pathlib import Path

from exercises.grader.judging.answers import work_folder_of_lessons


def folder() -> Path:
    """Return the folder that contains the learner's `answers/`, judging by the notebook's current folder."""
    return work_folder_of_lessons(Path.cwd())
