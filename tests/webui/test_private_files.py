"""What the kit writes for a learner is closed to the machine's other users."""

import os
import sys
from pathlib import Path

import pytest

from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import find
from exercises.system.files import find_file_mode, write_whole
from tests.exercises.classroom.classes import jobkit
from tests.webui.exercise_tab import Page
from tests.worker.boards import own_data
from webui.jupyter.copies import copy_lessons
from webui.jupyter.exercise_notebooks import write_exercise_notebooks
from webui.live.opening import get_default_store_path, get_default_token_path
from webui.serving.running_boards import noted_addresses
from webui.serving.user_folder import get_user_data_folder

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="Windows has no such modes")

WAYS_TO_BEGIN = {
    "start": lambda: jobkit("start", "tenants_and_cost"),
    "page": lambda: Page(Path.cwd(), "your_own_queue"),
    "lab": lambda: copy_lessons(Path("answers/lessons")),
    "any file": lambda: write_whole(Path("answers/my-queue/worker.py"), ""),
    "draft": lambda: AnswerFile.of(find("tenants_and_cost"), Path()).back_up(b"draft"),
}


@pytest.fixture(autouse=True)
def usual_account(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, folder in own_data(tmp_path).items():
        monkeypatch.setenv(name, folder)
    umask = os.umask(0o022)
    yield
    os.umask(umask)


@pytest.mark.parametrize("way", WAYS_TO_BEGIN)
def test_a_new_answers_folder_is_private(way):
    WAYS_TO_BEGIN[way]()
    assert find_file_mode(Path("answers")) == 0o700


@pytest.mark.parametrize("way", WAYS_TO_BEGIN)
def test_an_existing_answers_folder_keeps_its_mode(way):
    Path("answers").mkdir(0o750)
    WAYS_TO_BEGIN[way]()
    assert find_file_mode(Path("answers")) == 0o750


@pytest.mark.parametrize("exists", [False, True])
@pytest.mark.parametrize("use", [get_default_store_path, get_default_token_path, noted_addresses])
def test_the_data_folder_is_private_even_if_it_was_open(use, exists):
    folder = get_user_data_folder(sys.platform, os.environ, Path.home())
    if exists:
        folder.mkdir(0o755, parents=True)
    use()
    assert find_file_mode(folder) == 0o700


def test_lessons_in_an_open_folder_are_private():
    copy_lessons(Path())
    write_exercise_notebooks(Path())
    assert {find_file_mode(notebook) for notebook in Path().rglob("*.ipynb")} == {0o600}


def test_exported_progress_is_private_and_so_is_the_folder_of_its_import():
    jobkit("start", "tenants_and_cost")
    jobkit("check", "tenants_and_cost")
    jobkit("progress", "--export", "progress.json")
    assert find_file_mode(Path("progress.json")) == 0o600

    Path("answers").rename("old")
    jobkit("progress", "--import", "progress.json")
    assert find_file_mode(Path("answers")) == 0o700
