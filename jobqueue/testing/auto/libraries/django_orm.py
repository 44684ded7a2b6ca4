"""Hooks Django's ORM, so that statements and commits are steps and each worker has its own connections.

A `wrapper` is Django's `DatabaseWrapper`, known as `django.db.connection`. Its `connection` is the driver's.

Each connection gets an `OrmConnection`, with which databases/statements.py makes the steps. Each hook's
function gets the run's `Testbed`, Django's real function, and then the call's own arguments.

    step                  a call at which the crash test can inject a fault
    testbed.auto          whether the test uses `crash_test(auto=True)`, which watches libraries by itself
    testbed.abort_search  raises its error and ends the whole crash test, so it never returns
    testbed.per_run       caches a value by key for one run of the test; `per_search` does so for all its runs
    hooks_off()           a block in which calls go straight to Django, and aren't steps
    Killed                the `BaseException` that ends a crashed worker's thread
"""

import inspect
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

from django.conf import settings
from django.db import InterfaceError, OperationalError, connections
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.backends.utils import CursorWrapper
from django.db.models.sql.compiler import SQLCompiler

from jobqueue.testing import guesses
from jobqueue.testing.auto.databases import statements
from jobqueue.testing.auto.databases.database import Database
from jobqueue.testing.auto.databases.orm_connection import OrmConnection, driver_error
from jobqueue.testing.auto.databases.own_connection import OwnConnection
from jobqueue.testing.auto.databases.sql import parsed
from jobqueue.testing.databases.locks import POSTGRES, SQLITE
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.hooks_off import hooks_off
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.outside.unwatched_io import notice_orm
from jobqueue.testing.story import CrashTestError
from jobqueue.testing.tags import Tag
from jobqueue.testing.workers.attempt import Killed, in_job, running_attempt
from jobqueue.testing.workers.call_sites import users_line
from jobqueue.testing.workers.fault_errors import FaultErrors

# An attribute that `_intercept_execute_sql` sets on a wrapper, and the next `_intercept_execute` removes.
_LOCKING_READ = "crash_test_locks"
_TRANSACTION_PROBLEM = (
    "the test runs inside a transaction. Each worker has its own connection, so it wouldn't see the test's "
    "rows, and its commits wouldn't be rolled back. Use @pytest.mark.django_db(transaction=True), or "
    "TransactionTestCase."
)


def install(hooks: Hooks) -> None:
    """Hook Django's connections and cursors."""
    # Before Django 4.1 this raises, and the crash test then counts that version as unsupported.
    inspect.signature(connections.all).bind(initialized_only=True)
    hooks.wrap(BaseDatabaseWrapper, "connect", _intercept_connect)
    hooks.wrap(BaseDatabaseWrapper, "commit", _intercept_commit)
    hooks.wrap(BaseDatabaseWrapper, "rollback", _intercept_rollback)
    hooks.wrap(CursorWrapper, "execute", _intercept_execute)
    hooks.wrap(CursorWrapper, "executemany", _intercept_execute)
    hooks.wrap(CursorWrapper, "callproc", _intercept_callproc)
    hooks.wrap(SQLCompiler, "execute_sql", _intercept_execute_sql)
    hooks.before_run.append(_record_open_transactions)


# -- statements, commits and rollbacks -----------------------------------------------------------------------


def _intercept_execute(
    testbed: Testbed, real: Callable[..., Any], cursor: Any, sql: Any, *args: Any, **kwargs: Any
) -> Any:
    """Replace a cursor's `execute` and `executemany`, to run the SQL statement as a step."""
    wrapper = cursor.db
    # Django marks the atomic block that its `TestCase` puts around a test.
    if testbed.auto and any(getattr(block, "_from_testcase", False) for block in wrapper.atomic_blocks):
        testbed.abort_search(CrashTestError(_TRANSACTION_PROBLEM))
    text = sql if isinstance(sql, str) else sql.as_string(wrapper.connection)
    parameters = next(iter([*args, *kwargs.values()]), None)  # `params` or `param_list`, however it's passed
    is_locking_read = vars(wrapper).pop(_LOCKING_READ, False)

    if not testbed.auto and _job_uses_test_transaction(testbed, wrapper):
        _require_nonlocking_read(testbed, text, is_locking_read=is_locking_read)

    run = partial(real, cursor, sql, *args, **kwargs)
    try:
        with wrapper.wrap_database_errors:
            return statements.run_statement(
                _get_orm_connection(testbed, wrapper), text, parameters, run, cursor, locks=is_locking_read
            )
    except Killed:
        with suppress(Exception):  # Django closes the cursor after an `Exception`, which `Killed` isn't
            cursor.close()
        raise


