"""Interrupts an answer that takes too long under Pyodide, where there is no process to end.

It uses a signal. A trace function would see only lines, and so miss one endless step, such as `2 ** 10**18`.
"""

import math
import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from importlib import import_module
from time import monotonic
from types import FrameType

from exercises.grader.process.reply_reader import StackFrame

# A timer can't fire while Python runs. But Pyodide keeps reading a signal's number from its interrupt buffer,
# and this one has a getter that looks at the clock.
_INTERRUPT_BUFFER = """(signal) => {
  let dueAt = 0;
  return {
    get 0() {
      if (performance.now() < dueAt) return 0;
      dueAt = performance.now() + 50;
      return signal;
    },
    set 0(cleared) {},
  };
}"""
_TOOL_IDS = range(6)  # all that `sys.monitoring` has


class AwakeClock:
    """A clock in seconds that can leave out the time in which the tab was frozen or the machine slept.

    The watchdog reads the clock at each tick, so such time shows as a gap between two readings. One gap counts
    for at most `longest_gap`. A slow call to C code causes a gap too, so only a page that can terminate this
    interpreter should set that limit.
    """

    def __init__(self) -> None:
        self.longest_gap = math.inf
        self._read_at = monotonic()
        self._seconds = 0.0

    def __call__(self) -> float:
        """Return the time."""
        now = monotonic()
        self._seconds += min(now - self._read_at, self.longest_gap)
        self._read_at = now
        return self._seconds


awake_seconds = AwakeClock()


class TooSlow(BaseException):
    """Raised inside the learner's code when it exceeds its time limit."""


class Watchdog:
    """Interrupts code that runs too long in the modules whose `__file__` begins with one of `paths`.

    Create it with `watchdog`.

    Attributes:
        frames: Where the answer was interrupted during the last `limit`, innermost first; else empty.
    """

    def __init__(self, paths: tuple[str, ...], at_each_tick: Callable[[], None] = lambda: None) -> None:
        self._paths = paths
        self._at_each_tick = at_each_tick
        self._deadline: float | None = None
        self._undo = ExitStack()
        self.frames: list[StackFrame] = []

    @contextmanager
    def limit(self, seconds: float) -> Iterator[None]:
        """Raise `TooSlow` in the answer's code once the `with` block has taken this long."""
        self.frames = []
        self._deadline = awake_seconds() + seconds
        try:
            yield
        finally:
            self._deadline = None
            self._undo.close()

    def on_tick(self, _signal: int, frame: FrameType | None) -> None:
        """Raise `TooSlow` if the learner's code is running and has exceeded its time limit."""
        self._at_each_tick()
        now = awake_seconds()
        if self._deadline is None or now < self._deadline:
            return
        frames = []
        while frame is not None:
            if self._is_answer_frame(frame):
                code = frame.f_code
                frames.append(StackFrame(code.co_filename, frame.f_lineno or code.co_firstlineno, code.co_name))
            frame = frame.f_back
        if not frames:
            return
        if not self.frames:
            self.frames = frames
            self._raise_timeout_on_every_line()
        raise TooSlow("your code took too long, and was stopped")

    def _raise_timeout_on_every_line(self) -> None:
        """Raise `TooSlow` at every further line, so that a bare `except` can't keep a loop running."""
        if sys.version_info >= (3, 12):
            tool = next(tool for tool in _TOOL_IDS if sys.monitoring.get_tool(tool) is None)
            line_event = sys.monitoring.events.LINE
            sys.monitoring.use_tool_id(tool, "jobkit")
            self._undo.callback(sys.monitoring.free_tool_id, tool)
            sys.monitoring.register_callback(tool, line_event, self._on_line)
            sys.monitoring.set_events(tool, line_event)
            self._undo.callback(sys.monitoring.set_events, tool, 0)

    def _on_line(self, *_: object) -> None:
        if self._is_answer_frame(sys._getframe(1)):  # noqa: SLF001  the documented way to the caller
            raise TooSlow

    def _is_answer_frame(self, frame: FrameType) -> bool:
        return str(frame.f_globals.get("__file__")).startswith(self._paths)


@contextmanager
def watchdog(*paths: str, at_each_tick: Callable[[], None] = lambda: None) -> Iterator[Watchdog]:
    """Yield a `Watchdog` that monitors the code in these files and folders during the `with` block."""
    dog = Watchdog(paths, at_each_tick)
    with _call_periodically(dog.on_tick):
        yield dog


@contextmanager
def _call_periodically(handler: Callable[[int, FrameType | None], None]) -> Iterator[None]:
    """Call a signal handler about 20 times a second."""
    pyodide = import_module("pyodide_js")
    buffer = import_module("pyodide.code").run_js(_INTERRUPT_BUFFER)(int(signal.SIGALRM))
    former_handler = signal.signal(signal.SIGALRM, handler)
    pyodide.setInterruptBuffer(buffer)
    try:
        yield
    finally:
        pyodide.setInterruptBuffer(None)
        signal.signal(signal.SIGALRM, former_handler)
