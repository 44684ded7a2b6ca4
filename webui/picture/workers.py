"""Simulates a worker, which polls for a lease, does the work, and reports with the lease's token.

A simulation calls `step` once a tick. A visitor can freeze or crash the worker, and switch `fixes` on.
A learner's own queue gets another `SimulatedWorker`, in `own/workers.py`.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass
from enum import StrEnum, auto
from typing import Literal

from jobqueue import JobQueue, JobQueueError, Lease, ManualClock, StaleTokenError, UnknownJobError
from webui.picture.bank import Bank, BankDownError

# All times are milliseconds on the world's own clock. A worker compares its progress with some of them by `==`,
# so those must be multiples of `TICK`.
TICK = 200
SHORT_LEASE = 1600  # with heartbeats
ENDLESS_LEASE = 10**12  # about 32 years, which is how the real queue runs "without leases"
HEARTBEAT_MILLIS = 400
WORK_MILLIS_BY_TYPE = {"mail": 1800, "photo": 2800, "invoice": 2800, "score": 2000, "video": 7000}
FAILS_AFTER = 600  # after this much work, a job fails if its payload is broken or the bank is down
PAYS_AFTER = 2200  # after this much work, an invoice is paid
LATE_REPORT_PAUSE = 4000  # a worker that has reported too late rests, so that the visitor can see why

State = Literal["awake", "frozen", "crashed"]
Mood = Literal["idle", "failed", "refused", "starting"]


class Fix(StrEnum):
    """A remedy that the visitor can switch on, such as heartbeats or an idempotency key."""

    LEASE = auto()
    TOKEN = auto()
    KEY = auto()
    BACKOFF = auto()
    DEAD_LETTERS = auto()
    HEARTBEATS = auto()
    FAIL_FAST = auto()
    BREAKER = auto()
    BACKPRESSURE = auto()


class BrokenJobError(Exception):
    """The job's payload can't be read.

    The worker can't tell whether the error is permanent.
    """


def fetch_score(now: int) -> str:
    """Return the live score of a game in which both teams keep scoring. A job of the type "score" saves it."""
    return f"{now // 3000}\N{EN DASH}{now // 5000}"


@dataclass
class WorkerState:
    """The state of a worker, as far as the picture shows it."""

    name: str
    _: KW_ONLY
    state: State = "awake"
    lease: Lease | None = None  # the job that it thinks it holds
    rejected: Lease | None = None  # the lease whose token the queue has just rejected
    has_heartbeat: bool = False
    mood: Mood = "idle"  # picks its face icon while it holds no job

    @property
    def progress(self) -> float:
        """The fraction of the current job that is done, or 0 if that is unknown."""
        return 0

    def believes_it_holds_lease(self, lease: Lease) -> bool:
        """Return whether the worker still thinks that it holds this lease."""
        return self.lease is not None and self.lease.token == lease.token


@dataclass
class SimulatedWorker(WorkerState, ABC):
    """A worker that runs one job at a time.

    It knows only the queue's latest response, so it doesn't notice when its lease expires.
    """

    queue: JobQueue
    clock: ManualClock
    on_rejection: Callable[[Lease, JobQueueError], None]
    lease_millis: int  # the lease length that it asks for without heartbeats
    _: KW_ONLY
    worked: int = 0  # the milliseconds spent on its current job
    polls_at: int = 0
    crashed_at: int = 0

    def step(self) -> None:
        """Work or poll for one tick.

        A frozen or crashed worker does nothing, and the queue doesn't know that.
        """
        if self.state != "awake":
            return
        if self.lease:
            self.continue_job(self.lease)
        if not self.lease and self.clock.now() >= self.polls_at:
            self.poll()

    @abstractmethod
    def poll(self) -> None:
        """Ask the queue for a job."""

    def continue_job(self, lease: Lease) -> None:
        """Work on the current job for one tick, and drop the job if the queue rejects a call.

        Only such a rejection tells the worker that it has lost the job.
        """
        try:
            self.work(lease)
        except (StaleTokenError, UnknownJobError) as rejection:
            self.on_rejection(lease, rejection)
            self.drop_job("refused", pause=LATE_REPORT_PAUSE)
            self.rejected = lease

    @abstractmethod
    def work(self, lease: Lease) -> None:
        """Work for one tick, and report when the job succeeds or fails."""

    def drop_job(self, mood: Mood, pause: int) -> None:
        """Forget the job, and poll again after a pause."""
        self.lease = None
        self.worked = 0
        self.mood = mood
        self.polls_at = self.clock.now() + pause

    def freeze(self) -> None:
        """Freeze the worker in the middle of its job.

        The worker still thinks that it holds the lease.
        """
        self.state = "frozen"

    def crash(self) -> None:
        """Crash the worker, which forgets its job.

        After a restart, the worker doesn't poll until that job's lease has expired.
        """
        self.state = "crashed"
        self.rejected = None
        if self.lease:
            self.crashed_at = self.clock.now()
            self.drop_job("starting", pause=self.lease.lease_until - self.crashed_at)


@dataclass
class Worker(SimulatedWorker):
    """The front page's worker, which pays invoices to the bank."""

    bank: Bank
    fixes: set[Fix]
    score: str | None = None  # what it fetched when it started a job of the type "score"

    def choose_lease_millis(self) -> int:
        """Decide whether to send heartbeats, and return the length of the lease to ask for."""
        self.has_heartbeat = Fix.HEARTBEATS in self.fixes and self.lease_millis != ENDLESS_LEASE
        return SHORT_LEASE if self.has_heartbeat else self.lease_millis

    def poll(self) -> None:
        """Ask the queue for a job, with a short lease if heartbeats are switched on."""
        self.lease = self.queue.poll(self.name, self.choose_lease_millis())
        self.score = fetch_score(self.clock.now()) if self.lease and self.lease.type == "score" else None
        self.mood = "idle"
        self.rejected = None

    def work(self, lease: Lease) -> None:
        """Work for one tick, and report when the job succeeds or fails."""
        self.worked += TICK
        if self.has_heartbeat and self.worked % HEARTBEAT_MILLIS == 0:
            self.lease = self.queue.renew(lease.job_id, lease.token, SHORT_LEASE)
        try:
            self.handle(lease)
        except BrokenJobError as error:
            self.queue.fail(lease.job_id, lease.token, error, permanent=Fix.FAIL_FAST in self.fixes)
            self.drop_job("failed", pause=400)
        except BankDownError as error:
            if Fix.BREAKER in self.fixes:
                self.queue.pause("invoice")
            self.queue.fail(lease.job_id, lease.token, error)
            self.drop_job("failed", pause=400)
        else:
            if self.worked >= WORK_MILLIS_BY_TYPE[lease.type]:
                self.complete(lease)

    def complete(self, lease: Lease) -> None:
        """Report success, with the score if the job has fetched one."""
        if self.score is None:  # a learner's queue may take no result
            self.queue.complete(lease.job_id, lease.token)
            self.drop_job("idle", pause=0)
        else:
            self.queue.complete(lease.job_id, lease.token, self.score)
            self.drop_job("idle", pause=LATE_REPORT_PAUSE if lease.lease_until <= self.clock.now() else 0)

    def handle(self, lease: Lease) -> None:
        """Run one tick of the job's handler, which can fail or pay an invoice.

        The payment comes before the report, and anything can happen between the two.
        """
        is_unreadable = lease.payload == "broken" or (lease.payload == "flaky" and lease.attempt == 1)
        if self.worked == FAILS_AFTER and is_unreadable:
            raise BrokenJobError("the file can't be read")
        if self.worked == FAILS_AFTER and lease.type == "invoice":
            self.bank.connect(lease.job_id)
        if self.worked == PAYS_AFTER and lease.type == "invoice":
            # The job's id is the same in every attempt, so it works as a key within one queue.
            # At work, use the payment's id: it also survives a second submit.
            self.bank.pay(lease, key=lease.job_id if Fix.KEY in self.fixes else None)

    @property
    def progress(self) -> float:
        """The fraction of the current job that is done."""
        return self.worked / WORK_MILLIS_BY_TYPE[self.lease.type] if self.lease else 0

    @property
    def is_well(self) -> bool:
        """Whether the worker is awake, isn't starting, and isn't a zombie."""
        is_zombie = self.lease is not None and self.lease.lease_until <= self.clock.now()
        return self.state == "awake" and self.mood != "starting" and not is_zombie

    @property
    def will_report_late(self) -> bool:
        """Whether the worker's lease expires before it can finish its job, if it works on from now."""
        if not self.lease:
            return False
        return self.lease.lease_until <= self.clock.now() + WORK_MILLIS_BY_TYPE[self.lease.type] - self.worked

    @property
    def holds_unpaid_invoice(self) -> bool:
        """Whether the worker holds an invoice that it hasn't paid yet in this attempt."""
        return self.lease is not None and self.lease.type == "invoice" and self.worked < PAYS_AFTER

    @property
    def is_paying_while_bank_down(self) -> bool:
        """Whether the worker is trying to pay an invoice to a bank that is down."""
        return not self.bank.is_up and self.state == "awake" and self.holds_unpaid_invoice
