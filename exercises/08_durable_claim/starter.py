"""durable_claim: your answer. The rules are in durable_claim.md, beside this file.

Write the parts that raise NotImplementedError, in the order of the tasks.
After each one:  jobkit check durable_claim

Times are whole milliseconds on the queue's clock; `self._clock.now()` returns the current one.
"""

import sqlite3
from dataclasses import dataclass

from jobqueue import TimeSource

RETRY_MILLIS = 1_000  # how long a job backs off after a failed attempt

# This table is enough. You can change it, or add others.
TABLE = """
CREATE TABLE IF NOT EXISTS jobs (
    number INTEGER PRIMARY KEY,
    type TEXT NOT NULL,
    payload TEXT NOT NULL,
    status TEXT NOT NULL DEFAULT 'PENDING',
    attempts INTEGER NOT NULL DEFAULT 0,
    generation INTEGER NOT NULL DEFAULT 0,
    run_at INTEGER NOT NULL,
    lease_until INTEGER,
    last_error TEXT
)
"""


class StaleLeaseError(RuntimeError):
    """This isn't the job's current lease."""


@dataclass(frozen=True, slots=True)
class Lease:
    """What a worker gets from claim. The generation proves who holds the lease."""

    job_id: str
    generation: int
    type: str
    payload: str
    attempt: int
    lease_until: int
    worker_id: str


@dataclass(frozen=True, slots=True)
class JobView:
    """What everyone can see of a job. Its status is PENDING, RUNNING or SUCCEEDED."""

    id: str
    status: str
    attempts: int
    run_at: int
    last_error: str | None


class DurableQueue:
    """A queue in an SQLite file that other processes have open too."""

    def __init__(self, connection: sqlite3.Connection, clock: TimeSource) -> None:
        # The connection has isolation_level None: Python starts no transaction, so write yours out.
        self._connection = connection
        self._clock = clock
        connection.execute(TABLE)

    def submit(self, type: str, payload: str = "") -> str:
        """Add a new job, PENDING and ready now. Return its id: "J1", then "J2", and so on."""
        raise NotImplementedError("durable_claim, task 1: submit")

    def claim(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Hand this worker the best ready job for `lease_millis`; None if nothing is ready."""
        raise NotImplementedError("durable_claim, task 1: claim")

    def view(self, job_id: str) -> JobView:
        """Return a job as it is now."""
        raise NotImplementedError("durable_claim, task 1: view")

    def complete(self, job_id: str, generation: int) -> None:
        """Mark the job SUCCEEDED, for the worker that holds its current lease.

        Raises:
            StaleLeaseError: This generation is not in force. Nothing changes, and no transaction stays open.
        """
        raise NotImplementedError("durable_claim, task 3: complete")

    def fail(self, job_id: str, generation: int, error: str) -> None:
        """End the attempt, for the holder of the current lease; the job is ready again after RETRY_MILLIS.

        Raises:
            StaleLeaseError: This generation is not in force. Nothing changes, and no transaction stays open.
        """
        raise NotImplementedError("durable_claim, task 3: fail")

    def sweep(self) -> int:
        """Expire every lease that is due, and return how many there were."""
        raise NotImplementedError("durable_claim, task 3: sweep")
