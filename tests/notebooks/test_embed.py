"""The board inside a notebook: one per process, at a free port, gone with the process."""

import json
import os
import subprocess
import sys
import threading
import urllib.error
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from tests.notebooks.conftest import ROOT
from tests.patience import PATIENCE
from webui.jupyter import embed
from webui.jupyter.embed import EmbeddedBoard, board_address


@pytest.fixture
def embedded() -> Iterator[Any]:
    """A board of this process, stopped afterwards."""
    board = EmbeddedBoard()
    yield board
    board.stop()


def get(address):
    with urllib.request.urlopen(address, timeout=PATIENCE) as answer:
        return answer.status, answer.headers, answer.read().decode()


def test_the_front_page_is_served(embedded) -> None:
    """The address leads to the front page, and a notebook's page may frame it."""
    status, headers, page = get(embedded.address())
    assert status == 200
    assert "This is a job queue" in page
    assert (
        "frame-ancestors 'self' http://127.0.0.1:* http://localhost:* vscode-webview: vscode-file:"
        in headers["Content-Security-Policy"]
    )


def test_it_is_for_this_machine_only(embedded) -> None:
    """The board listens at the loopback address, at a port that the system chose."""
    host, port = embedded.address().removeprefix("http://").rstrip("/").split(":")
    assert host == "127.0.0.1"
    assert int(port) > 1023


def test_there_is_only_one(embedded) -> None:
    """Threads that ask at once get the same address, from one server."""
    barrier, found = threading.Barrier(8), []

    def ask() -> None:
        barrier.wait(timeout=PATIENCE)
        found.append(embedded.address())

    before = threading.active_count()
    threads = [threading.Thread(target=ask) for _ in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(timeout=PATIENCE)
    assert len(found) == 8
    assert len(set(found)) == 1
    assert threading.active_count() == before + 1


def test_it_stops_and_can_start_again(embedded) -> None:
    """After a stop nobody answers; stopping twice does no harm; the next who asks gets a new one."""
    old = embedded.address()
    embedded.stop()
    embedded.stop()
    with pytest.raises(urllib.error.URLError):
        get(old)
    assert get(embedded.address())[0] == 200


@pytest.mark.parametrize("has_proxy", [True, False])
def test_on_a_hub_the_board_is_below_jupyters_address(has_proxy: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    """The browser reaches no port of this machine. Without the proxy the own one is all there is."""
    monkeypatch.delenv("JOBKIT_BOARD", raising=False)
    monkeypatch.setenv("JUPYTERHUB_SERVICE_PREFIX", "/user/ada/")
    monkeypatch.setattr(embed, "find_spec", lambda _: object() if has_proxy else None)
    monkeypatch.setattr(embed, "_embedded_board", SimpleNamespace(address=lambda _: "http://127.0.0.1:9/"))
    assert board_address() == ("/user/ada/jobkit/" if has_proxy else "http://127.0.0.1:9/")


@pytest.mark.parametrize(("base", "address"), [("/course/", "/course/jobkit/"), ("/", "http://127.0.0.1:9/")])
def test_below_a_base_url_the_board_is_there_too(
    base: str, address: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """The server that started this kernel has written down where it is."""
    for name in ("JOBKIT_BOARD", "JUPYTERHUB_SERVICE_PREFIX"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("JUPYTER_RUNTIME_DIR", str(tmp_path))
    (tmp_path / f"jpserver-{os.getppid()}.json").write_text(json.dumps({"base_url": base}))
    monkeypatch.setattr(embed, "find_spec", lambda _: object())
    monkeypatch.setattr(embed, "_embedded_board", SimpleNamespace(address=lambda _: "http://127.0.0.1:9/"))
    assert board_address() == address


@pytest.mark.parametrize("named", ["http://127.0.0.1:9000/", " http://127.0.0.1:9000 "])
def test_a_named_board_comes_first(named, monkeypatch: pytest.MonkeyPatch) -> None:
    """With JOBKIT_BOARD set that address is taken, with one slash at its end, and no server is started."""
    monkeypatch.setenv("JOBKIT_BOARD", named)
    before = threading.active_count()
    assert board_address() == "http://127.0.0.1:9000/"
    assert threading.active_count() == before


@pytest.mark.slow
def test_it_ends_with_the_process() -> None:
    """A process that started the board and has nothing more to do ends by itself, without a word."""
    script = "from webui.jupyter.embed import board_address; print(board_address())"
    environment = {k: v for k, v in os.environ.items() if k != "JOBKIT_BOARD"} | {"PYTHONWARNINGS": "error"}
    done = subprocess.run(
        [sys.executable, "-c", script],
        cwd=ROOT,
        env=environment,
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    assert (done.returncode, done.stderr) == (0, "")
    with pytest.raises(urllib.error.URLError):
        get(done.stdout.strip())


@pytest.mark.slow
def test_a_lessons_pinned_board_does_not_import_the_boards_other_pages():
    code = "import sys, webui.own.notebook; sys.exit('webui.app' in sys.modules)"
    subprocess.run([sys.executable, "-c", code], cwd=ROOT, check=True, timeout=PATIENCE)
