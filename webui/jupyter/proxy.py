"""Configures jupyter-server-proxy to start the board and serve it below Jupyter's own URL."""

import os
import sys
from pathlib import Path
from typing import Any

from webui.jupyter.course_folders import FIRST_LESSON as FIRST_LESSON  # noqa: PLC0414 - exported here too
from webui.jupyter.course_folders import choose_work_folder, find_lessons_folder

NAME = "jobkit"
ADDRESS_VARIABLE = "JOBKIT_BOARD"
"""The environment variable with the URL of a running board, such as http://127.0.0.1:8000/."""

LESSONS_VARIABLE = "JOBKIT_LESSONS"
"""The environment variable with the lessons' URL in Jupyter, such as /user/ada/lab/tree/notebooks/."""

SIGN_IN_PATH = "start-jobkit"
"""Where the Jupyter of `jobkit lab` signs a browser in, and sends it to the board."""

BOARD_LINK_FILE = "board-link"
"""The file in that Jupyter's private runtime folder that has the board's URL with its key."""

SIGNED_IN_VARIABLE = "JOBKIT_SIGNED_IN"
"""The environment variable with the sign-in cookie's value, which is new at each start and grants no access."""

ROOT_VARIABLE = "JOBKIT_JUPYTER_ROOT"
BASE_VARIABLE = "JOBKIT_JUPYTER_BASE"
"""These have Jupyter's root folder and base URL, if `server_extension.py` serves the learner's own board."""

SOCKETS_VARIABLE = "JOBKIT_KERNEL_SOCKETS"
KERNELS_PATH = "jobkit-kernel"
"""That extension forwards KERNELS_PATH/NUMBER to the socket NUMBER in the folder that the variable names."""

# Shared by that extension and its board. The header has no hyphen, since WSGI treats "-" and "_" alike.
KEY_VARIABLE = "JOBKIT_EDITOR_KEY"
KEY_PATH = "api/jobkit/editor-key"
ROLE_HEADER = "Jobkitrole"
LEARNER = "learner"


def server() -> dict[str, Any]:
    """Return the jupyter-server-proxy configuration for a shared board at `jobkit/` below Jupyter's URL.

    Jupyter checks its own token before it forwards a request.
    """
    command = [sys.executable, "-P", "-m", "webui.cli", "board"]
    # jupyter-server-proxy fills in {port} and {base_url}.
    command += ["--port", "{port}", "--prefix", f"{{base_url}}{NAME}"]
    folder = find_lessons_folder()
    icon = Path(__file__).parent.parent / "static" / "img" / "icon.svg"
    return {
        "command": command,
        "environment": {} if folder is None else {LESSONS_VARIABLE: f"{{base_url}}lab/tree/{folder}"},
        # Forward the whole path. A proxy that strips the prefix adds it to each redirect, and ours have it
        # already.
        "absolute_url": True,
        "timeout": 90,  # seconds; on a busy machine, the board can take more than 20 to start
        "new_browser_tab": ROOT_VARIABLE in os.environ,  # a framed page has no editor
        "launcher_entry": {"title": "jobkit home", "icon_path": str(icon)},
    }


def own_board_path(work: Path) -> str:
    """Return the URL path of the learner's own board that this process's Jupyter serves.

    Return "" if there is no such board, or if that board's work folder isn't `work`.
    """
    root = os.environ.get(ROOT_VARIABLE)
    if root is None or ADDRESS_VARIABLE in os.environ or choose_work_folder(Path(root)) != work.resolve():
        return ""
    return os.environ[BASE_VARIABLE] + NAME


def is_in_a_notebook() -> bool:
    """Return whether this process is a Jupyter kernel, or a kernel's child process.

    A terminal in Jupyter doesn't count.
    """
    return "JPY_PARENT_PID" in os.environ


def build_jupyter_lesson_url(stem: str) -> str:
    """Return the URL that opens the file `stem`.ipynb in Jupyter, or "" if no running Jupyter is known."""
    lessons = os.environ.get(LESSONS_VARIABLE, "")
    return f"{lessons}{stem}.ipynb" if lessons else ""
