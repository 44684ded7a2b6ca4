"""Retention of finished jobs with `keep_finished`, and checks for memory leaks."""

from __future__ import annotations

import gc
from types import BuiltinFunctionType, FunctionType, ModuleType
from typing import TYPE_CHECKING

import pytest

from jobqueue import JobQueue, ManualClock, RetryPolicy, UnknownJobError
from tests.contract.observations import job_state, polled

if TYPE_CHECKING:
    from collections.abc import Callable

SHARED_TYPES = (type, ModuleType, FunctionType, BuiltinFunctionType)
FOREVER = 10**12


def objects_held_by(queue: JobQueue):
    """Count the objects that can be reached from the queue, whatever its inner structures are called."""
    found, frontier = {id(queue)}, [queue]
    while frontier:
        neighbours = gc.get_referents(*frontier)
        frontier = []
        for item in neighbours:
            if id(item) not in found and not isinstance(item, SHARED_TYPES):
                found.add(id(item))
                frontier.append(item)
    return len(found)


def run_jobs(queue: JobQueue, jobs, **options) -> None:
    """Submit, poll and complete `jobs` jobs, one after the other."""
    for _ in range(jobs):
        job_id = queue.submit("mail", **options)
        queue.complete(job_id, polled(queue, lease_millis=FOREVER).token)


@pytest.fixture
def queue_keeping(make_queue: Callable[..., JobQueue], clock: ManualClock):
    """Return a function that makes a queue which keeps the newest n finished jobs."""
    return lambda n, attempts=3: make_queue(clock, RetryPolicy(attempts, 1000, 60_000), keep_finished=n)


def test_by_default_every_finished_job_is_kept(queue: JobQueue) -> None:
    run_jobs(queue, 200)
    assert [queue.view(f"J{n}").status for n in range(1, 201)] == ["SUCCEEDED"] * 200
    assert len(queue.history("J1")) == 1


def test_keep_finished_keeps_the_jobs_that_finished_last(queue_keeping) -> None:
    queue = queue_keeping(1)
    queue.submit("mail")
    queue.submit("mail")
    first, second = polled(queue, lease_millis=FOREVER), polled(queue, lease_millis=FOREVER)
    queue.complete("J2", second.token)
    queue.complete("J1", first.token)
    assert (queue.view("J1").status, job_state(queue, "J2")) == ("SUCCEEDED", None)


def test_keep_finished_counts_cancelled_jobs_too(queue_keeping) -> None:
    queue = queue_keeping(1)
    queue.cancel(queue.submit("mail"))
    run_jobs(queue, 1)
    assert (job_state(queue, "J1"), queue.view("J2").status) == (None, "SUCCEEDED")
    queue.cancel(queue.submit("mail"))
    assert (job_state(queue, "J2"), queue.view("J3").status) == (None, "CANCELLED")


def test_keep_finished_zero_deletes_a_finished_job_at_once(queue_keeping) -> None:
    queue = queue_keeping(0)
    run_jobs(queue, 1)
    for call in (queue.view, queue.payload, queue.history, queue.cancel, queue.retry_dead):
        with pytest.raises(UnknownJobError, match="J1"):
            call("J1")
    with pytest.raises(UnknownJobError):
        queue.complete("J1", "J1:1")
    assert queue.submit("mail") == "J2"


def test_the_unknown_job_error_counts_all_submitted_jobs_even_deleted_ones(queue_keeping) -> None:
    queue = queue_keeping(0)
    with pytest.raises(UnknownJobError, match=r"^no job has the id 'J1': 0 submitted so far"):
        queue.view("J1")
    for _ in range(11):
        queue.submit("mail")
    queue.cancel("J11")
    with pytest.raises(UnknownJobError, match=r"^no job has the id 'J11': 11 submitted so far"):
        queue.view("J11")


def test_keep_finished_orders_a_redriven_job_by_when_it_succeeded(queue_keeping) -> None:
    queue = queue_keeping(1, attempts=1)
    queue.submit("mail")
    queue.fail("J1", polled(queue).token)
    run_jobs(queue, 1)
    queue.retry_dead("J1")
    queue.complete("J1", polled(queue).token)
    assert (queue.view("J1").status, job_state(queue, "J2")) == ("SUCCEEDED", None)


def churn_by_completing(queue: JobQueue, clock: ManualClock, rounds) -> None:
    """Complete jobs long before their leases end."""
    del clock
    run_jobs(queue, rounds)


def churn_by_cancelling(queue: JobQueue, clock: ManualClock, rounds) -> None:
    """Cancel jobs that are due in the far future and jobs that are ready."""
    for n in range(rounds):
        queue.cancel(queue.submit("mail", run_at_millis=clock.now() + FOREVER * (n % 2), priority=n % 3))


def churn_by_retrying(queue: JobQueue, clock: ManualClock, rounds) -> None:
    """Fail each job once under a long lease, then complete it."""
    for _ in range(rounds):
        job_id = queue.submit("mail")
        queue.fail(job_id, polled(queue, lease_millis=FOREVER).token)
        clock.advance(1000)
        queue.complete(job_id, polled(queue, lease_millis=FOREVER).token)


