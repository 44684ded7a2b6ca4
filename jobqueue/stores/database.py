"""What a store needs of a database, and in what words the databases differ.

One text of SQL serves both; where they differ, it has a name in braces, and a `Dialect` says what stands for
it. Parameters are written `:name`. No database driver is imported here.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple, Protocol

from jobqueue.errors import StoreError
from jobqueue.store import Access
from jobqueue.stores import floors

Row = tuple[Any, ...]

CHANGED_MEANWHILE = "the job was changed by somebody else meanwhile"


class Write(NamedTuple):
    """What writes a job.

    Attributes:
        one: the statement.
        many: one that does so for many: for each of the JSON array `:rows`.
        also: a second one, where the first can't write two tables.
    """

    one: str
    many: str = ""
    also: str = ""


@dataclass(slots=True)
class Transaction:
    """A transaction as a `with` block: what begins it, and what ends it, given the block's error."""

    begin: Callable[[Access], None]
    end: Callable[[BaseException | None], None]
    access: Access

    def __enter__(self) -> None:
        self.begin(self.access)

    def __exit__(self, kind: object, fault: BaseException | None, trace: object) -> None:
        self.end(fault)


def locks_of(access: Access, *, limits_submits: bool, in_lanes: bool) -> Iterator[str]:
    """Yield what a transaction must not do at the same time as another one, always in this order."""
    yield from sorted({f"key:{one.tenant}:{one.request_key}" for one in access.requests if one.request_key})
    if access.submits and limits_submits:
        yield "submits"
    if access.polls and in_lanes:
        yield "polls"  # counted and handed out in one step: else two would each take the last free place


class DeadlockError(StoreError):
    """Transactions waited for each other in a circle, and the database has undone this one."""


@dataclass(frozen=True, slots=True, eq=False)  # there is one of each, and it is looked up by at each statement
class Dialect:
    """The words in which one database differs from another.

    Attributes:
        name: of the database, for messages.
        lock: keeps the rows that a statement reads for this transaction.
        skip: does so too, but leaves out rows that another transaction has.
        materialized: lets a part of a statement come first, as a whole; SQLite needs no such word.
        wanted_or_null: the rows of `wanted`. If there are none, one of NULLs, where that saves a round trip.
        clock: the database's own time in milliseconds; NULL where the queue's clock is asked.
        now: the queue's instant: `:now`, or the database's time if that is asked for and later.
        greatest: the function that returns the greatest of its arguments.
        position: the function that returns where a text has another one, 0 for nowhere.
        lock_all: the statements that keep everybody else from writing jobs until this transaction ends.
        names: the rows of a JSON array of names.
        numbers: the rows of a JSON array of integers.
        is_listed: whether a job is in the JSON array `:numbers`; never a join, which could read all jobs.
        line_floor: a condition that all ready jobs meet, and that says where in their index to start.
        due_floor: the same for the jobs that have a `due_at`.
        next_ending: the number of the next job to finish.
        has_index: whether there is an index `:name`.
        last_number: the number that was given last, also if its job was dropped.
        oldest_transaction: for how many milliseconds another one is open already; NULL if there is none.
        job_of_head: the job of each row of `head`, looked up by its number.
        jobs_of_heads: all of these jobs, as the beginning of a condition.
        joins_writes: whether one statement can write two tables.
        compares_rows: whether an index leads to a place that several columns name in one comparison.
    """

    name: str
    lock: str
    skip: str
    materialized: str
    wanted_or_null: str
    clock: str
    now: str
    greatest: str
    position: str
    lock_all: tuple[str, ...]
    names: str
    numbers: str
    is_listed: str
    line_floor: str
    due_floor: str
    next_ending: str
    has_index: str
    last_number: str
    oldest_transaction: str
    job_of_head: str
    jobs_of_heads: str
    joins_writes: bool
    compares_rows: bool

    def sql(self, text: str, **parts: str) -> str:
        """Return a statement in the database's own words; `{names:types}` stands for the rows of `:types`."""
        lists = {"names": _Listed(self.names), "numbers": _Listed(self.numbers)}
        return text.format_map({name: getattr(self, name) for name in self.__slots__} | lists | parts)


class _Listed(str):
    """Words with a gap, `{0}`, for the name of a parameter."""

    __slots__ = ()

    def __format__(self, parameter: str) -> str:
        return self.replace("{0}", parameter)


SQLITE = Dialect(
    name="SQLite",
    # BEGIN IMMEDIATE has locked the whole file.
    lock="",
    skip="",
    materialized="",
    wanted_or_null="wanted",  # for a join it would copy them into a table first
    clock="NULL",
    now=":now",
    greatest="max",
    position="instr",
    lock_all=(),
    names="SELECT value FROM json_each(:{0})",
    numbers="SELECT value FROM json_each(:{0})",
    is_listed="number IN (SELECT value FROM json_each(:numbers))",
    line_floor="",
    due_floor="",
    next_ending="(SELECT coalesce(max(finish_order), 0) + 1 FROM jobs WHERE finish_order IS NOT NULL)",
    has_index="EXISTS (SELECT 1 FROM sqlite_master WHERE name = :name)",
    last_number="coalesce((SELECT seq FROM sqlite_sequence WHERE name = 'jobs'), 0)",
    oldest_transaction="NULL",
    job_of_head="jobs",
    jobs_of_heads="jobs WHERE jobs.number IN (SELECT number FROM head)",
    joins_writes=False,
    compares_rows=False,  # it looks up the first column, and walks on from there
)

