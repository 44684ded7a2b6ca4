"""JupyterLab in a browser, with a notebook's board."""

import json
import os
import re
import shlex
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

import nbformat
import pytest
from playwright.sync_api import expect

from exercises.system.files import SHORT_FOLDER
from tests.children import Child
from tests.jupyter_servers import TOKEN, running_jupyter
from tests.patience import PATIENCE, until
from tests.recipes import blocks
from tests.recipes.processes import free_ports
from tests.worker.boards import ROOT, own_data, said_at_start
from webui.jupyter import lab as jobkit_lab


@contextmanager
def ipc_settings() -> Iterator[Path]:
    """Yield a folder with Jupyter settings that make kernels listen on socket files, on Linux.

    Jupyter picks a kernel's TCP ports before the kernel starts, so a parallel test can take one meanwhile.
    A socket file's path is limited to 107 bytes, which rules out `tmp_path` as Jupyter's runtime folder.
    """
    transport = "ipc" if sys.platform == "linux" else "tcp"
    with TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        settings = {"KernelManager": {"transport": transport}}
        Path(folder, "jupyter_config.json").write_text(json.dumps(settings))
        yield Path(folder)


@contextmanager
def running_lab(board_url, lessons, work):
    """Run the JupyterLab of `jobkit lab` on a port of its own, and yield its links."""
    (port,) = free_ports(1)
    with (
        TemporaryDirectory(dir=SHORT_FOLDER, ignore_cleanup_errors=True) as scratch,
        jobkit_lab.jupyter(board_url, lessons, work, Path(scratch), int(port)) as links,
    ):
        yield links


@pytest.fixture(scope="module")
def jupyter() -> Iterator[str]:
    """Return the address of a JupyterLab without the kit's extension, whose proxy serves a shared board."""
    settings = blocks.printed(blocks.page("docs/reference/hosting.md"), "jpserver_extensions")
    with ipc_settings() as folder:
        (folder / "jupyter_server_config.json").write_text(settings)
        with running_jupyter(folder) as address:
            yield address


@pytest.fixture
def exposed_jupyterlab(tmp_path, monkeypatch):
    """Let a page's scripts reach the JupyterLab of `jobkit lab` as `jupyterapp`."""
    own_settings = tmp_path / "own settings"
    own_settings.mkdir()
    (own_settings / "jupyter_lab_config.py").write_text("c.LabApp.expose_app_in_browser = True")
    monkeypatch.setenv("JUPYTER_CONFIG_DIR", str(own_settings))


@contextmanager
def lab_in_a_terminal(folder):
    """Run `jobkit lab` with a browser that only notes its arguments; yield what it said, and these."""
    noted, fake = folder / "noted", folder / "browser"
    fake.write_text(f'#!/bin/sh\necho "$@" > {shlex.quote(str(noted))}\n')
    fake.chmod(0o755)
    environment = (
        os.environ | own_data(folder) | {"PYTHONPATH": str(ROOT), "BROWSER": str(fake), "DISPLAY": ":99"}
    )
    ours, theirs = os.openpty()
    command = [sys.executable, "-m", "webui.cli", "lab", "--jupyter-port", *free_ports(1)]
    with (
        Child(command, cwd=folder, env=environment, stdout=theirs) as process,
        os.fdopen(ours) as terminal,
    ):
        os.close(theirs)
        process.stdout = terminal
        try:
            yield said_at_start(process), until(lambda: noted.exists() and noted.read_text().strip())
        finally:
            process.terminate()
            process.wait(PATIENCE)


def choose_plain_jupyterlab(context):
    """Make the choice that a lesson's button "Plain JupyterLab" makes."""
    context.add_cookies([{"name": "jobkit_view", "value": "plain", "url": "http://127.0.0.1/"}])


def wait_for_kernel(page, name):
    """Wait until the notebook whose name starts with `name` is in front, and its kernel is idle.

    Before that, JupyterLab ignores a cell's run. The page doesn't show when it's safe: the notebook's indicator
    starts as idle, and the status bar can be about another notebook. This needs `exposed_jupyterlab`.
    """
    page.wait_for_function(
        """name => {
            const tab = window.jupyterapp?.shell.currentWidget;
            return tab?.title.label.startsWith(name) && tab.model.getMetadata("language_info")
                && tab.sessionContext.kernelDisplayStatus === "idle";
        }""",
        arg=name,
    )


ACCESS = {"Authorization": f"token {TOKEN}"}


class Lab:
    def __init__(self, page, base, name):
        self.page = page
        self.base = base
        self.name = name
        self.file = f"{base}api/contents/{name}"
        self.inline = page.frame_locator(".jp-Notebook .jobkit-own[data-state=live] iframe")
        self.pinned = page.frame_locator(".jobkit-pinned[data-state=live] iframe")

    def write(self, *cells):
        kernel = {"kernelspec": {"name": "python3", "display_name": "Python 3"}}
        content = nbformat.v4.new_notebook(cells=list(map(nbformat.v4.new_code_cell, cells)), metadata=kernel)
        assert self.page.request.put(
            self.file, headers=ACCESS, data={"type": "notebook", "content": content}
        ).ok
        self.open()

    def open(self):
        self.page.goto(f"{self.base}doc/tree/{self.name}?token={TOKEN}&reset")
        self.page.get_by_text("(ipykernel) | Idle").wait_for()

    def run(self, number):
        cell = self.page.locator(f'.jp-Cell[data-windowed-list-index="{number}"]')
        cell.locator(".cm-content").click()
        self.page.keyboard.press("Shift+Enter")
        expect(cell.locator(".jp-InputPrompt")).to_have_text(re.compile(r"\d"))
        return cell.locator(".jp-OutputArea")

    def end_kernels(self):
        self.page.goto("about:blank")
        for session in self.page.request.get(f"{self.base}api/sessions", headers=ACCESS).json():
            self.page.request.delete(f"{self.base}api/sessions/{session['id']}", headers=ACCESS)


@pytest.fixture
def lab(browser, jupyter, tmp_path):
    # Not the shared page, which must log no errors: here, frames lose their kernels.
    with browser.new_page(viewport={"width": 1366, "height": 1100}) as page:
        lab = Lab(page, jupyter, f"{tmp_path.name}.ipynb")
        yield lab
        lab.end_kernels()


def wake_a_zombie(board):
    board.get_by_text("Press +1 s or Play.").wait_for()
    board.get_by_role("button", name="+1 s").click()
    board.get_by_role("button", name="Freeze").first.click()
    board.get_by_role("button", name="Play").click()
    board.get_by_text("Now wake A.").wait_for()
    board.get_by_role("button", name="Wake").click()
    board.get_by_text("A is rejected").wait_for()
