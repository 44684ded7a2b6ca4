"""Limits for tests that aren't about time, so that they pass on a busy machine.

This is also a pytest plugin. A test that runs `pytest answers` passes it on with `-p tests.patience`.
"""

import time

from exercises.grader.judging import answer_session
from exercises.grader.process import stopwatch

PATIENCE = 180
"""Seconds to wait for a process, a page or an event. It only ends a test that would hang.

Don't use it to show that something happens before a timeout of the kit, such as a lock's 30 s.
"""


def until(condition, seconds=PATIENCE):
    """Wait until `condition()` is true, and return its value.

    A long wait asks less often: rendering a page takes the processor from the work that the test waits for.
    """
    start = time.monotonic()
    while not (found := condition()):
        waited = time.monotonic() - start
        assert waited < seconds, f"the condition is still false after {seconds} s"
        time.sleep(0.02 if waited < 2 else 0.2)
    return found


def pytest_configure():
    """Raise the grader's limit on the wall clock. The limits on an answer's own time stay as they are."""
    for module in (answer_session, stopwatch):
        module.WALL_LIMIT_FACTOR *= 10
