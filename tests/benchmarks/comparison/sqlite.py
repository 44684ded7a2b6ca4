"""The SQLite benchmark's contestants: jobkit, hand-written SQL, huey, persist-queue and litequeue.

Each has a `QueueAdapter` (race.py), and a function that opens it on a new file. All get the
same `PRAGMA synchronous`, so that they are equally durable. The other libraries are optional, so they are
imported when a queue is opened. races.py calls `list_contestants`.
"""

import sqlite3
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from functools import partial
from importlib import import_module
from typing import Any

from tests.benchmarks.comparison.kit import build_board_contestant, build_jobkit_contestant
from tests.benchmarks.comparison.memory import Huey
from tests.benchmarks.comparison.race import Contestant, QueueAdapter

VERSION = sqlite3.sqlite_version

_TABLE = """
    CREATE TABLE IF NOT EXISTS jobs (
        id INTEGER PRIMARY KEY AUTOINCREMENT, payload TEXT NOT NULL, priority INTEGER NOT NULL DEFAULT 0,
        status TEXT NOT NULL DEFAULT 'PENDING', generation INTEGER NOT NULL DEFAULT 0, worker TEXT,
        lease_until INTEGER)
"""
_INDEX = "CREATE INDEX IF NOT EXISTS ready ON jobs (priority DESC, id) WHERE status = 'PENDING'"
_CLAIM = """
    UPDATE jobs SET status = 'RUNNING', generation = generation + 1, worker = 'w',
        lease_until = unixepoch() + 60
    WHERE id IN (SELECT id FROM jobs WHERE status = 'PENDING' ORDER BY priority DESC, id LIMIT ?)
    RETURNING id, generation, payload
"""
_FINISH = "UPDATE jobs SET status = 'SUCCEEDED' WHERE id = ? AND generation = ? AND status = 'RUNNING'"


class HandWrittenSqlQueue:
    """The baseline for benchmarks: minimal SQL that leases jobs, with no retries, expiry or history."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection

    def submit(self, payloads: Sequence[str], batch: int) -> None:
        """Insert a row for each payload."""
        for start in range(0, len(payloads), batch):
            rows = [(payload,) for payload in payloads[start : start + batch]]
            self._execute_many("INSERT INTO jobs (payload) VALUES (?)", rows)

    def drain_queue(self, batch: int) -> list[str]:
        """Claim and finish `batch` jobs at a time until none is left, and return their payloads."""
        done = []
        while rows := self._connection.execute(_CLAIM, [batch]).fetchall():
            self._execute_many(_FINISH, [(job_id, generation) for job_id, generation, _ in rows])
            done += [payload for _, _, payload in rows]
        return done

    def _execute_many(self, statement: str, rows: Sequence[tuple[Any, ...]]) -> None:
        """Run a statement for each row, in one transaction."""
        self._connection.execute("BEGIN IMMEDIATE")
        self._connection.executemany(statement, rows)
        self._connection.execute("COMMIT")


class PersistQueue:
    """The benchmark adapter for persist-queue's `SQLiteAckQueue`."""

    def __init__(self, queue: Any) -> None:
        self._queue = queue

    def submit(self, payloads: Sequence[str], batch: int) -> None:  # noqa: ARG002 - one by one
        """Put an item for each payload."""
        for payload in payloads:
            self._queue.put(payload)

    def drain_queue(self, batch: int) -> list[str]:  # noqa: ARG002 - one by one
        """Get and acknowledge items until none is left, and return their payloads."""
        done = []
        while self._queue.size:
            item = self._queue.get(block=False, raw=True)
            self._queue.ack(id=item["pqid"])
            done.append(item["data"])
        return done


class LiteQueue:
    """The benchmark adapter for litequeue."""

    def __init__(self, queue: Any) -> None:
        self._queue = queue

    def submit(self, payloads: Sequence[str], batch: int) -> None:  # noqa: ARG002 - one by one
        """Add one message to the queue for each payload."""
        for payload in payloads:
            self._queue.put(payload)

    def drain_queue(self, batch: int) -> list[str]:  # noqa: ARG002 - one by one
        """Pop and finish messages until none is left, and return their payloads."""
        done = []
        while (message := self._queue.pop()) is not None:
            self._queue.done(message.message_id)
            done.append(message.data)
        return done


def _parse_sqlite_path(url: str) -> str:
    return url.removeprefix("sqlite:///")


@contextmanager
def _open_hand_written_queue(url: str, synchronous: str) -> Iterator[QueueAdapter]:
    with closing(sqlite3.connect(_parse_sqlite_path(url), isolation_level=None)) as connection:
        for text in ("PRAGMA journal_mode = WAL", f"PRAGMA synchronous = {synchronous}", _TABLE, _INDEX):
            connection.execute(text)
        yield HandWrittenSqlQueue(connection)


@contextmanager
def _open_huey(url: str, synchronous: str) -> Iterator[QueueAdapter]:
    huey = import_module("huey").SqliteHuey(filename=_parse_sqlite_path(url), results=False, strict_fifo=True)
    huey.storage.conn.execute(f"PRAGMA synchronous = {synchronous}")
    with closing(huey.storage):
        yield Huey(huey)


@contextmanager
def _open_persist_queue(url: str, synchronous: str) -> Iterator[QueueAdapter]:
    queue = import_module("persistqueue").SQLiteAckQueue(_parse_sqlite_path(url), multithreading=True)
    for connection in {queue._putter, queue._getter}:
        connection.execute(f"PRAGMA synchronous = {synchronous}")
    with closing(queue):
        yield PersistQueue(queue)


@contextmanager
def _open_litequeue(url: str, synchronous: str) -> Iterator[QueueAdapter]:
    queue = import_module("litequeue").LiteQueue(_parse_sqlite_path(url))
    queue.conn.execute(f"PRAGMA synchronous = {synchronous}")
    with closing(queue):
        yield LiteQueue(queue)


def list_contestants(synchronous: str, *, batches: bool = False) -> list[Contestant]:
    """Return the queues to benchmark at this `synchronous` setting.

    With `batches`, return only the queues that support batches.
    """
    batching = [
        build_jobkit_contestant(synchronous=synchronous),
        Contestant("hand-written SQL", partial(_open_hand_written_queue, synchronous=synchronous)),
    ]
    if batches:
        return batching
    return [
        *batching,
        Contestant("huey, SqliteHuey", partial(_open_huey, synchronous=synchronous), "huey"),
        Contestant(
            "persist-queue, SQLiteAckQueue",
            partial(_open_persist_queue, synchronous=synchronous),
            "persist-queue",
        ),
        Contestant("litequeue", partial(_open_litequeue, synchronous=synchronous), "litequeue"),
        build_board_contestant(synchronous=synchronous),
    ]
