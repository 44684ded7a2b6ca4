"""Runs one check without the runner and its limits, counts its steps, and stops the answer in one of them.

`session.py` uses each `CheckRun` once: for a dry run, which only counts the steps, or for `debug`, which
follows the `Plan` made from those. A check can run many scripts, each on a new object; the learner debugs only
one.
"""

import io
import random
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, chdir, closing, contextmanager, redirect_stdout, suppress
from dataclasses import dataclass
from types import CodeType
from typing import Any

from exercises.grader import ExerciseError
from exercises.grader.debugging.debuggers import debugger_for
from exercises.grader.judging.answers import AnswerFile, source_of
from exercises.grader.judging.case import NO_REPLY, Broken, Case, Hole, Stop, Undecided
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import CheckResult
from exercises.grader.process.answer_process import AnswerProcess, Stopped
from exercises.grader.process.loaded_answer import LoadedAnswer
from exercises.grader.process.stand_ins import stand_ins
from exercises.grader.process.workspace import working_folder

Command = dict[str, Any]
UNANSWERED = f" -> {NO_REPLY}"  # how the trace ends while a call runs


class CannotDebugError(ExerciseError):
    """A check can't run under a debugger. The message says what to do instead."""


class _Quit(BaseException):
    """The learner has quit the debugger. No check catches this."""


