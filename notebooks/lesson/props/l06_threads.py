"""Finds race conditions in a learner's class for lesson 06, by trying the interleavings of its threads.

It uses the grader's search, which is deterministic: the same class gives the same finding each time.

The search is in `exercises/grader/races`. A *schedule* says in which order the threads start, and after how
many steps each is interrupted (its *switches*). `RaceRunner.run` runs one schedule and returns its `Outcome`.
In that, `calls` has each thread's replies, and `end` is None unless the threads couldn't finish.
"""

import linecache
import re
from collections.abc import Sequence
from types import FunctionType
from typing import Any

from exercises.grader.races.patched_primitives import patched
from exercises.grader.races.play import Outcome, RaceRunner
from exercises.grader.races.points import Points
from exercises.grader.races.race_test import Call, Got, RaceTest, Seen
from exercises.grader.races.schedules import Bounds, Schedule
from exercises.grader.races.schedules import Step as ThreadStep
from exercises.grader.races.search import Exploration
from exercises.grader.races.two_column_trace import WIDTH, Row, two_column_trace
from jobqueue.simulation.drawing.columns import Step, worker_columns
from jobqueue.simulation.drawing.svg import tag
from lesson.display import PRE, Shown, card, coloured, not_in_browser
from lesson.scene_parts import setup

_TINTS = ("rgba(36,86,199,.11)", "rgba(168,31,114,.11)", "rgba(11,95,107,.14)")
"""The background of each thread's column."""
_CUT_LINE = re.compile(r"(\d+)  (?!end of).*\.\.\.")
"""Matches a source line that `two_column_trace` has cut short, such as "12  job = self.rea..."."""


class Race:
    """The result of a search for a race. `found` describes the threads' wrong results; "" if there is none."""

    def __init__(self, kind: type, call: str, threads: str) -> None:
        self._play, self._story, self._source = _prepare(kind, call, threads)
        self.found = ""
        self.tried = 0
        with patched():
            self._failing = self._search()
            if self._failing is not None:
                self._failing = self._play.run(
                    self._failing.schedule, watch=True
                )  # once more, noting its lines
                self.found = _results_in_words(self._failing)

    def _search(self) -> Outcome | None:
        """Try all schedules, count them in `tried`, and return the first one that goes wrong."""
        outcomes: list[Outcome] = []
        search = Exploration(self._play, Bounds())
        while True:
            progress = search.more(1.0)
            outcomes += progress.outcomes
            if progress.done:
                break
        self.tried = sum(progress.tried[switches] for switches in ("none", "one", "two", "drawn"))

        # `races/planner.py` plans the schedules without switches first, so the right results are known in
        # time.
        right_results = []
        for outcome in outcomes:
            if not outcome.schedule.switches:  # one thread after the other: any such result is right
                right_results.append(outcome.calls)
            if outcome.end or outcome.calls not in right_results or _has_error_or_duplicate(outcome):
                return outcome
        return None

    def shown(self) -> Shown:
        """Show the shortest failing interleaving with a column per thread, or else how many were tried."""
        if self._failing is None:
            words = f"✓ No race in {self.tried} schedules. Each gave the result of threads that take turns."
            return Shown(card([tag("b", words)], right=True), words)
        words = f"✗ {self.found}. Found among {self.tried} schedules:"
        return _traced(words, self._story, self._failing, self._source, right=False)

    def __repr__(self) -> str:
        return repr(self.shown())

    def _repr_html_(self) -> str:
        return self.shown()._repr_html_()


def race(kind: type, call: str = "poll", threads: str = "AB") -> Race:
    """Search for a race condition: threads call the same method of a new object, in every interleaving.

    Args:
        kind: the class; an object is made without arguments, and each thread hands over its own name.
        call: the method that all threads call at the same time.
        threads: their names, one letter each.
    """
    return Race(kind, call, threads)


def meeting(kind: type, step: int, call: str = "poll") -> Shown:
    """Show one interleaving: thread A runs `step` steps, B makes its whole call, and then A finishes."""
    play, story, source = _prepare(kind, call, "AB")
    with patched():
        play.run(Schedule("AB"))  # a warm-up: some Pythons set up their tracing in the first run
        outcome = play.run(Schedule("AB", (ThreadStep("A", step),)), watch=True)
    is_safe = not (outcome.end or _has_error_or_duplicate(outcome))
    words = f"{_results_in_words(outcome)}. {'✓ Safe this time.' if is_safe else '✗ The race strikes.'}"
    return _traced(words, story, outcome, source, right=is_safe)


