"""Boards and workers in processes of their own."""

from __future__ import annotations

import os
import re
import signal
import socket
import subprocess
import sys
from contextlib import contextmanager, suppress
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import urlopen

import pytest

from jobqueue import open_queue
from jobqueue.client import QueueClient
from tests.children import Child
from tests.patience import PATIENCE
from tests.webui.pages import words

ROOT = Path(__file__).parents[2]
COMMAND = [sys.executable, "-u", "-m", "webui.cli"]


def lasting_port():
    """Return a free port that no client of this machine is given by chance while its board is away.

    A system gives its clients ports above 32,767; a worker that asks again and again for a board that is away
    may be given the very port that it asks for, and then nobody else can have it.
    """
    for port in range(20_000 + os.getpid() % 10_000, 32_000):
        with socket.socket() as found:
            try:
                found.bind(("127.0.0.1", port))
            except OSError:
                continue
        return port
    raise AssertionError("no port is free")


def said_at_start(process) -> list[str]:
    """Return what a board says before it can be stopped; one that ends instead fails the test."""
    lines = list[str]()
    for line in process.stdout:
        if line == "Ctrl-C stops it.\n":
            return lines
        lines.append(line)
    raise AssertionError(f"the board ended: {''.join(lines)}")


def own_data(folder):
    """Return the environment in which a user's own data are in a folder, on any system."""
    return dict.fromkeys(("XDG_DATA_HOME", "LOCALAPPDATA", "HOME"), str(folder))


class Board:
    """A board in a process of its own, and the workers that are started for it.

    Args:
        folder: where they run, and where a user's own data lie.
        db: the queue's address; None for the user's own.
        arguments: more for its command.
    """

    def __init__(self, folder, db="memory:", *arguments) -> None:
        self.folder = folder
        self.db = [] if db is None else ["--db", db]
        self.environment = os.environ | {"PYTHONPATH": str(ROOT)} | own_data(folder)
        self.processes = []  # type: ignore[var-annotated]
        lines = self.serve(*arguments)
        self.tokens = {line.split()[0]: line.split()[1] for line in lines if line.startswith("  ")}
        self.producer = QueueClient(self.url, self.tokens["producer"], timeout=PATIENCE)
        self.operator = QueueClient(self.url, self.tokens["operator"], timeout=PATIENCE)

    def serve(self, *arguments):
        """Start the board, and return what it says."""
        self.process = self.start("board", *self.db, *arguments)
        lines = said_at_start(self.process)
        reported = {line.split(":")[0].strip(): line.split()[-1] for line in lines}
        self.url = reported["For --url"]
        self.live_link = reported["Live queue"]
        return lines

    def start(self, *arguments):
        process = Child(
            [*COMMAND, *arguments],
            cwd=self.folder,
            env=self.environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        self.processes.append(process)
        return process

    def worker(self, *arguments, name="w", lease="600", over_http=True):
        """Start a worker and wait until it says that it works."""
        way = ["--url", self.url, "--token", self.tokens["worker"]] if over_http else self.db
        process = self.start("worker", "--pace", "0", *way, "--id", name, "--lease", lease, *arguments)
        assert untimed(process.stdout.readline()).startswith(f"{name}: works on ")
        return process

    def status(self, job_id="J1"):
        return self.operator.view(job_id).status

    def page(self, path=""):
        """Return the status of a live page, and its words."""
        try:
            with urlopen(self.live_link + path, timeout=PATIENCE) as answer:
                return answer.status, words(answer.read().decode().replace("><", "> <"))
        except HTTPError as error:
            return error.code, words(error.read().decode())

    def stop(self) -> None:
        """End every process that is left."""
        for process in self.processes[::-1]:
            process.kill()
            process.wait()
            process.stdout.close()


def untimed(output):
    """Return a worker's output without the time that begins each line."""
    return re.sub(r"(?m)^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d[+-]\d\d:\d\d ", "", output)


def says(process, words):
    """Return the next line of a process that has these words."""
    return next(line for line in iter(process.stdout.readline, "") if words in line)


def ends_with(process, signal_):
    process.send_signal(signal_)
    output, _ = process.communicate(timeout=PATIENCE)
    if os.name == "nt":
        pytest.skip("on Windows a signal ends a process at once, so a polite stop can't be tested")
    return process.returncode, untimed(output)


@contextmanager
def worker_process(folder, source, *flags, before=()):
    """Yield a queue, and the process of `jobkit worker` on it with this module of handlers."""
    (folder / "tasks.py").write_text(f"from jobqueue import handler\n{source}", encoding="utf-8")
    command = [
        *before,
        *COMMAND,
        "worker",
        "--handlers",
        "tasks",
        "--id",
        "w",
        "--db",
        "sqlite:///jobs.db",
        *flags,
    ]
    pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    with (
        open_queue(f"sqlite:///{folder}/jobs.db") as queue,
        Child(command, cwd=folder, env=environment, text=True, **pipes) as process,
    ):
        try:
            yield queue, process
        finally:
            if os.name == "posix":
                with suppress(ProcessLookupError, PermissionError):  # it has a group only if `before` made one
                    os.killpg(process.pid, signal.SIGKILL)
            process.kill()
