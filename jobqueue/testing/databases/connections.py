"""A worker's database connection: statements and commits are steps, and a dead worker commits nothing.

An `Engine` knows how to make a statement fail instead of waiting for a lock, without importing a driver.

`trial.connect` builds three layers. The job holds a `Connection`, or its `Cursor`, which is a proxy. That
passes statements and commits to a `Session`, which makes the steps. The session runs them through the
`Engine`.
"""

import re
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from typing import Any, Self
from weakref import WeakSet

from jobqueue.testing.databases.database import Database, scratch_problem
from jobqueue.testing.databases.locks import NO_WAIT, POSTGRES, SQLITE, in_savepoint, is_lock_error, patiently
from jobqueue.testing.databases.tables import Tables
from jobqueue.testing.story import CrashTestError, Line
from jobqueue.testing.workers.attempt import Attempt, current
from jobqueue.testing.workers.watching import Proxy, Watcher
from jobqueue.testing.workers.wording import call_words
from jobqueue.wording import plural

_STATEMENTS = {"execute", "executemany", "executescript"}


class Engine:
    """Wraps one open connection of any DB-API driver. This base class can't prevent waits for locks.

    Attributes:
        uncommitted: the steps that have written since the last commit.
        rewrite: if set, it's given each statement's text, and returns the text to run.
    """

    def __init__(self, connection: Any) -> None:
        self.connection = connection
        self.cursors: WeakSet[Any] = WeakSet()
        self.uncommitted: list[Line] = []
        self.rewrite: Callable[[str], str] | None = None

    def in_transaction(self) -> bool:
        """Return whether a transaction is open."""
        return not getattr(self.connection, "autocommit", False)

    def prepare(self) -> None:
        """Make statements fail instead of waiting for a lock."""

    def without_waiting(self, sql: str, run: Callable[[], Any]) -> Any:  # noqa: ARG002 - subclasses use it
        """Run a statement. If it finds a lock taken, undo what it has started, and raise."""
        was_idle = not self.in_transaction()
        try:
            return run()
        except Exception as error:
            if was_idle and is_lock_error(error):
                self.connection.rollback()
            raise

    def rollback(self) -> None:
        """Roll back."""
        self.uncommitted.clear()
        self.connection.rollback()

    def close(self) -> None:
        """Close without a commit. The locks are free when this returns."""
        for end in (*(cursor.close for cursor in self.cursors), self.rollback, self._unlock):
            with suppress(Exception):  # the job may have closed it already
                end()
        self.connection.close()

    def _unlock(self) -> None:
        """Release the locks that outlast a transaction."""


class Sqlite(Engine):
    """A connection of `sqlite3`."""

    def in_transaction(self) -> bool:
        """Return whether a transaction is open."""
        return bool(self.connection.in_transaction)

    def prepare(self) -> None:
        """Turn the busy timeout off."""
        self.connection.execute(NO_WAIT[SQLITE])

    def without_waiting(self, sql: str, run: Callable[[], Any]) -> Any:
        """Run a statement with the busy timeout turned off again, since many jobs set their own."""
        self.prepare()
        return super().without_waiting(sql, run)


class Postgres(Engine):
    """A connection of psycopg."""

    def in_transaction(self) -> bool:
        """Return whether a transaction is open."""
        return self.connection.info.transaction_status.name in {"INTRANS", "INERROR"}

    def prepare(self) -> None:
        """Set a short lock timeout."""
        was_idle = not self.in_transaction()
        self.connection.execute(NO_WAIT[POSTGRES])
        if was_idle:
            self.connection.commit()  # or the job's first rollback would undo the setting

    def without_waiting(self, sql: str, run: Callable[[], Any]) -> Any:
        """Run a statement; inside a transaction, use a savepoint so that a lock timeout can be undone."""
        # SET takes no lock, and SET TRANSACTION is refused after a savepoint.
        if self.connection.info.transaction_status.name != "INTRANS" or _verb(sql) == "SET":
            return super().without_waiting(sql, run)
        return in_savepoint(self.connection.execute, run)

    def _unlock(self) -> None:
        # The server would release them a moment after the close, and the next worker would race with that.
        self.connection.execute("SELECT pg_advisory_unlock_all()")


def engine_of(connection: object) -> Engine:
    """Return the engine for a connection, by its driver's name."""
    drivers = {kind.__module__.partition(".")[0] for kind in type(connection).__mro__}
    if "sqlite3" in drivers:
        return Sqlite(connection)
    if "psycopg" in drivers:
        return Postgres(connection)
    return Engine(connection)


def database_of(engine: Engine, connect: Callable[[], Any]) -> Database:
    """Return the database behind a connection, so that `auto` can compare and restore it."""
    connection = engine.connection
    if isinstance(engine, Sqlite):
        vendor = SQLITE
        name = connection.execute("PRAGMA database_list").fetchone()[2]  # the main database's file
    elif isinstance(engine, Postgres):
        vendor = POSTGRES
        name = connection.info.dbname
    else:
        vendor = type(connection).__module__
        name = ""

    def open_tables(kind: type[Tables]) -> tuple[Tables, Callable[[], object]]:
        tables = kind(connect)
        return tables, tables.close

    return Database(vendor, (vendor, name), scratch_problem(vendor, name), open_tables)


