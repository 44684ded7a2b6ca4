"""Jobs as people write them, each with the faults that break it. The verdicts are reasoned, not recorded."""

import asyncio
import sqlite3
import threading
import uuid
from contextlib import closing, suppress
from types import SimpleNamespace
from unittest.mock import Mock

from jobqueue import handler
from tests.testing import fakes
from tests.testing.fakes import AsyncBank, Bank, Cache

JOBS = {}
"""Each test body, and the faults that break it alone."""

REPEATS = "crash lost_reply zombie"
ALL = "crash error lost_reply zombie"


def broken_by(faults):
    def note(body):
        JOBS[body] = set(faults.split())
        return body

    return note


safe = broken_by("")


def paying(job):
    """Make a test body of a job that must charge order 17 once."""

    def body(trial):
        bank, cache = trial.watch(Bank()), trial.watch(Cache(trial.now))
        trial.run(lambda: job(bank, cache))
        assert bank.total == 100

    body.__name__ = job.__name__
    return body


@broken_by(REPEATS)
@paying
def plain_charge(bank, _):
    bank.charge(17)


@safe
@paying
def stable_key(bank, _):
    bank.charge(17, key="order-17")


@broken_by(REPEATS)
@paying
def fresh_key(bank, _):
    bank.charge(17, key=str(uuid.uuid4()))


@broken_by(ALL)
@paying
def flag_afterwards(bank, cache):
    if not cache.get("paid"):
        bank.charge(17)
        cache.set("paid", 1)


@broken_by(ALL)
@paying
def flag_before(bank, cache):
    if not cache.get("paid"):
        cache.set("paid", 1)
        bank.charge(17)


@broken_by("zombie")
@paying
def ask_first(bank, _):
    if not bank.has(17):
        bank.charge(17)


@broken_by("zombie")
@paying
def lock_with_a_timeout(bank, cache):
    if not cache.lock("17", 45_000):
        raise RuntimeError("busy")
    try:
        if not bank.has(17):
            bank.charge(17)
    finally:
        cache.unlock("17")


@broken_by("zombie")
@paying
def lock_for_an_hour(bank, cache):
    if not cache.lock("17", 3_600_000):
        raise RuntimeError("busy")
    if not bank.has(17):
        bank.charge(17)


@broken_by("crash error lost_reply")
@paying
def lock_without_a_timeout(bank, cache):
    if not cache.lock("17"):
        raise RuntimeError("busy")
    try:
        if not bank.has(17):
            bank.charge(17)
    finally:
        cache.unlock("17")


@broken_by("crash error lost_reply")
@paying
def spin_on_a_lock(bank, cache):
    while not cache.lock("17"):
        pass
    bank.charge(17, key="17")
    cache.unlock("17")


@safe
@paying
def spin_on_a_lock_that_expires(bank, cache):
    while not cache.lock("17", 300_000):
        pass
    bank.charge(17, key="17")
    cache.unlock("17")


@broken_by("error")
@paying
def swallow_errors(bank, _):
    with suppress(OSError):
        bank.charge(17, key="17")


@safe
@paying
def retry_everything_forever(bank, _):
    while True:
        try:
            return bank.charge(17, key="17")
        except:  # noqa: E722, S112 - people do
            continue


@broken_by("error lost_reply")
@paying
def refund_on_failure(bank, cache):
    bank.charge(17, key="17")
    try:
        cache.set("paid", 1)
    except OSError:
        bank.refund(17)
        raise


@safe
@paying
def key_and_flag(bank, cache):
    if not cache.get("paid"):
        cache.set("paid", bank.charge(17, key="17"))


@broken_by("zombie")
@paying
def fresh_key_saved_first(bank, cache):
    key = cache.get("key")
    if key is None:
        cache.set("key", key := uuid.uuid4().hex)
    bank.charge(17, key=key)


@broken_by(REPEATS)
def patched_task(trial):
    bank = trial.patch("tests.testing.fakes.bank", Bank())
    trial.run(lambda: fakes.charge_task(17))
    assert bank.total == 100


@safe
def patched_task_with_a_key(trial):
    bank = trial.patch("tests.testing.fakes.bank", Bank())
    trial.run(lambda: fakes.charge_task(17, "17"))
    assert bank.total == 100


@broken_by(REPEATS)
def mail_through_a_mock(trial):
    mailer = trial.watch(Mock(), "mailer")
    trial.run(lambda: mailer.send("receipt"))
    mailer.send.assert_called_once_with("receipt")


@safe
def mail_at_least_once(trial):
    sent = []
    send = trial.watch(sent.append, "send")
    trial.run(lambda: send("receipt"))
    assert set(sent) == {"receipt"}


@broken_by(ALL)
def mail_through_a_session(trial):
    sent = []

    class Smtp:
        def __enter__(self):
            return self

        def __exit__(self, *_):
            pass

        def send(self, text):
            sent.append(text)

    smtp = trial.watch(Smtp)

    def job():
        with smtp() as session:
            session.send("receipt")

    trial.run(job)
    assert sent == ["receipt"]


@broken_by(REPEATS)
def nested_client(trial):
    client = trial.watch(SimpleNamespace(v1=SimpleNamespace(charges=Bank())), "client")
    trial.run(lambda: client.v1.charges.charge(17))
    assert client.v1.charges.total == 100


