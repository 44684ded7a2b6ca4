"""Jobs as rows, and dead letters in groups: the data for `templates/live/jobs.html` and `dead.html`.

Times are milliseconds since 1970.
"""

from dataclasses import dataclass
from typing import NamedTuple

from jobqueue import JobStatus, JobView
from webui.live.dead_letters import DeadLetterGroup
from webui.live.instants import format_duration
from webui.live.labels import (
    DEAD_REASONS,
    SCHEDULED_CLASS,
    STATUS_CLASSES,
    STATUS_LABELS,
    format_dead_reason,
    truncate,
)

MAX_ERROR_CHARS = 160
_MAX_NAMED_TYPES = 3
_OBSTACLES = {
    "deadline": "Open a job to give it a new deadline.",
    "permanent": "The handler reported a permanent failure. Open a job to correct or redrive it.",
}


@dataclass(frozen=True, slots=True)
class JobRow:
    """One job in a list.

    Attributes:
        status: the label of its status. A pending job is "ready", "backing off" or "scheduled".
        note: more about its state, such as "due in 4.0 s".
        at: the time that the note is about.
        error: the beginning of its last error; "" if it has none.
        has_succeeded: if so, the page shows the error as resolved.
        version: its `redrive_generation`, which a form sends back.
    """

    id: str
    type: str
    tenant: str
    priority: int
    status: str
    css_class: str
    attempts: int
    note: str
    at: int
    error: str
    has_succeeded: bool
    can_cancel: bool
    can_redrive: bool
    version: int


class _StateNote(NamedTuple):
    text: str
    at: int


def build_job_row(job: JobView, now: int) -> JobRow:
    """Return a job's row as of the time `now`."""
    status = STATUS_LABELS[job.status]
    css_class = STATUS_CLASSES[job.status]
    if job.status is JobStatus.PENDING:
        if job.next_run_at <= now:
            status = "ready"
        else:
            status = "backing off" if job.attempts else "scheduled"
            css_class = SCHEDULED_CLASS

    note = _build_state_note(job, now)
    return JobRow(
        id=job.id,
        type=job.type,
        tenant=job.tenant,
        priority=job.priority,
        status=status,
        css_class=css_class,
        attempts=job.attempts,
        note=note.text,
        at=note.at,
        error=truncate(job.last_error or "", MAX_ERROR_CHARS),
        has_succeeded=job.status is JobStatus.SUCCEEDED,
        can_cancel=job.status is JobStatus.PENDING,
        can_redrive=job.status is JobStatus.DEAD,
        version=job.redrive_generation,
    )


def describe_running_time(job: JobView, now: int) -> str:
    """Describe how long a job has been running, and how much of its lease is left.

    The lease alone doesn't reveal a hung job, because that job's lease is renewed too.
    """
    running_for = max(0, now - (job.started_at or 0))
    return (
        f"running for {format_duration(running_for)}, "
        f"{format_duration((job.lease_until or now) - now)} of lease left"
    )


def _build_state_note(job: JobView, now: int) -> _StateNote:
    """Return a short description of a job's state, such as "due in 4.0 s", and the time that it refers to."""
    # Each status has its time set, so the `or` defaults are only for the type checker.
    if job.status is JobStatus.RUNNING:
        until = job.lease_until or now
        return _StateNote(f"held by {job.worker_id}, {describe_running_time(job, now)}", until)
    if job.status is JobStatus.DEAD:
        died = job.failed_at or 0
        return _StateNote(f"{format_dead_reason(job)}, {format_duration(now - died)} ago", died)
    if job.status in {JobStatus.SUCCEEDED, JobStatus.CANCELLED}:
        ended = job.finished_at or 0
        return _StateNote(f"{format_duration(now - ended)} ago", ended)
    if job.next_run_at > now:
        return _StateNote(f"due in {format_duration(job.next_run_at - now)}", job.next_run_at)
    ready_since = max(job.next_run_at, job.submitted_at)  # a job can be submitted to run at a past time
    held = ", held back by the retry budget" if job.hold else ""
    return _StateNote(f"ready for {format_duration(now - ready_since)}{held}", job.next_run_at)


@dataclass(frozen=True, slots=True)
class CauseRow:
    """The table row for a group of dead letters with the same cause.

    `obstacle` says what prevents a bulk redrive, if anything.
    """

    key: str
    count: int
    reason: str
    pattern: str
    types: str
    obstacle: str


def build_cause_row(group: DeadLetterGroup) -> CauseRow | None:
    """Return the table row for a group of dead letters, or None if the group has no single cause."""
    if group.cause is None:
        return None
    types = [f"{name} ({count:,})" for name, count in group.types.most_common(_MAX_NAMED_TYPES)]
    if len(group.types) > _MAX_NAMED_TYPES:
        types.append(f"and {len(group.types) - _MAX_NAMED_TYPES:,} more")
    return CauseRow(
        key=group.cause.key,
        count=len(group.numbers),
        reason=DEAD_REASONS[group.cause.reason],
        pattern=group.cause.pattern,
        types=", ".join(types),
        obstacle=_OBSTACLES.get(group.cause.reason, ""),
    )
