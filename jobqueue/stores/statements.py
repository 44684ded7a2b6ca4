"""The statements over the jobs, by name, with what each clause prevents; a transaction's first is in `looks`.

The texts are the same for all databases but for the words of a `Dialect`. Nothing is decided here.
"""

from collections.abc import Iterable, Mapping
from functools import lru_cache

from jobqueue.model import JobStatus
from jobqueue.stores.database import Dialect, Write
from jobqueue.stores.rows import ATTEMPT_COLUMNS, COLUMN_TYPES, COLUMNS

ORDER = "rank0, rank1, rank2, number"
LANE = "band, tenant, type, is_retry"

SWEPT_AT_ONCE = 500
"""How many jobs one transaction sweeps: more would keep others waiting, and a crash would undo more."""


def columns(prefix: str = "") -> str:
    """Return the columns that a job is read from."""
    return ", ".join(prefix + name for name in COLUMNS)


# -- reading jobs ------------------------------------------------------------------------------------------

JOB = f"SELECT {columns()} FROM jobs WHERE number = :number"

# A transaction waits for the locks of several jobs in the order of their numbers, and only while it has locked
# no other job. So no two wait for each other in a circle.
_JOBS = f"SELECT {columns()} FROM jobs WHERE {{is_listed}}"
LOCK_JOBS = f"{_JOBS} ORDER BY number {{lock}}"

# due_at again: while this waited, somebody else may have swept them. + 0: it is no reason to search by it.
LOCK_DUE = f"{_JOBS} AND due_at + 0 <= :now ORDER BY number {{lock}}"
# {skip}: without waiting, for a transaction that has locked other jobs already.
LOCK_FREE = f"{_JOBS} ORDER BY number {{skip}}"

# The same, only to look at.
LISTED = f"{_JOBS} ORDER BY number"

# is_ready again: it may have been taken between choosing and locking. {skip}: then there are others.
# + 0: else a planner that knows of no ready jobs reads through an index of all of them.
LOCK_READY = f"SELECT {columns()} FROM jobs WHERE number = :number AND is_ready + 0 = 1 {{skip}}"

DUE = f"""
    SELECT due_at, number FROM jobs WHERE due_at <= :now {{due_floor}}
    ORDER BY due_at, number LIMIT {SWEPT_AT_ONCE}
"""

DEAD = f"SELECT {columns()} FROM jobs WHERE status = 'DEAD' ORDER BY number"

# Older than the newest `keep` that finished, and no young request key needs it. Two walks: one along all that
# is older would meet each job again and again whose key is young. {skip}: who drops it already may.
_OLDER = """finish_order < CASE WHEN :keep = 0 THEN 9223372036854775807 ELSE (
    SELECT finish_order FROM jobs WHERE finish_order IS NOT NULL
    ORDER BY finish_order DESC LIMIT 1 OFFSET :newer) END"""
SURPLUS = f"""
    SELECT {columns()} FROM jobs WHERE number IN (
        SELECT number FROM (
            SELECT number FROM jobs WHERE finish_order IS NOT NULL AND request_key IS NULL AND {_OLDER}
            ORDER BY request_key, finish_order LIMIT :most) AS free
        UNION ALL
        SELECT number FROM (
            SELECT number FROM jobs
            WHERE finish_order IS NOT NULL AND request_key IS NOT NULL
              AND submitted_at <= :old_enough AND {_OLDER}
            ORDER BY submitted_at LIMIT :most) AS freed)
    ORDER BY finish_order LIMIT :most {{skip}}
"""

# -- writing jobs ------------------------------------------------------------------------------------------


def _given(names: Iterable[str], *more: str) -> str:
    """Return the rows of `:rows` as a table."""
    kinds = {name: COLUMN_TYPES[name.removeprefix("was_").removeprefix("past_")] for name in names}
    columns = ", ".join(f"{name} {kind}" for name, kind in kinds.items())
    # MATERIALIZED: in their order, and each once.
    return f"""WITH given AS MATERIALIZED (
        SELECT {", ".join(["*", *more])} FROM json_to_recordset(CAST(:rows AS json)) AS row({columns}))"""


