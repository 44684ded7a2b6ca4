"""A model of the rules of ex19, which the learner's queue is compared with.

Where a task leaves a choice, the model allows each option, and follows the answer's choice. The *cycle* is the
order in which the priority bands take turns, such as "HHHNNL", and a *slot* is an index into it.
"""

from bisect import bisect_left
from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

from exercises.harness.oracle import DEAD, EXPIRED, PENDING, RUNNING

DEFAULT_TENANT = "default"

# The goal of jitter, for the checks and the page's picture.
HERD = 200  # jobs that fail together
MOST_ALIKE = HERD // 4  # the maximum number of those jobs with the same delay
MOST_IN_A_WINDOW = HERD // 2  # the maximum number whose delays are within `WINDOW_MILLIS`
WINDOW_MILLIS = 10


def windows(waits: Iterable[int]) -> list[list[int]]:
    """Return, for each retry delay, all delays in the 10 ms window that starts at that delay.

    The windows overlap, because a fixed grid could split a cluster of delays.

    >>> windows([1_005, 995, 1_004])
    [[995, 1004], [1004, 1005], [1005]]
    """
    ordered = sorted(waits)
    return [ordered[first : bisect_left(ordered, wait + WINDOW_MILLIS)] for first, wait in enumerate(ordered)]


def find_band(priority: int) -> str:
    """Return the letter of a priority's band."""
    if priority > 0:
        return "H"
    return "N" if priority == 0 else "L"


class Policy(NamedTuple):
    """The arguments of a `RetryPolicy`."""

    attempts: int = 3
    base: int = 1_000
    cap: int = 60_000


@dataclass(slots=True)
class Job:
    """The expected state of one job in the answer's queue."""

    id: str
    type: str
    payload: str
    priority: int
    run_at: int
    tenant: str
    request_key: str | None
    status: str = PENDING
    attempts: int = 0
    last_error: str | None = None
    token: str = ""
    lease_until: int = 0
    failed_at: int = 0
    has_expired: bool = False  # whether an expiry was its last change

    @property
    def band(self) -> str:
        """The job's priority band, which is "H", "N" or "L"."""
        return find_band(self.priority)


class Model:
    """The expected state of one queue, including which bands and tenants may be served next."""

    def __init__(self, policy: Policy, cycle: str) -> None:
        self.policy = policy
        self.cycle = cycle
        self.now = 0
        self.jobs: dict[str, Job] = {}  # by id, in the order of submission
        self._slots = {0}  # each place in the cycle at which the answer can be
        # By band and waiting tenant: the others that have been served during its wait.
        self._overtakers: dict[tuple[str, str], set[str]] = {}

    def advance_to(self, instant: int) -> list[Job]:
        """Advance the time to `instant`, and return the jobs whose leases expire by then."""
        self.now = instant
        due = [job for job in self.jobs.values() if job.status == RUNNING and job.lease_until <= instant]
        for job in due:
            self.end_attempt(job, job.lease_until, EXPIRED)
            job.has_expired = True
        return due

    def end_attempt(self, job: Job, at: int, error: str) -> None:
        """Fail a job's attempt, and schedule a retry or make the job DEAD.

        With jitter, the caller has to ask the answer for the real `run_at`.
        """
        job.last_error = error
        job.failed_at = at
        if job.attempts >= self.policy.attempts:
            job.status = DEAD
        else:
            job.status = PENDING
            job.run_at = at + self.backoff(job)

    def backoff(self, job: Job) -> int:
        """Return the capped backoff after a job's latest attempt."""
        return min(self.policy.base << (job.attempts - 1), self.policy.cap)

    def requested(self, tenant: str, request_key: str | None) -> Job | None:
        """Return the job that a tenant has submitted with this key, if any."""
        if request_key is None:
            return None
        own = (job for job in self.jobs.values() if job.tenant == tenant)
        return next((job for job in own if job.request_key == request_key), None)

    def ready(self) -> list[Job]:
        """Return the ready jobs, by highest priority, then earliest run_at, then first submitted."""
        ready = [job for job in self.jobs.values() if job.status == PENDING and job.run_at <= self.now]
        return sorted(ready, key=lambda job: (-job.priority, job.run_at))

    def due_bands(self) -> list[str]:
        """Return the priority bands that the next poll may serve.

        There is usually one, but there can be several after a restart.
        """
        return sorted({self.cycle[slot] for slot in self._find_next_cycle_slots()})

    def overtaken_twice(self, job: Job) -> str | None:
        """Return a tenant that delivering this job would unfairly skip a second time, or None.

        That tenant has been waiting in the job's band since before the last turn of the job's own tenant.
        """
        for (band, tenant), overtakers in self._overtakers.items():
            if band == job.band and job.tenant in overtakers:
                return tenant
        return None

    def use_turn(self, job: Job) -> None:
        """Record that a job is about to be delivered, using up the turn of its priority band and its tenant."""
        self._slots = {slot + 1 for slot in self._find_next_cycle_slots() if self.cycle[slot] == job.band}
        for other in self.ready():
            if other.band == job.band:
                self._overtakers.setdefault((job.band, other.tenant), set()).add(job.tenant)
        self.end_wait(job)

    def end_wait(self, job: Job) -> None:
        """Forget which other tenants were served while this job's tenant waited in its band."""
        self._overtakers.pop((job.band, job.tenant), None)

    def restart(self) -> None:
        """Forget the position in the band cycle and the tenants' turns, as a restarted queue may."""
        self._slots = set(range(len(self.cycle)))
        self._overtakers.clear()

    def _find_next_cycle_slots(self) -> set[int]:
        bands = {job.band for job in self.ready()}
        usable = [slot for slot, band in enumerate(self.cycle) if band in bands]
        return {next((slot for slot in usable if slot >= start), usable[0]) for start in self._slots}
