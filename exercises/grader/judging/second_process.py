"""Shortens the wait for a finished answer, by running its checks from the last one back, in a second process.

Only a pass without any output is taken from there. The first process runs every other check itself, so each
failure and each report is the same as without this.
"""

import math
import time
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack

from exercises.grader import IN_BROWSER
from exercises.grader.judging.answer_session import AnswerSession
from exercises.grader.judging.check import Check
from exercises.grader.judging.check_loop import TimedResult, run_alone
from exercises.grader.judging.records import CheckResult, Verdict
from exercises.grader.process.answer_process import AnswerProcess
from exercises.grader.process.interpreter import count_usable_processors
from exercises.grader.process.workspace import open_host

START_AFTER_SECONDS = 0.3  # most failures show sooner


class SecondProcess(ExitStack):
    """Runs the checks that a session hasn't reached yet, until one doesn't pass or the `with` block ends."""

    def __init__(self, session: AnswerSession, *, is_wanted: bool) -> None:
        super().__init__()
        self._first = session
        self._unreached = {check.name: check for check in session.exercise.checks}
        self._runs: dict[str, Future[TimedResult | None]] = {}  # by the check's name
        is_possible = is_wanted and _can_share_checks(session)
        self._start_at = time.monotonic() + START_AFTER_SECONDS if is_possible else math.inf

    def take_pass(self, check: Check) -> TimedResult | None:
        """Return the check's pass, after waiting if it's running. Return None if the caller has to run it."""
        self._unreached.pop(check.name, None)
        if not self._runs and time.monotonic() >= self._start_at:
            self._start()
        run = self._runs.get(check.name)
        if run is None or run.cancel() or run.result() is None:
            return None
        self._first.begin_output()  # or the previous check's output would count as this one's
        return run.result()

    def note_result(self, result: CheckResult) -> None:
        """Don't start once the first process has found that the answer isn't finished."""
        if result.verdict is not Verdict.PASS:
            self._start_at = math.inf

    def _start(self) -> None:
        first = self._first
        session = AnswerSession(first.exercise, first.answer, self.enter_context(open_host()), first.seed)
        thread = self.enter_context(ThreadPoolExecutor(1))
        self.callback(_stop, session)
        for name, check in reversed(self._unreached.items()):
            self._runs[name] = thread.submit(_run_or_stop, session, check)


def _can_share_checks(session: AnswerSession) -> bool:
    exercise = session.exercise
    # These checks share a database or their findings, and a teacher's may share anything.
    has_shared_state = exercise.server or exercise.kind == "tests" or exercise.is_teacher_made
    # The race finder remembers for the rest of a process that a learner's own module has run.
    if IN_BROWSER or has_shared_state or session.answer.helpers:
        return False
    return count_usable_processors() > 1


def _run_or_stop(session: AnswerSession, check: Check) -> TimedResult | None:
    used_before = session.used_seconds
    result = run_alone(session, check)
    if result.verdict is not Verdict.PASS:
        _stop(session)
        return None
    return None if session.printed() else TimedResult(result, session.used_seconds - used_before)


def _stop(session: AnswerSession) -> None:
    """Make the running check, and all later ones, end immediately. Any thread can call this."""
    session.used_seconds = math.inf
    if isinstance(process := session.host.process, AnswerProcess):
        process.kill()
