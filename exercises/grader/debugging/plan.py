"""The records of a debugging session: the steps of a check, and the plan for where to stop in them."""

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
class Step:
    """One command to the answer, or one run of a job under the crash test.

    Attributes:
        trace: The check's trace when the step began.
        is_call: Whether it calls the answer for the check, and doesn't only prepare or inspect.
        is_job: Whether it runs a job under the crash test.
        is_kits_own: Whether it only called an object of the kit, as a look at a table does.
        has_breakpoint: Whether the answer reached a breakpoint in it. The dry run sets this.
        reply: The reply to a call in the answer's own process. Such a call might never return in this one.
    """

    trace: tuple[str, ...]
    is_call: bool
    is_job: bool = False
    is_kits_own: bool = False
    has_breakpoint: bool = False
    reply: Message | None = None

    @property
    def words(self) -> str:
        """The call as the report shows it, without its result; empty if the report doesn't show it."""
        if self.trace and self.trace[-1].endswith(UNANSWERED):
            return self.trace[-1].removesuffix(UNANSWERED)
        return ""


@dataclass(frozen=True, slots=True)
class Plan:
    """Where to stop in a check. Steps are counted from 0.

    Attributes:
        check: The result that the check got from the grader.
        earlier_steps: The dry run's steps before the script to debug. Breakpoints don't count in those.
        stop_at: The step to stop in; None if the answer reaches a breakpoint of its own.
        is_job: Whether that step is a run of a job, which stops in each attempt.
        is_marked: Whether that step is the one that the report marks "here".
    """

    check: CheckResult
    earlier_steps: list[Step]
    stop_at: int | None
    is_job: bool = False
    is_marked: bool = True
