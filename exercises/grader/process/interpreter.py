"""Starts and kills the Python interpreter in which an answer runs. `answer_process` sends it the calls."""

import os
import signal
import subprocess
import sys
from contextlib import nullcontext
from pathlib import Path
from typing import IO

from exercises.grader.process.process_tree import MARK, end_process_tree
from exercises.system.process_groups import build_new_process_group_options
from jobqueue.installation import NO_COLORS, module_command

PACKAGE_ROOT = Path(__file__).resolve().parents[3]


def count_usable_processors() -> int:
    """Count the processors that this process can use. Under `taskset`, that may not be all."""
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


def spawn(working_folder: Path, mark: str) -> subprocess.Popen[bytes]:
    """Start Python for an answer, in a process group of its own.

    `mark` goes into its environment, which its children inherit. So `end_process_tree` can find even those
    that have left the group.
    """
    command = module_command("exercises.grader.process.child")
    environment = {
        **os.environ,
        **NO_COLORS,
        "PYTHONPATH": str(PACKAGE_ROOT),
        "PYTHONDONTWRITEBYTECODE": "1",
        "PYTHONHASHSEED": "0",  # so that a set has the same order in every run
        "PYTHONUTF8": "1",
        "PYTHONUNBUFFERED": "1",
        "MALLOC_ARENA_MAX": "1",  # glibc would reserve 64 MB more for each thread that has to wait for memory
        # The answer's temporary files are deleted with the folder. Three names: Python looks for each of them.
        **dict.fromkeys(("TMPDIR", "TEMP", "TMP"), str(working_folder)),
        MARK: mark,
    }
    if sys.platform == "win32":
        # A virtual environment's python.exe only launches the real one, which would outlive it for a moment and
        # keep the working folder. multiprocessing starts its children in the same way.
        command[0] = getattr(sys, "_base_executable", sys.executable)
        environment["__PYVENV_LAUNCHER__"] = sys.executable
    pipe = subprocess.PIPE
    # An editor's debugger would attach to this process too, and a stop in there would break the time limit.
    with sys.modules["pydevd"].skip_subprocess_arg_patch() if has_editor_debugger() else nullcontext():
        return subprocess.Popen(  # noqa: S603  the command is our own interpreter
            command,
            stdin=pipe,
            stdout=pipe,
            stderr=pipe,
            cwd=working_folder,
            env=environment,
            **build_new_process_group_options(),
        )


def has_editor_debugger() -> bool:
    """Return whether an editor, such as VS Code, is debugging this process through debugpy."""
    return "debugpy" in sys.modules and bool(sys.modules["debugpy"].is_client_connected())


def has_ended(process: subprocess.Popen[bytes]) -> bool:
    """Return whether the process has exited.

    Where `os.waitid` exists, the process isn't reaped, so its group can still be signaled.
    """
    if not hasattr(os, "waitid"):  # Windows, and macOS before Python 3.13
        return process.poll() is not None
    try:
        return os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is not None
    except ChildProcessError:  # reaped already
        return True


def was_suspended(process: subprocess.Popen[bytes]) -> bool:
    """Return whether a signal has suspended the process since the last call.

    The result is always False on systems without `os.waitid`.
    """
    if not hasattr(os, "waitid"):
        return False
    try:
        return os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WNOHANG) is not None
    except ChildProcessError:  # it has ended, and is reaped
        return False


def get_pipes(process: subprocess.Popen[bytes]) -> tuple[IO[bytes], IO[bytes], IO[bytes]]:
    """Return the stdin, stdout and stderr of a process from `spawn`."""
    if process.stdin is None or process.stdout is None or process.stderr is None:
        raise ValueError("the process was started without pipes")
    return process.stdin, process.stdout, process.stderr


def kill_with_descendants(process: subprocess.Popen[bytes], mark: str) -> None:
    """Kill a process that `spawn` started, and all its descendants.

    This is safe to call after they have exited.
    """
    if process.returncode is not None:  # it's reaped, so its pid may belong to another process by now
        end_process_tree(mark, None)
    elif sys.platform == "win32":
        end_process_tree(mark, process.pid)
        taskkill = ["taskkill", "/PID", str(process.pid), "/T", "/F"]
        subprocess.run(taskkill, check=False, capture_output=True)  # noqa: S603  ships with Windows
        process.kill()  # in case taskkill was refused
    else:
        _signal_group(process, signal.SIGSTOP)  # stopped processes can't start new ones
        end_process_tree(mark, process.pid)
        _signal_group(process, signal.SIGKILL)


def _signal_group(process: subprocess.Popen[bytes], number: int) -> None:
    try:
        os.killpg(process.pid, number)
    except (ProcessLookupError, PermissionError):
        process.send_signal(number)


def get_signal_name(number: int) -> str:
    """Return a signal's name, or "signal N" for a real-time signal, which has no name.

    >>> get_signal_name(11), get_signal_name(40)
    ('SIGSEGV', 'signal 40')
    """
    try:
        return signal.Signals(number).name
    except ValueError:
        return f"signal {number}"


def close_quietly(pipe: IO[bytes] | None) -> None:
    """Close a pipe, and ignore any `OSError`, such as a broken pipe."""
    try:
        if pipe is not None:
            pipe.close()
    except OSError:
        return
