"""Connects lesson 09's sessions to a real PostgreSQL server, for `l09_sessions.py`.

Each session is a connection with a name, such as "A", and is opened on first use. One more session, `_ADMIN`,
makes the table, inspects it and ends the others. Results are short texts, as the lesson shows them.
"""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from typing import Any

from exercises.system.postgres_server import schema

# Words in the results, which `l09_locks.py` reads. The recorded run has them too.
DONE = "done"
NO_ROW = "no row"
WAITS_FOR = "waits for "
THEN = ", then "

_ADMIN = "setup"
_LOCK_TIMEOUT_MILLIS = 300
"""A statement that has to wait for another session is ended after this time, so that the cell goes on."""

_ROWS_WITH_LOCKS = """SELECT number, status, coalesce(worker, ''), pid
FROM jobs LEFT JOIN pg_stat_activity ON backend_xid = jobs.xmax ORDER BY number"""
"""SQL for each row and the session that locks it: `xmax` is the transaction that locked or changed the row."""


class PostgresSessions:
    """Named sessions on one PostgreSQL server, which all use the lesson's own schema."""

    def __init__(self, url: str) -> None:
        self._url = url
        # Not the checks' own schema: a session that stays open would block a check of ex11 in this kernel.
        self._schema = f"{schema()}_lesson"
        self._connections: dict[str, Any] = {}  # psycopg's, by the session's name

    def reset(self, setup: Sequence[str]) -> None:
        """Empty the schema, and run the statements that make the table."""
        name = f'"{self._schema}"'
        for statement in (f"DROP SCHEMA IF EXISTS {name} CASCADE; CREATE SCHEMA {name}", *setup):
            self._get_connection(_ADMIN).execute(statement)

    def run(self, session: str, sql: str, values: Sequence[object] = ()) -> str:
        """Execute a statement, and return its rows as text, "done", "no row", "waits" or the server's error."""
        import psycopg  # noqa: PLC0415 - an extra

        try:
            cursor = self._get_connection(session).execute(
                sql, values or None
            )  # with None, % is just a character
        except psycopg.errors.LockNotAvailable as error:
            return str(error) if "NOWAIT" in sql.upper() else "waits"
        except psycopg.Error as error:
            return str(error).partition("\n")[0]
        if cursor.description is None:
            return DONE
        rows = [" ".join(map(str, row)) for row in cursor.fetchall()]
        return ", ".join(rows) or NO_ROW

    def run_and_unblock(
        self, session: str, sql: str, values: Sequence[object], other: str, other_sql: str
    ) -> str:
        """Execute a statement in a thread, and return its result as text.

        If the session `other` blocks the statement, run `other_sql` in that session to unblock it.
        """
        blocked_query = (
            f"SELECT {self._get_backend_pid(other)} = ANY(pg_blocking_pids({self._get_backend_pid(session)}))"
        )
        self.run(session, "SET lock_timeout = '5s'")
        waited = ""
        with ThreadPoolExecutor(1) as thread:
            result = thread.submit(self.run, session, sql, values)
            try:
                while not wait([result], timeout=0.01).done:
                    if not waited and self.run(_ADMIN, blocked_query) == "True":
                        other_result = self.run(other, other_sql)
                        cause = other_sql if other_result == DONE else other_result
                        waited = f"{WAITS_FOR}{other}'s {cause}{THEN}"
            except KeyboardInterrupt:
                self._get_connection(session).cancel()
                raise
        self.run(session, "RESET lock_timeout")
        return waited + result.result()

    def read_rows_with_locks(self) -> list[list[str]]:
        """Return the number, status, worker and locking session of each committed row of `jobs`."""
        sessions_by_pid = {self._get_backend_pid(session): session for session in self._connections}
        rows = self._get_connection(_ADMIN).execute(_ROWS_WITH_LOCKS).fetchall()
        return [
            [str(number), status, worker, sessions_by_pid.get(pid, "")] for number, status, worker, pid in rows
        ]

    def read_major_version(self) -> str:
        """Return the server's major version, such as "16"."""
        return self.run(_ADMIN, "SHOW server_version_num")[:2]  # such as "160004"

    def end_session(self, session: str) -> None:
        """End a session if it's open, and wait until the server has noticed, so that its locks are gone."""
        connection = self._connections.pop(session, None)
        if connection is None:
            return
        if session != _ADMIN:
            self.run(_ADMIN, f"SELECT pg_terminate_backend({connection.info.backend_pid}, 5000)")
        connection.close()

    def end_all_sessions(self) -> None:
        """End all sessions."""
        for session in [name for name in self._connections if name != _ADMIN]:
            self.end_session(session)
        self.end_session(_ADMIN)  # last, because it ends the others

    def _get_backend_pid(self, session: str) -> int:
        return int(self._get_connection(session).info.backend_pid)

    def _get_connection(self, session: str) -> Any:
        import psycopg  # noqa: PLC0415 - an extra

        if session not in self._connections:
            options = f"-c search_path={self._schema} -c lock_timeout={_LOCK_TIMEOUT_MILLIS}"
            options += " -c client_min_messages=error"
            self._connections[session] = psycopg.connect(self._url, autocommit=True, options=options)
        return self._connections[session]