def _intercept_callproc(
    testbed: Testbed, real: Callable[..., Any], cursor: Any, name: str, *args: Any, **kwargs: Any
) -> Any:
    """Replace a cursor's `callproc`, to run the stored procedure as a step."""
    if _job_uses_test_transaction(testbed, cursor.db):
        testbed.abort_search(CrashTestError(_TRANSACTION_PROBLEM))
    run = partial(real, cursor, name, *args, **kwargs)
    return statements.run_statement(
        _get_orm_connection(testbed, cursor.db),
        f"CALL {name}",
        parameters=(),
        run=run,
        cursor=cursor,
        locks=False,
    )


def _intercept_execute_sql(
    _testbed: Testbed, real: Callable[..., Any], compiler: Any, *args: Any, **kwargs: Any
) -> Any:
    """Replace `SQLCompiler.execute_sql`, to mark the next statement if it uses `select_for_update`.

    The SQL itself doesn't always show that, because Django omits FOR UPDATE for SQLite.
    """
    vars(compiler.connection)[_LOCKING_READ] = compiler.query.select_for_update
    try:
        return real(compiler, *args, **kwargs)
    finally:
        vars(compiler.connection).pop(_LOCKING_READ, None)


def _intercept_commit(testbed: Testbed, real: Callable[..., Any], wrapper: Any) -> None:
    with wrapper.wrap_database_errors:
        statements.commit(_get_orm_connection(testbed, wrapper), partial(real, wrapper))


def _intercept_rollback(testbed: Testbed, real: Callable[..., Any], wrapper: Any) -> None:
    with hooks_off():
        real(wrapper)
    statements.after_rollback(_get_orm_connection(testbed, wrapper))


# -- a test that runs inside a transaction -------------------------------------------------------------------


def _record_open_transactions(testbed: Testbed) -> None:
    """Record the databases on which the test has a transaction open, since jobs must not use those."""
    wrappers = connections.all(initialized_only=True) if settings.configured else []
    aliases = _get_aliases_in_transaction(testbed)
    aliases.clear()
    aliases.update(wrapper.alias for wrapper in wrappers if wrapper.in_atomic_block)


def _require_nonlocking_read(testbed: Testbed, text: str, *, is_locking_read: bool) -> None:
    """Check a job's statement on a database where the test has an open transaction.

    A plain read causes a warning. A locking read aborts the crash test, and so does a write, which would really
    commit.
    """
    verb, _, writes = parsed(text)
    if is_locking_read or (writes and verb not in statements.CONTROL):
        testbed.abort_search(CrashTestError(_TRANSACTION_PROBLEM))
    where = users_line(inspect.currentframe())
    testbed.findings.warn(
        f"The job reads the database at {where}, but {_TRANSACTION_PROBLEM}", about="transaction"
    )


def _job_uses_test_transaction(testbed: Testbed, wrapper: Any) -> bool:
    """Return whether a job uses a database on which the test has a transaction open."""
    return in_job() and wrapper.alias in _get_aliases_in_transaction(testbed)


def _get_aliases_in_transaction(testbed: Testbed) -> set[str]:
    return testbed.per_run("in a transaction", set[str])


# -- connections ---------------------------------------------------------------------------------------------


def _intercept_connect(testbed: Testbed, real: Callable[..., Any], wrapper: Any) -> None:
    """Replace Django's `connect`, to reuse an idle connection and release it when the attempt ends."""
    notice_orm(testbed)
    attempt = running_attempt.get()
    if testbed.auto and _job_uses_test_transaction(testbed, wrapper):
        testbed.abort_search(CrashTestError(_TRANSACTION_PROBLEM))
    if attempt is not None and attempt.is_own_thread():
        attempt.cleanup.callback(_release_connection, testbed, wrapper)
        if idle := _get_idle_connections(testbed, wrapper):
            # This hides Django's method for one call. The `finally` below takes it away again.
            wrapper.get_new_connection = lambda _: idle.pop()
    try:
        with hooks_off():
            real(wrapper)
    finally:
        vars(wrapper).pop("get_new_connection", None)


