"""The queries that find the first ready jobs of lanes, for fair scheduling and limits.

A query is a walk along the index `jobs_in_lanes`, from the first entry of one lane (its head) to the first of
the next; the entries in between are not read. The walk is recursive, and `CROSS JOIN` keeps its order.

A lane is the ready jobs with the same band, tenant, type and `is_retry`; it's open unless a pause or a limit
holds it back. `LanePicker` in `picker.py` runs the queries and supplies their parameters. Start at
`LANE_HEADS`, which has the shape that the others build on:

    WITH RECURSIVE head(number) AS (the first job of the first lane UNION ALL the first job of the next lane)
    SELECT the tickets of those heads whose lanes are open

The SQL is built in two passes. Python fills in the f-strings, which turns `{{skip}}` into `{skip}`. Then
`Dialect.sql` replaces that with the engine's own SQL.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from jobqueue.arguments import LONGEST_NAME
from jobqueue.model import BANDS
from jobqueue.scheduling.lanes import Ticket
from jobqueue.stores.statements import IS_SETTLED, LANE, ORDER, columns, columns_of

BEYOND_EVERY_NAME = "\U0010ffff" * (LONGEST_NAME + 1)

TICKET = "number, band, type, is_retry, tenant, cost, rank0, rank1, rank2"

RUNNING = "SELECT number, generation, tenant, band, type, is_retry FROM jobs WHERE status = 'RUNNING'"
HAS_READY = "SELECT 1 FROM jobs WHERE is_ready = 1 AND band = :band AND tenant = :tenant LIMIT 1"


class Lane(NamedTuple):
    """The values of a lane's columns."""

    band: str
    tenant: str
    type: str
    is_retry: int


def lane_of(ticket: Ticket) -> Lane:
    """Return the lane that a ticket's job is in."""
    return Lane(ticket.group.band, ticket.tenant, ticket.group.type, int(ticket.group.is_retry))


def in_lane(lane: str) -> str:
    """Return the WHERE and ORDER BY for a lane's ready jobs; `lane` is ":" or a table's name and a dot."""
    # Two bounds rather than the last `=`, and that column in the order: else a planner may walk all ready jobs.
    return f"""is_ready = 1 AND band = {lane}band AND tenant = {lane}tenant AND type = {lane}type
        AND is_retry >= {lane}is_retry AND is_retry <= {lane}is_retry
        ORDER BY is_retry, {ORDER}"""


# {skip}: of two polls that pick the same lane, the second takes its second job.
LOCK_FIRST_FREE = f"SELECT {columns()} FROM jobs WHERE {IS_SETTLED} AND {in_lane(':')} LIMIT 1 {{skip}}"

# What `ActiveLimits.closed` names: full bands, tenants and types, and types at their retry budget.
# An engine can build a table for each list at each place where it stands, even for an empty one: `all_open`
# saves that.
_IS_OPEN = """
    (:all_open = 1 OR (
        jobs.band NOT IN ({names:full_bands})
        AND jobs.tenant NOT IN ({names:full_tenants})
        AND jobs.type NOT IN ({names:closed_types})
        AND (jobs.is_retry = 0 OR jobs.type NOT IN ({names:held_types}))))
    AND (:any_type = 1 OR jobs.type IN ({names:types}))
    AND jobs.type NOT IN (SELECT type FROM paused)
"""


def _first_head(where: str) -> str:
    """Return the query for the first job of the first lane among the ready jobs that match `where`."""
    return f"SELECT number FROM jobs WHERE is_ready = 1 AND {where} ORDER BY {LANE}, {ORDER} LIMIT 1"


def _of_tenant(row: str) -> str:
    """Return the SQL condition that a job has the same band and tenant as `row`.

    Without the casts, the query planner can ignore the index's order and sort the tenant's whole backlog.
    """
    return f"jobs.band = CAST({row}.band AS TEXT) AND jobs.tenant = CAST({row}.tenant AS TEXT)"


_WITHIN_BAND = 1
_WITHIN_TENANT = 2


