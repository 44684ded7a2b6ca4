"""Runs and kills the lesson's real producer process, whose jobs are kept in an SQLite file.

Its clock stays at 0, as the lesson's does at first, so nothing here waits for time to pass.

This file is both sides: `PostOffice` runs in the notebook, and starts this file as a program, which runs
`_submit_and_await_kill`.
"""

import atexit
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NoReturn

from jobqueue import JobQueue, ManualClock, RetryPolicy, StrictPriority, TimeSource, open_queue

POLICY = RetryPolicy(max_attempts=3, base_backoff_millis=1000, max_backoff_millis=60_000)
ROOT = Path(__file__).resolve().parents[4]


class PostOffice:
    """A folder with a durable queue."""

    def __init__(self) -> None:
        from lesson.kernel import not_in_browser  # noqa: PLC0415 - the producer's process doesn't have `lesson`

        not_in_browser("processes")
        self.folder = Path(tempfile.mkdtemp(prefix="jobkit-lesson-"))
        self.killed_pid: int | None = None  # of the process that was killed last
        atexit.register(shutil.rmtree, self.folder, ignore_errors=True)

    def queue(self, time: TimeSource | None = None) -> JobQueue:
        """Open the queue in this folder's SQLite file, as any other process would see it."""
        return open_queue(
            _build_database_url(self.folder),
            ManualClock() if time is None else time,
            POLICY,
            scheduler=StrictPriority(),
        )

    def submit_and_die(self, jobs: int) -> None:
        """Submit `jobs` jobs from another process, and kill that process right afterwards."""
        command = [sys.executable, str(Path(__file__).resolve()), str(self.folder), str(jobs)]
        with subprocess.Popen(  # noqa: S603 - this very file
            command, cwd=ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        ) as process:
            assert process.stdout is not None  # noqa: S101 - for the type checker
            arrived = process.stdout.readline()  # blocks until the producer has submitted its jobs
            process.kill()
        self.killed_pid = process.pid
        if arrived.strip() != "here":
            raise RuntimeError("the producer process exited before it had submitted its jobs")


def _build_database_url(folder: Path) -> str:
    return f"sqlite:///{folder / 'jobs.db'}"


def _submit_and_await_kill(folder: Path, jobs: int) -> NoReturn:
    queue = open_queue(_build_database_url(folder), ManualClock(), POLICY, scheduler=StrictPriority())
    for order in range(jobs):
        queue.submit("mail", f"order {order}")

    print("here", flush=True)
    sys.stdin.read()
    os._exit(1)  # where python is a launcher, the kill reached only that


if __name__ == "__main__":
    _submit_and_await_kill(Path(sys.argv[1]), int(sys.argv[2]))
