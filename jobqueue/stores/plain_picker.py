"""Chooses the next job in a database under strict priority, which is the ready job with the smallest rank.

Usually the prefetch has locked the next jobs already, and `pick` takes them one by one. It has to search if
the poll asks for tenants, if a type is paused, or if a candidate turns out to be due. A search reads the first
ready job (the "head") of each type or lane, and locks the best.
"""

from collections.abc import Iterator
from dataclasses import replace
from operator import attrgetter

from jobqueue.model import Job, Outcome
from jobqueue.scheduling.lanes import NameFilter
from jobqueue.scheduling.strict import MAX_COUNTED_JOBS, PlainSchedule, place_in_line
from jobqueue.stores import lane_queries, statements
from jobqueue.stores.picker import filter_values, ticket_from
from jobqueue.stores.rows import Position
from jobqueue.stores.statements import ORDER
from jobqueue.stores.transaction import Session

# The body of the recursive table `kind`: each type that has a ready job, with one index lookup per type.
_READY_TYPES = """
    SELECT (SELECT type FROM jobs WHERE is_ready = 1 ORDER BY type LIMIT 1)
    UNION ALL
    SELECT (SELECT type FROM jobs WHERE is_ready = 1 AND type > kind.type ORDER BY type LIMIT 1)
    FROM kind WHERE kind.type IS NOT NULL
"""


def _build_first_per_type_query(types_query: str) -> str:
    """Return the query for the first ready job of each unpaused type that the SQL in `types_query` selects."""
    return f"""
        WITH RECURSIVE kind(type) AS ({types_query})
        SELECT {lane_queries.TICKET} FROM jobs WHERE number IN (
            SELECT (SELECT number FROM jobs WHERE {_build_type_filter_sql("kind.type")} LIMIT 1)
            FROM kind WHERE kind.type IS NOT NULL AND kind.type NOT IN (SELECT type FROM paused))
    """


def _build_type_filter_sql(type_: str) -> str:
    """Return the WHERE and ORDER BY for the ready jobs of one type, which is given as SQL."""
    # Two bounds rather than `=`, and the type in the order: else a planner may walk along all ready jobs
    # instead, in the hope of meeting one of this type soon.
    return f"is_ready = 1 AND jobs.type >= {type_} AND jobs.type <= {type_} ORDER BY jobs.type, {ORDER}"


HEADS_OF_ALL_TYPES = _build_first_per_type_query(_READY_TYPES)
HEADS_OF_SOME_TYPES = _build_first_per_type_query("{names:types}")

# {skip}: one round trip passes over all the jobs that others have locked.
LOCK_FIRST_FREE_OF_TYPE = f"""
    SELECT {statements.columns()} FROM jobs
    WHERE {statements.IS_SETTLED} AND {_build_type_filter_sql(":type")} LIMIT 1 {{skip}}
"""

# For `next_up`.
NEXT_IN_LINE = f"""
    SELECT number FROM jobs
    WHERE is_ready = 1 AND type NOT IN (SELECT type FROM paused) AND attempts < :most_attempts
    ORDER BY {ORDER} LIMIT :most
"""


def _build_ranks_ahead_conditions() -> Iterator[str]:
    """Yield the SQL conditions under which a job ranks ahead of a given job, one per sort column.

    The second is `jobs.rank0 = :rank0 AND jobs.rank1 < :rank1`.
    """
    columns = ORDER.split(", ")
    for index, name in enumerate(columns):
        ties = [f"jobs.{tied} = :{tied}" for tied in columns[:index]]
        yield " AND ".join([*ties, f"jobs.{name} < :{name}"])


# For each type one walk for each condition: a comparison of whole rows would go on through all that come after.
_EARLIER_OF_TYPE = " + ".join(
    f"""(SELECT count(*) FROM (
        SELECT 1 FROM jobs
        WHERE is_ready = 1 AND jobs.type = kind.type AND {earlier} AND attempts < :most_attempts
        LIMIT :most) AS earlier)"""
    for earlier in _build_ranks_ahead_conditions()
)
# For `why_not`: whether the `:type` is paused, and how many ready jobs rank ahead of the given one.
COUNT_BEFORE = f"""
    WITH RECURSIVE kind(type) AS ({_READY_TYPES})
    SELECT :type IN (SELECT type FROM paused), coalesce(sum({_EARLIER_OF_TYPE}), 0)
    FROM kind WHERE kind.type IS NOT NULL AND kind.type NOT IN (SELECT type FROM paused)
"""


