"""What Django's and SQLAlchemy's hooks share: statements and commits as steps.

SQLite lets only one transaction write, and ignores `FOR UPDATE`. With `auto` it's made to behave more like
PostgreSQL: a transaction starts with its first write or locking read, so earlier reads can go stale.

libraries/django_orm.py and libraries/sqlalchemy.py keep a `Link` for each connection. They call its
`statement`, `commit` and `rolled_back`. On SQLite with `auto`, a job's link is in one of three states:

    idle       no transaction has begun
    postponed  the ORM has begun one, but SQLite hasn't: any BEGIN and savepoints wait in `postponed`
    writing    `_start_writing` has taken SQLite's write lock and emptied `postponed`

`_end_transaction` leads back to idle.
"""

import re
from collections.abc import Callable
from contextlib import AbstractContextManager, closing, suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from jobqueue.testing.databases.database import Database, restore_later
from jobqueue.testing.databases.locks import NO_WAIT, POSTGRES, SQLITE, in_savepoint, is_lock_error, patiently
from jobqueue.testing.databases.sql import parsed, update_tags, words
from jobqueue.testing.outside.world import World, muted
from jobqueue.testing.story import CRASH, ERROR, FAULTS, ZOMBIE, Line
from jobqueue.testing.workers.attempt import Attempt, Killed, owner
from jobqueue.testing.workers.watching import Raises
from jobqueue.wording import plural

# The statements that touch no rows, and so aren't steps.
CONTROL = {"BEGIN", "SAVEPOINT", "RELEASE", "ROLLBACK", "PRAGMA", "SET", "SHOW", "RESET"}
# The statements that change nothing but rows.
_ROW_STATEMENTS = {
    "SELECT",
    "INSERT",
    "UPDATE",
    "DELETE",
    "WITH",
    "REPLACE",
    "MERGE",
    "CALL",
    "DO",
    "LOCK",
    "VALUES",
    "COMMIT",
    "END",
}
_ON_SQLITE = (
    "This ran on SQLite, where a worker had to wait for the one lock that all writers share. That can hide a "
    "race that PostgreSQL has."
)
_LOCKED_ON_SQLITE = "It assumes that SELECT FOR UPDATE locks, as on PostgreSQL. SQLite itself ignores it."


