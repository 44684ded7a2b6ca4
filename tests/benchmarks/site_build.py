"""How long "Build your own queue" takes on a site, against the kit's own board.

python -m tests.benchmarks.site_build http://127.0.0.1:8000/build.html
"""

import sys
import tempfile
import time
from pathlib import Path

from playwright.sync_api import sync_playwright

from tests.browser.built_site import is_checked, type_in
from tests.browser.conftest import CHROMIUM
from tests.browser.page_steps import own_board
from tests.exercises.own_queue_stages import after_task
from webui.running_boards import with_key


def seconds_by_event(browser, address):
    """Return the seconds from the link to the editor and the first verdict, and from each Run to its pass."""
    seconds = {}
    with browser.new_context() as context:
        page = context.new_page()
        started_at = time.monotonic()
        page.goto(address)
        for event, selector in ("editor", "#editor .cm-content"), ("first verdict", "#checks .report"):
            page.locator(selector).wait_for()
            seconds[event] = time.monotonic() - started_at

        for task in range(1, 9):
            source = f"{after_task(task)}\nMINE = True\n"
            type_in(page, source)
            started_at = time.monotonic()
            page.click("#run")
            is_checked(page, source)
            page.wait_for_function("() => document.querySelector('#verdict.ok')")
            seconds[f"task {task}"] = time.monotonic() - started_at
            page.click("#next-step")
            page.locator("#checks .report, #stub").wait_for()
    return seconds


if __name__ == "__main__":
    with sync_playwright() as playwright, tempfile.TemporaryDirectory() as work, own_board(Path(work)) as board:
        chromium = playwright.chromium.launch(executable_path=CHROMIUM)
        on_site = seconds_by_event(chromium, sys.argv[1])
        on_board = seconds_by_event(chromium, with_key(f"{board}build"))
    for event, seconds in on_site.items():
        print(f"{event:14} {seconds:5.1f} s on the site, {seconds / on_board[event]:4.1f} times the board's")
