"""The answer's own process: takes the grader's commands from a pipe, and guards against the answer's tricks.

Run as `python -m exercises.grader.process.child`. The grader writes one JSON command per line to its standard
input, and reads replies from what was its standard output.

An answer may patch any module. So everything that is used after its first turn is bound by name at the start.

`answer_process.py` is the grader's side. To peek is to open the exercise's folder, which has the solution, or
to create the kit's own queue. These guards stop accidents and lazy tricks; they are no sandbox.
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
from exercises.grader.process.loaded_answer import LoadedAnswer
from exercises.grader.process.process_tree import adopt_orphans, end_process_tree, limit_resources
from exercises.grader.process.remote_proxies import RemoteProxies
from exercises.grader.process.seeding import seed_randomness
from exercises.grader.process.stand_ins import stand_ins
from exercises.grader.process.workspace import remove_tree
from exercises.grader.wire import CANNOT_REPLY, Channel

# Python's state before any answer has run, which `GuardedAnswer` restores.
BUILTINS = dict(vars(builtins))
JOBQUEUE = os.path.join("jobqueue", "__init__.py")  # noqa: PTH118  pathlib loads slowly
# The folders of the standard library, of the installed packages, and of the kit.
KNOWN_ROOTS = tuple({os.__file__.removesuffix("os.py"), sys.prefix, jobqueue.__file__.removesuffix(JOBQUEUE)})
RECURSION_LIMIT = sys.getrecursionlimit()
QUEUE_INIT = jobqueue.JobQueue.__init__

_OPENING = frozenset({"open", "os.symlink", "os.link", "os.rename"})
_STARTING = frozenset({"subprocess.Popen", "os.system", "os.exec", "os.posix_spawn", "os.spawn"})
_MAKING = frozenset({"exec", "compile"})
"""The audit events for opening a file, starting a program, and compiling or executing source text."""
# The hook drops other events at once: Python also reports each look at a frame, thousands in one check.
_WATCHED = _OPENING | _STARTING | _MAKING


class GuardedAnswer(LoadedAnswer):
    """An answer that can't open the exercises' files, use the kit's queue, or change Python for good.

    Creating one changes this process until it ends.
    """

    def __init__(self, closed_folder: str, proxies: RemoteProxies) -> None:
        super().__init__(proxies)
        self._closed_folder = os.path.normcase(os.path.realpath(closed_folder))
        self._closed_name = os.path.basename(self._closed_folder)  # noqa: PTH119  pathlib loads slowly
        self._race_control: Any = None  # the race finder's shared state, once a race test needs it
        self._has_foreign_code = False  # once True, it stays so: an imported module survives a `load`
        self._met_breakpoint = False
        sys.addaudithook(lambda event, args: self._audit(event, args) if event in _WATCHED else None)
        # The class itself is patched, so it doesn't matter how the answer imports it.
        jobqueue.JobQueue.__init__ = self._refuse  # type: ignore[method-assign]

    def carry_out(self, command: dict[str, Any]) -> dict[str, Any]:
        """Execute a command. The reply also says whether the answer passed over a breakpoint."""
        self._met_breakpoint = False
        reply = super().carry_out(command)
        return reply | {"at_breakpoint": self._met_breakpoint}

    def _pass_over_breakpoint(self, *_: object, **__: object) -> None:
        self._met_breakpoint = True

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

    def _prepare(self, command: dict[str, Any]) -> None:
        """Pass over breakpoints. If race tests will run, give the answer the race finder's patched locks."""
        source = "\n".join([command["source"], *command.get("helpers", {}).values()])
        for namespace, name, stand_in in stand_ins(source, self._pass_over_breakpoint):
            namespace[name] = stand_in
        if command["threads"]:
            # Most exercises need none of it.
            from exercises.grader.races import patched_locks, patched_primitives, service  # noqa: F401, PLC0415

            patched_primitives.install()
            self._race_control = patched_locks.CONTROL
            self._race_control.has_untraced_code = self._has_foreign_code

    def _crash_test(self, order: dict[str, Any]) -> Any:
        """Allow the kit's queue during the test, which delivers the job through one."""
        jobqueue.JobQueue.__init__ = QUEUE_INIT  # type: ignore[method-assign]
        try:
            return super()._crash_test(order)
        finally:
            jobqueue.JobQueue.__init__ = self._refuse  # type: ignore[method-assign]

    def _audit(self, event: str, args: tuple[Any, ...]) -> None:
        """Tell the race finder about code that isn't in the answer's file, and refuse any peeking."""
        if self._race_control is not None and event in _MAKING:
            caller = _getframe(2)  # this method and the hook are below it
            if caller.f_code.co_filename == self._path:
                self._race_control.has_untraced_code = True
            if event == "exec" and self._is_foreign(args[0]):  # a module that the answer has written itself
                self._has_foreign_code = True
                self._race_control.has_untraced_code = True
        if self._is_peeking(event, args):
            self._refuse()

    def _is_foreign(self, code: Any) -> bool:
        """Return whether code is from a .py file outside the answer, Python, its packages and the kit."""
        name = getattr(code, "co_filename", "")
        return name.endswith(".py") and name != self._path and not name.startswith(KNOWN_ROOTS)

    def _is_peeking(self, event: str, args: tuple[Any, ...]) -> bool:
        if event in _STARTING:
            return self._closed_name in repr(args)
        if event not in _OPENING or not isinstance(args[0], str | bytes):
            return False
        named = os.path.normcase(os.fsdecode(args[0]))
        # Resolve the path: a symbolic link, or a path through /proc, can lead into the folder too.
        real = os.path.normcase(os.path.realpath(named))
        if (real + os.sep).startswith(self._closed_folder + os.sep):
            return True
        # A relative path may start at any folder that was opened before: see dir_fd of os.open.
        return not os.path.isabs(named) and self._closed_name in named.split(os.sep)  # noqa: PTH117, PTH206

    def _refuse(self, *_: Any, **__: Any) -> None:
        self.peeked = True
        raise PermissionError("the exercise's own files are closed to answers, and so is the kit's queue")