@dataclass(eq=False)
class Link:
    """One connection of an ORM, from the moment that a worker or the test gets it.

    Attributes:
        library: "django" or "sqlalchemy".
        connection: the DB-API connection.
        driver: the driver's own connection, if `connection` is an adapter.
        in_transaction: returns whether the next statement belongs to a transaction.
        error: what a broken connection raises.
        attempt: the attempt that has it; None for the test.
        uncommitted: the steps that have written since the last commit.
        new_ids: on SQLite, the ids of the rows that those steps have inserted.
        postponed: on SQLite, the BEGIN and the savepoints that wait for the first write.
    """

    world: World
    library: str
    database: Database
    connection: Any
    driver: Any
    in_transaction: Callable[[], bool]
    error: Raises
    attempt: Attempt | None = field(default_factory=owner.get)
    uncommitted: list[Line] = field(default_factory=list)
    postponed: list[str] = field(default_factory=list)
    new_ids: set[str] = field(default_factory=set)

    def __post_init__(self) -> None:
        links(self.world).append(self)

    def statement(self, sql: str, parameters: Any, run: Callable[[], Any], cursor: Any, *, locks: bool) -> Any:
        """Run a statement, as a step if a job runs it. `locks` says that the ORM was asked for FOR UPDATE."""
        verb, table, writes = parsed(sql)
        if self.world.auto:
            tables = restore_later(self.world, self.database)
            if verb not in _ROW_STATEMENTS and verb not in CONTROL:  # such as CREATE TABLE
                tables.is_stale = True
        if verb in CONTROL:
            return self._run_control(verb, sql, run)
        self._refuse_beyond_rows(verb, sql)

        locks = locks or " FOR UPDATE" in sql
        is_open = bool(self.postponed) or self.in_transaction()
        try:
            with self._step(sql, parameters, locks=locks, is_open=is_open) as line:
                is_emulated_transaction = self._is_emulated and is_open
                if is_emulated_transaction and (writes or locks):
                    self._start_writing(table, locks=locks)
                result = self._patiently(run, table)
                if verb in {"COMMIT", "END"}:
                    self._end_transaction(is_committed=True)
                elif writes:
                    # With RETURNING, SQLite knows the count only when the rows have been fetched.
                    self._record_write(line, -1 if "RETURNING" in sql else cursor.rowcount, is_open=is_open)
                    if is_emulated_transaction and verb == "INSERT":
                        self.new_ids.add(str(cursor.lastrowid))
                return result
        except Killed:  # a crashed worker's transaction ends, and frees its locks
            self._roll_back_quietly()
            raise

    def _refuse_beyond_rows(self, verb: str, sql: str) -> None:
        """Refuse a job's statement that changes more than rows."""
        notifies = "pg_notify" in sql
        if self.attempt and (notifies or (verb and verb not in _ROW_STATEMENTS)):
            what = "pg_notify" if notifies else verb
            self.world.unsupported(f"the job runs {what}, which can't be compared or undone,")

    def _step(self, sql: str, parameters: Any, *, locks: bool, is_open: bool) -> AbstractContextManager[Line]:
        """Return the step for a statement. `is_open` says that it belongs to a transaction."""
        verb, table, writes = parsed(sql)
        tags = {self.library, verb if writes else "read", *update_tags(sql)}
        text = words(sql, parameters) if self.attempt else ""
        if locks:
            tags.add("locks")
            if text and " FOR " not in sql:
                text += " FOR UPDATE"

        # A lost reply is the same as an error for a read, and in a transaction: there, nothing is committed.
        only_reads = bool(table) and not writes
        faults = (CRASH, ERROR, ZOMBIE) if is_open or only_reads else FAULTS
        name = f"{verb} {table}".strip()
        return self.world.step(name, text, (self.error, self.error), subject=table, tags=tags, faults=faults)

    def commit(self, run: Callable[[], Any]) -> None:
        """Commit, as a step if a job does it."""
        try:
            with self.world.step("COMMIT", "COMMIT", (self.error, self.error), tags={self.library}):
                if self.database.vendor == SQLITE:
                    self._patiently(run)
                else:
                    if self.uncommitted and self.world.delivery.is_contested:
                        # A deferred constraint can wait for a lock too, and a COMMIT can't be tried again.
                        self._patiently(partial(self._execute, "SET CONSTRAINTS ALL IMMEDIATE"))
                    run()
                self._end_transaction(is_committed=True)
        except BaseException:
            # Or `atomic()` on SQLite commits as it unwinds, and SQLAlchemy pools the open transaction.
            self._roll_back_quietly()
            raise

    def rolled_back(self) -> None:
        """Reset the transaction's state; for a dead worker, also release PostgreSQL's advisory locks."""
        self._end_transaction(is_committed=False)
        if self.attempt and self.attempt.is_dead and self.database.vendor == POSTGRES:
            with muted(), suppress(Exception):
                self._execute("SELECT pg_advisory_unlock_all()")
                self.connection.rollback()

    @property
    def _is_emulated(self) -> bool:
        """Whether this is a job's SQLite connection that is made to behave like PostgreSQL."""
        return self.world.auto and self.attempt is not None and self.database.vendor == SQLITE

    def _run_control(self, verb: str, sql: str, run: Callable[[], Any]) -> Any:
        """Run a control statement such as BEGIN or SAVEPOINT. It touches no rows, so it isn't a step."""
        if self.attempt and self.attempt.is_dead and self.world.auto:
            self.attempt.die()
        if verb == "ROLLBACK" and not re.search(r"(?i)\bTO\b", sql):
            was_postponed = bool(self.postponed)
            self._end_transaction(is_committed=False)
            if was_postponed:  # SQLite never saw the BEGIN, so there is nothing to roll back
                return None
        elif self._is_emulated and not self.driver.in_transaction:  # postpone it until the first write
            if sql.upper().split() in (["BEGIN"], ["BEGIN", "DEFERRED"]):
                self.postponed = [sql]
                return None
            if verb in {"SAVEPOINT", "RELEASE", "ROLLBACK"} and (self.postponed or self.in_transaction()):
                self.postponed = [*(self.postponed or ["BEGIN"]), sql]
                return None
        with muted():
            return self._patiently(run) if verb == "BEGIN" else run()

    def _start_writing(self, table: str, *, locks: bool) -> None:
        """Take SQLite's write lock, and run the savepoints that have waited for that."""
        if locks:
            self.world.note(_LOCKED_ON_SQLITE)
        if not self.driver.in_transaction:
            self._patiently(partial(self._execute, "BEGIN IMMEDIATE"), table)
            savepoints = self.postponed[1:]  # the first is the BEGIN
            self.postponed = []
            for savepoint in savepoints:
                self._execute(savepoint)

    def _record_write(self, line: Line, rows: int, *, is_open: bool) -> None:
        """Record a write of this many rows; -1 if that is unknown. In a transaction it isn't final yet."""
        if rows >= 0:
            line.outcome = f"-> {plural(rows, 'row')}"
        if rows and is_open:
            self.uncommitted.append(line)
        elif rows:
            line.changed = True

    def _end_transaction(self, *, is_committed: bool) -> None:
        """Forget the transaction's state. Its writes count as changes only if it was committed."""
        for line in self.uncommitted:
            line.changed = is_committed
        self.uncommitted = []
        self.postponed = []
        self.new_ids = set()

    def _roll_back_quietly(self) -> None:
        with muted(), suppress(Exception):
            self.connection.rollback()
        self.rolled_back()

    def _execute(self, sql: str) -> Any:
        with closing(self.connection.cursor()) as cursor:
            cursor.execute(sql)
            return cursor.fetchone() if cursor.description else None

    def _patiently(self, run: Callable[[], Any], table: str = "") -> Any:
        """Run a statement. While the other worker holds a lock that it needs, let that worker run and retry."""
        attempt = self.attempt
        vendor = self.database.vendor
        if attempt is None or vendor not in NO_WAIT:
            return run()
        try:
            return patiently(
                self.world.delivery,
                attempt,
                partial(self._without_waiting, run),
                partial(self._on_lock_wait, attempt, table),
            )
        except Exception as error:
            # Treat it like an injected error: with PostgreSQL's row locks, there might be no deadlock.
            if vendor == SQLITE and is_lock_error(error):
                attempt.met_error = True
            raise

    def _without_waiting(self, run: Callable[[], Any]) -> Any:
        """Run a statement so that it fails instead of waiting for the other worker's lock."""
        if not self.world.delivery.is_contested:
            return run()
        if self.database.vendor == SQLITE:
            (usual_timeout,) = self._execute("PRAGMA busy_timeout")
            reset = f"PRAGMA busy_timeout = {usual_timeout}"
        elif self.in_transaction():
            return in_savepoint(self._execute, run)
        else:
            reset = "RESET lock_timeout"

        self._execute(NO_WAIT[self.database.vendor])
        try:
            return run()
        finally:
            self._execute(reset)

    def _on_lock_wait(self, attempt: Attempt, table: str) -> None:
        """Handle a wait for SQLite's write lock: note it in the report, and check for an early sub-task.

        The run fails if a sub-task waits for a table in which its parent job has uncommitted rows. PostgreSQL
        wouldn't wait, and would show the table without those rows.
        """
        if self._is_emulated:
            self.world.note(_ON_SQLITE)
        parent = early_sub_tasks(self.world).get(attempt.job)
        if parent is None or self.database.vendor != SQLITE:
            return
        for link in links(self.world):
            if link.attempt is parent and any(line.subject == table for line in link.uncommitted):
                why = (
                    f"A sub-task uses {table} before the job that submitted it has committed its rows there. "
                    "SQLite makes it wait; PostgreSQL would show it the table without them."
                )
                self.world.delivery.stop(attempt, TooEarlyError(why))


class TooEarlyError(AssertionError):
    """A sub-task ran ahead of its parent's commit."""


def links(world: World) -> list[Link]:
    """Return the connections that this run has used."""
    return world.once("links", list[Link])


def check_key(world: World, key: str, where: str) -> None:
    """Warn of an idempotency key that holds the id of a row that isn't committed, on SQLite."""
    numbers = set(re.findall(r"(?<![^\W_])\d+(?![^\W_])", key))  # with no letter or digit next to them
    if any(link.attempt is owner.get() and link.new_ids & numbers for link in links(world)):
        world.warn(
            f"The idempotency key at {where} seems to hold the id of a row that isn't committed. After a "
            "rollback, SQLite gives the retry's row the same id, but PostgreSQL gives it a new one. Derive the "
            "key from the job's arguments, or test on PostgreSQL."
        )


def early_sub_tasks(world: World) -> dict[int, Attempt]:
    """Return the jobs that were submitted inside a transaction, each with the attempt that did it."""
    return world.once("early sub-tasks", dict[int, Attempt])
