"""A student's report has the explanation of `jobkit check`, the code that ran, and no hidden input."""

import json
import re
from dataclasses import asdict, replace
from pathlib import PurePosixPath

import pytest

from exercises.checking import check_answer, explaining
from exercises.classroom.grading.assigned_tasks import narrow_to_tasks
from exercises.classroom.grading.single import grade
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import find
from tests.exercises.classroom.classes import RIGHT, WRONG
from tests.exercises.own_queue_stages import after_task
from tests.small_exercise import EXERCISE

pytestmark = pytest.mark.slow

QUEUE = find("your_own_queue")
LATE = after_task(3).replace("now >= job.lease_until", "now > job.lease_until")
MAGIC = "%%exercise your_own_queue\n"


def graded(text, tasks=(2,), *, file="ada/mine.py", exercise=QUEUE, helpers=None):
    content = text.encode() if isinstance(text, str) else text
    return grade(narrow_to_tasks(exercise, tasks), PurePosixPath(file), content, 0, helpers)


def notebook(*cells):
    return json.dumps({"cells": [{"cell_type": "code", "source": cell} for cell in cells]})


def report_of(made):
    return "\n".join(text for text, _ in made.report)


def line_in_report(made):
    """Return the line of `Grade.code` that the report points to."""
    name, number = re.search(r"Look at (\S+):(\d+)", report_of(made)).groups()
    return dict(made.code)[name].split("\n")[int(number) - 1]


def test_the_explanation_is_the_terminals(tmp_path):
    file = AnswerFile.of(QUEUE, tmp_path)
    terminal = check_answer(QUEUE, file, LATE.encode()).report(every=True, commands=False)
    made = graded(LATE, tasks=(), file="ada/mine.py")
    assert report_of(made) == "\n".join(line.text for line in terminal).replace(str(file.path), "mine.py")
    assert "<-- expected" in report_of(made)


def test_later_tasks_keep_their_points_and_failed_checks():
    text = after_task(6).replace("now >= job.lease_until", "now > job.lease_until")
    made = graded(text.replace("-job.priority", "job.priority"), tasks=(2, 6))
    explanation, tasks = report_of(made).split("\nTask 2, ")
    assert "Task 2 fails." in explanation
    assert re.search(f"Task 6, .*: {made.sum_task_points(6)} of ", tasks)
    failed = [check for check in made.checks if check.verdict == "fail"]
    assert {check.task for check in failed} == {2, 6}
    assert all(re.search(f"fail +{check.name.replace('_', ' ')}", tasks) for check in failed)


@pytest.mark.parametrize(
    "file",
    [
        "Bo Reed/mine.py",
        "reedbo_4711_90001_mine.py",
        "Bo Reed_101_assignsubmission_file_mine.py",
        "HW 1_breed_attempt_2026-03-01-12-00-00_mine.py",
        "4711-8800 - Bo Reed - Mar 1, 2026 215 PM - mine.py",
    ],
)
def test_only_the_field_file_has_the_path_in_the_download(file):
    made = graded(WRONG, (), file=file, exercise=EXERCISE)
    assert (made.file, made.code) == (file, (("mine.py", WRONG),))
    assert "mine.py" in report_of(made)
    assert "reed" not in str(replace(made, file="")).lower()


def test_a_trimmed_script_is_shown_as_it_was_handed_in():
    text = f"{MAGIC}{LATE}\ninput()\n"
    made = graded(text)
    assert made.note.startswith("Graded without")
    assert made.code == (("mine.py", text),)
    assert "now > job.lease_until" in line_in_report(made)


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "cells",
    [
        [MAGIC + LATE],
        ["ONE = 1", MAGIC + LATE.replace("attempts += 1", "attempts += ONE")],
        [f"{MAGIC}{LATE}\nunused = 1", "JobQueue.__repr__ = lambda self: 'mine'"],
    ],
    ids=["one cell", "needs a cell above", "patched below"],
)
def test_the_report_on_a_notebook_counts_the_lines_of_its_code(cells):
    made = graded(notebook(*cells), file="ada/mine.ipynb")
    assert "now > job.lease_until" in line_in_report(made)
    assert all(cell.removeprefix(MAGIC) in made.code[0][1] for cell in cells)


