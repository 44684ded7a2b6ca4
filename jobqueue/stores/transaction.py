"""The transactions of a durable queue, one after the other: begin, prefetch, read and write, commit.

Events wait in the dispatcher until what they record is committed; a rollback also restores the
schedule's turns. The sweep is the step before each operation that updates the jobs which time alone has
changed: see `DurableStore.due`.

**The order of locks.** A file has one lock for all writers. On a server, a transaction waits for a lock only
while it holds none from a later line of this list. So no two transactions wait for each other in a circle.

    1  named locks, by `locks_of`: request keys in sorted order, "submits", "polls", "batches"
    2  jobs: in one statement, by number, and only while it holds no other job
    3  the row of `totals`, or a type's row of `paused`

    operation                       waits for                                skips what is locked
    submit                          its keys; "submits" under a limit
    poll                            "polls", if a limit counts running jobs  the jobs that it hands out
    report, renew, cancel, redrive  its jobs
    redrive_many                    "batches", `totals`                      its jobs; it waits for them later
    prune, `keep_finished`          `totals`                                 the jobs that it deletes
    view, history, ...              its job, only if that is due
    pause, resume                   its row of `paused`
    a change of `aging_millis`      all ready jobs, then `totals`
    the sweep, before any of these                                           the jobs that are due

**A client can freeze between any two messages**, and keeps its locks. So a sweep waits for nobody, and `totals`
is updated in the same message as the COMMIT.

A sweep commits before its operation goes on. To skip a job means to leave it: trying it again would be waiting
where the server's deadlock detector can't see it. Migrations and new indexes take the named lock "schema" and
then whole tables, and hold no job before that. A commit's upkeep gives up on any lock within 10 ms.
"""

import threading
from collections.abc import Callable, Iterator
from typing import Any

from jobqueue.arguments import LARGEST_INTEGER, check_integer
from jobqueue.clock import LONGEST_STANDSTILL_MILLIS, SystemClock, TimeSource
from jobqueue.errors import REFUSALS, UnknownJobError
from jobqueue.lifecycle import Lifecycle
from jobqueue.locks import FORKED, is_held, release_all
from jobqueue.model import PENDING, Job
from jobqueue.options import QueueOptions
from jobqueue.scheduling.schedule import LaneSchedule, Snapshot
from jobqueue.scheduling.strict import PlainSchedule
from jobqueue.store import READING, Access
from jobqueue.stores import prefetch, statements
from jobqueue.stores.database import Database, DeadlockError, Row, Write
from jobqueue.stores.job_counts import COUNTING
from jobqueue.stores.notifications import DatabaseNotifier, WaitingDispatcher
from jobqueue.stores.rows import COLUMNS, COLUMNS_OF, WIDE_COLUMNS_OF, StoredJob, stored_job_from
from jobqueue.stores.secondary_indexes import SecondaryIndexes

TRIES_AGAINST_DEADLOCK = 4
"""How often a read is repeated after a deadlock."""

LONGEST_WAIT_FOR_A_FORK = 10.0
"""How many seconds a fork waits for a transaction of another thread."""


class Transaction:
    """One transaction of a session, as a `with` block."""

    __slots__ = ("_access", "_session")

    def __init__(self, session: "Session", access: Access) -> None:
        self._session = session
        self._access = access

    def __enter__(self) -> None:
        self._session.enter(self._access)

    def __exit__(self, kind: object, fault: BaseException | None, trace: object) -> None:
        self._session.leave(fault)


ADMISSION_LOCK = "submits"
"""Held by a submit that counts the queued jobs against a limit."""


def locks_of(access: Access, *, limits_submits: bool, counts_running: bool) -> Iterator[str]:
    """Yield the names of the locks that a transaction takes first, always in this order, against deadlocks."""
    keyed = [request for request in access.requests if request.request_key]
    yield from sorted({f"key:{request.tenant}:{request.request_key}" for request in keyed})
    if access.submits and limits_submits:
        yield ADMISSION_LOCK
    if access.polls and counts_running:
        yield "polls"  # counted and handed out in one step: else two would each take the last free place
    if access.redrives:
        yield "batches"  # else two batches of redrives would get the same number


