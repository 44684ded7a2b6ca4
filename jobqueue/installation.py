"""Builds the commands that the kit prints or runs, such as the one that installs an optional part (an extra).

On Windows, a printed command must work in PowerShell without `make` and without an activated environment,
because PowerShell's default policy blocks the script that activates one. So a message doesn't spell out the
program: it says f"{jobkit()} check". Our own PATH is no guide, because uv and Jupyter add to it.

`jobkit` on PyPI is somebody else's package, so no command asks an index for that name.
"""

import os
import re
import shlex
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path

_ROOT = Path(__file__).resolve().parents[1]
_PLAIN_WORD = re.compile(r"[\w./:=+-]+")
_WINDOWS = sys.platform == "win32"
_SCRIPTS = Path(sys.prefix, "Scripts")  # where Windows has an environment's programs
_PYTHON_OPTIONS = {"jobkit": ["-P", "-m", "webui.cli"], "pytest": ["-m", "pytest"], "python": []}
_plain = ContextVar("plain_commands", default=False)

PLAIN_COMMANDS = "JOBKIT_PLAIN_COMMANDS"
"""The environment variable that puts a whole process under `plain_commands`."""

NO_COLORS = {"PYTHON_COLORS": "0", "NO_COLOR": "1"}
"""Add these to the environment of a process whose output the kit reads.

A Jupyter kernel sets FORCE_COLOR, with which Python 3.13 and newer color a traceback even in a pipe or a file.
"""


def module_command(module: str, *arguments: str) -> list[str]:
    """Return the command that runs a module of the kit in a new process of this Python."""
    # -P keeps the current folder off the import path: a learner's queue.py must not replace Python's.
    return [sys.executable, "-P", "-m", module, *arguments]


def jobkit() -> str:
    """Return the shell command that runs `jobkit` from the current folder."""
    return program("jobkit")


def program(name: str, folder: Path | str | None = None) -> str:
    """Return the shell command that runs "jobkit", "pytest" or "python" from a folder.

    The default is the current folder.
    """
    if not is_for_powershell():
        return name
    folder = Path(folder or ".").resolve()
    if _is_run_by_uv() and folder.is_relative_to(_ROOT):  # uv looks for the project in the folders above
        return f"uv run {name}"

    if (_SCRIPTS / f"{name}.exe").is_file():
        path = _SCRIPTS / name
        options = []
    else:  # for example, after `pip install --user`
        path = Path(sys.executable)
        options = _PYTHON_OPTIONS[name]
    # PowerShell looks for a bare file name only on the PATH.
    if folder in path.parent.parents:
        path = path.relative_to(folder)
    return _format_command_line([str(path), *options])


def with_programs(text: str, after: str = "`") -> str:
    """Rewrite the jobkit, pytest and python commands in a text so that they work in the user's shell.

    Only a command that directly follows the delimiter `after`, by default a backtick, is rewritten. Pass a
    fixed or stored text, never a user's input.
    """
    return re.sub(rf"(?<={after})(jobkit|pytest|python)(?= )", lambda name: program(name[0]), text)


def is_for_powershell() -> bool:
    """Return whether printed commands must use PowerShell's syntax."""
    return _WINDOWS and not _should_print_generic_commands()


@contextmanager
def plain_commands() -> Iterator[None]:
    """Make this thread print commands as the manual does, without adapting them to this computer.

    Use it for a text that's stored, or read on other computers.
    """
    reset_token = _plain.set(True)
    try:
        yield
    finally:
        _plain.reset(reset_token)


def can_advise_make() -> bool:
    """Return whether a message may tell the user to run `make`."""
    from shutil import which  # noqa: PLC0415 - only advice needs it

    if _should_print_generic_commands():
        return True
    return not _WINDOWS and _is_source_checkout() and not _is_run_by_uv() and which("make") is not None


def lab_command() -> str:
    """Return the command that starts the course, from the kit's folder."""
    if can_advise_make():
        return "make lab"
    return "uv run jobkit lab" if _is_run_by_uv() else f"{jobkit()} lab"


