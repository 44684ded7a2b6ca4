"""Runs the programs that build the JupyterLite site: pip, npm and JupyterLite itself."""

import subprocess
from pathlib import Path


class LiteFailedError(Exception):
    """The site could not be made; the message says what to do."""


def run_tool(command: list[str], folder: Path) -> str:
    """Run a program in a folder, and return what it printed. If it fails, raise `LiteFailedError`."""
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, errors="replace", check=False)  # noqa: S603 - our own
    if done.returncode:
        lines = (done.stderr or done.stdout).strip().splitlines() or ["it said nothing"]
        raise LiteFailedError(f"{Path(command[0]).name} {command[1]} ... failed: {lines[-1]}")
    return done.stdout