class PlainPicker:
    """Chooses the next job under strict priority without limits, by taking the best-ranked ready job."""

    def __init__(self, session: Session, schedule: PlainSchedule) -> None:
        self._session = session
        self._schedule = schedule

    def pick(self, types: NameFilter, tenants: NameFilter, most_attempts: int | None = None) -> Job | None:  # noqa: ARG002 - no turns
        """Lock and return the best-ranked ready job of these types and tenants, skipping paused types."""
        session = self._session
        if tenants is None:
            # The prefetch has usually locked the next jobs already. Search only if it can have missed the best.
            if not session.cache.has_prefetched or (
                not session.cache.found.candidates and session.cache.found.may_be_more
            ):
                session.prefetch()
            found = session.cache.found
            if found.candidates:
                stored = session.stored(found.candidates.pop())
                assert stored is not None, "it was read together with its place in line"  # noqa: S101
                due_at = stored.position.due_at
                if due_at is None or due_at > session.swept_until:
                    return stored.job
                # The sweep had to skip it (see `IS_SETTLED`). The rest of this poll searches past it.
                session.cache.found = replace(found, candidates=[], may_be_more=False, must_search=True)
            elif not found.must_search:
                return None
        return self._lock_best_job(types, tenants)

    def _lock_best_job(self, types: NameFilter, tenants: NameFilter) -> Job | None:
        """Lock and return the best-ranked ready job that no other transaction has locked.

        This reads the first job of each type, or of each lane if `tenants` is given, and takes the best. If
        that job is locked, the first free job behind it is compared with the other first jobs instead.
        """
        if tenants is not None:
            heads_query, lock_query = lane_queries.HEADS_OF_TENANTS, lane_queries.LOCK_FIRST_FREE
        elif types is not None:
            heads_query, lock_query = HEADS_OF_SOME_TYPES, LOCK_FIRST_FREE_OF_TYPE
        else:
            heads_query, lock_query = HEADS_OF_ALL_TYPES, LOCK_FIRST_FREE_OF_TYPE
        rows = self._session.read(heads_query, **lane_queries.NOTHING_CLOSED, **filter_values(types, tenants))

        free_by_rank: dict[tuple[int, ...], Job] = {}
        for head in sorted(map(ticket_from, rows), key=attrgetter("rank")):
            if free_by_rank and min(free_by_rank) < head.rank:
                break
            lane = lane_queries.lane_of(head)._asdict()
            if job := self._session.job(lock_query, **lane, swept_until=self._session.swept_until):
                free_by_rank[self._session.rank_of(job)] = job
        return free_by_rank[min(free_by_rank)] if free_by_rank else None

    def next_up(self, most: int, most_attempts: int) -> list[int]:
        """Return the numbers of the next `most` jobs that polls would get, in order."""
        rows = self._session.read(NEXT_IN_LINE, most=most, most_attempts=most_attempts)
        return [row[0] for row in rows]

    def limits_reached(self) -> set[str]:
        """Return an empty set, because this picker has no limits on running jobs."""
        return set()

    def why_not(self, job: Job, now: int, most_attempts: int) -> str | None:  # noqa: ARG002 - others age
        """Return a message that the job's type is paused, or on how many jobs are ahead of the job.

        Return None if the job is next.
        """
        stored = self._session.stored(job.number)
        assert stored is not None, "the job was read in this turn"  # noqa: S101 - for the type checker
        ((is_paused, jobs_ahead),) = self._session.read(
            COUNT_BEFORE,
            **stored.position.rank(job.number),
            type=job.type,
            most=MAX_COUNTED_JOBS + 1,
            most_attempts=most_attempts,
        )
        return f"type {job.type} is paused" if is_paused else place_in_line(jobs_ahead)

    def blocked_by_budget(self, job: Job) -> bool:  # noqa: ARG002 - there is no budget
        """Return False, because this picker has no retry budget."""
        return False

    def started(self, job: Job) -> None:
        """Count the delivery in the statistics of the job's priority band."""
        self._schedule.started(job)

    def ended(self, job: Job, outcome: Outcome, *, permanent: bool) -> None:
        """Do nothing, because this picker doesn't count running jobs."""

    def left(self, tenant: str, place: Position) -> None:
        """Do nothing, because strict priority keeps no per-tenant state that would need a reset."""
