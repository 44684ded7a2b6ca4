"""`retry=False`: a producer runs once, whatever fault it meets."""

import sqlite3

import pytest

from jobqueue.testing import FAULTS, crash_test

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("fault", FAULTS)
def test_each_producer_starts_once_and_a_later_job_is_still_retried(fault):
    outcomes = set()

    @crash_test(faults=[fault])
    def producers(trial):
        started, sent = [], []
        send = trial.watch(sent.append, "send")
        trial.run(*(lambda name=name: (started.append(name), send(name)) for name in "ab"), retry=False)
        trial.run(lambda: send("job"))
        outcomes.add("".join(name for name in sent if name != "job"))
        assert started == ["a", "b"]
        assert "job" in sent

    assert producers.report().story is None
    assert outcomes == {"ab"} | {"lost_reply": set(), "zombie": {"ba"}}.get(fault, {"a", "b"})


def test_a_watched_call_gets_the_drivers_own_connection():
    def insert(db):
        sqlite3.Cursor(db).execute("INSERT INTO rows VALUES (1)")

    @crash_test
    def one_transaction(trial):
        connect, watched = trial.connect(lambda: sqlite3.connect(trial.folder / "a.db")), trial.watch(insert)
        connect().executescript("CREATE TABLE rows (id)")

        def producer():
            with connect() as db:
                watched(db)
                watched(db=db)

        trial.run(producer, retry=False)
        counts.add(len(connect().execute("SELECT * FROM rows").fetchall()))

    counts = set()
    one_transaction.report()
    assert counts == {0, 2}
