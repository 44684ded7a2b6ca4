"""Runs the real `jobkit worker` in a separate process, and prepares its folder.

    lesson.fresh_folder()
    worker = lesson.start("jobkit worker ...")
    worker.kill()

A thread collects each process's output, which `follow.py` shows and searches.
"""

import atexit
import gc
import os
import re
import shlex
import subprocess
import sys
import tempfile
import threading
from functools import cache
from pathlib import Path
from typing import IO

from exercises.grader.judging.answers import FOLDER
from exercises.system.files import make_private_folder, remove
from exercises.system.process_groups import build_new_process_group_options
from jobqueue import Attempt, JobQueue, StoreError, SystemClock, open_queue
from jobqueue.installation import NO_COLORS
from jobqueue.wording import WORKS_ON
from lesson.cell_errors import LessonError
from lesson.display import Shown, card, rich
from lesson.kernel import find_ipython_shell, has_reader, not_in_browser, status_line
from lesson.workplace import folder

_MAX_START_SECONDS = 120
_MADE_BY_CELLS = ("jobs.db", "jobs.db-wal", "jobs.db-shm", "mails.txt")
"""What a fresh start deletes, beside the reports."""
_TIME_AND_NAME = re.compile(r"^\d{4}-\d\d-\d\dT\S+ (?:(?P<name>.+?): )?")
"""Matches the timestamp and the worker's name at the start of a line of its log."""

# The worker exits when the pipe from the kernel closes. The system closes it however the kernel ends.
# The pipe is moved away from stdin: on Windows, loading a library waits while another thread reads stdin.
_WORKER_PROGRAM = """
import os, sys, threading
pipe = os.dup(0)
os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
threading.Thread(target=lambda: (os.read(pipe, 1), os._exit(1)), daemon=True).start()
from webui.cli import main
sys.exit(main(prog_name="jobkit"))
"""

WORKERS: dict[str, "WorkerProcess"] = {}
"""The workers of this kernel by their `--id`, which is "" in the lesson's own command."""


class WorkerProcess:
    """A `jobkit worker` that a cell can kill and start again.

    Attributes:
        arguments: the words of its command after `jobkit`.
        log: what the worker has printed since its start, without the time and its name.
        was_killed: whether a cell ended it, as opposed to an error of its own.
    """

    def __init__(self) -> None:
        self.arguments: list[str] = []
        self.log: list[str] = []
        self._started_at = 0
        self.was_killed = False
        self._process: subprocess.Popen[str] | None = None
        self._output: _Output | None = None

    def __repr__(self) -> str:
        return f"A worker that {'is running' if self.is_running else 'has stopped'}."

    @property
    def is_running(self) -> bool:
        """Whether the worker's process is alive.

        Once this is False, the log is complete.
        """
        return self._process is not None and self._output is not None and not self._output.has_ended.is_set()

    def has_taken(self, attempt: Attempt) -> bool:
        """Return whether this attempt belongs to the worker's present process, and not to one before it."""
        is_its_name = self._output is not None and self._output.worker_id == attempt.worker_id
        return is_its_name and self._started_at <= attempt.started_at

    def start(self) -> None:
        """Start a new process in place of the old one, and wait until it polls.

        Raises:
            LessonError: the worker didn't start. The message includes its log.
        """
        self.kill()
        self._started_at = SystemClock().now()
        self._process = _spawn_jobkit(self.arguments)
        self._output = _Output(self._process)  # a new one: the last process's thread can still be writing
        self.log = self._output.lines
        self.was_killed = False
        with status_line() as say:
            say("Starting the worker ...")
            is_in_time = self._output.is_ready_or_ended.wait(_MAX_START_SECONDS)
        if not is_in_time:
            self.kill()
            raise LessonError(
                f"The worker didn't start within {_MAX_START_SECONDS} s. Does `tasks.py` have an endless "
                "loop outside its functions?",
                self.log,
            )
        if not self.is_running:
            raise LessonError(
                "The worker didn't start. Fix the error in its log below, run the cell that you changed, "
                "and then run this cell again.",
                self.log,
            )

    def restart(self) -> None:
        """Replace the worker with a new one, which reads your code again."""
        self.start()

    def kill(self) -> None:
        """Kill the process immediately, as a power failure would.

        The worker reports nothing to the queue.
        """
        if self._process is None:
            return
        process = self._process
        self._process = None
        self.was_killed = True
        process.kill()
        if process.stdin:
            process.stdin.close()  # on Windows, `kill` can reach only a launcher in front of Python
        process.wait()
        if self._output:
            self._output.has_ended.wait(5)  # a handler's own child process can keep the output open


