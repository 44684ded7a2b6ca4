"""The programs of lesson 14's project, as a learner runs them outside the lesson."""

# ruff: noqa: F811 - imported fixtures

import os
import runpy
import socket
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path

import lesson
import pytest
from lesson.props.l14_relay import GIVEN

from tests.children import Child
from tests.notebooks.for_real import QUEUE, SOLUTION, answer, answers, edited  # noqa: F401
from tests.patience import PATIENCE, until

CLIENT = runpy.run_path(str(GIVEN / "client.py"))
queue = CLIENT["Remote"]("queue")
bank = CLIENT["Remote"]("bank")
# Without any installed package. On Windows, `sys.executable` is only a launcher.
PYTHON = [sys._base_executable, "-S", "-E"]
BANK_AS_ON_WINDOWS = "import bank, socket; vars(socket).pop('AF_UNIX', 0); bank.serve('bank', bank.Bank)"


@pytest.fixture
def project(answer, monkeypatch):  # noqa: ARG001 - the project's queue
    """A new project, which is also the current folder."""
    project = lesson.Project()
    monkeypatch.chdir(project.folder)
    return project


@contextmanager
def running(*arguments, ready="is ready"):
    """Run a program during the block, and yield a function that returns its output so far."""
    log = Path("output.log")

    def output():
        return log.read_text("utf-8", "replace")

    with log.open("wb") as file, Child([*PYTHON, *arguments], stdout=file, stderr=file) as program:
        until(lambda: ready in output() or program.poll() is not None)
        assert program.poll() is None, output()
        yield output


@pytest.mark.slow
@pytest.mark.usefixtures("project")
def test_fifty_simultaneous_callers_all_get_a_response():
    with running("server.py"), ThreadPoolExecutor(50) as callers:
        job_ids = set(callers.map(queue.submit, ["greeting"] * 200, ["Ann"] * 200))
    assert len(job_ids) == 200


@pytest.mark.usefixtures("project")
def test_without_unix_sockets_a_server_ignores_a_caller_without_the_secret(monkeypatch):
    monkeypatch.delattr(socket, "AF_UNIX", raising=False)
    with running("-c", BANK_AS_ON_WINDOWS) as output:
        port, secret = Path("bank.sock").read_bytes().split()
        for wrong in b"", secret[:-1], secret[:-1] + b"x":
            with socket.create_connection(("127.0.0.1", int(port)), PATIENCE) as caller:
                assert bank.payments() == []  # a silent caller blocks nobody
                caller.sendall(wrong + b'["pay", ["Ann", 40], {"key": "a long key"}]\n')
                with suppress(ConnectionResetError):
                    assert caller.recv(99) == b""
        assert bank.payments() == []
        assert len(output().splitlines()) == 1


def test_without_unix_sockets_each_start_listens_on_loopback_with_a_new_secret(tmp_path, monkeypatch):
    monkeypatch.delattr(socket, "AF_UNIX", raising=False)
    listen = runpy.run_path(str(GIVEN / "serving.py"))["listen"]
    first, first_secret = listen(tmp_path / "bank.sock")
    second, second_secret = listen(tmp_path / "bank.sock")
    with first, second:
        assert first.getsockname()[0] == "127.0.0.1"
        assert first_secret != second_secret


@pytest.mark.skipif(os.name != "posix", reason="Python on Windows has no Unix sockets")
@pytest.mark.usefixtures("project")
def test_only_its_owner_can_open_a_unix_socket():
    with running("bank.py"):
        assert Path("bank.sock").is_socket()
        assert Path("bank.sock").stat().st_mode & 0o077 == 0