def two_threads(kind: type, call: str = "poll") -> Shown:
    """Draw what a new object of this class holds, beside the two threads that are about to call it."""
    rows = []
    for name, value in vars(kind()).items():
        if isinstance(value, list | dict):
            rows.append(["invoice", f"self.{name}", *([f"ready: {item}" for item in value] or ["empty"])])
        else:
            rows.append(["store", f"self.{name}", "free" if hasattr(value, "acquire") else str(value)])
    threads = [["polls", f"Thread {name} calls {call}", "and can be interrupted anywhere"] for name in "AB"]
    return setup({"titles": ["Shared by both threads", "At the same time"], "left": rows, "right": threads})


def _prepare(kind: type, call: str, threads: str) -> tuple[RaceRunner, RaceTest, Sequence[str]]:
    """Return what runs the threads, the description of their calls for a trace, and the source lines."""
    not_in_browser("threads")
    codes = []
    for base in kind.__mro__:
        codes += [part.__code__ for part in vars(base).values() if isinstance(part, FunctionType)]

    def as_value(value: object) -> dict[str, Any]:
        return {"kind": "value", "value": str(value)}

    def as_error(error: BaseException) -> dict[str, Any]:
        return {"kind": "raised", "error": repr(error)}

    planned = {name: [{"method": call, "args": [name]}] for name in threads}
    play = RaceRunner(kind, planned, Points(codes), as_value, lambda _: False, as_error)
    story = RaceTest(kind.__name__, {name: (Call(f"{call}({name!r})", call, (name,)),) for name in threads})
    return play, story, linecache.getlines(codes[0].co_filename)


def _has_error_or_duplicate(outcome: Outcome) -> bool:
    """Return whether a call raised an error, or two threads got the same value other than None."""
    results: list[Got] = []
    for replies in outcome.calls.values():
        results += map(_got, replies)
    values = [result.value for result in results if result.value != "None"]
    return any(result.error for result in results) or len(set(values)) < len(values)


def _got(reply: dict[str, Any]) -> Got:
    if reply["kind"] == "value":
        return Got("value", reply["value"])
    return Got(reply["kind"], error=reply.get("error", ""))


def _results_in_words(outcome: Outcome) -> str:
    if outcome.end:
        return "a thread waits forever"
    parts = []
    for name, replies in outcome.calls.items():
        if replies:
            result = _got(replies[0])
            got = "nothing" if result.value == "None" else result.value or result.error
            parts.append(f"{name} gets {got}")
    return ", ".join(parts)


def _traced(words: str, story: RaceTest, outcome: Outcome, source: Sequence[str], *, right: bool) -> Shown:
    """Show a verdict above a table of the lines as they ran, with a column for each thread."""
    calls = {name: tuple(map(_got, replies)) for name, replies in outcome.calls.items()}
    seen = Seen(outcome.schedule.order, outcome.schedule.switches, calls, outcome.end)
    rows = two_column_trace(story, seen, outcome.events, source)
    names = sorted(story.threads)
    table = worker_columns(
        names, [_step(row, names, source) for row in rows if not row.text.startswith("worker ")]
    )
    return Shown(card([tag("b", words), table], right=right), "\n".join([words, *(row.text for row in rows)]))


def _step(row: Row, names: Sequence[str], source: Sequence[str]) -> Step:
    """Convert a row of the terminal's race trace into a table step, restoring a truncated source line."""
    text = row.text.strip()
    # A divider in the trace belongs to no thread.
    if text.startswith("- - "):
        return Step(None, tag("span", text.strip("- ")))
    if row.step and (cut := _CUT_LINE.fullmatch(text)):
        text = f"{cut[1]}  {source[int(cut[1]) - 1].strip()}"
    indent = len(row.text) - len(row.text.lstrip())
    place = indent // (WIDTH // len(names))  # in the terminal, the indent says whose column it is
    content = coloured(text) if row.step else tag("b", text.replace("-> ", "returns ", 1))
    return Step(
        names[place],
        tag("div", raw=content, style=f"{PRE};font-size:12px;margin:0"),
        _TINTS[place % len(_TINTS)],
    )
