"""An answer's limits on Windows and macOS, which have no clock for another process and no memory limit."""

import time
from contextlib import closing
from dataclasses import replace
from types import SimpleNamespace

import pytest

from exercises.grader.judging import answer_session, runner
from exercises.grader.judging.records import How, Verdict
from exercises.grader.process import answer_process, stopwatch, usage
from exercises.grader.process.answer_process import AnswerProcess, Limits
from exercises.grader.process.workspace import open_host
from tests.exercises.graded_answers import SHOWN_PATH, named, up_to
from tests.small_exercise import EXERCISE, SOLUTION, with_fail

FIRST_CHECK_OF_FAIL = "failed_and_ready"


@pytest.fixture(autouse=True)
def as_on_windows(monkeypatch):
    monkeypatch.setattr(stopwatch, "_processor_clock", lambda _: None)
    monkeypatch.setattr(answer_process, "STACK_DUMP_SIGNAL", None)


def count_slices(monkeypatch, slices, *, cpu_share, idle_processors, limit=100.0):
    """Return the seconds that a stopwatch counts in so many slices of 0.1 s without a reply."""
    now = 0.0
    monkeypatch.setattr(time, "monotonic", lambda: now)
    monkeypatch.setattr(usage, "cpu_seconds", lambda _: now * cpu_share)
    monkeypatch.setattr(usage, "idle_seconds", lambda: now * idle_processors)
    watch = stopwatch.Stopwatch(1, limit)
    for number in range(1, slices + 1):
        now = number * 0.1001
        watch.count(waited=True)
    return watch.counted


@pytest.mark.parametrize(
    ("slices", "cpu_share", "idle_processors", "counted"),
    [
        pytest.param(30, 1.0, 1, 3.0, id="computes"),
        pytest.param(30, 0.2, 0, 0.6, id="shares a processor with 4 others"),
        pytest.param(30, 0.2, 1, 0.6, id="computes a little beside an idle processor"),
        pytest.param(30, 0.025, 0, 0.075, id="shares a processor with 39 others"),
        pytest.param(29, 0.0, 0, 0.0, id="gets no processor for 2.9 s"),
        pytest.param(30, 0.0, 0, 3.0, id="sleeps for 3 s on a busy machine"),
        pytest.param(30, 0.015, 0, 3.0, id="sleeps in a loop on a busy machine"),
        pytest.param(1, 0.0, 1, 0.0, id="pauses for one slice"),
        pytest.param(2, 0.0, 1, 0.2, id="sleeps for two slices"),
        pytest.param(2, 0.0, 0.4, 0.0, id="waits while a processor is mostly busy"),
        pytest.param(30, 0.04, 1, 3.0, id="sleeps in a loop"),
    ],
)
def test_computing_and_sleeping_count_but_waiting_for_a_processor_does_not(
    monkeypatch, slices, cpu_share, idle_processors, counted
):
    seconds = count_slices(monkeypatch, slices, cpu_share=cpu_share, idle_processors=idle_processors)
    assert seconds == pytest.approx(counted, abs=0.01)


def test_a_sleep_that_is_detected_late_costs_only_the_limit_of_its_call(monkeypatch):
    assert count_slices(monkeypatch, 30, cpu_share=0.0, idle_processors=0, limit=1.0) == 1.0


def test_a_sleep_of_a_tenth_of_a_second_counts(monkeypatch):
    now = 0.0
    monkeypatch.setattr(time, "monotonic", lambda: now)
    monkeypatch.setattr(usage, "cpu_seconds", lambda _: 0.0)
    monkeypatch.setattr(usage, "idle_seconds", lambda: now)
    watch = stopwatch.Stopwatch(1, 1.0)
    while now + watch.seconds_to_next_sample(0.8) < 0.1:
        now += watch.seconds_to_next_sample(0.8)
        watch.count(waited=True)
    assert watch.counted == pytest.approx(0.08)


def test_an_idle_processor_that_the_answer_cannot_use_is_left_out(monkeypatch):
    psutil = pytest.importorskip("psutil")
    monkeypatch.setattr(psutil, "cpu_times", lambda **_: [SimpleNamespace(idle=idle) for idle in (1, 20, 300)])
    monkeypatch.setattr(psutil.Process, "cpu_affinity", lambda _: [0, 2], raising=False)
    assert usage.idle_seconds() == 301


