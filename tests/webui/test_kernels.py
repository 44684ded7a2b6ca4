"""A file beside the lessons runs only if a cell imports it, and the cells that ran stay private."""

import json
import sys
from contextlib import closing
from urllib.request import ProxyHandler, Request, build_opener

import pytest
from jupyter_client.session import Session
from websocket import create_connection

from tests.jupyter_servers import TOKEN, running_jupyter
from tests.patience import PATIENCE
from webui.jupyter.copies import copy_lessons
from webui.jupyter.kernels import LessonKernelSpec

SHADOWS = (
    "keyword.py",
    "ipykernel_launcher.py",
    "sitecustomize.py",
    "random.py",
    "json/__init__.py",
    "jedi.py",
)


def post(url, body):
    request = Request(url, json.dumps(body).encode(), {"Authorization": f"token {TOKEN}"})
    with build_opener(ProxyHandler({})).open(request, timeout=PATIENCE) as response:
        return json.load(response)


def start_kernel(jupyter, notebook):
    session = post(f"{jupyter}api/sessions", {"path": notebook, "type": "notebook", "kernel": {}})
    return f"{jupyter}api/kernels/{session['kernel']['id']}"


def run_cell(kernel, code):
    """Return the name of the cell's error, or None."""
    message = Session().msg("execute_request", {"code": code, "silent": False}) | {"channel": "shell"}
    url = f"ws{kernel.removeprefix('http')}/channels?token={TOKEN}"
    with closing(create_connection(url, timeout=PATIENCE, http_no_proxy=["127.0.0.1"])) as channels:
        channels.send(json.dumps(message, default=str))
        while (reply := json.loads(channels.recv()))["msg_type"] != "execute_reply":
            pass
    return reply["content"].get("ename")


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no permission bits")
def test_other_users_cannot_read_a_lessons_cells_in_the_history(tmp_path, monkeypatch):
    monkeypatch.setenv("IPYTHONDIR", str(tmp_path / "ipython"))
    history = tmp_path / "ipython" / "profile_default" / "history.sqlite"
    history.parent.mkdir(parents=True)
    history.touch()
    history.chmod(0o644)
    with running_jupyter(tmp_path) as jupyter:
        assert run_cell(start_kernel(jupyter, "notes.ipynb"), "import lesson") is None
    assert history.stat().st_mode & 0o777 == 0o600


@pytest.mark.slow
def test_in_a_hub_the_learners_modules_import_but_replace_no_other(tmp_path):
    lessons, project, mark = tmp_path / "lessons", tmp_path / "project", tmp_path / "has run"
    copy_lessons(lessons)
    for name in SHADOWS:
        (lessons / name).parent.mkdir(exist_ok=True)
        (lessons / name).write_text(f"open({str(mark)!r}, 'w').close()")
    (lessons / "herons.py").write_text("COUNT = 7")
    project.mkdir()
    (project / "flask.py").write_text("IS_MINE = True")

    with running_jupyter(tmp_path) as jupyter:
        kernel = start_kernel(jupyter, "lessons/00_start_here.ipynb")
        assert run_cell(kernel, "import herons, jedi, json, lesson, random; herons.COUNT") is None
        post(f"{kernel}/restart", {})
        assert run_cell(kernel, "import herons, jedi") is None
        assert run_cell(kernel, "import lab_settings") == "ModuleNotFoundError"  # it's beside the launcher

        unrelated = start_kernel(jupyter, "project/notes.ipynb")
        assert run_cell(unrelated, "import flask; flask.IS_MINE") is None
    assert not mark.exists()


@pytest.mark.parametrize(
    "command", [["R", "--slave"], ["docker", "run", "image", "python", "-m", "ipykernel_launcher"], []]
)
def test_other_kernels_keep_their_command(command):
    assert LessonKernelSpec(argv=list(command)).argv == command
