"""A worker inside somebody's application: deployments, what one job leaves behind, logging, a shared file."""

import asyncio
import gc
import os
import re
import signal
import subprocess
import sys
import weakref
from contextvars import ContextVar
from itertools import takewhile

import pytest

from jobqueue import (
    ManualClock,
    PermanentError,
    RetryPolicy,
    StoreError,
    StrictPriority,
    open_queue,
)
from tests.databases import need_postgres, sqlite_place
from tests.patience import until
from tests.systems import need_library, need_program
from tests.worker.boards import ROOT, ends_with, says, untimed, worker_process
from webui.live.opening import strip_url_secrets

POLICY = RetryPolicy(3, 1000, 60_000)
POSIX = pytest.mark.skipif(os.name == "nt", reason="Windows has no such signals")


# -- deployments -------------------------------------------------------------------------------------------


def test_no_number_of_stops_buries_a_job_that_checkpoints(tmp_path, clock, make_worker):
    def export(context):
        context.checkpoint(str(int(context.lease.checkpoint or 0) + 1))
        worker.stop()
        assert context.wait(20_000)
        raise RuntimeError("stopped early")

    with sqlite_place(tmp_path).open(clock, POLICY) as queue:
        queue.submit("mail")
        for _ in range(5):
            (worker := make_worker(export, queue, grace_millis=0)).run()
        assert [attempt.outcome for attempt in queue.history("J1")] == ["released"] * 5
        lease = queue.poll("w", 1000)
    assert (lease.attempt, lease.checkpoint) == (1, "5")


@pytest.mark.parametrize(
    ("error", "waits", "status", "attempts"),
    [(None, True, "SUCCEEDED", 1), (PermanentError(), True, "DEAD", 1), (ValueError(), False, "PENDING", 1)],
    ids=["returns", "permanent", "fails within its grace"],
)
def test_an_ending_that_the_stop_did_not_cause_counts(queue, make_worker, error, waits, status, attempts):  # noqa: PLR0917
    def work(context):
        worker.stop()
        assert not waits or context.wait(20_000)
        if error:
            raise error

    queue.submit("mail")
    (worker := make_worker(work, grace_millis=0 if waits else 1000)).run()
    assert (queue.view("J1").status, queue.view("J1").attempts) == (status, attempts)


def test_an_async_handler_that_ignores_the_stop_is_cancelled(queue, make_worker):
    cleaned = []

    async def stream(_):
        try:
            worker.stop()
            await asyncio.Event().wait()
        finally:
            cleaned.append(True)

    queue.submit("mail")
    (worker := make_worker(stream, grace_millis=0)).run()
    assert (cleaned, queue.view("J1").status, queue.view("J1").attempts) == ([True], "PENDING", 0)


DEAF = "import threading\n@handler('mail')\ndef mail(_):\n    print('begun')\n    threading.Event().wait()"


@POSIX
@pytest.mark.slow
def test_the_command_releases_a_job_whose_handler_ignores_the_stop(tmp_path):
    with worker_process(tmp_path, DEAF, "--grace", "0") as (queue, process):
        queue.submit("mail")
        says(process, "begun")
        assert ends_with(process, signal.SIGTERM)[0] == 0
        assert (queue.view("J1").status, queue.view("J1").attempts) == ("PENDING", 0)


# -- one job and the next ----------------------------------------------------------------------------------


def test_a_context_variable_does_not_reach_the_next_job(queue, make_worker):
    tenant = ContextVar("tenant", default="nobody")

    def work(_):
        seen = tenant.get()
        tenant.set("acme")
        return seen

    queue.submit_many(["mail", "mail"])
    make_worker(work, batch=2).run_once()
    assert [queue.view(job).result for job in ("J1", "J2")] == ["nobody", "nobody"]


class Data:
    pass


def keeps_its_error(data):  # noqa: ARG001 - a variable of the frame
    error = ValueError("no")
    raise error


def wraps_an_error(data):
    try:
        keeps_its_error(data)
    except ValueError as error:
        raise ExceptionGroup("all", [error]) from None


async def fails_in_a_task(data):
    await asyncio.create_task(asyncio.to_thread(int))
    keeps_its_error(data)


@pytest.mark.parametrize("fails", [keeps_its_error, wraps_an_error, fails_in_a_task])
def test_a_failed_handlers_memory_is_free_for_the_next_job(queue, make_worker, fails):
    made = []

    def big(_):
        made.append(weakref.ref(data := Data()))
        return fails(data)

    queue.submit_many(["big", "look"])
    gc.disable()
    try:
        make_worker({"big": big, "look": lambda _: repr(made[0]() is None)}, batch=2).run_once()
    finally:
        gc.enable()
    assert ("keeps_its_error" in queue.traceback("J1"), queue.view("J2").result) == (True, "True")


