"""Statistics of a queue at one instant, counted from its jobs."""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass

from jobqueue.display.tables import ShownAsTable
from jobqueue.events import EventKind
from jobqueue.model import BANDS, DEAD, PENDING, RUNNING, Job, JobStatus, band_of, longest_running
from jobqueue.scheduling.interface import Schedule


@dataclass(frozen=True, slots=True)
class Stats(ShownAsTable):
    """One consistent snapshot of a queue.

    The job counts leave out deleted jobs. Attempts and redrives are totals since the store was created.
    `refused_tokens` and `actual_share` cover only this queue object.

    Attributes:
        at: the time of the snapshot.
        by_status: the number of jobs in each status.
        by_band: PENDING and RUNNING jobs by the band of their priority.
        by_tenant: PENDING and RUNNING jobs by tenant.
        by_type: PENDING and RUNNING jobs by type.
        oldest_ready_millis_by_band: how long the oldest ready job has been ready, by band.
        oldest_ready_millis_by_tenant: the same, by tenant.
        running: live leases.
        attempts_started: deliveries.
        attempts_succeeded: attempts that succeeded.
        attempts_failed: attempts that were reported as failed.
        attempts_expired: attempts whose lease expired.
        attempt_amplification: attempts started per success, or None until a job succeeds.
        dead_ages_millis: how long each DEAD job has been dead, longest first.
        refused_tokens: reports with a stale token.
        promised_share: each band's target share of the deliveries. It's empty for strict priority.
        actual_share: each band's actual share of the deliveries.
        redrives: how many times a dead letter was redriven.
        longest_running_id: the RUNNING job whose attempt began first; None if no job is running.
        longest_running_millis: how long that attempt has been running; 0 if no job is running.
    """

    at: int
    by_status: Mapping[str, int]
    by_band: Mapping[str, int]
    by_tenant: Mapping[str, int]
    by_type: Mapping[str, int]
    oldest_ready_millis_by_band: Mapping[str, int]
    oldest_ready_millis_by_tenant: Mapping[str, int]
    running: int
    attempts_started: int
    attempts_succeeded: int
    attempts_failed: int
    attempts_expired: int
    attempt_amplification: float | None
    dead_ages_millis: tuple[int, ...]
    refused_tokens: int
    promised_share: Mapping[str, float]
    actual_share: Mapping[str, float]
    redrives: int = 0
    longest_running_id: str | None = None
    longest_running_millis: int = 0


def stats_of(jobs: Iterable[Job], counts: Mapping[str, int], schedule: Schedule, now: int) -> Stats:
    """Compute the `Stats` of these jobs at `now`. `counts` has the totals by event kind."""
    all_jobs = list(jobs)
    live = [job for job in all_jobs if job.status in {PENDING, RUNNING}]
    ready = [job for job in live if job.status is PENDING and job.run_at <= now]
    started = counts.get(EventKind.LEASED, 0)
    succeeded = counts.get(EventKind.COMPLETED, 0)
    dead_ages = sorted((now - (job.failed_at or 0) for job in all_jobs if job.status is DEAD), reverse=True)
    by_status: dict[str, int] = {str(status): 0 for status in JobStatus}
    by_status.update(Counter(str(job.status) for job in all_jobs))
    longest = longest_running(live)
    return Stats(
        at=now,
        by_status=by_status,
        by_band=_count_jobs_by_key(live, lambda job: band_of(job.priority), BANDS),
        by_tenant=_count_jobs_by_key(live, lambda job: job.tenant),
        by_type=_count_jobs_by_key(live, lambda job: job.type),
        oldest_ready_millis_by_band=_measure_oldest_ages(ready, lambda job: band_of(job.priority), now),
        oldest_ready_millis_by_tenant=_measure_oldest_ages(ready, lambda job: job.tenant, now),
        running=sum(job.status is RUNNING for job in live),
        attempts_started=started,
        attempts_succeeded=succeeded,
        attempts_failed=counts.get(EventKind.FAILED, 0),
        attempts_expired=counts.get(EventKind.LEASE_EXPIRED, 0),
        attempt_amplification=started / succeeded if succeeded else None,
        dead_ages_millis=tuple(dead_ages),
        refused_tokens=counts.get("refused_tokens", 0),
        promised_share=dict(schedule.promised_share()),
        actual_share=schedule.actual_share(),
        redrives=counts.get(EventKind.REDRIVEN, 0),
        longest_running_id=None if longest is None else longest.id,
        longest_running_millis=0 if longest is None else max(0, now - (longest.started_at or 0)),
    )


def _count_jobs_by_key(
    jobs: Iterable[Job], key: Callable[[Job], str], names: Iterable[str] = ()
) -> dict[str, int]:
    """Count the jobs by a key. The result includes each of `names`, even if its count is 0."""
    return {**dict.fromkeys(names, 0), **Counter(key(job) for job in jobs)}


def _measure_oldest_ages(jobs: Iterable[Job], key: Callable[[Job], str], now: int) -> dict[str, int]:
    """Return, for each key, how many milliseconds its oldest job has been ready."""
    ages: dict[str, int] = {}
    for job in jobs:
        ages[key(job)] = max(ages.get(key(job), 0), now - job.ready_since)
    return ages
