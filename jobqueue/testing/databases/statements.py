"""What Django's and SQLAlchemy's hooks share: statements and commits as steps.

SQLite lets only one transaction write, and ignores `FOR UPDATE`. With `auto` it's made to behave more like
PostgreSQL: a transaction starts with its first write or locking read, so earlier reads can go stale.
"""

import re
import tempfile
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from jobqueue.testing import guesses
from jobqueue.testing.databases.locks import NO_WAIT, POSTGRES, SQLITE, in_savepoint, is_lock_error, patiently
from jobqueue.testing.databases.sql import parsed, update_tags, words
from jobqueue.testing.databases.tables import PostgresTables, Rows, SqliteTables, Tables
from jobqueue.testing.outside.world import World, muted
from jobqueue.testing.story import CRASH, ERROR, FAULTS, ZOMBIE, CrashTestError, Line
from jobqueue.testing.workers.attempt import Attempt, Killed, owner
from jobqueue.testing.workers.watching import Raises
from jobqueue.wording import plural

CONTROL = {"BEGIN", "SAVEPOINT", "RELEASE", "ROLLBACK", "PRAGMA", "SET", "SHOW", "RESET"}
_DATA = {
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


@dataclass(frozen=True, slots=True)
class Database:
    """A database that an ORM uses.

    Attributes:
        address: tells two databases apart.
        problem: why the crash test can't use it, if it can't.
        open_tables: opens the connection that reads and restores it.
    """

    vendor: str
    address: object
    problem: str
    open_tables: Callable[[type[Tables]], tuple[Tables, Callable[[], object]]]


def scratch_problem(vendor: str, name: str) -> str:
    """Return a message if runs must not write to this database; "" if it's a test's or a temporary file."""
    if vendor == SQLITE and not name:
        return 'each worker needs its own connection to one database. Use a file: tmp_path / "test.db".'
    temporary = Path(tempfile.gettempdir()).resolve()
    if guesses.is_named_test(name) or (vendor == SQLITE and Path(name).resolve().is_relative_to(temporary)):
        return ""
    return (
        f"the database {name!r} isn't a test's, and each story would write to it. Use a scratch database "
        'whose name starts with "test_", or a SQLite file in tmp_path.'
    )


def restore_later(world: World, database: Database) -> Tables:
    """Snapshot a database once per run, to compare and restore its rows later; return its `Tables`."""

    def start() -> Tables:
        if database.vendor not in {SQLITE, POSTGRES}:
            world.unsupported(
                f"the test uses {database.vendor}", "auto=True restores only PostgreSQL and SQLite."
            )
        if database.problem:
            world.refuse(CrashTestError(database.problem))
        if database.vendor == SQLITE:  # the test can make a new file for each story
            tables, close = database.open_tables(SqliteTables)
            world.remember(("close", database.address), lambda: close)
        else:
            tables = world.shared(database.address, open_postgres)
        try:
            original = tables.read()
        except CrashTestError as error:
            world.refuse(error)
        before: list[Rows] = [original]
        world.remember(database.address, lambda: partial(tables.restore, original))
        world.before_run.append(lambda: None if world.has_run else before.append(tables.read()))
        world.readers.append(lambda outcome: tables.effects(original, before[-1], outcome))
        return tables

    def open_postgres() -> Tables:
        tables, close = database.open_tables(PostgresTables)
        world.findings.cleanup.callback(close)
        return tables

    return world.once(("tables", database.address), start)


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
        world, (verb, table, writes) = self.world, parsed(sql)
        if world.auto:
            tables = restore_later(world, self.database)
            tables.is_stale |= verb not in _DATA and verb not in CONTROL
        if verb in CONTROL:
            return self._control(verb, sql, run)
        beyond_rows = "pg_notify" if "pg_notify" in sql else "" if verb in _DATA else verb
        if self.attempt and beyond_rows:
            world.unsupported(f"the job runs {beyond_rows}, which can't be compared or undone,")
        locks = locks or " FOR UPDATE" in sql
        is_open = bool(self.postponed) or self.in_transaction()
        # In a transaction a lost reply is an error: the connection is gone, and nothing is committed.
        faults = (CRASH, ERROR, ZOMBIE) if is_open or (table and not writes) else FAULTS
        tags = {self.library, verb if writes else "read", *["locks"] * locks, *update_tags(sql)}
        text = words(sql, parameters) + " FOR UPDATE" * (locks and " FOR " not in sql) if self.attempt else ""
        name, errors = f"{verb} {table}".strip(), (self.error, self.error)
        try:
            with world.step(name, text, errors, subject=table, tags=tags, faults=faults) as line:
                if self._is_emulated and is_open and (writes or locks):
                    self._start_writing(table, locks=locks)
                result = self._patiently(run, table)
                if verb in {"COMMIT", "END"}:
                    self._ended(is_committed=True)
                elif writes:
                    self._wrote(line, cursor.rowcount if "RETURNING" not in sql else -1, is_open=is_open)
                    if self._is_emulated and is_open and verb == "INSERT":
                        self.new_ids.add(str(cursor.lastrowid))
                return result
        except Killed:
            self._abandon()
            raise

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
                self._ended(is_committed=True)
        except BaseException:
            # Or `atomic()` on SQLite commits as it unwinds, and SQLAlchemy pools the open transaction.
            self._abandon()
            raise

    def rolled_back(self) -> None:
        """Reset the transaction's state; for a dead worker, also release PostgreSQL's advisory locks."""
        self._ended(is_committed=False)
        if self.attempt and self.attempt.is_dead and self.database.vendor == POSTGRES:
            with muted(), suppress(Exception):
                self._execute("SELECT pg_advisory_unlock_all()")
                self.connection.rollback()

    @property
    def _is_emulated(self) -> bool:
        return self.world.auto and self.attempt is not None and self.database.vendor == SQLITE

    def _control(self, verb: str, sql: str, run: Callable[[], Any]) -> Any:
        """Run a control statement such as BEGIN or SAVEPOINT. It touches no rows, so it isn't a step."""
        if self.attempt and self.attempt.is_dead and self.world.auto:
            self.attempt.die()
        if verb == "ROLLBACK" and not re.search(r"(?i)\bTO\b", sql):
            was_postponed = bool(self.postponed)
            self._ended(is_committed=False)
            if was_postponed:
                return None
        elif self._is_emulated and not self.driver.in_transaction:
            if sql.upper().split() in (["BEGIN"], ["BEGIN", "DEFERRED"]):
                self.postponed = [sql]
                return None
            if verb in {"SAVEPOINT", "RELEASE", "ROLLBACK"} and (self.postponed or self.in_transaction()):
                self.postponed = [*(self.postponed or ["BEGIN"]), sql]
                return None
        with muted():
            return self._patiently(run) if verb == "BEGIN" else run()

    def _start_writing(self, table: str, *, locks: bool) -> None:
        if locks:
            self.world.note(_LOCKED_ON_SQLITE)
        if not self.driver.in_transaction:
            self._patiently(partial(self._execute, "BEGIN IMMEDIATE"), table)
            savepoints, self.postponed = self.postponed[1:], []
            for savepoint in savepoints:
                self._execute(savepoint)

    def _wrote(self, line: Line, rows: int, *, is_open: bool) -> None:
        if rows >= 0:
            line.outcome = f"-> {plural(rows, 'row')}"
        if rows and is_open:
            self.uncommitted.append(line)
        elif rows:
            line.changed = True

    def _ended(self, *, is_committed: bool) -> None:
        for line in self.uncommitted:
            line.changed = is_committed
        self.uncommitted, self.postponed, self.new_ids = [], [], set()

    def _abandon(self) -> None:
        with muted(), suppress(Exception):
            self.connection.rollback()
        self.rolled_back()

    def _execute(self, sql: str) -> Any:
        with closing(self.connection.cursor()) as cursor:
            cursor.execute(sql)
            return cursor.fetchone() if cursor.description else None

    def _patiently(self, run: Callable[[], Any], table: str = "") -> Any:
        """Run a statement. While the other worker holds a lock that it needs, let that worker run and retry."""
        attempt, vendor = self.attempt, self.database.vendor
        if attempt is None or vendor not in NO_WAIT:
            return run()
        try:
            return patiently(
                self.world.delivery,
                attempt,
                partial(self._without_waiting, run),
                partial(self._waits, attempt, table),
            )
        except Exception as error:
            attempt.met_error |= vendor == SQLITE and is_lock_error(
                error
            )  # row locks might not have deadlocked
            raise

    def _without_waiting(self, run: Callable[[], Any]) -> Any:
        if not self.world.delivery.is_contested:
            return run()
        if self.database.vendor == SQLITE:
            (usual,) = self._execute("PRAGMA busy_timeout")
            end = f"PRAGMA busy_timeout = {usual}"
        elif self.in_transaction():
            return in_savepoint(self._execute, run)
        else:
            end = "RESET lock_timeout"
        self._execute(NO_WAIT[self.database.vendor])
        try:
            return run()
        finally:
            self._execute(end)

    def _waits(self, attempt: Attempt, table: str) -> None:
        """Handle a wait for SQLite's write lock: note it in the report, and check for an early sub-task.

        The run fails if a sub-task waits for a table in which its parent job has uncommitted rows. PostgreSQL
        wouldn't wait, and would show the table without those rows.
        """
        if self._is_emulated:
            self.world.note(_ON_SQLITE)
        parent = early_sub_tasks(self.world).get(attempt.job)
        for link in links(self.world) if parent and self.database.vendor == SQLITE else ():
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
    new_ids = {one for link in links(world) if link.attempt is owner.get() for one in link.new_ids}
    if new_ids & set(re.findall(r"(?<![^\W_])\d+(?![^\W_])", key)):
        world.warn(
            f"The idempotency key at {where} seems to hold the id of a row that isn't committed. After a "
            "rollback, SQLite gives the retry's row the same id, but PostgreSQL gives it a new one. Derive the "
            "key from the job's arguments, or test on PostgreSQL."
        )


def early_sub_tasks(world: World) -> dict[int, Attempt]:
    """Return the jobs that were submitted inside a transaction, each with the attempt that did it."""
    return world.once("early sub-tasks", dict[int, Attempt])
