"""Jobs on SQLAlchemy, sync and async. They run on SQLite and on PostgreSQL, with the same verdicts."""

import asyncio
import datetime
import os
import sqlite3
from contextlib import suppress

import httpx
import psycopg
import pytest
import respx
import sqlalchemy as sa
from settings import POSTGRES
from sqlalchemy import orm
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from verdicts import injected, refused, safe, unsafe


class Base(orm.DeclarativeBase):
    pass


class Wallet(Base):
    __tablename__ = "wallet"
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    balance: orm.Mapped[int] = orm.mapped_column(default=0)
    claimed: orm.Mapped[datetime.datetime | None]
    updated: orm.Mapped[datetime.datetime] = orm.mapped_column(
        server_default=sa.func.now(), onupdate=sa.func.now()
    )


class Invoice(Base):
    __tablename__ = "invoice"
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    name: orm.Mapped[str]


class Done(Base):
    __tablename__ = "done"
    key: orm.Mapped[str] = orm.mapped_column(primary_key=True)


@pytest.fixture(scope="module")
def postgres():
    name = f"test_wallets_{os.getpid()}"
    url = sa.make_url(POSTGRES).set(drivername="postgresql+psycopg")
    admin = sa.create_engine(url, isolation_level="AUTOCOMMIT", poolclass=sa.NullPool)
    with admin.connect() as connection:
        connection.exec_driver_sql(f"CREATE DATABASE {name}")
        yield url.set(database=name)
        connection.exec_driver_sql(f"DROP DATABASE {name}")  # it fails if a connection is left


@pytest.fixture
def engine(request, tmp_path):
    engine = sa.create_engine(
        request.getfixturevalue("postgres") if POSTGRES else f"sqlite:///{tmp_path}/shop.db"
    )
    Base.metadata.drop_all(engine)
    Base.metadata.create_all(engine)
    run(engine, "INSERT INTO wallet (id, balance) VALUES (1, 0)")
    yield engine
    assert run(engine, "SELECT id, balance FROM wallet") == [(1, 0)]
    engine.dispose()


@pytest.fixture(params=["asyncpg", "psycopg_async"] if POSTGRES else ["aiosqlite"])
def async_engine(request, engine):
    engine = create_async_engine(engine.url.set(drivername=f"{engine.name}+{request.param}"))
    yield engine
    asyncio.run(engine.dispose())


def run(engine, *statements):
    with engine.begin() as connection:
        results = [connection.execute(sa.text(sql)) for sql in statements]
        return results[-1].all() if results[-1].returns_rows else None


def credit(session, key, how):
    wallet = session.get(Wallet, 1, with_for_update=how == "lock" or None)
    if session.get(Done, key) is None:
        session.add(Done(key=key))
        if how == "two commits":
            session.commit()
        wallet.balance = Wallet.balance + 100 if how == "sql" else wallet.balance + 100
    session.commit()


def credits_on(engine, how):
    def job(key):
        with orm.Session(engine) as session:
            credit(session, key, how)

    async def async_job(key):
        async with AsyncSession(engine) as session:
            await session.run_sync(credit, key, how)

    return [lambda key=key: (job if isinstance(engine, sa.Engine) else async_job)(key) for key in "ab"]


@unsafe(r"balance is 100, not 200.*with_for_update")
def test_a_lost_update(trial, engine):
    trial.run(*credits_on(engine, "read"))


@pytest.mark.parametrize("how", ["sql", "lock"])
@safe("" if POSTGRES else "This ran on SQLite")
def test_a_lost_update_cured(trial, engine, how):
    trial.run(*credits_on(engine, how))


@safe(faults=["crash"])
def test_a_new_rows_id_in_a_file_is_no_difference(trial, engine, tmp_path):
    def job(name):
        with orm.Session(engine) as session:
            invoice = session.scalar(sa.select(Invoice).filter_by(name=name)) or Invoice(name=name)
            session.add(invoice)
            session.commit()
            (tmp_path / name).write_text(f"invoice {invoice.id}")

    trial.run(lambda: job("ada"), lambda: job("bob"))


@unsafe(r"missing: wallet id=1.*skipped UPDATE wallet")
def test_two_commits(trial, engine):
    trial.run(credits_on(engine, "two commits")[0])


@unsafe(r"balance is 100, not 200")
def test_a_lost_update_async(trial, async_engine):
    trial.run(*credits_on(async_engine, "read"))


@safe()
def test_a_row_lock_async(trial, async_engine):
    trial.run(*credits_on(async_engine, "lock"))


