"""Calls a learner's function, and turns an error, an endless loop or a real wait into one sentence.

It counts lines with `sys.settrace`, so it needs no thread, works in a browser, and judges alike at any speed.
"""

import dis
import linecache
import math
import re
import sys
import time
import traceback
import weakref
from _thread import LockType
from collections.abc import Callable, Iterable
from difflib import get_close_matches
from types import FrameType
from typing import Any

from jobqueue import JobQueueError, Lease, ManualClock

WAITS_FOREVER = "would wait forever, because your code has already acquired the lock and hasn't released it."

_MAX_LINES_PER_CALL = 5000
"""How many lines one call can run while its clock stands still."""
_JUMP_TO_ITSELF = bytes([dis.opmap["JUMP_BACKWARD"], 1])
"""`while True: pass` in Python 3.11, which reports no lines for it."""


class Stop(BaseException):
    """Ends a run of the learner's code.

    The message says why. An empty message means a planned end, such as a simulated power cut.
    """


def call_learner_code(
    function: Callable[..., Any], *args: object, clock: ManualClock | None = None, until: float = math.inf
) -> Any:
    """Return `function(*args)`, while guarding against errors, endless loops and real waits.

    With a `clock`, a loop that advances the clock can run until the time `until`.

    Raises:
        Stop: the function didn't return. If it raised an error, that is the `__cause__`.
    """
    guard = _Guard(clock, until)
    tracer = sys.gettrace()
    profiler = sys.getprofile()
    sys.settrace(guard.trace)
    sys.setprofile(_reject_blocking_calls)
    try:
        result = function(*args)
    except (Exception, SystemExit) as error:
        raise Stop(_describe_error(error)) from error
    finally:
        guard.frames.clear()
        sys.setprofile(profiler)
        sys.settrace(tracer)
    if guard.reason is not None:  # the function has caught its `Stop`
        raise Stop(guard.reason)
    return result


def collect_learner_durations(
    function: Callable[..., Any], arguments: Iterable[object], *, least: int
) -> list[int]:
    """Call the learner's function with each argument, and return the results in whole milliseconds.

    Raise `Stop` if a result isn't a finite number of at least `least`.
    """
    results = call_learner_code(
        list, map(function, arguments)
    )  # in one call: in a browser, tracing is slow to turn on
    for millis in results:
        if not isinstance(millis, int | float) or not least <= millis < math.inf:
            raise Stop(
                f"Your function returned {millis!r}. "
                f"It must return a number of milliseconds that is at least {least}."
            )
    return [round(min(millis, 10**12)) for millis in results]  # the queue rejects a huge number


class _Guard:
    """Watches the learner's code line by line during one call, to stop endless loops and fatal errors.

    Once its attribute `reason` is set, each further line raises `Stop`.
    """

    def __init__(self, clock: ManualClock | None, until: float) -> None:
        self._clock = clock
        self._until = until
        self._now = 0
        self._lines = 0
        self.frames: set[FrameType] = set()
        self.reason: str | None = None

    def trace(self, frame: FrameType, event: str, detail: Any) -> Any:
        if not _is_learner_frame(frame):
            return None
        self.frames.add(frame)
        if event == "call" and _JUMP_TO_ITSELF in frame.f_code.co_code:
            frame.f_trace_opcodes = True
        if event == "return":
            self.frames.remove(frame)
        if not self.frames:  # each call from the puzzle has its own count
            self._lines = 0
        if event == "exception" and self.reason is None:
            self._stop_on_fatal_error(detail[1].with_traceback(detail[2]))

        is_step = event in {"line", "opcode"}
        if is_step and self.reason is None:
            self._enforce_run_limits(frame)
        if is_step and self.reason is not None:
            raise self._build_stop_exception()
        return self.trace

    def _stop_on_fatal_error(self, error: BaseException) -> None:
        """Mark the learner's code to be stopped if the exception is a `Stop` or looks like a typo.

        A bare `except` in that code then can't hide a typo or survive a simulated power cut.
        """
        if isinstance(error, Stop):
            self.reason = str(error)
        elif isinstance(error, NameError | AttributeError | TypeError) and not is_none_attribute_error(error):
            self.reason = _describe_error(error)

    def _enforce_run_limits(self, frame: FrameType) -> None:
        if self._clock and self._clock.now() > self._now:
            self._now = self._clock.now()
            self._lines = 0
        self._lines += 1
        if self._now >= self._until:
            self.reason = ""
        elif self._lines > _MAX_LINES_PER_CALL:
            self.reason = (
                f"{_quote_source_line(frame, frame.f_lineno)}: this looks like an endless loop. "
                f"The puzzle stopped your code after {_MAX_LINES_PER_CALL:,} steps."
            )
            if self._clock:
                self.reason += " The clock didn't move during those steps. To wait, call clock.advance(1000)."

    def _build_stop_exception(self) -> Stop:
        # Python turns off a trace function that raises. If the learner's code drops this `Stop`, go on tracing.
        stop = Stop(self.reason)
        weakref.finalize(stop, self._resume_tracing)
        return stop

    def _resume_tracing(self) -> None:
        if self.frames:
            sys.settrace(self.trace)
        for frame in self.frames:
            frame.f_trace = self.trace


