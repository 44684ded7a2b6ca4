"""The statements of the fast path: each writes a decision that was made in advance, if its assumptions hold.

On PostgreSQL each is one statement, because round trips cost most there. SQLite has none, and two plain
statements are faster than one clever one.
"""

from collections.abc import Iterable
from functools import cache

from jobqueue.stores.database import POSTGRES, SQLITE, Dialect
from jobqueue.stores.rows import ATTEMPT_COLUMNS
from jobqueue.stores.statements import ORDER

_INSTANTS = {"submitted_at", "run_at", "pending_since", "rank2", "due_at"}
_INSTANTS |= {"started_at", "lease_until", "ended_at", "finished_at"}
_COUNTERS = {"attempts", "generation"}


def _value(column: str, now: str) -> str:
    """Return a column's new value. The rules decided at instant 0, for a job whose counters are 0."""
    if column in _INSTANTS:
        return f"{now} + :{column}"
    return f"jobs.{column} + :{column}" if column in _COUNTERS else f":{column}"


def _assignments(columns: Iterable[str], now: str) -> str:
    """Return the SET list of an UPDATE.

    >>> _assignments(["status", "attempts", "lease_until"], "now")
    'status = :status, attempts = jobs.attempts + :attempts, lease_until = now + :lease_until'
    """
    return ", ".join(f"{column} = {_value(column, now)}" for column in columns)


def _nothing_due(now: str) -> str:
    """Return the assumption that all of them make. It also means that no running job's lease has expired."""
    # Not NOT EXISTS: a planner that takes the table for small makes that a join, and reads the whole index.
    return f"(SELECT due_at FROM jobs WHERE due_at <= {now} {{due_floor}} ORDER BY due_at LIMIT 1) IS NULL"


_NOTHING_PAUSED = "NOT EXISTS (SELECT 1 FROM paused)"

# The record of a job's latest attempt, as `views.latest_attempt` has it, before the next one takes the row.
_KEEP_ATTEMPT = f"""
    INSERT INTO past_attempts ({", ".join(ATTEMPT_COLUMNS)})
    SELECT number, attempts + CAST(outcome = 'released' AS integer), generation, worker_id, started_at,
        ended_at, outcome, CASE WHEN outcome <> 'released' THEN last_error END, redrive_count
"""

# A poll's rows: the instant, then these, as they were before the poll. Without a job, they are NULL.
_LEASED = "number, type, attempts, generation, payload, tenant, checkpoint, priority"

# One row with the present instant, or none if something is due. `:now` is the newest instant that the queue
# has seen: its time never goes back.
_CALM = f"""
    WITH clock AS MATERIALIZED (SELECT greatest(:now, CASE WHEN :asks_server = 1 THEN {{clock}} END) AS now),
    calm AS MATERIALIZED (SELECT now FROM clock WHERE {_nothing_due("now")})
"""


@cache
def submit(dialect: Dialect, columns: tuple[str, ...]) -> str:
    """Return the statement that adds a job, and returns the instant and the job's number."""
    now = ":now" if dialect is SQLITE else "now"
    values = ", ".join(_value(name, now) if name in _INSTANTS else f":{name}" for name in columns)
    insert = f"INSERT INTO jobs ({', '.join(columns)}) SELECT {values}"
    insert = f"{insert} WHERE {_nothing_due(now)}" if dialect is SQLITE else f"{_CALM} {insert} FROM calm"
    return dialect.sql(f"{insert} RETURNING submitted_at, number")


# -- SQLite ------------------------------------------------------------------------------------------------

SQLITE_KEEP_ATTEMPT = f"{_KEEP_ATTEMPT} FROM jobs WHERE number = :number AND worker_id IS NOT NULL"


@cache
def sqlite_next(*, has_types: bool) -> tuple[str, str]:
    """Return the statement that reads the next jobs if the assumptions hold, and one that says if they do."""
    line = f"FROM jobs WHERE is_ready = 1 ORDER BY {ORDER} LIMIT :most"
    calm = f"SELECT :now, NULL WHERE {_nothing_due(':now')} AND {_NOTHING_PAUSED}"
    if has_types:
        calm += f" AND NOT EXISTS (SELECT 1 FROM (SELECT type {line}) WHERE type NOT IN ({{names:types}}))"
    # LIMIT 0 ends it at once: as a condition, the assumptions could be checked for each ready job.
    return SQLITE.sql(f"SELECT :now, {_LEASED} {line} * EXISTS ({calm})"), SQLITE.sql(calm)