def _next_head(same: int = 0, unless: str = "false") -> str:
    """Return the query that leads from the first job of a lane to that of the next lane.

    The walk skips all lanes of a tenant at its limit in one step, because `:beyond` sorts after every type.

    Args:
        same: how many leading columns of `LANE` must keep their values during the walk: none,
            `_WITHIN_BAND` or `_WITHIN_TENANT`.
        unless: an SQL condition that ends the walk at a lane.
    """
    fixed = LANE.split(", ")[:same]
    here = {name: f"jobs.{name}" for name in LANE.split(", ")[same:]}
    if "tenant" in here:
        here["type"] = (
            "CASE WHEN :all_open = 0 AND jobs.tenant IN ({names:full_tenants}) THEN :beyond ELSE jobs.type END"
        )
    return f"""
        SELECT CASE WHEN {unless} THEN NULL ELSE {_next_along(fixed, here)} END
        FROM head CROSS JOIN {{job_of_head}} WHERE jobs.number = head.number
    """


def _next_along(fixed: Sequence[str], here: Mapping[str, str]) -> str:
    """Return the query for the next ready job in index order after `here`, with `fixed` columns equal.

    It does one index lookup per column, the last column first. A single comparison of whole rows would be
    shorter, but not every engine can use an index for more than its first column.

    With band and tenant fixed, for example, it looks for the same type with a greater `is_retry`, and failing
    that for a greater type. `here` maps each column to the SQL for its present value.
    """
    same = "".join(f"AND later.{name} = jobs.{name} " for name in fixed)
    names = list(here)
    searches = []
    for place in reversed(range(len(names))):
        within = "".join(f"AND later.{name} = {here[name]} " for name in names[:place])
        searches.append(f"""(
            SELECT later.number FROM jobs AS later
            WHERE later.is_ready = 1 {same} {within} AND later.{names[place]} > {here[names[place]]}
            ORDER BY {columns_of("later", LANE)}, {columns_of("later", ORDER)} LIMIT 1)""")
    return f"coalesce({', '.join(searches)})"


_OPEN_HEADS = f"FROM {{jobs_of_heads}} AND {_IS_OPEN}"


def _next_open_tenant(band: str, after: str) -> str:
    """Return the query for a band's next tenant by name that has a ready job which nothing holds back.

    The recursive search is costly, so it only begins if the next tenant's first lane is closed.
    """
    later = f"band = {band} AND tenant > {after}"
    return f"""
        SELECT CASE WHEN {_IS_OPEN} THEN jobs.tenant ELSE (
            WITH RECURSIVE head(number) AS (
                SELECT ({_first_head(later)}) UNION ALL {_next_head(_WITHIN_BAND, unless=_IS_OPEN)})
            SELECT jobs.tenant {_OPEN_HEADS}) END
        FROM jobs WHERE is_ready = 1 AND {later}
        ORDER BY {columns_of("jobs", LANE)}, {ORDER} LIMIT 1
    """


def _next_turn(table: str) -> str:
    """Return the SQL for the tenant whose turn follows a table's `tenant` in its `band`, wrapping around."""
    band = f"CAST({table}.band AS TEXT)"  # the casts: see `_of_tenant`
    following = _next_open_tenant(band, f"CAST({table}.tenant AS TEXT)")
    first = _next_open_tenant(band, "''")
    return f"coalesce(({following}), ({first}))"


# The tenant that each band served last. It's a table so that the search for the next one is in a statement only
# once: a server sets up every part of a plan at each call, also the parts that never run.
_SERVED = " UNION ALL ".join(
    f"SELECT '{band}', CAST(:after_{band.lower()} AS TEXT){{by_bytes}}" for band in BANDS
)

_DEEPER = _next_along(LANE.split(", "), {name: f"jobs.{name}" for name in ORDER.split(", ")})
"""The SQL for the job behind this one in its lane."""

# The first job of each lane that is open.
LANE_HEADS = f"""
    WITH RECURSIVE head(number) AS (SELECT ({_first_head("true")}) UNION ALL {_next_head()})
    SELECT {columns_of("jobs", TICKET)} {_OPEN_HEADS}
"""

