"""Implements `lesson.DjangoShop`, the lesson's Django app, whose files the learner writes with `%%shop`.

Each run writes the files into a temporary folder, and starts `process.py` there. Its result is a dict,
which this module draws. Without Django and Celery, the result of a run with the lesson's own files comes from
`recorded/` instead. `notice` says so once.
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

from jobqueue.display.svg import tag
from jobqueue.installation import NO_COLORS, install_command
from lesson.display import PRE, Shown, card
from lesson.kernel import IN_BROWSER, status_line
from lesson.scene_parts import setup

RECORDED = Path(__file__).parents[3] / "recorded" / "your_first_real_job.json"
FILES = ("models.py", "views.py", "celery.py", "tasks.py", "tests.py")
_WORKERS = ("later", "fast", "off")
_MAX_RUN_SECONDS = 120


class ShopRun(Shown):
    """The output of one run of the Django shop.

    `outcome` is a short result to compare a guess with.
    """

    def __init__(self, html: str, text: str, outcome: str) -> None:
        super().__init__(html, text)
        self.outcome = outcome


class NoRunError(Exception):
    """The Django shop couldn't run, for a reason that the message explains to the learner."""


class DjangoShop:
    """A Django app called `shop`, which starts without any files.

    `%%shop` writes its files into the newest `DjangoShop`.

    Attributes:
        results: each run's result, by a hash of its files and its options. The recording is made from this.
    """

    _newest: ClassVar["DjangoShop | None"] = None

    def __init__(self) -> None:
        self.files: dict[str, str] = {}
        self.results: dict[str, Any] = {}
        self._has_said_recorded = False
        DjangoShop._newest = self

    def notice(self) -> Shown | None:
        """Return a card that says that the runs are recorded, and how to get live runs.

        Return None if the runs are live, or if the card was already returned once.
        """
        why = why_not_live()
        if not why or self._has_said_recorded:
            return None
        self._has_said_recorded = True
        (versions,) = {result["versions"] for result in _load_recorded_runs().values()}
        message = f"The results in this lesson are recorded runs, with {versions}."
        return Shown(
            card([tag("b", message), tag("div", why)]), f"{message} {why}", essay=card([tag("b", message)])
        )

    @classmethod
    def write(cls, name: str, source: str) -> Shown | None:
        """Save a cell's source as one of the shop's files.

        This implements the cell magic, as in `%%shop tasks.py`.
        """
        if name.strip() not in FILES:
            return _build_error_output(f"After %%shop, name one of the shop's files: {', '.join(FILES)}.")
        if cls._newest is None:
            return _build_error_output("There is no shop yet. Run the cells above this one first.")
        cls._newest.files[name.strip()] = source.strip() + "\n"
        return None

    def place_order(self, worker: str = "later", mail_failures: int = 0) -> ShopRun:
        """Send one request to the view `place_order`, and show what the view and the worker do.

        Args:
            worker: "later" takes a task after the request, "fast" even before the view's commit, "off" never.
            mail_failures: how often the mail server refuses the connection before it works.
        """
        if worker not in _WORKERS or type(mail_failures) is not int or mail_failures < 0:
            return _build_error_output(
                f"Choose a worker from {', '.join(_WORKERS)}. mail_failures must be 0 or more."
            )
        try:
            result = self._run_or_replay({"do": "order", "worker": worker, "mail_failures": mail_failures})
        except NoRunError as error:
            return _build_error_output(str(error))

        has_failed = any(who == "view" and look == "dead" for who, look, _words in result["steps"])
        page = "an error page" if has_failed else "the page"
        inbox = {0: "no email", 1: "1 email"}.get(result["emails"], f"{result['emails']} emails")
        facts = {
            "titles": ["What ran, in this order", "What Ada sees"],
            "left": _build_step_rows(result),
            "right": [
                ["person", "Ada", f"gets {page} after {result['seconds']} s"],
                ["mail", "Her inbox", inbox],
            ],
        }
        return self._add_live_or_recorded_note(setup(facts), result, outcome=f"{page}, {inbox}")

    def crash_test(self) -> ShopRun:
        """Run the crash test in `tests.py`, and show its report."""
        try:
            result = self._run_or_replay({"do": "test"})
        except NoRunError as error:
            return _build_error_output(str(error))
        report = Shown(result["html"], result["text"])
        return self._add_live_or_recorded_note(report, result, outcome="yes" if result["is_unsafe"] else "no")

    def _add_live_or_recorded_note(self, shown: Shown, result: dict[str, Any], outcome: str) -> ShopRun:
        """Return a run's output with a note that says whether the run is live or recorded.

        A recorded run gets the note only if `notice` hasn't shown it yet.
        """
        if not why_not_live():
            live = f"This ran just now, with {result['versions']}."
            return ShopRun(shown.html + tag("small", live), f"{shown.text}\n{live}", outcome)
        if notice := self.notice():
            return ShopRun(notice.html + shown.html, f"{notice.text}\n{shown.text}", outcome)
        return ShopRun(shown.html, shown.text, outcome)

    def _run_or_replay(self, request: dict[str, Any]) -> dict[str, Any]:
        """Return the result of `process.py` for a request, from a live or a recorded run.

        Raise `NoRunError` if there is no result.
        """
        key = sha256(json.dumps([self.files, request], sort_keys=True).encode()).hexdigest()[:16]
        if why := why_not_live():
            recorded: dict[str, Any] | None = _load_recorded_runs().get(key)
            if recorded is None:
                raise NoRunError(
                    f"The recording only covers the lesson's unchanged code, run from top to bottom. {why}"
                )
            return recorded

        with tempfile.TemporaryDirectory(prefix="jobkit-shop-", ignore_cleanup_errors=True) as folder:
            Path(folder, "shop").mkdir()
            for name, source in {"__init__.py": "", **self.files}.items():
                Path(folder, "shop", name).write_text(source, encoding="utf-8")
            with status_line() as say:
                say("Starting Django and Celery. This takes a few seconds.")
                result = _run_shop_process(request, Path(folder).resolve())
        self.results[key] = result
        return result