# OFFSET 0: else a planner that takes the table for small reads all of it, instead of looking up a few.
_JOB_OF_HEAD = "LATERAL (SELECT * FROM jobs AS one WHERE one.number = head.number OFFSET 0) AS jobs"

# Not now(): that is when the transaction began, and it may have waited for a lock since.
_CLOCK = "CAST(floor(extract(epoch FROM clock_timestamp()) * 1000) AS bigint)"

POSTGRES = Dialect(
    name="PostgreSQL",
    lock="FOR UPDATE",
    skip="FOR UPDATE SKIP LOCKED",
    materialized="MATERIALIZED",
    wanted_or_null="(SELECT 1) AS once LEFT JOIN wanted ON true",
    clock=_CLOCK,
    now=f"greatest(:now, CASE WHEN :asks_server = 1 THEN {_CLOCK} END)",
    greatest="greatest",
    position="strpos",
    # Who comes after one who waits for this lock waits, too. So it waits only as long as most transactions
    # take, and until an autovacuum gives way.
    lock_all=(
        """SELECT set_config('lock_timeout', CAST(CAST(setting AS integer) + 200 AS text), true)
        FROM pg_settings WHERE name = 'deadlock_timeout'""",
        "LOCK TABLE jobs IN SHARE ROW EXCLUSIVE MODE",
    ),
    names="SELECT jsonb_array_elements_text(CAST(:{0} AS jsonb))",
    numbers="SELECT CAST(jsonb_array_elements_text(CAST(:{0} AS jsonb)) AS bigint)",
    is_listed="number = ANY (ARRAY(SELECT CAST(json_array_elements_text(:numbers) AS bigint)))",
    line_floor=floors.LINE_FLOOR,
    due_floor=floors.DUE_FLOOR,
    next_ending="nextval('endings')",
    # Not to_regclass: it can answer from a cache that is older than the lock that we've just waited for.
    has_index="""EXISTS (
        SELECT 1 FROM pg_class
        WHERE relname = :name AND relnamespace = to_regnamespace(quote_ident(current_schema())))""",
    # Beside what a crash left out, where the number of the newest job that is still there would miss much more.
    last_number="coalesce(pg_sequence_last_value('jobs_number_seq'), 0)",
    # PostgreSQL keeps for it all that was deleted and changed since, and each poll has to read past that.
    oldest_transaction="""(
        SELECT CAST(extract(epoch FROM clock_timestamp() - min(xact_start)) * 1000 AS bigint)
        FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid())""",
    job_of_head=_JOB_OF_HEAD,
    jobs_of_heads=f"head CROSS JOIN {_JOB_OF_HEAD} WHERE true",
    joins_writes=True,
    compares_rows=True,
)


class Database(Protocol):
    """One connection, used by one thread at a time. Whatever fails in it is a `StoreError`."""

    @property
    def dialect(self) -> Dialect:
        """The words of this database."""
        ...

    def open(self) -> None:
        """Connect, and make or migrate the tables if need be."""
        ...

    def begin(self) -> None:
        """Begin a transaction that may write; wait for others that write, but not forever."""
        ...

    def begin_briefly(self) -> None:
        """Begin as `begin` does, for work that can be done later: it waits for others only for a moment."""
        ...

    def begin_reading(self) -> None:
        """Begin a transaction that only reads: it neither waits for those that write nor holds them up."""
        ...

    def let_others_in(self) -> None:
        """Wait, between two transactions, for as long as others need to begin theirs."""
        ...

    def check_files(self) -> None:
        """Refuse to answer from files that are gone: a refusal, too, is only as true as they are."""
        ...

    def commit(self) -> None:
        """Make all that was written since `begin` durable and visible to others, at once."""
        ...

    def rollback(self) -> None:
        """Let all that was written since `begin` not have been; it never fails."""
        ...

    def read(self, sql: str, values: Mapping[str, Any]) -> list[Row]:
        """Return the rows of a statement, all of them."""
        ...

    def read_last(self, sql: str, values: Mapping[str, Any]) -> list[Row]:
        """Return the rows of a transaction's last statement; a server can commit in the same round trip."""
        ...

    def write_last(self, write: Write, values: Mapping[str, Any]) -> None:
        """Change one row, at the latest with the commit; if there is no such row, that is a `StoreError`."""
        ...

    def write(self, sql: str, values: Mapping[str, Any]) -> int:
        """Return how many rows a statement has changed."""
        ...

    def lock(self, name: str) -> None:
        """Right after `begin`: let the first statement wait for the lock of this name, and keep it."""
        ...

    def again(self) -> "Database":
        """Return another connection to the same place; it is opened on use."""
        ...

    def notify_at_commit(self) -> None:
        """Let this transaction, if it is kept, end the waits for a change."""
        ...

    def wait_for_change(self, millis: int) -> bool:
        """Return whether others have changed something since the last call; wait so long for it."""
        ...

    def before_fork(self) -> None:
        """Let go of what parent and child must not both have; no transaction is open."""
        ...

    def close(self) -> None:
        """Let go of the connection."""
        ...
