"""The durable queue: `JobQueue` over tables in a database, with a fast path for the usual calls.

The first half of the class connects `JobQueue` to a pool of `DurableStore`s, which is all that the general path
needs. The second half overrides submit, poll and complete to try `fast_path` first. A fast write that returns
no rows has changed nothing, and the call falls back to the general path.
"""

import json
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager
from functools import partial
from typing import Any, TypeVar

from jobqueue.arguments import (
    LARGEST_INTEGER,
    Document,
    check_document,
    check_integer,
    check_name,
    check_string,
)
from jobqueue.batches import Refusal, Report, success_of
from jobqueue.clock import LONGEST_STANDSTILL_MILLIS, ManualClock, SystemClock, TimeSource
from jobqueue.errors import StaleTokenError, StoreError
from jobqueue.events import EventLog, Subscriber
from jobqueue.ids import id_of
from jobqueue.lifecycle import Lifecycle
from jobqueue.locks import release_all
from jobqueue.model import Lease, band_of
from jobqueue.queue import JobQueue
from jobqueue.retry import RetryPolicy
from jobqueue.scheduling.lanes import Asked
from jobqueue.scheduling.schedule import LaneSchedule
from jobqueue.scheduling.strict import PlainSchedule
from jobqueue.store import CHANGING, READING, SUBMITTING, Access, Store, access_of_poll, access_of_submits
from jobqueue.stores import fast_path, statements
from jobqueue.stores.connections import Connection, Connections
from jobqueue.stores.database import Columns, Database, DeadlockError, Held, Row, Values
from jobqueue.stores.durable_store import DurableStore
from jobqueue.stores.fast_path import Decision
from jobqueue.stores.joined_submit import submit_joined
from jobqueue.stores.notifications import WaitingDispatcher
from jobqueue.stores.picker import LanePicker, Picker, PlainPicker
from jobqueue.stores.statements import ROWS_AT_ONCE
from jobqueue.stores.transaction import Session
from jobqueue.submission import JobRequest, Submission, job_request

T = TypeVar("T")
Writer = Callable[[Database, Columns, Values, T], list[Row]]
"""The type of a fast-path write: a `Dialect`'s `submit`, `claim` or `complete` method."""
Wanted = tuple[int, Asked]
"""What a poll asks for: how many jobs at most, and of which types."""

_COMPLETING = Access(job_id="", operation="complete")  # like any call about a job, it can use any connection
_POLLING_LANES = Access(polls=True, needs="lanes")
_FAST_LIMIT_MILLIS = LARGEST_INTEGER // 2
"""The fast path's limit for instants and durations: below it, their sum can't exceed `LARGEST_INTEGER`."""


class StoreClock(SystemClock):
    """The database's clock, which is the same for all that use the database."""

    def __init__(self, queue: "DurableQueue") -> None:
        self._queue = queue

    def now(self) -> int:
        """Return the database's time in milliseconds since the epoch, as of a transaction's prefetch."""
        connection = self._queue._connections.current  # noqa: SLF001 - it is a part of it
        session = connection.session
        if not session.is_open:
            with session(READING):
                session.prefetch()
        elif not session.has_prefetched:
            session.prefetch(connection.now)
        if session.newest is None:
            raise StoreError("the database gave no time")
        return session.newest


