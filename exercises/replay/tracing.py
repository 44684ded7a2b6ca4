"""Records what each statement of the learner's code does during one call: what it reads, and what it changes.

This runs in the answer's process. `pointing.py` reads the record.
"""

import sys
from collections import deque
from contextlib import suppress
from dataclasses import dataclass, field
from enum import Enum
from types import FrameType
from typing import Any

from exercises.replay.stored_jobs import JobFinder, read_fields

MAX_STEPS = 900  # a reply can't carry a much longer list


@dataclass(eq=False)
class Step:
    """One run of a statement, or the start of a function, which assigns the parameters.

    A value is a number, a string or None. Any other object is replaced by a list of the ids of the jobs in it.

    Attributes:
        line: The statement's first line.
        start: The index of the step at which this run of the function started.
        caller: The index of the step that called the function, or -1.
        jobs: The local variables that have held a job or its lease, each like "job=J1".
        reads: The fields that the step read from job objects, each like "J1.status".
        assigned: The new values of local variables. The function's result is called "return".
        changed: The new values of the jobs' fields and the queue's attributes, by names like "self.count".
    """

    line: int
    function: str
    start: int
    caller: int
    jobs: list[str] = field(default_factory=list)
    reads: list[str] = field(default_factory=list)
    assigned: dict[str, Any] = field(default_factory=dict)
    changed: dict[str, Any] = field(default_factory=dict)


class CallTracer:
    """Records the steps of one call. `first_lines` maps each later line of a statement to its first."""

    def __init__(self, queue: object, first_lines: dict[int, int]) -> None:
        self._queue = queue
        self._first_lines = first_lines
        self._steps: list[Step] = []
        self._running: list[int] = []  # the current step of each function that hasn't returned yet
        self._locals: list[dict[str, tuple[int, Any]]] = []  # their variables' identities and values
        self._ids: dict[object, str] = {}  # each job's id, by the identity of its object and by that id itself
        self._state = self._read_state()
        self._reads: dict[str, set[str]] = {}
        self._watch_reads()

    def list_steps(self) -> list[Step]:
        """Return the steps in the order in which they began; none if there were too many."""
        return self._steps if len(self._steps) < MAX_STEPS else []

    def list_reads(self) -> dict[str, list[str]]:
        """Return the names that were read from each job whose object could be watched."""
        return {job_id: sorted(names) for job_id, names in self._reads.items()}

    def on_event(self, frame: FrameType, event: str, result: object) -> None:
        """Record an event of `sys.settrace` in the learner's file."""
        if len(self._steps) >= MAX_STEPS:
            return
        name = frame.f_code.co_name
        line = self._first_lines.get(frame.f_lineno, frame.f_lineno)
        # A comprehension, a lambda or a hook for assignments belongs to the statement that has called it.
        if name.startswith("<") or name == "__setattr__":
            pass
        elif event == "call":
            self._record_changes()
            caller = self._running[-1] if self._running else -1
            self._running.append(len(self._steps))
            self._locals.append({})
            self._steps.append(Step(line, name, len(self._steps), caller))
            self._record_locals(frame)
        elif event == "return":
            self._record_changes()
            self._record_locals(frame)
            self._steps[self._running.pop()].assigned["return"] = self._describe(result)
            self._locals.pop()
            return
        elif event == "line":
            step = self._steps[self._running[-1]]
            if line != step.line or step.start == self._running[-1]:
                self._record_changes()
                self._record_locals(frame)
                self._running[-1] = len(self._steps)
                self._steps.append(Step(line, name, step.start, step.caller))
        self._record_held_jobs(frame)

    def _record_held_jobs(self, frame: FrameType) -> None:
        for name, value in frame.f_locals.items() if self._running else ():
            jobs = self._steps[self._running[-1]].jobs
            if (job_id := self._identify(value)) and f"{name}={job_id}" not in jobs:
                jobs.append(f"{name}={job_id}")

    def _record_locals(self, frame: FrameType) -> None:
        for name, value in frame.f_locals.items():
            entry = (id(value), self._describe(value))
            if self._locals[-1].get(name) != entry:
                self._locals[-1][name] = entry
                self._steps[self._running[-1]].assigned[name] = entry[1]

    def _record_changes(self) -> None:
        if not self._running:
            return
        state = self._read_state()
        for owner, fields in state.items():
            earlier = self._state.get(owner, {})
            for name, value in fields.items():
                if name not in earlier or type(earlier[name]) is not type(value) or earlier[name] != value:
                    self._steps[self._running[-1]].changed[f"{owner}.{name}"] = value
        self._state = state

    def _read_state(self) -> dict[str, dict[str, Any]]:
        owners = {job_id: job for job_id, (_, job) in JobFinder(self._queue).find_jobs().items()}
        self._ids = {id(job): job_id for job_id, job in owners.items()}
        self._ids |= {job_id: job_id for job_id in owners}
        return {
            owner: {name: self._describe(value) for name, value in read_fields(holder).items()}
            for owner, holder in {**owners, "self": self._queue}.items()
        }

    def _describe(self, value: Any) -> Any:
        if value is None or type(value) in {str, int, float, bool}:
            return value
        if isinstance(value, Enum):
            return value.name
        if job_id := self._identify(value):
            return [job_id]
        items = value.values() if isinstance(value, dict) else value
        if isinstance(value, list | deque | set | dict):
            return [job_id for item in items if (job_id := self._identify_item(item))]
        return []

    def _identify(self, value: object) -> str:
        """Return the id of the job that an object is, or is a lease on, or ""."""
        if id(value) in self._ids:
            return self._ids[id(value)]
        if type(value).__name__ == "Lease":
            return self._identify_item(read_fields(value).get("job_id"))
        return ""

    def _identify_item(self, item: object) -> str:
        if type(item) is tuple:  # as in a heap
            return next(filter(None, map(self._identify_item, item)), "")
        return self._ids.get(item, "") if type(item) is str else self._identify(item)

    def _watch_reads(self) -> None:
        """Begin to record which fields of the jobs are read. This patches their class, so it misses a dict."""

        def record_read(job: object, name: str) -> Any:
            job_id = self._ids.get(id(job), "")
            # `list.remove` and `print` read all of a dataclass's fields, but no decision depends on that.
            is_incidental = sys._getframe(1).f_code.co_name in {"__eq__", "__repr__"}  # noqa: SLF001
            if job_id in self._reads and self._running and not is_incidental and name != "__class__":
                self._reads[job_id].add(name)
                self._steps[self._running[-1]].reads.append(f"{job_id}.{name}")
            return object.__getattribute__(job, name)

        for job_id, (_, job) in JobFinder(self._queue).find_jobs().items():
            if not isinstance(job, dict | tuple):
                with suppress(TypeError):  # a built-in class, such as SimpleNamespace
                    type(job).__getattribute__ = record_read  # type: ignore[method-assign]
                    self._reads[job_id] = set()
