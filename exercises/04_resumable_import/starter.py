"""ex15, a resumable import: your answer. The rules are in ex15_resumable_import.md.

Write the job task by task, in place of the NotImplementedError. After each task:  jobkit check ex15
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
    raise NotImplementedError("ex15, task 1: import the rows")
