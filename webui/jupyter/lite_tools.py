"""Runs the programs that build the JupyterLite site: pip, npm and JupyterLite itself."""

import os
import subprocess
from pathlib import Path

from jobqueue.installation import NO_COLORS


class LiteFailedError(Exception):
    """The JupyterLite site couldn't be built.

    The message says what to do.
    """


def run_tool(command: list[str], folder: Path) -> str:
    """Run a program in a folder, and return its standard output.

    Raise `LiteFailedError` if the program fails.
    """
    result = subprocess.run(  # noqa: S603 - our own
        command,
        cwd=folder,
        env=os.environ | NO_COLORS,
        capture_output=True,
        text=True,
        errors="replace",
        check=False,
    )
    if result.returncode:
        lines = (result.stderr or result.stdout).strip().splitlines() or ["it printed no error"]
        raise LiteFailedError(f"{Path(command[0]).name} {command[1]} ... failed: {lines[-1]}")
    return result.stdout
