"""A subclass of `Lifecycle` changes one rule, and the store in memory follows it."""

import pytest

from jobqueue import JobQueue, JobStatus, RetryPolicy
from jobqueue.lifecycle import Lifecycle
from jobqueue.model import Job
from jobqueue.retry import RetryRule
from tests.contract.observations import submit_as

POLICY = RetryPolicy(3, 0, 0)


@pytest.mark.parametrize("status", [JobStatus.SUCCEEDED, JobStatus.DEAD, JobStatus.CANCELLED])
def test_a_finished_or_dead_job_has_no_due_time(status):
    job = Job(1, "mail", "", 0, "default", 1, 0, 0, status, deadline=9)
    assert Lifecycle(RetryRule(POLICY)).due_at(job, None, is_ready=False) is None


def test_a_lease_never_expires_if_due_at_returns_none(clock):
    class NoTimers(Lifecycle):
        def due_at(self, *_, **__):
            return None

    queue = JobQueue(clock, POLICY, lifecycle=NoTimers)
    submit_as(queue, "RUNNING")
    clock.advance(10**9)
    assert queue.view("J1").status == "RUNNING"


def test_updating_a_finished_job_does_not_change_the_prune_order(clock):
    class CancelsAnything(Lifecycle):
        def cancelled(self, _job, now):
            return {"status": JobStatus.CANCELLED, "finished_at": now}

    queue = JobQueue(clock, POLICY, lifecycle=CancelsAnything)
    queue.submit_many(["mail", "mail"])
    for job_id in ("J1", "J2", "J1"):
        clock.advance(1)
        queue.cancel(job_id)
    assert queue.prune(keep=1) == 1
    assert [view.id for view in queue.list_jobs()] == ["J2"]
