"""A submit with `connection=` is part of the caller's transaction."""

import sqlite3
from contextlib import closing

import pytest

from jobqueue import (
    AdmissionError,
    EventLog,
    JobQueue,
    Limits,
    RequestKeyConflictError,
    StoreError,
    Submission,
    SystemClock,
    UnknownJobError,
    WeightedBands,
)
from jobqueue.client import QueueClient
from tests.durable.conftest import POLICY
from tests.durable.connections import connect


def orders(own):
    return own.execute("SELECT count(*) AS n FROM orders").fetchone()["n"]


@pytest.mark.parametrize("writes_first", [True, False])
def test_the_job_exists_if_and_only_if_the_caller_commits(place, clock, writes_first):
    queue = place.open(clock, POLICY)
    with connect(place) as own:
        for end in (own.rollback, own.commit):
            if writes_first:
                own.execute("INSERT INTO orders VALUES (1)")
            job_id = queue.submit("mail", {"to": "100% :Bo"}, 2, tenant="acme", connection=own)
            with pytest.raises(UnknownJobError):
                queue.view(job_id)
            end()
        assert orders(own) == writes_first
    (lease,) = queue.poll_many("w", 1000, 10)
    assert (lease.job_id, lease.payload, lease.tenant) == (job_id, '{"to":"100% :Bo"}', "acme")


def test_it_keeps_a_bands_limit_and_follows_the_workers_aging(place, clock):
    producer = place.open(clock, POLICY, limits=Limits(max_queued_per_band={"L": 1}))
    worker = place.open(clock, POLICY, scheduler=WeightedBands(aging_millis=10))
    worker.submit_many({"type": "mail", "priority": priority, "deadline_millis": 5} for priority in (-1, 0))
    clock.advance(5)
    with connect(place, autocommit=True) as own:
        low = producer.submit("mail", priority=-1, connection=own)
        with pytest.raises(AdmissionError, match="band L has 1 of 1"):
            producer.submit("mail", priority=-1, connection=own)
        producer.submit("mail", priority=1, connection=own)
    clock.advance(20)
    assert worker.poll("w", 1000).job_id == low


def test_refusals_leave_the_transaction_usable(place, clock):
    queue = place.open(clock, POLICY, limits=Limits(max_queued=2))
    queue.submit("mail", deadline_millis=5)
    clock.advance(5)  # so that job no longer counts
    with connect(place) as own:
        own.execute("INSERT INTO orders VALUES (1)")
        first = queue.submit_once("k:1", "mail", "a", connection=own)
        assert queue.submit_once("k:1", "mail", "a", connection=own) == Submission(first.job_id, replayed=True)
        with pytest.raises(RequestKeyConflictError):
            queue.submit_once("k:1", "mail", "b", connection=own)
        with pytest.raises(ValueError, match="deadline"):
            queue.submit("mail", deadline_millis=5, connection=own)
        queue.submit("mail", run_at_millis=100, connection=own)
        with pytest.raises(AdmissionError):
            queue.submit("mail", connection=own)
        own.commit()
        assert orders(own) == 1
    assert queue.submit_once("k:1", "mail", "a").replayed
    assert len(queue.poll_many("w", 1000, 10)) == 1
    clock.advance_to(100)
    assert len(queue.poll_many("w", 1000, 10)) == 1


def test_in_autocommit_mode_only_an_explicit_transaction_is_joined(place, clock):
    queue = place.open(clock, POLICY)
    with connect(place, autocommit=True) as own:
        job_id = queue.submit("mail", connection=own)
        with pytest.raises(ValueError, match="deadline"):
            queue.submit("mail", deadline_millis=0, connection=own)
        assert queue.poll("w", 1000).job_id == job_id
        own.execute("BEGIN")
        queue.submit("mail", connection=own)
        own.execute("ROLLBACK")
    assert queue.poll("w", 1000) is None


def test_the_commit_wakes_a_worker_that_began_to_listen_after_the_submit(place):
    queue = place.open(SystemClock(), POLICY)
    with connect(place) as own:
        queue.submit("mail", connection=own)
        with queue._store.notifier.listening() as wait:
            while wait(50):
                pass
            own.commit()
            assert wait(10_000)


def test_the_callers_settings_stay_and_workers_are_not_held_up(postgres, clock):
    queue = postgres.open(clock, POLICY, busy_timeout_millis=200)
    queue.submit("mail")
    queue.poll("w", 10)
    clock.advance(5000)
    with connect(postgres) as own:
        own.execute("SET LOCAL search_path = public")
        queue.submit("mail", connection=own)
        assert own.execute("SHOW search_path").fetchone() == {"search_path": "public"}
        assert own.execute("SHOW lock_timeout").fetchone() == {"lock_timeout": "0"}
        assert queue.poll("w", 10).job_id == "J1"


