"""One attempt at a job, in a thread that runs only when it's its turn.

A thread is how Python freezes a function in the middle. Only one thread runs at a time, so the operating
system's scheduler decides nothing, and a run is the same on every machine.
"""

import asyncio
import contextlib
import ctypes
import inspect
import sys
import threading
import traceback
from collections.abc import Callable, Iterable
from contextvars import Context, ContextVar, copy_context
from functools import cache
from pathlib import Path
from queue import Empty, SimpleQueue
from types import FrameType
from typing import TYPE_CHECKING, Any, NoReturn

from jobqueue import Lease
from jobqueue.handler_threads import finished
from jobqueue.testing import garbage
from jobqueue.testing.context import inherit

if TYPE_CHECKING:
    from jobqueue.testing.story import Line

current: ContextVar["Attempt | None"] = ContextVar("attempt", default=None)
"""The attempt whose code is running. It's None in the test itself, and inside a watched call."""

owner: ContextVar["Attempt | None"] = ContextVar("owner", default=None)
"""Like `current`, but it stays set inside a watched call."""

Profile = Callable[[FrameType, str, Any], object]

_MOST_CAUGHT = 20
_PLUMBING = {contextlib.__file__, threading.__file__, finished.__code__.co_filename}


class Killed(BaseException):
    """Raised in a crashed worker's thread to end it.

    It isn't a subclass of `Exception`, so a job's `except Exception` doesn't catch it.
    """


class Attempt:
    """One delivery of a job to a worker.

    Attributes:
        cleanup: what ends with the attempt, such as its connections. It runs in the attempt's thread.
        locks: the watched locks that it holds.
        repeats: how often each call had the same outcome in this turn, to notice a worker that polls.
        blocked_at: the run's progress counter when this attempt last found a lock taken.
        call: the innermost step that is in progress.
        met_error: whether the crash test has injected an error into one of its steps.
        injected: the errors that the crash test has raised in it.
        is_slow: whether it was paused without losing its lease.
    """

    def __init__(
        self, lease: Lease, job: int, work: Callable[[], object], profile: Profile | None = None
    ) -> None:
        self.lease, self.job = lease, job
        self.error: BaseException | None = None
        self.is_dead = self.has_ended = self.met_error = self.is_slow = False
        self.call: Line | None = None
        self.injected: list[BaseException] = []
        self.cleanup = contextlib.ExitStack()
        self.locks: list[Any] = []
        self.repeats: dict[tuple[str, str], int] = {}
        self.blocked_at: int | None = None
        self._caught = 0
        # Two signals. Unlike `Semaphore`, `SimpleQueue` is written in C, and every story waits on these.
        self._turn: SimpleQueue[None] = SimpleQueue()
        self._paused: SimpleQueue[None] = SimpleQueue()
        self._thread = threading.Thread(
            target=self._run,
            args=(work, profile, copy_context()),
            name=f"crash test worker {lease.worker_id}",
            daemon=True,
        )

    # -- called by the test's thread ---------------------------------------------------------------------

    def resume(self) -> None:
        """Start or wake the attempt's thread, which runs until it pauses or ends."""
        self.repeats.clear()
        if self._thread.ident is None:
            self._thread.start()
        else:
            self._turn.put(None)

    def wait(self, millis: int) -> bool:
        """Wait for the attempt to pause or end; return False if it's still running after `millis`."""
        try:
            self._paused.get(timeout=millis / 1000)
        except Empty:
            return False
        if self.has_ended:
            self._thread.join()
            copy_context().run(self._collect)  # the thread's local data went only with the thread
        return True

    def position(self) -> str:
        """Return the file and line that the job is running."""
        frame = sys._current_frames().get(self._thread.ident or 0)  # noqa: SLF001 - documented
        return users_line(frame) or place(frame)

    def is_importing(self) -> bool:
        """Return whether the job is importing a module, which can take long without being a hang."""
        frames = traceback.walk_stack(sys._current_frames().get(self._thread.ident or 0))  # noqa: SLF001
        return any(frame.f_code.co_filename == "<frozen importlib._bootstrap>" for frame, _ in frames)

    def kill(self, millis: int, *, is_running: bool) -> None:
        """End the thread, and wait up to `millis` for that. Nothing can end a call that blocks in C."""
        self.is_dead = True
        if self._thread.is_alive():
            if is_running:  # it may never reach another step
                _interrupt(self._thread.ident or 0)
            self._turn.put(None)
            self._thread.join(millis / 1000)
            if self.has_ended:
                copy_context().run(self._collect)
        if is_running and self._thread.is_alive():
            # Until some thread gets such an exception, Python 3.11 spins in every thread that is profiled.
            with contextlib.suppress(Killed):
                _interrupt(threading.get_ident())
                while True:
                    pass

    # -- called by the attempt's own thread --------------------------------------------------------------

    def is_own_thread(self) -> bool:
        """Return whether the caller runs in the attempt's own thread, and not in one that the job uses."""
        return threading.current_thread() is self._thread

    def pause(self) -> None:
        """Give control back to the test's thread, and block until `resume`; raise `Killed` if dead."""
        self._paused.put(None)
        self._turn.get()
        if self.is_dead:
            self.die()

    def die(self) -> NoReturn:
        """Simulate the worker's death by raising `Killed`; any step in a `finally` block raises it again."""
        self.is_dead = True
        self._caught += 1
        if self._caught > _MOST_CAUGHT and self.is_own_thread():
            # A loop around a bare `except:` catches this forever. A trace function can raise in the handler.
            sys.settrace(lambda *_: None)
            for frame, _ in traceback.walk_stack(inspect.currentframe()):
                if _file_name(frame.f_code.co_filename):
                    frame.f_trace = _raise_on_a_line
        self.injected.append(Killed())
        raise self.injected[-1]

    def _run(self, work: Callable[[], object], profile: Profile | None, context: Context) -> None:
        try:
            with self.cleanup:
                inherit(context, self.cleanup)
                current.set(self)
                owner.set(self)
                if profile is not None:
                    sys.setprofile(profile)
                try:
                    finished(work())
                except BaseException as error:
                    self.error = error
                # Before the connections close, because a finalizer can use them.
                copy_context().run(self._collect, self.injected + ([] if self.error is None else [self.error]))
        except BaseException as error:  # SystemExit too: a job ends its attempt, never the test
            self.error = error
        finally:
            while self.is_dead and self.locks:  # a process's locks die with it
                self.locks.pop().release()
            self.has_ended = True
            self._paused.put(None)

    def _collect(self, errors: Iterable[BaseException] = ()) -> None:
        """Collect the job's garbage, which runs finalizers such as `__del__`.

        A crashed worker's finalizers are stopped at their first step. A live worker's take effect, but their
        calls don't count as steps, because a real collector could run them at any moment.
        """
        owner.set(self)
        current.set(self if self.is_dead else None)
        garbage.collect(errors, quietly=is_struck())


