"""PostgreSQL's own SQL: the statements of the fast path, and its fragments for the shared ones.

Round trips cost most here, so a claim, a completion and a submit are one statement each. Start at `claim`.

`Dialect.sql` fills in the names in braces; an f-string writes them `{{now}}`. "Calm" means that no job is due,
which the fast path assumes. If it isn't calm, a statement changes nothing and returns no rows.
"""

import json
from collections import Counter, defaultdict
from collections.abc import Iterable
from functools import cache

from jobqueue.clock import LONGEST_STANDSTILL_MILLIS
from jobqueue.errors import JobQueueError, UnknownJobError
from jobqueue.ids import id_of, token_of
from jobqueue.scheduling.lanes import Ticket
from jobqueue.stores import statements
from jobqueue.stores.database import Columns, Database, Dialect, Held, Poll, Row, Values, Write
from jobqueue.stores.fast_path import (
    KEEP_ATTEMPT,
    LEASED,
    NOTHING_PAUSED,
    assignments,
    insert_from,
    nothing_due,
    payload_values,
)
from jobqueue.stores.lane_queries import Lane, in_lane, lane_of
from jobqueue.stores.postgres.counts import START_COUNTING
from jobqueue.stores.postgres.floors import DUE_FLOOR, LINE_FLOOR, NEWEST_FLOOR
from jobqueue.stores.postgres.migrations import MIGRATIONS
from jobqueue.stores.prefetch import NEXT_DUE, prefetch_of
from jobqueue.stores.rows import ATTEMPT_COLUMNS, COLUMN_TYPES, COLUMNS_OF, stored_job_from
from jobqueue.stores.statements import INSERT_ATTEMPT, LANE, ORDER, WAS, columns_of, insert_job, update_job
from jobqueue.tokens import stale_token

# -- the fast path -----------------------------------------------------------------------------------------

# One row with the present instant, or none if something is due. `:now` is the newest instant that the queue
# has seen: its time never goes back.
_CALM = f"""
    WITH clock AS MATERIALIZED (SELECT {{now}} AS now),
    calm AS MATERIALIZED (SELECT now FROM clock WHERE {nothing_due("now")})
"""


# What a claim reads: the lease's columns, the job's rank, and the attempt that `KEEP_ATTEMPT` saves.
_CLAIMED = f"{LEASED}, rank0, rank1, rank2, worker_id, started_at, ended_at, outcome, last_error, redrive_count"


@cache
def claim(columns: Columns, *, has_types: bool, in_lanes: bool = False) -> str:
    """Return the statement that leases the next jobs; it returns no row if an assumption is wrong.

    `next` locks the first ready jobs. With SKIP LOCKED, the second of two workers that poll at once takes the
    jobs behind the first one's instead of waiting. `usual` checks the assumptions, `past` keeps each job's
    previous attempt, and `leased` writes the `columns` that `Lifecycle.leased` has decided.
    """
    is_all = NOTHING_PAUSED
    returned = LEASED
    locked = f"""
        SELECT {_CLAIMED} FROM jobs
        WHERE is_ready = 1 {LINE_FLOOR} AND EXISTS (TABLE calm) AND {NOTHING_PAUSED}
        ORDER BY {ORDER} LIMIT :most FOR UPDATE SKIP LOCKED"""
    if has_types:  # the same, but only of these types
        locked = _free_of_types(_CLAIMED, only_if="EXISTS (TABLE calm)")
        is_all = "true"
    if in_lanes:  # in fair order: the first jobs of the lanes whose turn it is
        locked = _FREE_OF_LANES
        is_all = "(SELECT count(*) FROM next) = :most"
        returned = f"{LEASED}, {LANE}"
    # ended_at: between our look at the clock and our lock, somebody can have leased and released the job.
    return POSTGRES.sql(f"""{_CALM},
        next AS MATERIALIZED ({locked}),
        usual AS MATERIALIZED (
            SELECT now FROM calm WHERE ({is_all})
            AND NOT EXISTS (SELECT 1 FROM next WHERE attempts >= :most_attempts OR ended_at > now)),
        past AS ({KEEP_ATTEMPT} FROM next, usual WHERE worker_id IS NOT NULL),
        leased AS (
            UPDATE jobs SET {assignments(columns, "now")} FROM usual
            WHERE number = ANY (ARRAY(SELECT number FROM next)))
        SELECT now, {returned} FROM usual LEFT JOIN next ON true ORDER BY {ORDER}
    """)


