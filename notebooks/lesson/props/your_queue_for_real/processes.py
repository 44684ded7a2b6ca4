"""Starts the lesson's programs in a private folder, and removes both when the kernel ends."""

import os
import re
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

from jobqueue.installation import NO_COLORS
from lesson.props.your_queue_for_real.trace import SERVERS, RunEndedError, Trace, TraceNote, read_clock_millis

if sys.platform == "win32":
    from lesson.props.your_queue_for_real.windows import ProcessGroup
else:
    from lesson.props.your_queue_for_real.unix import ProcessGroup

MAX_OUTPUT_BYTES = 1_000_000

_TRACEBACK_ENTRY = re.compile(r'File "(?P<path>[^"]+)", line \d+.*\n +(?P<code>.*)')  # one entry of a traceback


class Processes:
    """The programs of one run, by name.

    Attributes:
        folder: holds their databases, sockets and logs.
        running: the processes that haven't been killed.
    """

    def __init__(self, trace: Trace) -> None:
        self._trace = trace
        self._group = ProcessGroup()
        self.folder = self._group.folder
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        self._started = ExitStack()  # waits for each, so that none stays in the process table

    def start(self, name: str, program: Path, home: Path) -> int:
        """Start a program in the folder `home`, and return its process id.

        The program gets `name` as its argument.
        """
        with self._get_log_path(name).open("ab") as log:
            process = self._group.start_python(
                ["-u", "-B", str(program), name],
                cwd=home,
                env=os.environ | NO_COLORS | {"PYTHONIOENCODING": "utf-8"},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
        self.running[name] = process
        self._started.callback(process.wait)
        self._started.callback(process.kill)  # in case it has left the group
        return process.pid

    def kill(self, name: str) -> None:
        """Kill a program, and wait until it's gone."""
        process = self.running.pop(name)
        process.kill()
        self._trace.notes.append(TraceNote(read_clock_millis(), name, "kill"))
        process.wait()

    def freeze(self, name: str) -> None:
        """Suspend a program, and record that in the trace."""
        self._group.freeze(self.running[name])
        self._trace.notes.append(TraceNote(read_clock_millis(), name, "freeze"))

    def wake(self, name: str) -> None:
        """Resume a suspended program, and record that in the trace."""
        self._group.wake(self.running[name])
        self._trace.notes.append(TraceNote(read_clock_millis(), name, "wake"))

    def check(self, name: str) -> None:
        """Raise `RunEndedError` if a program has ended by itself, or has printed too much."""
        who = SERVERS.get(name, f"Worker {name}")
        if self.running[name].poll() is not None:
            self._trace.notes.append(TraceNote(read_clock_millis(), name, "exit"))
            raise RunEndedError(f"{who} {self._describe_exit(name)}")
        if self._get_log_path(name).stat().st_size > MAX_OUTPUT_BYTES:
            raise RunEndedError(f"{who} printed more than 1 MB, so it may be stuck in a loop.")

    def close(self) -> None:
        """Kill all programs, and delete the folder."""
        with self._started:
            self._group.close()

    def read_output(self, name: str) -> str:
        """Return what the programs of this name have printed so far."""
        if not self._get_log_path(name).exists():
            return ""
        with self._get_log_path(name).open("rb") as log:
            return log.read(MAX_OUTPUT_BYTES).decode("utf-8", "replace").replace("\r\n", "\n")

    def _describe_exit(self, name: str) -> str:
        """Return the end of a sentence on how a program has exited.

        After a crash, the text quotes the learner's line that failed.
        """
        lines = self.read_output(name).strip().splitlines()
        status = self.running[name].returncode
        _, _, last_traceback = self.read_output(name).rpartition("Traceback (most recent call last)")
        entries = list(_TRACEBACK_ENTRY.finditer(last_traceback))
        if status == 0 or not entries:
            return f"quit with exit code {status}."
        learner_entries = [entry for entry in entries if entry["path"].endswith(("worker.py", "my_queue.py"))]
        *callers, entry = learner_entries or entries[-1:]
        where = f"in {Path(entry['path']).name}, at “{entry['code'].strip()}”"
        if callers:
            where += f", called from “{callers[-1]['code'].strip()}”"
        error = lines[-1].removeprefix("client.")
        return f"crashed {where}, with {error}"

    def _get_log_path(self, name: str) -> Path:
        return self.folder / f"{name}.log"
