"""Makes 200 jobs (a *herd*) fail together on the learner's queue, and measures their retry delays."""

from collections import Counter
from typing import NamedTuple

from exercises.grader.running import AnswerSession
from exercises.harness.queues.herd import HERD, MOST_ALIKE, MOST_IN_A_WINDOW, windows
from jobqueue import ManualClock, RetryPolicy
from webui.workbench.scenes.answer_calls import CallError, read_record_field
from webui.workbench.scenes.part_two.calls import PartTwoCalls
from webui.workbench.scenes.world import LEASE_MILLIS

POLICY = RetryPolicy(max_attempts=20, base_backoff_millis=1000, max_backoff_millis=2000)
"""No allowed delay exceeds the cap after the first failure. From the second on, the backoff is at the cap."""
FAILURES = 4  # enough that a draw from the uncapped backoff can exceed each allowed delay
MAX_DELAY_MILLIS = 2 * POLICY.max_backoff_millis
COLUMN_MILLIS = 100


class RetryWave(NamedTuple):
    """The retry delays of all jobs after they have failed together once."""

    title: str
    waits: list[int]

    @property
    def max_jobs_with_same_delay(self) -> int:
        """The largest number of jobs that have the same retry delay."""
        return max(Counter(self.waits).values())

    @property
    def max_retries_per_window(self) -> int:
        """The largest number of jobs that are retried within any 10 ms."""
        return max(self.histogram_heights)

    @property
    def has_too_many_equal_delays(self) -> bool:
        """Whether more jobs have the same retry delay than the task allows."""
        return self.max_jobs_with_same_delay > MOST_ALIKE

    @property
    def is_spread(self) -> bool:
        """Whether the retries are spread out enough to meet the task's goal."""
        return not self.has_too_many_equal_delays and self.max_retries_per_window <= MOST_IN_A_WINDOW

    @property
    def has_narrow_delay_range(self) -> bool:
        """Whether all jobs are retried within a tenth of a second.

        Such delays can pass the task, but they help little.
        """
        return max(self.waits) - min(self.waits) <= COLUMN_MILLIS

    @property
    def histogram_heights(self) -> list[int]:
        """The histogram's column heights, one for each 100 ms of delay.

        A column's height is the most retries in any 10 ms window that starts within the column.
        """
        columns = [0] * (MAX_DELAY_MILLIS // COLUMN_MILLIS + 1)
        for window in windows(self.waits):
            column = window[0] // COLUMN_MILLIS
            columns[column] = max(columns[column], len(window))
        return columns


class Herd(NamedTuple):
    """The jobs' retry delays after their first failure, and after their last."""

    first: RetryWave
    at_the_cap: RetryWave

    @property
    def is_spread(self) -> bool:
        """Whether the retries are spread out enough after both the first and the last failure."""
        return all(wave.is_spread for wave in self)


def simulate_retry_herd(session: AnswerSession, *, jitter: bool) -> Herd:
    """Make all jobs fail together several times on a new queue, and return their retry delays.

    This ends the session's earlier queue.
    """
    clock = ManualClock()
    queue = PartTwoCalls(session, clock, POLICY, ["jitter"] if jitter else [])
    job_ids = [queue.call("submit", "invoice", "", 0, None) for _ in range(HERD)]
    waves = []
    for earlier_failures in range(FAILURES):
        backoff = min(POLICY.base_backoff_millis * 2**earlier_failures, POLICY.max_backoff_millis)
        leases = [queue.call("poll", "A", LEASE_MILLIS) for _ in job_ids]
        for lease in leases:
            job_id = read_record_field("poll", lease, "job_id", str)
            queue.call("fail", job_id, read_record_field("poll", lease, "token", str), "the bank is down")
        if earlier_failures in {0, FAILURES - 1}:  # the page waits for each call, and draws only these
            waves.append([_read_retry_delay(queue, job_id, clock.now(), backoff) for job_id in job_ids])
        clock.advance(MAX_DELAY_MILLIS)
    return Herd(RetryWave("first retry", waves[0]), RetryWave("max backoff", waves[-1]))


def _read_retry_delay(queue: PartTwoCalls, job_id: str, now: int, backoff: int) -> int:
    delay = read_record_field("view", queue.call("view", job_id), "next_run_at", int) - now
    if not 0 <= delay <= 2 * backoff:
        allowed = f"The backoff is {backoff} ms, so the delay must be from 0 to {2 * backoff} ms."
        raise CallError(f"One of {HERD} failed invoices got a retry delay of {delay} ms.", allowed)
    return delay
