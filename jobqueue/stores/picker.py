"""Pickers: they choose the next job in a database, by the rules of `scheduling` over what SQL finds.

For each pick a fixed number of statements finds the first job of each lane that is open, and what runs. The
schedule itself then picks among them as it does in memory.

Each picker follows its queries. A query is a walk along an index, from the first entry of one group to the
first of the next; the entries in between are not read. The walk is recursive, and `CROSS JOIN` keeps its order.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Protocol

from jobqueue.arguments import LONGEST_NAME
from jobqueue.model import BANDS, Job, Outcome
from jobqueue.scheduling.lanes import Asked, GroupKey, Ticket
from jobqueue.scheduling.limits import Running
from jobqueue.scheduling.schedule import LaneSchedule
from jobqueue.scheduling.strict import MOST_COUNTED, PlainSchedule, Spent, place_in_line
from jobqueue.stores import statements
from jobqueue.stores.database import Row
from jobqueue.stores.rows import Position, ready_position
from jobqueue.stores.statements import LANE, ORDER, columns_of
from jobqueue.stores.transaction import Session

BEYOND_EVERY_NAME = "\U0010ffff" * (LONGEST_NAME + 1)


class Picker(Protocol):
    """Chooses the next job to hand out. It is called when jobs start, end and stop being ready."""

    def pick(self, types: Asked, tenants: Asked, most_attempts: int | None = None) -> Job | None:
        """Lock and return the next job, or None. A job with `most_attempts` attempts uses up no turn."""
        ...

    def next_up(self, most: int, most_attempts: int) -> list[int]:
        """Return the numbers of the next `most` jobs that polls would get, in order."""
        ...

    def why_not(self, job: Job, now: int, most_attempts: int) -> str | None:
        """Return what keeps a ready job back, or how many come before it."""
        ...

    def blocked_by_budget(self, job: Job) -> bool:
        """Return whether a ready job waits for the retry budget of its type."""
        ...

    def started(self, job: Job) -> None:
        """Called when the job that was picked starts to run."""
        ...

    def ended(self, job: Job, outcome: Outcome, *, permanent: bool) -> None:
        """Called when a job stops running."""
        ...

    def left(self, tenant: str, place: Position) -> None:
        """Called when a job leaves the lane in which it was ready."""
        ...


# -- strict priority ---------------------------------------------------------------------------------------

_READY_TYPES = """
    SELECT (SELECT type FROM jobs WHERE is_ready = 1 ORDER BY type LIMIT 1)
    UNION ALL
    SELECT (SELECT type FROM jobs WHERE is_ready = 1 AND type > kind.type ORDER BY type LIMIT 1)
    FROM kind WHERE kind.type IS NOT NULL
"""

# The best of each type, and the best of those. taken: jobs that other transactions turned out to have.
# Two bounds rather than `=`, and the type in the order: else a planner may walk along all ready jobs instead,
# in the hope of meeting one of this type soon.
_BEST_OF_TYPES = f"""
    WITH RECURSIVE kind(type) AS ({{kinds}})
    SELECT number FROM jobs WHERE number IN (
        SELECT (
            SELECT number FROM jobs
            WHERE is_ready = 1 AND jobs.type >= kind.type AND jobs.type <= kind.type
              AND number NOT IN ({{{{numbers:taken}}}})
            ORDER BY jobs.type, {ORDER} LIMIT 1)
        FROM kind WHERE kind.type IS NOT NULL AND kind.type NOT IN (SELECT type FROM paused))
    ORDER BY {ORDER} LIMIT 1
"""
BEST_OF_ALL_TYPES = _BEST_OF_TYPES.format(kinds=_READY_TYPES)
BEST_OF_SOME_TYPES = _BEST_OF_TYPES.format(kinds="{names:types}")

NEXT_IN_LINE = f"""
    SELECT number FROM jobs
    WHERE is_ready = 1 AND type NOT IN (SELECT type FROM paused) AND attempts < :most_attempts
    ORDER BY {ORDER} LIMIT :most
