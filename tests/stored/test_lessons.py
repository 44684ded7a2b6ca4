"""A learner's edited lessons survive an upgrade, in their own folder and in one that a teacher handed out."""

import shutil
import subprocess
import sys
import tarfile
import tomllib
from pathlib import Path

import pytest

from tests.notebooks.conftest import NOTEBOOKS, ROOT
from tests.stored.samples import KEPT
from tests.webui.lesson_copies import update_copies
from webui.jupyter.copies import list_original_lessons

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


@pytest.mark.parametrize("archive", sorted(KEPT.glob("*/lessons.tar.gz")), ids=lambda path: path.parent.name)
def test_every_stored_notebook_is_kept_and_the_learner_gets_todays_lessons(archive, tmp_path):
    """The learner has added a note to two lessons, and has solved the puzzle of “Your queue, for real”."""
    folder = tmp_path / "answers" / "lessons"
    folder.mkdir(parents=True)
    with tarfile.open(archive) as packed:
        stored = {Path(file.name).name: packed.extractfile(file).read() for file in packed if file.isfile()}
    for name, content in stored.items():
        (folder / name).write_bytes(content)

    moved = update_copies(folder)

    assert folder / "earlier" / "14_your_queue_for_real.ipynb" in moved
    places = {name: folder / name for name in stored if name.endswith(".ipynb")}
    places |= {path.name: path for path in moved}
    for name, place in places.items():
        assert place.read_bytes() == stored[name]
    assert all((folder / lesson.name).exists() for lesson in list_original_lessons(NOTEBOOKS))
    assert not any(b"rounds=8" in lesson.read_bytes() for lesson in folder.glob("*.ipynb"))
    assert update_copies(folder) == []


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


def test_the_lab_changes_no_lesson_in_a_handed_out_folder(handed_out):
    before = read_files(handed_out)
    assert update_copies(handed_out) == []
    assert read_files(handed_out) == before


def test_the_lessons_name_the_kits_release():
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    assert (NOTEBOOKS / "lesson/release.txt").read_text(encoding="utf-8").strip() == project["version"]
