"""Shows each check of an exercise as a pytest test. Only the conftest.py in a learner's `answers/` loads it.

This module has pytest's hooks and one fixture. The tests themselves are in `pytest_parts/nodes.py`.
"""

import os
import re
import sys
from collections.abc import Callable, Generator
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from exercises import OWN_EXERCISES
from exercises.escaping import escape_and_truncate
from exercises.grader import ExerciseError
from exercises.grader.judging import catalogue
from exercises.grader.judging.answers import FOLDER, PROJECT
from exercises.grader.reports import format_task_done_line
from exercises.grader.running import subjects
from exercises.migration import describe_change, migrate_answers
from jobqueue.installation import jobkit
from webui.pytest_parts.nodes import CHECKED_ANSWERS, Answer, CheckItem, PayOnceItem

# Learners' conftest.py files import *, so a hook that is added here reaches them too.
__all__ = [
    "make_queue",
    "pytest_addoption",
    "pytest_collect_file",
    "pytest_configure",
    "pytest_ignore_collect",
    "pytest_runtest_setup",
    "pytest_terminal_summary",
]

_UNMATCHED = pytest.StashKey[set[Path]]()  # the Python files in answers/ that are neither answers nor tests
_NAME_ADVICE = "Use the name that `jobkit start` gives it; for a teacher's exercise, add --exercises=DIR."


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the `--exercises` option that jobkit's commands also have."""
    with suppress(ValueError):  # another answers/ folder of this run has added it
        parser.getgroup("jobkit").addoption(
            "--exercises", dest=OWN_EXERCISES, metavar="DIR", help="A folder with your own exercises."
        )


def pytest_configure(config: pytest.Config) -> None:
    """Apply `--exercises`, and give the answers today's names before pytest lists their folder."""
    if own_folder := config.getoption(OWN_EXERCISES, default=None):
        os.environ[OWN_EXERCISES] = str(Path(own_folder).expanduser().resolve())
    for plugin in config.pluginmanager.get_plugins():
        folder = Path(getattr(plugin, "__file__", "")).parent
        if folder.name == FOLDER and (sentences := migrate_answers(folder)):
            # At the end, because pytest may capture the output now, or stop at an answer's old path.
            config.add_cleanup(partial(print, "\n".join(map(escape_and_truncate, sentences))))


def pytest_ignore_collect(collection_path: Path) -> bool | None:
    """Exclude the last lesson's project from collection.

    pytest doesn't call this hook for a path that is named on its command line.
    """
    is_project = collection_path.name == PROJECT and collection_path.parent.name == FOLDER
    return True if is_project else None  # None leaves the decision to other plugins


@pytest.hookimpl(wrapper=True)
def pytest_collect_file(
    file_path: Path, parent: pytest.Collector
) -> Generator[None, list[pytest.Collector], list[pytest.Collector]]:
    """Collect a learner's answer file as one test for each check of its exercise.

    This replaces pytest's own import of the file, because only the grader can stop an endless loop.
    """
    default_collectors = yield  # what pytest itself would collect from the file
    if file_path.parent.name != FOLDER:
        return default_collectors
    # For the learner's own tests. It comes last, so that their queue.py doesn't hide Python's.
    if str(file_path.parent) not in sys.path:
        sys.path.append(str(file_path.parent))
    if file_path.suffix != ".py" or file_path.stem.startswith(("conftest", "test_", "_")):
        return default_collectors
    try:
        exercise_names = [catalogue.get_exercise_id(folder) for folder in catalogue.folders()]
    except ExerciseError as problem:
        raise pytest.UsageError(str(problem)) from None
    if file_path.stem in exercise_names:
        return [Answer.from_parent(parent, path=file_path)]
    if ".backup-" not in file_path.stem:  # `jobkit reset` makes those
        parent.config.stash.setdefault(_UNMATCHED, set()).add(file_path)
    return default_collectors


@pytest.hookimpl(tryfirst=True)  # before pytest looks for skip marks
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Add a skip mark to a check that has a reason to be skipped.

    With a mark, unlike with `pytest.skip`, pytest reports the answer's file.
    """
    if isinstance(item, CheckItem | PayOnceItem) and (
        reason := item.parent.reason_to_skip or item.reason_to_skip
    ):
        item.add_marker(pytest.mark.skip(reason=reason))


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    """List the files that match no exercise, and print each checked answer's points, clock and warnings."""
    unmatched: set[Path] = config.stash.get(_UNMATCHED, set())
    for path in sorted(unmatched):
        # Beside a checked answer, a file with any other name is probably its helper module.
        if CHECKED_ANSWERS not in config.stash or re.match(r"(?i)ex\d", path.name):
            advice = describe_change(path.stem) or _NAME_ADVICE
            terminalreporter.line(escape_and_truncate(f"{FOLDER}/{path.name} matches no exercise. {advice}"))
    if CHECKED_ANSWERS not in config.stash:
        return
    terminalreporter.section("jobkit")
    for checked in config.stash[CHECKED_ANSWERS]:
        exercise = checked.exercise
        result = checked.result
        score = f"{exercise.title}: {result.points} of {result.possible} points."
        if result.passed:
            score += f" To see why it works, and what comes next: {jobkit()} check {exercise.as_argument}"
        elif checked.has_finished_a_task:
            terminalreporter.line(format_task_done_line(exercise, result.open_task).text, green=True)
            score += f" The next task: {jobkit()} start {exercise.as_argument}"
        for text in filter(None, [score, *checked.notes]):
            terminalreporter.line(escape_and_truncate(text))


@pytest.fixture
def make_queue() -> Callable[..., tuple[Any, ...]]:
    """Return the `make_queue` of “Break the queue”, which makes a correct queue and its clock."""
    correct_queues = subjects(catalogue.find("break_the_queue").folder).rights
    return next(iter(correct_queues.values()))
