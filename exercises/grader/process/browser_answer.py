"""Takes the place of `AnswerProcess` in a browser, whose Python has no processes and no threads.

The answer runs in the grader's own Python. It gets the same commands and gives the same replies, so the checks,
the diagnosis and the report don't differ. It has time limits (`watchdog.py`), but no memory limit and none of
the guards of `child.py`: a result from here is for the learner, and a teacher grades the file again.

An answer needs patches to this interpreter, such as patched locks and seeded random values. Several answers can
be loaded at the same time, but only one is *active* and has its patches applied. A command to another answer
makes that one active.
"""

import builtins
import gc
import io
import json
import os
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, redirect_stderr, redirect_stdout
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from typing import Any, ClassVar, NoReturn

from exercises.grader import IN_BROWSER
from exercises.grader.process.answer_process import (
    MISUSED_PIPE,
    TOO_LARGE,
    AnswerProcess,
    Limits,
    NoAnswer,
    Serve,
    Stopped,
)
from exercises.grader.process.loaded_answer import LoadedAnswer
from exercises.grader.process.output_reader import SHOWN_BYTES
from exercises.grader.process.remote_proxies import RemoteProxies
from exercises.grader.process.seeding import save_random_state, seed_temporarily
from exercises.grader.process.stand_ins import (
    Replacement,
    build_debug_stand_ins,
    replace_temporarily,
    restore_name,
)
from exercises.grader.process.watchdog import Watchdog, awake_seconds, watchdog

# How many seconds count as one. Python is slower in a browser, and only wall time can be measured there.
CALL_SLOWDOWN = 4  # for one call's limit, which a learner with an endless loop has to wait for
TOTAL_SLOWDOWN = 8  # for the sum of the calls that return, which must leave room for a slow phone


@dataclass(slots=True)
class BrowserPage:
    """The capabilities and callbacks of the web page that runs this Python interpreter.

    The defaults are for a notebook.

    Attributes:
        can_race: Whether the race finder can run here; see races/stacks.py.
        no_races: The message that a check shows if the race finder can't run.
        call_slowdown: The factor by which a call's time limit is multiplied.
        slowdown_after_a_stop: That factor once a call has been stopped. One endless loop can stop ten checks.
        between_commands: Lets the page go on during a check. It can use other answers meanwhile.
        on_answer_runs: Called several times a second while an answer is active, unless it hangs in C code.
        on_answer_leaves: Called when the active answer is deactivated.
    """

    can_race: bool = False
    no_races: str = (
        "This check needs threads, which Python in a browser doesn't have. To run it, install jobkit on your "
        "computer."
    )
    call_slowdown: float = CALL_SLOWDOWN
    slowdown_after_a_stop: float = CALL_SLOWDOWN
    between_commands: Callable[[], None] = lambda: None
    on_answer_runs: Callable[[], None] = lambda: None
    on_answer_leaves: Callable[[], None] = lambda: None


PAGE = BrowserPage()


def can_start_processes() -> bool:
    """Return whether `start_answer` gives an answer its own process."""
    return not IN_BROWSER


def start_answer(closed_folder: Path, limits: Limits, working_folder: Path) -> "AnswerProcess | BrowserAnswer":
    """Start an `AnswerProcess` for a learner's code, or a `BrowserAnswer` in a browser."""
    if IN_BROWSER:
        return BrowserAnswer(working_folder)
    return AnswerProcess(closed_folder, limits, working_folder)


