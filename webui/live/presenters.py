"""Turns job views and statistics into plain records for the live pages' templates. It doesn't use Flask.

`pages.py` calls the public functions. In the records, `look` is the CSS class that colours a state, such as
"run" or "dead", and `words` is a short text for the reader. Times are milliseconds since 1970, and a count that
is a `str` is already formatted.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from math import ceil
from typing import NamedTuple

from jobqueue import Attempt, JobStatus, JobView, Stats
from jobqueue.model import BANDS, band_of
from jobqueue.wire import reference_of
from webui.live.instants import span
from webui.live.recent import MOST_WAITING, Line, Trend, Waiting, trend_of, waiting_of
from webui.live.snapshots import UNTAKEN_MILLIS, Seen, Snapshot

MOST_COUNTED = 100_000
MOST_ROWS = 20
ATTEMPTS_ON_PAGE = 50
SHOWN_PAYLOAD = 64 * 1024
SHOWN_ERROR = 160
SHOWN_TEXT = 4096
SHOWN_LINES = 9
SILENT_MILLIS = 30_000
"""How long a worker can go unseen before it no longer counts as idle: six of its longest poll intervals."""

_LOOKS = {
    JobStatus.RUNNING: "run",
    JobStatus.SUCCEEDED: "ok",
    JobStatus.DEAD: "dead",
    JobStatus.CANCELLED: "wait",
}
STATUS_WORDS: dict[str, str] = {
    JobStatus.PENDING: "pending",
    JobStatus.RUNNING: "running",
    JobStatus.SUCCEEDED: "done",
    JobStatus.DEAD: "dead",
    JobStatus.CANCELLED: "cancelled",
}
"""The label for each job status, the same as on the board."""
_CAUSES = {
    "permanent": "permanent failure",
    "attempts_exhausted": "out of attempts",
    "deadline": "missed deadline",
}
_BAND_NAMES = {"H": "high", "N": "normal", "L": "low"}


def counted(number: int) -> str:
    """Format a count with thousands separators, capped at "100,000+".

    >>> counted(12345), counted(250_000)
    ('12,345', '100,000+')
    """
    return f"{number:,}" if number <= MOST_COUNTED else f"{MOST_COUNTED:,}+"


@dataclass(frozen=True, slots=True)
class JobRow:
    """One job in a list.

    Attributes:
        words: a note on its state, such as "due in 4.0 s".
        at: the time that the note is about.
        is_past: whether its error no longer matters, because a later attempt succeeded.
    """

    id: str
    type: str
    tenant: str
    priority: int
    status: str
    look: str
    attempts: int
    words: str
    at: int
    error: str
    is_past: bool
    can_cancel: bool
    can_redrive: bool


def row_of(job: JobView, now: int) -> JobRow:
    """Return a job as a row at the instant `now`."""
    words, at = _summary(job, now)
    ready = job.status is JobStatus.PENDING and job.next_run_at <= now
    pending = "ready" if ready else "scheduled"
    return JobRow(
        id=job.id,
        type=job.type,
        tenant=job.tenant,
        priority=job.priority,
        status=pending if job.status is JobStatus.PENDING else STATUS_WORDS[job.status],
        look="ready" if ready else _LOOKS.get(job.status, "wait"),
        attempts=job.attempts,
        words=words,
        at=at,
        error=cut(job.last_error or "", SHOWN_ERROR),
        is_past=job.status is JobStatus.SUCCEEDED,
        can_cancel=job.status is JobStatus.PENDING,
        can_redrive=job.status is JobStatus.DEAD,
    )


def _summary(job: JobView, now: int) -> tuple[str, int]:
    """Return a short description of a job's state, and the time to show beside it."""
    match job.status:
        case JobStatus.RUNNING:
            left = (job.lease_until or now) - now
            return f"held by {job.worker_id}, {span(left)} of lease left", job.lease_until or now
        case JobStatus.DEAD:
            died = job.failed_at or 0
            return f"{_cause(job)}, {span(now - died)} ago", died
        case JobStatus.SUCCEEDED | JobStatus.CANCELLED:
            ended = job.finished_at or 0
            return f"{span(now - ended)} ago", ended
    if job.next_run_at > now:
        return f"due in {span(job.next_run_at - now)}", job.next_run_at
    held = ", held by the retry budget" if job.hold else ""
    return f"ready for {span(now - max(job.next_run_at, job.submitted_at))}{held}", job.next_run_at


def _cause(job: JobView) -> str:
    return _CAUSES.get(job.dead_reason or "", "")


