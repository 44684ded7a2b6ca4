"""The journal of an experiment: one file, to which all its processes and the driver append what happens.

Each line is a JSON array such as `[1700000000.5, "A", "start", null]`. One short append doesn't mix with
another process's, so the file needs no lock. outcome.py lists the kinds of entry.
"""

import json
import time
from pathlib import Path
from typing import Any, NamedTuple

JOURNAL = "journal.jsonl"
"""The file's name in the experiment's folder."""


class Entry(NamedTuple):
    """One line of the journal: seconds since 1970, the process, what happened, and more about it."""

    at: float
    who: str
    kind: str
    detail: Any


def append(folder: Path, who: str, kind: str, detail: object = None) -> None:
    """Add an entry with the present time."""
    with (folder / JOURNAL).open("a", encoding="utf-8") as journal:
        journal.write(json.dumps(Entry(time.time(), who, kind, detail)) + "\n")


def read(folder: Path) -> list[Entry]:
    """Return the entries so far, in the order in which they were written."""
    try:
        content = (folder / JOURNAL).read_bytes()
    except FileNotFoundError:
        return []
    *whole_lines, _unfinished = content.split(b"\n")  # a process may be writing the last one
    return [Entry(*json.loads(line)) for line in whole_lines]
