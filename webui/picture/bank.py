"""Simulates the bank that invoices are paid to.

The queue can't see the bank, and can't undo a payment.
"""

from collections import Counter, deque
from collections.abc import Callable, Container
from dataclasses import dataclass
from typing import Literal

from jobqueue import Lease

# How many missed calls the picture can show, and for how many different invoices.
MAX_SHOWN_CALLS = 24
MAX_SHOWN_INVOICES = 8


class BankDownError(Exception):
    """The bank is down, so the call failed."""


@dataclass(frozen=True, slots=True)
class Payment:
    """One payment request in the bank's ledger, with its idempotency key and what the bank did."""

    lease: Lease
    key: str | None
    verdict: Literal["paid", "again", "ignored"]


class Bank:
    """Pays invoices, and reports each invoice that arrives twice.

    It calls `on_repeat` with the earlier and the new payment.
    """

    def __init__(self, on_repeat: Callable[[Payment, Payment], None]) -> None:
        self.on_repeat = on_repeat
        self.is_up = True
        self.missed_calls = 0
        self.first_calls = Counter[str]()  # the missed calls that the picture shows, by job id
        self.paid_twice = 0
        self.ledger = deque[Payment](maxlen=9)  # newest first
        self.payments: dict[str, Payment] = {}  # by job id

    def set_availability(self, *, is_up: bool) -> None:
        """Switch the bank on or off, and reset the count of missed calls."""
        self.is_up = is_up
        self.missed_calls = 0
        self.first_calls.clear()

    def connect(self, job_id: str) -> None:
        """Accept a call about an invoice, or count it as missed and raise `BankDownError`."""
        if not self.is_up:
            self.missed_calls += 1
            has_room = job_id in self.first_calls or len(self.first_calls) < MAX_SHOWN_INVOICES
            if has_room and self.missed_calls <= MAX_SHOWN_CALLS:
                self.first_calls[job_id] += 1
            raise BankDownError("the bank is down")

    def pay(self, lease: Lease, key: str | None) -> None:
        """Pay an invoice, unless it was already paid with the same idempotency key."""
        self.connect(lease.job_id)
        earlier = self.payments.get(lease.job_id)
        if earlier is None:
            payment = Payment(lease, key, "paid")
        elif key is not None and key == earlier.key:
            payment = Payment(lease, key, "ignored")
        else:
            payment = Payment(lease, key, "again")
            self.paid_twice += 1

        if payment.verdict != "ignored":
            self.payments[lease.job_id] = payment
        self.write_in_ledger(payment, earlier)
        if earlier:
            self.on_repeat(earlier, payment)

    def write_in_ledger(self, payment: Payment, earlier: Payment | None) -> None:
        """Put a payment at the top of the ledger.

        An earlier payment of the same invoice moves up next to it.
        """
        if earlier:
            if earlier in self.ledger:
                self.ledger.remove(earlier)
            self.ledger.appendleft(earlier)
        self.ledger.appendleft(payment)

    def keep_only_payments_for_jobs(self, job_ids: Container[str]) -> None:
        """Forget the payments of all jobs that aren't in `job_ids`."""
        self.payments = {job_id: payment for job_id, payment in self.payments.items() if job_id in job_ids}
