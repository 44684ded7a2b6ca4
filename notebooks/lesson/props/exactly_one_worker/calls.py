"""Sets up threads that call a learner's class for the grader's race finder, and reads their results.

`threads.py` runs the schedules. Each has an `Outcome`, whose `calls` has each thread's replies, and whose
`end` is None unless the threads couldn't finish. A reply is a dict from `_encode_return_value` or
`_encode_raised_error`.

A reply holds the returned value as text, so a call that returned None has the value "None".
"""

import linecache
from itertools import chain
from types import FunctionType
from typing import Any

from exercises.grader.races.api import Call, Got, Outcome, Points, RaceRunner, RaceTest
from lesson.kernel import not_in_browser


class ThreadCalls:
    """Two threads, which call `poll("A")` and `poll("B")` on the same new object of a class.

    Attributes:
        runner: runs the threads by a schedule.
        test: describes their calls, for a trace.
        source_lines: the lines of the cell that defines the method, even if the method is inherited.
    """

    def __init__(self, kind: Any) -> None:
        not_in_browser("threads")  # raises in a browser's Python, which has none
        method_codes = []  # the code in which the search interrupts a thread
        for base in kind.__mro__:
            method_codes += [part.__code__ for part in vars(base).values() if isinstance(part, FunctionType)]

        planned = {name: [{"method": "poll", "args": [name]}] for name in "AB"}
        self.runner = RaceRunner(
            make=kind,
            calls=planned,
            points=Points(method_codes),
            value_reply=_encode_return_value,
            is_immutable=lambda _: False,
            error_reply=_encode_raised_error,
        )
        calls = {name: (Call(words=f"poll({name!r})", method="poll", args=(name,)),) for name in "AB"}
        self.test = RaceTest(kind.__name__, calls)
        self.source_lines = linecache.getlines(kind.poll.__code__.co_filename)


def _encode_return_value(value: object) -> dict[str, Any]:
    return {"kind": "value", "value": str(value)}


def _encode_raised_error(error: BaseException) -> dict[str, Any]:
    return {"kind": "raised", "error": repr(error)}


def parse_thread_results(outcome: Outcome) -> dict[str, tuple[Got, ...]]:
    """Return what each thread's calls returned or raised, by the thread's name."""
    return {thread: tuple(map(_parse_reply, replies)) for thread, replies in outcome.calls.items()}


def _parse_reply(reply: dict[str, Any]) -> Got:
    if reply["kind"] == "value":
        return Got("value", reply["value"])
    return Got(reply["kind"], error=reply.get("error", ""))


def has_hang_error_or_duplicate(outcome: Outcome) -> bool:
    """Return whether a thread hangs, a call raised, or two threads got the same value other than None."""
    if outcome.end:
        return True
    results = list(chain.from_iterable(parse_thread_results(outcome).values()))
    values = [result.value for result in results if result.value != "None"]
    return any(result.error for result in results) or len(set(values)) < len(values)


def has_only_none_results(outcome: Outcome) -> bool:
    """Return whether every call returned None."""
    return all(result.value == "None" for result in chain.from_iterable(parse_thread_results(outcome).values()))


def is_undecided(outcome: Outcome) -> bool:
    """Return whether a race test was inconclusive, for example because the code started its own threads."""
    return outcome.end is not None and outcome.end.get("kind") == "undecided"


def describe_results(outcome: Outcome) -> str:
    """Return what the threads got, such as "A gets J1, B gets nothing"."""
    if outcome.end and is_undecided(outcome):
        return f"No verdict: {outcome.end['why']}"
    if outcome.end:
        return "a thread waits forever"
    parts = []
    for thread, results in parse_thread_results(outcome).items():
        if results:
            result = results[0]
            result_text = "nothing" if result.value == "None" else result.value or result.error
            parts.append(f"{thread} gets {result_text}")
    return ", ".join(parts)
