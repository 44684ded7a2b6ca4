"""A profile function that sees each call of a job, and notices those that no hook or audit event reports.

It's slow, so player.py usually turns it on for only one run, without a fault. Python then calls `probe` at each
call and return in a worker's thread. It looks for:

- a job's line that reads the clock or makes a random value;
- I/O in C code, such as a database driver's;
- a fake that the test doesn't watch (unwatched_fakes.py);
- a library without working hooks (unhooked_libraries.py).

`probe_io` looks only for the I/O, which is fast enough for the other runs.
"""

import io
import os
from contextvars import Context
from functools import cache, partial
from types import BuiltinFunctionType, FrameType, MethodDescriptorType
from typing import Any

from jobqueue.testing import guesses
from jobqueue.testing.auto import unwatched_fakes
from jobqueue.testing.outside import files, unhooked_libraries
from jobqueue.testing.outside.hooks_off import hooks_are_on
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.outside.unwatched_io import USE_CONNECT, notice
from jobqueue.testing.workers.attempt import calls_are_steps
from jobqueue.testing.workers.call_sites import is_users, place


def probe(frame: FrameType, event: str, function: Any) -> None:
    """Inspect one function call or return in a job, as the callback for `sys.setprofile`.

    For "call" and "return", `frame` is the called function's. For "c_call", a call of a C function, `frame` is
    the caller's, and `function` is the C function.
    """
    if not hooks_are_on() or (testbed := Testbed.active) is None:
        return
    if event == "call":
        _on_python_call(testbed, frame)
    elif event == "c_call":
        _on_c_call(testbed, frame, function)
        probe_io(frame, event, function)
    elif event == "return":
        if is_users(frame.f_code.co_filename):
            unwatched_fakes.left(testbed, frame)
        unhooked_libraries.left(testbed, frame)


def probe_io(frame: FrameType | None, event: str, function: Any) -> None:
    """Notice I/O in C code, by a database driver, another client or an open file. It's called like `probe`."""
    if event != "c_call" or not hasattr(function, "__self__"):
        return
    target = function.__self__
    cls: type = type(target)
    if not _can_do_io(cls) or not hooks_are_on() or (testbed := Testbed.active) is None:
        return
    name = function.__name__
    packages = _get_class_packages(cls)
    if packages & guesses.DATABASE_DRIVERS and name.startswith(("execute", "query", "callproc", "copy")):
        notice(testbed, "uses a database driver", USE_CONNECT)
    elif packages & guesses.C_CLIENTS:
        notice(testbed, f"calls {cls.__name__}.{name}")
    elif name.startswith("write") and isinstance(target, io.IOBase):
        files.notice_write(testbed, target, frame)


def probe_work(frame: FrameType | None, work: Any, *args: Any) -> None:
    """Notice I/O by a function that a job passes to a pool. C code calls it, which no profile function sees."""
    if type(work) is partial:
        probe_work(frame, work.func, *work.args, *args)
    elif type(work) is MethodDescriptorType and args and work.__objclass__ in type(args[0]).__mro__:
        probe_work(frame, work.__get__(args[0]), *args[1:])
    elif issubclass(type(work), BuiltinFunctionType):  # a watched proxy can pass `isinstance`
        if type(work.__self__) is Context and args:  # `Context.run`, as in `asyncio.to_thread`
            probe_work(frame, *args)
        else:
            probe_io(frame, "c_call", work)


def _on_python_call(testbed: Testbed, frame: FrameType) -> None:
    caller = frame.f_back
    if caller is not None and is_users(caller.f_code.co_filename):
        testbed.findings.lines_run.add(place(caller))
        if _is_job_code_in_auto_mode(testbed) and not _record_clock_or_random_call(
            testbed, caller, frame.f_code.co_name
        ):
            unwatched_fakes.entered(testbed, frame, caller)
    unhooked_libraries.entered(testbed, frame)


def _on_c_call(testbed: Testbed, caller: FrameType, function: Any) -> None:
    if is_users(caller.f_code.co_filename):
        testbed.findings.lines_run.add(place(caller))
        if _is_job_code_in_auto_mode(testbed) and not _record_clock_or_random_call(
            testbed, caller, function.__name__
        ):
            unwatched_fakes.calls_builtin(testbed, caller, function)
    if function is os.getpid:
        module = str(caller.f_globals.get("__name__"))
        if guesses.LOCK_MODULE.search(module) or is_users(caller.f_code.co_filename):
            testbed.findings.asks_for_pid = True


def _is_job_code_in_auto_mode(testbed: Testbed) -> bool:
    """Return whether a job's own code is running, outside any watched call.

    The result is always False without `crash_test(auto=True)`.
    """
    return testbed.auto and calls_are_steps()


def _record_clock_or_random_call(testbed: Testbed, caller: FrameType, function_name: str) -> bool:
    """Record the calling line if a function's name suggests that it reads the clock or is random.

    Return whether the line was recorded.
    """
    findings = testbed.findings
    if function_name in guesses.CLOCK_FUNCTIONS or function_name == "read_clock":  # story_time.py's stand-in
        findings.reads_clock_at[place(caller)] = None
        return True
    if guesses.RANDOM_FUNCTION.fullmatch(function_name):
        findings.draws_token_at = findings.draws_token_at or place(caller)
        return True
    return False


@cache
def _can_do_io(cls: type) -> bool:
    """Return whether a class is a file, or belongs to a driver or a client that is written in C."""
    is_client = not _get_class_packages(cls).isdisjoint(guesses.DATABASE_DRIVERS | guesses.C_CLIENTS)
    return is_client or issubclass(cls, io.IOBase)


@cache
def _get_class_packages(cls: type) -> frozenset[str]:
    """Return the top-level packages of a class and of its bases."""
    return frozenset(str(base.__module__).partition(".")[0] for base in cls.__mro__)
