"""Django's ORM: statements and commits are steps, and each worker has connections of its own.

A `wrapper` is Django's `DatabaseWrapper`, known as `django.db.connection`. Its `connection` is the driver's.

Each connection gets a `Link` (databases/statements.py), which makes the steps. Each hook's function gets the
run's `World`, Django's real function, and then the call's own arguments.
"""

import inspect
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

from django.conf import settings
from django.db import OperationalError, connections
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.backends.utils import CursorWrapper
from django.db.models.sql.compiler import SQLCompiler

from jobqueue.testing import guesses
from jobqueue.testing.databases.database import Database
from jobqueue.testing.databases.locks import POSTGRES, SQLITE
from jobqueue.testing.databases.sql import parsed
from jobqueue.testing.databases.statements import CONTROL, Link
from jobqueue.testing.databases.tables import Tables
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.world import World, muted
from jobqueue.testing.story import CrashTestError
from jobqueue.testing.workers.attempt import Killed, owner
from jobqueue.testing.workers.call_sites import users_line

_TRANSACTION_PROBLEM = (
    "the test runs inside a transaction. Workers have connections of their own: they wouldn't see its rows, "
    "and would commit for real. Use @pytest.mark.django_db(transaction=True), or TransactionTestCase."
)


def install(hooks: Hooks) -> None:
    """Hook Django's connections and cursors."""
    inspect.signature(connections.all).bind(initialized_only=True)  # before 4.1, Django lacks that
    hooks.wrap(BaseDatabaseWrapper, "connect", _connect)
    hooks.wrap(BaseDatabaseWrapper, "commit", _commit)
    hooks.wrap(BaseDatabaseWrapper, "rollback", _rollback)
    hooks.wrap(CursorWrapper, "execute", _execute)
    hooks.wrap(CursorWrapper, "executemany", _execute)
    hooks.wrap(CursorWrapper, "callproc", _call_procedure)
    hooks.wrap(SQLCompiler, "execute_sql", _run_query)
    hooks.before_run.append(_find_transactions)


def _find_transactions(world: World) -> None:
    """Record the databases on which the test has a transaction open, since jobs must not use those."""
    wrappers = connections.all(initialized_only=True) if settings.configured else []
    aliases = world.once("in a transaction", set[str])
    aliases.clear()
    aliases.update(wrapper.alias for wrapper in wrappers if wrapper.in_atomic_block)


def _job_meets_tests_transaction(world: World, wrapper: Any) -> bool:
    """Return whether a job uses a database on which the test has a transaction open."""
    return owner.get() is not None and wrapper.alias in world.once("in a transaction", set[str])


def _connect(world: World, real: Callable[..., Any], wrapper: Any) -> None:
    """Stand in for `connect`: give a worker an idle connection if there is one, and release it at the end."""
    attempt = owner.get()
    if world.auto and _job_meets_tests_transaction(world, wrapper):
        world.refuse(CrashTestError(_TRANSACTION_PROBLEM))
    if attempt is not None and attempt.is_own_thread():
        attempt.cleanup.callback(_release, world, wrapper)
        if idle := _idle_connections(world, wrapper):
            # This hides Django's method for one call. The `finally` below takes it away again.
            wrapper.get_new_connection = lambda _: idle.pop()
    try:
        with muted():
            real(wrapper)
    finally:
        vars(wrapper).pop("get_new_connection", None)


def _idle_connections(world: World, wrapper: Any) -> list[Any]:
    """Return the list of idle connections that earlier workers left; reusing them saves much time."""

    def new() -> list[Any]:
        idle: list[Any] = []
        world.findings.cleanup.callback(close_all, idle)
        return idle

    def close_all(idle: list[Any]) -> None:
        for connection in idle:
            connection.close()

    return world.shared(("idle", wrapper.alias), new)


def _release(world: World, wrapper: Any) -> None:
    """End a worker's connection without a commit. Its locks are free when this returns."""
    if (connection := wrapper.connection) is None:
        return
    with muted():
        if wrapper.vendor == POSTGRES:
            with suppress(Exception):  # the job can have closed it
                # Reset the session, so that the next worker can use the connection like a new one.
                connection.rollback()
                connection.autocommit = True
                connection.cursor().execute(
                    "CLOSE ALL; RESET ALL; DISCARD TEMP; SELECT pg_advisory_unlock_all()"
                )
                # A server-side cursor can be closed much later, when the next worker has the connection.
                if not getattr(wrapper, "pool", None) and not getattr(wrapper, "_named_cursor_idx", 0):
                    _idle_connections(world, wrapper).append(connection)
                    wrapper.connection = None
        BaseDatabaseWrapper.close(wrapper)  # SQLite's own `close` leaves a database in memory open