def main() -> None:
    """Serve commands until the grader ends this process or is gone itself."""
    own_process = getpid()
    channel = Channel()
    opening = channel.opening
    # Shadow the builtin in that module only, for speed.
    vars(dataclasses)["exec"] = _execute_generated
    limit_resources(opening["memory_bytes"], opening["cpu_seconds"])
    adopt_orphans()
    answer = GuardedAnswer(opening["closed_folder"], RemoteProxies(channel.ask_back))

    def on_grader_gone() -> None:
        """Clean up in place of a grader that has ended."""
        try:
            end_process_tree(opening["mark"], own_process)
            remove_tree(opening["working_folder"])
        finally:
            _exit(0)

    channel.listen(on_grader_gone)
    gc.freeze()  # later collections then skip the kit's own objects, and are quick
    channel.reply({"number": 0, "kind": "ready"})
    try:
        while True:
            serve(channel, answer, own_process)
    finally:
        _exit(CANNOT_REPLY)  # leftover threads would keep an ordinary exit waiting


def serve(channel: Channel, answer: GuardedAnswer, own_process: int) -> None:
    """Read the next command from the grader, execute it and send the reply."""
    command = channel.next_command()
    reply = answer.carry_out(command)
    if getpid() != own_process:
        _exit(0)  # the answer forked: only one of the two may speak for it
    channel.reply({"number": command["number"], **reply})


_compiled = lru_cache(maxsize=256)(partial(compile, filename="<string>", mode="exec"))


def _execute_generated(text: str, *names: Any) -> None:
    """Execute source that `dataclasses` generates, caching its compilation: each check reloads the answer."""
    exec(_compiled(text), *names)  # noqa: S102  as `dataclasses` does


if __name__ == "__main__":
    main()
