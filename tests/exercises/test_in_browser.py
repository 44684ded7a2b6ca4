"""Checking an answer without a process. Pyodide itself runs in tests/browser/test_site_with_python.py."""

import builtins
import json
import math
import os
import shutil
import sys
import threading
import time
import zipfile
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner

from exercises import OWN_EXERCISES, get_kit_folder
from exercises.course import OWN_QUEUE
from exercises.grader.judging import answer_session, runner
from exercises.grader.judging.catalogue import catalogue, find, load
from exercises.grader.judging.in_browser import missing_feature, read_publishable_files
from exercises.grader.judging.records import Verdict
from exercises.grader.process import browser_answer, watchdog
from exercises.grader.process.workspace import open_host
from tests.exercises.browser_grading import NEEDS_A_TIMER, graded, graded_in_browser, timer_ticks
from tests.small_exercise import EXERCISE
from webui.cli import main
from webui.jupyter import lite, lite_python
from webui.site.pages import Site

pytestmark = NEEDS_A_TIMER


def creating(statement):
    return f"import time\nclass TokenQueue:\n    def __init__(self, clock):\n        {statement}\n"


@pytest.mark.weekly
@pytest.mark.parametrize(
    "name", ["dead_letters_and_redrive", "tenants_and_cost", "durable_claim", "break_the_queue"]
)
def test_a_known_mistake_gets_the_result_that_a_process_gives(name):
    exercise = find(name)
    source = exercise.misconceptions[0].applied_to(exercise.text("solution.py"))
    result = graded_in_browser(exercise, source)
    assert result.diagnosis
    assert result == graded(exercise, source)


@pytest.mark.weekly
@pytest.mark.parametrize("statement", ["print('hello')", "input()", "breakpoint()", "raise SystemExit", "def"])
def test_what_is_left_from_debugging_gets_the_result_that_a_process_gives(statement):
    assert graded_in_browser(EXERCISE, creating(statement)) == graded(EXERCISE, creating(statement))


@pytest.mark.slow
@pytest.mark.parametrize("statement", ["while True: print('again')", "3 ** 10**9", "time.sleep(10**6)"])
def test_an_endless_call_is_stopped_at_its_line(statement):
    exercise = runner.restrict_to_check(EXERCISE, "happy_path")
    exercise = replace(exercise, limits=replace(exercise.limits, call_seconds=0.25))
    check = graded_in_browser(exercise, creating(statement)).reported_check
    assert (check.verdict, check.line.number) == (Verdict.STOPPED, 4)


@pytest.mark.weekly
def test_a_changed_helper_module_is_read_again():
    exercise = runner.restrict_to_check(EXERCISE, "happy_path")
    for file, passes in (("starter.py", False), ("solution.py", True)):
        helpers = {"mine.py": exercise.text(file)}
        assert graded_in_browser(exercise, "from mine import *", helpers=helpers).passed == passes


@pytest.mark.weekly
def test_seven_tasks_of_your_own_queue_pass_and_the_notebooks_python_stays_as_it_was():
    def state():
        return Path.cwd(), sys.stdout, list(sys.path), builtins.input, time.sleep, time.time, threading.Lock

    exercise = find("your_own_queue")
    before = state()
    graded_in_browser(exercise, exercise.text("starter.py"))
    result = graded_in_browser(exercise, exercise.text("solution.py"))
    assert state() == before
    assert result.open_task == 8
    assert "needs threads" in result.reported_check.reason


@pytest.mark.weekly
def test_a_notebook_has_an_answers_cell_or_says_what_it_needs(tmp_path):
    lite._write_exercises(tmp_path, catalogue())
    for exercise in catalogue():
        text = (tmp_path / f"exercise-notebooks/{exercise.folder.name}.ipynb").read_text()
        feature = missing_feature(exercise)
        assert (f"This exercise needs {feature}" if feature else f"%%exercise {exercise.short}") in text
        assert "jobkit build" not in text
    own_queue = tmp_path / "exercise-notebooks/01_your_own_queue.ipynb"
    assert "job that was submitted first" in own_queue.read_text()


@pytest.mark.parametrize(
    ("name", "missing"),
    [
        ("dead_letters_and_redrive", ""),
        ("coding_round", "threads"),
        ("skip_locked", "a PostgreSQL server"),
        ("charge_and_receipt", "threads"),
    ],
)
def test_a_site_knows_what_an_exercise_needs_that_a_browser_lacks(name, missing):
    assert missing_feature(find(name)) == missing


def test_a_site_publishes_no_line_of_the_solution_with_the_known_mistakes():
    exercise = find("coding_round")
    quoted = "generation: int = 0"  # in an equivalent change
    assert quoted in exercise.text("solution.py")
    assert quoted in exercise.text("mutants.toml")

    published = read_publishable_files(exercise)
    assert quoted not in published["mutants.toml"]
    assert "self." not in published["mutants.toml"] + published["solution.py"]


@pytest.mark.weekly
def test_jupyterlite_leads_to_the_build_page(tmp_path, monkeypatch):
    def keep_the_source(_command, source):
        shutil.copytree(source, tmp_path / "source")
        raise lite.LiteFailedError("The rest needs downloads.")

    monkeypatch.setattr(lite.shutil, "which", lambda name: name)
    for step in ("_install_build_tools", "_download_pyodide", "write_pyodide_and_wheels"):
        monkeypatch.setattr(lite, step, lambda *_: "")
    monkeypatch.setattr(lite, "run_tool", keep_the_source)
    with pytest.raises(lite.LiteFailedError):
        lite.build_lite_site(tmp_path / "site", publishes_checks=True)

    path = tmp_path / "source/files/exercise-notebooks" / f"{get_kit_folder(OWN_QUEUE).name}.ipynb"
    opening = json.loads(path.read_text())["cells"][0]["source"]
    assert "(#build-page)" in opening
    assert "needs the kit" not in opening


