"""A user of a checkout, who has a terminal, a browser and a stopwatch, and starts with empty folders."""

import os
import re
import shlex
import socket
import subprocess
import sys
import threading
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from playwright.sync_api import sync_playwright

from exercises.course import IDEAS
from exercises.course.progress import Progress
from exercises.grader.judging.catalogue import catalogue
from exercises.missions import MISSIONS
from exercises.stories import SCENARIOS
from jobqueue import open_queue
from tests.browser.conftest import CHROMIUM
from tests.children import Child
from tests.worker.boards import own_data

MAX_SECONDS = 600
PROGRAMS = {"jobkit": ["-m", "webui.cli"], "pytest": ["-m", "pytest"], "python": []}


class Checkout(NamedTuple):
    """A clone of the kit, and the folder or URL of the site that was built from it, if any."""

    name: str
    folder: Path
    site: str


class User:
    """Runs a checkout's programs in the folder `work`, and collects the times of the waits in `waits`."""

    def __init__(self, checkout, home, cleanup):
        self.checkout = checkout
        self.cleanup = cleanup
        self.waits = {}
        self.log = home / "output.txt"
        self.work = home / "work"
        self.work.mkdir()
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("JOBKIT_")}
        python = {"PYTHONPATH": str(checkout.folder), "PYTHONDONTWRITEBYTECODE": "", "PYTHONUNBUFFERED": "1"}
        self.environment = inherited | own_data(home) | python

    @contextmanager
    def timing(self, wait=""):
        """Record the block's duration under the name `wait`, unless the block raises."""
        started_at = time.perf_counter()
        yield
        self.waits[wait] = time.perf_counter() - started_at

    def start(self, command):
        """Start a command line that runs until the scenario ends. Its output replaces the previous one's."""
        program, *arguments = shlex.split(command)
        self.log.unlink(missing_ok=True)
        with self.log.open("wb") as log:
            self.process = Child(
                [sys.executable, "-P", *PROGRAMS[program], *arguments],
                cwd=self.work,
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
        self.cleanup.enter_context(self.process)
        watchdog = threading.Timer(MAX_SECONDS, self.process.terminate)
        watchdog.start()
        self.cleanup.callback(watchdog.cancel)

    def wait_for(self, pattern):
        """Wait until the latest command has printed something that matches `pattern`, and return the match."""
        while True:
            has_ended = self.process.poll() is not None
            output = self.log.read_text(encoding="utf-8", errors="replace")
            if match := re.search(pattern, output):
                return match
            assert not has_ended, f"no {pattern!r} in {output[-300:]!r}"
            time.sleep(0.01)

    def run(self, command, pattern="", exit_code=0):
        """Run a command line to its end, and check its output and exit code."""
        self.start(command)
        self.process.wait()  # with a timeout, this would poll only every 50 ms
        output = self.wait_for(pattern).string
        assert self.process.returncode == exit_code, f"exit code {self.process.returncode}: {output[-300:]!r}"

    def serve(self, command):
        """Start `jobkit board`, `build` or `lab`, and return the first link that it prints with a key."""
        options = f"--port {self.find_port()}"
        if command.startswith("jobkit lab"):
            options += f" --jupyter-port {self.find_port()}"
        if not command.startswith("jobkit board"):
            options += " --no-browser"
        self.start(f"{command} {options}")
        return self.wait_for(r"(?s)(http://\S+/secret-\S+).*Ctrl-C stops it")[1]

    def find_port(self):
        with socket.create_server(("127.0.0.1", 0)) as free:
            return free.getsockname()[1]

    def open_browser(self):
        """Return a page in a new browser, whose cache is empty."""
        playwright = self.cleanup.enter_context(sync_playwright())
        browser = self.cleanup.enter_context(
            playwright.chromium.launch(executable_path=CHROMIUM, args=["--disable-gpu"])
        )
        page = browser.new_page(viewport={"width": 1366, "height": 650}, bypass_csp=True)
        page.set_default_timeout(60_000)
        return page

    def write_answer(self, exercise, source):
        answer = self.work / "answers" / f"{exercise.id}.py"
        answer.parent.mkdir(exist_ok=True)
        answer.write_text(source, encoding="utf-8")

    def finish_course(self):
        """Save the progress of a learner who has done everything, but has missed ten questions."""
        progress = Progress.read(self.work)
        for exercise in catalogue():
            self.write_answer(exercise, right_answer(exercise))
            progress.record_start(exercise.id)
            state = progress.of(exercise.id)
            state.passed = True
            state.has_passed = True
        progress.missions = dict.fromkeys(MISSIONS, 9)
        progress.course.finished = list(IDEAS)
        progress.course.watched = list(SCENARIOS)
        progress.course.missed = [f"story/{name}" for name in list(SCENARIOS)[:10]]
        progress.write()

    def fill_store(self, jobs):
        """Create jobs.db with this many jobs. A tenth are dead letters, and the others are pending."""
        with open_queue(f"sqlite:///{self.work}/jobs.db") as queue:
            for _ in range(jobs // 100):
                queue.submit_many(["mail"] * 100)
                for lease in queue.poll_many("worker", 60_000, 10):
                    queue.fail(lease.job_id, lease.token, "ConnectionError: no route", permanent=True)


def right_answer(exercise):
    """Return the solution with one more line, because the solution itself gets no points."""
    return exercise.text("solution.py") + "\nMINE = True\n"


def wait_until_shown(page, selector):
    """Wait for a CSS selector to match. A locator's own wait would look only twice a second."""
    page.wait_for_function("selector => document.querySelector(selector)", arg=selector, polling=20)


@contextmanager
def new_user(checkout):
    with TemporaryDirectory(ignore_cleanup_errors=True) as home, ExitStack() as cleanup:
        yield User(checkout, Path(home), cleanup)


def warm_up(checkout):
    """Compile the checkout and the libraries that it uses, and check that Python imports the kit from there."""
    with new_user(checkout) as user:
        folders = [str(checkout.folder / name) for name in ("exercises", "jobqueue", "notebooks", "webui")]
        user.run(f"python -m compileall -q {shlex.join(folders)}")
        imports = "import ipykernel.kernelapp, ipywidgets, jupyterlab.labapp, webui.app"
        user.run(f"python -c '{imports}; print(webui.__file__)'", re.escape(str(checkout.folder / "webui")))
        user.run("pytest", exit_code=5)  # pytest compiles its plugins itself; 5 means that it found no tests
