"""A right answer that commits each row by itself, and gives up if a checkpoint isn't stored."""

import json
import sqlite3
from collections.abc import Iterator
from typing import Any

from jobqueue import Context


def import_sales(context: Context, source: Any, db: sqlite3.Connection) -> None:
    """Copy a file into a table."""
    db.isolation_level = None
    state = json.loads(context.lease.checkpoint or '{"done": 0}')
    for sale in _sales(source, state["done"]):
        state["done"] += 1
        db.execute("REPLACE INTO sales VALUES (?, ?, ?)", (state["done"], *sale))
        if not context.checkpoint(json.dumps(state)) or context.cancelled:
            raise TimeoutError("this worker can't go on")


def _sales(source: Any, start: int) -> Iterator[tuple[str, int]]:
    found = source.read(start)
    yield from found
    if found:
        yield from _sales(source, start + len(found))
