"""A learner's edited lessons survive an upgrade, in their own folder and in one that a teacher handed out."""

import json
import shutil
import subprocess
import sys
import tarfile
import tomllib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from exercises.course.progress.progress_file import Progress
from tests.notebooks.conftest import NOTEBOOKS, ROOT
from tests.stored.samples import KEPT
from tests.webui.lesson_copies import update_copies
from webui.jupyter.copies import HASHES_FILE, list_original_lessons
from webui.jupyter.course_folders import choose_work_folder
from webui.jupyter.exercise_notebooks import write_exercise_notebooks, write_own_queue_notebook
from webui.jupyter.own_board import create_own_board
from webui.jupyter.workspace import write_workspace

NOTICE = "get the new folder from your teacher"
RUN_CELLS = """
import sys
from IPython.core.interactiveshell import InteractiveShell
sys.path.insert(0, "")
shell = InteractiveShell.instance(colors="nocolor")
for cell in sys.argv[1:]:
    shell.run_cell(cell, store_history=True)
    print("END OF CELL")
"""


def read_files(folder):
    return {path.relative_to(folder): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def unpack(archive, folder):
    """Put an archive's files into a new folder, and return their contents by their names."""
    folder.mkdir(parents=True)
    with tarfile.open(archive) as packed:
        stored = {Path(file.name).name: packed.extractfile(file).read() for file in packed if file.isfile()}
    for name, content in stored.items():
        (folder / name).write_bytes(content)
    return stored


@pytest.mark.parametrize("has_hashes", [True, False])
@pytest.mark.parametrize("archive", sorted(KEPT.glob("*/lessons.tar.gz")), ids=lambda path: path.parent.name)
def test_every_stored_notebook_is_kept_and_the_learner_gets_todays_lessons(archive, has_hashes, tmp_path):
    """The learner has added a note to two lessons, and has solved the puzzle of “Your queue, for real”."""
    folder = tmp_path / "answers" / "lessons"
    stored = unpack(archive, folder)
    if not has_hashes:
        (folder / HASHES_FILE).unlink(missing_ok=True)

    moved = update_copies(folder)

    assert folder / "earlier" / "14_your_queue_for_real.ipynb" in moved
    places = {name: folder / name for name in stored if name.endswith(".ipynb")}
    places |= {path.name: path for path in moved}
    for name, place in places.items():
        assert place.read_bytes() == stored[name]
    assert all((folder / lesson.name).exists() for lesson in list_original_lessons(NOTEBOOKS))
    assert {path.name for path in folder.glob("[0-9]*")} == {path.name for path in NOTEBOOKS.glob("[0-9]*")}
    assert not any(b"rounds=8" in lesson.read_bytes() for lesson in folder.glob("*.ipynb"))
    assert update_copies(folder) == []


@pytest.fixture
def old_lessons(tmp_path):
    """A learner's folder of lessons from release 0.12.0."""
    folder = tmp_path / "answers" / "lessons"
    unpack(KEPT / "2553f9fd/lessons.tar.gz", folder)
    return folder


def start_lab(folder):
    update_copies(folder)
    write_exercise_notebooks(folder)


def test_labs_that_start_at_the_same_time_lose_no_notebook(old_lessons):
    lessons = {path.read_bytes() for path in old_lessons.glob("[0-9]*.ipynb")}
    exercise = old_lessons / "ex11_skip_locked.ipynb"
    exercise.write_bytes(exercise.read_bytes().replace(b"%%exercise ex11", b"%%exercise ex11\\n# mine"))

    with ThreadPoolExecutor() as pool:
        list(pool.map(start_lab, [old_lessons] * 3))

    assert lessons <= set(read_files(old_lessons / "earlier").values())
    continued = old_lessons / "exercise-notebooks/10_skip_locked.ipynb"
    assert b"%%exercise skip_locked\\n# mine" in continued.read_bytes()
    assert all(json.loads(path.read_bytes()) for path in old_lessons.glob("*.ipynb"))


def test_the_open_tabs_follow_their_lessons_and_exercises(old_lessons):
    todays_paths = {
        "07_priorities_and_fairness.ipynb": "08_priorities_and_fairness.ipynb",
        "09_skip_locked.ipynb": "12_skip_locked.ipynb",
        "ex11_skip_locked.ipynb": "exercise-notebooks/10_skip_locked.ipynb",
        "01_life_of_a_job.ipynb": "01_life_of_a_job.ipynb",
        "earlier/09_skip_locked.ipynb": "earlier/09_skip_locked.ipynb",
    }

    def build_workspace(paths):
        tabs = {f"notebook:leçons/{path}": {"data": {"path": f"leçons/{path}"}} for path in paths}
        return {"data": {"layout-restorer:data": {"main": {"dock": {"widgets": list(tabs)}}}, **tabs}}

    (file,) = write_workspace(old_lessons, "leçons/", "/board").iterdir()
    file.write_text(json.dumps(build_workspace(todays_paths)), encoding="utf-8")
    start_lab(old_lessons)
    write_workspace(old_lessons, "leçons/", "/board")
    assert json.loads(file.read_bytes()) == build_workspace(todays_paths.values())


def test_a_hubs_notebook_for_part_one_continues_in_the_subfolder(old_lessons, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (old_lessons / "ex18_your_own_queue.ipynb").write_text("%%exercise ex18 mine", encoding="utf-8")
    said = []
    write_own_queue_notebook(said.append)
    (continued,) = old_lessons.glob("exercise-notebooks/*.ipynb")
    assert continued.read_text(encoding="utf-8") == "%%exercise your_own_queue mine"
    assert continued.name in said[0]


@pytest.mark.parametrize("name", ["ex18_your_own_queue.py", "your_own_queue.py", "ex51_rate_limit.py"])
def test_a_hub_chooses_the_folder_with_an_answer_under_either_name(name, tmp_path):
    for course, file in ("a", "helper.py"), ("b", name):
        (tmp_path / course / "answers/lessons").mkdir(parents=True)
        (tmp_path / course / "answers/lessons" / HASHES_FILE).touch()
        (tmp_path / course / "answers" / file).write_text("mine = 1\n", encoding="utf-8")
    assert choose_work_folder(tmp_path) == tmp_path / "b"


def test_a_hubs_board_renames_the_answers_and_logs_that(old_lessons, tmp_path, monkeypatch, caplog):
    monkeypatch.setenv("JOBKIT_LESSONS", "")  # the board sets it
    (old_lessons.parent / "ex18_your_own_queue.py").write_text("mine = 1\n", encoding="utf-8")
    board = create_own_board(tmp_path, "/", "key").test_client()
    board.get("/jobkit/course", headers={"Jobkitrole": "learner"})
    assert (old_lessons.parent / "your_own_queue.py").read_text(encoding="utf-8") == "mine = 1\n"
    assert "ex18_your_own_queue.py to your_own_queue.py" in caplog.text


@pytest.fixture
def handed_out(tmp_path, monkeypatch):
    """Today's folder `notebooks` in a student's home folder, with a lesson that the teacher has edited."""
    monkeypatch.setenv("IPYTHONDIR", str(tmp_path / "ipython"))
    monkeypatch.setenv("PYTHONUTF8", "1")
    monkeypatch.delenv("PYTHONPATH", raising=False)
    folder = shutil.copytree(NOTEBOOKS, tmp_path / "notebooks", ignore=shutil.ignore_patterns("__pycache__"))
    lesson = folder / "00_start_here.ipynb"
    lesson.write_bytes(lesson.read_bytes().replace(b"# Start here", b"# Welcome to CS 240"))
    return folder


def run_cells(folder, *cells):
    """Run cells in a new IPython shell, and return each cell's output."""
    command = [sys.executable, "-B", "-c", RUN_CELLS, *cells]
    return subprocess.check_output(command, cwd=folder, encoding="utf-8").split("END OF CELL")[:-1]


@pytest.mark.slow
@pytest.mark.parametrize("release", [None, "0.1.0\n"], ids=["unnamed release", "another release"])
def test_a_lesson_in_an_outdated_handed_out_folder_says_to_get_the_new_folder(handed_out, release):
    (handed_out / "lesson/release.txt").unlink()
    if release:
        (handed_out / "lesson/release.txt").write_text(release, encoding="utf-8")
    before = read_files(handed_out)

    outputs = run_cells(handed_out, "import lesson", "1 + 1", "lesson.story", "import lesson")

    assert [NOTICE in output for output in outputs] == [True, False, True, True]
    assert read_files(handed_out) == before


@pytest.mark.slow
def test_a_teachers_edits_and_windows_line_endings_make_no_folder_outdated(handed_out):
    release = handed_out / "lesson/release.txt"
    release.write_bytes(release.read_bytes().replace(b"\n", b"\r\n"))
    imported, failed = run_cells(handed_out, "import lesson; print(lesson.NOTEBOOKS)", "1 / 0")
    assert Path(imported.strip()) == handed_out
    assert "ZeroDivisionError" in failed
    assert NOTICE not in failed


@pytest.mark.slow
def test_cells_that_were_saved_with_numbers_keep_their_meaning(handed_out, tmp_path, monkeypatch):
    monkeypatch.setenv("JPY_SESSION_NAME", "07_priorities_and_fairness.ipynb")
    monkeypatch.setenv("JUPYTERHUB_SERVICE_PREFIX", "/user/ada/")  # so that no cell looks for a board
    monkeypatch.delenv("JOBKIT_WIDGETS", raising=False)
    answers = tmp_path / "answers"
    answers.mkdir()
    (answers / "ex18_your_own_queue.py").write_text("def mine(): return 41 + 1\n", encoding="utf-8")
    (answers / ".guesses.json").write_text('{"07/anns_share": "10"}', encoding="utf-8")
    questions = (handed_out / "feedback/heartbeats.toml").rename(handed_out / "feedback/02b_heartbeats.toml")
    questions.write_bytes(questions.read_bytes().replace(b'question = "', b'question = "CS 240: '))

    imported, queue, guess, quiz, _, saved, begun, unknown = run_cells(
        handed_out,
        "import lesson",
        'lesson.my_queue("ex18").mine()',
        'print(lesson.predict("07/anns_share").name, lesson.predict("07/anns_share").said)',
        'print(lesson.quiz("02b/revive"))',
        'lesson.finish("07")',
        "%%exercise ex16\nold = 1",
        "%%exercise charge\nbegun = 1",
        "%%exercise nothing\npass",
    )

    assert "ex18_your_own_queue.py to your_own_queue.py" in imported
    assert "42" in queue
    assert "priorities_and_fairness/anns_share 10" in guess
    assert "CS 240: " in quiz
    assert Progress.read(tmp_path).course.finished == ["priorities_and_fairness"]
    assert "old = 1" in (answers / "newest_wins.py").read_text(encoding="utf-8"), saved
    assert "begun = 1" in (answers / "charge_and_receipt.py").read_text(encoding="utf-8"), begun
    assert "your_own_queue, your_queue_grows" in unknown


def test_the_lab_changes_no_lesson_in_a_handed_out_folder(handed_out):
    before = read_files(handed_out)
    assert update_copies(handed_out) == []
    assert read_files(handed_out) == before


def test_the_lessons_name_the_kits_release():
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    assert (NOTEBOOKS / "lesson/release.txt").read_text(encoding="utf-8").strip() == project["version"]
