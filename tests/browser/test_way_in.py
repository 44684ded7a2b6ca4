"""`jobkit lab` opens one link, which signs in to Jupyter and lands on the front page."""

import re
import stat
import subprocess
import sys
from contextlib import closing, nullcontext
from pathlib import Path
from urllib.parse import urlsplit
from urllib.request import url2pathname

import pytest
from click.testing import CliRunner
from playwright.sync_api import expect

from tests.browser.lab import lab_in_a_terminal
from webui.cli import main, serve
from webui.serving import browser
from webui.serving.server import listen

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(sys.platform != "linux", reason="the screen and the terminal are faked for Linux"),
]


def contents_of(file_address):
    return Path(url2pathname(urlsplit(file_address).path)).read_text(encoding="utf-8")


def test_the_link_signs_in_and_keeps_the_token_to_itself(new_context, tmp_path):
    pytest.importorskip("jupyterlab")
    with lab_in_a_terminal(tmp_path) as (lines, opened):
        first, board, _ = (line.split()[-1] for line in lines if "http://" in line)
        token, file = first.partition("token=")[2], Path(url2pathname(urlsplit(opened).path))
        assert len(token) == 32
        assert stat.S_IMODE(file.stat().st_mode) == 0o600
        assert (
            token
            not in opened + subprocess.run(["ps", "axww"], capture_output=True, text=True, check=True).stdout
        )
        for link in (opened, first):
            page, asked = new_context().new_page(), []
            page.on("request", lambda request, asked=asked: asked.append((request.url, request.headers)))
            page.goto(link, wait_until="commit")
            page.wait_for_url(f"{board}?world=*")
            # Read these here: a lesson's page reloads itself until its cells have run.
            address = page.get_by_role("link", name="Start the course").get_attribute("href")
            page.get_by_role("link", name="Read it as a page").click()
            assert page.get_by_role("link", name="Run this in Jupyter").get_attribute("href") == address
            assert (
                token
                not in str([one for one in asked if one[0].startswith(board)])
                + page.request.get(page.url).text()
            )
            assert page.request.get(address, max_redirects=0).status == 200
            processes = subprocess.check_output(["ps", "axeww"], text=True, errors="replace")
            assert f"127.0.0.1:PORT{urlsplit(board).path}build" in " ".join(lines).split()
            assert urlsplit(board).path not in processes
            page.close()
        stranger = new_context().new_page()
        stranger.goto(first.partition("?")[0])
        expect(stranger.get_by_text("Password or token")).to_be_visible()
    assert not file.exists()


@pytest.mark.parametrize(
    ("flags", "has_terminal", "screen", "opens"),
    [
        ([], True, ":0", True),
        (["--no-browser"], True, ":0", False),
        ([], False, ":0", False),
        ([], True, "", False),
    ],
)
def test_a_browser_opens_only_if_somebody_can_see_it(tmp_path, monkeypatch, flags, has_terminal, screen, opens):  # noqa: PLR0917
    opened = []
    monkeypatch.setattr(browser, "open_address", lambda file: opened.append(contents_of(file)))
    monkeypatch.setattr("click.testing._NamedTextIOWrapper.isatty", lambda _: has_terminal, raising=False)
    monkeypatch.setattr("webui.cli.learn.lab.is_installed", lambda: False)
    monkeypatch.setattr(serve, "noted", nullcontext)
    for name in ("interrupt_on_stop_signals", "wait_for_stop"):
        monkeypatch.setattr(serve, name, lambda: None)
    with closing(listen("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    arguments = ["lab", str(tmp_path), "--port", str(port), *flags]
    result = CliRunner().invoke(main, arguments, env={"DISPLAY": screen, "WAYLAND_DISPLAY": None})
    assert result.exit_code == 0
    link = re.search(rf"Start here: +(http://127.0.0.1:{port}/secret-\w{{32}}/)\n", result.output)[1]
    assert [link in page for page in opened] == [True] * opens
