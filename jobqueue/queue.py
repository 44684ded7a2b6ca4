"""The queue: what producers and workers call. Start reading here.

Every operation shows the same four steps: take the lock, expire what is due, ask a rule of `lifecycle` what
changes, and store that. The queue never runs a job, never waits, and never asks the computer for the time:
it reads the clock that it was given. A store keeps the jobs (`memory.py`, `stores/`).

First come eight operations and the steps that they are made of. Then request keys, batches, and what operators
use; you can read those when you need them.
"""

import logging
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from math import inf
from operator import attrgetter
from typing import Any, Self, TypeVar

from jobqueue.arguments import (
    LARGEST_INTEGER,
    Document,
    check_document,
    check_flag,
    check_integer,
    check_job_id,
    check_name,
    check_status,
    check_string,
    check_text,
    no_connection,
)
from jobqueue.batches import (
    MOST_AT_ONCE,
    MOST_LARGE_AT_ONCE,
    Refusal,
    Report,
    checked,
    failure_of,
    failures_of,
    holder_of,
    request_of,
    success_of,
)
from jobqueue.clock import LONGEST_STANDSTILL_MILLIS, ManualClock, MonotonicClock, SystemClock, TimeSource
from jobqueue.errors import REFUSALS, JobQueueError, StoreError, UnknownJobError
from jobqueue.events import Event, EventDispatcher, EventKind, EventLog, Subscriber
from jobqueue.ids import id_of
from jobqueue.lifecycle import Lifecycle
from jobqueue.memory import MemoryStore
from jobqueue.model import (
    CANCELLED,
    DEAD,
    PENDING,
    RUNNING,
    SUCCEEDED,
    Attempt,
    Job,
    JobView,
    Lease,
    Redrivable,
    Redrive,
    RedriveRow,
    lease_of,
    view_of,
)
from jobqueue.notifier import APART_MILLIS, LOOK_MILLIS
from jobqueue.options import QueueOptions
from jobqueue.recorder import Details, Recorder, kinds_of
from jobqueue.redrive import by_place, check_redrive, each_once, partly_done, planned
from jobqueue.replay import redo_all
from jobqueue.retry import Jitter, RetryBudget, RetryPolicy
from jobqueue.scheduling import DispatchLimit, Limits, StrictPriority
from jobqueue.scheduling.schedule import Scheduler
from jobqueue.statistics import Stats
from jobqueue.store import (
    CHANGING,
    COUNTING,
    LISTING,
    POLLING,
    READING,
    SUBMITTING,
    Access,
    Search,
    Store,
    access_of_poll,
    access_of_submits,
)
from jobqueue.submission import JobRequest, Submission, check_deadline, check_same, job_request
from jobqueue.transitions import Changes

_logger = logging.getLogger(__name__)

_YEAR_1973 = 10**11
"""An instant in 1973, in milliseconds. A smaller run_at is probably in seconds, or a delay."""

T = TypeVar("T")
R = TypeVar("R")