def _link(world: World, wrapper: Any) -> Link:
    """Return the link of a wrapper's present connection. A new connection gets a new link."""

    def new() -> Link:
        return Link(
            world,
            "django",
            _database(wrapper),
            connection=wrapper.connection,
            driver=wrapper.connection,
            in_transaction=lambda: not wrapper.autocommit,
            error=OperationalError,
        )

    return world.once((wrapper, wrapper.connection), new)


def _database(wrapper: Any) -> Database:
    """Describe a wrapper's database, with how to open our own connection to it."""

    def open_tables(kind: type[Tables]) -> tuple[Tables, Callable[[], object]]:
        parameters = wrapper.get_connection_params()
        if wrapper.vendor == SQLITE:  # it needs Django's SQL functions
            tables = kind(partial(wrapper.get_new_connection, parameters))
        else:  # Django's way could take a pool's connection
            tables = kind(partial(wrapper.Database.connect, **parameters))
        return tables, tables.close

    options = wrapper.settings_dict
    address = (wrapper.vendor, options["HOST"], options["PORT"], str(options["NAME"]))
    return Database(wrapper.vendor, address, _scratch_problem(options), open_tables)


def _scratch_problem(options: dict[str, Any]) -> str:
    """Return a message if runs must not write to the database with these settings; "" if it's a test's."""
    name = str(options["NAME"])
    if name == ":memory:":
        return 'each worker would get an empty ":memory:" database. Use a file whose name starts with "test_".'
    if guesses.is_named_test(name) or name == str(options["TEST"].get("NAME")) or "mode=memory" in name:
        return ""
    return (
        f"the database {name!r} isn't a test's, and each story would write to it. Let pytest-django or "
        'Django\'s test runner create one, or use a scratch database whose name starts with "test_".'
    )


def _execute(world: World, real: Callable[..., Any], cursor: Any, sql: Any, *args: Any, **kwargs: Any) -> Any:
    """Stand in for a cursor's `execute` and `executemany`."""
    wrapper = cursor.db
    # Django marks the atomic block that its `TestCase` puts around a test.
    if world.auto and any(getattr(block, "_from_testcase", False) for block in wrapper.atomic_blocks):
        world.refuse(CrashTestError(_TRANSACTION_PROBLEM))
    text = sql if isinstance(sql, str) else sql.as_string(wrapper.connection)
    parameters = next(iter([*args, *kwargs.values()]), None)
    locks = vars(wrapper).pop("crash_test_locks", False)  # from `_run_query`

    # Without `auto`, such a job can still read, with a warning. A write would be committed for real.
    if not world.auto and _job_meets_tests_transaction(world, wrapper):
        verb, _, writes = parsed(text)
        if locks or (writes and verb not in CONTROL):
            world.refuse(CrashTestError(_TRANSACTION_PROBLEM))
        where = users_line(inspect.currentframe())
        world.warn(f"The job reads the database at {where}, but {_TRANSACTION_PROBLEM}", about="transaction")

    run = partial(real, cursor, sql, *args, **kwargs)
    try:
        with wrapper.wrap_database_errors:
            return _link(world, wrapper).statement(text, parameters, run, cursor, locks=locks)
    except Killed:
        with suppress(Exception):  # Django closes it only after an `Exception`
            cursor.close()
        raise


def _call_procedure(
    world: World, real: Callable[..., Any], cursor: Any, name: str, *args: Any, **kwargs: Any
) -> Any:
    if _job_meets_tests_transaction(world, cursor.db):
        world.refuse(CrashTestError(_TRANSACTION_PROBLEM))
    run = partial(real, cursor, name, *args, **kwargs)
    return _link(world, cursor.db).statement(f"CALL {name}", (), run, cursor, locks=False)


def _run_query(_world: World, real: Callable[..., Any], compiler: Any, *args: Any, **kwargs: Any) -> Any:
    """Tell the next statement about `select_for_update`, which Django leaves out of SQLite's SQL."""
    compiler.connection.crash_test_locks = compiler.query.select_for_update
    try:
        return real(compiler, *args, **kwargs)
    finally:
        vars(compiler.connection).pop("crash_test_locks", None)


def _commit(world: World, real: Callable[..., Any], wrapper: Any) -> None:
    with wrapper.wrap_database_errors:
        _link(world, wrapper).commit(partial(real, wrapper))


def _rollback(world: World, real: Callable[..., Any], wrapper: Any) -> None:
    with muted():
        real(wrapper)
    _link(world, wrapper).rolled_back()
