"""Counts of jobs that a database keeps by itself: no page and no submit under limits has to count them all.

It counts finished jobs by state, and live ones (PENDING or RUNNING) by tenant, type and band. So a poll changes
no count. How many jobs run is read from an index: never more than there are workers.

In SQLite one transaction writes at a time, so triggers change the row of a count itself. In PostgreSQL all who
submit or finish jobs of one type would wait for each other at that row. There each change adds rows of its own
to `steps`, and now and then a commit adds them up, unless another one is doing so (`ADD_UP`). The view `counts`
reads both: it is always exact, and nobody waits.
"""

_BAND = "CASE WHEN {0}priority > 0 THEN 'H' WHEN {0}priority = 0 THEN 'N' ELSE 'L' END"
_SIGN = "CASE WHEN priority > 0 THEN 1 WHEN priority = 0 THEN 0 ELSE -1 END"
_SINCE = "{greatest}(run_at, pending_since)"
_GROUP = "CASE WHEN {0} IN ('PENDING', 'RUNNING') THEN 'LIVE' ELSE {0} END"
_HAS_MOVED = f"{_GROUP.format('OLD.status')} <> {_GROUP.format('NEW.status')}"
# The latest attempt of a job is in its own row; after a redrive it has one among `past_attempts`.
_IN_VAIN = "outcome <> 'succeeded' AND worker_id IS NOT NULL"

# A row without names counts all of its group; nothing is left of names of which no job is live.
_COLUMNS = """
    status TEXT{by_bytes} NOT NULL,
    tenant TEXT{by_bytes} NOT NULL,
    type TEXT{by_bytes} NOT NULL,
    band TEXT{by_bytes} NOT NULL,
    jobs BIGINT NOT NULL,
    PRIMARY KEY (status, tenant, type, band)
"""
_COUNTED = f"""
    SELECT {_GROUP.format("status")}, '', '', '', count(*) FROM jobs GROUP BY 1
    UNION ALL
    SELECT 'LIVE', tenant, type, {_BAND.format("")}, count(*) FROM jobs
    WHERE status IN ('PENDING', 'RUNNING') GROUP BY 1, 2, 3, 4
"""
_INDEXES = (
    # Each SUCCEEDED job has one attempt that succeeded; only the others need be counted.
    "CREATE INDEX attempts_in_vain ON past_attempts (outcome)",
    f"CREATE INDEX jobs_in_vain ON jobs (outcome) WHERE {_IN_VAIN}",
    # The job that has been ready for longest, of each tenant in each band.
    f"CREATE INDEX jobs_by_age ON jobs (tenant, ({_SIGN}), ({_SINCE})) WHERE is_ready = 1",
)

# -- SQLite ------------------------------------------------------------------------------------------------


def _count(row: str, step: str) -> str:
    """Return the statements of a trigger that count a job in its group and, if it is live, by its names."""
    group, band = _GROUP.format(f"{row}.status"), _BAND.format(f"{row}.")
    change = f"ON CONFLICT DO UPDATE SET jobs = jobs {step} 1;"
    counted = f"""
        INSERT INTO counts VALUES ({group}, '', '', '', 1) {change}
        INSERT INTO counts SELECT 'LIVE', {row}.tenant, {row}.type, {band}, 1 WHERE {group} = 'LIVE' {change}
    """
    if step == "+":
        return counted
    here = f"('LIVE', {row}.tenant, {row}.type, {band})"
    return f"{counted} DELETE FROM counts WHERE (status, tenant, type, band) = {here} AND jobs = 0;"


_SQLITE = (
    f"CREATE TABLE counts ({_COLUMNS}) WITHOUT ROWID",
    f"INSERT INTO counts {_COUNTED}",
    f"CREATE TRIGGER jobs_added AFTER INSERT ON jobs BEGIN {_count('NEW', '+')} END",
    f"""
    CREATE TRIGGER jobs_changed AFTER UPDATE OF status ON jobs WHEN {_HAS_MOVED}
    BEGIN {_count("OLD", "-")} {_count("NEW", "+")} END
    """,
    f"CREATE TRIGGER jobs_dropped AFTER DELETE ON jobs BEGIN {_count('OLD', '-')} END",
    *_INDEXES,
)

# -- PostgreSQL --------------------------------------------------------------------------------------------

TRIGGER_BEGINS = """RETURNS trigger LANGUAGE plpgsql SET search_path = '' AS $$
    BEGIN
        PERFORM set_config('search_path', quote_ident(TG_TABLE_SCHEMA) || ', pg_temp', true);"""
"""A trigger works in its table's schema: a change by hand has another search_path, and schemas get renamed."""

