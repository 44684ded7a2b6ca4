"""Emulates threads with suspendable call stacks, for Python in a browser (Pyodide), which has no threads.

Only one of the scheduler's threads is ever awake, so it needs no parallelism, only a stack for each. A browser
with JSPI (JavaScript Promise Integration) can suspend a stack until a promise is resolved. The names here
are those of `_thread` and `threading`. This module can be imported only under Pyodide.
"""

import _thread
import _threading_local
import gc
import threading
from collections.abc import Callable
from contextvars import Context, ContextVar
from dataclasses import dataclass
from importlib import import_module
from itertools import count
from typing import Any

from exercises.grader.process.stand_ins import Replacement

_Promise = import_module("js").Promise
_run_sync = import_module("pyodide.ffi").run_sync
# Pyodide destroys a Python function's proxy when the call that it was passed to returns.
_call_on_a_new_stack = import_module("pyodide.code").run_js(
    "(borrowed) => { const kept = borrowed.copy(); kept.callPromising().finally(() => kept.destroy()); }"
)


@dataclass(eq=False)
class _Stack:
    """The stand-in for a thread object, which `threading.current_thread` returns on a new call stack."""

    ident: int
    name: str


_MAIN_IDENT = _thread.get_ident()
_MAIN_THREAD = threading.main_thread()
# Each stack has a context of its own.
_IDENT = ContextVar("ident", default=_MAIN_IDENT)
_THREAD = ContextVar[object]("thread", default=_MAIN_THREAD)
_idents = count(_MAIN_IDENT + 1)
_awaited: list[object] = []

get_ident = _IDENT.get

STAND_INS: list[Replacement] = [
    (vars(threading), "get_ident", get_ident),
    (vars(threading), "get_native_id", get_ident),
    (vars(threading), "current_thread", _THREAD.get),
    # The usual `local` is written in C, and mixes the stacks up. Python's other one asks `current_thread`.
    (vars(threading), "local", _threading_local.local),
    (vars(_threading_local), "current_thread", _THREAD.get),
]
"""The patches to `threading` that make each stack look like a separate thread."""


def wait_for_promise(promise: object) -> None:
    """Suspend the current call stack until a JavaScript promise is resolved."""
    gc.disable()  # a collection crashes Pyodide while a stack is suspended
    _awaited.append(promise)
    try:
        _run_sync(promise)
    finally:
        _awaited.pop()
        if not _awaited:
            gc.enable()


class _Lock:
    """A lock for emulated threads, which supports at most one waiter."""

    def __init__(self) -> None:
        self._is_taken = False
        self._released: Any = None  # a promise and its `resolve`, while a stack waits

    def acquire(self, timeout: float = -1) -> bool:  # noqa: ARG002  a stack that is stuck never lets a timer fire
        """Let other emulated threads run until the lock is free, and then acquire it."""
        if self._is_taken:
            self._released = _Promise.withResolvers()
            wait_for_promise(self._released.promise)
            self._released = None
        self._is_taken = True
        return True

    def release(self) -> None:
        """Release the lock.

        The waiting thread continues once the current one blocks or ends.
        """
        self._is_taken = False
        if self._released is not None:
            self._released.resolve()


allocate_lock = _Lock


def start_new_thread(function: Callable[..., None], args: tuple[object, ...]) -> None:
    """Start an emulated thread by calling a function on a new call stack."""

    def run() -> None:
        ident = next(_idents)
        _IDENT.set(ident)
        _THREAD.set(_Stack(ident, f"Thread-{ident}"))
        function(*args)

    _call_on_a_new_stack(lambda: Context().run(run))
