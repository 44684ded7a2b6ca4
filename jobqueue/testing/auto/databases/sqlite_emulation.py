"""With `crash_test(auto=True)`: makes a job's transactions on SQLite race as they would on PostgreSQL.

SQLite lets only one transaction write, and ignores `FOR UPDATE`. So a transaction really starts only with its
first write or locking read, which lets its earlier reads go stale:

    the ORM sends     SQLite gets
    BEGIN             nothing: `postpone` keeps it
    SELECT ...        the SELECT, outside any transaction
    SAVEPOINT s1      nothing: `postpone` keeps it
    UPDATE ...        BEGIN IMMEDIATE and SAVEPOINT s1, from `start_writing`, and then the UPDATE

So there are two views of a transaction. `connection.in_transaction()` says whether the ORM believes that one is
open, and `connection.driver.in_transaction` whether SQLite really has one.

statements.py calls `postpone` and `start_writing`, for a connection whose `emulates_postgres` is true.
"""

import re
from functools import partial

from jobqueue.testing.auto.databases.orm_connection import OrmConnection, connections_of
from jobqueue.testing.auto.databases.orm_locks import run_when_unlocked
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.workers.attempt import running_attempt

_FOR_UPDATE_NOTE = (
    "The test assumes that SELECT FOR UPDATE locks rows, as on PostgreSQL. SQLite itself ignores FOR UPDATE."
)
# Digits with no letter or digit next to them, as in "order-17" or "order_17".
_NUMBER = re.compile(r"(?<![^\W_])\d+(?![^\W_])")


def postpone(connection: OrmConnection, verb: str, sql: str) -> bool:
    """Hold back a BEGIN or a savepoint statement until the first write, and return whether it was held back.

    `verb` is the kind of the statement `sql`, such as "SELECT" or "SAVEPOINT".
    """
    if connection.driver.in_transaction:  # the first write has happened
        return False
    transaction = connection.transaction
    if sql.upper().split() in (["BEGIN"], ["BEGIN", "DEFERRED"]):
        transaction.postponed = [sql]
        return True
    if verb in {"SAVEPOINT", "RELEASE", "ROLLBACK"} and (transaction.postponed or connection.in_transaction()):
        if not transaction.postponed:  # the ORM has left the BEGIN to the driver
            transaction.postponed.append("BEGIN")
        transaction.postponed.append(sql)
        return True
    return False


def start_writing(connection: OrmConnection, table: str, *, locks: bool) -> None:
    """Before a write or a locking read, take SQLite's write lock, and run the postponed savepoints.

    `locks` is True for a locking read, such as SELECT FOR UPDATE.
    """
    if locks:
        connection.testbed.findings.note(_FOR_UPDATE_NOTE)
    if connection.driver.in_transaction:
        return
    run_when_unlocked(connection, partial(connection.execute, "BEGIN IMMEDIATE"), table)
    savepoints = connection.transaction.postponed[1:]  # the first is the BEGIN
    connection.transaction.postponed = []
    for savepoint in savepoints:
        connection.execute(savepoint)


def warn_of_uncommitted_id(testbed: Testbed, key: str, where: str) -> None:
    """Warn of an idempotency key that holds the id of a row that the running attempt hasn't committed."""
    numbers = set(_NUMBER.findall(key))
    connections = connections_of(testbed, running_attempt.get())
    if any(connection.transaction.new_ids & numbers for connection in connections):
        testbed.findings.warn(
            f"The idempotency key at {where} seems to contain the id of a row that isn't committed yet. After "
            "a rollback, SQLite gives the retry's row the same id, but PostgreSQL gives it a new one. Derive "
            "the key from the job's arguments, or test on PostgreSQL."
        )