DJANGO = """
import django, psycopg
from django.conf import settings
place = psycopg.conninfo.conninfo_to_dict({url!r})
database = {{"ENGINE": "django.db.backends.postgresql", "NAME": place.pop("dbname"), "OPTIONS": place}}
settings.configure(DATABASES={{"default": database | {{"CONN_MAX_AGE": 600, "CONN_HEALTH_CHECKS": True}}}})
django.setup()
from asgiref.sync import sync_to_async
from django.db import connection

@handler("sync")
def query(_):
    with connection.cursor() as cursor:
        return cursor.execute("SELECT pg_backend_pid()").fetchone()[0]

@handler("async")
async def later(context):
    return await sync_to_async(query)(context)
"""


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["sync", "async"])
def test_a_dropped_django_connection_fails_no_later_job(tmp_path, kind):
    need_library("django")
    url = need_postgres()
    with (
        worker_process(tmp_path, DJANGO.format(url=url)) as (queue, process),
        need_library("psycopg").connect(url, autocommit=True) as server,
    ):
        for job in ("J1", "J2"):
            queue.submit(kind)
            says(process, f"{job} leased")
            assert process.stdout.readline().endswith(f"{job} done\n")
            server.execute("SELECT pg_terminate_backend(%s, 20000)", [int(queue.view(job).result)])


# -- the log -----------------------------------------------------------------------------------------------

BROKEN = "import logging, logging.config\n{}\n@handler('mail')\ndef mail(_):\n    {}\n    return 1 / 0"
DISABLING = "logging.config.dictConfig({'version': 1})"
TO_A_FILE = "logging.basicConfig(filename='app.log')"


@POSIX
@pytest.mark.slow
@pytest.mark.parametrize(
    ("at_import", "in_the_job"),
    [
        ("", ""),
        (DISABLING, ""),
        ("", DISABLING),
        (TO_A_FILE, ""),
        ("logging.basicConfig()", ""),
        ("logging.disable()", ""),
    ],
)
def test_a_traceback_is_printed_once_whatever_the_application_does_to_logging(tmp_path, at_import, in_the_job):
    with worker_process(tmp_path, BROKEN.format(at_import, in_the_job), "--max-attempts", "1") as (
        queue,
        process,
    ):
        queue.submit("mail")
        first = process.stdout.readline()
        lines = [first, *takewhile(lambda line: "J1 failed" not in line, process.stdout)]
    assert untimed(first) != first
    assert "".join(lines).count("return 1 / 0") == 1
    assert at_import != TO_A_FILE or "return 1 / 0" in (tmp_path / "app.log").read_text(encoding="utf-8")


@pytest.mark.slow
def test_under_nohup_a_closed_terminal_does_not_stop_a_worker(tmp_path):
    with worker_process(tmp_path, "mail = handler('mail')(id)", before=[need_program("nohup")]) as (
        queue,
        process,
    ):
        says(process, "works on")
        process.send_signal(signal.SIGHUP)
        queue.submit("mail")
        until(lambda: queue.view("J1").status == "SUCCEEDED" or process.poll() is not None)
        assert queue.view("J1").status == "SUCCEEDED"


@pytest.mark.parametrize(
    ("url", "shown"),
    [
        ("postgresql://ada:p%40ss@a:1,b:2/shop?sslmode=require", "postgresql://a:1,b:2/shop"),
        ("postgresql://a,b:2/shop", "postgresql://a,b:2/shop"),
        ("postgresql:///shop?host=a,b&port=7", "postgresql://a:7,b:7/shop"),
        ("postgresql://[::1]:5432/my%20shop", "postgresql://[::1]:5432/my%20shop"),
        ("postgresql://ada@/shop?host=/run/postgresql", "postgresql://%2Frun%2Fpostgresql/shop"),
        ("postgresql://", "postgresql:///"),
    ],
)
def test_a_store_is_shown_as_a_valid_url_without_secrets(url, shown):
    need_library("psycopg")
    assert strip_url_secrets(url) == strip_url_secrets(shown) == shown


# -- a shared SQLite file ----------------------------------------------------------------------------------


@pytest.mark.parametrize(("renewal_millis", "is_named"), [(2000, True), (0, False)], ids=["locked", "down"])
def test_a_lease_that_is_lost_behind_the_write_lock_is_explained(  # noqa: PLR0917
    tmp_path, clock, make_worker, caplog, renewal_millis, is_named
):
    def renew(*_):
        clock.advance(renewal_millis)
        raise StoreError("no answer")

    def work(_):
        clock.advance(1000)
        worker.beat()
        clock.advance(3000)

    with sqlite_place(tmp_path).open(clock, POLICY) as queue:
        queue.submit("mail")
        queue.renew = renew
        (worker := make_worker(work, queue)).run_once()
    assert ("one write lock for the whole file" in caplog.text) == is_named