_POSTGRES = (
    f"INSERT INTO counted {_COUNTED}",
    # One job less where it was, and one more where it is.
    f"""
    CREATE FUNCTION note_steps() {TRIGGER_BEGINS}
        IF TG_OP = 'TRUNCATE' THEN
            DELETE FROM steps;
            DELETE FROM counted;
            RETURN NULL;
        END IF;
        INSERT INTO steps SELECT * FROM (VALUES
            ({_GROUP.format("OLD.status")}, '', '', '', -1),
            ({_GROUP.format("OLD.status")}, OLD.tenant, OLD.type, {_BAND.format("OLD.")}, -1),
            ({_GROUP.format("NEW.status")}, '', '', '', 1),
            ({_GROUP.format("NEW.status")}, NEW.tenant, NEW.type, {_BAND.format("NEW.")}, 1)
        ) AS step(status, tenant, type, band, jobs)
        WHERE status = 'LIVE' OR (status IS NOT NULL AND tenant = '');
        RETURN NULL;
    END $$
    """,
    "CREATE TRIGGER jobs_added AFTER INSERT OR DELETE ON jobs FOR EACH ROW EXECUTE FUNCTION note_steps()",
    "CREATE TRIGGER jobs_emptied AFTER TRUNCATE ON jobs EXECUTE FUNCTION note_steps()",
    f"""
    CREATE TRIGGER jobs_moved AFTER UPDATE OF status ON jobs FOR EACH ROW WHEN ({_HAS_MOVED})
    EXECUTE FUNCTION note_steps()
    """,
    *_INDEXES,
)

FIGURES = {"SQLite": _SQLITE, "PostgreSQL": _POSTGRES}
"""What makes a store count its jobs from now on."""

# What is there in any case, since a commit may add up `steps`; older versions counted from the start.
TABLES = {
    "SQLite": (
        *(f"DROP TRIGGER IF EXISTS jobs_{name}" for name in ("added", "changed", "dropped")),
        "DROP TABLE IF EXISTS counts",
    ),
    "PostgreSQL": (
        "DROP TABLE IF EXISTS queued, queued_changes, counted, steps CASCADE",
        "DROP FUNCTION IF EXISTS note_queued, note_steps CASCADE",
        f"CREATE TABLE counted ({_COLUMNS})",
        "CREATE TABLE steps AS SELECT * FROM counted WHERE false",
        """
        CREATE VIEW counts AS
        SELECT status, tenant, type, band, CAST(sum(jobs) AS bigint) AS jobs
        FROM (SELECT * FROM counted UNION ALL SELECT * FROM steps) AS parts GROUP BY 1, 2, 3, 4
        """,
    ),
}

# Who gets no lock leaves it to the one who has it: nobody waits, so nobody waits in a circle.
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

# -- asking ------------------------------------------------------------------------------------------------

COUNTING = f"WITH counts (status, tenant, type, band, jobs) AS ({_COUNTED})"
"""Comes before one of these where the store keeps no counts yet: it reads all jobs."""

QUEUED = """
    SELECT coalesce((SELECT sum(jobs) FROM counts WHERE status = 'LIVE' AND tenant = :tenant), 0)
        - (SELECT count(*) FROM jobs WHERE status = 'RUNNING' AND :tenant IN ('', tenant))
"""
"""How many jobs of a tenant are PENDING; of all for an empty name."""

# One statement, so that all figures are of one snapshot.
STATS = f"""
    SELECT status, tenant, type, band, jobs FROM counts WHERE jobs > 0
    UNION ALL
    SELECT 'RUNNING', '', '', '', count(*) FROM jobs WHERE status = 'RUNNING'
    UNION ALL
    SELECT 'ready since', tenant, '', band, (
        SELECT {_SINCE} FROM jobs
        WHERE is_ready = 1 AND jobs.tenant = place.tenant
          AND {_SIGN} = CASE place.band WHEN 'H' THEN 1 WHEN 'N' THEN 0 ELSE -1 END
        ORDER BY {_SINCE} LIMIT 1)
    FROM (SELECT DISTINCT tenant, band FROM counts WHERE status = 'LIVE' AND tenant <> '') AS place
    UNION ALL SELECT 'died at', '', '', '', failed_at FROM jobs WHERE status = 'DEAD'
    UNION ALL
    SELECT 'attempts', outcome, '', '', count(*) FROM past_attempts GROUP BY outcome
    UNION ALL
    SELECT 'attempts', outcome, '', '', count(*) FROM jobs WHERE {_IN_VAIN} GROUP BY outcome
    UNION ALL SELECT 'attempts', 'succeeded', '', '', succeeded FROM totals
    UNION ALL SELECT 'attempts', 'failed', '', '', failed FROM totals
    UNION ALL SELECT 'attempts', 'expired', '', '', expired FROM totals
    UNION ALL SELECT 'attempts', 'released', '', '', released FROM totals
    UNION ALL SELECT 'redrives', '', '', '', (SELECT count(*) FROM redrives) + redrives FROM totals
"""