"""


def _earlier() -> Iterator[str]:
    """Yield the SQL conditions under which a job ranks ahead of a given job, one per sort column."""
    columns = ORDER.split(", ")
    for place, name in enumerate(columns):
        yield " AND ".join((*(f"jobs.{same} = :{same}" for same in columns[:place]), f"jobs.{name} < :{name}"))


# For each type one walk for each condition: a comparison of whole rows would go on through all that come after.
_EARLIER_OF_TYPE = " + ".join(
    f"""(SELECT count(*) FROM (
        SELECT 1 FROM jobs
        WHERE is_ready = 1 AND jobs.type = kind.type AND {earlier} AND attempts < :most_attempts
        LIMIT :most) AS earlier)"""
    for earlier in _earlier()
)
COUNT_BEFORE = f"""
    WITH RECURSIVE kind(type) AS ({_READY_TYPES})
    SELECT :type IN (SELECT type FROM paused), coalesce(sum({_EARLIER_OF_TYPE}), 0)
    FROM kind WHERE kind.type IS NOT NULL AND kind.type NOT IN (SELECT type FROM paused)
"""


class PlainPicker:
    """The picker for strict priority without limits: the best ready job that matches the poll is next."""

    def __init__(self, session: Session, schedule: PlainSchedule) -> None:
        self._session = session
        self._schedule = schedule

    def pick(self, types: Asked, tenants: Asked, most_attempts: int | None = None) -> Job | None:  # noqa: ARG002 - no turns
        """Return the best ready job of these types that are not paused, and of these tenants."""
        session = self._session
        if tenants is None:
            if not session.has_prefetched or (not session.found.candidates and session.found.may_be_more):
                session.prefetch()
            if session.found.candidates:
                stored = session.stored(session.found.candidates.pop())
                assert stored is not None, "it was read together with its place in line"  # noqa: S101
                return stored.job
            if not session.found.must_search:
                return None
        return self._best_of(types, tenants)

    def _best_of(self, types: Asked, tenants: Asked) -> Job | None:
        """Choose a job, then lock it; a job that another transaction has locked meanwhile is passed over."""
        text = BEST_OF_ALL_TYPES if types is None else BEST_OF_SOME_TYPES
        asked = asked_values(types, tenants)
        taken: list[int] = []
        while found := self._session.read(
            text if tenants is None else BEST_OF_TENANTS, **asked, taken=json.dumps(taken)
        ):
            if locked := self._session.job(statements.LOCK_READY, found[0][0]):
                return locked
            taken.append(found[0][0])
        return None

    def next_up(self, most: int, most_attempts: int) -> list[int]:
        """Return the numbers of the next `most` jobs that polls would get, in order."""
        rows = self._session.read(NEXT_IN_LINE, most=most, most_attempts=most_attempts)
        return [row[0] for row in rows]

    def why_not(self, job: Job, now: int, most_attempts: int) -> str | None:  # noqa: ARG002 - others age
        """Return a message: the job's type is paused, or how many jobs are ahead. None if it's next."""
        stored = self._session.stored(job.number)
        assert stored is not None, "the job was read in this turn"  # noqa: S101 - for the type checker
        ((is_paused, before),) = self._session.read(
            COUNT_BEFORE,
            **stored.position.rank(job.number),
            type=job.type,
            most=MOST_COUNTED + 1,
            most_attempts=most_attempts,
        )
        return f"type {job.type} is paused" if is_paused else place_in_line(before)

    def blocked_by_budget(self, job: Job) -> bool:  # noqa: ARG002 - there is no budget
        """Return False: this picker has no retry budget."""
        return False

    def started(self, job: Job) -> None:
        """Count the hand-out for the job's band."""
        self._schedule.started(job)

    def ended(self, job: Job, outcome: Outcome, *, permanent: bool) -> None:
        """Do nothing: this picker doesn't count running jobs."""

    def left(self, tenant: str, place: Position) -> None:
        """Do nothing: strict priority keeps no credit to reset."""


# -- lanes -------------------------------------------------------------------------------------------------

TICKET = "number, band, type, is_retry, tenant, cost, rank0, rank1, rank2"