def _spawn_jobkit(arguments: list[str]) -> "subprocess.Popen[str]":
    """Start `jobkit` with these arguments, and with all its output in one pipe."""
    # JOBKIT_BACKOFF and the like would change what the lesson shows.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("JOBKIT_")}
    # -B: Python's cache of tasks.py would miss an edit that keeps the file's size, within one second.
    return subprocess.Popen(  # noqa: S603 - our own program
        [sys.executable, "-P", "-B", "-u", "-c", _WORKER_PROGRAM, *arguments],
        env=environment | NO_COLORS | {"PYTHONUTF8": "1", "PYTHONIOENCODING": "utf-8"},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        errors="replace",
        **build_new_process_group_options(),  # Jupyter's stop button interrupts the cell, not the worker
    )


class _Output:
    """Collects the lines that a worker's process prints, in a thread, until the process exits."""

    def __init__(self, process: "subprocess.Popen[str]") -> None:
        self.lines: list[str] = []
        self.worker_id: str | None = None
        self.is_ready_or_ended = threading.Event()
        self.has_ended = threading.Event()
        threading.Thread(target=self._collect_lines, args=[process.stdout], daemon=True).start()

    def _collect_lines(self, stdout: IO[str]) -> None:
        with stdout:
            for line in stdout:
                self.lines.append(_TIME_AND_NAME.sub("", line.rstrip()))
                if self.lines[-1].startswith(WORKS_ON):  # `jobkit worker` prints this when it has started
                    if prefix := _TIME_AND_NAME.match(line):
                        self.worker_id = prefix["name"]
                    self.is_ready_or_ended.set()
        self.has_ended.set()
        self.is_ready_or_ended.set()


def start(command: str) -> WorkerProcess:
    """Run a `jobkit worker` command in the background, until it's killed or this kernel ends.

    It replaces the worker that was started before. For a second worker, add `--id B` to the command.
    """
    not_in_browser("processes")
    words = shlex.split(command)
    if words[:2] != ["jobkit", "worker"]:
        raise LessonError("`lesson.start` needs a command that begins with `jobkit worker`.")
    named = re.search(r"--id[= ]+(\S+)", command)
    name = named[1] if named else ""
    # The same object, so that the notebook's `worker` is still right if this start fails.
    worker = WORKERS.setdefault(name, WorkerProcess())
    worker.arguments = words[1:]
    worker.start()
    return worker


def fresh_folder() -> Shown:
    """Go to the lesson's own folder, stop its workers, delete the last reports, and start an empty queue."""
    not_in_browser("processes")
    for worker in WORKERS.values():
        worker.kill()
        worker.log = []
    _close_open_queues()

    lesson_folder = _choose_lesson_folder()
    try:
        make_private_folder(lesson_folder)
        os.chdir(lesson_folder)
        for file in (*map(Path, _MADE_BY_CELLS), *Path().glob("report-J*.txt")):
            remove(file)
        # With the usual 20 attempts, a learner would watch a broken handler's retries for 107 minutes.
        open_queue("sqlite:///jobs.db", rules={"max_attempts": 5}).close()
    except (OSError, StoreError) as problem:
        raise LessonError(
            "The lesson can't prepare its folder. If you started a worker there yourself, stop it. "
            "Then restart the kernel.",
            [str(problem)],
        ) from None
    message = f"This lesson's files are in `{lesson_folder}`."
    return Shown(card([rich(message)]), message)


def _close_open_queues() -> None:
    """Close every queue that the cells have opened, because Windows can't delete an open file."""
    for value in list(getattr(find_ipython_shell(), "user_ns", {}).values()):
        if isinstance(value, JobQueue):
            value.close()
    gc.collect()  # closes the queue of a cell that ran twice, which no variable holds any more


@cache
def _choose_lesson_folder() -> Path:
    """Return the lesson's working folder inside `answers/`, or a temporary folder in an automated run."""
    if has_reader():
        return folder() / FOLDER / "first_job"
    scratch = tempfile.TemporaryDirectory(prefix="jobkit-first-job-", ignore_cleanup_errors=True)
    atexit.register(scratch.cleanup)
    return Path(scratch.name)
