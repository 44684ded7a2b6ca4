"""Runs SQL in several PostgreSQL sessions for lesson 09. Without a server, it replays a labelled recording.

A statement that would have to wait for another session is ended after a moment, and shown as "waits".

Beside the lesson's sessions "A" and "B", a session called "setup" makes the table, inspects it and ends the
others. Each statement adds a *step* of three strings: the session, the statement and the result. In place of a
session, a step can have a marker: "begin", "table" or "pages". The recording is a list of such steps.
"""

import atexit
import json
import re
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path
from textwrap import fill
from typing import Any

from exercises.postgres_server import NoServerError, schema, url
from jobqueue.installation import install_command
from jobqueue.simulation.drawing.svg import tag
from lesson.cell_errors import LessonError
from lesson.display import Shown, card
from lesson.drawings import locks

RECORDED = Path(__file__).parents[2] / "recorded" / "09_skip_locked.json"
CLAIMS = Path(__file__).parents[2] / "recorded" / "09_claims.json"
_WAIT_MILLIS = 300
_INSTALL = f"For the real thing: {install_command('postgres')}"
_TABLE = "table"
"""The session name that marks a recorded step in which the table was drawn."""
PAGES = "pages"
"""The session name that marks a recorded step in which pages were counted."""
_LOCKS = """SELECT number, status, coalesce(worker, ''), pid
FROM jobs LEFT JOIN pg_stat_activity ON backend_xid = jobs.xmax ORDER BY number"""
"""SQL for each row and the session that locks it: `xmax` is the transaction that locked or changed the row."""

_STILL_OPEN: "list[Sessions]" = []


def _server() -> str:
    """Return the URL of a PostgreSQL server; "" if none is available."""
    try:
        return url()
    except NoServerError:
        return ""


def _with_values(sql: str, values: Sequence[object]) -> str:
    """Return a statement as pictures show it, with its values in place. This text is never executed."""
    unused = [repr(value) for value in values]
    return re.sub("%s", lambda place: unused.pop(0) if unused else place[0], sql)


def recorded_claims() -> dict[str, dict[int, int]]:
    """Return the recorded benchmark: for each way to lock, the claims per second by number of workers."""
    found = json.loads(CLAIMS.read_text(encoding="utf-8"))
    return {way: {int(workers): claims for workers, claims in row.items()} for way, row in found.items()}


