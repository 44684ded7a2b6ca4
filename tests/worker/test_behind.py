"""A worker behind a backlog: a slow poll costs no attempt, and a batch's successes can be reported together."""

import threading
from unittest import mock

import pytest

from jobqueue import StoreError


def outcomes(queue, job_id="J1"):
    return [attempt.outcome for attempt in queue.history(job_id)]


def delay_polls(queue, clock, *millis):
    """Make the next polls take this long before they lease a job, as a long sweep does."""
    delays, poll_many = iter(millis), queue.poll_many

    def slow_poll(*arguments, **options):
        clock.advance(next(delays, 0))
        return poll_many(*arguments, **options)

    queue.poll_many = slow_poll


@pytest.mark.parametrize(("millis", "before"), [(1499, []), (1500, ["released"]), (90_000, ["released"])])
def test_a_long_job_keeps_its_lease_and_its_attempt_after_a_slow_poll(
    queue, clock, make_worker, millis, before
):
    def handler(_context):
        for _ in range(100):
            worker.beat()
            clock.advance(100)

    queue.submit("mail")
    delay_polls(queue, clock, millis)
    worker = make_worker(handler)
    assert worker.run_once() == 1
    assert (outcomes(queue), queue.view("J1").attempts) == ([*before, "succeeded"], 1)


@pytest.mark.parametrize(("millis", "outcome"), [(2699, "succeeded"), (2700, "released")])
def test_if_every_poll_is_slow_a_job_runs_or_is_released(queue, clock, make_worker, millis, outcome):
    queue.submit("mail")
    delay_polls(queue, clock, millis, millis)
    make_worker(lambda _: None).run_once()
    assert outcomes(queue) == ["released", outcome]


@pytest.fixture
def spy(queue):
    """Return the queue with three jobs, wrapped to record the calls."""
    queue.submit_many(["mail"] * 3)
    return mock.Mock(wraps=queue, spec=queue)


@pytest.fixture
def together(make_worker, spy, monkeypatch):
    """Return the constructor of a worker that reports together, and whose timer never fires."""
    monkeypatch.setattr("jobqueue.worker.successes.MAX_DELAY_MILLIS", 10**9)
    return lambda handler, **options: make_worker(handler, spy, batch=3, report_together=True, **options)


def test_without_the_option_each_job_is_reported_as_it_ends(make_worker, spy):
    make_worker(lambda _: None, spy, batch=3).run_once()
    assert (spy.complete.call_count, spy.complete_many.call_count) == (3, 0)


def test_successes_are_reported_in_one_call_and_a_failure_at_once(together, spy, reported):
    results = iter(["one", "two"])
    together(lambda _: next(results)).run_once()
    spy.complete_many.assert_called_once_with([("J1", "J1:1", "one"), ("J2", "J2:1", "two")])
    assert reported[3:] == [("failed", "J3"), ("done", "J1"), ("done", "J2")]


def test_a_success_does_not_wait_for_a_slow_job_of_its_batch(make_worker, queue):
    queue.submit_many(["quick", "slow"])
    completed = threading.Event()
    queue.subscribe(lambda event: event.kind == "completed" and completed.set())
    handlers = {"quick": lambda _: None, "slow": lambda _: str(completed.wait(20))}
    make_worker(handlers, batch=2, report_together=True).run_once()
    assert queue.view("J2").result == "True"


def test_a_stop_reports_the_finished_jobs_and_releases_the_rest(together, queue):
    worker = together(lambda _: worker.stop())
    worker.run()
    assert [outcomes(queue, f"J{n}") for n in (1, 2, 3)] == [["succeeded"], ["released"], ["released"]]


def test_a_refused_success_is_not_sent_again(together, queue, spy, reported):
    steps = iter([lambda: None, lambda: queue.release("J1", "J1:1"), lambda: None])
    together(lambda _: next(steps)()).run_once()
    assert reported[3:] == [("refused", "J1"), ("done", "J2"), ("done", "J3")]
    spy.complete.assert_not_called()


def test_a_success_whose_lease_is_lost_meanwhile_is_not_sent(together, spy, clock, reported):
    spy.renew_many.side_effect = spy.renew.side_effect = StoreError("no answer")
    together(lambda _: clock.advance(900)).run_once()
    assert (reported.count_of("abandoned"), spy.complete_many.call_count, spy.complete.call_count) == (3, 0, 0)


@pytest.mark.parametrize("error", [StoreError("no answer"), ValueError("too large")], ids=repr)
def test_if_the_call_fails_each_success_is_reported_by_itself(together, queue, spy, error):
    spy.complete_many.side_effect = error
    together(lambda _: "sent").run_once()
    assert [job.result for job in queue.list_jobs()] == ["sent"] * 3
