"""The durable queue: `JobQueue` over tables in a database."""

from collections.abc import Callable
from typing import Any

from jobqueue.arguments import check_integer
from jobqueue.clock import ManualClock, SystemClock, TimeSource
from jobqueue.errors import StoreError
from jobqueue.events import EventLog, Subscriber
from jobqueue.queue import JobQueue
from jobqueue.retry import RetryPolicy
from jobqueue.scheduling.schedule import LaneSchedule
from jobqueue.scheduling.strict import PlainSchedule
from jobqueue.store import CHANGING, READING, Store
from jobqueue.stores import statements
from jobqueue.stores.connections import Connection, Connections
from jobqueue.stores.database import Database
from jobqueue.stores.notifications import WaitingDispatcher
from jobqueue.stores.picker import LanePicker, Picker, PlainPicker
from jobqueue.stores.session import Session
from jobqueue.stores.table import DurableStore


class StoreClock:
    """The database's clock, which is the same for all that use the database."""

    def __init__(self, queue: "DurableQueue") -> None:
        self._queue = queue

    def now(self) -> int:
        """Return the database's time in milliseconds since the epoch, as of a transaction's first look."""
        connection = self._queue._connections.current  # noqa: SLF001 - it is a part of it
        session = connection.session
        if not session.is_open:
            with session(READING):
                session.look()
        elif not session.has_looked:
            session.look(connection.now)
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
    `connections`, which PostgreSQL has, threads work side by side: see `Connections`.
    """

    def __init__(
        self, database: Database, time: TimeSource, policy: RetryPolicy, *, connections: int = 1, **options: Any
    ) -> None:
        self._database = database
        self._asks_database = database.dialect.clock != "NULL" and isinstance(time, SystemClock)
        # Only the database's clock is read after each lock. By another one, who waited could begin in the past.
        self._most = check_integer("connections", connections, low=1) if self._asks_database else 1
        try:
            super().__init__(StoreClock(self) if self._asks_database else time, policy, **options)
            self._begin_where_the_store_is()
        except BaseException:
            database.close()
            raise

    def _open_store(self, log: EventLog | None) -> Store:
        """Return tables in the database, and its transactions."""
        self._database.open()  # here, when all arguments have been checked
        schedule = self._options.schedule()
        first = self._connection(self._database, WaitingDispatcher(log), schedule)
        self._session = first.session
        self._connections = Connections(first, self._another, self._most)
        if self._most > 1:  # else a transaction needs nobody who chooses a connection for it
            first.store.transaction = self._connections.transaction
        return first.store

    def _connection(
        self, database: Database, dispatcher: WaitingDispatcher, schedule: PlainSchedule | LaneSchedule
    ) -> Connection:
        options = self._options
        session = Session(database, dispatcher, schedule, options, None if self._asks_database else self._time)
        needs = {
            "lanes": isinstance(schedule, LaneSchedule),
            "figures": options.limits.limits_submits,
            "finished": options.keep_finished is not None,
        }
        for need in (name for name, is_needed in needs.items() if is_needed):
            session.indexes.ask_for(need)
        picker: Picker = (
            LanePicker(session, schedule)
            if isinstance(schedule, LaneSchedule)
            else PlainPicker(session, schedule)
        )
        return Connection(session, DurableStore(session, picker, self._lifecycle, options.key_life_millis))

    def _another(self) -> Connection:
        """Return one more connection; polls in turns, and events, are for the first alone."""
        schedule = self._session.schedule
        if isinstance(schedule, LaneSchedule):
            schedule = self._options.schedule()
        made = self._connection(self._database.again(), WaitingDispatcher(None), schedule)
        made.session.record_refusal = self._session.record_refusal
        return made

    # The store and the newest instant are those of this thread's connection: threads are as far as they are.

    @property
    def _store(self) -> Store:
        return self._connections.current.store

    @_store.setter
    def _store(self, store: Store) -> None:
        """It is that of the first connection."""

    @property
    def _now(self) -> int:
        return self._connections.current.now

    @_now.setter
    def _now(self, now: int) -> None:
        self._connections.current.now = now

    def subscribe(self, subscriber: Subscriber) -> Callable[[], None]:
        """Hand every later event to `subscriber`; while there is one, threads take turns."""
        # Between transactions: one that began without a listener hasn't read all that events need.
        with self._connections.alone(), self._session.lock:
            return super().subscribe(subscriber)

    def oldest_transaction_millis(self) -> int | None:
        """Return for how long the oldest other transaction of the database is open; None if there is none.

        A long one, such as a backup, makes polls on PostgreSQL slower and slower until it ends.
        """
        with self._session(READING):
            ((millis,),) = self._session.read(f"SELECT {self._database.dialect.oldest_transaction}")
        return None if millis is None else int(millis)

    def close(self) -> None:
        """Close the connections; the queue can still be used, and connects again."""
        self._session.notifier.close()
        for connection in self._connections.all:
            connection.session.database.close()

    def _begin_where_the_store_is(self) -> None:
        """Take over the newest instant in the store, and place ready jobs again if aging has changed."""
        aging_millis = self._session.schedule.aging_millis
        with self._session(READING):  # it reads every job, and holds nobody up
            (newest,) = self._session.read(statements.NEWEST)[0]
            ((known_aging,),) = self._session.read(statements.AGING)
        if newest is not None:
            self._now = max(self._now, newest)
        self._had_jobs = newest is not None
        if known_aging != aging_millis:
            with self._session(CHANGING):
                self._session.write(statements.PLACE_ANEW)
                # Last: others need the row.
                self._session.write(statements.REMEMBER_AGING, aging_millis=aging_millis)

    def _fresh(self, clock: ManualClock) -> JobQueue:
        if self._had_jobs:
            raise ValueError("replay: the store had jobs before this log began, so the log cannot rebuild them")
        return super()._fresh(clock)
