"""Shows each check of an exercise as a pytest test. Only the conftest.py in a learner's `answers/` loads it.

The grader runs once for each answer, as in `jobkit check`. A test only shows one verdict of that run.
"""

import bdb
import os
import sys
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path
from typing import Any

import pytest

from exercises.escaping import plain_text
from exercises.grader import ExerciseError
from exercises.grader.debugging.plan import CannotDebugError
from exercises.grader.debugging.session import Session
from exercises.grader.judging import catalogue
from exercises.grader.judging.answers import FOLDER, AnswerFile
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.queues_under_test import subjects
from exercises.grader.judging.records import CheckResult, Result, Verdict
from exercises.grader.lines import Line, wrapped
from exercises.grader.process.interpreter import has_editor_debugger
from exercises.grader.reports import report
from webui.cli.checking import Checked, check_answer
from webui.cli.debug import debug_check
from webui.cli.terminal import say, show

# Learners' conftest.py files import *, so a hook that is added here reaches them too.
__all__ = ["make_queue", "pytest_collect_file", "pytest_runtest_setup", "pytest_terminal_summary"]

_CHECKED = pytest.StashKey[list[Checked]]()


class _CheckFailedError(pytest.fail.Exception, bdb.BdbQuit):  # type: ignore[name-defined, misc]
    """A failed check. After a `BdbQuit`, `--pdb` opens no post-mortem, which would show only the grader."""

    def __init__(self, report_text: str) -> None:
        pytest.fail.Exception.__init__(self, report_text, pytrace=False)


@pytest.hookimpl(wrapper=True)
def pytest_collect_file(
    file_path: Path, parent: pytest.Collector
) -> Generator[None, list[pytest.Collector], list[pytest.Collector]]:
    """Collect an answer as its checks. pytest would import it, and only the grader can stop an endless loop."""
    usual = yield  # what pytest itself would collect from the file
    if file_path.parent.name != FOLDER:
        return usual
    # For the learner's own tests. It comes last, so that their queue.py doesn't hide Python's.
    if str(file_path.parent) not in sys.path:
        sys.path.append(str(file_path.parent))
    if file_path.suffix != ".py" or not catalogue.FOLDER_NAME.fullmatch(file_path.stem):
        return usual
    try:
        known = [folder.name for folder in catalogue.folders()]
    except ExerciseError as problem:
        raise pytest.UsageError(str(problem)) from None
    return [Answer.from_parent(parent, path=file_path)] if file_path.stem in known else usual


@pytest.hookimpl(tryfirst=True)  # before pytest looks for skip marks
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Skip a check that waits for an earlier one. With a mark, pytest names the answer's file and not ours."""
    if not isinstance(item, CheckItem):
        return
    # If the answer can't even be loaded, one failure says why, and the other checks are skipped.
    is_repetition = item.parent.has_reported and _cannot_load(item.parent.checked.result)
    if is_repetition or item.result.verdict is Verdict.SKIPPED:
        item.add_marker(pytest.mark.skip(reason=item.result.reason))


def _cannot_load(result: Result) -> bool:
    """Return whether all checks fail for one reason before their first call, as after a syntax error."""
    first = result.checks[0]
    is_same_everywhere = all(check.reason == first.reason and not check.trace for check in result.checks)
    return first.verdict is Verdict.FAIL and bool(first.reason) and is_same_everywhere


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    """Print each checked answer's points, its clock, and what went wrong with the progress file."""
    if _CHECKED not in config.stash:
        return
    terminalreporter.section("jobkit")
    for checked in config.stash[_CHECKED]:
        exercise, result = checked.exercise, checked.result
        score = f"{exercise.short} {exercise.title}: {result.points} of {result.possible} points."
        if result.passed:
            score += f" Why it works, and what comes next: jobkit check {exercise.short}"
        for text in filter(None, [score, *checked.notes]):
            terminalreporter.line(plain_text(text))


@pytest.fixture
def make_queue() -> Callable[..., tuple[Any, ...]]:
    """Return ex13's `make_queue`, which makes a correct queue and its clock."""
    return next(iter(subjects(catalogue.find("ex13").folder).rights.values()))


class Answer(pytest.Module):
    """A learner's answer to one exercise. If the answer consists of tests, those are collected too."""

    has_reported = False  # whether one of its checks has failed in this run

    @cached_property
    def exercise(self) -> Exercise:
        """The exercise that the file is named after."""
        return catalogue.find(self.path.stem)

    @cached_property
    def checked(self) -> Checked:
        """The grader's run, made when the first check needs it."""
        answer = AnswerFile.of(self.exercise, self._work_folder())
        # `pytest answers` checks them all, but `jobkit hint` should stay with the one that's being edited.
        checked = check_answer(self.exercise, answer, answer.read(self.exercise), only_changes_count=True)
        self.config.stash.setdefault(_CHECKED, []).append(checked)
        return checked

    def _work_folder(self) -> Path:
        """Return the folder that has `answers/`, as a report shows it."""
        try:
            return Path(os.path.relpath(self.path.parents[1]))
        except ValueError:  # on another drive
            return self.path.parents[1]

    def collect(self) -> Iterator[pytest.Item | pytest.Collector]:
        """Yield the learner's own tests, if any, and then a test for each check."""
        try:
            checks = self.exercise.checks
        except ExerciseError as problem:
            raise self.CollectError(str(problem)) from None
        if self.exercise.kind == "tests":
            yield from self._own_tests()
        for check in checks:
            item = CheckItem.from_parent(self, name=check.name)
            item.extra_keyword_matches.add(f"task{check.task}")
            yield item

    def _own_tests(self) -> list[pytest.Item | pytest.Collector]:
        # A failed `assert` shows its values only in a rewritten module, whose name depends on the import mode.
        names = {self.path.stem, f"{FOLDER}.{self.path.stem}"}
        pytest.register_assert_rewrite(*(names - set(sys.modules)))
        try:
            return list(super().collect())
        except (Exception, SystemExit):  # the checks say why, and the other answers can still run
            return []