@dataclass(frozen=True, slots=True)
class DeadGroup:
    """Dead letters with the same cause and last error. `obstacle` says why they can't be redriven in bulk."""

    cause: str
    error: str
    obstacle: str
    rows: list[JobRow]


def groups_of(dead: Iterable[JobView], now: int) -> list[DeadGroup]:
    """Return dead letters grouped by error: first those that can be redriven together, then by size."""
    groups: dict[tuple[str, str, str], list[JobRow]] = {}
    for job in dead:
        row = row_of(job, now)
        obstacle = ""
        if job.deadline is not None and job.deadline <= now:
            obstacle = "Open a job to give it a new deadline."
        elif job.dead_reason == "permanent":
            obstacle = "The same payload would fail again. Open a job to correct it."
        groups.setdefault((_cause(job), row.error, obstacle), []).append(row)
    found = [DeadGroup(*key, rows) for key, rows in groups.items()]
    return sorted(found, key=lambda group: (bool(group.obstacle), -len(group.rows), group.error))


@dataclass(frozen=True, slots=True)
class LeaseBar:
    """One lease of a worker."""

    job_id: str
    type: str
    attempt: int
    left_millis: int
    length_millis: int
    words: str


@dataclass(frozen=True, slots=True)
class WorkerRow:
    """One worker on the overview page, with its state and its leases."""

    name: str
    state: str
    look: str
    words: str
    leases: list[LeaseBar]
    lost_job: str | None = None

    @property
    def part_left(self) -> int:
        """Return how much is left of the lease that ends first, in per cent."""
        return min((lease.left_millis * 100 // lease.length_millis for lease in self.leases), default=0)


@dataclass(frozen=True, slots=True)
class Figure:
    """One row of statistics on the overview page, for a priority band, a tenant or a job type.

    Attributes:
        live: how many of its jobs are pending or running.
        oldest: the age of its oldest ready job.
        promised: a band's target share of the hand-outs.
        actual: the share that the band got.
    """

    name: str
    live: str
    oldest: str
    promised: str = ""
    actual: str = ""
    is_paused: bool = False


class Tile(NamedTuple):
    """One count at the top of the overview page. It links to the jobs with that `status`."""

    status: str
    label: str
    number: str
    look: str


@dataclass(frozen=True, slots=True)
class Overview:
    """All the data that the overview page shows.

    Attributes:
        more_tenants: how many tenants didn't fit into `tenants`; `more_types` likewise.
        summary: the workers by state, such as "2 working, 1 idle".
        has_shares: whether the bands' actual shares are known.
        sampled: from how many leases those shares are estimated; 0 if they aren't an estimate.
        attempts: the queue's totals, as (label, value).
        lines: the recent-activity feed, newest first.
        untaken: the job types that no worker seems to take, each with the id of a waiting job.
    """

    at: int
    tiles: list[Tile]
    bands: list[Figure]
    tenants: list[Figure]
    more_tenants: int
    types: list[Figure]
    more_types: int
    workers: list[WorkerRow]
    summary: str
    has_shares: bool
    sampled: int
    attempts: list[tuple[str, str]]
    next_up: tuple[str, ...]
    waiting: Waiting | None
    trend: Trend | None
    lines: tuple[Line, ...]
    is_empty: bool
    untaken: Mapping[str, str]


def overview_of(snapshot: Snapshot, seen: Mapping[str, Seen]) -> Overview:
    """Build the data for the overview page.

    Args:
        snapshot: the queue's current state.
        seen: when each worker was last seen, by name.
    """
    stats = snapshot.stats
    # Workers that open the store themselves count their own hand-outs, so their leases are sampled instead.
    shares = stats.actual_share
    sampled = 0 if shares else sum(snapshot.leases_by_band.values())
    if sampled:
        shares = {band: snapshot.leases_by_band.get(band, 0) / sampled for band in BANDS}

    workers = _workers(snapshot, seen)
    tenants = _figures(stats.by_tenant, stats.oldest_ready_millis_by_tenant)
    types = _types(snapshot)
    return Overview(
        at=stats.at,
        tiles=_tiles(snapshot),
        bands=[_band(stats, band, shares.get(band)) for band in BANDS],
        tenants=tenants[:MOST_ROWS],
        more_tenants=max(0, len(tenants) - MOST_ROWS),
        types=types[:MOST_ROWS],
        more_types=max(0, len(types) - MOST_ROWS),
        workers=workers,
        summary=_counts(workers),
        has_shares=bool(shares),
        sampled=sampled,
        attempts=_attempts(stats),
        next_up=snapshot.next_up,
        waiting=waiting_of(snapshot.waiting_until, stats.at),
        trend=trend_of(snapshot.samples, stats.at),
        lines=snapshot.lines[:SHOWN_LINES],
        is_empty=not any(stats.by_status.values()),
        untaken=snapshot.untaken,
    )


def _tiles(snapshot: Snapshot) -> list[Tile]:
    """Return a tile for each status.

    Pending jobs are split into scheduled and ready, unless too many are scheduled to count them all.
    """
    scheduled = len(snapshot.waiting_until)
    tiles = []
    for status in JobStatus:
        count = snapshot.stats.by_status.get(status, 0)
        if status is JobStatus.PENDING and scheduled < MOST_WAITING:
            tiles.append(Tile(status, "scheduled", counted(scheduled), "wait"))
            tiles.append(Tile(status, "ready", counted(max(0, count - scheduled)), "ready"))
        else:
            tiles.append(Tile(status, STATUS_WORDS[status], counted(count), _LOOKS.get(status, "ready")))
    return tiles


def _band(stats: Stats, band: str, share: float | None) -> Figure:
    return Figure(
        name=f"{band} {_BAND_NAMES[band]}",
        live=counted(stats.by_band.get(band, 0)),
        oldest=_age(stats.oldest_ready_millis_by_band.get(band)),
        promised=_percent(stats.promised_share.get(band)),
        actual=_percent(share),
    )


def _figures(live: Mapping[str, int], oldest: Mapping[str, int]) -> list[Figure]:
    """Return a row of statistics for each name, sorted by the age of its oldest ready job, oldest first."""
    names = sorted(live, key=lambda name: (-oldest.get(name, -1), name))
    return [Figure(name, counted(live[name]), _age(oldest.get(name))) for name in names]


def _types(snapshot: Snapshot) -> list[Figure]:
    """Return a row for each job type: first the paused ones, even those without jobs, then by name."""
    live = snapshot.stats.by_type
    names = sorted({*live, *snapshot.paused}, key=lambda name: (name not in snapshot.paused, name))
    return [Figure(name, counted(live.get(name, 0)), "", is_paused=name in snapshot.paused) for name in names]


def _workers(snapshot: Snapshot, seen: Mapping[str, Seen]) -> list[WorkerRow]:
    held: dict[str, list[LeaseBar]] = {}
    for job in snapshot.running:
        left = (job.lease_until or 0) - snapshot.stats.at
        length = snapshot.lease_lengths[job.id]
        bar = LeaseBar(job.id, job.type, job.attempts, max(0, left), length, f"{span(left)} of lease left")
        held.setdefault(job.worker_id or "", []).append(bar)
    rows = [WorkerRow(name, "working", "run", "", held[name]) for name in sorted(held)]
    rows += [_without_lease(name, sign, snapshot) for name, sign in seen.items() if name not in held]
    # By name, so that a card keeps its place, whatever its worker does.
    return sorted(rows[:MOST_ROWS], key=lambda row: row.name)


def _without_lease(name: str, sign: Seen, snapshot: Snapshot) -> WorkerRow:
    """Return the row of a worker that holds no lease: lost, idle, silent or "no job", by when it was seen."""
    ago = f"{span(sign.millis)} ago"
    if sign.lost_job is not None:
        successor = snapshot.successors.get((name, sign.lost_job))
        words = f"{successor} took it over." if successor else "No takeover seen yet."
        return WorkerRow(name, "lost", "dead", words, [], sign.lost_job)
    if sign.millis < SILENT_MILLIS:
        last_sign = "poll" if sign.polls else "job"
        return WorkerRow(name, "idle", "wait", f"Last {last_sign} {ago}.", [])
    if sign.polls:
        return WorkerRow(name, "silent", "wait", f"Last seen {ago}. A worker that runs polls more often.", [])
    # This worker's polls are invisible to us. Its silence only means something if a job has been kept waiting.
    if max(snapshot.stats.oldest_ready_millis_by_band.values(), default=0) < UNTAKEN_MILLIS:
        return WorkerRow(name, "no job", "wait", f"Last job {ago}. It shows up again with its next job.", [])
    words = f"Last job {ago}, although jobs are ready. It has stopped, or it takes other types."
    return WorkerRow(name, "silent", "wait", words, [])


def _counts(workers: list[WorkerRow]) -> str:
    """Return how many workers are in each state, those at work first."""
    in_order = sorted(workers, key=lambda worker: (not worker.leases, worker.state))
    counts = Counter(worker.state for worker in in_order)
    return ", ".join(f"{count} {state}" for state, count in counts.items())


def _attempts(stats: Stats) -> list[tuple[str, str]]:
    """Return (label, formatted value) rows of the queue's totals: attempts, expiries, redrives and so on."""
    finished = stats.by_status.get(JobStatus.SUCCEEDED, 0) + stats.by_status.get(JobStatus.DEAD, 0)
    done = stats.by_status.get(JobStatus.SUCCEEDED, 0)
    amplification = stats.attempt_amplification
    return [
        ("attempts that succeeded", f"{stats.attempts_succeeded:,} of {stats.attempts_started:,} attempts"),
        ("jobs done", f"{done:,} of {finished:,} finished jobs"),
        ("attempts that failed", f"{stats.attempts_failed:,}"),
        ("leases that expired", f"{stats.attempts_expired:,}"),
        ("attempts for each success", "-" if amplification is None else f"{amplification:.2f}"),
        ("reports with a stale token", f"{stats.refused_tokens:,}"),
        ("redrives", f"{stats.redrives:,}"),
        ("oldest dead letter", _age(max(stats.dead_ages_millis, default=None))),
    ]


@dataclass(frozen=True, slots=True)
class Attempts:
    """One page of a job's attempts. `first` holds the job's first attempt if it isn't on this page."""

    first: list[Attempt]
    rows: list[Attempt]
    total: int
    page: int
    pages: int


def attempts_page(history: list[Attempt], asked: int | None) -> Attempts:
    """Return a page of attempts; pages count from 1, the oldest, and the last is shown first."""
    pages = max(1, ceil(len(history) / ATTEMPTS_ON_PAGE))
    page = pages if asked is None else min(max(asked, 1), pages)
    # From the end, so that the last page is a full one.
    end = len(history) - (pages - page) * ATTEMPTS_ON_PAGE
    begin = max(0, end - ATTEMPTS_ON_PAGE)
    return Attempts(history[:1] if begin > 0 else [], history[begin:end], len(history), page, pages)


@dataclass(frozen=True, slots=True)
class Payload:
    """A payload for display: its possibly truncated text, or its location if it is stored elsewhere."""

    text: str
    length: int
    is_cut: bool
    is_elsewhere: bool


def payload_of(text: str) -> Payload:
    """Return a payload for display: cut to `SHOWN_PAYLOAD` characters, or the location that it refers to."""
    where = reference_of(text)
    if where is not None:
        return Payload(where, len(where), is_cut=False, is_elsewhere=True)
    return Payload(text[:SHOWN_PAYLOAD], len(text), is_cut=len(text) > SHOWN_PAYLOAD, is_elsewhere=False)


def facts_of(job: JobView) -> list[tuple[str, str, int | None]]:
    """Return a job's non-empty fields as (label, text, time) rows. Each row has either a text or a time."""
    rows: list[tuple[str, str, int | None]] = [
        ("status in the API", job.status, None),
        ("type", job.type, None),
        ("tenant", job.tenant, None),
        ("priority", f"{job.priority}, band {band_of(job.priority)}", None),
        ("cost", str(job.cost), None),
        ("attempts", str(job.attempts), None),
        ("total hand-outs", str(job.generation), None),
        ("submitted", "", job.submitted_at),
        ("run at", "", job.next_run_at),
        ("deadline", "", job.deadline),
        ("request key", job.request_key or "", None),
        ("held by", job.worker_id or "", None),
        ("lease until", "", job.lease_until),
        ("finished", "", job.finished_at),
        ("died", "", job.failed_at),
        ("cause", _cause(job), None),
        ("redriven", {0: "", 1: "once"}.get(job.redrive_generation, f"{job.redrive_generation} times"), None),
    ]
    return [(label, text, time) for label, text, time in rows if text or time is not None]


def cut(text: str, most: int = SHOWN_TEXT) -> str:
    """Truncate a text to `most` characters, and append its full length if anything was cut."""
    return text if len(text) <= most else f"{text[:most]}... ({len(text):,} characters in total)"


def rows_of(jobs: Iterable[JobView], now: int) -> list[JobRow]:
    """Return a table row for each job, as of the time `now`."""
    return [row_of(job, now) for job in jobs]


def _age(millis: int | None) -> str:
    return "-" if millis is None else span(millis)


def _percent(share: float | None) -> str:
    return "-" if share is None else f"{share:.0%}"
