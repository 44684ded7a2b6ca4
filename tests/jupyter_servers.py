"""A plain JupyterLab below a base URL, as a hub starts it."""

from __future__ import annotations

import json
import os
import socket
import subprocess
import sys
import urllib.error
import urllib.request
from contextlib import contextmanager, suppress
from pathlib import Path
from time import monotonic

import pytest

from tests.children import Child
from tests.patience import PATIENCE

ROOT = Path(__file__).parents[1]

TOKEN = "secret-of-this-test"  # noqa: S105 - no secret of anybody's

LONGEST_SECONDS = 200  # until Jupyter answers: it is five seconds' work, but not the only one


def ask(url: str, data: bytes | None = None) -> tuple[int, str, str]:
    """Return status, address and text of an answer; redirects are followed as a browser does."""
    request = urllib.request.Request(url, data, {"Authorization": f"token {TOKEN}"})
    try:
        with urllib.request.urlopen(request, timeout=PATIENCE) as answer:
            return answer.status, answer.url, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.url, error.read().decode(errors="replace")


@contextmanager
def running_jupyter(folder, *flags, base_url="/user/ada/", python_path=()):
    """Yield the address of a JupyterLab that has this folder as its root, and for its settings."""
    pytest.importorskip("jupyter_server_proxy")
    # As `jobkit lab` does: Jupyter's question about its news covers the board's buttons.
    (folder / "labconfig").mkdir()
    no_news = {"disabledExtensions": {"@jupyterlab/apputils-extension:announcements": True}}
    (folder / "labconfig" / "page_config.json").write_text(json.dumps(no_news))
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        port = free.getsockname()[1]
    start = "import sys; sys.modules['rfc3987_syntax'] = None; from jupyterlab.labapp import main; main()"
    command = [sys.executable, "-c", start, "--allow-root", "--no-browser", "--ip=127.0.0.1"]
    command += [f"--port={port}", f"--ServerApp.base_url={base_url}", f"--ServerApp.root_dir={folder}"]
    command += ["--ServerApp.open_browser=False", *flags]
    places = ("JUPYTER_CONFIG_DIR", "JUPYTER_DATA_DIR", "JUPYTER_RUNTIME_DIR")
    environment = os.environ | dict.fromkeys(places, str(folder))
    environment |= {
        "JUPYTER_TOKEN": TOKEN,
        "PYTHONPATH": os.pathsep.join(map(str, [*python_path, ROOT, ROOT / "notebooks"])),
    }
    with (folder / "log").open("wb") as log:
        process = Child(command, cwd=folder, env=environment, stdout=log, stderr=log)
        try:
            yield wait_for(f"http://127.0.0.1:{port}{base_url}", process, folder / "log")
        finally:
            # The proxy's handler of SIGTERM stops the board, and exits without Jupyter's own clean-up. Python
            # can then wait forever for a thread of AnyIO's pool. `jobkit lab` kills it then, too.
            process.terminate()
            with suppress(subprocess.TimeoutExpired):
                process.wait(20)
            process.kill()
            process.wait()


def wait_for(url: str, process: Child, log: Path) -> str:
    """Return the address once it answers."""
    end = monotonic() + LONGEST_SECONDS
    while monotonic() < end and process.poll() is None:
        try:
            if ask(f"{url}api/status")[0] == 200:
                return url
        except OSError:
            with suppress(subprocess.TimeoutExpired):
                process.wait(0.1)
    raise AssertionError(log.read_text(errors="replace")[-2000:])
