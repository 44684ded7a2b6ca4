"""Keeps polls on PostgreSQL fast while an old snapshot, such as a backup's, is open.

The server must keep each row version that the snapshot could see, and its index entries. So a poll would read
past all jobs that were done since. A floor says where to start instead: no ready job is before it in line, and
nothing is due before its instant. The newest row of `floors` counts. Normally that's the bottom, the defaults.

The upkeep raises the floor while there is an old snapshot. During that time a trigger keeps it true: a job that
lands below it, because it's urgent or was released, puts it back to the bottom in the same transaction.
Only a connection of the tables' owner can switch that trigger on.

"The line" is the ready jobs in the order of `_LINE`: three ranks from the scheduler, smallest first, and then
the job's number. A job's `due_at` is the next instant at which time alone changes it, such as its lease's end.
Queries add `LINE_FLOOR` or `DUE_FLOOR` to their WHERE. For example, if J1 to J9000 were done during a backup
and the floor stands at J8900, a poll reads past about 100 dead entries and not 9000.

Now and then a commit runs `UPKEEP` (see `Envelope.upkeep`), which calls `raise_floor`. That also switches the
trigger off and resets the floor, once there is no old snapshot and the floor is a minute old.
"""

from jobqueue.stores.postgres.counts import TRIGGER_BEGINS

_LINE = "rank0, rank1, rank2, number"
NEWEST_FLOOR = "FROM floors ORDER BY id DESC LIMIT 1"

LINE_FLOOR = f"AND ({_LINE}) >= (SELECT {_LINE} {NEWEST_FLOOR})"
DUE_FLOOR = f"AND due_at >= (SELECT due_at {NEWEST_FLOOR})"

_BOTTOM = "BIGINT NOT NULL DEFAULT -9223372036854775807"  # below any rank, number or instant
# Whether the trigger is switched on; 'D' means disabled.
_IS_GUARDED = """(
    SELECT tgenabled <> 'D' FROM pg_trigger WHERE tgrelid = to_regclass('jobs') AND tgname = 'guards_floor')"""

FLOOR_TABLES = (
    f"""
    CREATE TABLE floors (
        id BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, at TIMESTAMPTZ NOT NULL DEFAULT now(),
        rank0 {_BOTTOM}, rank1 {_BOTTOM}, rank2 {_BOTTOM}, number {_BOTTOM}, due_at {_BOTTOM})
    """,
    "INSERT INTO floors DEFAULT VALUES",
    # The guard adds a row of defaults, the bottom, if the changed job (NEW) is below the newest floor.
    # Even without a row, the INSERT takes a lock. Writers share it, and `raise_floor` waits for their commits.
    # At a stricter isolation, as in a change by hand, it could see an old floor: then it always resets.
    f"""
    CREATE FUNCTION guard_floor() {TRIGGER_BEGINS}
        INSERT INTO floors (at) SELECT at FROM (SELECT * {NEWEST_FLOOR}) AS floor
        WHERE NEW.due_at < due_at
           OR NEW.is_ready = 1 AND (NEW.rank0, NEW.rank1, NEW.rank2, NEW.number) < ({_LINE})
           OR current_setting('transaction_isolation') <> 'read committed';
        RETURN NULL;
    END $$
    """,
    """
    CREATE TRIGGER guards_floor AFTER INSERT OR UPDATE ON jobs FOR EACH ROW
    WHEN (NEW.is_ready = 1 OR NEW.due_at IS NOT NULL) EXECUTE FUNCTION guard_floor()
    """,
    "ALTER TABLE jobs DISABLE TRIGGER guards_floor",
    # Any floor up to the first ready job is true. The new one also stays below the newest 100 jobs and the last
    # second (`recent`), because the next jobs will probably land there, and would reset it.
    # Writers wait behind this function, so it gives up if it can't get a lock within 10 ms.
    f"""
    CREATE FUNCTION raise_floor(is_needed boolean) RETURNS void LANGUAGE plpgsql SET lock_timeout = 10 AS $$
    BEGIN
        IF is_needed THEN
            IF NOT {_IS_GUARDED} THEN
                ALTER TABLE jobs ENABLE TRIGGER guards_floor;
            END IF;
            LOCK TABLE floors IN SHARE ROW EXCLUSIVE MODE;
            INSERT INTO floors ({_LINE}, due_at)
            SELECT {_LINE}, (
                SELECT coalesce(min(due_at), recent) FROM jobs WHERE due_at < recent {DUE_FLOOR})
            FROM CAST(extract(epoch FROM now()) * 1000 - 1000 AS bigint) AS recent, (
                (SELECT {_LINE} FROM jobs WHERE is_ready = 1 {LINE_FLOOR} ORDER BY {_LINE} LIMIT 1)
                UNION ALL
                SELECT {_LINE} FROM (SELECT * FROM jobs ORDER BY number DESC LIMIT 100) AS newest
                WHERE band IS NOT NULL) AS places
            ORDER BY {_LINE} LIMIT 1;
        ELSIF {_IS_GUARDED} AND (SELECT at {NEWEST_FLOOR}) < now() - interval '1 minute' THEN
            ALTER TABLE jobs DISABLE TRIGGER guards_floor;
            DELETE FROM floors;
            INSERT INTO floors DEFAULT VALUES;
        END IF;
    EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
        RETURN;
    END $$
    """,
)

# A snapshot is old if it's over 100 transactions behind, and began over a second ago or we can't see when.
# An autovacuum has no `usesysid`, and doesn't count.
# The advisory lock lets one connection in at a time. Otherwise one could raise the floor while another removes
# its guard.
UPKEEP = """
    DO $$ BEGIN
        PERFORM raise_floor(EXISTS (
            SELECT 1 FROM pg_stat_activity
            WHERE (age(backend_xid) > 100 OR age(backend_xmin) > 100 AND datname = current_database())
              AND usesysid IS NOT NULL AND coalesce(xact_start < now() - interval '1 second', true)))
        WHERE pg_try_advisory_xact_lock(hashtextextended(current_schema() || ' floors', 0));
    EXCEPTION WHEN insufficient_privilege THEN
        RETURN;
    END $$
"""
