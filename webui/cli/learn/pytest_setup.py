"""Writes the conftest.py in a learner's `answers/`, and chooses the pytest command to suggest."""

import shutil
import sys
import sysconfig
from contextlib import suppress
from pathlib import Path

from exercises.system.files import create_if_missing
from jobqueue.installation import argument, is_for_powershell, program

PLUGIN = "webui.pytest_plugin"
IMPORT = f"from {PLUGIN} import *"
CONFTEST = f'''\
# Written by jobkit, so that pytest checks the answers in this folder.
"""Shows each check of an exercise as a test. You can add your own fixtures: jobkit never rewrites this file."""

import sys
from pathlib import Path

import pytest

# pytest puts this folder first on the path, where your queue.py would hide Python's. Move it to the end.
sys.path.sort(key=lambda folder: Path(folder) == Path(__file__).parent)

try:
    {IMPORT}  # noqa: F403
except ModuleNotFoundError as missing:
    pytest.exit(
        f"This pytest runs in a Python without jobkit ({{missing}}). "
        "Activate jobkit's virtual environment, or use the command that `jobkit start` prints.",
        returncode=pytest.ExitCode.USAGE_ERROR,
    )
'''


def write_conftest(answers: Path) -> None:
    """Write the folder's conftest.py, unless it has one."""
    with suppress(OSError):  # a read-only folder can still be checked with `jobkit check`
        create_if_missing(answers / "conftest.py", CONFTEST)


def describe_pytest_usage(answer: Path, option: str = "") -> str:
    """Return one line that tells the learner how to check this answer with pytest.

    `option` is the exercise's `Exercise.option`, which is appended to the command.
    """
    conftest = answer.with_name("conftest.py")
    try:
        loads_plugin = PLUGIN.encode() in conftest.read_bytes()
    except OSError:
        loads_plugin = False
    if not loads_plugin:
        return f"To check it with pytest, add this line to {conftest}: {IMPORT}"
    return f"To check it with pytest: {_choose_pytest_command()} {argument(answer)}{option}"


def _choose_pytest_command() -> str:
    """Return the shell command that runs pytest in this Python environment.

    A bare `pytest` is used only if the one on the PATH belongs to this Python. Any other couldn't import
    jobkit.
    """
    if is_for_powershell():
        return program("pytest")
    on_path = shutil.which("pytest")
    if on_path is not None and Path(on_path).parent == Path(sysconfig.get_path("scripts")):
        return "pytest"
    python = f'"{sys.executable}"' if " " in sys.executable else sys.executable
    return f"{python} -m pytest"
