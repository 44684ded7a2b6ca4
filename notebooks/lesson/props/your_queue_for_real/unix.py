"""Keeps the lesson's programs in a process group, on Linux and macOS.

`windows.py` has the same class for Windows.
"""

import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

# This shell leads the programs' process group, and kills the group when its input closes. That happens even if
# the kernel is killed, and it reaches frozen programs too. Since the shell is a member, the group's id can't
# have been reused. It ignores SIGHUP, which an orphaned group gets if one of its members is frozen.
_REAPER = "trap '' HUP; read line; kill -s KILL -- -$$"
# This shell reads from the first one, so it deletes the folder once the group is gone.
_CLEANER = 'read line; rm -rf -- "$0"'
_MAX_TEMP_PATH_BYTES = 60  # a socket's whole path has room for about 100 bytes


class ProcessGroup:
    """A group of processes and their private `folder`, which are removed when the kernel ends."""

    def __init__(self) -> None:
        fits = len(tempfile.gettempdirb()) <= _MAX_TEMP_PATH_BYTES
        self.folder = Path(tempfile.mkdtemp(prefix="jobkit-", dir=None if fits else "/tmp"))  # noqa: S108
        self._reaper = subprocess.Popen(  # noqa: S603 - a constant
            ["/bin/sh", "-c", _REAPER], stdin=subprocess.PIPE, stdout=subprocess.PIPE, process_group=0
        )
        self._cleaner = subprocess.Popen(  # noqa: S603 - a constant
            ["/bin/sh", "-c", _CLEANER, self.folder], stdin=self._reaper.stdout, process_group=0
        )

    def start_python(self, arguments: list[str], **options: Any) -> subprocess.Popen[bytes]:
        """Start a Python process in the group, passing `options` to `Popen`."""
        return subprocess.Popen(  # noqa: S603 - the learner's own program
            [sys.executable, *arguments], process_group=self._reaper.pid, **options
        )

    def freeze(self, process: subprocess.Popen[bytes]) -> None:
        """Suspend a process of the group."""
        process.send_signal(signal.SIGSTOP)

    def wake(self, process: subprocess.Popen[bytes]) -> None:
        """Resume a suspended process of the group."""
        process.send_signal(signal.SIGCONT)

    def close(self) -> None:
        """Kill all processes of the group, and delete the folder."""
        with self._cleaner:
            self._reaper.communicate()
