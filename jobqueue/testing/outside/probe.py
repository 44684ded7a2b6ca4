"""A profile function that sees each call of a job, and notices those that no hook or audit event reports.

It's slow, so player.py usually turns it on for only one run, without a fault. Python then calls `probe` at each
call and return in a worker's thread. It looks for:

- I/O in C code, such as a database driver's;
- a job that asks for its process id (process_id.py);
- a library without working hooks (unhooked_libraries.py).

`probe_io` looks only for the I/O, which is fast enough for the other runs. auto/probe.py looks for more.
"""

import io
import os
from contextvars import Context
from functools import cache, partial
from types import BuiltinFunctionType, FrameType, MethodDescriptorType
from typing import Any

from jobqueue.testing import guesses
from jobqueue.testing.outside import files, unhooked_libraries
from jobqueue.testing.outside.hooks_off import hooks_are_on
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.outside.unwatched_io import USE_CONNECT, notice
from jobqueue.testing.workers.call_sites import is_users


def probe(frame: FrameType, event: str, function: Any) -> None:
    """Inspect one function call or return in a job, as the callback for `sys.setprofile`.

    For "call" and "return", `frame` is the called function's. For "c_call", a call of a C function, `frame` is
    the caller's, and `function` is the C function.
    """
    if not hooks_are_on() or (testbed := Testbed.active) is None:
        return
    if event == "call":
        unhooked_libraries.entered(testbed, frame)
    elif event == "c_call":
        if function is os.getpid:
            module = str(frame.f_globals.get("__name__"))
            if guesses.LOCK_MODULE.search(module) or is_users(frame.f_code.co_filename):
                testbed.findings.asks_for_pid = True
        probe_io(frame, event, function)
    elif event == "return":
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


@cache
def _can_do_io(cls: type) -> bool:
    """Return whether a class is a file, or belongs to a driver or a client that is written in C."""
    is_client = not _get_class_packages(cls).isdisjoint(guesses.DATABASE_DRIVERS | guesses.C_CLIENTS)
    return is_client or issubclass(cls, io.IOBase)


@cache
def _get_class_packages(cls: type) -> frozenset[str]:
    """Return the top-level packages of a class and of its bases."""
    return frozenset(str(base.__module__).partition(".")[0] for base in cls.__mro__)
