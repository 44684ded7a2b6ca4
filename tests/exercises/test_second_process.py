"""A second process shortens the wait for a finished answer, and changes no result."""

import tempfile
from dataclasses import replace
from pathlib import Path
from threading import Event, current_thread, main_thread

import psutil
import pytest

from exercises.grader.judging import runner, second_process
from exercises.grader.judging.answer_session import Answer
from exercises.grader.judging.catalogue import catalogue, find
from exercises.grader.judging.check import Check
from exercises.grader.judging.records import Verdict
from exercises.grader.process.workspace import open_host
from tests.exercises.own_queue_stages import after_task
from tests.small_exercise import EXERCISE

PATH = Path("answer.py")
SOURCE = """
class Thing:
    def speak(self):
        print("hello")

    def hang(self):
        open(MARK, "w").close()
        while True:
            pass
"""


@pytest.fixture(autouse=True)
def start_immediately(monkeypatch):
    monkeypatch.setattr(second_process, "START_AFTER_SECONDS", 0)
    monkeypatch.setattr(second_process, "count_usable_processors", lambda: 2)


def call(case, method):
    case.call(method, case.make("Thing"), method)


def grade(first, last, *, source=SOURCE, **settings):
    """Run two checks, and return their verdicts, and who ran the last one.

    The first check waits until the last one has begun, if a second process can begin it.
    """
    has_begun = Event()
    runners = []

    def run_first(case):
        if not settings:
            has_begun.wait()
        first(case)

    def run_last(case):
        runners.append("first" if current_thread() is main_thread() else "second")
        has_begun.set()
        last(case)

    checks = (
        Check("first", "It works.", 1, 1, (), "", run_first),
        Check("last", "It works.", 1, 1, ("first",), "", run_last),
    )
    exercise = replace(find("newest_wins"), checks=checks, misconceptions=(), **settings)
    exercise = replace(exercise, limits=replace(exercise.limits, call_seconds=5000, total_seconds=5000))
    with open_host() as host:
        grading = runner.Grading(exercise, Answer(source, PATH), host, is_learners=False)
        verdicts = [check.verdict for check in grading.run(is_awaited=True)]
    return verdicts, runners


def passes(_case):
    pass


def fails(case):
    case.broken("a pass", "a failure", "wrong")


def test_a_pass_is_taken_from_the_second_process():
    assert grade(passes, passes) == ([Verdict.PASS, Verdict.PASS], ["second"])


def test_a_failure_is_found_again_by_the_first_process():
    assert grade(passes, fails) == ([Verdict.PASS, Verdict.FAIL], ["second", "first"])


def test_a_pass_counts_only_if_the_checks_that_it_needs_have_passed():
    assert grade(fails, passes) == ([Verdict.FAIL, Verdict.SKIPPED], ["second"])


def test_a_failure_that_the_second_process_has_caused_does_not_count():
    children_before = set(psutil.Process().children())

    def needs_to_be_alone(case):
        if len(set(psutil.Process().children()) - children_before) > 1:
            fails(case)

    def stays_in_the_second_process(case):
        while current_thread() is not main_thread():
            case.begin_again()

    assert grade(needs_to_be_alone, stays_in_the_second_process) == ([Verdict.PASS] * 2, ["second", "first"])


def test_a_check_that_prints_runs_again_where_its_output_is_shown():
    assert grade(passes, lambda case: call(case, "speak")) == ([Verdict.PASS] * 2, ["second", "first"])


@pytest.mark.parametrize("settings", [{"kind": "tests"}, {"folder": EXERCISE.folder}], ids=["tests", "teacher"])
def test_checks_that_may_share_state_run_in_one_process(settings):
    assert grade(passes, passes, **settings) == ([Verdict.PASS] * 2, ["first"])


def test_an_endless_loop_in_the_second_process_ends_with_the_checks(tmp_path, monkeypatch):
    mark = tmp_path / "hangs"
    folders = tmp_path / "folders"
    folders.mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(folders))
    children_before = set(psutil.Process().children())

    def fails_once_the_other_hangs(case):
        while not mark.exists():
            case.begin_again()
        fails(case)

    source = f"MARK = {str(mark)!r}{SOURCE}"
    verdicts, _ = grade(fails_once_the_other_hangs, lambda case: call(case, "hang"), source=source)
    assert verdicts == [Verdict.FAIL, Verdict.SKIPPED]
    assert set(psutil.Process().children()) <= children_before
    assert list(folders.iterdir()) == []


def list_answers():
    for exercise in catalogue():
        if not exercise.server:
            yield pytest.param(exercise, exercise.text("solution.py"), id=exercise.id, marks=pytest.mark.weekly)
    yield pytest.param(find("your_own_queue"), after_task(7), id="without a lock", marks=pytest.mark.slow)


@pytest.mark.parametrize(("exercise", "source"), list(list_answers()))
def test_the_result_is_the_same_as_with_one_process(exercise, source):
    results = []
    for is_awaited in False, True:
        with open_host() as host:
            grading = runner.Grading(exercise, Answer(source, PATH), host, seed=1, is_learners=False)
            list(grading.run(is_awaited=is_awaited))
        results.append(grading.result)
    assert results[0] == results[1]
