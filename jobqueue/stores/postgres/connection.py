"""A connection to PostgreSQL: its transactions, its prepared statements and its errors.

Round trips cost most. With default options and nothing due, a call or a batch takes one or two messages:

    on the `fast_path`        BEGIN, one statement, COMMIT                 (most submits, polls, completions)
    other changes             BEGIN, SELECT the jobs FOR UPDATE   then     the writes, COMMIT
    what only reads           BEGIN, SELECT, COMMIT               once or twice

`DurableStore` lists what options add. A COMMIT that lets a job wait also wakes idle workers.

To save round trips, the class holds things back until a message has to be sent anyway:

- `begin` and `lock` send nothing. They go with the transaction's first statement.
- `write_last` sends nothing. Its writes go at the front of the next message, often the COMMIT.
- `read_last`, and `read` in a read-only transaction, can send the COMMIT early. The server is then back in the
  state after `begin`, and `commit` has nothing left to send.

Combining statements needs prepared ones (see `messages`), so behind a pooler each goes by itself.

It needs the extra `postgres`, which brings the driver.
"""

import secrets
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from itertools import count
from typing import Any

import psycopg
from psycopg.conninfo import conninfo_to_dict
from psycopg.pq import TransactionStatus

from jobqueue.arguments import check_name
from jobqueue.clock import MonotonicClock
from jobqueue.errors import NOT_DONE, PERHAPS_DONE, StoreError
from jobqueue.locks import FORKED
from jobqueue.stores.database import CHANGED_MEANWHILE, DeadlockError, Dialect, Read, Row, Write
from jobqueue.stores.postgres.address import UrlError, hiding_password
from jobqueue.stores.postgres.borrowed import IDENTITY, borrowed
from jobqueue.stores.postgres.messages import (
    BEGIN,
    STILL_WRITABLE,
    Envelope,
    calling,
    can_be_prepared,
    preparing,
    together,
    with_named,
)
from jobqueue.stores.postgres.migrations import open_schema
from jobqueue.stores.postgres.sequences import after_collision
from jobqueue.stores.postgres.sql import POSTGRES
from jobqueue.stores.postgres.time_limit import LimitedConnection

FRESH_MILLIS = 1000
"""A connection that was idle for longer than this may have been dropped silently by a firewall."""

ANSWER_MILLIS = 10_000
"""How long an answer can take beyond the wait for a lock; then the connection counts as lost."""
PATIENT_MILLIS = 3_600_000
"""The time limit for an answer to a statement that reads or writes all jobs."""
PING_MILLIS = 30_000
"""How often a connection that only listens checks that it still reaches the server that takes the writes."""

_INHERITED: list[psycopg.Connection[Row]] = []
"""Connections of a parent process. To close one here would end the parent's session."""


