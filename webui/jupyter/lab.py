"""Starts and stops JupyterLab for `jobkit lab`, and prepares its settings and first tabs."""

import importlib.util
import json
import os
import secrets
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any, NamedTuple

from exercises.grader.judging.answers import FOLDER
from webui.jupyter.copies import NOTEBOOKS
from webui.jupyter.proxy import ADDRESS_VARIABLE, FIRST_LESSON, LESSONS_VARIABLE, NAME, SIGN_IN_PATH

FIRST_PORT = 8888
_LONGEST_START_SECONDS = 60
_LONGEST_STOP_SECONDS = 10

# The program of the child process. It runs JupyterLab, after four preparations:
# - It moves the pipe from its parent away from stdin. On Windows, loading a library blocks while another thread
#   reads stdin.
# - It ends itself when that pipe closes. That also happens if the parent gets a kill -9, and can't clean up.
# - It blocks the import of rfc3987_syntax, which takes seconds to build 38 parsers that Jupyter never uses.
# - It makes the token an argument, because the user's own configuration would override the variable. Added here
#   in the child, the argument doesn't appear in a list of processes.
_CHILD = """
import os, signal, sys, threading
pipe = os.dup(0)
os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
def watch():
    os.read(pipe, 1)
    os.kill(os.getpid(), signal.SIGTERM)
threading.Thread(target=watch, daemon=True).start()
sys.modules["rfc3987_syntax"] = None
from jupyterlab.labapp import main
sys.argv.append("--IdentityProvider.token=" + os.environ["JUPYTER_TOKEN"])
sys.exit(main())
"""


class JupyterFailedError(Exception):
    """JupyterLab didn't start; the message has the last line of its log."""


class Links(NamedTuple):
    """Two addresses that sign a browser in to Jupyter. Both hold its token."""

    front_page: str
    lessons: str


def is_installed() -> bool:
    """Return whether JupyterLab can be started from here."""
    return importlib.util.find_spec("jupyterlab") is not None


@contextmanager
def jupyter(
    board_url: str, lessons: Path, work: Path, scratch: Path, port: int | None = None
) -> Iterator[Links]:
    """Run JupyterLab on a folder of lessons until the end of the block; yield the addresses to open.

    Args:
        board_url: where the board is, for the lessons that show it.
        lessons: their folder.
        work: the folder in which its terminals open: the one around `answers/`.
        scratch: a folder for its log, its settings and what it notes about itself.
        port: where it must listen; None for 8888 or the next free port.

    Raises:
        JupyterFailedError: it ended, or did not answer within a minute.
    """
    root = lessons if lessons == work else work / FOLDER  # answers are edited here, too
    place = "".join(f"{part}/" for part in lessons.relative_to(root).parts)  # such as "lessons/", or ""
    token = secrets.token_hex(16)
    command = [
        *(sys.executable, "-P", "-c", _CHILD),
        "--no-browser",
        "--allow-root",
        "--ip=127.0.0.1",
        f"--port={port or FIRST_PORT}",
        f"--ServerApp.port_retries={0 if port else 100}",
        f"--ServerApp.root_dir={root}",
        "--ServerApp.jpserver_extensions=webui.jupyter.sign_in=True",
    ]
    environment = {
        **os.environ,
        **settings(scratch / "settings", work),
        ADDRESS_VARIABLE: board_url,
        "JUPYTER_TOKEN": token,
        "PYTHONPATH": _in_front(NOTEBOOKS, "PYTHONPATH"),
        "JUPYTER_RUNTIME_DIR": str(scratch),
        "JUPYTERLAB_WORKSPACES_DIR": str(lay_out(lessons, place, board_url)),
    }
    environment.setdefault("PYTHONSTARTUP", str(NOTEBOOKS / "lesson" / "startup.py"))

    log = scratch / "jupyter.log"
    with log.open("wb") as output:
        # A session of its own: Ctrl-C in the terminal reaches this program alone, which stops both in order.
        process = subprocess.Popen(  # noqa: S603 - our own interpreter, no shell, no foreign text
            command,
            cwd=root,
            env=environment,
            stdin=subprocess.PIPE,
            stdout=output,
            stderr=output,
            start_new_session=True,
        )
        try:
            port = _wait_until_it_answers(process, scratch, token, log)
            base = f"http://127.0.0.1:{port}"
            # The board runs in this process, and reads the variable to link a story to its lesson.
            os.environ[LESSONS_VARIABLE] = f"{base}/lab/tree/{place}"
            yield Links(front_page=f"{base}/{SIGN_IN_PATH}?token={token}", lessons=f"{base}/lab?token={token}")
        finally:
            os.environ.pop(LESSONS_VARIABLE, None)
            _stop(process)


def _in_front(folder: Path, variable: str) -> str:
    """Return the search path in an environment variable, with this folder in front of it."""
    others = os.environ.get(variable)
    return f"{folder}{os.pathsep}{others}" if others else str(folder)


