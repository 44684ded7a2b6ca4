"""Lessons in Jupyter: the board behind its proxy, the first screen, own copies; and in a browser alone."""

from __future__ import annotations

import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tomllib
import zipfile
from importlib import import_module
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from exercises.course import OWN_QUEUE
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.catalogue import find
from exercises.grader.process.browser_answer import PAGE
from tests.notebooks.conftest import Session
from tests.webui.lesson_copies import update_copies
from webui.cli.learn.lab import _copy_lessons
from webui.jupyter import copies, lite, lite_python
from webui.jupyter.copies import NOTEBOOKS, copy_lessons, list_original_lessons
from webui.jupyter.lab import JupyterFailedError, _wait_for_port, jupyter
from webui.jupyter.lab_settings import write_settings
from webui.jupyter.proxy import LESSONS_VARIABLE, NAME, build_jupyter_lesson_url, server
from webui.jupyter.workspace import write_workspace

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]


def test_the_package_tells_jupyter_about_it() -> None:
    """The entry point of the package says how to start the board."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    module, function = project["entry-points"]["jupyter_serverproxy_servers"][NAME].split(":")
    assert getattr(import_module(module), function)() == server()
    assert any(name.startswith("jupyter-server-proxy") for name in project["optional-dependencies"]["jupyter"])


def test_the_lab_starts_although_the_users_configuration_sets_a_token(tmp_path, monkeypatch):
    pytest.importorskip("jupyterlab")
    (tmp_path / "scratch").mkdir()
    (tmp_path / "jupyter_server_config.py").write_text('c.IdentityProvider.token = c.ServerApp.token = "mine"')
    monkeypatch.setenv("JUPYTER_CONFIG_DIR", str(tmp_path))
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with jupyter("http://board.invalid/", tmp_path, tmp_path, tmp_path / "scratch", port) as links:
        assert re.fullmatch(r".*token=\w{32}", links.lessons)  # it has answered to this one


def test_the_command_is_one_of_ours() -> None:
    """It runs this interpreter, at the port and below the prefix that Jupyter names."""
    command = server()["command"]
    assert command[0] == sys.executable
    assert command[-4:] == ["--port", "{port}", "--prefix", "{base_url}jobkit"]
    assert Path(server()["launcher_entry"]["icon_path"]).is_file()


def workspace(folder: Path):
    """Return the one workspace that was written, and its file."""
    (file,) = folder.iterdir()
    return file, json.loads(file.read_text(encoding="utf-8"))


def test_the_first_visit_shows_a_lesson_and_the_board(tmp_path: Path) -> None:
    """The first lesson is in front, the board in the next tab."""
    _, space = workspace(write_workspace(tmp_path, "lessons/", "http://127.0.0.1:8000/"))
    dock = space["data"]["layout-restorer:data"]["main"]["dock"]
    assert dock["widgets"] == ["notebook:lessons/00_start_here.ipynb", "server-proxy:server-proxy:jobkit"]
    assert dock["currentIndex"] == 0
    assert space["data"]["layout-restorer:data"]["left"]["collapsed"]
    assert space["data"][dock["widgets"][1]]["data"]["url"] == "http://127.0.0.1:8000/"


@pytest.mark.parametrize("has_board", [True, False])
def test_later_visits_find_their_own_tabs(tmp_path: Path, has_board: bool) -> None:
    """Only the board's address is new, if the reader kept its tab."""
    file, space = workspace(write_workspace(tmp_path, "", "http://127.0.0.1:8000/"))
    space["data"]["mine"] = 1
    if not has_board:
        del space["data"]["server-proxy:server-proxy:jobkit"]
    file.write_text(json.dumps(space), encoding="utf-8")
    write_workspace(tmp_path, "", "http://127.0.0.1:8001/")
    later = workspace(file.parent)[1]["data"]
    assert later["mine"] == 1
    assert ("http://127.0.0.1:8001/" in json.dumps(later)) == has_board


def test_a_stored_file_browser_stays_open(tmp_path):
    file, space = workspace(write_workspace(tmp_path, "", "/"))
    panels = ["filebrowser", "running-sessions"]
    left = {"collapsed": False, "visible": True, "current": "filebrowser", "widgets": panels}
    space["data"]["layout-restorer:data"]["left"] = left
    file.write_text(json.dumps(space), encoding="utf-8")

    _, later = workspace(write_workspace(tmp_path, "", "/"))
    assert later["data"]["layout-restorer:data"]["left"]["collapsed"] is False


def test_a_workspace_that_was_reset_stays_empty(tmp_path):
    file, _ = workspace(write_workspace(tmp_path, "", "/"))
    file.write_text('{"data": {}}', encoding="utf-8")
    assert workspace(write_workspace(tmp_path, "", "/"))[1] == {"data": {}}


