"""The world of part two, which adds tenants, a shop and power cuts to part one's workers and bank.

A job's *mark* is its label in the picture, such as its band or tenant. The *cycle* is the order in which the
bands take turns, such as "HHHNNL".
"""

from collections import Counter
from dataclasses import dataclass, field, replace
from itertools import cycle
from typing import NamedTuple

from exercises.grader.running import Answer
from jobqueue import JobStatus, Lease, ManualClock
from webui.picture.controls import NewJob
from webui.picture.workers import FAILS_AFTER, TICK, Fix, Worker
from webui.workbench.scenes.answer_calls import CallError, LoggedCall
from webui.workbench.scenes.part_two.calls import CYCLE, PartTwoCalls
from webui.workbench.scenes.part_two.herd import Herd
from webui.workbench.scenes.paying import AMOUNT, KeyedBank, PayingWorker
from webui.workbench.scenes.world import Frame, SceneWorld

PRIORITIES = {"H": 5, "N": 0, "L": -1}
BANK_RECOVERY_MILLIS = 800
SLOW_JOB_EXTRA_MILLIS = 2400
POWER_CUT_MILLIS = 1400


class Arrival(NamedTuple):
    """The time at which a job was submitted, and the number of deliveries before then."""

    at: int
    turn: int


class OrderRequest(NamedTuple):
    """The shop's request to submit an order's invoice.

    The order's number is the request key.
    """

    tenant: str
    number: int
    job_id: str
    remark: str = ""
    is_wrong: bool = False

    @property
    def order(self) -> str:
        """The order's name, such as "Ann's order 7"."""
        return f"{self.tenant}'s order {self.number}"


class CycleTurn(NamedTuple):
    """One priority band's turn in the weighted round-robin cycle.

    `letter` is the band whose turn it was. `served` is the band that got the delivery, or "" if the turn was
    skipped.
    """

    letter: str
    served: str = ""

    @property
    def is_wrong(self) -> bool:
        """Whether the queue delivered a job of another priority band than the one whose turn it was."""
        return self.served not in {"", self.letter}


class TroubleOutcome(NamedTuple):
    """The result of one problem in the finale."""

    words: str
    is_cured: bool


@dataclass
class PictureNotes:
    """The extra data that part two's picture shows.

    Each field is a list or a dict.
    """

    marks: dict[str, str] = field(default_factory=dict)  # by job id: its band, tenant or order
    watched: dict[str, int] = field(default_factory=dict)  # by job id: when it started waiting
    idle: list[tuple[str, int]] = field(default_factory=list)  # worker and time of each wrongly empty poll
    frozen: dict[str, int] = field(default_factory=dict)  # by a lease's token: when its worker froze
    bank_calls: dict[str, int] = field(default_factory=dict)  # by token: when it called a fragile bank
    herds: dict[str, Herd] = field(default_factory=dict)  # "Before" and "Now"
    requests: list[OrderRequest] = field(default_factory=list)
    cuts: list[int] = field(default_factory=list)  # when the power failed
    lost: list[str] = field(default_factory=list)  # the unfinished jobs that a new queue doesn't know
    forgotten: list[str] = field(default_factory=list)  # the finished jobs that a new queue doesn't know
    outcomes: dict[str, TroubleOutcome] = field(default_factory=dict)  # by trouble

    def copy(self) -> "PictureNotes":
        """Return a copy that later changes to these lists and dicts don't affect."""
        copies = {name: collection.copy() for name, collection in vars(self).items()}
        return PictureNotes(**copies)


@dataclass(frozen=True)
class PartTwoFrame(Frame):
    """One instant of a scene of part two.

    `before` is the last frame of the same scene when it runs without the task's fix.
    """

    bank: KeyedBank = field(default_factory=KeyedBank)
    notes: PictureNotes = field(default_factory=PictureNotes)
    turns: list[CycleTurn] | None = None  # in a scene that draws the cycle
    before: "PartTwoFrame | None" = None


class OrderBank(KeyedBank):
    """A bank that counts it as a double payment if two different jobs pay for the same order."""

    def __init__(self) -> None:
        super().__init__()
        self.orders: dict[str, str] = {}  # by job id

    def pay(self, lease: Lease, key: str | None) -> None:
        """Accept a payment from a worker that doesn't use the learner's `pay` function."""
        self.connect(lease.job_id)
        self.receive_payment(lease, key, now=0)  # part two shows no times of payments

    def receive_payment(self, lease: Lease, key: str | None, now: int) -> None:
        """Record a payment, which is ignored if any earlier payment had the same key.

        An earlier payment for the same order counts as a payment for this job.
        """
        for job_id, earlier in list(self.payments.items()):
            if self.orders[job_id] == self.orders[lease.job_id]:
                self.payments.setdefault(lease.job_id, earlier)
        super().receive_payment(lease, key, now)


