"""Chooses the check to debug, and where to stop in it: at a breakpoint, or at the call that the report marks.

A failing check runs many scripts while it looks for the shortest, and the report shows only the last one. So
the check runs twice. A silent dry run counts the calls. The second run heeds breakpoints only in that script.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass

from exercises.grader.debugging.breakpoints import first_breakpoint
from exercises.grader.debugging.check_run import UNANSWERED, CannotDebugError, CheckRun, Plan, Step
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import CheckResult, Result, Verdict


@dataclass(frozen=True, slots=True)
class Session:
    """One answer under a debugger."""

    exercise: Exercise
    file: AnswerFile
    text: bytes

    def choose(self, result: Result) -> Plan:
        """Plan a run of the reported check, or else of another that fails, or of one that reaches a breakpoint.

        Raises:
            CannotDebugError: There is no such check, or none that can run under a debugger.
        """
        failing = [check for check in result.checks if _fails(check)]
        failing.sort(key=lambda check: check is not result.reported_check)  # the reported check first
        refusals = []
        for check in failing:
            try:
                return self.plan(check)
            except CannotDebugError as refusal:
                refusals.append(refusal)
        if refusals:
            raise refusals[0]

        if first_breakpoint(self.text) is None:
            state = result.reported_check.reason.rstrip(".") if result.reported_check else "All checks pass"
            raise CannotDebugError(f"{state}. To stop in your code, put breakpoint() into {result.path}.")
        for check in result.checks:
            if check.verdict in {Verdict.PASS, Verdict.NOT_ATTEMPTED}:
                with suppress(CannotDebugError):
                    if (plan := self.plan(check)).stop_at is None:
                        return plan
        raise CannotDebugError(
            "No check fails, and none that can run under a debugger reaches your breakpoint."
        )

    def plan(self, check: CheckResult) -> Plan:
        """Make a dry run of a check, and return where to stop in it.

        Raises:
            CannotDebugError: The check can't run under a debugger.
        """
        self._demand_debuggable(check)
        run = CheckRun(self.exercise, self.file, self.text, check)
        # Only the answer's own process has a time limit, and locks that notice a deadlock.
        never_returned = bool(check.trace) and check.trace[-1].endswith(UNANSWERED)
        if never_returned or check.verdict is Verdict.STOPPED or self.exercise.threads:
            run.dry_run_in_own_process()
        else:
            run.dry_run()
        calls = [number for number, step in enumerate(run.steps) if step.is_call]
        if not calls:
            raise CannotDebugError(f"The check never gets to call your code. {check.reason}".strip())

        breakpoints = [number for number, step in enumerate(run.steps) if step.has_breakpoint]
        if _fails(check):
            here = calls[-1]  # a check ends with the call that fails
        elif breakpoints:
            here = breakpoints[0]
        else:
            here = calls[0]
        begins = _script_begins(run.steps, here)
        reaches_breakpoint = any(number >= begins for number in breakpoints)
        return Plan(check, run.steps[:begins], None if reaches_breakpoint else here, run.steps[here].is_job)

    def _demand_debuggable(self, check: CheckResult) -> None:
        if self.exercise.kind == "tests":
            raise CannotDebugError(
                "These checks run your tests on queues that stay hidden. "
                f"To debug a test on a correct queue: pytest {self.file.path} -k test_ --trace"
            )
        if check.hidden:
            raise CannotDebugError(
                f"The check {check.name} draws hidden inputs, which a debugger would show. "
                "Write a test of your own about its promise, in answers/test_mine.py, and debug that."
            )
        if not check.trace and _fails(check) and not check.expected:
            raise CannotDebugError(f"No check can run yet. {check.reason}")

    def run(self, plan: Plan, announce: Callable[[str], None]) -> str | None:
        """Run the planned check under the debugger, and call `announce` with each call of the script.

        Return a sentence on how the check ended; None if the learner quit.
        """
        return CheckRun(self.exercise, self.file, self.text, plan.check).debug(plan, announce)


def _fails(check: CheckResult) -> bool:
    """Return whether a check has gone wrong. A task that seems not begun can have a failing script."""
    if check.verdict is Verdict.NOT_ATTEMPTED:
        return bool(check.trace)
    return check.verdict in {Verdict.FAIL, Verdict.STOPPED}


def _script_begins(steps: list[Step], number: int) -> int:
    """Return the first step of the script that has this step.

    A script's trace starts empty and only grows. So go back until the step before has a longer trace, or until
    a call with an empty trace, such as a constructor or one run of a job.
    """
    while number > 0 and len(steps[number - 1].trace) <= len(steps[number].trace):
        if steps[number].is_call and not steps[number].trace:
            break
        number -= 1
    return number
