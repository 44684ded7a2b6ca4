"""A typo in code that a lesson runs in another process is shown in plain text, in a real kernel.

From Python 3.13 on, that process would color its traceback. So CI runs this file on the newest Python too.
"""

# ruff: noqa: F811 - imported fixtures

import json

import pytest

from tests.notebooks.conftest import code_cells
from tests.notebooks.first_lesson import CELLS, learner  # noqa: F401 - a fixture
from tests.systems import need_library

pytestmark = pytest.mark.slow

ESCAPE = json.dumps("\x1b").strip('"')


def shown_by(learner, source):
    """Return all that a cell shows, in all formats. It must have no escape codes."""
    shown = json.dumps(learner.outputs(source))
    assert ESCAPE not in shown
    return shown


def test_the_first_lesson_names_a_typo_in_the_handlers(learner):
    learner.run("imports", "folder", CELLS["tasks"] + "\nprint(misspelled)", "submit-report")
    shown = shown_by(learner, "run-worker")
    assert "NameError: name 'misspelled' is not defined" in shown


def test_the_lesson_on_celery_names_a_typo_and_its_file(learner):
    need_library("django")
    cells = code_cells("your_first_real_job")
    learner.run("import os; os.environ.pop('JOBKIT_COMPARE', None)", cells["imports"], cells["shop"])
    learner.run(cells["models"] + "\nprint(misspelled)", cells["slow-view"])
    shown = shown_by(learner, cells["slow-run"])
    assert "models.py" in shown
    assert "NameError: name 'misspelled' is not defined" in shown


def test_the_last_lesson_names_a_typo_in_the_worker(learner):
    cells = code_cells("your_queue_for_real")
    learner.run(cells["imports"], cells["new-project"])
    shown = shown_by(learner, cells["worker"].replace("queue.poll(name,", "queue.poll(misspelled,"))
    assert "NameError: name 'misspelled' is not defined" in shown
