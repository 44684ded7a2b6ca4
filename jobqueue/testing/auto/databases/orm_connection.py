"""What the crash test knows about one connection of Django or SQLAlchemy, and about its open transaction.

libraries/django_orm.py and libraries/sqlalchemy.py create an `OrmConnection` for each connection that a worker
or the test gets, and pass it to the functions in statements.py.
"""

from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass, field
from typing import Any, cast

from jobqueue.testing.auto.databases.database import Database
from jobqueue.testing.databases.locks import SQLITE
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import Line
from jobqueue.testing.workers.attempt import Attempt, running_attempt
from jobqueue.testing.workers.fault_errors import FaultErrors


@dataclass(slots=True)
class Transaction:
    """What has happened on a connection since its last commit or rollback.

    Attributes:
        writes: the steps that have written rows.
        postponed: on SQLite, the BEGIN and the savepoints that wait for the first write (sqlite_emulation.py).
        new_ids: on SQLite, the ids of the inserted rows.
    """

    writes: list[Line] = field(default_factory=list)
    postponed: list[str] = field(default_factory=list)
    new_ids: set[str] = field(default_factory=set)


@dataclass(eq=False)
class OrmConnection:
    """The crash test's record of one database connection of Django or SQLAlchemy.

    Creating the record adds it to `orm_connections`.

    Attributes:
        testbed: the state of the present run of the crash test.
        library: `Tag.DJANGO` or `Tag.SQLALCHEMY`.
        dbapi: the DB-API connection.
        driver: the driver's own connection. It's `dbapi`, unless that adapts an async driver.
        in_transaction: returns whether the next statement belongs to a transaction, as the ORM sees it.
        errors: what a broken connection raises.
        attempt: the attempt that has the connection; None for the test.
    """

    testbed: Testbed
    library: str
    database: Database
    dbapi: Any
    driver: Any
    in_transaction: Callable[[], bool]
    errors: FaultErrors
    attempt: Attempt | None = field(default_factory=running_attempt.get)
    transaction: Transaction = field(default_factory=Transaction)

    def __post_init__(self) -> None:
        orm_connections(self.testbed).append(self)

    @property
    def emulates_postgres(self) -> bool:
        """Whether this is a job's SQLite connection that is made to behave like PostgreSQL."""
        return self.testbed.auto and self.attempt is not None and self.database.vendor == SQLITE

    def execute(self, sql: str) -> Any:
        """Run one of the crash test's own statements, bypassing the ORM, and return its first row or None."""
        with closing(self.dbapi.cursor()) as cursor:
            cursor.execute(sql)
            return cursor.fetchone() if cursor.description else None

    def end_transaction(self, *, is_committed: bool) -> None:
        """Reset the record of the open transaction, and mark its writes as changes if it was committed."""
        for step in self.transaction.writes:
            step.changed = is_committed
        self.transaction = Transaction()


def driver_error(driver: Any, vendor: str) -> Exception:
    """Build an `OperationalError` that any statement could raise, using the DB-API module `driver`."""
    if vendor != SQLITE:
        return cast("Exception", driver.OperationalError("the connection is lost"))
    error = driver.OperationalError("disk I/O error")
    error.sqlite_errorcode = 10
    error.sqlite_errorname = "SQLITE_IOERR"
    return cast("Exception", error)


def orm_connections(testbed: Testbed) -> list[OrmConnection]:
    """Return the current run's list of ORM connections, which starts empty and which callers append to."""
    return testbed.per_run("ORM connections", list[OrmConnection])


def connections_of(testbed: Testbed, attempt: Attempt | None) -> list[OrmConnection]:
    """Return the ORM connections of one attempt, or the test's own connections if `attempt` is None."""
    return [connection for connection in orm_connections(testbed) if connection.attempt is attempt]


def early_sub_tasks(testbed: Testbed) -> dict[int, Attempt]:
    """Map the number of each job that was submitted inside a transaction to the attempt that submitted it.

    Such a job can start before the transaction commits. libraries/sub_tasks.py adds to this dict.
    """
    return testbed.per_run("early sub-tasks", dict[int, Attempt])
