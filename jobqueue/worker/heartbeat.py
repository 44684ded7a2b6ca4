"""Renews a worker's leases, and tracks how long each lease is certain to be valid.

It measures durations on the worker's own clock, and never compares that clock with the queue's. A lease lasts
at least its length from the moment it was requested, whatever either clock says.

`Worker` adds each lease that it gets, and drops it when it's done with the job. In between, the heartbeat's
thread renews it. A lease counts as lost once the queue rejects a renewal, or none is confirmed in time.
"""

import logging
import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from jobqueue.arguments import check_text, error_text
from jobqueue.clock import TimeSource
from jobqueue.errors import JobQueueError, StoreError
from jobqueue.model import Lease
from jobqueue.worker.leasing import LeasingQueue as LeasingQueue  # noqa: PLC0414 - programs import it from here
from jobqueue.worker.leasing import renews_many

_logger = logging.getLogger("jobqueue.heartbeat")

RENEWALS_PER_LEASE = 3
"""A lease is renewed each third of its length: if one renewal gets lost, the next still comes in time."""
CHECK_INTERVAL_MILLIS = 200
"""The longest that a worker's thread sleeps before it checks its clock and whether to stop."""

Tell = Callable[[str, Lease | None, str], None]
"""A worker's listener. It gets an event name such as "leased", the lease (or None), and a message."""


@dataclass(slots=True, eq=False)
class HeldLease:
    """One lease that a worker holds.

    Args:
        lease: the `Lease` from the latest poll or renewal.
        confirmed_until: until when, on the worker's clock, it is sure to be ours.
        renew_at: when it is renewed next.
        is_refused: the queue has rejected a renewal, so the lease is lost.
        asked_at: when the renewal that is under way was sent; None if there is none.
        waited_millis: how long the renewals since the last successful one have waited for responses.
        lock: held during a renewal, since both the heartbeat and a handler's checkpoint renew the lease.
    """

    lease: Lease
    confirmed_until: int
    renew_at: int
    is_refused: bool = False
    asked_at: int | None = None
    waited_millis: int = 0
    lock: threading.RLock = field(default_factory=threading.RLock)


