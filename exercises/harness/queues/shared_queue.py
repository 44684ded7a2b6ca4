"""Drives a thread-safe queue from a single thread, to check its behavior without races.

The queue is a learner's answer to ex06. Each method of a `QueueDriver` is one step of a check: it calls the
answer, and fails the check unless the result is what `gives` says, such as "accepted" or `("refused",
"RUNNING")`. `held` is a lease, or the name of the worker that got it. `broken_as` adds words to a failure's
label, by which the diagnosis tells known mistakes apart.

The *oracle* is a simple, correct queue. Random scripts run on both it and the answer, through `FollowedAlone`.
"""

from contextlib import AbstractContextManager, nullcontext
from functools import partial
from typing import Any

from exercises.grader.judging.case import Case
from exercises.grader.wire import Record
from exercises.harness.driver import AnswerClass, HeldLease, broken_as
from exercises.harness.oracle import Followed, Oracle
from exercises.harness.queues.queue_driver import MADE_UP, QueueDriver
from exercises.harness.queues.queue_scripts import Kind
from exercises.harness.queues.queue_words import lease_words

KIND = "SharedQueue"  # the name of the class that the learner writes
ERROR = "StaleTokenError"  # what it raises to reject a report
# The fields of a view and of a lease that are compared with the oracle's.
VIEW = ("status", "attempts", "last_error")
LEASE = ("attempt", "type", "payload", "worker_id")
QUEUE = AnswerClass(KIND, error=ERROR, view=VIEW, lease=LEASE)
new_oracle = partial(Oracle, leases=False, keeps_place=True)
# How random scripts are drawn: each action with its weight. There are no lease lengths, since none expires.
DRAWN = Kind(
    new_oracle, acts={"poll": 6, "complete": 2, "fail": 4, "view": 2, "counts": 2, "submit": 1}, leases=()
)


class SharedQueue(QueueDriver):
    """Drives the answer's thread-safe queue from a single thread. The queue has no clock.

    For the diagnosis, a wrongly accepted report is labeled with the job's state and the kind of token. A
    repeated token is labeled with whether the job and the worker were the same.
    """

    def __init__(self, case: Case, called: str = "") -> None:
        """Create the answer's queue.

        If a check has a second queue, `called` is that queue's name in the trace.
        """
        super().__init__(QUEUE, case, called=called)

    def counts(self, pending: int, running: int, succeeded: int) -> None:
        """Call the answer's `counts`, and require these numbers."""
        wanted = {"pending": pending, "running": running, "succeeded": succeeded}
        expected = ", ".join(f"{name} {number}" for name, number in wanted.items())
        self.has(self.call("counts", "counts", expected=expected, tell=tell_value), wanted)

    def complete(self, held: str | HeldLease, job: str = "", by: str = "", *, gives: Any = "accepted") -> None:
        """Complete a job with a lease's token, and require the queue to accept or reject it, per `gives`."""
        with self._label_report_failure("complete", held, gives):
            super().complete(held, job, by, gives=gives)

    def fail(self, held: str | HeldLease, *args: str, gives: Any = "accepted", **more: Any) -> None:
        """Fail a job with a lease's token, and require the queue to accept or reject it, per `gives`."""
        with self._label_report_failure("fail", held, gives):
            super().fail(held, *args, gives=gives, **more)

    def _label_report_failure(
        self, method: str, held: str | HeldLease, gives: Any
    ) -> AbstractContextManager[None]:
        """Return a context manager that labels the failure of a report that should be rejected.

        An example of a label is "complete with a made-up token while RUNNING".
        """
        if gives == "accepted":
            return nullcontext()
        token = self.find(held).token
        if token == MADE_UP:
            description = "a made-up token"
        elif any(lease.token == token for lease in self.leases.values()):
            description = "a token of a hand-out"
        else:
            description = "a token like one of a hand-out"
        _refused, status, *_ = gives
        return broken_as(f"{method} with {description} while {status}")

    def differ(self, *leases: str | HeldLease) -> None:
        """Require these leases to have different tokens."""
        *others, last = map(self.find, leases)
        # The earlier lease with the same token as the last one; without any, the last one itself.
        before = next((other for other in others if other.token == last.token), last)
        job = "same job" if before.job_id == last.job_id else "another job"
        worker = "same worker" if before.worker_id == last.worker_id else "another worker"
        with broken_as(f"{job}, {worker}"):
            super().differ(*leases)


class FollowedAlone(Followed):
    """Makes each call on both the answer's thread-safe queue and the oracle, from a single thread."""

    def __init__(self, case: Case) -> None:
        self._shared = SharedQueue(case)
        super().__init__(self._shared, new_oracle(), token_is_text=False)

    def at(self, instant: int) -> None:
        """Do nothing, because this queue has no clock."""

    def counts(self) -> None:
        """Require the answer's counts by state to match the oracle's."""
        self._shared.counts(*counted(self.oracle))


def counted(oracle: Oracle) -> tuple[int, int, int]:
    """Return how many of the oracle's jobs are PENDING, RUNNING and SUCCEEDED."""
    states = [job.status for job in oracle.jobs.values()]
    return states.count("PENDING"), states.count("RUNNING"), states.count("SUCCEEDED")


def tell_value(value: Any) -> str:
    """Format a call's return value for the trace.

    >>> tell_value(Record("Counts", {"pending": 1, "running": 0}))
    'pending 1, running 0'
    """
    if not isinstance(value, Record):
        return "nothing" if value is None else str(value)
    if "token" in value.fields:
        return lease_words(value)
    return ", ".join(f"{name} {got}" for name, got in value.fields.items())