RUNNING = "SELECT number, generation, tenant, band, type, is_retry FROM jobs WHERE status = 'RUNNING'"
HAS_READY = "SELECT 1 FROM jobs WHERE is_ready = 1 AND band = :band AND tenant = :tenant LIMIT 1"

# Two bounds rather than the last `=`, and that column in the order: else a planner may walk all ready jobs.
FIRST_FREE = f"""
    SELECT {TICKET} FROM jobs
    WHERE is_ready = 1 AND band = :band AND tenant = :tenant AND type = :type
      AND is_retry >= :is_retry AND is_retry <= :is_retry
    ORDER BY is_retry, {ORDER} LIMIT 1 {{skip}}
"""

# What `ActiveLimits.closed` names: full bands, tenants and types, paused types, types at their retry budget.
# An engine can build a table for each list at each place where it stands, even for an empty one: `all_open`
# saves that.
_IS_OPEN = """
    (:all_open = 1 OR (
        jobs.band NOT IN ({names:full_bands})
        AND jobs.tenant NOT IN ({names:full_tenants})
        AND jobs.type NOT IN ({names:closed_types})
        AND (jobs.is_retry = 0 OR jobs.type NOT IN ({names:held_types}))))
    AND (:any_type = 1 OR jobs.type IN ({names:types}))
"""


def _first_head(where: str) -> str:
    """Return the query for the first job of the first lane among the ready jobs that match `where`."""
    return f"SELECT number FROM jobs WHERE is_ready = 1 AND {where} ORDER BY {LANE}, {ORDER} LIMIT 1"


def _of_tenant(row: str) -> str:
    """Return the SQL condition that a job has the same band and tenant as `row`.

    Without the casts, the query planner can ignore the index's order and sort the tenant's whole backlog.
    """
    return f"jobs.band = CAST({row}.band AS TEXT) AND jobs.tenant = CAST({row}.tenant AS TEXT)"


def _next_head(same: int = 0, unless: str = "false", but: str = "") -> str:
    """Return the query that leads from the first job of a lane to that of the next lane.

    The walk skips all lanes of a tenant at its limit in one step, because `:beyond` sorts after every type.

    Args:
        same: how many leading columns of `LANE` must keep their values during the walk.
        unless: an SQL condition that ends the walk at a lane.
        but: an extra `AND ...` clause that excludes jobs.
    """
    fixed, columns = LANE.split(", ")[:same], LANE.split(", ")[same:]
    here = {name: f"jobs.{name}" for name in columns}
    if "tenant" in columns:
        here["type"] = (
            "CASE WHEN :all_open = 0 AND jobs.tenant IN ({names:full_tenants}) THEN :beyond ELSE jobs.type END"
        )
    return f"""
        SELECT CASE WHEN {unless} THEN NULL ELSE {_next_along(fixed, here, but)} END
        FROM head CROSS JOIN {{job_of_head}} WHERE jobs.number = head.number
    """


def _next_along(fixed: Sequence[str], here: Mapping[str, str], but: str = "") -> str:
    """Return the query for the next ready job in index order after `here`, with `fixed` columns equal.

    It does one index lookup per column, the last column first. A single comparison of whole rows would be
    shorter, but not every engine can use an index for more than its first column.
    """
    same = "".join(f"AND later.{name} = jobs.{name} " for name in fixed)
    columns, searches = list(here), []
    for place in reversed(range(len(columns))):
        within = "".join(f"AND later.{name} = {here[name]} " for name in columns[:place])
        searches.append(f"""(
            SELECT later.number FROM jobs AS later
            WHERE later.is_ready = 1 {same} {within} AND later.{columns[place]} > {here[columns[place]]} {but}
            ORDER BY {columns_of("later", LANE)}, {columns_of("later", ORDER)} LIMIT 1)""")
    return f"coalesce({', '.join(searches)})"


_OPEN_HEADS = f"FROM {{jobs_of_heads}} AND {_IS_OPEN}"


