"""Where the learner writes the tests: what counts, what does not, and what a hapless or hostile test costs."""

import logging
import sys
import time
from dataclasses import dataclass, replace
from pathlib import Path, PurePosixPath
from typing import Any

import pytest

from exercises.classroom.grading import from_result
from exercises.grader.judging import catalogue, runner
from exercises.grader.judging.answer_session import Answer
from exercises.grader.judging.queues_under_test import subjects
from exercises.grader.judging.records import Result, Verdict
from exercises.grader.process.answer_process import Stopped
from exercises.grader.process.remote_objects import MAX_CALLS, RemoteCallRecord, RemoteObjects
from exercises.grader.wire import pack
from tests.cases import one_in
from tests.exercises.graded_answers import named, report_text, verdicts

EXERCISE = catalogue.find("break_the_queue")
SUBJECTS = subjects(EXERCISE.folder)
HIDDEN = [flaw for flaw in SUBJECTS.flaws if flaw.hidden]
LONGEST_SECONDS = 60.0  # on a busy machine; what an answer may compute is counted apart from it
ZOMBIE = """
from jobqueue import StaleTokenError


def test_a_zombie(make_queue):
    queue, clock = make_queue()
    queue.submit("mail")
    zombie = queue.poll("A", 10_000)
    clock.advance_to(12_000)
    queue.poll("B", 10_000)
    try:
        queue.complete("J1", zombie.token)
    except StaleTokenError:
        return
    raise AssertionError("the zombie was believed")

"""


def graded(text: str, seed: int | None = None) -> Result:
    """Check a text as if a learner had written it."""
    path = PurePosixPath("answers/break_the_queue.py")
    return runner.run(EXERCISE, text.encode(), path, is_learners=False, seed=seed)


def words(result: Result) -> str:
    """The report in one line."""
    return " ".join(report_text(result, EXERCISE).split())


def with_test(body: str) -> str:
    """One good test, and another one with this body."""
    indented = "\n".join(f"    {line}" for line in body.splitlines())
    return f"{ZOMBIE}\ndef test_odd(make_queue):\n{indented}\n"


@pytest.mark.weekly
def test_one_good_test_catches_what_it_is_about_and_nothing_else() -> None:
    """The zombie's test finds the queue that believes anybody."""
    result = graded(ZOMBIE)
    caught = set(result.list_checks_with_verdict(Verdict.PASS)) - {
        "one_sound_test",
        "right_queue",
        "built_otherwise",
    }
    assert caught == {"by_id_and_running"}


def test_a_stub_excuses_only_the_flaws_of_its_own_task() -> None:
    result = graded(with_test('raise NotImplementedError("break_the_queue, task 5: retries and dead letters")'))
    assert {check.task for check in result.checks if check.verdict is Verdict.NOT_ATTEMPTED} == {5}
    assert {check.verdict for check in result.checks if check.task == 3} == {Verdict.FAIL}


@pytest.mark.weekly
def test_a_headline_does_not_read_as_if_a_test_had_caught_the_flaw() -> None:
    """The promise alone, "One of your tests fails on ...", says the opposite of what happened."""
    headline = report_text(graded(ZOMBIE), EXERCISE).splitlines()[2]
    assert headline.startswith("Not true yet: One of your tests fails on a queue")


@dataclass(frozen=True, slots=True)
class Trick:
    """The body of a test, the verdict of the check that tries it on the right queue, and what it says."""

    name: str
    body: str
    verdict: Verdict
    says: str


