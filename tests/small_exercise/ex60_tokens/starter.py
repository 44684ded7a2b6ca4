"""ex60, tokens and zombies: your answer. The story and the rules are in ex60_tokens.md, beside this file.

Write the parts that raise NotImplementedError, in the order of the tasks. After each one:  jobkit check ex60

Times are whole milliseconds on the queue's clock; `self._clock.now()` returns the current one.
"""

from dataclasses import dataclass
from enum import StrEnum

from jobqueue import TimeSource


class StaleTokenError(RuntimeError):
    """This isn't the token of the job's current lease."""


class Status(StrEnum):
    """The state of a job."""

    PENDING = "PENDING"  # ready to be handed out
    RUNNING = "RUNNING"  # a worker holds a lease on it
    SUCCEEDED = "SUCCEEDED"  # done


@dataclass(frozen=True, slots=True)
class Lease:
    """What a worker gets from poll: the job, and how long it can keep it."""

    job_id: str
    token: str
    type: str
    payload: str
    attempt: int
    lease_until: int
    worker_id: str


@dataclass(frozen=True, slots=True)
class JobView:
    """What everyone can see of a job. There's no token in here: only the lease holder gets it."""

    id: str
    status: Status
    attempts: int
    last_error: str | None


class TokenQueue:
    """A queue that hands each job to one worker at a time and accepts reports only from that worker."""

    def __init__(self, clock: TimeSource) -> None:
        self._clock = clock
        # Add what your queue has to remember.

    def submit(self, type: str, payload: str = "") -> str:
        """Add a new job, PENDING. Return its id: "J1" for the first, "J2" for the second, and so on."""
        raise NotImplementedError("ex60, task 1: submit")

    def poll(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Hand the first PENDING job to this worker, leased until now + lease_millis.

        First means first in the order of submission, even if the job was tried before.
        The job becomes RUNNING and its attempts go up by one. Every poll that hands out a job makes a new
        token, one that this queue has never used before. None if no job is PENDING.
        """
        raise NotImplementedError("ex60, task 1: poll")

    def view(self, job_id: str) -> JobView:
        """Return a job as it is now. An expired lease never shows as RUNNING, even if nobody has polled."""
        raise NotImplementedError("ex60, task 1: view")

    def complete(self, job_id: str, token: str) -> None:
        """Mark the job SUCCEEDED, for the worker that holds its current lease. Its last_error stays.

        Raises:
            StaleTokenError: It isn't the token of the job's current lease. The job stays as it is.
        """
        raise NotImplementedError("ex60, task 1: complete")

    def fail(self, job_id: str, token: str, error: str) -> None:
        """End the attempt, for the worker that holds the current lease: PENDING at once, last_error = error.

        Raises:
            StaleTokenError: It isn't the token of the job's current lease. The job stays as it is.
        """
        raise NotImplementedError("ex60, task 3: fail")
