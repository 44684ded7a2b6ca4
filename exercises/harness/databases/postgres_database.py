"""Manages a check's PostgreSQL table in the answer's process: connections, simulated time and row locks.

Other connections can act between two statements of one connection; see `interleaving`. Lock timeouts are short,
because a lock's holder runs in the same thread and can't release it meanwhile. Only `cancels_deadlock` uses
threads, to stop two calls in the middle of a statement.

`server_driver` calls the methods of `Database` by name. The table is read and set up over an admin connection,
whose statements aren't counted. Job "J7" is the row with number 7.
"""

import re
import time
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import suppress
from typing import Any

import psycopg
from psycopg import sql
from psycopg.errors import DeadlockDetected, LockNotAvailable
from psycopg.pq import TransactionStatus

from exercises.grader.judging.acts import Act, ActKind
from exercises.harness.databases.failing_statement import FailingStatement
from exercises.harness.databases.watched_connection import Watched, WatchedCursor
from exercises.harness.statement_log import Logged

# Matches `UPDATE jobs`, also with a schema, as in `update app.jobs`.
WRITES = re.compile(r"\bupdate\s+\S*jobs\b", re.IGNORECASE)
LOCK_MILLIS = 30  # how long a client waits for a lock
ADMIN_LOCK_MILLIS = 3_000  # longer: a connection that was cut may keep its locks for a moment
LOCK_HOLDER = "somebody else"  # the client that `lock_row` uses
LINGER_SECONDS = 0.02
TABLE = """
CREATE TABLE jobs (
    number bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    type text NOT NULL,
    payload text NOT NULL,
    status text NOT NULL DEFAULT 'PENDING',
    attempts integer NOT NULL DEFAULT 0,
    generation integer NOT NULL DEFAULT 0,
    run_at timestamptz NOT NULL,
    lease_until timestamptz,
    worker_id text,
    last_error text
)
"""
EMPTY_TABLE = "TRUNCATE jobs RESTART IDENTITY"
SUBMIT = """
INSERT INTO jobs (type, payload, run_at)
VALUES (%s, %s, clock_timestamp() + %s * interval '1 millisecond')
"""
SHIFT_TIMESTAMPS = """
UPDATE jobs
SET run_at = run_at - %(by)s * interval '1 millisecond',
    lease_until = lease_until - %(by)s * interval '1 millisecond'
"""
# `server_driver.FIELDS` names these columns, in this order. The times are in milliseconds.
SELECT_JOB = """
SELECT status, attempts, last_error, worker_id,
    round(extract(epoch FROM run_at - clock_timestamp()) * 1000)::bigint,
    round(extract(epoch FROM lease_until) * 1000)::bigint,
    round(extract(epoch FROM run_at) * 1000)::bigint,
    generation
FROM jobs WHERE number = %s
"""
NOW = "SELECT round(extract(epoch FROM clock_timestamp()) * 1000)::bigint"

# `let_pass` can't shift a locked row. So a client that waits for one gets clocks that jump ahead instead: these
# functions hide the server's own once the search path has their schema before pg_catalog. The jump is kept in
# sequences, because a statement that is already running sees those change. `jumped_at` is 0 until the jump.
JUMPING_CLOCKS = """
CREATE SEQUENCE jumped_at MINVALUE 0;
CREATE SEQUENCE jump_millis MINVALUE 0;
CREATE FUNCTION jump() RETURNS bigint LANGUAGE sql AS $$
    SELECT setval('jumped_at', (extract(epoch FROM pg_catalog.clock_timestamp()) * 1e6)::bigint) $$;
CREATE FUNCTION jumped(instant timestamptz) RETURNS timestamptz LANGUAGE sql AS $$
    SELECT instant + interval '1 millisecond' * CASE
        WHEN jumped_at.last_value BETWEEN 1 AND extract(epoch FROM instant) * 1e6 THEN jump_millis.last_value
        ELSE 0 END
    FROM jumped_at, jump_millis $$;
CREATE FUNCTION clock_timestamp() RETURNS timestamptz LANGUAGE sql AS $$
    SELECT jumped(pg_catalog.clock_timestamp()) $$;
CREATE FUNCTION statement_timestamp() RETURNS timestamptz LANGUAGE sql AS $$
    SELECT jumped(pg_catalog.statement_timestamp()) $$
"""
# The holder keeps its row until the client waits for it. The 1 s limit is for a client that polls with NOWAIT.
HOLD_UNTIL_AWAITED = """
DO $$ BEGIN
    WHILE pg_backend_pid() <> ALL (pg_blocking_pids({pid})) AND (SELECT last_value FROM jumped_at) = 0
        AND clock_timestamp() < statement_timestamp() + interval '1 second'
    LOOP PERFORM pg_sleep(0.001); END LOOP;
    PERFORM jump();
END $$;
COMMIT
"""
CLAIM_AS_Z = """
UPDATE jobs SET status = 'RUNNING', attempts = attempts + 1, generation = generation + 1, worker_id = 'Z',
    lease_until = clock_timestamp() + interval '1 hour'
WHERE number = %s
"""

