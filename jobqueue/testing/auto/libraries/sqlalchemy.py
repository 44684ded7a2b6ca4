"""Hooks SQLAlchemy, so that statements and commits are steps.

An async engine goes through the same functions.

Each of SQLAlchemy's connections gets an `OrmConnection`, with which databases/statements.py makes the steps.
Statements arrive through SQLAlchemy's events. Connecting, committing and rolling back arrive through
wrappers, which get the run's `Testbed`, SQLAlchemy's real function, and then the call's own arguments.
"""

import asyncio
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any
from weakref import WeakKeyDictionary

from sqlalchemy import Connection, Engine, event
from sqlalchemy.engine import Dialect, ExceptionContext
from sqlalchemy.engine.default import DefaultDialect
from sqlalchemy.exc import DBAPIError
from sqlalchemy.exc import TimeoutError as PoolTimeoutError
from sqlalchemy.orm import Session
from sqlalchemy.pool import Pool, QueuePool, SingletonThreadPool, StaticPool
from sqlalchemy.util import greenlet_spawn

from jobqueue.testing.auto.databases import statements
from jobqueue.testing.auto.databases.database import (
    ONE_CONNECTION_PROBLEM,
    Database,
    scratch_problem,
    watch_tables,
)
from jobqueue.testing.auto.databases.orm_connection import OrmConnection, connections_of, driver_error
from jobqueue.testing.auto.databases.own_connection import OwnConnection
from jobqueue.testing.databases.locks import SQLITE
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.hooks_off import hooks_are_on, hooks_off
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.outside.unwatched_io import notice_orm
from jobqueue.testing.story import CrashTestError
from jobqueue.testing.tags import Tag
from jobqueue.testing.workers.attempt import Attempt, in_job, running_attempt
from jobqueue.testing.workers.fault_errors import FaultErrors

_SHARING_PROBLEM = (
    "the job uses a connection or a session that it didn't open. Workers can't share those, so open the "
    "session inside the job. Bind the session to an engine, not to the test's connection."
)


def install(hooks: Hooks) -> None:
    """Hook the connections, statements, commits and rollbacks of every SQLAlchemy engine."""
    hooks.wrap(Connection, "__init__", _intercept_connection_init)
    hooks.wrap(Engine, "raw_connection", _intercept_raw_connection)
    hooks.wrap(DefaultDialect, "do_commit", _intercept_commit)
    hooks.wrap(
        DefaultDialect, "do_rollback", _intercept_rollback, any_thread=True
    )  # the garbage collector calls it too
    for method in ("do_execute", "do_executemany", "do_execute_no_params"):  # each has an event of its name
        getattr(DefaultDialect, method)  # raises in a version without it, which then counts as unsupported
        _add_event_listener(hooks, Engine, method, partial(_on_execute, method))
    if hooks.auto:
        _add_event_listener(hooks, Engine, "handle_error", _mark_error_as_disconnect)
        hooks.before_run.append(_reject_uncommitted_rows)
        _add_event_listener(hooks, Session, "after_begin", _reject_shared_session)


def _add_event_listener(hooks: Hooks, target: type, name: str, listener: Callable[..., object]) -> None:
    """Register a listener for a SQLAlchemy event, and remove it when the crash test ends."""
    event.listen(target, name, listener)
    hooks.findings.cleanup.callback(event.remove, target, name, listener)


# -- statements, commits and rollbacks -----------------------------------------------------------------------


def _on_execute(method: str, cursor: Any, sql: str, *rest: Any) -> bool:
    """Handle SQLAlchemy's execute event by running the statement as a step.

    Return False to let SQLAlchemy run the statement instead. `rest` is the statement's parameters and its
    execution context. "do_execute_no_params" has only the context.
    """
    context = rest[-1]
    parameters = rest[0] if len(rest) > 1 else ()
    testbed = Testbed.active
    if testbed is None or not hooks_are_on() or context is None or not testbed.check_caller("SQLAlchemy"):
        return False

    tracked = _get_caller_connection(testbed, context.root_connection)
    query = getattr(context.compiled, "statement", None)
    locks = getattr(query, "_for_update_arg", None) is not None  # SQLite's SQL leaves FOR UPDATE out
    if testbed.options.uses_unusual_ids and tracked.attempt:
        sql = watch_tables(testbed, tracked.database).with_unusual_id(sql)
    run = partial(getattr(context.dialect, method), cursor, sql, *rest)
    statements.run_statement(tracked, sql, parameters, run, cursor, locks=locks)
    tracked.errors = _build_fault_errors(context.dialect, pool=None)
    return True


