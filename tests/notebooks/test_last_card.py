"""A lesson's last card says when the puzzle is still open."""

# ruff: noqa: F811 - imported fixtures

import re

import pytest

from exercises.course.progress.progress_file import Progress
from tests.notebooks.conftest import prose
from tests.notebooks.first_lesson import learner  # noqa: F401 - fixtures

pytestmark = pytest.mark.slow

OPEN = "You haven't solved the puzzle yet."


def test_the_last_card_waits_until_each_round_has_been_solved_once(learner):
    solution = re.findall(r"(?s)```python\n(.*?)```", prose("backoff_and_jitter"))[-1]
    finish = 'lesson.finish("backoff_and_jitter")'
    assert OPEN not in learner.run("import lesson, random", finish)  # an earlier kernel may have solved it

    assert OPEN in learner.run('lesson.puzzle("rush", lambda attempt: 10_000)', finish)
    assert Progress.read(learner.folder).course.finished == ["backoff_and_jitter"]
    assert OPEN in learner.run(solution, 'lesson.puzzle("outages", wait)', finish)
    assert OPEN not in learner.run('lesson.puzzle("rush", wait)', finish)
    assert OPEN not in learner.run('lesson.puzzle("rush", lambda attempt: 10_000)', finish)


def test_the_last_card_of_the_last_lesson_follows_the_projects_worker(learner):
    finish = 'lesson.finish("your_queue_for_real")'
    assert OPEN in learner.run("import lesson", finish)
    assert OPEN in learner.run('project = lesson.Project(); project.save_worker("pass")', finish)
    assert OPEN not in learner.run("project.record_solved_worker('pass')", finish)
