"""The queue's `_many` calls, which run many operations in one transaction, in order and at one instant.

Each call first checks its items. `checked` turns each into a `JobRequest` or a worker's `Report`, or into the
`ValueError` that says why it's invalid. Such an item is skipped, and that error becomes its result. An `Access`
tells the store in advance what the transaction will touch.

The work on one job is inherited, from `core.py` and `request_keys.py`:

    _accept_request  adds a job; `_accept_once` returns the job that already has the request key, if any
    _hand_out        leases the next job; None if there is none
    _find_leased     returns the job of a token, or raises `StaleTokenError`
    _apply           stores the changes that a rule of `_lifecycle` has decided on, and records the event
"""

from collections.abc import Callable, Iterable, Mapping
from functools import partial
from math import inf
from typing import Any, TypeVar

from jobqueue.arguments import check_integer, check_name
from jobqueue.batches import (
    MAX_PREFETCH_JOBS,
    MAX_PREFETCH_LARGE_JOBS,
    Refusal,
    Report,
    checked,
    failures_of,
    holder_of,
    request_of,
    success_of,
)
from jobqueue.calls.request_keys import KeyCalls
from jobqueue.errors import REFUSALS, JobQueueError, StoreError
from jobqueue.events import EventKind
from jobqueue.model import Lease, lease_of
from jobqueue.store import Access, access_of_poll, access_of_submits
from jobqueue.submission import JobRequest, Submission

T = TypeVar("T")
R = TypeVar("R")