def _intercept_commit(
    testbed: Testbed, real: Callable[..., None], dialect: DefaultDialect, connection: object
) -> None:
    if tracked := _find_tracked_connection(testbed, connection):
        statements.commit(tracked, partial(real, dialect, connection))
    else:
        real(dialect, connection)


def _intercept_rollback(
    testbed: Testbed, real: Callable[..., None], dialect: DefaultDialect, connection: object
) -> None:
    real(dialect, connection)
    if tracked := _find_tracked_connection(testbed, connection):
        statements.after_rollback(tracked)


# -- connections ---------------------------------------------------------------------------------------------


def _intercept_connection_init(
    testbed: Testbed, real: Callable[..., None], connection: Connection, *args: Any, **kwargs: Any
) -> None:
    """Replace `Connection.__init__`, to track the new connection.

    With `crash_test(auto=True)`, the connection is closed when its attempt ends.
    """
    real(connection, *args, **kwargs)
    _track_connection(testbed, connection)
    if testbed.auto and (attempt := running_attempt.get()) is not None:
        attempt.cleanup.callback(_close_connection, connection)


def _close_connection(connection: Connection) -> None:
    """Close a connection that a worker has left open, which rolls back its transaction."""
    if connection.closed or connection.invalidated:
        return
    with suppress(Exception):
        if connection.dialect.is_async:  # its event loop is gone
            with hooks_off():
                asyncio.run(greenlet_spawn(connection.invalidate))
        else:
            connection.close()


def _intercept_raw_connection(testbed: Testbed, real: Callable[..., Any], engine: Engine) -> Any:
    """Replace `Engine.raw_connection`, so that the pool's own calls while connecting aren't steps."""
    notice_orm(testbed)
    with hooks_off():
        # An async connection belongs to one event loop, and each attempt has its own.
        if engine.dialect.is_async and testbed.auto and not _is_limited_to_one_connection(engine):
            return _open_unpooled_connection(engine)
        return real(engine)


def _open_unpooled_connection(engine: Engine) -> Any:
    """Open a new connection that is closed on release, instead of returning to a pool."""
    pool = engine.pool.recreate()
    event.listen(pool, "checkin", lambda _, record: record.close())
    return pool.connect()


def _get_tracked_connections(testbed: Testbed) -> dict[object, OrmConnection]:
    """Return the dict that maps each DB-API connection of this run to its `OrmConnection`."""
    return testbed.per_run("sqlalchemy", dict[object, OrmConnection])


def _find_tracked_connection(testbed: Testbed, connection: object) -> OrmConnection | None:
    """Return the `OrmConnection` for a DB-API connection or its pool proxy, or None if it isn't tracked."""
    return _get_tracked_connections(testbed).get(getattr(connection, "dbapi_connection", connection))


def _get_caller_connection(testbed: Testbed, connection: Connection) -> OrmConnection:
    """Return the calling job's or test's `OrmConnection` for a SQLAlchemy connection.

    With `crash_test(auto=True)`, abort the crash test if a job uses a connection that it didn't open.
    """
    tracked = _get_tracked_connections(testbed).get(connection.connection.dbapi_connection)
    if tracked is not None and tracked.attempt is running_attempt.get():
        return tracked
    if testbed.auto and in_job():
        testbed.abort_search(CrashTestError(_SHARING_PROBLEM))
    return _track_connection(testbed, connection)


def _track_connection(testbed: Testbed, connection: Connection) -> OrmConnection:
    """Create and register the `OrmConnection` for a connection, with the caller as its owner."""
    engine = connection.engine
    dbapi: Any = connection.connection.dbapi_connection
    driver = engine.dialect.get_driver_connection(dbapi)

    def in_transaction() -> bool:
        if engine.dialect.name == SQLITE:
            # Unless `isolation_level` is None, sqlite3 begins a transaction at the next write.
            return bool(driver.in_transaction) or dbapi.isolation_level is not None
        return not getattr(dbapi, "autocommit", False)

    tracked = OrmConnection(
        testbed,
        library=Tag.SQLALCHEMY,
        database=testbed.per_run(engine, partial(_build_database_info, engine)),
        dbapi=dbapi,
        driver=driver,
        in_transaction=in_transaction,
        errors=_build_fault_errors(engine.dialect, pool=engine.pool),
    )
    _get_tracked_connections(testbed)[dbapi] = tracked
    return tracked


