"""A role's timeouts apply to a queue's ordinary calls, but not to its work on whole tables.

The queue's own `statement_timeout` ends only a wait for locked jobs.
"""

from contextlib import ExitStack

import psycopg
import pytest

from jobqueue import Limits, ManualClock, StoreError, WeightedBands, open_queue
from jobqueue.stores import schema, secondary_indexes, statements
from jobqueue.stores.postgres import connection, envelope
from tests.durable.conftest import POLICY
from tests.durable.connections import database, pgbouncer, run, url_of  # noqa: F401 - a fixture
from tests.patience import until

pytestmark = pytest.mark.slow

TIMEOUTS = ("statement_timeout", "transaction_timeout")
# The server's clock can't be moved. So a statement says which timeouts it has, instead of outlasting them.
NOTE = """
    INSERT INTO public.seen SELECT setting FROM pg_settings
    WHERE name IN ('statement_timeout', 'transaction_timeout')
"""


def set_for_role(settings, name, value):
    """Set a timeout for new sessions, if this server's version has it."""
    if run(url_of(settings), f"SELECT name FROM pg_settings WHERE name = '{name}'"):
        run(url_of(settings), f"ALTER ROLE CURRENT_USER IN DATABASE {settings['dbname']} SET {name} = {value}")


@pytest.fixture(params=["direct", "behind PgBouncer"])
def url(request, database):  # noqa: F811
    """Return the URL of a database whose role has timeouts of ten minutes."""
    run(url_of(database), "CREATE TABLE public.seen (setting text)")
    for name in TIMEOUTS:
        set_for_role(database, name, 600_000)
    with ExitStack() as stack:
        is_direct = request.param == "direct"
        yield url_of(database) if is_direct else stack.enter_context(pgbouncer(database, sessions=1))


def seen(url):
    """Return the timeouts that were noted since the last call."""
    return {setting for (setting,) in run(url, "DELETE FROM public.seen RETURNING setting")}


def assert_ordinary_calls_keep_the_timeouts(url, queue):
    run(
        url,
        f"""CREATE FUNCTION public.note() RETURNS trigger LANGUAGE plpgsql
        AS $$ BEGIN {NOTE}; RETURN NULL; END $$;
        CREATE TRIGGER note AFTER INSERT OR UPDATE ON jobkit.jobs
        FOR EACH ROW EXECUTE FUNCTION public.note()""",
    )
    queue.cancel(queue.submit("mail"))
    with psycopg.connect(url) as own:
        queue.submit("mail", connection=own)
        own.execute(NOTE)
    assert seen(url) == {"600000"}


def test_an_index_is_built_without_them(url, monkeypatch):
    group = secondary_indexes.NEEDS["figures"]
    monkeypatch.setitem(
        secondary_indexes.NEEDS, "figures", group._replace(statements=[*group.statements, NOTE])
    )
    with open_queue(url, limits=Limits(max_queued=10)) as queue:
        assert seen(url) == {"0"}
        assert_ordinary_calls_keep_the_timeouts(url, queue)


def test_a_migration_runs_without_them(url, monkeypatch):
    open_queue(url).close()
    monkeypatch.setattr(schema, "MIGRATIONS", (*schema.MIGRATIONS, (NOTE,)))
    with open_queue(url) as queue:
        assert seen(url) == {"0"}
        assert_ordinary_calls_keep_the_timeouts(url, queue)


def test_a_change_of_aging_ranks_the_backlog_without_them(url, monkeypatch):
    monkeypatch.setattr(statements, "RANK_AGAIN", NOTE)
    with open_queue(url, scheduler=WeightedBands(aging_millis=1000)) as queue:
        assert seen(url) == {"0"}
        assert_ordinary_calls_keep_the_timeouts(url, queue)


def test_patience_covers_a_transaction_whose_begin_is_not_sent_yet(url):
    with open_queue(url) as queue:
        queue._database.begin()
        with queue._database.patiently():
            queue._database.write(NOTE, {})
        queue._database.commit()
    assert seen(url) == {"0"}


def test_a_statement_timeout_ends_a_blocked_call_and_counts_for_those_behind_it(database):  # noqa: F811
    with open_queue(url_of(database), ManualClock(), POLICY) as queue, psycopg.connect(url_of(database)) as own:
        queue.submit_once("k", "mail", connection=own)
        queue._database._connection.execute("SET statement_timeout = 200")
        with pytest.raises(StoreError, match="statement timeout"):
            queue.submit_once("k", "mail")
        assert queue._database.wait_limit.millis_left() < 30_000


