"""SQLAlchemy: statements and commits are steps. An async engine goes through the same functions.

Each connection gets a `Link` (databases/statements.py), which makes the steps. Statements arrive through
SQLAlchemy's events. Connecting, committing and rolling back arrive through wrappers.
A wrapper gets the run's `World`, the library's real function, and then the call's own arguments.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any
from weakref import WeakKeyDictionary

from sqlalchemy import Connection, Engine, event
from sqlalchemy.engine.default import DefaultDialect
from sqlalchemy.orm import Session
from sqlalchemy.pool import SingletonThreadPool, StaticPool
from sqlalchemy.util import greenlet_spawn

from jobqueue.testing.databases.database import Database, restore_later, scratch_problem
from jobqueue.testing.databases.locks import SQLITE
from jobqueue.testing.databases.statements import Link, links
from jobqueue.testing.databases.tables import Tables
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.world import World, inside, muted
from jobqueue.testing.story import CrashTestError
from jobqueue.testing.workers.attempt import owner

_SHARING_PROBLEM = (
    "the job uses a connection or a session that it didn't open. Workers share none: open the session "
    "inside the job, and bind it to an engine, not to the test's connection."
)


def install(hooks: Hooks) -> None:
    """Hook every engine."""
    hooks.wrap(Connection, "__init__", _connect)
    hooks.wrap(Engine, "raw_connection", _check_out)
    hooks.wrap(DefaultDialect, "do_commit", _commit)
    hooks.wrap(DefaultDialect, "do_rollback", _rollback, any_thread=True)  # the garbage collector calls it too
    for method in ("do_execute", "do_executemany", "do_execute_no_params"):
        getattr(DefaultDialect, method)  # a version without it is refused
        listener = partial(_execute, method)
        event.listen(Engine, method, listener)
        hooks.findings.cleanup.callback(event.remove, Engine, method, listener)
    if hooks.auto:
        hooks.before_run.append(_check_committed)
        event.listen(Session, "after_begin", _refuse_shared_session)
        hooks.findings.cleanup.callback(event.remove, Session, "after_begin", _refuse_shared_session)


def _check_committed(world: World) -> None:
    """Before the jobs start, refuse a test that has written rows and hasn't committed them."""
    if any(link.library == "sqlalchemy" and link.attempt is None and link.uncommitted for link in links(world)):
        raise CrashTestError(
            "the test hasn't committed its rows, so no worker can see them. Commit before trial.run."
        )


def _check_out(world: World, real: Callable[..., Any], engine: Any) -> Any:
    """Stand in for `Engine.raw_connection`. What the pool does to connect makes no step."""
    with muted():
        # An async connection belongs to one event loop, and each attempt has its own.
        if engine.dialect.is_async and world.auto and not _has_one_connection(engine):
            return _unpooled(engine)
        return real(engine)


def _unpooled(engine: Any) -> Any:
    """Return a new connection, which is really closed when it's given back."""
    pool = engine.pool.recreate()
    event.listen(pool, "checkin", lambda _, record: record.close())
    return pool.connect()


def _refuse_shared_session(session: Any, *_: Any) -> None:
    """Refuse a session that two workers use. In production each is a process, with a session of its own."""
    if (world := World.active) is not None:
        users = world.shared("sessions", WeakKeyDictionary[Any, Any])
        if users.setdefault(session, owner.get()) is not owner.get():
            world.refuse(CrashTestError(_SHARING_PROBLEM))


def _connect(world: World, real: Callable[..., Any], connection: Any, *args: Any, **kwargs: Any) -> None:
    """Stand in for `Connection.__init__`: give it a link, and with `auto` close it with its attempt."""
    real(connection, *args, **kwargs)
    _links_by_connection(world)[connection.connection.dbapi_connection] = _new_link(world, connection)
    if world.auto and (attempt := owner.get()) is not None:
        attempt.cleanup.callback(_close, connection)


def _close(connection: Any) -> None:
    """Roll back what a worker has left open."""
    if connection.closed or connection.invalidated:
        return
    with suppress(Exception):
        if connection.dialect.is_async:  # its event loop is gone
            with muted():
                asyncio.run(greenlet_spawn(connection.invalidate))
        else:
            connection.close()