def churn_by_expiring(queue: JobQueue, clock: ManualClock, rounds) -> None:
    """Let each job expire once, then complete it."""
    for _ in range(rounds):
        job_id = queue.submit("mail")
        polled(queue, lease_millis=10)
        clock.advance(1010)
        queue.complete(job_id, polled(queue, lease_millis=FOREVER).token)


def churn_by_redriving(queue: JobQueue, clock: ManualClock, rounds) -> None:
    """Let each job die, redrive it and complete it."""
    for _ in range(rounds):
        job_id = queue.submit("mail")
        for _attempt in range(3):
            queue.fail(job_id, polled(queue, lease_millis=FOREVER).token)
            clock.advance(10_000)
        queue.retry_dead(job_id)
        queue.complete(job_id, polled(queue, lease_millis=FOREVER).token)


def churn_by_renewing(queue: JobQueue, clock: ManualClock, rounds) -> None:
    """Renew one lease over and over, then complete it."""
    job_id = queue.submit("mail")
    token = polled(queue, lease_millis=1000).token
    for _ in range(rounds):
        clock.advance(1)
        queue.renew(job_id, token, 1000)
    assert objects_held_by(queue) < 2000, "renewals pile up while the job still runs"
    queue.complete(job_id, token)


def churn_by_many_names(queue, clock, rounds) -> None:
    """Use every type, tenant, worker and priority once and never again."""
    for n in range(rounds):
        job_id = queue.submit(f"type-{n}", tenant=f"tenant-{n}", priority=n, run_at_millis=clock.now() + n % 2)
        clock.advance(1)
        lease = queue.poll(f"worker-{n}", FOREVER, types=[f"type-{n}"])
        queue.complete(job_id, lease.token)


def churn_by_refusals(queue: JobQueue, clock: ManualClock, rounds) -> None:
    """Report on unknown jobs, and poll for types that have no jobs."""
    del clock
    for n in range(rounds):
        with pytest.raises(UnknownJobError):
            queue.complete(f"J{10**6 + n}", f"J1:{n}")
        assert queue.poll(f"worker-{n}", 1000, types=[f"type-{n}"]) is None


CHURNS = [
    churn_by_completing,
    churn_by_cancelling,
    churn_by_retrying,
    churn_by_expiring,
    churn_by_redriving,
    churn_by_renewing,
    churn_by_many_names,
    churn_by_refusals,
]


@pytest.mark.one_store("measures this process's memory")
@pytest.mark.parametrize("churn", CHURNS, ids=lambda churn: churn.__name__.removeprefix("churn_by_"))
@pytest.mark.slow
def test_repeated_operations_leak_no_memory(queue_keeping, clock: ManualClock, churn) -> None:
    queue = queue_keeping(5)
    churn(queue, clock, 500)
    baseline = objects_held_by(queue)
    churn(queue, clock, 3000)
    assert objects_held_by(queue) < baseline + 600, "3,000 more rounds may not leave even 600 objects"


@pytest.mark.one_store("measures this process's memory")
def test_the_object_count_grows_when_jobs_are_kept(queue: JobQueue) -> None:
    """This checks `objects_held_by` itself. If it never grew, the leak tests would prove nothing."""
    run_jobs(queue, 10)
    baseline = objects_held_by(queue)
    run_jobs(queue, 600)
    assert objects_held_by(queue) > baseline + 600


@pytest.mark.one_store("measures this process's memory")
def test_a_long_running_job_does_not_keep_finished_leases_in_memory(queue_keeping) -> None:
    """J1's lease stays first among the timers while thousands of other leases start and end behind it."""
    queue = queue_keeping(5)
    queue.submit("mail")
    polled(queue, lease_millis=1000)
    queue.submit("mail", run_at_millis=1000, priority=9)
    run_jobs(queue, 500)
    baseline = objects_held_by(queue)
    run_jobs(queue, 3000)
    assert objects_held_by(queue) < baseline + 600


def size_after(queue: JobQueue, jobs, begun=0):
    """Run the jobs numbered from `begun` to `jobs`, for many tenants, and count the queue's objects."""
    for n in range(begun, jobs):
        run_jobs(queue, 1, tenant=f"tenant-{n % 100_000}")
    return objects_held_by(queue)


@pytest.mark.one_store("measures this process's memory")
@pytest.mark.slow
def test_keep_finished_keeps_memory_flat_over_twenty_thousand_jobs(queue_keeping) -> None:
    queue = queue_keeping(1000)
    early = size_after(queue, 5000)
    late = size_after(queue, 20_000, begun=5000)
    assert late < early * 1.1
    assert [job_state(queue, f"J{n}") is None for n in (1, 19_000, 19_001, 20_000)] == [
        True,
        True,
        False,
        False,
    ]


@pytest.mark.long
@pytest.mark.one_store("measures this process's memory")
def test_keep_finished_keeps_memory_flat_over_a_million_jobs(queue_keeping) -> None:
    queue = queue_keeping(1000)
    early = size_after(queue, 200_000)
    late = size_after(queue, 1_000_000, begun=200_000)
    assert early * 0.9 < late < early * 1.1
