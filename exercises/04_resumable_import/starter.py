"""resumable_import: your answer. The rules are in resumable_import.md.

Write the job task by task, in place of the NotImplementedError. After each task:  jobkit check resumable_import
"""

import sqlite3
from typing import Any

from jobqueue import Context


def import_sales(context: Context, source: Any, db: sqlite3.Connection) -> None:
    """Copy a file into a table, going on from where the last attempt ended.

    Args:
        context: has `checkpoint(text)`, `lease.checkpoint` and `cancelled`.
        source: `source.read(start)` returns up to 3 rows of `(product, cents)`; an empty list at the end.
        db: has the table `sales (line, product, cents)`.
    """
    raise NotImplementedError("resumable_import, task 1: import the rows")
