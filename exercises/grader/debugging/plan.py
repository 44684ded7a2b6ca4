"""Defines the steps of a check, and the plan for where the debugger stops in them."""

from dataclasses import dataclass
from typing import Any

from exercises.grader import ExerciseError
from exercises.grader.judging.case import NO_REPLY
from exercises.grader.judging.records import CheckResult

Message = dict[str, Any]
"""A command to the answer, or its reply. process/loaded_answer.py and judging/replies.py list their keys."""

UNANSWERED = f" -> {NO_REPLY}"  # how the trace ends while a call runs


class CannotDebugError(ExerciseError):
    """A check can't run under a debugger. The message says what to do instead."""


@dataclass(slots=True)
class CheckStep:
    """One step of a check, which is a command to the learner's code or one crash test run of a job.

    Attributes:
        trace: The check's trace when the step began.
        is_call: Whether it calls the answer for the check, and doesn't only prepare or inspect.
        is_job: Whether it runs a job under the crash test.
        is_kits_own: Whether it only called an object of the kit, for example to read a table.
        has_breakpoint: Whether the answer reached a breakpoint in it. The dry run sets this.
        reply: The reply to a call that ran in a separate process. The call might never return in this process.
    """

    trace: tuple[str, ...]
    is_call: bool
    is_job: bool = False
    is_kits_own: bool = False
    has_breakpoint: bool = False
    reply: Message | None = None

    @property
    def words(self) -> str:
        """The text of this step's call as the report shows it, without the result.

        It's empty if the report doesn't show the call.
        """
        if self.trace and self.trace[-1].endswith(UNANSWERED):
            return self.trace[-1].removesuffix(UNANSWERED)
        return ""


@dataclass(frozen=True, slots=True)
class DebugPlan:
    """The place in a check where the debugger stops.

    Steps are counted from 0.

    Attributes:
        check: The result that the check got from the grader.
        earlier_steps: The dry run's steps before the script to debug. Breakpoints don't count in those.
        stop_at: The step to stop in; None if the answer reaches a breakpoint of its own.
        is_job: Whether that step is a run of a job, which stops in each attempt.
        is_marked: Whether that step is the one that the report marks "here".
    """

    check: CheckResult
    earlier_steps: list[CheckStep]
    stop_at: int | None
    is_job: bool = False
    is_marked: bool = True
