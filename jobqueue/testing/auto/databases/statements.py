"""Turns an ORM's statements and commits into crash-test steps, for the hooks of Django and SQLAlchemy.

The crash test runs a user's test many times, and injects faults such as a crash or a lost reply.

    step     a job's call at which a fault can be injected; `testbed.step` makes one, and can raise that fault
    line     a step's entry in the record of the run
    auto     `crash_test(auto=True)`: library calls are steps, and what they change is compared and undone
    attempt  the attempt at a job that has the connection; None if the test itself has it
    Killed   the exception that simulates a worker's crash; `attempt.die()` raises it

Each public function gets the `OrmConnection` that is used, and most get `run`, the ORM's own function that does
the real work. A write inside a transaction counts as a change only once it's committed, and a crashed worker's
transaction is rolled back.

`run_when_unlocked` lets the other worker run while it holds a lock that a statement needs. With
`emulates_postgres`, SQLite's BEGIN is *postponed* until the first write, so that transactions can race as on
PostgreSQL (sqlite_emulation.py).
"""

import re
from collections.abc import Callable
from contextlib import AbstractContextManager, suppress
from functools import partial
from typing import Any

from jobqueue.testing.auto.databases import sqlite_emulation
from jobqueue.testing.auto.databases.database import watch_tables
from jobqueue.testing.auto.databases.orm_connection import OrmConnection
from jobqueue.testing.auto.databases.orm_locks import run_when_unlocked
from jobqueue.testing.auto.databases.sql import parsed, update_tags, words
from jobqueue.testing.databases.locks import POSTGRES, SQLITE
from jobqueue.testing.outside.hooks_off import hooks_off
from jobqueue.testing.outside.unwatched_io import notice_orm
from jobqueue.testing.story import CRASH, ERROR, FAULTS, ZOMBIE, Line
from jobqueue.testing.tags import Tag
from jobqueue.testing.workers.attempt import Killed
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
_UNKNOWN_ROWS = -1  # as in the DB-API's `rowcount`


def run_statement(
    connection: OrmConnection, sql: str, parameters: object, run: Callable[[], Any], cursor: Any, *, locks: bool
) -> Any:
    """Run an ORM's SQL statement, and return its result.

    Inside a job, the statement is a step at which the crash test can inject a fault.

    Args:
        connection: the connection that it runs on.
        sql: its text.
        parameters: its parameters, for the report.
        run: executes it on `cursor`.
        cursor: tells afterwards how many rows were written.
        locks: whether the ORM was asked for FOR UPDATE, which it leaves out of SQLite's SQL.
    """
    testbed = connection.testbed
    verb, table, writes = parsed(sql)
    if testbed.auto:
        tables = watch_tables(testbed, connection.database)
        if verb not in _ROW_STATEMENTS and verb not in CONTROL:  # such as CREATE TABLE
            tables.is_stale = True  # the next read lists the tables again
    if verb in CONTROL:
        return _run_control_statement(connection, verb, sql, run)
    notice_orm(testbed)
    _report_unsupported_sql(connection, verb, sql)

    locks = locks or " FOR UPDATE" in sql
    in_transaction = bool(connection.transaction.postponed) or connection.in_transaction()
    try:
        with _build_statement_step(
            connection, sql, parameters, locks=locks, in_transaction=in_transaction
        ) as line:
            if connection.emulates_postgres and in_transaction and (writes or locks):
                sqlite_emulation.start_writing(connection, table, locks=locks)
            result = run_when_unlocked(connection, run, table)
            if verb in {"COMMIT", "END"}:
                connection.end_transaction(is_committed=True)
            elif writes:
                _record_written_rows(connection, line, sql, cursor, in_transaction=in_transaction)
            return result
    except Killed:  # a crashed worker's transaction ends, and frees its locks
        _roll_back_quietly(connection)
        raise


def commit(connection: OrmConnection, run: Callable[[], Any]) -> None:
    """Commit an ORM's transaction by calling `run`.

    Inside a job, the commit is a step at which the crash test can inject a fault.
    """
    testbed = connection.testbed
    try:
        notice_orm(testbed)
        with testbed.step(name="COMMIT", words="COMMIT", errors=connection.errors, tags={connection.library}):
            if connection.database.vendor == SQLITE:
                run_when_unlocked(connection, run)
            else:
                other_worker_may_hold_locks = testbed.delivery.is_contested
                if connection.transaction.writes and other_worker_may_hold_locks:
                    # A deferred constraint can wait for a lock too, and a COMMIT can't be tried again.
                    run_when_unlocked(connection, partial(connection.execute, "SET CONSTRAINTS ALL IMMEDIATE"))
                run()
            connection.end_transaction(is_committed=True)
    except BaseException:
        # Without this rollback, Django's `atomic()` on SQLite would commit as it unwinds, and SQLAlchemy would
        # return the connection to its pool with the transaction still open.
        _roll_back_quietly(connection)
        raise


