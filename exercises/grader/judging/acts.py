"""The fields of a trace's steps, and what else a check keeps for a picture.

A report prints a step's text, and verdicts.toml records it. A picture reads only the step's `Act`.
"""

from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, NamedTuple


class ActKind(StrEnum):
    """What kind of thing happens in a step."""

    PLAIN = "plain"
    BEGIN = "begin"  # of a call whose statements follow
    END = "end"  # of such a call
    STALE = "stale"  # a report that must be refused
    CODE = "code"  # a job calls a service
    SQL = "sql"
    CLOCK = "clock"  # the answer reads the clock
    TIME = "time"  # time passes
    ROLLBACK = "rollback"
    WAIT = "wait"  # for a lock
    NOTE = "note"  # what no statement shows, such as the end of a lock
    FAULT = "fault"  # the check causes trouble, such as a crash


class Act(NamedTuple):
    """Who acted in a step, and what happened.

    Attributes:
        who: The worker's name; empty if the step is no worker's.
        rows: How many rows a statement has read or written.
        in_full: The call with all its arguments, if `what` leaves some out.
        inside: In a watched run, the statements of this call.
        takes: The number of the job that the worker takes in this step. Its next steps belong to that job.
        method: The name of the answer's method that this step calls, if it calls one directly.
    """

    what: str
    who: str = ""
    result: str = ""
    kind: str = ActKind.PLAIN
    rows: int = 0
    in_full: str = ""
    inside: tuple["Act", ...] = ()
    takes: int | None = None
    method: str = ""

    def opened(self) -> list["Act"]:
        """Return a call as its beginning, its statements and its end."""
        if not self.inside:
            return [self]
        begin = Act(self.what, self.who, kind=ActKind.BEGIN)
        return [begin, *self.inside, Act(self.what, self.who, self.result, ActKind.END)]


class _StepText(str):  # noqa: SLOT000  it has an attribute
    """A step's text with its `Act`. As a `str`, it keeps the act when a check cuts and joins its trace."""

    act: Act


def with_act(text: str, act: Act) -> str:
    """Return a step with this text and these fields."""
    step = _StepText(text)
    step.act = act
    return step


def act_of(step: str) -> Act:
    """Return a step's fields. A plain text is nobody's step, whatever it says.

    >>> act_of("A new job arrives").who, act_of(with_act("A polls", Act("polls", who="A"))).who
    ('', 'A')
    """
    return step.act if isinstance(step, _StepText) else Act(step)


class Asked(NamedTuple):
    """A call of a declared method, with its arguments by name and what it returned."""

    method: str
    arguments: dict[str, Any]
    value: Any


class Script(NamedTuple):
    """The calls to one object of the answer, and what that was created with."""

    class_name: str
    args: tuple[Any, ...]
    calls: list[Asked]


class Holding(NamedTuple):
    """One thing that a service holds after a job. `flaw` is empty, "extra", "missing" or "wrong"."""

    service: str
    text: str
    flaw: str = ""


@dataclass
class Watch:
    """What a check keeps when it runs again for a picture; see `runner.watch`.

    Attributes:
        has_passed: Whether the check passed when it was graded.
        traces: The trace of each script that has run.
        headline: What happened, if the harness can say that.
    """

    has_passed: bool
    traces: list[tuple[str, ...]] = field(default_factory=list)
    scripts: list[Script] = field(default_factory=list)
    holdings: list[Holding] = field(default_factory=list)
    headline: str = ""
