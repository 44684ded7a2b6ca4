"""The text on one job's card in a queue's display.

A debugger can ask in the middle of an operation, so a job can be half changed: any of its instants can be None.
"""

from typing import Literal, NamedTuple

from jobqueue.display.markup import excerpt
from jobqueue.display.snapshot import Snapshot
from jobqueue.display.times import duration
from jobqueue.lifecycle import DEADLINE, PERMANENT
from jobqueue.model import CANCELLED, DEAD, PENDING, RUNNING, Job

_DEATHS = {PERMANENT: "failed permanently", DEADLINE: "missed its deadline"}
_UNNOTICED = "the next call will notice"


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
        max_attempts = snapshot.max_attempts_of(job)
        attempts = str(job.attempts) if max_attempts is None else f"{job.attempts} of {max_attempts}"
        facts.append(f"tried {attempts}" if job.status is PENDING else f"attempt {attempts}")
    if job.tenant != "default":
        facts.append(f"tenant {excerpt(job.tenant, 24)}")
    return ", ".join(facts)


def state_of(job: Job, snapshot: Snapshot) -> State:
    """Return the color and the status text for a job's card, at the time of the snapshot."""
    now = snapshot.now
    if job.status is PENDING:
        return _pending_state(job, now, is_paused=job.type in snapshot.paused)
    if job.status is RUNNING:
        return _running_state(job, now)
    if job.status is DEAD:
        return State("dead", _DEATHS.get(job.dead_reason or "", "no attempts left"), _error(job))
    if job.status is CANCELLED:
        return State("wait", f"cancelled {_ago(job.finished_at, now)}")
    return State("ok", f"{_worker(job)} finished {_ago(job.finished_at, now)}")


def _pending_state(job: Job, now: int, *, is_paused: bool) -> State:
    if job.deadline is not None and job.deadline <= now:
        return State("ghost", f"its deadline passed {_ago(job.deadline, now)}", _UNNOTICED)
    if is_paused:
        return State("wait", "its type is paused", _error(job))
    if job.run_at > now:
        event = "retry" if job.attempts else "due"
        return State("wait", f"{event} in {duration(job.run_at - now)}", _error(job))
    waited = now - job.ready_since
    return State("ready", f"ready for {duration(waited)}" if waited > 0 else "ready", _error(job))


def _running_state(job: Job, now: int) -> State:
    until = job.lease_until or 0
    if until <= now:
        return State("ghost", f"{_worker(job)}'s lease {job.token} expired {_ago(until, now)}", _UNNOTICED)
    left = until - now
    length = max(left, until - (job.started_at or 0))
    return State("run", f"{_worker(job)} holds {job.token}, {duration(left)} left", lease_left=left / length)


def _worker(job: Job) -> str:
    return excerpt(job.worker_id or "", 40)


def _error(job: Job) -> str:
    return f"last error: {excerpt(job.last_error, 80)}" if job.last_error else ""


def _ago(instant: int | None, now: int) -> str:
    if instant is None or instant >= now:
        return "just now"
    return f"{duration(now - instant)} ago"
