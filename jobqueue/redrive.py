"""Dead letters: looking at them, and redriving one or many.

Each is a function that the queue has as a method, built from the same steps as everything else.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from operator import attrgetter

from jobqueue.arguments import (
    LARGEST_INTEGER,
    check_flag,
    check_integer,
    check_name,
    check_several,
    check_string,
    check_text,
)
from jobqueue.errors import IllegalStateError, StoreError
from jobqueue.events import EventKind
from jobqueue.lifecycle import PERMANENT
from jobqueue.model import DEAD, Job, job_number
from jobqueue.steps import Steps
from jobqueue.store import LISTING, Access
from jobqueue.submission import check_deadline
from jobqueue.views import JobView, Redrivable, Redrive, RedriveRow, view_of

NAMED = 10
"""How many ids a message names."""


def each_once(ids: Iterable[str]) -> dict[str, None]:
    """Return the given ids, checked, in order and without duplicates."""
    return dict.fromkeys(check_string("ids", job_id) for job_id in check_several("ids", ids))


def planned(
    asked: Iterable[str], known: Iterable[Job], first_run_at: int, spread_millis: int
) -> Iterator[tuple[str, Job | None, int, str | None]]:
    """Yield for each id its job, when that would start again, and why it is skipped, if it is.

    Args:
        asked: the ids, each once.
        known: those of their jobs that exist, in submission order; unknown ids come last.
        first_run_at: when the first one starts again.
        spread_millis: how much later than the one before each other one does.
    """
    run_at, left = first_run_at, dict.fromkeys(asked)
    for job in known:
        del left[job.id]
        found = redrive_obstacle(job, run_at, is_corrected=False, deadline=None)
        yield job.id, job, run_at, None if found is None else found[0]
        if found is None:
            run_at = min(run_at + spread_millis, LARGEST_INTEGER)
    yield from ((job_id, None, run_at, "unknown") for job_id in left)


def by_place(row: RedriveRow) -> tuple[bool, int]:
    """Return a sort key: submission order, with unknown ids last."""
    is_unknown = row.reason == "unknown"
    return is_unknown, 0 if is_unknown else job_number(row.job_id)


def partly_done(done: int, asked: int, left: Sequence[str], error: StoreError) -> StoreError:
    """Return the error of a bulk redrive that failed halfway; it says how many jobs were redriven."""
    names = ", ".join(left[:NAMED]) + ", ..." * (len(left) > NAMED)
    return StoreError(f"{done} of {asked} jobs were redriven; for {names}: {error}")


def redrive_obstacle(
    job: Job, run_at: int, *, is_corrected: bool, deadline: int | None
) -> tuple[str, str] | None:
    """Return why a job can't be redriven, as one word and as a sentence; None if it can."""
    if job.status is not DEAD:
        return "wrong_state", f"it is {job.status}, and only a DEAD job can be redriven"
    if job.dead_reason == PERMANENT and not is_corrected:
        return (
            "permanent",
            "its failure was permanent; pass a corrected payload, or unchanged=True to retry it as it is",
        )
    until = job.deadline if deadline is None else deadline
    if until is not None and until <= run_at:
        return (
            "deadline",
            f"its deadline {until} is not after {run_at}, when it would start; pass a later deadline",
        )
    return None


def retry_dead(queue: Steps, job_id: str) -> None:
    """Bring a DEAD job back: PENDING and ready now, with a new set of attempts; its history stays."""
    job_id = check_string("job_id", job_id)
    with queue._store.transaction(Access(job_id, "redrive")):
        now = queue._expire_due()
        job = queue._find(job_id)
        _check_redrive(job, now, is_corrected=False, deadline=None, operation="retry_dead")
        _redrive(queue, job, now)


def redrive(
    queue: Steps,
    job_id: str,
    *,
    actor: str,
    note: str,
    payload: str | None = None,
    deadline_millis: int | None = None,
    unchanged: bool = False,
) -> Redrive:
    """Bring a DEAD job back, with a record of who did it and why.

    Args:
        queue: the queue.
        job_id: which job; it keeps its id and its request key.
        actor: who redrives it.
        note: why.
        payload: a corrected payload; None keeps the old one.
        deadline_millis: a new deadline; one that has passed must be replaced.
        unchanged: redrive a job after a permanent failure although nothing was corrected.
    """
    job_id = check_string("job_id", job_id)
    actor = check_name("actor", actor)
    note = check_text("note", note)
    check_flag("unchanged", unchanged)
    if payload is not None:
        payload = check_text("payload", payload)
    if deadline_millis is not None:
        deadline_millis = check_integer("deadline_millis", deadline_millis)
    with queue._store.transaction(Access(job_id, "redrive")):
        now = queue._expire_due()
        job = queue._find(job_id)
        if deadline_millis is not None and job.status is DEAD:
            check_deadline(deadline_millis, now, now)
        corrected = unchanged or payload is not None
        _check_redrive(job, now, is_corrected=corrected, deadline=deadline_millis)
        return _redrive(queue, job, now, actor, note, payload=payload, deadline=deadline_millis)