# The planner can choose any plan. With these settings, no index puts the rows in order by luck. A plan that
# can't avoid them looks so costly that the server would compile it, which takes long.
NO_INDEXES = ("enable_indexscan", "enable_bitmapscan", "enable_nestloop", "jit")
RACE_SECONDS = 2  # after this time, `cancels_deadlock` stops waiting for a call to block
LOCK_IF_FREE = "SELECT number FROM jobs WHERE number = %s FOR UPDATE SKIP LOCKED"
# Changes a row as a claim and a failure would. The server stores the new row after all the others.
RETRY = """
UPDATE jobs SET attempts = attempts + 1, generation = generation + 1,
    run_at = clock_timestamp() + interval '1 second'
WHERE number = %s
"""
ARE_DEADLOCKED = "SELECT %(a)s = ANY(pg_blocking_pids(%(b)s)) AND %(b)s = ANY(pg_blocking_pids(%(a)s))"
# A session's statement, the sessions that it waits for, and the rows that it has locked outside savepoints.
SELECT_SESSION_LOCKS = """
SELECT query, pg_blocking_pids(pid), ARRAY(SELECT number FROM jobs WHERE xmax = backend_xid ORDER BY number)
FROM pg_stat_activity WHERE pid = %s
"""

# Connections outlive a `Database`: a check makes a new one for each script, and reuses them.
_admins: dict[str, psycopg.Connection[Any]] = {}  # by schema
_opened: dict[str, Watched] = {}  # by client