class DurableQueue(JobQueue):
    """A queue whose jobs outlive the process: same operations, same answers; `open_queue` makes one.

    Jobs, attempts, audit and pauses are in the database. Events are not: a log knows what this object did
    since it was opened. The scheduler's place in its cycle, turns, credits, and what a dispatch limit has
    learnt belong to this object and start again with it: with several processes, shares hold for what each of
    them hands out. Limits and budgets count what runs in the database, and hold for all together, if all are
    opened with the same options.

    Many threads can use an object, and so can a child after a fork, which connects again. With several
    `connections` to a server, threads work side by side: see `Connections`.
    """

    def __init__(
        self, database: Database, time: TimeSource, policy: RetryPolicy, *, connections: int = 1, **options: Any
    ) -> None:
        self._database = database
        # Whether "now" is read from the server's clock. A file has none, and a manual clock isn't replaced.
        self._asks_database = database.dialect.clock != "NULL" and isinstance(time, SystemClock)
        # Only the database's clock is read again after a row lock. With any other clock, a thread that waited
        # for another connection's lock would act at a stale instant, so all threads share one connection.
        self._most_connections = check_integer("connections", connections, low=1) if self._asks_database else 1
        try:
            super().__init__(StoreClock(self) if self._asks_database else time, policy, **options)
            with database.patiently():
                self._begin_where_the_store_is()
        except BaseException:
            database.close()
            raise
        # The fast path is off where an option needs to see each job.
        schedule = self._session.schedule
        self._completes_fast = (
            self._options.lifecycle is Lifecycle
            and self._keep_finished is None
            and not schedule.depends_on_order
        )
        self._submits_fast = self._completes_fast and self._admits is None
        counts_running = isinstance(schedule, LaneSchedule) and schedule.active.counts_running
        self._polls_fast = self._completes_fast and not counts_running

    def _open_store(self, log: EventLog | None) -> Store:
        """Open the database, and return the store of its first connection."""
        self._database.open()  # here, when all arguments have been checked
        schedule = self._options.schedule()
        first = self._connection(self._database, WaitingDispatcher(log), schedule)
        self._session = first.session
        self._fair_picker = LanePicker(first.session, schedule) if isinstance(schedule, LaneSchedule) else None
        self._connections = Connections(first, self._extra_connection, self._most_connections)
        return first.store

    def _transaction(self, access: Access) -> AbstractContextManager[object]:
        """Return a context manager for one transaction, on a pooled connection if there are several."""
        return self._session(access) if self._most_connections == 1 else self._connections.transaction(access)

    def _connection(
        self, database: Database, dispatcher: WaitingDispatcher, schedule: PlainSchedule | LaneSchedule
    ) -> Connection:
        """Build a connection's session, picker and store, and request the indexes that the options need."""
        options = self._options
        session = Session(database, dispatcher, schedule, options, None if self._asks_database else self._time)
        needs = {
            "lanes": isinstance(schedule, LaneSchedule),
            "figures": options.limits.limits_submits,
            "finished": options.keep_finished is not None,
        }
        for need, is_needed in needs.items():
            if is_needed:
                session.indexes.ask_for(need)
        picker: Picker = (
            LanePicker(session, schedule)
            if isinstance(schedule, LaneSchedule)
            else PlainPicker(session, schedule)
        )
        store = DurableStore(session, picker, self._lifecycle, options.key_life_millis, self._transaction)
        return Connection(session, store)

    def _extra_connection(self) -> Connection:
        """Return an extra connection for the pool. Fair scheduling and events stay on the first connection."""
        schedule = self._session.schedule
        if isinstance(schedule, LaneSchedule):
            schedule = self._options.schedule()
        made = self._connection(self._database.again(), WaitingDispatcher(None), schedule)
        made.session.record_refusal = self._session.record_refusal
        made.session.aging_millis = self._session.aging_millis
        return made

    # Each connection has its own store and newest instant; a thread sees those of the connection that it uses.

    @property
    def _store(self) -> Store:
        return self._connections.current.store

    @_store.setter
    def _store(self, store: Store) -> None:
        """Ignore the assignment: `_open_store` has already put the store in the first connection."""

    @property
    def _now(self) -> int:
        return self._connections.current.now

    @_now.setter
    def _now(self, now: int) -> None:
        self._connections.current.now = now

    def subscribe(self, subscriber: Subscriber) -> Callable[[], None]:
        """Call `subscriber` with every later event. While subscribed, all threads share one connection."""
        # Between transactions: one that began without a listener hasn't read all that events need.
        with self._connections.alone(), self._session.lock:
            return super().subscribe(subscriber)

    def oldest_transaction_millis(self) -> int | None:
        """Return the age in milliseconds of the database's oldest other open transaction, or None.

        A long one, such as a backup, can make polls on a server slower and slower until it ends.
        """
        with self._session(READING):
            ((millis,),) = self._session.read(f"SELECT {self._database.dialect.oldest_transaction}")
        return None if millis is None else int(millis)

    def close(self) -> None:
        """Close the connections; the queue can still be used, and connects again."""
        self._session.notifier.close()
        for connection in self._connections.all:
            with connection.session.lock:  # not under another thread's statement
                connection.session.database.close()

    def _begin_where_the_store_is(self) -> None:
        """Read the store's latest instant, and the `aging_millis` that its ready jobs were ranked with.

        A queue without aging uses the store's setting until it polls or is asked which job is next. So a
        producer with default options doesn't stop jobs from aging for the workers.
        """
        with self._session(READING):  # it reads every job, and holds nobody up
            (newest,) = self._session.read(statements.NEWEST)[0]
            ((self._session.aging_millis,),) = self._session.read(statements.AGING)
        if newest is not None:
            self._now = max(self._now, newest)
        self._has_unlogged_jobs = newest is not None
        if self._session.schedule.aging_millis is not None:
            self._use_own_aging()

    def _use_own_aging(self) -> None:
        """Have the ready jobs ranked again if the store's `aging_millis` differs from this queue's."""
        aging_millis = self._session.schedule.aging_millis
        if self._session.aging_millis != aging_millis:
            with self._session(CHANGING), self._database.patiently():
                self._session.write(statements.PLACE_ANEW)
                # `totals` is locked after the jobs: see the order of locks in `transaction`.
                self._session.write(statements.REMEMBER_AGING, aging_millis=aging_millis)
            for connection in self._connections.all:
                connection.session.aging_millis = aging_millis

    def next_up(self, n: int) -> list[str]:  # noqa: D102 - `JobQueue` has the docstrings
        self._use_own_aging()
        return super().next_up(n)

    def why_not(self, job_id: str) -> str:  # noqa: D102
        self._use_own_aging()
        return super().why_not(job_id)

    def _clock_went_back(self, now: int) -> None:
        super()._clock_went_back(now)
        if self._now == now:  # the queue has followed the clock back, so the session must too
            self._connections.current.session.newest = now

    def _fresh(self, clock: ManualClock) -> JobQueue:
        if self._has_unlogged_jobs:
            raise ValueError(
                "replay: the store had jobs before this log began, or got one with connection=, "
                "so the log cannot rebuild them"
            )
        return super()._fresh(clock)

    def _submit_joined(self, connection: object, request: JobRequest) -> Submission:
        # The queue's time doesn't go back, unless a wall clock has been set back by a lot.
        now = self._connections.first.now
        if not self._asks_database:
            reading = check_integer("time.now()", self._time.now())
            was_ahead = isinstance(self._time, SystemClock) and reading < now - LONGEST_STANDSTILL_MILLIS
            now = reading if was_ahead else max(now, reading)
        done = submit_joined(connection, request, self._session, self._lifecycle, self._options.limits, now)
        self._has_unlogged_jobs = True
        return done

    # -- the fast path: each of these takes the general path unless the call is a usual one --------------

    def submit(  # noqa: D102 - `JobQueue` has the docstrings
        self,
        type: str,
        payload: Document | None = "",
        priority: int = 0,
        run_at_millis: int | None = None,
        *,
        tenant: str = "default",
        deadline_millis: int | None = None,
        cost: int = 1,
        connection: object = None,
    ) -> str:
        request = job_request(type, payload, priority, run_at_millis, tenant, deadline_millis, cost)
        if run_at_millis is not None:
            self._check_unit(run_at_millis)
        if connection is not None:
            return self._submit_joined(connection, request).job_id
        is_usual = self._submits_fast and not _has_conditions(request)
        if is_usual and (rows := self._submit_fast(fast_path.kind_of(request), [request.payload])):
            ((_now, number),) = rows
            return id_of(number)
        with self._store.transaction(access_of_submits(request)):
            self._expire_due()
            return self._accept(request, self._now)

    def poll(  # noqa: D102
        self,
        worker_id: str,
        lease_millis: int,
        *,
        types: Iterable[str] | None = None,
        tenants: Iterable[str] | None = None,
    ) -> Lease | None:
        leases = self.poll_many(worker_id, lease_millis, 1, types=types, tenants=tenants)
        return leases[0] if leases else None

    def poll_many(  # noqa: D102
        self,
        worker_id: str,
        lease_millis: int,
        limit: int,
        *,
        types: Iterable[str] | None = None,
        tenants: Iterable[str] | None = None,
        enough_characters: int | None = None,
    ) -> list[Lease]:
        worker_id = check_name("worker_id", worker_id)
        lease_millis = check_integer("lease_millis", lease_millis, low=1)
        limit = check_integer("limit", limit, low=1)
        access = access_of_poll(types, tenants)
        self._use_own_aging()
        # The statement doesn't count characters. That's fine for one job: the first is always handed out.
        is_small = limit <= ROWS_AT_ONCE if enough_characters is None else limit == 1 and enough_characters > 0
        if is_small and (leases := self._poll_fast(worker_id, lease_millis, limit, access)) is not None:
            return leases
        asked: Values = {"types": access.types, "tenants": access.tenants}
        return super().poll_many(worker_id, lease_millis, limit, **asked, enough_characters=enough_characters)

    def complete(self, job_id: str, token: str, result: Document | None = None) -> None:  # noqa: D102
        text = None if result is None else check_document("result", result)
        job_id, token = check_string("job_id", job_id), check_string("token", token)
        outcomes = self._complete_fast([Report(job_id, token, text)])
        if not outcomes:
            super().complete(job_id, token, text)
        elif outcomes[0] is not None:
            raise outcomes[0]

    @property
    def saves_commits(self) -> bool:
        """Whether `complete_and_poll` is faster than the two calls; only then does a worker use it."""
        return self._database.dialect.commits_cost_most

    @property
    def why_writes_wait(self) -> str:
        """The likely cause and cure, for a worker's log, when a renewal waited until its lease expired."""
        return self._database.dialect.why_writes_wait

    def complete_and_poll(
        self, done: Lease, result: str | None, lease_millis: int, types: Iterable[str]
    ) -> list[Lease]:
        """Complete a job, and lease the next one to the same worker, in one transaction.

        Returns:
            The new lease, if a job was ready. If the completion is refused, nothing is leased.
        """
        report = success_of((done.job_id, done.token, result))
        lease_millis = check_integer("lease_millis", lease_millis, low=1)
        # Without an operation's name, the store reads all columns: the completion needs other ones than a poll.
        access = access_of_poll(types, None)._replace(operation="")
        self._use_own_aging()
        held = fast_path.completions_of([report]) if self.saves_commits else []
        if held and (leases := self._poll_fast(done.worker_id, lease_millis, 1, access, held)) is not None:
            return leases
        with self._store.transaction(access):
            self._expire_due()
            self._complete(report, self._now)
            lease = self._hand_out(done.worker_id, lease_millis, access, self._now)
        return [] if lease is None else [lease]

    def _poll_fast(
        self, worker_id: str, lease_millis: int, limit: int, access: Access, held: list[Held] | None = None
    ) -> list[Lease] | None:
        """Poll on the fast path, first completing the jobs in `held`; return None to fall back."""
        types = access.types
        is_paused = types is None and self._session.is_paused
        if (
            not self._polls_fast
            or access.tenants is not None
            or lease_millis >= _FAST_LIMIT_MILLIS
            or is_paused
        ):
            return None
        decision = fast_path.leased(self._lifecycle, worker_id, lease_millis)
        claim = partial(self._complete_and_claim, held) if held else self._claim
        if self._fair_picker is not None:
            access = _POLLING_LANES
        rows = self._apply(access, decision, claim, (limit, types))
        if not rows:
            return None
        jobs = [row for row in rows if row[1] is not None]  # without a job, one row has only the instant
        if isinstance(schedule := self._session.schedule, PlainSchedule):  # a fair one counts as it picks
            for *_, priority in jobs:
                schedule.handed_out[band_of(priority)] += 1
        return [fast_path.lease_from(row, decision.values) for row in jobs]

    def _claim(self, database: Database, columns: Columns, values: Values, wanted: Wanted) -> list[Row]:
        """Lease the next jobs: the first in line, or in fair order the first of the lanes whose turn it is."""
        limit, types = wanted
        if self._fair_picker is None:
            names = None if types is None else json.dumps([*types])
            return database.dialect.claim(database, columns, values, (limit, names, self.max_attempts))
        tickets = self._fair_picker.take_turns(types, limit)
        if tickets is None:
            return []
        values["most_attempts"] = self.max_attempts
        return database.dialect.claim_picked(database, columns, values, tickets)

    def _complete_and_claim(
        self, held: list[Held], database: Database, columns: Columns, values: Values, wanted: Wanted
    ) -> list[Row]:
        """Complete jobs, then lease the next ones; return no rows, for a rollback, if either step can't."""
        completed = fast_path.completed(self._lifecycle)
        rows = database.dialect.complete(database, completed.columns, values | completed.values, held)
        return rows and self._claim(database, columns, values, wanted)

    def _submit_each(self, requests: list[JobRequest | ValueError]) -> list[str | Submission | Refusal]:
        usual = [asked for asked in requests if isinstance(asked, JobRequest) and not _has_conditions(asked)]
        kinds = {fast_path.kind_of(asked) for asked in usual}
        is_usual = self._submits_fast and len(kinds) == 1 and len(usual) == len(requests) <= ROWS_AT_ONCE
        if is_usual and (rows := self._submit_fast(kinds.pop(), [asked.payload for asked in usual])):
            return [id_of(number) for _, number in sorted(rows)]
        return super()._submit_each(requests)

    def _complete_each(self, reports: list[Report | ValueError]) -> list[Refusal | None]:
        return self._complete_fast(reports) or super()._complete_each(reports)

    def _submit_fast(self, kind: tuple[Any, ...], payloads: list[str]) -> list[Row]:
        """Return the instant and number of each new job; no rows if the general path has to submit them."""
        decision = fast_path.submitted(self._lifecycle, kind, self._session.aging_millis)
        return self._apply(SUBMITTING, decision, self._database.dialect.submit, payloads)

    def _complete_fast(self, reports: list[Report | ValueError]) -> list[Refusal | None]:
        """Complete jobs on the fast path; return each report's error or None, or [] to fall back."""
        held = fast_path.completions_of(reports)
        if not self._completes_fast or not 0 < len(held) <= ROWS_AT_ONCE:
            return []
        decision = fast_path.completed(self._lifecycle)
        rows = self._apply(_COMPLETING, decision, self._database.dialect.complete, held)
        if not rows:
            return []
        outcomes: list[Refusal | None]
        ((_now, outcomes),) = rows
        for outcome in outcomes:
            if isinstance(outcome, StaleTokenError):
                self._recorder.counts["refused_tokens"] += 1
        return outcomes

    def _apply(self, access: Access, decision: Decision, write: Writer[T], asked: T) -> list[Row]:
        """Run a fast-path write in its own transaction; return its rows, or [] to fall back.

        The first column of each row is the instant of the write.
        """
        if self._dispatcher.listening:
            return []
        if self._most_connections == 1:
            return self._apply_over(self._connections.first, access, decision, write, asked)
        with self._connections.chosen(access) as connection:
            return self._apply_over(connection, access, decision, write, asked)

    def _apply_over(
        self, connection: Connection, access: Access, decision: Decision, write: Writer[T], asked: T
    ) -> list[Row]:
        """Run a fast-path write on this connection, bypassing its row cache, scheduler and events."""
        session = connection.session
        database = connection.session.database
        turns_to_restore = None
        session.lock.acquire()
        try:
            # Ctrl-C can leave a transaction open, which the general path cleans up. And somebody can have
            # subscribed while this thread waited for the lock.
            if session.is_open or self._dispatcher.listening:
                return []
            if access.needs:
                session.indexes.provide(access.needs)
            if access.polls:  # a fair pick advances the schedule, which a rollback must undo
                turns_to_restore = session.schedule.save()
            database.begin()
            now = self._read_own_clock(connection)
            values = {**decision.values, "now": now, "asks_server": int(self._asks_database)}
            if now < _FAST_LIMIT_MILLIS and (rows := write(database, decision.columns, values, asked)):
                database.commit()
                turns_to_restore = None
                written_at = rows[0][0]
                if written_at < now:
                    self._clock_went_back(written_at)
                connection.now = written_at
                return rows
        except DeadlockError:
            pass  # the general path tries again
        finally:
            try:
                database.rollback()  # whatever isn't committed
                if turns_to_restore is not None:
                    session.schedule.load(turns_to_restore)
            finally:
                release_all(session.lock)
        return []

    def _read_own_clock(self, connection: Connection) -> int:
        """Return the connection's newest instant, after reading the queue's clock unless it's the server's."""
        if not self._asks_database:
            reading = check_integer("time.now()", self._time.now())
            if reading < connection.now - LONGEST_STANDSTILL_MILLIS:
                self._clock_went_back(reading)
            connection.now = max(connection.now, reading)
        return connection.now


def _has_conditions(asked: JobRequest) -> bool:
    """Return whether a request has a run_at, a deadline or a request key, which rule out the fast path."""
    return asked.run_at_millis is not None or asked.deadline_millis is not None or asked.request_key is not None