@lru_cache(maxsize=512)
def insert(dialect: Dialect, names: tuple[str, ...]) -> Write:
    """Return the statement that adds a job, given the columns that are not empty."""
    into = f"INSERT INTO jobs ({', '.join(names)})"
    one = f"{into} VALUES ({', '.join(f':{name}' for name in names)})"
    return Write(one, f"{_given(names)} {into} SELECT * FROM given" if dialect.joins_writes else "")


INSERT_ATTEMPT = (
    f"INSERT INTO past_attempts ({', '.join(ATTEMPT_COLUMNS)})"
    f" VALUES ({', '.join(':past_' + name for name in ATTEMPT_COLUMNS)})"
)


@lru_cache(maxsize=512)
def in_words_of(dialect: Dialect, text: str, used: tuple[str, ...] = ()) -> str:
    """Return a statement in the words of a database; of a job it reads the `used` columns, or all."""
    return dialect.sql(text.replace(columns(), ", ".join(used)) if used else text)


@lru_cache(maxsize=512)
def update(dialect: Dialect, changed: tuple[str, ...], *, finishes: bool, keeps_past: bool) -> Write:
    """Return the statement that changes these columns of a job.

    Generation and status are those that the decision was made for. Without them in the condition, a report that
    comes late would be written over what became of the job since: over another worker's lease, or a success.
    """
    one = _update(changed, ":", dialect.next_ending if finishes else "")
    if not dialect.joins_writes:
        return Write(one, also=INSERT_ATTEMPT if keeps_past else "")
    # The job and the record of its attempt are one statement. It fails where no row has changed, because nobody
    # looks at its answer before the commit.
    past = f"past AS ({INSERT_ATTEMPT}), " if keeps_past else ""
    one = f"WITH {past} changed AS ({one} RETURNING 1) SELECT 1 / count(*) FROM changed"
    past_names = [f"past_{name}" for name in ATTEMPT_COLUMNS] if keeps_past else []
    given = _given([*changed, *_WAS, *past_names], *([f"{dialect.next_ending} AS ending"] if finishes else []))
    many = _update(changed, "given.", "given.ending" if finishes else "", "FROM given")
    # The join alone lets a planner that takes the table for small read all of it.
    many += " AND jobs.number = ANY (ARRAY(SELECT was_number FROM given))"
    into = f"INSERT INTO past_attempts ({', '.join(ATTEMPT_COLUMNS)}) SELECT {', '.join(past_names)} FROM given"
    return Write(
        one,
        f"""{given}, {f"past AS ({into})," if keeps_past else ""}
        changed AS ({many} RETURNING 1)
        SELECT 1 / CAST(count(*) = (SELECT count(*) FROM given) AS integer) FROM changed""",
    )


_WAS = ("was_number", "was_generation", "was_status")


def _update(changed: Iterable[str], value: str, ending: str, source: str = "") -> str:
    """Return an UPDATE whose values are parameters, or columns of a table."""
    values = [f"{name} = {value}{name}" for name in changed] + ([f"finish_order = {ending}"] if ending else [])
    number, *state = (f"jobs.{name.removeprefix('was_')} = {value}{name}" for name in _WAS)
    # IS TRUE: else a planner that takes the table for small can join along the whole index of states.
    return f"UPDATE jobs SET {', '.join(values)} {source} WHERE {number} AND ({' AND '.join(state)}) IS TRUE"


DELETE = "DELETE FROM jobs WHERE number = :number"

# Before a job goes, its attempts and redrives are added to what is remembered of those that went before.
REMEMBER_ATTEMPTS = (
    "UPDATE totals SET redrives = redrives + (SELECT count(*) FROM redrives WHERE number = :number), "
    + ", ".join(
        f"{name} = {name} + (SELECT count(*) FROM past_attempts WHERE number = :number AND outcome = '{name}')"
        " + (SELECT count(*) FROM jobs WHERE number = :number AND worker_id IS NOT NULL"
        f" AND outcome = '{name}')"
        for name in ("succeeded", "failed", "expired", "released")
    )
)

# -- histories ---------------------------------------------------------------------------------------------

ATTEMPTS = (
    f"SELECT {', '.join(ATTEMPT_COLUMNS[1:])} FROM past_attempts WHERE number = :number ORDER BY generation"
)
ATTEMPT = f"""
    SELECT {", ".join(ATTEMPT_COLUMNS[1:])} FROM past_attempts
    WHERE number = :number AND generation = :generation
"""

