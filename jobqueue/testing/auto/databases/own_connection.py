"""The crash test's own connection to a test's database, with which tables.py reads and restores the rows.

It's separate from the test's and the jobs' connections, so it sees only what is committed. It lives in a thread
of its own, so that it works beside an event loop. The hooks are off for all that it does.
"""

import operator
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from typing import Any, TypeVar

from jobqueue.testing.outside.hooks_off import hooks_off
from jobqueue.testing.story import CrashTestError

T = TypeVar("T")


class OwnConnection:
    """The crash test's own DB-API connection for reading and restoring rows, which runs in its own thread.

    Args:
        connect: opens the connection.
        call: calls a function that uses the connection. An async driver needs an event loop for that.
        after_close: is called last in the connection's thread, to close such a loop.
    """

    def __init__(
        self,
        connect: Callable[[], Any],
        call: Callable[[Callable[[], Any]], Any] = operator.call,
        after_close: Callable[[], object] = lambda: None,
    ) -> None:
        self._thread = ThreadPoolExecutor(1, "crash test tables")
        self._call = call
        self._after_close = after_close
        try:
            self._connection = self._run_in_own_thread(connect)
        except BaseException:
            self._thread.shutdown()
            raise

    def transaction(self, work: Callable[[], T]) -> T:
        """Call `work` in the connection's thread, commit, and return its result.

        Any error becomes a `CrashTestError`.
        """

        def run_and_commit() -> T:
            try:
                result = work()
                self._connection.commit()
            except Exception as error:
                with suppress(Exception):
                    self._connection.rollback()
                raise CrashTestError(
                    f"the database can't be read or restored: {str(error).strip()}. "
                    "If the test has a transaction open, commit it or close its session."
                ) from error
            return result

        return self._run_in_own_thread(run_and_commit)

    def execute(self, sql: str, *parameters: Any) -> list[Any]:
        """Run a statement, and return its rows if it has any.

        Call this only inside `transaction`.
        """
        with closing(self._connection.cursor()) as cursor:
            cursor.execute(sql, *parameters)
            return list(cursor.fetchall()) if cursor.description else []

    def rollback(self) -> None:
        """Roll back the transaction.

        Call this only inside `transaction`.
        """
        self._connection.rollback()

    def close(self) -> None:
        """Close the connection, and end its thread."""
        with hooks_off(), self._thread:
            self._run_in_own_thread(self._connection.close)
            self._thread.submit(self._after_close).result()

    def _run_in_own_thread(self, work: Callable[[], T]) -> T:
        """Call `work` in the connection's thread, and return its result.

        The crash test's hooks are disabled during the call.
        """

        def run_with_hooks_off() -> T:
            with hooks_off():
                result: T = self._call(work)
            return result

        with hooks_off():
            return self._thread.submit(run_with_hooks_off).result()
