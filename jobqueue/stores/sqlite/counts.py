"""The triggers that maintain the counts of `job_counts` in SQLite.

Only one transaction writes at a time, so a trigger can change a count in place.
"""

from typing import Literal

from jobqueue.stores.job_counts import COUNT_COLUMNS, COUNT_INDEXES, COUNTED, HAS_MOVED, band_sql, counted_as


def _build_count_update_sql(row: Literal["NEW", "OLD"], step: Literal["+", "-"]) -> str:
    """Return trigger statements that add 1 to, or subtract 1 from, the counts that a job belongs to.

    `row` is "NEW" or "OLD", and `step` is "+" or "-". Live jobs are also counted by tenant, type and band.
    """
    group = counted_as(f"{row}.status")
    band = band_sql(f"{row}.")
    change = f"ON CONFLICT DO UPDATE SET jobs = jobs {step} 1;"
    counted = f"""
        INSERT INTO counts VALUES ({group}, '', '', '', 1) {change}
        INSERT INTO counts SELECT 'LIVE', {row}.tenant, {row}.type, {band}, 1 WHERE {group} = 'LIVE' {change}
    """
    if step == "+":
        return counted
    count_key = f"('LIVE', {row}.tenant, {row}.type, {band})"
    return f"{counted} DELETE FROM counts WHERE (status, tenant, type, band) = {count_key} AND jobs = 0;"


START_COUNTING = (
    f"CREATE TABLE counts ({COUNT_COLUMNS}) WITHOUT ROWID",
    f"INSERT INTO counts {COUNTED}",
    f"CREATE TRIGGER jobs_added AFTER INSERT ON jobs BEGIN {_build_count_update_sql('NEW', '+')} END",
    f"""
    CREATE TRIGGER jobs_changed AFTER UPDATE OF status ON jobs WHEN {HAS_MOVED}
    BEGIN {_build_count_update_sql("OLD", "-")} {_build_count_update_sql("NEW", "+")} END
    """,
    f"CREATE TRIGGER jobs_dropped AFTER DELETE ON jobs BEGIN {_build_count_update_sql('OLD', '-')} END",
    *COUNT_INDEXES,
)
