"""Under the system's clock, a start time in seconds, or a delay, is rejected instead of meaning "now"."""

import sqlite3
from contextlib import closing

import pytest

from jobqueue import JobQueue, ManualClock, SystemClock, open_queue

NOW = SystemClock().now()
MISTAKES = [1, 60_000, NOW // 1000 + 60]


def submit_in_a_batch(queue, run_at):
    (outcome,) = queue.submit_many([{"type": "mail", "run_at_millis": run_at}])
    if isinstance(outcome, ValueError):
        raise outcome


SUBMITS = [
    lambda queue, run_at: queue.submit("mail", run_at_millis=run_at),
    lambda queue, run_at: queue.submit_once(f"key {run_at}", "mail", run_at_millis=run_at),
    submit_in_a_batch,
]


def check_units(queue):
    for submit in SUBMITS:
        for run_at in MISTAKES:
            with pytest.raises(ValueError, match=rf"^run_at_millis: {run_at} is before 1973.*milliseconds"):
                submit(queue, run_at)
    assert queue.list_jobs() == []
    for submit in SUBMITS:
        for run_at in (None, -5, 0, NOW - 86_400_000, NOW + 60_000):
            submit(queue, run_at)
    assert len(queue.list_jobs()) == 15


def test_every_submit_in_memory_rejects_it():
    check_units(JobQueue())


def test_every_submit_to_a_store_rejects_it(place):
    check_units(place.open(SystemClock()))


def test_a_submit_in_the_callers_transaction_rejects_it(tmp_path):
    path = tmp_path / "jobs.db"
    with open_queue(f"sqlite:///{path}") as queue, closing(sqlite3.connect(path)) as connection:
        with pytest.raises(ValueError, match="before 1973"):
            queue.submit("mail", run_at_millis=60_000, connection=connection)
        assert queue.submit("mail", run_at_millis=NOW, connection=connection) == "J1"


def test_a_batch_keeps_its_other_jobs():
    outcomes = JobQueue().submit_many([{"type": "mail", "run_at_millis": 60_000}, "mail"])
    assert (type(outcomes[0]), outcomes[1]) == (ValueError, "J1")


def test_a_request_that_was_accepted_with_such_a_time_still_replays(place):
    place.open(ManualClock()).submit_once("key", "mail", run_at_millis=60_000)
    assert place.open(SystemClock()).submit_once("key", "mail", run_at_millis=60_000).replayed


def test_a_redrive_rejects_it():
    queue = JobQueue()
    queue.submit("mail")
    queue.fail("J1", queue.poll("w").token, permanent=True)
    with pytest.raises(ValueError, match=r"^first_run_at_millis: 60000 is before 1973"):
        queue.redrive_many(["J1"], actor="ann", note="", first_run_at_millis=60_000)
