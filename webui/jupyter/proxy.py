"""Configures jupyter-server-proxy to start the board and serve it below Jupyter's own URL."""

import os
import sys
from pathlib import Path
from typing import Any

NAME = "jobkit"
ADDRESS_VARIABLE = "JOBKIT_BOARD"
"""The environment variable with the URL of a running board, such as http://127.0.0.1:8000/."""

LESSONS_VARIABLE = "JOBKIT_LESSONS"
"""The environment variable with the lessons' URL in Jupyter, such as /user/ada/lab/tree/notebooks/."""

SIGN_IN_PATH = "start-jobkit"
"""Where the Jupyter of `jobkit lab` signs a browser in, and sends it to the board."""

FIRST_LESSON = "00_start_here.ipynb"
_USUAL_FOLDERS = ("", "lessons/", "answers/lessons/", "notebooks/")


def server() -> dict[str, Any]:
    """Return the jupyter-server-proxy configuration that starts the board at `jobkit/` below Jupyter's URL.

    Jupyter checks its own token before it forwards a request.
    """
    command = [sys.executable, "-P", "-m", "webui.cli", "board"]
    # jupyter-server-proxy fills in {port} and {base_url}.
    command += ["--port", "{port}", "--prefix", f"{{base_url}}{NAME}"]
    folder = lessons_folder()
    icon = Path(__file__).parent.parent / "static" / "img" / "icon.svg"
    return {
        "command": command,
        "environment": {} if folder is None else {LESSONS_VARIABLE: f"{{base_url}}lab/tree/{folder}"},
        # Forward the whole path. A proxy that strips the prefix adds it to each redirect, and ours have it
        # already.
        "absolute_url": True,
        "timeout": 90,  # seconds; on a busy machine, the board can take more than 20 to start
        "new_browser_tab": False,
        "launcher_entry": {"title": "jobkit home", "icon_path": str(icon)},
    }


def lessons_folder() -> str | None:
    """Return the lessons' path from the current folder, such as "notebooks/"; None if they aren't there."""
    return next((usual for usual in _USUAL_FOLDERS if Path(usual, FIRST_LESSON).is_file()), None)


def running_lesson(name: str) -> str:
    """Return the URL that opens a lesson in Jupyter; "" if this process knows of no Jupyter."""
    lessons = os.environ.get(LESSONS_VARIABLE, "")
    return f"{lessons}{name}.ipynb" if lessons else ""
