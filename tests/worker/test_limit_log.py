"""A worker logs, sparingly, that a dispatch limit has fallen or recovered."""

from unittest.mock import Mock

import pytest

from jobqueue import DispatchLimit, JobQueue, RetryPolicy, WeightedBands, open_queue
from jobqueue.worker.limit_log import QUIET_MILLIS

FALLEN = "failures have lowered the dispatch limit of type {} to {} of 4"
RECOVERED = "the dispatch limit of type mail has recovered to 4"


def handle(context):
    if context.lease.payload == "x":
        raise ConnectionError


def lines_in(caplog):
    return [record.getMessage() for record in caplog.records if record.name == "jobqueue.worker"]


@pytest.fixture(params=["memory", "sqlite"])
def queue(request, clock, tmp_path):
    options = {"policy": RetryPolicy(1, 0, 0), "dispatch_limit": DispatchLimit(4)}
    if request.param == "memory":
        yield JobQueue(clock, **options)
    else:
        with open_queue(f"sqlite:///{tmp_path}/jobs.db", clock, synchronous="off", **options) as opened:
            yield opened


@pytest.fixture
def work(queue, make_worker, caplog):
    """Return a function that runs a job for each character, and returns the new lines. An "x" fails."""
    worker = make_worker({"mail": handle, "fax": handle})

    def run(payloads, type_="mail"):
        caplog.clear()
        for payload in payloads:
            queue.submit(type_, payload)
        while worker.run_once():
            pass
        return lines_in(caplog)

    return run


def test_a_fall_and_the_full_recovery_are_logged_once(work):
    assert work("..") == []
    assert work("x....") == [FALLEN.format("mail", 2)]
    assert work("...") == [RECOVERED]


def test_a_limit_that_oscillates_gets_two_lines_a_minute(work, clock):
    for _ in range(2):
        assert work("x....." * 3) == [FALLEN.format("mail", 2), RECOVERED]
        clock.advance(QUIET_MILLIS)


def test_a_deeper_fall_is_logged_immediately(work):
    assert work("xxxx") == [FALLEN.format("mail", 2), FALLEN.format("mail", 1)]


def test_a_fall_that_is_no_deeper_is_logged_after_a_minute_and_not_repeated(work, clock):
    assert work("xx......xx") == [FALLEN.format("mail", 2), FALLEN.format("mail", 1), RECOVERED]
    clock.advance(QUIET_MILLIS - 1)
    assert work("") == []
    clock.advance(1)
    assert work("") == [FALLEN.format("mail", 1)]
    clock.advance(QUIET_MILLIS)
    assert work(".x") == []


def test_each_type_has_its_own_lines(work):
    assert work("x") + work("x", "fax") == [FALLEN.format("mail", 2), FALLEN.format("fax", 2)]


@pytest.mark.parametrize("kind", ["no dispatch limit", "five calls", "any attribute"])
def test_a_worker_that_sees_no_dispatch_limit_logs_none(make_worker, clock, caplog, kind):
    queue = JobQueue(clock, scheduler=WeightedBands())
    queue.submit("mail", "x")
    queues = {
        "no dispatch limit": queue,
        "five calls": Mock(["poll_many", "renew", "complete", "fail", "release"], wraps=queue),
        "any attribute": Mock(poll_many=queue.poll_many, fail=queue.fail),
    }
    worker = make_worker(handle, of=queues[kind])
    assert (worker.run_once(), worker.run_once(), lines_in(caplog)) == (1, 0, [])
