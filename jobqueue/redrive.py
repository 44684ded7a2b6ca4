"""The rules of a redrive: which dead letters can be redriven, and when each job of a batch starts again.

A *dead letter* is a job in the state DEAD, and a *redrive* makes it PENDING again, with new attempts.
`core.py` and `calls/dead_letters.py` apply these rules. Instants are in milliseconds.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Literal, NamedTuple

from jobqueue.arguments import MAX_INTEGER, check_integer, check_several, check_string
from jobqueue.errors import IllegalStateError, StoreError
from jobqueue.ids import job_number
from jobqueue.lifecycle import PERMANENT
from jobqueue.model import DEAD, Job, Redrive, RedriveRow
from jobqueue.transitions import Changes
from jobqueue.wording import DEADLINE_ADVICE, PAYLOAD_ADVICE, message

MAX_LISTED_IDS = 10
"""The maximum number of job ids that an error message lists."""

ObstacleReason = Literal["wrong_state", "permanent", "deadline"]


class Obstacle(NamedTuple):
    """Why a job can't be redriven. `reason` is "wrong_state", "permanent" or "deadline"."""

    reason: ObstacleReason
    sentence: str


class PlannedRedrive(NamedTuple):
    """What a batch of redrives will do with one id.

    Attributes:
        job_id: the id.
        job: its job; None if there is none.
        run_at: when the job starts again, unless it's skipped.
        skip_reason: why it's skipped; None if it's redriven.
    """

    job_id: str
    job: Job | None
    run_at: int
    skip_reason: str | None


def each_once(ids: Iterable[str]) -> dict[str, None]:
    """Validate job ids, and return them in order and without duplicates, as the keys of a dict."""
    return dict.fromkeys(check_string("ids", job_id) for job_id in check_several("ids", ids))


def check_versions(expected: object) -> dict[str, int]:
    """Validate the argument `expected_redrive_generations`, and return it as a dict.

    None gives an empty dict.
    """
    name = "expected_redrive_generations"
    if expected is None:
        return {}
    if not isinstance(expected, Mapping):
        raise TypeError(f"{name}: expected a dict of numbers by job id, found {type(expected).__name__}")
    return {check_string(name, key): check_integer(name, value, low=0) for key, value in expected.items()}


def planned(
    asked: Iterable[str],
    known: Iterable[Job],
    first_run_at: int,
    spread_millis: int,
    expected: Mapping[str, int] | None = None,
) -> Iterator[PlannedRedrive]:
    """Yield the plan for each id of a batch of redrives.

    Args:
        asked: the ids, each once.
        known: their jobs that exist, in submission order; unknown ids come last.
        first_run_at: when the first job starts again.
        spread_millis: how much later each job starts than the one before.
        expected: by id, the `redrive_generation` that a job must still have.
    """
    run_at = first_run_at
    unknown_ids = dict.fromkeys(asked)  # a set that keeps its order
    for job in known:
        del unknown_ids[job.id]
        obstacle = redrive_obstacle(job, run_at, is_corrected=False, deadline=None)
        if job.status is DEAD and expected and is_changed(job, expected.get(job.id)):
            yield PlannedRedrive(job.id, job, run_at, skip_reason="changed")
        elif obstacle is None:
            yield PlannedRedrive(job.id, job, run_at, skip_reason=None)
            run_at = min(run_at + spread_millis, MAX_INTEGER)
        else:
            yield PlannedRedrive(job.id, job, run_at, skip_reason=obstacle.reason)
    for job_id in unknown_ids:
        yield PlannedRedrive(job_id, None, run_at, skip_reason="unknown")


def by_place(row: RedriveRow) -> tuple[bool, int]:
    """Return a key that sorts the results of a bulk redrive in submission order, with unknown ids last."""
    is_unknown = row.reason == "unknown"
    return is_unknown, 0 if is_unknown else job_number(row.job_id)