@dataclass(slots=True)
class Step:
    """One command to the answer, or one run of a job under the crash test.

    Attributes:
        trace: The check's trace when the step began.
        is_call: Whether it calls the answer for the check, and doesn't only prepare or inspect.
        reply: The reply to a call in the answer's own process. Such a call might never return in this one.
    """

    trace: tuple[str, ...]
    is_call: bool
    is_job: bool = False
    has_breakpoint: bool = False
    reply: Command | None = None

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
        earlier_steps: The dry run's steps before the script to debug. Breakpoints don't count in those.
        stop_at: The step to stop in; None if the answer reaches a breakpoint of its own.
        is_job: Whether that step is a run of a job, which stops in each attempt.
    """

    check: CheckResult
    earlier_steps: list[Step]
    stop_at: int | None
    is_job: bool = False


class CheckRun:
    """One run of a check on an answer. Afterwards, `steps` has what it did."""

    def __init__(self, exercise: Exercise, file: AnswerFile, text: bytes, check: CheckResult) -> None:
        self._exercise = exercise
        self._check = check
        self._path = file.path.absolute()  # the answer runs in a temporary folder
        self._source = source_of(text)
        self._helpers = file.helpers(text)
        self._load_command = {"do": "load", "source": self._source, "path": str(self._path), "threads": False}
        self._case = Case(self._ask, self._source)
        # The runner normally supplies this: a check calls it to get a freshly loaded answer.
        self._case.begin_again = lambda **_: self._load()
        self._debugger = debugger_for(self._path)
        self._plan: Plan | None = None  # None in a dry run
        self._announce: Callable[[str], None] = lambda _: None
        self._carry_out: Callable[[Command], Command]  # set by each kind of run, before the check starts
        self.steps: list[Step] = []

    def dry_run(self) -> None:
        """Run the check in this process, silently and without a stop."""
        with redirect_stdout(io.StringIO()):
            self._run_in_this_process()

    def dry_run_in_own_process(self) -> None:
        """Run the check in the answer's own process, which is ended when a call takes too long."""
        exercise = self._exercise
        self._load_command |= {"threads": exercise.threads, "helpers": self._helpers}
        with (
            working_folder() as folder,
            closing(AnswerProcess(exercise.folder, exercise.limits, folder)) as process,
            suppress(Stopped),
        ):

            def carry_out(command: Command) -> Command:
                reply = process.ask(command, exercise.limits.call_seconds * command.get("patience", 1))
                self.steps[-1].has_breakpoint = reply["at_breakpoint"]
                if command["do"] == "call":
                    self.steps[-1].reply = reply
                return reply

            self._carry_out = carry_out
            self._run_check()

    def debug(self, plan: Plan, announce: Callable[[str], None]) -> str | None:
        """Run the check with the plan's stops. Return a sentence on how it ended; None if the learner quit."""
        self._plan = plan
        self._announce = announce
        try:
            return self._run_in_this_process()
        except _Quit:
            return None

    def _run_in_this_process(self) -> str:
        with self._borrowed_interpreter():
            self._carry_out = _StoppableAnswer(self).carry_out
            self._debugger.heed_breakpoints(on=False)
            try:
                return self._run_check()
            finally:
                self._debugger.finish()

    @contextmanager
    def _borrowed_interpreter(self) -> Iterator[None]:
        """Give the answer a working folder, its helper modules and our breakpoints. Afterwards, undo that."""
        with working_folder() as folder, chdir(folder), ExitStack() as undo:
            # Helper modules come from where the learner edits them, and each run imports them afresh.
            sys.path.append(str(self._path.parent))
            undo.callback(sys.path.remove, str(self._path.parent))
            for helper in self._helpers:
                module = helper.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
                undo.callback(_restore, sys.modules, module, sys.modules.get(module))

            all_source = "\n".join([self._source, *self._helpers.values()])
            for namespace, name, stand_in in stand_ins(all_source, self._at_breakpoint):
                undo.callback(_restore, namespace, name, namespace.get(name))
                namespace[name] = stand_in

            undo.callback(random.setstate, random.getstate())
            random.seed(0)  # the dry run and the real one must take the same steps
            yield

    def _run_check(self) -> str:
        check = next(check for check in self._exercise.checks if check.name == self._check.name)
        try:
            self._load()
            check.run(self._case)
        except Broken as broken:
            return f"The check fails: {broken}."
        except (Hole, Stop, Undecided) as end:
            return end.reason
        return "The check passes."

    def _load(self) -> None:
        self._ask(self._load_command)

    def _ask(self, command: Command, _serve: object = None, /) -> Command:
        """Carry out a command of the check as one step, in place of the runner, and return the reply."""
        if command["do"] == "meet":
            raise CannotDebugError(self._about_threads())
        step = Step(self._case.trace, is_call=False, is_job=command["do"] == "crash_test")
        if command["do"] == "make":
            step.is_call = not command["from_library"]  # the answer's constructor, not the kit's
        else:
            step.is_call = bool(step.words)  # a call that only inspects has no line in the trace
        self._begin(step)
        # Before the script, reuse the dry run's reply if it has one: here, no limit would end an endless call.
        if self._plan is not None and not self._is_in_script:
            earlier = self._plan.earlier_steps[len(self.steps) - 1]
            if earlier.reply is not None:
                return earlier.reply

        # Hide what earlier scripts print. The crash test needs no help: it keeps only its last run's output.
        shows_output = self._is_in_script or step.is_job
        with redirect_stdout(sys.stdout if shows_output else io.StringIO()):
            reply = self._carry_out(command)
        # `LoadedAnswer` turns every exception into a reply, so quitting and Ctrl-C have to be raised again.
        if self._debugger.has_quit:
            raise _Quit
        if reply.get("error") == "KeyboardInterrupt":
            raise KeyboardInterrupt
        return reply

    def _about_threads(self) -> str:
        advice = "Add print(...) to your code: a report shows what was printed."
        if self._check.schedule:
            schedule = f"{self._check.name}/{self._check.schedule}"
            advice += f" To see the run line by line: jobkit check {self._exercise.short} --replay {schedule}"
        return f"The check {self._check.name} steers threads, so a debugger can't stop it. {advice}"

    def begin_job_run(self) -> None:
        """Count one run of the crash test as a step."""
        self._begin(Step((), is_call=True, is_job=True))

    def _begin(self, step: Step) -> None:
        self.steps.append(step)
        if self._is_in_script:
            self._debugger.heed_breakpoints(on=True)
            if step.is_call and step.words:
                self._announce(step.words)

    @property
    def _is_in_script(self) -> bool:
        """Whether the current step is part of the script that the learner is debugging."""
        if self._plan is None or self._debugger.has_quit:
            return False
        return len(self.steps) > len(self._plan.earlier_steps)

    def _at_breakpoint(self, *_: object, **__: object) -> None:
        self.steps[-1].has_breakpoint = True
        if self._is_in_script:
            self._debugger.stop_in(sys._getframe(1))  # noqa: SLF001  the documented way to the caller

    def stopping(self, function: Callable[..., Any]) -> Callable[..., Any]:
        """Return the function. In the step to stop at, it's wrapped so that the debugger stops before it."""
        if self._plan is None or not self._is_in_script or self._plan.stop_at != len(self.steps) - 1:
            return function

        def stop_and_call(*args: Any, **options: Any) -> Any:
            self._debugger.stop_in(sys._getframe())  # noqa: SLF001
            return function(*args, **options)  # Step into this call: it's the one marked "here".

        return stop_and_call


def _restore(namespace: dict[str, Any], name: str, value: object) -> None:
    """Put back a name's earlier value. None means that the name wasn't there."""
    if value is None:
        namespace.pop(name, None)
    else:
        namespace[name] = value


class _StoppableAnswer(LoadedAnswer):
    """An answer in this process, whose calls a `CheckRun` can stop."""

    def __init__(self, run: CheckRun) -> None:
        super().__init__()
        self._check_run = run
        self._job = ""  # the name of the job function, once a crash test has begun

    def _run(self, function: Callable[..., Any], args: list[Any], options: dict[str, Any]) -> Any:
        resolved = [self._resolve(arg) for arg in args]
        return self._check_run.stopping(function)(*resolved, **options)

    def _crash_test(self, order: dict[str, Any]) -> Any:
        self._job = order["function"]
        return super()._crash_test(order | {"before_run": self._check_run.begin_job_run})

    def _execute(self, code: CodeType) -> dict[str, Any]:
        """Execute the file. The crash test does that for each attempt, and then calls the job itself."""
        names = super()._execute(code)
        if self._job in names:
            names[self._job] = self._check_run.stopping(names[self._job])
        return names
