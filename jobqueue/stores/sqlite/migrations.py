"""The migrations that only SQLite needs.

`schema` has the tables, and the shared migrations.
"""

from jobqueue.stores.database import Migration

# By schema version, the statements that run before that version's shared ones when a store is upgraded.
MIGRATIONS: dict[int, Migration] = {
    # Before version 5, these triggers kept `counts` in every store, and in another way than `counts.py` does.
    5: (
        *(f"DROP TRIGGER IF EXISTS jobs_{name}" for name in ("added", "changed", "dropped")),
        "DROP TABLE IF EXISTS counts",
    ),
}
