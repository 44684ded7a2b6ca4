"""Workers, producers and operators use one PostgreSQL store at full speed, and workers freeze now and then.

Nobody else stalls, and no job is lost.
"""

import threading
from collections import Counter
from contextlib import suppress
from itertools import count, pairwise
from random import Random

import pytest
from psycopg.pq import TransactionStatus

from jobqueue import IllegalStateError, RetryPolicy, StrictPriority, SystemClock, WeightedBands
from tests.contract.together import run_together
from tests.durable.stranger import no_deadlock

pytestmark = pytest.mark.long

WORKERS, ROUNDS, AT_ONCE, FREEZES = 4, 60, 20, 8
LEASE_MILLIS = 1000
STALL_MILLIS = 10_000
"""A longer wait for a lock is a `StoreError`, which fails the test."""


class Soak:
    """The roles, and what they have done."""

    def __init__(self):
        self.ids = []
        self.completed = []
        self.freezes = 0
        self.is_over = threading.Event()
        self._one_is_frozen = threading.Lock()
        self._progress = threading.Condition()
        self._last_began_at = {"sweep": 0, "poll": 0}  # of the calls that have returned

    def produce(self, queue, dice):
        for round_ in count():
            if self.is_over.is_set() or (round_ >= ROUNDS and self.freezes >= FREEZES):
                return
            for tenant in dice.choices("abc", k=AT_ONCE):
                self.ids.append(queue.submit("mail", priority=dice.randint(-3, 1), tenant=tenant))
            with suppress(IllegalStateError):
                queue.cancel(dice.choice(self.ids[-AT_ONCE:]))
            queue.redrive_many([job.id for job in queue.dead_letters()], actor="ann", note="")

    def sweep(self, queue, _):
        while not self.is_over.is_set():
            self._watched("sweep", queue.sweep)

    def work(self, queue, dice):
        self._freeze_now_and_then(queue._database, dice)
        while not self.is_over.is_set():
            for lease in self._watched("poll", lambda: queue.poll_many("w", LEASE_MILLIS, 8)):
                report = dice.choice([queue.complete, queue.complete, queue.fail, queue.release, None])
                with suppress(IllegalStateError):  # the lease has expired
                    if report is not None:
                        report(lease.job_id, lease.token)
                    if report == queue.complete:
                        self.completed.append(lease.job_id)

    def _watched(self, name, call):
        began_at = SystemClock().now()
        answer = call()
        with self._progress:
            self._last_began_at[name] = max(self._last_began_at[name], began_at)
            self._progress.notify_all()
        return answer

    def _freeze_now_and_then(self, database, dice):
        send = database._send_statements

        def send_and_maybe_freeze(*texts, **options):
            cursor = send(*texts, **options)
            is_in_transaction = cursor.connection.info.transaction_status is TransactionStatus.INTRANS
            is_time = is_in_transaction and self.freezes < FREEZES and dice.random() < 0.05
            if is_time and self._one_is_frozen.acquire(blocking=False):
                self._stand_still()
                self.freezes += 1
                self._one_is_frozen.release()
            return cursor

        database._send_statements = send_and_maybe_freeze

    def _stand_still(self):
        """Keep this worker's locks until its leases have expired, and others have polled and swept since."""
        expired_at = SystemClock().now() + LEASE_MILLIS
        with self._progress:
            others_went_on = self._progress.wait_for(
                lambda: min(self._last_began_at.values()) > expired_at, STALL_MILLIS / 1000
            )
        assert others_went_on, "the others pause while a worker is frozen"


@pytest.mark.parametrize(
    "scheduler", [WeightedBands(aging_millis=100), StrictPriority()], ids=["fair with aging", "strict"]
)
def test_nobody_stalls_beside_frozen_workers_and_histories_are_in_order(postgres, scheduler):
    options = {"scheduler": scheduler, "busy_timeout_millis": STALL_MILLIS, "connections": 1}
    queues = [postgres.open(SystemClock(), RetryPolicy(3, 0, 0), **options) for _ in range(WORKERS + 2)]
    queues[0].stats(), queues[0].dead_letters()  # they make the indexes, which stops writers
    soak = Soak()
    roles = [soak.produce, soak.sweep, *[soak.work] * WORKERS]

    def play(number):
        try:
            roles[number](queues[number], Random(number))  # noqa: S311 - no secret
        finally:
            soak.is_over.set()

    with no_deadlock(queues):
        run_together(len(queues), play, timeout=300)
    ids, completed = soak.ids, soak.completed
    histories = {job_id: queues[0].history(job_id) for job_id in ids}
    overlaps = [
        (job_id, after.generation)
        for job_id, history in histories.items()
        for before, after in pairwise(history)
        if after.started_at < before.ended_at
    ]
    assert overlaps == []
    successes = [job_id for job_id in ids for attempt in histories[job_id] if attempt.outcome == "succeeded"]
    assert Counter(successes) == Counter(completed) == Counter({*completed})
    assert {attempt.outcome for history in histories.values() for attempt in history} >= {"released", "expired"}