def partly_done(done: int, asked: int, left: Sequence[str], error: StoreError) -> StoreError:
    """Return the error for a bulk redrive that failed partway, saying how many jobs were redriven."""
    names = ", ".join(left[:MAX_LISTED_IDS])
    if len(left) > MAX_LISTED_IDS:
        names += ", ..."
    return StoreError(f"{done} of {asked} jobs were redriven; for {names}: {error}")


def redrive_obstacle(job: Job, run_at: int, *, is_corrected: bool, deadline: int | None) -> Obstacle | None:
    """Return why a job can't be redriven, or None if it can.

    Args:
        job: the job.
        run_at: when it would start again.
        is_corrected: whether the caller gives a new payload, or insists on the old one.
        deadline: its new deadline; None to keep the one that it has.
    """
    if job.status is not DEAD:
        found = message("it is {status}, and only a DEAD job can be redriven", status=job.status)
        return Obstacle("wrong_state", found)
    if job.dead_reason == PERMANENT and not is_corrected:
        return Obstacle("permanent", f"its failure was permanent; {PAYLOAD_ADVICE}")
    until = job.deadline if deadline is None else deadline
    if until is not None and until <= run_at:
        template = "its deadline {valid_until} is not after {run_at}, when it would start; " + DEADLINE_ADVICE
        return Obstacle("deadline", message(template, valid_until=until, run_at=run_at))
    return None


def check_redrive(job: Job, run_at: int, *, is_corrected: bool, deadline: int | None) -> None:
    """Raise `IllegalStateError` if a job isn't DEAD, or would die again immediately after a redrive."""
    obstacle = redrive_obstacle(job, run_at, is_corrected=is_corrected, deadline=deadline)
    if obstacle is not None:
        raise _build_state_error("redrive", job, obstacle.sentence)


def is_changed(job: Job, expected: int | None) -> bool:
    """Return whether a job's `redrive_generation` differs from `expected`. None matches any value.

    That number is a dead letter's version, because only a redrive changes a dead letter.
    """
    return expected is not None and job.redrive_count != expected


def check_version(operation: str, job: Job, expected: int | None) -> None:
    """Raise `IllegalStateError` if a job's `redrive_generation` isn't the expected one.

    This keeps a caller from overwriting or cancelling a correction that it hasn't seen.
    """
    if is_changed(job, expected):
        sentence = f"its redrive generation is {job.redrive_count}, not {expected}; read the job again first"
        raise _build_state_error(operation, job, sentence)


def check_retry_dead(job: Job, now: int) -> None:
    """Raise `IllegalStateError` if `retry_dead` can't redrive this job.

    The rules are those of `check_redrive`. `retry_dead` takes only a job's id, so for a DEAD job the message
    suggests a call of `redrive`.
    """
    obstacle = redrive_obstacle(job, now, is_corrected=False, deadline=None)
    if obstacle is None:
        return
    if job.status is not DEAD:
        raise _build_state_error("retry_dead", job, obstacle.sentence)

    arguments = f'"{job.id}", actor="your name", note="why"'
    if job.dead_reason == PERMANENT:
        arguments += ", unchanged=True"
    if job.deadline is not None and job.deadline <= now:
        arguments += ", deadline_millis=..."
    advice = f"Use redrive for that: queue.redrive({arguments})"
    raise _build_state_error(
        "retry_dead", job, message("{why}. {advice}", why=obstacle.sentence, advice=advice)
    )


def _build_state_error(operation: str, job: Job, sentence: str) -> IllegalStateError:
    text = message("cannot {operation} {job_id}: {found}", operation=operation, job_id=job.id, found=sentence)
    return IllegalStateError(text, job_id=job.id, operation=operation, status=job.status)


def record_of(job: Job, changes: Changes, now: int) -> Redrive:
    """Return the audit record of a redrive with these changes, without an actor or a note."""
    return Redrive(
        job_id=job.id,
        redrive_generation=changes["redrive_count"],
        at=now,
        run_at=changes["run_at"],
        actor=None,
        note=None,
        deadline=changes["deadline"],
    )
