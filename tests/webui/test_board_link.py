"""A failing check links only to a board that this user is running."""

import http.client
import socket
import subprocess
import sys
from contextlib import ExitStack, contextmanager
from pathlib import Path
from unittest.mock import sentinel

import pytest

from exercises.grader.judging.acts import Act, attach_step_fields
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.records import CheckResult, Result, Verdict
from tests.children import Child
from tests.worker.boards import own_data, said_at_start
from webui import create_app
from webui.cli import board_link
from webui.running_boards import editor_key, noted, noted_addresses, with_key
from webui.server import listen, serve_in_background

pytestmark = pytest.mark.slow

EX03 = find("ex03")
LAST_STEP = attach_step_fields("A polls", Act("polls", tape=sentinel.tape))
FAILED = Result(EX03.id, "x.py", (CheckResult("made_up_token", 1, 1, "", Verdict.FAIL, trace=(LAST_STEP,)),))
NO_LINK = "Watch it: jobkit build ex03"


@pytest.fixture(autouse=True)
def own_home(tmp_path, monkeypatch):
    for name, value in own_data(tmp_path / "home").items():
        monkeypatch.setenv(name, value)
    monkeypatch.delenv("JOBKIT_BOARD", raising=False)


@contextmanager
def board(folder, port=0):
    sock = listen("127.0.0.1", port)
    with serve_in_background(create_app({"WORK_FOLDER": str(folder)}), sock):
        yield f"http://127.0.0.1:{sock.getsockname()[1]}/"


def test_without_a_board_no_port_is_tried_or_named(tmp_path, monkeypatch):
    tried = []
    monkeypatch.setattr(http.client.HTTPConnection, "connect", tried.append)
    monkeypatch.setattr(socket.socket, "bind", lambda _, address: tried.append(address))
    assert (board_link.format_failure_link(EX03, FAILED, tmp_path), tried) == (NO_LINK, [])


def test_of_the_users_boards_the_one_for_this_folder_is_linked(tmp_path):
    with ExitStack() as running:
        other, mine = (running.enter_context(board(folder)) for folder in (tmp_path / "other", tmp_path))
        running.enter_context(noted(other))
        assert board_link.format_failure_link(EX03, FAILED, tmp_path) == NO_LINK
        running.enter_context(noted(mine))
        line = board_link.format_failure_link(EX03, FAILED, tmp_path)
    assert line == f"Watch it: {mine}build?exercise=ex03&task=1"
    assert noted_addresses() == []


@pytest.mark.skipif(sys.platform == "win32", reason="a Mac's locks need fcntl")
def test_a_mac_finds_its_board_and_key_after_a_change_of_host_name(tmp_path, monkeypatch):
    address = "http://127.0.0.1:9/"
    monkeypatch.setattr(Path, "home", lambda: tmp_path)
    monkeypatch.setattr(sys, "platform", "darwin")
    with editor_key(address) as key, noted(address):
        monkeypatch.setattr(socket, "gethostname", lambda: "wifi-17.campus.example")
        assert (noted_addresses(), with_key(address)) == ([address], f"{address}#key={key}")


@pytest.mark.skipif(sys.platform == "darwin", reason="a Mac's host name doesn't identify it")
def test_a_board_on_another_machine_with_the_same_home_is_not_ours(monkeypatch):
    with noted("http://127.0.0.1:9/"):
        monkeypatch.setattr(socket, "gethostname", lambda: "the next desk")
        assert noted_addresses() == []


def test_a_killed_boards_port_is_not_linked_when_another_board_takes_it(tmp_path):
    with listen("127.0.0.1", 0) as sock:
        port = sock.getsockname()[1]
    command = [sys.executable, "-u", "-m", "webui.cli", "board", "--db", "memory:", "--port", str(port)]
    with Child(command, cwd=tmp_path, stdout=subprocess.PIPE, text=True) as ours:
        try:
            said_at_start(ours)
            running = board_link.format_failure_link(EX03, FAILED, tmp_path)
        finally:
            ours.kill()
    assert running.startswith(f"Watch it: http://127.0.0.1:{port}/build?exercise=ex03")
    with board(tmp_path, port):
        assert board_link.format_failure_link(EX03, FAILED, tmp_path) == NO_LINK
