"""The queries that find the first ready jobs of lanes, for fair scheduling and limits.

A lane is the ready jobs with the same band, tenant, type and `is_retry`, and its head is its first job. It's
open unless a pause or a limit holds it back. Every query walks from head to head (see `lane_walk.py`), and has
the shape of `LANE_HEADS`, so start there:

    WITH RECURSIVE head(number) AS (the first head UNION ALL the next head)
    SELECT the tickets of those heads whose lanes are open

`LanePicker` runs the queries, and supplies these parameters:

    NOTHING_CLOSED's keys       what the limits hold back
    :any_type, :types           1 for a poll for all types; else the JSON array of its types
    :tenants                    the JSON array of its tenants
    :after_h, :after_n, ...     the tenant that each band served last

A name in braces is SQL that `Dialect.sql` fills in; an f-string writes it `{{skip}}`.
"""

from collections.abc import Callable
from typing import NamedTuple

from jobqueue.arguments import MAX_NAME_CHARS
from jobqueue.model import BANDS
from jobqueue.scheduling.lanes import Ticket
from jobqueue.stores.lane_walk import IS_IN_GROUP, first_head, next_head, next_in_group, next_in_lane, next_type
from jobqueue.stores.statements import IS_SETTLED, LANE, ORDER, columns, columns_of

TICKET = "number, band, type, is_retry, tenant, cost, rank0, rank1, rank2"
"""The columns that `picker.ticket_from` turns into a `Ticket`."""

NOTHING_CLOSED: dict[str, object] = {
    # JSON arrays of what `ActiveLimits.closed` names.
    "full_bands": "[]",
    "full_tenants": "[]",
    "closed_types": "[]",
    "held_types": "[]",  # only their retries are held back
    # 1 if all four are empty. An engine can build a table for each use of an array, even of an empty one.
    "all_open": 1,
    "beyond": "\U0010ffff" * (MAX_NAME_CHARS + 1),  # it sorts after every name
}
"""The parameters for a queue in which no limit holds anything back."""

# -- one lane ------------------------------------------------------------------------------------------------

RUNNING = """
    SELECT number, generation, tenant, band, type, is_retry, started_at, worker_id
    FROM jobs WHERE status = 'RUNNING'
"""
# No index has the failures. But a job that has just failed backs off briefly, so it's among the next ones due.
LATEST_FAILURES = """
    SELECT number, generation, tenant, band, type, is_retry, started_at, worker_id FROM (
        SELECT number, generation, tenant, band, type, is_retry, started_at, worker_id, outcome
        FROM jobs WHERE due_at > :now ORDER BY due_at, number LIMIT 200
    ) AS soon
    WHERE outcome IN ('failed', 'expired') AND started_at >= :since
"""
OUTCOMES = """
    SELECT number, generation, outcome, dead_reason FROM jobs WHERE {is_listed}
    UNION ALL
    SELECT number, generation, outcome, NULL FROM past_attempts WHERE {is_listed}
"""
# It asks for the first in the lanes' order. For just any job, a planner may walk all ready jobs.
HAS_READY = first_head("band = :band AND tenant = :tenant")


class Lane(NamedTuple):
    """The band, tenant, type and retry flag shared by a set of ready jobs that are scheduled together."""

    band: str
    tenant: str
    type: str
    is_retry: int


def lane_of(ticket: Ticket) -> Lane:
    """Return the band, tenant, type and retry flag of a ready job, which together identify its lane."""
    return Lane(ticket.group.band, ticket.tenant, ticket.group.type, int(ticket.group.is_retry))


def in_lane(lane: str) -> str:
    """Return the WHERE condition and the ORDER BY that select one lane's ready jobs in order.

    A lane is identified by a band, tenant, type and retry flag. `lane` is the prefix of those four values: ":"
    for parameters, or a table's name and a dot.
    """
    # Two bounds rather than the last `=`, and that column in the order: else a planner may walk all ready jobs.
    return f"""is_ready = 1 AND band = {lane}band AND tenant = {lane}tenant AND type = {lane}type
        AND is_retry >= {lane}is_retry AND is_retry <= {lane}is_retry
        ORDER BY is_retry, {ORDER}"""


