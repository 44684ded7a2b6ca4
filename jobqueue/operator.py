"""Operations for operators and careful producers: request keys, pauses, pruning, statistics and previews.

Each is a function that the queue has as a method, built from the same steps as everything else.
"""

from jobqueue.arguments import (
    check_flag,
    check_integer,
    check_job_id,
    check_name,
    check_string,
    check_text,
)
from jobqueue.events import EventKind
from jobqueue.model import CANCELLED, DEAD, FINISHED, PENDING, RUNNING, SUCCEEDED, JobStatus
from jobqueue.statistics import Stats
from jobqueue.steps import Steps
from jobqueue.store import CHANGING, COUNTING, LISTING, READING, Access, Search, access_of_submits
from jobqueue.submission import JobRequest, Submission, check_same, job_request
from jobqueue.views import Attempt, JobView, view_of


def submit_once(  # noqa: PLR0917 - the signature of submit, with a key before it
    queue: Steps,
    request_key: str,
    type: str,
    payload: str | None = "",
    priority: int = 0,
    run_at_millis: int | None = None,
    *,
    tenant: str = "default",
    deadline_millis: int | None = None,
    cost: int = 1,
) -> Submission:
    """Submit a job, or find the one that the same request already made.

    The key belongs to the tenant and is bound to the content. It's kept as long as its job.

    Raises:
        RequestKeyConflictError: the key was used with other content.
    """
    request_key = check_name("request_key", request_key)
    asked = job_request(type, payload, priority, run_at_millis, tenant, deadline_millis, cost, request_key)
    with queue._store.transaction(access_of_submits(asked)):
        return accept_once(queue, asked, queue._expire_due())


def accept_once(queue: Steps, asked: JobRequest, now: int) -> Submission:
    """Find the job that has the key of a request, or make one."""
    known = queue._store.find_key(asked.tenant, asked.request_key or "")
    job = None if known is None else queue._store.get(known)
    if job is None:
        return Submission(queue._accept(asked, now), replayed=False)
    check_same(job, asked.content_hash())
    return Submission(job.id, replayed=True)


def pause(queue: Steps, type: str) -> None:
    """Stop handing out jobs of a type until it is resumed; everything else continues."""
    _set_paused(queue, type, paused=True)


def resume(queue: Steps, type: str) -> None:
    """Hand out jobs of a type again."""
    _set_paused(queue, type, paused=False)


def paused(queue: Steps) -> list[str]:
    """Return the paused types by name."""
    with queue._store.transaction(READING):
        queue._expire_due()
        return queue._store.paused()


def _set_paused(queue: Steps, type_: str, *, paused: bool) -> None:
    type_ = check_name("type", type_)
    with queue._store.transaction(Access(needs="types")):
        now = queue._expire_due()
        if queue._store.set_paused(type_, paused=paused):
            queue._recorder.paused(type_, now, EventKind.PAUSED if paused else EventKind.RESUMED)


def next_up(queue: Steps, n: int) -> list[str]:
    """Return the ids that n polls of all types at this instant would hand out; it changes nothing."""
    n = check_integer("n", n, low=0)
    with queue._store.transaction(READING):
        queue._expire_due()
        return [f"J{number}" for number in queue._store.next_up(n, queue._lifecycle.retry.policy.max_attempts)]


def waiting_until(queue: Steps, n: int) -> list[int]:
    """Return the instants at which the next n jobs become ready: delayed ones, and those that back off.

    A database looks only at the next 2000 instants at which time changes something.
    """
    n = check_integer("n", n, low=0)
    with queue._store.transaction(READING):
        return queue._store.waiting_until(n, queue._expire_due())