class CheckItem(pytest.Item):
    """One check of an exercise."""

    parent: Answer

    @property
    def result(self) -> CheckResult:
        """This check's part of the grader's run."""
        try:
            results = self.parent.checked.result.checks
        except ExerciseError as problem:
            raise pytest.fail.Exception(str(problem), pytrace=False) from None
        return next(result for result in results if result.name == self.name)

    def runtest(self) -> None:
        """Fail with the report, unless the check has passed. If a debugger was asked for, run that first."""
        has_passed = self.result.verdict is Verdict.PASS
        lines = [] if has_passed else _report(self.parent.checked, self.result)
        wants_post_mortem = self.config.getoption("usepdb", default=False) and not has_passed
        if wants_post_mortem or self.config.getoption("trace", default=False) or has_editor_debugger():
            self._debug(lines)
        elif self._can_step_through():
            lines.append(Line("To step through it, run pytest again with --pdb."))
        if not has_passed:
            self.parent.has_reported = True
            raise _CheckFailedError("\n".join(line.text for line in lines))

    def _can_step_through(self) -> bool:
        """Return whether this check has failed in a way that a debugger can show."""
        if self.parent.exercise.kind == "tests" or self.result.hidden or self.result.schedule:
            return False
        return self.result.verdict is Verdict.FAIL and bool(self.result.trace)

    def _debug(self, report_lines: list[Line]) -> None:
        """Show the report, and run this check again with the answer in this process."""
        checked = self.parent.checked
        session = Session(checked.exercise, checked.answer, checked.text)
        with _uncaptured(self.config):
            say()
            show(report_lines)
            try:
                plan = session.plan(self.result)
            except CannotDebugError as refusal:
                show(wrapped(str(refusal), "strong"))
                return
            if not debug_check(session, plan):
                # `pytest.exit` would drop this check's verdict, and the run would end with "16 passed".
                self.session.shouldstop = "Quitting debugger"

    def repr_failure(self, excinfo: pytest.ExceptionInfo[BaseException], style: Any = None) -> Any:
        """Show the report alone. pytest's closing list gets the broken promise, and not the report's title."""
        failure = super().repr_failure(excinfo, style)
        crash = getattr(failure, "reprcrash", None)
        if crash is not None and excinfo.errisinstance(pytest.fail.Exception):
            promise = _broken_promise(self.parent.exercise, self.result)
            crash.message = plain_text(self.result.reason or self.result.cause or promise)
            crash.path, crash.lineno = str(self.path), self.result.line.number if self.result.line else 1
        return failure

    def reportinfo(self) -> tuple[Path, int, str]:
        """Return where an editor shows this test, and its title in a failure."""
        return self.path, 0, f"{self.parent.exercise.short}: {self.name.replace('_', ' ')}"


@contextmanager
def _uncaptured(config: pytest.Config) -> Iterator[None]:
    """Give the terminal back for a while, with its input, which `capsys.disabled` keeps."""
    capture = config.pluginmanager.getplugin("capturemanager")
    if capture is not None:
        capture.suspend_global_capture(in_=True)
    try:
        yield
    finally:
        if capture is not None:
            capture.resume_global_capture()


@dataclass(frozen=True, slots=True)
class _AboutOneCheck(Result):
    """A result whose report shows a chosen check."""

    chosen: CheckResult | None = None

    @property
    def reported_check(self) -> CheckResult | None:
        """The chosen check."""
        return self.chosen


def _broken_promise(exercise: Exercise, check: CheckResult) -> str:
    """Return a failed check's promise. "One of your tests fails on ..." would read as what has happened."""
    return f"Not true yet: {check.promise}" if exercise.kind == "tests" else check.promise


def _report(checked: Checked, check: CheckResult) -> list[Line]:
    """Return the report of `jobkit check`. Any check but the one that it's about refers to that one."""
    result = checked.result
    first = result.reported_check
    if first is None or first.name == check.name:
        return checked.report()
    chosen = replace(check, promise=_broken_promise(checked.exercise, check))
    about_this = _AboutOneCheck(result.exercise, result.path, result.checks, chosen=chosen)
    lines = report.lines(about_this, checked.exercise, hints=False, commands=False)
    advice = f"Start with the check {first.name}."
    if result.diagnosis and not result.diagnosis.rivals:
        likelihood = "the" if result.diagnosis.exact else "a probable"
        advice += f" It shows {likelihood} mistake: {result.diagnosis.title}."
    return [*lines, *wrapped(advice)]
