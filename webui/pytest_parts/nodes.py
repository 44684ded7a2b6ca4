"""Defines pytest's nodes for a learner's answer file (`Answer`) and for each of its checks (`CheckItem`).

The grader runs once for each answer, when the first check needs it. An item only shows one verdict of that run.
"""

import bdb
import os
import sys
from collections.abc import Iterator
from functools import cached_property
from pathlib import Path
from typing import Any

import pytest

from exercises.checking import CheckedAnswer, CheckResult, Result, Verdict, check_answer
from exercises.course import OWN_QUEUE, PAY_ONCE_FOLLOWS, PAY_ONCE_NAME
from exercises.course.progress import format_pay_once_command
from exercises.escaping import escape_and_truncate
from exercises.grader import ExerciseError
from exercises.grader.judging import catalogue
from exercises.grader.judging.answers import FOLDER, AnswerFile, EncodingError, is_starter, source_of
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.lines import Line
from exercises.grader.reports import can_debug_failure, describe_failed_requirement
from webui.cli.terminal import say_lines
from webui.pytest_parts.debugger import rerun_in_debugger, wants_debugger
from webui.pytest_parts.failure import build_failure_report

CHECKED_ANSWERS = pytest.StashKey[list[CheckedAnswer]]()
"""Where pytest's configuration keeps the answers that were graded, for the summary at the end."""


class _CheckFailedError(pytest.fail.Exception, bdb.BdbQuit):  # type: ignore[name-defined, misc]
    """A failed check. It's also a `BdbQuit`, or `--pdb` would open a post-mortem of the grader's own code."""

    def __init__(self, report_text: str) -> None:
        pytest.fail.Exception.__init__(self, report_text, pytrace=False)


class Answer(pytest.Module):
    """The pytest collector for a learner's answer to one exercise.

    If the answer consists of tests, those are collected too.
    """

    has_failed_check = False  # set by the first `CheckItem` that fails

    @cached_property
    def exercise(self) -> Exercise:
        """The exercise that the file is named after."""
        return catalogue.find(self.path.stem)

    @cached_property
    def is_unedited(self) -> bool:
        """Whether the file still has the code that `jobkit start` wrote."""
        answer = AnswerFile.of(self.exercise, self._get_work_folder())
        try:
            source = source_of(answer.read(self.exercise))
        except (ExerciseError, EncodingError):
            return False
        is_as_started = is_starter(source, self.exercise.text("starter.py")) or answer.is_an_untouched_copy(
            self.exercise
        )
        return is_as_started and bool(source.strip())

    @cached_property
    def reason_to_skip(self) -> str:
        """The reason for pytest to skip all of this answer's checks, or "".

        An unedited answer is skipped only beside an edited one, so that a run without any work can't pass.
        """
        selected = {item.parent for item in self.session.items if isinstance(item, CheckItem)}
        if self.is_unedited and not all(answer.is_unedited for answer in selected):
            return "You haven't edited this file yet."
        return ""

    @cached_property
    def graded_answer(self) -> CheckedAnswer:
        """The answer with its grading result.

        The grader runs on first access, when the first check needs the result.
        """
        answer = AnswerFile.of(self.exercise, self._get_work_folder())
        # `pytest answers` checks them all, but `jobkit hint` should stay with the one that's being edited.
        checked = check_answer(
            self.exercise,
            answer,
            answer.read(self.exercise),
            only_changes_count=True,
        )
        self.config.stash.setdefault(CHECKED_ANSWERS, []).append(checked)
        return checked

    @cached_property
    def selected_failing_checks(self) -> set[str]:
        """The names of the checks that this pytest run selected, and that neither passed nor were skipped."""
        selected = [
            item for item in self.session.items if isinstance(item, CheckItem) and item.path == self.path
        ]
        names = {item.name for item in selected}
        return names - {
            *self.graded_answer.result.list_checks_with_verdict(Verdict.PASS),
            *self.graded_answer.result.list_checks_with_verdict(Verdict.SKIPPED),
        }

    def find_blocking_check(self, skipped_check: CheckResult) -> CheckResult:
        """Return the failing check that caused `skipped_check` to be skipped, directly or indirectly."""
        results = {result.name: result for result in self.graded_answer.result.checks}
        needs = next(check.needs for check in self.exercise.checks if check.name == skipped_check.name)
        for need in (results[name] for name in needs):
            if need.verdict is not Verdict.PASS:
                return self.find_blocking_check(need) if need.verdict is Verdict.SKIPPED else need
        return self.graded_answer.result.reported_check or skipped_check  # its task isn't started yet

    def _get_work_folder(self) -> Path:
        """Return the folder that contains `answers/`, as a relative path if possible, for use in reports."""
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
            yield from self._collect_learner_tests()
        items: list[pytest.Item] = []
        for check in checks:
            item = CheckItem.from_parent(self, name=check.name)
            item.extra_keyword_matches.add(f"task{check.task}")
            items.append(item)
        if self.exercise.id == OWN_QUEUE:  # in the course's order, so that -x reaches it before the next task
            position = sum(check.task <= PAY_ONCE_FOLLOWS for check in checks)
            items.insert(position, PayOnceItem.from_parent(self, name=PAY_ONCE_NAME))
        yield from items

    def _collect_learner_tests(self) -> list[pytest.Item | pytest.Collector]:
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
        """The grader's result for this check."""
        try:
            results = self.parent.graded_answer.result.checks
        except ExerciseError as problem:
            raise pytest.fail.Exception(str(problem), pytrace=False) from None
        return next(result for result in results if result.name == self.name)

    @property
    def reason_to_skip(self) -> str:
        """The reason for pytest to skip this check, or "" to run it.

        A check is skipped only if another check makes the pytest run fail.
        """
        result = self.result
        answer = self.parent
        if answer.has_failed_check and _has_failed_to_load(answer.graded_answer.result):
            return result.reason
        if result.verdict is Verdict.SKIPPED:
            return result.reason if answer.selected_failing_checks or answer.has_failed_check else ""

        # With -x only one failure is shown, so it should be the one that `jobkit check` explains.
        reported = answer.graded_answer.result.reported_check
        would_stop = result.verdict is not Verdict.PASS and self.config.getoption("maxfail") == 1
        if would_stop and reported and reported.name in answer.selected_failing_checks - {self.name}:
            return f"This check fails too. Fix {reported.name} first."
        return ""

    def runtest(self) -> None:
        """Fail with the grader's report, unless the check has passed.

        If the learner asked for a debugger, the check first runs again in the debugger.
        """
        result = self.result
        printed = self.parent.graded_answer.printed.get(self.name)
        if printed and (self.config.getoption("capture") == "no" or not result.printed):  # or the report has it
            say_lines(printed)

        lines = []
        if result.verdict is Verdict.SKIPPED:
            result = self.parent.find_blocking_check(result)
            lines += [Line(f"{self.name} can't run until the check {result.name} passes."), Line()]
        has_passed = result.verdict is Verdict.PASS
        if not has_passed:
            lines += build_failure_report(self.parent.graded_answer, result)
        if wants_debugger(self.config, has_passed=has_passed):
            rerun_in_debugger(self, self.parent.graded_answer, result, lines)
        elif can_debug_failure(self.parent.exercise, result):
            lines.append(Line("To step through the check, run pytest again with --pdb."))
        if not has_passed:
            self.parent.has_failed_check = True
            raise _CheckFailedError("\n".join(line.text for line in lines))

    def repr_failure(self, excinfo: pytest.ExceptionInfo[BaseException], style: Any = None) -> Any:
        """Represent a failure by the grader's report alone.

        pytest's short summary shows why the check failed, instead of the report's title.
        """
        failure = super().repr_failure(excinfo, style)
        crash = getattr(failure, "reprcrash", None)  # the one line for that list, and its place
        if crash is not None and excinfo.errisinstance(pytest.fail.Exception):
            explanation = self.parent.graded_answer.explanation
            check = self.result
            if explanation.replay and explanation.replay.check.name == self.name:
                message = explanation.sentence
                line = next(iter(explanation.lines), None)
            else:
                message = (
                    check.reason or check.cause or describe_failed_requirement(check, self.parent.exercise)
                )
                line = check.blamed_line
            crash.message = escape_and_truncate(message)
            crash.path = str(self.path)
            crash.lineno = line.number if line else 1
        return failure

    def reportinfo(self) -> tuple[Path, int, str]:
        """Return where an editor shows this test, and its title in a failure."""
        return self.path, 0, f"{self.parent.exercise.short}: {self.name.replace('_', ' ')}"