# Each of `:lanes` says how many of its jobs the poll has picked.
_FREE_OF_LANES = f"""
    SELECT job.*
    FROM json_to_recordset(:lanes) AS lane(band text, tenant text, type text, is_retry smallint, most integer),
    LATERAL (
        SELECT {_CLAIMED}, band, is_retry FROM jobs WHERE {in_lane("lane.")}
        LIMIT lane.most FOR UPDATE SKIP LOCKED) AS job
    WHERE EXISTS (TABLE calm) AND lane.type NOT IN (SELECT type FROM paused)
"""

# The numbers of the ready jobs of those `:types` that aren't paused, in order. It starts just below the floor,
# and each step takes the best of each type's next job. The server takes only as many steps as rows are read.
# Two bounds on the type rather than `=`: else the planner may walk along all ready jobs.
_LINE_OF_TYPES = f"""
    WITH RECURSIVE kind(type) AS MATERIALIZED (
        SELECT type FROM ({{names:types}}) AS asked(type) WHERE type NOT IN (SELECT type FROM paused)),
    line({ORDER}, is_job) AS (
        (SELECT rank0, rank1, rank2, number - 1, false {NEWEST_FLOOR})
        UNION ALL
        SELECT best.*, true FROM line, LATERAL (
            SELECT next_of_type.* FROM kind, LATERAL (
                SELECT {ORDER} FROM jobs
                WHERE is_ready = 1
                  AND (type, {ORDER}) > (kind.type, {columns_of("line", ORDER)}) AND type <= kind.type
                ORDER BY type, {ORDER} LIMIT 1) AS next_of_type
            ORDER BY {ORDER} LIMIT 1) AS best)
    SELECT number FROM line WHERE is_job
"""


def _free_of_types(columns: str, only_if: str = "true") -> str:
    """Return the query that locks the first `:most` free jobs of the `:types`, and no others.

    It passes over any number of locked jobs. If it gave up after some, a large fleet would fall back to slower
    polls, which hold their locks for longer, and so make still more polls give up.

    `only_if` is an SQL condition. `+ 0` keeps the planner on the primary key, and off the index of ready jobs.
    """
    return f"""
        SELECT job.* FROM ({_LINE_OF_TYPES}) AS line,
        LATERAL (SELECT {columns} FROM jobs
            WHERE number = line.number AND is_ready + 0 = 1 FOR UPDATE SKIP LOCKED) AS job
        WHERE {only_if} LIMIT :most"""


@cache
def complete(columns: Columns) -> str:
    """Return the statement that completes those of `:numbers` that are running under their `:generations`.

    Its rows have the instant, the last number if a job is missing, whether the job was completed, and the job
    as a refusal needs it. There are none if something is due.
    """
    # A job's place in `:numbers`, from 1, which is also its place in `:generations` and `:results`.
    place = "array_position(CAST(:numbers AS bigint[]), number)"
    # The clock is read after the count, so when all rows are locked. Waiting can show a newer `due_at`.
    return POSTGRES.sql(f"""
        WITH locked AS MATERIALIZED (
            SELECT status = 'RUNNING' AND generation = (CAST(:generations AS bigint[]))[{place}] AS is_held,
                {", ".join(COLUMNS_OF["complete"])}
            FROM jobs WHERE number = ANY (CAST(:numbers AS bigint[])) ORDER BY number FOR UPDATE),
        clock AS MATERIALIZED (SELECT {{now}} AS now, count(*) AS found, min(due_at) AS first_due FROM locked),
        calm AS MATERIALIZED (
            SELECT now, found FROM clock WHERE (first_due > now) IS NOT FALSE AND {nothing_due("now")}),
        completed AS (
            UPDATE jobs SET {assignments(columns, "now")}, result = CAST(:results AS jsonb) ->> ({place} - 1),
                finish_order = (ARRAY(SELECT {{next_ending}} FROM generate_series(1, :most)))[{place}]
            FROM calm WHERE number = ANY (ARRAY(SELECT number FROM locked WHERE is_held)))
        SELECT now, CASE WHEN found < :most THEN {{last_number}} END, locked.*
        FROM calm LEFT JOIN locked ON true
    """)