async def pay(engine, headers):
    async with AsyncSession(engine) as session, session.begin(), httpx.AsyncClient(verify=False) as client:  # noqa: S501
        wallet = await session.scalar(sa.select(Wallet).with_for_update())
        if not wallet.balance:
            reply = await client.post("http://bank.test/charges", json={"cents": 100}, headers=headers)
            reply.raise_for_status()
            wallet.balance = 100


@unsafe(r"POST bank.test \(jobs_sqlalchemy.py:\d+\) took effect again")
def test_an_async_charge(trial, async_engine):
    with respx.mock:
        respx.post("http://bank.test/charges")
        trial.run(lambda: pay(async_engine, {}))


@safe()
def test_an_async_charge_with_a_key(trial, async_engine):
    with respx.mock:
        respx.post("http://bank.test/charges")
        trial.run(lambda: pay(async_engine, {"Idempotency-Key": "1"}))


@safe()
def test_a_savepoint_before_the_first_write(trial, engine):
    def job():
        with orm.Session(engine) as session, session.begin(), suppress(sa.exc.IntegrityError):
            with session.begin_nested():
                session.add(Done(key="a"))
            session.get(Wallet, 1).balance = Wallet.balance + 100

    trial.run(job)


@safe()
def test_a_session_that_is_never_closed(trial, engine):
    trial.run(lambda: credit(orm.Session(engine), "a", "lock"))


@safe()
def test_datetime_now_follows_the_story(trial, engine):
    def job():
        with orm.Session(engine) as session:
            now = datetime.datetime.now()  # noqa: DTZ005
            is_free = Wallet.claimed.is_(None) | (Wallet.claimed < now - datetime.timedelta(minutes=5))
            if not session.execute(sa.update(Wallet).where(is_free).values(claimed=now)).rowcount:
                raise RuntimeError("busy")
            session.commit()
            credit(session, "a", "sql")

    trial.run(job)


TRIGGER = (
    (
        """CREATE OR REPLACE FUNCTION log() RETURNS trigger LANGUAGE plpgsql
        AS 'BEGIN INSERT INTO log VALUES (1); RETURN NEW; END'""",
        "CREATE TRIGGER logged AFTER UPDATE OR INSERT ON wallet FOR EACH ROW EXECUTE FUNCTION log()",
    )
    if POSTGRES
    else ("CREATE TRIGGER logged AFTER UPDATE ON wallet BEGIN INSERT INTO log VALUES (1); END",)
)


def test_triggers_and_cascades_are_compared_and_restored(engine):
    child = """CREATE TABLE child (
        id int PRIMARY KEY, "its wallet" int REFERENCES wallet ON DELETE CASCADE, t text UNIQUE)"""
    run(engine, child, "CREATE TABLE log (t int)", "INSERT INTO log VALUES (1), (1)", *TRIGGER)
    run(engine, "INSERT INTO child VALUES (1, 1, 'a'), (2, 1, 'b')")
    work = (
        "INSERT INTO wallet (id, balance) VALUES (2, 0) ON CONFLICT DO NOTHING",
        """UPDATE child SET "its wallet" = 2, t = 'c' WHERE id = 1""",
        "INSERT INTO child VALUES (3, 2, 'a') ON CONFLICT DO NOTHING",
        "DELETE FROM wallet WHERE id = 1",
        "UPDATE wallet SET balance = 5",
    )
    unsafe(r"extra: log \(t=1\)")(lambda trial: trial.run(lambda: run(engine, *work)))()
    assert sorted(run(engine, "SELECT * FROM child")) == [(1, 1, "a"), (2, 1, "b")]
    assert run(engine, "UPDATE wallet SET balance = 0", "SELECT count(*) FROM log") == [(3,)]
    run(engine, "DROP TABLE child", "DROP TABLE log")


def test_workers_share_no_session(engine):
    with orm.Session(engine) as session:
        refused("didn't open")(lambda trial: trial.run(lambda: credit(session, "a", "sql")))()


def test_a_session_in_the_tests_transaction(engine):
    with engine.connect() as connection:
        connection.begin()
        refused("didn't open")(lambda trial: trial.run(lambda: credit(orm.Session(connection), "a", "sql")))()


@refused("hasn't committed")
def test_rows_that_are_not_committed(trial, engine):
    with engine.connect() as connection:
        connection.execute(sa.text("UPDATE wallet SET balance = 1"))
        trial.run(*credits_on(engine, "sql"))


