"""Records the values of variables while the lesson's threads run, and shows them as a table."""

import sys
from types import FrameType, SimpleNamespace
from typing import Any

from jobqueue.display.svg import tag
from lesson.display import Shown

_PLAIN_DATA = (str, int, list, tuple, dict, set, type(None))  # which leaves out locks
_CELL_STYLE = "text-align:left;padding:3px 16px 3px 0;overflow-wrap:anywhere"

Moments = dict[str, dict[str, str]]
"""For each moment, such as "B starts", the values by name, such as {"self.owner": "{}"}."""


def make_watched(kind: Any, moments: Moments) -> SimpleNamespace:
    """Return a stand-in for a new `kind()`, whose `poll` adds to `moments` when it starts and finishes.

    Each moment has thread A's local variables and the object's attributes. A must be the first to start.
    """
    poll = kind().poll
    frames: dict[str, FrameType] = {}

    def call_and_record(thread: str) -> object:
        def record(frame: FrameType, event: str, _result: object) -> None:
            if event in {"call", "return"} and frames.setdefault(thread, frame) is frame:
                moments[f"{thread} {'starts' if event == 'call' else 'finishes'}"] = _read_values(frames["A"])

        sys.setprofile(record)  # only for this thread; the race finder already uses the trace function
        try:
            return poll(thread)
        finally:
            sys.setprofile(None)

    return SimpleNamespace(poll=call_and_record)


def _read_values(frame: FrameType) -> dict[str, str]:
    arguments = frame.f_code.co_varnames[: frame.f_code.co_argcount]
    values = {f"A's {name}": value for name, value in frame.f_locals.items() if name not in arguments}
    for name, value in getattr(frame.f_locals.get("self"), "__dict__", {}).items():
        values[f"self.{name}"] = value
    return {name: repr(value) for name, value in values.items() if isinstance(value, _PLAIN_DATA)}


def show_values(moments: Moments) -> Shown:
    """Show a table with a row for each moment, and a column for each value that changes."""
    names = sorted(set().union(*moments.values()))
    changing = [name for name in names if len({values.get(name) for values in moments.values()}) > 1]
    rows = [["When", *changing]]
    for moment, values in moments.items():
        rows.append([moment, *(values.get(name, "not set") for name in changing)])

    html = ""
    for row in rows:
        cells = "".join(tag("td" if html else "th", words, style=_CELL_STYLE) for words in row)
        html += tag("tr", raw=cells, style="background:none")
    table = tag("table", raw=html, style="margin:8px 0;font-size:13px;color:inherit")
    return Shown(table, "\n".join(" | ".join(row) for row in rows))