class Session:
    """Runs the statements of one connection as steps of the attempt that opened it."""

    def __init__(self, engine: Engine, name: str, watcher: Watcher) -> None:
        self.engine = engine
        self.name = name
        self.watcher = watcher
        self._owner = current.get()

    def statement(self, target: Any, method: str, /, *args: Any, **kwargs: Any) -> Any:
        """Call `execute`, `executemany` or `executescript` on a connection or cursor, as a step in a job."""
        if method == "executemany":  # an iterator would be used up when the statement is tried again
            args = tuple(list(arg) if isinstance(arg, Iterator) else arg for arg in args)
        if self.engine.rewrite and args and isinstance(args[0], str):
            args = (self.engine.rewrite(args[0]), *args[1:])
        run = partial(getattr(target, method), *args, **kwargs)
        if (attempt := self._attempt()) is None:
            return self.watched_cursor(run())

        name = f"{self.name}.{method}"
        sql = str(args[0]) if args else ""
        words = call_words(name, (" ".join(sql.split()), *args[1:]), kwargs)
        with self.watcher.step(attempt, name, words) as line:
            cursor = patiently(self.watcher.delivery, attempt, partial(self.engine.without_waiting, sql, run))
            watched = self.watched_cursor(cursor)
            if _verb(sql) == "ROLLBACK":
                self.engine.uncommitted.clear()
            elif _verb(sql) != "SELECT" and (rows := getattr(cursor or target, "rowcount", -1)) >= 0:
                line.outcome = f"-> {plural(rows, 'row')}"
                if rows:
                    self.engine.uncommitted.append(line)
            if not self.engine.in_transaction():
                self._committed()
        return watched

    def commit(self) -> None:
        """Commit the transaction. If a job does it, the crash test can inject a fault here."""
        if (attempt := self._attempt()) is None:
            self.engine.connection.commit()
            return
        with self.watcher.step(attempt, f"{self.name}.commit", f"{self.name}.commit()"):
            if isinstance(self.engine, Sqlite):  # elsewhere a failed commit has rolled back
                patiently(self.watcher.delivery, attempt, self.engine.connection.commit)
            else:
                self.engine.connection.commit()
            self._committed()

    @contextmanager
    def transaction(self, *args: object, **kwargs: object) -> Iterator[object]:
        """Run psycopg's `transaction()` block; its end is a step."""
        attempt = self._attempt()
        earlier_writes = len(self.engine.uncommitted)
        with ExitStack() as block:
            transaction = block.enter_context(self.engine.connection.transaction(*args, **kwargs))
            try:
                yield transaction
                if attempt is not None:
                    with self.watcher.step(attempt, f"{self.name}.commit", f"end of {self.name}.transaction()"):
                        block.close()
                        if not self.engine.in_transaction():
                            self._committed()
            except BaseException:
                del self.engine.uncommitted[earlier_writes:]  # the block's own writes are rolled back
                raise

    def watched_cursor(self, cursor: object) -> Any:
        """Return a cursor whose statements are steps too."""
        if cursor is None:
            return None
        with suppress(TypeError):  # not every driver's cursor takes a weak reference
            self.engine.cursors.add(cursor)
        return Cursor(cursor, self)

    def _attempt(self) -> Attempt | None:
        """Return the attempt that is making a step, or None outside a job."""
        attempt = current.get()
        if attempt is not None and attempt is not self._owner:
            why = "the job uses a connection that it didn't open. Workers share none: connect inside the job."
            self.watcher.delivery.stop(attempt, CrashTestError(why))
        return attempt

    def _committed(self) -> None:
        """Mark the transaction's writes as changes, now that they are final."""
        while self.engine.uncommitted:
            self.engine.uncommitted.pop().changed = True


class _OfSession(Proxy):
    """The base of the connection and cursor proxies: it turns the `execute` methods into steps."""

    _proxy_session: Session
    _proxy_unwraps_as_argument = True  # a driver's C code takes no proxy

    def __init__(self, target: object, session: Session) -> None:
        super().__init__(target, session.name, session.watcher)
        vars(self)["_proxy_session"] = session  # an assignment would go to the target

    def __getattr__(self, name: str) -> Any:
        value = super().__getattr__(name)
        if name in _STATEMENTS:
            return partial(self._proxy_session.statement, self._proxy_target, name)
        return value

    def __enter__(self) -> Self:
        self._proxy_target.__enter__()
        return self


class Cursor(_OfSession):
    """A proxy for a cursor: executing a statement is a step, and fetching rows isn't."""

    @property
    def connection(self) -> "Connection":
        """The watched connection, so that a commit through it is a step."""
        return Connection(self._proxy_target.connection, self._proxy_session)

    def __iter__(self) -> Any:
        return iter(self._proxy_target)

    def __next__(self) -> Any:
        return next(self._proxy_target)

    def __exit__(self, *details: object) -> Any:
        return self._proxy_target.__exit__(*details)


class Connection(_OfSession):
    """A proxy for a connection: statements and commits are steps; a rollback or a close isn't."""

    def cursor(self, *args: object, **kwargs: object) -> Any:
        """Return a watched cursor."""
        return self._proxy_session.watched_cursor(self._proxy_target.cursor(*args, **kwargs))

    def commit(self) -> None:
        """Commit."""
        self._proxy_session.commit()

    def rollback(self) -> None:
        """Roll back."""
        self._proxy_session.engine.rollback()

    def close(self) -> None:
        """Close without a commit."""
        self._proxy_session.engine.close()

    def transaction(self, *args: object, **kwargs: object) -> Any:
        """Return psycopg's transaction block."""
        return self._proxy_session.transaction(*args, **kwargs)

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        # Not the driver's own `__exit__`: it rolls back when the commit finds a lock taken.
        engine = self._proxy_session.engine
        try:
            if kind is None:
                self.commit()
        finally:
            if not isinstance(engine, Sqlite):  # only sqlite3 stays open after a `with`
                engine.close()
            elif engine.in_transaction():
                engine.rollback()


def _verb(sql: str) -> str:
    """Return a statement's first word."""
    return match[0].upper() if (match := re.search(r"\w+", sql)) else ""