def tests_command() -> str:
    """Return the command that runs the kit's own tests, in a clone."""
    if can_advise_make():
        return "make test"
    return "uv run --group dev pytest" if _is_run_by_uv() else program("pytest")


def pip_install() -> str:
    """Return the form of `pip install` that works in the user's shell."""
    return _format_command_line(_build_pip_command()) if is_for_powershell() else "pip install"


def install_command(extra: str) -> str:
    """Return the shell command that installs an extra, such as "postgres", for the Python that runs now.

    In a clone it names the clone. An installed wheel may have lost its file, so there the command names the
    extra's packages. It does on Windows too, where a new install can't replace a running jobkit.exe.
    """
    if _is_source_checkout() and not _WINDOWS:
        targets = ["-e", f"{_ROOT}[{extra}]"]
    elif packages := _list_extra_requirements(extra):
        targets = packages
    else:  # nothing says what the extra needs, so the command is one to run in a clone
        targets = ["-e", f".[{extra}]"]
    return _format_command_line([*_build_pip_command(), *targets])


def argument(value: object) -> str:
    """Return a path or a URL as one argument of a printed command, in quotes if it needs them."""
    return _quote_for_shell(str(value)) if _WINDOWS else shlex.quote(str(value))


def _should_print_generic_commands() -> bool:
    return _plain.get() or PLAIN_COMMANDS in os.environ


def _is_source_checkout() -> bool:
    return (_ROOT / "pyproject.toml").is_file() and (_ROOT / "hatch_build.py").is_file()


def _is_run_by_uv() -> bool:
    """Return whether `uv run` in the clone has started this process, or one of its parents."""
    return "UV" in os.environ and _SCRIPTS.parent == _ROOT / ".venv"


def _build_pip_command() -> list[str]:
    from importlib.util import find_spec  # noqa: PLC0415 - only an error message needs it

    if find_spec("pip") is None:  # uv makes environments without pip
        return ["uv", "pip", "install", "--python", sys.executable]
    return [sys.executable, "-m", "pip", "install"]


def _list_extra_requirements(extra: str) -> list[str]:
    """Return the requirements of an extra, such as "postgres".

    They keep their environment markers, so that pip skips those for other platforms.
    """
    from importlib.metadata import PackageNotFoundError, requires  # noqa: PLC0415 - slow to import

    try:
        requirements = [line.replace('"', "'") for line in requires("jobkit") or []]
    except PackageNotFoundError:
        return []
    # Matches the end of "psycopg; extra == 'postgres'", and of "x; os_name == 'nt' and extra == 'postgres'".
    extra_marker = re.compile(rf"(?:\s*;| and)\s*extra == '{re.escape(extra)}'$")
    return [extra_marker.sub("", line) for line in requirements if extra_marker.search(line)]


def _format_command_line(words: list[str]) -> str:
    line = " ".join(map(_quote_for_shell, words))
    # Without &, PowerShell takes a quoted program for a string.
    return f"& {line}" if _WINDOWS and line.startswith(("'", '"')) else line


def _quote_for_shell(word: str) -> str:
    """Quote a word for the shell. Double quotes are the only ones that cmd.exe and the other shells share."""
    if not _WINDOWS:
        # Inside double quotes, a POSIX shell still interprets \, ", $ and `, so each gets a backslash.
        return word if _PLAIN_WORD.fullmatch(word) else '"' + re.sub(r'([\\"$`])', r"\\\1", word) + '"'
    if _PLAIN_WORD.fullmatch(word.replace("\\", "/")):
        return word
    # Inside double quotes, PowerShell interprets $ and `. It also takes curly quotes for straight ones.
    if re.search('[$`"\u201c-\u201e]', word):
        return "'" + re.sub("['\u2018-\u201b]", r"\g<0>\g<0>", word) + "'"
    return f'"{word}"'
