"""Adapts two other PostgreSQL queues, procrastinate and PgQueuer, to the `QueueAdapter` of race.py.

Both use asyncio, so each adapter runs a whole phase of a round as one coroutine. They claim and finish jobs
with the libraries' own queries, and run no handler. The libraries are optional, so they are imported when a
queue is opened. postgres.py lists these with the other contestants.
"""

from asyncio import Runner
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from datetime import timedelta
from importlib import import_module
from typing import Any
from uuid import uuid4

from tests.benchmarks.comparison.kit import LEASE_MILLIS
from tests.benchmarks.comparison.race import QueueAdapter


@contextmanager
def open_procrastinate(url: str) -> Iterator[QueueAdapter]:
    """Open procrastinate on an empty database."""
    library = import_module("procrastinate")
    app = library.App(connector=library.PsycopgConnector(conninfo=url))

    async def set_up_and_register_worker() -> int:
        await app.open_async()
        await app.schema_manager.apply_schema_async()
        return int(await app.job_manager.register_worker())

    with Runner() as runner:
        worker_id = runner.run(set_up_and_register_worker())
        try:
            yield Procrastinate(runner, app, worker_id)
        finally:
            runner.run(app.close_async())


def _mail(payload: str) -> None:
    """Do nothing, because the benchmark claims and finishes this task's jobs without running them."""


class Procrastinate:
    """The benchmark adapter for an open procrastinate app. It's only measured one job at a time."""

    def __init__(self, runner: Runner, app: Any, worker_id: int) -> None:
        self._runner = runner
        self._manager = app.job_manager
        self._task = app.task(_mail)
        self._worker_id = worker_id
        self._succeeded = import_module("procrastinate").jobs.Status.SUCCEEDED

    def submit(self, payloads: Sequence[str], batch: int) -> None:  # noqa: ARG002 - one by one
        """Defer a job for each payload."""
        self._runner.run(self._submit(payloads))

    def drain_queue(self, batch: int) -> list[str]:  # noqa: ARG002 - one by one
        """Fetch and finish jobs until none is left, and return their payloads."""
        return self._runner.run(self._drain_queue())

    async def _submit(self, payloads: Sequence[str]) -> None:
        for payload in payloads:
            await self._task.defer_async(payload=payload)

    async def _drain_queue(self) -> list[str]:
        done = []
        while (job := await self._manager.fetch_job(queues=None, worker_id=self._worker_id)) is not None:
            await self._manager.finish_job(job, self._succeeded, delete_job=False)
            done.append(job.task_kwargs["payload"])
        return done


@contextmanager
def open_pgqueuer(url: str) -> Iterator[QueueAdapter]:
    """Open PgQueuer on a database, and create its tables if they are missing."""
    drivers = import_module("pgqueuer.db")
    with Runner() as runner:
        connection = runner.run(import_module("asyncpg").connect(url))
        queries = import_module("pgqueuer.queries").Queries(drivers.AsyncpgDriver(connection))
        if not runner.run(queries.schema_is_installed()):
            runner.run(queries.install())
        try:
            yield PgQueuer(runner, queries)
        finally:
            runner.run(connection.close())


class PgQueuer:
    """The benchmark adapter for PgQueuer's `Queries`. PgQueuer calls a type of job an entrypoint."""

    def __init__(self, runner: Runner, queries: Any) -> None:
        self._runner = runner
        self._queries = queries
        self._worker_id = uuid4()
        limits = import_module("pgqueuer.ports.repository").EntrypointExecutionParameter
        self._entrypoints = {"mail": limits(concurrency_limit=0)}  # 0 is no limit

    def submit(self, payloads: Sequence[str], batch: int) -> None:
        """Enqueue a job for each payload, `batch` at a time."""
        self._runner.run(self._submit(payloads, batch))

    def drain_queue(self, batch: int) -> list[str]:
        """Dequeue and finish `batch` jobs at a time until none is left, and return their payloads."""
        return self._runner.run(self._drain_queue(batch))

    async def _submit(self, payloads: Sequence[str], batch: int) -> None:
        for start in range(0, len(payloads), batch):
            encoded = [payload.encode() for payload in payloads[start : start + batch]]
            await self._queries.enqueue(
                entrypoint=["mail"] * len(encoded), payload=encoded, priority=[0] * len(encoded)
            )

    async def _drain_queue(self, batch: int) -> list[str]:
        done = []
        lease = timedelta(milliseconds=LEASE_MILLIS)
        no_global_limit = None
        while jobs := await self._queries.dequeue(
            batch, self._entrypoints, self._worker_id, no_global_limit, lease
        ):
            await self._queries.log_jobs([(job, "successful", None) for job in jobs])  # None: no traceback
            done += [job.payload.decode() for job in jobs]
        return done
