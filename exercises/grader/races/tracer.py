"""Reports each bytecode instruction that a thread is about to run, so that a thread switch can come before it.

There are two tracers with the same methods, and `TRACING` is the one for this Python. Python 3.11 has only
`sys.settrace`. From 3.12 on, `settrace` rewrites code that other threads are executing, and Python crashes or
misses events. There, `sys.monitoring` watches the answer's code permanently instead.

The calls come in this order:

    prepare                     once for the answer's code, from `Points`
    begin                       at the start of a run
    enter_thread, leave_thread  in each thread, around its work
    end                         at the end of the run
"""

import sys
from collections.abc import Callable, Iterable
from sys import settrace  # bound now: an answer may patch modules
from types import CodeType, FrameType
from typing import Any, NamedTuple, Protocol

INSTRUCTION_BYTES = 2
PROGRESS_PER_LINE = 10  # an instruction counts for 1
MONITORING_TOOL_ID = 4  # one of the numbers that sys.monitoring leaves to anybody


class Instructions(NamedTuple):
    """The source line of each instruction in a code object, and whether it's a switch point.

    An instruction's index is its offset divided by `INSTRUCTION_BYTES`.

    Line 0 means "the line that ran last". It is used for the standard library's code, and for the cleanup that
    the compiler adds, which differs between Pythons.
    """

    is_switch_point: list[bool]
    lines: list[int]


class TraceListener(Protocol):
    """The receiver of a tracer's events.

    Its methods are called in the traced thread.
    """

    @property
    def wants_instructions(self) -> bool:
        """Whether the tracer should keep reporting each instruction of the running thread.

        The thread's progress is reported in either case.
        """

    def find_instructions(self, code: CodeType) -> Instructions | None:
        """Return the switch points and line numbers of `code`, or None to leave it untraced."""

    def on_instruction(self, instructions: Instructions, index: int) -> None:
        """Called before the thread runs the instruction at this index."""

    def on_progress(self, amount: int, line: int) -> None:
        """Called as the thread runs, with the `amount` of work done since the last call.

        A large total indicates an endless loop.
        """


class SettraceTracer:
    """The tracer for Python 3.11, which uses `sys.settrace` in each thread.

    It traces every line, and every instruction for as long as the listener wants that.
    """

    def prepare(self, codes: Iterable[CodeType]) -> None:
        """Do nothing, because `sys.settrace` needs no setup for each code object."""

    def begin(self, listener: TraceListener) -> None:
        """Start sending trace events to `listener`."""
        self._listener = listener

    def enter_thread(self) -> None:
        """Start tracing the calling thread."""
        settrace(self._on_call)

    def leave_thread(self) -> None:
        """Stop tracing the calling thread."""
        settrace(None)

    def end(self) -> None:
        """Do nothing, because each thread has already stopped its own tracing."""

    def _on_call(self, frame: FrameType, _event: str, _arg: object) -> Callable[..., Any] | None:
        """Return the trace function for a new frame, or None to leave the frame untraced."""
        instructions = self._listener.find_instructions(frame.f_code)
        if instructions is None:
            return None
        frame.f_trace_opcodes = self._listener.wants_instructions
        return _build_trace_function(self._listener, instructions)


def _build_trace_function(listener: TraceListener, instructions: Instructions) -> Callable[..., Any]:
    """Return the function that Python calls for each line and each instruction of one frame."""
    is_answers_code = any(instructions.lines)

    def trace(frame: FrameType, event: str, _arg: object) -> Callable[..., Any]:
        if event == "opcode":
            listener.on_instruction(instructions, frame.f_lasti // INSTRUCTION_BYTES)
            frame.f_trace_opcodes = listener.wants_instructions
        elif event == "line":
            listener.on_progress(PROGRESS_PER_LINE, frame.f_lineno if is_answers_code else 0)
        return trace

    return trace


class MonitoringTracer:
    """The tracer for Python 3.12 and newer, which uses `sys.monitoring` for all threads."""

    def __init__(self) -> None:
        self._listener: TraceListener | None = None  # None between runs
        self._watched: dict[int, CodeType] = {}  # by id; kept alive, so that no other object gets that id
        self._monitoring: Any = sys.monitoring  # type: ignore[attr-defined,unused-ignore]
        if self._monitoring.get_tool(MONITORING_TOOL_ID) is None:
            self._monitoring.use_tool_id(MONITORING_TOOL_ID, "jobkit")
        self._event = self._monitoring.events.INSTRUCTION
        self._monitoring.register_callback(MONITORING_TOOL_ID, self._event, self._on_instruction)

    def prepare(self, codes: Iterable[CodeType]) -> None:
        """Turn on instruction events for these code objects. Call this before any thread runs them."""
        for code in codes:
            if id(code) not in self._watched:
                self._watched[id(code)] = code
                self._monitoring.set_local_events(MONITORING_TOOL_ID, code, self._event)

    def begin(self, listener: TraceListener) -> None:
        """Send trace events to `listener` until `end` is called."""
        self._listener = listener

    def enter_thread(self) -> None:
        """Do nothing, because `sys.monitoring` already covers every thread."""

    def leave_thread(self) -> None:
        """Do nothing, because `sys.monitoring` isn't turned off for single threads."""

    def end(self) -> None:
        """Stop sending trace events to the listener."""
        self._listener = None

    def _on_instruction(self, code: CodeType, offset: int) -> None:
        listener = self._listener
        if listener is None:
            return
        instructions = listener.find_instructions(code)
        if instructions is None:
            return
        index = offset // INSTRUCTION_BYTES
        listener.on_progress(1, instructions.lines[index])
        if listener.wants_instructions:
            listener.on_instruction(instructions, index)


TRACING: SettraceTracer | MonitoringTracer = (
    SettraceTracer() if sys.version_info < (3, 12) else MonitoringTracer()
)