class PayOnceItem(pytest.Item):
    """The ungraded step "Pay once" of the learner's own queue."""

    parent: Answer

    @property
    def reason_to_skip(self) -> str:
        """The reason for pytest to skip this step, or "" to run it."""
        from webui.cli.learn.pay_once import is_queue_ready  # noqa: PLC0415 - the scenes are slow to load
        from webui.workbench.scenes.pay_once import has_written_pay  # noqa: PLC0415

        try:
            checked = self.parent.graded_answer
        except ExerciseError as problem:
            return str(problem)
        if not is_queue_ready(checked):
            return f"Skipped until you pass tasks 1 to {PAY_ONCE_FOLLOWS}."
        if not has_written_pay(checked.source):
            return f"Skipped until you write `pay`, outside the class. To begin: {format_pay_once_command()}"
        return ""

    def runtest(self) -> None:
        """Fail with the report of `jobkit check pay_once`, unless the step has passed."""
        from webui.cli.learn.pay_once import check_pay  # noqa: PLC0415 - the scenes are slow to load

        pay = check_pay(self.parent.graded_answer)
        if not pay.passed:
            raise _CheckFailedError("\n".join(line.text for line in pay.lines))

    def repr_failure(self, excinfo: pytest.ExceptionInfo[BaseException], style: Any = None) -> Any:
        """Represent a failure by the report alone, whose first line goes into pytest's short summary."""
        failure = super().repr_failure(excinfo, style)
        if (crash := getattr(failure, "reprcrash", None)) and excinfo.errisinstance(_CheckFailedError):
            crash.message = str(excinfo.value)
        return failure

    def reportinfo(self) -> tuple[Path, int, str]:
        """Return where an editor shows this test, and its title in a failure."""
        return self.path, 0, f"{self.parent.exercise.short}: pay once"


def _has_failed_to_load(result: Result) -> bool:
    """Return whether all checks fail for one reason before their first call, as after a syntax error."""
    first = result.checks[0]
    is_same_everywhere = all(check.reason == first.reason and not check.trace for check in result.checks)
    return first.verdict is Verdict.FAIL and bool(first.reason) and is_same_everywhere