def _wait_until_it_answers(process: "subprocess.Popen[bytes]", scratch: Path, token: str, log: Path) -> int:
    """Wait until JupyterLab answers, and return the port that it wrote to its runtime file."""
    deadline = time.monotonic() + _LONGEST_START_SECONDS
    while time.monotonic() < deadline and process.poll() is None:
        # The folder is ours alone, so any note in it is this server's. Its name holds the server's process id,
        # which is not `process.pid` where python is a launcher, as in a virtual environment on Windows.
        for note in scratch.glob("jpserver-*.json"):
            with suppress(OSError, ValueError, KeyError, HTTPException):
                port = int(json.loads(note.read_text(encoding="utf-8"))["port"])
                if _answers(port, token):
                    return port
        time.sleep(0.2)
    lines = log.read_text(encoding="utf-8", errors="replace").splitlines()
    raise JupyterFailedError(lines[-1] if lines else f"no answer within {_LONGEST_START_SECONDS} seconds")


def _answers(port: int, token: str) -> bool:
    """Return whether JupyterLab answers. Not with urllib, which would send the token to an `http_proxy`."""
    with closing(HTTPConnection("127.0.0.1", port, timeout=2)) as connection:
        connection.request("GET", "/api/status", headers={"Authorization": f"token {token}"})
        return connection.getresponse().status == HTTPStatus.OK


def _stop(process: "subprocess.Popen[bytes]") -> None:
    """Close the pipe, which ends JupyterLab. A signal might reach only a launcher in front of it."""
    if process.stdin is not None:
        process.stdin.close()
    try:
        process.wait(_LONGEST_STOP_SECONDS)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()


_BOARD = f"server-proxy:server-proxy:{NAME}"  # the tab that the launcher's tile opens, too
_LAYOUT = "layout-restorer:data"
_FILE = "default-37a8.jupyterlab-workspace"  # JupyterLab's own name for the workspace that opens at /lab

# Starts a terminal's shell in the work folder ($1), with the folder of the `jobkit` program ($2) on the PATH.
_TERMINAL = 'cd "$1"; PATH="$2:$PATH"; export PATH; exec "${SHELL:-/bin/sh}"'


def settings(folder: Path, work: Path) -> dict[str, str]:
    """Write settings that are added to the reader's own; return the variables that lead Jupyter to them.

    Args:
        folder: where to write them.
        work: where terminals open.
    """
    lab_config = folder / "labconfig"
    lab_config.mkdir(parents=True)
    no_news = {"disabledExtensions": {"@jupyterlab/apputils-extension:announcements": True}}
    (lab_config / "page_config.json").write_text(json.dumps(no_news), encoding="utf-8")
    # Dark where the system is, like the board.
    theme = {"@jupyterlab/apputils-extension:themes": {"adaptive-theme": True}}
    (lab_config / "default_setting_overrides.json").write_text(json.dumps(theme), encoding="utf-8")

    programs = str(Path(sys.executable).parent)
    if os.name == "posix":
        shell = ["/bin/sh", "-c", _TERMINAL, "terminal", str(work), programs]
        server = {"ServerApp": {"terminado_settings": {"shell_command": shell}}}
        (folder / "jupyter_server_config.json").write_text(json.dumps(server), encoding="utf-8")
    return {
        "JUPYTER_CONFIG_PATH": _in_front(folder, "JUPYTER_CONFIG_PATH"),
        "PATH": os.pathsep.join([programs, os.environ.get("PATH", "")]),
    }


def lay_out(lessons: Path, place: str, board_url: str) -> Path:
    """Write JupyterLab's workspace, and return its folder. Only a first visit gets the default tabs.

    Args:
        lessons: the folder of the lessons, which remembers the tabs.
        place: that folder's path from Jupyter's root, such as "lessons/".
        board_url: what the board's tab shows.
    """
    folder = lessons / ".workspace"
    folder.mkdir(parents=True, exist_ok=True)
    file = folder / _FILE
    try:
        workspace = json.loads(file.read_text(encoding="utf-8"))
        data = workspace["data"]
    except (OSError, ValueError, KeyError, TypeError):
        data = _first_visit(place)
        workspace = {"data": data, "metadata": {"id": "default"}}
    if _BOARD in data:  # unless the learner has closed its tab; the board can have another port each time
        board = {"id": f"server-proxy:{NAME}", "title": "Queue board", "url": board_url, "newBrowserTab": False}
        data[_BOARD] = {"data": board}
    file.write_text(json.dumps(workspace), encoding="utf-8")
    return folder


def _first_visit(place: str) -> dict[str, Any]:
    """Return a workspace in JupyterLab's own format: the file browser, the first lesson and the board."""
    lesson = f"notebook:{place}{FIRST_LESSON}"
    tabs = {"type": "tab-area", "currentIndex": 0, "widgets": [lesson, _BOARD]}
    left = {"collapsed": False, "visible": True, "current": "filebrowser", "widgets": ["filebrowser"]}
    return {
        _LAYOUT: {"main": {"dock": tabs, "current": lesson}, "left": left, "relativeSizes": [0.22, 0.78, 0]},
        lesson: {"data": {"path": f"{place}{FIRST_LESSON}", "factory": "Notebook"}},
        _BOARD: {},  # `lay_out` fills it in
        "file-browser-filebrowser:cwd": {"path": place.rstrip("/")},
    }