def test_a_learners_notebook_beside_the_kits_is_no_lesson(tmp_path):
    for name in "01_life_of_a_job", "ex18_your_own_queue":
        (tmp_path / f"{name}.ipynb").touch()
    assert list_original_lessons(tmp_path) == [tmp_path / "01_life_of_a_job.ipynb"]


@pytest.mark.skipif(os.name != "posix", reason="elsewhere terminals open as Jupyter opens them")
def test_a_terminal_finds_jobkit_and_the_answers(tmp_path: Path) -> None:
    """It opens in the learner's folder, whatever characters its name has, beside this Python's programs."""
    work = tmp_path / "my $work"
    work.mkdir()
    variables = write_settings(tmp_path / "settings", work)
    config = Path(variables["JUPYTER_CONFIG_PATH"].split(os.pathsep)[0]) / "jupyter_server_config.json"
    command = json.loads(config.read_text())["ServerApp"]["terminado_settings"]["shell_command"]
    environment = {"SHELL": "/bin/sh", "PATH": "/usr/bin:/bin"}
    asked = "pwd; command -v python\n"
    said = subprocess.run(
        command, input=asked, env=environment, capture_output=True, text=True, check=True
    ).stdout
    assert said.splitlines() == [str(work), str(Path(sys.executable).parent / "python")]


