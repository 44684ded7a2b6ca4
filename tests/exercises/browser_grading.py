"""Grades an answer in this process, as a browser does."""

import signal
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

from exercises.grader.judging import answer_session, runner
from exercises.grader.judging.catalogue import scale_time_limits
from exercises.grader.process import browser_answer, watchdog

NEEDS_A_TIMER = pytest.mark.skipif(sys.platform == "win32", reason="a timer's signal stands in for Pyodide's")


@contextmanager
def timer_ticks(handler):
    former = signal.signal(signal.SIGVTALRM, handler)
    signal.setitimer(signal.ITIMER_VIRTUAL, 0.05, 0.05)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        signal.signal(signal.SIGVTALRM, former)


def graded(exercise, source, **options):
    return runner.run(
        scale_time_limits(exercise, 10),
        source.encode(),
        Path("answer.py"),
        is_learners=False,
        seed=1,
        **options,
    )


def graded_in_browser(exercise, source, **options):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(browser_answer, "IN_BROWSER", True)
        patch.setattr(answer_session, "IN_BROWSER", True)
        patch.setattr(watchdog, "_call_periodically", timer_ticks)
        return graded(exercise, source, **options)