@cache
def sqlite_lease(columns: tuple[str, ...]) -> str:
    """Return the statement that leases a job which this transaction has read."""
    return f"UPDATE jobs SET {_assignments(columns, ':now')} WHERE number = :number"


@cache
def sqlite_complete(columns: tuple[str, ...]) -> str:
    """Return the statement that completes a job, if it's running under this generation."""
    return SQLITE.sql(f"""
        UPDATE jobs SET {_assignments(columns, ":now")}, result = :result, finish_order = {{next_ending}}
        WHERE number = :number AND generation = :generation AND status = 'RUNNING' AND {_nothing_due(":now")}
    """)


# -- PostgreSQL --------------------------------------------------------------------------------------------

_HEAD = 16
"""How many jobs a poll for some types passes over at most: other types, or locked by other workers."""


@cache
def postgres_poll(columns: tuple[str, ...], *, has_types: bool) -> str:
    """Return the statement that leases the next jobs; it returns no row if an assumption is wrong."""
    line = f"FROM jobs WHERE is_ready = 1 {{line_floor}} AND EXISTS (SELECT 1 FROM open) ORDER BY {ORDER}"
    read = (
        f"{_LEASED}, rank0, rank1, rank2, worker_id, started_at, ended_at, outcome, last_error, redrive_count"
    )
    head, locked, is_enough = "", f"SELECT {read} {line} LIMIT :most {{skip}}", "true"
    if has_types:
        # Only the head of the line is searched: any number of other types' jobs can wait behind it.
        # OFFSET 0: it locks one job after the other, and none of another type, which its workers would skip.
        head = f"head AS MATERIALIZED (SELECT number, type {line} LIMIT :most + {_HEAD}),"
        locked = f"""
            SELECT job.*
            FROM (SELECT number FROM head WHERE (type IN ({{names:types}})) IS TRUE OFFSET 0) AS asked,
            LATERAL (SELECT {read} FROM jobs WHERE number = asked.number AND is_ready + 0 = 1 {{skip}}) AS job
            LIMIT :most"""
        is_enough = f"(SELECT count(*) FROM next) = :most OR (SELECT count(*) FROM head) < :most + {_HEAD}"
    # ended_at: between our look at the clock and our lock, somebody can have leased and released the job.
    return POSTGRES.sql(f"""{_CALM},
        open AS MATERIALIZED (SELECT now FROM calm WHERE {_NOTHING_PAUSED}),
        {head} next AS MATERIALIZED ({locked}),
        usual AS MATERIALIZED (
            SELECT now FROM open WHERE ({is_enough})
            AND NOT EXISTS (SELECT 1 FROM next WHERE attempts >= :most_attempts OR ended_at > now)),
        past AS ({_KEEP_ATTEMPT} FROM next, usual WHERE worker_id IS NOT NULL),
        leased AS (
            UPDATE jobs SET {_assignments(columns, "now")} FROM usual
            WHERE number = ANY (ARRAY(SELECT number FROM next)))
        SELECT now, {_LEASED} FROM usual LEFT JOIN next ON true ORDER BY {ORDER}
    """)


@cache
def postgres_complete(columns: tuple[str, ...]) -> str:
    """Return the statement that completes all jobs of `:reports` or none, and returns the instant for each."""
    # {skip}: it never waits for a row, so the clock that it has read is still right when it writes.
    # OFFSET 0, ANY: it looks each job up. In a join, a planner that takes the table for small reads all of it.
    return POSTGRES.sql(f"""{_CALM},
        held AS MATERIALIZED (
            SELECT given.number, given.place, {{next_ending}} AS ending
            FROM calm, json_to_recordset(:reports) AS given(number bigint, generation bigint, place integer),
            LATERAL (SELECT generation, status FROM jobs WHERE number = given.number OFFSET 0 {{skip}}) AS job
            WHERE job.generation = given.generation AND job.status = 'RUNNING')
        UPDATE jobs SET {_assignments(columns, "now")},
            (result, finish_order) = (
                SELECT CAST(:results AS jsonb) ->> place, ending FROM held WHERE held.number = jobs.number)
        FROM calm WHERE number = ANY (ARRAY(SELECT number FROM held)) AND (SELECT count(*) FROM held) = :most
        RETURNING now
    """)
