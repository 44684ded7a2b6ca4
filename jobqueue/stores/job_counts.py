"""Counts of jobs that a database keeps by itself: no page and no submit under limits has to count them all.

It counts finished jobs by state, and live ones (PENDING or RUNNING) by tenant, type and band. So a poll changes
no count. How many jobs run is read from an index: never more than there are workers.
Triggers keep the counts; each engine has its own, in its `counts.py`.
"""

from collections import Counter
from collections.abc import Iterable, Mapping

from jobqueue.model import BANDS, PENDING, RUNNING, SUCCEEDED, JobStatus
from jobqueue.scheduling.schedule import LaneSchedule
from jobqueue.scheduling.strict import PlainSchedule
from jobqueue.statistics import Stats
from jobqueue.stores.database import Row

# `band_of` in SQL: BAND is its letter, and _SIGN the number that the index `jobs_by_age` has for it.
# `{0}` is a prefix for the column: "", or "NEW." or "OLD." in a trigger.
BAND = "CASE WHEN {0}priority > 0 THEN 'H' WHEN {0}priority = 0 THEN 'N' ELSE 'L' END"
_SIGN = "CASE WHEN priority > 0 THEN 1 WHEN priority = 0 THEN 0 ELSE -1 END"
_SINCE = "{greatest}(run_at, pending_since)"  # `Job.ready_since`
# The state under which a job is counted; `{0}` is its status column.
GROUP = "CASE WHEN {0} IN ('PENDING', 'RUNNING') THEN 'LIVE' ELSE {0} END"
HAS_MOVED = f"{GROUP.format('OLD.status')} <> {GROUP.format('NEW.status')}"
# A job whose latest attempt ended without success. That attempt is in the job's own row, until the next attempt
# or a redrive moves it to `past_attempts`.
_IN_VAIN = "outcome <> 'succeeded' AND worker_id IS NOT NULL"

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
COUNTED = f"""
    SELECT {GROUP.format("status")}, '', '', '', count(*) FROM jobs GROUP BY 1
    UNION ALL
    SELECT 'LIVE', tenant, type, {BAND.format("")}, count(*) FROM jobs
    WHERE status IN ('PENDING', 'RUNNING') GROUP BY 1, 2, 3, 4
"""
COUNT_INDEXES = (
    # Each SUCCEEDED job has one attempt that succeeded; only the others need be counted.
    "CREATE INDEX attempts_in_vain ON past_attempts (outcome)",
    f"CREATE INDEX jobs_in_vain ON jobs (outcome) WHERE {_IN_VAIN}",
    # The job that has been ready for longest, of each tenant in each band.
    f"CREATE INDEX jobs_by_age ON jobs (tenant, ({_SIGN}), ({_SINCE})) WHERE is_ready = 1",
)

# -- asking ------------------------------------------------------------------------------------------------

COUNTING = f"WITH counts (status, tenant, type, band, jobs) AS ({COUNTED})"
"""A WITH clause that counts all jobs, to put before `QUEUED` or `STATS` while the store keeps no counts."""

QUEUED = """
    SELECT coalesce((SELECT sum(jobs) FROM counts WHERE status = 'LIVE' AND tenant = :tenant), 0)
        - (SELECT count(*) FROM jobs WHERE status = 'RUNNING' AND :tenant IN ('', tenant))
"""
"""The query for a tenant's number of PENDING jobs; an empty `:tenant` counts all tenants."""

# One statement, so that all figures are of one snapshot.
# A row is (what, name, type, band, figure). `what` is a state or one of the labels below. `name` is a tenant,
# or an outcome for 'attempts'. `figure` is a count, or an instant for 'ready since' and 'died at'.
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


def stats_from(
    rows: Iterable[Row],
    schedule: PlainSchedule | LaneSchedule,
    refused_tokens: int,
    now: int,
) -> Stats:
    """Build a `Stats` from the rows that the `STATS` query returned."""
    by_status = dict.fromkeys(map(str, JobStatus), 0)
    by_band = Counter[str](dict.fromkeys(BANDS, 0))
    by_tenant = Counter[str]()
    by_type = Counter[str]()
    attempts = Counter[str]()
    since_by_band = dict[str, int]()
    since_by_tenant = dict[str, int]()
    dead_ages: list[int] = []
    redrives = 0
    for what, name, kind, band, figure in rows:
        match what:
            case "LIVE" if name:
                for counter, key in ((by_band, band), (by_tenant, name), (by_type, kind)):
                    counter[key] += figure
            case "ready since" if figure is not None:
                for since, key in ((since_by_band, band), (since_by_tenant, name)):
                    since[key] = min(since.get(key, figure), figure)
            case "died at":
                dead_ages.append(now - figure)
            case "attempts":
                attempts[name] += figure
            case "redrives":
                redrives = figure
            case _ if what != "ready since":  # the total of a state, or of "LIVE"
                by_status[what] = figure
    by_status[str(PENDING)] = by_status.pop("LIVE", 0) - by_status[str(RUNNING)]
    attempts["succeeded"] += by_status[str(SUCCEEDED)]  # each has one attempt that did
    running = by_status[str(RUNNING)]
    started = attempts.total() + running
    succeeded = attempts["succeeded"]
    return Stats(
        at=now,
        by_status=by_status,
        by_band=dict(by_band),
        by_tenant=dict(by_tenant),
        by_type=dict(by_type),
        oldest_ready_millis_by_band=_ages(since_by_band, now),
        oldest_ready_millis_by_tenant=_ages(since_by_tenant, now),
        running=running,
        attempts_started=started,
        attempts_succeeded=succeeded,
        attempts_failed=attempts["failed"],
        attempts_expired=attempts["expired"],
        attempt_amplification=started / succeeded if succeeded else None,
        dead_ages_millis=tuple(sorted(dead_ages, reverse=True)),
        refused_tokens=refused_tokens,
        promised_share=dict(schedule.promised_share()),
        actual_share=schedule.actual_share(),
        redrives=redrives,
    )


def _ages(since: Mapping[str, int], now: int) -> dict[str, int]:
    return {name: now - instant for name, instant in since.items()}