_REDRIVE = "redrive_generation, at, run_at, actor, note, has_new_payload, deadline, batch"
REDRIVES = f"SELECT {_REDRIVE} FROM redrives WHERE number = :number ORDER BY redrive_generation"
INSERT_REDRIVE = (
    f"INSERT INTO redrives (number, {_REDRIVE})"
    " VALUES (:number, :redrive_generation, :at, :run_at, :actor, :note, :has_new_payload, :deadline, :batch)"
)
LAST_BATCH = "SELECT last_batch FROM totals {lock}"
REMEMBER_BATCH = "UPDATE totals SET last_batch = {greatest}(last_batch, :batch)"

# -- looking -----------------------------------------------------------------------------------------------

# The newest instant in the store: it reads every row, once for each opening.
NEWEST = """
    SELECT max({greatest}(submitted_at, pending_since, coalesce(started_at, submitted_at),
        coalesce(ended_at, submitted_at), coalesce(finished_at, submitted_at),
        coalesce(failed_at, submitted_at)))
    FROM jobs
"""
AGING = "SELECT aging_millis FROM totals"
REMEMBER_AGING = "UPDATE totals SET aging_millis = :aging_millis"
# Each ready job is looked at again, from the instant at which it became ready.
PLACE_ANEW = """
    UPDATE jobs SET due_at = {greatest}(run_at, pending_since) WHERE number IN (
        SELECT number FROM jobs WHERE is_ready = 1 ORDER BY number {lock})
"""

LAST_NUMBER = "SELECT {last_number}"


def search(dialect: Dialect, values: Mapping[str, str]) -> str:
    """Return the statement that lists the jobs with these values, or this text."""
    # The state is written out: RUNNING jobs are in other indexes than all others.
    fields = {name: f"'{JobStatus(values[name])}'" if name == "status" else f":{name}" for name in values}
    text = _SEARCHED if fields.pop("text", None) else "true"
    # One walk for each state, as the indexes have it: else one walk along all jobs in search of a few.
    has_state = "status" in fields or not {"tenant", "type"} & {*fields}
    places = [fields] if has_state else [{**fields, "status": f"'{state}'"} for state in JobStatus]
    if len(places) == 1 and text == "true":
        return _walk(dialect, fields)
    walks = " UNION ALL ".join(
        f"SELECT * FROM ({_walk(dialect, place)}) AS walk_{number}" for number, place in enumerate(places)
    )
    looked_at = f"SELECT * FROM ({walks}) AS walks ORDER BY number DESC LIMIT :looked_at"
    return f"SELECT * FROM ({looked_at}) AS looked_at WHERE {text} ORDER BY number DESC LIMIT :most"


def _walk(dialect: Dialect, fields: Mapping[str, str]) -> str:
    """Return the query for the newest jobs before `:before` with these values."""
    # PostgreSQL may take `status = :status` for a reason to walk along all jobs by number: one that fits has to
    # come soon. There may be none. Whole places in an index leave it no choice.
    uses_places = dialect.compares_rows and "status" in fields and "number" not in fields
    is_at_rest = fields.get("status") != f"'{JobStatus.RUNNING}'"
    first = [name for name in ("tenant", "type") if name in fields and is_at_rest][:1]
    index = [*first, "status"] if uses_places else []
    asked = [fields[name] for name in index]
    where = [f"{name} = {value}" for name, value in fields.items() if name not in index]
    where += [f"({', '.join(index)}) >= ({', '.join(asked)})"] if index else []
    where += ["status <> 'RUNNING'"] if first and "status" in fields else []  # as the indexes say it
    where += [f"({', '.join([*index, 'number'])}) < ({', '.join([*asked, ':before'])})"]
    order = ", ".join(f"{name} DESC" for name in (*index, "number"))
    return f"SELECT {columns()} FROM jobs WHERE {' AND '.join(where)} ORDER BY {order} LIMIT :looked_at"


_SEARCHED = """(
    {position}(lower(type), :text) > 0 OR {position}(lower(tenant), :text) > 0
    OR {position}(lower(coalesce(request_key, '')), :text) > 0 OR {position}('j' || number, :text) > 0
    OR {position}(lower(coalesce(substr(last_error, 1, 1000), '')), :text) > 0)"""
