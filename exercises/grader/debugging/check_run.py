"""Runs one check without the grader's runner, and so without its limits and its points.

A check sends commands to the answer. `run_check` describes each command as a `CheckStep`, and lets its caller
carry it out: dry_run.py only records the steps, and debug_run.py stops in one of them.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path

from exercises.grader.debugging.plan import CannotDebugError, CheckStep, Message
from exercises.grader.judging.case import Broken, Case, Hole, Stop, Undecided
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import CheckResult
from jobqueue.installation import jobkit


@dataclass(frozen=True, slots=True)
class AnswerCode:
    """The code of a learner's answer to an exercise.

    `helpers` has the learner's modules that the answer imports, by path.
    """

    exercise: Exercise
    path: Path  # absolute, because the answer runs in a temporary folder
    source: str
    helpers: Mapping[str, str]

    @property
    def load_command(self) -> Message:
        """The command that executes the answer's file afresh in this process."""
        return {"do": "load", "source": self.source, "path": str(self.path), "threads": False}


def run_check(
    answer: AnswerCode,
    result: CheckResult,
    load_command: Message,
    carry_out: Callable[[Message, CheckStep], Message],
) -> str:
    """Rerun the check that gave this result, and return a sentence that says how it ended.

    Args:
        answer: What to check.
        result: The check's result from the grader.
        load_command: Is sent at the start, and whenever the check wants a freshly loaded answer.
        carry_out: Gets each command with its step, and returns the answer's reply.

    Raises:
        CannotDebugError: The check controls the order in which threads run.
    """
    kits_handles: set[str] = set()

    def send_command(command: Message, _serve: object = None, /) -> Message:
        if command["do"] == "meet":  # a command for the race finder
            raise CannotDebugError(_describe_undebuggable_threads(answer.exercise, result))
        if command.get("from_library"):
            kits_handles.add(command["handle"])
        step = _build_step(command, case.trace)
        reply = carry_out(command, step)
        # An object of the kit can call the answer in turn. Then the reply names a line of the answer.
        step.is_kits_own = command.get("handle") in kits_handles and not reply.get("line")
        if reply.get("error") == "KeyboardInterrupt":  # every exception comes back as a reply, even Ctrl-C
            raise KeyboardInterrupt
        return reply

    def load_answer(**_: object) -> None:
        send_command(load_command)

    case = Case(send_command, answer.source)
    case.begin_again = load_answer
    check = next(check for check in answer.exercise.checks if check.name == result.name)
    try:
        load_answer()
        check.run(case)
    except Broken as broken:
        return f"The check fails: {broken}."
    except (Hole, Stop, Undecided) as end:
        return end.reason
    return "The check passes."


def _build_step(command: Message, trace: tuple[str, ...]) -> CheckStep:
    step = CheckStep(trace, is_call=False, is_job=command["do"] == "crash_test")
    if command["do"] == "make":
        step.is_call = not command["from_library"]  # the answer's constructor, not the kit's
    else:
        step.is_call = bool(step.words)  # a call that only inspects has no line in the trace
    return step


def _describe_undebuggable_threads(exercise: Exercise, result: CheckResult) -> str:
    advice = "Add print(...) to your code instead, and the report will show the output."
    if result.schedule:
        schedule = f"{result.name}/{result.schedule}"
        advice += f" To see the run line by line: {jobkit()} check {exercise.as_argument} --replay {schedule}"
    return (
        f"The check {result.name} controls the order in which threads run, so a debugger can't stop it. "
        f"{advice}"
    )
