"""Works out which delivery a token belongs to, and why the queue rejects the token."""

from typing import Literal, NamedTuple

from jobqueue.errors import StaleTokenError
from jobqueue.ids import generation_in, job_id_in
from jobqueue.model import RUNNING, Job, Outcome
from jobqueue.wording import message

_MAX_SHOWN_TOKEN_CHARS = 40  # of a token in a message

StaleReason = Literal["stale_generation", "lease_expired", "wrong_state"]


class Staleness(NamedTuple):
    """Why the queue rejects a token.

    `reason` becomes `StaleTokenError.reason`, and `found` describes what the queue found instead.
    """

    reason: StaleReason
    found: str


def stale_token(job: Job, token: str, operation: str) -> StaleTokenError:
    """Return the error for a token that doesn't belong to the job's current lease."""
    reason, found = staleness(job, token)
    asked = f"cannot {operation} {job.id}: token {quoted(token)} is stale"
    return StaleTokenError(
        message("{asked}, {found}{advice}", asked=asked, found=found, advice=token_advice(job.id, token)),
        job_id=job.id,
        operation=operation,
        status=job.status,
        token=token,
        reason=reason,
    )


def token_advice(job_id: str, token: str) -> str:
    """Return advice to append to an error message if the token is malformed or belongs to another job.

    Otherwise, return "".
    """
    owner = job_id_in(token)
    if owner is None:
        return "; the second argument must be the token of the lease that poll returned"
    if owner != job_id:
        return f"; the token that you passed belongs to a different job, {owner}"
    return ""


def staleness(job: Job, token: str) -> Staleness:
    """Return why the queue rejects a token."""
    if job.status is RUNNING:
        lease = f"the current lease is {job.token}, held by {job.worker_id}"
        found = message("{lease} until {lease_until}", lease=lease, lease_until=job.lease_until)
        return Staleness("stale_generation", found)
    generation = token_generation(job, token)
    if generation and generation < job.generation:
        return Staleness("stale_generation", f"the latest one was {job.token}, and the job is {job.status}")
    if generation and job.outcome is Outcome.EXPIRED:
        found = message(
            "its lease expired at {ended_at}, and the job is {status}", ended_at=job.ended_at, status=job.status
        )
        return Staleness("lease_expired", found)
    if generation:
        return Staleness(
            "wrong_state", f"its attempt has already ended ({job.outcome}), and the job is {job.status}"
        )
    return Staleness("wrong_state", f"it was never a token of this job, and the job is {job.status}")


def token_generation(job: Job, token: str) -> int:
    """Return the number of the delivery that a token belongs to, or 0 if the job never had this token.

    >>> job = Job(4, "mail", "", 0, "default", 1, submitted_at=0, run_at=0, generation=2)
    >>> token_generation(job, "J4:2"), token_generation(job, "J4:3"), token_generation(job, "J1:2")
    (2, 0, 0)
    """
    generation = generation_in(token, job.id) or 0
    return generation if generation <= job.generation else 0


def quoted(token: str) -> str:
    """Format a token for an error message, quoting and shortening it if it's malformed."""
    is_plain = token.replace(":", "").isalnum() and token.isascii() and len(token) <= _MAX_SHOWN_TOKEN_CHARS
    return token if is_plain else ascii(token[:_MAX_SHOWN_TOKEN_CHARS])
