"""Helpers that set up queues and jobs, and read their state through the public API."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from jobqueue import (
    Attempt,
    DeficitRoundRobin,
    JobQueue,
    JobQueueError,
    JobStatus,
    JobView,
    Lease,
    ManualClock,
    RetryPolicy,
    StaleTokenError,
    UnknownJobError,
    WeightedBands,
)

if TYPE_CHECKING:
    from collections.abc import Callable


def job_state(queue: JobQueue, job_id: str) -> tuple[Any, ...] | None:
    """Return view, payload and history of a job, or None when the queue does not know it."""
    try:
        return queue.view(job_id), queue.payload(job_id), queue.history(job_id)
    except UnknownJobError:
        return None


def everything(queue: JobQueue, submitted: int) -> dict[str, Any]:
    """Return a snapshot of the first `submitted` jobs and of the dead letters."""
    state: dict[str, Any] = {f"J{n}": job_state(queue, f"J{n}") for n in range(1, submitted + 1)}
    state["dead letters"] = queue.dead_letters()
    return state


def outcome(call, *args, **options):
    """Return the call's result, or the error if the queue refuses the call."""
    try:
        return call(*args, **options)
    except (JobQueueError, TypeError, ValueError) as refusal:
        return refusal


def polled(queue: JobQueue, worker_id: str = "w", lease_millis: int = 1000) -> Lease:
    """Poll a queue that must have a ready job."""
    lease = queue.poll(worker_id, lease_millis)
    assert lease is not None, "a job should have been ready"
    return lease


def submit_as(queue: JobQueue, status: str) -> str:
    """Submit a job and bring it to `status` at this instant; DEAD needs a queue with one attempt per job.

    Nothing else may be ready, or the poll would take that.
    """
    job_id = queue.submit("mail")
    if status == "CANCELLED":
        queue.cancel(job_id)
    elif status != "PENDING":
        token = polled(queue, lease_millis=1_000_000).token
        if status == "SUCCEEDED":
            queue.complete(job_id, token)
        elif status == "DEAD":
            queue.fail(job_id, token, "boom")
    assert queue.view(job_id).status == status
    return job_id


def use_policy(queue: JobQueue, policy: RetryPolicy) -> None:
    """Switch a queue and its replays to another retry policy, as if it had been reopened with it."""
    queue._lifecycle.retry = replace(queue._lifecycle.retry, policy=policy)
    queue._options = replace(queue._options, policy=policy)


def polled_ids(queue: JobQueue, limit: int = 1000) -> list[str]:
    """Poll until nothing is ready, at most `limit` times, and return the ids in the order of hand-out."""
    ids: list[str] = []
    while len(ids) < limit and (lease := queue.poll("w", 1_000_000)) is not None:
        ids.append(lease.job_id)
    return ids


PRIORITIES = {"H": 1, "N": 0, "L": -1}


def queue_with_bands(make_queue: Callable[..., JobQueue], clock, scheduler=None, **options) -> JobQueue:
    """Return a queue without backoff whose scheduler defaults to `WeightedBands()`, the cycle HHHNNL."""
    return make_queue(clock, RetryPolicy(20, 0, 0), scheduler=scheduler or WeightedBands(), **options)


def fill_bands(queue: JobQueue, **jobs: int) -> None:
    """Submit the given number of jobs to each band, as in `H=3, L=1`."""
    for band, number in jobs.items():
        for _ in range(number):
            queue.submit("mail", priority=PRIORITIES[band])


def fill_tenants(queue: JobQueue, **jobs: int) -> None:
    """Submit the given number of jobs for each tenant, as in `A=3, B=1`."""
    for tenant, number in jobs.items():
        for _ in range(number):
            queue.submit("mail", tenant=tenant)


def bands_served(queue: JobQueue, polls: int, **options) -> str:
    """Poll `polls` times, and return the band of each leased job, ignoring aging: "HHN"."""
    letters = {priority: band for band, priority in PRIORITIES.items()}
    leases = [queue.poll("w", 1_000_000, **options) for _ in range(polls)]
    return "".join(letters[queue.view(lease.job_id).priority] for lease in leases if lease)


def tenants_served(queue: JobQueue, polls: int, **options) -> str:
    """Poll `polls` times, and return the tenant of each leased job: "A B A"."""
    leases = [queue.poll("w", 1_000_000, **options) for _ in range(polls)]
    return " ".join(lease.tenant for lease in leases if lease)


def last_error_after(queue: JobQueue, error):
    """Submit a job, fail its first attempt with `error` and return its last_error."""
    job_id = queue.submit("mail")
    queue.fail(job_id, polled(queue).token, error)
    (row,) = queue.history(job_id)
    assert row.error == queue.view(job_id).last_error
    return row.error


def submit_dead(queue: JobQueue, jobs) -> None:
    """Submit `jobs` jobs and fail each. The queue must allow only one attempt per job."""
    for _ in range(jobs):
        queue.submit("mail")
    for _ in range(jobs):
        lease = polled(queue)
        queue.fail(lease.job_id, lease.token, f"error of {lease.job_id}")


REPORTS = {
    "complete": lambda queue, job_id, token: queue.complete(job_id, token),
    "fail": lambda queue, job_id, token: queue.fail(job_id, token, "late"),
    "renew": lambda queue, job_id, token: queue.renew(job_id, token, 1000),
}


def assert_refused(queue: JobQueue, call, job_id: str, token, reason, *, submitted=2) -> None:
    """Assert that the call is refused for `reason`, and changes no job."""
    before = everything(queue, submitted)
    refusal = outcome(call, queue, job_id, token)
    assert isinstance(refusal, StaleTokenError), f"the token {token!a:.40} works"
    assert (refusal.reason, everything(queue, submitted)) == (reason, before)


def queue_with_costs(
    make_queue: Callable[..., JobQueue],
    clock: ManualClock,
    quantum=10,
    cycle="N",
    aging_millis=None,
    **options,
):
    """Return a queue that serves its tenants by deficit round robin."""
    tenants = DeficitRoundRobin(quantum=quantum)
    bands = WeightedBands(cycle, tenants=tenants, aging_millis=aging_millis)
    return queue_with_bands(make_queue, clock, bands, **options)


def submit_costs(queue: JobQueue, tenant, *costs, **options):
    """Submit one job for each cost."""
    return [queue.submit("mail", tenant=tenant, cost=cost, **options) for cost in costs]


def attempt_row(number, worker_id, started_at, *ending):
    """Return attempt `number`; `ending` is its ended_at, outcome and error, left out while it runs."""
    ended_at, outcome, error = ending or (None, None, None)
    return Attempt(number, number, worker_id, started_at, ended_at, outcome, error, era=0)


def expected_view(**changes):
    """Return the view of a default job submitted at 5, with `changes` applied."""
    values = dict.fromkeys(JobView.__dataclass_fields__) | {
        "id": "J1",
        "type": "mail",
        "priority": 0,
        "status": JobStatus.PENDING,
        "attempts": 0,
        "next_run_at": 5,
        "tenant": "default",
        "cost": 1,
        "submitted_at": 5,
        "generation": 0,
        "redrive_generation": 0,
    }
    return JobView(**(values | changes))  # type: ignore[arg-type]
