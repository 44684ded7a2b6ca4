"""A wall clock that was a day ahead, and has been corrected."""

import pytest

from jobqueue import EventLog, JobQueue, SystemClock
from tests.databases import PLACES
from tests.durable.conftest import POLICY

DAY = 86_400_000


@pytest.mark.parametrize("has_log", [False, True], ids=["fast path", "general path"])
@pytest.mark.parametrize("reopens", [False, True])
@pytest.mark.parametrize("store", ["memory", *PLACES])
def test_the_queue_says_so_and_follows_the_clock(store, reopens, has_log, tmp_path, caplog):
    class Ahead:
        def now(self):
            return SystemClock().now() + DAY

    place = None if store == "memory" else PLACES[store](tmp_path)
    open_ = JobQueue if place is None else place.open
    options = {"log": EventLog()} if has_log else {}
    if reopens and place is not None:
        open_(Ahead(), POLICY).submit("early")
        queue = open_(SystemClock(), POLICY, **options)
    else:
        queue = open_(SystemClock(), POLICY, **options)
        queue._now += DAY  # what one reading of such a clock leaves
        if place is not None:
            queue._session.clock.newest = queue._now
        queue.submit("early")
    now = SystemClock().now()
    queue.submit("later", run_at_millis=now + 3_600_000)
    queue.submit("urgent", deadline_millis=now + 3_600_000)
    leases = queue.poll_many("w", 60_000, 10)
    assert {lease.type for lease in leases} == {"early", "urgent"}
    assert all(lease.lease_until < now + 600_000 for lease in leases)
    assert queue.complete_many([(lease.job_id, lease.token) for lease in leases]) == [None, None]
    assert caplog.text.count("The clock went back by 86") == 1
    if place is not None:
        place.close()


def test_after_a_small_step_back_time_stands_still(monkeypatch, caplog):
    monkeypatch.setattr(SystemClock, "now", lambda _: 50_000)
    queue = JobQueue(SystemClock(), POLICY)
    monkeypatch.setattr(SystemClock, "now", lambda _: 40_000)
    assert (queue.stats().at, caplog.text) == (50_000, "")
