"""The events that are recorded while a race test is replayed, so that a report can show the run line by line.

`scheduler.py`, `scheduled_run.py` and `play.py` record them in the answer's process. They reach the grader as
JSON lists, where `two_column_trace.py` and `judging/race_failures.py` read them.
"""

from enum import StrEnum
from typing import Literal, NamedTuple, TypedDict

WaitReason = Literal["a lock", "a notify", "time"]
Wait = TypedDict("Wait", {"thread": str, "line": int, "for": WaitReason, "holder": str, "since": int})
"""What a blocked thread waits for. It's a dict because checks find it in `Seen.end`.

`thread` waits in `line`. The value of `for` is "a lock", "a notify" or "time". The thread `holder` has taken
the lock in the line `since`. An unknown line is 0, and an unknown holder is "".
"""


class EventKind(StrEnum):
    """The kinds of action that are recorded for a thread."""

    CALLS = "calls"
    RETURNS = "returns"
    RUNS_LINE = "runs a line"
    ACQUIRES = "acquires a lock"
    RELEASES = "releases a lock"
    WAITS = "waits"
    IS_INTERRUPTED = "is interrupted"
    RESUMES = "resumes"  # because another thread has finished


class Event(NamedTuple):
    """One recorded action of a thread.

    The comment beside each optional field lists the kinds of event that set it.
    """

    kind: EventKind
    thread: str
    call: int = 0  # CALLS, RETURNS: the call's index among the thread's calls
    line: int = 0  # RUNS_LINE, ACQUIRES, IS_INTERRUPTED
    is_within_line: bool = False  # IS_INTERRUPTED: whether a part of the line has run already
    wait: Wait | None = None  # WAITS


def describe_wait(wait: Wait) -> str:
    """Describe where a thread waits and for what, as text that can follow "A waits".

    >>> describe_wait({"thread": "A", "line": 12, "for": "a lock", "holder": "B", "since": 30})
    'in line 12 for a lock that B took in line 30'
    """
    where = f"in line {wait['line']} " if wait["line"] else ""
    if wait["for"] != "a lock":
        return f"{where}for {wait['for']}"
    since = f" in line {wait['since']}" if wait["since"] else ""
    return f"{where}for a lock that {wait['holder'] or 'somebody'} took{since}"