@cache
def submit(columns: Columns, *, is_batch: bool) -> str:
    """Return the statement that adds a job, or one for each of `:payloads`; it returns instants and numbers."""
    source = "calm, json_array_elements_text(:payloads)" if is_batch else "calm"
    insert = insert_from(columns, "now", is_batch=is_batch)
    return POSTGRES.sql(f"{_CALM} {insert} FROM {source} RETURNING submitted_at, number")


# -- the dialect -------------------------------------------------------------------------------------------

# OFFSET 0: else a planner that takes the table for small reads all of it, instead of looking up a few.
_JOB_OF_HEAD = "LATERAL (SELECT * FROM jobs AS one WHERE one.number = head.number OFFSET 0) AS jobs"

# Not now(): that is when the transaction began, and it may have waited for a lock since.
_CLOCK = "CAST(floor(extract(epoch FROM clock_timestamp()) * 1000) AS bigint)"

# A refused submit must not use up a number. And none is drawn while something is due: during the sweep a
# deadline can pass, and other submits get in.
_NEXT_DUE_AND_NOW = f"WITH clock AS MATERIALIZED (SELECT {NEXT_DUE} AS next_due, {{now}} AS now)"
_NUMBER = "nextval('jobs_number_seq')"


class PostgresDialect(Dialect):
    """The SQL in which PostgreSQL differs; `Dialect` says what each member is for."""

    def claim(self, database: Database, columns: Columns, values: Values, poll: Poll) -> list[Row]:
        """Lease the next jobs in one round trip."""
        values["most"], values["types"], values["most_attempts"] = poll
        return database.read_last(claim(columns, has_types=values["types"] is not None), values)

    def claim_picked(
        self, database: Database, columns: Columns, values: Values, tickets: list[Ticket]
    ) -> list[Row]:
        """Lease as many jobs of each lane as were picked from it, in one round trip."""
        lanes = [lane_of(ticket) for ticket in tickets]
        wanted = [lane._asdict() | {"most": most} for lane, most in Counter(lanes).items()]
        values["lanes"] = json.dumps(wanted, ensure_ascii=False)
        values["most"] = len(tickets)
        rows = database.read_last(claim(columns, has_types=False, in_lanes=True), values)
        if not rows or not tickets:
            return rows
        # The rows come sorted by rank. Put them back into the fair order of the tickets.
        rows_by_lane: dict[Lane, list[Row]] = defaultdict(list)
        for *claimed, band, tenant, type_, is_retry in rows:
            rows_by_lane[Lane(band, tenant, type_, is_retry)].append(tuple(claimed))
        return [rows_by_lane[lane].pop(0) for lane in lanes]

    def complete(self, database: Database, columns: Columns, values: Values, held: list[Held]) -> list[Row]:
        """Complete jobs in one round trip, which also reads the columns needed to explain a refusal."""
        numbers, generations, results = zip(*held, strict=True)
        values["numbers"] = _array(numbers)
        values["generations"] = _array(generations)
        values["results"] = json.dumps(results, ensure_ascii=False)
        values["most"] = len(held)
        rows = database.read_last(complete(columns), values)
        if not rows:
            return []
        now, last_number, *_ = rows[0]
        # By number: whether the job was completed, and its `COLUMNS_OF["complete"]`.
        found = {number: (is_held, (number, *rest)) for _, _, is_held, number, *rest in rows}
        outcomes: list[JobQueueError | None] = []
        for number, generation, _ in held:
            if number not in found:
                outcomes.append(UnknownJobError.of(id_of(number), last_number))
                continue
            is_held, row = found[number]
            if is_held:
                outcomes.append(None)
            else:
                job = stored_job_from(row, COLUMNS_OF["complete"]).job
                outcomes.append(stale_token(job, token_of(job.id, generation), "complete"))
        return [(now, outcomes)]

    def submit(self, database: Database, columns: Columns, values: Values, payloads: list[str]) -> list[Row]:
        """Add the jobs and wake idle workers in one round trip."""
        values |= payload_values(payloads)
        database.notify_at_commit()
        return database.read_last(submit(columns, is_batch=len(payloads) > 1), values)

    def insert(self, columns: Columns) -> Write:
        """Return the statement that adds one job, and one for many."""
        return Write(
            insert_job(columns),
            f"{_given(columns)} INSERT INTO jobs ({', '.join(columns)}) SELECT * FROM given",
        )

    def update(self, changed: Columns, *, finishes: bool, keeps_past: bool) -> Write:
        """Return the statement that changes one job, and one for many.

        The job and its past attempt are one statement. It divides by zero if no row has changed, because
        nobody looks at its answer before the commit.
        """
        ending = self.next_ending if finishes else ""
        return Write(
            _update_one(changed, ending, keeps_past=keeps_past),
            _update_many(changed, ending, keeps_past=keeps_past),
        )

    name = "PostgreSQL"
    lock = "FOR UPDATE"
    skip = "FOR UPDATE SKIP LOCKED"
    light_lock = "FOR KEY SHARE"
    materialized = "MATERIALIZED"
    wanted_or_null = "(SELECT 1) AS once LEFT JOIN wanted ON true"
    clock = _CLOCK
    # The queue's time doesn't go back, unless the server's clock has been set back by a lot.
    now = f"""CASE WHEN :asks_server = 0 THEN CAST(:now AS bigint)
        WHEN :now - {_CLOCK} > {LONGEST_STANDSTILL_MILLIS} THEN {_CLOCK} ELSE greatest(:now, {_CLOCK}) END"""
    greatest = "greatest"
    position = "strpos"
    # Every writer queues behind a transaction that waits for this lock. So it waits only as long as most
    # transactions take, and until an autovacuum gives way. That is `deadlock_timeout` plus 200 ms. If a writer
    # has been open for over a second, it waits only 1 ms.
    lock_all = (
        """SELECT set_config('lock_timeout', CASE WHEN EXISTS (
            SELECT FROM pg_locks JOIN pg_stat_activity USING (pid)
            WHERE relation = CAST('jobs' AS regclass) AND mode = 'RowExclusiveLock'
                AND datname = current_database() AND backend_type = 'client backend'
                AND xact_start < clock_timestamp() - interval '1 second'
        ) THEN '1' ELSE CAST(CAST(setting AS integer) + 200 AS text) END, true)
        FROM pg_settings WHERE name = 'deadlock_timeout'""",
        "LOCK TABLE jobs IN SHARE ROW EXCLUSIVE MODE",
    )
    names = "SELECT jsonb_array_elements_text(CAST(:{0} AS jsonb))"
    is_listed = "number = ANY (ARRAY(SELECT CAST(json_array_elements_text(:numbers) AS bigint)))"
    line_floor = LINE_FLOOR
    due_floor = DUE_FLOOR
    next_ending = "nextval('endings')"
    # Not to_regclass: it can answer from a cache that is older than the lock that we've just waited for.
    has_index = """EXISTS (
        SELECT 1 FROM pg_class
        WHERE relname = :name AND relnamespace = to_regnamespace(quote_ident(current_schema())))"""
    # The sequence also counts numbers that a crash left unused, but max(number) would miss dropped jobs.
    last_number = "coalesce(pg_sequence_last_value('jobs_number_seq'), 0)"
    # The server keeps every newer row version for that transaction, and each poll has to read past them.
    # It keeps none for a VACUUM, however long that takes.
    oldest_transaction = """(
        SELECT CAST(extract(epoch FROM clock_timestamp() - min(xact_start)) * 1000 AS bigint)
        FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()
          AND backend_type <> 'autovacuum worker' AND pid NOT IN (SELECT pid FROM pg_stat_progress_vacuum))"""
    job_of_head = _JOB_OF_HEAD
    jobs_of_heads = f"head CROSS JOIN {_JOB_OF_HEAD} WHERE true"
    why_writes_wait = ""
    commits_cost_most = False  # round trips do, and each of the two calls takes only one
    compares_rows = True

    number_key = "BIGINT GENERATED BY DEFAULT AS IDENTITY PRIMARY KEY"
    by_bytes = ' COLLATE "C"'  # not the order of some language
    keyed = ""
    columns_of_jobs = "SELECT attname AS name FROM pg_attribute WHERE attrelid = to_regclass('jobs')"

    prefetch_of_types = prefetch_of(_free_of_types(statements.columns()), "false")
    prefetch_to_add = f"""{_NEXT_DUE_AND_NOW}
        SELECT next_due, now, CASE WHEN (next_due > now) IS NOT FALSE THEN {_NUMBER} END
        FROM clock, generate_series(1, :jobs)
    """
    # Each request's row has the job of its key, or else a number if its deadline is ahead.
    # OFFSET 0: it looks each key up, whatever the planner expects.
    prefetch_of_requests = f"""{_NEXT_DUE_AND_NOW}
        SELECT next_due, now, CASE
            WHEN :draws = 1 AND wanted.number IS NULL AND least(until, next_due) > now
            THEN {_NUMBER} END, wanted.*
        FROM clock, json_to_recordset(:requests) AS asked(tenant text, key text, until bigint)
        LEFT JOIN LATERAL (
            SELECT {statements.columns()} FROM jobs
            WHERE tenant = asked.tenant AND request_key = asked.key OFFSET 0
        ) AS wanted ON true
    """
    draw_numbers = f"SELECT {_NUMBER} FROM generate_series(1, :jobs)"
    start_counting = START_COUNTING
    migrations = MIGRATIONS


