"""Answers that misbehave on the board: whatever they do, the story ends soon, with a sentence."""

from __future__ import annotations

import itertools
import time
from types import SimpleNamespace
from typing import Any

import pytest

from exercises.grader.judging.catalogue import find
from exercises.grader.process.answer_process import Limits
from exercises.playback.interfaces import INTERFACES, STORIES
from exercises.playback.limited_run import _TimeBudget
from exercises.playback.player import play_scenario
from exercises.playback.recording import MAX_FRAMES
from jobqueue import Event
from tests.cases import one_in
from tests.exercises.sample_answers import EX03, EXERCISES, SOLUTION, edited, right
from webui.answers.recording import build_recording_animation

pytestmark = pytest.mark.slow

HOSTILE = {
    "endless loop": ("while True: pass", "didn't return within"),
    "exit": ("import os; os._exit(3)", "ended the Python process"),
    "sys.exit": ("raise SystemExit", "tried to exit Python"),
    "flood": ('while True: print("x" * 10_000)', "printed more than"),
    "exception": ('raise KeyError("J1")', "raised KeyError"),
    "not written": ('raise NotImplementedError("task 3")', "Not implemented yet: task 3"),
    "recursion": ("return self.complete(job_id, token)", "RecursionError"),
    "closed pipes": ("import os; os.closerange(0, 50)", "pipe"),
}


@pytest.mark.parametrize("how", one_in(4, HOSTILE))
def test_a_hostile_answer_ends_soon_with_a_sentence_and_its_frames(how: str) -> None:
    """With what had happened until then; drawing it takes less than 5 seconds of the processor."""
    line, says = HOSTILE[how]
    begin = time.thread_time()
    recording = play_scenario(EX03, edited("complete", line), "zombie")
    assert time.thread_time() - begin < 5
    assert says in recording.ending
    kinds = [str(entry.kind) for entry in recording.entries]
    assert kinds[:2] == ["submitted", "leased"]
    assert len(recording.frames) >= 3
    assert recording.frames[-1].entries == len(recording.entries)


@pytest.mark.parametrize(
    ("source", "says"),
    [
        ("", "TokenQueue"),
        ("def", "cannot be executed"),
        ("import time\nwhile True: time.sleep(1)", "didn't return within"),
        ("class TokenQueue:\n    def __init__(self, clock): pass", "submit"),
        (EX03.text("starter.py"), "Not implemented yet: ex03, task 1: submit"),
    ],
)
def test_an_answer_that_cannot_begin_says_why(source: str, says: str) -> None:
    """There is one frame, with nothing in it."""
    recording = play_scenario(EX03, source, "zombie")
    assert says in recording.ending
    assert [frame.entries for frame in recording.frames] == [0]


@pytest.mark.parametrize(
    ("method", "line", "says"),
    [
        ("submit", "return None", "submit returned None"),
        ("submit", 'return "J7"', "the job's id should be J1"),
        ("poll", "return 3", "a record whose 'job_id' is a non-empty string"),
        ("view", "return None", "a record whose 'status' is a non-empty string"),
        ("view", 'return JobView(job_id, "DONE", 0, None)', "view shows J1 as 'DONE'"),
        ("view", 'return JobView(job_id, "PENDING", "many", None)', "'attempts' is an int"),
    ],
)
def test_what_no_queue_returns_ends_the_story(method: str, line: str, says: str) -> None:
    """The sentence names the method and what came."""
    assert says in play_scenario(EX03, edited(method, line), "zombie").ending


@pytest.mark.parametrize(
    ("method", "line", "says"),
    [
        ("poll", "lease_millis = 2**70", "'lease_until' must be between 0 and 2**53"),
        ("renew", "return -1", "'lease_until' must be between 0 and 2**53"),
        ("renew", "return None", "a record whose 'lease_until' is an int"),
        ("renew", "while True: pass", "didn't return within"),
        (
            "view",
            'return JobView(job_id, "PENDING", 0, 2**60, None, None)',
            "'run_at' must be between 0 and 2**53",
        ),
        ("view", 'return JobView(job_id, "PENDING", 0, "soon", None, None)', "'run_at' is an int"),
    ],
)
def test_numbers_that_no_queue_has_end_the_story(method: str, line: str, says: str) -> None:
    """Neither the clock nor a picture is asked to show them."""
    ex02 = EXERCISES["ex02"]
    begin = time.thread_time()
    recording = play_scenario(ex02, edited(method, line, right(ex02)["solution"]), "crash_loop")
    assert time.thread_time() - begin < 5
    assert says in recording.ending


