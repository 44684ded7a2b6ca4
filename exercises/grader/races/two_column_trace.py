"""Turns a run of several threads into rows, and prints those with a column for each thread.

    worker A                             worker B
    A polls
      12  job = self._first_pending()
    - - A is interrupted before line 13 - -
                                         B polls
                                         -> J1

The text is for a terminal, and teachers' verdicts.toml records it. Anything else reads the `RaceRow`s.
"""

from collections.abc import Iterator, Sequence
from itertools import groupby

from exercises.grader.judging.acts import Act, ActKind, attach_step_fields
from exercises.grader.judging.records import RaceRow, RowKind
from exercises.grader.races.events import Event, EventKind, describe_wait
from exercises.grader.races.play import AFTER, BEFORE, RESTART
from exercises.grader.races.race_test import RaceTest, Seen
from jobqueue.wording import truncate

WIDTH = 94
COLUMN_GAP = 2
# Of many source lines in a row, only the first and last few are shown, if that leaves out enough.
FIRST_LINES = 2
LAST_LINES = 3
MIN_OMITTED_LINES = 3


def race_rows(
    test: RaceTest, seen: Seen, events: Sequence[Event], source: Sequence[str]
) -> tuple[RaceRow, ...]:
    """Build the rows of a run's trace, from the setup calls through the threads to the final calls."""
    columns = {thread: _ThreadColumn(test, seen, source) for thread in test.threads}
    rows = [*_build_phase_rows(test, seen, BEFORE), RaceRow(RowKind.HEADING)]
    concurrent_events = [event for event in events if event.thread in columns]
    for thread, turn in groupby(concurrent_events, key=lambda event: event.thread):
        rows += columns[thread].build_turn_rows(list(turn))
    if all(_has_finished(seen, thread) for thread in columns):
        rows += _build_phase_rows(test, seen, AFTER)
    return tuple(rows)


def printed(rows: Sequence[RaceRow], test: RaceTest) -> tuple[str, ...]:
    """Format each row of a trace as a line of text, with one column for each thread."""
    steps = []
    for row in rows:
        text = _format_row(row, sorted(test.threads))
        steps.append(attach_step_fields(text, Act(text, kind=ActKind.FAULT)) if row.is_fault else text)
    return tuple(steps)


def _format_row(row: RaceRow, threads: Sequence[str]) -> str:
    width = WIDTH // max(len(threads), 1)
    match row.kind:
        case RowKind.ALONE:
            return row.words
        case RowKind.HEADING:
            return "".join(f"worker {thread}".ljust(width) for thread in threads).rstrip()
        case RowKind.SWITCH:
            return f"- - {row.words} - -"
        case RowKind.LINE:
            text = f"{row.line:>4}  {row.words}"
        case RowKind.GAP:
            text = f"   ...  {row.words}"
        case RowKind.RESULT:
            text = f"-> {row.words}"
        case RowKind.CALL:
            text = row.words

    indent = threads.index(row.thread) * width
    room = WIDTH - indent if row.thread == threads[-1] else width - COLUMN_GAP
    return " " * indent + truncate(text, room, "...")


def _has_finished(seen: Seen, thread: str) -> bool:
    return all(got.kind != "unfinished" for got in seen.of(thread))


def _build_phase_rows(test: RaceTest, seen: Seen, phase: str) -> Iterator[RaceRow]:
    """Yield a row with the result of each setup call (`BEFORE`) or final call (`AFTER`).

    These calls show no source lines.
    """
    prefix = "then: " if phase == AFTER else ""
    for index, (call, got) in enumerate(zip(test.all[phase], seen.of(phase), strict=False)):
        if got.kind == "passed over":
            continue
        words = f"{prefix}{call.words} -> {test.tell(got)}"
        yield RaceRow(RowKind.ALONE, words, call=(phase, index), is_fault=call.method == RESTART)
        if got.kind == "unfinished":
            return


class _ThreadColumn:
    """Converts the events of one thread into trace rows.

    It remembers the thread's current line while other threads run.
    """

    def __init__(self, test: RaceTest, seen: Seen, source: Sequence[str]) -> None:
        self._test = test
        self._seen = seen
        self._source = source
        self._line: int | None = None  # the line that the thread came to last
        self._line_text = ""
        self._open_with_lines: set[int] = set()  # of the `with` blocks that the thread is in

    def build_turn_rows(self, events: Sequence[Event]) -> Iterator[RaceRow]:
        """Yield the trace rows for consecutive events of this thread."""
        rows: list[RaceRow] = []  # since the last divider
        for event in events:
            if event.kind == EventKind.CALLS:
                self._open_with_lines.clear()
                rows.append(
                    RaceRow(RowKind.CALL, self._test.threads[event.thread][event.call].words, event.thread)
                )
            elif event.kind == EventKind.RETURNS:
                got = self._seen.of(event.thread)[event.call]
                call = (event.thread, event.call)
                rows.append(RaceRow(RowKind.RESULT, self._test.tell(got), event.thread, call=call))
            elif event.kind == EventKind.RUNS_LINE:
                # After a switch, a line that the thread continues with is shown again.
                if event.line != self._line or not rows:
                    self._set_current_line(event.line)
                    rows.append(RaceRow(RowKind.LINE, self._line_text, event.thread, event.line))
            elif event.kind in {EventKind.IS_INTERRUPTED, EventKind.WAITS}:
                if rows and self._is_interrupted_before_shown_line(event):
                    rows.pop()  # the line has touched nothing shared yet, so it's shown later
                yield from _collapse_source_lines(rows)
                yield _build_switch_row(event)
                rows = []
        yield from _collapse_source_lines(rows)

    def _is_interrupted_before_shown_line(self, event: Event) -> bool:
        return event.kind == EventKind.IS_INTERRUPTED and not event.is_within_line and event.line == self._line

    def _set_current_line(self, line: int) -> None:
        """Set the thread's current line and its text.

        Python reports a `with` line again at the end of its block, so the text then begins with "end of".
        """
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


def _collapse_source_lines(rows: Sequence[RaceRow]) -> Iterator[RaceRow]:
    """Yield the rows with each long run of source lines cut down to its first and last few lines."""
    for is_source, group in groupby(rows, key=lambda row: row.is_source):
        run = list(group)
        left_out = len(run) - FIRST_LINES - LAST_LINES
        if not is_source or left_out < MIN_OMITTED_LINES:
            yield from run
            continue
        yield from run[:FIRST_LINES]
        yield RaceRow(RowKind.GAP, f"{left_out} more lines", run[0].thread)
        yield from run[-LAST_LINES:]


def _build_switch_row(event: Event) -> RaceRow:
    """Return the row for a thread that waits or is interrupted."""
    if event.wait is not None:
        return RaceRow(RowKind.SWITCH, f"{event.thread} waits {describe_wait(event.wait)}")
    where = "within" if event.is_within_line else "before"
    return RaceRow(RowKind.SWITCH, f"{event.thread} is interrupted {where} line {event.line}")
