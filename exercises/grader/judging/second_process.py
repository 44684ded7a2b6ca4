"""Shortens the wait for a finished answer, by running its checks from the last one back, in a second process.

While both processes run, only passes count, because two copies of an answer can disturb each other through a
file. After a failure, the second process ends, and the first runs that check again.
"""

import math
import time
from concurrent.futures import Future
from contextlib import ExitStack
from threading import Thread

from exercises.grader.judging.answer_session import AnswerSession
from exercises.grader.judging.check import Check
from exercises.grader.judging.check_loop import TimedResult, run_alone, run_early
from exercises.grader.judging.records import CheckResult, Verdict
from exercises.grader.process.answer_process import AnswerProcess
from exercises.grader.process.browser_answer import can_start_processes
from exercises.grader.process.interpreter import count_usable_processors
from exercises.grader.process.workspace import open_host

START_AFTER_SECONDS = 0.3  # so that an answer that fails immediately needs no second process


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
        """Return the check's pass in either process. Return None if the caller has to run the check."""
        self._unreached.pop(check.name, None)
        if not self._runs and time.monotonic() >= self._start_at:
            self._start()
        run = self._runs.get(check.name)
        if run is not None and not run.cancel() and run.result() is not None:
            self._first.begin_output()  # or the previous check's output would count as this one's
            return run.result()
        if all(other.done() for other in self._runs.values()):
            return None

        own = run_early(self._first, check)
        if own.result.verdict is Verdict.PASS:
            return own
        self.close()
        return None

    def note_result(self, result: CheckResult) -> None:
        """Don't start once the first process has found that the answer isn't finished."""
        if result.verdict is not Verdict.PASS:
            self._start_at = math.inf

    def _start(self) -> None:
        first = self._first
        session = AnswerSession(first.exercise, first.answer, self.enter_context(open_host()), first.seed)
        checks = list(reversed(self._unreached.values()))
        self._runs = {check.name: Future() for check in checks}
        # Not an executor: at exit, Python would wait for all its work before a board notices that it stops.
        thread = Thread(target=self._run_checks, args=(session, checks))
        thread.start()
        self.callback(thread.join)
        self.callback(_stop, session)

    def _run_checks(self, session: AnswerSession, checks: list[Check]) -> None:
        for check in checks:
            run = self._runs[check.name]
            if run.set_running_or_notify_cancel():
                try:
                    run.set_result(_run_or_stop(session, check))
                except Exception as error:  # `take_pass` raises it
                    run.set_exception(error)


def _can_share_checks(session: AnswerSession) -> bool:
    exercise = session.exercise
    # These checks share a database or their findings, and a teacher's may share anything.
    has_shared_state = exercise.server or exercise.kind == "tests" or exercise.is_teacher_made
    # The race finder remembers for the rest of a process that a learner's own module has run.
    if has_shared_state or session.answer.helpers:
        return False
    return can_start_processes() and count_usable_processors() > 1


def _run_or_stop(session: AnswerSession, check: Check) -> TimedResult | None:
    used_before = session.used_seconds
    result = run_alone(session, check)
    if result.verdict is not Verdict.PASS:
        _stop(session)
        return None
    # A page shows what the first process has printed.
    return None if session.printed() else TimedResult(result, session.used_seconds - used_before)


def _stop(session: AnswerSession) -> None:
    """Make the running check, and all later ones, end immediately. Any thread can call this."""
    session.used_seconds = math.inf
    if isinstance(process := session.host.process, AnswerProcess):
        process.kill()