def printed(words):
    """Return the manual's block of Python that has these words."""
    blocks = re.findall(
        r"```python\n(.*?)```", (ROOT / "docs/writing-jobs.md").read_text(encoding="utf-8"), re.DOTALL
    )
    (block,) = (block for block in blocks if words in block)
    return block


OPENING = """
import sys
from jobqueue import open_queue
url, is_sqlite = sys.argv[1], sys.argv[1].startswith("sqlite")
queue = open_queue(url, **({} if is_sqlite else {"schema": "recipes"}))
"""
APPLICATIONS = {
    "django": """
import django, psycopg
from django.conf import settings
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"}}
IMMEDIATE
if not is_sqlite:
    place = psycopg.conninfo.conninfo_to_dict(url)
    DATABASES["default"] = {"ENGINE": "django.db.backends.postgresql", "NAME": place.pop("dbname")}
    DATABASES["default"]["OPTIONS"] = place
settings.configure(DATABASES=DATABASES)
django.setup()
from django.db import connection, models, transaction
class Order(models.Model):
    cents = models.IntegerField()
    class Meta:
        app_label, db_table = "shop", "orders"
with connection.schema_editor() as editor:
    editor.create_model(Order)
orders = Order.objects.count
if is_sqlite:
    import sqlite3
    with transaction.atomic():  # it has the write lock before its first write
        try:
            sqlite3.connect("shop.db", timeout=0).execute("BEGIN IMMEDIATE")
            sys.exit("the transaction is deferred")
        except sqlite3.OperationalError:
            pass
""",
    "sqlalchemy": """
from sqlalchemy import create_engine, orm
engine = create_engine(url.replace("postgresql:", "postgresql+psycopg:"))
Session = orm.sessionmaker(engine)
class Order(orm.declarative_base()):
    __tablename__ = "orders"
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    cents: orm.Mapped[int]
Order.metadata.create_all(engine)
orders = lambda: Session().query(Order).count()
""",
}
ORDERING = """
class Failing:
    def submit(self, *args, **options):
        queue.submit(*args, **options)
        raise KeyError

place_order(queue, 100)
try:
    place_order(Failing(), 200)
except KeyError:
    print(orders(), [queue.payload(job.id) for job in queue.list_jobs()])
"""


@pytest.mark.slow
@pytest.mark.parametrize("store", ["sqlite", "postgres"])
@pytest.mark.parametrize(
    ("library", "words"), [("django", "transaction.atomic"), ("sqlalchemy", "Session.begin")]
)
def test_the_manuals_recipes_commit_an_order_and_its_job_together(tmp_path, store, library, words):
    need_library(library)
    application = APPLICATIONS[library].replace("\nIMMEDIATE\n", "\n" + printed("transaction_mode"))
    url = "sqlite:///shop.db" if store == "sqlite" else need_postgres()
    command = [sys.executable, "-c", OPENING + application + printed(words) + ORDERING, url]
    try:
        said = subprocess.check_output(
            command, cwd=tmp_path, env=os.environ | {"PYTHONPATH": str(ROOT)}, text=True
        )
    finally:
        if store == "postgres":
            with need_library("psycopg").connect(url) as server:
                server.execute("DROP SCHEMA IF EXISTS recipes CASCADE; DROP TABLE IF EXISTS orders")
    assert said == """1 ['{"order":1}']\n"""


DJANGO_TEST = """
import django
from django.conf import settings
settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"}})
django.setup()
from django.db import connection, models
from jobqueue import JobQueue, ManualClock, RetryPolicy, Worker
class Order(models.Model):
    cents = models.IntegerField()
    class Meta:
        app_label = "shop"
def invoice(context):
    return Order.objects.get(pk=context.json()["order"]).cents
def setUpModule():
    connection.creation.create_test_db(verbosity=0)  # in memory, as under `manage.py test`
    with connection.schema_editor() as editor:
        editor.create_model(Order)
"""


@pytest.mark.slow
def test_the_manuals_test_of_a_handler_passes_in_django(tmp_path):
    need_library("django")
    (tmp_path / "test_shop.py").write_text(DJANGO_TEST + printed("TransactionTestCase"), encoding="utf-8")
    command, environment = [sys.executable, "-m", "unittest"], os.environ | {"PYTHONPATH": str(ROOT)}
    ran = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert (ran.returncode, "Ran 1 test" in ran.stderr) == (0, True), ran.stderr


# -- producers ---------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("given", "order"),
    [
        ({}, "J1 J3 J2"),
        ({"policy": POLICY}, "J1 J3 J2"),
        ({"scheduler": StrictPriority()}, "J1 J2 J3"),
        ({"time": ManualClock(), "policy": POLICY}, "J1 J3 J2"),
    ],
)
def test_a_queue_is_fair_unless_a_scheduler_is_named(given, order):
    queue = open_queue("memory:", **given)
    queue.submit_many([{"type": "mail", "tenant": tenant} for tenant in "aab"])
    assert queue.next_up(3) == order.split()