class Session:
    """One connection, and the rows that its present transaction has read.

    A lock lets the threads of a process use it one at a time, because the scheduler's state and the order of
    events belong to the queue object. Separate processes and queue objects work in parallel.

    `with session(access):` calls `enter` and `leave`, which hold `lock` for the whole block. Only `renew` lets
    go of it in between. `is_open` is true from `_begin` to `_commit` or `_roll_back`. All three forget the rows
    that were read (`found` and `_stored`), so a block with several transactions prefetches in each one.
    """

    def __init__(
        self,
        database: Database,
        dispatcher: WaitingDispatcher,
        schedule: PlainSchedule | LaneSchedule,
        options: QueueOptions,
        clock: TimeSource | None,
    ) -> None:
        self.database = database
        self.schedule = schedule
        self.newest: int | None = None  # the latest instant read from the clock
        self.swept_until = -LARGEST_INTEGER  # what was due by then is settled, unless others had locked it
        self.found = prefetch.NOTHING
        self.is_paused = False  # some type was, at the last poll for any type
        self.numbers: list[int] = []  # for jobs that this transaction adds, last first
        self.has_prefetched = False
        self.dispatcher = dispatcher
        self.notifier = DatabaseNotifier(database)
        self.record_refusal: Callable[[Exception], None] = lambda _: None
        self._limits_submits = options.limits.limits_submits
        self._counts_running = isinstance(schedule, LaneSchedule) and schedule.active.counts_running
        self.is_plain = isinstance(schedule, PlainSchedule) and options.lifecycle is Lifecycle
        # A poll in lanes never uses the index of types, so treat that index as present.
        self.indexes = SecondaryIndexes(database, {"types"} if isinstance(schedule, LaneSchedule) else ())
        self._clock = clock  # None for the database's own
        self.asks_database = clock is None
        # For placing jobs: see `DurableQueue._load_time_and_aging`.
        self.aging_millis = schedule.aging_millis
        self._reads_clock = True  # False while a sweep holds time still, so that it can end
        self._access = READING
        self._locks_jobs = False  # in the prefetch; a call that only reads doesn't, even while it sweeps
        self._stored: dict[int, StoredJob] = {}
        self._writes_at_commit: list[tuple[str, dict[str, Any]]] = []
        self._schedule_at_begin: Snapshot = None
        self._writes = False  # the transaction can write
        self._took_named_lock = False  # if so, it can have waited, and the clock must be read again
        self.begin_in_child()
        FORKED.add(self)

    def stop_to_fork(self) -> None:
        """Before a fork, take the lock and close what the child must not share."""
        self._is_forking = not is_held(self.lock) and self.lock.acquire(timeout=LONGEST_WAIT_FOR_A_FORK)
        if self._is_forking:
            self.database.before_fork()

    def go_on_after_fork(self) -> None:
        """After a fork, release the lock in the parent."""
        if self._is_forking:
            self._is_forking = False
            self.lock.release()

    def begin_in_child(self) -> None:
        """Create a new, free lock: at creation, and in a forked child, where its holder doesn't exist."""
        self.lock = threading.RLock()
        self.is_open = self._is_forking = False

    def __call__(self, access: Access) -> Transaction:
        """Return a transaction: the end of its block commits, and an error rolls back."""
        return Transaction(self, access)

    def enter(self, access: Access) -> None:
        """Take the session's lock, create any missing indexes, and begin a transaction."""
        try:
            self.lock.acquire()
            if self.is_open:  # Ctrl-C has kept this thread from ending it
                self._roll_back()
            self._access = access
            self._locks_jobs = not access.reads
            self._reads_clock = True
            self.numbers.clear()
            if access.needs:
                self.indexes.ask_for(access.needs)
            if self.indexes.missing:
                self.indexes.make()
            self._begin(writes=not access.reads)
        except BaseException:
            release_all(self.lock)
            self.dispatcher.deliver()
            raise

    def leave(self, fault: BaseException | None) -> None:
        """Commit, or roll back after an error; then deliver the events."""
        try:
            if fault is None:
                self._commit()
                return
            is_recorded = False
            try:
                # If the file was replaced, that can be the real cause of the refusal, so report that instead.
                if isinstance(fault, (UnknownJobError, *REFUSALS)):
                    self.database.check_files()
                if isinstance(fault, REFUSALS):
                    self.record_refusal(fault)
                    is_recorded = True
            finally:
                self._roll_back(is_recorded=is_recorded)
        finally:
            if self.is_open:
                self._roll_back()
            release_all(self.lock)
            self.dispatcher.deliver()

    def renew(self, *, pauses: bool = True, reads_clock: bool = True) -> None:
        """End a transaction, let other threads and processes in, and begin another one with the same access."""
        # Other threads use this session while the lock is free, so set this call's state aside.
        access = self._access
        numbers = self.numbers
        self.numbers = []
        self._commit()
        self.lock.release()
        try:
            if pauses:
                self.database.let_others_in()
        finally:
            self.lock.acquire()
            self._access = access
            self._locks_jobs = not access.reads
            self.numbers = numbers
            self._reads_clock = reads_clock
        self._begin()
        if reads_clock:
            self._read_clock()

    def _read_clock(self) -> None:
        """Read the queue's own clock again: the wait for a lock can have been long."""
        if self._clock is not None:
            self._note_time(check_integer("time.now()", self._clock.now()))

    def _note_time(self, now: int) -> None:
        """Advance `newest` to a clock reading. It goes back only if a wall clock was set back by a lot."""
        is_wall_clock = self._clock is None or isinstance(self._clock, SystemClock)
        was_ahead = is_wall_clock and self.newest is not None and now < self.newest - LONGEST_STANDSTILL_MILLIS
        self.newest = now if self.newest is None or was_ahead else max(self.newest, now)

    def catch_up_with(self, job: Job) -> None:
        """Advance the session's time to a job's last change, so its next attempt can't start earlier.

        A poll reads the clock once. With row locks, others can submit, release or fail jobs after that.
        """
        changed_at = max(job.run_at, job.pending_since, job.run_at if job.ended_at is None else job.ended_at)
        if self.database.dialect.lock and (self.newest is None or changed_at > self.newest):
            if self.asks_database:  # never beyond its clock, which can have been set back
                changed_at = min(changed_at, self.read("SELECT {clock}")[0][0])
            self._note_time(changed_at)

    def begin_to_write(self) -> bool:
        """Replace a read-only transaction with a write transaction; return False if it already is one.

        After True, the caller must read its rows again, because they may have changed.
        """
        if self._writes:
            return False
        self._commit()
        self._begin()
        return True

    def wait_for_own_job(self) -> bool:
        """Return whether this call only reads a job that is due; the next prefetch then waits for its lock.

        Its holder may be renewing it, so nobody else can say what state it's in.
        """
        if self._locks_jobs or not self._has_due_job(self.swept_until):
            return False
        self._locks_jobs = True
        self._forget_rows()
        return True

    def _begin(self, *, writes: bool = True) -> None:
        """Begin a transaction, save the schedule for a rollback, and take the named locks."""
        self._forget_rows()
        self._schedule_at_begin = self.schedule.save()
        self._writes = writes
        self._took_named_lock = False
        if writes:
            self.database.begin()
        else:
            self.database.begin_reading()
        self.is_open = True
        try:
            if writes and self.database.dialect.lock:
                for name in locks_of(
                    self._access, limits_submits=self._limits_submits, counts_running=self._counts_running
                ):
                    self.database.lock(name)
                    self._took_named_lock = True
        except BaseException:
            self._roll_back()
            raise

    def _commit(self) -> None:
        try:
            for text, values in self._writes_at_commit:
                self.write_one(text, **values)
            if self._writes and any(row.job.status is PENDING for row in self._stored.values()):
                self.database.notify_at_commit()
            self.database.commit()
        except BaseException:
            self._roll_back()
            raise
        self.is_open = False
        self._forget_rows()
        self.dispatcher.release(happened=True)

    def _roll_back(self, *, is_recorded: bool = False) -> None:
        """Roll back and drop the events; the event of a recorded refusal stays."""
        if self.is_open:
            self.database.rollback()
            self.schedule.load(self._schedule_at_begin)
        self.is_open = False
        self._forget_rows()
        self.dispatcher.release(happened=is_recorded)

    def _forget_rows(self) -> None:
        """Forget the rows that were read: they are true only inside their transaction."""
        self._stored.clear()
        self._writes_at_commit.clear()
        self.found = prefetch.NOTHING
        self.has_prefetched = False

    # -- statements --------------------------------------------------------------------------------------

    def read(self, text: str, /, **values: Any) -> list[Row]:
        """Return the rows of a statement."""
        return self.database.read(statements.in_words_of(self.database.dialect, text), values)

    def read_counts(self, text: str, /, **values: Any) -> list[Row]:
        """Run a query over `counts`; if the store keeps no counts yet, compute them from all jobs."""
        has_counts = "figures" in self.indexes.has
        return self.read(text if has_counts else f"{COUNTING} {text}", **values)

    def write(self, text: str, /, **values: Any) -> int:
        """Run a statement and return how many rows it changed."""
        return self.database.write(statements.in_words_of(self.database.dialect, text), values)

    def write_one(self, text: str, /, **values: Any) -> None:
        """Change one row; the write can be deferred until the commit."""
        self.database.write_last(Write(statements.in_words_of(self.database.dialect, text)), values)

    def write_at_commit(self, text: str, /, **values: Any) -> None:
        """Change a row that others need too, as late as possible: nobody can freeze while holding its lock."""
        self._writes_at_commit.append((text, values))

    def jobs(self, text: str, /, **values: Any) -> list[Job]:
        """Return the jobs of a statement that selects `COLUMNS`, with the fields that this transaction uses."""
        columns = self._columns()
        return [self.keep(stored_job_from(row, columns)) for row in self._read_used(text, columns, **values)]

    def job(self, text: str, /, **values: Any) -> Job | None:
        """Run a statement that selects one job, and return that job; None if it finds no row."""
        return next(iter(self.jobs(text, **values)), None)

    def _columns(self) -> tuple[str, ...]:
        """Return the job columns to read for the present operation; all of them if it has no name."""
        is_narrow = self.is_plain and not self.dispatcher.listening
        return (COLUMNS_OF if is_narrow else WIDE_COLUMNS_OF).get(self._access.operation, COLUMNS)

    def lock_due(self, now: int) -> list[tuple[int, int]]:
        """Lock and read a batch of due jobs that nobody else has locked; return (instant, number), in order."""
        due = []
        for row in self.read(statements.LOCK_DUE, now=now):
            stored = stored_job_from(row)
            self.keep(stored)
            due.append((stored.position.due_at or 0, stored.job.number))
        return sorted(due)

    def _read_locked(self, text: str, columns: tuple[str, ...] = (), /, **values: Any) -> list[Row]:
        """Run a query that waits for locks, retrying after a deadlock. Call it before any write.

        The queue's own transactions never deadlock with each other, but another program's can cause a deadlock.
        If the database then rolls this transaction back, it starts again.
        """
        for _ in range(TRIES_AGAINST_DEADLOCK):
            try:
                return self._read_used(text, columns, **values)
            except DeadlockError:
                self._roll_back()
                self._begin()
        return self._read_used(text, columns, **values)

    def keep(self, stored: StoredJob) -> Job:
        """Cache a job's current row for the rest of this transaction, and return the job."""
        self._stored[stored.job.number] = stored
        return stored.job

    def stored(self, number: int) -> StoredJob | None:
        """Return a row that was read in this transaction."""
        return self._stored.get(number)

    def has_prefetched_job(self, job_id: str) -> bool:
        """Return whether this transaction's prefetch has read this job, if it exists."""
        return self.has_prefetched and (job_id == self._access.job_id or job_id in self._access.job_ids)

    def drop(self, number: int) -> None:
        """Forget a row that was deleted."""
        self._stored.pop(number, None)

    # -- the prefetch ---------------------------------------------------------------------------------------

    def can_answer(self, now: int) -> bool:
        """Return whether this operation can skip the sweep of due jobs without changing its result.

        It can if it's about jobs that aren't due themselves, or adds jobs that nothing can refuse. It can't if
        events have to be in order, or if the order in which jobs move decides who is next.
        """
        if self.dispatcher.listening or self.schedule.depends_on_order:
            return False
        if not self._access.is_by_ids:
            has_keys = any(request.request_key for request in self._access.requests)
            return self._access.submits and not self._limits_submits and not has_keys
        return not self._has_due_job(now)

    def _has_due_job(self, now: int) -> bool:
        """Return whether a job that this transaction has read is due."""
        instants = [stored.position.due_at for stored in self._stored.values()]
        return any(due_at is not None and due_at <= now for due_at in instants)

    def prefetch(self, now: int = -LARGEST_INTEGER) -> None:
        """Read what is due next, the database's time, and what the transaction is about, in one statement.

        `now` is the queue's instant so far, against which the deadlines of new jobs are checked.
        """
        access = self._access
        columns = self._columns()
        if access.polls and isinstance(self.schedule, LaneSchedule):
            access = READING  # the schedule says who is next
        # Reserve job numbers once, and only if no limit can refuse the submit: a refusal must use up none.
        draws = not self._limits_submits and not self.numbers
        text, values = prefetch.statement_for(
            access, self.database.dialect, locks=self._locks_jobs, draws=draws
        )
        values |= {"now": max(now, self.newest or now), "asks_server": int(self.asks_database)}
        rows = self._read_locked(text, columns, **values)
        rows = rows or self.read(prefetch.AFTER_NO_NEXT if access.polls else prefetch.AFTER_NO_JOB)
        if self._reads_clock and self._clock is None:
            clock_reading = rows[-1][1]  # from the last row, which was read when all jobs were locked
            self._note_time(clock_reading)
        elif self._reads_clock and self._took_named_lock:
            self._read_clock()
        self.found = prefetch.found_in(rows, columns, access)
        self.has_prefetched = True
        for stored in self.found.jobs:
            self.keep(stored)
        self.numbers = self.numbers or self.found.numbers
        if access.polls and access.types is None:
            self.is_paused = self.found.must_search
            if self.is_paused:
                self.indexes.ask_for("types")

    def next_number(self) -> int:
        """Return the number for the next job; 0 if it gets one as it's written."""
        draw = self.database.dialect.draw_numbers
        jobs = self._access.adds if draw and not self._limits_submits else 0
        if jobs and not self.numbers:  # something was still due at the prefetch
            self.numbers = sorted((row[0] for row in self.read(draw, jobs=jobs)), reverse=True)
        return self.numbers[-1] if self.numbers else 0

    def _read_used(self, text: str, columns: tuple[str, ...] = (), /, **values: Any) -> list[Row]:
        """Run a query, selecting only these job columns where it would select all of them."""
        return self.database.read(statements.in_words_of(self.database.dialect, text, columns), values)
