"""Turns a snapshot of the queue into the data for `templates/live/overview.html`.

`build_overview` collects the page's parts, and each function below it builds one. Counts, ages and shares are
already formatted, with "-" where there is no value. A job is *open* while it is pending or running.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import NamedTuple

from jobqueue import JobStatus, Stats
from jobqueue.model import BANDS
from webui.live.feed import FeedLine
from webui.live.instants import format_duration
from webui.live.labels import STATUS_CLASSES, STATUS_LABELS, format_count
from webui.live.scheduled import MAX_SCHEDULED_JOBS, ScheduledChart, build_scheduled_jobs_chart
from webui.live.sightings import LastSeen
from webui.live.snapshots import Snapshot
from webui.live.trend import Trend, build_trend_charts
from webui.live.worker_cards import WorkerCard, build_worker_cards, format_state_counts

MAX_TABLE_ROWS = 20
MAX_SHOWN_FEED_LINES = 9
_BAND_NAMES = {"H": "high", "N": "normal", "L": "low"}


class Tile(NamedTuple):
    """One count at the top of the page. It links to the jobs that it counts."""

    label: str
    number: str
    css_class: str


class BandRow(NamedTuple):
    """A priority band's open jobs, the age of its oldest ready job, and its share of deliveries."""

    name: str
    open_jobs: str
    oldest: str
    promised: str
    actual: str


class TenantRow(NamedTuple):
    """A tenant's number of open jobs, and the age of its oldest ready job."""

    name: str
    open_jobs: str
    oldest: str


class TypeRow(NamedTuple):
    """A job type and its open jobs."""

    name: str
    open_jobs: str
    is_paused: bool


class LongestRunning(NamedTuple):
    """The job whose attempt began first, and for how long it has been running."""

    job_id: str
    running_for: str


@dataclass(frozen=True, slots=True)
class Overview:
    """All the data that the overview page shows."""

    at: int
    is_empty: bool  # the queue has no jobs
    untaken: Mapping[str, str]  # the job types that no worker seems to take, each with a waiting job's id
    tiles: dict[str, Tile]  # by status
    ready: str  # how many pending jobs are ready; "" if that isn't known
    not_due: str  # how many are scheduled or backing off, which a snapshot can't tell apart
    scheduled: ScheduledChart | None
    next_up: tuple[str, ...]  # job ids
    has_ready: bool
    holds: tuple[str, ...]  # why no ready job is next
    workers: list[WorkerCard]
    worker_states: str  # such as "2 working, 1 idle"
    longest: LongestRunning | None
    trend: Trend | None
    lines: tuple[FeedLine, ...]  # the latest events, newest first
    bands: list[BandRow]
    has_shares: bool  # whether the bands' actual shares are known
    sampled: int  # from how many leases those shares are estimated; 0 if they aren't an estimate
    types: list[TypeRow]
    more_types: int  # how many didn't fit
    tenants: list[TenantRow]
    more_tenants: int
    totals: dict[str, str]  # by label


def build_overview(snapshot: Snapshot, seen: Mapping[str, LastSeen]) -> Overview:
    """Build the data for the overview page. `seen` says when each worker was last seen, by name."""
    stats = snapshot.stats
    workers = build_worker_cards(snapshot, seen)
    shares = _compute_band_shares(snapshot)
    types = _build_type_rows(snapshot)
    tenants = _build_tenant_rows(stats)
    ready, not_due = _split_pending_count(snapshot)
    return Overview(
        at=stats.at,
        is_empty=not any(stats.by_status.values()),
        untaken=snapshot.untaken,
        tiles={status: _build_tile(stats, status) for status in JobStatus},
        ready=ready,
        not_due=not_due,
        scheduled=build_scheduled_jobs_chart(snapshot.waiting_until, stats.at),
        next_up=snapshot.next_up,
        has_ready=bool(stats.oldest_ready_millis_by_band),
        holds=snapshot.holds,
        workers=workers,
        worker_states=format_state_counts(workers),
        longest=find_longest_running(stats),
        trend=build_trend_charts(snapshot.samples, stats.at),
        lines=snapshot.lines[:MAX_SHOWN_FEED_LINES],
        bands=[_build_band_row(stats, band, shares.by_band.get(band)) for band in BANDS],
        has_shares=bool(shares.by_band),
        sampled=shares.sampled,
        types=types[:MAX_TABLE_ROWS],
        more_types=len(types[MAX_TABLE_ROWS:]),
        tenants=tenants[:MAX_TABLE_ROWS],
        more_tenants=len(tenants[MAX_TABLE_ROWS:]),
        totals=_format_totals(stats),
    )


