"""A built site on a host of plain files, and its visitor."""

import hashlib
import shutil
import sqlite3
import threading
from contextlib import closing
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urljoin

import pytest
from click.testing import CliRunner
from playwright.sync_api import expect

from exercises import OWN_EXERCISES
from webui.cli import main
from webui.site.build import build_site
from webui.site.pages import Site


class OnlyFiles(SimpleHTTPRequestHandler):
    """A host that has no rule for folders."""

    extensions_map = {".js": "text/javascript"}  # noqa: RUF012 - as in the base class

    def send_head(self):
        return self.send_error(404) if self.path.partition("?")[0].endswith("/") else super().send_head()

    def log_message(self, *_):
        pass


def finish_lesson(lesson):
    """Press the last button of a lesson that an exercise's page has opened."""
    with lesson.expect_event("close"):
        lesson.locator("#after-lesson").evaluate("button => { setTimeout(() => button.click()) }")


NEEDS_NPM = pytest.mark.skipif(not shutil.which("npm"), reason="Pyodide comes from npm")
STARTED = {"timeout": 300_000}


class Host(OnlyFiles):
    extensions_map = dict.fromkeys((".js", ".mjs"), "text/javascript") | {".wasm": "application/wasm"}
    asked = []  # noqa: RUF012 - of all requests

    def log_request(self, *_):
        self.asked.append(self.path)


@pytest.fixture(scope="module", autouse=True)
def own_exercise(tmp_path_factory):
    folder = str(tmp_path_factory.mktemp("own"))
    CliRunner().invoke(main, ["new-exercise", "rate_limit", "--exercises", folder])
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv(OWN_EXERCISES, folder)
        yield


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("host")


@pytest.fixture(scope="module")
def top(folder, tmp_path_factory, pytestconfig):
    """The site's address. A build takes minutes, so each test file gets a copy of the same build."""
    shared = tmp_path_factory.getbasetemp()
    if hasattr(pytestconfig, "workerinput"):  # each of xdist's processes has a folder inside that of the run
        shared = shared.parent
    with closing(sqlite3.connect(shared / "lite-site.lock", timeout=1800)) as lock:
        lock.execute("BEGIN EXCLUSIVE")  # a lock between processes that works on every system
        if not (shared / "lite-site").exists():
            build_site(shared / "lite-site", Site(has_lite=True, publishes_checks=True), print)
    shutil.copytree(shared / "lite-site", folder / "a" / "b")

    with ThreadingHTTPServer(("127.0.0.1", 0), partial(Host, directory=folder)) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/a/b"
        server.shutdown()


@pytest.fixture
def visitor(new_context, top):
    """The page of a browser that has never been here. It asks no other host, and no script throws."""
    context, asked, errors = new_context(), [], []
    context.on("request", lambda request: asked.append(request.url))
    context.on("weberror", lambda error: errors.append(str(error.error)))
    context.set_default_timeout(STARTED["timeout"])
    Host.asked.clear()
    yield context.new_page()
    heartbeat = urljoin(top, "/api/service-worker-heartbeat")  # JupyterLite's, to its own service worker
    assert [url for url in asked if not url.startswith(top) and url != heartbeat] == []
    assert errors == []


def type_in(page, source):
    page.locator("#editor .cm-content").click()
    page.keyboard.press("ControlOrMeta+a")
    page.keyboard.insert_text(source)


def is_checked(page, source):
    version = hashlib.sha256(source.encode()).hexdigest()
    expect(page.locator("#playback")).to_have_attribute("data-version", version, **STARTED)
