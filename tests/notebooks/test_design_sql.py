"""The SQL of “The design round” runs on PostgreSQL as it's printed, and does what the worked answer says."""

import os
import re
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

import pytest

from tests.databases import need_postgres
from tests.notebooks.design_round import STAGES, seconds_until_dead
from tests.patience import until

pytestmark = [pytest.mark.store, pytest.mark.slow]

LISTINGS = {
    point["title"]: point["listing"] for stage in STAGES for point in stage["points"] if "listing" in point
}
TITLES = {
    "schema": "The tables and their indexes",
    "cancel": "The states",
    "submit": "One source of truth",
    "claim": "An atomic claim",
    "sweep": "Leases",
    "complete": "Generations fence off a zombie",
    "forget the index": "An outage",
    "redrive": "Poison jobs and an audited redrive",
    "clean": "What breaks first",
}
PAST, FUTURE = datetime(2020, 1, 1, tzinfo=UTC), datetime(2999, 1, 1, tzinfo=UTC)
USUAL = {"tenant": "acme", "type": "mail", "pool": "short", "priority": 0, "payload": "{}", "run_at": PAST}
USUAL |= {"worker": "A", "last_tenant": "", "paused_types": [], "batch": 1, "result": "{}", "id": 1, "mine": 1}
USUAL |= {"hash": "a", "payload_ref": None, "deadline": None, "wake": 1000, "actor": "Ada", "note": "fixed"}


class Partition:
    """A session with one of the design's databases."""

    def __init__(self, connection):
        self.execute = connection.execute

    def run(self, name, before="", **values):
        """Run a listing with values for its `:names`, and return each statement's cursor."""
        statements = re.sub(r":(\w+)", r"%(\1)s", LISTINGS[TITLES[name]]).split(";")[:-1]
        return [self.execute(before + statement, USUAL | values) for statement in statements]

    def submit(self, key, **values):
        return self.run("submit", key=key, **values)[0].fetchone()

    def answer(self, key, **values):
        """Return the job that a submit is answered with, or 409."""
        new, known = (cursor.fetchone() for cursor in self.run("submit", key=key, **values))
        return (new or known or [409])[0]

    def claim(self, **values):
        return self.run("claim", **values)[0].fetchall()

    def one(self, select):
        return self.execute(select).fetchone()


@pytest.fixture
def sessions():
    url, schema, psycopg = need_postgres(), f"design_{os.getpid()}", pytest.importorskip("psycopg")
    options = {"autocommit": True, "cursor_factory": psycopg.ClientCursor}
    options["options"] = f"-c search_path={schema} -c lock_timeout=10s"
    with psycopg.connect(url, **options) as first, psycopg.connect(url, **options) as second:
        first.execute(f"CREATE SCHEMA {schema}")
        Partition(first).run("schema")
        yield Partition(first), Partition(second)
        first.rollback()
        first.execute(f"DROP SCHEMA {schema} CASCADE")


@pytest.fixture
def db(sessions):
    return sessions[0]


def test_every_listing_but_the_api_is_run():
    assert set(LISTINGS) == {*TITLES.values(), "The API"}


def test_a_job_takes_the_writes_that_the_answer_counts(db):
    db.execute("BEGIN")
    db.submit("k"), db.claim(), db.run("complete")
    (rows,) = db.one("SELECT sum(n_tup_ins + n_tup_upd + n_tup_del) FROM pg_stat_xact_user_tables")
    assert db.one("SELECT status, result, finished_at IS NOT NULL FROM jobs") == ("SUCCEEDED", {}, True)
    statements = "".join(LISTINGS[TITLES[name]] for name in ("submit", "claim", "complete")).split(";")[:-1]
    transactions = sum(not statement.strip().startswith("SELECT") for statement in statements)
    writes = STAGES[2]["numbers"]["writes_per_second"]
    assert writes["answer"] == transactions * 10_000
    assert [rows * 10_000, "Right, if you count rows instead of transactions."] in writes["also"]
    assert f"or {rows * 10_000:,} a second" in writes["working"]


def test_a_job_without_a_time_is_ready_at_once(db):
    db.submit("k", run_at=None)
    assert len(db.claim()) == 1


def test_a_key_that_comes_back_with_another_payload_is_refused(db):
    assert [db.answer("k", hash=content) for content in "aaba"] == [1, 1, 409, 1]
    assert db.one("SELECT count(*) FROM jobs") == (1,)
    assert db.answer("k", hash="b", tenant="bo") not in {1, 409}


