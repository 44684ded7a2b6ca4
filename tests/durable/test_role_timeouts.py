"""A role's timeouts apply to a queue's ordinary calls, but not to its work on whole tables."""

from contextlib import ExitStack

import psycopg
import pytest

from jobqueue import Limits, ManualClock, StoreError, WeightedBands, open_queue
from jobqueue.stores import aging, schema, secondary_indexes
from tests.durable.conftest import POLICY
from tests.durable.test_failing_network import database, pgbouncer, run, url_of  # noqa: F401 - a fixture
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
    monkeypatch.setattr(aging, "_RANK_AGAIN", NOTE)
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
