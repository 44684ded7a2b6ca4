"""Starts the programs of lesson 14 in a private folder, so that neither outlives the kernel."""

import os
import re
import signal
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

from jobqueue.installation import NO_COLORS
from lesson.props.l14_trace import SERVERS, Note, RunEndedError, Trace, now

# This shell leads the programs' process group, and kills the group when its input closes. That happens even if
# the kernel is killed, and it reaches frozen programs too. Since the shell is a member, the group's id can't
# have passed to a stranger. It ignores SIGHUP, which an orphaned group gets if one of its members is frozen.
_REAPER = "trap '' HUP; read line; kill -s KILL -- -$$"
# This shell reads from the first one, so it deletes the folder once the group is gone.
_CLEANER = 'read line; rm -rf -- "$0"'
_LONGEST_TEMP_PATH = 60  # a socket's whole path has room for about 100 bytes
MOST_OUTPUT_BYTES = 1_000_000

_PLACE = re.compile(r'File "(?P<path>[^"]+)", line \d+.*\n +(?P<code>.*)')  # one entry of a traceback


class Processes:
    """The programs of one run, by name.

    Attributes:
        folder: holds their databases, sockets and logs.
        running: those that nobody has killed.
    """

    def __init__(self, trace: Trace) -> None:
        self._trace = trace
        fits = len(tempfile.gettempdirb()) <= _LONGEST_TEMP_PATH
        self.folder = Path(tempfile.mkdtemp(prefix="jobkit-", dir=None if fits else "/tmp"))  # noqa: S108
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        self._started = ExitStack()  # waits for each, so that none stays in the process table
        self._reaper = subprocess.Popen(  # noqa: S603 - a constant
            ["/bin/sh", "-c", _REAPER], stdin=subprocess.PIPE, stdout=subprocess.PIPE, process_group=0
        )
        cleaner = subprocess.Popen(  # noqa: S603 - a constant
            ["/bin/sh", "-c", _CLEANER, self.folder], stdin=self._reaper.stdout, process_group=0
        )
        self._started.enter_context(cleaner)

    def start(self, name: str, program: Path, home: Path) -> int:
        """Start a program in the folder `home`, with its name as its argument. Return its process id."""
        with self._log(name).open("ab") as log:
            process = subprocess.Popen(  # noqa: S603 - the learner's own program
                [sys.executable, "-u", "-B", program, name],
                cwd=home,
                env=os.environ | NO_COLORS,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                process_group=self._reaper.pid,
            )
        self.running[name] = process
        self._started.callback(process.wait)
        self._started.callback(process.kill)  # in case it has left the group
        return process.pid

    def kill(self, name: str) -> None:
        """Kill a program, and wait until it's gone."""
        process = self.running.pop(name)
        process.kill()
        self._trace.notes.append(Note(now(), name, "kill"))
        process.wait()

    def freeze(self, name: str) -> None:
        """Pause a program."""
        self.running[name].send_signal(signal.SIGSTOP)
        self._trace.notes.append(Note(now(), name, "freeze"))

    def wake(self, name: str) -> None:
        """Make a frozen program continue."""
        self.running[name].send_signal(signal.SIGCONT)
        self._trace.notes.append(Note(now(), name, "wake"))

    def check(self, name: str) -> None:
        """Raise `RunEndedError` if a program has ended by itself, or has printed too much."""
        who = SERVERS.get(name, f"Worker {name}")
        if self.running[name].poll() is not None:
            self._trace.notes.append(Note(now(), name, "exit"))
            raise RunEndedError(f"{who} {self._last_words(name)}")
        if self._log(name).stat().st_size > MOST_OUTPUT_BYTES:
            raise RunEndedError(f"{who} printed more than 1 MB, so it may be stuck in a loop.")

    def close(self) -> None:
        """Kill all programs, and delete the folder."""
        with self._started:
            self._reaper.communicate()

    def output(self, name: str) -> str:
        """Return what the programs of this name have printed so far."""
        if not self._log(name).exists():
            return ""
        with self._log(name).open("rb") as log:
            return log.read(MOST_OUTPUT_BYTES).decode("utf-8", "replace")

    def _last_words(self, name: str) -> str:
        """Return the rest of a sentence on how a program has ended, with the learner's line if it crashed."""
        lines = self.output(name).strip().splitlines()
        status = self.running[name].returncode
        _, _, last_traceback = self.output(name).rpartition("Traceback (most recent call last)")
        places = list(_PLACE.finditer(last_traceback))
        if status == 0 or not places:
            return f"quit with exit code {status}."
        theirs = [place for place in places if place["path"].endswith(("worker.py", "my_queue.py"))]
        *callers, place = theirs or places[-1:]
        where = f"in {Path(place['path']).name}, at “{place['code'].strip()}”"
        if callers:
            where += f", called from “{callers[-1]['code'].strip()}”"
        error = lines[-1].removeprefix("client.")
        return f"crashed {where}, with {error}"

    def _log(self, name: str) -> Path:
        return self.folder / f"{name}.log"