def _links_by_connection(world: World) -> dict[Any, Link]:
    """Return this run's links, by their DB-API connections."""
    return world.once("sqlalchemy", dict[Any, Link])


def _new_link(world: World, connection: Any) -> Link:
    engine = connection.engine
    raw = connection.connection.dbapi_connection
    driver = engine.dialect.get_driver_connection(raw)

    def in_transaction() -> bool:
        if engine.dialect.name == SQLITE:
            # Unless `isolation_level` is None, sqlite3 begins a transaction at the next write.
            return bool(driver.in_transaction) or raw.isolation_level is not None
        return not getattr(raw, "autocommit", False)

    error = engine.dialect.loaded_dbapi.OperationalError
    database = world.once(engine, partial(_database, engine))
    return Link(
        world, "sqlalchemy", database, connection=raw, driver=driver, in_transaction=in_transaction, error=error
    )


def _has_one_connection(engine: Any) -> bool:
    """Return whether the engine is for SQLite in memory, or otherwise can't give each worker a connection."""
    if isinstance(engine.pool, StaticPool | SingletonThreadPool):
        return True
    is_in_memory = engine.url.database in {None, "", ":memory:"} or engine.url.query.get("mode") == "memory"
    return bool(engine.dialect.name == SQLITE and is_in_memory)


def _database(engine: Any) -> Database:
    """Describe an engine's database, with how to open our own connection to it."""
    url = engine.url
    vendor = engine.dialect.name
    name = (url.database or "").removeprefix("file:")
    # For SQLite without a name, the message says that each worker needs its own connection.
    problem = scratch_problem(SQLITE, "") if _has_one_connection(engine) else scratch_problem(vendor, name)

    def open_tables(kind: type[Tables]) -> tuple[Tables, Callable[[], object]]:
        if not engine.dialect.is_async:
            tables = kind(partial(_unpooled, engine))
            return tables, tables.close
        loop = asyncio.Runner()
        tables = kind(partial(_unpooled, engine), lambda work: loop.run(greenlet_spawn(work)))
        return tables, partial(tables.close, loop.close)

    return Database(vendor, (vendor, str(url.set(drivername=vendor))), problem, open_tables)


def _execute(method: str, cursor: Any, sql: str, *rest: Any) -> bool:
    """Handle SQLAlchemy's execute event: run the statement, so that a fault can be injected there.

    Return False if the statement is neither the test's nor a job's. SQLAlchemy then runs it itself.
    """
    *parameters, context = rest  # "do_execute_no_params" has none
    world = World.active
    if world is None or inside.get() is not None:
        return False
    if context is None or not world.is_mine("SQLAlchemy"):
        return False

    connection = context.root_connection
    raw = connection.connection.dbapi_connection
    link = _links_by_connection(world).get(raw)
    if link is None or link.attempt is not owner.get():
        if world.auto and owner.get() is not None:
            world.refuse(CrashTestError(_SHARING_PROBLEM))
        link = _new_link(world, connection)
        _links_by_connection(world)[raw] = link

    query = getattr(context.compiled, "statement", None)
    locks = getattr(query, "_for_update_arg", None) is not None  # SQLite's SQL leaves it out
    if world.skips_ids and link.attempt:
        sql = restore_later(world, link.database).with_unusual_id(sql)
    run = partial(getattr(context.dialect, method), cursor, sql, *rest)
    link.statement(sql, parameters[0] if parameters else (), run, cursor, locks=locks)
    return True


def _commit(world: World, real: Callable[..., Any], dialect: Any, connection: Any) -> None:
    if link := _links_by_connection(world).get(getattr(connection, "dbapi_connection", connection)):
        link.commit(partial(real, dialect, connection))
    else:
        real(dialect, connection)


def _rollback(world: World, real: Callable[..., Any], dialect: Any, connection: Any) -> None:
    real(dialect, connection)
    if link := _links_by_connection(world).get(getattr(connection, "dbapi_connection", connection)):
        link.rolled_back()