def redrive_many(
    queue: Steps, ids: Iterable[str], *, actor: str, note: str, spread_millis: int = 0
) -> list[RedriveRow]:
    """Redrive the given jobs, each once, in submission order; one row for each id has the outcome.

    Args:
        queue: the queue.
        ids: which jobs. Those that others have locked in a database come last, once they are free.
        actor: who redrives them.
        note: why.
        spread_millis: how much later each starts than the one before, so that they don't storm.
    """
    asked = each_once(ids)
    actor = check_name("actor", actor)
    note = check_text("note", note)
    spread_millis = check_integer("spread_millis", spread_millis, low=0)
    rows, held = _redrive_several(queue, asked, actor, note, spread_millis, after=None)
    if held:  # by others: what is free need not wait for them
        done = [row.redrive for row in rows if row.redrive is not None]
        try:
            rows += _redrive_several(queue, held, actor, note, spread_millis, after=done)[0]
        except StoreError as error:
            raise partly_done(len(done), len(asked), held, error) from error
    return sorted(rows, key=by_place)


def _redrive_several(
    queue: Steps,
    ids: Iterable[str],
    actor: str,
    note: str,
    spread_millis: int,
    *,
    after: list[Redrive] | None,
) -> tuple[list[RedriveRow], list[str]]:
    """Redrive jobs in one step; return rows, and the ids that others hold: it waits for them if `after`."""
    rows = []
    with queue._store.transaction(Access(operation="redrive", job_ids={*ids}, redrives=after is None)):
        store, start = queue._store, queue._expire_due()  # only now: each connection has its own store
        jobs = sorted(filter(None, map(store.get, ids)), key=attrgetter("number"))
        missing = {*ids}.difference(job.id for job in jobs)
        others = store.find(missing) if missing and after is None else []
        held = dict.fromkeys(job.id for job in others)
        asked = [job_id for job_id in ids if job_id not in held]
        batch = after[0].batch if after else store.last_batch + 1 if jobs else None
        first = max(start, min(after[-1].run_at + spread_millis, LARGEST_INTEGER)) if after else start
        redrive_one = partial(_redrive, queue, now=start, actor=actor, note=note, batch=batch)
        for job_id, job, run_at, reason in planned(asked, jobs, first, spread_millis):
            done = None if job is None or reason is not None else redrive_one(job, run_at=run_at)
            rows.append(RedriveRow(job_id, "done" if done else "skipped", reason, done))
    return rows, list(held)


def redrivable(queue: Steps, ids: Iterable[str], *, spread_millis: int = 0) -> list[Redrivable]:
    """Say which of these jobs `redrive_many` would redrive at this instant; it changes nothing.

    Returns:
        One row for each id, as `redrive_many` orders them: `(job_id, reason)`. The reason is None if the
        job can be redriven, else the one for which it would be skipped.
    """
    asked = each_once(ids)
    spread_millis = check_integer("spread_millis", spread_millis, low=0)
    with queue._store.transaction(Access(operation="redrivable", reads=True)):
        now = queue._expire_due()
        plan = planned(asked, queue._store.find(asked), now, spread_millis)
        return [Redrivable(job_id, reason) for job_id, _, _, reason in plan]


def redrives(queue: Steps, job_id: str) -> list[Redrive]:
    """Return the job's redrives, oldest first."""
    job_id = check_string("job_id", job_id)
    with queue._store.transaction(Access(job_id, "redrives", reads=True)):
        queue._expire_due()
        return queue._store.redrives(queue._find(job_id))


def _redrive(
    queue: Steps,
    job: Job,
    now: int,
    actor: str | None = None,
    note: str | None = None,
    *,
    payload: str | None = None,
    deadline: int | None = None,
    run_at: int | None = None,
    batch: int | None = None,
) -> Redrive:
    changes = queue._lifecycle.redriven(job, now, payload=payload, deadline=deadline, run_at=run_at)
    has_new = payload is not None
    count, start, until = changes["redrive_count"], changes["run_at"], changes["deadline"]
    done = Redrive(job.id, count, now, start, actor, note, has_new, until, batch)
    queue._store.record(done)
    details = {"actor": actor, "note": note, "payload": payload, "batch": batch}
    queue._put(job, changes, now, EventKind.REDRIVEN, lambda: details)
    return done


def dead_letters(queue: Steps) -> list[JobView]:
    """Return all DEAD jobs in submission order; `retry_dead` and `redrive` give them another try."""
    with queue._store.transaction(LISTING):
        now = queue._expire_due()
        return [view_of(job, queue._store.blocked_by(job, now)) for job in queue._store.dead()]


def _check_redrive(
    job: Job, run_at: int, *, is_corrected: bool, deadline: int | None, operation: str = "redrive"
) -> None:
    """Refuse to redrive a job where it could only die again at once."""
    found = redrive_obstacle(job, run_at, is_corrected=is_corrected, deadline=deadline)
    if found is not None:
        raise IllegalStateError(
            f"cannot {operation} {job.id}: {found[1]}", job_id=job.id, operation=operation, status=job.status
        )