def why_not(queue: Steps, job_id: str) -> str:
    """Return in one sentence why a job is not being handed out, or that it is next."""
    job_id = check_string("job_id", job_id)
    with queue._store.transaction(Access(job_id, "why_not", reads=True, needs="types")):
        now = queue._expire_due()
        job = queue._find(job_id)
        if job.status is not PENDING:
            return f"it is {job.status}: {_STORIES[job.status](job)}"
        if job.run_at > now:
            return f"due in {job.run_at - now} ms"
        most = queue._lifecycle.retry.policy.max_attempts
        if job.attempts >= most:
            return f"it has had {job.attempts} of {most} attempts, and will die instead of being handed out"
        return queue._store.why_not(job, now, most) or "it is next"


def stats(queue: Steps) -> Stats:
    """Return statistics, all from the same instant. In memory it looks at every job."""
    with queue._store.transaction(COUNTING):
        now = queue._expire_due()
        return queue._store.stats(queue._recorder.counts, now)


def list_jobs(
    queue: Steps,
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
        queue: the queue.
        status: only those in this state.
        type: only those of this type.
        tenant: only those of this tenant.
        q: only those with this text in their id, type, tenant, request key, or the first 1,000 characters
            of their last error; large and small ASCII letters are the same. Only the newest 10,000 of the
            jobs that fit otherwise are searched. A whole id finds that job alone, however old it is.
        after: go on after this job, the last one of the page before; it need not exist any more.
        limit: how many at most, 1 to 1,000.
    """
    wanted = Search(
        status=None if status is None else check_status(status),
        type=None if type is None else check_name("type", type),
        tenant=None if tenant is None else check_name("tenant", tenant),
        text=None if q is None else check_text("q", q),
        before=None if after is None else check_job_id("after", after),
        limit=check_integer("limit", limit, low=1, high=1000),
    )
    with queue._store.transaction(LISTING):
        now = queue._expire_due()
        return [view_of(job, queue._store.blocked_by(job, now)) for job in queue._store.search(wanted)]


def prune(queue: Steps, *, keep: int, dead: bool = False) -> int:
    """Delete finished jobs beyond the newest `keep`, oldest first; return how many.

    Args:
        queue: the queue.
        keep: how many to keep.
        dead: also delete DEAD jobs beyond the newest `keep`.
    """
    keep = check_integer("keep", keep, low=0)
    check_flag("dead", dead)
    with queue._store.transaction(Access(operation="prune", needs="finished")):
        now = queue._expire_due()
        removed = 0
        for job in queue._store.prunable(keep, now, dead=dead):
            queue._drop(job, queue._now)  # a store lets others in between: by then time may have gone on
            removed += 1
        return removed


def check_status(status: str) -> JobStatus:
    """Return the state of this name."""
    if check_string("status", status) not in set(JobStatus):
        raise ValueError(f"status: {status[:40]!a} is not a state, expected one of {', '.join(JobStatus)}")
    return JobStatus(status)


_STORIES = {
    RUNNING: lambda job: f"held by {job.worker_id} until {job.lease_until}",
    SUCCEEDED: lambda job: f"done at {job.finished_at}",
    CANCELLED: lambda job: f"cancelled at {job.finished_at}",
    DEAD: lambda job: f"given up at {job.failed_at}, {job.dead_reason}",
}


assert set(_STORIES) == {RUNNING, DEAD, *FINISHED}  # noqa: S101 - each state but PENDING


def payload(queue: Steps, job_id: str) -> str:
    """Return the job's payload."""
    job_id = check_string("job_id", job_id)
    with queue._store.transaction(Access(job_id, "payload", reads=True)):
        queue._expire_due()
        return queue._find(job_id).payload


def history(queue: Steps, job_id: str) -> list[Attempt]:
    """Return one record for each time the job was handed out, oldest first."""
    job_id = check_string("job_id", job_id)
    with queue._store.transaction(Access(job_id, "history", reads=True)):
        queue._expire_due()
        return queue._store.attempts(queue._find(job_id))


def sweep(queue: Steps) -> int:
    """Expire what is due and do nothing else; return how many leases and deadlines that were."""
    with queue._store.transaction(CHANGING):
        return queue._end_what_is_due()
