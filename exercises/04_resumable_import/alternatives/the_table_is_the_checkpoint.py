"""A right answer that asks the table how far it got, so the rows and the progress commit together."""

import sqlite3
from typing import Any

from jobqueue import Context


def import_sales(context: Context, source: Any, db: sqlite3.Connection) -> None:
    """Copy a file into a table."""
    while not context.cancelled:
        with db:
            db.execute("BEGIN IMMEDIATE")  # no zombie can write between the count and the insert
            [[count]] = db.execute("SELECT COUNT(*) FROM sales")
            if (
                db.executemany("INSERT INTO sales (product, cents) VALUES (?, ?)", source.read(count)).rowcount
                < 1
            ):
                return
    raise InterruptedError
