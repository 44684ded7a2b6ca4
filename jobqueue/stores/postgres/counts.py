"""The triggers that keep `job_counts` in PostgreSQL.

If a trigger changed a count in place, all transactions that submit or finish jobs of one type would wait for
each other at that row. So each change adds rows of its own to `steps`. Now and then a commit adds them up,
unless another commit is doing so (`ADD_UP`). The view `counts` reads both: it is exact, and nobody waits.
"""

from jobqueue.stores.job_counts import COUNT_COLUMNS, COUNT_INDEXES, COUNTED, HAS_MOVED, band_sql, counted_as

TRIGGER_BEGINS = """RETURNS trigger LANGUAGE plpgsql SET search_path = '' AS $$
    BEGIN
        PERFORM set_config('search_path', quote_ident(TG_TABLE_SCHEMA) || ', pg_temp', true);"""
"""The start of a trigger function. It switches to its table's schema, whatever the session's path is."""

START_COUNTING = (
    f"INSERT INTO counted {COUNTED}",
    # Subtract the job from its old counts and add it to its new ones. The WHERE keeps the totals of states, and
    # the detailed rows of live jobs. OLD is NULL in an INSERT and NEW in a DELETE, so their rows drop out too.
    f"""
    CREATE FUNCTION note_steps() {TRIGGER_BEGINS}
        IF TG_OP = 'TRUNCATE' THEN
            DELETE FROM steps;
            DELETE FROM counted;
            RETURN NULL;
        END IF;
        INSERT INTO steps SELECT * FROM (VALUES
            ({counted_as("OLD.status")}, '', '', '', -1),
            ({counted_as("OLD.status")}, OLD.tenant, OLD.type, {band_sql("OLD.")}, -1),
            ({counted_as("NEW.status")}, '', '', '', 1),
            ({counted_as("NEW.status")}, NEW.tenant, NEW.type, {band_sql("NEW.")}, 1)
        ) AS step(status, tenant, type, band, jobs)
        WHERE status = 'LIVE' OR (status IS NOT NULL AND tenant = '');
        RETURN NULL;
    END $$
    """,
    "CREATE TRIGGER jobs_added AFTER INSERT OR DELETE ON jobs FOR EACH ROW EXECUTE FUNCTION note_steps()",
    "CREATE TRIGGER jobs_emptied AFTER TRUNCATE ON jobs EXECUTE FUNCTION note_steps()",
    f"""
    CREATE TRIGGER jobs_moved AFTER UPDATE OF status ON jobs FOR EACH ROW WHEN ({HAS_MOVED})
    EXECUTE FUNCTION note_steps()
    """,
    *COUNT_INDEXES,
)

# These exist even before the counting starts, since any commit can add up `steps`.
COUNT_TABLES = (
    f"CREATE TABLE counted ({COUNT_COLUMNS})",
    "CREATE TABLE steps AS SELECT * FROM counted WHERE false",
    """
    CREATE VIEW counts AS
    SELECT status, tenant, type, band, CAST(sum(jobs) AS bigint) AS jobs
    FROM (SELECT * FROM counted UNION ALL SELECT * FROM steps) AS parts GROUP BY 1, 2, 3, 4
    """,
)

# Moves the rows of `steps` into `counted`, and deletes the detailed counts that have stayed at 0.
# A commit that doesn't get the lock leaves the work to its holder: no waiting, and so no deadlock.
ADD_UP = """
    WITH free AS MATERIALIZED (
        SELECT pg_try_advisory_xact_lock(hashtextextended({schema} || ' counts', 0)) AS is_free),
    gone AS (DELETE FROM steps WHERE (SELECT is_free FROM free) RETURNING *),
    forgotten AS (
        DELETE FROM counted WHERE jobs = 0 AND tenant <> '' AND (SELECT is_free FROM free)
            AND (status, tenant, type, band) NOT IN (SELECT status, tenant, type, band FROM gone))
    INSERT INTO counted AS known SELECT status, tenant, type, band, sum(jobs) FROM gone GROUP BY 1, 2, 3, 4
    ON CONFLICT (status, tenant, type, band) DO UPDATE SET jobs = known.jobs + EXCLUDED.jobs
"""
