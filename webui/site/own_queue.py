"""Runs in a visitor's browser: answers the requests of an exercise's page, and checks the answer.

`static/js/site/own_queue_worker.js` makes one `Board`, in a worker that the page can end. This Python has one
thread. So the board answers requests *inside* a check, between two commands to the answer.

The page keeps the learner's files in its storage, and the work folder here is only a copy. A request brings
the files if another tab has changed them, and a reply takes them back if they have changed here. All
exercises share the files. If two tabs change them at once, the page refuses the later reply, and that board
merges its changes into the other's.
"""

import json
import os
from collections import deque
from collections.abc import Callable
from http import HTTPStatus
from importlib import import_module
from pathlib import Path, PurePosixPath
from typing import Any, NamedTuple, Protocol, TypedDict
from urllib.parse import parse_qsl, urlsplit

from exercises.course import IDEAS, OWN_QUEUE, PATHS, PAY_ONCE, CourseStep
from exercises.files import write_whole
from exercises.grader import ExerciseError
from exercises.grader.checking import save
from exercises.grader.judging.catalogue import find
from exercises.grader.process.browser_answer import CALL_SLOWDOWN, PAGE, BrowserAnswer
from exercises.grader.process.watchdog import awake_seconds
from exercises.grader.progress.progress_file import ExerciseProgress
from webui.site import bridge
from webui.workbench.bench import Workbench
from webui.workbench.editor_requests import reply_to
from webui.workbench.guidance import FileState
from webui.workbench.revisions import Revision
from webui.workbench.tab import Tab

