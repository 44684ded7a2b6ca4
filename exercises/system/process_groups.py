"""Arguments for `subprocess.Popen` that keep the terminal's Ctrl-C away from a child process.

Windows ignores `start_new_session`, and has two flags in its place.
"""

import subprocess
import sys
from typing import Any


def build_new_process_group_options() -> dict[str, Any]:
    """Return the `Popen` options that start a child in its own process group, out of Ctrl-C's reach.

    Use them for a child that its parent ends. On Windows, the child's own children ignore Ctrl-C too.
    """
    if sys.platform == "win32":
        return {"creationflags": subprocess.CREATE_NEW_PROCESS_GROUP}
    return {"start_new_session": True}


def build_detached_popen_options() -> dict[str, Any]:
    """Return the `Popen` options for a child that must keep running after the terminal is closed.

    Use them for a child that cleans up after its parent.

    Ctrl-C still works in terminals that the child opens, as JupyterLab does. Redirect all its standard streams.
    """
    if sys.platform == "win32":
        return {"creationflags": subprocess.CREATE_NO_WINDOW}
    return {"start_new_session": True}