def test_a_busy_machine_takes_no_time_from_a_story(monkeypatch: pytest.MonkeyPatch) -> None:
    """An hour goes by between two steps. Of 4 s, the answer has used 1.5, so there are 2.5 left."""
    hours = itertools.count(step=3600.0)
    monkeypatch.setattr(time, "monotonic", lambda: next(hours))
    process: Any = SimpleNamespace(used_seconds=1.5, ask=lambda _command, seconds, _serve: {"left": seconds})
    conversation = _TimeBudget(process, Limits(call_seconds=5.0, total_seconds=4.0))
    assert conversation.ask({})["left"] == pytest.approx(2.5, abs=0.1)


@pytest.mark.long
@pytest.mark.parametrize("until", ["2**52", "2**53 - 1"])
def test_an_end_in_the_far_future_costs_no_more_than_the_time_there_is(until: str) -> None:
    """Idle workers would poll for millennia."""
    ex02 = EXERCISES["ex02"]
    begin = time.thread_time()
    line = f"lease_millis = {until}"
    recording = play_scenario(ex02, edited("poll", line, right(ex02)["solution"]), "effect_then_crash")
    assert time.thread_time() - begin < 6
    assert recording.ending


@pytest.mark.parametrize("value", one_in(3, ["2**70", "-1", "True", "None", "'x'", "[1]"]))
def test_a_story_with_odd_numbers_can_be_drawn(value: str) -> None:
    ex02 = EXERCISES["ex02"]
    for method in ("renew", "view", "poll"):
        odd = {
            "renew": f"return {value}",
            "view": f'return JobView(job_id, "DEAD", {value}, {value}, None, {value})',
            "poll": f'return Lease("J1", "J1:1", "mail", "", {value}, {value}, worker_id)',
        }[method]
        recording = play_scenario(ex02, edited(method, odd, right(ex02)["solution"]), "crash_loop")
        assert len(build_recording_animation(recording).steps) >= 1


def test_a_story_that_never_ends_is_cut() -> None:
    """A queue that hands the job out again and again fills no memory."""
    recording = play_scenario(
        EX03, edited("complete", "self._job(job_id).status = Status.PENDING; return"), "zombie"
    )
    assert len(recording.frames) <= MAX_FRAMES
    assert recording.ending


def test_events_are_numbered_without_gaps() -> None:
    """The log of an answer can be drawn like any other."""
    recording = play_scenario(EX03, SOLUTION, "zombie")
    numbers = [entry.seq for entry in recording.entries if isinstance(entry, Event)]
    assert numbers == list(range(1, len(numbers) + 1))


@pytest.mark.parametrize("name", ["", "nothing", "backoff", "aging", "x" * 500])
def test_a_story_that_the_queue_cannot_play_is_refused(name: str) -> None:
    """Those that need priorities or rests are not offered."""
    with pytest.raises(LookupError):
        play_scenario(EX03, SOLUTION, name)


def test_the_stages_and_the_stories_belong_to_exercises() -> None:
    """Each short name is one of the catalogue, and both tables have the same."""
    assert INTERFACES.keys() == STORIES.keys()
    assert {find(name).short for name in INTERFACES} == set(INTERFACES)


@pytest.mark.parametrize("how", ["endless loop", "exit", "flood", "exception"])
@pytest.mark.parametrize("method", one_in(3, ["fail", "redrive", "view"]))
def test_a_hostile_dead_letter_queue_ends_soon(method: str, how: str) -> None:
    """Wherever it goes wrong, its frames are there, and can be drawn."""
    ex05, (line, says) = EXERCISES["ex05"], HOSTILE[how]
    begin = time.thread_time()
    recording = play_scenario(ex05, edited(method, line, right(ex05)["solution"]), "redrive")
    assert time.thread_time() - begin < 5
    assert says in recording.ending
    assert build_recording_animation(recording).ending == recording.ending


@pytest.mark.parametrize("reason", one_in(3, ["None", "'because'", "[1]", "{}", "'x' * 9000"]))
def test_an_odd_reason_of_death_can_be_drawn(reason: str) -> None:
    """The log knows three reasons."""
    ex05 = EXERCISES["ex05"]
    line = f'return JobView(job_id, "DEAD", 2, 0, None, 0, {reason})'
    recording = play_scenario(ex05, edited("view", line, right(ex05)["solution"]), "redrive")
    assert build_recording_animation(recording).steps