def _build_step_rows(result: dict[str, Any]) -> list[list[str]]:
    """Return the picture's rows for the view, the worker and the result backend.

    As `setup` expects, each row has an icon, a title, and then a box for each step.
    """
    boxes: dict[str, list[str]] = {"view": [], "worker": []}
    for number, (who, look, text) in enumerate(result["steps"], start=1):
        boxes[who].append(f"{look}: {number}. {text}")

    rows = [["code", "The view", *boxes["view"]]]
    if boxes["worker"]:
        rows.append(["job", "The worker", *boxes["worker"]])
    if result["states"]:
        rows.append(["store", "Result backend", *result["states"]])
    return rows


def _run_shop_process(request: dict[str, Any], folder: Path) -> dict[str, Any]:
    """Run the shop in `folder`, and return its result.

    Raise `NoRunError` if the process writes no result.
    """
    command = [sys.executable, "-P", str(Path(__file__).with_name("process.py")), json.dumps(request)]
    # Celery prefers these variables to its settings, and they could name the learner's real broker.
    environment = {
        name: value for name, value in os.environ.items() if not name.startswith(("CELERY_", "DJANGO_"))
    }
    try:
        done = subprocess.run(  # noqa: S603 - our own program
            command,
            cwd=folder,
            env=environment | NO_COLORS | {"PYTHONUTF8": "1"},
            capture_output=True,
            timeout=_MAX_RUN_SECONDS,
            check=False,
        )
    except subprocess.TimeoutExpired:
        message = f"The shop was stopped after {_MAX_RUN_SECONDS} s. Does its code have an endless loop?"
        raise NoRunError(message) from None
    if not (folder / "result.json").exists():
        traceback = _trim_traceback(done.stderr.decode(errors="replace").strip(), folder)
        raise NoRunError(f"The shop didn't run:\n{traceback}")
    result: dict[str, Any] = json.loads((folder / "result.json").read_text(encoding="utf-8"))
    return result


def _trim_traceback(traceback: str, folder: Path) -> str:
    """Return a traceback from its first entry in the learner's files onward.

    If there is no such entry, return only the last line, which has the error.
    """
    start = traceback.find(f'  File "{folder}')
    if start <= 0:
        start = traceback.rfind("\n") + 1
    return traceback[start:].replace(f"{folder}{os.sep}", "")


def why_not_live() -> str:
    """Return why the shop can't run here, or an empty string if it can."""
    if IN_BROWSER:
        return "To run your own code, install the kit. Python in a browser can't start Django and Celery."
    if os.environ.get("JOBKIT_COMPARE") == "recorded":
        return "Live runs are turned off here."
    if find_spec("django") is None or find_spec("celery") is None:
        return f"To run and change the code yourself, type this in a terminal: {install_command('django')}"
    return ""


def _load_recorded_runs() -> dict[str, Any]:
    runs: dict[str, Any] = json.loads(RECORDED.read_text(encoding="utf-8"))
    return runs


def _build_error_output(message: str) -> ShopRun:
    return ShopRun(card([tag("pre", message, style=PRE)], right=False), message, "no run")