@pytest.mark.slow
def test_a_teachers_exercise_is_published_with_its_hints_and_without_its_solution(tmp_path, monkeypatch):
    CliRunner().invoke(main, ["new-exercise", "rate_limit", "--exercises", str(tmp_path / "own")])
    monkeypatch.setenv(OWN_EXERCISES, str(tmp_path / "own"))
    CliRunner().invoke(main, ["verify", "ex51", "--write"])
    own = find("ex51")
    (own.folder / "notes.txt").write_text("self._limit")
    lite_python._write_jobkit_wheel(tmp_path, [own])
    with zipfile.ZipFile(next(tmp_path.glob("*.whl"))) as wheel:
        names = [name for name in wheel.namelist() if own.id in name]
        assert [name for name in names if b"self._limit" in wheel.read(name)] == []
        wheel.extractall(tmp_path, names)

    source = own.misconceptions[0].applied_to(own.text("solution.py"))
    result = graded_in_browser(load(tmp_path / "exercises" / own.id), source)
    assert result.diagnosis.hints
    assert result == graded(own, source)


@pytest.mark.slow
@pytest.mark.parametrize(("flags", "is_published"), [([], False), (["--publish-checks"], True)])
def test_a_teachers_checks_are_published_only_on_request(tmp_path, monkeypatch, flags, is_published):
    CliRunner().invoke(main, ["new-exercise", "rate_limit", "--exercises", str(tmp_path / "own")])
    monkeypatch.setenv(OWN_EXERCISES, str(tmp_path / "own"))

    def write_only_the_kit(_folder, _package, exercises):
        lite_python._write_jobkit_wheel(tmp_path, exercises)
        raise lite.LiteFailedError("The rest needs downloads.")

    monkeypatch.setattr(lite.shutil, "which", lambda name: name)
    monkeypatch.setattr(lite, "_install_build_tools", lambda *_: "python")
    monkeypatch.setattr(lite, "_download_pyodide", lambda *_: tmp_path)
    monkeypatch.setattr(lite, "write_pyodide_and_wheels", write_only_the_kit)
    monkeypatch.setattr("webui.cli.teach.site.interrupt_on_stop_signals", lambda: None)
    CliRunner().invoke(main, ["site", str(tmp_path / "public"), "--lite", *flags])

    with zipfile.ZipFile(next(tmp_path.glob("*.whl"))) as wheel:
        assert any("ex51" in name for name in wheel.namelist()) is is_published
    site = Site(has_lite=True, publishes_checks=is_published)
    assert bool(site.build_notebook_url(find("ex51"))) is is_published


def test_two_answers_take_turns_and_each_draws_the_values_that_it_draws_alone(monkeypatch):
    monkeypatch.setattr(browser_answer, "IN_BROWSER", True)
    monkeypatch.setattr(watchdog, "_call_periodically", timer_ticks)
    exercise = find("your_own_queue")
    source = "import os, random, sys\nNAME = {!r}\n"
    draw = "print(sys.modules['answer'].NAME, random.random(), os.urandom(8).hex(), os.getcwd() == HERE)"

    def printed(order):
        with open_host() as first, open_host() as second:
            sessions = {}
            for name, at in zip("ab", (first, second), strict=True):
                answer = answer_session.Answer(source.format(name) + "HERE = os.getcwd()", Path("answer.py"))
                sessions[name] = answer_session.AnswerSession(exercise, answer, at, seed=ord(name))
                sessions[name].begin_check("draws")
            for name in order:
                sessions[name].ask({"do": "run", "source": draw, "path": "<example>"})
            return [sessions[name].printed() for name in "ab"]

    before = Path.cwd(), os.urandom, threading.Lock
    in_turn = printed("abab")
    assert in_turn == printed("aabb")
    assert [line[0] + line[-4:] for line in "".join(in_turn).splitlines()] == ["aTrue"] * 2 + ["bTrue"] * 2

    # A page's request can arrive before any command, even before an answer's first load.
    monkeypatch.setattr(
        browser_answer.PAGE, "between_commands", browser_answer.BrowserAnswer.deactivate_current
    )
    assert printed("aabb") == in_turn
    assert (Path.cwd(), os.urandom, threading.Lock) == before


@pytest.mark.weekly
@pytest.mark.parametrize(("longest_gap", "is_stopped"), [(1.0, False), (math.inf, True)])
def test_a_frozen_tab_uses_up_a_calls_time_only_in_a_notebook(monkeypatch, longest_gap, is_stopped):
    monkeypatch.setattr(watchdog, "monotonic", iter([0, 0, 600]).__next__)
    monkeypatch.setattr(watchdog, "awake_seconds", watchdog.AwakeClock())
    watchdog.awake_seconds.longest_gap = longest_gap
    dog = watchdog.Watchdog(("answer.py",))
    in_the_answer = {"__file__": "answer.py", "tick": dog.on_tick, "sys": sys}
    with suppress(watchdog.TooSlow), dog.limit(4):
        exec("tick(0, sys._getframe())", in_the_answer)  # noqa: S102
    assert bool(dog.frames) is is_stopped
