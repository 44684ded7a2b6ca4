"""A minimal queue whose rules a learner can override in a cell.

Each rule of the queue is one short method, and there is no lock, store or option. It keeps the kit's own rules
until somebody edits one. It logs the same events as `JobQueue`, so the timeline and the guarantee checks treat
it like any other queue. `tiny_play.py` runs a learner's subclass. Times are milliseconds.
"""

from dataclasses import dataclass
from typing import Any

from jobqueue import Event, EventKind, EventLog


@dataclass
class TinyJob:
    """A job's record in a `TinyQueue`."""

    number: int
    priority: int
    run_at: int
    status: str = "PENDING"
    attempts: int = 0
    generation: int = 0
    worker: str | None = None
    lease_until: int = 0

    @property
    def id(self) -> str:
        """The job's id, such as "J1"."""
        return f"J{self.number}"

    @property
    def token(self) -> str:
        """The token of the job's latest delivery."""
        return f"{self.id}:{self.generation}"


class TinyQueue:
    """A complete job queue in a few lines, whose rules you can override to see what breaks."""

    max_attempts = 3

    # -- the rules -----------------------------------------------------------------------------------------

    def rank(self, job: TinyJob) -> tuple[int, ...]:
        """Return a job's sort key, where the ready job with the smallest key is delivered next."""
        return (-job.priority, job.run_at, job.number)

    def is_over(self, job: TinyJob, now: int) -> bool:
        """Return whether a RUNNING job's lease has expired."""
        return bool(now >= job.lease_until)

    def failed_at(self, job: TinyJob, now: int) -> int:  # noqa: ARG002 - an override can use it
        """Return the time at which an attempt counts as failed if its lease expires."""
        return int(job.lease_until)

    def backoff(self, attempt: int) -> int:
        """Return the delay in milliseconds before the retry that follows this failed attempt."""
        return int(min(60_000, 1000 * 2 ** (attempt - 1)))

    def is_dead(self, job: TinyJob) -> bool:
        """Return whether a job has used all its attempts."""
        return bool(job.attempts >= self.max_attempts)

    def believes(self, job: TinyJob, worker: str, token: str) -> bool:  # noqa: ARG002 - an override can use it
        """Return whether to accept a worker's call, which requires a RUNNING job and its current token."""
        return bool(job.status == "RUNNING" and token == job.token)

    def new_end(self, job: TinyJob, now: int, lease_millis: int) -> int:
        """Return a lease's new expiry time if it is renewed now."""
        return max(int(job.lease_until), now + lease_millis)

    def start_over(self, job: TinyJob) -> None:
        """Reset a job's attempts when it is redriven."""
        job.attempts = 0

    # -- the operations, which use the rules ---------------------------------------------------------------

    def __init__(self) -> None:
        self.log = EventLog()
        self.jobs: list[TinyJob] = []

    def submit(self, now: int, priority: int = 0) -> str:
        """Add a job, and return its id."""
        self.sweep(now)
        job = TinyJob(len(self.jobs) + 1, priority, now)
        self.jobs.append(job)
        self._log_event(
            now, EventKind.SUBMITTED, job, type="mail", payload="", priority=priority, run_at_millis=now
        )
        return job.id

    def poll(self, now: int, worker: str, lease_millis: int) -> str | None:
        """Deliver the next ready job and return its token, or return None if no job is ready."""
        self.sweep(now)
        ready = [job for job in self.jobs if job.status == "PENDING" and job.run_at <= now]
        if not ready:
            return None
        job = min(ready, key=self.rank)
        job.status = "RUNNING"
        job.worker = worker
        job.lease_until = now + lease_millis
        job.attempts += 1
        job.generation += 1
        self._log_event(now, EventKind.LEASED, job, token=job.token, lease_until=job.lease_until)
        return job.token

    def complete(self, now: int, worker: str, token: str) -> bool:
        """Mark a job as succeeded, and return whether the queue accepted the report."""
        self.sweep(now)
        job = self._look_up_job(token)
        if not self.believes(job, worker, token):
            self._log_event(
                now, EventKind.REFUSED, job, worker, operation="complete", token=token, message="stale"
            )
            return False
        self._log_event(now, EventKind.COMPLETED, job, worker, token=token)
        job.status = "SUCCEEDED"
        return True

    def finish(self, now: int, worker: str) -> None:
        """Complete every job that this worker currently holds."""
        held = [job.token for job in self.jobs if job.status == "RUNNING" and job.worker == worker]
        for token in held:
            self.complete(now, worker, token)

    def fail(self, now: int, worker: str, token: str) -> bool:
        """End an attempt as failed, and return whether the queue accepted the report."""
        self.sweep(now)
        job = self._look_up_job(token)
        if self.believes(job, worker, token):
            self._log_event(now, EventKind.FAILED, job, worker, token=token, error="failed")
            self._end_attempt(job, now)
            return True
        return False

    def renew(self, now: int, worker: str, token: str, lease_millis: int) -> bool:
        """Extend a job's lease, and return whether the queue accepted the call."""
        self.sweep(now)
        job = self._look_up_job(token)
        if self.believes(job, worker, token):
            job.lease_until = self.new_end(job, now, lease_millis)
            self._log_event(now, EventKind.RENEWED, job, worker, token=token, lease_until=job.lease_until)
            return True
        return False

    def redrive(self, now: int, job_id: str) -> None:
        """Make a job ready again.

        Unlike `JobQueue`, this queue doesn't check that the job is DEAD.
        """
        self.sweep(now)
        job = self._look_up_job(job_id)
        job.status = "PENDING"
        job.run_at = now
        self.start_over(job)
        self._log_event(now, EventKind.REDRIVEN, job, run_at=now)

    def sweep(self, now: int) -> None:
        """End the leases that have run out, earliest first. Every call does this first."""
        for job in sorted(self.jobs, key=lambda job: job.lease_until):
            if job.status == "RUNNING" and self.is_over(job, now):
                at = max(self.failed_at(job, now), self.log.events[-1].at)
                self._log_event(at, EventKind.LEASE_EXPIRED, job, token=job.token, error="lease expired")
                self._end_attempt(job, at)

    def _end_attempt(self, job: TinyJob, at: int) -> None:
        """Schedule a retry after a failed attempt, or make the job a dead letter if it has no attempts left."""
        if self.is_dead(job):
            job.status = "DEAD"
            self._log_event(at, EventKind.DEAD_LETTERED, job, reason="attempts_exhausted")
        else:
            job.run_at = at + self.backoff(job.attempts)
            job.status = "PENDING"
            self._log_event(at, EventKind.RETRY_SCHEDULED, job, run_at=job.run_at)

    def _look_up_job(self, token: str) -> TinyJob:
        """Return the job of a token such as "J1:2", or of a plain id such as "J1"."""
        return next(job for job in self.jobs if job.id == token.partition(":")[0])

    def _log_event(
        self, at: int, kind: EventKind, job: TinyJob, worker: str | None = None, **detail: Any
    ) -> None:
        """Log an event about a job.

        `worker` is the caller, and defaults to the worker that holds the job.
        """
        generation = job.generation
        # An event with a token has that token's generation, which for a zombie is an old one.
        if "token" in detail:
            generation = int(detail["token"].partition(":")[2])
        who = None if kind in {EventKind.SUBMITTED, EventKind.REDRIVEN} else worker or job.worker
        self.log.append(Event(len(self.log) + 1, at, kind, job.id, who, job.attempts, generation, detail))
