"""Keeps the lesson's programs in a job object, which is what Windows has in place of a process group.

The job object kills its members when its handle is closed, and Windows closes a dead kernel's handles.
"""

import ctypes
import subprocess
import sys
import tempfile
from contextlib import suppress
from pathlib import Path
from typing import Any

assert sys.platform == "win32"  # noqa: S101 - on other systems, mypy skips the rest

import psutil  # type: ignore[import-untyped]  # noqa: E402

# These describe JOBOBJECT_EXTENDED_LIMIT_INFORMATION, of which only one flag is needed.
_EXTENDED_LIMITS = 9
_LIMITS_BYTES = 144 if sys.maxsize > 2**32 else 112
_FLAGS_OFFSET = 16
_KILL_ON_CLOSE = 0x2000
# This program deletes the folder once its input closes. A dying member can keep its files open for a moment.
_CLEANER = """
import os, shutil, sys, time
sys.stdin.read()
for _ in range(100):
    shutil.rmtree(sys.argv[1], ignore_errors=True)
    if not os.path.exists(sys.argv[1]):
        break
    time.sleep(0.05)
"""
# A virtual environment's python.exe is only a launcher. Freezing it wouldn't freeze the program.
_PYTHON = getattr(sys, "_base_executable", sys.executable)

_kernel32 = ctypes.WinDLL("kernel32", use_last_error=True)
_kernel32.CreateJobObjectW.restype = ctypes.c_void_p


class ProcessGroup:
    """A group of processes and their private `folder`, which are removed when the kernel ends."""

    def __init__(self) -> None:
        self._frozen: set[subprocess.Popen[bytes]] = set()
        self._job = ctypes.c_void_p(_call_windows("CreateJobObjectW", None, None))
        limits = ctypes.create_string_buffer(_LIMITS_BYTES)
        ctypes.c_uint32.from_buffer(limits, _FLAGS_OFFSET).value = _KILL_ON_CLOSE
        _call_windows("SetInformationJobObject", self._job, _EXTENDED_LIMITS, limits, _LIMITS_BYTES)

        self.folder = Path(tempfile.mkdtemp(prefix="jobkit-"))
        self._cleaner = subprocess.Popen(  # noqa: S603 - a constant
            [_PYTHON, "-I", "-S", "-c", _CLEANER, self.folder],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            creationflags=subprocess.DETACHED_PROCESS,
        )

    def start_python(
        self, arguments: list[str], env: dict[str, str], **options: Any
    ) -> subprocess.Popen[bytes]:
        """Start a Python process in the group, passing `options` to `Popen`."""
        process = subprocess.Popen(  # noqa: S603 - the learner's own program
            [_PYTHON, *arguments],
            env=env | {"__PYVENV_LAUNCHER__": sys.executable},  # so that it finds the environment's packages
            creationflags=subprocess.DETACHED_PROCESS,
            **options,
        )
        handle = ctypes.c_void_p(process._handle)  # type: ignore[attr-defined]  # noqa: SLF001
        try:
            _call_windows("AssignProcessToJobObject", self._job, handle)
        except OSError:
            if process.poll() is None:  # otherwise it has already crashed, which the run reports
                process.kill()
                raise
        return process

    def freeze(self, process: subprocess.Popen[bytes]) -> None:
        """Suspend a process of the group."""
        if process not in self._frozen:  # Windows counts freezes, and would need as many wakes
            self._frozen.add(process)
            with suppress(psutil.NoSuchProcess):
                psutil.Process(process.pid).suspend()

    def wake(self, process: subprocess.Popen[bytes]) -> None:
        """Resume a suspended process of the group."""
        self._frozen.discard(process)
        with suppress(psutil.NoSuchProcess):
            psutil.Process(process.pid).resume()

    def close(self) -> None:
        """Kill all processes of the group, and delete the folder."""
        _call_windows("CloseHandle", self._job)
        self._cleaner.communicate()


def _call_windows(function: str, *arguments: object) -> int:
    """Call a function of the Windows API, and raise `OSError` if it fails."""
    result: int | None = getattr(_kernel32, function)(*arguments)
    if not result:
        raise ctypes.WinError(ctypes.get_last_error())
    return result
