"""The database connections that `trial.connect` returns.

Statements and commits are *steps*, at which the crash test can inject a fault. A dead worker commits nothing.

When a job calls `db.execute(...)`, the call passes through three layers:

    Connection, Cursor   the proxies that the job holds; they pass on statements and commits
    Session              makes each of those a step, and remembers which writes aren't committed yet
    Engine (engines.py)  runs it on the driver's connection, without waiting for a lock
"""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import Any, Self

from jobqueue.testing.databases.engines import Engine, Sqlite, engine_of, first_word
from jobqueue.testing.databases.locks import is_lock_error, retry_while_locked
from jobqueue.testing.outside.hooks_off import hooks_off
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import ERROR, CrashTestError, Line
from jobqueue.testing.workers.attempt import Attempt, stepping_attempt
from jobqueue.testing.workers.fault_errors import FaultErrors
from jobqueue.testing.workers.proxy import Proxy
from jobqueue.testing.workers.watching import Watcher
from jobqueue.testing.workers.wording import call_words
from jobqueue.wording import plural

_EXECUTE_METHODS = {"execute", "executemany", "executescript"}


def open_connection(
    testbed: Testbed, connect: Callable[[], Any], name: str, watcher: Watcher, tests_cleanup: ExitStack
) -> "Connection":
    """Open a connection with the user's `connect`, and return a proxy that reports refer to as `name`.

    If a job opens the connection, it's closed when the job's attempt ends. If the test opens it, it's closed by
    `tests_cleanup`.
    """
    attempt = stepping_attempt.get()
    with hooks_off():
        engine = engine_of(connect())
    testbed.watch_rows(engine, connect)

    if attempt is None:
        tests_cleanup.callback(engine.close)
    else:
        attempt.cleanup.callback(engine.close)
        with hooks_off():
            engine.turn_lock_waits_off()
    tries_variants = testbed.auto and watcher.errors == FaultErrors()  # the test names no error with `raises`
    return Connection(engine.connection, Session(engine, name, watcher, tries_variants=tries_variants))


