"""Checks each saved version of the answer, and records its scenes, while the page goes on asking."""

import secrets
import threading
from collections.abc import Callable
from concurrent.futures import CancelledError, Future
from typing import TypeVar

from exercises.grader.judging.answer_session import Answer
from exercises.grader.judging.answers import AnswerFile, source_of
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import CheckResult, Verdict
from webui.cli.checking import Checked, check_answer
from webui.workbench.race import record_race
from webui.workbench.scenes import SCENES, record
from webui.workbench.world import Caption, Frame

T = TypeVar("T")


class Revision:
    """One version of the answer. With `in_cell`, lines are numbered as in a cell, whose first is the magic."""

    def __init__(self, exercise: Exercise, file: AnswerFile, text: bytes, *, in_cell: bool) -> None:
        self.id = secrets.token_hex(8)
        self.content = (text, file.helpers(text))
        self.is_outdated = False
        self.verdicts: dict[str, Verdict] = {}  # of the checks so far, by name
        self._exercise = exercise
        self._file = file
        self._in_cell = in_cell
        self._scenes: dict[int, Future[list[Frame]]] = {}
        self._lock = threading.Lock()  # two tabs can ask for one scene
        self._check = _in_background(
            lambda: check_answer(exercise, file, text, shows_task=True, in_cell=in_cell, on_result=self._note)
        )

    def checked(self) -> Checked | None:
        """Return the result of all checks; None while they run."""
        return _if_ready(self._check)

    def frames(self, task: int) -> list[Frame] | None:
        """Return the frames of a task's scene; None while they're being recorded."""
        with self._lock:
            if task not in self._scenes:
                self._scenes[task] = _in_background(lambda: self._record(task))
        return _if_ready(self._scenes[task])

    def _note(self, result: CheckResult) -> None:
        if self.is_outdated or not threading.main_thread().is_alive():
            raise CancelledError  # the check ends its process, and saves no progress
        self.verdicts[result.name] = result.verdict

    def _record(self, task: int) -> list[Frame]:
        text, helpers = self.content
        try:
            source = source_of(text)
        except ValueError:
            return [Frame(Caption("Your queue can't start.", "Python can't read the file as text.", "dead"))]
        answer = Answer(f"\n{source}" if self._in_cell else source, self._file.path, helpers)
        if task in SCENES:
            return record(self._exercise, answer, task)
        return record_race(self._exercise, answer, self._check.result().result)


class Revisions:
    """A board's latest `Revision`, for each way to number the lines."""

    def __init__(self) -> None:
        self._latest: dict[bool, Revision] = {}
        self._lock = threading.Lock()

    def current(self, exercise: Exercise, file: AnswerFile, *, in_cell: bool, again: bool = False) -> Revision:
        """Return the revision of what is in the file now. Raise `ExerciseError` if it can't be read."""
        with self._lock:
            text = file.read(exercise)
            content = (text, file.helpers(text))
            for revision in self._latest.values():
                if again or revision.content != content:
                    revision.is_outdated = True
            if in_cell not in self._latest or self._latest[in_cell].is_outdated:
                self._latest[in_cell] = Revision(exercise, file, text, in_cell=in_cell)
            return self._latest[in_cell]


def _in_background(compute: Callable[[], T]) -> Future[T]:
    future: Future[T] = Future()

    def run() -> None:
        try:
            future.set_result(compute())
        except Exception as error:  # `_if_ready` raises it in a request's thread
            future.set_exception(error)

    # No daemon, so that a board that stops leaves no process or folder of the answer behind.
    threading.Thread(target=run, daemon=False).start()
    return future


def _if_ready(future: Future[T]) -> T | None:
    if not future.done() or isinstance(future.exception(), CancelledError):
        return None
    return future.result()
