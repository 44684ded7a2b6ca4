"""Right work earns its points although another task has a slip, and empty work earns none by that."""

import ast
from dataclasses import replace
from pathlib import Path

import pytest

from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import catalogue, find
from exercises.grader.judging.records import Verdict
from tests.exercises.graded_answers import need_server_for, patient
from tests.small_exercise import EXERCISE

pytestmark = pytest.mark.slow


def graded(exercise, source):
    return runner.run(patient(exercise), source.encode(), Path("answer.py"), is_learners=False, seed=1)


def with_body(exercise, body, *names):
    """Return the solution with this body in the named functions, or else in all public ones."""
    tree = ast.parse(exercise.text("solution.py"))
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef) and (node.name in names if names else node.name[0] != "_"):
            node.body = ast.parse(body).body
    return ast.unparse(tree)


@pytest.mark.parametrize(
    ("short", "broken", "task", "points"),
    [("dead_letters_and_redrive", "retry_dead", 4, 12), ("ex60", "complete", 3, 4)],
)
@pytest.mark.usefixtures("small_exercise")
def test_a_task_earns_points_although_a_method_that_it_never_calls_is_broken(short, broken, task, points):
    exercise = find(short)
    result = graded(exercise, with_body(exercise, "pass", broken))
    passed = [check for check in result.checks if check.verdict is Verdict.PASS]
    assert sum(check.points for check in passed if check.task == task) == points
    assert result.reported_check.task < task


@pytest.mark.weekly
@pytest.mark.parametrize("body", ["pass", "return 0", "raise ValueError"])
@pytest.mark.parametrize("short", [exercise.short for exercise in catalogue() if exercise.independent])
def test_an_answer_that_does_nothing_or_refuses_everything_gains_nothing(short, body):
    exercise = find(short)
    need_server_for(exercise)
    source = with_body(exercise, body)
    points = graded(exercise, source).points
    assert points == 0 or points == graded(replace(exercise, independent=()), source).points


def test_refusing_every_report_earns_nothing_for_refusing_a_zombie():
    result = graded(EXERCISE, with_body(EXERCISE, "raise StaleTokenError", "complete", "fail"))
    assert {check.task for check in result.checks if check.verdict is Verdict.PASS} == {1, 2}
