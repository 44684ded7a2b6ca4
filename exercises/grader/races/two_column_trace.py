"""Formats a run of several threads as text, with a column for each thread and the learner's lines as they ran.

    worker A                             worker B
    A polls
      12  job = self._first_pending()
    - - A is interrupted before line 13 - -
                                         B polls
                                         -> J1

reports/trace.py and lesson 06 (notebooks/lesson/props/l06_threads.py) recognise the dividers and the source
lines by their form, so change them together.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import groupby

from exercises.grader.races.events import Event, EventKind, describe_wait
from exercises.grader.races.play import AFTER, BEFORE
from exercises.grader.races.race_test import RaceTest, Seen

WIDTH = 94
COLUMN_GAP = 2
COLUMN_HEAD = "worker "
AFTERWARDS = "then: "
# Of many source lines in a row, only the first and last few are shown, if that leaves out enough.
FIRST_LINES = 2
LAST_LINES = 3
FEWEST_LEFT_OUT = 3


@dataclass(frozen=True, slots=True)
class Row:
    """One row of a trace."""

    text: str
    call: tuple[str, int] | None = None  # the thread and the index of the call whose result it shows
    step: bool = False  # whether it shows a line of the learner's source


def two_column_trace(
    test: RaceTest, seen: Seen, events: Sequence[Event], source: Sequence[str]
) -> tuple[Row, ...]:
    """Return the rows of a run's trace: the setup calls, the threads' columns, and the final calls."""
    threads = sorted(test.threads)
    width = WIDTH // max(len(threads), 1)
    columns = {}
    for index, thread in enumerate(threads):
        indent = index * width
        room = WIDTH - indent if thread == threads[-1] else width - COLUMN_GAP
        columns[thread] = _Column(test, seen, source, indent=indent, room=room)

    rows = list(_rows_without_column(test, seen, BEFORE))
    rows.append(Row("".join(f"{COLUMN_HEAD}{thread}".ljust(width) for thread in threads).rstrip()))
    concurrent_events = [event for event in events if event.thread in columns]
    for thread, turn in groupby(concurrent_events, key=lambda event: event.thread):
        rows += columns[thread].rows_of_turn(list(turn))
    if all(_has_finished(seen, thread) for thread in threads):
        rows += _rows_without_column(test, seen, AFTER)
    return tuple(rows)


def _has_finished(seen: Seen, thread: str) -> bool:
    return all(got.kind != "unfinished" for got in seen.of(thread))


def _rows_without_column(test: RaceTest, seen: Seen, phase: str) -> Iterator[Row]:
    """Yield a row with the result of each call of `BEFORE` or `AFTER`. These calls show no source lines."""
    prefix = AFTERWARDS if phase == AFTER else ""
    for index, (call, got) in enumerate(zip(test.all[phase], seen.of(phase), strict=False)):
        if got.kind == "passed over":
            continue
        yield Row(f"{prefix}{call.words} -> {test.tell(got)}", call=(phase, index))
        if got.kind == "unfinished":
            return


class _Column:
    """Turns the events of one thread into rows. It remembers the thread's line between its turns."""

    def __init__(self, test: RaceTest, seen: Seen, source: Sequence[str], *, indent: int, room: int) -> None:
        self._test = test
        self._seen = seen
        self._source = source
        self._indent = indent
        self._room = room
        self._line: int | None = None  # the line that the thread came to last
        self._line_text = ""
        self._open_with_lines: set[int] = set()  # of the `with` blocks that the thread is in

    def rows_of_turn(self, events: Sequence[Event]) -> Iterator[Row]:
        """Yield the rows for events of this thread that follow each other without another thread between."""
        rows: list[Row] = []  # since the last divider
        for event in events:
            if event.kind == EventKind.CALLS:
                self._open_with_lines.clear()
                rows.append(Row(self._test.threads[event.thread][event.call].words))
            elif event.kind == EventKind.RETURNS:
                got = self._seen.of(event.thread)[event.call]
                rows.append(Row(f"-> {self._test.tell(got)}", call=(event.thread, event.call)))
            elif event.kind == EventKind.RUNS_LINE:
                # After a switch, a line that the thread continues with is shown again.
                if event.line != self._line or not rows:
                    self._move_to(event.line)
                    rows.append(Row(f"{event.line:>4}  {self._line_text}", step=True))
            elif event.kind in {EventKind.IS_INTERRUPTED, EventKind.WAITS}:
                if rows and self._is_interrupted_before_shown_line(event):
                    rows.pop()  # the line has touched nothing shared yet, so it's shown later
                yield from self._lay_out(rows)
                yield _divider(event)
                rows = []
        yield from self._lay_out(rows)

    def _is_interrupted_before_shown_line(self, event: Event) -> bool:
        return event.kind == EventKind.IS_INTERRUPTED and not event.is_within_line and event.line == self._line

    def _move_to(self, line: int) -> None:
        """Set the current line and its text. Python reports a `with` line again at the end of its block."""
        if line == self._line:
            return
        text = self._source[line - 1].strip() if 1 <= line <= len(self._source) else ""
        if line in self._open_with_lines:
            self._open_with_lines.remove(line)
            text = f"end of {text.removesuffix(':')}"
        elif text.startswith(("with ", "with(")):
            self._open_with_lines.add(line)
        self._line = line
        self._line_text = text

    def _lay_out(self, rows: Sequence[Row]) -> Iterator[Row]:
        """Yield the rows, indented to this column and cut to its width."""
        for row in _shortened(rows):
            text = row.text
            if len(text) > self._room:
                text = text[: self._room - len("...")] + "..."
            yield replace(row, text=" " * self._indent + text)


def _shortened(rows: Sequence[Row]) -> Iterator[Row]:
    """Yield the rows with each long run of source lines cut down to its first and last few lines."""
    for is_source, group in groupby(rows, key=lambda row: row.step):
        run = list(group)
        left_out = len(run) - FIRST_LINES - LAST_LINES
        if not is_source or left_out < FEWEST_LEFT_OUT:
            yield from run
            continue
        yield from run[:FIRST_LINES]
        yield Row(f"   ...  {left_out} lines more", step=True)
        yield from run[-LAST_LINES:]


def _divider(event: Event) -> Row:
    """Return the row for a thread that waits or is interrupted."""
    if event.wait is not None:
        return Row(f"- - {event.thread} waits {describe_wait(event.wait)} - -")
    where = "within" if event.is_within_line else "before"
    return Row(f"- - {event.thread} is interrupted {where} line {event.line} - -")
