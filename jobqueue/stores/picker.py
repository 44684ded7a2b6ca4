"""Pickers: they choose the next job in a database, by the rules of `scheduling` over what SQL finds.

For each pick a fixed number of statements finds the first job of each lane that is open, and what runs. The
schedule itself then picks among them as it does in memory.

`DurableStore` calls a picker inside its transaction. A lane is the ready jobs with the same band, tenant, type
and `is_retry`; its head is its first job. A ticket is what the schedule needs to know about a job.

The plain picker's queries are here, and those that walk along lanes are in `lane_queries`.
"""

import json
from collections.abc import Iterator
from dataclasses import replace
from operator import attrgetter
from typing import Protocol

from jobqueue.model import Job, Outcome
from jobqueue.scheduling.lanes import Asked, GroupKey, Ticket
from jobqueue.scheduling.limits import Running
from jobqueue.scheduling.schedule import LaneSchedule
from jobqueue.scheduling.strict import MOST_COUNTED, PlainSchedule, Spent, place_in_line
from jobqueue.stores import lane_queries, statements
from jobqueue.stores.database import Row
from jobqueue.stores.rows import Position, ready_position
from jobqueue.stores.statements import ORDER
from jobqueue.stores.transaction import Session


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

# The body of the recursive table `kind`: each type that has a ready job, with one index lookup per type.
_READY_TYPES = """
    SELECT (SELECT type FROM jobs WHERE is_ready = 1 ORDER BY type LIMIT 1)
    UNION ALL
    SELECT (SELECT type FROM jobs WHERE is_ready = 1 AND type > kind.type ORDER BY type LIMIT 1)
    FROM kind WHERE kind.type IS NOT NULL
"""


def _heads_of_types(kinds: str) -> str:
    """Return the query for the first ready job of each type that `kinds` selects, unless it's paused."""
    return f"""
        WITH RECURSIVE kind(type) AS ({kinds})
        SELECT {lane_queries.TICKET} FROM jobs WHERE number IN (
            SELECT (SELECT number FROM jobs WHERE {_of_type("kind.type")} LIMIT 1)
            FROM kind WHERE kind.type IS NOT NULL AND kind.type NOT IN (SELECT type FROM paused))
    """


def _of_type(type_: str) -> str:
    """Return the WHERE and ORDER BY for the ready jobs of one type, which is given as SQL."""
    # Two bounds rather than `=`, and the type in the order: else a planner may walk along all ready jobs
    # instead, in the hope of meeting one of this type soon.
    return f"is_ready = 1 AND jobs.type >= {type_} AND jobs.type <= {type_} ORDER BY jobs.type, {ORDER}"


HEADS_OF_ALL_TYPES = _heads_of_types(_READY_TYPES)
HEADS_OF_SOME_TYPES = _heads_of_types("{names:types}")

# {skip}: one round trip passes over all the jobs that others have locked.
LOCK_FIRST_FREE_OF_TYPE = f"""
    SELECT {statements.columns()} FROM jobs
    WHERE {statements.IS_SETTLED} AND {_of_type(":type")} LIMIT 1 {{skip}}
"""

NEXT_IN_LINE = f"""
    SELECT number FROM jobs
    WHERE is_ready = 1 AND type NOT IN (SELECT type FROM paused) AND attempts < :most_attempts
    ORDER BY {ORDER} LIMIT :most
"""


def _conditions_for_earlier() -> Iterator[str]:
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
    for earlier in _conditions_for_earlier()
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
            # The prefetch has usually locked the next jobs already. Search only if it can have missed the best.
            if not session.has_prefetched or (not session.found.candidates and session.found.may_be_more):
                session.prefetch()
            found = session.found
            if found.candidates:
                stored = session.stored(found.candidates.pop())
                assert stored is not None, "it was read together with its place in line"  # noqa: S101
                due_at = stored.position.due_at
                if due_at is None or due_at > session.swept_until:
                    return stored.job
                # The sweep had to skip it (see `IS_SETTLED`). The rest of this poll searches past it.
                session.found = replace(found, candidates=[], may_be_more=False, must_search=True)
            elif not found.must_search:
                return None
        return self._best_of(types, tenants)

    def _best_of(self, types: Asked, tenants: Asked) -> Job | None:
        """Lock and return the best job that no other transaction has locked.

        It reads the head of each type, or for some tenants of each lane, and takes the best. If that one is
        locked, the first free job behind it stands in, and has to beat the other heads.
        """
        if tenants is not None:
            heads_query, lock_query = lane_queries.HEADS_OF_TENANTS, lane_queries.LOCK_FIRST_FREE
        elif types is not None:
            heads_query, lock_query = HEADS_OF_SOME_TYPES, LOCK_FIRST_FREE_OF_TYPE
        else:
            heads_query, lock_query = HEADS_OF_ALL_TYPES, LOCK_FIRST_FREE_OF_TYPE
        rows = self._session.read(heads_query, **_NOTHING_CLOSED, **asked_values(types, tenants))

        free_by_rank: dict[tuple[int, ...], Job] = {}
        for head in sorted(map(ticket_from, rows), key=attrgetter("rank")):
            if free_by_rank and min(free_by_rank) < head.rank:
                break
            lane = lane_queries.lane_of(head)._asdict()
            if job := self._session.job(lock_query, **lane, swept_until=self._session.swept_until):
                free_by_rank[_rank_of(self._session, job)] = job
        return free_by_rank[min(free_by_rank)] if free_by_rank else None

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


