"""One right answer: each page can be written twice, and its checkpoint follows its commit."""

import sqlite3
from typing import Any

from jobqueue import Context


def import_sales(context: Context, source: Any, db: sqlite3.Connection) -> None:
    """Copy a file into a table, going on from where the last attempt ended."""
    position = int(context.lease.checkpoint or 0)
    while page := source.read(position):
        if context.cancelled:
            raise RuntimeError("stopped early")  # returning would report success
        _write(db, page, position)
        position += len(page)
        context.checkpoint(str(position))


def _write(db: sqlite3.Connection, page: list[tuple[str, int]], start: int) -> None:
    """Commit a page. A row's line is its position in the file, so the table recognizes a repeat."""
    rows = [(line, product, cents) for line, (product, cents) in enumerate(page, start)]
    db.executemany("INSERT OR IGNORE INTO sales VALUES (?, ?, ?)", rows)
    db.commit()
