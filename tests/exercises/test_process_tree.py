"""Only the answer's own processes are ended, whatever the grader knows of them."""

import os
import subprocess
import sys
import time
from contextlib import closing
from pathlib import Path

import pytest

from exercises.grader.process import process_tree, stopwatch
from exercises.grader.process.answer_process import AnswerProcess, Limits
from exercises.grader.process.interpreter import close_quietly
from tests.children import Child

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(sys.platform != "linux", reason="processes are found in /proc"),
]

SLEEPER = [sys.executable, "-c", "import sys; sys.stdin.read()"]


@pytest.fixture
def ended(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """Collect whom the hunt would kill, instead of killing; each is then taken for dead."""
    pids: list[int] = []
    living = process_tree._list_live_processes
    monkeypatch.setattr(process_tree, "_kill", pids.append)
    monkeypatch.setattr(
        process_tree,
        "_list_live_processes",
        lambda: ((pid, parent) for pid, parent in living() if pid not in pids),
    )
    return pids


def test_nobody_else_is_ended_when_the_answer_has_ended(ended: list[int]) -> None:
    """Without a root only the mark tells; a process without it is left alone, and so is everybody else."""
    with Child(SLEEPER, stdin=subprocess.PIPE) as stranger:
        process_tree.end_process_tree("a mark that nobody has", None)
        assert ended == []
        stranger.kill()


def test_a_marked_process_is_ended_wherever_it_went(ended: list[int]) -> None:
    """A process that moved to a session of its own still carries the mark."""
    mark = "a mark of this one test"
    environment = os.environ | {process_tree.MARK: mark}
    with Child(SLEEPER, stdin=subprocess.PIPE, env=environment, start_new_session=True) as marked:
        process_tree.end_process_tree(mark, None)
        assert ended == [marked.pid]
        marked.kill()


@pytest.mark.parametrize("root", [0, 1, -1, os.getpid()], ids=["0", "1", "-1", "own"])
def test_a_root_that_is_no_answer_is_refused(ended: list[int], root) -> None:
    """Everything descends from the first process: such a root must never be hunted."""
    with pytest.raises(ValueError, match="is not that of an answer"):
        process_tree.end_process_tree("a mark that nobody has", root)
    assert ended == []


def test_an_answer_clears_up_when_its_grader_is_gone(tmp_path: Path) -> None:
    """After `kill -9` of the grader only the pipe closes: what the answer started ends, and its folder goes."""
    folder = tmp_path / "work"
    folder.mkdir()
    with closing(AnswerProcess(tmp_path / "closed", Limits(), folder)) as answer:
        source = "import os, signal\nif not os.fork():\n    signal.pause()"
        answer.ask({"do": "load", "source": source, "path": "answer.py", "threads": False}, 10)
        mark = f"{process_tree.MARK}={answer._tree_mark}".encode()
        assert len(list(process_tree._list_answer_pids(mark, None))) == 2
        close_quietly(answer._process.stdin)
        answer._process.wait(30)
        assert list(process_tree._list_answer_pids(mark, None)) == []
        assert not folder.exists()


def test_a_mark_that_others_could_have_is_refused(ended: list[int]) -> None:
    """A short mark could be in anybody's environment."""
    with pytest.raises(ValueError, match="too short"):
        process_tree.end_process_tree("", None)
    assert ended == []


@pytest.mark.parametrize(
    ("computed", "wants_more", "counted"),
    [(0.02, True, 0.2), (0.001, True, 0.01), (0.1, True, 1.0), (0.0, False, 1.0)],
    ids=["starved", "nearly forgotten", "busy", "asleep"],
)
def test_what_an_answer_waits_for_a_processor_is_not_its_time(
    monkeypatch: pytest.MonkeyPatch, computed: float, wants_more: bool, counted: float
) -> None:
    """In ten slices of 0.1 s it has what it computed, or all of it if it slept."""
    now = [0.0]
    monkeypatch.setattr(time, "monotonic", lambda: now[0])
    monkeypatch.setattr(time, "clock_gettime", lambda _: now[0] * computed / 0.1)
    monkeypatch.setattr(stopwatch, "_has_runnable_thread", lambda _: wants_more)
    watch = stopwatch.Stopwatch(1, 2.0)
    for number in range(1, 11):
        now[0] = number * 0.1
        watch.count(waited=True)
    assert watch.counted == pytest.approx(counted)