def test_a_job_is_cancelled_only_by_its_tenant_and_only_while_it_waits(db):
    db.submit("1"), db.submit("2")
    assert [db.run("cancel", tenant=tenant)[0].rowcount for tenant in ("bo", "acme")] == [0, 1]
    assert [lease[0] for lease in db.claim(batch=10)] == [2]
    assert db.run("cancel", id=2)[0].rowcount == 0


def test_a_job_that_misses_its_deadline_is_never_claimed_and_dies(db):
    (
        db.submit("late", deadline=PAST),
        db.submit("in time", deadline=FUTURE, payload=None, payload_ref="s3://a/b"),
    )
    assert [(lease[0], lease[-1]) for lease in db.claim(batch=10)] == [(2, "s3://a/b")]
    db.run("sweep")
    jobs = db.execute("SELECT status, dead_reason FROM jobs ORDER BY id").fetchall()
    assert jobs == [("DEAD", "deadline"), ("RUNNING", None)]
    assert db.run("redrive")[0].rowcount == 0


def test_the_ready_index_is_rebuilt_from_the_jobs_one_batch_at_a_time(db):
    for number, run_at in enumerate([PAST] * 6 + [FUTURE]):
        db.submit(str(number), run_at=run_at)
    db.claim(), db.run("forget the index")
    batches = [len(db.claim(batch=10))]
    for _ in range(4):
        db.run("sweep", wake=2)
        batches.append(len(db.claim(batch=10)))
    assert batches == [0, 2, 2, 1, 0]


def test_tenants_take_turns(db):
    for number, tenant in enumerate(["acme"] * 4 + ["bo", "cy", "cy"]):
        db.submit(str(number), tenant=tenant)
    served = [""]
    while leases := db.claim(last_tenant=served[-1]) or db.claim():
        served.append(leases[0][2])
    assert served[1:] == ["acme", "bo", "cy", "acme", "cy", "acme", "acme"]


def test_a_claim_keeps_to_its_pool_and_priority_and_skips_what_has_to_wait(db):
    others = [{"pool": "long"}, {"priority": 1}, {"type": "payment"}, {"run_at": FUTURE}]
    for number, values in enumerate([*others, {}]):
        db.submit(str(number), **values)
    db.run("sweep")
    assert [lease[0] for lease in db.claim(paused_types=["payment"], batch=10)] == [5]


def test_two_claims_dont_wait_for_each_other(sessions):
    a, b = sessions
    a.submit("1"), a.submit("2")
    a.execute("BEGIN")
    assert {a.claim()[0][0], b.claim()[0][0]} == {1, 2}


def test_a_zombie_changes_no_row(db):
    db.submit("k"), db.claim()
    db.execute("UPDATE jobs SET lease_until = now() - interval '2 s'")
    assert db.run("complete", mine=1)[0].rowcount == 0
    db.run("sweep")
    assert db.claim(worker="B")[0][:2] == (1, 2)
    assert [db.run("complete", mine=generation)[0].rowcount for generation in (1, 2, 2)] == [0, 1, 0]
    history = db.execute("SELECT worker_id, outcome FROM attempts ORDER BY generation").fetchall()
    assert history == [("A", "expired"), ("B", "succeeded")]


def test_a_lease_that_expires_while_its_report_waits_for_the_row_is_refused(sessions, monkeypatch):
    """A sequence is the clock: another session sees it move at once."""
    holder, worker = sessions
    holder.submit("k"), holder.claim()
    holder.execute("""CREATE SEQUENCE seconds;
        CREATE FUNCTION manual_clock() RETURNS timestamptz VOLATILE LANGUAGE sql
        AS 'SELECT to_timestamp(last_value) FROM seconds';
        UPDATE jobs SET lease_until = to_timestamp(30)""")
    title = TITLES["complete"]
    monkeypatch.setitem(LISTINGS, title, LISTINGS[title].replace("clock_timestamp()", "manual_clock()"))
    (pid,) = worker.one("SELECT pg_backend_pid()")

    holder.execute("BEGIN; SELECT FROM jobs FOR UPDATE")
    with ThreadPoolExecutor(1) as thread:
        report = thread.submit(worker.run, "complete")
        until(lambda: holder.one(f"SELECT pg_blocking_pids({pid})")[0])
        holder.execute("SELECT setval('seconds', 30); COMMIT")
        assert report.result()[0].rowcount == 0


def test_leases_that_expire_together_come_back_spread_out(db):
    for number in range(50):
        db.submit(str(number))
    db.claim(batch=50)
    db.execute("UPDATE jobs SET lease_until = now() - interval '1 hour'")
    db.run("sweep")
    waits = [wait for (wait,) in db.execute("SELECT extract(epoch FROM run_at - lease_until) FROM jobs")]
    assert 0 <= min(waits) < 0.5 < max(waits) <= 1


