"""Lets 200 jobs fail together on a new queue of the learner's, and counts how their waits are spread."""

from collections import Counter
from typing import NamedTuple

from exercises.grader.judging.answer_session import AnswerSession
from jobqueue import ManualClock, RetryPolicy
from webui.workbench.answer_calls import CallError, field_of
from webui.workbench.part_two.calls import GrownCalls
from webui.workbench.world import LEASE_MILLIS

JOBS = 200
MOST_ALIKE = JOBS // 4  # as the task says
POLICY = RetryPolicy(max_attempts=20, base_backoff_millis=1000, max_backoff_millis=2000)
"""No permitted wait exceeds the cap after the first failure. From the second on, the backoff is at the cap."""
FAILURES = 4  # enough that a draw from the uncapped backoff can exceed each permitted wait
LONGEST_WAIT = 2 * POLICY.max_backoff_millis
COLUMN_MILLIS = 100


class Wave(NamedTuple):
    """The waits of all jobs after one failure."""

    title: str
    waits: list[int]

    @property
    def most_alike(self) -> int:
        """The largest number of jobs that share one wait."""
        return max(Counter(self.waits).values())

    @property
    def is_spread(self) -> bool:
        """Whether it meets the task's goal."""
        return self.most_alike <= MOST_ALIKE

    @property
    def width(self) -> int:
        """The time from the first job's retry to the last one's."""
        return max(self.waits) - min(self.waits)

    @property
    def is_narrow(self) -> bool:
        """Whether all jobs come back within a tenth of a second. The task allows that, but it helps little."""
        return self.width <= COLUMN_MILLIS

    @property
    def columns(self) -> list[int]:
        """How many jobs come back in each tenth of a second."""
        counts = Counter(wait // COLUMN_MILLIS for wait in self.waits)
        return [counts[column] for column in range(LONGEST_WAIT // COLUMN_MILLIS + 1)]


class Herd(NamedTuple):
    """The waves after the first failure, and after the last."""

    first: Wave
    at_the_cap: Wave

    @property
    def is_spread(self) -> bool:
        """Whether both waves meet the task's goal."""
        return all(wave.is_spread for wave in self)


def run_herd(session: AnswerSession, *, jitter: bool) -> Herd:
    """Let all jobs fail together, again and again. This ends the session's earlier queue."""
    clock = ManualClock()
    queue = GrownCalls(session, clock, POLICY, ["jitter"] if jitter else [])
    job_ids = [queue.call("submit", "invoice", "", 0, None) for _ in range(JOBS)]
    waves = []
    for earlier_failures in range(FAILURES):
        backoff = min(POLICY.base_backoff_millis * 2**earlier_failures, POLICY.max_backoff_millis)
        leases = [queue.call("poll", "A", LEASE_MILLIS) for _ in job_ids]
        for lease in leases:
            job_id = field_of("poll", lease, "job_id", str)
            queue.call("fail", job_id, field_of("poll", lease, "token", str), "the bank is down")
        if earlier_failures in {0, FAILURES - 1}:  # the page waits for each call, and draws only these
            waves.append([_wait_of(queue, job_id, clock.now(), backoff) for job_id in job_ids])
        clock.advance(LONGEST_WAIT)
    return Herd(Wave("first retry", waves[0]), Wave("at the cap", waves[-1]))


def _wait_of(queue: GrownCalls, job_id: str, now: int, backoff: int) -> int:
    wait = field_of("view", queue.call("view", job_id), "next_run_at", int) - now
    if not 0 <= wait <= 2 * backoff:
        allowed = f"Its backoff is {backoff} ms, so a wait is from 0 to {2 * backoff} ms."
        raise CallError(f"One of {JOBS} failed invoices got a wait of {wait} ms.", allowed)
    return wait
