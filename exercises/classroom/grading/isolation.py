"""Isolates a grader process and its answer with bubblewrap, on Linux.

Inside there is no network, none of the teacher's environment, and no file but Python, the system's programs and
libraries, the kit and a scratch folder. Only the scratch folder is writable.

worker_pool.py checks once whether this works, and then starts each process with `build_isolated_command`.
"""

import os
import shutil
import site
import subprocess
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

from exercises.grader.process.interpreter import PACKAGE_ROOT

# Never all of /usr or of a Python's prefix: a container's work folder is often /usr/src/app, and a virtual
# environment can be the very folder that holds the download.
SYSTEM_FOLDERS = (
    "/bin",
    "/lib",
    "/lib32",
    "/lib64",
    "/usr/bin",
    "/usr/lib",
    "/usr/lib64",
    "/usr/local/lib",
    "/usr/share",
    "/nix/store",
)
SYSTEM_FILES = ("/etc/ld.so.cache", "/etc/alternatives", "/etc/localtime", "/etc/passwd", "/etc/group")
PYTHON_PREFIX_PARTS = ("bin", "lib", "lib64", "pyvenv.cfg")  # the parts of a Python's prefix that are mounted
NOBODY = "65534"  # the id of the user and group without privileges
SCRATCH_INSIDE = "/tmp"  # noqa: S108  where the scratch folder appears to the isolated process
TRIAL_SECONDS = 60
MAX_REASON_CHARS = 200  # leaves room for the advice in a one-line error


def describe_isolation_problem(command: Sequence[str], scratch: Path, expected: str) -> str:
    """Return why bubblewrap isolation doesn't work on this machine, or "" if it works.

    It works if the trial `command`, run under bubblewrap with no input, prints exactly `expected`.
    """
    if sys.platform != "linux":
        return "that needs Linux with bubblewrap"
    if shutil.which("bwrap") is None:
        return "bubblewrap isn't installed"
    try:
        tried = subprocess.run(  # noqa: S603  our own command
            build_isolated_command(command, scratch),
            input=b"",
            env={},
            capture_output=True,
            timeout=TRIAL_SECONDS,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as problem:
        return f"bubblewrap doesn't start: {problem}"
    if tried.stdout == expected.encode():
        return ""
    last_line = tried.stderr.decode("utf-8", "replace").strip().rpartition("\n")[2]
    return f"bubblewrap doesn't work here: {last_line[:MAX_REASON_CHARS]}"


def build_isolated_command(command: Sequence[str], scratch: Path, *readable: Path) -> list[str]:
    """Return the command line that runs a command in isolation under bubblewrap.

    Start that command line with an empty environment.

    Args:
        command: What to run.
        scratch: The one folder that it can write to; inside it's /tmp.
        *readable: Further folders that it can read.
    """
    # As process 1 the grader gets no signal from the answer, and all that the answer started ends with it.
    options = ["--unshare-all", "--die-with-parent", "--new-session", "--as-pid-1"]
    if (
        sys.platform == "linux" and os.getuid() == 0
    ):  # root would keep its capabilities; PostgreSQL rejects root
        options += ["--unshare-user", "--uid", NOBODY, "--gid", NOBODY, "--cap-drop", "ALL"]
    options += ["--proc", "/proc", "--dev", "/dev", "--bind", str(scratch), SCRATCH_INSIDE]

    # A dict keeps the paths in order, and each only once.
    mounts = dict.fromkeys(map(str, (*SYSTEM_FOLDERS, *SYSTEM_FILES, *_list_python_paths(), *readable)))
    for path in mounts:
        options += ["--ro-bind-try", path, path]
    for link in _list_interpreter_symlinks():
        if not any(link.is_relative_to(mount) for mount in mounts):
            options += ["--symlink", str(link.resolve()), str(link)]

    for name, value in build_environment(SCRATCH_INSIDE).items():
        options += ["--setenv", name, value]
    options += ["--remount-ro", "/", "--chdir", SCRATCH_INSIDE]
    return [shutil.which("bwrap") or "bwrap", *options, "--", *command]


def build_environment(scratch: str) -> dict[str, str]:
    """Return the variables that a grader process gets in place of the teacher's, isolated or not."""
    return {
        "PATH": "/usr/bin:/bin:/usr/sbin",  # for root, the bundled PostgreSQL runs /usr/sbin/useradd
        "PYTHONPATH": str(PACKAGE_ROOT),
        "PYTHONUTF8": "1",
        "PYTHONUSERBASE": site.getuserbase(),  # where `pip install --user` puts packages
        **dict.fromkeys(("HOME", "USERPROFILE", "TMPDIR", "TEMP", "TMP"), scratch),
    }


def _list_interpreter_symlinks() -> Iterator[Path]:
    """Yield each symbolic link in the chain that leads to the Python interpreter.

    The links can be anywhere, such as in ~/.local/bin.
    """
    link = Path(sys.executable)
    while link.is_symlink():
        yield link
        link = Path(os.path.normpath(link.parent / link.readlink()))


def _list_python_paths() -> Iterator[Path]:
    """Yield the paths of this Python, its packages and the kit, which an isolated process has to read."""
    homes = [Path(sys.prefix), Path(sys.base_prefix), Path(sys.executable).resolve().parents[1]]
    for home in homes:
        yield from (home / part for part in PYTHON_PREFIX_PARTS)
    yield from map(Path, (*site.getsitepackages(), site.getusersitepackages()))
    yield from (PACKAGE_ROOT / package for package in ("exercises", "jobqueue"))
