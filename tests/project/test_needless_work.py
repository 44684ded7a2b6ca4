"""What a learner waits for does no needless work, and shows its progress. tests/benchmarks has the times."""

import os
import shutil
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from unittest.mock import Mock

import pytest

from exercises.course.progress import Progress
from exercises.grader.judging.catalogue import EXERCISES, folders, load, read_outlines
from webui import create_app

ROOT = Path(__file__).parents[2]


def list_imported_modules(code, folder, **variables):
    command = [sys.executable, "-c", f"{code}\nimport sys; print(*sys.modules, file=sys.stderr)"]
    done = subprocess.run(
        command, cwd=folder, env=os.environ | variables, capture_output=True, text=True, check=True
    )
    return set(done.stderr.split())


@pytest.mark.parametrize("command", ["list", "progress"])
def test_an_overview_loads_no_checks(command, tmp_path):
    code = f"from webui.cli import main; main([{command!r}], standalone_mode=False)"
    imported = list_imported_modules(code, tmp_path)
    assert "exercises.course.progress" in imported
    assert not imported & {"exercises.harness", "exercises.checking", "webui.course"}


def test_the_course_page_loads_no_checks_and_plays_no_story(tmp_path, monkeypatch):
    progress = Progress.read(tmp_path)
    progress.course.missed = ["story/zombie", "story/gone", "leases_and_expiry/held", "leases_and_expiry/gone"]
    progress.write()
    client = create_app({"WORK_FOLDER": tmp_path}).test_client()
    for needless in "webui.course.map.load", "webui.course.questions._build_story_question":
        monkeypatch.setattr(needless, Mock(side_effect=AssertionError))
    assert "2 guesses" in client.get("/course").text


def test_an_outline_agrees_with_its_exercise():
    outlines, problems = read_outlines(folders(EXERCISES))
    assert problems == []
    for outline, exercise in zip(outlines, map(load, folders(EXERCISES)), strict=True):
        assert (outline.id, outline.title, outline.tasks) == (exercise.id, exercise.title, exercise.tasks)


def test_a_lessons_link_to_the_manual_loads_none_of_the_boards_pages(tmp_path):
    code = "import lesson; lesson.read_more({'docs/glossary.md': 'the terms'})"
    variables = {"PYTHONPATH": str(ROOT / "notebooks"), "JOBKIT_BOARD": "http://board.invalid/"}
    imported = list_imported_modules(code, tmp_path, **variables)
    assert "webui.reading.sections" in imported
    assert not imported & {"webui.app", "webui.reading.pages"}


def test_pytest_in_a_clone_loads_none_of_the_heavy_plugins_for_an_answer(tmp_path):
    shutil.copy(ROOT / "pyproject.toml", tmp_path)
    (tmp_path / "answers").mkdir()
    (tmp_path / "answers/test_mine.py").write_text("def test_mine(): pass")
    code = "import pytest; assert pytest.main(['answers']) == 0"
    imported = list_imported_modules(code, tmp_path)
    assert not imported & {"anyio", "httpx", "hypothesis", "playwright"}


def check_the_starter(folder, stderr):
    command = [sys.executable, "-m", "webui.cli"]
    subprocess.run([*command, "start", "newest_wins"], cwd=folder, capture_output=True, check=True)
    return subprocess.run([*command, "check"], cwd=folder, stdout=subprocess.PIPE, stderr=stderr, check=False)


@pytest.mark.slow
def test_a_check_counts_in_a_terminal_and_erases_the_line(tmp_path):
    pty = pytest.importorskip("pty")
    screen, terminal = pty.openpty()
    check_the_starter(tmp_path, terminal)
    os.close(terminal)
    shown = b""
    with os.fdopen(screen, "rb", buffering=0) as output, suppress(OSError):  # Linux raises at the end
        while chunk := output.read(1000):
            shown += chunk

    *_, last_count, blanks, rest = shown.decode().split("\r")
    total = len(load(next(EXERCISES.glob("*_newest_wins"))).checks)
    assert last_count == f"Running the checks ({total} of {total})"
    assert (blanks, rest) == (" " * len(f"{last_count}^C"), "")


@pytest.mark.slow
def test_a_check_writes_no_progress_into_a_pipe(tmp_path):
    done = check_the_starter(tmp_path, subprocess.PIPE)
    assert done.stderr == b""
    assert b"Running the checks" not in done.stdout