class PostgresDatabase:
    """The connection of one process to one schema of a server; after a fork the child opens one of its own.

    A connection that was lost while idle is made again. One that is lost in a transaction is a
    `StoreError`, and the server undoes the transaction.

    It works behind a pooler that gives each transaction any session of the server (PgBouncer's transaction
    mode), and leaves nothing in those sessions: each transaction sets what it needs, all locks end with it, and
    it neither prepares statements nor listens. The same work then takes several times as long, and idle workers
    find new jobs only by polling: connect to the server itself if you can.

    Args:
        url: of the server and the database in it.
        schema: where the tables are; it is made if it is not there.
        connect_timeout_seconds: for how long to try to reach the server, unless the URL has `connect_timeout`.
        busy_timeout_millis: for how long to wait for a lock that others hold, until it is a `StoreError`.
    """

    dialect: Dialect = POSTGRES

    def __init__(
        self,
        url: str,
        *,
        schema: str = "jobkit",
        connect_timeout_seconds: int = 10,
        busy_timeout_millis: int = 30_000,
    ) -> None:
        self._url = url
        self._schema = check_name("schema", schema)
        self._busy_timeout_millis = busy_timeout_millis
        self._envelope = Envelope(self._schema, busy_timeout_millis, busy_timeout_millis + ANSWER_MILLIS)
        self._limit_millis = busy_timeout_millis + ANSWER_MILLIS
        # The start of our prepared statements' names, and itself the name of the one that applies the settings.
        # It's empty behind a pooler, so `if self._prefix` means "the server's session is ours alone".
        self._prefix = ""
        self._names: dict[str, str] = {}  # the name of each prepared statement, by its SQL
        self._statement_numbers = count()
        self._deferred_writes: list[tuple[Write, Mapping[str, Any]]] = []
        self._locks: list[str] = []  # what the transaction begins with
        self._owes_begin = False  # a transaction was asked for, but the server has none open
        self._notifies = False  # this transaction's commit wakes idle workers
        self._only_reads = False  # this transaction can commit after any statement
        self._listens = False  # LISTEN has been sent on this connection
        self._clock = MonotonicClock()
        self._answered_at = 0
        self._connect_timeout_seconds = connect_timeout_seconds
        self._connection: LimitedConnection | None = None
        self._tracer: Callable[[str], object] | None = None
        self._identity: Row = ()  # of the database, when a caller's connection was last compared with it
        FORKED.add(self)

    def begin_in_child(self) -> None:
        """Leave the parent's connection alone after a fork, and connect again."""
        if self._connection is not None:
            _INHERITED.append(self._connection)
        self._connection = None

    # -- transactions ------------------------------------------------------------------------------------

    def begin(self) -> None:
        """Begin a transaction; the server learns of it with the first statement."""
        self.rollback()  # should an interrupt have come between an earlier begin and its end
        self._owes_begin = True
        self._notifies = False
        self._only_reads = False
        self._locks = []

    begin_briefly = begin  # no transaction waits for a lock to begin here

    def begin_reading(self) -> None:
        """Begin a read-only transaction. Each statement has its own snapshot, and can commit at once."""
        self.begin()
        self._only_reads = True

    def lock(self, name: str) -> None:
        """Make the transaction start by taking this advisory lock, which it holds until it ends."""
        self._locks.append(self._envelope.locking(name))

    def _begin_now(self) -> None:
        """Send the BEGIN that `begin` deferred, reconnecting if the connection was lost."""
        if not self._owes_begin:
            return
        self._owes_begin = False
        with self._failing("begin"):
            self._connected()  # not in the `try`: a second attempt to connect would double the timeout
            try:
                self._begin()
            except psycopg.OperationalError:
                if not self._is_lost():
                    raise
                self._connection = None
                self._begin()

    def _begin(self) -> None:
        """Send BEGIN by itself, and check that the session still has our prepared statements."""
        self._trace(BEGIN, *self._locks)
        # Connect first: a new connection sets `_prefix`.
        if self._connected() and self._prefix:
            with suppress(psycopg.errors.InvalidSqlStatementName):
                self._send(BEGIN, f"EXECUTE {self._prefix}", *self._locks)
                return
            # Our statements are gone: the session was swapped or reset. Go on as if behind a pooler.
            self.rollback()
            self._prefix = ""
            self._names = {}
        self._send(BEGIN, self._envelope.settings, *self._locks)

    @contextmanager
    def patiently(self) -> Iterator[None]:
        """Raise the time limit for the server's answers to `PATIENT_MILLIS` during the block."""
        usual, self._limit_millis = self._limit_millis, PATIENT_MILLIS
        try:
            yield
        finally:
            self._limit_millis = usual

    def let_others_in(self) -> None:
        """Nothing to do: the server grants a lock in the order in which transactions asked for it."""

    def check_files(self) -> None:
        """Nothing to do: the server has the files."""

    def commit(self) -> None:
        """Commit; writes that are still waiting go in the same message."""
        is_open_on_server = not self._owes_begin
        self._owes_begin = False
        if is_open_on_server:
            with self._failing("commit"):
                self._trace("COMMIT")
                self._send(*self._ending())

    def _ending(self) -> list[str]:
        """Return the statements that end a transaction."""
        texts = []
        if self._notifies:
            notice = self._envelope.notice
            texts.append(self._call(notice, {}) if self._prefix else notice)
        return [*texts, *self._envelope.upkeep(), "COMMIT"]

    def rollback(self) -> None:
        """Roll back; if that fails, close the connection, and the server rolls back."""
        self._owes_begin = False
        self._deferred_writes.clear()
        connection = self._connection
        if connection is None:
            return
        try:
            if connection.info.transaction_status is not TransactionStatus.IDLE:
                connection.execute("ROLLBACK", prepare=False)
        except psycopg.Error:
            self._connection = None
            with suppress(psycopg.Error):
                connection.close()

    def read(self, sql: str, values: Mapping[str, Any]) -> list[Row]:
        """Return all rows; a transaction's first statement goes in one message with its BEGIN."""
        with self._failing("read"):
            if self._owes_begin and self._connection is not None and sql in self._names:
                try:
                    return self._read_at_once(sql, values, ["COMMIT"] if self._only_reads else [])
                except (psycopg.OperationalError, psycopg.errors.InvalidSqlStatementName) as error:
                    if isinstance(error, psycopg.OperationalError) and not self._is_lost():
                        raise
                    self.rollback()
                    self._owes_begin = True  # nothing has been done yet: it starts again, step by step
            return self._run(sql, values).fetchall()

    def read_last(self, sql: str, values: Mapping[str, Any]) -> list[Row]:
        """Return all rows of a transaction's last statement, which goes in one message with its COMMIT."""
        if sql in self._names and (not self._owes_begin or self._is_alive()):
            # If the prepared statement is gone, starting again is safe only if it's the transaction's first.
            lost_statements = [psycopg.errors.InvalidSqlStatementName] if self._owes_begin else []
            with self._failing("commit"), suppress(*lost_statements):
                return self._read_at_once(sql, values, self._ending())
            self.rollback()  # it's another session, and nothing was done
            self._owes_begin = True
        return self.read(sql, values)

    def _read_at_once(self, sql: str, values: Mapping[str, Any], ending: list[str]) -> list[Row]:
        """Send any deferred BEGIN, a prepared statement and `ending` in one message; return the rows."""
        opening = [BEGIN, *self._locks] if self._owes_begin else []
        rows = self._send(*opening, self._call(sql, values), *ending, answer=len(opening)).fetchall()
        self._envelope.sent += len(rows)
        self._trace(*opening, sql, *ending[-1:])
        self._owes_begin = bool(ending)  # after a COMMIT, a further statement would need a new BEGIN
        return rows

    def _is_alive(self) -> bool:
        """Return whether the server has just answered, and hasn't hung up since.

        A lost message with a COMMIT can't be sent again. So if in doubt, the COMMIT gets a message of its own.
        """
        if self._connection is not None and self._clock.now() - self._answered_at < FRESH_MILLIS:
            with suppress(psycopg.OperationalError):
                # A server that hangs up sends an error first, so only the second read finds the stream closed.
                self._connection.pgconn.consume_input()
                self._connection.pgconn.consume_input()
                return True
        return False

    def write(self, sql: str, values: Mapping[str, Any]) -> int:
        """Run a statement and return how many rows it changed."""
        with self._failing("write"):
            return self._run(sql, values).rowcount

    def write_last(self, write: Write, values: Mapping[str, Any]) -> None:
        """Defer a write to the next message or the commit, where similar writes are sent as one."""
        self._begin_now()
        if self._prefix:
            self._trace(write.one)
            self._deferred_writes.append((write, values))
        else:
            self.write(write.one, values)

    @contextmanager
    def borrowed(self, connection: object, locks: Iterable[str]) -> Iterator[Read]:
        """Run a block's statements in the transaction of the caller's connection."""
        try:
            with borrowed(connection, self._envelope, locks, self._is_ours) as read:
                yield read
        except StoreError as error:
            self._refuse_taken_number(error.__cause__)
            raise

    def _is_ours(self, identity: Row) -> bool:
        """Return whether an `IDENTITY` row is this database's.

        On a mismatch it reads its own identity again, because a server restart changes it.
        """
        if identity != self._identity:
            with closing(self.again()) as own:
                own.begin_reading()
                (self._identity,) = own.read(IDENTITY, {})
                own.commit()
        return identity == self._identity

    def trace(self, tracer: Callable[[str], object] | None) -> None:
        """Call `tracer` with each statement before it runs."""
        self._tracer = tracer

    def before_fork(self) -> None:
        """Do nothing: a forked child never uses the parent's connection, and holds none of its locks."""

    def close(self) -> None:
        """Close the connection."""
        connection, self._connection = self._connection, None
        if connection is not None:
            connection.close()

    # -- changes by others -------------------------------------------------------------------------------

    def again(self) -> "PostgresDatabase":
        """Return another connection to the same schema."""
        return PostgresDatabase(
            self._url,
            schema=self._schema,
            connect_timeout_seconds=self._connect_timeout_seconds,
            busy_timeout_millis=self._busy_timeout_millis,
        )

    def notify_at_commit(self) -> None:
        """Make the next commit send a NOTIFY, if any connection is listening."""
        self._notifies = True

    def wait_for_change(self, millis: int) -> bool:
        """Wait up to `millis` for a NOTIFY about this schema; return whether one came."""
        with self._failing("read"):
            connection = self._connected()
            if not self._prefix:  # a shared session would keep listening for its next client
                threading.Event().wait(millis / 1000)
                return False
            if not self._listens or self._clock.now() - self._answered_at >= PING_MILLIS:
                self._send(STILL_WRITABLE if self._listens else self._envelope.listen)
                self._listens = True
            notices = connection.notifies(timeout=millis / 1000, stop_after=1)
            return any(notice.payload == self._schema for notice in notices)

    # -- connecting --------------------------------------------------------------------------------------

    @property
    def is_connected(self) -> bool:
        """Whether the connection is open, as far as this process knows."""
        return not self._is_lost()

    def connect(self) -> None:
        """Open the connection now, unless it's open."""
        if self._is_lost():
            self._connection = None
            with self._failing("begin"):
                self._connected()

    def _run(self, sql: str, values: Mapping[str, Any]) -> psycopg.Cursor[Row]:
        """Run one statement by itself."""
        self._begin_now()
        self._trace(sql)
        if self._prefix and can_be_prepared(sql):
            return self._send(self._call(sql, values))
        if self._deferred_writes:
            self._send()
        return self._connected().execute(with_named(sql), values or None)

    def _send(self, *texts: str, answer: int | None = None) -> psycopg.Cursor[Row]:
        """Send the deferred writes and `texts` in one message.

        Return the cursor, positioned at the result of `texts[answer]`, by default the last statement.
        """
        self._envelope.sent += len(self._deferred_writes) + 1
        later = [self._call(*call) for call in together(self._deferred_writes)] if self._deferred_writes else []
        self._deferred_writes.clear()
        self._connected()
        cursor = self._cursor.execute("; ".join((*later, *texts)), prepare=False)
        self._answered_at = self._clock.now()
        if answer is None:
            answer = len(texts) - 1
        for _ in range(len(later) + answer):
            cursor.nextset()
        return cursor

    def _call(self, sql: str, values: Mapping[str, Any]) -> str:
        """Return the EXECUTE statement for `sql` with these values; prepare `sql` at its first use."""
        connection = self._connected()  # first: a new one has no names yet
        name = self._names.get(sql)
        if name is None:
            # Always a new name: after Ctrl-C, the server can have a statement that `_names` doesn't list.
            name = f"{self._prefix}_{next(self._statement_numbers)}"
            connection.execute(preparing(name, sql), prepare=False)
            self._names[sql] = name
        return calling(name, sql, values)

    def _is_lost(self) -> bool:
        return self._connection is None or self._connection.closed

    def _trace(self, *texts: str) -> None:
        if self._tracer is not None:
            for text in texts:
                self._tracer(text)

    def _connected(self) -> psycopg.Connection[Row]:
        """Return this process's connection."""
        if self._connection is None:
            with hiding_password(self._url):
                self._connection = self._connect()
        self._connection.limit_millis = self._limit_millis
        return self._connection

    def _connect(self) -> LimitedConnection:
        given: dict[str, Any] = conninfo_to_dict(self._url)
        # With several hosts, ask for one that takes writes: the first to answer can be a standby.
        wanted = given.get("target_session_attrs", "read-write" if "," in given.get("host", "") else None)
        connection = LimitedConnection.connect(
            self._url,
            autocommit=True,  # no hidden BEGIN: ours are written out
            connect_timeout=given.get("connect_timeout", self._connect_timeout_seconds),
            target_session_attrs=wanted,
            application_name=given.get("application_name", "jobkit"),
            client_encoding="UTF8",
            # The driver would prepare some itself, and with them drop all of ours after each rollback.
            prepare_threshold=None,
        )
        # A pooler makes up the process id that it gives its client. Without one, the session is ours alone.
        is_direct = connection.execute(self._envelope.settings_if(connection.info.backend_pid)).fetchall()
        self._prefix = f"jobkit_{secrets.token_hex(8)}" if is_direct else ""
        self._names = {}
        self._listens = False
        if is_direct:
            connection.execute(f"PREPARE {self._prefix} AS {self._envelope.settings}")
        self._cursor = connection.cursor()  # one for all messages: a new one looks up its converters again
        return connection

    def open(self) -> None:
        """Create the tables, or migrate those of an older version, in one transaction."""
        with self.patiently():
            open_schema(self, self._schema, self._envelope.quoted_schema)
        # Read the identity now. During a joined submit, the caller can be holding a pooler's last free session.
        self.begin_reading()
        (self._identity,) = self.read(IDENTITY, {})
        self.commit()

    def _refuse_taken_number(self, error: BaseException | None) -> None:
        """If a new job got a number that is taken, move the sequence forward, and raise to say so."""
        if isinstance(error, psycopg.errors.UniqueViolation) and error.diag.constraint_name == "jobs_pkey":
            with closing(self.again()) as own:
                raise StoreError(f"cannot submit in PostgreSQL: {after_collision(own)}") from error

    @contextmanager
    def _failing(self, doing: str) -> Iterator[None]:
        """Turn the block's psycopg errors into a `StoreError` that names the failed action, `doing`."""
        try:
            yield
        except UrlError as error:
            raise StoreError(f"cannot connect to PostgreSQL: {error}") from None
        except psycopg.Error as error:
            self._refuse_taken_number(error)
            kind = DeadlockError if isinstance(error, psycopg.errors.DeadlockDetected) else StoreError
            found = " ".join(str(error).split())
            if isinstance(error, psycopg.errors.DivisionByZero):  # see `PostgresDialect.update`
                found = CHANGED_MEANWHILE
            if isinstance(error, psycopg.errors.LockNotAvailable):
                found += f"; others kept it locked for {self._busy_timeout_millis} ms"
            # A server that refuses a commit says so. If it says no more, it may have committed.
            known = PERHAPS_DONE if doing == "commit" and self._is_lost() else NOT_DONE
            if isinstance(error, psycopg.errors.ReadOnlySqlTransaction):
                self.close()  # after a failover, a new connection can reach the new primary
            raise kind(f"cannot {doing} in PostgreSQL: {found}; {known}") from error
