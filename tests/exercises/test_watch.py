"""`jobkit watch`: what it does with a file between two looks, and that real saves are seen."""

import os
import queue
import shutil
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest
from click.testing import CliRunner, Result

from exercises.course.progress.exercise_progress import ExerciseProgress
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.catalogue import catalogue
from tests.cases import one_in
from tests.children import Child
from tests.patience import PATIENCE
from tests.small_exercise import EXERCISE, OWN_ANSWER
from webui.cli import main
from webui.cli.learn import file_changes as watching
from webui.cli.learn import watch as watch_command

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("small_exercise")]

ROOT = Path(__file__).parents[2]
ANSWER = Path("answers/ex60_tokens.py")
BROKEN = "def broken(:\n"
STARTED = "Watching"
WAITING = "Waiting for the next save"
Scene = Callable[[Path], Iterator[None]]


@pytest.fixture(autouse=True)
def own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Each learner works in a folder of their own, with a space and an umlaut in its name."""
    folder = tmp_path / "my löve of queues"
    folder.mkdir()
    monkeypatch.chdir(folder)
    return folder


def jobkit(*words: str, typed: str = "") -> Result:
    return CliRunner().invoke(main, words, input=typed, catch_exceptions=False)


def done(*, but: str) -> None:
    """Write down that all exercises are done, but one."""
    progress = Progress.read(Path())
    for one in catalogue():
        if one.id != but:
            state = ExerciseProgress(points=one.points, best=one.points, possible=one.points, passed=True)
            progress.exercises[one.id] = state
    progress.write()


@pytest.fixture
def watched(monkeypatch: pytest.MonkeyPatch) -> Callable[..., Result]:
    """Watch while a scene is played: what it does between two looks is what happens to the file."""
    jobkit("start", "ex60")
    monkeypatch.setattr(watch_command, "interrupt_on_stop_signals", lambda: None)
    monkeypatch.setattr(watching, "DEBOUNCE_SECONDS", 0.0)

    def play(scene: Scene, typed: str = "") -> Result:
        monkeypatch.setattr(watch_command, "watch_file", lambda path, **_: scene(path))
        return jobkit("watch", typed=typed)

    return play


def test_each_new_text_is_checked_once(watched: Callable[[Scene], Result]) -> None:
    """A look without a change checks nothing; Ctrl-C ends it with code 0."""

    def scene(path: Path) -> Iterator[None]:
        path.write_text(BROKEN, encoding="utf-8")
        yield
        yield
        path.write_text(BROKEN, encoding="utf-8")
        yield
        path.write_text(BROKEN + "\n", encoding="utf-8")
        yield
        raise KeyboardInterrupt

    said = watched(scene)
    assert said.exit_code == 0
    assert said.output.count("Python cannot read the file") == said.output.count(WAITING) == 2
    assert said.output.endswith("Stopped.\n")


def test_an_editor_may_replace_the_file_and_a_deleted_one_may_come_back(
    watched: Callable[[Scene], Result],
) -> None:
    """A moment without the file is nothing; a longer one is reported once."""

    def scene(path: Path) -> Iterator[None]:
        path.unlink()
        yield
        path.with_name("other").write_text(BROKEN, encoding="utf-8")
        path.with_name("other").replace(path)
        yield
        path.unlink()
        yield
        yield
        yield
        path.mkdir()
        yield
        path.rmdir()
        path.write_text("import os\ndef (", encoding="utf-8")
        yield
        raise KeyboardInterrupt

    said = watched(scene)
    assert said.output.count("Python cannot read the file") == 2
    assert said.output.count(f"{ANSWER} is gone. It will be checked when it comes back.") == 1


def test_a_save_during_a_check_is_checked_afterwards(watched: Callable[[Scene], Result]) -> None:
    """The answer here saves another text over itself while it is being checked."""
    later = f"open({str(ANSWER.absolute())!r}, 'w').write({BROKEN!r})\n"

    def scene(path: Path) -> Iterator[None]:
        path.write_text(later, encoding="utf-8")
        yield
        yield
        raise KeyboardInterrupt

    said = watched(scene)
    assert said.output.count(WAITING) == 2
    assert "Python cannot read the file" in said.output.rpartition("Waiting")[0]


def test_when_all_is_right_the_next_exercise_begins(
    watched: Callable[..., Result], monkeypatch: pytest.MonkeyPatch
) -> None:
    """For a yes its starter is written and watched; when none is left, that is the end."""
    following = replace(EXERCISE, folder=EXERCISE.folder.with_name("ex60_tokens"), title="Another")
    looked: list[str] = []
    goals = iter([following.id, None])
    monkeypatch.setattr(Progress, "next_open_id", lambda *_: next(goals))
    monkeypatch.setattr("webui.cli.learn.watch.find", lambda _: following)

    def scene(path: Path) -> Iterator[None]:
        looked.append(path.name)
        path.write_text(OWN_ANSWER, encoding="utf-8")
        yield

    said = watched(scene, typed="\n")
    assert looked == ["ex60_tokens.py"] * 2
    assert "ex60: Another, 12 points" in said.output
    assert f"Watching {ANSWER} now." in said.output
    assert said.output.endswith("That was the last exercise. To see what comes next: jobkit progress\n")
    assert said.exit_code == 0


@pytest.mark.parametrize("typed", ["n\n", ""], ids=["no", "nobody there"])
def test_the_next_exercise_does_not_begin_unasked(watched: Callable[..., Result], typed: str) -> None:
    """Nothing of it is written, and how to begin later is said."""

    def scene(path: Path) -> Iterator[None]:
        path.write_text(OWN_ANSWER, encoding="utf-8")
        yield

    said = watched(scene, typed=typed)
    assert "Continue with “Dead letters and redrive”?" in said.output
    assert said.output.endswith("Later: jobkit start dead_letters_and_redrive\n")
    assert [path.name for path in Path("answers").glob("*_*.py")] == ["ex60_tokens.py"]


def test_the_next_exercise_is_the_first_open_one_after_this() -> None:
    """Then those before it; a best result below the full points counts as open."""
    a, b, c = (replace(EXERCISE, folder=Path(name)) for name in ("ex51_a", "ex52_b", "ex53_c"))
    ids = [a.id, b.id, c.id]
    progress = Progress(Path("progress.json"))
    progress.exercises["ex53_c"] = ExerciseProgress(best=EXERCISE.points, possible=EXERCISE.points)
    progress.exercises["ex51_a"] = ExerciseProgress(best=EXERCISE.points - 1, possible=EXERCISE.points)
    assert progress.next_open_id(ids, a) == b.id
    assert progress.next_open_id(ids, b) == a.id
    progress.exercises["ex51_a"].has_passed = True
    assert progress.next_open_id(ids, b) is None


def test_a_named_exercise_must_be_started_first() -> None:
    assert (
        jobkit("watch", "ex60").output
        == f"Error: There is no {ANSWER} yet. To create it, run: jobkit start {EXERCISE.as_argument}\n"
    )


class _Watching:
    """A real `jobkit watch`, whose lines can be waited for."""

    def __init__(self, *words: str) -> None:
        command = [sys.executable, "-m", "webui.cli", "watch", *words]
        environment = {**os.environ, "PYTHONPATH": str(ROOT), "PYTHONUTF8": "1"}
        self.process = Child(
            command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=environment, encoding="utf-8"
        )
        self.lines: queue.SimpleQueue[str] = queue.SimpleQueue()
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            self.lines.put(line)

    def until(self, words: str) -> str:
        said = ""
        while words not in said:
            said += self.lines.get(timeout=PATIENCE)
        return said

    def close(self) -> None:
        self.process.kill()
        self.process.wait(PATIENCE)
        self.reader.join(10)
        if self.process.stdout is not None:
            self.process.stdout.close()


@pytest.fixture(params=one_in(2, ["polling", "events"]))
def watching_process(request: pytest.FixtureRequest) -> Iterator[_Watching]:
    """Start it with a file that Python cannot read."""
    jobkit("start", "ex60")
    done(but="ex60_tokens")
    ANSWER.write_text(BROKEN, encoding="utf-8")
    process = _Watching("ex60", *(["--poll"] if request.param == "polling" else []))
    process.until(STARTED)
    yield process
    process.close()


def test_saves_are_seen_as_they_happen(watching_process: _Watching) -> None:
    """By polling and by events: a save, a replaced file, and the right answer at the end."""
    watching_process.until(WAITING)
    ANSWER.write_text(BROKEN + BROKEN, encoding="utf-8")
    assert "def broken" in watching_process.until(WAITING)
    fresh = ANSWER.with_name("fresh.tmp")
    fresh.write_text(OWN_ANSWER, encoding="utf-8")
    fresh.replace(ANSWER)
    assert "All 12 checks pass" in watching_process.until("All exercises are done.")
    assert watching_process.process.wait(PATIENCE) == 0


@pytest.mark.skipif(os.name == "nt", reason="Windows has no SIGINT for one process")
def test_ctrl_c_ends_watching_cleanly(watching_process: _Watching) -> None:
    """Code 0 and one word, no traceback."""
    watching_process.until(WAITING)
    watching_process.process.send_signal(signal.SIGINT)
    assert watching_process.until("Stopped.") == "Stopped.\n"
    assert watching_process.process.wait(PATIENCE) == 0


def test_watching_continues_in_a_folder_that_was_replaced(watching_process: _Watching) -> None:
    watching_process.until(WAITING)
    ANSWER.write_text(BROKEN + "\n", encoding="utf-8")
    watching_process.until(WAITING)
    shutil.rmtree(ANSWER.parent)
    watching_process.until("is gone")
    ANSWER.parent.mkdir()
    ANSWER.write_text("def again(:\n", encoding="utf-8")
    assert "def again" in watching_process.until(WAITING)


def test_the_limit_on_watches_is_reported_with_a_way_out(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watch_command, "interrupt_on_stop_signals", lambda: None)
    monkeypatch.setattr("watchfiles.watch", Mock(side_effect=OSError("OS file watch limit reached.")))
    jobkit("start", "ex60")
    said = jobkit("watch").output
    assert said.endswith("answers can't be watched: OS file watch limit reached. Try again with --poll.\n")