class Sessions:
    """Several PostgreSQL sessions that share one schema, each named by a letter such as "A".

    Args:
        setup: the statements that make the table.
        recorded: use the recorded run even if there is a server.
        echo: print each statement and its result. Without that, `table` shows them.

    Attributes:
        steps: each step's session, statement and result, in the format of the recording.
    """

    def __init__(self, *setup: str, recorded: bool = False, echo: bool = True) -> None:
        self._echo = echo
        self.steps: list[list[str]] = []
        self._sessions: dict[str, Any] = {}
        self._setup = setup
        self._url = "" if recorded else _server()
        # None means that the statements run on a real server.
        self._recording = None if self._url else json.loads(RECORDED.read_text(encoding="utf-8"))
        while _STILL_OPEN:  # left by an earlier run of the cell; they would hold locks
            _STILL_OPEN.pop().close()
        _STILL_OPEN.append(self)
        atexit.register(self.close)  # before the server's own end, which an open transaction would hold up
        self.begin()

    def begin(self) -> None:
        """End all sessions, and set the table up again."""
        self.close()
        if self._recording is None:
            name = f'"{schema()}"'
            fresh = f"DROP SCHEMA IF EXISTS {name} CASCADE; CREATE SCHEMA {name}"
            for statement in (fresh, *self._setup):
                self._session("setup").execute(statement)
        self.steps.append(["begin", "", ""])

    def close(self) -> None:
        """End all sessions."""
        # The session "setup" ends the others, so it comes last.
        for who in sorted(self._sessions, key=lambda name: name == "setup"):
            self._end(who)

    def say(
        self, who: str, sql: str, values: Sequence[object] = (), *, if_it_waits: tuple[str, str] | None = None
    ) -> str:
        """Execute a statement in the session `who`, and return its result as text. With `echo`, print both.

        `values` are the parameters, one for each `%s`.
        `if_it_waits` is another session and a statement, which that session executes to unblock this one.
        """
        # On one line, a `--` comment would swallow the rest. So remove comments, but keep quoted strings.
        sql = " ".join(re.sub(r"('[^']*')|--.*", r"\1", sql).split())
        shown = _with_values(sql, values)
        if self._recording is not None:
            answer = self._recorded(who, shown)
        elif if_it_waits:
            answer = self._run_waiting(who, sql, values, *if_it_waits)
        else:
            answer = self._run(who, sql, values)
        self.steps.append([who, shown, answer])
        if self._echo:
            print(fill(f"{who}  {shown}", 72, subsequent_indent="     "), f"   -> {answer}", sep="\n")
        return answer

    def table(self) -> Shown:
        """Draw the committed rows of `jobs` and their locks, beside the statements since the last drawing."""
        drawn = max(place for place, (who, _, _) in enumerate(self.steps) if who in {"begin", _TABLE})
        said = self.steps[drawn + 1 :]
        found = self._locks() if self._recording is None else self._recorded(_TABLE, "")
        self.steps.append([_TABLE, "", found])
        # A step that the recording lacks gives a sentence, not a JSON list. Then no rows are drawn.
        return locks(said, json.loads(found) if found.startswith("[") else [])

    def _locks(self) -> str:
        """Return each row's number, status, worker and lock holder, as JSON."""
        names = {session.info.backend_pid: who for who, session in self._sessions.items()}
        rows = self._session("setup").execute(_LOCKS).fetchall()
        return json.dumps(
            [[str(number), status, worker, names.get(pid, "")] for number, status, worker, pid in rows]
        )

    def pages(self, select: str) -> int:
        """Vacuum `jobs`, and return how many pages a SELECT then reads."""
        found = self._pages(select) if self._recording is None else self._recorded(PAGES, select)
        if not found.isdigit():
            raise LessonError(f"This is {found}")
        self.steps.append([PAGES, select, found])
        return int(found)

    def _pages(self, select: str) -> str:
        session = self._session("setup")
        # Autovacuum can hold the table's lock, and takes a second to yield.
        session.execute("SET lock_timeout = '10s'")
        session.execute("VACUUM (ANALYZE, TRUNCATE false) jobs")
        (explained,) = session.execute(f"EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) {select}").fetchone()
        plan = explained[0]["Plan"]
        return str(plan["Shared Hit Blocks"] + plan["Shared Read Blocks"])

    def crash(self, who: str) -> None:
        """End a session as a crash does: the server rolls back what it had not committed."""
        if who in self._sessions:
            self._end(who)
        self.steps.append([who, "crash", ""])

    def _end(self, who: str) -> None:
        """End a session and wait until the server has noticed, so that its locks are gone."""
        ended = self._sessions.pop(who)
        if who != "setup":
            self._run("setup", f"SELECT pg_terminate_backend({ended.info.backend_pid}, 5000)")
        ended.close()

    def claims_per_second(self, workers: int, *, skip_locked: bool) -> int:
        """Let workers claim rows for a second, each over its own connection; return how many rows they got.

        Each holds the lock on its row for 5 ms before it commits.
        """
        if self._recording is not None:
            raise LessonError(f"This needs a server. {_INSTALL}")
        crowd = "CREATE TABLE crowd AS SELECT generate_series(1, 50000) AS number, false AS taken"
        for statement in (
            "DROP TABLE IF EXISTS crowd",
            crowd,
            "CREATE INDEX ON crowd (number) WHERE NOT taken",
        ):
            self._session("setup").execute(statement)
        look = "SELECT number FROM crowd WHERE NOT taken ORDER BY number LIMIT 1 FOR UPDATE"
        look += " SKIP LOCKED" if skip_locked else ""
        # `pg_sleep` holds the row's lock for 5 ms. Its result as text is empty, so only the number comes back.
        claim = (
            f"UPDATE crowd SET taken = true WHERE number = ({look}) RETURNING pg_sleep(0.005)::text || number"  # noqa: S608
        )
        names = [f"worker {number}" for number in range(workers)]
        for name in names:
            self._session(name)
        until = time.monotonic() + 1

        def work(name: str) -> int:
            claimed = 0
            while time.monotonic() < until:
                if self._run(name, claim).isdigit():
                    claimed += 1
            return claimed

        with ThreadPoolExecutor(workers) as threads:
            return sum(threads.map(work, names))

    def source(self) -> Shown:
        """Show whether the results come from a real PostgreSQL server or from a recording."""
        if self._recording is None:
            words = f"A real PostgreSQL server, version {self._version()}."
        else:
            words = f"RECORDED: there is no PostgreSQL here, so this lesson shows a recorded run. {_INSTALL}"
        return Shown(card([tag("b", words)]), words)

    def _version(self) -> str:
        return self._run("setup", "SHOW server_version_num")[:2]  # "160004" is version 16

    def _recorded(self, who: str, sql: str) -> str:
        """Return this statement's recorded result after the same preceding steps; a note if there is none."""
        assert self._recording is not None  # noqa: S101 - for the type checker
        since = self._steps_since_begin(self.steps)
        for place, (name, said, answer) in enumerate(self._recording):
            if [name, said] == [who, sql] and self._steps_since_begin(self._recording[:place]) == since:
                return str(answer)
        return f"not in the recorded run. {_INSTALL}"

    @staticmethod
    def _steps_since_begin(steps: Sequence[Sequence[str]]) -> list[list[str]]:
        """Return the session and statement of each step since the table was last set up."""
        begun = max((place for place, (who, _, _) in enumerate(steps) if who == "begin"), default=-1)
        return [[who, sql] for who, sql, _ in steps[begun + 1 :] if who != _TABLE]

    def _run_waiting(self, who: str, sql: str, values: Sequence[object], other: str, says: str) -> str:
        """Run a statement in a thread. If it waits for the session `other`, that one runs `says`."""
        waiter, holder = (self._session(name).info.backend_pid for name in (who, other))
        self._run(who, "SET lock_timeout = '5s'")
        waited = ""
        with ThreadPoolExecutor(1) as thread:
            answer = thread.submit(self._run, who, sql, values)
            try:
                while not wait([answer], 0.01).done:
                    blocked = self._run("setup", f"SELECT {holder} = ANY(pg_blocking_pids({waiter}))")
                    if blocked == "True" and not waited:
                        said = self._run(other, says)
                        waited = f"waits for {other}'s {says if said == 'done' else said}, then "
            except KeyboardInterrupt:
                self._session(who).cancel()
                raise
        self._run(who, "RESET lock_timeout")
        return waited + answer.result()

    def _run(self, who: str, sql: str, values: Sequence[object] = ()) -> str:
        """Execute a statement, and return its rows as text, "done", "no row", "waits" or the server's error."""
        import psycopg  # noqa: PLC0415 - an extra

        try:
            done = self._session(who).execute(sql, values or None)  # with None, a % is just a character
        except psycopg.errors.LockNotAvailable as problem:
            return str(problem) if "NOWAIT" in sql.upper() else "waits"
        except psycopg.Error as problem:
            return str(problem).partition("\n")[0]
        if done.description is None:
            return "done"
        rows = [" ".join(map(str, row)) for row in done.fetchall()]
        return ", ".join(rows) or "no row"

    def _session(self, who: str) -> Any:
        """Return a session's psycopg connection, and open it on first use."""
        import psycopg  # noqa: PLC0415 - an extra

        if who not in self._sessions:
            options = f"-c search_path={schema()} -c lock_timeout={_WAIT_MILLIS} -c client_min_messages=error"
            self._sessions[who] = psycopg.connect(self._url, autocommit=True, options=options)
        return self._sessions[who]
