"""A run of several threads as text: one column for each, with the lines of the learner's file as they ran.

The events are (kind, thread's name, detail), as `play.py` and `scheduler.py` record them. The details:

    calls, returns  the call's index among its thread's calls
    line            the line's number
    interrupted     the line's number, and whether the thread was in the middle of that line
    waits           what it waits for; see `reason`

Other kinds of event get no row.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from typing import Any

from exercises.grader.races.play import AFTER, BEFORE
from exercises.grader.races.race_test import RaceTest, Seen

WIDTH = 94
WITH = ("with ", "with(")
HEAD = 2  # source lines shown at the start of a long run without a switch
TAIL = 3  # and at its end
Event = Sequence[Any]
Made = tuple[str, int]  # a call: its thread's name, and its index among that thread's calls


@dataclass(frozen=True, slots=True)
class Row:
    """One row of a trace. `call` names the call whose result it shows; `step` marks a learner's source line."""

    text: str
    call: Made | None = None
    step: bool = False


def two_column_trace(
    story: RaceTest, seen: Seen, events: Sequence[Event], source: Sequence[str]
) -> tuple[Row, ...]:
    """Return the rows of a run's trace, with a column for each thread, from the first call to the last."""
    return tuple(_TwoColumns(story, seen, source).rows(events))


class _TwoColumns:
    """Builds a trace with a column for each thread, buffering a thread's rows until another thread runs."""

    def __init__(self, story: RaceTest, seen: Seen, source: Sequence[str]) -> None:
        self._story = story
        self._seen = seen
        self._source = source
        self._names = sorted(story.threads)
        self._width = WIDTH // max(len(self._names), 1)
        self._running = ""  # the thread that is running
        self._buffered: list[Row] = []  # its rows that aren't yielded yet
        self._last_line: dict[str, int] = {}  # the line that each thread came to last
        self._within: dict[str, list[int]] = {name: [] for name in self._names}  # the `with`s it is in
        self._leaves: set[str] = set()  # the threads that are at the end of a `with` block

    def rows(self, events: Sequence[Event]) -> Iterator[Row]:
        """Yield all rows of the trace: the setup calls, the threads' columns, then the final calls."""
        yield from self._rows_alone(BEFORE)
        yield Row("".join(f"worker {name}".ljust(self._width) for name in self._names).rstrip())
        for what, name, detail in events:
            if name not in self._names:  # the setup and final calls have rows of their own
                continue
            if name != self._running:
                yield from self._flush()
                self._running = name
            yield from self._event(what, name, detail)
        yield from self._flush()
        if all(self._has_finished(name) for name in self._names):
            yield from self._rows_alone(AFTER)

    def _has_finished(self, name: str) -> bool:
        return all(got.kind != "unfinished" for got in self._seen.of(name))

    def _rows_alone(self, name: str) -> Iterator[Row]:
        """Yield a row with the result of each setup or final call. These calls show no source lines."""
        for number, (call, got) in enumerate(zip(self._story.all[name], self._seen.of(name), strict=False)):
            if got.kind == "passed over":
                continue
            then = "then: " if name == AFTER else ""
            yield Row(f"{then}{call.words} -> {self._story.tell(got)}", (name, number))
            if got.kind == "unfinished":
                return

    def _event(self, what: str, name: str, detail: Any) -> Iterator[Row]:
        match what:
            case "calls":
                self._within[name].clear()
                self._buffered.append(Row(self._story.threads[name][detail].words))
            case "returns":
                came_back = f"-> {self._story.tell(self._seen.of(name)[detail])}"
                self._buffered.append(Row(came_back, (name, detail)))
            case "line":
                self._add_line(name, detail)
            case "interrupted":
                number, inside = detail
                if not inside and self._last_line.get(name) == number and self._buffered:
                    self._buffered.pop()  # the line has touched nothing shared yet, so it's shown later
                yield from self._flush()
                yield _divider(f"{name} is interrupted {'within' if inside else 'before'} line {number}")
            case "waits":
                yield from self._flush()
                yield _divider(f"{name} waits {reason(detail)}")

    def _add_line(self, name: str, number: int) -> None:
        """Add a row for a source line when a thread comes to it, or goes on with it after a switch."""
        is_new_line = self._last_line.get(name) != number
        if is_new_line:
            self._track_with_blocks(name, number)
        if is_new_line or not self._buffered:
            self._buffered.append(Row(f"{number:>4}  {self._words(name, number)}", step=True))
        self._last_line[name] = number

    def _track_with_blocks(self, name: str, number: int) -> None:
        """Track whether a thread enters or leaves a `with` block: Python reports the same line for both."""
        within = self._within[name]
        self._leaves.discard(name)
        if number in within:
            within.remove(number)
            self._leaves.add(name)
        elif self._text(number).startswith(WITH):
            within.append(number)

    def _words(self, name: str, number: int) -> str:
        text = self._text(number)
        return f"end of {text.removesuffix(':')}" if name in self._leaves else text

    def _text(self, number: int) -> str:
        return self._source[number - 1].strip() if 1 <= number <= len(self._source) else ""

    def _flush(self) -> Iterator[Row]:
        """Yield the buffered rows, indented to the running thread's column and cut to its width."""
        column = self._names.index(self._running) if self._running else 0
        indent = column * self._width
        is_last_column = column == len(self._names) - 1
        room = WIDTH - indent if is_last_column else self._width - 2
        for row in _shortened(self._buffered):
            text = row.text if len(row.text) <= room else f"{row.text[: room - 3]}..."
            yield replace(row, text=" " * indent + text)
        self._buffered = []


def _shortened(stretch: Sequence[Row]) -> Iterator[Row]:
    """Yield the rows with each long run of source lines cut down to its first and last few lines."""
    for is_step, group in groupby(stretch, key=lambda row: row.step):
        rows = list(group)
        left_out = len(rows) - HEAD - TAIL
        if not is_step or left_out <= 2:  # noqa: PLR2004  the "lines more" row would save too little
            yield from rows
            continue
        yield from rows[:HEAD]
        yield Row(f"   ...  {left_out} lines more", step=True)
        yield from rows[-TAIL:]


def _divider(words: str) -> Row:
    return Row(f"- - {words} - -")


def reason(wait: dict[str, Any]) -> str:
    """Say what a thread waits for.

    >>> reason({"for": "a lock", "line": 12, "holder": "B", "since": 30})
    'in line 12 for a lock that B took in line 30'
    """
    where = f"in line {wait['line']} " if wait["line"] else ""
    if wait["for"] != "a lock":
        return f"{where}for {wait['for']}"
    since = f" in line {wait['since']}" if wait["since"] else ""
    return f"{where}for a lock that {wait['holder'] or 'somebody'} took{since}"
