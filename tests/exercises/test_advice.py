"""Each kind of failure gets advice that fits it, and that works where the learner is."""

from dataclasses import replace
from pathlib import Path

import pytest

from exercises import grader
from exercises.grader.judging import runner
from exercises.grader.judging.repaired_lines import repaired_lines
from tests.exercises.graded_answers import EXERCISE, SOLUTION, patient, report_text, up_to


@pytest.fixture(scope="module")
def wrong_id():
    """Return the result of an answer to ex03 whose `submit` returns 7."""
    exercise = replace(up_to(patient(EXERCISE), EXERCISE.checks[0].name), independent=())
    source = SOLUTION.replace("return job_id", "return 7")
    return runner.run(exercise, source.encode(), Path("answer.py"), copies=False, seed=1)


def report_on(result):
    return " ".join(report_text(result, EXERCISE).split())


def test_a_report_in_a_browser_sends_nobody_to_a_terminal(wrong_id, monkeypatch):
    assert "in a terminal: jobkit check ex03 --debug" in report_on(wrong_id)
    monkeypatch.setattr(grader, "IN_BROWSER", True)
    assert "terminal" not in report_on(wrong_id)
    assert "Follow these calls through your code" in report_on(wrong_id)


def test_a_repair_that_adds_lines_blames_only_the_lines_that_matter():
    source = (
        "def add(jobs=[]):\n    jobs.append(1)\n    return len(jobs)\nbig = int('999') is 999\nsmall = 1 is 1"
    )
    repaired = source.replace("=[]):", "=None):\n    jobs = jobs or []").replace(" is ", " == ")

    def passes(code):
        lines = code.splitlines()
        return {"    jobs = jobs or []", "    return len(jobs)", "big = int('999') == 999"} <= set(lines)

    assert [found.line.number for found in repaired_lines(source, repaired, passes)] == [1, 4]