def test_a_lock_timeout_leaves_the_transaction_usable(postgres, clock):
    queue = postgres.open(clock, POLICY, busy_timeout_millis=20)
    with connect(postgres) as one, connect(postgres) as other:
        queue.submit_once("k", "mail", connection=one)
        with pytest.raises(StoreError, match="lock timeout"):
            queue.submit_once("k", "mail", connection=other)
        one.commit()
        assert queue.submit_once("k", "mail", connection=other).replayed


@pytest.mark.parametrize("level", ["REPEATABLE READ", "SERIALIZABLE"])
def test_a_snapshot_is_refused_under_a_limit_and_told_of_a_newer_key(postgres, clock, level):
    """A producer that makes no other call also learns that the limit has come, and that it has gone."""
    queue = postgres.open(clock, POLICY)
    with connect(postgres) as own:
        postgres.open(clock, limits=Limits(max_queued=9))
        own.execute(f"SET TRANSACTION ISOLATION LEVEL {level}")
        with pytest.raises(ValueError, match=f"^connection: a {level} .* Use READ COMMITTED"):
            queue.submit("mail", connection=own)
        own.rollback()

        other = postgres.open(clock, limits=Limits())
        own.execute(f"SET TRANSACTION ISOLATION LEVEL {level}")
        queue.submit("mail", connection=own)
        other.submit_once("k", "mail")
        with pytest.raises(StoreError, match=r"committed this request key .* repeat your whole transaction"):
            queue.submit_once("k", "mail", connection=own)
        queue.submit("mail", connection=own)
        own.rollback()
        assert queue.submit_once("k", "mail", connection=own).replayed


def test_a_connection_that_cannot_submit_is_told_what_helps(place, clock):
    queue, is_sqlite = place.open(clock, POLICY), place.url.startswith("sqlite")
    with connect(place) as own:
        if is_sqlite:  # a stale snapshot
            own.execute("BEGIN")
            own.execute("SELECT count(*) FROM jobs").fetchall()
            queue.submit("mail")
        else:
            with pytest.raises(Exception, match="division by zero"):
                own.execute("SELECT 1 / 0")
        with pytest.raises(StoreError, match="roll back, and repeat your whole transaction"):
            queue.submit("mail", connection=own)
        own.rollback()
        own.execute("PRAGMA query_only = 1" if is_sqlite else "SET TRANSACTION READ ONLY")
        with pytest.raises(StoreError, match="a connection that can write"):
            queue.submit("mail", connection=own)
    with pytest.raises(StoreError, match="a connection that is open"):
        queue.submit("mail", connection=own)


@pytest.mark.parametrize("encoding", ["SQL_ASCII", "LATIN1"])
def test_the_callers_encoding_does_not_matter_and_stays(postgres, clock, encoding):
    queue = postgres.open(clock, POLICY)
    with pytest.importorskip("psycopg").connect(postgres.url, client_encoding=encoding) as own:
        replays = [queue.submit_once("é€", "mail", "é€", connection=own).replayed for _ in range(2)]
        assert (replays, own.info.parameter_status("client_encoding")) == ([False, True], encoding)
    assert queue.poll("w", 1000).payload == "é€"


def test_a_connection_to_another_database_is_refused(sqlite, postgres, clock, tmp_path):
    psycopg = pytest.importorskip("psycopg")
    in_file, on_server = sqlite.open(clock, POLICY), postgres.open(clock, POLICY)
    with (
        closing(sqlite3.connect(tmp_path / "other.db")) as file,
        closing(sqlite3.connect(":memory:")) as memory,
        psycopg.connect(postgres.url, dbname="template1") as server,
    ):
        for queue in (in_file, on_server, JobQueue(clock, POLICY), QueueClient("http://127.0.0.1:9/", "t")):
            for other in (file, memory, server):
                with pytest.raises(ValueError, match=r"^connection: "):
                    queue.submit("mail", connection=other)
                with pytest.raises(ValueError, match=r"^connection: "):
                    queue.submit_once("k", "mail", connection=other)
    for queue in (in_file, on_server):
        with pytest.raises(TypeError, match=r"^connection: "):
            queue.submit("mail", connection="jobs.db")


def test_a_log_that_missed_the_job_refuses_to_replay(sqlite, clock):
    log = EventLog()
    queue = sqlite.open(clock, POLICY, log=log)
    with connect(sqlite) as own:
        queue.submit("mail", connection=own)
    with pytest.raises(ValueError, match="connection="):
        log.replay()
