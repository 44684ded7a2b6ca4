"""Job counts that the database maintains, so that pages and limited submits needn't count all jobs.

It counts finished jobs by state, and live ones (PENDING or RUNNING) by tenant, type and band. So a poll changes
no count. How many jobs run is read from an index: never more than there are workers.
Triggers keep the counts; each engine has its own, in its `counts.py`. `stats_query.py` reads them.
"""


def band_sql(prefix: str = "") -> str:
    """Return the SQL expression for a job's priority band, matching `band_of`.

    In a trigger, `prefix` is "NEW." or "OLD.".
    """
    return f"CASE WHEN {prefix}priority > 0 THEN 'H' WHEN {prefix}priority = 0 THEN 'N' ELSE 'L' END"


def counted_as(status: str) -> str:
    """Return an SQL expression that maps PENDING and RUNNING to 'LIVE', and keeps any other status.

    `status` is the SQL for the job's status.
    """
    return f"CASE WHEN {status} IN ('PENDING', 'RUNNING') THEN 'LIVE' ELSE {status} END"


# The band as the index `jobs_by_age` has it.
SIGN = "CASE WHEN priority > 0 THEN 1 WHEN priority = 0 THEN 0 ELSE -1 END"
SINCE = "{greatest}(run_at, pending_since)"  # `Job.ready_since`
# In a trigger: whether an update moves the job from one count to another.
HAS_MOVED = f"{counted_as('OLD.status')} <> {counted_as('NEW.status')}"
# A job whose latest attempt ended without success. That attempt is in the job's own row, until the next attempt
# or a redrive moves it to `past_attempts`.
ENDED_WITHOUT_SUCCESS = "outcome <> 'succeeded' AND worker_id IS NOT NULL"

# There are two kinds of row. ('DEAD', '', '', '', 7) is the total of a state. ('LIVE', 'acme', 'mail', 'N', 3)
# counts the live jobs of one tenant, type and band; such a row is deleted once it's down to 0.
COUNT_COLUMNS = """
    status TEXT{by_bytes} NOT NULL,
    tenant TEXT{by_bytes} NOT NULL,
    type TEXT{by_bytes} NOT NULL,
    band TEXT{by_bytes} NOT NULL,
    jobs BIGINT NOT NULL,
    PRIMARY KEY (status, tenant, type, band)
"""
# Computes all these rows from the jobs.
COUNTED = f"""
    SELECT {counted_as("status")}, '', '', '', count(*) FROM jobs GROUP BY 1
    UNION ALL
    SELECT 'LIVE', tenant, type, {band_sql()}, count(*) FROM jobs
    WHERE status IN ('PENDING', 'RUNNING') GROUP BY 1, 2, 3, 4
"""
COUNT_INDEXES = (
    # Each SUCCEEDED job has one attempt that succeeded; only the others need be counted.
    "CREATE INDEX attempts_in_vain ON past_attempts (outcome)",
    f"CREATE INDEX jobs_in_vain ON jobs (outcome) WHERE {ENDED_WITHOUT_SUCCESS}",
    # The job that has been ready for longest, of each tenant in each band.
    f"CREATE INDEX jobs_by_age ON jobs (tenant, ({SIGN}), ({SINCE})) WHERE is_ready = 1",
)

# -- queries -----------------------------------------------------------------------------------------------

COUNTING = f"WITH counts (status, tenant, type, band, jobs) AS ({COUNTED})"
"""A WITH clause that counts all jobs, to put before a query over `counts` while the store keeps none."""

QUEUED = """
    SELECT coalesce((SELECT sum(jobs) FROM counts WHERE status = 'LIVE' AND tenant = :tenant), 0)
        - (SELECT count(*) FROM jobs WHERE status = 'RUNNING' AND :tenant IN ('', tenant))
"""
"""The query for a tenant's number of PENDING jobs; an empty `:tenant` counts all tenants."""

QUEUED_IN_BAND = f"""
    SELECT coalesce((SELECT sum(jobs) FROM counts WHERE status = 'LIVE' AND band = :band), 0)
        - (SELECT count(*) FROM jobs WHERE status = 'RUNNING' AND {band_sql()} = :band)
"""
"""The query for the number of PENDING jobs whose priority is of `:band`."""
