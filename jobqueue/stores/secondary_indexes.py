"""Indexes that a store creates when a call first needs them.

An index answers one question quickly, and makes every write slower: with all of these, an operation on a
file writes 11 pages instead of 3. Most queues only submit, poll and report. So a new store has just the
indexes for that. The others are made by the first transaction that says it needs them, such as that for a page
of the board. For a million jobs this takes some seconds, in which nobody writes.

The columns `rank0` to `rank2` give a ready job's place in line, and `finish_order` numbers the finished jobs.
A *lane* is the ready jobs with the same band, tenant, type and `is_retry`.
"""

import logging
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from jobqueue.clock import MonotonicClock
from jobqueue.errors import StoreError
from jobqueue.store import Need
from jobqueue.stores.database import Database
from jobqueue.stores.lane_walk import IS_IN_GROUP

_logger = logging.getLogger(__name__)

_MILLIS_BETWEEN_TRIES = 10_000
"""The wait before retrying a failed index creation; each try can block other writers for a second."""

_BY_STATUS = "CREATE INDEX IF NOT EXISTS jobs_by_status ON jobs (status, number)"


class IndexGroup(NamedTuple):
    """The indexes that one kind of query needs.

    `last_index` is created last, so its presence shows that all of them exist.
    """

    last_index: str
    statements: Sequence[str]


NEEDS: Mapping[Need, IndexGroup] = {
    # A poll for some types reads their first entries.
    "types": IndexGroup(
        "jobs_by_type",
        ["CREATE INDEX jobs_by_type ON jobs (type, rank0, rank1, rank2, number) WHERE is_ready = 1"],
    ),
    # Fair scheduling: the first entry of each lane, from lane to lane, without the jobs in between; what runs.
    "lanes": IndexGroup(
        "jobs_of_groups",
        [
            _BY_STATUS,
            """
            CREATE INDEX IF NOT EXISTS jobs_in_lanes
            ON jobs (band, tenant, type, is_retry, rank0, rank1, rank2, number)
            WHERE is_ready = 1
            """,
            # The tenants that wait with one type, without those of other types in between.
            f"CREATE INDEX jobs_of_groups ON jobs (type, band, is_retry, tenant) WHERE {IS_IN_GROUP}",
        ],
    ),
    # A page of the jobs in one state, of one tenant or type. Those that run are few and found by their state:
    # without them a poll and a report write one page of each index, not two.
    "lists": IndexGroup(
        "jobs_by_kind",
        [
            _BY_STATUS,
            "CREATE INDEX jobs_by_tenant ON jobs (tenant, status, number) WHERE status <> 'RUNNING'",
            "CREATE INDEX jobs_by_kind ON jobs (type, status, number) WHERE status <> 'RUNNING'",
        ],
    ),
    # Finished jobs to delete: one index for those without a request key, and one by age for those with a key.
    "finished": IndexGroup(
        "jobs_bound",
        [
            _BY_STATUS,
            """
            CREATE INDEX jobs_free ON jobs (request_key, finish_order)
            WHERE finish_order IS NOT NULL AND request_key IS NULL
            """,
            """
            CREATE INDEX jobs_bound ON jobs (submitted_at)
            WHERE finish_order IS NOT NULL AND request_key IS NOT NULL
            """,
        ],
    ),
    # The queue's statistics. `_create_index_group` also runs the dialect's `start_counting`, which creates
    # `jobs_by_age`.
    "figures": IndexGroup("jobs_by_age", [_BY_STATUS]),
}


class SecondaryIndexes:
    """Creates secondary indexes when a call first needs them.

    A *need* is a key of `NEEDS`, which names a group of indexes.

    Creating an index can fail, as on a full disk or during another client's long write. Queries are then slower
    but still correct, so no call fails. The first failure is logged, and the creation is retried later.

    Args:
        database: the connection to create them over.
        has: the needs whose indexes are known to exist.
    """

    def __init__(self, database: Database, has: Iterable[Need] = ()) -> None:
        self._database = database
        self.has = set(has)
        self.missing: set[Need] = set()
        self._clock = MonotonicClock()
        self._next_try = 0  # stays 0 until the first failure

    def ask_for(self, need: Need) -> None:
        """Note that the indexes named by `need` must be created before the next transaction, if missing."""
        if need not in self.has:
            self.missing.add(need)

    def provide(self, need: Need) -> None:
        """Create the group of indexes named by `need` now, if it's missing.

        Call this outside a transaction.
        """
        self.ask_for(need)
        if self.missing:
            self.make()

    def make(self) -> None:
        """Create the requested indexes that are still missing.

        Call this outside a transaction.
        """
        if self._clock.now() < self._next_try:
            return
        for need in sorted(self.missing):
            try:
                self._create_index_group(need)
            except StoreError as error:
                if not self._next_try:
                    _logger.warning(
                        "No index for %s yet, so those queries are slower: %s", need, error.__cause__ or error
                    )
                self._next_try = self._clock.now() + _MILLIS_BETWEEN_TRIES
                return
            self.missing.remove(need)
            self.has.add(need)

    def _create_index_group(self, need: Need) -> None:
        """Create the group of indexes named by `need` in its own transaction, unless the group exists."""
        database = self._database
        dialect = database.dialect
        group = NEEDS[need]
        try:
            database.begin_reading()  # usually it's there, and a reader must not wait for a writer to see that
            if not self._index_exists(group.last_index):
                database.commit()
                database.begin_briefly()  # a write transaction that waits only briefly for other writers
                database.lock("schema")
            # Check again: another process can have created them while this one waited for the lock.
            if not self._index_exists(group.last_index):
                counting = dialect.start_counting if need == "figures" else ()
                with database.patiently():  # without the usual time limit for a statement
                    for text in (*dialect.lock_all, *group.statements, *counting):
                        database.write(dialect.sql(text), {})
            database.commit()
        except BaseException:
            database.rollback()
            raise

    def _index_exists(self, index: str) -> bool:
        ((exists,),) = self._database.read(self._database.dialect.sql("SELECT {has_index}"), {"name": index})
        return bool(exists)