def _next_open_tenant(band: str, after: str) -> str:
    """Return the query for a band's next tenant by name that has a ready job which nothing holds back.

    The recursive search is costly, so one index lookup first checks that a later tenant has a ready job.
    """
    first = _first_head(f"band = '{band}' AND tenant > {after}")
    following = _next_head(1, unless=_IS_OPEN)
    return f"""
        SELECT CASE WHEN ({first}) IS NOT NULL THEN (
            WITH RECURSIVE head(number) AS (SELECT ({first}) UNION ALL {following})
            SELECT jobs.tenant {_OPEN_HEADS}) END
    """


def _turn(band: str) -> str:
    """Return the query for the tenant whose turn it is in a band, after the one served last, wrapping."""
    following, first = _next_open_tenant(band, f":after_{band.lower()}"), _next_open_tenant(band, "''")
    return f"SELECT '{band}', coalesce(({following}), ({first}))"


# The first job of each lane that is open.
LANE_HEADS = f"""
    WITH RECURSIVE head(number) AS (SELECT ({_first_head("true")}) UNION ALL {_next_head()})
    SELECT {columns_of("jobs", TICKET)} {_OPEN_HEADS}
"""

# The same, but only of the tenants whose turn it is, one in each band.
NEXT_HEADS = f"""
    WITH RECURSIVE turn(band, tenant) AS ({" UNION ALL ".join(map(_turn, BANDS))}),
    head(number) AS (
        SELECT ({_first_head(_of_tenant("turn"))}) FROM turn
        UNION ALL {_next_head(2)})
    SELECT {columns_of("jobs", TICKET)} {_OPEN_HEADS}
"""

# taken: jobs that other transactions turned out to have; the next one of their lane stands for them.
_NOT_TAKEN = "AND {table}.number NOT IN ({{numbers:taken}})"


def _heads_of_tenants(which: str, but: str = "") -> str:
    """Return a WITH clause whose table `head` has the first job of each lane of the `:tenants`."""
    first = f"{_of_tenant('place')} {but.format(table='jobs')}"
    return f"""
        WITH RECURSIVE asked(tenant) AS ({{names:tenants}}),
        place(band, tenant) AS (
            SELECT 'H', tenant FROM asked {which} UNION ALL SELECT 'N', tenant FROM asked {which}
            UNION ALL SELECT 'L', tenant FROM asked {which}),
        head(number) AS (
            SELECT ({_first_head(first)}) FROM place
            UNION ALL {_next_head(2, but=but.format(table="later"))})
    """


# The first job of each open lane of the tenants that are asked for.
HEADS_OF_TENANTS = f"""
    {_heads_of_tenants("WHERE tenant NOT IN ({names:full_tenants})")}
    SELECT {columns_of("jobs", TICKET)} {_OPEN_HEADS}
"""

# Strict priority for some tenants: the best of the first jobs of their lanes.
BEST_OF_TENANTS = f"""
    {_heads_of_tenants("", but=_NOT_TAKEN)}
    SELECT jobs.number FROM {{jobs_of_heads}}
      AND (:any_type = 1 OR type IN ({{names:types}})) AND type NOT IN (SELECT type FROM paused)
    ORDER BY {columns_of("jobs", ORDER)} LIMIT 1
"""


def _first_of_each(lanes: str, within: str = "true") -> str:
    """Return the query for the first `:most` jobs of each open lane that the query `lanes` finds."""
    deeper = _next_along(LANE.split(", "), {name: f"jobs.{name}" for name in ORDER.split(", ")})
    return f"""
        WITH RECURSIVE head(number) AS ({lanes}),
        deep(number, place) AS (
            SELECT jobs.number, 1 {_OPEN_HEADS}
            UNION ALL
            SELECT CASE WHEN {within} THEN {deeper} END, deep.place + 1 FROM deep CROSS JOIN jobs
            WHERE jobs.number = deep.number AND deep.place < :most)
        SELECT {columns_of("jobs", TICKET)} FROM jobs WHERE number IN (SELECT number FROM deep) AND {within}
    """


# The first `:most` jobs of each open lane: that many polls can't take more from one lane.
FIRST_TICKETS = _first_of_each(f"SELECT ({_first_head('true')}) UNION ALL {_next_head()}")