def test_a_redrive_keeps_the_job_and_its_generation_and_is_recorded(db):
    db.submit("k", payload='{"payment": 17}'), db.claim()
    assert db.run("redrive")[0].rowcount == 0
    db.execute("UPDATE jobs SET attempts = 8, lease_until = now() - interval '1 hour'")
    db.run("sweep")
    assert db.one("SELECT status, dead_reason FROM jobs") == ("DEAD", "out of attempts")
    assert [db.run("redrive")[0].rowcount for _ in range(2)] == [1, 0]
    assert db.one("SELECT job_id, generation, actor, note FROM redrives") == (1, 1, "Ada", "fixed")
    assert db.claim() == [(1, 2, "acme", "mail", {"payment": 17}, None)]
    assert db.one("SELECT attempts, dead_reason FROM jobs") == (1, None)


def test_a_poison_job_backs_off_as_the_answer_computes_and_dies(db, monkeypatch):
    """With the longest waits that the jitter allows."""
    monkeypatch.setitem(LISTINGS, "Leases", LISTINGS["Leases"].replace("random()", "1"))
    db.submit("k")
    waits = []
    while db.claim():
        db.execute("UPDATE jobs SET lease_until = now() - interval '1 hour'")
        db.run("sweep")
        waits += db.one("SELECT extract(epoch FROM run_at - lease_until) FROM jobs")
    assert (len(waits), sum(waits[:-1]), db.one("SELECT status FROM jobs")) == (
        8,
        seconds_until_dead(),
        ("DEAD",),
    )
    assert db.run("clean")[0].rowcount == 0


def test_a_request_key_belongs_to_its_tenant_and_outlives_its_job(db):
    def pass_two_days():
        db.execute("UPDATE jobs SET finished_at = finished_at - interval '2 days'")
        db.execute("UPDATE request_keys SET at = at - interval '2 days'")
        return [cursor.rowcount for cursor in db.run("clean")]

    assert [bool(db.submit("k", tenant=tenant)) for tenant in ("acme", "acme", "bo")] == [True, False, True]
    db.claim(), db.run("complete")
    assert pass_two_days() == [1, 0]
    assert db.one("SELECT count(*) FROM attempts") == (0,)
    assert db.submit("k") is None
    assert pass_two_days() == [0, 2]
    assert db.submit("k")


def nodes(plan):
    yield plan
    for child in plan.get("Plans", []):
        yield from nodes(child)


def test_among_300_000_jobs_each_statement_uses_its_index(db):
    """A third each are finished, delayed and ready. Half of all belong to one tenant."""
    db.execute("""
        INSERT INTO jobs (id, tenant, type, pool, priority, status, ready, run_at, finished_at)
        SELECT n, CASE WHEN n % 2 = 0 THEN 'big' ELSE 'shop ' || n % 1001 END, 'mail',
               CASE WHEN n % 7 = 0 THEN 'long' ELSE 'short' END, sign(n % 5 - 2),
               CASE WHEN n % 3 = 0 THEN 'SUCCEEDED' ELSE 'PENDING' END, n % 3 = 1,
               now() + CASE WHEN n % 3 = 2 THEN n ELSE -n END * interval '1 s' + interval '1 h' * (n % 3 / 2),
               CASE WHEN n % 3 = 0 THEN now() END
        FROM generate_series(1, 300000) n;
        INSERT INTO request_keys (tenant, key, payload_hash) SELECT 'big', n, 'a'
        FROM generate_series(1, 30000) n;
        ANALYZE jobs, request_keys""")
    explain = "EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) "
    asked = [("claim", {"last_tenant": last}, ["to_claim"]) for last in ("", "big", "shop 5", "zz")]
    asked += [("sweep", {}, ["to_expire", "to_miss", "to_wake"]), ("clean", {}, ["to_archive", "to_forget"])]
    for name, values, indexes in asked:
        for cursor, index in zip(db.run(name, explain, **values), indexes, strict=True):
            plan = cursor.fetchone()[0][0]["Plan"]
            assert index in {node.get("Index Name") for node in nodes(plan)}
            assert not {"Seq Scan", "Sort"} & {node["Node Type"] for node in nodes(plan)}
            assert plan["Shared Hit Blocks"] + plan["Shared Read Blocks"] < 60, (name, values)
    assert db.one("SELECT count(*) FROM jobs WHERE status = 'RUNNING'") == (3,)
