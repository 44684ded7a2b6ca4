"""Which cells may run by themselves, and which files stop them. test_execution.py checks what helpers do."""

import subprocess
import sys
from importlib.machinery import EXTENSION_SUFFIXES
from pathlib import Path

import nbformat
import pytest
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook

from tests.notebooks.conftest import FILES, NAMES, ROOT
from webui.jupyter.cell_roles import describe_code_cells, find_shadowing_file
from webui.jupyter.copies import IMPORT_SHIM, copy_lessons

FOLDED = {"jupyter": {"source_hidden": True}}


@pytest.mark.parametrize("name", [*NAMES, "playground"])
def test_no_folded_cell_waits_for_the_learner(name):
    cells = describe_code_cells(FILES[name])
    assert [cell_id for cell_id, cell in cells.items() if cell["isFolded"] and not cell["isHelper"]] == []
    assert next(iter(cells.values()))["role"] == "setup"
    assert cells.get("finish", {"role": "finish"})["role"] == "finish"


@pytest.mark.parametrize("name", NAMES)
def test_the_learner_runs_the_experiment_that_answers_a_guess(name):
    cells = list(describe_code_cells(FILES[name]).items())
    for index, (cell_id, cell) in enumerate(cells):
        if "lesson.reveal(" in cell["source"]:
            assert cell["role"] == "reveal"
            # “Zombies and fencing” asks about the steps that the learner has just run.
            experiment = cells[index - (2 if cell_id == "invoices-reveal" else 1)][1]
            assert experiment["role"] == "code", cell_id


@pytest.mark.parametrize(
    ("sources", "role"),
    [
        (["lesson.timeline(log)"], "draw"),
        (["lesson.drag(draw, 'workers', [1, 2])"], "slider"),
        (["lesson.read_more({})"], "aside"),
        (["lesson.puzzle('leases', lease_for)"], "puzzle"),
        (["%%worker\nwork()"], "puzzle"),
        (["lesson.fresh_folder()"], "code"),
        (["lesson.drag(lesson.real_run, 'system', ['celery'])"], "code"),
        (
            ["lesson.step(3)\nlesson.reveal('leases_and_expiry/held', b)"],
            "code",
        ),  # it would replay the learner's steps
        (["!echo hello"], "code"),
        (["lesson.predict('leases_and_expiry/held')", "experiment()"], "code"),
        (
            [
                "lesson.predict('leases_and_expiry/held')",
                "lesson.reveal('leases_and_expiry/held', 1)",
                "draw()",
            ],
            "draw",
        ),
    ],
)
def test_a_folded_cell_is_a_helper_only_if_nothing_speaks_against_it(sources, role, tmp_path):
    folded = [new_code_cell(source, metadata=FOLDED) for source in sources]
    notebook = new_notebook(cells=[new_code_cell("import lesson"), new_markdown_cell("Text"), *folded])
    nbformat.write(notebook, tmp_path / "lesson.ipynb")
    cell = describe_code_cells(tmp_path / "lesson.ipynb")[folded[-1].id]
    assert (cell["role"], cell["isHelper"]) == (role, role not in {"code", "puzzle"})


@pytest.fixture
def folder(tmp_path):
    copy_lessons(tmp_path / "lessons")
    return tmp_path / "lessons"


def write(file):
    file.parent.mkdir(exist_ok=True)
    file.write_text("raise SystemExit('this was imported')", encoding="utf-8")


@pytest.mark.parametrize(
    "file",
    [
        "random.py",
        "Random.PY",
        "random.pyc",
        f"zlib{EXTENSION_SUFFIXES[0]}",
        "json/__init__.py",
        "flask.py",
        "jobqueue.py",
        "django.py",
        "lesson.py",
        "lesson.pyc",
        "lesson/__init__.py",
    ],
)
@pytest.mark.parametrize("is_on_the_path", [False, True])
def test_a_file_that_is_named_like_a_module_is_found(file, is_on_the_path, folder, monkeypatch):
    write(folder / file)
    if is_on_the_path:
        monkeypatch.syspath_prepend(folder)
    assert find_shadowing_file(folder) == Path(file).parts[0]


@pytest.mark.parametrize(
    "file", ["mine.py", "mine/__init__.py", "random.txt", "html/a.html", "__pycache__/a.pyc"]
)
def test_other_files_of_the_learner_stop_nothing(file, folder, monkeypatch):
    write(folder / file)
    monkeypatch.syspath_prepend(folder)  # as in a server that was started there
    assert find_shadowing_file(folder) is None


def test_the_shim_counts_only_if_it_is_changed(folder):
    (folder / "lesson.py").write_bytes(IMPORT_SHIM.replace("\n", "\r\n").encode())
    assert find_shadowing_file(folder) is None
    (folder / "lesson.py").write_text(f"{IMPORT_SHIM}print()\n", encoding="utf-8")
    assert find_shadowing_file(folder) == "lesson.py"


def test_a_folder_that_cannot_be_read_is_not_safe(tmp_path):
    assert find_shadowing_file(tmp_path / "missing") == "missing"


def test_jupyters_server_can_import_it_without_flask():
    program = "import sys, webui.jupyter.cell_roles; sys.exit('flask' in sys.modules)"
    subprocess.run([sys.executable, "-c", program], cwd=ROOT, check=True)
