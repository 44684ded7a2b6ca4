"""Runs an answer in this process, where a debugger can reach it.

Normal grading never does that.

An answer is a learner's file. dry_run.py goes through a check once to list its steps, and debug_run.py does it
again under the debugger. Both enter `use_answer_environment`, and create a `LocalAnswer` inside it.

A `LoadedAnswer` executes the answer's file, and carries out a check's commands, such as a call. One command is
the *crash test*, which runs a job function of the answer many times, with faults.
"""

import random
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, chdir, contextmanager
from types import CodeType
from typing import Any

from exercises.grader.debugging.check_run import AnswerCode
from exercises.grader.debugging.debuggers import Debugger
from exercises.grader.debugging.plan import CheckStep
from exercises.grader.process.loaded_answer import LoadedAnswer
from exercises.grader.process.stand_ins import build_debug_stand_ins, replace_temporarily, restore_name
from exercises.grader.process.workspace import working_folder

Function = Callable[..., Any]


@contextmanager
def use_answer_environment(
    answer: AnswerCode, debugger: Debugger, on_breakpoint: Callable[..., None]
) -> Iterator[None]:
    """Set up this process to run a learner's code, and restore the process afterward.

    The answer gets a working folder, its helper modules, and a fixed seed. Its `breakpoint()` calls
    `on_breakpoint`, and the debugger's own breakpoints start switched off.
    """
    with working_folder() as folder, chdir(folder), ExitStack() as undo:
        # Helper modules come from where the learner edits them, and each run imports them afresh.
        sys.path.append(str(answer.path.parent))
        undo.callback(sys.path.remove, str(answer.path.parent))
        for helper in answer.helpers:
            module = helper.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
            undo.callback(restore_name, sys.modules, module, sys.modules.get(module))

        all_source = "\n".join([answer.source, *answer.helpers.values()])
        # Replace what the answer may use, such as `breakpoint()`, `pdb.set_trace` and a notebook's `display`.
        undo.enter_context(replace_temporarily(build_debug_stand_ins(all_source, on_breakpoint)))

        undo.callback(random.setstate, random.getstate())
        random.seed(0)  # the dry run and the real one must take the same steps

        debugger.switch_breakpoints(on=False)
        undo.callback(debugger.finish)
        yield


class LocalAnswer(LoadedAnswer):
    """A `LoadedAnswer` with two hooks for the debugger.

    Its methods override those in process/loaded_answer.py.

    Args:
        on_job_run: Gets a step each time the crash test begins a run. All those runs are within one command.
        wrap: Gets each function of the answer that is about to be called, and returns what to call instead.
    """

    def __init__(
        self,
        on_job_run: Callable[[CheckStep], None],
        wrap: Callable[[Function], Function] | None = None,
    ) -> None:
        super().__init__()
        self._on_job_run = on_job_run
        self._wrap = wrap
        self._job_name: str | None = None  # the job function's, once a crash test has begun

    def _call_and_record_line(self, function: Function, args: list[Any], options: dict[str, Any]) -> Any:
        """Call one of the learner's functions, wrapped so that the debugger can stop before it.

        An argument can be a handle that stands for one of the learner's objects. Without a `wrap` hook, the
        base class makes the call.
        """
        if self._wrap is None:
            return super()._call_and_record_line(function, args, options)
        resolved = [self._resolve_argument(arg) for arg in args]
        return self._wrap(function)(*resolved, **options)

    def _run_crash_test(self, order: dict[str, Any]) -> Any:
        """Run the crash test with the arguments in `order`, calling `on_job_run` before each run of the job."""
        self._job_name = order["function"]
        return super()._run_crash_test(order | {"before_run": self._begin_job_run})

    def _begin_job_run(self) -> None:
        self._on_job_run(CheckStep(trace=(), is_call=True, is_job=True))

    def _execute_as_module(self, code: CodeType) -> dict[str, Any]:
        """Execute the learner's file, and return its globals, with the job function wrapped for the debugger.

        The job is wrapped here because the crash test calls it directly, after executing the file for each
        attempt.
        """
        names = super()._execute_as_module(code)
        if self._wrap and self._job_name is not None and self._job_name in names:
            names[self._job_name] = self._wrap(names[self._job_name])
        return names