def _get_idle_connections(testbed: Testbed, wrapper: Any) -> list[Any]:
    """Return the list of idle connections that earlier workers left.

    Reusing them saves much time.
    """

    def create_idle_list() -> list[Any]:
        idle: list[Any] = []
        testbed.findings.cleanup.callback(_close_idle_connections, idle)
        return idle

    return testbed.per_search(("idle", wrapper.alias), create_idle_list)


def _close_idle_connections(idle: list[Any]) -> None:
    for connection in idle:
        connection.close()


def _release_connection(testbed: Testbed, wrapper: Any) -> None:
    """Close or recycle a worker's connection without a commit, which frees its locks immediately."""
    if wrapper.connection is None:
        return
    with hooks_off():
        if wrapper.vendor == POSTGRES:
            with suppress(Exception):  # the job can have closed it
                _recycle_connection(testbed, wrapper)
        BaseDatabaseWrapper.close(wrapper)  # SQLite's own `close` leaves a database in memory open


def _recycle_connection(testbed: Testbed, wrapper: Any) -> None:
    """Reset a PostgreSQL session, and move its connection to the idle list if it can be reused."""
    connection = wrapper.connection
    connection.rollback()
    connection.autocommit = True
    connection.cursor().execute("CLOSE ALL; RESET ALL; DISCARD TEMP; SELECT pg_advisory_unlock_all()")

    # A server-side cursor can be closed much later, when the next worker would have the connection.
    has_had_server_cursor = getattr(wrapper, "_named_cursor_idx", 0)
    if not getattr(wrapper, "pool", None) and not has_had_server_cursor:
        _get_idle_connections(testbed, wrapper).append(connection)
        wrapper.connection = None


def _get_orm_connection(testbed: Testbed, wrapper: Any) -> OrmConnection:
    """Return the `OrmConnection` that tracks the current connection of Django's `DatabaseWrapper`.

    It's created on first use, once for each connection.
    """

    def build_orm_connection() -> OrmConnection:
        return OrmConnection(
            testbed,
            library=Tag.DJANGO,
            database=_build_database_info(wrapper),
            dbapi=wrapper.connection,  # it differs from `driver` only for an async driver
            driver=wrapper.connection,
            in_transaction=lambda: not wrapper.autocommit,
            errors=_build_fault_errors(wrapper),
        )

    return testbed.per_run((wrapper, wrapper.connection), build_orm_connection)


def _build_fault_errors(wrapper: Any) -> FaultErrors:
    """Return the exceptions that injected faults raise for this connection's statements."""
    failed = _wrap_driver_error(driver_error(wrapper.Database, wrapper.vendor), OperationalError)
    closed = _wrap_driver_error(wrapper.Database.InterfaceError("connection already closed"), InterfaceError)
    return FaultErrors.both(failed)._replace(before=(closed,))


def _wrap_driver_error(cause: Exception, error_class: type[Exception]) -> Exception:
    """Wrap a database driver's error in a Django exception, as Django does.

    A job finds the error's code in `__cause__`.
    """
    error = error_class(*cause.args)
    error.__cause__ = cause
    return error


def _build_database_info(wrapper: Any) -> Database:
    """Build the `Database` record for a Django connection.

    The record includes a function that opens the crash test's own connection to that database.
    """
    options = wrapper.settings_dict
    return Database(
        wrapper.vendor,
        address=(wrapper.vendor, options["HOST"], options["PORT"], str(options["NAME"])),
        problem=_describe_unsafe_database(options),
        connect=partial(_build_own_connection, wrapper),
    )


def _build_own_connection(wrapper: Any) -> OwnConnection:
    parameters = wrapper.get_connection_params()
    if wrapper.vendor == SQLITE:  # the connection needs the SQL functions that Django registers
        return OwnConnection(partial(wrapper.get_new_connection, parameters))
    return OwnConnection(partial(wrapper.Database.connect, **parameters))  # bypasses Django's pool


def _describe_unsafe_database(options: dict[str, Any]) -> str:
    """Return why the crash test must not write to the database with these settings.

    Return "" for a test database.
    """
    name = str(options["NAME"])
    if name == ":memory:":
        return 'each worker would get an empty ":memory:" database. Use a file whose name starts with "test_".'
    if guesses.is_named_test(name) or name == str(options["TEST"].get("NAME")) or "mode=memory" in name:
        return ""
    return (
        f"the database {name!r} doesn't look like a test database, and every run would write to it. Let "
        "pytest-django or Django's test runner create the database, or use one whose name starts with "
        '"test_".'
    )