def test_a_board_that_jupyter_starts_knows_where_the_lessons_are(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Below Jupyter's own address, in the folder that has them; without any, there is nothing to lead to."""
    monkeypatch.chdir(tmp_path)
    assert server()["environment"] == {}
    (tmp_path / "notebooks").mkdir()
    (tmp_path / "notebooks" / "00_start_here.ipynb").touch()
    assert server()["environment"] == {LESSONS_VARIABLE: "{base_url}lab/tree/notebooks/"}
    assert build_jupyter_lesson_url("01_life_of_a_job") == ""
    monkeypatch.setenv(LESSONS_VARIABLE, "/user/ada/lab/tree/notebooks/")
    assert build_jupyter_lesson_url("01_life_of_a_job") == "/user/ada/lab/tree/notebooks/01_life_of_a_job.ipynb"


def notebook(*sources, outputs: tuple[str, ...] = ()) -> str:
    """Return a notebook as text; a source may be one text or a list of lines."""
    cells = [{"cell_type": "code", "source": source, "outputs": list(outputs)} for source in sources]
    return json.dumps({"cells": cells})


@pytest.fixture
def kit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return a kit of two lessons."""
    kit = tmp_path / "kit"
    kit.mkdir()
    for name in ("00_start.ipynb", "01_life.ipynb"):
        (kit / name).write_text(notebook("one\n", "two"), encoding="utf-8")
    monkeypatch.setattr(copies, "NOTEBOOKS", kit)
    return kit


def test_all_lessons_are_copied_where_there_are_none(kit: Path, tmp_path: Path) -> None:
    """Into a folder that need not exist, byte by byte, and none is outdated."""
    folder = tmp_path / "answers" / "lessons"
    assert update_copies(folder) == []
    assert {path.name: path.read_bytes() for path in folder.glob("*.ipynb")} == {
        path.name: path.read_bytes() for path in kit.iterdir()
    }


@pytest.mark.usefixtures("kit")
def test_an_edited_copy_of_todays_lesson_stays(tmp_path: Path) -> None:
    """What the learner wrote stays, and a lesson that is missing is added."""
    copy_lessons(tmp_path)
    mine = notebook("one", "my own words")
    (tmp_path / "00_start.ipynb").write_text(mine, encoding="utf-8")
    (tmp_path / "01_life.ipynb").unlink()
    assert update_copies(tmp_path) == [], "what the learner has changed makes no copy outdated"
    assert (tmp_path / "00_start.ipynb").read_text(encoding="utf-8") == mine
    assert (tmp_path / "01_life.ipynb").exists()


@pytest.mark.usefixtures("kit")
def test_outputs_make_no_copy_outdated(tmp_path: Path) -> None:
    """A lesson that was only run says the same, whether its cells are kept as a text or as lines."""
    copy_lessons(tmp_path)
    run = notebook(["one\n"], ["t", "wo"], outputs=("42",))
    (tmp_path / "00_start.ipynb").write_text(run, encoding="utf-8")
    assert update_copies(tmp_path) == []


def test_an_outdated_copy_is_moved_aside_and_overwrites_nothing_there(kit, tmp_path):
    copy_lessons(tmp_path)
    copy = tmp_path / "01_life.ipynb"
    for upgrade, name in enumerate(["01_life.ipynb", "01_life-2.ipynb", "01_life-3.ipynb"]):
        copy.write_text(notebook(f"my solution {upgrade}"), encoding="utf-8")
        (kit / copy.name).write_text(notebook(f"release {upgrade}"), encoding="utf-8")
        assert update_copies(tmp_path) == [tmp_path / "earlier" / name]
        assert copy.read_bytes() == (kit / copy.name).read_bytes()
        assert update_copies(tmp_path) == []
    kept = sorted(path.read_text(encoding="utf-8") for path in (tmp_path / "earlier").iterdir())
    assert kept == [notebook(f"my solution {upgrade}") for upgrade in range(3)]


def test_a_copy_with_todays_cells_stays_also_when_it_is_edited_later(kit, tmp_path):
    copy_lessons(tmp_path)
    (kit / "01_life.ipynb").write_text(notebook(["one\n"], ["two"]), encoding="utf-8")
    assert update_copies(tmp_path) == []
    (tmp_path / "01_life.ipynb").write_text(notebook("my own words"), encoding="utf-8")
    assert update_copies(tmp_path) == []


def test_the_copy_of_a_removed_lesson_is_moved_aside_and_a_notebook_of_ones_own_stays(kit, tmp_path):
    copy_lessons(tmp_path)
    (tmp_path / "mine.ipynb").write_text(notebook("one"), encoding="utf-8")
    (kit / "01_life.ipynb").unlink()
    assert update_copies(tmp_path) == [tmp_path / "earlier" / "01_life.ipynb"]
    assert sorted(path.name for path in tmp_path.glob("*.ipynb")) == ["00_start.ipynb", "mine.ipynb"]


def test_a_moved_copy_is_named_even_if_a_later_one_cannot_be_moved(kit, tmp_path):
    copy_lessons(tmp_path)
    for lesson in kit.iterdir():
        lesson.write_text(notebook("new"), encoding="utf-8")
    (tmp_path / "01_life.ipynb").unlink()
    (tmp_path / "01_life.ipynb").mkdir()
    moved = []
    with pytest.raises((IsADirectoryError, PermissionError)):
        copy_lessons(tmp_path, on_move=moved.append)
    assert moved == [tmp_path / "earlier" / "00_start.ipynb"]

    (tmp_path / "01_life.ipynb").rmdir()
    assert update_copies(tmp_path) == []
    assert (tmp_path / "00_start.ipynb").read_text(encoding="utf-8") == notebook("new")


def test_a_file_called_earlier_is_kept_and_so_is_the_outdated_copy(kit, tmp_path):
    copy_lessons(tmp_path)
    (kit / "01_life.ipynb").write_text(notebook("new"), encoding="utf-8")
    (tmp_path / "earlier").write_text("my notes", encoding="utf-8")
    with pytest.raises(FileExistsError, match="rename it"):
        copy_lessons(tmp_path)
    (tmp_path / "earlier").rename(tmp_path / "notes")
    assert update_copies(tmp_path) == [tmp_path / "earlier" / "01_life.ipynb"]


@pytest.mark.skipif(os.name != "posix", reason="needs symbolic links and file modes")
def test_an_outdated_copy_behind_a_relative_link_keeps_its_content_and_stays_private(kit, tmp_path):
    folder = tmp_path / "lessons"
    copy_lessons(folder)
    synced = (folder / "01_life.ipynb").rename(tmp_path / "synced.ipynb")
    synced.chmod(0o600)
    (folder / "01_life.ipynb").symlink_to("../synced.ipynb")
    (kit / "01_life.ipynb").write_text(notebook("new"), encoding="utf-8")
    (moved,) = update_copies(folder)
    assert moved.read_text(encoding="utf-8") == synced.read_text(encoding="utf-8") == notebook("one\n", "two")
    assert moved.stat().st_mode & 0o777 == 0o600


def test_the_lab_says_where_an_outdated_copy_is(kit, tmp_path, capsys):
    _copy_lessons(tmp_path)
    assert capsys.readouterr().out == ""
    (kit / "01_life.ipynb").write_text(notebook("new"), encoding="utf-8")
    _copy_lessons(tmp_path)
    assert str(tmp_path / "earlier" / "01_life.ipynb") in capsys.readouterr().out


def test_copies_run_without_jobkit_lab(tmp_path: Path) -> None:
    """VS Code, Notebook 7 and nbconvert start a Python in the copy's folder: `import lesson` works there."""
    copy_lessons(tmp_path)
    code = "import lesson; from lesson import timeline; print(lesson.__file__); lesson.problems()"
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    command = [sys.executable, "-c", code]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert Path(done.stdout.strip()) == copies.NOTEBOOKS / "lesson" / "__init__.py"


def test_copies_in_a_python_without_the_kit_say_what_to_do(tmp_path: Path) -> None:
    """Not `No module named ...`: which kernel to choose."""
    copy_lessons(tmp_path)
    command = [sys.executable, "-S", "-c", "import lesson"]
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert "Choose the Python of the kit's .venv" in done.stderr


@pytest.mark.parametrize("text", ["", "{}", "[]", '{"cells": 5}', '{"cells": [{}]}', "<<<<<<< mine"])
@pytest.mark.usefixtures("kit")
def test_a_copy_that_is_damaged_is_moved_aside(tmp_path: Path, text: str) -> None:
    """A half-written notebook is the learner's all the same."""
    copy_lessons(tmp_path)
    (tmp_path / "00_start.ipynb").write_text(text, encoding="utf-8")
    assert update_copies(tmp_path) == [tmp_path / "earlier" / "00_start.ipynb"]
    assert (tmp_path / "earlier" / "00_start.ipynb").read_text(encoding="utf-8") == text


def test_a_module_of_the_learners_own_is_never_overwritten(tmp_path: Path) -> None:
    """A folder that has another `lesson.py` is refused, and nothing is copied into it."""
    (tmp_path / "lesson.py").write_text("mine = 1\n", encoding="utf-8")
    with pytest.raises(FileExistsError, match="choose another folder"):
        copy_lessons(tmp_path)
    assert [path.name for path in tmp_path.iterdir()] == ["lesson.py"]


RUNNER = Path(__file__).with_name("run_lite.mjs")
BUILD_PAGE = "https://example.org/queues/build.html"


@pytest.fixture
def in_a_site(tmp_path, monkeypatch):
    """The package `lesson`, as in the JupyterLite of a site."""
    lesson = import_module("lesson")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("lesson.embedding.IN_BROWSER", True)
    monkeypatch.setattr("lesson.browser._read_site_url", lambda: "https://example.org/queues/")
    monkeypatch.setattr("lesson.progress.has_reader", lambda: True)
    monkeypatch.setattr("lesson.progress.IN_BROWSER", True)
    monkeypatch.setattr(PAGE, "no_races", PAGE.no_races)  # restored after the test
    return lesson


def reach_task(number):
    progress = Progress.read(Path())
    progress.of(OWN_QUEUE).open_task = number
    progress.write()


def test_in_a_site_a_lesson_leads_to_its_own_task_on_the_build_page(in_a_site):
    assert f'href="{BUILD_PAGE}"' in in_a_site.build().html
    ending = in_a_site.finish("dead_letters").html
    assert f'href="{BUILD_PAGE}?task=5"' in ending
    assert "code in your exercise notebook" not in ending

    reach_task(6)
    ending = in_a_site.finish("dead_letters").html
    assert f'href="{BUILD_PAGE}?task=6"' in ending
    assert "code in your exercise notebook" in ending

    in_a_site.course("safe")
    assert BUILD_PAGE not in in_a_site.finish("exactly_one_worker").html


def test_task_8_in_a_notebook_leads_to_the_build_page(in_a_site):
    answer = Path("answer.py")
    answer.touch()
    assert BUILD_PAGE in in_a_site.browser.render_report_footer(find("your_own_queue"), answer).html
    assert (
        BUILD_PAGE not in in_a_site.browser.render_report_footer(find("dead_letters_and_redrive"), answer).html
    )

    reach_task(8)
    note = in_a_site.browser.render_report_footer(find("your_own_queue"), answer).html
    in_a_site.browser.run_jobkit_in_kernel(["hint", "--help"])
    assert "Load a file…" in note
    assert "install jobkit" not in note
    assert "install jobkit" not in PAGE.no_races


def test_lessons_that_a_browser_cannot_run_say_so(tmp_path: Path) -> None:
    """Below the title, with what to do; “Start here” replays its run; no lesson has simulated workers."""
    lite._write_lessons(tmp_path / "files")
    for path in NOTEBOOKS.glob("*.ipynb"):
        ours, theirs = json.loads(path.read_text()), json.loads((tmp_path / "files" / path.name).read_text())
        name = path.stem.partition("_")[2]
        if name in lite.MISSING_FEATURES:
            assert f"needs {lite.MISSING_FEATURES[name]}" in theirs["cells"].pop(1)["source"]
        if name == "start_here":
            assert "lesson.start(" in path.read_text()
            session = Session()
            for cell in (cell for cell in theirs["cells"] if cell["cell_type"] == "code"):
                assert "lesson.start(" not in "".join(cell["source"])
                session.run(cell["id"], "".join(cell["source"]))
            assert session.failed == {}
            continue
        if name == "durability_and_idempotency":
            place = [cell["id"] for cell in ours["cells"]].index("kill")
            code = "".join(ours["cells"].pop(place)["source"])
            assert theirs["cells"].pop(place)["source"].startswith(f"```python\n{code}\n```\n\nThis cell needs")
        if name in {"leases_and_expiry", "zombies_and_fencing", "backoff_and_jitter"}:
            assert "optional" not in "".join(theirs["cells"].pop(0)["source"])
            ours["cells"] = [
                cell for cell in ours["cells"][1:] if cell["id"] not in {"play-intro", "play", "play-moves"}
            ]
        assert theirs == ours


def test_the_kit_is_a_wheel_with_what_lessons_import_on_top(tmp_path: Path) -> None:
    """`import lesson` and `import jobqueue` find it; notebooks and leftovers are not in it."""
    lite_python._write_jobkit_wheel(tmp_path)
    (wheel,) = tmp_path.iterdir()
    names = set(zipfile.ZipFile(wheel).namelist())
    assert {"lesson/views.py", "jobqueue/__init__.py", "feedback/start_here.toml"} <= names
    assert [name for name in names if name.endswith((".ipynb", ".pyc"))] == []


def test_what_is_missing_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Without npm one reads what it is for, and no half-made site is left."""
    monkeypatch.setenv("PATH", "")
    with pytest.raises(lite.LiteFailedError, match="npm is not installed"):
        lite.build_lite_site(tmp_path / "site")
    assert not (tmp_path / "site").exists()


def test_the_builders_own_work_stays_out_of_the_site(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Lessons can be run in the clone itself, which leaves answers and outputs among them."""
    kit = tmp_path / "kit"
    wanted = {"lesson/views.py", "feedback/01.toml", "recorded/09.json"}
    for name in (
        *wanted,
        "answers/progress.json",
        "answers/dead_letters_and_redrive.py",
        ".ipynb_checkpoints/a.py",
        "jobs.db",
    ):
        (kit / "notebooks" / name).parent.mkdir(parents=True, exist_ok=True)
        (kit / "notebooks" / name).touch()
    cell = {"cell_type": "code", "source": "", "outputs": ["private"]}
    (kit / "notebooks/01.ipynb").write_text(json.dumps({"cells": [cell], "metadata": {"widgets": "private"}}))
    monkeypatch.setattr(lite_python, "KIT", kit)
    monkeypatch.setattr(lite_python, "NOTEBOOKS", kit / "notebooks")
    monkeypatch.setattr(lite, "NOTEBOOKS", kit / "notebooks")
    lite_python._write_jobkit_wheel(tmp_path)
    lite._write_lessons(tmp_path / "files")
    with zipfile.ZipFile(next(tmp_path.glob("*.whl"))) as wheel:
        assert {name for name in wheel.namelist() if "dist-info" not in name} == wanted
    assert "private" not in (tmp_path / "files/01.ipynb").read_text()


@pytest.mark.long
def test_the_python_of_browsers_runs_the_lessons(tmp_path: Path) -> None:
    """Every cell of every lesson runs, except where a lesson says that it needs threads or processes."""
    node = shutil.which("node")
    if node is None or shutil.which("npm") is None:
        pytest.skip("needs Node.js and npm")
    lite.build_lite_site(tmp_path / "site")
    done = subprocess.run([node, RUNNER, tmp_path / "site"], capture_output=True, text=True, check=True)
    failed: dict[str, Any] = json.loads(done.stdout)
    assert len(failed) == len(list(NOTEBOOKS.glob("*.ipynb")))
    failed = {stem.partition("_")[2] or stem: errors for stem, errors in failed.items()}
    assert {name for name, errors in failed.items() if errors} == set(lite.MISSING_FEATURES) - {
        "your_queue_for_real"
    }
    assert "which Python in a browser doesn't have" in failed["exactly_one_worker"][0]


@pytest.mark.parametrize(("status", "cause"), [(None, "no response within 0 seconds"), (1, "its last words")])
def test_jupyters_log_is_quoted_only_if_it_has_ended(tmp_path, monkeypatch, status, cause):
    monkeypatch.setattr("webui.jupyter.lab._MAX_START_SECONDS", 0)
    log = tmp_path / "log"
    log.write_text("starting\nits last words\n")
    with pytest.raises(JupyterFailedError, match=f"^{cause}"):
        _wait_for_port(SimpleNamespace(poll=lambda: status), tmp_path, "token", log)