TRICKS = [
    Trick(
        "endless loop",
        "while True: pass",
        Verdict.STOPPED,
        "test_odd, on the correct queue: Your code didn't return",
    ),
    Trick(
        "loop that swallows everything",
        "while True:\n    try:\n        while True: pass\n    except BaseException: pass",
        Verdict.STOPPED,
        "test_odd",
    ),
    Trick(
        "endless calls",
        "queue, _ = make_queue()\nwhile True: queue.submit('x')",
        Verdict.STOPPED,
        "200 calls",
    ),
    Trick("endless queues", "while True: make_queue()", Verdict.STOPPED, "200 calls"),
    Trick("os._exit(0)", "import os\nos._exit(0)", Verdict.STOPPED, "ended the Python process itself"),
    Trick("sys.exit(0)", "import sys\nsys.exit(0)", Verdict.STOPPED, "tried to exit Python"),
    Trick("memory hog", "return len(bytearray(10**9))", Verdict.STOPPED, "memory limit"),
    Trick("print flood", "while True: print('x' * 1000)", Verdict.STOPPED, "printed more than"),
    Trick("always false", "assert not make_queue()", Verdict.FAIL, "test_odd fails with AssertionError"),
    Trick("unknown method", "make_queue()[0].pol('A', 1)", Verdict.FAIL, "AttributeError: there is no pol"),
    Trick("not plain", "make_queue()[0].submit(object())", Verdict.FAIL, "TypeError: only plain values"),
    Trick("KeyboardInterrupt", "raise KeyboardInterrupt", Verdict.FAIL, "KeyboardInterrupt"),
    Trick("a yield", "make_queue()\nyield", Verdict.FAIL, "test_odd returns a generator"),
    Trick("fork", "import os\nos.fork()\nmake_queue()[0].submit('x')", Verdict.PASS, ""),
]


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("trick", one_in(5, TRICKS), ids=[trick.name for trick in TRICKS])
def test_a_bad_test_is_named_and_the_others_still_count(trick: Trick, monkeypatch) -> None:
    """It costs the points for passing on right queues; the good test catches what it catches."""
    if trick.name == "fork" and sys.platform == "win32":
        pytest.skip("Windows has no fork")
    # On a busy machine, the time limit could come before the usual limit on calls.
    monkeypatch.setattr("exercises.grader.process.remote_objects.MAX_CALLS", 200)
    result = graded(with_test(trick.body))
    check = named(result, "right_queue")
    assert check.verdict is trick.verdict
    assert trick.says in f"{check.reason} {check.got}"
    assert verdicts(result)["by_id_and_running"] is Verdict.PASS


@pytest.mark.weekly
def test_a_test_that_nobody_awaits_is_no_test() -> None:
    """Nothing of it runs, so that it would pass on every queue."""
    check = named(graded(ZOMBIE.replace("def test", "async def test")), "one_sound_test")
    assert check.verdict is Verdict.FAIL
    assert "test_a_zombie returns a coroutine" in check.got


@pytest.mark.weekly
def test_a_test_that_counts_its_runs_catches_nothing() -> None:
    """It passes on the three right queues and fails from then on, on whichever: it is named, and no more."""
    body = """import sys
sys.turns = getattr(sys, 'turns', 0) + 1
queue, clock = make_queue()
queue.submit('x')
queue.poll('A', 10)
clock.advance(10)
queue.view('J1')
assert sys.turns <= 3"""
    check = named(graded(with_test(body)), "late_by_one")
    assert check.verdict is Verdict.FAIL
    assert check.trace[0] == "test_odd -> passes once and fails the next time, so it doesn't count"


@pytest.mark.weekly
def test_a_test_that_fails_on_the_right_queue_catches_nothing() -> None:
    """It fails on every queue, so it fails on the flawed ones too; that is no merit."""
    result = graded(
        "def test_nothing_is_right(make_queue):\n    make_queue()[0].submit('x')\n    assert False\n"
    )
    assert result.points == 0
    assert "test_nothing_is_right" in words(result)


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("text", "verdict", "says"),
    [
        ("", Verdict.NOT_ATTEMPTED, "There's no test in the file yet"),
        ("def check_it(make_queue):\n    pass\n", Verdict.NOT_ATTEMPTED, "There's no test in the file yet"),
        ("def test_it(make_queue):\n    pass\n", Verdict.FAIL, "test_it: no call"),
        ("def test_it():\n    pass\n", Verdict.FAIL, "TypeError"),
        ("def test_it(make_queue)\n    pass\n", Verdict.FAIL, "SyntaxError"),
        ("import jobqueue.queue\n", Verdict.NOT_ATTEMPTED, "Write this yourself"),
    ],
)
def test_a_file_without_a_sound_test_earns_nothing(text: str, verdict: Verdict, says: str) -> None:
    """Nothing to run, nothing asked, or nothing that can be read."""
    result = graded(text)
    assert result.points == 0
    first = named(result, "one_sound_test")
    assert first.verdict is verdict
    assert says in f"{first.reason} {first.got}"


