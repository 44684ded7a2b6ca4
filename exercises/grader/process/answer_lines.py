"""Finds the lines of the learner's code at which a call returned or raised, and the lines that it ran.

This runs in the answer's process, for `loaded_answer.py`. The grader turns a `Place` into the text of a line;
see `source_line` in judging/replies.py.
"""

from collections.abc import Callable, Iterable
from functools import lru_cache
from types import CodeType, FrameType
from typing import Any, NamedTuple

from exercises.grader.races.bytecode import COMPREHENSIONS
from jobqueue import ManualClock

MAX_LINES_BEFORE = 12
_CLOCK_ADVANCE_CODE = {ManualClock.advance.__code__, ManualClock.advance_to.__code__}

Place = tuple[Any, ...]
"""A line's number, the name of its function, and then the numbers of the lines before it, nearest first.

It's sent as a flat list, such as `[17, "poll", 16, 14]`. The earlier lines help if a call ends in cleanup code.
"""


class _Return(NamedTuple):
    code: CodeType
    offset: int  # in the bytecode
    line: int


class ReturnWatcher:
    """Finds the `return` statement that produced the result of one call.

    `on_event` is the profile hook during that call.

    Args:
        path: The answer's file. Returns in other files are ignored.
        method: The name of the method that is called; empty for a constructor or a function.
        givens: The objects that the check has created.

    Attributes:
        clock_moved_at: Where the answer has moved a clock that is among the `givens`, if it has.
    """

    def __init__(self, path: str, method: str, givens: Iterable[object] = ()) -> None:
        self.clock_moved_at: Place | None = None
        self._givens = givens
        self._path = path
        self._method = method
        self._latest: _Return | None = None
        self._left_by_error: CodeType | None = None  # a function in which a `with` has swallowed an error

    def on_event(self, frame: FrameType, event: str, value: object) -> None:
        """Record the latest return from the answer's code, as a `sys.setprofile` hook.

        The outermost function returns last, so its return gives the final value.
        """
        if event != "return":
            return
        code = frame.f_code
        if value is True and code.co_name == "__exit__" and frame.f_back:
            self._left_by_error = frame.f_back.f_code
        if code.co_filename != self._path:
            if code.co_name.startswith("advance") and code in _CLOCK_ADVANCE_CODE:
                self._record_clock_advance(frame)
            return
        # A decorator's wrapper returns even later than the method, but merely passes the value on.
        method_has_returned = self._latest is not None and self._latest.code.co_name == self._method
        if code.co_name == self._method or not method_has_returned:
            self._latest = _Return(code, frame.f_lasti, frame.f_lineno)

    def _record_clock_advance(self, frame: FrameType) -> None:
        caller = frame.f_back
        is_given = any(frame.f_locals["self"] is given for given in self._givens)
        if is_given and caller and caller.f_code.co_filename == self._path:
            self.clock_moved_at = (caller.f_lineno, caller.f_code.co_name)

    def find_return_location(self) -> Place | None:
        """Return the location of the `return` statement that produced the call's result.

        Return None if nothing in the answer's file has returned.
        """
        if self._latest is None:
            return None
        if self._latest.code is self._left_by_error:  # the lines before the return may never have run
            return self._latest.line, self._latest.code.co_name
        return _build_return_location(self._latest)


class LineWatcher:
    """Records which of the answer's lines run during one command.

    `on_event` is the trace function. It passes each event in the answer's file on to the `listener`.
    """

    def __init__(self, path: str, listener: Callable[..., None]) -> None:
        self.lines: set[int] = set()
        self._path = path
        self._listener = listener

    def on_event(self, frame: FrameType, event: str, value: object) -> Any:
        """Record a line that runs in the answer's file, as a `sys.settrace` hook."""
        if frame.f_code.co_filename != self._path:
            return None
        self._listener(frame, event, value)
        if event == "line":
            self.lines.add(frame.f_lineno)
        return self.on_event


@lru_cache(maxsize=256)
def _build_return_location(returned: _Return) -> Place:
    earlier_lines = [
        line
        for offset, _, line in returned.code.co_lines()
        if offset < returned.offset and line and line != returned.line
    ]
    nearest_first = list(dict.fromkeys(reversed(earlier_lines)))  # before Python 3.12, a line has many entries
    return returned.line, returned.code.co_name, *nearest_first[:MAX_LINES_BEFORE]


def find_error_location(error: BaseException, path: str) -> Place | None:
    """Return the innermost line of the answer's file in an error's traceback, or None."""
    if isinstance(error, SyntaxError) and error.filename == path:
        return (error.lineno or 1, "")
    place = None
    function = ""
    traceback = error.__traceback__
    while traceback is not None:
        code = traceback.tb_frame.f_code
        if code.co_filename == path:
            if code.co_name not in COMPREHENSIONS:  # only Python 3.11 gives them a frame
                function = code.co_name
            place = (traceback.tb_lineno, function)
        traceback = traceback.tb_next
    return place


def find_outermost_error_line(error: BaseException, path: str) -> int:
    """Return the number of the outermost line of the answer's file in an error's traceback, or 0."""
    traceback = error.__traceback__
    while traceback is not None:
        if traceback.tb_frame.f_code.co_filename == path:
            return traceback.tb_lineno or 0
        traceback = traceback.tb_next
    return 0
