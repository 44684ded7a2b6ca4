"""Writes the settings for the JupyterLab that `jobkit lab` starts.

They turn off announcements, follow the system's theme, and set up cells, terminals and browser tabs. They go
into a temporary folder, which Jupyter reads in addition to the user's own settings.
"""

import json
import os
import sys
from pathlib import Path

from webui.jupyter.copies import NOTEBOOKS, list_original_lessons
from webui.jupyter.proxy import SIGN_IN_PATH

EXTENSIONS = Path(__file__).with_name("extensions")
"""The folder with the kit's extension of JupyterLab, which shares two browser tabs with the board."""

LAB_EXTENSIONS = Path(__file__).with_name("lab_extensions")
"""The extensions that show the course view, set the fonts and a column, save edits, and close finished lessons.

No hub loads them.
"""

WORK_VARIABLE = "JOBKIT_WORK_FOLDER"
LESSONS_PATH_VARIABLE = "JOBKIT_LESSONS_PATH"
"""These tell Jupyter's server the learner's work folder, and the lessons' folder as a path from its root."""

# Jupyter serves these files too, because a browser wouldn't take a font from the board's port.
_STATIC_FILES = Path(__file__).parents[1] / "static"

# Starts a terminal's shell in the work folder ($1), with the folder of the `jobkit` program ($2) on the PATH.
_TERMINAL = 'cd "$1"; PATH="$2:$PATH"; export PATH; exec "${SHELL:-/bin/sh}"'

_NOTEBOOK = "@jupyterlab/notebook-extension:tracker"

DEFAULTS = {
    "@jupyterlab/apputils-extension:themes": {"adaptive-theme": True},  # like the board
    _NOTEBOOK: {"codeCellConfig": {"lineNumbers": True}},  # the grader's reports cite line numbers
}
"""The defaults that `jobkit lab` and the static site share."""

_LAB_DEFAULTS = DEFAULTS | {
    # The column fits about 100 characters, and some starters have longer lines.
    _NOTEBOOK: {"codeCellConfig": {"lineNumbers": True, "lineWrap": True}},
    # The tasks and the project's README are for reading.
    "@jupyterlab/docmanager-extension:plugin": {"defaultViewers": {"markdown": "Markdown Preview"}},
}


def write_settings(folder: Path, work: Path, board_url: str = "", lessons_path: str = "") -> dict[str, str]:
    """Write JupyterLab's extra settings, and return the environment variables that make Jupyter load them.

    Args:
        folder: where to write the settings.
        work: where terminals open.
        board_url: where the board is, for the extension in `EXTENSIONS`.
        lessons_path: the lessons' folder as a path from Jupyter's root, such as "lessons/".
    """
    lab_config = folder / "labconfig"
    lab_config.mkdir(parents=True)
    page_config = {
        "disabledExtensions": {"@jupyterlab/apputils-extension:announcements": True},
        "buildCheck": False,  # it delays each visit, and the kit's extensions need no build
        "jobkitBoard": board_url,
        "jobkitLessons": [lessons_path + lesson.name for lesson in list_original_lessons(NOTEBOOKS)],
        "jobkitSignIn": SIGN_IN_PATH,
    }
    (lab_config / "page_config.json").write_text(json.dumps(page_config), encoding="utf-8")
    (lab_config / "default_setting_overrides.json").write_text(json.dumps(_LAB_DEFAULTS), encoding="utf-8")

    scripts_folder = str(Path(sys.executable).parent)
    if sys.platform == "win32":
        shell = ["powershell.exe", "-NoExit", "-Command", "Set-Location -LiteralPath $env:JOBKIT_WORK_FOLDER"]
    else:
        shell = ["/bin/sh", "-c", _TERMINAL, "terminal", str(work), scripts_folder]
    server = {
        "ServerApp": {
            "terminado_settings": {"shell_command": shell},
            "extra_static_paths": [str(_STATIC_FILES), str(LAB_EXTENSIONS)],
        },
        # Any user can subscribe to a kernel's port, and read each cell that runs. Its socket files are private.
        "KernelManager": {"transport": "tcp" if sys.platform == "win32" else "ipc"},
    }
    (folder / "jupyter_server_config.json").write_text(json.dumps(server), encoding="utf-8")
    return {
        "JUPYTER_CONFIG_PATH": prepend_to_search_path(folder, "JUPYTER_CONFIG_PATH"),
        WORK_VARIABLE: str(work),  # unlike an argument of PowerShell, a variable needs no quotes
        LESSONS_PATH_VARIABLE: lessons_path,
        "PATH": os.pathsep.join([scripts_folder, os.environ.get("PATH", "")]),
    }


def prepend_to_search_path(folder: Path, variable: str) -> str:
    """Return the search path in an environment variable, with this folder in front of it."""
    others = os.environ.get(variable)
    return f"{folder}{os.pathsep}{others}" if others else str(folder)
