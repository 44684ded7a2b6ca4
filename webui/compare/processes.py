"""Starts, signals and ends the real processes of one experiment, for driver.py.

Each runs process.py in the experiment's folder, and is known by a name such as "broker", "producer" or "A".
It gets a process group of its own, so that a signal reaches the children of a worker too.
"""

import json
import os
import signal
import subprocess
import time
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from jobqueue.installation import module_command
from webui.compare import journal

_START_TIMEOUT_SECONDS = 90
_INHERITED_VARIABLES = (
    "PATH",
    "PYTHONPATH",
    "PYTHONHOME",
    "LANG",
    "LC_ALL",
    "LD_LIBRARY_PATH",
    "DYLD_LIBRARY_PATH",
)
"""The only environment variables that the processes inherit: CELERY_BROKER_URL could point to production."""


class RunFailedError(Exception):
    """A process of a run didn't start, or ended by itself."""


class Processes:
    """The processes of one experiment. `title` names their queue system in errors."""

    def __init__(self, folder: Path, title: str) -> None:
        self._folder = folder
        self._title = title
        self._by_name: dict[str, subprocess.Popen[bytes]] = {}

    def start(self, who: str, role: str, name: str, experiment: Mapping[str, object]) -> None:
        """Start a subprocess under the name `who`, such as "producer" or "A".

        `role` is "broker", "worker" or "producer". `name` is the broker or queue system to run, such as "redis"
        or "celery". `experiment` is passed in an environment variable, which job.py reads.
        """
        environment = {key: os.environ[key] for key in _INHERITED_VARIABLES if key in os.environ} | {
            "JOBKIT_RUN": json.dumps({"who": who, **experiment}),
            "HOME": str(self._folder),
            "AWS_EC2_METADATA_DISABLED": "true",
            "no_proxy": "*",
            "OBJC_DISABLE_INITIALIZE_FORK_SAFETY": "YES",  # macOS ends a worker's forked child otherwise
        }
        with (self._folder / f"{who}.log").open("ab") as log:
            self._by_name[who] = subprocess.Popen(  # noqa: S603 - our own program
                module_command("webui.compare.process", role, name),
                cwd=self._folder,
                env=environment,
                stdin=subprocess.PIPE,  # never written to: the process ends itself when the pipe closes
                stdout=log,
                stderr=log,
                process_group=0,
            )

    def wait_for(self, who: str, kind: journal.EntryKind, after: int = 0) -> Any:
        """Wait until the process `who` writes a journal entry of this kind, and return its detail.

        The journal's first `after` entries are ignored.
        """
        until = time.monotonic() + _START_TIMEOUT_SECONDS
        while True:
            for entry in journal.read_entries(self._folder)[after:]:
                if entry.who == who and entry.kind == kind:
                    return entry.detail
            if self._by_name[who].poll() is not None or time.monotonic() > until:
                raise self.build_failure_error(who, "didn't start")
            time.sleep(0.05)

    def build_failure_error(self, who: str, what: str) -> RunFailedError:
        """Build the error for a failed process, including the last line of its output.

        `what` says what went wrong, such as "didn't start".
        """
        log = (self._folder / f"{who}.log").read_text(encoding="utf-8", errors="replace").strip()
        last = log.rpartition("\n")[2] or "nothing"
        return RunFailedError(f"{self._title}'s process {who!r} {what}. Its last line: {last}")

    def list_exited(self) -> list[str]:
        """Return the names of the processes that are no longer running."""
        return [who for who, process in self._by_name.items() if process.poll() is not None]

    def signal_process(self, who: str, signal_number: int) -> None:
        """Send a signal to one process, and not to its children."""
        self._by_name[who].send_signal(signal_number)

    def signal_tree(self, who: str, signal_number: int) -> None:
        """Send a signal to a process and its descendants.

        Signaling the process group isn't enough, because RQ runs each job in a group of its own.
        """
        import psutil  # noqa: PLC0415 - a browser's Python doesn't have it

        process = self._by_name[who]
        descendants = []
        if process.returncode is None:
            with suppress(psutil.Error):
                descendants = psutil.Process(process.pid).children(recursive=True)
        with suppress(ProcessLookupError, PermissionError):  # the group is empty, or has only dead members
            os.killpg(process.pid, signal_number)
        for descendant in descendants:
            with suppress(psutil.Error):
                descendant.send_signal(signal_number)

    def end(self, who: str) -> None:
        """Kill a process and its descendants."""
        self.signal_tree(who, signal.SIGKILL)
        self._by_name[who].communicate()

    def end_all(self) -> None:
        """Kill every process."""
        for who in self._by_name:
            self.end(who)
