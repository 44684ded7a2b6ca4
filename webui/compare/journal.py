"""The journal of an experiment: one file, to which all its processes and the driver append what happens.

Each line is a JSON array such as `[1700000000.5, "A", "start", null]`. One short append doesn't mix with
another process's, so the file needs no lock. outcome.py describes the kinds of entry.
"""

import json
import time
from pathlib import Path
from typing import Any, Literal, NamedTuple

JOURNAL = "journal.jsonl"
"""The file's name in the experiment's folder."""

EntryKind = Literal[
    "ready", "submit", "status", "start", "effect", "stops", "dies", "killed", "frozen", "thawed"
]


class JournalEntry(NamedTuple):
    """One line of the journal.

    `at` is in seconds since 1970, `who` names the process, and `kind` says what happened.
    """

    at: float
    who: str
    kind: EntryKind
    detail: Any


def append_entry(folder: Path, who: str, kind: EntryKind, detail: object = None) -> None:
    """Append an entry with the current time to the journal in `folder`."""
    with (folder / JOURNAL).open("a", encoding="utf-8") as journal:
        journal.write(json.dumps(JournalEntry(time.time(), who, kind, detail)) + "\n")


def read_entries(folder: Path) -> list[JournalEntry]:
    """Return the journal's entries so far, in the order in which they were written."""
    try:
        content = (folder / JOURNAL).read_bytes()
    except FileNotFoundError:
        return []
    *whole_lines, _unfinished = content.split(b"\n")  # a process may be writing the last one
    return [JournalEntry(*json.loads(line)) for line in whole_lines]