class BrowserAnswer:
    """Runs a learner's code in this interpreter, with the interface of `AnswerProcess`.

    The first command must be "load".
    """

    _active: ClassVar["BrowserAnswer | None"] = None

    def __init__(self, working_folder: Path) -> None:
        self.used_seconds = 0.0
        self.ended = False
        self._folder = working_folder
        self._output = _TruncatedOutput()
        self._serve: Serve | None = None
        self._passed_breakpoint = False
        self._watchdog = Watchdog(())
        self._load: dict[str, Any] | None = None  # the latest "load" command
        self._undo = ExitStack()  # undoes the patches that were applied for that command
        self._restore = ExitStack()  # restores the answer's own state when it becomes active again
        self._activate()
        self._answer = LoadedAnswer(RemoteProxies(self._send_request_to_grader))

    @classmethod
    def deactivate_current(cls) -> None:
        """Undo the active answer's patches to this interpreter.

        The answer stays loaded.
        """
        if cls._active is not None:
            cls._active._deactivate()  # noqa: SLF001  of this class

    def ask(
        self,
        command: dict[str, Any],
        seconds: float,
        serve: Serve | None = None,
        net_seconds: float | None = None,  # noqa: ARG002  `seconds` is wall time already
    ) -> dict[str, Any]:
        """Execute one command, and return its reply, as `AnswerProcess.ask` does."""
        PAGE.between_commands()
        if BrowserAnswer._active is not self:
            self._activate()
        if command["do"] == "load":
            self._patch_interpreter(command)
        self._serve = serve
        self._passed_breakpoint = False
        started_at = awake_seconds()
        with (
            redirect_stdout(self._output),
            redirect_stderr(self._output),
            self._watchdog.limit(seconds * PAGE.call_slowdown),
        ):
            reply = self._answer.execute_command(_copy_through_json(command))

        if self._watchdog.frames:
            PAGE.call_slowdown = PAGE.slowdown_after_a_stop
            self.used_seconds += seconds
            self.close()
            raise NoAnswer.within(seconds, self._watchdog.frames)
        self.used_seconds += (awake_seconds() - started_at) / TOTAL_SLOWDOWN
        if reply["kind"] == "too large":
            self.close()
            raise Stopped(TOO_LARGE)
        return _copy_through_json(reply) | {"at_breakpoint": self._passed_breakpoint}

    def begin_output(self) -> None:
        """Make `printed` return only what the answer prints from now on."""
        self._output.seek(0)
        self._output.truncate()

    def printed(self) -> str:
        """Return the first part of the output that the learner's code has printed since `begin_output`."""
        return self._output.getvalue()[:SHOWN_BYTES]

    def close(self) -> None:
        """Mark this answer as ended, and undo its patches to the interpreter."""
        self.ended = True
        if BrowserAnswer._active is self:
            self._deactivate()

    def _activate(self) -> None:
        BrowserAnswer.deactivate_current()
        BrowserAnswer._active = self
        self._former_folder = Path.cwd()
        os.chdir(self._folder)
        gc.freeze()  # each load collects garbage, and would go through all of the notebook's objects
        if self._load is not None:
            self._patch_interpreter(self._load)
            self._restore.close()

    def _deactivate(self) -> None:
        if self._load is not None:  # before its first load, this state is another answer's
            self._restore.callback(save_random_state())  # else its random tokens would begin again, and repeat
            self._restore.callback(sys.setrecursionlimit, sys.getrecursionlimit())
            self._restore.callback(restore_name, sys.modules, "answer", sys.modules.get("answer"))
        self._undo.close()
        os.chdir(self._former_folder)
        gc.unfreeze()
        BrowserAnswer._active = None
        PAGE.on_answer_leaves()

    def _patch_interpreter(self, load: dict[str, Any]) -> None:
        """Patch this interpreter so that it behaves like the answer's own process.

        The patches last until the next "load" command, or until the answer is deactivated.
        """
        self._load = load
        self._undo.close()
        self._undo.callback(sys.setrecursionlimit, sys.getrecursionlimit())
        self._undo.enter_context(seed_temporarily(load.get("seed", "")))
        if load.get("helpers"):
            self._undo.callback(self._unload_helper_modules)
        if load["threads"]:
            self._undo.enter_context(_patch_threading())
        else:
            self._undo.enter_context(replace_temporarily([(vars(time), "sleep", _busy_sleep)]))

        source = "\n".join([load["source"], *load.get("helpers", {}).values()])
        replacements: list[Replacement] = [
            *build_debug_stand_ins(source, self._skip_breakpoint),
            (vars(builtins), "display", print),  # the notebook's own would add an output for each call
            (vars(builtins), "input", _raise_eof_on_input),
            (vars(sys), "path", list(sys.path)),
        ]
        self._undo.enter_context(replace_temporarily(replacements))
        watchdog_context = watchdog(load["path"], str(self._folder), at_each_tick=PAGE.on_answer_runs)
        self._watchdog = self._undo.enter_context(watchdog_context)
        PAGE.on_answer_runs()

    def _unload_helper_modules(self) -> None:
        for name, module in list(sys.modules.items()):
            if str(getattr(module, "__file__", "")).startswith(str(self._folder)):
                del sys.modules[name]

    def _skip_breakpoint(self, *_: object, **__: object) -> None:
        self._passed_breakpoint = True

    def _send_request_to_grader(self, request: dict[str, Any]) -> dict[str, Any]:
        if self._serve is None:
            raise Stopped(MISUSED_PIPE)
        return _copy_through_json(self._serve(_copy_through_json(request)))


class _TruncatedOutput(io.StringIO):
    """A text buffer that keeps only as much output as a report can show."""

    def write(self, text: str) -> int:
        if self.tell() < SHOWN_BYTES:
            super().write(text[:SHOWN_BYTES])
        return len(text)


def _copy_through_json(message: dict[str, Any]) -> dict[str, Any]:
    """Copy a message by converting it to JSON and back, as a pipe would.

    That way, the answer and the check share no object.
    """
    return dict(json.loads(json.dumps(message)))


def _raise_eof_on_input(_prompt: object = "") -> NoReturn:
    raise EOFError("EOF when reading a line")


@contextmanager
def _patch_threading() -> Iterator[None]:
    """Install the race finder's locks and clocks during the `with` block.

    Even outside a race test, acquiring a lock twice then raises instead of hanging.
    """
    from exercises.grader.races import patched_locks, patched_primitives  # noqa: PLC0415  few exercises need it

    def sleep(seconds: float) -> None:
        if patched_locks.CONTROL.current_thread() is None:
            _busy_sleep(seconds)
        else:
            patched_primitives.sleep(seconds)

    for_stacks = import_module("exercises.grader.races.stacks").STAND_INS if PAGE.can_race else []
    with patched_primitives.patched(), replace_temporarily([(vars(time), "sleep", sleep), *for_stacks]):
        yield


def _busy_sleep(seconds: float) -> None:
    """Sleep in a way that the watchdog can interrupt."""
    deadline = awake_seconds() + seconds
    while awake_seconds() < deadline:
        pass