# {skip}: of two polls that pick the same lane, the second takes its second job.
LOCK_FIRST_FREE = f"SELECT {columns()} FROM jobs WHERE {IS_SETTLED} AND {in_lane(':')} LIMIT 1 {{skip}}"

# -- the heads of all open lanes -----------------------------------------------------------------------------

# Whether the lane of a row of `jobs` is open, and of a type that the poll asks for.
_IS_OPEN = """
    (:all_open = 1 OR (
        jobs.band NOT IN ({names:full_bands})
        AND jobs.tenant NOT IN ({names:full_tenants})
        AND jobs.type NOT IN ({names:closed_types})
        AND (jobs.is_retry = 0 OR jobs.type NOT IN ({names:held_types}))))
    AND (:any_type = 1 OR jobs.type IN ({names:types}))
    AND jobs.type NOT IN (SELECT type FROM paused)
"""


_OPEN_HEADS = f"FROM {{jobs_of_heads}} AND {_IS_OPEN}"
_TICKETS = f"SELECT {columns_of('jobs', TICKET)}"
_WALK_ALL_LANES = f"SELECT ({first_head()}) UNION ALL {next_head()}"

LANE_HEADS = f"WITH RECURSIVE head(number) AS ({_WALK_ALL_LANES}) {_TICKETS} {_OPEN_HEADS}"

# -- the heads of some types ---------------------------------------------------------------------------------

# `kind` has the types that the poll can take, for first attempts and for retries. If it asks for any type,
# `ready_type` finds them, with one lookup for each.
_KINDS = f"""
    ready_type(type) AS (
        SELECT {next_type("''")} WHERE :any_type = 1
        UNION ALL
        SELECT {next_type("ready_type.type")} FROM ready_type WHERE type IS NOT NULL),
    kind(type, is_retry) AS (
        SELECT type, is_retry
        FROM (SELECT type FROM ready_type WHERE type IS NOT NULL UNION ALL {{names:types}}) AS asked
        CROSS JOIN (SELECT 0 AS is_retry UNION ALL SELECT 1) AS first_or_retry
        WHERE type NOT IN (SELECT type FROM paused)
          AND (:all_open = 1 OR (
            type NOT IN ({{names:closed_types}}) AND (is_retry = 0 OR type NOT IN ({{names:held_types}})))))
"""

_BANDS = " UNION ALL ".join(f"SELECT '{band}' AS band" for band in BANDS)
_OF_LANE = """band = CAST(lane.band AS TEXT) AND tenant = CAST(lane.tenant AS TEXT)
    AND type = CAST(lane.type AS TEXT) AND is_retry >= lane.is_retry"""

# The same as `LANE_HEADS`, but it visits no lane of another type. Each group's walk starts before all names.
HEADS_OF_TYPES = f"""
    WITH RECURSIVE {_KINDS},
    lane(band, type, is_retry, tenant) AS (
        SELECT band, type, is_retry, CAST('' AS TEXT){{by_bytes}} FROM kind CROSS JOIN ({_BANDS}) AS bands
        UNION ALL
        SELECT band, type, is_retry, {next_in_group("lane", "lane.band", after="lane.tenant")}
        FROM lane WHERE tenant IS NOT NULL),
    head(number) AS {{materialized}} (SELECT ({first_head(_OF_LANE)}) FROM lane WHERE tenant > '')
    {_TICKETS} {_OPEN_HEADS}
"""


def ready_types(*, has_lanes: bool) -> str:
    """Return the query that selects those of `:types` that have a ready job and aren't paused.

    It takes one index lookup for each type.
    """
    is_ready = IS_IN_GROUP if has_lanes else "is_ready = 1"  # the condition of the index that polls by type use
    return f"""
        WITH asked(type) AS ({{names:types}})
        SELECT type FROM asked
        WHERE type = (SELECT type FROM jobs WHERE {is_ready} AND type >= asked.type ORDER BY type LIMIT 1)
          AND type NOT IN (SELECT type FROM paused)
    """


