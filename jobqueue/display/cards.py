"""The text on one job's card in a queue's display.

A debugger can ask in the middle of an operation, so a job can be half changed: any of its instants can be None.
"""

from typing import Literal, NamedTuple

from jobqueue.display.markup import excerpt
from jobqueue.display.snapshot import Snapshot
from jobqueue.display.times import duration
from jobqueue.lifecycle import DEADLINE, PERMANENT
from jobqueue.model import CANCELLED, DEAD, PENDING, RUNNING, Job

_DEAD_REASON_LABELS = {PERMANENT: "failed permanently", DEADLINE: "missed its deadline"}
_NOT_YET_SWEPT_NOTE = "the next call will notice"


CardColor = Literal["wait", "ready", "run", "ok", "dead", "ghost"]


class State(NamedTuple):
    """A job's status, as its card shows it.

    `colour` is a key of `markup.COLOURS`, and `lease_left` is the remaining fraction of the lease, from 0 to 1.
    """

    colour: CardColor
    words: str
    note: str = ""
    lease_left: float | None = None


def facts_of(job: Job, snapshot: Snapshot) -> str:
    """Format a job's priority, attempts and tenant as one line.

    The default tenant is left out.
    """
    facts = [f"priority {job.priority}"]
    if job.attempts:
        max_attempts = snapshot.max_attempts
        attempts = str(job.attempts) if max_attempts is None else f"{job.attempts} of {max_attempts}"
        facts.append(f"tried {attempts}" if job.status is PENDING else f"attempt {attempts}")
    if job.tenant != "default":
        facts.append(f"tenant {excerpt(job.tenant, 24)}")
    return ", ".join(facts)


def state_of(job: Job, snapshot: Snapshot) -> State:
    """Return the color and the status text for a job's card, at the time of the snapshot."""
    now = snapshot.now
    if job.status is PENDING:
        return _build_pending_state(job, now, is_paused=job.type in snapshot.paused)
    if job.status is RUNNING:
        return _build_running_state(job, now)
    if job.status is DEAD:
        return State(
            "dead", _DEAD_REASON_LABELS.get(job.dead_reason or "", "no attempts left"), _format_last_error(job)
        )
    if job.status is CANCELLED:
        return State("wait", f"cancelled {_format_time_ago(job.finished_at, now)}")
    return State("ok", f"{_format_worker_id(job)} finished {_format_time_ago(job.finished_at, now)}")


def _build_pending_state(job: Job, now: int, *, is_paused: bool) -> State:
    if job.deadline is not None and job.deadline <= now:
        return State("ghost", f"its deadline passed {_format_time_ago(job.deadline, now)}", _NOT_YET_SWEPT_NOTE)
    if is_paused:
        return State("wait", "its type is paused", _format_last_error(job))
    if job.run_at > now:
        event = "retry" if job.attempts else "due"
        return State("wait", f"{event} in {duration(job.run_at - now)}", _format_last_error(job))
    waited = now - job.ready_since
    return State("ready", f"ready for {duration(waited)}" if waited > 0 else "ready", _format_last_error(job))


def _build_running_state(job: Job, now: int) -> State:
    until = job.lease_until or 0
    if until <= now:
        return State(
            "ghost",
            f"{_format_worker_id(job)}'s lease {job.token} expired {_format_time_ago(until, now)}",
            _NOT_YET_SWEPT_NOTE,
        )
    left = until - now
    length = max(left, until - (job.started_at or 0))
    return State(
        "run", f"{_format_worker_id(job)} holds {job.token}, {duration(left)} left", lease_left=left / length
    )


def _format_worker_id(job: Job) -> str:
    return excerpt(job.worker_id or "", 40)


def _format_last_error(job: Job) -> str:
    return f"last error: {excerpt(job.last_error, 80)}" if job.last_error else ""


def _format_time_ago(instant: int | None, now: int) -> str:
    if instant is None or instant >= now:
        return "just now"
    return f"{duration(now - instant)} ago"