def test_an_idle_session_timeout_fails_no_call_and_spares_the_listener(database):  # noqa: F811
    sessions = (
        "SELECT pid FROM pg_stat_activity WHERE application_name = 'jobkit' AND datname = current_database()"
    )
    set_for_role(database, "idle_session_timeout", 1000)
    with open_queue(url_of(database)) as queue, ExitStack() as stack:
        listener = queue._database.new_connection()
        stack.callback(listener.close)
        listener.wait_for_change(0)
        queue.submit("mail")
        ours = (queue._database._connection.info.backend_pid,)
        until(lambda: ours not in run(url_of(database), sessions))
        assert queue.submit("mail") == "J2"
        assert run(url_of(database), sessions).count((listener._connection.info.backend_pid,)) == 1


# -- the queue's own limit on a query that waits for jobs ----------------------------------------------------

WAITING_CALLS = {
    "complete": lambda queue, lease: queue.complete(lease.job_id, lease.token),
    "fail": lambda queue, lease: queue.fail(lease.job_id, lease.token, "disk full"),
    "cancel": lambda queue, lease: queue.cancel(lease.job_id),
    "view": lambda queue, lease: queue.view(lease.job_id),
    "redrive_many": lambda queue, lease: queue.redrive_many([lease.job_id], actor="ada", note="fixed"),
}


def leased(queue):
    queue.submit("mail")
    return queue.poll("A", 60_000)


@pytest.mark.sampled(5)
@pytest.mark.parametrize("is_expired", [False, True])
@pytest.mark.parametrize("name", WAITING_CALLS)
def test_a_wait_for_a_job_ends_without_its_lock_timeout(url, database, monkeypatch, name, is_expired):  # noqa: F811
    # As when a waiter moves up in the row's line again and again. The sequence counts despite a rollback.
    endless = "SELECT set_config('lock_timeout', '0', true), nextval('public.limited')"
    monkeypatch.setattr(connection, "LIMIT_QUERY", f"{endless} FROM ({envelope.LIMIT_QUERY}) AS limited")
    run(url, "CREATE SEQUENCE public.limited")
    clock = ManualClock()
    with (
        open_queue(url, clock, POLICY, busy_timeout_millis=50) as queue,
        psycopg.connect(url_of(database)) as frozen,
    ):
        lease = leased(queue)
        frozen.execute("SELECT FROM jobkit.jobs FOR UPDATE")
        if is_expired or name == "view":  # a view waits only for a job that is due
            clock.advance(60_000)
        for _ in range(2):  # the second call finds its statements prepared
            with pytest.raises(StoreError, match="kept it locked for 50 ms; nothing was changed"):
                WAITING_CALLS[name](queue, lease)
    assert run(url, "SELECT last_value FROM public.limited") == [(2,)]


@pytest.mark.parametrize("name", ["complete", "fail"])
def test_a_slow_statement_is_not_cut_off(url, name):
    with open_queue(url, ManualClock(), POLICY, busy_timeout_millis=50) as queue:
        leases = [leased(queue), leased(queue)]
        # Each write outlasts any limit but the role's.
        run(
            url,
            f"""CREATE FUNCTION public.slow() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
                WHILE current_setting('statement_timeout') <> '10min' LOOP END LOOP; {NOTE}; RETURN NULL;
            END $$;
            CREATE TRIGGER slow AFTER UPDATE ON jobkit.jobs FOR EACH ROW EXECUTE FUNCTION public.slow()""",
        )
        for lease in leases:
            WAITING_CALLS[name](queue, lease)
            assert queue.view(lease.job_id).status != "RUNNING"
    assert seen(url) == {"600000"}


def test_the_limit_is_only_for_an_ordinary_transactions_first_query(url):
    timeouts = "SELECT current_setting('statement_timeout') FROM totals FOR UPDATE"
    with open_queue(url) as queue:
        own = queue._database
        own.begin()
        assert [own.read(timeouts, {}), own.read(timeouts, {})] == [[("30100ms",)], [("10min",)]]
        own.begin()
        assert own.read(f"{timeouts} SKIP LOCKED", {}) == [("10min",)]
        own.begin()
        with own.patiently():
            assert own.read(timeouts, {}) == [("0",)]


def test_the_second_try_hardly_waits_for_a_lock(url):
    slow_at_first = """
        SELECT current_setting('lock_timeout') FROM totals,
        pg_sleep(CASE current_setting('statement_timeout') WHEN '10min' THEN 0 ELSE 600 END) FOR UPDATE
    """
    with open_queue(url, busy_timeout_millis=200) as queue:
        queue._database.begin()
        assert queue._database.read(slow_at_first, {}) == [("100ms",)]


def test_a_shorter_statement_timeout_still_ends_the_wait_for_a_job(database):  # noqa: F811
    with open_queue(url_of(database)) as queue, psycopg.connect(url_of(database)) as frozen:
        queue.submit("mail")
        frozen.execute("SELECT FROM jobkit.jobs FOR UPDATE")
        queue._database._connection.execute("SET statement_timeout = 500")
        with pytest.raises(StoreError, match="statement timeout"):
            queue.cancel("J1")
