"""The single query for a durable queue's `Stats`, and the code that adds up its rows.

It's one statement, so that all figures are of one snapshot. That makes it a UNION of several kinds of rows,
which `label` tells apart. An unused column is empty:

    label           name        type    band    value
    LIVE            a tenant    yes     yes     how many of these jobs are PENDING or RUNNING
    LIVE                                        how many in all
    another state                               how many jobs are in it
    ready since     a tenant            yes     when its oldest ready job became ready; NULL if none is
    running since   a job's id                  when the longest running attempt began
    died at                                     when a dead letter died; one row for each
    attempts        an outcome                  a part of the attempts that ended so
    redrives                                    how many there were

`stats_of` in `jobqueue/statistics.py` computes the same in memory.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable
from operator import attrgetter
from typing import NamedTuple

from jobqueue.model import BANDS, PENDING, RUNNING, SUCCEEDED, JobStatus
from jobqueue.scheduling.schedule import LaneSchedule
from jobqueue.scheduling.strict import PlainSchedule
from jobqueue.statistics import Stats
from jobqueue.stores.database import Row
from jobqueue.stores.job_counts import ENDED_WITHOUT_SUCCESS, SIGN, SINCE

# Triggers keep the table `counts`, and `totals` has the figures of the jobs that were deleted. `SINCE` is when
# a job became ready. `SIGN` is the sign of its priority, which decides its band: high, normal or low.
STATS = f"""
    SELECT status, tenant, type, band, jobs FROM counts WHERE jobs > 0
    UNION ALL
    SELECT 'RUNNING', '', '', '', count(*) FROM jobs WHERE status = 'RUNNING'
    UNION ALL
    SELECT 'ready since', tenant, '', band, (
        SELECT {SINCE} FROM jobs
        WHERE is_ready = 1 AND jobs.tenant = place.tenant
          AND {SIGN} = CASE place.band WHEN 'H' THEN 1 WHEN 'N' THEN 0 ELSE -1 END
        ORDER BY {SINCE} LIMIT 1)
    FROM (SELECT DISTINCT tenant, band FROM counts WHERE status = 'LIVE' AND tenant <> '') AS place
    UNION ALL
    SELECT 'running since', 'J' || number, '', '', started_at FROM (
        SELECT number, started_at FROM jobs WHERE status = 'RUNNING'
        ORDER BY started_at, number LIMIT 1) AS longest
    UNION ALL SELECT 'died at', '', '', '', failed_at FROM jobs WHERE status = 'DEAD'
    UNION ALL
    SELECT 'attempts', outcome, '', '', count(*) FROM past_attempts GROUP BY outcome
    UNION ALL
    SELECT 'attempts', outcome, '', '', count(*) FROM jobs WHERE {ENDED_WITHOUT_SUCCESS} GROUP BY outcome
    UNION ALL SELECT 'attempts', 'succeeded', '', '', succeeded FROM totals
    UNION ALL SELECT 'attempts', 'failed', '', '', failed FROM totals
    UNION ALL SELECT 'attempts', 'expired', '', '', expired FROM totals
    UNION ALL SELECT 'attempts', 'released', '', '', released FROM totals
    UNION ALL SELECT 'redrives', '', '', '', (SELECT count(*) FROM redrives) + redrives FROM totals
"""


class _StatsRow(NamedTuple):
    """A row that the `STATS` query returned, without its label."""

    name: str
    type: str
    band: str
    value: int


def stats_from(
    rows: Iterable[Row], schedule: PlainSchedule | LaneSchedule, refused_tokens: int, now: int
) -> Stats:
    """Build a `Stats` from the rows that the `STATS` query returned."""
    figures: dict[str, list[_StatsRow]] = defaultdict(list)  # by label
    for label, name, type_, band, value in rows:
        if value is not None:
            figures[label].append(_StatsRow(name, type_, band, value))
    # Without a tenant's name, a LIVE row is the total.
    live = [figure for figure in figures["LIVE"] if figure.name]

    def get_total(label: str) -> int:
        return sum(figure.value for figure in figures[label] if not figure.name)

    running = get_total(RUNNING)
    by_status = {str(status): get_total(status) for status in JobStatus}
    by_status[str(PENDING)] = get_total("LIVE") - running

    attempts = _sum_by_key(figures["attempts"], attrgetter("name"))
    attempts["succeeded"] += get_total(SUCCEEDED)  # each SUCCEEDED job has exactly one successful attempt
    started = attempts.total() + running
    succeeded = attempts["succeeded"]
    longest = next(iter(figures["running since"]), None)

    return Stats(
        at=now,
        by_status=by_status,
        by_band=dict.fromkeys(BANDS, 0) | dict(_sum_by_key(live, attrgetter("band"))),
        by_tenant=dict(_sum_by_key(live, attrgetter("name"))),
        by_type=dict(_sum_by_key(live, attrgetter("type"))),
        oldest_ready_millis_by_band=_compute_longest_waits(figures["ready since"], attrgetter("band"), now),
        oldest_ready_millis_by_tenant=_compute_longest_waits(figures["ready since"], attrgetter("name"), now),
        running=running,
        attempts_started=started,
        attempts_succeeded=succeeded,
        attempts_failed=attempts["failed"],
        attempts_expired=attempts["expired"],
        attempt_amplification=started / succeeded if succeeded else None,
        dead_ages_millis=tuple(sorted((now - figure.value for figure in figures["died at"]), reverse=True)),
        refused_tokens=refused_tokens,
        promised_share=dict(schedule.promised_share()),
        actual_share=schedule.actual_share(),
        redrives=get_total("redrives"),
        longest_running_id=None if longest is None else longest.name,
        longest_running_millis=0 if longest is None else max(0, now - longest.value),
    )


def _sum_by_key(rows: list[_StatsRow], key: Callable[[_StatsRow], str]) -> Counter[str]:
    """Return the sum of the rows' values for each key."""
    sums = Counter[str]()
    for row in rows:
        sums[key(row)] += row.value
    return sums


def _compute_longest_waits(rows: list[_StatsRow], key: Callable[[_StatsRow], str], now: int) -> dict[str, int]:
    """Return for each key the milliseconds from the earliest timestamp in its rows until `now`."""
    waits: dict[str, int] = {}
    for row in rows:
        wait = now - row.value
        waits[key(row)] = max(waits.get(key(row), wait), wait)
    return waits
