"""PostgreSQL's statements that write jobs on the general path, each for one job and for many.

The connection defers these writes until its next message. There, `messages.together` merges writes of one
kind: it puts their parameters into the JSON array `:rows`, which the statement turns into the table `given`.

An update must fail if its job has changed since it was read. But it usually shares its message with the COMMIT,
so Python would see the row count too late. Instead the statement divides by zero, which aborts the transaction.
`store_error` in `failures.py` turns that error into a message.

The *general path* reads jobs, lets Python change them, and writes them back. `WAS` names the parameters with a
job's number, generation and status as they were read. A job's `finish_order` is its place among the finished.
"""

from collections.abc import Iterable

from jobqueue.stores.database import Columns, Write
from jobqueue.stores.rows import ATTEMPT_COLUMNS, COLUMN_TYPES
from jobqueue.stores.statements import INSERT_ATTEMPT, WAS, insert_job, update_job


def insert(columns: Columns) -> Write:
    """Return the INSERT statements for one job and for a batch, given the columns that aren't NULL."""
    many = f"{_build_json_rows_cte(columns)} INSERT INTO jobs ({', '.join(columns)}) SELECT * FROM given"
    return Write(one=insert_job(columns), many=many)


def update(changed: Columns, ending: str, *, keeps_past: bool) -> Write:
    """Return the UPDATE statements for one job and for a batch of jobs.

    Args:
        changed: the columns to write.
        ending: the SQL for the job's `finish_order`; empty unless the job finishes.
        keeps_past: also add the job's previous attempt to `past_attempts`.
    """
    return Write(
        one=_build_single_update(changed, ending, keeps_past=keeps_past),
        many=_build_batch_update(changed, ending, keeps_past=keeps_past),
    )


def _build_single_update(changed: Columns, ending: str, *, keeps_past: bool) -> str:
    """Return the statement that updates one job, and fails if the job has changed since it was read.

    For example, for the column `status`:

    WITH changed AS (UPDATE jobs SET status = :status WHERE jobs.number = :was_number AND ... RETURNING 1)
    SELECT 1 / count(*) FROM changed
    """
    past = f"past AS ({INSERT_ATTEMPT}), " if keeps_past else ""
    change = update_job(changed, value=":", ending=ending)
    return f"WITH {past} changed AS ({change} RETURNING 1) SELECT 1 / count(*) FROM changed"


def _build_batch_update(changed: Columns, ending: str, *, keeps_past: bool) -> str:
    """Return the statement that updates each job in the JSON array `:rows`.

    The statement fails if any of the jobs has changed since it was read.
    """
    names = [*changed, *WAS]
    past = ""
    if keeps_past:
        past_names = [f"past_{name}" for name in ATTEMPT_COLUMNS]
        names += past_names
        into = f"INSERT INTO past_attempts ({', '.join(ATTEMPT_COLUMNS)})"
        past = f"past AS ({into} SELECT {', '.join(past_names)} FROM given),"
    given = _build_json_rows_cte(names, f"{ending} AS ending") if ending else _build_json_rows_cte(names)
    change = update_job(changed, value="given.", ending="given.ending" if ending else "", source="FROM given")
    # This repeats the join's condition. Without it, a planner that believes `jobs` is small reads all of it.
    change += " AND jobs.number = ANY (ARRAY(SELECT was_number FROM given))"
    return f"""{given}, {past}
            changed AS ({change} RETURNING 1)
            SELECT 1 / CAST(count(*) = (SELECT count(*) FROM given) AS integer) FROM changed"""


def _build_json_rows_cte(names: Iterable[str], *more: str) -> str:
    """Return a WITH clause that turns the JSON array `:rows` into the table `given`.

    A name is a column's, perhaps with the prefix `was_` (its old value) or `past_` (of the previous attempt).
    `more` has SQL for further columns of the table.
    """
    sql_types = {name: COLUMN_TYPES[name.removeprefix("was_").removeprefix("past_")] for name in names}
    columns = ", ".join(f"{name} {sql_type}" for name, sql_type in sql_types.items())
    # MATERIALIZED computes the rows in their order, and each only once, however often `given` is read.
    return f"""WITH given AS MATERIALIZED (
        SELECT {", ".join(["*", *more])} FROM json_to_recordset(CAST(:rows AS json)) AS row({columns}))"""
