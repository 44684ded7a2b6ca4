"""The lesson's shop: a database of orders, and a queue beside it or in it."""

import tempfile
from contextlib import ExitStack
from pathlib import Path
from types import TracebackType
from typing import Any

from jobqueue import JobQueue, ManualClock, StoreError, open_queue
from jobqueue.arguments import no_connection
from lesson.cell_errors import LessonError


class Shop(ExitStack):
    """A SQLite file with the table `orders`, and a queue, for use in one `with` block.

    As an `ExitStack`, it closes its connections and deletes its file at the end of that block.

    Args:
        one_database: keep the queue in the shop's file. Otherwise it's separate, as a broker is.
    """

    def __init__(self, *, one_database: bool = False) -> None:
        super().__init__()
        self._file = Path(self.enter_context(tempfile.TemporaryDirectory())) / "shop.db"
        if one_database:  # before the shop's table: a queue rejects a file that it hasn't created
            # A submit without `connection=` waits for its own caller's transaction, so it gives up early.
            self.queue = open_queue(f"sqlite:///{self._file}", ManualClock(), busy_timeout_millis=1000)
            self.callback(self.queue.close)
            self.queue.list_jobs()  # the first list creates an index, which an open transaction would block
        else:
            self.queue = JobQueue(ManualClock())
        self.connect().execute("CREATE TABLE orders (id PRIMARY KEY)")
        self.push(_explain_submit_error)

    def connect(self) -> Any:
        """Open a connection to the shop's database."""
        import sqlite3  # noqa: PLC0415 - every lesson imports this module, and a browser's Python has no sqlite3

        connection = sqlite3.connect(self._file)
        self.callback(connection.close)
        return connection

    def orders(self) -> list[int]:
        """Return the ids of the committed orders, read through a new connection."""
        return [order for (order,) in self.connect().execute("SELECT id FROM orders")]

    def jobs(self) -> list[str]:
        """Return the payloads of the queue's jobs, oldest first."""
        return [self.queue.payload(job.id) for job in reversed(self.queue.list_jobs())]


def _explain_submit_error(_kind: object, error: BaseException | None, _trace: TracebackType | None) -> None:
    """Replace the errors that a learner gets by removing `connection=db` or `one_database=True`."""
    if isinstance(error, StoreError) and "locked" in str(error):
        raise LessonError(
            "Without `connection=db`, `submit` uses a connection of its own. On SQLite, that connection has "
            "timed out waiting for the lock that your transaction holds. On PostgreSQL, the job would be "
            "committed immediately, and would stay in the queue even if the order were rolled back."
        )
    if str(no_connection("in memory")) in str(error):
        raise LessonError(
            "This queue is a separate system, so it can't join your transaction. "
            "To put it into the shop's database, write `lesson.Shop(one_database=True)`."
        )
