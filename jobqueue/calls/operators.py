"""The queue's calls for operators, which inspect jobs, pause a job type, and clean up."""

from collections.abc import Iterable

from jobqueue.arguments import (
    check_flag,
    check_integer,
    check_job_id,
    check_name,
    check_status,
    check_string,
    check_text,
)
from jobqueue.core import CoreQueue
from jobqueue.errors import StoreError
from jobqueue.events import EventKind
from jobqueue.ids import id_of
from jobqueue.model import CANCELLED, DEAD, PENDING, RUNNING, SUCCEEDED, Attempt, Job, JobView, view_of
from jobqueue.statistics import Stats
from jobqueue.store import CHANGING, COUNTING, LISTING, READING, Access, Search
from jobqueue.wording import DUE_IN, IT_IS_NEXT, message


class OperatorCalls(CoreQueue):
    """The part of `JobQueue` that an operator or a dashboard uses, apart from dead letters."""

    # -- looking at jobs -----------------------------------------------------------------------------------

    def payload(self, job_id: str) -> str:
        """Return the job's payload."""
        job_id = check_string("job_id", job_id)
        with self._delivery, self._lock, self._transaction(Access(job_id, "payload", reads=True)):
            self._read_clock_and_expire()
            return self._find(job_id).payload

    def traceback(self, job_id: str) -> str | None:
        """Return the traceback of the job's last reported failure, or None."""
        job_id = check_string("job_id", job_id)
        with self._delivery, self._lock, self._transaction(Access(job_id, "traceback", reads=True)):
            self._read_clock_and_expire()
            return self._find(job_id).traceback

    @property
    def max_attempts(self) -> int:
        """How many attempts this queue's retry policy gives a job.

        For a queue in a database, each call updates this from the store's rules.
        """
        return self._lifecycle.retry.policy.max_attempts

    def history(self, job_id: str) -> list[Attempt]:
        """Return one record for each delivery of the job, oldest first."""
        job_id = check_string("job_id", job_id)
        with self._delivery, self._lock, self._transaction(Access(job_id, "history", reads=True)):
            self._read_clock_and_expire()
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
            q: only jobs with this text in their id, type, tenant, request key, or the first 1,000 characters of
                their last error, ignoring the case of ASCII letters. Only the newest 10,000 jobs that match the
                other filters are searched. If `q` is a complete id, only that job is returned, however old it
                is.
            after: the id of the last job on the previous page, even if that job has been deleted.
            limit: the page size, from 1 to 1,000.
        """
        search = Search(
            status=None if status is None else check_status(status),
            type=None if type is None else check_name("type", type),
            tenant=None if tenant is None else check_name("tenant", tenant),
            text=None if q is None else check_text("q", q),
            before=None if after is None else check_job_id("after", after),
            limit=check_integer("limit", limit, low=1, high=1000),
        )
        with self._delivery, self._lock, self._transaction(LISTING):
            self._read_clock_and_expire()
            return [view_of(job, self._store.blocked_by(job, self._now)) for job in self._store.search(search)]

    def _list_job_views(self, ids: Iterable[str]) -> list[JobView]:
        """Return a view of each existing job among `ids`, in submission order.

        `JobView.hold`, the reason why a ready job is held back, isn't filled in. The web UI uses this.
        """
        with self._delivery, self._lock, self._transaction(LISTING):
            self._read_clock_and_expire()
            return list(map(view_of, self._store.find(ids)))

    def _list_job_redrive_counts(self, search: Search) -> list[tuple[int, int]]:
        """Return a (job number, redrive count) pair for each job that matches `search`, newest first.

        The web UI uses this.
        """
        with self._delivery, self._lock, self._transaction(LISTING):
            self._read_clock_and_expire()
            return self._store.versions(search)

    def _find_attempted_types(self, within_millis: int) -> set[str]:
        """Return the types of the jobs whose last attempt has recently ended, with any outcome.

        The web UI uses this.
        """
        with self._delivery, self._lock, self._transaction(READING):
            self._read_clock_and_expire()
            return self._store.types_attempted_since(self._now - within_millis)

    def stats(self) -> Stats:
        """Return a consistent snapshot of the statistics. An in-memory queue reads every job to compute it."""
        with self._delivery, self._lock, self._transaction(COUNTING):
            self._read_clock_and_expire()
            return self._store.stats(self._recorder.counts, self._now)

    def next_up(self, n: int) -> list[str]:
        """Return the ids of the jobs that the next `n` polls would get right now, without leasing them."""
        n = check_integer("n", n, low=0)
        with self._delivery, self._lock, self._transaction(READING):
            self._read_clock_and_expire()
            return [id_of(number) for number in self._store.next_up(n, self.max_attempts)]

    def waiting_until(self, n: int) -> list[int]:
        """Return the times at which the next `n` delayed or backing-off jobs become ready.

        A queue in a database reads only the next 2,000 scheduled changes, so it can return fewer times.
        """
        n = check_integer("n", n, low=0)
        with self._delivery, self._lock, self._transaction(READING):
            self._read_clock_and_expire()
            return self._store.waiting_until(n, self._now)

    def why_not(self, job_id: str) -> str:
        """Return a sentence that explains why `poll` wouldn't return this job now, or that the job is next."""
        job_id = check_string("job_id", job_id)
        with (
            self._delivery,
            self._lock,
            self._transaction(Access(job_id, "why_not", reads=True, needs="types")),
        ):
            now = self._read_clock_and_expire()
            job = self._find(job_id)
            if reason := explain_state(job, job.run_at - now):
                return str(reason)
            maximum = self.max_attempts
            if job.attempts >= maximum:
                attempts = f"{job.attempts} of {maximum} attempts"
                return f"it has had {attempts}, and will die instead of being handed out"
            return self._store.why_not(job, now, maximum) or IT_IS_NEXT

    def _describe_reached_limits(self) -> list[str]:
        """Return a message for each limit that holds ready jobs back, for the live overview.

        The messages are the same as those of `why_not`.
        """
        with self._delivery, self._lock, self._transaction(READING):
            self._read_clock_and_expire()
            return sorted(self._store.limits_reached())

    # -- pausing and cleaning up ---------------------------------------------------------------------------

    def pause(self, type: str) -> None:
        """Stop delivering jobs of a type until you call `resume`."""
        self._set_paused(type, paused=True)

    def resume(self, type: str) -> None:
        """Resume delivering jobs of a type."""
        self._set_paused(type, paused=False)

    def paused(self) -> list[str]:
        """Return the names of the paused job types, sorted."""
        with self._delivery, self._lock, self._transaction(READING):
            self._read_clock_and_expire()
            return self._store.paused()

    def sweep(self) -> int:
        """Expire the leases and deadlines that have passed, and return how many there were."""
        with self._delivery, self._lock, self._transaction(CHANGING):
            self._read_clock()
            return self._expire_due()

    def prune(self, *, keep: int, dead: bool = False) -> int:
        """Delete all but the newest `keep` finished jobs, and return how many were deleted.

        Args:
            keep: how many finished jobs to keep.
            dead: also delete all but the newest `keep` DEAD jobs.
        """
        keep = check_integer("keep", keep, low=0)
        check_flag("dead", dead)
        access = Access(operation="prune", needs="finished")
        removed = 0
        try:
            with self._delivery, self._lock, self._transaction(access):
                self._read_clock_and_expire()
                for job in self._store.prunable(keep, self._now, dead=dead):
                    self._drop(job, self._now)  # a store lets others in between: by then time may have gone on
                    removed += 1
        except StoreError as error:
            if removed:  # a store commits in batches
                raise StoreError(f"up to {removed} jobs were deleted; for the last batch: {error}") from error
            raise
        return removed

    def _set_paused(self, type_: str, *, paused: bool) -> None:
        type_ = check_name("type", type_)
        with self._delivery, self._lock, self._transaction(Access(needs="types")):
            self._read_clock_and_expire()
            if self._store.set_paused(type_, paused=paused):
                self._recorder.paused(type_, self._now, EventKind.PAUSED if paused else EventKind.RESUMED)


def explain_state(job: Job | JobView, wait_millis: int) -> str:
    """Return what `why_not` says of a job that isn't ready, as a `Message`, or "" for a job that is.

    `wait_millis` is the time until the job's run_at.
    """
    if job.status is PENDING:
        return message(DUE_IN + "{wait_millis}", wait_millis=wait_millis) if wait_millis > 0 else ""
    state = {
        RUNNING: message(
            "held by {worker} until {lease_until}", worker=job.worker_id, lease_until=job.lease_until
        ),
        SUCCEEDED: message("done at {finished_at}", finished_at=job.finished_at),
        CANCELLED: message("cancelled at {finished_at}", finished_at=job.finished_at),
        DEAD: message("given up at {failed_at}, {reason}", failed_at=job.failed_at, reason=job.dead_reason),
    }[job.status]
    return message("it is {status}: {state}", status=job.status, state=state)
