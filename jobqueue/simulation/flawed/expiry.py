"""Queues with a deliberate mistake about lease expiry.

Each flaw is two classes. A private `Lifecycle` overrides the one rule that is wrong, and a public `FlawedQueue`
uses it. The board shows the overriding method beside the right one, so its source is text for learners. Stories
and missions refer to these classes in a `Flaw`.

`Lifecycle.due_at` says when the queue next has to look at a job: for a running job, when its lease expires.
"""

from typing import Any

from jobqueue.lifecycle import DEFAULT_LEASE_MILLIS, LEASE_EXPIRED, Lifecycle
from jobqueue.model import PENDING, RUNNING, Job, Lease, Outcome
from jobqueue.simulation.scenario import FlawedQueue
from jobqueue.transitions import Changes


class _LateByOne(Lifecycle):
    def due_at(self, job: Job, next_age_at: int | None, *, is_ready: bool) -> int | None:
        due_at = super().due_at(job, next_age_at, is_ready=is_ready)
        if job.status is RUNNING and due_at is not None:
            return due_at + 1  # over once now > lease_until
        return due_at


class LateByOne(FlawedQueue):
    """A flawed queue whose leases are still valid at their expiry time, as with `>` in place of `>=`."""

    lifecycle = _LateByOne


class SweepsOnlyInPoll(FlawedQueue):
    """A flawed queue in which only a poll expires leases, so other calls still find them valid until then.

    The flaw is in the queue class, not in its `Lifecycle`: its other operations skip the sweep.
    """

    lifecycle = Lifecycle
    _polls = False

    def poll(self, worker_id: str, lease_millis: int = DEFAULT_LEASE_MILLIS, **options: Any) -> Lease | None:
        """Expire any overdue leases, and then deliver the next job."""
        self._polls = True
        try:
            return super().poll(worker_id, lease_millis, **options)
        finally:
            self._polls = False

    def _expire_due(self) -> int:
        if self._polls:
            return super()._expire_due()
        return 0


class _DatesByTheSweep(Lifecycle):
    def expired(self, job: Job, now: int) -> Changes:
        return self.failed(job, now, LEASE_EXPIRED, Outcome.EXPIRED)  # as if it had failed just now


class DatesByTheSweep(SweepsOnlyInPoll):
    """A flawed queue that dates an expiry to the poll that notices it, not to the lease's expiry time."""

    lifecycle = _DatesByTheSweep


class _LeavesTheLastRunning(Lifecycle):
    def due_at(self, job: Job, next_age_at: int | None, *, is_ready: bool) -> int | None:
        if job.status is RUNNING and job.attempts >= self.retry.policy.max_attempts:
            return None  # there is no retry to go to
        return super().due_at(job, next_age_at, is_ready=is_ready)


class LeavesTheLastRunning(FlawedQueue):
    """A flawed queue that leaves a job RUNNING forever when the lease of its last attempt expires."""

    lifecycle = _LeavesTheLastRunning


class _CountsAtTheEnd(Lifecycle):
    def leased(self, job: Job, now: int, worker_id: str, lease_millis: int) -> Changes:
        changes = super().leased(job, now, worker_id, lease_millis)
        if job.outcome is Outcome.EXPIRED:
            changes["attempts"] = job.attempts  # nobody reported the last one, so it was none
        return changes


class CountsAtTheEnd(FlawedQueue):
    """A flawed queue that counts an attempt only when it's reported, so an expired attempt isn't counted."""

    lifecycle = _CountsAtTheEnd


class _RenewalsAddUp(Lifecycle):
    def renewed(self, job: Job, now: int, lease_millis: int, checkpoint: str | None = None) -> Changes:
        return {
            "lease_until": (job.lease_until or now) + lease_millis,
            "checkpoint": checkpoint or job.checkpoint,
        }


class RenewalsAddUp(FlawedQueue):
    """A flawed queue that adds a renewal to the old expiry time instead of to now, so renewals add up."""

    lifecycle = _RenewalsAddUp


class _RenewsAfterTheEnd(Lifecycle):
    def check_token(self, job: Job, token: str, operation: str) -> None:
        if operation == "renew" and token == job.token and job.status in {RUNNING, PENDING}:
            return  # it is the latest one
        super().check_token(job, token, operation)

    def renewed(self, job: Job, now: int, lease_millis: int, checkpoint: str | None = None) -> Changes:
        until = self.lease_until(job.started_at or now, now, lease_millis)
        alive: Changes = {"status": RUNNING, "outcome": None, "ended_at": None}
        return {**alive, "lease_until": until, "checkpoint": checkpoint or job.checkpoint}


class RenewsAfterTheEnd(FlawedQueue):
    """A flawed queue that renews a lease for the latest token even after that lease has expired."""

    lifecycle = _RenewsAfterTheEnd