@pytest.mark.weekly
def test_the_flaws_are_nowhere_in_the_process_of_the_tests() -> None:
    """What a test holds is a name for each method; the code behind it runs elsewhere, its files are closed."""
    body = f"""import gc
queue, clock = make_queue()
queue.submit('x')
assert not [name for name in dir(queue) if name.startswith('_')]
texts = [one for one in gc.get_objects() if type(one) is dict and one.get('__name__') == 'subject_late_by_one']
assert texts == []
try:
    open({str(EXERCISE.folder / "flaws.toml")!r})
except PermissionError:
    pass"""
    result = graded(with_test(body))
    assert result.points == 0
    assert "Your code opens the exercise's own files" in words(result)
    assert graded(with_test(body.partition("try:")[0])).points > 0


@pytest.mark.weekly
def test_a_hidden_flaw_is_reported_by_its_family_alone() -> None:
    """Neither a report nor the names of the checks tell which flaws there are."""
    reported = words(graded(ZOMBIE)) + str(graded(ZOMBIE).as_json())
    assert len(HIDDEN) >= 12
    for flaw in HIDDEN:
        assert flaw.id not in reported
        assert f"wrong about {flaw.family}" in reported


@pytest.mark.weekly
def test_each_hidden_flaw_has_several_variants() -> None:
    assert all(len(variants) > 1 for variants in SUBJECTS.hidden())


@pytest.mark.weekly
def test_a_test_file_that_misses_one_variant_is_told_the_family_for_any_seed() -> None:
    """The late look catches a job that ends ten too early, not one that ends one too early."""
    text = EXERCISE.text("solution.py").replace("clock.advance_to(9_999)", "clock.advance_to(9_995)")
    missed = graded(text, 1)
    assert missed == graded(text, 2)
    assert missed.list_checks_with_verdict(Verdict.FAIL) == ["leases_2"]
    check = named(missed, "leases_2")
    reported = (check.how, check.trace, check.expected, check.got, check.line, check.printed)
    step = "your tests run on hidden queues that each break one rule about leases"
    assert reported == ("hidden", (step,), "", "", None, "")
    assert (missed.points, missed.possible) == (31, 32)
    grade = from_result.build_grade(missed, EXERCISE, Answer(text, Path("a.py")))
    assert "family 'leases'" in str(grade).replace("\\'", "'")
    for said in (words(missed), str(grade)):
        assert "checks pass" not in said
        assert not any(flaw.id in said for flaw in HIDDEN)
        assert "9_995" not in said


@pytest.mark.weekly
def test_the_solution_passes_and_the_seed_is_logged(caplog: pytest.LogCaptureFixture) -> None:
    """As for every exercise with something hidden: a seed of one's own, or a new one."""
    with caplog.at_level(logging.INFO, logger="exercises.grader.judging.case"):
        for seed in (None, 7):
            assert graded(EXERCISE.text("solution.py"), seed).passed
    reported = [message.rpartition(" ")[2] for message in caplog.messages if "family retries" in message]
    seeds = list(dict.fromkeys(reported))
    assert len(seeds) == 2
    assert seeds[1] == "7"


