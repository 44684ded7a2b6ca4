"""Lesson 01b's Django app: the learner writes its files in cells, and each run is a new process.

Without Django and Celery, a run with the lesson's own files comes from `recorded/`. `notice` says so once.
"""

import json
import os
import subprocess
import sys
import tempfile
from hashlib import sha256
from importlib.util import find_spec
from pathlib import Path
from typing import Any, ClassVar

from jobqueue.installation import install_command
from jobqueue.simulation.drawing.svg import tag
from lesson.display import IN_BROWSER, PRE, Shown, card, status_line
from lesson.scene_parts import setup

RECORDED = Path(__file__).parents[2] / "recorded" / "01b_shop.json"
FILES = ("models.py", "views.py", "celery.py", "tasks.py", "tests.py")
_WORKERS = ("later", "fast", "off")
_LONGEST_SECONDS = 120


class ShopRun(Shown):
    """The output of one run of the Django shop. `outcome` is a short result to compare a guess with."""

    def __init__(self, html: str, text: str, outcome: str) -> None:
        super().__init__(html, text)
        self.outcome = outcome


class DjangoShop:
    """A Django app called `shop`, at first without files. `%%shop` writes into the newest one.

    Attributes:
        results: what each run found, by a hash of its files and its options. That's what gets recorded.
    """

    _newest: ClassVar["DjangoShop | None"] = None

    def __init__(self) -> None:
        self.files: dict[str, str] = {}
        self.results: dict[str, Any] = {}
        self._has_said_recorded = False
        DjangoShop._newest = self

    def notice(self) -> Shown | None:
        """Say that the runs are recorded, and how to get live ones. Show nothing if they're live."""
        why = why_not_live()
        if not why or self._has_said_recorded:
            return None
        self._has_said_recorded = True
        (versions,) = {found["versions"] for found in _recorded().values()}
        words = f"The results in this lesson are recorded runs, with {versions}."
        return Shown(card([tag("b", words), tag("div", why)]), f"{words} {why}", essay=card([tag("b", words)]))

    @classmethod
    def write(cls, name: str, source: str) -> Shown | None:
        """Save a cell as one of the shop's files: this is the magic `%%shop tasks.py`."""
        if name.strip() not in FILES:
            return _problem(f"After %%shop, name one of the shop's files: {', '.join(FILES)}.")
        if cls._newest is None:
            return _problem("There is no shop yet. Run the cells above this one first.")
        cls._newest.files[name.strip()] = source.strip() + "\n"
        return None

    def place_order(self, worker: str = "later", mail_failures: int = 0) -> ShopRun:
        """Send one request to the view `place_order`, and show what the view and the worker do.

        Args:
            worker: "later" takes a task after the request, "fast" even before the view's commit, "off" never.
            mail_failures: how often the mail server refuses the connection before it works.
        """
        if worker not in _WORKERS or type(mail_failures) is not int or mail_failures < 0:
            return _problem(f"Choose a worker from {', '.join(_WORKERS)}, and 0 or more mail_failures.")
        found = self._run({"do": "order", "worker": worker, "mail_failures": mail_failures})
        if isinstance(found, ShopRun):
            return found
        # Rows for `scenes.setup`: an icon, a title, and then a box for each step.
        rows = {"view": ["code", "The view"], "worker": ["job", "The worker"]}
        for number, (who, look, words) in enumerate(found["steps"], start=1):
            rows[who].append(f"{look}: {number}. {words}")
        left = [rows["view"]]
        if any(who == "worker" for who, _, _ in found["steps"]):
            left.append(rows["worker"])
        if found["states"]:
            left.append(["store", "Result backend", *found["states"]])

        has_failed = any(who == "view" and look == "dead" for who, look, _ in found["steps"])
        page = "an error page" if has_failed else "the page"
        emails = found["emails"]
        inbox = {0: "no email", 1: "1 email"}.get(emails, f"{emails} emails")
        right = [["person", "Ada", f"gets {page} after {found['seconds']} s"], ["mail", "Her inbox", inbox]]
        drawn = setup({"left": left, "right": right, "titles": ["What ran, in this order", "What Ada sees"]})
        return self._with_source(drawn, found, f"{page}, {inbox}")

    def crash_test(self) -> ShopRun:
        """Run the crash test in `tests.py`, and show its report."""
        found = self._run({"do": "test"})
        if isinstance(found, ShopRun):
            return found
        report = Shown(found["html"], found["text"])
        return self._with_source(report, found, "yes" if found["is_unsafe"] else "no")

    def _with_source(self, shown: Shown, found: dict[str, Any], outcome: str) -> ShopRun:
        """Return a run's output with a note on whether it's live, or recorded if no notice has said so yet."""
        if not why_not_live():
            live = f"Run just now, with {found['versions']}."
            return ShopRun(shown.html + tag("small", live), f"{shown.text}\n{live}", outcome)
        if notice := self.notice():
            return ShopRun(notice.html + shown.html, f"{notice.text}\n{shown.text}", outcome)
        return ShopRun(shown.html, shown.text, outcome)

    def _run(self, asked: dict[str, Any]) -> dict[str, Any] | ShopRun:
        """Return the result of a live or recorded run of the shop; a `ShopRun` with a message on failure.

        `asked` is the argument of `l01b_process.py`. The result is what its `place_order` or `crash_test`
        returns.
        """
        key = sha256(json.dumps([self.files, asked], sort_keys=True).encode()).hexdigest()[:16]
        if why := why_not_live():
            recorded: dict[str, Any] | None = _recorded().get(key)
            if recorded is None:
                return _problem(f"Only the lesson's own code, run from top to bottom, is recorded. {why}")
            return recorded
        with tempfile.TemporaryDirectory(prefix="jobkit-shop-", ignore_cleanup_errors=True) as folder:
            Path(folder, "shop").mkdir()
            for name, source in {"__init__.py": "", **self.files}.items():
                Path(folder, "shop", name).write_text(source, encoding="utf-8")
            with status_line() as say:
                say("Starting Django and Celery. This takes a few seconds.")
                problem = _in_a_process(asked, Path(folder).resolve())
            if problem:
                return _problem(problem)
            found: dict[str, Any] = json.loads(Path(folder, "result.json").read_text(encoding="utf-8"))
        self.results[key] = found
        return found


