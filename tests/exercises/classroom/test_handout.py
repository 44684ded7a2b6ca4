"""A teacher's exercise that students get without its solution and its known mistakes."""

import importlib
import json
import shutil
from pathlib import Path

import pytest

from exercises import OWN_EXERCISES, get_kit_folder
from exercises.grader.classroom.notebook import points
from exercises.grader.judging import catalogue, runner
from exercises.grader.judging.catalogue import BadExerciseError, find, load
from tests.exercises.classroom.classes import RATE_LIMIT as RIGHT
from tests.exercises.classroom.classes import jobkit
from tests.exercises.learners_pytest import run_pytest
from tests.notebooks.conftest import NOTEBOOKS
from tests.webui.exercise_tab import Page

ANSWER = Path("answers/ex51_rate_limit.py")
WRONG = RIGHT.replace("<=", "<").replace("[0] *", "[-1] *")
NO_RETURN = RIGHT.replace("return is_free", "")

RIGHT_AND_WRONG = pytest.mark.parametrize(
    ("source", "earned"), [(RIGHT, 4), (WRONG, 3)], ids=["right", "wrong"]
)


@pytest.fixture(scope="module")
def whole(tmp_path_factory):
    folder = tmp_path_factory.mktemp("teacher")
    jobkit("new-exercise", "rate_limit", "--exercises", folder)
    return load(folder / "ex51_rate_limit")


@pytest.fixture
def handout(whole, tmp_path, monkeypatch):
    """Return the exercise as a student has it, in the student's current folder."""
    secrets = shutil.ignore_patterns("solution.py", "mutants.toml", "verdicts.toml")
    shutil.copytree(whole.folder, tmp_path / "handout" / whole.id, ignore=secrets)
    monkeypatch.setenv(OWN_EXERCISES, str(tmp_path / "handout"))
    monkeypatch.chdir(tmp_path)
    return find("ex51")


def start(source):
    assert jobkit("start", "ex51").exit_code == 0
    ANSWER.write_text(source, encoding="utf-8")


@pytest.mark.parametrize(
    "source",
    [RIGHT, WRONG, NO_RETURN, RIGHT.replace("self.ends[0]", "ends[0]"), "def ("],
    ids=["right", "wrong", "no return", "crash", "unreadable"],
)
def test_each_check_ends_as_in_the_whole_folder(whole, handout, source):
    in_whole, in_handout = (runner.run(exercise, source.encode(), ANSWER) for exercise in (whole, handout))
    assert in_handout.checks == in_whole.checks


def test_only_the_whole_folder_recognizes_the_solution_and_a_known_mistake(whole, handout):
    solution = whole.text("solution.py").encode()
    assert [runner.run(exercise, solution, ANSWER).points for exercise in (whole, handout)] == [0, 4]
    assert runner.run(whole, WRONG.encode(), ANSWER).diagnosis.misconception == "counts_too_long"
    assert runner.run(handout, WRONG.encode(), ANSWER).diagnosis is None


@pytest.mark.usefixtures("handout")
def test_a_student_works_in_a_terminal():
    assert "ex51" in jobkit("list").output
    start(WRONG)
    assert "3 of 4 points" in jobkit("check", "ex51").output
    assert "An allowed call counts for exactly 1.0 s." in jobkit("hint").output

    start(RIGHT)
    passed = jobkit("check", "ex51")
    assert (passed.exit_code, "solution" in passed.output) == (0, False)
    assert "ex51" in jobkit("progress").output


@pytest.mark.slow
@pytest.mark.usefixtures("handout")
def test_a_student_works_on_the_page(tmp_path):
    page = Page(tmp_path, "ex51")
    assert "An allowed call counts for exactly 1.0 s." in page.run(WRONG)
    assert "All tasks pass" in page.run(RIGHT)


@pytest.mark.slow
@pytest.mark.usefixtures("handout")
@RIGHT_AND_WRONG
def test_a_student_works_with_pytest(source, earned):
    start(source)
    done = run_pytest(str(ANSWER))
    assert (done.returncode == 0, f"{earned} of 4 points" in done.stdout) == (source == RIGHT, True)


@pytest.mark.slow
@pytest.mark.usefixtures("handout")
@RIGHT_AND_WRONG
def test_a_student_works_in_a_cell(tmp_path, monkeypatch, source, earned):
    monkeypatch.syspath_prepend(NOTEBOOKS)
    magic = importlib.import_module("lesson.magic")
    monkeypatch.setattr(magic, "folder", lambda: tmp_path)
    report = magic.exercise("ex51", source).text
    assert f"{earned} of 4 points" in report
    assert "solution" not in report


@pytest.mark.usefixtures("handout")
@RIGHT_AND_WRONG
def test_a_student_works_in_a_notebook_for_nbgrader(source, earned):
    assert jobkit("notebook", "ex51", "week.ipynb").exit_code == 0
    assert json.loads(Path("week.ipynb").read_bytes())["cells"][-1]["source"][-1] == 'points("ex51")'
    assert points("ex51", [source]) == earned


def test_what_needs_the_solution_says_so(handout):
    shown = jobkit("solution", "ex51")
    assert shown.exit_code == 2
    assert shown.output == "Error: ex51 was handed out without its solution. Ask your teacher for it.\n"

    verified = jobkit("verify", "ex51", "--write")
    assert verified.exit_code == 1
    assert "solution.py is missing. Only the teacher's complete folder can be verified." in verified.output
    assert not (handout.folder / "verdicts.toml").exists()


def test_a_teacher_who_has_lost_the_known_mistakes_is_told(whole, handout):
    shutil.copy(whole.folder / "solution.py", handout.folder)
    verified = jobkit("verify", "ex51")
    assert (verified.exit_code, "mutants.toml is missing" in verified.output) == (1, True)


def test_one_of_the_kits_exercises_needs_its_solution_and_its_mistakes(tmp_path, monkeypatch):
    original = get_kit_folder("dead_letters_and_redrive")
    folder = shutil.copytree(original, tmp_path / original.name)
    shutil.copy(catalogue.EXERCISES / "misconceptions.toml", tmp_path)
    monkeypatch.setattr(catalogue, "EXERCISES", tmp_path)

    (folder / "solution.py").unlink()
    with pytest.raises(FileNotFoundError, match=r"solution\.py"):
        runner.run(load(folder), (folder / "starter.py").read_bytes(), Path("answer.py"))
    (folder / "mutants.toml").unlink()
    with pytest.raises(BadExerciseError, match=r"mutants\.toml"):
        load(folder)