class Database(FailingStatement):
    """A PostgreSQL `jobs` table that starts empty.

    A new `Database` truncates the previous one's table.
    """

    error_class = psycopg.OperationalError

    def __init__(self, url: str, schema: str) -> None:
        super().__init__()
        self._url = url
        self._schema = schema
        # An earlier script may have left a transaction open, whose locks would block the TRUNCATE.
        for connection in _opened.values():
            if not connection.closed:
                with suppress(psycopg.Error):
                    connection.rollback()
        self._admin = _admins.get(schema) or self._create_table()
        self._locked_before: set[int] = set()  # the rows locked before the other clients acted
        self._locked_by_others: list[str] = []  # the jobs that those clients have locked since
        self._has_waited = False  # whether a lock has timed out; `_locked_by_others` then stays as it is
        self._has_updated_since = False  # whether the watched client has sent an UPDATE after the actions
        self._coming_wait: Logged | None = None  # see `begin_wait`
        self._overlap: list[Act] = []
        self._run_admin_sql(EMPTY_TABLE)

    def connection(self, name: str) -> Watched:
        """Return the named client's connection, in autocommit mode, and open it if needed."""
        connection = _opened.get(name)
        # The answer may have closed the connection, or switched autocommit off.
        if connection is None or connection.closed or not connection.autocommit:
            connection = self._connect(Watched)
            _opened[name] = connection
            connection.cursor_factory = WatchedCursor
        connection.watcher = self
        connection.name = name
        return connection

    def submit(self, type: str, payload: str, due_millis: int) -> str:
        """Insert a job that is ready in `due_millis` milliseconds, and return its id.

        `due_millis` can be negative.
        """
        self._run_admin_sql(SUBMIT, (type, payload, due_millis))
        ((number,),) = self._run_admin_sql("SELECT max(number) FROM jobs")
        return f"J{number}"

    def let_pass(self, millis: int) -> None:
        """Simulate `millis` milliseconds passing, by moving every timestamp in the table back."""
        self._run_admin_sql(SHIFT_TIMESTAMPS, {"by": millis})

    def let_pass_meanwhile(self, millis: int) -> None:
        """Simulate `millis` milliseconds passing between two statements of a call.

        Unlike `let_pass`, this raises immediately if a row is locked.
        """
        self._run_admin_sql("SELECT number FROM jobs FOR UPDATE NOWAIT")
        self.let_pass(millis)

    def linger(self) -> int:
        """Sleep for a moment of real time, and return the server's time in milliseconds."""
        self._run_admin_sql("SELECT pg_sleep(%s)", (LINGER_SECONDS,))
        return self.now()

    def now(self) -> int:
        """Return the server's time, in milliseconds."""
        return int(self._run_admin_sql(NOW)[0][0])

    def tie(self) -> None:
        """Give all jobs the same run_at, which is the earliest of them.

        The last job is updated first, so that the rows aren't stored in the order of their numbers.
        """
        for (number,) in self._run_admin_sql("SELECT number FROM jobs ORDER BY number DESC"):
            self._run_admin_sql(
                "UPDATE jobs SET run_at = (SELECT min(run_at) FROM jobs) WHERE number = %s", (number,)
            )

    def begin_wait(self, name: str, job_id: str, millis: int, *, takes: bool = False) -> None:
        """Lock a job's row, so that the named client's next call waits a simulated `millis` milliseconds.

        With `takes`, the lock's holder also claims the job. Otherwise it leaves the row unchanged.
        """
        self._run_admin_sql("SELECT setval('jumped_at', 0), setval('jump_millis', %s)", (millis,))
        client = _opened[name]
        client.execute(f"SET search_path TO {self._schema}, pg_catalog; SET lock_timeout = 0")
        self.lock_row(job_id)
        if takes:
            _opened[LOCK_HOLDER].execute(CLAIM_AS_Z, (_parse_job_number(job_id),))
        # Sent without waiting for the result, so the server runs it during the client's call.
        _opened[LOCK_HOLDER].pgconn.send_query(HOLD_UNTIL_AWAITED.format(pid=client.info.backend_pid).encode())
        self._coming_wait = Logged(
            f"that statement has waited {millis / 1_000} s for Z's lock", name, kind=ActKind.WAIT
        )

    def note(self, entry: Logged) -> None:
        """Log a statement, and then a "has waited" entry if it waited for the lock from `begin_wait`."""
        super().note(entry)
        if self.log and self._coming_wait and self._run_admin_sql("SELECT last_value FROM jumped_at") != [(0,)]:
            super().note(self._coming_wait)
            self._coming_wait = None

    def end_wait(self, name: str) -> None:
        """Undo `begin_wait`, even if the client never waited."""
        self._coming_wait = None
        self._run_admin_sql("SELECT jump()")
        while _opened[LOCK_HOLDER].pgconn.get_result() is not None:
            continue
        _opened[name].rollback()
        _opened[name].execute(f"SET search_path TO {self._schema}; SET lock_timeout = {LOCK_MILLIS}")

    def cancels_deadlock(
        self, queue_a: Any, ids_a: list[str], retried: list[str], queue_b: Any, ids_b: list[str]
    ) -> bool:
        """Run the `cancel` calls of A and B at the same time, and return whether they deadlock.

        Each list has one job that the other lacks, and a worker holds that row to stop the call there. The
        `retried` jobs are locked when A begins, and have changed when B begins.
        """
        (only_a,) = set(ids_a) - set(ids_b)
        (only_b,) = set(ids_b) - set(ids_a)
        second_holder = self.connection("Y")
        deadline = time.monotonic() + RACE_SECONDS
        with ThreadPoolExecutor(2) as threads:
            self.lock_row(only_a)
            with second_holder.transaction():
                for job_id in retried:
                    second_holder.execute(RETRY, (_parse_job_number(job_id),))
                changed = ", ".join(retried)
                busy = f"two other workers hold locks: Z on {only_a}, and Y on {changed}"
                self._overlap = [Act(busy, kind=ActKind.FAULT), Act(f"cancels {', '.join(ids_a)}", "A")]
                call_a = threads.submit(_cancel_without_indexes, "A", queue_a, ids_a)
                self._wait_until_blocked("A", call_a, deadline)
            self._overlap.append(Act(f"Y commits an update, which moves {changed} to the table's end"))
            self._wait_until_blocked("A", call_a, deadline)

            second_holder.execute("BEGIN")
            has_locked = second_holder.execute(LOCK_IF_FREE, (_parse_job_number(only_b),)).rowcount
            if has_locked:
                self._overlap.append(Act(f"Y locks {only_b}", kind=ActKind.FAULT))
            self._overlap.append(Act(f"cancels {', '.join(ids_b)}", "B"))
            call_b = threads.submit(_cancel_without_indexes, "B", queue_b, ids_b)
            self._wait_until_blocked("B", call_b, deadline)

            self.let_go()
            self._overlap.append(Act(f"Z unlocks {only_a}"))
            self._wait_until_blocked("A", call_a, deadline)
            second_holder.rollback()
            if has_locked:
                self._overlap.append(Act(f"Y unlocks {only_b}"))
            return self._wait_and_detect_deadlock([call_a, call_b])

    def overlap(self) -> list[Act]:
        """Return the steps of the two concurrent calls in the latest `cancels_deadlock`, to draw them."""
        return self._overlap

    def _record_blocked_client(self, name: str) -> None:
        """Record a blocked client's statement, its row locks and the workers that it waits for.

        Steps that are already recorded aren't repeated.
        """
        ((query, blockers, numbers),) = self._run_admin_sql(
            SELECT_SESSION_LOCKS, (_opened[name].info.backend_pid,)
        )
        workers = {"A": "A", "B": "B", "Y": "Y", "Z": LOCK_HOLDER}
        awaited = [worker for worker, client in workers.items() if _opened[client].info.backend_pid in blockers]
        if not awaited:
            return
        words = f"waits for {' and '.join(awaited)}"
        if numbers:
            held = ", ".join(f"J{number}" for number in numbers)
            words = f"has locked {held}, and {words}"
        for act in (Logged(query, name).act(), Act(words, name, kind=ActKind.NOTE)):
            if act not in self._overlap:
                self._overlap.append(act)

    def _wait_until_blocked(self, name: str, call: Future[None], deadline: float) -> None:
        """Wait until a client's call waits for a lock, or has ended."""
        pid = _opened[name].info.backend_pid
        while wait([call], timeout=0.001).not_done and time.monotonic() < deadline:
            if self._run_admin_sql("SELECT unnest(pg_blocking_pids(%s))", (pid,)):
                self._record_blocked_client(name)
                return

    def _wait_and_detect_deadlock(self, calls: list[Future[None]]) -> bool:
        """Wait for the calls of A and B to end, and return whether they deadlocked."""
        pids = {"a": _opened["A"].info.backend_pid, "b": _opened["B"].info.backend_pid}
        while wait(calls, timeout=0.001).not_done:
            if self._run_admin_sql(ARE_DEADLOCKED, pids) == [(True,)]:
                self._record_blocked_client("A")
                self._record_blocked_client("B")
                self._run_admin_sql("SELECT pg_cancel_backend(%(b)s)", pids)  # the server would take a second
                return True
        return any(isinstance(call.exception(), DeadlockDetected) for call in calls)

    def look(self, job_id: str) -> list[Any]:
        """Return a job's committed row, with the columns of `SELECT_JOB`."""
        rows = self._run_admin_sql(SELECT_JOB, (_parse_job_number(job_id),))
        return list(rows[0]) if rows else []

    def lock_row(self, job_id: str) -> None:
        """Lock a row, as a worker does in the middle of its claim."""
        holder = self.connection(LOCK_HOLDER)
        holder.execute("BEGIN")
        holder.execute("SELECT 1 FROM jobs WHERE number = %s FOR UPDATE", (_parse_job_number(job_id),))

    def statuses(self) -> list[str]:
        """Return the committed status of every job, in submission order."""
        return [status for (status,) in self._run_admin_sql("SELECT status FROM jobs ORDER BY number")]

    def let_go(self) -> None:
        """Release the row lock that `lock_row` took, without changing the row."""
        _opened[LOCK_HOLDER].rollback()

    def is_open(self, name: str) -> bool:
        """Return whether the named client has left a transaction open."""
        return _opened[name].info.transaction_status is not TransactionStatus.IDLE

    def lose(self, name: str) -> None:
        """Close the named client's connection, which rolls back its uncommitted changes."""
        pid = _opened[name].info.backend_pid
        _opened.pop(name).close()
        count_sessions = "SELECT count(*) FROM pg_stat_activity WHERE pid = %s"
        # Wait until the server has noticed, and so has released the locks. The call's time limit bounds this.
        while self._run_admin_sql(count_sessions, (pid,)) != [(0,)]:
            continue

    def writes_after(self) -> bool:
        """Return whether the interrupted client updated the table after the other clients' calls ran."""
        return self._has_updated_since

    def held_while_waiting(self) -> list[str]:
        """Return the ids of the jobs that another client had locked when it timed out waiting for a lock."""
        return self._locked_by_others

    def on_lock_timeout(self) -> None:
        """Record that a statement has timed out on a lock, which freezes the result of `held_while_waiting`."""
        self._has_waited = True

    def statement(self, caller: str, text: str) -> None:
        """Record an SQL statement that is about to run, and track which rows are locked.

        If `arm` has chosen this statement, run the other clients' calls first.
        """
        self.raise_if_due(text, caller)
        # While the actions run, any statement may be the one that times out, so note the locks before each.
        if self.are_actions_running and not self._has_waited:
            self._locked_by_others = [
                f"J{number}" for number in sorted(self._find_locked_job_numbers() - self._locked_before)
            ]
        super().statement(caller, text)
        if self.has_been_interrupted(caller) and WRITES.search(text):
            self._has_updated_since = True

    def run_actions(self) -> None:
        """Note which rows the interrupted client has locked, and then run the other clients' calls."""
        self._locked_before = self._find_locked_job_numbers()
        self._locked_by_others = []
        self._has_waited = False
        self._has_updated_since = False
        super().run_actions()

    def is_waiting(self, error: BaseException) -> bool:
        """Return whether an error means that another connection holds the lock."""
        return isinstance(error, LockNotAvailable)

    def _find_locked_job_numbers(self) -> set[int]:
        """Return the numbers of the jobs whose rows are locked."""
        all_jobs = {number for (number,) in self._run_admin_sql("SELECT number FROM jobs")}
        unlocked = {
            number for (number,) in self._run_admin_sql("SELECT number FROM jobs FOR UPDATE SKIP LOCKED")
        }
        return all_jobs - unlocked

    def _run_admin_sql(self, statement: str, values: Any = None) -> list[Any]:
        """Run a statement on the admin connection, and return its rows, if it has any."""
        cursor = self._admin.execute(statement, values)
        return cursor.fetchall() if cursor.description else []

    def _create_table(self) -> psycopg.Connection[Any]:
        """Recreate the schema and the table on a new admin connection, and return that connection."""
        self._admin = _admins[self._schema] = self._connect(psycopg.Connection, ADMIN_LOCK_MILLIS)
        # An earlier process of this grader may have left sessions that hold locks. `_connect` names each
        # session after its schema, so only those are ended.
        others = (
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = %s AND pid <> %s"
        )
        while self._run_admin_sql(others, (self._schema, self._admin.info.backend_pid)):
            continue
        name = sql.Identifier(self._schema)
        self._admin.execute(sql.SQL("DROP SCHEMA IF EXISTS {} CASCADE").format(name))
        self._admin.execute(sql.SQL("CREATE SCHEMA {}").format(name))
        self._run_admin_sql(TABLE)
        self._run_admin_sql(JUMPING_CLOCKS)
        return self._admin

    def _connect(self, connection_class: type[Any], lock_millis: int = LOCK_MILLIS) -> Any:
        opened = connection_class.connect(
            self._url, autocommit=True, application_name=self._schema, connect_timeout=5
        )
        opened.execute(f"SET search_path TO {self._schema}; SET lock_timeout = {lock_millis}")
        return opened


def _cancel_without_indexes(name: str, queue: Any, job_ids: list[str]) -> None:
    """Call `cancel` on a client's queue, with index scans and the lock timeout turned off.

    So the call really waits for locks, and finds rows in the order in which they are stored.
    """
    connection = _opened[name]
    connection.execute("SET lock_timeout = 0")
    connection.execute("; ".join(f"SET {setting} = off" for setting in NO_INDEXES))
    try:
        queue.cancel(job_ids)
    finally:
        connection.rollback()  # a transaction that is left open would block the other client
        connection.execute(f"SET lock_timeout = {LOCK_MILLIS}")
        connection.execute("; ".join(f"RESET {setting}" for setting in NO_INDEXES))


def _parse_job_number(job_id: str) -> int:
    return int(job_id[1:])


def open_connection(database: Database, name: str) -> Watched:
    """Return the named client's connection to the check's database."""
    return database.connection(name)
