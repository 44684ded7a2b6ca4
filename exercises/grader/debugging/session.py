"""Chooses the check to debug, and the breakpoint or call at which the debugger stops.

A *script* is a sequence of calls that a check makes to the learner's code. A failing check runs many scripts
while it looks for the shortest, and the report shows only the last one. So the check runs twice. A silent dry
run counts the calls. The second run stops at breakpoints only in the script that the report shows.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass

from exercises.grader.debugging.check_run import AnswerCode
from exercises.grader.debugging.debug_run import run_under_debugger
from exercises.grader.debugging.dry_run import dry_run, dry_run_in_subprocess
from exercises.grader.debugging.plan import UNANSWERED, CannotDebugError, CheckStep, DebugPlan
from exercises.grader.judging.answers import AnswerFile, source_of
from exercises.grader.judging.breakpoints import find_first_breakpoint
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import CheckResult, Result, Verdict
from exercises.grader.judging.runner import build_answer_code
from jobqueue.installation import argument, program


@dataclass(frozen=True, slots=True)
class DebugSession:
    """A debugging session for one answer.

    `jobkit check --debug` and `pytest --pdb` get a `DebugPlan` from the session, and pass it to `run`.
    """

    exercise: Exercise
    file: AnswerFile
    text: bytes

    def choose_plan(self, result: Result) -> DebugPlan:
        """Choose the check to debug, and return the plan for where to stop in it.

        The reported check is preferred, then another failing check. If no check fails, one that reaches a
        breakpoint is chosen.

        Raises:
            CannotDebugError: There is no such check, or none that can run under a debugger.
        """
        failing = [check for check in result.checks if _has_failed(check)]
        failing.sort(key=lambda check: check is not result.reported_check)  # the reported check first
        errors = []
        for check in failing:
            try:
                return self.plan(check)
            except CannotDebugError as error:
                errors.append(error)
        if errors:
            raise errors[0]
        return self._plan_for_breakpoint(result)

    def _plan_for_breakpoint(self, result: Result) -> DebugPlan:
        """Return a plan for the first check that reaches a breakpoint in the learner's code.

        This is used when no check has failed.
        """
        code = build_answer_code(self.file, self.text)
        if code is None or find_first_breakpoint(code.source) is None:
            state = result.reported_check.reason.rstrip(".") if result.reported_check else "All checks pass"
            raise CannotDebugError(f"{state}. To stop in your code, put breakpoint() into {result.path}.")
        for check in result.checks:
            if check.verdict in {Verdict.PASS, Verdict.NOT_ATTEMPTED}:
                with suppress(CannotDebugError):
                    plan = self.plan(check)
                    if plan.stop_at is None:  # it stops at a breakpoint
                        return plan
        raise CannotDebugError(
            "No check fails, and your breakpoint isn't reached by any check that can run in a debugger."
        )

    def plan(self, check: CheckResult) -> DebugPlan:
        """Do a dry run of a check, and return the plan for where the debugger stops in it.

        Raises:
            CannotDebugError: The check can't run under a debugger.
        """
        self._require_debuggable(check)
        # Only the answer's own process has a time limit, and locks that notice a deadlock.
        never_returned = bool(check.trace) and check.trace[-1].endswith(UNANSWERED)
        if never_returned or check.verdict is Verdict.STOPPED or self.exercise.threads:
            steps = dry_run_in_subprocess(self._build_answer_code(), check)
        else:
            steps = dry_run(self._build_answer_code(), check)
        return _build_debug_plan(check, steps)

    def run(self, plan: DebugPlan, announce: Callable[[str], None]) -> str | None:
        """Run the planned check under the debugger, and call `announce` with each call being debugged.

        Return a sentence that says how the check ended, or None if the learner quit.
        """
        return run_under_debugger(self._build_answer_code(), plan, announce)

    def _build_answer_code(self) -> AnswerCode:
        return AnswerCode(
            self.exercise, self.file.path.absolute(), source_of(self.text), self.file.helpers(self.text)
        )

    def _require_debuggable(self, check: CheckResult) -> None:
        if self.exercise.kind == "tests":
            raise CannotDebugError(
                "These checks run your tests on queues that stay hidden. "
                "To debug a test on a correct queue: "
                f"{program('pytest')} {argument(self.file.path)} -k test_ --trace"
            )
        if check.hidden:
            raise CannotDebugError(
                f"The check {check.name} uses hidden inputs, which a debugger would reveal. Write your own "
                "test for the same rule in answers/test_mine.py, and debug that test."
            )
        if not check.trace and _has_failed(check) and not check.expected:
            raise CannotDebugError(f"No check can run yet. {check.reason}")


def _build_debug_plan(check: CheckResult, steps: list[CheckStep]) -> DebugPlan:
    """Return a plan that says which of a check's steps to debug, and at which step to stop."""
    calls = [index for index, step in enumerate(steps) if step.is_call]
    if not calls:
        raise CannotDebugError(f"The check ends before it calls your code. {check.reason}".strip())

    breakpoints = [index for index, step in enumerate(steps) if step.has_breakpoint]
    calls_of_the_answer = [index for index in calls if not steps[index].is_kits_own] or calls
    if _has_failed(check):
        target = calls_of_the_answer[-1]  # a check ends with the call that fails, or with a look at its effect
    elif breakpoints:
        target = breakpoints[0]
    else:
        target = calls_of_the_answer[0]

    script_start = _find_call_sequence_start(steps, target)
    # A breakpoint of the learner's replaces our own stop.
    reaches_breakpoint = any(index >= script_start for index in breakpoints)
    return DebugPlan(
        check,
        earlier_steps=steps[:script_start],
        stop_at=None if reaches_breakpoint else target,
        is_job=steps[target].is_job,
        is_marked=target == calls[-1] and check.here is None,
    )


def _has_failed(check: CheckResult) -> bool:
    """Return whether a check has failed or was stopped.

    A check marked as not attempted also counts as failed if it has a trace of calls.
    """
    if check.verdict is Verdict.NOT_ATTEMPTED:
        return bool(check.trace)
    return check.verdict in {Verdict.FAIL, Verdict.STOPPED}


def _find_call_sequence_start(steps: list[CheckStep], index: int) -> int:
    """Return the index of the first step in the script (sequence of calls) that contains step `index`.

    Each step has a trace of its script's calls so far, which starts empty and only grows. So a script starts
    where the trace gets shorter, or at a call with an empty trace, such as a constructor.
    """
    while index > 0 and len(steps[index - 1].trace) <= len(steps[index].trace):
        if steps[index].is_call and not steps[index].trace:
            break
        index -= 1
    return index
