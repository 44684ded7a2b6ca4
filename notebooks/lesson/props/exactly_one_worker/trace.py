"""Draws the lines that the lesson's threads ran in one interleaving, with a column for each thread.

The HTML table is made from the grader's rows. The output's text form is what the grader prints for them.
"""

from collections.abc import Sequence

from exercises.grader.races.api import Outcome, RaceRow, RowKind, Seen, printed, race_rows
from jobqueue.display.columns import Step, worker_columns
from jobqueue.display.svg import tag
from lesson.display import PRE, Shown, card, coloured
from lesson.props.exactly_one_worker.calls import ThreadCalls, parse_thread_results

_TINTS = ("rgba(36,86,199,.11)", "rgba(168,31,114,.11)", "rgba(11,95,107,.14)")
"""The background of each thread's column."""


def show_trace(verdict: str, calls: ThreadCalls, outcome: Outcome, *extras: Shown, right: bool) -> Shown:
    """Show a verdict and any `extras` above a table of the lines that each thread ran.

    The outcome's schedule must have been run with `watch=True`.
    """
    seen = Seen(outcome.schedule.order, outcome.schedule.switches, parse_thread_results(outcome), outcome.end)
    rows = race_rows(calls.test, seen, outcome.events, calls.source_lines)
    threads = sorted(calls.test.threads)
    steps = [_build_trace_table_cell(row, threads) for row in rows if row.kind is not RowKind.HEADING]
    parts = [tag("b", verdict), *(extra.html for extra in extras), worker_columns(threads, steps)]
    lines = [verdict, *(extra.text for extra in extras), *printed(rows, calls.test)]
    return Shown(card(parts, right=right), "\n".join(lines))


def _build_trace_table_cell(row: RaceRow, threads: Sequence[str]) -> Step:
    """Convert a row of the grader's race trace into a cell of the HTML table."""
    if row.kind is RowKind.SWITCH:
        return Step(None, tag("span", row.words))
    if row.is_source:
        content = coloured(f"{row.line or '...'}  {row.words}")
    elif row.kind is RowKind.RESULT:
        content = tag("b", f"returns {row.words}")
    else:
        content = tag("b", row.words.replace("-> ", "returns ", 1))

    column = threads.index(row.thread) if row.thread else 0
    html = tag("div", raw=content, style=f"{PRE};font-size:12px;margin:0")
    return Step(threads[column], html, _TINTS[column % len(_TINTS)])
