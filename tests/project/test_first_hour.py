"""A learner's first hour with the real programs. `.ci/run windows` runs this file under Wine."""

# ruff: noqa: F811 - imported fixtures

import json
import os
import re
import subprocess
import sysconfig
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import urlencode
from urllib.request import Request, urlopen

import pytest

from exercises.course.progress.progress_file import Progress
from tests.children import Child
from tests.exercises.own_queue_stages import after_task
from tests.notebooks.conftest import one_address  # noqa: F401 - a fixture
from tests.notebooks.first_lesson import CELLS, learner  # noqa: F401 - a fixture
from tests.notebooks.for_real import edited
from tests.patience import PATIENCE, until
from tests.webui.own_queue_tab import EXERCISE, FILE, KEYED, with_pay
from tests.webui.pages import fields, spaced
from tests.worker.boards import own_data, said_at_start

pytestmark = pytest.mark.slow

JOBKIT = Path(sysconfig.get_path("scripts"), "jobkit")


class Page:
    """The exercise page of a running board. It sends the requests that its scripts would."""

    def __init__(self, board, task):
        self.board = board
        self.task = task
        self.html = self.fetch(f"build?task={task}")
        self.file = self.edit("open", creates="yes")

    def fetch(self, path, body=None, headers=None):
        with urlopen(Request(self.board + path, body, headers or {}), timeout=PATIENCE) as response:
            return response.read().decode()

    def edit(self, action, **sent):
        headers = {"Content-Type": "application/json"}
        return json.loads(self.fetch(f"build/{action}", json.dumps(sent).encode(), headers))

    def run(self, code):
        self.file = self.edit("save", text=code, base=self.file["version"])

    def poll(self, move="tick"):
        """Return the words that the page shows now."""
        form = urlencode(fields(self.html) | {"move": move}).encode()
        self.html = self.fetch(f"build/moves?task={self.task}", form) or self.html
        return spaced(self.html)

    def wait_for(self, words):
        until(lambda: words in self.poll())

    def press(self, button):
        until(lambda: self.poll() and f">{button}<" in self.html)
        self.poll(re.search(r"press \d+", self.html)[0])


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    """Run `jobkit lab`. Yield its work folder, and a function that opens the page of a task."""
    work = tmp_path_factory.mktemp("Zoë Łuk")
    environment = os.environ | own_data(work / "home") | {"PYTHONIOENCODING": "utf-8", "PYTHONUNBUFFERED": "1"}
    options = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "encoding": "utf-8"}
    with Child([JOBKIT, "lab", "--no-browser"], cwd=work, env=environment, **options) as process:
        printed = "".join(said_at_start(process))
        assert "The lessons:" in printed
        board = re.search(r"The board: +(\S+)", printed)[1]
        yield work, lambda task: Page(board, task)


def test_the_first_lesson_runs_a_real_worker(learner):
    shown = {cell: learner.run(cell) for cell in CELLS}
    assert "Report for Ada" in shown["run-worker"]
    assert "start_here" in Progress.read(learner.folder).course.finished


def test_a_learner_gets_from_task_1_to_paid_once(lab):
    work, open_page = lab
    page = open_page(1)
    correct = after_task(1)

    page.run(edited(correct, "return job.id\n", "return 'J0'\n"))
    page.wait_for("J0")

    page.run(edited(correct, "return job.id\n", "while job: pass\n"))
    page.wait_for("didn't return within 1.0 s")
    assert "while job: pass" in page.poll()

    page.run(correct)
    until(lambda: page.poll() and Progress.read(work).has_built(1))

    page = open_page("pay")
    page.run(with_pay(KEYED, after_task(3)))
    for button in "Freeze A", "Wake A", "Add an invoice", "Stop the bank", "Crash A":
        page.press(button)
    page.wait_for("0 paid twice, 0 unpaid")
    until(lambda: page.poll() and Progress.read(work).of(EXERCISE.id).has_paid_once)


@pytest.mark.weekly
def test_50_saves_succeed_while_the_page_polls(lab):
    work, open_page = lab
    page = open_page(1)

    def save_50_times():
        for number in range(1, 51):
            page.run(f"{after_task(1)}\n# Edit {number}\n")

    with ThreadPoolExecutor() as pool:
        saves = pool.submit(save_50_times)
        while not saves.done():
            page.poll()
        saves.result()

    assert (work / FILE).read_text(encoding="utf-8").endswith("# Edit 50\n")
    until(lambda: page.poll() and Progress.read(work).has_built(1))
    assert list((work / "answers").glob("progress.broken*")) == []
