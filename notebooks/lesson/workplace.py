"""Where a notebook finds its learner's answers and progress."""

from pathlib import Path

from exercises.grader.judging.answers import work_folder


def folder() -> Path:
    """Return the folder that contains the learner's `answers/`, judging by the notebook's current folder."""
    here = Path.cwd()
    is_in_the_kit = here == Path(__file__).parents[1]  # the kit's own notebooks/, with answers/ beside it
    return here.parent if is_in_the_kit else work_folder(here)
