"""The folder `notebooks` that a teacher has handed out works with today's installed kit."""

import ast
import json
import os
import shutil
import subprocess
import sys

import pytest

from exercises.course import IDEAS
from exercises.grader.progress.progress_file import Progress
from exercises.system.files import write_whole
from tests.exercises.own_queue_stages import after_task
from tests.notebooks.conftest import NOTEBOOKS, ROOT
from tests.notebooks.first_lesson import Learner
from tests.released.sources import sources
from webui.jupyter import proxy
from webui.jupyter.own_board import create_own_board

pytestmark = pytest.mark.slow

WITH_THEIR_OWN_LESSON = ["10c8dc71", "b2507f08"]
LESSON_COUNTS = {"10c8dc71": 19, "b2507f08": 19, "36bba253": 20, "1a603bf8": 20}
PACKAGES = ("jobqueue", "exercises", "webui")
ADDED_QUESTION = """
[ours]
question = "Which room are we in?"
options = ["A1", "B2"]
answer = "B2"
"""


@pytest.fixture
def home(tmp_path, monkeypatch):
    """A student's home folder, with the variables that their kernels have in a hub."""
    for name in "JUPYTER_CONFIG_DIR", "JUPYTER_DATA_DIR", "JUPYTER_RUNTIME_DIR", "IPYTHONDIR":
        monkeypatch.setenv(name, str(tmp_path / ".settings"))
    for name in "JOBKIT_WIDGETS", "PYTHONPATH", proxy.ADDRESS_VARIABLE:
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("JPY_SESSION_NAME", "lesson")
    monkeypatch.setenv("JUPYTERHUB_SERVICE_PREFIX", "/user/ada/")
    monkeypatch.setenv(proxy.BASE_VARIABLE, "/user/ada/")
    monkeypatch.setenv(proxy.ROOT_VARIABLE, str(tmp_path))
    monkeypatch.setenv(proxy.LESSONS_VARIABLE, "")  # the board sets it
    return tmp_path


def hand_out(release, home):
    if release == "today":
        return shutil.copytree(NOTEBOOKS, home / "notebooks")
    for path, text in sources(release, "notebooks").items():
        write_whole(home / "notebooks" / path, text)
    return home / "notebooks"


def printed_by(code, folder):
    environment = os.environ | {"PYTHONUTF8": "1"}
    return subprocess.check_output([sys.executable, "-c", code], cwd=folder, env=environment, encoding="utf-8")


def code_of(notebook):
    cells = json.loads(notebook.read_text(encoding="utf-8"))["cells"]
    return ["".join(cell["source"]) for cell in cells if cell["cell_type"] == "code"]


@pytest.mark.parametrize("release", [*LESSON_COUNTS, "today"])
def test_a_student_gets_from_the_first_lesson_to_a_checked_answer(release, home):
    notebooks = hand_out(release, home)
    first = Learner(notebooks)
    with first.client.setup_kernel():
        assert "Next: Lesson 01" in first.run(*code_of(notebooks / "00_start_here.ipynb"))
    second = Learner(notebooks)
    with second.client.setup_kernel():
        second.run(*code_of(notebooks / "01_life_of_a_job.ipynb"))
        assert "Next: task 1 of" in second.run('lesson.finish("01")')
        second.run(f"%%exercise ex18\n{after_task(1)}")
        assert "Next: Lesson 02" in second.run('lesson.finish("01")')

    assert Progress.read(home).course.finished == ["00", "01"]
    assert Progress.read(home).has_built(1)
    assert not (notebooks / "answers").exists()
    board = create_own_board(home, "/user/ada/", "key").test_client()
    opened = board.post("/build/open", json={}, headers={proxy.ROLE_HEADER: proxy.LEARNER, "Editor-Key": "key"})
    assert opened.json["text"].strip() == after_task(1).strip()


RUN_ALL_LESSONS = """
from pathlib import Path
from lesson import runner
# A folder with its own `lesson` has the function under its old name.
run_notebook = getattr(runner, "run_notebook", None) or runner.outputs_of
for notebook in sorted(Path().glob("[0-9]*.ipynb")):
    run_notebook(notebook)
"""


@pytest.mark.parametrize("release", LESSON_COUNTS)
def test_each_lesson_of_an_old_folder_runs_to_its_end(release, home):
    printed_by(RUN_ALL_LESSONS, hand_out(release, home))
    assert len(Progress.read(home).course.finished) == LESSON_COUNTS[release]


@pytest.mark.parametrize("release", WITH_THEIR_OWN_LESSON)
def test_each_name_that_an_old_folder_imports_from_the_kit_exists(release):
    """That includes imports inside functions, which a run of the lessons can miss."""
    modules = [text for path, text in sources(release, "notebooks").items() if path.suffix == ".py"]
    names = {}
    for module in modules:
        for node in ast.walk(ast.parse(module)):
            if isinstance(node, ast.ImportFrom) and node.module.startswith(PACKAGES):
                exec(ast.unparse(node), names)  # noqa: S102 - a release's import
    assert "board_with" in names


def test_the_folder_of_0_8_does_not_take_a_task_of_part_two_for_one_of_ex18(home):
    progress = Progress.read(home)
    progress.of("ex18_your_own_queue").has_passed = True
    progress.write()
    assert IDEAS["02b"].part_two
    assert "ex18" not in printed_by(
        "import lesson; print(lesson.finish('02b').text)", hand_out("10c8dc71", home)
    )


def test_a_lone_folder_uses_the_installed_lesson_and_a_clone_its_own(home):
    notebooks = hand_out("today", home)
    (home / "exercises").mkdir()  # a teacher's own don't make a clone
    (notebooks / "webui.py").write_text("raise SystemExit('a file of the student has run')")
    code = "import lesson_exercise, lesson; print(lesson.__file__, lesson.progress.__file__, sep='\\n')"
    files = ["lesson/__init__.py", "lesson/progress.py"]
    assert printed_by(code, notebooks).splitlines() == [str(NOTEBOOKS / file) for file in files]

    for package in PACKAGES:
        shutil.copytree(ROOT / package, home / package, dirs_exist_ok=True)
    assert printed_by(code, notebooks).splitlines() == [str(notebooks / file) for file in files]


ASK = """
import lesson
from lesson.cell_errors import has_edited_earlier_step
print(lesson.predict("01/ours"), lesson.predict("01/taken"), lesson.predict("50/ours").answer)
print(lesson.predict("03/lease_end").name, "changed:", has_edited_earlier_step({cells}))
"""


def test_a_teachers_questions_and_cells_count_as_the_lessons_own(home):
    notebooks = hand_out("today", home)
    questions = notebooks / "feedback" / "01_life_of_a_job.toml"
    edited = questions.read_text(encoding="utf-8").replace('question = "', 'question = "Discuss: ')
    write_whole(questions, edited + ADDED_QUESTION)
    write_whole(notebooks / "feedback" / "50_extra.toml", ADDED_QUESTION)
    (notebooks / "feedback" / "03_zombies_and_fencing.toml").unlink()
    notebook = notebooks / "01_life_of_a_job.ipynb"
    write_whole(notebook, notebook.read_text(encoding="utf-8").replace("max_attempts=3", "max_attempts=4"))

    said = printed_by(ASK.format(cells=code_of(notebook)[:5]), notebooks)
    assert "Which room are we in?" in said
    assert "Discuss: " in said
    assert said.endswith("B2\n03/lease_end changed: False\n")
