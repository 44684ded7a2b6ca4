"""Reads tokens: which hand-out a token belongs to, and why the queue refuses it."""

from typing import NamedTuple

from jobqueue.errors import StaleTokenError
from jobqueue.ids import generation_in, job_id_in
from jobqueue.model import RUNNING, Job, Outcome

_LONGEST_SHOWN = 40  # characters of a token in a message


class Staleness(NamedTuple):
    """Why the queue refuses a token: `StaleTokenError.reason`, and what the queue found instead, in words."""

    reason: str
    found: str


def stale_token(job: Job, token: str, operation: str) -> StaleTokenError:
    """Return the error for a token that doesn't belong to the job's current lease."""
    reason, found = staleness(job, token)
    return StaleTokenError(
        f"cannot {operation} {job.id}: token {quoted(token)} is stale, {found}{token_advice(job.id, token)}",
        job_id=job.id,
        operation=operation,
        status=job.status,
        token=token,
        reason=reason,
    )


def token_advice(job_id: str, token: str) -> str:
    """Return the end of a message that names the likely mistake; "" if the token has this job's form."""
    owner = job_id_in(token)
    if owner is None:
        return "; the second argument must be the token of the lease that poll returned"
    if owner != job_id:
        return f"; the token that you passed belongs to a different job, {owner}"
    return ""


def staleness(job: Job, token: str) -> Staleness:
    """Return why the queue refuses a token."""
    if job.status is RUNNING:
        holder = f"the current lease is {job.token}, held by {job.worker_id} until {job.lease_until}"
        return Staleness("stale_generation", holder)
    generation = token_generation(job, token)
    if generation and generation < job.generation:
        return Staleness("stale_generation", f"the latest one was {job.token}, and the job is {job.status}")
    if generation and job.outcome is Outcome.EXPIRED:
        return Staleness("lease_expired", f"its lease expired at {job.ended_at}, and the job is {job.status}")
    if generation:
        return Staleness(
            "wrong_state", f"its attempt has already ended ({job.outcome}), and the job is {job.status}"
        )
    return Staleness("wrong_state", f"it was never a token of this job, and the job is {job.status}")


def token_generation(job: Job, token: str) -> int:
    """Return which hand-out of this job a token was made for, counted from 1; 0 if for none.

    >>> job = Job(4, "mail", "", 0, "default", 1, submitted_at=0, run_at=0, generation=2)
    >>> token_generation(job, "J4:2"), token_generation(job, "J4:3"), token_generation(job, "J1:2")
    (2, 0, 0)
    """
    generation = generation_in(token, job.id) or 0
    return generation if generation <= job.generation else 0


def quoted(token: str) -> str:
    """Return a token for a message: a well-formed one as it is, any other text quoted and shortened."""
    is_plain = token.replace(":", "").isalnum() and token.isascii() and len(token) <= _LONGEST_SHOWN
    return token if is_plain else ascii(token[:_LONGEST_SHOWN])
