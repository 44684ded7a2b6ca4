"""What the versions of the schema add for SQLite alone; `schema` has the tables, and the shared migrations."""

from jobqueue.stores.database import Migration

MIGRATIONS: dict[int, Migration] = {
    # Older versions counted jobs from the start, and in another way.
    5: (
        *(f"DROP TRIGGER IF EXISTS jobs_{name}" for name in ("added", "changed", "dropped")),
        "DROP TABLE IF EXISTS counts",
    ),
}
