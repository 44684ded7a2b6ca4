"""The in-memory store: jobs by id, plus one index per state (ready, timed, dead, finished).

It decides nothing and knows no policies. The queue calls it inside its lock.

What a call does with default options while nothing is due. Nothing is ever searched:

    submit    lock    first timer due?    push on the heap of ready jobs                            unlock
    poll      lock    first timer due?    take the heap's first, push its lease's end on the timers  unlock
    complete  lock    first timer due?    look the job up by id, drop its timer                     unlock
    view      lock    first timer due?    look the job up by id, copy it                            unlock
"""

import threading
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from itertools import islice, repeat

from jobqueue.clock import let_others_run
from jobqueue.errors import REFUSALS
from jobqueue.events import FORKED, EventDispatcher
from jobqueue.indexes import Indexes, count_in
from jobqueue.lifecycle import PERMANENT, Lifecycle
from jobqueue.model import DEAD, PENDING, RUNNING, Job
from jobqueue.notifier import Notifier
from jobqueue.options import QueueOptions
from jobqueue.scheduling.lanes import Asked
from jobqueue.scheduling.plain import PlainSchedule
from jobqueue.statistics import Stats, stats_of
from jobqueue.store import Access, Search
from jobqueue.transitions import Changes
from jobqueue.views import Attempt, Redrive, latest_attempt


class Transaction:
    """Holds the queue's one lock, so nobody else can look between "is it free?" and "it's mine".

    At its end it records a refusal, releases the lock, and then delivers the events.

    Args:
        dispatcher: has the events.
        repair: puts right what Ctrl-C or a fork has left half done; the next call begins with it.
    """

    __slots__ = ("__weakref__", "_dispatcher", "_is_half_done", "_let_go", "_lock", "_repair", "record")

    def __init__(self, dispatcher: EventDispatcher, repair: Callable[[], None]) -> None:
        self.record: Callable[[Exception], None] = lambda _: None
        self._dispatcher = dispatcher
        self._repair = repair
        self._is_half_done = False
        self._make_lock()
        FORKED.add(self)

    def __enter__(self) -> None:
        try:
            if not self._lock.acquire(blocking=False):
                self._wait()
            if self._is_half_done:
                self._repair()
                self._is_half_done = False  # only now: Ctrl-C can strike again
        except BaseException:
            with suppress(RuntimeError):  # it does not have the lock yet
                self._let_go()
            raise

    def __exit__(self, kind: object, fault: BaseException | None, trace: object) -> None:
        try:
            if fault is None:
                pass  # as nearly always
            elif isinstance(fault, REFUSALS):
                self.record(fault)
            elif not isinstance(fault, Exception) or isinstance(fault, RecursionError):
                self._is_half_done = True
        finally:
            self._let_go()
            if self._dispatcher.waiting:
                self._dispatcher.deliver()

    def _wait(self) -> None:
        """Take the lock as soon as the thread that has it gives it back.

        A thread that sleeps until then wakes with the lock, but still has to wait for the interpreter. All that
        run meanwhile find the lock taken and sleep, too. So at first it only lets others run, and asks again.
        """
        for _ in range(30):  # a thread that only asked would wait for long, if many others are busy
            let_others_run()
            if self._lock.acquire(blocking=False):
                return
        self._lock.acquire()

    def _make_lock(self) -> None:
        # Ctrl-C can leave a thread with the lock. With this kind it can go on, and then lets go of all of it.
        self._lock = threading.RLock()
        self._let_go = self._lock._release_save  # type: ignore[attr-defined]  # noqa: SLF001 - as a Condition does

    def begin_in_child(self) -> None:
        """Start fresh after a fork: the thread that had the lock, if one had it, is only in the parent."""
        if not self._lock.acquire(blocking=False):
            self._make_lock()
            self._is_half_done = True
        else:
            self._lock.release()


