"""Draws one interleaving of lesson 06's threads: the lines as they ran, in a column for each thread.

The grader's `two_column_trace` lays such a trace out as text for a terminal. That text is this output's text
form, and the HTML table is made from its rows. So this module depends on how those rows look:

    worker A            worker B         the heading, which the table has itself
    12  job = ...                        a line that ran; its indent says in whose column it is
    - - ... - -                          a divider
                        -> J1            a call's result
"""

import re
from collections.abc import Sequence

from exercises.grader.races.play import Outcome
from exercises.grader.races.race_test import Seen
from exercises.grader.races.two_column_trace import WIDTH, Row, two_column_trace
from jobqueue.simulation.drawing.columns import Step, worker_columns
from jobqueue.simulation.drawing.svg import tag
from lesson.display import PRE, Shown, card, coloured
from lesson.props.l06_calls import ThreadCalls, results_of

_TINTS = ("rgba(36,86,199,.11)", "rgba(168,31,114,.11)", "rgba(11,95,107,.14)")
"""The background of each thread's column."""
_CUT_LINE = re.compile(r"(\d+)  (?!end of).*\.\.\.")
"""Matches a source line that was cut short to fit the terminal, such as "12  job = self.rea..."."""


def show_trace(verdict: str, calls: ThreadCalls, outcome: Outcome, *, right: bool) -> Shown:
    """Show a verdict above the trace of an outcome. Its schedule must have been run with `watch=True`."""
    seen = Seen(outcome.schedule.order, outcome.schedule.switches, results_of(outcome), outcome.end)
    rows = two_column_trace(calls.test, seen, outcome.events, calls.source_lines)
    threads = sorted(calls.test.threads)
    steps = [_as_step(row, threads, calls.source_lines) for row in rows if not row.text.startswith("worker ")]
    html = card([tag("b", verdict), worker_columns(threads, steps)], right=right)
    return Shown(html, "\n".join([verdict, *(row.text for row in rows)]))


def _as_step(row: Row, threads: Sequence[str], source_lines: Sequence[str]) -> Step:
    """Convert a row of the text into a cell of the table, and restore a line that was cut short."""
    text = row.text.strip()
    if text.startswith("- - "):  # a divider belongs to no thread
        return Step(None, tag("span", text.strip("- ")))
    if row.step and (cut := _CUT_LINE.fullmatch(text)):
        line_number = int(cut[1])
        text = f"{line_number}  {source_lines[line_number - 1].strip()}"

    indent = len(row.text) - len(row.text.lstrip())
    column = indent // (WIDTH // len(threads))
    content = coloured(text) if row.step else tag("b", text.replace("-> ", "returns ", 1))
    html = tag("div", raw=content, style=f"{PRE};font-size:12px;margin:0")
    return Step(threads[column], html, _TINTS[column % len(_TINTS)])
