"""skip_locked: your answer. The table and the rules are in skip_locked.md, beside this file.

Write the parts that raise NotImplementedError, in the order of the tasks.
After each one:  jobkit check skip_locked
"""

from dataclasses import dataclass

from psycopg import Connection

RETRY_MILLIS = 1_000  # how long a job backs off after a failed attempt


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
    worker_id: str


class ServerQueue:
    """A queue on a PostgreSQL server that many workers use at once."""

    def __init__(self, connection: Connection) -> None:
        # The connection has autocommit: a statement outside `with connection.transaction():` is one of its own.
        self._connection = connection

    def claim(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Hand this worker the best job that nobody else is taking; None if there is none."""
        raise NotImplementedError("skip_locked, task 1: claim")

    def complete(self, job_id: str, generation: int) -> None:
        """Mark the job SUCCEEDED, for the worker that holds its current lease.

        Raises:
            StaleLeaseError: This generation is not in force. Nothing changes, and no transaction stays open.
        """
        raise NotImplementedError("skip_locked, task 3: complete")

    def fail(self, job_id: str, generation: int, error: str) -> None:
        """End the attempt, for the holder of the current lease; the job is ready again after RETRY_MILLIS.

        Raises:
            StaleLeaseError: This generation is not in force. Nothing changes, and no transaction stays open.
        """
        raise NotImplementedError("skip_locked, task 3: fail")

    def cancel(self, job_ids: list[str]) -> list[str]:
        """Cancel those of these jobs that are PENDING, all at once. Return their ids in numerical order."""
        raise NotImplementedError("skip_locked, task 4: cancel")