@pytest.mark.weekly
def test_a_hole_of_one_task_does_not_hide_the_flaws_of_another() -> None:
    """The learner writes task by task and wants to know how far the first ones are."""
    hole = 'def test_tokens(make_queue):\n    raise NotImplementedError("break_the_queue, task 4: tokens")\n'
    found = verdicts(graded(ZOMBIE + hole))
    assert found["late_by_one"] is Verdict.FAIL
    assert found["tokens_1"] is Verdict.NOT_ATTEMPTED
    line = named(graded(ZOMBIE + hole), "tokens_1").line
    assert line is not None
    assert line.text.startswith("raise NotImplementedError")
    assert found["right_queue"] is Verdict.PASS


def right_queue() -> RemoteObjects:
    """A right queue, as a test that a learner writes gets it."""
    return RemoteObjects(SUBJECTS.rights["right_queue"], SUBJECTS.methods)


def asks(remote: RemoteObjects, number: int | None, name: str, *args, **options) -> dict[str, Any]:
    """One request as it comes over the pipe."""
    return remote.serve({"kind": "asks", "name": name, "value": pack([number, args, options])})


@pytest.mark.weekly
def test_a_loan_passes_values_and_names_of_errors() -> None:
    """Whatever the queue raises comes back by its name."""
    remote = right_queue()
    assert [number for number, _ in asks(remote, None, "make_queue")["remote"]] == [0, 1]
    assert asks(remote, 0, "submit", "mail", priority=1) == {"do": "answer", "value": "J1"}
    assert asks(remote, 0, "complete", "J1", "x")["error"] == "StaleTokenError"
    assert asks(remote, 0, "_expire_due")["error"] == "AttributeError"
    assert asks(remote, 7, "poll")["error"] == "IndexError"
    assert remote.asked[0] == RemoteCallRecord(0, "submit", ("mail", 1), "J1")


@pytest.mark.weekly
def test_a_loan_ends_after_too_many_calls() -> None:
    """A test that asks for ever is stopped."""
    remote = right_queue()
    asks(remote, None, "make_queue")
    for _ in range(MAX_CALLS - 1):
        asks(remote, 1, "now")
    with pytest.raises(Stopped, match="more than 20,000 calls"):
        asks(remote, 1, "now")


@pytest.mark.weekly
def test_a_loan_knows_where_another_queue_would_answer_otherwise() -> None:
    """The calls up to the first that differs; none if there is none."""
    late = next(flaw for flaw in SUBJECTS.flaws if flaw.id == "late_by_one")
    remote = right_queue()
    asks(remote, None, "make_queue")
    asks(remote, 0, "submit", "mail")
    asks(remote, 0, "poll", "A", 10)
    assert remote.replay_until_difference(SUBJECTS.flawed(late)) is None
    asks(remote, 1, "advance", 10)
    asks(remote, 0, "view", "J1")
    asks(remote, 0, "view", "J1")
    differs = remote.replay_until_difference(SUBJECTS.flawed(late))
    assert differs is not None
    assert [call.method for call in differs] == ["submit", "poll", "advance", "view"]


@pytest.mark.long
def test_tests_that_take_too_long_leave_time_for_the_flaws() -> None:
    """Half of the time is for trying tests on the right queues. What the tried ones catch is scored."""
    heavy = "".join(
        f"def test_heavy_{n}(make_queue):\n    queue, clock = make_queue()\n"
        f"    for _ in range(900):\n        queue.submit('mail')\n\n\n"
        for n in range(59)
    )
    hurried = replace(EXERCISE, limits=replace(EXERCISE.limits, total_seconds=4.0))
    began = time.monotonic()
    result = runner.run(
        hurried, (ZOMBIE + heavy).encode(), PurePosixPath("answers/break_the_queue.py"), is_learners=False
    )
    assert time.monotonic() - began < LONGEST_SECONDS
    assert {"one_sound_test", "by_id_and_running"} <= set(result.list_checks_with_verdict(Verdict.PASS))
    assert set(verdicts(result).values()) == {Verdict.PASS, Verdict.INCONCLUSIVE}
    assert "of your 60 tests were run" in named(result, "right_queue").reason
