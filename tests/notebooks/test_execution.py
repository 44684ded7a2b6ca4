"""Every lesson runs in a real kernel; it asks before it shows, in whatever order its cells are run."""

import json
import random
import re
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import Any

import nbformat
import pytest
from lesson.questions import written
from nbclient import NotebookClient
from nbformat.v4 import new_code_cell, new_notebook

from exercises.course import IDEAS
from exercises.system.postgres_server import NoServerError
from tests.cases import one_in, slow
from tests.databases import postgres_url
from tests.notebooks.conftest import (
    FILES,
    LESSONS,
    NAMES,
    NOTEBOOKS,
    WITH_A_PUZZLE,
    WITH_STEPS,
    code_cells,
    read,
    run,
)
from webui import create_app
from webui.jupyter.cell_roles import describe_code_cells, find_shadowing_file
from webui.jupyter.copies import copy_lessons
from webui.serving.server import listen, serve_in_background


@pytest.fixture(scope="module", autouse=True)
def own_folders(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Jupyter reads and writes nothing of whoever runs the tests, and leaves nothing behind."""
    folder = tmp_path_factory.mktemp("jupyter")
    with pytest.MonkeyPatch.context() as patch:
        for name in ("CONFIG", "DATA", "RUNTIME"):
            patch.setenv(f"JUPYTER_{name}_DIR", str(folder / name.lower()))
        patch.setenv("IPYTHONDIR", str(folder / "ipython"))
        patch.setenv("TMPDIR", str(folder))  # a kernel that is killed removes none of its files
        patch.setenv("JOBKIT_BOARD", "http://127.0.0.1:8000")
        patch.setenv("JOBKIT_WIDGETS", "0")
        yield


def client(name: str, folder: Path = NOTEBOOKS) -> NotebookClient:
    """Return what runs a notebook, in a kernel of its own."""
    return NotebookClient(
        read(name),
        timeout=300,  # for a cell, and for the kernel's start, beside other tests
        startup_timeout=300,
        kernel_name="python3",
        shutdown_kernel="immediate",
        coalesce_streams=True,  # where a slow cell's printing is cut into pieces is up to the machine
        resources={"metadata": {"path": str(folder)}},
    )


@pytest.fixture(scope="module")
def copies(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A learner's folder of lessons."""
    folder = tmp_path_factory.mktemp("work") / "answers" / "lessons"
    copy_lessons(folder)
    return folder


@pytest.fixture(scope="module")
def kernel(own_folders: None, copies: Path) -> Iterator[NotebookClient]:  # noqa: ARG001 - it has to come first
    """Keep one kernel running for all notebooks: a start takes longer than most lessons.

    It's like a person's kernel under `jobkit lab`: it shows widgets, saves the progress, and has a board.
    """
    board = create_app({"WORK_FOLDER": str(copies.parents[1])})
    with listen("127.0.0.1", 0) as sock, serve_in_background(board, sock), ExitStack() as running:
        with pytest.MonkeyPatch.context() as patch:
            with suppress(NoServerError):  # “SKIP LOCKED” is recorded then
                patch.setenv("JOBKIT_PG_DSN", postgres_url())  # or the lesson would start one more server
            patch.setenv("JOBKIT_BOARD", f"http://127.0.0.1:{sock.getsockname()[1]}")
            patch.setenv("JPY_SESSION_NAME", "a lesson")
            patch.delenv("JOBKIT_WIDGETS")
            shared = client(NAMES[0], copies)
            running.enter_context(shared.setup_kernel())
        audit = Path(__file__).with_name("audit.py")
        shared.nb = new_notebook(
            cells=[new_code_cell(f"import runpy; runpy.run_path({str(audit)!r}, run_name='audit')")]
        )
        shared.execute(cleanup_kc=False)
        yield shared


def run_audited(kernel: NotebookClient, file: Path, folder: Path):
    """Run a notebook in `folder`, and return its outputs and the report of audit.py on its helpers."""
    helpers = {cell["source"]: name for name, cell in describe_code_cells(file).items() if cell["isHelper"]}
    start = f"%reset -f\n%cd -q {folder}\nget_ipython().audit.watch({helpers!r})"
    kernel.nb = nbformat.read(file, as_version=4)
    kernel.nb.cells.insert(0, new_code_cell(start, id="forget"))
    kernel.nb.cells.append(new_code_cell("get_ipython().audit.report()", id="audit"))
    shown = outputs(kernel.execute(cleanup_kc=False))
    return shown, json.loads(shown.pop("audit")[0].text)


def outputs(notebook):
    """Return what the cells of an executed notebook show, by their ids."""
    return {cell.id: cell.outputs for cell in notebook.cells if cell.cell_type == "code"}


def check_outputs(name: str, first) -> None:
    """Assert that a notebook shows text and pictures, and no cell a warning."""
    kinds = {output.output_type for outputs in first.values() for output in outputs}
    assert kinds <= {"stream", "display_data", "execute_result"}
    streams = {o.name for outputs in first.values() for o in outputs if o.output_type == "stream"}
    assert streams <= {"stdout"}
    if name == "zombies_and_fencing":
        assert "jk-scene" in first["b-reports"][-1]["data"]["text/html"]
        assert "“2”. You didn't guess this time." in first["invoices-reveal"][-1]["data"]["text/plain"]


IN_PLACE = [name for name in LESSONS if name != "your_queue_for_real"]
"""That lesson's puzzle writes into the learner's folder, so it runs only in a copy."""


@pytest.mark.parametrize(
    "name",
    [
        name if name in {"leases_and_expiry", "zombies_and_fencing", "backoff_and_jitter"} else slow(name)
        for name in [*NAMES, "playground"]
    ],
)
def test_a_notebook_runs_from_top_to_bottom(name: str, kernel: NotebookClient, copies: Path, tmp_path) -> None:
    """No cell fails or warns, and none needs a name that another notebook has left.

    No helper starts a program or deletes a file, and the lesson leaves nothing that would stop the helpers.
    """
    shown, report = run_audited(kernel, FILES[name], copies)
    check_outputs(name, shown)
    assert report["harm"] == []
    assert find_shadowing_file(copies) is None

    # A helper would import a learner's file in place of each module that it has looked for in vain.
    unguarded = []
    for module in sorted(set(report["missing"])):
        (tmp_path / module).mkdir()
        (tmp_path / module / f"{module}.py").touch()
        if find_shadowing_file(tmp_path / module) is None:
            unguarded.append(module)
    assert unguarded == []


@pytest.mark.parametrize(
    ("code", "event"),
    [
        ("subprocess.run([sys.executable, '-c', ''])", "subprocess.Popen"),
        ("os.system('exit')", "os.system"),
        ("open('mine', 'w').close(); os.remove('mine')", "os.remove"),
        ("os.mkdir('mine'); shutil.rmtree('mine')", "shutil.rmtree"),
    ],
)
def test_the_audit_notices_a_harmful_helper(code: str, event: str, kernel: NotebookClient, tmp_path) -> None:
    cell = new_code_cell(f"import os, shutil, subprocess, sys\n{code}", id="imports")
    nbformat.write(new_notebook(cells=[cell]), tmp_path / "bad.ipynb")
    _, report = run_audited(kernel, tmp_path / "bad.ipynb", tmp_path)
    assert report["harm"][0].startswith(f"imports: {event}")


@pytest.mark.long
@pytest.mark.parametrize("name", IN_PLACE)
def test_two_kernels_show_the_same(name: str) -> None:
    """Executed twice, each time in a fresh kernel, every cell of a notebook has equal output.

    Only the id of a process that the lesson kills can differ.
    """
    runs = [json.dumps(outputs(client(name).execute()), sort_keys=True) for _ in range(2)]
    first, second = (re.sub(r"Killed process \d+", "Killed process", shown) for shown in runs)
    assert first == second


SEEDS = [0, 5, 13]  # in each lesson, at least one of these orders reaches a check

MANY = pytest.param(range(100), marks=pytest.mark.long)

CHECKING = ("lesson.reveal(", "lesson.puzzle(")

ASKED = re.compile(r'lesson\.predict\("([^"]+)"\)')

REVEALED = re.compile(r'lesson\.reveal\("([^"]+)"')

OUT_OF_ORDER = "in the lesson as written"

IN_MEMORY = [
    name for name in LESSONS if name not in {"exactly_one_worker", "durability_and_idempotency", "skip_locked"}
]

"""The others start processes or a server, or search schedules: they are run in order only."""


@pytest.fixture(scope="module")
def top_to_bottom() -> Iterator[Any]:
    """Return a lesson, run in order; each is run once."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("JOBKIT_BOARD", "http://127.0.0.1:8000")
        patch.setenv("JOBKIT_WIDGETS", "0")
        patch.setattr(
            import_module("lesson.props.skip_locked.sessions"), "_find_server_url", lambda: ""
        )  # test_sessions asks a real one
        yield cache(run)


def shuffled(name: str, seed):
    """The code cells in another order: wild for even seeds, a few cells swapped for odd ones.

    Only the imports stay first, because without them nothing runs.
    """
    first, *others = code_cells(name)
    draw = random.Random(seed)  # noqa: S311 - any order will do
    if seed % 2:
        for _ in range(4):
            i, j = draw.sample(range(len(others)), 2)
            others[i], others[j] = others[j], others[i]
    else:
        draw.shuffle(others)
    return [first, *others]


@pytest.mark.slow
@pytest.mark.parametrize("name", LESSONS)
def test_a_lesson_asks_then_runs_then_reveals(name: str, top_to_bottom) -> None:
    """No cell fails. Each question is a folded cell with a picture; its experiment then gives the answer."""
    session, asked = top_to_bottom(name), []
    assert session.failed == {}
    for cell in read(name).cells:
        if cell.cell_type == "markdown":
            assert not [question for question in asked if written(question)["because"].strip() in cell.source]
            continue
        if question := ASKED.search(cell.source):
            assert cell.metadata == {"jupyter": {"source_hidden": True}}
            has_picture = name in WITH_STEPS or session.shown[cell.id][0].picture  # a step draws the queue
            assert has_picture, f"{question[1]} has no picture"
            asked.append(question[1])
        for revealed in REVEALED.findall(cell.source):
            assert revealed == asked[-1], f"{revealed} is revealed, and {asked[-1]} was asked"
            shown = next(each.text for each in session.shown[cell.id] if "didn't guess this" in str(each))
            assert OUT_OF_ORDER not in shown
    assert len(asked) == len(set(asked)) <= 5
    assert len(asked) >= 2 or name in WITH_A_PUZZLE or name not in IN_PLACE
    assert len(REVEALED.findall("".join(code_cells(name).values()))) == len(asked)


@pytest.mark.slow
@pytest.mark.parametrize("name", [name for name in IN_PLACE if name not in WITH_A_PUZZLE])
def test_a_lesson_without_a_puzzle_has_code_to_change_or_leads_to_a_task(name: str, top_to_bottom) -> None:
    """It also ends with questions."""
    idea = IDEAS[name]
    assert "change-this" in code_cells(name) or idea.part_two or idea.requires_exercises
    assert 3 <= len(top_to_bottom(name).names["questions"]) <= 5


@pytest.mark.slow
@pytest.mark.parametrize("name", one_in(2, IN_MEMORY))
@pytest.mark.parametrize("seeds", [SEEDS, MANY], ids=["few", "many"])
def test_no_order_of_the_cells_makes_a_check_lie(name: str, seeds, top_to_bottom) -> None:
    """In any order a check says what it says from top to bottom, or fails, or says to restart."""
    in_order, heard = top_to_bottom(name), 0
    for seed in seeds:
        order = shuffled(name, seed)
        session = run(name, order)
        for cell_id, source in code_cells(name).items():
            if cell_id in session.failed or not any(word in source for word in CHECKING):
                continue
            heard += 1
            last = str(session.shown[cell_id][-2])
            assert last == str(in_order.shown[cell_id][-2]) or OUT_OF_ORDER in last, f"seed {seed}"
    assert heard, "no order let a check speak, so that it could have lied"
