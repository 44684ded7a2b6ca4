"""Running the checks of the learner's task first changes when a failure is found, and no result."""

from dataclasses import replace
from pathlib import Path

import pytest

from exercises.grader.judging import lookahead, runner
from exercises.grader.judging.answer_session import Answer, AnswerSession
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.check import Check
from exercises.grader.judging.records import Verdict
from exercises.grader.process.browser_answer import PAGE
from exercises.grader.process.workspace import open_host
from tests.exercises.own_queue_stages import after_task

OWN_QUEUE = find("your_own_queue")
PATH = Path("answer.py")


def grade(exercise, source, focus, **options):
    """Return the final result, and each result that was yielded."""
    with open_host() as host:
        grading = runner.Grading(exercise, Answer(source, PATH), host, seed=1, **options)
        yielded = list(grading.run(focus))
    return grading.result, yielded


@pytest.fixture
def run(monkeypatch):
    """Run checks that are named after their task, such as "2a". Each is given as its seconds, or "fails"."""
    sessions = []
    monkeypatch.setattr(AnswerSession, "begin_check", lambda session, _name: sessions.append(session))

    def run(first_task, costs, *, kind="code", needs=()):
        order = []

        def check_of(name):
            def story(case):
                order.append(name)
                if costs[name] == "fails":
                    case.broken("a pass", "a failure", "wrong")
                sessions[-1].used_seconds += costs[name]

            return Check(name, "It works.", int(name[0]), 1, () if name in needs else needs, "", story)

        exercise = replace(OWN_QUEUE, checks=tuple(map(check_of, costs)), kind=kind, misconceptions=())
        result, _ = grade(exercise, "", first_task, is_learners=False)
        return " ".join(order), [check.verdict for check in result.checks]

    return run


@pytest.mark.parametrize(
    ("first_task", "costs", "order"),
    [
        (0, {"1a": 0, "2a": 0, "2b": 0, "3a": 0}, "1a 2a 2b 3a"),
        (2, {"1a": 0, "2a": 0, "2b": 0, "3a": 0}, "2a 2b 1a 3a"),
        (2, {"1a": 0, "2a": "fails", "2b": 0}, "2a 1a 2b"),
        (2, {"1a": 1, "1b": 0, "2a": 1.9, "2b": 0}, "2a 2b 1a 1b"),
        (2, {"1a": 1, "1b": 0, "2a": 2.0, "2b": 0}, "2a 1a 2b 1b"),
        (2, {"1a": 1, "1b": 0, "2a": 3.0, "2b": 0}, "2a 1a 1b 2b"),
    ],
    ids=["no task", "a task", "a failure", "within the head start", "sharing the time", "far ahead"],
)
def test_the_task_goes_first_until_it_fails_or_gets_slow_and_no_check_runs_twice(run, first_task, costs, order):
    assert lookahead.HEAD_START_SECONDS == 2.0
    assert run(first_task, costs)[0] == order


def test_the_checks_of_a_learners_tests_keep_their_order(run):
    assert run(2, {"1a": 0, "2a": 0}, kind="tests")[0] == "1a 2a"


def test_an_early_pass_does_not_count_if_its_check_has_to_wait(run):
    assert run(2, {"1a": "fails", "2a": 0}, needs=("1a",)) == ("2a 1a", [Verdict.FAIL, Verdict.SKIPPED])


@pytest.mark.parametrize(
    ("seconds", "verdicts"),
    [
        ((39, 0.5, 0), "pass pass pass"),
        ((39, 1, 0), "pass pass inconclusive"),
        ((40, 1, 0), "pass inconclusive inconclusive"),
        ((1, 40, 0), "pass pass inconclusive"),
    ],
)
@pytest.mark.parametrize("first_task", [0, 2])
def test_an_early_check_uses_the_time_limit_once_and_in_its_turn(run, first_task, seconds, verdicts):
    assert OWN_QUEUE.limits.total_seconds == 40
    assert run(first_task, dict(zip(["1a", "2a", "3a"], seconds, strict=True)))[1] == verdicts.split()


def test_a_caller_can_end_the_second_tries_after_any_pass(monkeypatch):
    begun = []
    monkeypatch.setattr(AnswerSession, "begin_check", lambda _session, name: begun.append(name))

    failing = Check(
        "first", "It works.", 1, 1, (), "", lambda case: case.broken("a pass", "a failure", "wrong")
    )
    waiting = [Check(name, "It works.", 2, 1, ("first",), "", lambda _: None) for name in ("second", "third")]
    exercise = replace(
        OWN_QUEUE, checks=(failing, *waiting), independent=("second", "third"), misconceptions=()
    )
    with open_host() as host:
        results = runner.Grading(exercise, Answer("", PATH), host, is_learners=False).run()
        next(result for result in results if result.verdict is Verdict.PASS)
    assert begun == ["first", "second"]


def test_a_call_that_is_stopped_early_does_not_shorten_the_earlier_tasks_calls_in_a_browser(monkeypatch):
    monkeypatch.setattr(PAGE, "call_slowdown", 5)
    with AnswerSession(OWN_QUEUE, None, None).exclude_from_time_limit():
        PAGE.call_slowdown = 1
    assert PAGE.call_slowdown == 5


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new", "early_failure"),
    [
        ("", "", None),
        ("(job.attempts - 1)", "job.attempts", "waits"),
        ("= JobStatus.SUCCEEDED", "= JobStatus.PENDING", None),
        ("class JobQueue", "class (", "waits"),
    ],
    ids=["right", "wrong in the task", "wrong in an earlier task", "unloadable"],
)
def test_a_real_answer_gets_the_same_result(old, new, early_failure):
    source = after_task(4).replace(old, new).replace("job.attempts += 1", "job.attempts += 1; print(job.id)")
    exercise = replace(OWN_QUEUE, checks=tuple(check for check in OWN_QUEUE.checks if check.task <= 4))
    result, yielded = grade(exercise, source, focus=4)
    assert result == grade(exercise, source, focus=0)[0]
    early = [check for check in yielded if check.is_early]
    assert {check.task for check in early} == {4}
    assert next((check.name for check in early if check.verdict is Verdict.FAIL), None) == early_failure