def _reject_blocking_calls(frame: FrameType, event: str, function: object) -> None:
    """Raise `Stop` if the learner's code sleeps, or waits for a lock that is held.

    No other thread runs the learner's code, so nothing could release the lock.
    """
    lock = getattr(function, "__self__", None) if event == "c_call" else None
    is_held = isinstance(lock, LockType) and lock.locked()
    if is_held and _is_learner_frame(frame) and _is_blocking_acquire(frame, function):
        raise Stop(f"{_quote_source_line(frame, frame.f_lineno)}: this call {WAITS_FOREVER}")
    _reject_sleep(frame, event, function)


def _is_blocking_acquire(frame: FrameType, function: object) -> bool:
    # A profile function doesn't get the call's arguments, so this reads them from the line.
    return getattr(function, "__name__", "") == "acquire" and "acquire()" in _quote_source_line(
        frame, frame.f_lineno
    )


def _reject_sleep(frame: FrameType, event: str, function: object) -> None:
    # A browser's Python replaces the built-in `sleep` with a function that is written in Python.
    if event == "call" and frame.f_back and frame.f_code is getattr(time.sleep, "__code__", None):
        frame = frame.f_back
    elif event != "c_call" or function is not time.sleep:
        return
    if _is_learner_frame(frame):
        raise Stop(_describe_forbidden_sleep(frame, frame.f_lineno))


def _describe_forbidden_sleep(frame: FrameType, line: int) -> str:
    advice = " To wait, call clock.advance(1000)." if "clock" in frame.f_code.co_varnames else ""
    return (
        f"{_quote_source_line(frame, line)}: you can't sleep here, "
        f"because the puzzle doesn't run in real time.{advice}"
    )


def _is_learner_frame(frame: FrameType) -> bool:
    return bool(frame.f_globals.get("__name__", "__main__") == "__main__")


def is_none_attribute_error(error: BaseException | None) -> bool:
    """Return whether an error comes from reading an attribute of None, as after a poll that got no job."""
    return isinstance(error, AttributeError) and "'NoneType'" in str(error)


def _describe_error(error: BaseException) -> str:
    """Return an error in one line, with the learner's line that caused it."""
    message = re.sub(r"^[\w.<>]+\.(?=\w+\(\))", "", str(error))  # "a.b.<locals>.send()" becomes "send()"
    summary = f"{type(error).__name__}: {message.rstrip('.')}."
    places = [
        (frame, line) for frame, line in traceback.walk_tb(error.__traceback__) if _is_learner_frame(frame)
    ]
    if not places:
        return f"{summary} Check that you haven't changed the cell's first or last line."
    frame, line = places[-1]
    if isinstance(error, NameError) and "sleep(" in _quote_source_line(frame, line):  # an import wouldn't help
        return _describe_forbidden_sleep(frame, line)
    if isinstance(error, JobQueueError) and (name := _find_leftover_variable(frame, line)):
        return (
            f"{_quote_source_line(frame, line)}: the queue rejected this call. "
            f"The variable {name} is left over from "
            "another cell, so it doesn't belong to this job. Use your current lease instead."
        )
    return f"{_quote_source_line(frame, line)}: {summary}{_suggest_name_fix(error, frame)}"


def _find_leftover_variable(frame: FrameType, line: int) -> str | None:
    """Return the name of a variable in this line that holds a string or a lease from another cell, or None."""
    file = frame.f_code.co_filename
    cell = "".join(linecache.getlines(file))
    names: list[str] = re.findall(r"(?<![.\w])\w+", linecache.getline(file, line))
    for name in names:
        is_global = name in frame.f_code.co_names and name not in frame.f_locals
        is_from_this_cell = re.search(rf"^{name} *=", cell, re.MULTILINE)
        if is_global and not is_from_this_cell and isinstance(frame.f_globals.get(name), str | Lease):
            return name
    return None


def _suggest_name_fix(error: BaseException, frame: FrameType) -> str:
    if not isinstance(error, NameError | AttributeError) or not error.name:
        return ""
    if isinstance(error, AttributeError):
        known = dir(error.obj)
    else:
        for name, value in frame.f_locals.items():
            if hasattr(value, error.name):
                return f" Did you mean {name}.{error.name}?"
        if error.name in {"math", "random", "statistics", "threading", "time"}:
            return f" Add “import {error.name}” at the top of the cell."
        known = [*frame.f_locals, *frame.f_globals, *frame.f_builtins]

    public = [name for name in known if not name.startswith("_")]
    similar = get_close_matches(error.name, public, n=1, cutoff=0.75)
    similar += [name for name in public if name.endswith(f"_{error.name}")]  # `lease.id` for `lease.job_id`
    return f" Did you mean {similar[0]}?" if similar else ""


def _quote_source_line(frame: FrameType, line: int) -> str:
    return f"Line {line}, “{linecache.getline(frame.f_code.co_filename, line).strip()}”"
