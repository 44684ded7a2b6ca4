"""A world whose workers call the learner's `pay` function, with a bank that detects duplicates by key.

`payers.py` runs that function, and explains why it runs only when its payment is due.
"""

from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any, Literal, NamedTuple, cast

from jobqueue import JobStatus, Lease, ManualClock
from jobqueue.display.markup import excerpt
from webui.picture.bank import Bank, BankDownError, Payment
from webui.picture.workers import FAILS_AFTER, PAYS_AFTER, Worker
from webui.workbench.scenes.answer_calls import AnswerCalls, CallError
from webui.workbench.scenes.payers import Fate
from webui.workbench.scenes.world import Caption, Ending, SceneWorld

AMOUNT = "$40"  # of every invoice
MAX_KEY_CHARS = 40  # in a caption


class BankCall(NamedTuple):
    """One call to the bank, for the page's list "What the bank saw".

    For `has_paid`, the result "paid" or "not paid" is the bank's response.
    """

    at: int
    lease: Lease
    method: Literal["has_paid", "pay"]
    key: str | None
    result: Literal["paid", "not paid", "again", "ignored", "down"]


def format_key(key: str | None) -> str:
    """Return the phrase for an idempotency key in a caption, such as "the key J1" or "no key"."""
    return "no key" if key is None else f"the key {excerpt(key, MAX_KEY_CHARS)}"


def format_differing_key(key: str | None, first_key: str | None) -> str:
    """Return the phrase for an idempotency key that differs from `first_key`.

    If both keys look the same after shortening, the phrase is "a different key".
    """
    return "a different key" if format_key(key) == format_key(first_key) else format_key(key)


class KeyedBank(Bank):
    """A bank that detects duplicate payments by their idempotency key alone.

    If two invoices use the same key, the bank ignores the second invoice's payment.
    """

    def __init__(self) -> None:
        super().__init__(on_repeat=lambda _earlier, _again: None)
        self.keys: dict[str, Payment] = {}  # each with its first payment
        self.entries: list[BankCall] = []
        self.unpaid: list[str] = []  # the ids of all invoices without a payment
        self.lost: list[str] = []  # the unpaid invoices whose jobs have succeeded, and that no worker holds

    def receive_payment(self, lease: Lease, key: str | None, now: int) -> None:
        """Record a payment, which is ignored if any earlier payment had the same key."""
        earlier = self.payments.get(lease.job_id)
        if key in self.keys:
            payment = Payment(lease, key, "ignored")
        else:
            payment = Payment(lease, key, "again" if earlier else "paid")
            self.payments[lease.job_id] = payment
            if key is not None:
                self.keys[key] = payment
        if payment.verdict == "again":
            self.paid_twice += 1
        self.write_in_ledger(payment, earlier)
        self.entries.append(BankCall(now, lease, "pay", key, payment.verdict))

    def record_missed_call(
        self, lease: Lease, method: Literal["has_paid", "pay"], key: str | None, now: int
    ) -> None:
        """Count a call that came while the bank was down."""
        with suppress(BankDownError):
            self.connect(lease.job_id)
        self.entries.append(BankCall(now, lease, method, key, "down"))

    def list_pay_calls(self, job_id: str, *results: str) -> list[BankCall]:
        """Return an invoice's calls to `bank.pay` that had one of these results."""
        own = [entry for entry in self.entries if entry.lease.job_id == job_id]
        return [entry for entry in own if entry.method == "pay" and entry.result in results]


class _PayStart(NamedTuple):
    at: int
    was_paid: bool | None  # None if the bank was down


@dataclass
class PayingWorker(Worker):
    """A worker that pays invoices with the learner's `pay` function.

    In simulated time, `pay` starts early in the job, and waits inside `bank.pay` until the payment arrives.
    """

    bank: KeyedBank
    begun: _PayStart | None = None  # while it's inside `pay`
    crashes: int = 0
    crashes_after_paying: bool = False
    memory: str = ""  # the name of a collection in which its `pay` looks something up

    def handle(self, lease: Lease) -> None:
        """Do one tick of the job's work, and run the learner's `pay` when an invoice's payment is due."""
        if lease.type != "invoice":
            super().handle(lease)
            return
        if self.worked == FAILS_AFTER:
            was_paid = lease.job_id in self.bank.payments if self.bank.is_up else None
            self.begun = _PayStart(self.clock.now(), was_paid)

        if not self.bank.is_up and self.worked in {FAILS_AFTER, PAYS_AFTER}:
            self._finish_pay_function_call(Fate.OUTAGE)
        elif self.worked == PAYS_AFTER and self.crashes_after_paying:
            self.crashes_after_paying = False
            self._finish_pay_function_call(Fate.CRASH_AFTER)
            self.crash()
        elif self.worked == PAYS_AFTER:
            self._finish_pay_function_call(Fate.ANSWER)

    def crash(self) -> None:
        """Crash the worker, possibly inside `bank.pay`, so that it loses the answer's global variables."""
        self._finish_pay_function_call(Fate.CRASH_BEFORE)
        super().crash()
        self.crashes += 1

    def _finish_pay_function_call(self, fate: Fate) -> None:
        """Run the learner's `pay` if this worker has started it, and apply its calls to the bank."""
        begun, lease = self.begun, self.lease
        self.begun = None
        if begun is None or lease is None:
            return
        known = (begun.was_paid, lease.job_id in self.bank.payments, list(self.bank.keys))
        process = f"{self.name} {self.crashes}"
        queue = cast("AnswerCalls", self.queue)
        try:
            calls, has_failed, self.memory = queue.pay(process, lease, fate, *known)
        except CallError:
            self._apply_bank_calls(queue.fetch_last_bank_calls(), lease, fate, begun.at)
            raise
        self._apply_bank_calls(calls, lease, fate, begun.at)
        if has_failed:
            raise BankDownError("the bank is down")

    def _apply_bank_calls(self, calls: list[Any], lease: Lease, fate: Fate, at: int) -> None:
        """Apply the calls that one attempt of `pay` made to the simulated bank.

        Calls before the first payment are recorded at the time `at`, when `pay` started.
        """
        for method, value in calls:
            if method == "has_paid" and value is None:
                self.bank.record_missed_call(lease, method, None, at)
            elif method == "has_paid":
                self.bank.entries.append(BankCall(at, lease, method, None, "paid" if value else "not paid"))
            elif fate is Fate.OUTAGE:
                at = self.clock.now()
                self.bank.record_missed_call(lease, method, value, at)
            elif fate is not Fate.CRASH_BEFORE:
                at = self.clock.now()
                self.bank.receive_payment(lease, value, at)


