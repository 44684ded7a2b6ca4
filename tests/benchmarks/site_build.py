"""How long the two parts of the own queue take on a site, against the kit's own board.

    python -m tests.benchmarks.site_build http://127.0.0.1:8000/build.html

For the sizes in docs/reference/performance.md, run these in the site's folder. The first is what `--lite` adds,
and the second is a visitor's compressed download.

    du -scb lite static-*
    cat static-*/python.zip lite/static/pyodide/{pyodide,python}* | gzip | wc -c
"""

import sys
import tempfile
import time
from pathlib import Path

from playwright.sync_api import sync_playwright

from exercises.grader.judging.catalogue import find
from tests.benchmarks.exercise_page import late_mistake
from tests.browser.built_site import type_in
from tests.browser.conftest import CHROMIUM
from tests.browser.page_steps import own_board
from tests.exercises import grown_queue_stages, own_queue_stages
from webui.serving.running_boards import with_key
from webui.workbench.editing import compute_version

STAGES = {"your_own_queue": own_queue_stages.after_task, "your_queue_grows": grown_queue_stages.after_task}


def seconds_to(page, source, selector):
    """Return the seconds from Run until the page shows this about the new text."""
    type_in(page, source)
    started_at = time.monotonic()
    page.click("#run")
    shown = f'#playback[data-version="{compute_version(source.encode())}"] ~ #result {selector}'
    page.wait_for_function("shown => document.querySelector(shown)", arg=shown, polling=50)
    return time.monotonic() - started_at


def seconds_by_event(browser, address, part_two):
    """Return the seconds from the link to the editor and the first verdict, and from Run to each verdict."""
    seconds = {}
    with browser.new_context(bypass_csp=True) as context:
        page = context.new_page()
        page.set_default_timeout(300_000)
        started_at = time.monotonic()
        page.goto(address)
        for event, selector in ("editor", "#editor .cm-content"), ("first verdict", "#checks .report"):
            page.locator(selector).wait_for()
            seconds[event] = time.monotonic() - started_at

        for name, after_task in STAGES.items():
            exercise = find(name)
            if name == "your_queue_grows":
                page.goto(part_two)
                page.locator("#checks .report").wait_for()
            for task in exercise.tasks:
                page.click(f"#step-{task.number}")
                page.locator("#watcher").wait_for(state="attached")
                wrong = late_mistake(exercise, task.number, f"{exercise.text('solution.py')}\nMINE = True\n")
                right = f"{after_task(task.number)}\nMINE = True\n"
                seconds[f"{name}, task {task.number} fails"] = seconds_to(page, wrong, "#checks .report")
                seconds[f"{name}, task {task.number} passes"] = seconds_to(page, right, "#verdict.ok")
                page.locator("#next-step").wait_for()
    return seconds


if __name__ == "__main__":
    with sync_playwright() as playwright, tempfile.TemporaryDirectory() as work, own_board(Path(work)) as board:
        chromium = playwright.chromium.launch(executable_path=CHROMIUM)
        on_site = seconds_by_event(
            chromium, sys.argv[1], sys.argv[1].replace("build.html", "build/your_queue_grows.html")
        )
        on_board = seconds_by_event(
            chromium, with_key(f"{board}build"), f"{board}build?exercise=your_queue_grows"
        )
    for event, seconds in on_site.items():
        print(f"{event:20} {seconds:5.1f} s on the site, {seconds / on_board[event]:4.1f} times the board's")