def find_longest_running(stats: Stats) -> LongestRunning | None:
    """Return the job that has been running longest in the whole queue, or None if none is running.

    That job may not be on a worker's card or on the current page of the list.
    """
    if stats.longest_running_id is None:
        return None
    return LongestRunning(stats.longest_running_id, format_duration(stats.longest_running_millis))


def _build_tile(stats: Stats, status: JobStatus) -> Tile:
    return Tile(STATUS_LABELS[status], format_count(stats.by_status.get(status, 0)), STATUS_CLASSES[status])


def _split_pending_count(snapshot: Snapshot) -> tuple[str, str]:
    """Return the numbers of pending jobs that are ready, and that aren't due yet.

    If too many aren't due to count them all, the number of ready jobs is unknown, and so it's "".
    """
    not_due = len(snapshot.waiting_until)
    if not_due >= MAX_SCHEDULED_JOBS:
        return "", f"{format_count(not_due)}+"
    pending = snapshot.stats.by_status.get(JobStatus.PENDING, 0)
    return format_count(max(0, pending - not_due)), format_count(not_due)


class _Shares(NamedTuple):
    by_band: Mapping[str, float]
    sampled: int


def _compute_band_shares(snapshot: Snapshot) -> _Shares:
    """Return each priority band's share of the deliveries.

    The shares are exact counts if this process has delivered jobs. It can't count the deliveries of workers
    that open the store directly, so it otherwise estimates the shares from the leases seen in snapshots.
    """
    counted = snapshot.stats.actual_share
    sampled = sum(snapshot.leases_by_band.values())
    if counted or not sampled:
        return _Shares(counted, sampled=0)
    return _Shares({band: snapshot.leases_by_band.get(band, 0) / sampled for band in BANDS}, sampled)


def _build_band_row(stats: Stats, band: str, share: float | None) -> BandRow:
    return BandRow(
        name=f"{band} {_BAND_NAMES[band]}",
        open_jobs=format_count(stats.by_band.get(band, 0)),
        oldest=_format_age(stats.oldest_ready_millis_by_band.get(band)),
        promised=_format_percent(stats.promised_share.get(band)),
        actual=_format_percent(share),
    )


def _build_type_rows(snapshot: Snapshot) -> list[TypeRow]:
    """Return a row for each job type, with the paused types first and otherwise sorted by name.

    A paused type has a row even if it has no jobs.
    """
    counts = snapshot.stats.by_type
    names = sorted({*counts, *snapshot.paused}, key=lambda name: (name not in snapshot.paused, name))
    return [
        TypeRow(name, format_count(counts.get(name, 0)), is_paused=name in snapshot.paused) for name in names
    ]


def _build_tenant_rows(stats: Stats) -> list[TenantRow]:
    """Return a row for each tenant, sorted by longest wait, with tenants without a ready job last."""
    waits = stats.oldest_ready_millis_by_tenant
    names = sorted(stats.by_tenant, key=lambda name: (name not in waits, -waits.get(name, 0), name))
    return [
        TenantRow(name, format_count(stats.by_tenant[name]), _format_age(waits.get(name))) for name in names
    ]


def _format_totals(stats: Stats) -> dict[str, str]:
    done = stats.by_status.get(JobStatus.SUCCEEDED, 0)
    finished = done + stats.by_status.get(JobStatus.DEAD, 0)
    amplification = stats.attempt_amplification
    return {
        "attempts that succeeded": f"{stats.attempts_succeeded:,} of {stats.attempts_started:,} attempts",
        "jobs done": f"{done:,} of {finished:,} finished jobs",
        "attempts that failed": f"{stats.attempts_failed:,}",
        "leases that expired": f"{stats.attempts_expired:,}",
        "attempts per success": "-" if amplification is None else f"{amplification:.2f}",
        "stale tokens seen by this server": f"{stats.refused_tokens:,}",
        "redrives": f"{stats.redrives:,}",
        "oldest dead letter": _format_age(max(stats.dead_ages_millis, default=None)),
    }


def _format_age(millis: int | None) -> str:
    return "-" if millis is None else format_duration(millis)


def _format_percent(share: float | None) -> str:
    return "-" if share is None else f"{share:.0%}"