def after_rollback(connection: OrmConnection) -> None:
    """Discard the record of a transaction that was rolled back.

    If the worker has crashed, also release its PostgreSQL advisory locks.
    """
    connection.end_transaction(is_committed=False)
    if connection.attempt and connection.attempt.is_dead and connection.database.vendor == POSTGRES:
        with hooks_off(), suppress(Exception):
            connection.execute("SELECT pg_advisory_unlock_all()")
            connection.dbapi.rollback()


def _run_control_statement(connection: OrmConnection, verb: str, sql: str, run: Callable[[], Any]) -> Any:
    """Run a control statement such as BEGIN or SAVEPOINT.

    Such a statement touches no rows, so it isn't a step.
    """
    attempt = connection.attempt
    if attempt and attempt.is_dead and connection.testbed.auto:
        attempt.die()  # a crashed worker can't send anything, even from a `finally` block

    ends_transaction = verb == "ROLLBACK" and not re.search(r"(?i)\bTO\b", sql)  # not ROLLBACK TO a savepoint
    if ends_transaction:
        was_postponed = bool(connection.transaction.postponed)
        connection.end_transaction(is_committed=False)
        if was_postponed:  # SQLite never saw the BEGIN, so there is nothing to roll back
            return None
    elif connection.emulates_postgres and sqlite_emulation.postpone(connection, verb, sql):
        return None
    with hooks_off():
        return run_when_unlocked(connection, run) if verb == "BEGIN" else run()


def _report_unsupported_sql(connection: OrmConnection, verb: str, sql: str) -> None:
    """Report a job's statement as unsupported if it changes more than rows, as CREATE TABLE does.

    With `crash_test(auto=True)`, that raises an error and ends the test.
    """
    notifies = "pg_notify" in sql
    if connection.attempt and (notifies or (verb and verb not in _ROW_STATEMENTS)):
        operation = "pg_notify" if notifies else verb
        connection.testbed.report_unsupported(
            f"the job runs {operation}, which the test can't compare or undo,"
        )


def _build_statement_step(
    connection: OrmConnection, sql: str, parameters: object, *, locks: bool, in_transaction: bool
) -> AbstractContextManager[Line]:
    """Return a context manager that runs a statement as a crash-test step with a name like "UPDATE orders"."""
    verb, table, writes = parsed(sql)
    tags = {connection.library, verb if writes else Tag.READ, *update_tags(sql)}
    text = words(sql, parameters) if connection.attempt else ""  # no report shows the test's own statements
    if locks:
        tags.add(Tag.LOCKS)
        if text and " FOR " not in sql:
            text += " FOR UPDATE"

    # `FAULTS` also has the lost reply. A read, or a statement in a transaction, commits nothing. So there a
    # lost reply is the same as an error, and needn't be tried.
    only_reads = bool(table) and not writes
    faults = (CRASH, ERROR, ZOMBIE) if in_transaction or only_reads else FAULTS
    name = f"{verb} {table}".strip()
    return connection.testbed.step(name, text, connection.errors, subject=table, tags=tags, faults=faults)


def _record_written_rows(
    connection: OrmConnection, line: Line, sql: str, cursor: Any, *, in_transaction: bool
) -> None:
    """Record how many rows a statement has written.

    An unknown number of rows counts as a change.
    """
    # With RETURNING, SQLite knows the count only when the rows have been fetched.
    rows = _UNKNOWN_ROWS if "RETURNING" in sql else cursor.rowcount
    if rows >= 0:
        line.outcome = f"-> {plural(rows, 'row')}"
    if rows and in_transaction:
        connection.transaction.writes.append(line)
    elif rows:
        line.changed = True

    if connection.emulates_postgres and in_transaction and parsed(sql).verb == "INSERT":
        connection.transaction.new_ids.add(str(cursor.lastrowid))


def _roll_back_quietly(connection: OrmConnection) -> None:
    with hooks_off(), suppress(Exception):
        connection.dbapi.rollback()
    after_rollback(connection)
