"""Reports each instruction that a thread is about to run to the scheduler, by `settrace` or `sys.monitoring`.

Python 3.11 has only `sys.settrace`. From 3.12 on, `settrace` rewrites code that other threads are executing,
and Python crashes or misses events. There, the answer's code is monitored permanently instead, and nothing is
turned on or off during a run.

Importing this module creates `TRACING`, the one tracer of the process. From 3.12 on, that claims a tool id of
`sys.monitoring`. The order of calls is `prepare`, `begin`, then `enter` and `leave` in each thread, and `end`.
"""

from __future__ import annotations

import sys
from sys import settrace  # bound now: an answer may patch modules
from typing import TYPE_CHECKING, Any, Protocol

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from types import CodeType, FrameType

LINE_WEIGHT = 10  # the progress that a line counts for; an instruction counts for 1
TOOL = 4  # one of the numbers that sys.monitoring leaves to anybody
NAME = "jobkit"


class Traced(Protocol):
    """The callbacks through which a tracer reports to the scheduler."""

    @property
    def is_traced(self) -> bool:
        """Whether the running thread's instructions still need to be reported."""

    def knows(self, code: CodeType) -> tuple[bytes, list[int]] | None:
        """Return, for each instruction of `code`, whether threads can switch there, and its line number.

        Return None if `code` isn't traced.
        """

    def arrives(self, counts: int, line: int, place: int) -> bool:
        """Report that the thread is about to run an instruction. Return whether to report further ones.

        `counts` is 1 if the instruction is a switch point, and `place` is its index in its code.
        """

    def goes_on(self, weight: int, line: int) -> None:
        """Report that the thread has made `weight` units of progress. The total reveals endless loops."""


class BySettrace:
    """The tracer for Python 3.11: `sys.settrace` in each thread, per line, and per instruction while needed."""

    def prepare(self, codes: Iterable[CodeType]) -> None:
        """Do nothing: `sys.settrace` needs no setup for each code object."""

    def begin(self, run: Traced) -> None:
        """Send trace events to `run` from now on."""
        self._run = run

    def enter(self) -> None:
        """Start tracing the calling thread."""
        settrace(self._called)

    def leave(self) -> None:
        """Stop tracing the calling thread."""
        settrace(None)

    def end(self) -> None:
        """Do nothing: each thread has already stopped its own tracing."""

    def _called(self, frame: FrameType, event: str, _: Any) -> Callable[..., Any] | None:  # noqa: ARG002
        known = self._run.knows(frame.f_code)
        if known is None:
            return None
        frame.f_trace_opcodes = self._run.is_traced
        return self._tracer(*known)

    def _tracer(self, counts: bytes, lines: list[int]) -> Callable[..., Any]:
        arrives = self._run.arrives
        goes_on = self._run.goes_on
        is_answers_code = any(lines)  # the standard library's code counts as part of the line that called it

        def trace(frame: FrameType, event: str, _: Any) -> Callable[..., Any]:
            if event == "opcode":
                place = frame.f_lasti // 2  # an instruction has two bytes
                frame.f_trace_opcodes = arrives(counts[place], lines[place], place)
            elif event == "line":
                goes_on(LINE_WEIGHT, frame.f_lineno if is_answers_code else 0)
            return trace

        return trace


class ByMonitoring:
    """The tracer for Python 3.12 and newer: `sys.monitoring` reports each watched instruction in any thread."""

    def __init__(self) -> None:
        self._run: Traced | None = None
        self._watched: dict[int, CodeType] = {}
        self._monitoring: Any = sys.monitoring  # type: ignore[attr-defined,unused-ignore]
        if self._monitoring.get_tool(TOOL) is None:
            self._monitoring.use_tool_id(TOOL, NAME)
        self._event = self._monitoring.events.INSTRUCTION
        self._monitoring.register_callback(TOOL, self._event, self._instruction)

    def prepare(self, codes: Iterable[CodeType]) -> None:
        """Turn on instruction events for these code objects. Call this before any thread runs them."""
        for code in codes:
            if id(code) not in self._watched:
                self._watched[id(code)] = code  # kept alive, so that no other object gets its id
                self._monitoring.set_local_events(TOOL, code, self._event)

    def begin(self, run: Traced) -> None:
        """Send instruction events to `run` until `end` is called."""
        self._run = run

    def enter(self) -> None:
        """Do nothing: `sys.monitoring` already covers every thread."""

    def leave(self) -> None:
        """Do nothing: `sys.monitoring` isn't turned off for single threads."""

    def end(self) -> None:
        """Stop sending instruction events to the run."""
        self._run = None

    def _instruction(self, code: CodeType, offset: int) -> None:
        run = self._run
        if run is None or (known := run.knows(code)) is None:
            return
        place = offset // 2  # an instruction has two bytes
        counts, lines = known
        run.goes_on(1, lines[place])
        if run.is_traced:
            run.arrives(counts[place], lines[place], place)


TRACING: BySettrace | ByMonitoring = BySettrace() if sys.version_info < (3, 12) else ByMonitoring()
