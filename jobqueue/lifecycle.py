"""The rules for a job: one method of `Lifecycle` for each arrow of the table in `transitions`.

A rule looks at a job and returns what changes, or raises. It never changes the job itself, and needs no
clock, lock, randomness or I/O. So every queue applies the same rules, whatever it keeps its jobs in, and a
queue with one different rule is a `Lifecycle` with one method overridden.
"""

from jobqueue.arguments import MAX_INTEGER
from jobqueue.errors import IllegalStateError
from jobqueue.model import DEAD, PENDING, RUNNING, Job, JobStatus, Outcome
from jobqueue.retry import RetryRule
from jobqueue.tokens import stale_token
from jobqueue.transitions import TRANSITIONS, Changes

DEFAULT_LEASE_MILLIS = 30_000
"""How long a lease lasts if the poll doesn't say."""

LEASE_EXPIRED = "lease expired"
"""The error of an attempt whose worker did not report or renew in time."""

PERMANENT, ATTEMPTS_EXHAUSTED, DEADLINE = "permanent", "attempts_exhausted", "deadline"
"""The reasons for which a job becomes a dead letter. If several apply, the first one counts."""


class Lifecycle:
    """The rules of one queue.

    Args:
        retry: how many times a job is attempted, and how long it backs off.
        max_run_millis: how long one attempt can take, however often it's renewed; None for no limit.
    """

    __slots__ = ("max_run_millis", "retry")

    def __init__(self, retry: RetryRule, max_run_millis: int | None = None) -> None:
        self.retry = retry
        self.max_run_millis = max_run_millis

    # -- time --------------------------------------------------------------------------------------------

    def is_ready(self, job: Job, now: int) -> bool:
        """Return whether a worker can get the job now."""
        return job.status is PENDING and job.run_at <= now

    def due_at(self, job: Job, next_age_at: int | None, *, is_ready: bool) -> int | None:
        """Return the next time at which the job changes without any call, or None if it never does.

        A lease expires at `lease_until`, the first instant when it's invalid. A delayed job becomes ready at
        its run_at. A ready job becomes a dead letter at its deadline, and moves up a band at `next_age_at`.
        """
        if job.status is RUNNING:
            return job.lease_until
        if job.status is not PENDING:
            return None
        if not is_ready:
            return job.run_at
        if next_age_at is None or job.deadline is None:
            return job.deadline if next_age_at is None else next_age_at
        return min(job.deadline, next_age_at)

    # -- workers -----------------------------------------------------------------------------------------

    def leased(self, job: Job, now: int, worker_id: str, lease_millis: int) -> Changes:
        """Deliver a pending job to a worker.

        The attempt counts now, so a worker that is killed has used it up too. The generation is the second half
        of the token (J1:2), so each lease has a new token.
        """
        return {
            "status": _follow_transition("poll", job),
            "attempts": job.attempts + 1,
            "generation": job.generation + 1,
            "worker_id": worker_id,
            "started_at": now,
            "lease_until": self.lease_until(now, now, lease_millis),
            "ended_at": None,
            "outcome": None,
        }

    def lease_until(self, started_at: int, now: int, lease_millis: int) -> int:
        """Return the expiry time of a lease that starts now, limited by `max_run_millis`.

        Without that bound a hung handler with a live heartbeat would keep its job forever.
        """
        until = now + lease_millis
        if self.max_run_millis is not None:
            until = min(until, started_at + self.max_run_millis)
        return min(until, MAX_INTEGER)

    def renewed(self, job: Job, now: int, lease_millis: int, checkpoint: str | None = None) -> Changes:
        """Extend the lease to now + `lease_millis`, unless it already expires later.

        It counts from now, not from the old expiry. Otherwise renewals would add up, and a worker that dies
        after ten of them would keep its job for ten leases.
        """
        assert job.lease_until is not None and job.started_at is not None  # noqa: S101, PT018 - for the type checker
        until = max(job.lease_until, self.lease_until(job.started_at, now, lease_millis))
        checkpoint = job.checkpoint if checkpoint is None else checkpoint
        return {"status": _follow_transition("renew", job), "lease_until": until, "checkpoint": checkpoint}

    def completed(self, job: Job, now: int, result: str | None = None) -> Changes:
        """End the running attempt and the job successfully."""
        return {
            "status": _follow_transition("complete", job),
            "ended_at": now,
            "outcome": Outcome.SUCCEEDED,
            "finished_at": now,
            "result": result,
        }

    def failed(
        self,
        job: Job,
        at: int,
        error: str,
        outcome: Outcome = Outcome.FAILED,
        *,
        permanent: bool = False,
        retry_after_millis: int | None = None,
    ) -> Changes:
        """End the running attempt as failed at `at`, and schedule a retry or make the job a dead letter.

        `retry_after_millis` replaces only the backoff. The attempt limit and the deadline still apply.

        >>> from jobqueue.retry import RetryPolicy
        >>> job = Job(1, "mail", "", 0, "default", 1, 0, 0, RUNNING, attempts=1)
        >>> Lifecycle(RetryRule(RetryPolicy(2, 1000, 60_000))).failed(job, 700, "no route")["run_at"]
        1700
        >>> Lifecycle(RetryRule(RetryPolicy(1, 1000, 60_000))).failed(job, 700, "no route")["dead_reason"]
        'attempts_exhausted'
        """
        if permanent:
            return self.to_bury(job, at, error, outcome, reason=PERMANENT)
        if job.attempts >= self.retry.policy.max_attempts:
            return self.to_bury(job, at, error, outcome, reason=ATTEMPTS_EXHAUSTED)
        delay = self.backoff_millis(job) if retry_after_millis is None else retry_after_millis
        run_at = min(at + delay, MAX_INTEGER)
        if job.deadline is not None and run_at >= job.deadline:
            # The retry would start too late, so don't wait for it.
            return self.to_bury(job, at, error, outcome, reason=DEADLINE)
        return self.to_retry(job, at, error, outcome, run_at=run_at)

    def backoff_millis(self, job: Job) -> int:
        """Return how long a job backs off after its latest failure."""
        return self.retry.delay_millis(job.id, job.attempts, job.generation, job.rest_millis)

    def to_retry(self, job: Job, at: int, error: str, outcome: Outcome, *, run_at: int) -> Changes:
        """End the running attempt as failed, and schedule a retry for `run_at`."""
        return {
            "status": _follow_transition("retry", job),
            "ended_at": at,
            "outcome": outcome,
            "last_error": error,
            "run_at": run_at,
            "pending_since": at,
            "rest_millis": run_at - at,
        }

    def to_bury(self, job: Job, at: int, error: str, outcome: Outcome, *, reason: str) -> Changes:
        """End the running attempt as failed, and make the job a dead letter."""
        return {
            "status": _follow_transition("bury", job),
            "ended_at": at,
            "outcome": outcome,
            "last_error": error,
            "failed_at": at,
            "dead_reason": reason,
        }

    def expired(self, job: Job, now: int) -> Changes:  # noqa: ARG002 - the lease's end counts, not now
        """End an attempt whose lease has expired, as if it had failed at the lease's expiry time.

        If the failure counted from `now`, a queue that nobody polls would delay every retry.
        """
        assert job.lease_until is not None  # noqa: S101 - for the type checker
        return self.failed(job, job.lease_until, LEASE_EXPIRED, Outcome.EXPIRED)

    def released(self, job: Job, now: int) -> Changes:
        """Put a running job back at its place in the queue, without counting the attempt.

        The token stops working. If the job's deadline has passed, it becomes a dead letter instead.
        """
        changes: Changes = {
            "status": _follow_transition("release", job),
            "ended_at": now,
            "outcome": Outcome.RELEASED,
        }
        changes["attempts"] = job.attempts - 1
        if job.deadline is not None and now >= job.deadline:
            changes |= {"status": DEAD, "failed_at": now, "dead_reason": DEADLINE}
        return changes

    # -- while it waits ----------------------------------------------------------------------------------

    def missed(self, job: Job) -> Changes:
        """Make a job a dead letter because its deadline passed while it waited. Its last error stays."""
        return {"status": _follow_transition("miss", job), "failed_at": job.deadline, "dead_reason": DEADLINE}

    def exhausted(self, job: Job, now: int) -> Changes:
        """Make a waiting job a dead letter because `max_attempts` was lowered, and it has none left."""
        return {"status": _follow_transition("miss", job), "failed_at": now, "dead_reason": ATTEMPTS_EXHAUSTED}

    def cancelled(self, job: Job, now: int) -> Changes:
        """Cancel a job that no worker holds."""
        return {"status": _follow_transition("cancel", job), "finished_at": now}

    def redriven(
        self,
        job: Job,
        now: int,
        *,
        payload: str | None = None,
        deadline: int | None = None,
        run_at: int | None = None,
    ) -> Changes:
        """Give a dead letter a new set of attempts.

        The generation keeps counting. If it started again at 1, old tokens would become valid again.
        """
        return {
            "status": _follow_transition("retry_dead", job),
            "attempts": 0,
            "redrive_count": job.redrive_count + 1,
            "worker_id": None,  # its old attempts are history
            "run_at": now if run_at is None else run_at,
            "pending_since": now,
            "rest_millis": None,
            "failed_at": None,
            "dead_reason": None,
            "deadline": job.deadline if deadline is None else deadline,
            **({} if payload is None else {"payload": payload}),
        }

    # -- tokens ------------------------------------------------------------------------------------------

    def check_token(self, job: Job, token: str, operation: str) -> None:
        """Reject any token except that of the job's current lease.

        A worker with an older token had the job once and lost it. If its report were accepted because the job
        is RUNNING, or because the worker's name fits, a zombie could overwrite the current holder.
        """
        if job.status is RUNNING and token == job.token:
            return
        raise stale_token(job, token, operation)


def _follow_transition(arrow: str, job: Job) -> JobStatus:
    """Return the state that a transition leads to, or raise if the job's current state doesn't allow it."""
    transition = TRANSITIONS[arrow]
    if job.status is not transition.source:
        raise IllegalStateError(
            f"cannot {arrow} {job.id}: it is {job.status}, and only a {transition.source} job allows that",
            job_id=job.id,
            operation=arrow,
            status=job.status,
        )
    return transition.target
