"""The statements of the fast path: each writes a decision that was made in advance, if its assumptions hold.

On PostgreSQL each is one statement, because round trips cost most there. SQLite has none, and two plain
statements are faster than one clever one.
"""

from collections.abc import Iterable
from functools import cache

from jobqueue.stores import selection
from jobqueue.stores.database import POSTGRES, SQLITE, Dialect
from jobqueue.stores.rows import ATTEMPT_COLUMNS, COLUMNS_OF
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
    WITH clock AS MATERIALIZED (SELECT {{now}} AS now),
    calm AS MATERIALIZED (SELECT now FROM clock WHERE {_nothing_due("now")})
"""


@cache
def submit(dialect: Dialect, columns: tuple[str, ...], *, is_batch: bool) -> str:
    """Return the statement that adds a job, or one for each of `:payloads`; it returns instants and numbers."""
    now = ":now" if dialect is SQLITE else "now"
    values = {name: _value(name, now) if name in _INSTANTS else f":{name}" for name in columns}
    if is_batch:
        values["payload"] = "value"  # both databases call an array's element so
    insert = f"INSERT INTO jobs ({', '.join(columns)}) SELECT {', '.join(values.values())}"
    if dialect is SQLITE:
        source = "FROM json_each(:payloads)" * is_batch
        insert = f"{insert} {source} WHERE {_nothing_due(now)}"
    else:
        insert = f"{_CALM} {insert} FROM calm" + ", json_array_elements_text(:payloads)" * is_batch
    return dialect.sql(f"{insert} RETURNING submitted_at, number")


# -- SQLite ------------------------------------------------------------------------------------------------

SQLITE_KEEP_ATTEMPTS = f"{_KEEP_ATTEMPT} FROM jobs WHERE {SQLITE.is_listed} AND worker_id IS NOT NULL"


@cache
def sqlite_next(*, has_types: bool) -> tuple[str, str]:
    """Return the statement that reads the next jobs if the assumptions hold, and one that says if they do."""
    jobs = f"number IN ({selection.HEAD_IN_SQLITE})" if has_types else "is_ready = 1"
    calm = f"SELECT :now, NULL WHERE {_nothing_due(':now')} {'' if has_types else f'AND {_NOTHING_PAUSED}'}"
    # LIMIT 0 ends it at once: as a condition, the assumptions could be checked for each ready job.
    line = f"SELECT :now, {_LEASED} FROM jobs WHERE {jobs} ORDER BY {ORDER} LIMIT :most * EXISTS ({calm})"
    return SQLITE.sql(line), SQLITE.sql(calm)


@cache
def sqlite_lease(columns: tuple[str, ...], *, is_batch: bool) -> str:
    """Return the statement that leases the job `:number`, or all of `:numbers`, which it has just read."""
    which = SQLITE.is_listed if is_batch else "number = :number"
    return f"UPDATE jobs SET {_assignments(columns, ':now')} WHERE {which}"


@cache
def sqlite_complete(columns: tuple[str, ...], *, is_batch: bool) -> str:
    """Return the statement that completes a job, or each of `:reports`, if it runs under its generation."""
    number, generation, result = (
        f"json_extract(value, '$[{place}]')" if is_batch else f":{name}"
        for place, name in enumerate(("number", "generation", "result"))
    )
    # +status: it looks each job up by its number, and never walks along all running jobs.
    return SQLITE.sql(f"""
        UPDATE jobs SET {_assignments(columns, ":now")}, result = {result},
            finish_order = {{next_ending}} {"+ key FROM json_each(:reports)" if is_batch else ""}
        WHERE number = {number} AND generation = {generation} AND +status = 'RUNNING' AND {_nothing_due(":now")}
    """)


# -- PostgreSQL --------------------------------------------------------------------------------------------


@cache
def postgres_poll(columns: tuple[str, ...], *, has_types: bool) -> str:
    """Return the statement that leases the next jobs; it returns no row if an assumption is wrong."""
    read = (
        f"{_LEASED}, rank0, rank1, rank2, worker_id, started_at, ended_at, outcome, last_error, redrive_count"
    )
    if has_types:
        head = f"head AS MATERIALIZED (SELECT * FROM ({selection.HEAD}) AS head WHERE EXISTS (TABLE calm)),"
        locked = selection.free_of_head(read)
        is_all = f"(SELECT count(*) FROM next) = :most OR NOT {selection.HEAD_IS_FULL}"
    else:
        head, is_all = "", _NOTHING_PAUSED
        locked = f"""
            SELECT {read} FROM jobs
            WHERE is_ready = 1 {{line_floor}} AND EXISTS (TABLE calm) AND {_NOTHING_PAUSED}
            ORDER BY {ORDER} LIMIT :most {{skip}}"""
    # ended_at: between our look at the clock and our lock, somebody can have leased and released the job.
    return POSTGRES.sql(f"""{_CALM},
        {head} next AS MATERIALIZED ({locked}),
        usual AS MATERIALIZED (
            SELECT now FROM calm WHERE ({is_all})
            AND NOT EXISTS (SELECT 1 FROM next WHERE attempts >= :most_attempts OR ended_at > now)),
        past AS ({_KEEP_ATTEMPT} FROM next, usual WHERE worker_id IS NOT NULL),
        leased AS (
            UPDATE jobs SET {_assignments(columns, "now")} FROM usual
            WHERE number = ANY (ARRAY(SELECT number FROM next)))
        SELECT now, {_LEASED} FROM usual LEFT JOIN next ON true ORDER BY {ORDER}
    """)


@cache
def postgres_complete(columns: tuple[str, ...]) -> str:
    """Return the statement that completes those of `:numbers` that are running under their `:generations`.

    Its rows have the instant, the last number if a job is missing, whether the job was completed, and the job
    as a refusal needs it. There are none if something is due.
    """
    place = "array_position(CAST(:numbers AS bigint[]), number)"
    # The clock is read after the count, so when all rows are locked. Waiting can show a newer `due_at`.
    return POSTGRES.sql(f"""
        WITH locked AS MATERIALIZED (
            SELECT status = 'RUNNING' AND generation = (CAST(:generations AS bigint[]))[{place}] AS is_held,
                {", ".join(COLUMNS_OF["complete"])}
            FROM jobs WHERE number = ANY (CAST(:numbers AS bigint[])) ORDER BY number {{lock}}),
        clock AS MATERIALIZED (SELECT {{now}} AS now, count(*) AS found, min(due_at) AS first_due FROM locked),
        calm AS MATERIALIZED (
            SELECT now, found FROM clock WHERE (first_due > now) IS NOT FALSE AND {_nothing_due("now")}),
        completed AS (
            UPDATE jobs SET {_assignments(columns, "now")}, result = CAST(:results AS jsonb) ->> ({place} - 1),
                finish_order = (ARRAY(SELECT {{next_ending}} FROM generate_series(1, :most)))[{place}]
            FROM calm WHERE number = ANY (ARRAY(SELECT number FROM locked WHERE is_held)))
        SELECT now, CASE WHEN found < :most THEN {{last_number}} END, locked.*
        FROM calm LEFT JOIN locked ON true
    """)