@broken_by(REPEATS)
def counter_in_a_dict(trial):
    counts = trial.watch({"views": 0}, "counts")

    def job():
        counts["views"] += 1

    trial.run(job)
    assert counts == {"views": 1}


@broken_by(REPEATS)
def async_charge(trial):
    bank = trial.watch(AsyncBank())

    async def job():
        await bank.charge(17)

    trial.run(job)
    assert bank.total == 100


@safe
def async_charges_with_keys(trial):
    bank = trial.watch(AsyncBank())

    async def job(orders):
        await asyncio.gather(*(bank.charge(order, key=order) for order in orders))

    trial.run(lambda: job([1, 2]))
    assert bank.total == 200


@safe
def ask_first_under_a_thread_lock(trial):
    bank, lock = trial.watch(Bank()), trial.watch(threading.Lock())

    def job():
        with lock:
            if not bank.has(17):
                bank.charge(17)

    trial.run(job)
    assert bank.total == 100


def syncing(job):
    """Make a test body of a job that runs for version 1, then 2, and must leave 2."""

    def body(trial):
        cache = trial.watch(Cache())
        trial.run(lambda: job(cache, 1), lambda: job(cache, 2))
        assert cache.get("version") == 2

    body.__name__ = job.__name__
    return body


@broken_by(ALL)
@syncing
def last_write_wins(cache, version):
    cache.set("version", version)


@broken_by("zombie")
@syncing
def compare_then_write(cache, version):
    if (cache.get("version") or 0) < version:
        cache.set("version", version)


@safe
@syncing
def conditional_write(cache, version):
    cache.set_if_newer("version", version)


def importing(job):
    """Make a test body of a handler that must charge three orders once each."""

    def body(trial):
        bank = trial.watch(Bank())

        @handler("import")
        def run(context):
            for order in range(int(context.lease.checkpoint or 0), int(context.lease.payload)):
                job(context, bank, order)

        trial.run((run, "3"))
        assert sorted(bank.charges) == [(0, 100), (1, 100), (2, 100)]

    body.__name__ = job.__name__
    return body


@broken_by(REPEATS)
@importing
def checkpoint_afterwards(context, bank, order):
    bank.charge(order)
    context.checkpoint(str(order + 1))


@broken_by("crash error")
@importing
def checkpoint_before(context, bank, order):
    context.checkpoint(str(order + 1))
    bank.charge(order, key=order)


@safe
@importing
def checkpoint_and_key(context, bank, order):
    bank.charge(order, key=order)
    context.checkpoint(str(order + 1))


SCHEMA = (
    "CREATE TABLE done (id INTEGER PRIMARY KEY)",
    "CREATE TABLE account (balance INTEGER)",
    "INSERT INTO account VALUES (0)",
)
CREDIT = "UPDATE account SET balance = balance + 100"
CLAIM = "INSERT INTO done VALUES (17) ON CONFLICT DO NOTHING"

SQL_JOBS = {}
"""Jobs that must credit an account once, in SQL that both databases take."""


def crediting(faults):
    def note(job):
        def body(trial):
            def open_database():
                connection = sqlite3.connect(trial.folder / "shop.db")
                connection.execute("PRAGMA synchronous = OFF")
                return connection

            credit_once(trial, job, open_database)

        body.__name__ = job.__name__
        SQL_JOBS[job] = JOBS[body] = set(faults.split())
        return job

    return note


def credit_once(trial, job, factory, schema=SCHEMA):
    connect = trial.connect(factory)
    with connect() as db:
        for statement in schema:
            db.execute(statement)
    trial.run(lambda: job(connect()))
    assert connect().execute("SELECT balance FROM account").fetchone() == (100,)


@crediting(REPEATS)
def plain_update(db):
    db.execute(CREDIT)
    db.commit()


@crediting("")
def one_transaction(db):
    with db:
        if db.execute(CLAIM).rowcount:
            db.execute(CREDIT)


@crediting("")
def one_transaction_by_cursor(db):
    with closing(db), closing(db.cursor()) as cursor:
        cursor.execute(CLAIM)
        if cursor.rowcount:
            cursor.execute(CREDIT)
        db.commit()


@crediting("crash error lost_reply")
def two_transactions(db):
    if db.execute(CLAIM).rowcount:
        db.commit()
        db.execute(CREDIT)
    db.commit()


@crediting("zombie")
def select_first(db):
    with db:
        if not db.execute("SELECT id FROM done").fetchall():
            db.execute(CREDIT)
            db.execute(CLAIM)


@crediting("")
def select_first_with_a_unique_row(db):
    with db:
        if not list(db.execute("SELECT id FROM done")):
            db.execute(CREDIT)
            db.execute("INSERT INTO done VALUES (17)")


@crediting(REPEATS)
def unique_row_that_fails_each_retry(db):
    with db:
        db.execute("INSERT INTO done VALUES (17)")
        db.execute(CREDIT)


@crediting("error lost_reply")
def commit_in_finally(db):
    try:
        if db.execute(CLAIM).rowcount:
            db.execute(CREDIT)
    finally:
        db.commit()