class MemoryStore(Indexes):
    """The jobs, their ended attempts, and the indexes that find them.

    A ready job is in the schedule. A job that time will change is among the timers: a running one until its
    lease ends, a delayed one until its run_at, a ready one until its deadline or its next age.
    """

    newest = None

    def __init__(self, options: QueueOptions, lifecycle: Lifecycle, dispatcher: EventDispatcher) -> None:
        super().__init__(options)
        self.last_batch = 0
        self._is_plain = isinstance(self.schedule, PlainSchedule)  # which counts nothing that runs
        self.dispatcher = dispatcher
        self.notifier = Notifier()
        self._lifecycle = lifecycle
        self._transaction = Transaction(dispatcher, self._make_indexes)
        self._redrives: dict[str, list[Redrive]] = {}

    def transaction(self, access: Access) -> Transaction:  # noqa: ARG002 - one lock for all
        """Return the queue's only transaction."""
        return self._transaction

    def on_refusal(self, record: Callable[[Exception], None]) -> None:
        """Call `record` with each refusal, before its transaction ends."""
        self._transaction.record = record

    def close(self) -> None:
        """Nothing to do: it has no connections or files."""

    # -- finding -----------------------------------------------------------------------------------------

    def get(self, job_id: str) -> Job | None:
        """Return a job."""
        return self._jobs.get(job_id)

    def find(self, job_ids: Iterable[str]) -> list[Job]:
        """Return the jobs that exist, in submission order."""
        known = (self._jobs[job_id] for job_id in job_ids if job_id in self._jobs)
        return sorted(known, key=lambda job: job.number)

    def find_key(self, tenant: str, request_key: str) -> str | None:
        """Return the id of the job with this request key."""
        return self._keys.find(tenant, request_key)

    def attempts(self, job: Job) -> list[Attempt]:
        """Return one record for each time the job was handed out, oldest first."""
        latest = [] if job.worker_id is None else [latest_attempt(job)]
        return self._past.get(job.id, []) + latest

    def attempt(self, job: Job, generation: int) -> Attempt:
        """Return the record of one hand-out."""
        past = self._past.get(job.id, [])
        return past[generation - 1] if generation <= len(past) else latest_attempt(job)

    def redrives(self, job: Job) -> list[Redrive]:
        """Return the records of a job, oldest first."""
        return list(self._redrives.get(job.id, ()))

    def search(self, search: Search) -> list[Job]:
        """Return the matching jobs, newest first."""
        return search.among(reversed(self._jobs.values()))

    # -- changing ----------------------------------------------------------------------------------------

    def add(self, job: Job, now: int) -> str:
        """Store a new job and return its id."""
        job_id = f"J{job.number}"
        self._jobs[job_id] = job
        self.last_number, self.next_number = job.number, job.number + 1
        if job.request_key is not None:
            self._keys.bind(job)
        if self._counts_queued:
            count_in(self._queued, job.tenant, 1)
        self._wait(job, now)
        return job_id

    def put(self, job: Job, changes: Changes, now: int) -> None:  # noqa: PLR0912 - one call deep: it is on the way of all
        """Apply these changes to a job, and update the indexes."""
        before, after = job.status, changes.get("status", job.status)
        if before is PENDING:  # what it left behind where it waited would pile up
            if self._counts_queued or job.attempts:
                self._count_waiting(job, -1)
            if job.number in self._timers.keys:
                self._timers.drop(job.number)
            self.schedule.remove(job)
        elif before is DEAD:
            self._dead.discard(job.number)
        if ("started_at" in changes or before is DEAD) and job.worker_id is not None:
            self._past.setdefault(job.id, []).append(latest_attempt(job))  # the next one takes its place
        # One call of C sets them all, so neither Ctrl-C nor a fork finds a job half changed.
        any(map(setattr, repeat(job), changes, changes.values()))
        if after is RUNNING:
            due_at = self._lifecycle.due_at(job, None, is_ready=False)
            if due_at is not None:
                self._timers.put(job.number, (due_at, job.number))
            if before is not RUNNING:
                self.schedule.started(job)
            return
        if after is before:
            return
        if before is RUNNING:
            self._timers.drop(job.number)
            if job.outcome is not None and not self._is_plain:
                self.schedule.ended(job, job.outcome, permanent=job.dead_reason == PERMANENT)
        if after is PENDING:
            self._count_waiting(job, 1)
            self._wait(job, now)
        elif after is DEAD:
            self._dead.add(job.number)
        else:
            self._retention.add(job, now)

    def drop(self, job: Job) -> None:
        """Delete a finished job, with its history and its request key."""
        del self._jobs[job.id]  # first: if Ctrl-C strikes, no job is there without its history
        self._retention.drop(job.number)
        self._dead.discard(job.number)
        self._keys.forget(job)
        self._past.pop(job.id, None)
        self._redrives.pop(job.id, None)

    def record(self, redrive: Redrive) -> None:
        """Store the record of a redrive."""
        self._redrives.setdefault(redrive.job_id, []).append(redrive)
        self.last_batch = max(self.last_batch, redrive.batch or 0)

    def surplus(self, keep: int, now: int) -> Iterator[Job]:
        """Yield the oldest finished jobs beyond the newest `keep`; the caller drops each."""
        if len(self._retention) <= keep:
            return iter(())  # as nearly always, after a change of any job
        return (self._jobs[f"J{number}"] for number in self._retention.surplus(keep, now))

    def prunable(self, keep: int, now: int, *, dead: bool) -> Iterator[Job]:
        """Yield the surplus, and on request also that of the DEAD jobs."""
        yield from self.surplus(keep, now)
        yield from self._dead_surplus(keep, now) if dead else ()

    def _dead_surplus(self, keep: int, now: int) -> list[Job]:
        """Return the DEAD jobs beyond the newest `keep`, except those with a young request key."""
        by_age = sorted(self.dead(), key=lambda job: (job.failed_at or 0, job.number))
        return [job for job in by_age[: max(0, len(by_age) - keep)] if self._retention.may_forget(job, now)]

    # -- waiting -----------------------------------------------------------------------------------------

    @property
    def next_due(self) -> int | None:
        """When time alone will change something next."""
        first = self._timers.first()
        return None if first is None else first[0][0]

    def due(self, now: int) -> Iterable[tuple[Job, int]]:
        """Yield each job that time has changed, and when: an expired lease, a missed deadline.

        By instant, then submission order; the caller must put the changes before asking for the next job.
        Jobs that become ready or gain a band do so on the way, in the same order.
        """
        timers = self._timers.heap
        if (timers and timers[0][0][0] <= now) or self._is_in_instant:
            return self._due(now)
        return ()  # as nearly always

    def _due(self, now: int) -> Iterator[tuple[Job, int]]:
        while (first := self._timers.first()) and first[0][0] <= now:
            (instant, number), _ = first
            self._is_in_instant = True
            self.schedule.begin_instant(instant)
            job = self._jobs[f"J{number}"]
            if job.status is RUNNING or job.deadline == instant:
                yield job, instant
            else:
                # At its own instant, not at `now`: whether a tenant ever had nothing to do, and so lost its
                # credit, must not depend on when somebody looked.
                self._timers.drop(number)
                self._wait(job, instant)
        self._is_in_instant = False
        self.schedule.end_instant()

    def _wait(self, job: Job, now: int) -> None:
        """Put a PENDING job among the timers, or into the schedule if it's ready."""
        is_ready = self._lifecycle.is_ready(job, now)
        if is_ready:
            self.schedule.add(job, now)
        ages = is_ready and self.schedule.aging_millis is not None
        due_at = self._lifecycle.due_at(
            job, self.schedule.next_age_at(job, now) if ages else None, is_ready=is_ready
        )
        if due_at is not None:
            self._timers.put(job.number, (due_at, job.number))
        if self.notifier.listeners:
            self.notifier.notify()

    # -- who is next -------------------------------------------------------------------------------------

    def pick(self, types: Asked, tenants: Asked, most_attempts: int | None = None) -> Job | None:
        """Return the next job to hand out, and move the scheduler on."""
        retries = self._waiting_retries
        can_be_spent = bool(retries) and most_attempts is not None and max(retries) >= most_attempts
        position = self.schedule.save() if can_be_spent else None
        number = self.schedule.pick(types, tenants)
        job = None if number is None else self._jobs[f"J{number}"]
        if can_be_spent and job is not None and job.attempts >= (most_attempts or 0):
            self.schedule.load(position)
        return job

    def next_up(self, most: int, most_attempts: int) -> list[int]:
        """Return the numbers of what that many picks would hand out."""
        return self.schedule.next_up(most, self._spent(most_attempts))

    def waiting_until(self, most: int, now: int) -> list[int]:
        """Return the instants at which the next jobs become ready."""
        timed = (self._jobs[f"J{number}"] for _, number in self._timers.ordered())
        return list(islice((job.run_at for job in timed if job.status is PENDING and job.run_at > now), most))

    def why_not(self, job: Job, now: int, most_attempts: int) -> str | None:
        """Return what holds a ready job back; None if it's next."""
        if self.next_up(1, most_attempts) == [job.number]:
            return None
        return self.schedule.why_not(job, now, self._spent(most_attempts))

    def _spent(self, most_attempts: int) -> Callable[[int], bool]:
        return lambda number: self._jobs[f"J{number}"].attempts >= most_attempts

    def blocked_by(self, job: Job, now: int) -> str | None:
        """Return what holds this one ready job back: its type's retry budget."""
        return "budget" if self._lifecycle.is_ready(job, now) and self.schedule.blocked_by_budget(job) else None

    def paused(self) -> list[str]:
        """Return the paused types by name."""
        return sorted(self.schedule.paused)

    def set_paused(self, type_: str, *, paused: bool) -> bool:
        """Pause or resume a type; return whether that changed anything."""
        names = self.schedule.paused
        changes = (type_ in names) is not paused
        (names.add if paused else names.discard)(type_)
        if self.notifier.listeners:
            self.notifier.notify()
        return changes

    def stats(self, counts: Mapping[str, int], now: int) -> Stats:
        """Return the figures of this instant."""
        return stats_of(self._jobs.values(), counts, self.schedule, now)
