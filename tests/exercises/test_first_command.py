"""Where a command without a name sends a learner who hasn't started an exercise."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from exercises.grader.progress.progress_file import Progress
from webui.cli import main


@pytest.fixture(autouse=True)
def empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def jobkit(*words):
    return CliRunner().invoke(main, words)


@pytest.mark.parametrize("command", ["check", "hint"])
def test_a_beginner_is_sent_to_the_first_exercise_of_the_course(command):
    said = jobkit(command)
    assert said.exit_code == 2
    assert said.output == (
        "Error: You haven't started an exercise yet. To start the course's first one, run `jobkit build`, "
        "or `jobkit start ex18` to work in the terminal.\n"
    )
    assert jobkit("list").output.splitlines()[1].startswith("ex18 ")


def test_a_bare_start_still_begins_ex01_and_check_follows_it():
    jobkit("start")
    assert Path("answers/ex01_who_is_next.py").is_file()
    assert "ex01" in jobkit("check").output


def test_a_learner_with_progress_but_no_last_exercise_is_asked_for_a_name():
    jobkit("start", "ex03")
    progress = Progress.read(Path())
    progress.last = None
    progress.write()
    assert jobkit("check").output == "Error: Pass the name of an exercise. `jobkit list` shows them all.\n"
