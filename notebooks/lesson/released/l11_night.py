"""Runs a real queue for half an hour and reads its metrics once a minute, for older copies of lesson 11.

Six payments arrive each minute, and the workers can make two attempts a second. The trouble begins at minute
10. An outage of the workers or of the bank ends at minute 20.
"""

from typing import NamedTuple

from jobqueue import JobQueue, ManualClock, RetryPolicy
from lesson.cell_errors import LessonError

TROUBLES = ("quiet", "a burst", "no worker", "the bank is down")

_POLICY = RetryPolicy(max_attempts=20, base_backoff_millis=10_000, max_backoff_millis=120_000)
_TROUBLE_SECONDS = range(10 * 60, 20 * 60)
_SECONDS_BETWEEN_PAYMENTS = 10
_ATTEMPTS_A_SECOND = 2
_BURST_JOBS = 400


class Minute(NamedTuple):
    """The queue's metrics at the end of one minute.

    `attempts` and `successes` count only that minute.
    """

    waiting: int
    oldest_minutes: float
    attempts: int
    successes: int


class Night(NamedTuple):
    """The queue at the end of a run, and its metrics for each minute.

    For example, `minutes[12]` was read 12 minutes after the start.
    """

    queue: JobQueue
    minutes: list[Minute]


def night(trouble: str, minutes: int = 30) -> Night:
    """Simulate a payment queue for this many minutes, with one of the problems in `TROUBLES`."""
    if trouble not in TROUBLES:
        raise LessonError(f"There is no night {trouble!r}. Choose from: {', '.join(TROUBLES)}.")
    clock = ManualClock()
    queue = JobQueue(clock, _POLICY)
    readings = []
    before = queue.stats()
    for second in range(60 * minutes + 1):
        clock.advance_to(1000 * second)
        if second % 60 == 0:
            stats = queue.stats()
            oldest_millis = max(stats.oldest_ready_millis_by_band.values(), default=0)
            readings.append(
                Minute(
                    waiting=stats.by_status["PENDING"],
                    oldest_minutes=round(oldest_millis / 60_000, 1),
                    attempts=stats.attempts_started - before.attempts_started,
                    successes=stats.attempts_succeeded - before.attempts_succeeded,
                )
            )
            before = stats
        _simulate_one_second(queue, second, trouble if second in _TROUBLE_SECONDS else "quiet")
    return Night(queue, readings)


def _simulate_one_second(queue: JobQueue, second: int, trouble: str) -> None:
    """Submit one second's payments, and let the workers make their attempts."""
    if second % _SECONDS_BETWEEN_PAYMENTS == 0:
        queue.submit("payment")
    if trouble == "a burst" and second == _TROUBLE_SECONDS.start:
        queue.submit_many(["payment"] * _BURST_JOBS)
    if trouble == "no worker":
        return

    for lease in queue.poll_many("A", 30_000, _ATTEMPTS_A_SECOND):
        if trouble == "the bank is down":
            queue.fail(lease.job_id, lease.token, "the bank does not answer")
        else:
            queue.complete(lease.job_id, lease.token)
