"""Checks that the race finder sees each kind of shared access on this Python.

Switch points are read from bytecode, which changes with each Python. If a new Python hid a kind of access, an
answer with a race would pass, so the grader then gives no verdict.
"""

from functools import cache
from types import CodeType, SimpleNamespace
from typing import Any

from exercises.grader.races.points import Points
from exercises.grader.races.tracer import TRACING, Instructions

# One line for each kind. A line has no other switch point, so it can't be seen by accident.
_ACCESSES = {
    "reading an item": "seen = jobs[0]",
    "writing an item": "jobs[0] = 1",
    "reading a slice": "seen = jobs[1:]",
    "deleting an item": "del jobs[0]",
    "a test with `in`": "seen = 1 in jobs",
    "a change in place": "jobs += jobs",
    "a method call": "jobs.pop()",
    "a loop": "for seen in jobs: pass",
    "a comprehension": "seen = [job for job in jobs]",
    "unpacking": "seen, *_ = jobs",
    "writing an attribute": "queue.count = 1",
    "reading an attribute": "seen = queue.count",
    "a test whether a collection is empty": "if queue.jobs: seen = 1",
    "writing a global": "total = 1",
    "reading a global": "seen = total",
}
# The accesses become the body of this function.
_FIRST_LINES = ("def probe(queue, jobs):", "global total")


class _Recorder:
    """A listener for the tracer that only records which lines have a switch point."""

    wants_instructions = True

    def __init__(self, points: Points) -> None:
        self._points = points
        self.lines: set[int] = set()

    def find_instructions(self, code: CodeType) -> Instructions | None:
        return self._points.of(code)

    def on_instruction(self, instructions: Instructions, index: int) -> None:
        if instructions.is_switch_point[index]:
            self.lines.add(instructions.lines[index])

    def on_progress(self, amount: int, line: int) -> None:
        pass


@cache
def list_undetected_accesses() -> list[str]:
    """Return the kinds of shared access before which the race finder can't switch threads.

    The list is empty on a known Python version.
    """
    source = "\n    ".join([*_FIRST_LINES, *_ACCESSES.values()])
    code = compile(source, "<self-test>", "exec")
    names: dict[str, Any] = {}
    exec(code, names)  # noqa: S102 - the lines above
    recorder = _Recorder(Points([code]))
    TRACING.begin(recorder)
    TRACING.enter_thread()
    try:
        names["probe"](SimpleNamespace(jobs=[1]), [1, 2, 3])
    finally:
        TRACING.leave_thread()
        TRACING.end()
    access_by_line = dict(enumerate(_ACCESSES, start=len(_FIRST_LINES) + 1))
    return [access for line, access in access_by_line.items() if line not in recorder.lines]