# -- the heads of some tenants -------------------------------------------------------------------------------


def _build_tenant_lanes_sql(table: str) -> str:
    """Return recursive SQL that finds the first ready job of each type and retry flag.

    It does so for each band and tenant in `table`.
    """
    # Without the casts, the query planner can ignore the index's order and sort the tenant's whole backlog.
    of_tenant = f"jobs.band = CAST({table}.band AS TEXT) AND jobs.tenant = CAST({table}.tenant AS TEXT)"
    return f"SELECT ({first_head(of_tenant)}) FROM {table} UNION ALL {next_head(within=['band', 'tenant'])}"


# For a poll that asks for `:tenants`. `place` has a row for each of them in each band.
_OPEN_TENANTS = "asked WHERE tenant NOT IN ({names:full_tenants})"
_BANDS_OF_TENANTS = " UNION ALL ".join(f"SELECT '{band}', tenant FROM {_OPEN_TENANTS}" for band in BANDS)
HEADS_OF_TENANTS = f"""
    WITH RECURSIVE asked(tenant) AS ({{names:tenants}}),
    place(band, tenant) AS ({_BANDS_OF_TENANTS}),
    head(number) AS ({_build_tenant_lanes_sql("place")})
    {_TICKETS} {_OPEN_HEADS}
"""

# -- round robin: only the tenants whose turn it is ----------------------------------------------------------


def _build_next_tenant_sql(band: str, after: str) -> str:
    """Return the query for the next tenant in `band`, alphabetically after `after`, with an eligible job.

    A tenant that is at its limit can be returned too. Usually the result is the very next tenant. Otherwise
    it's the first among the next tenants of each type and retry flag that no pause or limit holds back.
    """
    return f"""
        SELECT CASE WHEN {_IS_OPEN} OR (:all_open = 0 AND jobs.tenant IN ({{names:full_tenants}}))
            THEN jobs.tenant ELSE (SELECT min({next_in_group("kind", band, after)}) FROM kind) END
        FROM jobs WHERE is_ready = 1 AND band = {band} AND tenant > {after}
        ORDER BY {columns_of("jobs", LANE)}, {ORDER} LIMIT 1
    """


def _build_tenant_below_limit_sql(band: str, after: str) -> str:
    """Return the query for the next tenant in `band` that has an eligible job and isn't at its limit."""
    return f"""
        WITH RECURSIVE tried(tenant) AS (
            SELECT CAST({after} AS TEXT){{by_bytes}}
            UNION ALL
            SELECT ({_build_next_tenant_sql(band, after="CAST(tried.tenant AS TEXT)")}) FROM tried
            WHERE tenant = {after} OR tenant IN ({{names:full_tenants}}))
        SELECT tenant FROM tried WHERE tenant > {after} AND tenant NOT IN ({{names:full_tenants}})
    """


def _build_next_turn_sql(table: str, next_tenant: Callable[[str, str], str] = _build_next_tenant_sql) -> str:
    """Return the SQL for the next tenant in round-robin order, after the `band` and `tenant` in `table`.

    After the band's last tenant, the order starts again with the first.
    """
    band = f"CAST({table}.band AS TEXT)"  # the casts: see `_build_tenant_lanes_sql`
    following = next_tenant(band, f"CAST({table}.tenant AS TEXT)")
    first = next_tenant(band, "''")
    return f"coalesce(({following}), ({first}))"


# The tenant that each band served last. It's a table so that the search for the next one is in a statement only
# once: a server sets up every part of a plan at each call, also the parts that never run.
_LAST_SERVED_TENANTS = " UNION ALL ".join(
    f"SELECT '{band}', CAST(:after_{band.lower()} AS TEXT){{by_bytes}}" for band in BANDS
)


