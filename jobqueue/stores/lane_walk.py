"""SQL building blocks that step from lane to lane along the index `jobs_in_lanes`, for `lane_queries.py`.

A lane is the ready jobs with the same band, tenant, type and `is_retry`, and its head is its first job. The
index is sorted by these four columns, and then by rank:

    band  tenant  type  is_retry  job
    N     acme    fax   0         J7      head
    N     acme    mail  0         J2      head
    N     acme    mail  0         J3
    N     zeta    mail  0         J5      head

A walk visits only the heads, with a few index lookups for each, however many jobs are between them. It's a
recursive table `head(number)`: `first_head` gives its first row, and `next_head` leads from a row to the next.

That would also visit every tenant whose types a poll can't take. So a second index, `jobs_of_groups`, has the
tenants of each *group*: the ready jobs with the same type, band and `is_retry`.

Each function returns SQL, and takes SQL for its conditions. A name in braces is left for `Dialect.sql`.
"""

from collections.abc import Mapping, Sequence

from jobqueue.stores.statements import LANE, ORDER, columns_of

_LANE_COLUMNS = LANE.split(", ")
_ORDER_COLUMNS = ORDER.split(", ")

# The type at which the walk goes on. For a tenant at its limit that's `:beyond`, which sorts after every name,
# so that one step skips all of its lanes.
_TYPE_OR_BEYOND = (
    "CASE WHEN :all_open = 0 AND jobs.tenant IN ({names:full_tenants}) THEN :beyond ELSE jobs.type END"
)

# The condition of `jobs_of_groups`. A planner doesn't see that it means `is_ready = 1`, so it never uses one of
# the two indexes for the other's queries, where it would have to read a whole backlog.
IS_IN_GROUP = "is_ready * 1 = 1"


def next_type(after: str) -> str:
    """Return the SQL for the first job type after `after`, by name, that has a ready job.

    The value is NULL after the last type.
    """
    return f"(SELECT type FROM jobs WHERE {IS_IN_GROUP} AND type > {after} ORDER BY type LIMIT 1)"


def next_in_group(table: str, band: str, after: str) -> str:
    """Return the SQL for the first tenant after `after`, by name, that has a ready job in a group.

    The group is given by `band`, and by the `type` and `is_retry` of `table`.
    """
    return f"""(
        SELECT tenant FROM jobs
        WHERE {IS_IN_GROUP} AND type = CAST({table}.type AS TEXT) AND band = {band}
          AND is_retry = {table}.is_retry AND tenant > {after}
        ORDER BY tenant LIMIT 1)"""


def first_head(where: str = "true") -> str:
    """Return the query for the first ready job that matches `where`, in the order of lanes.

    A lane is the ready jobs that share a band, tenant, type and retry flag.
    """
    return f"SELECT number FROM jobs WHERE is_ready = 1 AND {where} ORDER BY {LANE}, {ORDER} LIMIT 1"


def next_head(*, within: Sequence[str] = ()) -> str:
    """Return the recursive SQL step that goes from one lane's first job to the next lane's first job.

    A lane is the ready jobs that share a band, tenant, type and retry flag. The step gives NULL after the last.

    Args:
        within: the leading columns that keep their values: none, or `["band", "tenant"]`.
    """
    after = {name: f"jobs.{name}" for name in _LANE_COLUMNS if name not in within}
    if "tenant" not in within:
        after["type"] = _TYPE_OR_BEYOND
    # CROSS JOIN keeps the planner from turning the join around.
    return f"""
        SELECT {_build_next_ready_job_sql(within, after)}
        FROM head CROSS JOIN {{job_of_head}} WHERE jobs.number = head.number
    """


def next_in_lane() -> str:
    """Return the SQL for the number of the next ready job with the same band, tenant, type and retry flag.

    "Next" is relative to the current row of `jobs`. The value is NULL after the last such job.
    """
    return _build_next_ready_job_sql(_LANE_COLUMNS, after={name: f"jobs.{name}" for name in _ORDER_COLUMNS})


def _build_next_ready_job_sql(same: Sequence[str], after: Mapping[str, str]) -> str:
    """Return the expression for the number of the next ready job in the index.

    One comparison of whole rows would be shorter, but not every engine can use an index for more than its first
    column. So there is one lookup per column, the last column first. With the same band and tenant, that is:

        coalesce((the first job of the same type with a greater is_retry), (the first job of a greater type))

    Args:
        same: the columns in which that job equals `jobs`.
        after: the following columns, each with the value to go on after.
    """
    is_same = "".join(f"AND later.{name} = jobs.{name} " for name in same)
    lookups: list[str] = []
    is_tied = ""  # in the columns before the present one
    for name, value in after.items():
        lookup = f"""(
            SELECT later.number FROM jobs AS later
            WHERE later.is_ready = 1 {is_same} {is_tied} AND later.{name} > {value}
            ORDER BY {columns_of("later", LANE)}, {columns_of("later", ORDER)} LIMIT 1)"""
        lookups.append(lookup)
        is_tied += f"AND later.{name} = {value} "
    return f"coalesce({', '.join(reversed(lookups))})"
