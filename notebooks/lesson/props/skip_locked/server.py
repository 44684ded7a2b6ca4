"""Connects the lesson's sessions to a real PostgreSQL server, for `sessions.py` and the lesson's puzzle.

Each session is a connection with a name, such as "A", and is opened on first use. One more session, `_ADMIN`,
makes the table, inspects it and ends the others.
"""

import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from typing import Any, NamedTuple

from exercises.system.postgres_server import schema

# Words in the results, which `locks.py` reads. The recorded run has them too.
DONE = "done"
NO_ROW = "no row"
WAITS = "waits"

_ADMIN = "setup"
_LOCK_TIMEOUT_MILLIS = 300
"""A statement that has to wait for another session is ended after this time, so that the cell goes on."""
_TIMEOUT_SECONDS = 5


class ServerError(Exception):
    """The table couldn't be set up or read, for example because the server has stopped."""


class Result(NamedTuple):
    """What a statement returned. If it gave up waiting for a lock, its `error` is `WAITS`."""

    columns: Sequence[str] = ()
    rows: Sequence[Sequence[Any]] = ()
    error: str = ""
    has_waited: bool = False

    def __str__(self) -> str:
        if self.error:
            return self.error
        if not self.columns:
            return DONE
        return ", ".join(" ".join(map(str, row)) for row in self.rows) or NO_ROW


class PostgresSessions:
    """Named sessions on one PostgreSQL server, which all use one scratch schema whose name ends in `suffix`."""

    def __init__(self, url: str, suffix: str) -> None:
        self._url = url
        # Not the checks' own schema: a session that stays open would block the exercise in this kernel.
        self._schema = f"{schema()}_{suffix}"
        self._connections: dict[str, Any] = {}  # psycopg's, by the session's name

    def reset(self, setup: Sequence[str]) -> None:
        """Empty the schema, and run the statements that make the table."""
        name = f'"{self._schema}"'
        self.query("; ".join([f"DROP SCHEMA IF EXISTS {name} CASCADE", f"CREATE SCHEMA {name}", *setup]))

    def query(self, sql: str) -> Sequence[Sequence[Any]]:
        """Execute SQL outside the named sessions, and return its rows. Raise `ServerError` if it fails."""
        result = self.run(_ADMIN, sql)
        if result.error:
            raise ServerError(result.error)
        return result.rows

    def run(self, session: str, sql: str) -> Result:
        """Execute a statement in a session, and return its rows or its error."""
        import psycopg  # noqa: PLC0415 - an extra

        try:
            cursor = self._get_connection(session).execute(sql)
            if cursor.description is None:
                return Result()
            return Result([column.name for column in cursor.description], cursor.fetchall())
        except psycopg.Error as error:
            if isinstance(error, psycopg.errors.LockNotAvailable) and "NOWAIT" not in sql.upper():
                return Result(error=WAITS)
            message = str(error).partition("\n")[0]
            return Result(error=f"{message}. {error.diag.message_hint}" if error.diag.message_hint else message)

    def run_and_unblock(self, session: str, sql: str, other: str) -> Result:
        """Execute a statement in a thread. If the session `other` blocks the statement, commit that session."""
        blocked_query = (
            f"SELECT {self._get_backend_pid(other)} = ANY(pg_blocking_pids({self._get_backend_pid(session)}))"
        )
        self.run(session, "SET lock_timeout = 0")
        has_waited = False
        with ThreadPoolExecutor(1) as thread:
            result = thread.submit(self.run, session, sql)
            try:
                while not wait([result], timeout=0.01).done:
                    if not has_waited and self.query(blocked_query) == [(True,)]:
                        self.run(other, "COMMIT")
                        has_waited = True
            except KeyboardInterrupt:
                self._get_connection(session).cancel()
                raise
        self.run(session, "RESET lock_timeout")
        return result.result()._replace(has_waited=has_waited)

    def run_until_asleep(self, session: str, sql: str) -> None:
        """Start a statement, and return once it's inside `pg_sleep`. It stays there until its session ends."""
        self.run(session, "SET statement_timeout = 0")
        self._get_connection(session).pgconn.send_query(sql.encode())
        pid = self._get_backend_pid(session)
        self._wait_until(f"EXISTS (SELECT FROM pg_stat_get_activity({pid}) WHERE wait_event = 'PgSleep')")

    def read_rows_with_locks(self, *extra_columns: str) -> list[list[str]]:
        """Return each committed row's number, status, worker and extra columns, and its locking session."""
        sessions_by_pid = {self._get_backend_pid(session): session for session in self._connections}
        columns = ", ".join(["number", "status", "worker", *extra_columns])
        # `xmax` is the transaction that locked or changed the row.
        source = "jobs LEFT JOIN pg_stat_activity ON backend_xid = jobs.xmax"
        rows = []
        for *values, pid in self.query(f"SELECT {columns}, pid FROM {source} ORDER BY number"):  # noqa: S608
            texts = ["" if value is None else str(value) for value in values]
            rows.append([*texts, sessions_by_pid.get(pid, "")])
        return rows

    def read_major_version(self) -> str:
        """Return the server's major version, such as "16"."""
        return str(self.run(_ADMIN, "SHOW server_version_num"))[:2]  # such as "160004"

    def end_session(self, session: str) -> None:
        """End a session if it's open, and wait until the server has noticed, so that its locks are gone."""
        connection = self._connections.pop(session, None)
        if connection is None:
            return
        if session != _ADMIN and not connection.closed:
            pid = connection.info.backend_pid
            # This function can wait too, but only in steps of 100 ms, which add up over a puzzle's rounds.
            self.run(_ADMIN, f"SELECT pg_terminate_backend({pid})")
            self._wait_until(f"NOT EXISTS (SELECT FROM pg_stat_get_activity({pid}))")
        connection.close()

    def end_all_sessions(self) -> None:
        """End all sessions."""
        for session in [name for name in self._connections if name != _ADMIN]:
            self.end_session(session)
        self.end_session(_ADMIN)  # last, because it ends the others

    def _wait_until(self, condition: str) -> None:
        deadline = time.monotonic() + _TIMEOUT_SECONDS
        while self.run(_ADMIN, f"SELECT {condition}").rows == [(False,)] and time.monotonic() < deadline:
            time.sleep(0.002)

    def _get_backend_pid(self, session: str) -> int:
        return int(self._get_connection(session).info.backend_pid)

    def _get_connection(self, session: str) -> Any:
        import psycopg  # noqa: PLC0415 - an extra

        if session not in self._connections:
            options = f"-c search_path={self._schema} -c lock_timeout={_LOCK_TIMEOUT_MILLIS}"
            options += f" -c client_min_messages=error -c statement_timeout={_TIMEOUT_SECONDS}s"
            self._connections[session] = psycopg.connect(self._url, autocommit=True, options=options)
        return self._connections[session]
