"""Checks each saved version of the answer, and records its scenes, while the page goes on asking."""

import secrets
import threading
from collections.abc import Callable
from concurrent.futures import CancelledError, Future
from functools import partial
from typing import Any, Protocol, TypeVar

from exercises.grader.checking import Checked, check_answer, code_of
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import CheckResult, Verdict
from webui.workbench.editing import version_of
from webui.workbench.given_types import given_types
from webui.workbench.pay_once import line_of_pay, pay_once
from webui.workbench.paying import PayingWorld
from webui.workbench.race import record_race
from webui.workbench.scenes import PATIENT_POLICY, SCENES, record, record_scene
from webui.workbench.trials import Output, run_example, run_main
from webui.workbench.world import Caption, Frame

T = TypeVar("T")

_NO_TEXT = "Python can't read the file as text."
UNREADABLE_FRAME = Frame(Caption("Your queue can't start.", _NO_TEXT, "dead"))


class Starter(Protocol):
    """Begins some work, and returns without waiting for it. `is_check` tells the checks from shorter work."""

    def __call__(self, work: Callable[[], None], *, is_check: bool) -> None: ...  # noqa: D102


def in_a_thread(work: Callable[[], None], *, is_check: bool) -> None:  # noqa: ARG001  a `Starter`
    """Begin some work in a new thread."""
    # No daemon, so that a board that stops leaves no process or folder of the answer behind.
    threading.Thread(target=work, daemon=False).start()


class Revision:
    """One version of the answer. With `in_cell`, lines are numbered as in a cell, whose first is the magic."""

    def __init__(
        self, exercise: Exercise, file: AnswerFile, text: bytes, *, in_cell: bool, start: Starter = in_a_thread
    ) -> None:
        self.id = secrets.token_hex(8)
        self.content = (text, file.helpers(text))
        self.version = version_of(text)
        self.is_outdated = False
        self.verdicts: dict[str, Verdict] = {}  # of the checks so far, by name
        self._exercise = exercise
        self.answer = code_of(file, text, in_cell=in_cell)
        self.types = given_types(self.answer.source if self.answer else "", exercise.text("starter.py"))
        self.pay_line = line_of_pay(self.answer.source) if self.answer else 0
        self._runs: dict[str, Future[Any]] = {}  # of scenes and trials, each begun when a page first asks
        self._lock = threading.Lock()  # two tabs can ask for one scene
        self._start = start
        check = partial(
            check_answer, exercise, file, text, shows_task=True, in_cell=in_cell, on_result=self._note
        )
        self._check = self._in_background(check, is_check=True)

    def checked(self) -> Checked | None:
        """Return the result of all checks; None while they run."""
        return _if_ready(self._check)

    def frames(self, task: int) -> list[Frame] | None:
        """Return the frames of a task's scene; None while they're being recorded."""
        if self.answer is None:
            return [UNREADABLE_FRAME]
        if task in SCENES:
            return self._once(f"scene {task}", partial(record, self._exercise, self.answer, task))
        if checked := self.checked():  # it has found the race to show
            return self._once("race", partial(record_race, self._exercise, self.answer, checked.result))
        return None

    def pay_frames(self) -> list[Frame] | None:
        """Return the frames of "Pay once"; None while they're being recorded."""
        if self.answer is None:
            return [UNREADABLE_FRAME]
        scene = partial(record_scene, self._exercise, self.answer, pay_once, PayingWorld, PATIENT_POLICY)
        return self._once("pay", scene)

    def example_output(self, task: int) -> Output | None:
        """Return what a task's example prints; None while it runs."""
        if self.answer is None:
            return Output(problem=_NO_TEXT)
        return self._once(f"example {task}", partial(run_example, self._exercise, self.answer, task))

    def main_output(self) -> Output | None:
        """Return what the file's own main block prints; None while it runs."""
        if self.answer is None:
            return Output()
        return self._once("main", partial(run_main, self._exercise, self.answer))

    def _once(self, name: str, compute: Callable[[], T]) -> T | None:
        """Begin to compute something unless that has begun, and return its result if it's there."""
        with self._lock:
            if name not in self._runs:
                self._runs[name] = self._in_background(compute)
        future: Future[T] = self._runs[name]
        return _if_ready(future)

    def _note(self, result: CheckResult) -> None:
        if self.is_outdated or not threading.main_thread().is_alive():
            raise CancelledError  # the check ends its process, and saves no progress
        self.verdicts[result.name] = result.verdict

    def _in_background(self, compute: Callable[[], T], *, is_check: bool = False) -> Future[T]:
        future: Future[T] = Future()

        def run() -> None:
            if self.is_outdated:  # work that had to wait for its turn
                future.set_exception(CancelledError())
                return
            try:
                future.set_result(compute())
            except Exception as error:  # `_if_ready` raises it in a request's thread
                future.set_exception(error)

        self._start(run, is_check=is_check)
        return future


class Revisions:
    """A board's latest `Revision`, for each way to number the lines."""

    def __init__(self, start: Starter = in_a_thread) -> None:
        self._start = start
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
                self._latest[in_cell] = Revision(exercise, file, text, in_cell=in_cell, start=self._start)
            return self._latest[in_cell]


def _if_ready(future: Future[T]) -> T | None:
    if not future.done() or isinstance(future.exception(), CancelledError):
        return None
    return future.result()
