"""A failing check links only to a board that this user is running."""

import http.client
import socket
import stat
import subprocess
import sys
from contextlib import ExitStack, contextmanager
from pathlib import Path
from unittest.mock import sentinel

import pytest

from exercises.grader.judging.acts import Act, attach_step_fields
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.records import CheckResult, Result, Verdict
from tests.browser.page_steps import own_board
from tests.children import Child
from tests.worker.boards import own_data, said_at_start
from webui import create_app
from webui.cli.learn import board_link
from webui.serving import running_boards
from webui.serving.running_boards import noted, noted_addresses, with_key
from webui.serving.server import listen, serve_in_background

pytestmark = pytest.mark.slow

EXERCISE = find("dead_letters_and_redrive")
CHECK = EXERCISE.checks[0].name
LAST_STEP = attach_step_fields("A polls", Act("polls", tape=sentinel.tape))
FAILED = Result(EXERCISE.id, "x.py", (CheckResult(CHECK, 1, 1, "", Verdict.FAIL, trace=(LAST_STEP,)),))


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
    assert (board_link.format_failure_link(EXERCISE, FAILED, tmp_path), tried) == (None, [])


def test_of_the_users_boards_the_one_for_this_folder_is_linked(tmp_path):
    with ExitStack() as running:
        other, mine = (running.enter_context(board(folder)) for folder in (tmp_path / "other", tmp_path))
        running.enter_context(noted(other))
        assert board_link.format_failure_link(EXERCISE, FAILED, tmp_path) is None
        running.enter_context(noted(mine))
        line = board_link.format_failure_link(EXERCISE, FAILED, tmp_path)
    assert line == f"Watch it: {mine}build?exercise=dead_letters_and_redrive&task=1"
    assert noted_addresses() == []


def test_a_story_is_linked_only_on_the_board_for_this_folder(tmp_path):
    step = attach_step_fields("A polls", Act("polls"))
    failed = Result(EXERCISE.id, "x.py", (CheckResult(CHECK, 1, 1, "", Verdict.FAIL, trace=(step,)),))
    with own_board(tmp_path / "other"):
        assert board_link.format_failure_link(EXERCISE, failed, tmp_path) is None
        with own_board(tmp_path) as mine:
            assert f": {mine}scenarios/" in board_link.format_failure_link(EXERCISE, failed, tmp_path)


def test_the_key_is_in_a_private_file_and_goes_only_to_its_own_board(tmp_path, monkeypatch):
    link = "http://127.0.0.1:8123/secret-key/"
    with noted(link), monkeypatch.context() as another_program:
        another_program.setattr(running_boards, "_OWN_LINKS", [])
        (file,) = (tmp_path / "home").rglob("8123")
        assert sys.platform == "win32" or stat.S_IMODE(file.stat().st_mode) == 0o600
        assert with_key("http://localhost:8123/build?task=2") == f"{link}build?task=2"
        for other in "http://elsewhere:8123/", "http://127.0.0.1:812/":
            assert with_key(other) == other
    assert with_key("http://127.0.0.1:8123/") == "http://127.0.0.1:8123/"


def test_a_board_that_cannot_write_its_file_still_knows_its_key(tmp_path, monkeypatch):
    (tmp_path / "file").touch()
    monkeypatch.setattr(running_boards, "_get_boards_folder", lambda: tmp_path / "file")
    with noted("http://127.0.0.1:8123/secret-key/"):
        assert with_key("http://127.0.0.1:8123/") == "http://127.0.0.1:8123/secret-key/"


@pytest.mark.skipif(sys.platform == "win32", reason="a Mac's locks need fcntl")
def test_a_mac_finds_its_board_and_key_after_a_change_of_host_name(tmp_path, monkeypatch):
    address = "http://127.0.0.1:9/"
    monkeypatch.setattr(Path, "home", lambda: tmp_path)
    monkeypatch.setattr(sys, "platform", "darwin")
    with noted(f"{address}secret-key/"):
        monkeypatch.setattr(socket, "gethostname", lambda: "wifi-17.campus.example")
        assert (noted_addresses(), with_key(address)) == ([address], f"{address}secret-key/")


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
            running = board_link.format_failure_link(EXERCISE, FAILED, tmp_path)
        finally:
            ours.kill()
    assert running.startswith(f"Watch it: http://127.0.0.1:{port}/build?exercise=dead_letters_and_redrive")
    with board(tmp_path, port):
        assert board_link.format_failure_link(EXERCISE, FAILED, tmp_path) is None