_OTHER_WAYS = (
    "To test that, download your file, and load it into this page in a recent Chrome, Edge or Firefox."
)
_NO_JSPI = f"This browser can't run two threads on your code, because it lacks JSPI. {_OTHER_WAYS}"
_HAS_CRASHED = (
    "Python crashed in this browser, so it has stopped running two threads on your code. "
    "Press Check again, or download your file and load it into this page in another browser."
)
TROUBLES = {
    "hang": (
        "Your code didn't return, so Python had to restart and can't tell which line was running. Look for a "
        "call that never finishes, such as sum(itertools.count()), or one that waits forever. Then press Run."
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


class _Stored(NamedTuple):
    """The files as the page has them, and what their progress says of this board's exercise."""

    files: dict[str, StoredFile]
    state: ExerciseProgress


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


class _CautiousWorkbench(Workbench):
    """Runs no answer that has ended the last Python, until the learner changes it or presses Run."""

    trouble = ""
    _troubled_text: bytes | None = None

    def check_part_one(self) -> None:
        if self.trouble and self.file_state() is FileState.CHECKS_PART_ONE:
            raise ExerciseError(
                "Python had to restart before part one was checked. Go to part one, and press Run."
            )
        super().check_part_one()

    def revision(self, *, in_cell: bool = False, again: bool = False) -> Revision | None:
        if self.trouble and not again and not self.waits_for_part_one():
            text = self.file.read(self.exercise)
            if self._troubled_text in {None, text}:
                self._troubled_text = text
                raise ExerciseError(self.trouble)
        self.trouble = ""
        return super().revision(in_cell=in_cell, again=again)


def _can_take(step: CourseStep) -> bool:
    return not step.exercise or step.exercise in bridge.packed_site().with_a_page


class Board:
    """The board of one tab.

    Args:
        top: The site's own address.
        worker: Brings the requests.
        folder: An empty work folder.
        trouble: Why the page has ended the last Python: "crash", one of `TROUBLES`, or empty if it hasn't.
        exercise: The short name of the tab's exercise.
    """

    def __init__(
        self, top: str, worker: Worker, folder: Path, trouble: str = "", exercise: str = OWN_QUEUE
    ) -> None:
        self._top = top
        self._worker = worker
        self._folder = folder
        self._stored = _Stored({}, ExerciseProgress())
        self._stored_before_reply = self._stored
        self._checks = deque[Callable[[], None]]()
        self._scenes = deque[Callable[[], None]]()  # and examples: they are short, so a check lets them pass
        self._is_answering = False
        self._has_shown_revision = False

        bridge.add_teachers_exercises()
        self._bench = _CautiousWorkbench(find(exercise), folder, self._start)
        self._bench.trouble = TROUBLES.get(trouble, "")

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
        if request.get("hasRefusedReply"):
            self._stored = self._stored_before_reply
        if "files" in request:
            self._copy_in(request["files"])
        if self._bench.part.has_scenes and not self._bench.waits_for_part_one():
            self._bench.create_files()

        address = urlsplit(request["url"])
        action = PurePosixPath(address.path).stem
        if action == "moves":
            # Only a tab in view makes moves, so hidden tabs don't all store this at the same moment.
            self._note_course(request["course"])
            step = dict(parse_qsl(address.query))["task"]
            status, body = self._move(step, dict(parse_qsl(request["body"])))
        else:
            file, status = reply_to(self._bench, action, json.loads(request["body"]))
            body = json.dumps(file)

        reply: dict[str, Any] = {"status": status, "body": body, "canRace": PAGE.can_race}
        self._stored_before_reply = self._stored
        files = self._read_files()
        self._stored = _Stored(files, self._state())
        if files != self._stored_before_reply.files:
            reply["changed"] = {"files": files, **self._standing()}
        return reply

    def _move(self, step: str, form: dict[str, str]) -> tuple[int, str]:
        if form.get("move") == "check":  # "Check again"
            PAGE.can_race = self._worker.has_jspi
        view = Tab(self._bench, self._bench.steps[step], form, can_take=_can_take).move()
        self._has_shown_revision = True
        if view is None:
            return HTTPStatus.NO_CONTENT, ""
        return HTTPStatus.OK, bridge.rendered(self._top, "workbench/world.html", view.variables())

    def _copy_in(self, files: dict[str, StoredFile]) -> None:
        """Make the changes that the page has seen. A check can have written other files meanwhile."""
        own_state = self._state()
        has_unstored_result = own_state != self._stored.state
        for name in self._stored.files.keys() - files.keys():
            (self._folder / name).unlink(missing_ok=True)
        for name, file in files.items():
            if file != self._stored.files.get(name):
                write_whole(self._folder / name, file["content"].encode("latin-1"))
                os.utime(self._folder / name, (file["seconds"], file["seconds"]))

        if has_unstored_result:  # all exercises have their progress in one file
            progress = self._bench.progress()
            progress.exercises[self._bench.exercise.id] = own_state
            save(progress)
        self._stored = _Stored(files, self._stored.state if has_unstored_result else self._state())

    def _state(self) -> ExerciseProgress:
        return self._bench.progress().of(self._bench.exercise.id)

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
        progress = self._bench.progress()
        finished = [idea.number for idea in IDEAS.values() if f"lessons/{idea.lesson}" in course["done"]]
        path = course["path"] if course["path"] in PATHS else progress.course.path
        if (finished, path) != (progress.course.finished, progress.course.path):
            progress.course.finished = finished
            progress.course.path = path
            save(progress)

    def _standing(self) -> dict[str, Any]:
        """Return what the page shows before Python has started, and what the site's map counts as done."""
        bench = self._bench
        state = self._state()
        progress = bench.progress()
        ticks = [str(task) for task in sorted(progress.earned_tasks(bench.exercise))]
        ticks += [name for name, step in bench.steps.items() if step.has_been_won(progress)]
        key = f"exercises/{bench.exercise.short}"
        done = [f"{key}#task-{tick}" for tick in ticks]
        if state.has_passed:
            done.append(key)
        held_up = [
            f"{key}#task-{name}"
            for name, step in bench.steps.items()
            if progress.is_held_up(bench.exercise, step.task)
        ]
        if held_up:
            held_up.append(key)
        if state.is_pay_outdated:
            held_up.append(f"{key}#task-{PAY_ONCE}")
        undecided = [f"{key}#task-{task}" for task in state.undecided_tasks]
        opened, _status = reply_to(bench, "open", {})
        return {
            "opened": opened,
            "step": bench.current_step(),
            "ticks": ticks,
            "done": done,
            "undecided": undecided,
            "heldUp": {bench.exercise.short: held_up},
        }