def _build_next_tenants_jobs_query(next_turn: str) -> str:
    """Return the query for the first ready job, per type and retry flag, of the tenants whose turn is next.

    `next_turn` is the SQL for a band's next tenant.
    """
    return f"""
        WITH RECURSIVE {_KINDS}, served(band, tenant) AS ({_LAST_SERVED_TENANTS}),
        turn(band, tenant) AS {{materialized}} (SELECT band, {next_turn} FROM served),
        head(number) AS ({_build_tenant_lanes_sql("turn")})
        {_TICKETS} {_OPEN_HEADS}
    """


NEXT_HEADS = _build_next_tenants_jobs_query(_build_next_turn_sql("served"))
NEXT_HEADS_UNDER_LIMITS = _build_next_tenants_jobs_query(
    _build_next_turn_sql("served", _build_tenant_below_limit_sql)
)

# For a batch of `:most` jobs.
#   turns   the tenants of each band's next `:most` turns; `turn` has each of them once
#   deep    the first jobs of their lanes. The tenants share the picks, so it's a little over an even share.
# The last column says that a job is the last one read of a lane that may have more.
NEXT_TICKETS = f"""
    WITH RECURSIVE {_KINDS}, served(band, tenant) AS ({_LAST_SERVED_TENANTS}),
    turns(band, tenant, place) AS (
        SELECT band, tenant, 0 FROM served
        UNION ALL
        SELECT band, {_build_next_turn_sql("turns")}, place + 1
        FROM turns WHERE tenant IS NOT NULL AND place < :most),
    turn(band, tenant) AS (SELECT DISTINCT band, tenant FROM turns WHERE tenant IS NOT NULL AND place > 0),
    head(number) AS ({_build_tenant_lanes_sql("turn")}),
    deep(number, steps_left) AS (
        SELECT jobs.number, 1 + :most / (SELECT count(*) FROM turn WHERE turn.band = jobs.band) {_OPEN_HEADS}
        UNION ALL
        SELECT {next_in_lane()}, steps_left - 1 FROM deep AS head CROSS JOIN {{job_of_head}}
        WHERE jobs.number = head.number AND steps_left > 0)
    {_TICKETS}, steps_left = 0 FROM deep AS head CROSS JOIN {{job_of_head}}
    WHERE jobs.number = head.number
"""

# -- several jobs of each lane, for `next_up` and `why_not` --------------------------------------------------


def _build_first_jobs_query(walk: str, only: str = "true") -> str:
    """Return the query for the first `:most` jobs of each eligible lane that the SQL in `walk` visits.

    A lane is the ready jobs that share a band, tenant, type and retry flag. It's read only as far as its jobs
    meet the SQL condition `only`.
    """
    return f"""
        WITH RECURSIVE head(number) AS ({walk}),
        deep(number, place) AS (
            SELECT jobs.number, 1 {_OPEN_HEADS}
            UNION ALL
            SELECT CASE WHEN {only} THEN {next_in_lane()} END, deep.place + 1 FROM deep CROSS JOIN jobs
            WHERE jobs.number = deep.number AND deep.place < CAST(:most AS bigint))
        {_TICKETS} FROM jobs WHERE number IN (SELECT number FROM deep) AND {only}
    """


# All that `:most` polls could get: they can't take more than that from one lane.
FIRST_TICKETS = _build_first_jobs_query(_WALK_ALL_LANES)

# The jobs that rank ahead of a given one: in all lanes, or in those of its own band and tenant.
_IS_AHEAD = f"({columns_of('jobs', ORDER)}) < (:rank0, :rank1, :rank2, :number)"
_WALK_OWN_LANES = f"""
    SELECT ({first_head("band = :band AND tenant = :tenant")}) UNION ALL {next_head(within=["band", "tenant"])}
"""
ALL_BEFORE = _build_first_jobs_query(_WALK_ALL_LANES, only=_IS_AHEAD)
OWN_BEFORE = _build_first_jobs_query(_WALK_OWN_LANES, only=_IS_AHEAD)
