"""Runs the checks of the learner's task before their turn, so that a page can show a failure early.

The final results don't change: a result that was found early counts only in its check's turn, and so does the
time that it took.
"""

from collections import deque
from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

from exercises.grader.judging.answer_session import AnswerSession
from exercises.grader.judging.check import Check
from exercises.grader.judging.check_loop import run_checks
from exercises.grader.judging.records import CheckResult, Verdict

HEAD_START_SECONDS = 2.0
"""How long only the learner's task is checked. Then earlier tasks get equal time, as they can be broken too."""


class _EarlyResult(NamedTuple):
    result: CheckResult
    seconds: float


class Lookahead:
    """Runs one task's checks ahead of those of earlier tasks, until one of them doesn't pass.

    `on_result` is called with each result.
    """

    def __init__(
        self,
        session: AnswerSession,
        task: int,
        printed: dict[str, str] | None,
        on_result: Callable[[CheckResult], None],
    ) -> None:
        self._session = session
        self._task = task
        self._printed = printed
        self._on_result = on_result
        # The checks of a learner's tests share their findings, so their order matters.
        checks = session.exercise.checks if session.exercise.kind != "tests" else ()
        # Random calls also fail for a mistake of an earlier task, whose own checks show it better.
        self._waiting = deque(check for check in checks if check.task == task and not check.is_random)
        self._early: dict[str, _EarlyResult] = {}  # by the check's name

    def in_turn(self, check: Check) -> CheckResult | None:
        """Return the stored result of a check that was run early, or None if the check still has to run.

        If `check` belongs to an earlier task, some of this task's checks are run first, as time allows.
        """
        if check.task < self._task:
            while (
                self._waiting
                and self._sum_early_run_seconds() < HEAD_START_SECONDS + self._session.used_seconds
            ):
                self._run_check_early(self._waiting.popleft())
            return None

        early = self._early.get(check.name)
        if early is None or early.seconds >= self._session.seconds_left():
            return None
        self._session.used_seconds += early.seconds
        return early.result

    def _sum_early_run_seconds(self) -> float:
        return sum(early.seconds for early in self._early.values())

    def _run_check_early(self, check: Check) -> None:
        with self._session.exclude_from_time_limit():
            used_before = self._session.used_seconds
            (result,) = run_checks(self._session, checks=[replace(check, needs=())], printed=self._printed)
            self._early[check.name] = _EarlyResult(result, self._session.used_seconds - used_before)
        if result.verdict is not Verdict.PASS:
            self._waiting.clear()
        self._on_result(result)
