"""What must be true after every check of an answer: nothing is left of it."""

import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from exercises.grader.process import answer_process, interpreter
from tests.patience import PATIENCE
from tests.small_exercise import small_exercise  # noqa: F401 - a fixture


@pytest.fixture(autouse=True)
def no_help_from_outside(no_board: None) -> None:
    """Reports must not depend on a board that happens to run."""


@pytest.fixture(autouse=True)
def nothing_left(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """Every process that the grader started has been waited for, and its temporary folder is empty."""
    folder = tmp_path_factory.mktemp("temporary")
    started = []
    spawn = interpreter.spawn

    def remembering(working_folder: Path, mark: str):
        started.append(spawn(working_folder, mark))
        return started[-1]

    monkeypatch.setattr(answer_process, "spawn", remembering)
    monkeypatch.setattr("tempfile.tempdir", str(folder))
    yield folder
    # A page doesn't wait for the checks of code that has changed since, but a board that stops does.
    for thread in threading.enumerate():
        if thread.name == "revision":
            thread.join(PATIENCE)
    assert [one.pid for one in started if one.returncode is None] == []
    assert list(folder.iterdir()) == []