@dataclass
class PartTwoWorker(PayingWorker):
    """A worker in part two's scenes.

    Without the learner's `pay` function, it uses the job's id as the idempotency key. A job with the payload
    "slow" takes longer.
    """

    has_own_pay: bool = False
    polled_at: int = 0

    def poll(self) -> None:
        """Ask the queue for a job."""
        super().poll()
        self.polled_at = self.clock.now()
        if self.lease and self.lease.payload == "slow":
            self.worked = -SLOW_JOB_EXTRA_MILLIS

    def handle(self, lease: Lease) -> None:
        """Do one tick of the job's work, with the learner's `pay` function if there is one."""
        if self.has_own_pay:
            super().handle(lease)
        else:
            Worker.handle(self, lease)

    @property
    def progress(self) -> float:
        """The fraction of the current job that is done."""
        return max(super().progress, 0)


class PartTwoWorld(SceneWorld):
    """The queue, clock, workers and bank of one run of a scene in part two.

    `paying` is the answer whose `pay` function the workers use.
    """

    queue: PartTwoCalls
    bank: OrderBank
    workers: dict[str, PartTwoWorker]  # type: ignore[assignment]
    frames: list[PartTwoFrame]  # type: ignore[assignment]

    def __init__(self, queue: PartTwoCalls, clock: ManualClock, paying: Answer | None = None) -> None:
        super().__init__(queue, clock, OrderBank(), PartTwoWorker)
        self.paying = paying
        self.notes = PictureNotes()
        self.arrivals: dict[str, Arrival] = {}  # by job id
        self.draws_cycle = False
        self.is_fragile = False  # whether three calls at the same time crash the bank
        self.knock_outs: list[int] = []  # the times at which the bank crashed
        for worker in self.workers.values():
            worker.fixes = {Fix.KEY, Fix.HEARTBEATS} if "renew" in queue.features else {Fix.KEY}
            worker.has_own_pay = paying is not None
        self._load_pay_function()

    # -- what a scene does --------------------------------------------------------------------------------

    def submit_job(self, type: str, mark: str = "", payload: str = "fine", **options: str) -> str:
        """Submit a job, and return its id.

        `mark` labels the job with its tenant or its priority band's letter. A band's letter also sets the
        priority.
        """
        job_id = self.queue.submit_with_supported_options(
            NewJob(type, payload, PRIORITIES.get(mark, 0)), **options
        )
        self.notes.marks.setdefault(job_id, mark)
        self.arrivals.setdefault(job_id, Arrival(self.clock.now(), len(self.queue.hand_outs)))
        self.views[job_id] = self.queue.view(job_id)
        if type == "invoice":
            self.bank.orders.setdefault(job_id, job_id)
        return job_id

    def order(self, tenant: str, number: int, remark: str = "") -> OrderRequest:
        """Submit the invoice job for a shop order, and return the recorded request.

        Every order is for the same amount.
        """
        job_id = self.submit_job("invoice", payload=AMOUNT, tenant=tenant, request_key=str(number))
        request = OrderRequest(tenant, number, job_id, remark)
        same_order = [other for other in self.notes.requests if other.order == request.order]
        same_job = [other for other in self.notes.requests if other.job_id == job_id]
        if not same_job:
            self.bank.orders[job_id] = request.order
        self.notes.requests.append(request._replace(is_wrong=same_order[:1] != same_job[:1]))
        return self.notes.requests[-1]

    def watch(self, job_id: str) -> str:
        """Highlight a job in the picture along with its waiting time, and return its id."""
        self.notes.watched[job_id] = self.clock.now()
        return job_id

    def set_lease_duration(self, millis: int) -> None:
        """Set the length of the lease that workers request when they don't send heartbeats."""
        for worker in self.workers.values():
            worker.lease_millis = millis

    def cut_the_power(self) -> None:
        """Simulate a power cut that crashes all workers and restarts the learner's queue.

        Afterward, record which jobs the new queue doesn't know.
        """
        self.set_caption("The power is off.", "Only what your queue saved in the store will survive.")
        self.notes.cuts.append(self.clock.now())
        for worker in self.workers.values():
            worker.crash()
        for _ in range(POWER_CUT_MILLIS // TICK):
            self.add_frame()
            self.clock.advance(TICK)

        self.set_caption("The power is back.", "Your program restarts with a new `JobQueue` object.")
        for worker in self.workers.values():
            worker.state = "awake"
        self.queue.restart()
        self._load_pay_function()
        for job_id in self.views:
            try:
                self.views[job_id] = self.queue.view(job_id)
            except CallError as error:
                if "UnknownJobError" not in error.raised:
                    raise
                self._record_unknown_job(job_id)

    # -- what a scene asks --------------------------------------------------------------------------------

    def list_jobs_with_status(self, *statuses: JobStatus) -> list[str]:
        """Return the ids of the jobs that have one of these statuses."""
        return [job.id for job in self.views.values() if job.status in statuses]

    def list_pending_jobs(self, mark: str) -> list[str]:
        """Return the ids of the pending jobs that have this mark, such as a band or a tenant."""
        return [
            job_id
            for job_id in self.list_jobs_with_status(JobStatus.PENDING)
            if self.notes.marks[job_id] == mark
        ]

    def list_delivered_job_labels(self) -> list[str]:
        """Return the mark (such as the band or tenant) of each delivered job, in order of delivery."""
        return [self.notes.marks[delivery.lease.job_id] for delivery in self.queue.hand_outs]

    def list_labels_of_jobs_ahead(self, job_id: str) -> list[str]:
        """Return the label (priority band or tenant) of each job that was delivered while this job waited.

        Only the wait for its first delivery counts.
        """
        deliveries = self.queue.list_deliveries(job_id)
        end = self.queue.hand_outs.index(deliveries[0]) if deliveries else None
        return self.list_delivered_job_labels()[self.arrivals[job_id].turn : end]

    def list_round_robin_turns(self) -> list[CycleTurn]:
        """Return the turns of the priority bands' round-robin cycle, each with the band that was really served.

        The cycle skips a band that has no waiting job.
        """
        letters = cycle(CYCLE)
        served = self.list_delivered_job_labels()
        turns = []
        for index, band in enumerate(served):
            arrived = [mark for job_id, mark in self.notes.marks.items() if self.arrivals[job_id].turn <= index]
            waiting = Counter(arrived) - Counter(served[:index])
            for letter in letters:
                if letter in waiting or letter == band:
                    turns.append(CycleTurn(letter, band))
                    break
                turns.append(CycleTurn(letter))
        return turns

    def measure_wait_millis(self, job_id: str) -> int:
        """Return how long a job has waited for its first delivery."""
        deliveries = self.queue.list_deliveries(job_id)
        end = deliveries[0].at if deliveries else self.clock.now()
        return end - self.arrivals[job_id].at

    def is_all_work_done(self) -> bool:
        """Return whether no job is pending or running, and no worker holds a lease."""
        is_busy = any(worker.lease for worker in self.workers.values())
        return not is_busy and not self.list_jobs_with_status(JobStatus.PENDING, JobStatus.RUNNING)

    # -- one tick -----------------------------------------------------------------------------------------

    def tick(self) -> None:
        """Advance the clock by one tick, and let each worker act once.

        Also crash or restore the bank, and record the workers that got no job although one was ready.
        """
        now = self.clock.now() + TICK
        if self.is_fragile:
            self._record_bank_load(now)
        self.bank.is_up = not self.knock_outs or now >= self.knock_outs[-1] + BANK_RECOVERY_MILLIS
        super().tick()

        if any(
            self.views[job_id].next_run_at < now for job_id in self.list_jobs_with_status(JobStatus.PENDING)
        ):
            idle = [
                name for name, worker in self.workers.items() if worker.polled_at == now and not worker.lease
            ]
            self.notes.idle += [(name, now) for name in idle]

    def refresh_job_views(self) -> None:
        """Refresh the views of the jobs that may have changed in this tick.

        Calling the learner's `view` for every job in every tick would take too long.
        """
        now = self.clock.now()
        touched = [
            delivery.lease.job_id
            for delivery in self.queue.hand_outs
            if now in {delivery.at, delivery.reported_at}
        ]
        for job_id in dict.fromkeys([*self.list_jobs_with_status(JobStatus.RUNNING), *touched]):
            self.views[job_id] = self.queue.view(job_id)

    def add_frame(self, button: str = "") -> None:
        """Update the bank's lists of unpaid orders, and append a snapshot of the current state to `frames`."""
        orders = {*self.bank.orders.values(), *(request.order for request in self.notes.requests)}
        paid = {self.bank.orders[job_id] for job_id in self.bank.payments}
        self.bank.unpaid = sorted(orders - paid)
        self.bank.lost = self.bank.unpaid if self.is_all_work_done() else []
        turns = self.list_round_robin_turns() if self.draws_cycle else None
        self.frames.append(PartTwoFrame(**vars(self.build_frame(button)), notes=self.notes.copy(), turns=turns))

    def _record_bank_load(self, now: int) -> None:
        """Record which workers are about to call the bank, and crash the bank if all of them are."""
        workers = self.workers.values()
        leases = [worker.lease for worker in workers if worker.lease and worker.worked + TICK == FAILS_AFTER]
        for lease in leases:
            self.notes.bank_calls[lease.token] = now
        if len(leases) == len(workers):
            self.knock_outs.append(now)

    def _record_unknown_job(self, job_id: str) -> None:
        self.queue.calls[-1] = LoggedCall(f"view {job_id}", "unknown", "dead")
        if self.get_job_status(job_id) in {JobStatus.PENDING, JobStatus.RUNNING}:
            self.notes.lost.append(job_id)
        else:
            self.notes.forgotten.append(job_id)
        # The picture neither counts nor draws jobs with this status.
        self.views[job_id] = replace(self.views[job_id], status=JobStatus.CANCELLED)
        for delivery in self.queue.list_deliveries(job_id):
            if delivery.is_valid(self.clock.now()):
                delivery.lease = replace(delivery.lease, lease_until=self.clock.now())

    def _load_pay_function(self) -> None:
        if self.paying:
            self.queue.load_pay_function(self.paying)
