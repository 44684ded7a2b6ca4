"""Runs in a visitor's browser: answers the requests of "Build your own queue", and checks the answer.

`static/js/site/own_queue_worker.js` makes one `Board`, in a worker that the page can end. This Python has one
thread. So the board answers requests *inside* a check, between two commands to the answer.

The page keeps the learner's files in its storage, and the work folder here is only a copy. A request brings
the files if another tab has changed them, and a reply takes them back if they have changed here.
"""

import json
import os
from collections import deque
from collections.abc import Callable
from importlib import import_module
from pathlib import Path
from typing import Any, Protocol, TypedDict

from exercises.course import IDEAS, OWN_QUEUE, PATHS, PAY_ONCE
from exercises.files import write_whole
from exercises.grader import ExerciseError
from exercises.grader.checking import save
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.process.browser_answer import CALL_SLOWDOWN, PAGE, BrowserAnswer
from exercises.grader.process.watchdog import awake_seconds
from exercises.grader.progress.progress_file import Progress
from webui.site import bridge
from webui.workbench.revisions import Revision, Revisions
from webui.workbench.routes import current_step, earned_tasks, own_queue, start_answer

_KEY = "none needed"  # only the page that has started this worker can reach it
_OTHER_WAYS = "Download your file, and load it into this page in a recent Chrome, Edge or Firefox."
_NO_JSPI = f"This browser can't run two threads on your code, because it lacks JSPI. {_OTHER_WAYS}"
_HAS_CRASHED = (
    "Python crashed in this browser, so it has stopped running two threads on your code. "
    "Press Check again, or download your file and load it into this page in another browser."
)
TROUBLES = {
    "hang": (
        "Your code didn't return, and Python had to start again, so the line isn't known. Look for one endless "
        "step, such as sum(itertools.count()), or for a wait that nothing ends. Then press Run."
    ),
    "crash without races": (
        "Python crashed on this code, so the check is inconclusive. Look for an endless recursion or a huge "
        "object, and press Run. Or download your file, and load it into this page in another browser."
    ),
}
"""What the page says in place of a check, after it had to end the last Python for one of these reasons."""


class StoredFile(TypedDict):
    """A file in the page's storage. Its content has a character for each byte."""

    content: str
    seconds: int


class Worker(Protocol):
    """The JavaScript around this Python. Requests and replies are JSON."""

    has_jspi: bool

    def next_request(self) -> str:
        """Return a request that has arrived; empty if there is none."""

    def reply(self, reply: str) -> None:
        """Answer the last request."""

    def pause(self) -> object:
        """Return a promise during which requests can arrive; None if the last pause was just now."""

    def answer_runs(self) -> None:
        """Give the page a sign of life. It ends this Python if no other one follows."""

    def answer_has_left(self) -> None:
        """Tell the page to expect no signs of life."""


class _Revisions(Revisions):
    """Runs no answer that has ended the last Python, until the learner changes it or presses Run."""

    trouble = ""
    _troubled_text: bytes | None = None

    def current(self, exercise: Exercise, file: AnswerFile, *, in_cell: bool, again: bool = False) -> Revision:
        if self.trouble and not again:
            text = file.read(exercise)
            if self._troubled_text in {None, text}:
                self._troubled_text = text
                raise ExerciseError(self.trouble)
        self.trouble = ""
        return super().current(exercise, file, in_cell=in_cell, again=again)


