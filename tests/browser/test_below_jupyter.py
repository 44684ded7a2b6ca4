"""The editor below Jupyter's address, as in a hub, and what a page says when it's refused."""

import os

import pytest
from playwright.sync_api import expect

from tests.browser.conftest import served
from tests.exercises.own_queue_stages import after_task
from tests.jupyter_servers import TOKEN, running_jupyter
from tests.patience import until
from webui.jupyter.copies import copy_lessons

pytestmark = pytest.mark.slow


@pytest.fixture
def tab(browser):
    """A page whose refused requests are no complaints."""
    with browser.new_context() as context:
        yield context.new_page()


def sends_only_polls(page):
    """Watch a still page for five polls, a second apart. Return whether it sent no other request."""
    sources = []
    page.on("request", lambda request: sources.append(request.headers.get("hx-source")))
    while sources.count("i#watcher") < 5:
        page.wait_for_event("request")
    return set(sources) <= {"i#ticker", "i#watcher"}


@pytest.mark.weekly
@pytest.mark.skipif(os.name != "posix", reason="needs Unix sockets")
def test_the_tile_opens_a_tab_whose_editor_stores_no_key(tab, tmp_path):
    copy_lessons(tmp_path / "lessons")
    with running_jupyter(tmp_path) as jupyter:
        tab.goto(f"{jupyter}lab?token={TOKEN}")
        with tab.context.expect_page() as opened:
            tab.locator(".jp-LauncherCard", has_text="jobkit home").click()
        board = opened.value
        board.wait_for_selector("#scene")
        with board.expect_response("**/editor-key") as given:
            board.goto(f"{jupyter}jobkit/build")
        board.locator(".cm-content").press("Control+a")  # `fill` can miss the text that isn't drawn
        board.keyboard.insert_text(after_task(1).replace("attempts += 1", "attempts += 2  # typed"))
        board.click("#run")
        expect(board.locator("#code-state")).to_have_text("Saved")
        assert "# typed" in (tmp_path / "lessons" / "answers" / "your_own_queue.py").read_text()
        board.click("#call-0")
        expect(board.locator("#fields")).to_contain_text("attempts = 0")
        stored = f"{tab.context.storage_state()} {board.evaluate('JSON.stringify(sessionStorage)')}"
        assert given.value.json()["key"] not in stored
        until(lambda: sends_only_polls(board))  # after a save, the editor first reads the file again

        tab.evaluate("window.isNotReloaded = true")
        board.get_by_role("link", name="Lesson: The life of a job").click()
        tab.wait_for_selector(".jp-Notebook")
        assert tab.evaluate("window.isNotReloaded")
        # The column and the wrapped lines are for `jobkit lab` only.
        expect(tab.locator(".jp-Cell").first).to_have_css("max-width", "none")
        expect(tab.locator(".jp-CodeCell .cm-content").first).to_have_css("white-space", "pre")

        tab.close()  # JupyterLab's requests have the token, so a reply to one would set the cookie again
        board.context.clear_cookies()
        board.click("#run")
        expect(board.locator("#code-problem")).to_contain_text("sign in")


WOULD_POLL = """document.querySelector("#ticker, #watcher").dispatchEvent(
  new CustomEvent("htmx:config:request", {bubbles: true, cancelable: true, detail: {ctx: {request: {}}}}))"""


def test_refused_polls_slow_down_to_one_a_minute_until_one_is_accepted(tab):
    with served({}) as address:
        now = 0
        tab.clock.set_fixed_time(now)
        tab.route(
            "**/*moves*", lambda route: route.fulfill(status=403, content_type="text/plain", body=f"at {now}")
        )
        tab.goto(address)
        for delay in 2, 4, 8, 16, 32, 60, 60:
            expect(tab.locator("#lost")).to_have_text(f"at {now}")
            now += delay
            tab.clock.set_fixed_time(now - 0.1)
            assert not tab.evaluate(WOULD_POLL)
            tab.clock.set_fixed_time(now)

        expect(tab.locator("#lost")).to_have_text(f"at {now}")
        tab.unroute_all(behavior="ignoreErrors")
        tab.evaluate("document.dispatchEvent(new Event('visibilitychange'))")
        for _ in range(3):
            assert tab.wait_for_event("response").ok


def test_a_page_names_a_proxy_that_changes_the_host(tab, tmp_path):
    with served({"WORK_FOLDER": str(tmp_path)}) as address:

        def as_nginx_does(route):
            route.fulfill(
                response=route.fetch(headers=route.request.headers | {"origin": "http://proxy.invalid"})
            )

        tab.route("**/build/*", as_nginx_does)
        tab.goto(f"{address}/build")
        expect(tab.locator("#code-problem")).to_contain_text("A proxy must pass on")
        expect(tab.locator("#lost")).to_contain_text("A proxy must pass on")
        tab.unroute_all(behavior="ignoreErrors")


@pytest.mark.parametrize(("prefix", "rests"), [("/user/ada/jobkit", True), ("", False)])
def test_only_a_hubs_page_rests_after_ten_idle_minutes(tab, prefix, rests):
    with served({"PREFIX": prefix}) as address:
        tab.clock.set_fixed_time(0)
        tab.goto(f"{address}{prefix}/")
        tab.clock.set_fixed_time(600)
        tab.wait_for_event("request")
        tab.clock.set_fixed_time(601)
        if rests:
            expect(tab.locator("#lost")).to_contain_text("nobody was using it")
            tab.keyboard.press("Shift")
        tab.wait_for_event("request")
        expect(tab.locator("#lost")).not_to_contain_text("nobody was using it")


@pytest.mark.parametrize(
    ("headers", "cause"),
    [({"X-JupyterHub-Version": "6.1.1"}, "Your server has stopped"), ({}, "A server in front of the board")],
    ids=["a hub", "another server"],
)
def test_only_a_hubs_refusal_is_put_down_to_a_stopped_server(tab, headers, cause):
    with served({}) as address:
        tab.goto(address)
        tab.route("**/*", lambda route: route.fulfill(status=403, headers=headers, content_type="text/html"))
        expect(tab.locator("#lost")).to_contain_text(cause)
        tab.unroute_all(behavior="ignoreErrors")
