"""The sweep: before each operation, it updates the jobs in a database that time alone has changed.

A job is due when its lease or deadline expires, its delay ends, or it moves up a band; its column `due_at` has
the next such instant. Usually nothing is due, which the prefetch has already found out. Otherwise the sweep
locks a batch of due jobs and takes them in the order of their instants, as the store in memory does:

- A job that expires is yielded to `CoreQueue._expire_due`, which asks the rules and stores the change.
- A job that becomes ready or ages only gets a new position in the indexes.

It commits after each batch, so that others get in. It skips the jobs that others have locked.
"""

from collections.abc import Callable, Iterator
from heapq import heappop, heappush
from typing import NamedTuple

from jobqueue.model import RUNNING, Job
from jobqueue.stores import statements
from jobqueue.stores.picker import Picker
from jobqueue.stores.rows import Position, StoredJob, stored_job_from
from jobqueue.stores.transaction import Session

_MOST_CATCH_UPS = 2
"""After catching up this often, a sweep stops its clock: else a stream of due jobs would never let it end."""


class _Due(NamedTuple):
    """A due job. These sort by instant, and then in submission order."""

    instant: int
    number: int


class Sweep:
    """The sweep of one connection.

    Args:
        session: the connection's session.
        picker: learns of the jobs that leave their bands.
        reposition: writes the position that a waiting job has at an instant.
    """

    def __init__(self, session: Session, picker: Picker, reposition: Callable[[StoredJob, int], None]) -> None:
        self._session = session
        self._picker = picker
        self._reposition = reposition
        # During a batch: the instant being processed, and the arguments of `job_left` at that instant.
        self._instant: int | None = None
        self._departures: list[tuple[str, Position]] = []

    def is_anything_due(self, now: int) -> bool:
        """Prefetch if necessary, advance `Session.swept_until`, and return whether a job is due by then."""
        session = self._session
        if not session.cache.has_prefetched:
            session.prefetch(now)
        newest = session.clock.newest
        session.swept_until = now if newest is None else max(now, newest)
        return session.cache.found.next_due is not None and session.cache.found.next_due <= session.swept_until

    def run(self, now: int) -> Iterator[tuple[Job, int]]:
        """Process the due jobs in batches; yield each job that expires, with the instant of that."""
        session = self._session
        has_swept = False
        catch_ups = 0
        while self.is_anything_due(now):
            now = session.swept_until
            if has_swept and self._can_leave_the_rest(now):
                return
            if session.begin_to_write():
                continue  # it's a new transaction, so prefetch again

            batch = self._lock_batch(now)
            if not batch:  # others have locked them all
                if session.call.locks_jobs or not session.cache.has_due_job(now):
                    return
                # This call only reads a job, but that job is due. Its holder may be renewing it, so nobody
                # else can say what state it's in. Prefetch again, and this time wait for its lock.
                session.lock_jobs_after_all()
                continue

            is_full = len(batch) == statements.SWEPT_AT_ONCE
            yield from self._process(batch, now, is_full=is_full)
            has_swept = True
            if not is_full:
                catch_ups += 1
            session.commit_and_continue(pauses=is_full, reads_clock=catch_ups < _MOST_CATCH_UPS)

    def job_left(self, tenant: str, position: Position) -> None:
        """Tell the picker that a ready job has left its band; during a batch, only after the present instant.

        Another job of the tenant can arrive at the same instant. Then it was never idle, and keeps its credit.
        """
        if self._instant is None:
            self._picker.left(tenant, position)
        else:
            self._departures.append((tenant, position))

    def _can_leave_the_rest(self, now: int) -> bool:
        """Return whether the present call's result is the same without sweeping any further.

        It is if the call is about jobs that aren't due themselves, or adds jobs that nothing can refuse. It
        isn't if events have to be in order, or if the order in which jobs move decides who is next.
        """
        session = self._session
        access = session.call.access
        if session.dispatcher.listening or session.schedule.depends_on_order:
            return False
        if access.is_by_ids:
            return not session.cache.has_due_job(now)
        has_keys = any(request.request_key for request in access.requests)
        return access.submits and not session.limits_submits and not has_keys

    def _lock_batch(self, now: int) -> list[_Due]:
        """Lock and cache the earliest due jobs that nobody else has locked; return them in order."""
        batch = []
        for row in self._session.read(statements.LOCK_DUE, now=now):
            stored = stored_job_from(row)
            self._session.keep(stored)
            batch.append(_Due(stored.position.due_at or 0, stored.job.number))
        return sorted(batch)

    def _process(self, batch: list[_Due], now: int, *, is_full: bool) -> Iterator[tuple[Job, int]]:
        """Process a batch in the order of time; yield the jobs that the caller must expire."""
        heap = batch.copy()  # it's sorted, so it's a heap
        try:
            # A full batch has left out some due jobs, which can come before anything after its last entry.
            while heap and (not is_full or heap[0] <= batch[-1]):
                instant, number = heappop(heap)
                if instant != self._instant:
                    self._report_departures()
                    self._instant = instant

                stored = self._session.stored(number)
                assert stored is not None, "it was read with the batch"  # noqa: S101 - for the type checker
                if stored.job.status is RUNNING or stored.job.deadline == instant:
                    yield stored.job, instant
                else:
                    self._reposition(stored, instant)  # at its own instant, not `now`: see `MemoryStore._due`
                self._push_if_due_again(heap, number, now)
            self._report_departures()
        finally:
            self._instant = None
            self._departures.clear()

    def _push_if_due_again(self, heap: list[_Due], number: int, now: int) -> None:
        """Put a job back on the heap if it's still due: its lease can expire, and then its backoff end."""
        stored = self._session.stored(number)
        if stored is not None and stored.position.due_at is not None and stored.position.due_at <= now:
            heappush(heap, _Due(stored.position.due_at, number))

    def _report_departures(self) -> None:
        for tenant, position in self._departures:
            self._picker.left(tenant, position)
        self._departures.clear()
