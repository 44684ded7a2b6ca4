"""Grades one version of a learner's file, and saves a copy of it when it first passes a task."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass

from exercises.course.progress.progress_file import Progress, hash_answer
from exercises.course.progress.rehearsals import is_in_no_hints_challenge
from exercises.grader.judging.answer_session import Unloadable
from exercises.grader.judging.answers import (
    MAX_ANSWER_BYTES,
    AnswerFile,
    EncodingError,
    is_starter,
    read_regular_file,
    source_of,
)
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import CheckResult, Result, Verdict
from exercises.grader.judging.runner import Grading, build_answer_code, decode_answer, run
from exercises.grader.process.workspace import Host, open_host
from exercises.replay.comparing import Replay
from exercises.replay.hints import Finding
from exercises.syntax import dump_definitions

Replays = dict[str, tuple[Replay, Finding] | None]


@dataclass(frozen=True, slots=True)
class PassingVersion:
    """The source of an answer as it first passed a task."""

    task: int
    source: str


class Attempt:
    """One version of a learner's answer, while it's being checked. `open_attempt` creates it.

    Attributes:
        text: The file's bytes.
        code: The code to run; None if the file is too large or isn't text.
        grading: The run of the checks on that code.
        result: The verdicts, once `grade` has ended.
        printed: What the answer has printed, by the check's name. Hidden checks are left out.
        replays: The replays that `explain` has recorded, by the check's name.
        has_hints: False during a rehearsal.
        is_restored: Whether the learner has only repaired an earlier task, so that the next is still unwritten.
    """

    def __init__(
        self, exercise: Exercise, file: AnswerFile, text: bytes, at: Host, *, in_cell: bool, task_in_view: int
    ) -> None:
        self.exercise = exercise
        self.file = file
        self.text = text
        self.task_in_view = task_in_view
        self.code = build_answer_code(file, text, in_cell=in_cell)
        self.source = self.code.source if self.code else ""
        self.result = Result(exercise.id, str(file.path), ())
        self.printed: dict[str, str] = {}
        self.replays: Replays = {}

        before = Progress.read(file.path.parent.parent)
        self.has_hints = not is_in_no_hints_challenge(before, exercise)
        self.versions = VersionKeeper(exercise, file, text)
        kept = self.versions.read_previous_version()
        self.is_restored = self.code is not None and _only_fixes_earlier_task(
            before, exercise, self.source, kept
        )

        has_only_pay = _only_adds_pay_function(self.source, kept)
        worked_on = _find_task_worked_on(before, exercise, text, task_in_view, has_only_pay=has_only_pay)
        begun = max(worked_on, file.get_last_passed_task())
        self.grading = Grading(exercise, self.code, at, begun=begun) if self.code else None


@contextmanager
def open_attempt(
    exercise: Exercise, file: AnswerFile, text: bytes, *, in_cell: bool = False, task_in_view: int = 0
) -> Iterator[Attempt]:
    """Yield an `Attempt` for a file's text, and afterwards end the process that has run its code.

    `task_in_view` is the task on the learner's page, whose checks run first. `build_answer_code` explains
    `in_cell`.
    """
    file.restrict_copy_permissions()
    with open_host() as host:
        yield Attempt(exercise, file, text, host, in_cell=in_cell, task_in_view=task_in_view)


def grade(attempt: Attempt) -> Iterator[CheckResult]:
    """Run the checks, and yield each result as it ends; see `Grading.run`. Then `attempt.result` is final."""
    grading = attempt.grading
    if grading is None:  # this runs nothing, and says why the file can't be read
        attempt.result = run(attempt.exercise, attempt.text, attempt.file.path)
        return
    for check in grading.run(attempt.task_in_view, is_awaited=True):
        has_run = check.verdict not in {Verdict.SKIPPED, Verdict.INCONCLUSIVE}
        if has_run and not check.hidden and check.name not in attempt.printed:
            attempt.printed[check.name] = check.printed or grading.session.printed()
        if not check.is_early:
            attempt.versions.record_check(check)  # first, because the caller can show the pass, or stop here
        yield check
    attempt.result = grading.result


class VersionKeeper:
    """Saves a copy of an answer as soon as it has passed a task and all earlier tasks."""

    def __init__(self, exercise: Exercise, answer: AnswerFile, text: bytes) -> None:
        self.warnings: list[str] = []
        self._answer = answer
        self._text = text
        self._waives_races = exercise.waives_races
        self._open_tasks = [task.number for task in exercise.tasks] if exercise.task_by_task else []
        self._open_checks = {check.name: check.task for check in exercise.checks}
        if answer.list_passing_versions():
            self._detect_restored_version(answer.starter(exercise))

    def record_check(self, check: CheckResult) -> None:
        """Record a finished check, and save a copy of the answer for each task that this check completes."""
        if check.verdict is Verdict.PASS or (check.is_undecided_race and self._waives_races):
            self._open_checks.pop(check.name, None)
        while self._open_tasks and self._open_tasks[0] not in self._open_checks.values():
            task = self._open_tasks.pop(0)
            try:
                self._answer.save_passing_version(task, self._text)
                self._answer.advance_to(task)
            except OSError as problem:
                self.warnings = [f"A copy of this version couldn't be saved: {problem}"]

    def read_previous_version(self) -> PassingVersion | None:
        """Return the version that first passed the previous task, or None if it is missing or unreadable."""
        task = self._answer.get_last_passed_task()
        if path := self._answer.list_passing_versions().get(task):
            with suppress(OSError, Unloadable):
                return PassingVersion(task, decode_answer(read_regular_file(path, MAX_ANSWER_BYTES)))
        return None

    def _detect_restored_version(self, starter: str) -> None:
        """Reset the last passed task if the learner has restored the starter or a saved version.

        Failures in later tasks then aren't reported as something that an edit has broken.
        """
        with suppress(OSError, EncodingError):
            source = source_of(self._text)
            if source.strip() and is_starter(source, starter):
                self._answer.set_last_passed_task(0)
            for task, path in reversed(self._answer.list_passing_versions().items()):
                with suppress(EncodingError):
                    if source == source_of(read_regular_file(path, MAX_ANSWER_BYTES)):
                        self._answer.set_last_passed_task(task)
                        return


def _only_fixes_earlier_task(
    before: Progress, exercise: Exercise, source: str, kept: PassingVersion | None
) -> bool:
    """Return whether the learner has only repaired an earlier task, so that the next one is still unwritten."""
    if kept is None or not before.has_failed_up_to_task(exercise, kept.task):
        return False
    return dump_definitions(source) == dump_definitions(kept.source) or _only_adds_pay_function(source, kept)


def _only_adds_pay_function(source: str, kept: PassingVersion | None) -> bool:
    """Return whether the source defines `pay` and leaves the earlier version's other definitions unchanged."""
    if kept is None:
        return False
    definitions = dump_definitions(source)
    if "pay" not in definitions:
        return False
    return all(
        definitions.get(name) == code for name, code in dump_definitions(kept.source).items() if name != "pay"
    )


def _find_task_worked_on(
    progress: Progress, exercise: Exercise, text: bytes, task_in_view: int, *, has_only_pay: bool
) -> int:
    """Return the number of the last task that the learner has worked on.

    That is the last task shown if they have edited the answer for it, or else the task before. It is 0 unless
    the exercise is shown task by task.
    """
    if not exercise.task_by_task:
        return 0
    state = progress.of(exercise.id)
    is_on_an_earlier_page = 0 < task_in_view < state.task_shown  # as when they tidy up after a pass
    has_no_edit_for_it = state.answer == hash_answer(text) or is_on_an_earlier_page
    is_untouched = has_no_edit_for_it and state.verdict == Verdict.NOT_ATTEMPTED
    return state.task_shown - 1 if is_untouched or has_only_pay else state.task_shown