class BatchCalls(KeyCalls):
    """The part of `JobQueue` that works on batches.

    `jobqueue/batches.py` validates their items.
    """

    def submit_many(self, jobs: Iterable[str | Mapping[str, Any]]) -> list[str | Submission | Refusal]:
        """Submit jobs in order, in one transaction.

        If one job is rejected, the others are still submitted.

        Args:
            jobs: a list of job types, or of dicts with `submit`'s arguments, such as
                `{"type": "mail", "priority": 1}`. A dict with a `request_key` works like `submit_once`.

        Returns:
            One item per job: its id, a `Submission` if it has a request key, or an error if it was rejected.

        Raises:
            TypeError: an argument is unknown or has the wrong type. No job is submitted.
        """
        return self._submit_each(checked("jobs", jobs, request_of))

    def poll_many(
        self,
        worker_id: str,
        lease_millis: int,
        limit: int,
        *,
        types: Iterable[str] | None = None,
        tenants: Iterable[str] | None = None,
        enough_characters: int | None = None,
    ) -> list[Lease]:
        """Lease up to `limit` jobs, in the order that repeated calls to `poll` would return them.

        With `enough_characters`, it stops after the job that brings the total length of the payloads and
        checkpoints to at least that number.
        """
        worker_id = check_name("worker_id", worker_id)
        lease_millis = check_integer("lease_millis", lease_millis, low=1)
        limit = check_integer("limit", limit, low=1)
        leases: list[Lease] = []
        characters_left = inf if enough_characters is None else enough_characters
        # A database reads this many jobs ahead. If their size matters, it reads only a few.
        prefetched = MAX_PREFETCH_JOBS if enough_characters is None else MAX_PREFETCH_LARGE_JOBS
        access = access_of_poll(types, tenants)._replace(most=min(limit, prefetched))
        with self._delivery, self._lock, self._transaction(access):
            self._read_clock_and_expire()
            poll = partial(self._hand_out, worker_id, lease_millis, access.types, access.tenants)
            for _ in range(limit):  # on Python 3.12 and 3.13, Ctrl-C in a `while` can leave the lock held
                lease = poll() if characters_left > 0 else None
                if lease is None:
                    break
                leases.append(lease)
                characters_left -= len(lease.payload) + len(lease.checkpoint or "")
        return leases

    def complete_many(self, items: Iterable[tuple[Any, ...]]) -> list[Refusal | None]:
        """Report successes in order, in one transaction.

        If one report is rejected, the others still apply.

        Args:
            items: tuples of `(job_id, token)` or `(job_id, token, result)`, as for `complete`.

        Returns:
            One value per item: None, or an error if the report was rejected.

        Raises:
            TypeError: an argument has the wrong type. Nothing is reported.
        """
        return self._complete_each(checked("items", items, success_of))

    def fail_many(
        self, items: Iterable[tuple[Any, ...]], *, retry_after_millis: int | None = None
    ) -> list[Refusal | None]:
        """Report failures in order, in one transaction.

        If one report is rejected, the others still apply.

        Args:
            items: tuples of `(job_id, token, error, permanent, retry_after_millis, traceback)`, as for `fail`.
                Only the first two values are required.
            retry_after_millis: the default for items that don't have this value.

        Returns:
            One value per item: None, or an error if the report was rejected.

        Raises:
            TypeError: an argument has the wrong type. Nothing is reported.
        """
        return self._apply_reports(failures_of(items, retry_after_millis), self._fail, "fail")

    def renew_many(self, items: Iterable[tuple[Any, ...]], lease_millis: int) -> list[Lease | Refusal]:
        """Renew several leases in order, as `renew` does.

        Args:
            items: tuples of `(job_id, token)`.
            lease_millis: the new length of every lease.

        Returns:
            One value per item: its lease, or an error if the renewal was rejected.

        Raises:
            TypeError: an argument has the wrong type. Nothing is renewed.
        """
        lease_millis = check_integer("lease_millis", lease_millis, low=1)

        def renew(report: Report, now: int) -> Lease:
            job = self._find_leased(report.job_id, report.token, "renew")
            changes = self._lifecycle.renewed(job, now, lease_millis, None)
            self._apply(job, changes, now, EventKind.RENEWED, token=report.token)
            return lease_of(job)

        return self._apply_reports(checked("items", items, holder_of), renew, "renew")

    def _submit_each(self, requests: list[JobRequest | ValueError]) -> list[str | Submission | Refusal]:
        """Submit jobs whose arguments have been checked."""

        def submit(request: JobRequest, now: int) -> str | Submission:
            if request.request_key is None:
                return self._accept_request(request, now)
            return self._accept_once(request, now)

        valid = [request for request in requests if isinstance(request, JobRequest)]
        return self._run_batch(access_of_submits(*valid), requests, submit)

    def _complete_each(self, reports: list[Report | ValueError]) -> list[Refusal | None]:
        """Report successes whose arguments have been checked."""
        return self._apply_reports(reports, self._complete, "complete")

    def _complete(self, report: Report, now: int) -> None:
        job = self._find_leased(report.job_id, report.token, "complete")
        changes = self._lifecycle.completed(job, now, report.text)
        self._apply(job, changes, now, EventKind.COMPLETED, token=report.token)

    def _apply_reports(
        self, reports: list[Report | ValueError], act: Callable[[Report, int], R], operation: str
    ) -> list[R | Refusal]:
        """Call `act` on each worker's report, in one transaction that locks the reported jobs."""
        job_ids = {report.job_id for report in reports if isinstance(report, Report)}
        return self._run_batch(Access(job_ids=job_ids, operation=operation), reports, act)

    def _run_batch(
        self, access: Access, items: list[T | ValueError], act: Callable[[T, int], R]
    ) -> list[R | Refusal]:
        """Call `act` on each valid item in one transaction, and return each item's result or error."""
        if not items:
            return []
        with self._delivery, self._lock, self._transaction(access):
            self._read_clock_and_expire()
            return [
                item if isinstance(item, ValueError) else self._run_batch_item(item, act, self._now)
                for item in items
            ]

    def _run_batch_item(self, item: T, act: Callable[[T, int], R], now: int) -> R | Refusal:
        """Call `act` on one item of a batch, and return its result or the error that rejected it.

        A rejection needs no rollback, because it happens before any write.
        """
        try:
            return act(item, now)
        except StoreError:
            raise  # it undoes the whole batch
        except (JobQueueError, ValueError) as refusal:
            if isinstance(refusal, REFUSALS):
                self._recorder.refused(refusal, now)
            return refusal.with_traceback(None)  # else the result would keep this call's frames in memory
