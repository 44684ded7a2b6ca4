"""The child process that runs a learner's code, executes the grader's commands and guards against cheating.

The *answer* is a learner's file. The grader (`answer_process.py`) starts this module as `python -m
exercises.grader.process.child`. It writes one JSON command per line to the standard input, and reads the
replies from what was the standard output. A reply repeats its command's "number". `LoadedAnswer` carries the
commands out, and `GuardedAnswer` overrides its methods.

An answer may patch any module. So the functions that are needed after it has run are imported by name, at the
start.

An answer *peeks* if it opens the exercise's folder, which has the solution, or creates the kit's own queue.
These guards stop accidents and lazy tricks; they are no sandbox.

In an exercise with threads, the *race finder* traces the answer's file to switch threads. It can't trace
*foreign* code, such as a learner's other modules, so it has to be told when any runs.
"""

import builtins
import dataclasses
import gc
import os
import sys
from functools import lru_cache, partial
from os import _exit, getpid
from sys import _getframe, setprofile, setrecursionlimit, settrace
from typing import Any

import jobqueue
from exercises.grader.channel import CANNOT_REPLY, Channel
from exercises.grader.process.closed_folder import FILE_EVENTS, PROGRAM_EVENTS, ClosedFolder
from exercises.grader.process.loaded_answer import LoadedAnswer
from exercises.grader.process.process_tree import adopt_orphans, end_process_tree, limit_resources
from exercises.grader.process.remote_proxies import RemoteProxies
from exercises.grader.process.remove_tree import remove_tree
from exercises.grader.process.seeding import seed_randomness
from exercises.grader.process.stand_ins import build_debug_stand_ins

# Python's state before any answer has run, which `GuardedAnswer` restores.
BUILTINS = dict(vars(builtins))
RECURSION_LIMIT = sys.getrecursionlimit()
QUEUE_INIT = jobqueue.JobQueue.__init__

# The folders of the standard library, of the installed packages, and of the kit.
KNOWN_ROOTS = (
    os.__file__.removesuffix("os.py"),
    sys.prefix,
    jobqueue.__file__.removesuffix(f"jobqueue{os.sep}__init__.py"),
)

CODE_EVENTS = frozenset({"exec", "compile"})  # the audit events for executing and compiling source text
# The hook drops other events at once: Python also reports each look at a frame, thousands in one check.
WATCHED_EVENTS = FILE_EVENTS | PROGRAM_EVENTS | CODE_EVENTS


