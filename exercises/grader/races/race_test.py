"""Describes a race test (the calls that several threads make) and its results, on the grader's side.

An exercise's checks build a `RaceTest`. Each run of it comes back as a `Seen`, with a `Got` for each call. The
check's `Judge` looks at that, and returns a `Wrong` or None. `judging/race_checks.py` drives this.

Here, two threads poll for one job, and A then completes whatever it got:

    RaceTest(
        "Queue",
        before=(Call("a job is submitted", "submit", ("mail",)),),
        threads={
            "A": (Call("A polls", "poll"), Call("A completes", "complete", (Take("A", 0, "job_id"),))),
            "B": (Call("B polls", "poll"),),
        },
    )
"""

from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass, field
from typing import Any

from exercises.grader.races.play import AFTER, BEFORE
from exercises.grader.wire import Record, unpack

THREADS = "ABCDEF"


@dataclass(frozen=True, slots=True)
class Take:
    """A call argument that is taken from a field of an earlier call's result.

    If that field is missing, the call is skipped.
    """

    thread: str
    number: int  # the earlier call's index among that thread's calls
    field: str


@dataclass(frozen=True, slots=True)
class Library:
    """A constructor argument that is created for each run, from a class of jobqueue or `module.Class`.

    With `answers_first`, a class of this name in the answer is used instead, if there is one.
    """

    name: str
    args: tuple[Any, ...] = ()
    answers_first: bool = False


@dataclass(frozen=True, slots=True)
class Call:
    """One method call in a race test. `words` is its description in the trace."""

    words: str
    method: str
    args: tuple[Any, ...] = ()
    options: Mapping[str, Any] = field(default_factory=dict, hash=False)  # keyword arguments, as plain values

    def packed(self) -> dict[str, Any]:
        """Return the call as JSON values, which `play.py` reads in the answer's process."""
        args = [
            {"take": [arg.thread, arg.number, arg.field]} if isinstance(arg, Take) else arg for arg in self.args
        ]
        return {"method": self.method, "args": args, "options": dict(self.options)}


@dataclass(frozen=True, slots=True)
class Got:
    """The result of one call in a race test.

    Its `kind` is one of these:

    "value"        it returned `value`
    "raised"       it raised `error` with `message`; `ancestors` names the error's class and base classes
    "passed over"  it was skipped, because its `Take` found nothing
    "unfinished"   the run ended before the call returned
    "too large"    its result is too large to be sent to the grader
    """

    kind: str
    value: Any = None
    error: str = ""
    message: str = ""
    ancestors: tuple[str, ...] = ()
    line: tuple[int, str] | None = None  # in the answer: the line's number, and its function's name

    @classmethod
    def read(cls, reply: Mapping[str, Any]) -> "Got":
        """Build a call's result from a reply of the answer's process.

        Raises:
            LookupError, TypeError: The reply is malformed.
        """
        kind = str(reply["kind"])
        line = reply.get("line")
        place = (int(line[0]), str(line[1])) if line else None
        if kind == "value":
            return cls(kind, unpack(reply["value"]), line=place)
        if kind != "raised":
            return cls(kind)
        ancestors = tuple(str(name) for name in reply["ancestors"])
        return cls(
            kind, error=str(reply["error"]), message=str(reply["message"]), ancestors=ancestors, line=place
        )

    def field(self, name: str) -> Any:
        """Return a field of the record that the call returned, or None if there is no such field."""
        return self.value.fields.get(name) if isinstance(self.value, Record) else None


def format_call_result(got: Got) -> str:
    """Format a call's result or exception briefly for the trace."""
    match got.kind:
        case "value":
            return "nothing" if got.value is None else str(got.value)
        case "raised":
            return f"raised {got.error}"
        case "unfinished":
            return "never returns"
    return got.kind


@dataclass(frozen=True, slots=True)
class RaceTest:
    """The calls that concurrent threads make on one object of the class `kind`, constructed with `make`.

    The calls in `threads` run concurrently, each thread named by a letter. Those in `before` (setup) and
    `after` run alone. `tell` formats a call's result for the trace.
    """

    kind: str
    threads: Mapping[str, tuple[Call, ...]]
    before: tuple[Call, ...] = ()
    after: tuple[Call, ...] = ()
    tell: Callable[[Got], str] = field(default=format_call_result)
    make: tuple[Any, ...] = ()
    options: Mapping[str, Any] = field(default_factory=dict)  # the constructor's keyword arguments

    def __post_init__(self) -> None:
        """Require single-letter thread names, because a schedule's id is built from them."""
        if not all(len(name) == 1 and name in THREADS for name in self.threads):
            raise ValueError(f"threads are named by one of the letters {THREADS}")

    @property
    def all(self) -> dict[str, tuple[Call, ...]]:
        """All calls by thread name, in the order of setup calls, concurrent threads and final calls."""
        return {BEFORE: self.before, **self.threads, AFTER: self.after}

    @property
    def made_with(self) -> list[Any]:
        """The shared object's constructor arguments, as JSON values for the answer's process."""
        return [asdict(arg) if isinstance(arg, Library) else arg for arg in self.make]

    @property
    def constructor_kwargs_json(self) -> dict[str, Any]:
        """The constructor's keyword arguments, as JSON values for the answer's process."""
        return {name: asdict(arg) if isinstance(arg, Library) else arg for name, arg in self.options.items()}

    def packed(self) -> dict[str, Any]:
        """Return all calls by thread name, as JSON values for the answer's process."""
        return {name: [call.packed() for call in calls] for name, calls in self.all.items()}


@dataclass(frozen=True, slots=True)
class Seen:
    """The schedule and the call results of one run of a race test."""

    order: str  # in which the threads start, such as "BA"
    switches: tuple[tuple[str, int], ...]  # where they were interrupted; see `schedules.Step`
    calls: Mapping[str, tuple[Got, ...]]  # by thread
    end: Mapping[str, Any] | None  # None unless the run stopped early; see `play.Outcome`
    number: int = 0  # the run's position in the search, from 1
    impatient: bool = False  # whether the first lock waits with a timeout were made to time out

    @classmethod
    def read(cls, reply: Mapping[str, Any]) -> "Seen":
        """Build a run's outcome from a reply of the answer's process.

        Raises:
            LookupError, TypeError, ValueError: The reply is malformed.
        """
        return cls(
            order=str(reply["order"]),
            switches=tuple((str(name), int(step)) for name, step in reply["switches"]),
            calls={str(name): tuple(map(Got.read, calls)) for name, calls in reply["calls"].items()},
            end=reply["end"],
            number=int(reply["number"]),
            impatient=reply["impatient"] is True,
        )

    def of(self, thread: str) -> tuple[Got, ...]:
        """Return the results of one thread's calls. "before" and "after" count as threads."""
        return self.calls.get(thread, ())


@dataclass(frozen=True, slots=True)
class Wrong:
    """A failure found in a race test's outcome. `how` is a short label for the diagnosis.

    `by` names the thread at fault; it is empty if the cause is another thread running in between. `calls` lists
    the conflicting calls as (thread, index). The trace marks the last of them to return, or else its last step.
    """

    expected: str
    got: str
    how: str
    by: str = ""
    calls: tuple[tuple[str, int], ...] = ()


Judge = Callable[[Seen], Wrong | None]  # returns None if the results are right
