"""Moves PostgreSQL's sequences forward if they are behind the rows of `jobs`.

Two sequences number the jobs: `jobs_number_seq` gives a new job its `number`, and `endings` gives a finished
job its `finish_order`. Logical replication, or a copy of the rows alone, brings the jobs but leaves the
sequences where they were. With jobs 1 to 500 and a sequence at 0, the next submit would get number 1, and fail.

`open_schema` calls `is_behind` and `catch_up` when a store is opened. If rows are copied in while it's open, a
submit collides, and the connection calls `after_collision`.
"""

from jobqueue.stores.database import Database


def _build_sequence_lag_sql(column: str, sequence: str) -> str:
    """Return a FROM clause that has a row only if `sequence` is behind the highest value in `column`.

    The row has that value as `highest`.
    """
    return f"""
    FROM (SELECT max({column}) AS highest FROM jobs) AS stored
    WHERE highest > coalesce(pg_sequence_last_value('{sequence}'), 0)"""


_NUMBERS_BEHIND = _build_sequence_lag_sql("number", "jobs_number_seq")
_ENDINGS_BEHIND = _build_sequence_lag_sql("finish_order", "endings")

# PERFORM runs a query and drops its rows; FOUND then says whether there was one.
# If the numbers were behind, the rows were copied. Such a copy includes the table `floors` (see `floors.py`),
# but not whether the trigger that keeps it true is on. So it's reset to its default, which hides no job.
_CATCH_UP = f"""DO $$ BEGIN
    PERFORM setval('jobs_number_seq', highest) {_NUMBERS_BEHIND};
    IF FOUND THEN
        DELETE FROM floors;
        INSERT INTO floors DEFAULT VALUES;
    END IF;
    PERFORM setval('endings', highest) {_ENDINGS_BEHIND};
EXCEPTION WHEN insufficient_privilege THEN
    RETURN;
END $$"""

# NULL for a role without rights to the sequences: reading them would fail, and it couldn't move them anyway.
_IS_BEHIND = f"""
    SELECT CASE WHEN has_sequence_privilege('jobs_number_seq', 'SELECT, USAGE')
        AND has_sequence_privilege('endings', 'SELECT, USAGE')
    THEN EXISTS (SELECT 1 {_NUMBERS_BEHIND}) OR EXISTS (SELECT 1 {_ENDINGS_BEHIND}) END
"""


def is_behind(database: Database) -> bool:
    """Return whether a sequence is behind the highest job number or `finish_order` in the table.

    Return False if this database role isn't allowed to read the sequences.
    """
    ((is_lagging,),) = database.read(_IS_BEHIND, {})
    return bool(is_lagging)


def catch_up(database: Database) -> None:
    """Advance the sequences to the highest values in the table `jobs`, if this database role may.

    The caller must hold the named lock "schema".
    """
    database.write(_CATCH_UP, {})


def after_collision(database: Database) -> str:
    """Advance the sequences after a duplicate job number, and return the error message for the user.

    `database` must have no open transaction.
    """
    database.begin()
    database.lock("schema")
    catch_up(database)
    is_still_behind = database.read(f"SELECT 1 {_NUMBERS_BEHIND}", {})
    database.commit()

    cause = "the sequence jobs_number_seq was behind the table jobs, which can happen after the rows are copied"
    if is_still_behind:
        return f"{cause}; open the queue once as the tables' owner to move the sequence forward"
    return f"{cause}; the sequence has been moved forward, so you can try again"
