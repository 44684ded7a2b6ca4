"""Builds the commands that install an optional part of the kit (an extra), or run one of its modules.

`jobkit` on PyPI is somebody else's package, so no command asks an index for that name.
"""

import re
import sys
from pathlib import Path

_ROOT = Path(__file__).resolve().parents[1]
_PLAIN_WORD = re.compile(r"[\w./:=+-]+")


def module_command(module: str, *arguments: str) -> list[str]:
    """Return the command that runs a module of the kit in a new process of this Python."""
    # -P keeps the current folder off the import path: a learner's queue.py must not replace Python's.
    return [sys.executable, "-P", "-m", module, *arguments]


def install_command(extra: str) -> str:
    """Return the shell command that installs an extra, such as "postgres", for the Python that runs now.

    In a clone it names the clone. An installed wheel may have lost its file, so there the command names the
    extra's packages.
    """
    from importlib.util import find_spec  # noqa: PLC0415 - only an error message needs it

    if find_spec("pip") is None:  # uv makes environments without pip
        installer = ["uv", "pip", "install", "--python", sys.executable]
    else:
        installer = [sys.executable, "-m", "pip", "install"]

    is_clone = (_ROOT / "pyproject.toml").is_file() and (_ROOT / "hatch_build.py").is_file()
    if is_clone:
        wanted = ["-e", f"{_ROOT}[{extra}]"]
    elif packages := _packages_of(extra):
        wanted = packages
    else:  # nothing says what the extra needs, so the command is one to run in a clone
        wanted = ["-e", f".[{extra}]"]
    return " ".join(map(_quoted, [*installer, *wanted]))


def _packages_of(extra: str) -> list[str]:
    """Return an extra's requirements with their environment markers, so pip skips those for other platforms."""
    from importlib.metadata import PackageNotFoundError, requires  # noqa: PLC0415 - slow to import

    try:
        requirements = [line.replace('"', "'") for line in requires("jobkit") or []]
    except PackageNotFoundError:
        return []
    # Matches the end of "psycopg; extra == 'postgres'", and of "x; os_name == 'nt' and extra == 'postgres'".
    of_extra = re.compile(rf"(?:\s*;| and)\s*extra == '{re.escape(extra)}'$")
    return [of_extra.sub("", line) for line in requirements if of_extra.search(line)]


def _quoted(word: str) -> str:
    """Quote a word for the shell. Double quotes are the only ones that cmd.exe and POSIX shells share."""
    if sys.platform == "win32":
        return word if _PLAIN_WORD.fullmatch(word.replace("\\", "/")) else f'"{word}"'
    # Inside double quotes, a POSIX shell still interprets \, ", $ and `, so each gets a backslash.
    return word if _PLAIN_WORD.fullmatch(word) else '"' + re.sub(r'([\\"$`])', r"\\\1", word) + '"'
