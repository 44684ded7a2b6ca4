"""A dispatch limit in several queue objects: each falls in an outage, and rises when jobs succeed anywhere."""

import pytest

from jobqueue import DispatchLimit, RetryPolicy
from tests.durable.test_statements import statements_of

POLICY = RetryPolicy(99, 0, 0)


@pytest.fixture
def fleet(place, clock):
    def open_fleet(size, ceiling=8, floor=1, **options):
        limit = DispatchLimit(ceiling, floor)
        queues = [place.open(clock, POLICY, dispatch_limit=limit, **options) for _ in range(size)]
        queues[0].submit_many(["mail"] * 150)
        return queues

    return open_fleet


def take(queue, most=99):
    return [(lease.job_id, lease.token) for lease in queue.poll_many("w", 1000, most)]


@pytest.mark.parametrize("keep_finished", [None, 0])
@pytest.mark.parametrize("failures", [1, 5])
def test_a_limit_that_others_fill_rises_when_their_jobs_succeed(fleet, failures, keep_finished):
    unlucky, other = fleet(2, ceiling=16, keep_finished=keep_finished)
    for _ in range(failures):
        unlucky.fail_many(take(unlucky, 1))
    running = take(other, 12)
    assert take(unlucky) == []

    other.complete_many(running)
    take(other, 12)
    assert len(take(unlucky)) == 1


@pytest.mark.parametrize("ending", ["fail", "release", "renew", "permanent"])
def test_only_successes_of_its_own_type_raise_a_limit(fleet, ending):
    unlucky, other = fleet(2)
    unlucky.fail_many(take(unlucky, 1))
    running = take(other, 6)
    other.submit_many([{"type": "fax", "priority": 1}] * 6)
    faxes = take(other, 6)
    assert take(unlucky) == []

    other.complete_many(faxes)
    for job in running:
        if ending == "permanent":
            other.fail(*job, permanent=True)
        elif ending == "renew":
            other.renew(*job, 2000)
        else:
            getattr(other, ending)(*job)
    take(other, 1)  # which moves an attempt to the job's history
    take(unlucky)
    assert "of 4 running" in unlucky.why_not("J150")


@pytest.mark.parametrize(("permanent", "limit"), [(False, 4), (True, 8)])
def test_a_failure_counts_for_the_queue_that_leased_the_job(fleet, permanent, limit):
    leasing, reporting = fleet(2)
    for job in take(leasing):
        reporting.fail(*job, permanent=permanent)
    assert len(take(leasing)) == limit


def test_a_rollback_loses_no_outcome_and_counts_none_twice(fleet):
    leasing, reporting = fleet(2)
    reporting.fail_many(take(leasing))
    leasing._database.commit = lambda: 1 / 0
    with pytest.raises(ZeroDivisionError):
        take(leasing)
    del leasing._database.commit
    assert len(take(leasing)) == 4


@pytest.mark.parametrize("size", [2, pytest.param(8, marks=pytest.mark.slow)])
@pytest.mark.parametrize("ending", ["reported here", "reported elsewhere", "expired elsewhere"])
def test_an_outage_brings_all_down_to_the_floor(fleet, clock, size, ending):
    queues = fleet(size, floor=2)
    totals = []
    for _ in range(2 * size + 1):
        queues.append(queues.pop(0))
        running = [take(queue, 4) for queue in queues]
        totals.append(sum(map(len, running)))
        if ending == "expired elsewhere":
            clock.advance(1000)
            queues[-1].sweep()
            continue
        for number, jobs in enumerate(running):
            queues[number if ending == "reported here" else number - 1].fail_many(jobs)
    assert (max(totals), totals[-1]) == (8, 2)


def test_at_the_ceiling_a_poll_reads_no_outcomes_of_others(fleet):
    queue, other = fleet(2)
    running = take(other, 4)
    queue.complete_many(take(queue, 1))
    other.complete_many(running)
    assert not any("FROM past_attempts" in text for text in statements_of(queue, lambda: take(queue, 1)))
