"""Runs a submit's statements in the transaction of the caller's own psycopg connection."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

import psycopg
from psycopg import errors
from psycopg.pq import TransactionStatus
from psycopg.rows import tuple_row

from jobqueue.clock import MonotonicClock
from jobqueue.errors import NEEDS_OPEN, NEEDS_WRITABLE, PERHAPS_DONE, REPEAT_TRANSACTION, StoreError
from jobqueue.stores.database import Read, Row, other_database
from jobqueue.stores.postgres.envelope import Envelope
from jobqueue.stores.postgres.failures import outcome_of
from jobqueue.stores.postgres.messages import with_named

IDENTITY = "SELECT current_database(), CAST(extract(epoch FROM pg_postmaster_start_time()) AS text)"
"""A query that identifies a database behind any address or pooler: its name and the server's start time."""

# A submit sets these for itself, and then puts the caller's values back.
_OVERRIDDEN = ("search_path", "lock_timeout", "client_encoding")
_SETTINGS = "SELECT " + ", ".join(f"current_setting('{name}')" for name in _OVERRIDDEN)
_SET = "SELECT " + ", ".join(f"set_config('{name}', :{name}, true)" for name in _OVERRIDDEN)


@contextmanager
def borrowed(
    connection: object, envelope: Envelope, locks: Iterable[str], is_ours: Callable[[Row], bool]
) -> Iterator[Read]:
    """Yield a function that runs statements over the caller's connection, inside a savepoint.

    Args:
        connection: the caller's psycopg connection.
        envelope: has the settings and statements for the queue's schema.
        locks: the names of the locks to take first; they last until the caller's transaction ends.
        is_ours: says whether a row of `IDENTITY` is that of the queue's database.
    """
    if not isinstance(connection, psycopg.Connection):
        raise other_database(connection, "a psycopg 3 connection to the queue's database")

    def read(sql: str, values: Mapping[str, Any] | None = None) -> list[Row]:
        with psycopg.Cursor(connection, row_factory=tuple_row) as cursor:  # not the caller's factories
            rows = cursor.execute(with_named(sql) if values else sql, values or None, prepare=False).fetchall()
        return [tuple(map(_decode_if_bytes, row)) for row in rows]

    locks = list(locks)
    was_closed = connection.closed
    try:
        # Unless the connection is in autocommit mode, this also begins the caller's transaction.
        (identity,) = read(IDENTITY)
        if not is_ours(identity):
            raise ValueError(
                f"connection: it is connected to the database {identity[0]!a}, which isn't the queue's database"
            )
        # A savepoint, so an error leaves the transaction usable; in autocommit mode, a transaction by itself.
        with connection.transaction():
            (settings,) = read(_SETTINGS)
            read(_SET, {**envelope.access_settings, "client_encoding": "UTF8"})
            clock = MonotonicClock()
            deadline = clock.now() + envelope.busy_timeout_millis
            for name in locks:
                read(envelope.locking(name, within_millis=deadline - clock.now()))
            yield read
            read(envelope.sure_notice)
            read(_SET, dict(zip(_OVERRIDDEN, settings, strict=True)))
    except psycopg.Error as error:
        advice = NEEDS_OPEN if was_closed else _describe_error_remedy(error, connection)
        reason = " ".join(str(error).split())
        if isinstance(error, errors.UniqueViolation) and "request_key" in (error.diag.message_detail or ""):
            reason = "another transaction committed this request key after yours took its snapshot"
        raise StoreError(f"cannot submit in PostgreSQL over your connection: {reason}; {advice}") from error


def _decode_if_bytes(value: object) -> object:
    """Decode `value` if it's bytes, which is how text arrives with the encoding SQL_ASCII."""
    return value.decode() if isinstance(value, bytes) else value


def _describe_error_remedy(error: psycopg.Error, connection: psycopg.Connection[Any]) -> str:
    """Return advice for the error message, since simply repeating the call would often fail again."""
    if connection.closed:
        return PERHAPS_DONE if connection.autocommit else f"{NEEDS_OPEN}, and repeat your whole transaction"
    if isinstance(error, errors.ReadOnlySqlTransaction | errors.InsufficientPrivilege):
        return NEEDS_WRITABLE
    if isinstance(error, errors.OutOfMemory):
        return "each request key holds a lock until you commit, so use fewer keys in one transaction"
    is_conflict = isinstance(
        error, errors.UniqueViolation | errors.SerializationFailure | errors.DeadlockDetected
    )
    is_aborted = connection.info.transaction_status is TransactionStatus.INERROR
    return REPEAT_TRANSACTION if is_conflict or is_aborted else outcome_of(error)