def is_struck() -> bool:
    """Return whether the running attempt has been hit by an injected crash or error."""
    attempt = owner.get()
    return attempt is not None and (attempt.is_dead or attempt.met_error)


def _interrupt(thread: int) -> None:
    """Raise `Killed` in a thread, as soon as it runs Python code."""
    ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), ctypes.py_object(Killed))


def place(frame: FrameType | None) -> str:
    """Return the innermost file and line of a stack that belongs to the job."""
    while frame is not None:
        if _file_name(frame.f_code.co_filename) is not None:
            return file_and_line(frame.f_code.co_filename, frame.f_lineno)
        frame = frame.f_back
    return ""


def file_and_line(path: str, number: int) -> str:
    """Return "file.py:12" for a report; "" for the crash test's own code and the event loop's."""
    return f"{name}:{number}" if (name := _file_name(path)) else ""


def users_line(frame: FrameType | None) -> str:
    """Return the innermost file and line of a stack that isn't in a library."""
    while frame is not None and not is_users(frame.f_code.co_filename):
        frame = frame.f_back or _awaiting_frame(frame)
    return place(frame)


def _awaiting_frame(root: FrameType) -> FrameType | None:
    """Return the frame that awaits an async SQLAlchemy statement; None for any other stack.

    Async SQLAlchemy runs each statement in a greenlet, whose stack begins at `root` and lacks the caller.
    """
    greenlet = sys.modules.get("greenlet")
    is_sqlalchemys = str(root.f_globals.get("__name__")).startswith("sqlalchemy.")
    return getattr(greenlet.getcurrent().parent, "gr_frame", None) if greenlet and is_sqlalchemys else None


@cache
def is_users(path: str) -> bool:
    """Return whether a file is the user's own: not Python's, not an installed package's, and not ours."""
    if path.startswith("<"):  # frozen modules, and code that a library generates
        return path.startswith(("<stdin", "<python-input", "<ipython", "<doctest"))
    file = Path(path)
    is_installed = not {"site-packages", "dist-packages"}.isdisjoint(file.parts)
    return not is_installed and {Path(threading.__file__).parent, Path(__file__).parents[1]}.isdisjoint(
        file.parents
    )


@cache  # each step asks, and parsing a path takes longer than the rest of the step
def _file_name(path: str) -> str | None:
    """Return the name that a report shows for a source file, such as "tasks.py", or "cell" in a notebook.

    Return None for the crash test's own files and the helpers that it runs a job with, and "" for asyncio's.
    """
    file = Path(path)
    if Path(__file__).parent in file.parents or path in _PLUMBING:
        return None
    if file.parent.name.startswith("ipykernel_"):  # a notebook names its cells by long numbers
        return "cell"
    return "" if file.parent == Path(asyncio.__file__).parent else file.name


def _raise_on_a_line(_frame: FrameType, event: str, _argument: object) -> Any:
    if event == "line":
        raise Killed
    return _raise_on_a_line
