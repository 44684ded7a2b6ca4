"""A missing import is named with its statement, but a variable with a module's name gets no such advice."""

import sys
from pathlib import PurePosixPath

import pytest

from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.causes import describe_obvious_cause
from exercises.grader.judging.endings import Broken
from exercises.grader.judging.missing_imports import describe_missing_import
from exercises.grader.judging.records import How, SourceLine
from tests.exercises.graded_answers import up_to
from tests.exercises.own_queue_stages import after_task
from tests.exercises.sample_answers import changed

EXERCISE = up_to(find("your_own_queue"), "zombie_completes")


def advice_for(name, code, *other_lines):
    error = f"NameError: name '{name}' is not defined"
    return describe_missing_import(error, SourceLine(1, "poll", code), [code, *other_lines])


def failure_of(source):
    return runner.run(EXERCISE, source.encode(), PurePosixPath("answer.py"), seed=1).reported_check


@pytest.mark.parametrize(
    ("name", "code", "statement"),
    [
        ("uuid", 'token = f"{uuid.uuid4()}"', "import uuid"),
        ("heapq", "heapq.heappush(self.ready, job)", "import heapq"),
        ("time", "time.sleep(1)", "import time"),
        ("queue", "self.queue = queue.PriorityQueue()", "import queue"),
        ("deque", "self.bands = defaultdict(deque)", "from collections import deque"),
        ("RLock", "self.lock = RLock()", "from threading import RLock"),
        ("field", "errors: list = field(default_factory=list)", "from dataclasses import field"),
    ],
)
def test_the_advice_has_the_statement(name, code, statement):
    assert advice_for(name, code) == f"`{name}` isn't imported. Add `{statement}` at the top of your file."


@pytest.mark.parametrize(
    ("name", "code"),
    [
        ("time", "now = time.now()"),
        ("time", "job.run_at = time + self.time.time()"),
        ("token", "if job.token != token:"),
        ("queue", "queue.append(job)"),
        ("queue", "now = queue.time.now()"),
        ("types", "for type in types.values():"),
        ("code", "return code"),
        ("field", "print(field)"),
        ("deque", "helpers.make_line()"),
        ("this", "this.s = 1"),
    ],
)
def test_a_variable_gets_no_advice_to_import(name, code):
    assert advice_for(name, code) == ""
    assert "this" not in sys.modules


def test_a_method_that_is_called_without_self_gets_no_advice_to_import():
    assert advice_for("replace", "replace(job)", "    def replace(self, job):") == ""


def test_a_module_that_this_python_lacks_gets_no_advice(monkeypatch):
    monkeypatch.setitem(sys.modules, "sqlite3", None)
    assert advice_for("sqlite3", "sqlite3.connect(path)") == ""


def test_a_missing_import_is_the_cause_of_a_failed_check():
    failed = failure_of(changed(after_task(3), ('f"T{self.hand_outs}"', "str(\n uuid.uuid4()\n)")))
    assert failed.cause == "`uuid` isn't imported. Add `import uuid` at the top of your file."


def test_a_missing_import_is_the_cause_if_the_check_calls_the_error_no_crash():
    line = SourceLine(1, "poll", "uuid.uuid4()")
    in_a_race = Broken("A: no error", "A: NameError: name 'uuid' is not defined", line, How.RAISED)
    assert "`import uuid`" in describe_obvious_cause(in_a_race, [line.text], [])


def test_a_missing_import_is_named_if_the_file_fails_to_load():
    failed = failure_of(after_task(3) + "LOCK = threading.Lock()\n")
    assert failed.reason == (
        "Python cannot import the file: NameError: name 'threading' is not defined. "
        "`threading` isn't imported. Add `import threading` at the top of your file."
    )


def test_the_clock_without_self_keeps_its_own_cause():
    failed = failure_of(changed(after_task(3), ("now = self.time.now()", "now = time.now()")))
    assert "stops with an error. NameError" in failed.cause