class PayingWorld(SceneWorld):
    """A scene's world that uses both the learner's queue and the learner's `pay` function."""

    bank: KeyedBank
    workers: dict[str, PayingWorker]  # type: ignore[assignment]

    def __init__(self, queue: AnswerCalls, clock: ManualClock) -> None:
        queue.load_pay_function(queue.session.answer)
        super().__init__(queue, clock, KeyedBank(), PayingWorker)
        self.held = 0  # how many of a scene's cases have passed
        self.has_paid_once = False

    def refresh_job_views(self) -> None:
        """Refresh the view of each job that can still change, and update the lists of unpaid invoices."""
        held_job_ids = {worker.lease.job_id for worker in self.workers.values() if worker.lease}
        for job_id in self.queue.jobs:
            has_ended = job_id in self.views and self.get_job_status(job_id) is JobStatus.SUCCEEDED
            if job_id in held_job_ids or not has_ended:
                self.views[job_id] = self.queue.view(job_id)

        invoices = [job.id for job in self.views.values() if job.type == "invoice"]
        self.bank.unpaid = [job_id for job_id in invoices if job_id not in self.bank.payments]
        ended = [job_id for job_id in self.bank.unpaid if self.get_job_status(job_id) is JobStatus.SUCCEEDED]
        self.bank.lost = [job_id for job_id in ended if job_id not in held_job_ids]

    def add_frame(self, button: str = "") -> None:
        """Append a snapshot of the current state to `frames`, including the progress through "Pay once"."""
        super().add_frame(button)
        self.frames[-1] = replace(self.frames[-1], held=self.held, has_paid_once=self.has_paid_once)

    def find_payment_problem(self, job_id: str) -> Caption | None:
        """Return a caption that explains why an invoice was paid twice or never paid, or else None."""
        paid = self.bank.list_pay_calls(job_id, "paid", "again")
        if paid[1:]:
            return Caption(
                f"Invoice {job_id} was paid twice.",
                self._describe_double_payment(paid[0], paid[1]),
                Ending.FAILED,
            )
        if job_id in self.bank.lost:
            return Caption(
                f"Invoice {job_id} was never paid.", self._describe_lost_payment(job_id), Ending.FAILED
            )
        return None

    def _describe_double_payment(self, first: BankCall, second: BankCall) -> str:
        earlier, later = first.lease.worker_id, second.lease.worker_id
        if first.lease == second.lease:
            return "Your `pay` called `bank.pay` twice in one attempt."
        if first.key is not None or second.key is not None:
            second_key = format_differing_key(second.key, first.key)
            sent = f"Worker {earlier} sent {format_key(first.key)}, but {later} sent {second_key}."
            return f"{sent} Different keys tell the bank that the payments are different."
        if any(entry.lease == second.lease and entry.result == "not paid" for entry in self.bank.entries):
            return (
                f"The bank told worker {later} “not paid”, but that changed before {later}'s payment arrived."
            )
        if earlier == later:
            return f"Worker {later} called `bank.pay` in two attempts. The bank paid both times."
        if memory := self.workers[later].memory:
            return f"Each worker has its own `{memory}`, so {later} didn't know about {earlier}'s payment."
        return f"Workers {earlier} and {later} both called `bank.pay`. The bank paid both times."

    def _describe_lost_payment(self, job_id: str) -> str:
        if ignored := self.bank.list_pay_calls(job_id, "ignored"):
            key = ignored[-1].key
            first_use = self.bank.keys[str(key)].lease.job_id
            return (
                f"The bank ignored the payment, because invoice {first_use} had already used {format_key(key)}."
            )
        completed = [
            delivery.lease for delivery in self.queue.list_deliveries(job_id) if delivery.accepted == "complete"
        ]
        if not completed:
            return "Your `view` says that the job is SUCCEEDED, but no worker has completed it."
        lease = completed[-1]
        consequence = f"So worker {lease.worker_id} marked the job as done."
        if any(entry.lease == lease and entry.result == "down" for entry in self.bank.entries):
            return f"The bank was down, but your `pay` raised no error. {consequence}"
        return f"In attempt {lease.attempt}, your `pay` returned without calling `bank.pay`. {consequence}"
