"""Another right answer: its tokens are random, and a job is RUNNING for as long as it has a lease."""

from dataclasses import dataclass, replace
from uuid import uuid4


class StaleTokenError(RuntimeError):
    """This isn't the token of the job's current lease."""


@dataclass(frozen=True)
class Lease:
    job_id: str
    token: str
    type: str
    payload: str
    attempt: int
    lease_until: int
    worker_id: str


@dataclass(frozen=True)
class JobView:
    id: str
    type: str
    payload: str
    status: str = "PENDING"
    attempts: int = 0
    last_error: str | None = None


class TokenQueue:
    def __init__(self, clock):
        self.clock = clock
        self.jobs = {}
        self.leases = {}

    def submit(self, type, payload=""):
        job_id = f"J{len(self.jobs) + 1}"
        self.jobs[job_id] = JobView(job_id, type, payload)
        return job_id

    def poll(self, worker_id, lease_millis):
        for job in map(self.view, self.jobs):
            if job.status == "PENDING":
                until = self.clock.now() + lease_millis
                lease = Lease(job.id, uuid4().hex, job.type, job.payload, job.attempts + 1, until, worker_id)
                self.jobs[job.id] = replace(job, status="RUNNING", attempts=lease.attempt)
                self.leases[job.id] = lease
                return lease
        return None

    def view(self, job_id):
        if job_id in self.leases and self.leases[job_id].lease_until <= self.clock.now():
            self._end_lease(job_id, status="PENDING", last_error="lease expired")
        return self.jobs[job_id]

    def complete(self, job_id, token):
        self._check_token(job_id, token)
        self._end_lease(job_id, status="SUCCEEDED")

    def fail(self, job_id, token, error):
        self._check_token(job_id, token)
        self._end_lease(job_id, status="PENDING", last_error=error)

    def _check_token(self, job_id, token):
        if self.view(job_id).status != "RUNNING" or self.leases[job_id].token != token:
            raise StaleTokenError(token)

    def _end_lease(self, job_id, **changes):
        del self.leases[job_id]
        self.jobs[job_id] = replace(self.jobs[job_id], **changes)
