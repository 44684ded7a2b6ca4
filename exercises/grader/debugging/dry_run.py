"""Runs a check once, silently and without stopping, to list the steps from which session.py plans."""

import io
from contextlib import closing, redirect_stdout, suppress

from exercises.grader.debugging.check_run import AnswerCode, run_check
from exercises.grader.debugging.debuggers import choose_debugger
from exercises.grader.debugging.local_answer import LocalAnswer, use_answer_environment
from exercises.grader.debugging.plan import CheckStep, Message
from exercises.grader.judging.records import CheckResult
from exercises.grader.process.answer_process import Stopped
from exercises.grader.process.browser_answer import start_answer
from exercises.grader.process.workspace import working_folder


def dry_run(answer: AnswerCode, check: CheckResult) -> list[CheckStep]:
    """Run a check silently with the learner's code in this process, and return the check's steps."""
    steps: list[CheckStep] = []

    def record_breakpoint(*_: object, **__: object) -> None:
        steps[-1].has_breakpoint = True

    with (
        use_answer_environment(answer, choose_debugger(answer.path), record_breakpoint),
        redirect_stdout(io.StringIO()),
    ):
        local_answer = LocalAnswer(on_job_run=steps.append)

        def execute_command(command: Message, step: CheckStep) -> Message:
            steps.append(step)
            return local_answer.execute_command(command)

        run_check(answer, check, answer.load_command, execute_command)
    return steps


def dry_run_in_subprocess(answer: AnswerCode, check: CheckResult) -> list[CheckStep]:
    """Run a check with the learner's code in a separate process, and return the check's steps.

    The steps end at a call that takes too long. Only a separate process can be stopped during such a call.
    """
    exercise = answer.exercise
    steps: list[CheckStep] = []

    with (
        working_folder() as folder,
        closing(start_answer(exercise.folder, exercise.limits, folder)) as process,
    ):

        def execute_command(command: Message, step: CheckStep) -> Message:
            steps.append(step)
            reply = process.ask(command, exercise.limits.call_seconds * command.get("patience", 1))
            step.has_breakpoint = reply["at_breakpoint"]
            if command["do"] == "call":
                step.reply = reply
            return reply

        load_command = answer.load_command | {"threads": exercise.threads, "helpers": answer.helpers}
        with suppress(Stopped):
            run_check(answer, check, load_command, execute_command)
    return steps
