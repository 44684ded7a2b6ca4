"""From a click to a lesson that is ready: how long does the course view take, beside plain JupyterLab?

    python tests/benchmarks/lesson_start.py

A lesson is ready when its set-up has run and its board is live. Plain JupyterLab runs nothing, so there the
clock stops when the kernel is idle. Each round opens another lesson from the Course page, visits a task,
and returns.
"""

import sys
import time
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

from playwright.sync_api import sync_playwright

sys.path.insert(0, str(Path(__file__).parents[2]))

from exercises.course import IDEAS
from tests.browser.conftest import CHROMIUM
from tests.browser.lab import choose_plain_jupyterlab, lab_in_a_terminal

LESSONS = ("life_of_a_job", "leases_and_expiry", "zombies_and_fencing", "backoff_and_jitter", "dead_letters")
READY = {
    "course view": ".jobkit-lesson > .jobkit-pinned[data-state=live]",
    "plain JupyterLab": "text=(ipykernel) | Idle",
}


def measure(page, link, ready):
    """Return the median seconds to open a lesson for the first time, and to return to it."""

    def open_lesson(number):
        anchor = page.locator(f'a[href*="/lab/tree/"][href*="{IDEAS[number].lesson}"]').first
        address = anchor.get_attribute("href")
        page.wait_for_timeout(1000)  # a learner reads the page first
        began = time.monotonic()
        page.goto(address, wait_until="commit")
        page.locator(ready).wait_for()
        return time.monotonic() - began

    page.goto(link)
    board = page.url.partition("?")[0].partition("#")[0]
    first_visits, returns = [], []
    for task, number in enumerate(LESSONS, 1):
        page.goto(f"{board}course")
        first_visits.append(open_lesson(number))
        page.wait_for_timeout(3000)  # until the lesson is saved
        page.goto(f"{board}build?task={task}")
        returns.append(open_lesson(number))
    return median(first_visits), median(returns)


def main():
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=CHROMIUM)
        for view, ready in READY.items():
            with (
                TemporaryDirectory() as folder,
                lab_in_a_terminal(Path(folder)) as (lines, _),
                browser.new_page(viewport={"width": 1366, "height": 650}) as page,
            ):
                if view != "course view":
                    choose_plain_jupyterlab(page.context)
                link = next(line.split()[-1] for line in lines if "token=" in line)
                first_visit, back = measure(page, link, ready)
            print(f"{view}: {first_visit:.1f} s from the Course page, {back:.1f} s from a task")


if __name__ == "__main__":
    main()
