"""Tells somebody who runs pytest on an exercise's folder how to start that exercise.

An exercise's folder has no tests for pytest: they run on the learner's copy in
`answers/`.
"""

from pathlib import Path

import pytest

from exercises.grader.judging.catalogue import EXERCISES, folders, get_exercise_id
from jobqueue.installation import jobkit, program


def pytest_collection(session: pytest.Session) -> None:
    """Stop pytest with instructions for starting the exercise, if it's run on an exercise's folder.

    Otherwise it would only say "no tests ran".
    """
    config = session.config
    if config.getoption("doctestmodules", default=False):  # the folders do have doctests to run
        return
    for argument in config.args:
        # An argument can name a test behind its path, as in "checks.py::test_poll".
        path = (config.invocation_params.dir / argument.partition("::")[0]).resolve()
        if (exercise := _find_exercise_id(path)) is not None:
            raise pytest.UsageError(
                "These tests run on your own code, in answers/. To get started, run:\n\n"
                f"    {jobkit()} start {exercise}\n"
                f"    {program('pytest')} answers/{exercise}.py"
            )


def _find_exercise_id(path: Path) -> str | None:
    """Return the id of the exercise whose folder contains this path, or None.

    For the folder of all exercises, return the first exercise's id.
    """
    if path == EXERCISES:
        return get_exercise_id(folders(EXERCISES)[0])
    return next((get_exercise_id(folder) for folder in folders(EXERCISES) if path.is_relative_to(folder)), None)
