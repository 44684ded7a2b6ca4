"""The record of a job, as the queue keeps it.

Only a store changes it, by what a rule of `lifecycle` returned. What workers and others get are frozen copies,
made in `views`. Instants are integer milliseconds.
"""

from dataclasses import dataclass
from enum import StrEnum


class JobStatus(StrEnum):
    """The state of a job."""

    PENDING = "PENDING"
    RUNNING = "RUNNING"
    SUCCEEDED = "SUCCEEDED"
    DEAD = "DEAD"
    CANCELLED = "CANCELLED"


PENDING, RUNNING, SUCCEEDED, DEAD, CANCELLED = JobStatus

FINISHED = frozenset({SUCCEEDED, CANCELLED})
"""The ends from which nothing leads on; a DEAD job is not among them, since it can be redriven."""


class Outcome(StrEnum):
    """How an attempt ended."""

    SUCCEEDED = "succeeded"
    FAILED = "failed"
    EXPIRED = "expired"
    RELEASED = "released"


@dataclass(slots=True)
class Job:
    """Everything that the queue stores about a job.

    Worker, start, lease, end and outcome are those of the latest attempt, also after it has ended: `outcome` is
    None while it runs. `generation` counts hand-outs and never goes back; `attempts` does, at a redrive.
    `rest_millis` is the last backoff since then, and `pending_since` the instant of the last submit, retry or
    redrive.
    """

    number: int
    type: str
    payload: str
    priority: int
    tenant: str
    cost: int
    submitted_at: int
    run_at: int
    status: JobStatus = PENDING
    attempts: int = 0
    generation: int = 0
    redrive_count: int = 0
    worker_id: str | None = None
    started_at: int | None = None
    lease_until: int | None = None
    ended_at: int | None = None
    outcome: Outcome | None = None
    last_error: str | None = None
    finished_at: int | None = None
    failed_at: int | None = None
    dead_reason: str | None = None
    pending_since: int = 0
    rest_millis: int | None = None
    deadline: int | None = None
    request_key: str | None = None
    content_hash: str | None = None
    checkpoint: str | None = None
    result: str | None = None

    @property
    def id(self) -> str:
        """The job's id: the letter J and its place in submission order."""
        return f"J{self.number}"

    @property
    def token(self) -> str:
        """The token of the latest hand-out. It's readable on purpose: it fences, it's no secret."""
        return f"J{self.number}:{self.generation}"

    @property
    def ready_since(self) -> int:
        """When it became ready: at its run_at, or when it became PENDING, if that was later."""
        return max(self.run_at, self.pending_since)


def job_number(job_id: str) -> int:
    """Return a job's place in submission order; ids compared as text would put J10 before J2.

    >>> sorted(["J10", "J2"], key=job_number)
    ['J2', 'J10']
    """
    return int(job_id[1:])