def test_a_database_in_memory():
    engine = sa.create_engine("sqlite://", poolclass=sa.StaticPool, connect_args={"check_same_thread": False})
    refused("Use a file")(lambda trial: trial.run(lambda: run(engine, "SELECT 1")))()
    engine.dispose()


def test_a_database_that_is_no_tests(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "elsewhere"))
    engine = sa.create_engine(
        sa.make_url(POSTGRES).set(drivername="postgresql+psycopg", database="postgres")
        if POSTGRES
        else f"sqlite:///{tmp_path}/shop.db"
    )
    refused("doesn't look like a test database")(lambda trial: trial.run(lambda: run(engine, "SELECT 1")))()
    engine.dispose()


@safe()
def test_a_database_that_the_body_creates(trial):
    engine = sa.create_engine(f"sqlite:///{trial.folder}/shop.db", poolclass=sa.NullPool)
    Base.metadata.create_all(engine)
    run(engine, "INSERT INTO wallet (id, balance) VALUES (1, 0)")
    trial.run(credits_on(engine, "sql")[0])


def update_despite(error, engine):
    with suppress(error):
        run(engine, "UPDATE wallet SET balance = 5")


@unsafe(r"can raise [\w.]+ without any effect", faults=["error"])
def test_a_closed_connection_stores_nothing(trial, engine):
    trial.run(lambda: update_despite(sa.exc.InterfaceError, engine))


@safe(r"Warning.*call at .* raises sqlalchemy.TimeoutError", faults=["error"])
def test_a_swallowed_pool_timeout_is_named(trial, engine):
    trial.run(lambda: update_despite(sa.exc.TimeoutError, engine))


@safe(faults=["error"])
def test_without_a_pool_there_is_no_pool_timeout(trial, engine):
    unpooled = sa.create_engine(engine.url, poolclass=sa.NullPool)
    trial.run(lambda: update_despite(sa.exc.TimeoutError, unpooled))


def test_an_error_has_its_drivers_details(async_engine):
    async def update():
        async with async_engine.begin() as connection:
            await connection.execute(sa.text("UPDATE wallet SET balance = 5"))

    errors = injected(lambda _: asyncio.run(update()))
    details = {
        (error.connection_invalidated, getattr(error.orig, "sqlstate" if POSTGRES else "sqlite_errorcode"))
        for error in errors
        if isinstance(error, sa.exc.OperationalError)
    }
    real = {"asyncpg": (True, "08003"), "psycopg": (True, None), "aiosqlite": (False, sqlite3.SQLITE_IOERR)}
    assert details == {real[async_engine.driver]}


def test_a_jobs_own_error_is_no_disconnect(engine):
    disconnects = set()

    def job(_):
        try:
            run(engine, "INSERT INTO wallet (id, balance) VALUES (1, 0)")
        except sa.exc.IntegrityError as error:
            disconnects.add(error.connection_invalidated)

    injected(job)
    assert disconnects == {False}


def driver_connect(trial, engine):
    return trial.connect(lambda: psycopg.connect(POSTGRES, dbname=engine.url.database))


@pytest.mark.skipif(not POSTGRES, reason="it tests psycopg")
@pytest.mark.parametrize(("carries_on", "verdict"), [(True, safe), (False, unsafe)])
def test_psycopgs_error_aborts_the_transaction(engine, carries_on, verdict):
    def job(db):
        with suppress(psycopg.OperationalError):
            db.execute("UPDATE wallet SET balance = 5")
        if carries_on:  # this raises, so the job is retried
            db.execute("INSERT INTO done VALUES ('a') ON CONFLICT DO NOTHING")
        db.commit()

    def body(trial):
        connect = driver_connect(trial, engine)
        trial.run(lambda: job(connect()))

    verdict()(body)()


@pytest.mark.skipif(not POSTGRES, reason="it tests psycopg")
def test_psycopgs_errors_have_a_sqlstate(engine):
    def job(trial):
        driver_connect(trial, engine)().execute("SELECT 1")

    errors = [error for error in injected(job) if isinstance(error, psycopg.OperationalError)]
    assert {error.sqlstate for error in errors} == {"57014", "57P01"}


@pytest.mark.skipif(not POSTGRES, reason="it tests psycopg")
@pytest.mark.parametrize("has_transaction", [True, False])
def test_psycopg_fails_a_commit_only_in_a_transaction(engine, has_transaction):
    def job(trial):
        db = driver_connect(trial, engine)()
        if has_transaction:
            with suppress(Exception):
                db.execute("SELECT 1")
        db.commit()

    assert (psycopg.OperationalError in map(type, injected(job))) == has_transaction