class JobQueue:
    """A job queue in memory: each job goes to one worker at a time, and a failed one is retried.

    Args:
        time: where "now" comes from, in milliseconds; should it ever go back, the queue's time stands still.
            Only if a `SystemClock` goes back by more than 10 s does the queue follow it, with a warning.
        policy: how many times a job is attempted, and how long it backs off in between.
        scheduler: which job is next: `StrictPriority()`, the default, or `WeightedBands(...)`.
        limits: how many jobs can wait and run; by default there's no limit.
        jitter: spreads the retries of jobs that failed together.
        retry_budget: how many retries can run beside first attempts; by default all.
        dispatch_limit: lowers how many jobs of a type run at once while they fail.
        max_run_millis: how long one attempt can take, however often it is renewed; None for no limit.
        keep_finished: how many SUCCEEDED and CANCELLED jobs to keep, the newest; None for all of them.
        key_life_millis: how long after its submit a request key protects its job from deletion. After that
            `keep_finished` deletes the job when any job next changes; a submit deletes nothing.
        log: an `EventLog` that keeps every event; without one, and without subscribers, no event is built.
        lifecycle: the rules; a subclass of `Lifecycle` makes a queue with one different rule.

    An option that you leave out costs nothing.
    """

    def __init__(
        self,
        time: TimeSource,
        policy: RetryPolicy,
        *,
        scheduler: Scheduler | None = None,
        limits: Limits | None = None,
        jitter: Jitter | None = None,
        retry_budget: RetryBudget | None = None,
        dispatch_limit: DispatchLimit | None = None,
        max_run_millis: int | None = None,
        keep_finished: int | None = None,
        key_life_millis: int = 86_400_000,
        log: EventLog | None = None,
        lifecycle: type[Lifecycle] = Lifecycle,
    ) -> None:
        self._time = time
        self._has_warned = False
        self._options = options = QueueOptions(
            policy,
            StrictPriority() if scheduler is None else scheduler,
            Limits() if limits is None else limits,
            jitter,
            retry_budget,
            dispatch_limit,
            max_run_millis,
            keep_finished,
            key_life_millis,
            lifecycle,
        )
        self._lifecycle = options.new_lifecycle()
        self._store = self._open_store(log)
        self._dispatcher = self._store.dispatcher
        self._recorder = Recorder(self._dispatcher, self._store.get, self._store.attempt)
        self._keep_finished = options.keep_finished
        self._admits = options.limits.admit if options.limits.limits_submits else None
        self._store.on_refusal(lambda refusal: self._recorder.refused(refusal, self._now))
        self._now = check_integer("time.now()", time.now())
        if log is not None:
            log.attach(partial(rebuilt, self._fresh, self._now))

    def _open_store(self, log: EventLog | None) -> Store:
        return MemoryStore(self._options, self._lifecycle, EventDispatcher(log))

    # -- the eight operations to read first --------------------------------------------------------------

    def submit(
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
        """Add a job and return its id: J1, J2, ... in submission order.

        Args:
            type: what kind of work it is; workers can poll for some types only.
            payload: text for the worker; a dict or a list is stored as JSON text, and None as "".
            priority: higher goes first; it can be negative.
            run_at_millis: the earliest instant at which it is handed out, on the queue's clock; None for now.
            tenant: whose job it is.
            deadline_millis: the instant at which it becomes a dead letter if it is PENDING; None for never.
            cost: its weight for `DeficitRoundRobin`, 1 to 1,000,000, in a unit of your choice.
            connection: your own `sqlite3` or psycopg connection to the queue's database. The job is written in
                your transaction, and exists if and only if you commit it.

        Raises:
            ValueError: the deadline is not later than now and than run_at, or the connection isn't to the
                queue's database.
            AdmissionError: as many jobs wait as the limits allow.
        """
        request = job_request(type, payload, priority, run_at_millis, tenant, deadline_millis, cost)
        if run_at_millis is not None:
            self._check_unit(run_at_millis)
        if connection is not None:
            return self._submit_joined(connection, request).job_id
        with self._store.transaction(SUBMITTING if deadline_millis is None else access_of_submits(request)):
            self._expire_due()
            return self._accept(request, self._now)

    def poll(
        self,
        worker_id: str,
        lease_millis: int,
        *,
        types: Iterable[str] | None = None,
        tenants: Iterable[str] | None = None,
    ) -> Lease | None:
        """Hand the best ready job to this worker, or return None if nothing is ready.

        Best is the highest priority, then the earliest run_at, then submission order, among the `types` and
        `tenants` asked for. For `lease_millis` from now the job is this worker's alone. The worker's id says
        who holds the lease and gives no rights: only the token does.
        """
        worker_id = check_name("worker_id", worker_id)
        lease_millis = check_integer("lease_millis", lease_millis, low=1)
        access = POLLING if types is None and tenants is None else access_of_poll(types, tenants)
        with self._store.transaction(access):
            self._expire_due()
            return self._hand_out(worker_id, lease_millis, access, self._now)

    def complete(self, job_id: str, token: str, result: Document | None = None) -> None:
        """Report success; a `result` is kept with the job: text, or a dict or list as JSON text.

        Without the token of the current lease it is refused with `StaleTokenError`, like every report.
        """
        if result is not None:
            result = check_document("result", result)
        job_id, token = check_string("job_id", job_id), check_string("token", token)
        with self._store.transaction(Access(job_id, "complete")):
            self._expire_due()
            now = self._now
            job = self._held(job_id, token, "complete")
            self._put(job, self._lifecycle.completed(job, now, result), now, EventKind.COMPLETED, token=token)

    def fail(
        self,
        job_id: str,
        token: str,
        error: object = None,
        *,
        permanent: bool = False,
        retry_after_millis: int | None = None,
        traceback: str | None = None,
    ) -> None:
        """Report failure: the job is retried after its backoff, or becomes a dead letter.

        Args:
            job_id: which job.
            token: of its current lease.
            error: text or the exception itself, cut at 65,536 characters.
            permanent: make it a dead letter at once, because trying again would be useless.
            retry_after_millis: retry after exactly this long, in place of backoff and jitter. The attempt
                still counts, and the deadline still applies.
            traceback: where it failed. It's kept beside the error until the next `fail`.
        """
        check_flag("permanent", permanent)
        report = failure_of((job_id, token, error, permanent, retry_after_millis, traceback))
        with self._store.transaction(Access(report.job_id, "fail")):
            self._expire_due()
            self._fail(report, self._now)

    def renew(self, job_id: str, token: str, lease_millis: int, checkpoint: str | None = None) -> Lease:
        """Extend the lease to `lease_millis` from now, if that is later than it ends anyway; same token.

        A `checkpoint` is text that later attempts find in their lease, so they can resume from there.
        """
        lease_millis = check_integer("lease_millis", lease_millis, low=1)
        if checkpoint is not None:
            checkpoint = check_text("checkpoint", checkpoint)
        job_id, token = check_string("job_id", job_id), check_string("token", token)
        with self._store.transaction(Access(job_id, "renew")):
            self._expire_due()
            now = self._now
            job = self._held(job_id, token, "renew")
            longer = self._lifecycle.renewed(job, now, lease_millis, checkpoint)
            return lease_of(self._put(job, longer, now, EventKind.RENEWED, token=token))

    def release(self, job_id: str, token: str) -> None:
        """Release a job that wasn't started: it gets its place and its attempt back, but not its token."""
        job_id, token = check_string("job_id", job_id), check_string("token", token)
        with self._store.transaction(Access(job_id, "release")):
            self._expire_due()
            now = self._now
            job = self._held(job_id, token, "release")
            self._put(job, self._lifecycle.released(job, now), now, token=token)

    def cancel(self, job_id: str) -> None:
        """Cancel a PENDING job, also one that waits for a retry; any other is an `IllegalStateError`."""
        job_id = check_string("job_id", job_id)
        with self._store.transaction(Access(job_id, "cancel")):
            self._expire_due()
            now = self._now
            job = self._find(job_id)
            self._put(job, self._lifecycle.cancelled(job, now), now, EventKind.CANCELLED)

    def view(self, job_id: str) -> JobView:
        """Return the job as it is now."""
        job_id = check_string("job_id", job_id)
        with self._store.transaction(Access(job_id, "view", reads=True)):
            self._expire_due()
            job = self._find(job_id)
            return view_of(job, self._store.blocked_by(job, self._now))

    # -- the steps that they are made of -----------------------------------------------------------------

    def _expire_due(self) -> int:
        """Read the clock into `_now`, and expire the leases and deadlines that are due; return how many.

        They expire by instant, then submission order.
        """
        now = self._time.now()
        if type(now) is not int or not -LARGEST_INTEGER <= now <= LARGEST_INTEGER:
            now = check_integer("time.now()", now)  # which refuses it, or makes it plain
        if now > self._now:  # a clock that was set back must not bring a lease back to life
            self._now = now
        elif now < self._now - LONGEST_STANDSTILL_MILLIS:
            self._clock_went_back(now)
        expired, until = 0, None
        while until != self._now:  # once in memory; a database lets others in between, and time goes on
            until = self._now
            for job, at in self._store.due(until):
                if job.status is RUNNING:
                    changes = self._lifecycle.expired(job, until)
                    self._put(job, changes, changes.get("ended_at") or at)
                else:
                    self._put(job, self._lifecycle.missed(job), at)
                expired += 1
        if self._store.newest is not None:  # a database reads the clock again after it has waited
            self._now = max(self._now, self._store.newest)
        return expired

    def _clock_went_back(self, now: int) -> None:
        """Follow a wall clock that was far ahead and has been corrected; with other clocks, stand still."""
        if isinstance(self._time, SystemClock):
            _logger.warning(
                "The clock went back by %d s, and the queue follows it. Leases and retries that began while it "
                "was ahead end that much later.",
                (self._now - now) // 1000,
            )
            self._now = now

    def _check_unit(self, run_at_millis: int) -> None:
        """Warn once if `run_at_millis` looks like seconds or a delay, since the job would run at once."""
        if 0 < run_at_millis < _YEAR_1973 and isinstance(self._time, SystemClock) and not self._has_warned:
            self._has_warned = True
            _logger.warning(
                "run_at_millis=%d looks like seconds or a delay, so the job runs at once. It's an instant, in "
                "milliseconds since 1970: for a delay, pass SystemClock().now() + delay_millis.",
                run_at_millis,
            )

    def _find(self, job_id: str) -> Job:
        """Return a job, or raise `UnknownJobError`."""
        job = self._store.get(job_id)
        if job is None:
            raise UnknownJobError.of(job_id, self._store.last_number)
        return job

    def _held(self, job_id: str, token: str, operation: str) -> Job:
        """Return the job if `token` is that of its current lease; otherwise raise `StaleTokenError`."""
        job = self._find(job_id)
        self._lifecycle.check_token(job, token, operation)
        return job

    def _accept(self, request: JobRequest, now: int) -> str:
        """Add a request's job and return its id, unless its deadline or the limits forbid it."""
        job = request.job(self._store.next_number, now)
        if self._admits is not None:
            self._admits(request.tenant, self._store.queued)
        job_id = self._store.add(job, now)
        self._recorder.counts[EventKind.SUBMITTED] += 1
        if self._dispatcher.listening:
            self._recorder.post(job, None, (EventKind.SUBMITTED,), now, request.details)
        return job_id

    def _hand_out(self, worker_id: str, lease_millis: int, access: Access, now: int) -> Lease | None:
        """Lease the next job of the types and tenants asked for to a worker; None if none is eligible."""
        max_attempts = self._lifecycle.retry.policy.max_attempts
        while job := self._store.pick(access.types, access.tenants, max_attempts):
            if self._store.newest is not None:  # in a database, others can have released this job since `now`
                now = self._now = max(self._now, self._store.newest)
            if job.attempts < max_attempts:
                changes = self._lifecycle.leased(job, now, worker_id, lease_millis)
                return lease_of(self._put(job, changes, now, EventKind.LEASED, access.details))
            self._put(job, self._lifecycle.exhausted(job, now), now)  # the maximum was lowered since it failed
        return None

    def _fail(self, report: Report, now: int) -> None:
        """End the attempt of the current lease as failed."""
        job, millis = self._held(report.job_id, report.token, "fail"), report.retry_after_millis
        # Only if it's given: a subclass can override the rule without this argument.
        delay: dict[str, Any] = {} if millis is None else {"retry_after_millis": millis}
        changes = self._lifecycle.failed(job, now, report.text or "", permanent=report.permanent, **delay)
        self._put(job, {**changes, "traceback": report.traceback}, now, token=report.token)

    def _put(  # noqa: PLR0917 - what the rule said, when, and what to call it
        self,
        job: Job,
        changes: Changes,
        at: int,
        kind: EventKind | None = None,
        details: Details | None = None,
        token: str | None = None,
    ) -> Job:
        """Store a rule's changes to a job, and record its events at the instant `at`."""
        before = job.status
        self._store.put(job, changes, at)
        kinds = (kind,) if kind else kinds_of(before, job)
        for what in kinds:
            self._recorder.counts[what] += 1
        if self._dispatcher.listening:
            self._recorder.post(job, before, kinds, at, details, token)
        if self._keep_finished is not None:
            for surplus in self._store.surplus(self._keep_finished, at):
                self._drop(surplus, at)
        return job

    # -- request keys ------------------------------------------------------------------------------------

    def submit_once(
        self,
        request_key: str,
        type: str,
        payload: Document | None = "",
        priority: int = 0,
        run_at_millis: int | None = None,
        *,
        tenant: str = "default",
        deadline_millis: int | None = None,
        cost: int = 1,
        connection: object = None,
    ) -> Submission:
        """Submit a job, or find the one that the same request already made.

        The key belongs to the tenant and is bound to the content. It's kept as long as its job. The other
        arguments are those of `submit`.

        Raises:
            RequestKeyConflictError: the key was used with other content.
        """
        request_key = check_name("request_key", request_key)
        asked = job_request(type, payload, priority, run_at_millis, tenant, deadline_millis, cost, request_key)
        if run_at_millis is not None:
            self._check_unit(run_at_millis)
        if connection is not None:
            return self._submit_joined(connection, asked)
        with self._store.transaction(access_of_submits(asked)):
            self._expire_due()
            return self._accept_once(asked, self._now)

    def _submit_joined(self, connection: object, request: JobRequest) -> Submission:  # noqa: ARG002 - for a database
        """Refuse `connection=`. A durable queue overrides this to submit in the caller's transaction."""
        raise no_connection("in memory")

    def _accept_once(self, asked: JobRequest, now: int) -> Submission:
        """Return the job that already has the request's key, or add one."""
        known = self._store.find_key(asked.tenant, asked.request_key or "")
        job = None if known is None else self._store.get(known)
        if job is None:
            return Submission(self._accept(asked, now), replayed=False)
        check_same(job, asked.content_hash())
        return Submission(job.id, replayed=True)

    # -- batches: many calls in one transaction, as if made one by one at one instant --------------------

    def submit_many(self, jobs: Iterable[str | Mapping[str, Any]]) -> list[str | Submission | Refusal]:
        """Submit jobs in order, in one transaction. A refused job doesn't stop the others.

        Args:
            jobs: each a mapping of `submit`'s arguments by name, such as `{"type": "mail", "priority": 1}`,
                or only a type. With a `request_key` it is a `submit_once`.

        Returns:
            For each job its id (with a request key a `Submission`), or the error that refused it.

        Raises:
            TypeError: an argument is of a wrong type, or unknown; no job is submitted.
        """
        requests = checked("jobs", jobs, request_of)
        for request in requests:
            if isinstance(request, JobRequest) and request.run_at_millis is not None:
                self._check_unit(request.run_at_millis)
        return self._submit_each(requests)

    def poll_many(
        self,
        worker_id: str,
        lease_millis: int,
        limit: int,
        *,
        types: Iterable[str] | None = None,
        tenants: Iterable[str] | None = None,
        enough_characters: int | None = None,
    ) -> list[Lease]:
        """Poll up to `limit` times at one instant; each poll sees what the ones before took.

        With `enough_characters` it stops once payloads and checkpoints together have that many characters.
        The last job can be of any length.
        """
        worker_id = check_name("worker_id", worker_id)
        lease_millis = check_integer("lease_millis", lease_millis, low=1)
        limit = check_integer("limit", limit, low=1)
        leases: list[Lease] = []
        room = inf if enough_characters is None else enough_characters
        at_once = MOST_AT_ONCE if enough_characters is None else MOST_LARGE_AT_ONCE
        access = access_of_poll(types, tenants)._replace(most=min(limit, at_once))
        with self._store.transaction(access):
            self._expire_due()
            poll = partial(self._hand_out, worker_id, lease_millis, access, self._now)
            while room > 0 and len(leases) < limit and (lease := poll()):
                leases.append(lease)
                room -= len(lease.payload) + len(lease.checkpoint or "")
        return leases

    def complete_many(self, items: Iterable[tuple[Any, ...]]) -> list[Refusal | None]:
        """Report successes in order, in one transaction. A refused report doesn't stop the others.

        Args:
            items: each `(job_id, token)` or `(job_id, token, result)`, as for `complete`.

        Returns:
            For each item None, or the error that refused it.

        Raises:
            TypeError: an argument is of a wrong type; nothing is reported.
        """
        return self._complete_each(checked("items", items, success_of))

    def fail_many(
        self, items: Iterable[tuple[Any, ...]], *, retry_after_millis: int | None = None
    ) -> list[Refusal | None]:
        """Report failures in order, in one transaction. A refused report doesn't stop the others.

        Args:
            items: each `(job_id, token, error, permanent, retry_after_millis, traceback)`, as for `fail`. It
                can end after the token or any later value.
            retry_after_millis: as for `fail`, for each item that has none of its own.

        Returns:
            For each item None, or the error that refused it.

        Raises:
            TypeError: an argument is of a wrong type; nothing is reported.
        """
        return self._report_each(failures_of(items, retry_after_millis), self._fail, "fail")

    def renew_many(self, items: Iterable[tuple[Any, ...]], lease_millis: int) -> list[Lease | Refusal]:
        """Extend leases in order, each to `lease_millis` from now if that is later than it ends anyway.

        Args:
            items: each `(job_id, token)`.
            lease_millis: the new length of every lease.

        Returns:
            For each item its lease, or the error that refused it.

        Raises:
            TypeError: an argument is of a wrong type; nothing is renewed.
        """
        lease_millis = check_integer("lease_millis", lease_millis, low=1)

        def renew(report: Report, now: int) -> Lease:
            job = self._held(report.job_id, report.token, "renew")
            longer = self._lifecycle.renewed(job, now, lease_millis, None)
            return lease_of(self._put(job, longer, now, EventKind.RENEWED, token=report.token))

        return self._report_each(checked("items", items, holder_of), renew, "renew")

    def _submit_each(self, requests: list[JobRequest | ValueError]) -> list[str | Submission | Refusal]:
        """Submit jobs whose arguments have been checked."""

        def submit(asked: JobRequest, now: int) -> str | Submission:
            return self._accept(asked, now) if asked.request_key is None else self._accept_once(asked, now)

        access = access_of_submits(*(asked for asked in requests if isinstance(asked, JobRequest)))
        return self._each(access, requests, submit)

    def _complete_each(self, reports: list[Report | ValueError]) -> list[Refusal | None]:
        """Report successes whose arguments have been checked."""
        return self._report_each(reports, self._complete, "complete")

    def _complete(self, report: Report, now: int) -> None:
        job = self._held(report.job_id, report.token, "complete")
        changes = self._lifecycle.completed(job, now, report.text)
        self._put(job, changes, now, EventKind.COMPLETED, token=report.token)

    def _report_each(
        self, reports: list[Report | ValueError], act: Callable[[Report, int], R], operation: str
    ) -> list[R | Refusal]:
        """Act on each report, in a transaction that locks their jobs."""
        job_ids = {report.job_id for report in reports if isinstance(report, Report)}
        return self._each(Access(job_ids=job_ids, operation=operation), reports, act)

    def _each(
        self, access: Access, items: list[T | ValueError], act: Callable[[T, int], R]
    ) -> list[R | Refusal]:
        """Apply `act` to each valid item in one transaction; return each item's result or error."""
        if not items:
            return []
        with self._store.transaction(access):
            self._expire_due()
            return [
                item if isinstance(item, ValueError) else self._outcome(item, act, self._now) for item in items
            ]

    def _outcome(self, item: T, act: Callable[[T, int], R], now: int) -> R | Refusal:
        """Return an item's result or its refusal. A refusal needs no rollback: it comes before any write."""
        try:
            return act(item, now)
        except StoreError:
            raise  # it undoes the whole batch
        except (JobQueueError, ValueError) as refusal:
            if isinstance(refusal, REFUSALS):
                self._recorder.refused(refusal, now)
            return refusal.with_traceback(None)  # a value, which should keep nothing else alive

    # -- looking at jobs ---------------------------------------------------------------------------------

    def payload(self, job_id: str) -> str:
        """Return the job's payload."""
        job_id = check_string("job_id", job_id)
        with self._store.transaction(Access(job_id, "payload", reads=True)):
            self._expire_due()
            return self._find(job_id).payload

    def traceback(self, job_id: str) -> str | None:
        """Return the traceback of the job's last reported failure; None if that report had none."""
        job_id = check_string("job_id", job_id)
        with self._store.transaction(Access(job_id, "traceback", reads=True)):
            self._expire_due()
            return self._find(job_id).traceback

    @property
    def max_attempts(self) -> int:
        """How many attempts this queue's retry policy gives a job."""
        return self._lifecycle.retry.policy.max_attempts

    def history(self, job_id: str) -> list[Attempt]:
        """Return one record for each time the job was handed out, oldest first."""
        job_id = check_string("job_id", job_id)
        with self._store.transaction(Access(job_id, "history", reads=True)):
            self._expire_due()
            return self._store.attempts(self._find(job_id))

    def list_jobs(
        self,
        *,
        status: str | None = None,
        type: str | None = None,
        tenant: str | None = None,
        q: str | None = None,
        after: str | None = None,
        limit: int = 50,
    ) -> list[JobView]:
        """Return one page of the matching jobs, newest first, without their payloads.

        Args:
            status: only jobs in this state.
            type: only jobs of this type.
            tenant: only jobs of this tenant.
            q: only jobs with this text in their id, type, tenant, request key, or the first 1,000 characters
                of their last error, ignoring the case of ASCII letters. Only the newest 10,000 jobs that match
                the other filters are searched. A whole id finds that job alone, however old it is.
            after: the id of the last job of the page before; that job need not exist any more.
            limit: how many jobs at most, 1 to 1,000.
        """
        wanted = Search(
            status=None if status is None else check_status(status),
            type=None if type is None else check_name("type", type),
            tenant=None if tenant is None else check_name("tenant", tenant),
            text=None if q is None else check_text("q", q),
            before=None if after is None else check_job_id("after", after),
            limit=check_integer("limit", limit, low=1, high=1000),
        )
        with self._store.transaction(LISTING):
            self._expire_due()
            return [view_of(job, self._store.blocked_by(job, self._now)) for job in self._store.search(wanted)]

    def stats(self) -> Stats:
        """Return statistics, all from the same instant. In memory it looks at every job."""
        with self._store.transaction(COUNTING):
            self._expire_due()
            return self._store.stats(self._recorder.counts, self._now)

    def next_up(self, n: int) -> list[str]:
        """Return the ids that n polls of all types at this instant would hand out; it changes nothing."""
        n = check_integer("n", n, low=0)
        with self._store.transaction(READING):
            self._expire_due()
            return [id_of(number) for number in self._store.next_up(n, self.max_attempts)]

    def waiting_until(self, n: int) -> list[int]:
        """Return the instants at which the next n jobs become ready: delayed ones, and those that back off.

        A database looks only at the next 2000 instants at which time changes something.
        """
        n = check_integer("n", n, low=0)
        with self._store.transaction(READING):
            self._expire_due()
            return self._store.waiting_until(n, self._now)

    def why_not(self, job_id: str) -> str:
        """Return in one sentence why a job is not being handed out, or that it is next."""
        job_id = check_string("job_id", job_id)
        with self._store.transaction(Access(job_id, "why_not", reads=True, needs="types")):
            self._expire_due()
            now = self._now
            job = self._find(job_id)
            if job.status is not PENDING:
                return f"it is {job.status}: {_state_in_words(job)}"
            if job.run_at > now:
                return f"due in {job.run_at - now} ms"
            most = self.max_attempts
            if job.attempts >= most:
                return f"it has had {job.attempts} of {most} attempts, and will die instead of being handed out"
            return self._store.why_not(job, now, most) or "it is next"

    # -- dead letters ------------------------------------------------------------------------------------

    def dead_letters(self) -> list[JobView]:
        """Return all DEAD jobs in submission order; `retry_dead` and `redrive` give them another try."""
        with self._store.transaction(LISTING):
            self._expire_due()
            return [view_of(job, self._store.blocked_by(job, self._now)) for job in self._store.dead()]

    def retry_dead(self, job_id: str) -> None:
        """Redrive a DEAD job: PENDING and ready now, with a new set of attempts; its history stays."""
        job_id = check_string("job_id", job_id)
        with self._store.transaction(Access(job_id, "redrive")):
            self._expire_due()
            now = self._now
            job = self._find(job_id)
            check_redrive(job, now, is_corrected=False, deadline=None, operation="retry_dead")
            self._redrive(job, now)

    def redrive(
        self,
        job_id: str,
        *,
        actor: str,
        note: str,
        payload: Document | None = None,
        deadline_millis: int | None = None,
        unchanged: bool = False,
    ) -> Redrive:
        """Redrive a DEAD job, with a record of who did it and why.

        Args:
            job_id: which job; it keeps its id and its request key.
            actor: who redrives it.
            note: the reason, for the audit.
            payload: a corrected payload; None keeps the old one.
            deadline_millis: a new deadline; one that has passed must be replaced.
            unchanged: redrive a job after a permanent failure although nothing was corrected.
        """
        job_id = check_string("job_id", job_id)
        actor = check_name("actor", actor)
        note = check_text("note", note)
        check_flag("unchanged", unchanged)
        if payload is not None:
            payload = check_document("payload", payload)
        if deadline_millis is not None:
            deadline_millis = check_integer("deadline_millis", deadline_millis)
        with self._store.transaction(Access(job_id, "redrive")):
            self._expire_due()
            now = self._now
            job = self._find(job_id)
            if deadline_millis is not None and job.status is DEAD:
                check_deadline(deadline_millis, now, now)
            corrected = unchanged or payload is not None
            check_redrive(job, now, is_corrected=corrected, deadline=deadline_millis)
            return self._redrive(job, now, actor, note, payload=payload, deadline=deadline_millis)

    def redrive_many(
        self, ids: Iterable[str], *, actor: str, note: str, spread_millis: int = 0
    ) -> list[RedriveRow]:
        """Redrive the given jobs, each once, in submission order; one row for each id has the outcome.

        Args:
            ids: which jobs. In a database, jobs that another transaction has locked come last.
            actor: who redrives them.
            note: the reason, for the audit.
            spread_millis: how much later each starts than the one before, to spread the load.
        """
        asked = each_once(ids)
        actor = check_name("actor", actor)
        note = check_text("note", note)
        spread_millis = check_integer("spread_millis", spread_millis, low=0)
        rows, held = self._redrive_several(asked, actor, note, spread_millis, after=None)
        if held:  # by others: what is free need not wait for them
            done = [row.redrive for row in rows if row.redrive is not None]
            try:
                rows += self._redrive_several(held, actor, note, spread_millis, after=done)[0]
            except StoreError as error:
                raise partly_done(len(done), len(asked), held, error) from error
        return sorted(rows, key=by_place)

    def redrivable(self, ids: Iterable[str], *, spread_millis: int = 0) -> list[Redrivable]:
        """Say which of these jobs `redrive_many` would redrive at this instant; it changes nothing.

        Returns:
            One row for each id, as `redrive_many` orders them: `(job_id, reason)`. The reason is None if the
            job can be redriven, else the one for which it would be skipped.
        """
        asked = each_once(ids)
        spread_millis = check_integer("spread_millis", spread_millis, low=0)
        with self._store.transaction(Access(operation="redrivable", reads=True)):
            self._expire_due()
            plan = planned(asked, self._store.find(asked), self._now, spread_millis)
            return [Redrivable(job_id, reason) for job_id, _, _, reason in plan]

    def redrives(self, job_id: str) -> list[Redrive]:
        """Return the job's redrives, oldest first."""
        job_id = check_string("job_id", job_id)
        with self._store.transaction(Access(job_id, "redrives", reads=True)):
            self._expire_due()
            return self._store.redrives(self._find(job_id))

    def _redrive_several(
        self,
        ids: Iterable[str],
        actor: str,
        note: str,
        spread_millis: int,
        *,
        after: list[Redrive] | None,
    ) -> tuple[list[RedriveRow], list[str]]:
        """Redrive jobs in one transaction; return their rows, and the ids of those that others have locked.

        With `after`, the redrives that this batch has done so far, it waits for those locks.
        """
        rows = []
        with self._store.transaction(Access(operation="redrive", job_ids={*ids}, redrives=after is None)):
            self._expire_due()
            store, start = self._store, self._now  # only now: each connection has its own store
            jobs = sorted(filter(None, map(store.get, ids)), key=attrgetter("number"))
            missing = {*ids}.difference(job.id for job in jobs)
            others = store.find(missing) if missing and after is None else []
            held = dict.fromkeys(job.id for job in others)
            asked = [job_id for job_id in ids if job_id not in held]
            batch = after[0].batch if after else store.last_batch + 1 if jobs else None
            first = max(start, min(after[-1].run_at + spread_millis, LARGEST_INTEGER)) if after else start
            redrive_one = partial(self._redrive, now=start, actor=actor, note=note, batch=batch)
            for job_id, job, run_at, reason in planned(asked, jobs, first, spread_millis):
                done = None if job is None or reason is not None else redrive_one(job, run_at=run_at)
                rows.append(RedriveRow(job_id, "done" if done else "skipped", reason, done))
        return rows, list(held)

    def _redrive(
        self,
        job: Job,
        now: int,
        actor: str | None = None,
        note: str | None = None,
        *,
        payload: str | None = None,
        deadline: int | None = None,
        run_at: int | None = None,
        batch: int | None = None,
    ) -> Redrive:
        """Redrive a job that passed its checks, and return the record for the audit."""
        changes = self._lifecycle.redriven(job, now, payload=payload, deadline=deadline, run_at=run_at)
        has_new = payload is not None
        count, start, until = changes["redrive_count"], changes["run_at"], changes["deadline"]
        done = Redrive(job.id, count, now, start, actor, note, has_new, until, batch)
        self._store.record(done)
        details = {"actor": actor, "note": note, "payload": payload, "batch": batch}
        self._put(job, changes, now, EventKind.REDRIVEN, lambda: details)
        return done

    # -- pausing and cleaning up -------------------------------------------------------------------------

    def pause(self, type: str) -> None:
        """Stop handing out jobs of a type until it is resumed; everything else continues."""
        self._set_paused(type, paused=True)

    def resume(self, type: str) -> None:
        """Hand out jobs of a type again."""
        self._set_paused(type, paused=False)

    def paused(self) -> list[str]:
        """Return the names of the paused job types, sorted."""
        with self._store.transaction(READING):
            self._expire_due()
            return self._store.paused()

    def sweep(self) -> int:
        """Expire what is due and do nothing else; return how many leases and deadlines expired."""
        with self._store.transaction(CHANGING):
            return self._expire_due()

    def prune(self, *, keep: int, dead: bool = False) -> int:
        """Delete finished jobs beyond the newest `keep`, oldest first; return how many.

        Args:
            keep: how many finished jobs to keep.
            dead: also delete DEAD jobs beyond the newest `keep`.
        """
        keep = check_integer("keep", keep, low=0)
        check_flag("dead", dead)
        with self._store.transaction(Access(operation="prune", needs="finished")):
            self._expire_due()
            removed = 0
            for job in self._store.prunable(keep, self._now, dead=dead):
                self._drop(job, self._now)  # a store lets others in between: by then time may have gone on
                removed += 1
            return removed

    def _set_paused(self, type_: str, *, paused: bool) -> None:
        type_ = check_name("type", type_)
        with self._store.transaction(Access(needs="types")):
            self._expire_due()
            if self._store.set_paused(type_, paused=paused):
                self._recorder.paused(type_, self._now, EventKind.PAUSED if paused else EventKind.RESUMED)

    def _drop(self, job: Job, at: int) -> None:
        self._store.drop(job)
        self._recorder.dropped(job, at)

    # -- events, and waiting for work --------------------------------------------------------------------

    def subscribe(self, subscriber: Subscriber) -> Callable[[], None]:
        """Call `subscriber` with every later event, outside the lock; return a function to unsubscribe."""
        return self._dispatcher.subscribe(subscriber)

    @contextmanager
    def listening(self, is_over: Callable[[], bool] = lambda: False) -> Iterator[Callable[[int], None]]:
        """Listen for new work during the block, so that an idle worker can wait instead of polling.

        Yields:
            The function that an idle worker waits with, for at most the given milliseconds. It returns earlier
            if a job was submitted, retried, released or resumed since its last call, when something becomes
            due, and when `is_over`.

        A notice can be lost on its way from another process. So poll now and then in any case.
        """
        time, rest = MonotonicClock(), threading.Event()
        ended_at = time.now() - APART_MILLIS
        with self._store.notifier.listening() as wait_for_change:

            def wait(millis: int) -> None:
                nonlocal ended_at
                rest.wait(max(0, ended_at + APART_MILLIS - time.now()) / 1000)
                left = min(millis, self._until_due(millis))
                ends = time.now() + left
                while left > 0 and not wait_for_change(min(left, LOOK_MILLIS)) and not is_over():
                    left = ends - time.now()
                ended_at = time.now()

            yield wait

    def _until_due(self, most: int) -> int:
        """Return the milliseconds until the next timed change, such as an expiry; `most` if unknown."""
        try:
            with self._store.transaction(READING):
                self._expire_due()
                now = self._now
                due_at = self._store.next_due
        except StoreError:  # the next poll reports it
            return most
        return most if due_at is None else max(1, due_at - now)

    def _fresh(self, clock: ManualClock) -> "JobQueue":
        """Return an empty queue with the same options, for a replay."""
        return JobQueue(clock, **self._options.again())

    def _redo(self, events: Iterable[Event]) -> None:
        """Repeat the changes that the events record."""
        self._now = redo_all(events, self._store, self._lifecycle, self._recorder.counts) or self._now

    # -- closing -----------------------------------------------------------------------------------------

    def close(self) -> None:
        """Close the store's connections; a queue in memory has none."""
        self._store.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def rebuilt(
    fresh: Callable[[ManualClock], JobQueue], began_at: int, events: Sequence[Event], now: int | None
) -> JobQueue:
    """Return a queue in the state that the events lead to; see `EventLog.replay`.

    Args:
        fresh: makes an empty queue on a clock.
        began_at: when the queue that recorded the events was made.
        events: all events, from the first.
        now: the time on the new queue's clock; None for the last event's instant.
    """
    last = events[-1].at if events else began_at
    end = last if now is None else now
    clock = ManualClock(min(began_at, end))
    queue = fresh(clock)
    queue._redo(events)  # noqa: SLF001 - a second way to make a `JobQueue`
    clock.advance_to(max(began_at, end))
    return queue


def _state_in_words(job: Job) -> str:
    """Return what `why_not` says about a job that isn't PENDING."""
    return {
        RUNNING: f"held by {job.worker_id} until {job.lease_until}",
        SUCCEEDED: f"done at {job.finished_at}",
        CANCELLED: f"cancelled at {job.finished_at}",
        DEAD: f"given up at {job.failed_at}, {job.dead_reason}",
    }[job.status]