class Heartbeat:
    """Renews a worker's leases when they are due, in one call if the queue has `renew_many`.

    Args:
        queue: a queue, or a client of one.
        lease_millis: how long a lease is asked to last from each renewal.
        margin_millis: how long before its expiry time an unconfirmed lease counts as lost.
        time: the worker's clock.
        tell: a callback that gets an event name, such as "renewed" or "refused", the lease, and a message.

    Attributes:
        denied: the error if the last request was rejected because of our credentials; otherwise None.
        is_unanswered: whether a request has got no response since the last poll that got one.
    """

    def __init__(
        self,
        queue: LeasingQueue,
        lease_millis: int,
        margin_millis: int,
        time: TimeSource,
        tell: Tell,
    ) -> None:
        self._queue = queue
        self._lease_millis = lease_millis
        self._interval_millis = max(1, lease_millis // RENEWALS_PER_LEASE)
        self._margin_millis = margin_millis
        self._time = time
        self._emit = tell
        self._lock = threading.Lock()  # guards `_held`, and is never held during a request
        self._beating = threading.Lock()  # one `beat` at a time
        self._held: dict[str, HeldLease] = {}
        self.denied: PermissionError | None = None
        self.is_unanswered = False

    def add(self, lease: Lease, asked_at: int) -> HeldLease:
        """Start renewing a lease that was requested at `asked_at`."""
        held = HeldLease(
            lease, asked_at + self._lease_millis, asked_at + self._lease_millis // RENEWALS_PER_LEASE
        )
        with self._lock:
            self._held[lease.job_id] = held
        return held

    def drop(self, held: HeldLease) -> bool:
        """Stop renewing a lease that was reported, released or lost.

        Return False if the lease had already been dropped.
        """
        with self._lock:
            if self._held.get(held.lease.job_id) is not held:
                return False
            del self._held[held.lease.job_id]
            return True

    def is_lost(self, held: HeldLease) -> bool:
        """Return whether a lease may be lost, in which case the worker must stop using it."""
        # Ask the clock, not the renewing thread: that one may hang in a request that never ends.
        return held.is_refused or self._time.now() >= held.confirmed_until - self._margin_millis

    def was_held_up(self, held: HeldLease) -> bool:
        """Return whether a lease's renewals have waited for the queue for a third of its duration or more."""
        asked_at = held.asked_at
        waiting_millis = 0 if asked_at is None else self._time.now() - asked_at
        return held.waited_millis + waiting_millis >= self._interval_millis

    # -- renewing ----------------------------------------------------------------------------------------

    def run(self, is_over: Callable[[], bool]) -> None:
        """Keep renewing the leases that are due, until `is_over()` is true.

        If a renewal raises an exception, it's logged and the loop continues.
        """
        never_set = threading.Event()
        while not is_over():
            millis = CHECK_INTERVAL_MILLIS
            try:
                millis = min(self.beat(), CHECK_INTERVAL_MILLIS)
            except Exception:
                _logger.exception("a renewal failed; the worker will try again")
            never_set.wait(millis / 1000)

    def beat(self) -> int:
        """Renew the leases that are due, and return the milliseconds until the next renewal."""
        with self._beating:
            with self._lock:
                alive = [held for held in self._held.values() if not self.is_lost(held)]
            now = self._time.now()
            if any(now >= held.renew_at for held in alive):
                # Also renew those that are due within half an interval, so that later they share one call.
                self._renew_together(
                    [held for held in alive if now >= held.renew_at - self._interval_millis // 2]
                )
            renewal_times = [held.renew_at for held in alive if not self.is_lost(held)]
            return max(
                1, min(renewal_times, default=self._time.now() + self._interval_millis) - self._time.now()
            )

    def _renew_together(self, due: list[HeldLease]) -> None:
        """Renew these leases, in a single call if the queue has `renew_many`."""
        queue = self._queue
        if len(due) == 1 or not renews_many(queue):
            for held in due:
                self.renew(held)
            return
        # Skip a lease that a handler is renewing with a checkpoint: waiting for its request could hang.
        locked = [held for held in due if held.lock.acquire(blocking=False)]
        try:
            items = [(held.lease.job_id, held.lease.token) for held in locked]
            asked_at = self._time.now()
            for held in locked:
                held.asked_at = asked_at
            results: Sequence[Lease | Exception]
            try:
                results = queue.renew_many(items, self._lease_millis) if items else []
            except (StoreError, PermissionError) as error:
                results = [error] * len(locked)
            for held, result in zip(locked, results, strict=True):
                self._record_renewal_result(held, asked_at, result)
        finally:
            for held in locked:
                held.lock.release()

    def renew(self, held: HeldLease, checkpoint: str | None = None) -> bool:
        """Renew one lease now, and return whether that succeeded."""
        with held.lock:
            if self.is_lost(held):
                return False
            asked_at = self._time.now()
            lease = held.lease
            held.asked_at = asked_at
            # Pass a checkpoint only if there is one: a learner's queue may not take that argument.
            extra_args = () if checkpoint is None else (checkpoint,)
            result: Lease | Exception
            try:
                result = self._queue.renew(lease.job_id, lease.token, self._lease_millis, *extra_args)
            except (JobQueueError, PermissionError) as error:
                result = error
            return self._record_renewal_result(held, asked_at, result)

    def _record_renewal_result(self, held: HeldLease, asked_at: int, result: Lease | Exception) -> bool:
        """Update a held lease with a renewal's new lease or error, and return whether it was renewed."""
        before = held.lease
        if isinstance(result, Exception):
            held.waited_millis += self._time.now() - asked_at
        else:
            held.waited_millis = 0
        held.asked_at = None
        if isinstance(result, StoreError | PermissionError):
            # Neither error means that the lease is lost, so retry for as long as the lease lasts.
            held.renew_at = asked_at + max(1, self._interval_millis // RENEWALS_PER_LEASE)
            self.unanswered(before, result)
            return False
        if isinstance(result, Exception):
            held.is_refused = True
            if self._held.get(before.job_id) is held:  # else the worker has just released or reported it
                self._emit("refused", before, str(result))
            return False
        self.denied = None
        held.lease = result
        # `max_run_millis` can cap a renewal. So trust the lease only for as much longer as it has really grown.
        grown = held.confirmed_until + result.lease_until - before.lease_until
        held.confirmed_until = max(held.confirmed_until, min(asked_at + self._lease_millis, grown))
        held.renew_at = asked_at + self._interval_millis
        self._emit("renewed", result, "")
        return True

    # -- handlers and reports ----------------------------------------------------------------------------

    def keep(self, held: HeldLease, checkpoint: str) -> bool:
        """Save a checkpoint by renewing the lease now, and return whether that succeeded.

        This method never raises.
        """
        try:
            return self.renew(held, check_text("checkpoint", checkpoint))
        except Exception as error:  # it is called inside a handler, whose work must not end because of it
            self._emit("checkpoint not kept", held.lease, error_text(error))
            return False

    def unanswered(self, lease: Lease | None, error: StoreError | PermissionError) -> None:
        """Record that a request got no response, or was rejected because of the worker's credentials."""
        self.denied = error if isinstance(error, PermissionError) else None
        self.is_unanswered = self.denied is None
        self._emit("unanswered", lease, str(error))
