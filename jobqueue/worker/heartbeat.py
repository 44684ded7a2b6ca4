"""Keeps leases alive: when to renew each one, and how long it's certainly ours.

It measures durations on the worker's own clock, and never compares that clock with the queue's. A lease lasts
at least its length from the moment it was requested, whatever either clock says.

`Worker` adds each lease that it gets, and drops it when it's done with the job. In between, the heartbeat's
thread renews it. A lease counts as lost once the queue refuses a renewal, or none is confirmed in time.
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

RENEW_PARTS = 3
"""A lease is renewed each third of its length: if one renewal gets lost, the next still comes in time."""
LOOK_MILLIS = 200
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
        is_refused: the queue has refused a renewal, so the lease is lost.
        asked_at: when the renewal that is under way was sent; None if there is none.
        waited_millis: how long the renewals since the last successful one have waited for their answers.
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
        margin_millis: how long before its end an unconfirmed lease counts as lost.
        time: the worker's clock.
        tell: a callback that gets an event name, such as "renewed" or "refused", the lease, and a message.

    Attributes:
        denied: the error if the last request was refused because of our credentials; otherwise None.
        is_unanswered: whether a request has got no answer since the last poll that got one.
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
        self._interval_millis = max(1, lease_millis // RENEW_PARTS)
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
        held = HeldLease(lease, asked_at + self._lease_millis, asked_at + self._lease_millis // RENEW_PARTS)
        with self._lock:
            self._held[lease.job_id] = held
        return held

    def drop(self, held: HeldLease) -> bool:
        """Stop renewing a lease that was reported, released or lost. Return False if that already happened."""
        with self._lock:
            if self._held.get(held.lease.job_id) is not held:
                return False
            del self._held[held.lease.job_id]
            return True

    def is_lost(self, held: HeldLease) -> bool:
        """Return whether a lease may be lost; then the worker must not use it any more."""
        # Ask the clock, not the renewing thread: that one may hang in a request that never ends.
        return held.is_refused or self._time.now() >= held.confirmed_until - self._margin_millis

    def was_held_up(self, held: HeldLease) -> bool:
        """Return whether a lease's renewals have waited for answers for a third of its length or more."""
        asked_at = held.asked_at
        waiting_millis = 0 if asked_at is None else self._time.now() - asked_at
        return held.waited_millis + waiting_millis >= self._interval_millis

    # -- beating -----------------------------------------------------------------------------------------

    def run(self, is_over: Callable[[], bool]) -> None:
        """Keep renewing due leases until `is_over()` is true. An error is logged, and the loop continues."""
        rest = threading.Event()
        while not is_over():
            millis = LOOK_MILLIS
            try:
                millis = min(self.beat(), LOOK_MILLIS)
            except Exception:
                _logger.exception("a renewal failed; the worker will try again")
            rest.wait(millis / 1000)

    def beat(self) -> int:
        """Renew the leases that are due; return the milliseconds until the next renewal."""
        with self._beating:
            with self._lock:
                alive = [held for held in self._held.values() if not self.is_lost(held)]
            now = self._time.now()
            if any(now >= held.renew_at for held in alive):
                # Also renew those that are due within half an interval, so that later they share one call.
                self._renew_together(
                    [held for held in alive if now >= held.renew_at - self._interval_millis // 2]
                )
            coming = [held.renew_at for held in alive if not self.is_lost(held)]
            return max(1, min(coming, default=self._time.now() + self._interval_millis) - self._time.now())

    def _renew_together(self, due: list[HeldLease]) -> None:
        """Renew some leases in one call."""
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
            answers: Sequence[Lease | Exception]
            try:
                answers = queue.renew_many(items, self._lease_millis) if items else []
            except (StoreError, PermissionError) as error:
                answers = [error] * len(locked)
            for held, answer in zip(locked, answers, strict=True):
                self._record_answer(held, asked_at, answer)
        finally:
            for held in locked:
                held.lock.release()

    def renew(self, held: HeldLease, checkpoint: str | None = None) -> bool:
        """Renew one lease now; return False if it could not be done."""
        with held.lock:
            if self.is_lost(held):
                return False
            asked_at = self._time.now()
            lease = held.lease
            held.asked_at = asked_at
            # Pass a checkpoint only if there is one: a learner's queue may not take that argument.
            more = () if checkpoint is None else (checkpoint,)
            answer: Lease | Exception
            try:
                answer = self._queue.renew(lease.job_id, lease.token, self._lease_millis, *more)
            except (JobQueueError, PermissionError) as error:
                answer = error
            return self._record_answer(held, asked_at, answer)

    def _record_answer(self, held: HeldLease, asked_at: int, answer: Lease | Exception) -> bool:
        """Update a held lease with a renewal's result or error; return whether the lease was renewed."""
        before = held.lease
        if isinstance(answer, Exception):
            held.waited_millis += self._time.now() - asked_at
        else:
            held.waited_millis = 0
        held.asked_at = None
        if isinstance(answer, StoreError | PermissionError):
            # Neither is a refusal of this lease, so it is tried again for as long as the lease lasts.
            held.renew_at = asked_at + max(1, self._interval_millis // RENEW_PARTS)
            self.unanswered(before, answer)
            return False
        if isinstance(answer, Exception):
            held.is_refused = True
            if self._held.get(before.job_id) is held:  # else the worker has just released or reported it
                self._emit("refused", before, str(answer))
            return False
        self.denied = None
        held.lease = answer
        # `max_run_millis` can cap a renewal. So trust the lease only for as much longer as it has really grown.
        grown = held.confirmed_until + answer.lease_until - before.lease_until
        held.confirmed_until = max(held.confirmed_until, min(asked_at + self._lease_millis, grown))
        held.renew_at = asked_at + self._interval_millis
        self._emit("renewed", answer, "")
        return True

    # -- handlers and reports ----------------------------------------------------------------------------

    def keep(self, held: HeldLease, checkpoint: str) -> bool:
        """Renew one lease now and store a checkpoint with it; return False, and never raise, if that failed."""
        try:
            return self.renew(held, check_text("checkpoint", checkpoint))
        except Exception as error:  # it is called inside a handler, whose work must not end because of it
            self._emit("checkpoint not kept", held.lease, error_text(error))
            return False

    def unanswered(self, lease: Lease | None, error: StoreError | PermissionError) -> None:
        """Record that a request got no answer, or was refused because of our credentials."""
        self.denied = error if isinstance(error, PermissionError) else None
        self.is_unanswered = self.denied is None
        self._emit("unanswered", lease, str(error))
