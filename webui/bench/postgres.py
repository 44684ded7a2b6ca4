"""The PostgreSQL benchmark's contestants: jobkit, hand-written SKIP LOCKED SQL, procrastinate and PgQueuer."""

from asyncio import Runner
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager
from datetime import timedelta
from importlib import import_module
from os import getpid
from typing import Any
from urllib.parse import urlsplit
from uuid import uuid4

import psycopg

from jobqueue.stores.postgres.address import address_of, hiding_password
from webui.bench.kit import LEASE_MILLIS, kit, kit_with_board
from webui.bench.race import Contestant, Subject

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
    """Yield a function that makes a new database on a server and returns its URL; they are dropped in the end.

    Raises:
        ConnectionError: the server can't be reached, or refuses.
    """
    made: list[str] = []

    def new() -> str:
        name = f"jobkit_bench_{getpid()}_{len(made)}"
        connection.execute(f"CREATE DATABASE {name}")
        made.append(name)
        return urlsplit(server)._replace(path=f"/{name}").geturl()

    try:
        with hiding_password(server):
            connection = psycopg.connect(server, autocommit=True)
        with connection:
            try:
                yield new
            finally:
                for name in made:
                    connection.execute(f"DROP DATABASE {name} WITH (FORCE)")
    except psycopg.Error as error:
        raise ConnectionError(
            f"the PostgreSQL server at {address_of(server)} can't be used: {error}"
        ) from error


class Statements:
    """The baseline for benchmarks: minimal SQL that leases jobs, with no retries, expiry or history."""

    def __init__(self, connection: psycopg.Connection[Any]) -> None:
        self._connection = connection

    def submit(self, payloads: Sequence[str], batch: int) -> None:
        """Insert a row for each payload."""
        for start in range(0, len(payloads), batch):
            self._connection.execute(_SUBMIT, [payloads[start : start + batch]])

    def work(self, batch: int) -> list[str]:
        """Claim and finish until there is no row left."""
        done: list[str] = []
        while rows := self._connection.execute(_CLAIM, [batch]).fetchall():
            job_ids, generations, payloads = zip(*rows, strict=True)
            self._connection.execute(_FINISH, [list(job_ids), list(generations)])
            done += payloads
        return done


@contextmanager
def _statements(place: str) -> Iterator[Subject]:
    with psycopg.connect(place, autocommit=True, prepare_threshold=0) as connection:
        connection.execute(_TABLE, prepare=False)
        yield Statements(connection)


class Asynchronous:
    """The benchmark adapter for an asyncio queue. It runs each phase of a round as one coroutine."""

    def __init__(
        self,
        runner: Runner,
        submit: Callable[[Sequence[str], int], Awaitable[None]],
        work: Callable[[int], Awaitable[list[str]]],
    ) -> None:
        self._run: Callable[[Any], Any] = runner.run
        self._submit = submit
        self._work = work

    def submit(self, payloads: Sequence[str], batch: int) -> None:
        """Submit a job for each payload."""
        self._run(self._submit(payloads, batch))

    def work(self, batch: int) -> list[str]:
        """Claim and finish until there are no jobs."""
        return list(self._run(self._work(batch)))


@contextmanager
def _procrastinate(place: str) -> Iterator[Subject]:
    library = import_module("procrastinate")
    app = library.App(connector=library.PsycopgConnector(conninfo=place))

    @app.task  # type: ignore[untyped-decorator,unused-ignore]
    def mail(payload: str) -> None:
        """Do nothing: the benchmark claims and finishes this task's jobs without running them."""

    async def submit(payloads: Sequence[str], _batch: int) -> None:
        for payload in payloads:
            await mail.defer_async(payload=payload)

    async def work(_batch: int) -> list[str]:
        manager = app.job_manager
        done = []
        while (job := await manager.fetch_job(queues=None, worker_id=worker)) is not None:
            await manager.finish_job(job, library.jobs.Status.SUCCEEDED, delete_job=False)
            done.append(job.task_kwargs["payload"])
        return done

    async def start() -> int:
        await app.open_async()
        await app.schema_manager.apply_schema_async()
        return int(await app.job_manager.register_worker())

    with Runner() as runner:
        worker = runner.run(start())
        try:
            yield Asynchronous(runner, submit, work)
        finally:
            runner.run(app.close_async())


@contextmanager
def _pgqueuer(place: str) -> Iterator[Subject]:
    drivers = import_module("pgqueuer.db")
    queries = import_module("pgqueuer.queries")
    limits = import_module("pgqueuer.ports.repository").EntrypointExecutionParameter
    manager_id = uuid4()
    with Runner() as runner:
        connection = runner.run(import_module("asyncpg").connect(place))
        queue = queries.Queries(drivers.AsyncpgDriver(connection))

        async def submit(payloads: Sequence[str], batch: int) -> None:
            for start in range(0, len(payloads), batch):
                encoded = [payload.encode() for payload in payloads[start : start + batch]]
                priorities = [0] * len(encoded)
                await queue.enqueue(["mail"] * len(encoded), encoded, priorities)

        async def work(batch: int) -> list[str]:
            done = []
            lease = timedelta(milliseconds=LEASE_MILLIS)
            while jobs := await queue.dequeue(batch, {"mail": limits(0)}, manager_id, None, lease):
                await queue.log_jobs([(job, "successful", None) for job in jobs])
                done += [job.payload.decode() for job in jobs]
            return done

        if not runner.run(queue.schema_is_installed()):
            runner.run(queue.install())
        try:
            yield Asynchronous(runner, submit, work)
        finally:
            runner.run(connection.close())


# The contestants of the three benchmarks in `races.py`: with several workers, in batches, and one by one (ALL).
BY_SEVERAL = (kit(), Contestant("hand-written SQL, SKIP LOCKED, psycopg", _statements, "psycopg"))
PGQUEUER = Contestant("PgQueuer, asyncpg", _pgqueuer, "pgqueuer")
IN_BATCHES = (*BY_SEVERAL, PGQUEUER)
ALL = (*IN_BATCHES, Contestant("procrastinate", _procrastinate, "procrastinate"), kit_with_board())