# The same, but only of the tenants whose turn it is, one in each band.
NEXT_HEADS = f"""
    WITH RECURSIVE served(band, tenant) AS ({_SERVED}),
    turn(band, tenant) AS {{materialized}} (SELECT band, {_next_turn("served")} FROM served),
    head(number) AS (
        SELECT ({_first_head(_of_tenant("turn"))}) FROM turn
        UNION ALL {_next_head(_WITHIN_TENANT)})
    SELECT {columns_of("jobs", TICKET)} {_OPEN_HEADS}
"""

# For a batch: the tenants of each band's next `:most` turns, and the first jobs of their lanes.
# Those tenants share the picks, so each lane is read a little deeper than an even share. The last column says
# that a job is the last one read of a lane that may have more.
NEXT_TICKETS = f"""
    WITH RECURSIVE served(band, tenant) AS ({_SERVED}),
    turns(band, tenant, place) AS (
        SELECT band, tenant, 0 FROM served
        UNION ALL
        SELECT band, {_next_turn("turns")}, place + 1 FROM turns WHERE tenant IS NOT NULL AND place < :most),
    turn(band, tenant) AS (SELECT DISTINCT band, tenant FROM turns WHERE tenant IS NOT NULL AND place > 0),
    head(number) AS (
        SELECT ({_first_head(_of_tenant("turn"))}) FROM turn
        UNION ALL {_next_head(_WITHIN_TENANT)}),
    deep(number, steps_left) AS (
        SELECT jobs.number, 1 + :most / (SELECT count(*) FROM turn WHERE turn.band = jobs.band) {_OPEN_HEADS}
        UNION ALL
        SELECT {_DEEPER}, steps_left - 1 FROM deep AS head CROSS JOIN {{job_of_head}}
        WHERE jobs.number = head.number AND steps_left > 0)
    SELECT {columns_of("jobs", TICKET)}, steps_left = 0 FROM deep AS head CROSS JOIN {{job_of_head}}
    WHERE jobs.number = head.number
"""

# The first job of each open lane of the `:tenants`.
_OPEN_TENANTS = "asked WHERE tenant NOT IN ({names:full_tenants})"
_BANDS_OF_TENANTS = " UNION ALL ".join(f"SELECT '{band}', tenant FROM {_OPEN_TENANTS}" for band in BANDS)
HEADS_OF_TENANTS = f"""
    WITH RECURSIVE asked(tenant) AS ({{names:tenants}}),
    place(band, tenant) AS ({_BANDS_OF_TENANTS}),
    head(number) AS (
        SELECT ({_first_head(_of_tenant("place"))}) FROM place
        UNION ALL {_next_head(_WITHIN_TENANT)})
    SELECT {columns_of("jobs", TICKET)} {_OPEN_HEADS}
"""


def _first_of_each(lanes: str, within: str = "true") -> str:
    """Return the query for the first `:most` jobs of each open lane that the query `lanes` finds.

    A lane is read only as far as its jobs meet the SQL condition `within`.
    """
    return f"""
        WITH RECURSIVE head(number) AS ({lanes}),
        deep(number, place) AS (
            SELECT jobs.number, 1 {_OPEN_HEADS}
            UNION ALL
            SELECT CASE WHEN {within} THEN {_DEEPER} END, deep.place + 1 FROM deep CROSS JOIN jobs
            WHERE jobs.number = deep.number AND deep.place < CAST(:most AS bigint))
        SELECT {columns_of("jobs", TICKET)} FROM jobs WHERE number IN (SELECT number FROM deep) AND {within}
    """


# The first `:most` jobs of each open lane: that many polls can't take more from one lane.
FIRST_TICKETS = _first_of_each(f"SELECT ({_first_head('true')}) UNION ALL {_next_head()}")

# For `why_not`: the jobs that rank ahead of a given one, in its own tenant and band, or in all lanes.
_BEFORE = f"({columns_of('jobs', ORDER)}) < (:rank0, :rank1, :rank2, :number)"
OWN_BEFORE = _first_of_each(
    f"SELECT ({_first_head('band = :band AND tenant = :tenant')}) UNION ALL {_next_head(_WITHIN_TENANT)}",
    _BEFORE,
)
ALL_BEFORE = _first_of_each(f"SELECT ({_first_head('true')}) UNION ALL {_next_head()}", _BEFORE)