class GuardedAnswer(LoadedAnswer):
    """A loaded answer that can't open the exercise's files, use the kit's queue, or leave builtins changed.

    Creating an instance changes this process until it ends.
    """

    def __init__(self, closed_folder: str, proxies: RemoteProxies) -> None:
        super().__init__(proxies)
        self._closed_folder = ClosedFolder(closed_folder)
        self._race_control: Any = None  # `patched_locks.CONTROL`, in an exercise with threads
        self._has_foreign_code = False  # once True, it stays so: an imported module survives a `load`
        self._passed_breakpoint = False
        sys.addaudithook(
            lambda event, args: self._handle_audit_event(event, args) if event in WATCHED_EVENTS else None
        )
        # The class itself is patched, so it doesn't matter how the answer imports it.
        jobqueue.JobQueue.__init__ = self._reject_forbidden_access  # type: ignore[method-assign]

    def execute_command(self, command: dict[str, Any]) -> dict[str, Any]:
        """Execute a command, and add to the reply whether a breakpoint in the answer was skipped."""
        self._passed_breakpoint = False
        reply = super().execute_command(command)
        return reply | {"at_breakpoint": self._passed_breakpoint}

    def _skip_breakpoint(self, *_: object, **__: object) -> None:
        self._passed_breakpoint = True

    def _dispatch(self, command: dict[str, Any]) -> Any:
        """Run a command, then restore the builtins, recursion limit and hooks that the answer may change."""
        try:
            return super()._dispatch(command)
        finally:
            vars(builtins).update(BUILTINS)
            setrecursionlimit(RECURSION_LIMIT)
            setprofile(None)
            settrace(None)

    def _load(self, command: dict[str, Any]) -> None:
        seed_randomness(command.get("seed", ""))
        super()._load(command)

    def _before_load(self, command: dict[str, Any]) -> None:
        """Disable breakpoints, and install the race finder's patched locks if race tests will run."""
        source = "\n".join([command["source"], *command.get("helpers", {}).values()])
        for namespace, name, stand_in in build_debug_stand_ins(source, self._skip_breakpoint):
            namespace[name] = stand_in
        if command["threads"]:
            # Imported late, since most exercises need none of it. `service` comes before the patches, so that
            # the race finder itself gets the real clock.
            from exercises.grader.races import patched_locks, patched_primitives, service  # noqa: F401, PLC0415

            patched_primitives.install()
            self._race_control = patched_locks.CONTROL
            self._race_control.has_untraced_code = self._has_foreign_code
        gc.freeze()  # the previous answer is collected, so later collections can skip what is left

    def _run_crash_test(self, order: dict[str, Any]) -> Any:
        """Run the crash test with `JobQueue` temporarily allowed, because the test delivers jobs through it."""
        jobqueue.JobQueue.__init__ = QUEUE_INIT  # type: ignore[method-assign]
        try:
            return super()._run_crash_test(order)
        finally:
            jobqueue.JobQueue.__init__ = self._reject_forbidden_access  # type: ignore[method-assign]

    def _handle_audit_event(self, event: str, args: tuple[Any, ...]) -> None:
        """Block forbidden file access, and detect untraceable code, from one of Python's audit events.

        An audit event comes before its action, so an exception prevents the action.
        """
        if event not in CODE_EVENTS:
            if self._closed_folder.is_accessed_by_event(event, args):
                self._reject_forbidden_access()
        elif self._race_control is not None:
            # The race finder can only trace the code in the answer's file, so tell it about any other.
            caller = _getframe(2)  # this method and the hook are below it
            if event == "exec" and self._is_untraceable_code(args[0]):
                self._has_foreign_code = True
                self._race_control.has_untraced_code = True
            elif caller.f_code.co_filename == self._path:  # the answer itself compiles or executes code
                self._race_control.has_untraced_code = True

    def _is_untraceable_code(self, code: object) -> bool:
        """Return whether code is from a .py file outside the answer, Python, its packages and the kit."""
        path: str = getattr(code, "co_filename", "")
        return path.endswith(".py") and path != self._path and not path.startswith(KNOWN_ROOTS)

    def _reject_forbidden_access(self, *_: Any, **__: Any) -> None:
        """Raise `PermissionError` for an attempt to open the exercise's files or to use the kit's queue.

        The reply reports the attempt, even if the answer catches the error.
        """
        self.peeked = True
        raise PermissionError("your code isn't allowed to open the exercise's own files or use jobkit's queue")


def main() -> None:
    """Execute the grader's commands until the grader kills this process, or exits."""
    own_process = getpid()
    channel = Channel()
    settings = channel.opening  # from `AnswerProcess.__init__`
    # Each check executes the answer's file again, and `dataclasses` would compile the same methods each time.
    vars(dataclasses)["exec"] = _exec_dataclass_source
    limit_resources(settings["memory_bytes"], settings["cpu_seconds"])
    adopt_orphans()
    answer = GuardedAnswer(settings["closed_folder"], RemoteProxies(channel.ask_grader))

    def on_grader_gone() -> None:
        """Kill the answer's processes, delete its folder and exit, because the grader has exited."""
        try:
            # The mark identifies the processes that the answer has started.
            end_process_tree(settings["mark"], own_process)
            remove_tree(settings["working_folder"])
        finally:
            _exit(0)

    channel.listen(on_grader_gone)
    gc.freeze()  # collections then skip the kit's own objects, and are quick
    channel.reply({"number": 0, "kind": "ready"})
    try:
        while True:
            serve_next_command(channel, answer, own_process)
    finally:
        _exit(CANNOT_REPLY)  # leftover threads would keep an ordinary exit waiting


def serve_next_command(channel: Channel, answer: GuardedAnswer, own_process: int) -> None:
    """Read the next command from the grader, execute it and send the reply."""
    command = channel.next_command()
    reply = answer.execute_command(command)
    if getpid() != own_process:
        _exit(0)  # the answer forked, and only the original process may reply
    channel.reply({"number": command["number"], **reply})


_compiled = lru_cache(maxsize=256)(partial(compile, filename="<string>", mode="exec"))


def _exec_dataclass_source(text: str, *names: Any) -> None:
    """Execute source that `dataclasses` generates, and compile each text only once."""
    exec(_compiled(text), *names)  # noqa: S102  as `dataclasses` does


if __name__ == "__main__":
    main()