# -- errors --------------------------------------------------------------------------------------------------


def _build_fault_errors(dialect: Dialect, *, pool: Pool | None) -> FaultErrors:
    """Return the exceptions that injected faults raise at a connection's next step.

    SQLAlchemy wraps the driver's exceptions. `pool` is the connection's pool for its first step, and None
    afterwards.
    """
    driver = dialect.loaded_dbapi
    failed = driver_error(driver, dialect.name)
    if dialect.driver == "asyncpg":
        _add_asyncpg_cause_and_sqlstate(failed)
    errors = FaultErrors.both(failed)
    if hasattr(driver, "InterfaceError"):  # the adapter for aiosqlite has none
        errors = errors._replace(before=(driver.InterfaceError("connection is closed"),))
    if isinstance(pool, QueuePool):  # a real pool can time out at an earlier line than the first statement
        errors = errors._replace(doubtful=(*errors.doubtful, PoolTimeoutError))
    return errors


def _add_asyncpg_cause_and_sqlstate(error: Any) -> None:
    """Add the cause and SQLSTATE code that SQLAlchemy's asyncpg adapter sets on a real error."""
    cause = sys.modules["asyncpg"].ConnectionDoesNotExistError(str(error))
    error.__cause__ = error.orig = cause
    error.sqlstate = error.pgcode = cause.sqlstate


def _mark_error_as_disconnect(context: ExceptionContext) -> None:
    """Set `connection_invalidated` on an injected error that stands for a lost connection to a server."""
    attempt = running_attempt.get()
    is_injected = attempt is not None and context.original_exception in attempt.injected_errors
    if is_injected and context.dialect.name != SQLITE and isinstance(context.sqlalchemy_exception, DBAPIError):
        context.sqlalchemy_exception.connection_invalidated = True


# -- the database, and tests that can't work -----------------------------------------------------------------


def _build_database_info(engine: Engine) -> Database:
    """Build the `Database` record for an engine.

    The record includes a function that opens the crash test's own connection to that database.
    """
    vendor = engine.dialect.name
    name = (engine.url.database or "").removeprefix("file:")
    return Database(
        vendor,
        address=(vendor, str(engine.url.set(drivername=vendor))),  # the same for a sync and an async driver
        problem=ONE_CONNECTION_PROBLEM
        if _is_limited_to_one_connection(engine)
        else scratch_problem(vendor, name),
        connect=partial(_build_own_connection, engine),
    )


def _build_own_connection(engine: Engine) -> OwnConnection:
    connect = partial(_open_unpooled_connection, engine)
    if not engine.dialect.is_async:
        return OwnConnection(connect)
    # `greenlet_spawn` is how SQLAlchemy lets code without `await` use an async driver.
    loop = asyncio.Runner()
    return OwnConnection(connect, call=lambda work: loop.run(greenlet_spawn(work)), after_close=loop.close)


def _is_limited_to_one_connection(engine: Engine) -> bool:
    """Return whether the engine is for SQLite in memory, or otherwise can't give each worker a connection."""
    if isinstance(engine.pool, StaticPool | SingletonThreadPool):
        return True
    is_in_memory = engine.url.database in {None, "", ":memory:"} or engine.url.query.get("mode") == "memory"
    return bool(engine.dialect.name == SQLITE and is_in_memory)


def _reject_uncommitted_rows(testbed: Testbed) -> None:
    """Raise `CrashTestError` if the test has written rows without committing them before the jobs start."""
    for tracked in connections_of(testbed, None):
        if tracked.library == Tag.SQLALCHEMY and tracked.transaction.writes:
            raise CrashTestError(
                "the test hasn't committed its rows, so no worker can see them. Commit before trial.run."
            )


def _reject_shared_session(session: Session, *_: object) -> None:
    """Abort the crash test if two workers use the same session.

    In production, each worker is a process with its own session.
    """
    if (testbed := Testbed.active) is None:
        return
    first_users = testbed.per_search("sessions", WeakKeyDictionary[Session, Attempt | None])
    if first_users.setdefault(session, running_attempt.get()) is not running_attempt.get():
        testbed.abort_search(CrashTestError(_SHARING_PROBLEM))
