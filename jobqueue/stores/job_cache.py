"""A cache of the rows that one transaction has read, so that it reads no job twice."""

from jobqueue.model import PENDING, Job, band_of
from jobqueue.stores.prefetch import NOTHING, Found
from jobqueue.stores.rows import StoredJob


class JobCache:
    """The rows that a transaction has read or written, which are valid only until it ends.

    Attributes:
        has_prefetched: whether the transaction has run its first statement, the prefetch.
        found: the result of its latest prefetch.
        by_number: each job's current row, by the job's number.
        queued_by_tenant: the counts of PENDING jobs that a submit has read; None stands for all tenants.
        queued_by_band: the same by band.
    """

    def __init__(self) -> None:
        self.has_prefetched = False
        self.found = NOTHING
        self.by_number: dict[int, StoredJob] = {}
        self.queued_by_tenant: dict[str | None, int] = {}
        self.queued_by_band: dict[str, int] = {}

    def keep(self, stored: StoredJob) -> None:
        """Cache a job's current row, replacing any older row of that job."""
        self.by_number[stored.job.number] = stored

    def keep_prefetched(self, found: Found) -> None:
        """Cache the result of the transaction's first query (the prefetch), including its jobs."""
        self.has_prefetched = True
        self.found = found
        for stored in found.jobs:
            self.keep(stored)

    def count_new(self, job: Job) -> None:
        """Add a new job to the cached counts of PENDING jobs, so that a batch needn't query them again."""
        for tenant in (None, job.tenant):
            if tenant in self.queued_by_tenant:
                self.queued_by_tenant[tenant] += 1
        band = band_of(job.priority)
        if band in self.queued_by_band:
            self.queued_by_band[band] += 1

    def has_due_job(self, now: int) -> bool:
        """Return whether any cached job expires, becomes ready or ages by `now`."""
        instants = [stored.position.due_at for stored in self.by_number.values()]
        return any(due_at is not None and due_at <= now for due_at in instants)

    def has_pending_job(self) -> bool:
        """Return whether any cached job is PENDING."""
        return any(stored.job.status is PENDING for stored in self.by_number.values())

    def drop(self, number: int) -> None:
        """Remove a deleted job from the cache."""
        self.by_number.pop(number, None)