# Those that come before the one asked about, of its own tenant in its own band, or of all lanes.
_BEFORE = f"({columns_of('jobs', ORDER)}) < (:rank0, :rank1, :rank2, :number)"
OWN_BEFORE = _first_of_each(
    f"SELECT ({_first_head('band = :band AND tenant = :tenant')}) UNION ALL {_next_head(2)}", _BEFORE
)
ALL_BEFORE = _first_of_each(f"SELECT ({_first_head('true')}) UNION ALL {_next_head()}", _BEFORE)


class LanePicker:
    """The picker for fair scheduling and limits: it runs `LaneSchedule` on each open lane's first job.

    Running jobs are counted from the database, so a limit is exact however many processes there are. Local to
    this object are the slot in the cycle, the tenants' turns and credits, and the dispatch limits, which adapt
    only to jobs that this object handed out.

    The cost of a pick does not grow with the number of jobs. With `RoundRobin` it grows with the closed lanes
    that it passes over on the way to the next tenant. With `DeficitRoundRobin`, or strict priority under
    limits, it grows with the number of lanes, that is, tenants times types. A poll for some tenants reads the
    lanes of these tenants alone.
    """

    def __init__(self, session: Session, schedule: LaneSchedule) -> None:
        self._session = session
        self._schedule = schedule
        self._order_of: dict[int, tuple[int, int]] = {}  # of what this object handed out: generation, order

    def pick(self, types: Asked, tenants: Asked, most_attempts: int | None = None) -> Job | None:
        """Return the next job that no other transaction has locked.

        This poll holds the lock `polls`, so a transaction that has locked a job is a sweep or a cancel.
        It can be waiting for a job that this poll has already taken, so the poll must not wait for it,
        or try the same job again.
        """
        self._count_running()
        heads, has_all_lanes = self._heads(types, tenants), False
        while True:
            self._schedule.reload(heads)
            position = self._schedule.save()
            number = self._schedule.pick(types, tenants)
            if number is None:
                return None
            job = self._session.job(statements.LOCK_READY, number)
            if job is None or (most_attempts is not None and job.attempts >= most_attempts):
                self._schedule.load(position)
            if job is not None:
                return job
            missed = next(head for head in heads if head.number == number)
            if not has_all_lanes:  # if its lane has no free job, the turn goes to another tenant
                heads, has_all_lanes = self._heads(types, tenants, all_lanes=True), True
            heads = [head for head in heads if (head.tenant, head.group) != (missed.tenant, missed.group)]
            heads += self._first_free(missed)

    def _first_free(self, missed: Ticket) -> list[Ticket]:
        """Lock and return the first job in a ticket's lane that nobody else has locked, if there is one."""
        band, type_, is_retry = missed.group
        lane = {"band": band, "tenant": missed.tenant, "type": type_, "is_retry": int(is_retry)}
        return list(map(ticket_from, self._session.read(FIRST_FREE, **lane)))

    def next_up(self, most: int, most_attempts: int) -> list[int]:
        """Return the numbers of the next `most` jobs, by making real picks and then undoing them."""
        spent = self._spent(most_attempts)
        deep, found = most, list[int]()
        while True:
            self._count_running()
            # A retry that its budget holds may be next once a first attempt has been handed out.
            tickets = self._read_open(FIRST_TICKETS, most=deep, held_types="[]")
            self._schedule.reload(tickets)
            found = self._schedule.next_up(most, spent)
            # Jobs that have had all their attempts are passed over, and others of their lanes come after them.
            passed = sum(ticket.group.is_retry and spent(ticket.number) for ticket in tickets)
            if deep >= most + passed:
                return found
            deep = most + passed

    def why_not(self, job: Job, now: int, most_attempts: int) -> str | None:
        """Return a message on what holds a job back or is ahead of it; None if the job is next."""
        if self.next_up(1, most_attempts) == [job.number]:
            return None
        self._count_running()
        place = ready_position(job, now, self._schedule.aging_millis)
        text = ALL_BEFORE if self._schedule.is_strict else OWN_BEFORE
        before = self._read_open(
            text, **place.rank(job.number), band=place.band, tenant=job.tenant, most=MOST_COUNTED + 1
        )
        self._schedule.reload(
            {ticket.number: ticket for ticket in (*self._heads(None, None), *before)}.values()
        )
        return self._schedule.why_not(job, now, self._spent(most_attempts))

    def _spent(self, most_attempts: int) -> Spent:
        return lambda number: self._session.jobs(statements.JOB, number=number)[0].attempts >= most_attempts

    def blocked_by_budget(self, job: Job) -> bool:
        """Return whether a ready job waits for the retry budget of its type."""
        if self._schedule.active.budget is None or job.attempts == 0:
            return False
        self._count_running()
        return self._schedule.blocked_by_budget(job)

    def started(self, job: Job) -> None:
        """Count a running job, and remember its number among this object's hand-outs."""
        self._schedule.started(job)
        self._order_of[job.number] = job.generation, self._schedule.active.running[job.number].order

    def ended(self, job: Job, outcome: Outcome, *, permanent: bool) -> None:
        """Adjust the dispatch limit by a job's outcome, if this object handed the job out."""
        generation, _ = self._order_of.pop(job.number, (None, 0))
        if generation == job.generation and job.number in self._schedule.active.running:
            self._schedule.ended(job, outcome, permanent=permanent)

    def left(self, tenant: str, place: Position) -> None:
        """Reset a tenant's credit once it has no ready job in a band: idle tenants don't keep credit."""
        band = place.band
        if self._schedule.keeps_credit and not self._session.read(HAS_READY, band=band, tenant=tenant):
            self._schedule.emptied(str(band), tenant)

    def _count_running(self) -> None:
        """Read the running jobs of all processes, and the paused types."""
        active, rows = self._schedule.active, self._session.read(RUNNING)
        known = {row[0]: self._order_of[row[0]] for row in rows if row[0] in self._order_of}
        # What another process has ended is nothing to learn from, and must not pile up here.
        self._order_of = {row[0]: known[row[0]] for row in rows if known.get(row[0], (None,))[0] == row[1]}
        active.reload(
            {
                number: Running(
                    GroupKey(band, type_, bool(is_retry)), tenant, self._order_of.get(number, (0, 0))[1]
                )
                for number, _, tenant, band, type_, is_retry in rows
            }
        )
        active.paused.clear()
        active.paused.update(row[0] for row in self._session.read(statements.PAUSED))

    def _heads(self, types: Asked, tenants: Asked, *, all_lanes: bool = False) -> list[Ticket]:
        """Return the first job of each open lane that could be next, or of all open lanes."""
        lasts = None if all_lanes else self._schedule.last_served()
        text = LANE_HEADS if lasts is None else NEXT_HEADS
        after = {f"after_{band.lower()}": last or "" for band, last in (lasts or {}).items()}
        text = text if tenants is None else HEADS_OF_TENANTS
        return self._read_open(text, **asked_values(types, tenants), **after)

    def _read_open(self, text: str, **values: object) -> list[Ticket]:
        """Run a query for ready jobs, leaving out those held back by pauses or limits; return tickets."""
        closed = self._schedule.active.closed()
        if closed.everyone:
            return []
        closed_now = {
            "full_bands": json.dumps(closed.bands),
            "full_tenants": json.dumps(closed.tenants),
            "closed_types": json.dumps(closed.types),
            "held_types": json.dumps(closed.types_of_retries),
        }
        all_open = int(set(closed_now.values()) == {"[]"})
        asked = asked_values(None, None) | closed_now | {"beyond": BEYOND_EVERY_NAME, "all_open": all_open}
        return list(map(ticket_from, self._session.read(text, **asked | values)))


def asked_values(types: Asked, tenants: Asked) -> dict[str, object]:
    """Return the parameters that say which types and tenants are asked for."""
    return {
        "any_type": int(types is None),
        "types": json.dumps(sorted(types or ())),
        "tenants": json.dumps(sorted(tenants or ())),
    }


def ticket_from(row: Row) -> Ticket:
    """Build a `Ticket` from a row of the `TICKET` columns."""
    number, band, type_, is_retry, tenant, cost, *rank = row
    return Ticket(number, GroupKey(band, type_, bool(is_retry)), tenant, cost, (*rank, number))