class Session:
    """Runs one connection's statements as crash-test steps of the attempt that opened the connection."""

    def __init__(self, engine: Engine, name: str, watcher: Watcher, *, tries_variants: bool = False) -> None:
        self.engine = engine
        self.name = name
        self.watcher = watcher
        self._tries_variants = tries_variants
        self._opened_by = stepping_attempt.get()

    def _get_step_watcher(self, *, is_commit: bool) -> Watcher:
        """Return the `Watcher` for the next statement or commit, with the errors that it can inject."""
        if not self._tries_variants:
            return self.watcher
        return replace(self.watcher, errors=self.engine.errors(is_commit=is_commit))

    def run_statement(self, target: Any, method: str, /, *args: Any, **kwargs: Any) -> Any:
        """Call `execute`, `executemany` or `executescript` on a connection or a cursor.

        Inside a job, the call is a step at which the crash test can inject a fault.
        """
        if method == "executemany":  # an iterator would be used up when the statement is tried again
            args = tuple(list(arg) if isinstance(arg, Iterator) else arg for arg in args)
        if self.engine.rewrite_sql and args and isinstance(args[0], str):
            args = (self.engine.rewrite_sql(args[0]), *args[1:])
        run = partial(getattr(target, method), *args, **kwargs)
        if (attempt := self._require_owning_attempt()) is None:
            return self.watched_cursor(run())

        name = f"{self.name}.{method}"
        sql = str(args[0]) if args else ""
        call_text = call_words(name, (" ".join(sql.split()), *args[1:]), kwargs)
        try:
            with self._get_step_watcher(is_commit=False).step(attempt, name, call_text) as line:
                cursor = self._run_sql_or_provoke_error(
                    attempt, line, sql, partial(self.engine.without_waiting, sql, run)
                )
                watched = self.watched_cursor(cursor)
                self._record_written_rows(
                    line, first_word(sql), cursor or target
                )  # some drivers return no cursor
        except Exception as error:
            self.engine.after_error(error)
            raise
        return watched

    def _run_sql_or_provoke_error(self, attempt: Attempt, line: Line, sql: str, run: Callable[[], Any]) -> Any:
        """Run a statement, and retry it while the other worker holds a lock that it needs.

        If the step's fault is an error, try to make the database itself raise that error instead.
        """
        if line.fault != ERROR:
            return retry_while_locked(self.watcher.delivery, attempt, run)
        try:
            with self.engine.provoking_error(sql):
                return run()
        except Exception as error:
            if is_lock_error(error):
                attempt.injected_errors.append(error)
            raise

    def _record_written_rows(self, line: Line, verb: str, cursor: object) -> None:
        """Record how many rows a statement has written.

        The rows count as a change only after they are committed.
        """
        if verb == "ROLLBACK":
            self.engine.uncommitted_steps.clear()
        elif verb != "SELECT":
            rows = getattr(cursor, "rowcount", -1)  # -1 is the DB-API's "unknown"
            if rows >= 0:
                line.outcome = f"-> {plural(rows, 'row')}"
            if rows > 0:
                self.engine.uncommitted_steps.append(line)
        if not self.engine.in_transaction():
            self._mark_writes_committed()

    def commit(self) -> None:
        """Commit the transaction.

        Inside a job, the crash test can inject a fault here.
        """
        if (attempt := self._require_owning_attempt()) is None:
            self.engine.connection.commit()
            return
        watcher = self._get_step_watcher(is_commit=True)
        with watcher.step(attempt, f"{self.name}.commit", f"{self.name}.commit()") as line:
            if isinstance(self.engine, Sqlite):  # elsewhere a failed commit has rolled back
                self._run_sql_or_provoke_error(attempt, line, "COMMIT", self.engine.connection.commit)
            else:
                self.engine.connection.commit()
            self._mark_writes_committed()

    @contextmanager
    def transaction(self, *args: object, **kwargs: object) -> Iterator[object]:
        """Run psycopg's `transaction()` block, and let the crash test inject a fault when the block ends."""
        attempt = self._require_owning_attempt()
        earlier_writes = len(self.engine.uncommitted_steps)
        with ExitStack() as block:
            transaction = block.enter_context(self.engine.connection.transaction(*args, **kwargs))
            try:
                yield transaction
                if attempt is not None:
                    watcher = self._get_step_watcher(is_commit=True)
                    with watcher.step(attempt, f"{self.name}.commit", f"end of {self.name}.transaction()"):
                        block.close()
                        if not self.engine.in_transaction():
                            self._mark_writes_committed()
            except BaseException:
                del self.engine.uncommitted_steps[earlier_writes:]  # the block's own writes are rolled back
                raise

    def watched_cursor(self, cursor: object) -> Any:
        """Wrap a cursor in a proxy, so that the crash test can inject faults at its statements too."""
        if cursor is None:
            return None
        with suppress(TypeError):  # not every driver's cursor takes a weak reference
            self.engine.cursors.add(cursor)
        return Cursor(cursor, self)

    def _require_owning_attempt(self) -> Attempt | None:
        """Return the running job attempt, or None outside a job.

        If that attempt didn't open this connection, stop it with a `CrashTestError`.
        """
        attempt = stepping_attempt.get()
        if attempt is not None and attempt is not self._opened_by:
            message = (
                "the job uses a connection that it didn't open. Workers can't share a connection, so connect "
                "inside the job."
            )
            self.watcher.delivery.stop(attempt, CrashTestError(message))
        return attempt

    def _mark_writes_committed(self) -> None:
        """Mark the steps that wrote in the committed transaction as having changed the database."""
        while self.engine.uncommitted_steps:
            self.engine.uncommitted_steps.pop().changed = True


class _SessionProxy(Proxy):
    """The base of the connection and cursor proxies, which routes the `execute` methods through a `Session`."""

    _proxy_session: Session
    _proxy_unwraps_as_argument = True  # a driver's C code takes no proxy

    def __init__(self, target: object, session: Session) -> None:
        super().__init__(target)
        vars(self)["_proxy_session"] = session  # an assignment would go to the target

    def __getattr__(self, name: str) -> Any:
        value = super().__getattr__(name)
        if name in _EXECUTE_METHODS:
            return partial(self._proxy_session.run_statement, self._proxy_target, name)
        return value

    def __enter__(self) -> Self:
        self._proxy_target.__enter__()
        return self


class Cursor(_SessionProxy):
    """A cursor proxy that lets the crash test inject faults at statements, but not when rows are fetched."""

    @property
    def connection(self) -> "Connection":
        """A proxy for the cursor's connection, so that the crash test also sees commits made through it."""
        return Connection(self._proxy_target.connection, self._proxy_session)

    def __iter__(self) -> Any:
        return iter(self._proxy_target)

    def __next__(self) -> Any:
        return next(self._proxy_target)

    def __exit__(self, *details: object) -> Any:
        return self._proxy_target.__exit__(*details)


class Connection(_SessionProxy):
    """A connection proxy that lets the crash test inject faults at statements and commits.

    No fault is injected at a rollback or a close.
    """

    def cursor(self, *args: object, **kwargs: object) -> Any:
        """Return a cursor proxy whose statements the crash test records."""
        return self._proxy_session.watched_cursor(self._proxy_target.cursor(*args, **kwargs))

    def commit(self) -> None:
        """Commit the transaction."""
        self._proxy_session.commit()

    def rollback(self) -> None:
        """Roll back the transaction."""
        self._proxy_session.engine.rollback()

    def close(self) -> None:
        """Close the connection without committing."""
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
