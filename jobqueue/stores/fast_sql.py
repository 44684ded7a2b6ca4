"""The pieces of SQL from which each engine builds its statements for the fast path.

A `Decision` (see `fast_path.py`) has offsets where a job's row has instants and counters. These functions write
the SQL that adds them up: `lease_until = now + :lease_until`. Their argument `now` is the engine's SQL for the
present instant. If a rule gets a new column of either kind, add it to `_INSTANT_COLUMNS` or `_COUNTER_COLUMNS`.
"""

from collections.abc import Iterable

from jobqueue.stores.database import Columns
from jobqueue.stores.rows import ATTEMPT_COLUMNS

# The columns whose decided values are offsets. `rank2` is a new job's `run_at`: see `ticket_for`.
_INSTANT_COLUMNS = {"submitted_at", "run_at", "pending_since", "rank2", "due_at"}
_INSTANT_COLUMNS |= {"started_at", "lease_until", "ended_at", "finished_at"}
_COUNTER_COLUMNS = {"attempts", "generation"}


def _build_value_sql(column: str, now: str) -> str:
    """Return the SQL expression for a column's new value.

    The parameter of a time column is added to `now`, and that of a counter to the row's current value.
    """
    if column in _INSTANT_COLUMNS:
        return f"{now} + :{column}"
    if column in _COUNTER_COLUMNS:
        return f"jobs.{column} + :{column}"
    return f":{column}"


def insert_from(columns: Columns, now: str, *, is_batch: bool) -> str:
    """Return the `INSERT ... SELECT` for a new job, without its FROM clause.

    In a batch, the payload is the column `value`, which has the items of a JSON array.
    """
    values = {name: _build_value_sql(name, now) if name in _INSTANT_COLUMNS else f":{name}" for name in columns}
    if is_batch:
        values["payload"] = "value"
    return f"INSERT INTO jobs ({', '.join(columns)}) SELECT {', '.join(values.values())}"


def assignments(columns: Iterable[str], now: str) -> str:
    """Return the SET list of an UPDATE.

    >>> assignments(["status", "attempts", "lease_until"], "now")
    'status = :status, attempts = jobs.attempts + :attempts, lease_until = now + :lease_until'
    """
    return ", ".join(f"{column} = {_build_value_sql(column, now)}" for column in columns)


def nothing_due(now: str) -> str:
    """Return the SQL condition that no job is due to expire, become ready or age at `now`."""
    # Not NOT EXISTS: a planner that takes the table for small makes that a join, and reads the whole index.
    return f"(SELECT due_at FROM jobs WHERE due_at <= {now} {{due_floor}} ORDER BY due_at LIMIT 1) IS NULL"


NOTHING_PAUSED = "NOT EXISTS (SELECT 1 FROM paused)"

# Copies a job's latest attempt, as `latest_attempt` has it, before the next one takes the row; the caller adds
# the FROM. A release has given its attempt back, so that one's number is `attempts` + 1.
KEEP_ATTEMPT = f"""
    INSERT INTO past_attempts ({", ".join(ATTEMPT_COLUMNS)})
    SELECT number, attempts + CAST(outcome = 'released' AS integer), generation, worker_id, started_at,
        ended_at, outcome, CASE WHEN outcome <> 'released' THEN last_error END, redrive_count
"""
