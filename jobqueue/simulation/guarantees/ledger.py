"""A ledger that holds each job's state, reconstructed from the queue's events alone.

It applies no rule of the queue and believes every event, so it works for flawed queues too. `checker.py` keeps
one up to date, and the checks in `invariants.py` and `fairness.py` compare each new event with it.
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from jobqueue.events import Event, EventKind
from jobqueue.model import BANDS, JobStatus, band_of

ENDINGS = frozenset({EventKind.COMPLETED, EventKind.FAILED, EventKind.LEASE_EXPIRED, EventKind.RELEASED})
"""The events that end an attempt."""


@dataclass(slots=True)
class JobRecord:
    """One job according to the events so far.

    Attributes:
        token: the token of the latest delivery. Like `worker` and `lease_until`, it stays after the attempt has
            ended.
        has_open_attempt: whether an attempt has begun and not ended. `status` can't tell: after a failure,
            it stays RUNNING until the next event says whether the job is retried or dead.
        last_backoff_millis: the latest backoff, on which the next one can depend; None before the first and
            after a redrive.
    """

    id: str
    type: str
    tenant: str
    priority: int
    cost: int
    run_at: int
    ready_since: int
    status: JobStatus = JobStatus.PENDING
    attempts: int = 0
    generation: int = 0
    token: str = ""
    worker: str = ""
    lease_until: int = 0
    has_open_attempt: bool = False
    last_backoff_millis: int | None = None

    @property
    def band(self) -> str:
        """The job's priority band: "H", "N" or "L"."""
        return band_of(self.priority)


class Waiter(NamedTuple):
    """A tenant that has a ready job in a band."""

    band: str
    tenant: str


class Share(NamedTuple):
    """How many jobs were delivered for a tenant, and their total cost."""

    jobs: int = 0
    cost: int = 0


class Ledger:
    """All jobs according to the events so far, and how often each band and tenant was passed over.

    Attributes:
        jobs: by id, without those that retention has dropped.
        tokens: every token that was ever issued.
        times_passed_over: for each band, the consecutive deliveries to other bands while it had a ready job.
        paused: the job types that are paused.
        submitted: how many jobs were ever submitted; `dropped` counts those that retention has deleted.
        last_seq: the number of the latest event.
    """

    def __init__(self) -> None:
        self.jobs: dict[str, JobRecord] = {}
        self.tokens: set[str] = set()
        self.times_passed_over = Counter[str]()
        self.paused: set[str] = set()
        self.submitted = 0
        self.dropped = 0
        self.last_seq = 0
        self._shares: dict[Waiter, dict[str, Share]] = {}  # each other tenant's deliveries during the wait

    def job_of(self, event: Event) -> JobRecord | None:
        """Return the job that an event is about, as it was before this event."""
        return self.jobs.get(str(event.job_id))

    def ready(self, at: int) -> Iterator[JobRecord]:
        """Yield the pending jobs that are due at the instant `at`."""
        return (job for job in self.jobs.values() if job.status is JobStatus.PENDING and job.run_at <= at)

    def share_during_wait(self, waiter: Waiter, tenant: str) -> Share:
        """Return the number and cost of the jobs delivered for `tenant` while `waiter` has been waiting.

        Only deliveries in the waiter's priority band count.
        """
        return self._shares.get(waiter, {}).get(tenant, Share())

    def counts_for_fairness(self, event: Event) -> bool:
        """Return whether the fairness checks apply to a delivery.

        They apply only if the poll had no type filter and no job type is paused.
        """
        return event.detail.get("types") is None and not self.paused

    def apply(self, event: Event) -> None:
        """Update the ledger with one queue event."""
        self.last_seq = event.seq
        match event.kind:
            case EventKind.SUBMITTED:
                self._add_job(event)
            case EventKind.PAUSED:
                self.paused.add(event.detail["type"])
            case EventKind.RESUMED:
                self.paused.discard(event.detail["type"])
            case EventKind.DROPPED:
                if self.jobs.pop(str(event.job_id), None) is not None:
                    self.dropped += 1
            case EventKind.REFUSED:
                pass  # a rejected call has changed nothing
            case _ if (job := self.job_of(event)) is not None:
                self._update_job(job, event)

    def _add_job(self, event: Event) -> None:
        detail, job_id = event.detail, str(event.job_id)
        run_at = event.at if detail.get("run_at_millis") is None else detail["run_at_millis"]
        self.submitted += 1
        self.jobs[job_id] = JobRecord(
            id=job_id,
            type=detail["type"],
            tenant=detail.get("tenant", "default"),
            priority=detail.get("priority", 0),
            cost=detail.get("cost", 1),
            run_at=run_at,
            ready_since=max(run_at, event.at),
        )

    def _update_job(self, job: JobRecord, event: Event) -> None:
        if event.kind in ENDINGS:
            job.has_open_attempt = False
        match event.kind:
            case EventKind.LEASED:
                self._record_delivery(job, event)
            case EventKind.RENEWED:
                # A worker that renews an expired lease holds the job again, rightly or not.
                job.status = JobStatus.RUNNING
                job.lease_until = event.detail["lease_until"]
            case EventKind.COMPLETED:
                job.status = JobStatus.SUCCEEDED
            case EventKind.RELEASED:
                job.status = JobStatus.PENDING
                job.attempts -= 1  # a released attempt doesn't count
            case EventKind.RETRY_SCHEDULED:
                _make_job_pending(job, event)
                job.last_backoff_millis = job.run_at - event.at
            case EventKind.DEAD_LETTERED:
                job.status = JobStatus.DEAD
            case EventKind.CANCELLED:
                job.status = JobStatus.CANCELLED
            case EventKind.REDRIVEN:
                _make_job_pending(job, event)
                job.attempts = 0
                job.last_backoff_millis = None

    def _record_delivery(self, job: JobRecord, event: Event) -> None:
        # A delivery that doesn't count for fairness passes over nobody, which resets every counter.
        waiting = []
        if self.counts_for_fairness(event):
            waiting = [other for other in self.ready(event.at) if other is not job]
        self._update_band_skip_counts(job, waiting)
        self._update_tenant_shares(job, waiting)

        job.status = JobStatus.RUNNING
        job.has_open_attempt = True
        job.token = event.detail["token"]
        job.worker = str(event.worker_id)
        job.attempts += 1
        job.generation = event.generation
        job.lease_until = event.detail["lease_until"]
        self.tokens.add(job.token)

    def _update_band_skip_counts(self, served: JobRecord, waiting: list[JobRecord]) -> None:
        """Increase the skip count of each waiting band that a delivery passed over, and reset the others."""
        passed_over = {job.band for job in waiting} - {served.band}
        for band in BANDS:
            self.times_passed_over[band] = self.times_passed_over[band] + 1 if band in passed_over else 0

    def _update_tenant_shares(self, served: JobRecord, waiting: list[JobRecord]) -> None:
        """Add a delivered job to the total that its tenant got while each other tenant of its band was waiting.

        Tenants that have stopped waiting are removed from the record.
        """
        waiters = {Waiter(job.band, job.tenant) for job in waiting} - {Waiter(served.band, served.tenant)}
        self._shares = {waiter: self._shares.get(waiter, {}) for waiter in waiters}
        for waiter in waiters:
            if waiter.band == served.band:
                before = self.share_during_wait(waiter, served.tenant)
                self._shares[waiter][served.tenant] = Share(before.jobs + 1, before.cost + served.cost)


def _make_job_pending(job: JobRecord, event: Event) -> None:
    job.status = JobStatus.PENDING
    job.run_at = event.detail["run_at"]
    job.ready_since = max(job.run_at, event.at)
