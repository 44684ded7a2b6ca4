"""Advances PostgreSQL sequences that are behind the highest number in their table.

Logical replication, and a copy of the rows alone, leave a sequence where it was. New jobs would then get
numbers that are taken. It's checked when a store is opened, and after such a collision.
"""

from jobqueue.stores.database import Database

# The end of a query that has one row, with `highest`, if the sequence is behind the column; else none.
_BEHIND = """
    FROM (SELECT max({column}) AS highest FROM jobs) AS stored
    WHERE highest > coalesce(pg_sequence_last_value('{sequence}'), 0)"""
_NUMBERS_BEHIND = _BEHIND.format(column="number", sequence="jobs_number_seq")
_ENDINGS_BEHIND = _BEHIND.format(column="finish_order", sequence="endings")

# Such a copy also brings the floors, but not whether their guard is on, so they start again at the bottom.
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

# CASE: a role that can't use the sequences can't look at them either, and `catch_up` would do nothing for it.
_IS_BEHIND = f"""
    SELECT CASE WHEN has_sequence_privilege('jobs_number_seq', 'SELECT, USAGE')
        AND has_sequence_privilege('endings', 'SELECT, USAGE')
    THEN EXISTS (SELECT 1 {_NUMBERS_BEHIND}) OR EXISTS (SELECT 1 {_ENDINGS_BEHIND}) END
"""


def is_behind(database: Database) -> bool:
    """Return whether `catch_up` has something to do."""
    return bool(database.read(_IS_BEHIND, {})[0][0])


def catch_up(database: Database) -> None:
    """Move the sequences forward, if this role can; the caller holds the lock "schema"."""
    database.write(_CATCH_UP, {})


def after_collision(database: Database) -> str:
    """Advance the sequences after a duplicate job number; return the error message for the user.

    `database` must have no open transaction.
    """
    database.begin()
    database.lock("schema")
    catch_up(database)
    is_still_behind = database.read(f"SELECT 1 {_NUMBERS_BEHIND}", {})
    database.commit()
    found = "the sequence jobs_number_seq was behind the table jobs, as after a copy of the rows"
    if is_still_behind:
        return f"{found}; open the queue once as the tables' owner, which moves it forward"
    return f"{found}; it has been moved forward, so you can try again"
