"""Runs a check under the debugger, and stops where session.py has planned it.

A *script* is a sequence of calls to the learner's code. A check can run many scripts, each on a new object, and
the learner debugs only one. The steps before that script run silently, and their breakpoints are ignored.
"""

import io
import sys
from bdb import BdbQuit
from collections.abc import Callable
from contextlib import redirect_stdout
from typing import Any

from exercises.grader.debugging.check_run import AnswerCode, run_check
from exercises.grader.debugging.debuggers import Debugger, choose_debugger
from exercises.grader.debugging.local_answer import Function, LocalAnswer, use_answer_environment
from exercises.grader.debugging.plan import CheckStep, DebugPlan, Message


def run_under_debugger(answer: AnswerCode, plan: DebugPlan, announce: Callable[[str], None]) -> str | None:
    """Run the planned check under the debugger, and call `announce` with each call being debugged.

    Return a sentence that says how the check ended, or None if the learner quit.
    """
    debugger = choose_debugger(answer.path)
    stops = _StopController(plan, debugger, announce)
    with use_answer_environment(answer, debugger, stops.handle_breakpoint):
        local_answer = LocalAnswer(on_job_run=stops.begin_step, wrap=stops.wrap_with_debugger_stop)

        def execute_command(command: Message, step: CheckStep) -> Message:
            stops.begin_step(step)
            if (reply := stops.reply_from_dry_run) is not None:
                return reply  # in this process, no limit would end an endless call

            # Hide what earlier scripts print. The crash test keeps only its last run's output anyway.
            shows_output = stops.has_reached_calls_to_debug or step.is_job
            with redirect_stdout(sys.stdout if shows_output else io.StringIO()):
                reply = local_answer.execute_command(command)
            if debugger.has_quit:  # the debugger's own exception has become a reply
                raise _Quit
            return reply

        try:
            return run_check(answer, plan.check, answer.load_command, execute_command)
        except _Quit:
            return None


class _Quit(BaseException):
    """The learner has quit the debugger.

    This isn't a subclass of `Exception`, so that no check catches it.
    """


class _StopController:
    """Counts the steps of a check, and stops the debugger at the steps that the plan names."""

    def __init__(self, plan: DebugPlan, debugger: Debugger, announce: Callable[[str], None]) -> None:
        self._plan = plan
        self._debugger = debugger
        self._announce = announce
        self._step_index = -1  # of the current step; none has begun yet

    @property
    def has_reached_calls_to_debug(self) -> bool:
        """Whether the check has reached the sequence of calls to debug, and the learner hasn't quit."""
        return self._step_index >= len(self._plan.earlier_steps) and not self._debugger.has_quit

    @property
    def reply_from_dry_run(self) -> Message | None:
        """The current step's reply from the earlier run without a debugger, or None.

        Replies are reused only until the check reaches the sequence of calls to debug.
        """
        earlier_steps = self._plan.earlier_steps
        return earlier_steps[self._step_index].reply if self._step_index < len(earlier_steps) else None

    def begin_step(self, step: CheckStep) -> None:
        """Advance to the check's next step.

        Once the sequence of calls to debug is reached, also switch breakpoints on and announce the step's call.
        """
        self._step_index += 1
        if self.has_reached_calls_to_debug:
            self._debugger.switch_breakpoints(on=True)
            if step.is_call and step.words:
                self._announce(step.words)

    def handle_breakpoint(self, *_: object, **__: object) -> None:
        """Stop the debugger in the calling frame, if the current step is being debugged.

        The learner's code calls this method in place of `breakpoint`.
        """
        if self.has_reached_calls_to_debug:
            self._debugger.stop_in_frame(sys._getframe(1))  # noqa: SLF001  the documented way to the caller

    def wrap_with_debugger_stop(self, function: Function) -> Function:
        """Wrap a function so that the debugger stops just before it's called.

        Return the function unchanged if no stop is planned at the current step.
        """
        if self._debugger.has_quit:
            raise BdbQuit  # the crash test retries a job, and nothing would end an endless one
        stop_at = self._plan.stop_at
        if not self.has_reached_calls_to_debug or stop_at is None or self._step_index < stop_at:
            return function
        # A dry run in another process lists a crash test as one step. Here, each run of the job follows it.
        if self._step_index > stop_at and not self._plan.is_job:
            return function

        def stop_and_call(*args: Any, **options: Any) -> Any:
            self._debugger.stop_in_frame(sys._getframe())  # noqa: SLF001
            return function(*args, **options)  # Step into this call: it's the one marked "here".

        return stop_and_call
