"""The PostgreSQL benchmarks' contestants, and the temporary databases that they run on.

races.py runs three benchmarks with the lists at the end of this file. Each contestant gets a new database from
`databases`. The baseline is here: the minimal SQL that leases jobs. postgres_queues.py has the other libraries.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from os import getpid
from typing import Any
from urllib.parse import urlsplit

import psycopg

from jobqueue.stores.postgres.address import address_of, hiding_password
from tests.benchmarks.comparison.kit import build_board_contestant, build_jobkit_contestant
from tests.benchmarks.comparison.postgres_queues import open_pgqueuer, open_procrastinate
from tests.benchmarks.comparison.race import Contestant, QueueAdapter

# The hand-written queue. A claim raises a job's generation, so that only its latest holder can finish it.
_TABLE = """
    CREATE TABLE IF NOT EXISTS jobs (
        id bigserial PRIMARY KEY, payload text NOT NULL, priority integer NOT NULL DEFAULT 0,
        status text NOT NULL DEFAULT 'PENDING', generation integer NOT NULL DEFAULT 0, worker text,
        lease_until timestamptz);
    CREATE INDEX IF NOT EXISTS ready ON jobs (priority DESC, id) WHERE status = 'PENDING'
"""
_SUBMIT = "INSERT INTO jobs (payload) SELECT unnest(%s::text[])"
_CLAIM = """
    WITH next AS (
        SELECT id FROM jobs WHERE status = 'PENDING' ORDER BY priority DESC, id LIMIT %s
        FOR UPDATE SKIP LOCKED)
    UPDATE jobs SET status = 'RUNNING', generation = generation + 1, worker = 'w',
        lease_until = now() + interval '60 s'
    FROM next WHERE jobs.id = next.id
    RETURNING jobs.id, generation, payload
"""
_FINISH = """
    UPDATE jobs SET status = 'SUCCEEDED'
    FROM unnest(%s::bigint[], %s::integer[]) AS done (id, generation)
    WHERE jobs.id = done.id AND jobs.generation = done.generation AND status = 'RUNNING'
"""


@contextmanager
def databases(server: str) -> Iterator[Callable[[], str]]:
    """Yield a function that creates a temporary database on `server` and returns its URL.

    The databases are dropped when the block ends.

    Raises:
        ConnectionError: the server can't be reached, or rejects a request.
    """
    created_names: list[str] = []

    def create_database() -> str:
        name = f"jobkit_bench_{getpid()}_{len(created_names)}"
        connection.execute(f"CREATE DATABASE {name}")
        created_names.append(name)
        return urlsplit(server)._replace(path=f"/{name}").geturl()

    try:
        with hiding_password(server):
            connection = psycopg.connect(server, autocommit=True)
        with connection:
            try:
                yield create_database
            finally:
                for name in created_names:
                    connection.execute(f"DROP DATABASE {name} WITH (FORCE)")
    except psycopg.Error as error:
        raise ConnectionError(
            f"the PostgreSQL server at {address_of(server)} can't be used: {error}"
        ) from error


class HandWrittenSqlQueue:
    """The baseline for benchmarks: minimal SQL that leases jobs, with no retries, expiry or history."""

    def __init__(self, connection: psycopg.Connection[Any]) -> None:
        self._connection = connection

    def submit(self, payloads: Sequence[str], batch: int) -> None:
        """Insert a row for each payload, `batch` of them in one statement."""
        for start in range(0, len(payloads), batch):
            self._connection.execute(_SUBMIT, [payloads[start : start + batch]])

    def drain_queue(self, batch: int) -> list[str]:
        """Claim and finish `batch` jobs at a time until none is left, and return their payloads."""
        done: list[str] = []
        while rows := self._connection.execute(_CLAIM, [batch]).fetchall():
            job_ids, generations, payloads = zip(*rows, strict=True)
            self._connection.execute(_FINISH, [list(job_ids), list(generations)])
            done += payloads
        return done


@contextmanager
def _open_hand_written_queue(url: str) -> Iterator[QueueAdapter]:
    # With a threshold of 0 every statement is prepared, but `_TABLE` has two and can't be.
    with psycopg.connect(url, autocommit=True, prepare_threshold=0) as connection:
        connection.execute(_TABLE, prepare=False)
        yield HandWrittenSqlQueue(connection)


PGQUEUER = Contestant("PgQueuer, asyncpg", open_pgqueuer, package="pgqueuer")

MULTI_WORKER_CONTESTANTS = (
    build_jobkit_contestant(),
    Contestant("hand-written SQL, SKIP LOCKED, psycopg", _open_hand_written_queue, package="psycopg"),
)
"""The contestants of the benchmark with several worker processes."""

BATCH_CONTESTANTS = (*MULTI_WORKER_CONTESTANTS, PGQUEUER)
"""The contestants of the benchmark in batches."""

ALL_CONTESTANTS = (
    *BATCH_CONTESTANTS,
    Contestant("procrastinate", open_procrastinate, package="procrastinate"),
    build_board_contestant(),
)
"""The contestants of the benchmark that takes one job at a time."""