class Board:
    """The board of one tab.

    Args:
        top: The site's own address.
        worker: Brings the requests.
        folder: An empty work folder.
        trouble: Why the page has ended the last Python: "crash", one of `TROUBLES`, or empty if it hasn't.
    """

    def __init__(self, top: str, worker: Worker, folder: Path, trouble: str = "") -> None:
        self._top = top
        self._worker = worker
        self._folder = folder
        self._files: dict[str, StoredFile] = {}  # as the page has them
        self._checks = deque[Callable[[], None]]()
        self._scenes = deque[Callable[[], None]]()  # and examples: they are short, so a check lets them pass
        self._is_answering = False
        self._has_shown_revision = False

        revisions = _Revisions(self._start)
        revisions.trouble = TROUBLES.get(trouble, "")
        self._app = bridge.application()
        self._app.config.update(WORK_FOLDER=str(folder), EDITOR_KEY=_KEY)
        self._app.extensions["revisions"] = revisions

        awake_seconds.longest_gap = 1.0
        PAGE.can_race = worker.has_jspi and trouble != "crash"  # stacks are the likeliest cause
        PAGE.no_races = _HAS_CRASHED if worker.has_jspi else _NO_JSPI
        PAGE.slowdown_after_a_stop = 1
        PAGE.between_commands = self._let_the_page_go_on
        PAGE.on_answer_runs = worker.answer_runs
        PAGE.on_answer_leaves = worker.answer_has_left

    def work(self) -> None:
        """Answer the requests that have arrived, and do all that they begin."""
        self._answer_requests()
        # Without JSPI, no request arrives during a check. So the page first has to drop the old verdict.
        while self._checks and self._has_shown_revision:
            PAGE.call_slowdown = CALL_SLOWDOWN  # so the call that a report shows has had its full time
            self._checks.popleft()()
            self._answer_requests()

    def _start(self, work: Callable[[], None], *, is_check: bool) -> None:
        if is_check:
            self._checks.append(work)
            self._has_shown_revision = False
            PAGE.call_slowdown = CALL_SLOWDOWN  # for the new version's scene
        else:
            self._scenes.append(work)

    def _let_the_page_go_on(self) -> None:
        if self._is_answering or not self._worker.has_jspi:
            return
        if promise := self._worker.pause():
            import_module("exercises.grader.races.stacks").wait_for(promise)
            self._answer_requests()

    def _answer_requests(self) -> None:
        self._is_answering = True
        while request := self._worker.next_request():
            BrowserAnswer.step_aside()
            self._worker.reply(json.dumps(self._answer(json.loads(request))))
            while self._scenes:
                self._scenes.popleft()()
            BrowserAnswer.step_aside()  # that of a free play
        self._is_answering = False

    def _answer(self, request: dict[str, Any]) -> dict[str, Any]:
        if "files" in request:
            self._copy_in(request["files"])
        with self._app.test_request_context():
            start_answer()
        self._note_course(request["course"])

        if "move=check" in request["body"].split("&"):  # "Check again"
            PAGE.can_race = self._worker.has_jspi
        status, body = self._post(request["url"], request["type"], request["body"])
        if "/build/moves" in request["url"]:
            self._has_shown_revision = True

        reply: dict[str, Any] = {"status": status, "body": body, "canRace": PAGE.can_race}
        if (files := self._read_files()) != self._files:
            self._files = files
            reply["changed"] = {"files": files, **self._standing()}
        return reply

    def _post(self, url: str, content_type: str, body: str) -> tuple[int, str]:
        headers = {"Content-Type": content_type, "Editor-Key": _KEY}
        status, _, reply = bridge.answer(self._top, "POST", url, headers, body.encode())
        return status, reply.decode()

    def _copy_in(self, files: dict[str, StoredFile]) -> None:
        """Make the changes that the page has seen. A check can have written other files meanwhile."""
        for name in self._files.keys() - files.keys():
            (self._folder / name).unlink(missing_ok=True)
        for name, file in files.items():
            if file != self._files.get(name):
                write_whole(self._folder / name, file["content"].encode("latin-1"))
                os.utime(self._folder / name, (file["seconds"], file["seconds"]))
        self._files = files

    def _read_files(self) -> dict[str, StoredFile]:
        """Return the learner's own files. The task's text and pytest's set-up are the kit's."""
        files = {}
        for path in self._folder.rglob("*"):
            if path.is_file() and path.suffix != ".md" and path.name != "conftest.py":
                file = StoredFile(
                    content=path.read_bytes().decode("latin-1"), seconds=int(path.stat().st_mtime)
                )
                files[path.relative_to(self._folder).as_posix()] = file
        return files

    def _note_course(self, course: dict[str, Any]) -> None:
        """Copy the visitor's path and lessons from the site's own progress. They decide where a task leads."""
        progress = Progress.read(self._folder)
        finished = [idea.number for idea in IDEAS.values() if f"lessons/{idea.lesson}" in course["done"]]
        path = course["path"] if course["path"] in PATHS else progress.course.path
        if (finished, path) != (progress.course.finished, progress.course.path):
            progress.course.finished = finished
            progress.course.path = path
            save(progress)

    def _standing(self) -> dict[str, Any]:
        """Return what the page shows before Python has started, and what the site's map counts as done."""
        progress = Progress.read(self._folder)
        state = progress.of(own_queue().id)
        with self._app.test_request_context():
            step = current_step()
            ticks = [str(task) for task in sorted(earned_tasks(progress))]
        if state.has_paid_once:
            ticks.append(PAY_ONCE)
        done = [f"exercises/{OWN_QUEUE}#task-{tick}" for tick in ticks]
        if state.has_passed:
            done.append(f"exercises/{OWN_QUEUE}")
        _, opened = self._post(f"{self._top}build/open.html", "application/json", "{}")
        return {"opened": json.loads(opened), "step": step, "ticks": ticks, "done": done}
