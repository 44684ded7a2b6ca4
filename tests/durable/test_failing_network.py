"""PostgreSQL as it's run: behind proxies and poolers, with failovers, publications and copied rows."""

# ruff: noqa: F811 - imported fixtures

import select
import socket
import threading
from contextlib import contextmanager, nullcontext, suppress

import psycopg
import pytest
from psycopg.conninfo import conninfo_to_dict

from exercises.system.postgres_server import start_temporary_server
from jobqueue import (
    Lease,
    Limits,
    ManualClock,
    StoreError,
    StrictPriority,
    SystemClock,
    WeightedBands,
    Worker,
    open_queue,
)
from jobqueue.stores.postgres import connection as postgres_connection
from tests.contract.observations import outcome
from tests.contract.together import run_together
from tests.durable.conftest import POLICY
from tests.durable.connections import database, pgbouncer, run, url_of, whole_life  # noqa: F401 - fixtures
from tests.patience import until

pytestmark = pytest.mark.slow


@contextmanager
def proxy(settings):
    """Yield a proxy's URL, and a function after which its open connections pass nothing on."""
    opened, silent = [], set()

    def pass_on(client):
        is_local = settings["host"].startswith("/")
        with client, socket.socket(socket.AF_UNIX if is_local else socket.AF_INET) as server, suppress(OSError):
            host, port = settings["host"], int(settings["port"])
            server.connect(f"{host}/.s.PGSQL.{port}" if is_local else (host, port))
            while data := (side := select.select([client, server], [], [])[0][0]).recv(65536):
                if client not in silent:
                    (server if side is client else client).sendall(data)

    def accept():
        with suppress(OSError):
            while True:
                opened.append(listener.accept()[0])
                threading.Thread(target=pass_on, args=(opened[-1],), daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        yield url_of(settings, host="127.0.0.1", port=listener.getsockname()[1]), lambda: silent.update(opened)


def test_a_silent_connection_is_given_up_and_replaced(database, clock, monkeypatch):
    with proxy(database) as (url, silence), open_queue(url, clock, POLICY) as queue:
        queue.submit("mail")
        queue._database._limit_millis = 1000
        monkeypatch.setattr(postgres_connection, "FRESH_MILLIS", 10**6)
        silence()
        with pytest.raises(StoreError, match="didn't respond for 1000 ms; it may have gone through"):
            queue.submit("mail")
        assert queue.view("J1").status == "PENDING"
        silence()
        assert queue.view("J1").status == "PENDING", "a read is repeated over a new connection"


def test_the_server_ends_the_transaction_of_a_client_that_went_silent(postgres, clock, monkeypatch):
    other = postgres.open(clock, POLICY)
    monkeypatch.setattr(postgres_connection, "ANSWER_MILLIS", 1000)
    silent = postgres.open(clock, POLICY, busy_timeout_millis=0)
    other.submit("mail")
    silent._database.begin()
    silent._database.read("SELECT 1 FROM jobs FOR UPDATE", {})
    other.cancel("J1")
    assert other.view("J1").status == "CANCELLED"
    with pytest.raises(StoreError):
        silent._database.commit()


@pytest.fixture
def one_connection(database):
    """Return the URL of a role that the server allows one connection."""
    name = database["dbname"]
    run(url_of(database), f"CREATE ROLE {name} LOGIN PASSWORD 'x' CONNECTION LIMIT 1")
    run(url_of(database), f"GRANT CREATE ON DATABASE {name} TO {name}")
    yield url_of(database, user=name, password="x")  # noqa: S106 - a role of this test
    run(url_of(database), f"DROP OWNED BY {name}; DROP ROLE {name}")


@pytest.mark.parametrize("retry_millis", [0, 10**6], ids=["it has just tried", "it tries again"])
@pytest.mark.parametrize("options", [{}, {"scheduler": WeightedBands()}], ids=["strict", "fair"])
def test_threads_share_the_open_connection_if_the_server_refuses_more(one_connection, options, retry_millis):
    with open_queue(one_connection, SystemClock(), POLICY, **options) as queue:
        pool = queue._connections
        pool._clock = ManualClock()
        pool.first.users += 1  # as if another thread used it
        assert queue.submit("mail") == "J1"
        pool.first.users -= 1
        pool._clock.advance(retry_millis)
        run_together(4, lambda _: [queue.submit("mail") for _ in range(5)])
        assert len(queue.poll_many("w", 60_000, 99)) == 21


def test_a_spare_connection_makes_room_for_the_one_that_polls(one_connection):
    with open_queue(one_connection) as queue:
        pool = queue._connections
        pool.first.users += 1  # as if another thread used it
        queue.close()
        until(
            lambda: outcome(queue.submit, "mail") == "J1"
        )  # the server takes a moment to see the other one go
        assert [connection.is_open for connection in pool.all] == [False, True]
        until(lambda: isinstance(outcome(queue.poll, "w", 60_000), Lease), seconds=30)


@pytest.mark.parametrize(
    ("given", "expected"),
    [({}, ("10", "jobkit")), ({"connect_timeout": 3, "application_name": "shop"}, ("3", "shop"))],
)
def test_a_urls_own_timeout_and_name_win(database, given, expected):
    with open_queue(url_of(database, **given)) as queue:
        used = queue._database._ensure_connection().info.get_parameters()
    assert (used["connect_timeout"], used["application_name"]) == expected


def test_a_server_that_never_answers_costs_one_connect_timeout(monkeypatch):
    timeouts = []

    def time_out(_url, *, connect_timeout, **_options):
        timeouts.append(connect_timeout)
        raise psycopg.errors.ConnectionTimeout("connection timeout expired")

    monkeypatch.setattr(postgres_connection.LimitedConnection, "connect", time_out)
    with pytest.raises(StoreError, match="timeout expired"):
        open_queue("postgresql://127.0.0.1/shop?connect_timeout=2")
    assert timeouts == ["2"]


def test_a_connection_that_became_read_only_is_replaced(postgres, clock):
    queue = postgres.open(clock, POLICY)
    queue._database.write("SET default_transaction_read_only = on", {})
    with pytest.raises(StoreError, match="read-only"):
        queue.submit("mail")
    assert queue.poll("w", 1000) is None
    assert queue.submit("mail")


def test_a_listener_notices_that_its_server_became_read_only(postgres, clock, monkeypatch):
    listener = postgres.open(clock, POLICY)._database
    monkeypatch.setattr(postgres_connection, "PING_MILLIS", 0)
    assert not listener.wait_for_change(0)
    assert not listener.wait_for_change(0)
    listener.write("SET default_transaction_read_only = on", {})
    with pytest.raises(StoreError, match="read-only"):
        listener.wait_for_change(0)


def test_a_listener_that_fails_does_not_make_its_waiters_spin(postgres, monkeypatch):
    queue, tries = postgres.open(SystemClock(), POLICY), []

    def fail(*_):
        tries.append(1)
        raise StoreError("too many connections")

    monkeypatch.setattr(postgres_connection.PostgresDatabase, "wait_for_change", fail)
    monkeypatch.setattr("jobqueue.stores.notifications._RETRY_MILLIS", 10**6)
    with queue.listening() as wait:
        for _ in range(10):
            wait(1)
    assert len(tries) == 1


def test_a_store_works_under_a_publication_of_all_tables(database, clock):
    run(url_of(database), "CREATE PUBLICATION everything FOR ALL TABLES")
    with open_queue(url_of(database), clock, POLICY, limits=Limits(max_queued=100)) as queue:
        assert not any(isinstance(answer, StoreError) for answer in whole_life(queue))
        queue._database._envelope.sent = 10**6  # so that the next commit does the upkeep
        queue.submit("mail")
    keyless = """SELECT relname FROM pg_class WHERE relnamespace = 'jobkit'::regnamespace AND relkind = 'r'
        AND relreplident <> 'f' AND oid NOT IN (SELECT indrelid FROM pg_index WHERE indisprimary)"""
    assert run(url_of(database), keyless) == []


def test_a_sequence_that_is_behind_is_moved_forward(postgres, clock):
    queue = postgres.open(clock, POLICY)
    queue.submit_many(["mail"] * 3)
    restart = f"ALTER TABLE {postgres.options['schema']}.jobs ALTER number RESTART WITH 1"
    run(postgres.url, restart)
    assert postgres.open(clock, POLICY).submit("mail") == "J4"
    with psycopg.connect(postgres.url) as own:
        for connection, job_id in ((None, "J5"), (own, "J6")):
            run(postgres.url, restart)
            with pytest.raises(StoreError, match=r"sequence jobs_number_seq was behind .* has been moved"):
                queue.submit("mail", connection=connection)
            assert queue.submit("mail", connection=connection) == job_id


@pytest.fixture
def pooled_url(database):
    """Return the URL of a PgBouncer in transaction mode, with one session of the server for all clients."""
    with pgbouncer(database, sessions=1) as url:
        yield url


@pytest.mark.parametrize("options", [{}, {"scheduler": WeightedBands()}], ids=["strict", "fair"])
def test_behind_pgbouncer_a_queue_and_its_worker_leave_nothing(pooled_url, options):
    with open_queue(pooled_url, SystemClock(), POLICY, **options) as queue:
        worker = Worker(
            queue, {"mail": lambda _: worker.stop()}, worker_id="w", lease_millis=30_000, idle_millis=(50, 50)
        )
        thread = threading.Thread(target=worker.run, daemon=True)
        thread.start()
        until(lambda: queue._store.notifier._waiting)
        with psycopg.connect(pooled_url) as own:
            queue.submit_once("k", "mail", connection=own)
        thread.join(30)
        assert queue.view("J1").status == "SUCCEEDED"
    left = """SELECT name FROM pg_prepared_statements UNION ALL SELECT pg_listening_channels()
        UNION ALL SELECT locktype FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()
        UNION ALL SELECT name FROM pg_settings WHERE source = 'session'
            AND name NOT IN ('application_name', 'client_encoding')"""
    assert run(pooled_url, left) == []


@pytest.fixture
def second_server():
    """Return the settings of a server of this test's own."""
    server = start_temporary_server()
    yield {"port": "5432", **conninfo_to_dict(server.get_uri())}
    server.stop()


def change_server_setting(url, name, value):
    run(url, f"ALTER SYSTEM SET {name} = '{value}'")
    run(url, "SELECT pg_reload_conf()")
    until(lambda: run(url, f"SHOW {name}") == [(value,)])


@pytest.mark.parametrize("is_pooled", [False, True], ids=["direct", "pooled"])
def test_commits_that_wait_for_a_standby_leave_no_sessions_behind(second_server, clock, is_pooled):
    url = url_of(second_server)
    waiting = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
    with (
        pgbouncer(second_server, sessions=5) if is_pooled else nullcontext(url) as queue_url,
        open_queue(queue_url, clock, POLICY) as queue,
    ):
        change_server_setting(url, "synchronous_standby_names", "away")
        queue._database._limit_millis = 500
        # The server's processes learn of the standby one by one.
        until(lambda: isinstance(outcome(queue.submit, "mail"), StoreError))
        with pytest.raises(StoreError, match="didn't respond for 500 ms; it may have gone through"):
            queue.submit("last")
        until(lambda: run(url, waiting) == [(0,)])
    assert run(url, "SELECT count(*) FROM jobkit.jobs WHERE type = 'last'") == [(1,)]


@pytest.mark.parametrize("way", ["URL", "environment", "service file"])
def test_of_several_hosts_the_writable_one_is_chosen(second_server, database, way, monkeypatch, tmp_path):
    run(url_of(second_server), f"CREATE DATABASE {database['dbname']}")
    change_server_setting(url_of(second_server), "default_transaction_read_only", "on")
    both = {name: f"{second_server[name]},{database[name]}" for name in ("host", "port")}
    rest = {name: value for name, value in database.items() if name not in both}
    if way == "URL":
        rest |= both
    elif way == "environment":
        monkeypatch.setenv("PGHOST", both["host"])
        monkeypatch.setenv("PGPORT", both["port"])
    else:
        (tmp_path / "services").write_text(f"[shop]\nhost={both['host']}\nport={both['port']}\n")
        monkeypatch.setenv("PGSERVICEFILE", str(tmp_path / "services"))
        rest["service"] = "shop"

    with open_queue(url_of(rest)) as queue:
        assert queue.submit("mail") == "J1"

    # The user's own choice wins.
    if way == "environment":
        monkeypatch.setenv("PGTARGETSESSIONATTRS", "any")
    elif way == "service file":
        with (tmp_path / "services").open("a") as services:
            services.write("target_session_attrs=read-only\n")
    else:
        rest["target_session_attrs"] = "any"
    with pytest.raises(StoreError, match="read-only transaction"):
        open_queue(url_of(rest))


def test_a_single_read_only_server_can_still_be_read(database):
    with open_queue(url_of(database)) as queue:
        queue.submit("mail")
        run(url_of(database), f"ALTER DATABASE {database['dbname']} SET default_transaction_read_only = on")
        queue.close()
        assert queue.view("J1").type == "mail"


@pytest.mark.parametrize("is_idle", [False, True])
def test_outdated_statements_are_prepared_again(database, clock, monkeypatch, is_idle):
    """A transaction's first statement starts again. A later one fails once, with true advice."""

    def change_type(table, column, length):
        run(url_of(database), f"ALTER TABLE jobkit.{table} ALTER {column} TYPE varchar({length})")

    monkeypatch.setattr(postgres_connection, "FRESH_MILLIS", 0 if is_idle else 10**6)
    with open_queue(url_of(database), clock, POLICY, scheduler=StrictPriority()) as queue:
        queue.submit_many([{"type": "mail", "payload": payload} for payload in "abc"])
        assert queue.poll("w", 1000).payload == "a"
        change_type("jobs", "payload", 100)
        assert queue.poll("w", 1000).payload == "b"

        later = queue._database
        later.begin()
        later.read("SELECT 1", {})
        later.read("SELECT type FROM paused", {})
        later.commit()
        change_type("paused", "type", 100)
        later.begin()
        later.read("SELECT 1", {})
        with pytest.raises(StoreError, match=r"cached plan .* so you can try again"):
            later.read_last("SELECT type FROM paused", {})
        later.begin()
        later.read("SELECT 1", {})
        assert later.read_last("SELECT type FROM paused", {}) == []


@pytest.mark.parametrize(("schema", "kept"), [("x" * 64, "x" * 63), ("é" * 32, "é" * 31)])
def test_a_schema_name_that_the_server_cuts_is_rejected_with_the_name_that_it_has(database, schema, kept):
    with pytest.raises(ValueError, match=f"after 63 bytes.*pass schema='{kept}'$"):
        open_queue(url_of(database), schema=schema)
    with open_queue(url_of(database), schema=kept) as queue:
        queue.submit("mail")
    with psycopg.connect(url_of(database)) as connection:
        assert connection.execute(f'SELECT type FROM "{schema}".jobs').fetchall() == [("mail",)]