POSTGRES = PostgresDialect()


def _update_one(changed: Columns, ending: str, *, keeps_past: bool) -> str:
    """Return the statement that changes one job; `ending` is the SQL for its `finish_order`, or empty."""
    past = f"past AS ({INSERT_ATTEMPT}), " if keeps_past else ""
    update = update_job(changed, ":", ending)
    return f"WITH {past} changed AS ({update} RETURNING 1) SELECT 1 / count(*) FROM changed"


def _update_many(changed: Columns, ending: str, *, keeps_past: bool) -> str:
    """Return the statement that does the same for each job of `:rows`."""
    names = [*changed, *WAS]
    past = ""
    if keeps_past:
        past_names = [f"past_{name}" for name in ATTEMPT_COLUMNS]
        names += past_names
        into = f"INSERT INTO past_attempts ({', '.join(ATTEMPT_COLUMNS)})"
        past = f"past AS ({into} SELECT {', '.join(past_names)} FROM given),"
    given = _given(names, f"{ending} AS ending") if ending else _given(names)
    update = update_job(changed, "given.", "given.ending" if ending else "", "FROM given")
    # The join alone lets a planner that takes the table for small read all of it.
    update += " AND jobs.number = ANY (ARRAY(SELECT was_number FROM given))"
    return f"""{given}, {past}
            changed AS ({update} RETURNING 1)
            SELECT 1 / CAST(count(*) = (SELECT count(*) FROM given) AS integer) FROM changed"""


def _given(names: Iterable[str], *more: str) -> str:
    """Return a WITH clause that turns the JSON array `:rows` into the table `given`."""
    kinds = {name: COLUMN_TYPES[name.removeprefix("was_").removeprefix("past_")] for name in names}
    columns = ", ".join(f"{name} {kind}" for name, kind in kinds.items())
    # MATERIALIZED: in their order, and each once.
    return f"""WITH given AS MATERIALIZED (
        SELECT {", ".join(["*", *more])} FROM json_to_recordset(CAST(:rows AS json)) AS row({columns}))"""


def _array(numbers: Iterable[int]) -> str:
    """Return a PostgreSQL array literal, such as `{1,2,3}`."""
    return "{" + ",".join(map(str, numbers)) + "}"