def test_without_psutil_wall_time_counts(monkeypatch):
    now = 0.0
    monkeypatch.setattr(time, "monotonic", lambda: now)
    monkeypatch.setattr(usage, "_import_psutil", lambda: None)
    watch = stopwatch.Stopwatch(1, 1.0)
    now = 0.5
    watch.count(waited=True)
    assert watch.counted == 0.5


def first_check_of_fail(code, limits=EXERCISE.limits):
    exercise = replace(up_to(EXERCISE, FIRST_CHECK_OF_FAIL), limits=limits)
    result = runner.run(exercise, with_fail(code).encode(), SHOWN_PATH, is_learners=False)
    return named(result, FIRST_CHECK_OF_FAIL)


@pytest.mark.slow
@pytest.mark.parametrize(
    "line", ["while error: pass", "time.sleep(3600)", "while error: time.sleep(0.01)", "queue.Queue().get()"]
)
def test_an_answer_that_never_returns_is_stopped_with_its_line(line):
    check = first_check_of_fail(f"import queue, time\n{line}")
    assert check.reason == "Your code didn't return within 1.0 s and was stopped."
    assert check.line.text == line


@pytest.mark.slow
@pytest.mark.parametrize(
    ("code", "how"),
    [
        pytest.param("self.data = b'x' * 200_000_000", How.OUT_OF_MEMORY, id="returns"),
        pytest.param("data = b'x' * 200_000_000\nwhile data: pass", How.OUT_OF_MEMORY, id="keeps running"),
        pytest.param("data = b'x' * 20_000_000\nwhile data: pass", How.NO_ANSWER, id="within the limit"),
    ],
)
def test_the_grader_stops_an_answer_that_holds_too_much_memory(monkeypatch, code, how):
    monkeypatch.setattr(answer_process, "SYSTEM_LIMITS_MEMORY", False)
    # The process is told a higher limit, so that Linux doesn't stop it first.
    send = answer_process.CommandWriter.send
    monkeypatch.setattr(
        answer_process.CommandWriter,
        "send",
        lambda writer, command: send(
            writer, command | {"memory_bytes": 10**9} if "nonce" in command else command
        ),
    )
    check = first_check_of_fail(code, Limits(call_seconds=2.0, total_seconds=10.0, memory_megabytes=150))
    assert check.verdict is Verdict.STOPPED
    assert check.how == how


@pytest.mark.parametrize(
    "command",
    [
        {"do": "load", "source": "", "path": "answer.py", "threads": True},
        {"do": "make", "name": "exercises.harness.disk.Disk", "handle": "d", "args": [], "from_library": True},
        {"do": "crash_test", "order": {"function": "job"}},
    ],
    ids=lambda command: command["do"],
)
def test_the_kits_imports_do_not_count(monkeypatch, tmp_path, command):
    limits_of_watches = []

    class OneSecond(stopwatch.Stopwatch):
        def count(self, *, waited):
            if not waited:
                limits_of_watches.append(self.seconds)
                self.counted = 1.0

    monkeypatch.setattr(answer_process, "Stopwatch", OneSecond)
    with closing(AnswerProcess(tmp_path / "closed", Limits(), tmp_path)) as process:
        limits_of_watches.clear()
        process.ask(command, 99.0)
        process.ask(command, 99.0)
    assert limits_of_watches == [answer_process.START_SECONDS, 99.0, 99.0]
    assert process.used_seconds == 2.0


def test_a_slow_start_of_python_costs_no_more_than_a_quick_one(monkeypatch):
    monkeypatch.setattr(answer_session, "MAX_START_SECONDS", 0.001)
    monkeypatch.setattr(answer_session, "FREE_STARTS", 0)
    with open_host() as answer_host:
        session = answer_session.AnswerSession(
            EXERCISE, answer_session.Answer(SOLUTION, SHOWN_PATH), answer_host
        )
        session._start_process()
    assert session.used_seconds == 0.001
