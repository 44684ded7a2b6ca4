"""A small exercise that is quick to grade, for tests that need some exercise.

It isn't the kit's, so commands and pages find it as they find a teacher's: use the fixture `small_exercise`.
"""

from pathlib import Path

import pytest

from exercises import OWN_EXERCISES
from exercises.grader.judging.catalogue import load

FOLDER = Path(__file__).resolve().parent
EXERCISE = load(FOLDER / "ex60_tokens")
STARTER = EXERCISE.text("starter.py")
SOLUTION = EXERCISE.text("solution.py")
# A right answer that doesn't count as a copy of the solution.
OWN_ANSWER = SOLUTION.replace("is not the token of a current lease on", "does not open")
FAIL_BODY = """        job = self._held(job_id, token)
        self._end_attempt(job, error)"""


@pytest.fixture
def small_exercise(monkeypatch):
    """Let commands and pages find the exercise, also in the processes that the test starts."""
    monkeypatch.setenv(OWN_EXERCISES, str(FOLDER))
    return EXERCISE


def with_mistake(name):
    """Return the solution with one of the exercise's known mistakes."""
    return EXERCISE.find_mistake(name).applied_to(SOLUTION)


def with_fail(code, before=""):
    """Return the solution with other code in `fail`, which only the checks of the last task call."""
    assert SOLUTION.count(FAIL_BODY) == 1
    indented = "\n".join(f"        {line}" for line in code.splitlines())
    return SOLUTION.replace(FAIL_BODY, indented).replace('"""\n', f'"""\n{before}\n', 1)


def after_task(number):
    """Return the answer of a learner who has written the tasks up to this one."""
    source = OWN_ANSWER
    if number < 3:
        source = source.replace(FAIL_BODY, '        raise NotImplementedError("ex60, task 3: fail")')
    if number < 2:
        source = source.replace("        self._expire_due()\n", "").partition("\n    def _expire_due")[0]
    return source