def _in_a_process(asked: dict[str, Any], folder: Path) -> str:
    """Run the shop in a subprocess. Return its error with the learner's lines that led to it; "" if none."""
    command = [sys.executable, "-P", str(Path(__file__).with_name("l01b_process.py")), json.dumps(asked)]
    # Celery prefers these variables to its settings, and they could name the learner's real broker.
    ours = {name: value for name, value in os.environ.items() if not name.startswith(("CELERY_", "DJANGO_"))}
    try:
        done = subprocess.run(  # noqa: S603 - our own program
            command,
            cwd=folder,
            env=ours | {"PYTHONUTF8": "1"},
            capture_output=True,
            timeout=_LONGEST_SECONDS,
            check=False,
        )
    except subprocess.TimeoutExpired:
        return f"The shop was stopped after {_LONGEST_SECONDS} s. Does its code have an endless loop?"
    if (folder / "result.json").exists():
        return ""
    said = done.stderr.decode(errors="replace").strip()
    start = said.find(f'  File "{folder}')
    if start <= 0:  # no line of the learner's is in the traceback, so only the error is shown
        start = said.rfind("\n") + 1
    return "The shop didn't run:\n" + said[start:].replace(f"{folder}{os.sep}", "")


def why_not_live() -> str:
    """Return why the shop can't run here, or an empty string if it can."""
    if IN_BROWSER:
        return "To run your own code, install the kit: Python in a browser can't start Django and Celery."
    if os.environ.get("JOBKIT_COMPARE") == "recorded":
        return "Live runs are switched off here."
    if find_spec("django") is None or find_spec("celery") is None:
        return f"To run it live, and to change it, type this in a terminal: {install_command('django')}"
    return ""


def _recorded() -> dict[str, Any]:
    runs: dict[str, Any] = json.loads(RECORDED.read_text(encoding="utf-8"))
    return runs


def _problem(words: str) -> ShopRun:
    return ShopRun(card([tag("pre", words, style=PRE)], right=False), words, "no run")
