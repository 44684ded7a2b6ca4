"""Labels, colors and formatted values that several live pages share."""

from jobqueue import JobStatus, JobView

MAX_SHOWN_COUNT = 100_000
MAX_TEXT_CHARS = 4096

STATUS_LABELS: dict[str, str] = {
    JobStatus.PENDING: "pending",
    JobStatus.RUNNING: "running",
    JobStatus.DEAD: "dead",
    JobStatus.SUCCEEDED: "done",
    JobStatus.CANCELLED: "cancelled",
}
"""The label for each job status, the same as on the board."""

STATUS_CLASSES = {
    JobStatus.PENDING: "ready",
    JobStatus.RUNNING: "run",
    JobStatus.SUCCEEDED: "ok",
    JobStatus.DEAD: "dead",
    JobStatus.CANCELLED: "wait",
}
"""The CSS class that colors each job status. A pending job that isn't due yet gets `SCHEDULED_CLASS`."""
SCHEDULED_CLASS = "wait"

DEAD_REASONS = {
    "permanent": "permanent failure",
    "attempts_exhausted": "out of attempts",
    "deadline": "missed deadline",
}


def format_dead_reason(job: JobView) -> str:
    """Return why a job became a dead letter, such as "out of attempts", or "" for any other job."""
    return DEAD_REASONS.get(job.dead_reason or "", "")


def format_count(number: int) -> str:
    """Format a count with thousands separators, capped at "100,000+".

    >>> format_count(12345), format_count(250_000)
    ('12,345', '100,000+')
    """
    return f"{number:,}" if number <= MAX_SHOWN_COUNT else f"{MAX_SHOWN_COUNT:,}+"


def truncate(text: str, max_chars: int = MAX_TEXT_CHARS) -> str:
    """Truncate a text to `max_chars` characters, and append its full length if anything was cut."""
    return text if len(text) <= max_chars else f"{text[:max_chars]}... ({len(text):,} characters in total)"
