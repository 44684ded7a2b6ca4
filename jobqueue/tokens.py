"""Reads tokens: which hand-out a token belongs to, and why the queue refuses it."""

from jobqueue.errors import StaleTokenError
from jobqueue.ids import generation_in
from jobqueue.model import RUNNING, Job, Outcome


def stale_token(job: Job, token: str, operation: str) -> StaleTokenError:
    """Return the error for a token that doesn't belong to the job's current lease."""
    reason, found = staleness(job, token)
    return StaleTokenError(
        f"cannot {operation} {job.id}: token {quoted(token)} is stale, {found}",
        job_id=job.id,
        operation=operation,
        status=job.status,
        token=token,
        reason=reason,
    )


def staleness(job: Job, token: str) -> tuple[str, str]:
    """Return why the queue refuses a token: the reason as one word, and what it found instead."""
    if job.status is RUNNING:
        holder = f"the current lease is {job.token}, held by {job.worker_id} until {job.lease_until}"
        return "stale_generation", holder
    generation = token_generation(job, token)
    if generation and generation < job.generation:
        return "stale_generation", f"the latest one was {job.token}, and the job is {job.status}"
    if generation and job.outcome is Outcome.EXPIRED:
        return "lease_expired", f"its lease expired at {job.ended_at}, and the job is {job.status}"
    if generation:
        return "wrong_state", f"its attempt has already ended ({job.outcome}), and the job is {job.status}"
    return "wrong_state", f"it was never a token of this job, and the job is {job.status}"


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
    is_plain = token.replace(":", "").isalnum() and token.isascii() and len(token) <= 40  # noqa: PLR2004
    return token if is_plain else ascii(token[:40])
