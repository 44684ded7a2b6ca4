"""Builds the query for a filtered page of jobs, newest first, for `list_jobs`.

`DurableStore.search` calls `search_values` for the parameters, and `search_query` for the SQL. The query must
find a page without reading the whole table. So it's made of "walks": each reads one index backwards from the
number `:before`, and stops after `:looked_at` jobs. `Search.among` in `jobqueue/store.py` does it in memory.

A `Dialect` has the SQL in which the database engines differ.
"""

from collections.abc import Mapping

from jobqueue.ids import number_of
from jobqueue.model import JobStatus
from jobqueue.store import MAX_SEARCHED_ERROR_CHARS, Search, lowered
from jobqueue.stores.database import Dialect, Values
from jobqueue.stores.statements import columns

# Whether a job contains the lower-case `:text`. The dialect later replaces `{position}` with its function that
# finds one text in another.
_HAS_TEXT = f"""(
    {{position}}(lower(type), :text) > 0 OR {{position}}(lower(tenant), :text) > 0
    OR {{position}}(lower(coalesce(request_key, '')), :text) > 0 OR {{position}}('j' || number, :text) > 0
    OR {{position}}(lower(coalesce(substr(last_error, 1, {MAX_SEARCHED_ERROR_CHARS}), '')), :text) > 0)"""


def search_values(search: Search) -> Values:
    """Return a search's filters as SQL parameters, keyed by column name, or by `text` for free text."""
    number = None if search.text is None else number_of(search.text)
    values = {
        "status": None if search.status is None else search.status.value,
        "type": search.type,
        "tenant": search.tenant,
        "number": number,
        "text": None if search.text is None or number is not None else lowered(search.text),
    }
    return {name: value for name, value in values.items() if value is not None}


def search_query(dialect: Dialect, values: Mapping[str, str]) -> str:
    """Return the query for the newest `:most` jobs that match the filters from `search_values`."""
    filters = {name: f":{name}" for name in values if name != "text"}  # the SQL for each column's value
    if "status" in filters:  # it's written out, because RUNNING jobs are in other indexes than all others
        filters["status"] = f"'{JobStatus(values['status'])}'"

    # The indexes of tenants and types are sorted by state next. So a search for a tenant or type in any state
    # takes one walk per state, and merges them: a single walk would read all jobs to find a few.
    if "status" not in filters and ("tenant" in filters or "type" in filters):
        walks = [_build_index_scan_query(dialect, {**filters, "status": f"'{status}'"}) for status in JobStatus]
    else:
        walks = [_build_index_scan_query(dialect, filters)]
    if len(walks) == 1 and "text" not in values:
        return walks[0]

    merged = " UNION ALL ".join(f"SELECT * FROM ({walk}) AS walk_{index}" for index, walk in enumerate(walks))
    looked_at = f"SELECT * FROM ({merged}) AS walks ORDER BY number DESC LIMIT :looked_at"
    has_text = _HAS_TEXT if "text" in values else "true"
    return f"SELECT * FROM ({looked_at}) AS looked_at WHERE {has_text} ORDER BY number DESC LIMIT :most"


def deaths_query(values: Mapping[str, str]) -> str:
    """Return the query for the cause of death of each DEAD job in `:numbers` that matches a text search.

    `values` comes from `search_values`.
    """
    conditions = ["status = 'DEAD'"]
    if "number" in values:
        conditions.append("number = :number")
    if "text" in values:
        conditions.append(_HAS_TEXT)
    # IS TRUE: else a planner can walk along all dead letters, in place of the listed ones.
    return f"""
        SELECT number, type, dead_reason, coalesce(substr(last_error, 1, {MAX_SEARCHED_ERROR_CHARS}), '')
        FROM jobs
        WHERE {{is_listed}} AND ({" AND ".join(conditions)}) IS TRUE"""


def _build_index_scan_query(dialect: Dialect, filters: Mapping[str, str]) -> str:
    """Return the query for the newest jobs numbered below `:before` whose columns match `filters`.

    Given `status = 'DEAD'`, a planner can walk along all jobs by number and expect a match soon, though there
    may be none. So where the engine allows it, the filter is a range of one index, which leaves it no choice:

        (tenant, status) >= (:tenant, 'DEAD') AND (tenant, status, number) < (:tenant, 'DEAD', :before)
    """
    indexed_column = _find_indexed_column(filters)
    in_range: list[str] = []  # the columns of that index before `number`; empty without a range
    if dialect.compares_rows and "status" in filters and "number" not in filters:
        in_range = ["status"] if indexed_column is None else [indexed_column, "status"]
    bounds = [filters[name] for name in in_range]

    conditions = [f"{name} = {value}" for name, value in filters.items() if name not in in_range]
    if in_range:
        conditions.append(f"{_format_row_value(*in_range)} >= {_format_row_value(*bounds)}")
    if indexed_column is not None and "status" in filters:
        conditions.append("status <> 'RUNNING'")  # a partial index is used only if the query implies its WHERE
    conditions.append(f"{_format_row_value(*in_range, 'number')} < {_format_row_value(*bounds, ':before')}")

    order = ", ".join(f"{name} DESC" for name in (*in_range, "number"))
    return f"SELECT {columns()} FROM jobs WHERE {' AND '.join(conditions)} ORDER BY {order} LIMIT :looked_at"


def _find_indexed_column(filters: Mapping[str, str]) -> str | None:
    """Return "tenant" or "type" if the index on that column can serve these filters, and otherwise None."""
    if filters.get("status") == f"'{JobStatus.RUNNING}'":  # both indexes leave out running jobs
        return None
    if "tenant" in filters:
        return "tenant"
    return "type" if "type" in filters else None


def _format_row_value(*items: str) -> str:
    """Return an SQL row value, such as `(tenant, status)`."""
    return f"({', '.join(items)})"