def test_a_helper_module_is_replayed_and_shown():
    helper = "def is_due(now, until):\n    return now > until\n"
    text = LATE.replace("now > job.lease_until", "is_due(now, job.lease_until)") + "\nfrom due import is_due\n"
    made = graded(text, helpers={"due.py": helper.encode()})
    assert made.code == (("mine.py", text), ("due.py", helper))
    assert "can also be in is_due, in due.py" in report_of(made).replace("\n", " ")


@pytest.mark.parametrize(
    ("file", "content", "code"),
    [
        ("mine.py", QUEUE.text("solution.py"), (("mine.py", QUEUE.text("solution.py")),)),
        ("mine.ipynb", notebook("x = '\ud800'"), (("mine.ipynb", "x = '?'"),)),
        ("mine.py", b"\xff\xff", ()),
    ],
    ids=["a copy", "no answer", "unreadable"],
)
def test_a_grade_with_a_problem_has_the_code_if_that_is_readable(file, content, code):
    made = graded(content, file=file)
    assert made.problem
    assert made.code == code


@pytest.mark.parametrize(("cells", "count"), [([LATE, LATE + "# again"], 1), ([LATE, after_task(3)], 0)])
def test_only_a_failure_of_the_version_that_counts_is_replayed(cells, count, monkeypatch):
    replayed = []
    monkeypatch.setattr(explaining, "record_replay", lambda *arguments: replayed.append(arguments))
    graded(notebook(*cells), file="mine.ipynb")
    assert len(replayed) == count


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("name", "tasks", "text"),
    [
        ("your_own_queue", (1,), QUEUE.text("starter.py")),
        ("your_own_queue", (4,), after_task(3)),
        ("your_own_queue", (8,), after_task(7)),
        ("your_own_queue", (8,), after_task(7) + "\nlock = __import__('threading').Lock()\n"),
        ("tenants_and_cost", (), find("tenants_and_cost").text("starter.py").replace("NotImplemented", "Key")),
        ("break_the_queue", (), "def test_it(make_queue):\n    assert False\n"),
    ],
    ids=["starter", "not begun", "no lock", "a race", "a crash", "tests"],
)
def test_a_report_names_no_command(name, tasks, text):
    made = graded(text, tasks, exercise=find(name))
    assert not made.passed
    assert re.findall(r"jobkit \w+|pytest |--[a-z]+", report_of(made)) == []


LEASE = "job.lease_until = now + lease_millis"


@pytest.mark.parametrize(
    "wrong",
    [
        "job.lease_until = now + lease_millis + 1; print('saw', lease_millis)",
        "job.lease_until = now + lease_milis",
        "raise KeyError(f'saw {lease_millis}')",
        "raise NotImplementedError(f'saw {lease_millis}')",
        "open(f'saw {lease_millis}')",
    ],
    ids=["printed", "repaired", "raised", "not implemented", "missing file"],
)
def test_nothing_of_a_hidden_checks_run_is_in_the_grade(wrong):
    text = after_task(3).replace(LEASE, wrong)
    checks = tuple(replace(check, hidden="leases") for check in QUEUE.checks)
    traces = re.compile(r"saw \d|poll\(|polls|J1|<--|Look at|repaired|mine\.py:")

    def said(exercise):
        made = graded(text, exercise=exercise)
        kept = [{**asdict(check), "promise": ""} for check in made.checks]
        return made.points, str([made.report, kept, made.note, made.flag, made.misconception])

    open_points, in_the_open = said(QUEUE)
    hidden_points, hidden = said(replace(QUEUE, checks=checks))
    assert hidden_points == open_points
    assert traces.search(in_the_open)
    assert traces.findall(hidden) == []


def test_a_file_that_cannot_load_says_why_even_to_hidden_checks():
    checks = tuple(replace(check, hidden="all") for check in EXERCISE.checks)
    made = graded(f"{RIGHT}def (", (), exercise=replace(EXERCISE, checks=checks))
    assert "Python cannot read the file" in report_of(made)