_NOTHING_CLOSED: dict[str, object] = {
    **dict.fromkeys(("full_bands", "full_tenants", "closed_types", "held_types"), "[]"),
    "all_open": 1,
    "beyond": lane_queries.BEYOND_EVERY_NAME,
}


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
        # The running jobs that this object handed out: by (number, generation), which hand-out it was, from 1.
        self._order_of: dict[tuple[int, int], int] = {}

    def pick(self, types: Asked, tenants: Asked, most_attempts: int | None = None) -> Job | None:
        """Return the next job that no other transaction has locked.

        The holder of a locked job can be frozen, so the poll never waits for it, or tries the same job again.
        The first free job of its lane takes its place, and the schedule picks again.
        """
        if self._schedule.active.counts_running:
            self._count_running()
        else:  # forget what an earlier call has counted; the queries leave out paused types themselves
            self._schedule.active.reload({})
            self._schedule.paused.clear()

        heads = self._heads(types, tenants)
        has_all_lanes = False
        locked: dict[int, Job] = {}  # the stand-ins that this transaction has locked, by number
        while True:
            self._schedule.reload(heads.values())
            turns = self._schedule.save()
            number = self._schedule.pick(types, tenants)
            if number is None:
                return None
            job = locked.get(number) or self._lock_first_free(heads[number])
            if job is not None and job.number == number:
                if most_attempts is not None and job.attempts >= most_attempts:
                    self._schedule.load(turns)  # it won't be handed out, so it uses up no turn
                return job

            # Somebody else has the picked job. Undo the turn, and replace its ticket, or drop its empty lane.
            self._schedule.load(turns)
            missed = heads.pop(number)
            if job is not None:
                locked[job.number] = job
                rank = _rank_of(self._session, job)
                heads[job.number] = Ticket(job.number, missed.group, job.tenant, job.cost, rank)
            elif not has_all_lanes:  # the turn can go to a tenant whose lanes haven't been read
                heads = self._heads(types, tenants, all_lanes=True)
                heads.pop(number, None)
                has_all_lanes = True

    def _lock_first_free(self, head: Ticket) -> Job | None:
        """Lock and return the first job in a ticket's lane that nobody else has locked, if there is one."""
        lane = lane_queries.lane_of(head)._asdict()
        return self._session.job(lane_queries.LOCK_FIRST_FREE, **lane, swept_until=self._session.swept_until)

    def take_turns(self, types: Asked, most: int) -> list[Ticket] | None:
        """Pick up to `most` jobs by round robin, from one query and without locks, for the fast path to claim.

        Return None if one lane gets so many of the picks that the query hasn't read enough of it.
        """
        query = lane_queries.NEXT_HEADS if most == 1 else lane_queries.NEXT_TICKETS
        values = _NOTHING_CLOSED | asked_values(types, None) | self._last_served()
        rows = self._session.read(query, **values, most=most)
        self._schedule.paused.clear()  # the query has left out the types that are paused now
        self._schedule.reload(map(ticket_from, rows))
        picked = self._schedule.take_turns(most)
        if most > 1:
            # A pick after a lane's last row could belong to a job that wasn't read. None follows the last pick.
            last_read = {number for number, *_, is_last_read in rows if is_last_read}
            if any(ticket.number in last_read for ticket in picked[: most - 1]):
                return None
        return picked

    def next_up(self, most: int, most_attempts: int) -> list[int]:
        """Return the numbers of the next `most` jobs, by making real picks and then undoing them."""
        spent = self._spent(most_attempts)
        depth = most
        while True:
            self._count_running()
            # A retry that its budget holds may be next once a first attempt has been handed out.
            tickets = self._read_open(lane_queries.FIRST_TICKETS, most=depth, held_types="[]")
            self._schedule.reload(tickets)
            found = self._schedule.next_up(most, spent)
            # Jobs that have had all their attempts are passed over, and others of their lanes come after them.
            passed = sum(ticket.group.is_retry and spent(ticket.number) for ticket in tickets)
            if depth >= most + passed:
                return found
            depth = most + passed

    def why_not(self, job: Job, now: int, most_attempts: int) -> str | None:
        """Return a message on what holds a job back or is ahead of it; None if the job is next."""
        if self.next_up(1, most_attempts) == [job.number]:
            return None
        self._count_running()
        place = ready_position(job, now, self._schedule.aging_millis)
        text = lane_queries.ALL_BEFORE if self._schedule.is_strict else lane_queries.OWN_BEFORE
        before = self._read_open(
            text, **place.rank(job.number), band=place.band, tenant=job.tenant, most=MOST_COUNTED + 1
        )
        tickets = self._heads(None, None) | {ticket.number: ticket for ticket in before}
        self._schedule.reload(tickets.values())
        return self._schedule.why_not(job, now, self._spent(most_attempts))

    def _spent(self, most_attempts: int) -> Spent:
        """Return a function that says whether the job with a number has used all its attempts."""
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
        if self._schedule.active.counts_running:
            self._order_of[job.number, job.generation] = self._schedule.active.running[job.number].order

    def ended(self, job: Job, outcome: Outcome, *, permanent: bool) -> None:
        """Adjust the dispatch limit by a job's outcome, if this object handed the job out."""
        is_ours = self._order_of.pop((job.number, job.generation), None) is not None
        if is_ours and job.number in self._schedule.active.running:
            self._schedule.ended(job, outcome, permanent=permanent)

    def left(self, tenant: str, place: Position) -> None:
        """Reset a tenant's credit once it has no ready job in a band: idle tenants don't keep credit."""
        band = place.band
        if self._schedule.keeps_credit and not self._session.read(
            lane_queries.HAS_READY, band=band, tenant=tenant
        ):
            self._schedule.emptied(str(band), tenant)

    def _count_running(self) -> None:
        """Read the running jobs of all processes, and the paused types."""
        active = self._schedule.active
        rows = self._session.read(lane_queries.RUNNING)
        running: dict[int, Running] = {}
        still_ours = {}
        for number, generation, tenant, band, type_, is_retry in rows:
            order = self._order_of.get((number, generation), 0)  # 0: another queue object handed it out
            if order:
                still_ours[number, generation] = order
            running[number] = Running(GroupKey(band, type_, bool(is_retry)), tenant, order)
        # Forget our jobs that another process has ended: `ended` is never called for them, so they'd pile up.
        self._order_of = still_ours
        active.reload(running)
        active.paused.clear()
        active.paused.update(row[0] for row in self._session.read(statements.PAUSED))

    def _heads(self, types: Asked, tenants: Asked, *, all_lanes: bool = False) -> dict[int, Ticket]:
        """Return the first job of each open lane that could be next, or of all open lanes, by number."""
        last_served = self._last_served()
        if tenants is not None:
            query = lane_queries.HEADS_OF_TENANTS
        elif last_served and not all_lanes:
            query = lane_queries.NEXT_HEADS
        else:
            query = lane_queries.LANE_HEADS
        heads = self._read_open(query, **asked_values(types, tenants), **last_served)
        return {head.number: head for head in heads}

    def _last_served(self) -> dict[str, object]:
        """Return the parameters that name the tenant each band served last; empty without round robin."""
        last_served = self._schedule.last_served() or {}
        return {f"after_{band.lower()}": tenant or "" for band, tenant in last_served.items()}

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
        # Defaults for every parameter first; what is closed now, and then the caller's values, override them.
        asked = _NOTHING_CLOSED | asked_values(None, None) | closed_now | {"all_open": all_open}
        return list(map(ticket_from, self._session.read(text, **asked | values)))


def _rank_of(session: Session, job: Job) -> tuple[int, ...]:
    """Return the rank of a ready job that this transaction has locked, as a `Ticket` has it."""
    stored = session.stored(job.number)
    assert stored is not None, "it was read when it was locked"  # noqa: S101 - for the type checker
    return tuple(stored.position.rank(job.number).values())


def asked_values(types: Asked, tenants: Asked) -> dict[str, object]:
    """Return the parameters that say which types and tenants are asked for."""
    return {
        "any_type": int(types is None),
        "types": json.dumps(sorted(types or ())),
        "tenants": json.dumps(sorted(tenants or ())),
    }


def ticket_from(row: Row) -> Ticket:
    """Build a `Ticket` from a row that begins with the `TICKET` columns."""
    number, band, type_, is_retry, tenant, cost, rank0, rank1, rank2, *_ = row
    return Ticket(number, GroupKey(band, type_, bool(is_retry)), tenant, cost, (rank0, rank1, rank2, number))
