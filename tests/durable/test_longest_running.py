"""`jobkit status` names the longest running job."""

from jobqueue.display.picture import as_text
from jobqueue.display.snapshot import MAX_JOBS_PER_COLUMN
from jobqueue.stores.snapshot_query import read_snapshot


def test_the_longest_running_job_is_named_until_its_lease_expires(place, clock):
    """Its lease ends last, so it isn't among the jobs that are listed."""
    queue = place.open(clock)
    queue.submit_many(["fax"] + ["mail"] * MAX_JOBS_PER_COLUMN)

    def text_at(now):
        return as_text("Queue", read_snapshot(queue._database, now))

    assert "longest" not in text_at(0)
    queue.poll("A", 600_000)
    clock.advance(480_000)
    leases = queue.poll_many("A", 30_000, MAX_JOBS_PER_COLUMN)
    assert "  longest running: J1 fax, for 8 min\n" in text_at(480_000)

    queue.renew("J2", leases[0].token, 900_000)
    assert "longest running: J1 " in text_at(599_999)
    assert "longest running: J2 mail, for 120 s" in text_at(600_000)
