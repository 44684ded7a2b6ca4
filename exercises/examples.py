"""The databases and fake services of the tasks' examples. The checks have their own, which inject faults."""

import atexit
import secrets
import sqlite3
import tempfile
from collections.abc import Callable
from contextlib import ExitStack, closing
from types import SimpleNamespace
from typing import Any

from exercises.harness.jobs import charging, importing, syncing
from exercises.harness.jobs.syncing import Change
from exercises.system import postgres_server

__all__ = ["Change", "Crm", "postgres_connections", "sales_import", "shop", "sqlite_connections"]


def _open_atexit_stack() -> ExitStack:
    stack = ExitStack()
    atexit.register(stack.close)
    return stack


def sqlite_connections() -> list[sqlite3.Connection]:
    """Return two connections to a new temporary file, for durable_claim."""
    stack = _open_atexit_stack()
    file = f"{stack.enter_context(tempfile.TemporaryDirectory())}/jobs.db"
    connections = [sqlite3.connect(file, isolation_level=None, check_same_thread=False) for _ in "AB"]
    connections[0].execute("PRAGMA journal_mode = WAL")
    return [stack.enter_context(closing(connection)) for connection in connections]


def postgres_connections(jobs: int) -> list[Any]:
    """Return two connections to a temporary schema, whose table has this many ready jobs, for skip_locked."""
    url = postgres_server.url()
    import psycopg  # noqa: PLC0415 - an extra

    from exercises.harness.databases.postgres_database import SUBMIT, TABLE  # noqa: PLC0415 - it needs that extra

    stack = _open_atexit_stack()
    schema = f"jobkit_example_{secrets.token_hex(4)}"

    def connect() -> Any:
        options = f"-c search_path={schema} -c lock_timeout=2s"
        return stack.enter_context(closing(psycopg.connect(url, autocommit=True, options=options)))

    admin = connect()
    admin.execute(f"CREATE SCHEMA {schema}; {TABLE}")
    stack.callback(admin.execute, f"DROP SCHEMA {schema} CASCADE")
    for _ in range(jobs):
        admin.execute(SUBMIT, ("mail", "", 0))
    return [connect(), connect()]


class _UnclosableConnection(sqlite3.Connection):
    """A database in memory that an example can still read after the job has closed it."""

    def close(self) -> None:
        self.rollback()


def _create_memory_database(script: str) -> sqlite3.Connection:
    db = sqlite3.connect(":memory:", factory=_UnclosableConnection)
    atexit.register(sqlite3.Connection.close, db)
    db.executescript(script)
    return db


class _Mail:
    def __init__(self) -> None:
        self.sent: list[tuple[str, str]] = []
        self.is_down = False

    def send(self, customer: str, charge_id: str) -> None:
        if self.is_down:
            raise ConnectionError("the mail server is down")
        self.sent.append((customer, charge_id))


def shop() -> tuple[charging.Order, charging.Bank, sqlite3.Connection, _Mail]:
    """Return the arguments of charge_and_receipt's job. Order 17 is ada's, for 1200 cents."""
    db = _create_memory_database(charging.SCHEMA)
    with db:
        db.execute("INSERT INTO customers VALUES ('ada', 0)")
    return charging.Order(17, "ada", 1200), charging.Bank(first_id=51), db, _Mail()


def sales_import(rows: int) -> tuple[SimpleNamespace, SimpleNamespace, sqlite3.Connection]:
    """Return the arguments of the import's job. The source's `starts` lists where each read has started."""
    sales = [("tea", 100 * number) for number in range(rows)]
    starts: list[int] = []
    lease = SimpleNamespace(checkpoint=None)

    def read(start: int) -> list[tuple[str, int]]:
        starts.append(start)
        return sales[start : start + 3]

    def checkpoint(text: object) -> bool:
        if not isinstance(text, str):
            return False
        lease.checkpoint = text
        return True

    context = SimpleNamespace(lease=lease, checkpoint=checkpoint, cancelled=False)
    return context, SimpleNamespace(read=read, starts=starts), _create_memory_database(importing.SCHEMA)


class Crm(syncing.Crm):
    """A CRM. `before_next_put` plays another worker, which acts between two calls of the job."""

    before_next_put: Callable[[], object] | None = None

    def put(self, contact: str, email: str | None, version: int, if_match: str | None = None) -> bool:
        """Let the other worker act, and then write."""
        if other_worker := self.before_next_put:
            self.before_next_put = None
            other_worker()
        return super().put(contact, email, version, if_match)

    def delete(self, contact: str) -> None:
        """Forget a contact, including its version."""
        self.put(contact, None, 0)
