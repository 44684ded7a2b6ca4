"""Adds the rules for arguments to whole_queue.py, and lets an answer expire leases late.

Only `poll`, `complete` and `fail` have to expire leases. When another method still sees an expired lease as
running, the driver sends the worker's late report, and calls the method again. So one oracle fits answers that
expire leases in every method, and answers that don't.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from exercises.grader.judging.case import Broken, Case
from exercises.grader.judging.records import How
from exercises.harness.driver import HeldLease, broken_as
from exercises.harness.oracle import DEAD, PENDING, RUNNING
from exercises.harness.queues.queue_driver import ACCEPTED
from exercises.harness.queues.whole_queue import WholeQueue


class CodingRound(WholeQueue):
    """Makes each call on both an answer and the reference queue."""

    def __init__(self, case: Case, *args: int, **more: Any) -> None:
        """Create the queue at t=0, with the same arguments as `WholeQueue`."""
        super().__init__(case, *args, **more)
        self._overdue: dict[int, HeldLease] = {}  # by job: leases that the answer needn't have expired yet

    def at(self, instant: int) -> None:
        """Advance the clock to `instant`, and record the leases that expire by then."""
        for job in self.oracle.jobs.values():
            if job.status == RUNNING and job.lease_until <= instant:
                self._overdue[job.number] = self.handed_out[job.hand_out]
        super().at(instant)
        self.oracle.expire_due(instant)

    def poll(self, worker_id: str = "A", lease_millis: int = 10_000, called: str = "") -> HeldLease:
        """Poll as this worker, and expect the answer to expire every overdue lease during the call."""
        self._overdue.clear()
        return super().poll(worker_id, lease_millis, called)

    def report(self, held: str | HeldLease, error: str | None = None, number: int | None = None) -> None:
        """Complete or fail a job, and expect the answer to expire every overdue lease during the call."""
        self._overdue.clear()
        super().report(held, error, number)

    def view(self, *numbers: int) -> None:
        """View jobs, and compare them with the reference queue.

        The answer may be late in expiring an overdue lease.
        """
        for number in numbers:
            self._expire_before_view(number)
            super().view(number)

    def view_run_at(self, number: int) -> None:
        """Require a job's `next_run_at` to match the reference queue's.

        The answer may be late in expiring an overdue lease.
        """
        self._expire_before_view(number)
        super().view_run_at(number)

    def dead(self) -> None:
        """Require the dead letters to match the reference queue's.

        The answer may be late in expiring an overdue lease.
        """
        died = [number for number in self._overdue if self.oracle.jobs[number].status == DEAD]
        views = self.queue.case.glance(self.queue.object, "dead_letters") if died else None
        if isinstance(views, list):
            listed = [getattr(view, "fields", {}).get("id") for view in views]
            if missing := [number for number in died if f"J{number}" not in listed]:
                self._force_lease_expiry(missing[0], "dead letters")
        super().dead()

    def cancel(self, number: int) -> None:
        """Cancel a job in both the answer and the reference queue.

        The answer may be late in expiring an overdue lease.
        """
        self._call_allowing_late_expiry("cancel", self._map_to_existing_job(number), PENDING, super().cancel)

    def retry_dead(self, number: int) -> None:
        """Redrive a job in both the answer and the reference queue.

        The answer may be late in expiring an overdue lease.
        """
        self._call_allowing_late_expiry(
            "retry_dead", self._map_to_existing_job(number), DEAD, super().retry_dead
        )

    def fail_without_error(self, held: str) -> None:
        """Let a worker fail its job with None as the error."""
        lease = self.queue.find(held)
        number = int(lease.job_id[1:])
        accepted = self.oracle.fail(self.now, number, self._find_lease_id(lease), "failed")
        if not accepted:  # only in a script that was shrunk
            raise KeyError(held)
        words = f"{lease.worker_id} fails {lease.job_id}, error None"
        self.queue.call(words, "fail", lease.job_id, lease.token, None, **ACCEPTED)
        self.view(number)

    def bad_submit(self, type: str) -> None:
        """Submit a job with an invalid type, and require a `ValueError`."""
        with broken_as("blank type"):
            self._require_rejection(
                f"submit with type {type!r}", "submit", type, "", 0, None, error="ValueError"
            )

    def bad_poll(self, worker_id: str, lease_millis: int) -> None:
        """Poll with an invalid worker id or lease length, and require a `ValueError`."""
        words = f"worker {worker_id!r} polls, lease {lease_millis:_} ms"
        with broken_as("blank worker" if lease_millis > 0 else "no lease"):
            self._require_rejection(words, "poll", worker_id, lease_millis, error="ValueError")

    def _expire_before_view(self, number: int) -> None:
        """Make the answer expire a job's overdue lease if its view still shows RUNNING."""
        number = self._map_to_existing_job(number)
        if number in self._overdue and self.queue.glance("view", f"J{number}").get("status") == RUNNING:
            self._force_lease_expiry(number, f"view J{number}")

    def _call_allowing_late_expiry(
        self, method: str, number: int, needs: str, act: Callable[[int], None]
    ) -> None:
        """Call `act` on a job, and retry once if the answer rejects it only because of an overdue lease.

        `needs` is the status that the job must have for `method`.
        """
        job = self.oracle.jobs[number]
        trace = self.queue.case.trace
        if number not in self._overdue or job.status != needs:
            act(number)
            return
        before = replace(job)  # a copy: `act` changes the oracle's job, and a retry has to undo that
        lease = self._overdue.pop(number)
        try:
            act(number)
        except Broken as broken:
            if (
                broken.how != f"{How.RAISED}, {method}"
            ):  # the label that `_check_state_change` gives a rejection
                raise
            self.oracle.jobs[number] = before
            self._overdue[number] = lease
            self.queue.case.retell(trace)
            self._force_lease_expiry(number, f"{method} J{number}")
            act(number)

    def _force_lease_expiry(self, number: int, step: str) -> None:
        """Make the answer expire an overdue lease by sending its worker's late report.

        A trace step explains why the report is sent.
        """
        allowed = self.queue.words(f"{step} -> hasn't expired the lease on J{number} yet, which is allowed")
        self.queue.case.retell((*self.queue.case.trace, allowed))
        self.report(self._overdue[number])


def list_stays(case: Case) -> None:
    """Keep a list of dead letters, and redrive one of its jobs."""
    queue = CodingRound(case, most=1)
    for _ in range(2):
        queue.submit()
        queue.fail(queue.poll("A"), "disk full")
    queue.dead_letters_stay()
