"""The printed link signs a browser in, and no secret reaches another server, a stranger or a saved notebook."""

import json
import re
import subprocess
import sys
from http.client import HTTPConnection
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import expect

from tests.browser.conftest import is_uncovered
from tests.browser.lab import Lab, exposed_jupyterlab, ipc_settings, lab_in_a_terminal, wait_for_kernel  # noqa: F401
from tests.browser.page_steps import own_board
from tests.jupyter_servers import running_jupyter
from tests.patience import until
from webui.serving.running_boards import with_key

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(sys.platform != "linux", reason="the terminal is faked for Linux"),
]


def test_a_link_without_the_key_leads_to_the_learners_page_only_in_their_browser(new_context, tmp_path):
    learner, stranger = new_context().new_page(), new_context().new_page()
    with own_board(tmp_path) as board:
        learner.goto(with_key(f"{board}course"))
        for page in learner, stranger:
            page.goto(f"{board}build?exercise=dead_letters_and_redrive&task=1")
        expect(learner).to_have_url(with_key(f"{board}build?exercise=dead_letters_and_redrive&task=1"))
        expect(learner.locator(".cm-content")).to_be_visible()
        expect(stranger.get_by_role("heading", name="This page needs your link")).to_be_visible()
        assert "secret-" not in str(learner.context.cookies())


def test_the_front_page_says_what_to_do_after_a_restart(new_context, tmp_path):
    page = new_context().new_page()
    with own_board(tmp_path) as board:
        page.goto(with_key(board))
        # This is what a board with another key answers.
        page.route("**/secret-*/**", lambda route: route.continue_(url=f"{board}secret-old/"))
        expect(page.locator("#lost")).to_contain_text("Open the new link")
        expect(page.locator("#lost")).to_be_visible()
        for width in 1280, 390:
            page.set_viewport_size({"width": width, "height": 800})
            assert is_uncovered(page, "#lost")


def ask(link, method, path, accept="*/*"):
    connection = HTTPConnection(urlsplit(link).netloc)
    connection.request(method, path, headers={"Accept": accept})
    with connection.getresponse() as response:
        answer = response.status, f"{response.headers}{response.read().decode()}"
    connection.close()
    return answer


@pytest.mark.usefixtures("exposed_jupyterlab")
def test_the_lab_keeps_jupyters_address_and_the_key_to_the_learner(new_context, tmp_path):
    pytest.importorskip("jupyterlab")
    with lab_in_a_terminal(tmp_path) as (lines, _):
        start, board, lessons = (line.split()[-1] for line in lines if "http://" in line)
        base = start.rpartition("/")[0]
        for path in "/", "/lab", "/login", "/api", "/static/style/index.css", "/favicon.ico", "/secret-old/lab":
            for method, accept in ("GET", "text/html"), ("POST", "*/*"):
                status, text = ask(start, method, path, accept)
                assert (status, "secret-" in text, "open the new link" in text) == (404, False, True)
        status, text = ask(start, "GET", "/secret-old/api/contents/lessons")
        assert (status, "secret-" in text) == (410, False)

        # This link isn't the one that leads to the board, so the browser doesn't know the key yet.
        page = new_context().new_page()
        token = lessons.partition("token=")[2]
        cells = [
            "import lesson; lesson.board('life_of_a_job')",
            "from jobqueue import *; lesson.board(JobQueue())",
            "import ipykernel; print('over', ipykernel.get_connection_info(unpack=True)['transport'])",
        ]
        notebook = {
            "nbformat": 4,
            "nbformat_minor": 4,
            "metadata": {"kernelspec": {"name": "python3", "display_name": "Python"}},
        }
        notebook["cells"] = [
            {"cell_type": "code", "source": cell, "metadata": {}, "outputs": [], "execution_count": None}
            for cell in cells
        ]
        file = tmp_path / "answers" / "mine.ipynb"
        file.write_text(json.dumps(notebook))
        page.goto(f"{base}/doc/tree/mine.ipynb?token={token}&reset")
        wait_for_kernel(page, "mine")
        page.evaluate("jupyterapp.commands.execute('notebook:run-all-cells')")
        story = page.frame_locator("iframe[title^='The board']").locator("script[src$='key.js']")
        expect(story).to_have_attribute("data-folder", urlsplit(board).path.removesuffix("/"))
        expect(page.locator(".jobkit-own[data-state=live]")).to_have_count(1)
        page.evaluate("jupyterapp.commands.execute('docmanager:save')")
        assert "over ipc" in file.read_text(), "no other user can subscribe to the kernel's output"
        assert "<iframe" in file.read_text()
        assert "secret-" not in file.read_text()

        assert "/jobkit-kernel/" in page.locator(".jobkit-own a").get_attribute("href"), "no port is involved"
        assert page.request.get(f"{base}/jobkit/").url.startswith(board)
        processes = subprocess.check_output(["ps", "axww"], text=True, errors="replace")
        assert not any(
            secret in processes for secret in (token, urlsplit(base).path, urlsplit(board).path[:-1])
        )
        assert not [
            cookie
            for cookie in page.context.cookies("http://127.0.0.1:9/lab")
            if "jobkit" not in cookie["name"]
        ]

    page.evaluate("jupyterapp.serviceManager.sessions.refreshRunning().catch(() => {})")
    page.locator(".jp-Dialog").get_by_role("button", name="Close").click()
    advice = page.get_by_role("alert").filter(has_text="open the new link")
    expect(advice).to_be_visible()
    advice.get_by_role("button", name="Hide").click()
    expect(advice).to_be_hidden()


def test_a_kernels_own_board_gets_its_key_only_through_a_widget(browser):
    with ipc_settings() as folder, running_jupyter(folder) as address, browser.new_page() as page:
        lab = Lab(page, address, "mine.ipynb")
        as_in_vs_code = "from webui.jupyter import embed; embed._find_jupyter_base_url = str"
        lab.write(f"{as_in_vs_code}\nimport lesson; lesson.board('life_of_a_job')")
        frame = lab.run(0).locator("iframe")
        expect(frame).to_have_attribute("src", re.compile("/secret-"))
        expect(frame.content_frame.locator("#stage")).to_be_visible()
        page.keyboard.press("Control+s")
        saved = until(lambda: "run this cell again" in (text := (folder / "mine.ipynb").read_text()) and text)
        assert "secret-" not in saved
