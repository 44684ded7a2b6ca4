"""Queues with a deliberate mistake about backoff or redrives, and logs that lose something in a restart.

Each flaw is two classes. A private `Lifecycle` overrides the one rule that is wrong, and a public `FlawedQueue`
uses it. The board shows the overriding method beside the right one, so its source is text for learners. Stories
and missions refer to these classes in a `Flaw`.

The two logs at the end are for missions, whose queue rebuilds itself from its log (`exercises/missions/`).
"""

from typing import Any

from jobqueue.events import Event, EventKind, EventLog
from jobqueue.lifecycle import Lifecycle
from jobqueue.model import Job
from jobqueue.simulation.guarantees.ledger import ENDINGS
from jobqueue.simulation.scenario import FlawedQueue
from jobqueue.transitions import Changes


class _DoublesTooEarly(Lifecycle):
    def backoff_millis(self, job: Job) -> int:
        policy = self.retry.policy
        return min(policy.max_backoff_millis, policy.base_backoff_millis << job.attempts)


class DoublesTooEarly(FlawedQueue):
    """A flawed queue whose first backoff is already doubled: base * 2**attempt, not 2**(attempt - 1)."""

    lifecycle = _DoublesTooEarly


class _NoCap(Lifecycle):
    def backoff_millis(self, job: Job) -> int:
        return self.retry.policy.base_backoff_millis << (job.attempts - 1)


class NoCap(FlawedQueue):
    """A flawed queue whose backoff keeps doubling past the policy's cap."""

    lifecycle = _NoCap


class _JitterOnTop(Lifecycle):
    def backoff_millis(self, job: Job) -> int:
        return self.retry.policy.backoff_millis(job.attempts) + super().backoff_millis(job)


class JitterOnTop(FlawedQueue):
    """A flawed queue that adds jitter on top of the capped backoff, so backoffs can exceed the cap."""

    lifecycle = _JitterOnTop


class _KeepsAttempts(Lifecycle):
    def redriven(self, job: Job, now: int, **options: Any) -> Changes:
        return {**super().redriven(job, now, **options), "attempts": job.attempts}


class KeepsAttempts(FlawedQueue):
    """A flawed queue that doesn't reset a job's attempts at a redrive."""

    lifecycle = _KeepsAttempts


class WritesLater(EventLog):
    """A flawed log that buffers each event until the next one comes, so a crash loses the newest."""

    _waiting: Event | None = None

    def append(self, event: Event) -> None:
        """Buffer this event, and write the previously buffered one to the log."""
        if self._waiting is not None:
            super().append(self._waiting)
        self._waiting = event


class ForgetsLeases(EventLog):
    """A flawed log that omits running leases, so after a restart their jobs can be delivered again."""

    def since(self, seq: int) -> tuple[Event, ...]:
        """Return the events after `seq`, without the deliveries and renewals of unfinished attempts."""
        events = super().since(seq)
        ended = {(event.job_id, event.generation) for event in events if event.kind in ENDINGS}
        of_leases = {EventKind.LEASED, EventKind.RENEWED}
        return tuple(e for e in events if e.kind not in of_leases or (e.job_id, e.generation) in ended)
